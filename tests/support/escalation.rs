//! Ways to become root other than plain sudo, set up on the hosts of a lab with the real programs.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use rrecover_lab::Lab;

/// The only way in which a host lets the login user become root.
#[derive(Clone, Copy)]
pub(crate) enum Become {
    /// sudo with a password, and only from a terminal.
    Requiretty,
    /// su with root's password.
    Su,
    /// doas with a password. The binary is this machine's, because the lab's image has none.
    Doas,
}

const PASSWORD: &str = "not-a-secret";

impl Become {
    /// Configures the host and its inventory variables. A reinstalled host needs it again.
    pub(crate) async fn set_up(self, lab: &Lab, host: &str) {
        let (method, user, script) = match self {
            Self::Requiretty => {
                let rules = r"Defaults requiretty\nrrecover ALL=(ALL) ALL\n";
                ("sudo", "rrecover", format!("printf '{rules}' >/etc/sudoers.d/rrecover"))
            }
            Self::Su => ("su", "root", String::new()),
            Self::Doas => {
                let binary = BASE64_STANDARD.encode(std::fs::read("/usr/bin/doas").unwrap());
                let script = format!(
                    "echo {binary} | base64 -d >/usr/bin/doas; chmod 4755 /usr/bin/doas
                     echo 'permit rrecover' >/etc/doas.conf"
                );
                ("doas", "rrecover", script)
            }
        };
        let common =
            format!("set -e; rm -f /etc/sudoers.d/rrecover; echo {user}:{PASSWORD} | chpasswd");
        lab.exec(host, &format!("{common}\n{script}")).await.unwrap();
        let directory = lab.inventory_path().join("host_vars");
        std::fs::create_dir_all(&directory).unwrap();
        let variables =
            format!("ansible_become_method: {method}\nansible_become_password: {PASSWORD}\n");
        std::fs::write(directory.join(format!("{host}.yml")), variables).unwrap();
    }
}
