//! Derives the inventory and the probed status from the lab.

use super::{DB, Etcd, Host, Lab, Role, client, peer};
use rrecover_state::status::{
    ClusterStatus, DataSample, HashSample, HostStatus, Member, MemberView, RevisionSample, Tools,
};
use rrecover_state::version::Version;
use rrecover_state::wanted::{WantedCluster, WantedHost};

impl Lab {
    pub(in crate::decide::tests) fn names(&self) -> Vec<String> {
        self.hosts.iter().map(|host| host.name.clone()).collect()
    }

    /// What the operator wants, as the inventory would say it.
    pub(in crate::decide::tests) fn wanted(&self) -> WantedCluster {
        let mut wanted = self.wanted.clone();
        let listed = self.hosts.iter().filter(|host| host.wanted);
        let (first, last): (Vec<_>, Vec<_>) = listed.partition(|host| host.in_etcd);
        for host in first.into_iter().chain(last) {
            wanted.hosts.push(WantedHost {
                host: host.name.clone(),
                in_etcd: host.in_etcd,
                declared_broken: host.declared,
                member_name: format!("etcd{}", host.number),
                peer_url: peer(host.number),
                client_url: client(host.number),
            });
        }
        wanted
    }

    fn members(&self, cluster: u64) -> Vec<Member> {
        let newest = self.hosts.iter().map(|host| host.cluster).max().unwrap();
        let member = |number: u64, started: bool, learner: bool| Member {
            id: 0xe0 + number,
            name: if started { format!("etcd{number}") } else { String::new() },
            peer_urls: vec![peer(number)],
            client_urls: if started { vec![client(number)] } else { Vec::new() },
            learner,
        };
        if cluster < newest {
            return (1..=self.size).map(|number| member(number, true, false)).collect();
        }
        let belongs = |host: &&Host| host.role != Role::None && !host.old;
        let hosts = self.hosts.iter().filter(belongs);
        hosts.map(|host| member(host.number, host.started, host.role == Role::Learner)).collect()
    }

    /// What an observation would see.
    pub(in crate::decide::tests) fn status(&self) -> ClusterStatus {
        let mut status = ClusterStatus { observed_at: "now".into(), ..ClusterStatus::default() };
        let views: Vec<(&Host, MemberView)> = self
            .hosts
            .iter()
            .filter(|host| host.etcd != Etcd::Down)
            .map(|host| (host, self.view(host)))
            .collect();
        // Of what the inventory does not know only the member is seen, by the others.
        for host in self.hosts.iter().filter(|host| host.wanted) {
            status.hosts.insert(host.name.clone(), self.look(host, &views));
        }
        status
    }

    fn look(&self, host: &Host, views: &[(&Host, MemberView)]) -> HostStatus {
        let mut seen = host.status.clone();
        if let Some(etcd) = &mut seen.etcd {
            if etcd.tools.etcd.is_none() {
                let version = Some(self.version.clone());
                let modern = Version::parse(&self.version).unwrap().minor > 4;
                etcd.tools.etcdutl = version.clone().filter(|_| modern);
                etcd.tools.etcdctl.clone_from(&version);
                etcd.tools.etcd = version;
            } else if etcd.tools.etcd.as_deref() == Some("none") {
                etcd.tools = Tools { runs: etcd.tools.runs.take(), ..Tools::default() };
            }
            if let Some(config) = etcd.config.as_mut().filter(|one| one.initial_cluster.is_empty())
            {
                config.initial_cluster = self.configured();
            }
            for (other, view) in views {
                if other.name == host.name {
                    etcd.own_view = Ok(view.clone());
                } else if other.etcd == Etcd::Running && host.etcd != Etcd::CutOff {
                    etcd.peers.views.insert(client(other.number), Ok(view.clone()));
                }
            }
        }
        seen
    }

    /// The members as they were configured: those that have a name.
    fn configured(&self) -> Vec<(String, String)> {
        let configured =
            self.hosts.iter().filter(|host| host.role == Role::Voter && host.started && !host.old);
        configured.map(|host| (format!("etcd{}", host.number), peer(host.number))).collect()
    }

    fn view(&self, host: &Host) -> MemberView {
        let members = self.members(host.cluster);
        let voters = members.iter().filter(|member| !member.learner).count();
        let running: Vec<&Host> = self
            .hosts
            .iter()
            .filter(|other| other.etcd == Etcd::Running && other.role == Role::Voter)
            .filter(|other| (other.cluster, other.old) == (host.cluster, host.old))
            .collect();
        let quorum = running.len() > voters / 2 && host.etcd == Etcd::Running;
        let leader = running.iter().map(|host| 0xe0 + host.number).min().filter(|_| quorum);
        // A leader brings its followers to its own term.
        let newest = running.iter().map(|host| host.term).max().filter(|_| quorum);
        MemberView {
            cluster_id: host.cluster,
            member_id: 0xe0 + host.number,
            members: self.listed.then_some(members),
            leader,
            raft_term: newest.unwrap_or(host.term),
            raft_index: host.index,
            raft_applied_index: host.index,
            revision: host.revision,
            db_size: i64::try_from(DB).unwrap(),
            version: self.version.clone(),
            learner: host.role == Role::Learner,
            linearizable_read: quorum && self.read,
            alarms: self.alarms.clone(),
            errors: Vec::new(),
            sample: host.hash.map(|hash| DataSample {
                revisions: vec![RevisionSample {
                    revision: host.revision,
                    applied_index: host.index,
                    committed_index: host.index,
                }],
                hashes: vec![HashSample { revision: host.revision, compact_revision: -1, hash }],
                ..DataSample::default()
            }),
            ..MemberView::default()
        }
    }
}
