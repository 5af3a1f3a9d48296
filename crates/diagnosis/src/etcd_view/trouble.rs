//! Names the problem of one member or host, for the sentences of a diagnosis.

use super::salvage::may_salvage;
use super::view::{EtcdNode, EtcdView};
use crate::verdict::MemberVerdict;

impl EtcdView<'_> {
    /// Returns the template for one node's problem; `WHO` and `ARE` are placeholders for the names and the verb.
    pub(crate) fn trouble(&self, node: &EtcdNode<'_>) -> &'static str {
        let member = node.member.is_some() || !self.membership_seen;
        match node.verdict {
            MemberVerdict::Healthy | MemberVerdict::ServingWithoutSsh if node.declared() => {
                "WHO ARE still marked broken"
            }
            MemberVerdict::Healthy => "WHO ARE healthy",
            MemberVerdict::ServingWithoutSsh => "there is no SSH access to WHO",
            MemberVerdict::Learner => "WHO ARE still catching up as a learner",
            MemberVerdict::NoQuorumSurvivor => "WHO ARE running without a leader",
            MemberVerdict::EtcdDown if self.crash(node).is_some() => "etcd crashes on WHO",
            MemberVerdict::EtcdDown => "etcd is down on WHO",
            MemberVerdict::StorageLost if may_salvage(node).is_some() => {
                "the etcd data on WHO is damaged"
            }
            MemberVerdict::StorageLost => "the etcd data on WHO is lost",
            MemberVerdict::Corrupt if !node.differs_from.is_empty() => {
                "the etcd data on WHO differs from the other members' data"
            }
            MemberVerdict::Corrupt => "the etcd data on WHO is corrupt",
            MemberVerdict::NoSpace if node.view.is_some() => {
                "the database on WHO has reached its quota (alarm NOSPACE), so etcd takes no writes"
            }
            MemberVerdict::NoSpace => "the disk of WHO is full",
            MemberVerdict::CertExpired
                if node.status.is_some_and(|it| self.status.is_early_or_off(it)) =>
            {
                "a certificate that is not valid by its clock disconnects WHO"
            }
            MemberVerdict::CertExpired => "an expired certificate disconnects WHO",
            MemberVerdict::CertMismatch => "the other members refuse the certificate of WHO",
            MemberVerdict::ClockSkew => "the clock of WHO is wrong, and etcd is down",
            MemberVerdict::Unstarted => "WHO ARE an etcd member that never started",
            MemberVerdict::ForeignCluster if self.was_removed(node) => {
                "a removed member's old data is still on WHO"
            }
            MemberVerdict::ForeignCluster => {
                "the etcd data on WHO predates a restore or belongs to another cluster"
            }
            MemberVerdict::HostDown if member => "WHO ARE unreachable",
            MemberVerdict::HostDown => "WHO ARE unreachable and not in etcd's member list",
            MemberVerdict::Denied if node.slow() => "the probe of WHO timed out",
            MemberVerdict::Denied => "WHO can't be probed",
            MemberVerdict::NotAMember => "WHO ARE in the inventory, but not an etcd member yet",
            MemberVerdict::Unknown if !node.differs_from.is_empty() => {
                "WHO have different data, and no majority shows which is right"
            }
            MemberVerdict::Unknown if node.view.is_some() => "WHO ARE lagging behind",
            MemberVerdict::Unknown => "etcd doesn't answer on WHO",
        }
    }
}
