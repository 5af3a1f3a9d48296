//! Gives each warning about a working cluster a code, by which the operator can acknowledge it.

use rrecover_base::error::Problem;

/// The variable that lists the acknowledged codes.
pub const ACKNOWLEDGED: &str = "rr_acknowledged";

/// Something that is worth knowing, but may be a choice of the site.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Warning(&'static str);

impl Warning {
    pub const ADMIN_CONF: Self = Self("no-admin-conf");
    pub const CERTIFICATES: Self = Self("certificates-expire");
    pub const CLOCK: Self = Self("clock-differs");
    pub const DIFFERENCES: Self = Self("control-planes-differ");
    /// The controller manager does not run one of the controllers that pods or nodes need.
    pub const DISABLED_CONTROLLER: Self = Self("disabled-controller");
    pub const DISK: Self = Self("disk-space");
    /// kubeadm's permissions for joining and for renewing certificates are missing.
    pub const JOINING: Self = Self("nodes-cannot-join");
    pub const KUBECONFIG: Self = Self("operator-kubeconfig");
    /// A part of the cluster that rrecover cannot check on this distribution.
    pub const NOT_CHECKED: Self = Self("not-checked");
    pub const QUOTA: Self = Self("etcd-quota");
    pub const ROLE: Self = Self("no-role");
    pub const SINGLE_CA_KEY: Self = Self("single-ca-key");
    pub const SINGLE_ENDPOINT: Self = Self("single-endpoint");
    pub const SLOW_DISK: Self = Self("slow-disk");
    pub const STARTED_EMPTY: Self = Self("started-empty");
    pub const UNLISTED: Self = Self("unlisted-node");
    pub const UNMOUNTED: Self = Self("unmounted-disk");
    pub const UPGRADE: Self = Self("upgrade-drops-settings");
    const ALL: [Self; 18] = [
        Self::ADMIN_CONF,
        Self::CERTIFICATES,
        Self::CLOCK,
        Self::DIFFERENCES,
        Self::DISABLED_CONTROLLER,
        Self::DISK,
        Self::JOINING,
        Self::KUBECONFIG,
        Self::NOT_CHECKED,
        Self::QUOTA,
        Self::ROLE,
        Self::SINGLE_CA_KEY,
        Self::SINGLE_ENDPOINT,
        Self::SLOW_DISK,
        Self::STARTED_EMPTY,
        Self::UNLISTED,
        Self::UNMOUNTED,
        Self::UPGRADE,
    ];

    /// Returns the advice with this code; `None` if the code is among `acknowledged`.
    pub fn raise(self, acknowledged: &[String], advice: &str) -> Option<String> {
        acknowledged.iter().all(|code| code != self.0).then(|| format!("{advice} {}", self.label()))
    }

    /// Returns the text with which its advice ends.
    pub fn label(self) -> String {
        format!("[{}]", self.0)
    }

    /// Checks the codes that the operator has acknowledged.
    ///
    /// # Errors
    /// One of them belongs to no warning.
    pub fn check(codes: &[String]) -> Result<(), Problem> {
        let known = Self::ALL.map(|it| it.0);
        let Some(unknown) = codes.iter().find(|code| !known.contains(&code.as_str())) else {
            return Ok(());
        };
        Err(Problem::new(format!(
            "`{ACKNOWLEDGED}` has `{unknown}`, which is not the code of a warning"
        ))
        .hint(format!("the codes are {}", known.join(", "))))
    }
}
