//! Defines [`Lab`], the handle to a running lab.

use super::install_etcd::ETCDCTL;
use super::inventory::{add_host, write_all, write_ssh_files};
use super::lifecycle::{public_key, saved_password};
use super::network::{self, Subnet};
use super::process::Finished;
use super::state::{Groups, Host, Role, State, find};
use super::{Flavour, LabError, container, kube, rke1};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Two election timeouts, and what a busy machine adds.
const HEALTHY: Duration = Duration::from_secs(60);
/// Each server of k3s and k0s is a whole Kubernetes, and the second waits for the first. A pod waits for its kubelet
/// and its image.
const SLOWLY_HEALTHY: Duration = Duration::from_secs(400);

/// A lab. Dropping it leaves it running; [`Lab::down`] takes it away.
#[derive(Debug)]
pub struct Lab {
    pub(super) directory: PathBuf,
    pub(super) state: State,
}

impl Lab {
    /// The lab of that name, wherever its files are.
    pub async fn open(name: &str) -> Result<Self, LabError> {
        super::spec::check_name(name)?;
        let directory = network::directory(name).await?;
        let Some(directory) = directory else {
            return Err(LabError::NoLab { name: name.to_owned(), up: network::labs().await? });
        };
        let state = State::load(&directory)?;
        Ok(Self { directory, state })
    }

    /// Where the lab's files are: `inventory/`, `key`, `known_hosts`, `ssh_config`, `pki/`.
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// The lab's name.
    pub fn name(&self) -> &str {
        &self.state.spec.name
    }

    /// Every host, the bastion first.
    pub fn hosts(&self) -> &[Host] {
        &self.state.hosts
    }

    /// One host.
    pub fn host(&self, name: &str) -> Result<&Host, LabError> {
        find(&self.state.hosts, name)
    }

    /// The inventory, which goes through the bastion.
    pub fn inventory_path(&self) -> PathBuf {
        let directory = self.directory.join("inventory");
        // RKE writes its own files next to it.
        if self.state.spec.runs_rke() { directory.join("cluster.yml") } else { directory }
    }

    /// The same inventory without the bastion.
    pub fn direct_inventory_path(&self) -> PathBuf {
        self.directory.join("inventory-direct")
    }

    /// The file with the sudo password, when the lab has one.
    pub fn become_password_path(&self) -> Option<PathBuf> {
        self.state.spec.sudo_password.then(|| self.directory.join("become-password"))
    }

    /// Who is in which group.
    pub fn groups(&self) -> &Groups {
        &self.state.groups
    }

    /// Rewrites both inventories with these groups.
    pub fn set_groups(&mut self, groups: Groups) -> Result<(), LabError> {
        groups.check(&self.state.hosts)?;
        self.state.groups = groups;
        write_all(&self.directory, &self.state)?;
        self.state.save(&self.directory)
    }

    /// Runs a script as root on a host, whatever its network; the exit status is the caller's.
    pub async fn run(&self, host: &str, script: &str) -> Result<Finished, LabError> {
        self.host(host)?;
        container::script(self.name(), host, script).finish().await
    }

    /// Runs a script as root on a host and gives its output; a bad exit is an error.
    pub async fn exec(&self, host: &str, script: &str) -> Result<String, LabError> {
        self.host(host)?;
        container::script(self.name(), host, script).output().await
    }

    /// Runs `etcdctl ARGUMENTS` on a member, against its own endpoint; in its container where etcd is a pod.
    pub async fn etcdctl(&self, host: &str, arguments: &str) -> Result<String, LabError> {
        let settings = self.etcdctl_function();
        self.exec(host, &format!("{settings}etcdctl {arguments}")).await
    }

    /// The script that defines `etcdctl` on a member.
    pub(super) fn etcdctl_function(&self) -> String {
        match &self.state.spec {
            spec if spec.has_etcd_pods() => kube::etcd_pod::etcdctl(spec),
            spec if spec.is_packaged() => kube::packaged::etcd::ETCDCTL.to_owned(),
            spec if spec.runs_rke() => rke1::ETCDCTL.to_owned(),
            _ => ETCDCTL.to_owned(),
        }
    }

    /// Keys below `prefix` and their values, as the member on `host` serves them (linearizable).
    pub async fn keys(
        &self,
        host: &str,
        prefix: &str,
    ) -> Result<BTreeMap<String, String>, LabError> {
        let prefix = rrecover_base::quote(prefix);
        let lines = self.etcdctl(host, &format!("get --prefix {prefix}")).await?;
        let lines: Vec<&str> = lines.lines().collect();
        Ok(lines
            .as_chunks::<2>()
            .0
            .iter()
            .map(|pair| (pair[0].to_owned(), pair[1].to_owned()))
            .collect())
    }

    /// Waits until every host that runs and is to be of etcd (the group `etcd`, or the control plane
    /// where etcd is stacked) serves as a healthy member.
    pub async fn wait_healthy(&self) -> Result<(), LabError> {
        let groups = self.groups();
        let stacked = self.state.spec.is_stacked();
        let members = if stacked { &groups.kube_control_plane } else { &groups.etcd };
        let healthy = async {
            loop {
                let status = self.status().await?;
                let of_etcd = status.iter().filter(|one| members.contains(&one.name));
                if of_etcd.clone().all(|one| !one.is_running() || one.etcd_healthy) {
                    return Ok(());
                }
                tokio::time::sleep(Duration::from_millis(500)).await;
            }
        };
        let spec = &self.state.spec;
        let is_slow = matches!(spec.flavour, Flavour::K3s | Flavour::Rke2 | Flavour::K0s)
            || spec.has_etcd_pods();
        let deadline = if is_slow { SLOWLY_HEALTHY } else { HEALTHY };
        tokio::time::timeout(deadline, healthy).await.unwrap_or_else(|_| {
            let what = format!("waiting for etcd of lab `{}` to become healthy", self.name());
            Err(LabError::Deadline { what, deadline })
        })
    }

    /// Boots one more fresh host, `nodeN` with the next N and a new address, and gives its name.
    /// It is in no group yet.
    pub async fn add(&mut self) -> Result<String, LabError> {
        let last = self.state.hosts.iter().map(|host| host.number).max().unwrap_or_default();
        let number = last.checked_add(1).filter(|number| *number <= 200);
        let number = number.ok_or_else(|| LabError::invalid("a lab has at most 200 hosts"))?;
        let new = Host {
            name: format!("node{number}"),
            address: Subnet::parse(&self.state.subnet, self.state.spec.ipv6)?.node(number),
            role: Role::Spare,
            member: false,
            number,
        };
        let name = new.name.clone();
        self.boot_fresh(&new).await?;
        add_host(&self.directory, &self.state.spec, &new)?;
        self.state.hosts.push(new);
        self.save()?;
        Ok(name)
    }

    /// Takes a host away and boots a fresh one with its name and address: a reinstalled machine.
    /// Host keys and disk are new, and known_hosts follows.
    pub async fn replace(&mut self, host: &str) -> Result<(), LabError> {
        let replaced = self.host(host)?.clone();
        container::remove(&self.state.spec, &replaced).await?;
        self.boot_fresh(&replaced).await?;
        self.save()
    }

    async fn boot_fresh(&mut self, new: &Host) -> Result<(), LabError> {
        let key = public_key(&self.directory)?;
        let password = saved_password(&self.directory, &self.state.spec)?;
        container::create(&self.state, new).await?;
        let keys = container::prepare(&self.state.spec, new, &key, password.as_ref()).await?;
        self.state.host_keys.insert(new.name.clone(), keys);
        if self.state.spec.runs_rke() && !new.role.is_in_front() {
            rke1::prepare(&self.state, new).await?;
        }
        Ok(())
    }

    fn save(&self) -> Result<(), LabError> {
        write_ssh_files(&self.directory, &self.state)?;
        self.state.save(&self.directory)
    }
}
