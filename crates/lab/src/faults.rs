//! Injects faults into a lab's hosts, and repairs them.

use super::container::{self, Power};
use super::network::{Subnet, object};
use super::process::Process;
use super::state::Role;
use super::{DataDirectory, Flavour, Kubernetes, Lab, LabError, Runtime, freezer, kube};
use std::time::Duration;

/// A shutdown stops services first.
const SHUTDOWN: Duration = Duration::from_secs(60);
/// Pods end, and kubelet starts some of them again.
const PODS: Duration = Duration::from_secs(180);

/// One thing that happens to a host, or that puts it right again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Fault {
    /// Power failure
    Kill,
    /// Clean shutdown
    Stop,
    /// Power on; if the host is already on, start etcd and the kubelet
    Start,
    /// Stop etcd only
    StopEtcd,
    /// Delete etcd's data, then restart etcd
    WipeData,
    /// Delete etcd's binaries, certificates, configuration and data; SSH host keys stay
    Wipe,
    /// Damage etcd's database file, then restart etcd
    Corrupt,
    /// Reinstall the host: same name and address, new SSH host keys, no etcd
    Replace,
    /// Disconnect the network
    Partition,
    /// Freeze the host: connections open, but nothing answers
    Hang,
    /// Undo `partition`, `hang` and `fill-disk`
    Heal,
    /// Fill the data disk; the lab needs `--data-size`
    FillDisk,
    /// Stop the kubelet; pods keep running
    StopKubelet,
    /// Delete Kubernetes' binaries, certificates, configuration, pods and images; etcd's data stays
    WipeKubernetes,
    /// Replace the node's Kubernetes certificates with expired ones
    ExpireCerts,
    /// Make the API server crash at every start
    CrashApiserver,
}

const STOP: &str = "set -e; systemctl stop etcd\n";
const START: &str = "systemctl start --no-block etcd\n";

const WIPE_DATA: &str = "find /var/lib/etcd -mindepth 1 -delete\n";

const WIPE: &str = "set -e; systemctl disable --now --quiet etcd
rm -f /etc/systemd/system/etcd.service /etc/etcd.env
systemctl daemon-reload
rm -f /usr/local/bin/etcd /usr/local/bin/etcdctl /usr/local/bin/etcdutl
rm -rf /etc/ssl/etcd
find /var/lib/etcd -mindepth 1 -delete
rmdir /var/lib/etcd 2>/dev/null || mountpoint -q /var/lib/etcd
userdel etcd";

/// Both of bbolt's meta pages, and pages behind them: nothing can open the file.
const CORRUPT: &str = "dd if=/dev/urandom of=/var/lib/etcd/member/snap/db bs=4096 count=4 \
                       conv=notrunc 2>/dev/null\n";

/// Of OpenShift 3 and RKE 1, with what they run restarted, and of k3s, RKE2 and k0s.
const EXPIRE_ISSUED: &str = include_str!("scripts/expire-issued.sh");

const FILLING: &str = "/var/lib/etcd/.lab-filling";

impl Lab {
    /// Does to a host what `fault` says.
    pub async fn inflict(&mut self, host: &str, fault: Fault) -> Result<(), LabError> {
        let of_etcd = [Fault::StopEtcd, Fault::WipeData, Fault::Wipe, Fault::Corrupt];
        let flavour = self.state.spec.flavour;
        let is_unit = !flavour.is_foreign() || flavour == Flavour::Okd3;
        if of_etcd.contains(&fault) && !is_unit {
            return Err(self.within_server(host));
        }
        match fault {
            Fault::Kill => self.kill(host).await,
            Fault::Stop => self.stop(host).await,
            Fault::Start => self.start(host).await,
            Fault::StopEtcd => self.stop_etcd(host).await,
            Fault::WipeData => self.under_etcd(host, WIPE_DATA).await,
            Fault::Wipe if self.state.spec.has_etcd_pods() => {
                let wipe = [kube::STOP_ETCD_POD, kube::WIPE_ETCD_POD].concat();
                self.act(host, &wipe).await
            }
            Fault::Wipe if self.state.spec.is_packaged() => {
                self.act(host, kube::packaged::etcd::WIPE).await
            }
            Fault::Wipe => self.exec(host, WIPE).await.map(drop),
            Fault::Corrupt => self.under_etcd(host, CORRUPT).await,
            Fault::Replace => self.replace(host).await,
            Fault::Partition => self.partition(host).await,
            Fault::Hang => self.docker(host, &["pause"]).await,
            Fault::Heal => self.heal(host).await,
            Fault::FillDisk => self.fill_disk(host).await,
            Fault::StopKubelet => self.to_node(host, kube::STOP_KUBELET).await,
            Fault::WipeKubernetes if self.state.spec.is_packaged() => Err(LabError::invalid(
                "in this lab, Kubernetes' files belong to packages; use `--how replace`",
            )),
            Fault::WipeKubernetes => self.to_node(host, kube::WIPE_KUBERNETES).await,
            Fault::ExpireCerts => self.expire_certificates(host).await,
            Fault::CrashApiserver => {
                self.control_plane(host)?;
                self.act(host, kube::CRASH_API_SERVER).await
            }
        }
    }

    /// Where etcd has no unit of its own, what does as much.
    fn within_server(&self, host: &str) -> LabError {
        let (server, data) = match self.state.spec.flavour {
            Flavour::Rke2 => {
                return LabError::invalid(format!(
                    "in this lab, etcd is a pod of RKE2's stand-in: stop it with `rrecover lab exec {host} -- \
                     rke2-killall.sh`, and delete its data with `rm -r /var/lib/rancher/rke2/server/db/etcd`"
                ));
            }
            Flavour::K3s => ("k3s", "/var/lib/rancher/k3s/server/db/etcd"),
            Flavour::K0s => ("k0scontroller", "/var/lib/k0s/etcd"),
            Flavour::Microshift => ("microshift", "/var/lib/microshift/etcd"),
            _ => {
                let reason =
                    "this distribution has no systemd unit for etcd; use `rrecover lab exec`";
                return LabError::invalid(reason);
            }
        };
        LabError::invalid(format!(
            "in this lab, etcd is a part of {server}: stop etcd with \
             `rrecover lab exec {host} -- 'systemctl stop {server}'`, and delete its data with `rm -r {data}`"
        ))
    }

    /// Cuts a host's power.
    pub async fn kill(&self, host: &str) -> Result<(), LabError> {
        self.power_off(host, &["kill"]).await
    }

    /// Shuts a host down.
    pub async fn stop(&self, host: &str) -> Result<(), LabError> {
        self.power_off(host, &["stop", "-t", &(SHUTDOWN.as_secs() / 2).to_string()]).await
    }

    /// Runs a Docker command that ends with SIGKILL, and returns once the host has exited.
    async fn power_off(&self, host: &str, command: &[&str]) -> Result<(), LabError> {
        match self.docker(host, command).await {
            Err(_) if freezer::release(&container::container(self.name(), host)).await => Ok(()),
            result => result,
        }
    }

    /// Powers a host on and waits until it lets users in; on a host that is on, starts etcd and
    /// kubelet. Neither is waited for: without quorum etcd never comes.
    pub async fn start(&self, host: &str) -> Result<(), LabError> {
        if self.host_status(host).await?.is_running() {
            return self.exec(host, kube::START_ALL).await.map(drop);
        }
        self.docker(host, &["start"]).await?;
        container::wait_for_login(self.name(), host).await
    }

    /// Stops etcd on a host.
    pub async fn stop_etcd(&self, host: &str) -> Result<(), LabError> {
        let is_pod = self.state.spec.has_etcd_pods();
        self.act(host, if is_pod { kube::STOP_ETCD_POD } else { STOP }).await
    }

    /// Cuts a host off the network. Its processes go on.
    pub async fn partition(&self, host: &str) -> Result<(), LabError> {
        self.docker(host, &["network", "disconnect", &object(self.name())]).await
    }

    /// Lets a host go on that stands still, puts it back on the network where it was cut off, and frees a
    /// disk that was filled.
    pub async fn heal(&self, host: &str) -> Result<(), LabError> {
        let (power, connected) = container::power(self.name(), host).await?;
        if power == Power::Hanging {
            self.docker(host, &["unpause"]).await?;
        }
        if power != Power::Missing && !connected {
            let address = &self.host(host)?.address;
            let connect = ["network", "connect", Subnet::option(address), address, "--alias", host];
            self.docker(host, &[&connect[..], &[&object(self.name())]].concat()).await?;
        }
        if self.host_status(host).await?.is_running() {
            self.exec(host, &format!("rm -f {FILLING}")).await?;
        }
        Ok(())
    }

    /// Fills a host's data disk to the last byte.
    pub async fn fill_disk(&self, host: &str) -> Result<(), LabError> {
        if !matches!(self.state.spec.data, DataDirectory::Sized(_)) {
            let reason = "the data directory shares this machine's disk, which must not be filled; \
                          boot a lab with `--data-size 256m`";
            return Err(LabError::invalid(reason));
        }
        // dd ends with an error, as it must; what counts is that nothing more fits.
        let fill = format!(
            "dd if=/dev/zero of={FILLING} bs=4096 2>/dev/null
             test \"$(df --output=avail /var/lib/etcd | tail -n 1)\" -eq 0"
        );
        self.exec(host, &fill).await.map(drop)
    }

    /// Does something to etcd's data while etcd is stopped.
    async fn under_etcd(&self, host: &str, script: &str) -> Result<(), LabError> {
        let (stop, start) = if self.state.spec.has_etcd_pods() {
            (kube::STOP_ETCD_POD, kube::START_ETCD_POD)
        } else {
            (STOP, START)
        };
        self.act(host, &[stop, script, start].concat()).await
    }

    /// Expires a host's certificates. It temporarily gets the keys of the CAs that it lacks.
    async fn expire_certificates(&self, host: &str) -> Result<(), LabError> {
        let issues = [Flavour::Okd3, Flavour::Rke1, Flavour::K3s, Flavour::Rke2, Flavour::K0s];
        if issues.contains(&self.state.spec.flavour) {
            return self.act(host, EXPIRE_ISSUED).await;
        }
        let spec = &self.state.spec;
        // In a packaged lab, that includes etcd hosts, and hosts that have joined later.
        if let Some(lent) = self.saved_authorities() {
            let script = kube::expire_certificates(spec, &lent);
            return kube::packaged::run(spec, self.host(host)?, &script).await.map(drop);
        }
        let mut planes = self.state.hosts.iter().filter(|one| one.role == Role::ControlPlane);
        let Some(plane) = planes.next() else {
            return self.to_node(host, "").await;
        };
        let mut lent = String::new();
        if self.host(host)?.role != Role::ControlPlane {
            lent = self.exec(&plane.name, &kube::lend_authority(spec)).await?;
        }
        self.to_node(host, &kube::expire_certificates(spec, &lent)).await
    }

    /// Does something to a node of Kubernetes.
    async fn to_node(&self, host: &str, script: &str) -> Result<(), LabError> {
        if self.state.spec.runtime != Runtime::Containerd && script != kube::STOP_KUBELET {
            return Err(LabError::invalid("this fault works only on nodes with containerd"));
        }
        if self.host(host)?.role.is_node() {
            return self.act(host, script).await;
        }
        Err(LabError::invalid(format!("`{host}` was not booted as a Kubernetes node")))
    }

    /// The lab's Kubernetes, if the host was booted as a control plane of it.
    fn control_plane(&self, host: &str) -> Result<&Kubernetes, LabError> {
        let role = self.host(host)?.role;
        let kubernetes = self.state.spec.kubernetes.as_ref();
        kubernetes.filter(|_| role == Role::ControlPlane).ok_or_else(|| {
            LabError::invalid(format!("`{host}` was not booted as a Kubernetes control plane"))
        })
    }

    async fn act(&self, host: &str, script: &str) -> Result<(), LabError> {
        self.host(host)?;
        container::script(self.name(), host, script).deadline(PODS).output().await.map(drop)
    }

    async fn docker(&self, host: &str, command: &[&str]) -> Result<(), LabError> {
        self.host(host)?;
        let container = container::container(self.name(), host);
        let process = Process::docker().args(command).arg(container);
        container::one_at_a_time(process.deadline(SHUTDOWN)).await
    }
}
