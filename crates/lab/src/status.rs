//! Reports the state of a lab's hosts, through Docker instead of SSH.

use super::container::Power;
use super::state::{Host, Role};
use super::{Lab, LabError, container, kube, rke1};
use futures_util::future::try_join_all;

/// How one host is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostStatus {
    /// Its name.
    pub name: String,
    /// Its address.
    pub address: String,
    /// What it was booted as.
    pub role: Role,
    /// Whether it runs.
    pub power: Power,
    /// systemd's word for the unit `etcd` (`active`, `activating`, `failed`, `inactive`), or the
    /// same said of a static pod; `absent` without one, `-` when it could not be asked.
    pub etcd_unit: String,
    /// Whether its etcd commits a proposal.
    pub etcd_healthy: bool,
    /// systemd's word for the unit `kubelet`, with the same exceptions.
    pub kubelet_unit: String,
    /// Whether an API server of its own says that it is ready.
    pub api_answers: bool,
}

impl HostStatus {
    /// Whether it runs, with or without a network.
    pub fn is_running(&self) -> bool {
        matches!(self.power, Power::On | Power::Partitioned)
    }
}

impl Lab {
    /// How every host is now.
    pub async fn status(&self) -> Result<Vec<HostStatus>, LabError> {
        try_join_all(self.hosts().iter().map(|host| self.host_status(&host.name))).await
    }

    /// How one host is now.
    pub async fn host_status(&self, name: &str) -> Result<HostStatus, LabError> {
        let known = self.host(name)?;
        let (power, _) = container::power(self.name(), name).await?;
        let mut status = HostStatus {
            name: known.name.clone(),
            address: known.address.clone(),
            role: known.role,
            power,
            etcd_unit: "-".to_owned(),
            etcd_healthy: false,
            kubelet_unit: "-".to_owned(),
            api_answers: false,
        };
        if status.is_running() && !known.role.is_in_front() {
            let said = self.run(name, &self.question(known)).await?.stdout;
            let answer = |key: &str| said.lines().find_map(|line| line.strip_prefix(key));
            if let Some(unit) = answer("etcd ") {
                unit.clone_into(&mut status.etcd_unit);
            }
            if let Some(unit) = answer("kubelet ") {
                unit.clone_into(&mut status.kubelet_unit);
            }
            status.etcd_healthy = answer("healthy").is_some();
            // Some distributions run etcd without a unit of its own.
            if status.etcd_healthy && status.etcd_unit == "absent" {
                "active".clone_into(&mut status.etcd_unit);
            }
            status.api_answers = answer("ready").is_some();
        }
        Ok(status)
    }

    /// A script that prints `etcd STATE`, `kubelet STATE`, and `healthy` and `ready` where that is so.
    fn question(&self, host: &Host) -> String {
        let address = host.in_url();
        if self.state.spec.runs_rke() {
            return rke1::STATUS.to_owned();
        }
        let etcd = if self.state.spec.has_etcd_pods() {
            kube::etcd_pod::status(&self.state.spec)
        } else {
            let health = "etcdctl --dial-timeout=3s --command-timeout=5s endpoint health";
            let function = self.etcdctl_function();
            format!("unit etcd; ({function}{health}) >/dev/null 2>&1 && echo healthy\n")
        };
        let kubernetes = if self.state.spec.kubernetes.is_some() {
            format!(
                "unit kubelet
                curl --silent --fail --insecure --noproxy '*' --max-time 5 \
                    https://{address}:6443/readyz >/dev/null && echo ready\n"
            )
        } else {
            String::new()
        };
        let units = if self.state.spec.is_packaged() { "/usr/lib" } else { "/etc" };
        format!(
            "unit() {{
                if test -e /etc/systemd/system/$1.service || test -e {units}/systemd/system/$1.service; then
                    echo \"$1 $(systemctl is-active $1)\"
                else
                    echo \"$1 absent\"
                fi
            }}
            {etcd}
            {kubernetes}"
        )
    }
}

/// The table that `rrecover lab status` prints; Kubernetes has columns where there is one.
pub fn render(hosts: &[HostStatus]) -> String {
    let kubernetes = hosts.iter().any(|host| host.kubelet_unit != "-");
    let mut rows = vec![
        ["HOST", "ADDRESS", "POWER", "ETCD", "HEALTHY", "KUBELET", "API"]
            .map(str::to_owned)
            .to_vec(),
    ];
    for host in hosts {
        let yes_or_no = |yes: bool| if yes { "yes" } else { "no" };
        let absent = host.role.is_in_front() || host.etcd_unit == "absent";
        let healthy = if absent { "-" } else { yes_or_no(host.etcd_healthy) };
        let api = if host.role.is_in_front() { "-" } else { yes_or_no(host.api_answers) };
        rows.push(vec![
            host.name.clone(),
            host.address.clone(),
            host.power.to_string(),
            host.etcd_unit.clone(),
            healthy.to_owned(),
            host.kubelet_unit.clone(),
            api.to_owned(),
        ]);
    }
    let widths = [10, 16, 12, 12, 9, 12, 3];
    let shown = if kubernetes { 7 } else { 5 };
    let line = |row: &Vec<String>| {
        let cells = row.iter().zip(widths).take(shown);
        let cells = cells.map(|(cell, width)| format!("{cell:width$}")).collect::<Vec<_>>();
        cells.concat().trim_end().to_owned() + "\n"
    };
    rows.iter().map(line).collect()
}
