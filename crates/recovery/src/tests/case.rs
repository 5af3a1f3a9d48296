//! Sets up a run for a test, and collects its result.

use super::cluster::{Cluster, name};
use super::operator::Watcher;
use crate::catalog::Modules;
use crate::{Answer, Operator, Run, RunOptions, Selection, Session};
use rrecover_base::error::Failure;
use rrecover_playbook::inventory::{Inventory, Sources};
use rrecover_playbook::playbook::{Means, load_text};
use rrecover_playbook::vault::Vault;
use std::sync::Arc;
use std::time::Duration;

/// The order of a recovery, with steps that only the cluster on paper knows.
const RECOVERY: &str = r#"
- decide: recover-control-plane
- hosts: '{{ cluster.etcd.start }}'
  gather_facts: false
  tasks:
    - {name: Start etcd, command: etcd-start}
- hosts: '{{ cluster.etcd.retire }}'
  gather_facts: false
  tasks:
    - {name: Retire etcd, command: etcd-retire}
- hosts: '{{ [cluster.etcd.restore.host] if cluster.etcd.restore else [] }}'
  gather_facts: false
  tasks:
    - {name: Restore etcd, command: etcd-restore}
- hosts: '{{ [cluster.etcd.coordinator] if cluster.etcd.dead else [] }}'
  gather_facts: false
  tasks:
    - {name: Remove the dead, command: 'etcd-remove {{ item.id }}', loop: '{{ cluster.etcd.dead }}'}
- hosts: '{{ cluster.etcd.joining | map(attribute="host") | list }}'
  gather_facts: false
  tasks:
    - {name: Join etcd, command: etcd-join}
"#;

/// What came of a run.
pub(super) struct Ran {
    pub(super) result: Result<u8, Failure>,
    pub(super) cluster: Cluster,
    pub(super) operator: Arc<Watcher>,
    /// Where its journal was to be.
    pub(super) journals: tempfile::TempDir,
    pub(super) run_id: String,
}

impl Ran {
    pub(super) fn code(&self) -> u8 {
        match &self.result {
            Ok(code) => *code,
            Err(failure) => failure.kind.exit_code(),
        }
    }

    pub(super) fn failure(&self) -> &Failure {
        self.result.as_ref().expect_err("the run must not end well")
    }

    pub(super) fn done(&self) -> Vec<String> {
        self.cluster.state().done.clone()
    }

    /// What the journal of the run says.
    pub(super) fn journal(&self) -> String {
        let file = self.journals.path().join(&self.run_id).join(rrecover_playbook::journal::FILE);
        std::fs::read_to_string(file).unwrap_or_default()
    }

    pub(super) fn is_unlocked(&self) -> bool {
        self.cluster.state().hosts.values().all(|host| host.lock.is_empty())
    }
}

/// A run to be.
pub(super) struct Case {
    pub(super) cluster: Cluster,
    pub(super) operator: Watcher,
    /// Members that the operator has marked broken.
    broken: Vec<u64>,
    extra: Vec<&'static str>,
    pub(super) playbook: String,
    pub(super) selection: Selection,
    options: RunOptions,
    /// What counts as a second of a wait.
    pub(super) second: Duration,
    pub(super) journals: tempfile::TempDir,
}

pub(super) fn recover(cluster: Cluster) -> Case {
    Case {
        cluster,
        operator: Watcher::default(),
        broken: Vec::new(),
        extra: Vec::new(),
        playbook: RECOVERY.to_owned(),
        selection: Selection { playbooks: vec!["recover.yml".into()], ..Selection::default() },
        options: RunOptions::default(),
        journals: tempfile::tempdir().unwrap(),
        second: Duration::from_millis(20),
    }
}

impl Case {
    pub(super) fn broken(mut self, numbers: &[u64]) -> Self {
        self.broken = numbers.to_vec();
        self
    }

    pub(super) fn extra(mut self, variable: &'static str) -> Self {
        self.extra.push(variable);
        self
    }

    pub(super) fn says(mut self, answers: &[Option<Answer>]) -> Self {
        self.operator = self.operator.says(answers);
        self
    }

    pub(super) fn options(mut self, change: impl FnOnce(&mut RunOptions)) -> Self {
        change(&mut self.options);
        self
    }

    pub(super) fn session(&self) -> Session {
        let mut text = String::from("[etcd]\n");
        for number in self.cluster.state().hosts.keys().map(|host| &host[4..]) {
            text.push_str(&format!(
                "node{number} ansible_host=10.0.0.{number} ip=10.0.0.{number}\n"
            ));
        }
        text.push_str("[broken_etcd]\n");
        self.broken.iter().for_each(|number| text.push_str(&format!("{}\n", name(*number))));
        let file = self.journals.path().join("hosts.ini");
        std::fs::write(&file, text).unwrap();
        let sources = Sources {
            inventory: vec![file.display().to_string()],
            extra_vars: self.extra.iter().map(ToString::to_string).collect(),
            ..Sources::default()
        };
        let inventory = Inventory::load(&sources).unwrap();
        let session = Session::new(inventory, sources.inventory, crate::SessionOptions::default());
        Session { cluster: String::new(), second: self.second, ..session }
    }

    pub(super) fn load(self) -> Result<(Run, Self, Arc<Watcher>), Failure> {
        let means = Means {
            catalog: &Modules,
            roles_path: Vec::new(),
            vault: Vault::default(),
            named: [].into(),
        };
        let playbook = load_text("recover.yml", &self.playbook, means).unwrap();
        let session = self.session();
        let mut this = self;
        let operator = Arc::new(std::mem::take(&mut this.operator));
        let heard: Arc<dyn Operator> = Arc::clone(&operator) as Arc<_>;
        let selection = this.selection.clone();
        let mut run = Run::new(session, vec![playbook], selection, this.options, heard)?;
        run.journals = Some(this.journals.path().to_owned());
        Ok((run, this, operator))
    }

    pub(super) async fn run(self) -> Ran {
        let (mut run, case, operator) = self.load().unwrap();
        let result = run.play_on(case.cluster.pool()).await;
        let (cluster, journals) = (case.cluster, case.journals);
        Ran { result, cluster, operator, journals, run_id: run.session.run_id.clone() }
    }
}
