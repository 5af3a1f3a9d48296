//! Reads a host's firewall.

use crate::ProbeLimits;
use crate::collector::{Answers, Collector, Log, Run, all};
use rrecover_ssh::{Connection, RunAs};
use rrecover_state::kube::firewall::Firewall;

/// The units that maintain rules, and would remove those that are added behind their back.
const MANAGERS: [&str; 2] = ["firewalld", "ufw"];

/// Returns the rules that `iptables` lists, and their manager; `None` if the host does not answer.
pub async fn firewall(connection: &dyn Connection, run_as: Option<RunAs>) -> Option<Firewall> {
    let reader = |host: &Answers| {
        // kube-proxy has a rule for each Service without endpoints.
        let log = Log { drop: "^-A KUBE-(EXTERNAL-)?SERVICES ", ..Log::ALL };
        let [rules, ipv6_rules] =
            ["iptables -S", "ip6tables -S"].map(|it| host.run(Run::new(it).log(log)));
        // The unit of ufw is active even while ufw is disabled.
        let units = all(MANAGERS.map(|it| host.unit(it)))?;
        let rules = rules?.lines.to_vec();
        let is_in_use = |name: &str| name != "ufw" || rules.iter().any(|it| it.contains(" ufw-"));
        let manager =
            MANAGERS.into_iter().zip(units).find(|it| it.1.is_active() && is_in_use(it.0));
        let (manager, ipv6_rules) = (manager.map(|it| it.0.to_owned()), ipv6_rules?.lines.to_vec());
        Ok(Firewall { rules, ipv6_rules, manager, reached_from: Vec::new() })
    };
    Collector::new(connection, run_as, &ProbeLimits::default(), "").read(reader).await.ok()
}
