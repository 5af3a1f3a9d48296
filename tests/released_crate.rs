//! A program of somebody who uses the crate, written against its public items in 1b431c5: it has to compile and run
//! unchanged with every later version. docs/upgrading.md names the items that it cannot have in it.
#![allow(deprecated, reason = "renamed items keep their old names")]

use clap::Parser;
use rrecover::backup::{self, Archive, Backup, Content, Identities, Manifest, SavedHost, Trusted};
use rrecover::cli::catalog::Modules;
use rrecover::cli::cycle::{Cycle, Say};
use rrecover::cli::options::{OutputForm, Selection, TargetOptions};
use rrecover::cli::screen::Screen;
use rrecover::cli::session::{Opening, Session};
use rrecover::cluster::decision::{Action, Decision, Verdict, Wanted, WantedHost};
use rrecover::cluster::probe::{ProbeHost, ProbeLimits, observe};
use rrecover::cluster::wanted::{Lookup, check_deployment, goal, truth, wanted};
use rrecover::cluster::{self, goal::Goal, paths::EtcdPaths, status::Reach};
use rrecover::error::{Failure, Kind, Location, Problem, Problems};
use rrecover::event::{Event, Status};
use rrecover::exec::lock::{Holder, Lock, LockError};
use rrecover::exec::{Cancel, Level, NewHost, Options, RunOutcome, Runner, Services, Variables};
use rrecover::inventory::{Change, Edit, Inventory, LOCALHOST, Sources, Variable};
use rrecover::journal::{Invocation, Journal, Record, State, latest, list, new_id};
use rrecover::modules::Args;
use rrecover::plan::{HostScopes, Plan, PlanInput, PlannedPlay, PlayHosts, compile};
use rrecover::playbook::{Catalog, Entry, Playbook, Step, load, load_text};
use rrecover::redact::{Redactor, Secret};
use rrecover::report::{self, Human, Json, Reporter, Results, Style, Terminal};
use rrecover::template::{Scope, TemplateError, Whitespace};
use rrecover::transport::fake::FakeConnection;
use rrecover::transport::settings::{Route, SshConfig};
use rrecover::transport::{
    Command, Connection, Defaults, Input, Jump, LocalConnection, Output, Pool, RunAs, Target,
    TransportError, files, quote,
};
use rrecover::vault::{Identity, Vault};
use serde_json::{Map, Value, json};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tempfile::TempDir;
use tokio::sync::mpsc::{Sender, unbounded_channel};

const HOSTS: &str = "\
[etcd]
node1 ip=10.0.0.1
node2 ip=10.0.0.2
node3 ip=10.0.0.3
[kube_control_plane]
node1
[kube_node]
worker1 ip=10.0.0.4
";

const PLAYBOOK: &str = "\
- name: Look
  hosts: etcd
  gather_facts: false
  vars: {path: /etc/etcd.env}
  tasks:
    - name: Read the settings
      command: cat {{ path }}
      register: settings
      changed_when: false
      tags: [look]
    - name: Show them
      debug: {msg: \"{{ settings.stdout }}\"}
";

/// A directory with an inventory.
struct Site(TempDir);

impl Site {
    fn new() -> Self {
        let site = Self(tempfile::tempdir().unwrap());
        site.write("hosts.ini", HOSTS);
        site
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) -> PathBuf {
        std::fs::write(self.path(name), text).unwrap();
        self.path(name)
    }

    fn sources(&self) -> Sources {
        Sources {
            inventory: vec![self.path("hosts.ini").display().to_string()],
            extra_vars: vec!["depth=2".to_owned()],
            ..Sources::default()
        }
    }

    fn inventory(&self) -> Inventory {
        Inventory::load(&self.sources()).unwrap()
    }
}

#[test]
fn an_inventory_is_read_asked_and_changed() {
    let site = Site::new();
    let mut inventory = site.inventory();
    assert_eq!(inventory.hosts().count(), 4);
    assert_eq!(inventory.group_hosts("etcd"), ["node1", "node2", "node3"]);
    assert_eq!(inventory.groups()["kube_node"], ["worker1"]);
    assert!(inventory.groups_of("node1").contains(&"kube_control_plane".to_owned()));
    assert_eq!(inventory.select("etcd:!node1").unwrap(), ["node2", "node3"]);
    let ip: &Variable = &inventory.variables("node1")["ip"];
    assert_eq!(ip.value, "10.0.0.1");
    assert!(inventory.extra_vars().contains_key("depth") && inventory.sources().len() == 1);
    assert_eq!(inventory.host("node1")["ip"], "10.0.0.1");
    assert!(rrecover::inventory::to_json(&inventory.list(None)).contains("kube_node"));
    assert!(rrecover::inventory::to_yaml(&inventory.list_nested(None)).contains("kube_node"));
    assert!(inventory.graph("etcd", false).unwrap().contains("node2"));
    assert!(LOCALHOST.contains(&"localhost"));

    let edit = |edit: &Edit| -> Vec<Change> { inventory.edit(&site.sources(), edit).unwrap() };
    let marked = edit(&Edit::MarkBroken("node2".to_owned()));
    assert_eq!(marked[0].before, HOSTS);
    assert!(marked[0].after.contains("[broken_etcd]\nnode2"), "{}", marked[0].after);
    let new = Edit::Add {
        host: "node4".to_owned(),
        groups: vec!["etcd".to_owned()],
        variables: vec![("ip".to_owned(), "10.0.0.5".to_owned())],
    };
    assert!(edit(&new)[0].after.contains("node4 ip=10.0.0.5"));
    assert!(!edit(&Edit::Remove("node3".to_owned()))[0].after.contains("node3"));
    assert!(edit(&Edit::Unmark("node2".to_owned())).is_empty());

    assert!(inventory.add_host("node5", &["etcd".to_owned()], &Map::new()));
    assert!(inventory.add_to_group("node5", "new", &[]) && inventory.contains("node5"));
}

fn plan(site: &Site) -> Plan {
    let playbook: Playbook = load_text("site.yml", PLAYBOOK, &Modules).unwrap();
    let input = PlanInput {
        playbooks: &[playbook],
        catalog: &Modules,
        inventory: Arc::new(site.inventory()),
        cluster: None,
        limit: None,
        tags: Vec::new(),
        skip_tags: Vec::new(),
        start_at_task: None,
        said: Map::new(),
        run_id: "RUN".to_owned(),
        user: None,
    };
    compile(&input).unwrap()
}

#[test]
fn playbooks_are_loaded_and_planned() {
    let site = Site::new();
    let playbook = load(site.write("site.yml", PLAYBOOK).to_str().unwrap(), &Modules).unwrap();
    assert!(matches!(&playbook.entries[0], Entry::Play(play) if play.tasks().len() == 2));
    let play = playbook.plays().next().unwrap();
    assert!(matches!(&play.sections.main[0], Step::Task(task) if task.module == "command"));
    assert!(playbook.decisions().is_empty());
    let problems: Problems =
        load_text("x.yml", "- hosts: all\n  tusks: []\n", &Modules).unwrap_err();
    assert_eq!(problems.0[0].location.as_ref().unwrap().line, 2);

    let plan = plan(&site);
    let planned: &PlannedPlay = &plan.plays[0];
    assert_eq!(planned.hosts().collect::<Vec<_>>(), ["node1", "node2", "node3"]);
    assert_eq!(planned.tasks()[0].hosts[0].commands, ["cat /etc/etcd.env"]);
    assert!(rrecover::plan::text(&plan).contains("cat /etc/etcd.env"));
    assert!(rrecover::plan::list_tasks(&plan).contains("Read the settings"));
    assert!(rrecover::plan::list_hosts(&plan).contains("node2"));
    assert!(rrecover::plan::list_tags(&plan).contains("look"));
    assert!(rrecover::plan::view(&plan).to_string().contains("Read the settings"));

    let names = rrecover::playbook::built_in_names();
    assert!(names.contains(&"recover-control-plane".to_owned()));
    assert!(rrecover::playbook::built_in_title("scale").is_some());
    assert!(rrecover::playbook::built_in_text("scale").unwrap().contains("decide: scale"));
    assert!(rrecover::playbook::export(&site.path("own")).unwrap().len() > names.len());
    let command = Modules.find("command").unwrap();
    assert!(command.parameters.iter().any(|parameter| parameter.name == "chdir"));
}

/// The variables of an inventory that does not grow.
struct Written(Inventory);

impl Variables for Written {
    fn inventory(&self, host: &str) -> Option<Map<String, Value>> {
        let variables = self.0.variables(host).into_iter();
        self.0.contains(host).then(|| variables.map(|(name, one)| (name, one.value)).collect())
    }

    fn hosts(&self) -> Vec<String> {
        self.0.hosts().map(str::to_owned).collect()
    }

    fn top(&self, scope: Scope) -> Scope {
        scope.with("depth", 2)
    }

    fn hosts_of(&self, play: &PlannedPlay) -> Result<PlayHosts, String> {
        Ok(PlayHosts { all: play.all.clone(), batches: play.batches.clone() })
    }

    fn add_host(&self, _new: &NewHost) -> bool {
        false
    }

    fn add_to_group(&self, _host: &str, _group: &str, _parents: &[String]) -> bool {
        false
    }
}

/// Hosts that answer what they are told to.
fn pool(hosts: &[&str]) -> Arc<Pool> {
    let one = |host: &&str| -> Arc<dyn Connection> {
        let fake = FakeConnection::new(*host).on("cat", FakeConnection::says("ETCD_NAME=etcd1\n"));
        Arc::new(fake.otherwise(Ok(Output::default())))
    };
    Arc::new(Pool::of(hosts.iter().map(one).collect()))
}

#[tokio::test]
async fn a_run_is_journaled_and_reported() {
    let site = Site::new();
    let (run, runs) = (new_id(), site.path("runs"));
    let call = Invocation { run: run.clone(), version: "1".to_owned(), ..Invocation::default() };
    let journal = Arc::new(Journal::create(&runs, &call, Arc::new(Redactor::default())).unwrap());
    let (events, mut heard) = unbounded_channel();
    let services = Services {
        hosts: pool(&["node1", "node2", "node3"]),
        variables: Arc::new(Written(site.inventory())),
        journal: Some(Arc::clone(&journal)),
        events: Arc::new(events),
        redactor: Arc::new(Redactor::default()),
        cancel: Cancel::default(),
    };
    assert!(!services.cancel.is_asked() && services.cancel.level() == Level::Run);
    let options = Options { run_id: run.clone(), run_dir: runs.join(&run), ..Options::default() };
    let outcome: RunOutcome = Runner::new(services, options).run(&plan(&site)).await;
    assert_eq!((outcome.exit_code(), outcome.failure()), (0, None));
    assert_eq!(outcome.stats["node2"].ok, 2);
    let exit_code = outcome.exit_code();
    journal.append(Record::RunFinished { stats: outcome.stats, exit_code }).unwrap();

    let state: State = latest(&runs, Some(&run)).unwrap().state.unwrap();
    assert_eq!((state.steps.len(), state.in_flight().count()), (6, 0));
    assert_eq!(state.finished.unwrap().1, 0);
    assert_eq!(list(&runs).unwrap()[0].invocation, Some(call));

    let page = Page::default();
    let mut json = Json::new(page.terminal());
    let mut reporters: [Box<dyn Reporter>; 2] =
        [Box::new(Human::new(page.terminal(), 1)), Box::new(Results::new(page.terminal()))];
    let mut results = 0;
    while let Some(event) = heard.recv().await {
        json.event(&event);
        for reporter in &mut reporters {
            reporter.event(&event);
        }
        if let Event::HostResult(result) = event {
            assert_eq!((result.status, result.play.as_str()), (Status::Ok, "Look"));
            results += 1;
        }
    }
    assert_eq!(results, 6);
    let shown = page.text();
    assert!(shown.contains("\"event\":\"host_result\"") && shown.contains("ETCD_NAME"), "{shown}");
}

/// What was written to a terminal.
#[derive(Clone, Default)]
struct Page(Arc<Mutex<Vec<u8>>>);

impl Write for Page {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

impl Page {
    fn terminal(&self) -> Terminal {
        Terminal::plain(Box::new(self.clone()), Box::new(self.clone()))
    }

    fn text(&self) -> String {
        String::from_utf8(self.0.lock().unwrap().clone()).unwrap()
    }
}

#[tokio::test]
async fn a_cluster_is_locked_and_a_lock_is_respected() {
    let hosts = ["node1".to_owned()];
    let ours = Holder::this_process("RUN");
    let lock = Lock::acquire(pool(&["node1"]), &hosts, ours.clone(), RunAs::default(), false);
    let lock = lock.await.unwrap();
    assert_eq!(lock.hosts(), hosts);
    assert!(lock.release().await.is_empty());

    let other = Holder { machine: "elsewhere".to_owned(), run: "OTHER".to_owned(), ..ours.clone() };
    let held = Output { rc: 75, ..FakeConnection::says(serde_json::to_vec(&other).unwrap()) };
    let fake = FakeConnection::new("node1").otherwise(Ok(held));
    let pool = Arc::new(Pool::of(vec![Arc::new(fake)]));
    let error = Lock::acquire(pool, &hosts, ours, RunAs::default(), false).await.unwrap_err();
    assert!(matches!(&error, LockError::Held { holder, .. } if **holder == other), "{error}");
}

#[tokio::test]
async fn a_cluster_is_observed_judged_and_decided_on() {
    let inventory = Arc::new(Site::new().inventory());
    let scopes = HostScopes::new(&inventory, "RUN");
    let lookup: &Lookup<'_> = &|host, name| {
        let problem = |error: TemplateError| Problem::new(error.to_string());
        scopes.of(host).get(name).map_err(problem)
    };
    let mut wanted: Wanted = wanted(&inventory, lookup, "RUN").unwrap();
    check_deployment(&inventory, lookup).unwrap();
    assert!(truth("x", Some(&json!("yes"))).unwrap());
    wanted.goal = goal("recover-control-plane", &wanted, lookup).unwrap();
    assert_eq!(wanted.goal, Goal::Recover);
    let first: &WantedHost = &wanted.hosts[0];
    assert_eq!((&*first.member_name, &*first.peer_url), ("etcd1", "https://10.0.0.1:2380"));

    let off = |host: &str| TransportError::Unreachable {
        host: host.to_owned(),
        address: "10.0.0.1:22".to_owned(),
        reason: "timed out".to_owned(),
    };
    let fake = |host: &WantedHost| -> Arc<dyn Connection> {
        Arc::new(FakeConnection::new(host.host.clone()).otherwise(Err(off(&host.host))))
    };
    let pool = Pool::of(wanted.hosts.iter().map(fake).collect());
    let targets = wanted.hosts.iter().map(|host| ProbeHost {
        name: host.host.clone(),
        paths: EtcdPaths::default(),
        client_url: host.client_url.clone(),
        peers: Vec::new(),
        etcd: true,
        kube: None,
        api_servers: Vec::new(),
    });
    let targets: Vec<ProbeHost> = targets.collect();
    let status = observe(&pool, &targets, &ProbeLimits::default()).await;
    assert!(matches!(status.hosts["node1"].reach, Reach::Unreachable { .. }));
    let diagnosis = cluster::assess(&wanted, &status);
    assert_eq!(diagnosis.verdict, Verdict::Unknown);
    let shown = report::diagnosis(&diagnosis, &status, Style::Plain);
    assert!(shown.contains("node1"), "{shown}");
    assert!(!report::seen(&diagnosis, Style::Plain).is_empty());
    assert!(cluster::spare::spare(&status).is_err());
    let decided: Result<Decision, _> = cluster::decide(&wanted, &status);
    let refusal = decided.unwrap_err();
    assert!(!refusal.reason.is_empty() && !refusal.way_out.is_empty());
    assert!(Action::Start.looks_again());
    assert_eq!(cluster::quorum::needed(5), 3);
}

#[tokio::test]
async fn hosts_are_reached_and_files_are_brought() {
    assert_eq!(quote("a b"), "'a b'");
    let jumps = Jump::parse_list("ann@bastion:2222,inner").unwrap();
    assert_eq!((jumps[0].user.as_deref(), jumps[0].port), (Some("ann"), Some(2222)));
    let config = SshConfig::parse("Host node1\n  Port 2022\n", "config").unwrap();
    assert_eq!(config.resolve("node1", "ann", None).unwrap().port(), 2022);
    let defaults: Defaults = Defaults::from_environment().unwrap();
    let defaults =
        Defaults { user: Some("ann".to_owned()), ssh_config: Arc::default(), ..defaults };
    let variables = json!({"ansible_host": "10.0.0.1", "ansible_port": 2022});
    let target = Target::from_vars("node1", variables.as_object().unwrap(), &defaults).unwrap();
    let Route::Ssh { endpoint, jump } = &target.route else { panic!("{target:?}") };
    assert_eq!((endpoint.place(), endpoint.user.as_str()), ("10.0.0.1:2022".to_owned(), "ann"));
    assert!(jump.is_empty() && target.secrets().next().is_none());

    let site = Site::new();
    let here = LocalConnection::new("here");
    let command = Command::new("cat; exit 3").stdin(Input::Bytes("typed".into()));
    let output = here.run(command.deadline(Duration::from_secs(60))).await.unwrap();
    assert_eq!((output.rc, output.stdout_text().as_str()), (3, "typed"));
    let (there, back) = (site.path("there"), site.path("back"));
    let place = files::Place {
        path: there.display().to_string(),
        mode: Some("0600".to_owned()),
        owner: None,
        group: None,
    };
    let minute = Duration::from_secs(60);
    let sent = files::upload(&here, None, Input::Bytes("x".into()), &place, minute).await.unwrap();
    let got = files::download(&here, None, &place.path, &back, minute).await.unwrap();
    assert_eq!((sent, std::fs::read(back).unwrap()), (got, b"x".to_vec()));
}

/// The keys that the backup of 1b431c5 was made with.
fn key(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/1b431c5/keys").join(name)
}

#[tokio::test]
async fn a_backup_is_made_trusted_opened_and_pruned() {
    let site = Site::new();
    let store = backup::Store::open(site.0.path().to_str().unwrap(), "prod").unwrap();
    let identity = std::fs::read_to_string(key("identity")).unwrap();
    let public = identity.lines().find_map(|line| line.strip_prefix("# public key: ")).unwrap();
    let recipients = backup::Recipients::parse(&[public.to_owned()]).unwrap();
    let signing = rrecover::transport::private_key(&key("signing"), None).unwrap();
    for id in ["a", "b"] {
        let archive = Archive { store: &store, id, recipients: &recipients };
        let source = async |into: Sender<bytes::Bytes>| into.send("saved".into()).await;
        let part = archive.part("node1", Content::EtcdSnapshot, source).await.unwrap();
        let manifest = Manifest {
            version: backup::VERSION,
            id: id.to_owned(),
            cluster: "prod".to_owned(),
            taken_at: "2030-01-01T00:00:00Z".to_owned(),
            tool: "test".to_owned(),
            cluster_uid: None,
            hosts: vec![SavedHost { host: "node1".to_owned(), node: None, address: None }],
            etcd: None,
            parts: part.into_iter().collect(),
            missing: Vec::new(),
        };
        archive.finish(&manifest, &signing).await.unwrap();
    }
    let trusted = Trusted::read(&key("signing.pub")).unwrap();
    let newest = Backup::newest(&store, Some(&trusted), |_, _| ()).await.unwrap();
    newest.whole().unwrap();
    let (part, mut opened) = (&newest.manifest.parts[0], Vec::new());
    newest.check(part).await.unwrap();
    let identities = Identities::read(&key("identity")).unwrap();
    newest.fetch(part, &identities, &mut opened).await.unwrap();
    assert_eq!((newest.manifest.id.as_str(), opened), ("b", b"saved".to_vec()));
    assert_eq!(backup::list(&store).await.unwrap().len(), 2);
    assert_eq!(backup::prune(&store, 1, &trusted).await.unwrap().removed, ["a"]);
}

/// What the program of a user takes beside its own options.
#[derive(Parser)]
struct Typed {
    #[command(flatten)]
    target: TargetOptions,
    #[command(flatten)]
    selection: Selection,
}

#[test]
fn what_the_command_line_does_can_be_called() {
    let site = Site::new();
    let inventory = site.path("hosts.ini").display().to_string();
    let typed = Typed::parse_from(["x", "recover-control-plane", "-i", &inventory, "-u", "ann"]);
    let screen = Arc::new(Screen::new(OutputForm::Json, 0));
    assert!(!screen.is_human() && screen.ask_yes(&["really".to_owned()]).is_none());
    assert!(screen.ask_line("who?").is_none());

    let opening = Opening::of(&typed.target).unwrap();
    assert!(load("facts", opening.means()).is_ok());
    let mut session: Session = Session::load(opening, &typed.target, Vec::new()).unwrap();
    session.for_recovery();
    assert_eq!(session.lookup("node1", "ip").unwrap(), Some(json!("10.0.0.1")));
    assert_eq!(session.scope("node1").render("{{ ip }}").unwrap(), "10.0.0.1");
    assert_eq!(session.wanted("recover-control-plane", None).unwrap().hosts.len(), 3);
    assert!(session.control_plane().contains(&"node1".to_owned()));
    assert_eq!(session.user().as_deref(), Some("ann"));

    let say = Say { check: true, ..Say::default() };
    let cycle = Cycle::load(&typed.target, &typed.selection, say, Arc::clone(&screen)).unwrap();
    assert!(!cycle.compile(None).unwrap().plays.is_empty());
    let wrong = Selection::of("no-such-playbook".to_owned());
    let failure: Failure = Cycle::load(&typed.target, &wrong, say, screen).err().unwrap();
    assert_eq!((failure.kind, failure.kind.exit_code()), (Kind::Usage, 1));

    assert!(rrecover::cli::meta::man(clap::Command::new("x")).unwrap().contains(".TH"));
    assert_eq!(Style::Plain.status(Status::Failed, true).trim(), "ignored");
}

#[test]
fn templates_are_rendered_and_secrets_opened() {
    let variables = json!({"name": "etcd1", "all": "{{ [name, 'x'] }}"});
    let scope = Scope::new(variables.as_object().unwrap().clone()).with("more", true);
    assert_eq!(scope.render("{{ all }}").unwrap(), json!(["etcd1", "x"]));
    assert_eq!(scope.render_text("{{ name }}!").unwrap(), "etcd1!");
    assert!(scope.condition("more and name is match('etcd')").unwrap());
    let file = scope.render_file(Path::new("t.j2"), "{{ name }}\n", Whitespace::default());
    assert_eq!(file.unwrap(), "etcd1\n");
    let error = scope.render("{{ nam }}").unwrap_err();
    assert!(matches!(&error, TemplateError::Undefined { name, .. } if name == "nam"));

    let site = Site::new();
    let password = Identity::file(site.write("password", "pw1\n"));
    let redactor = Redactor::default();
    let ask = |_: &str| -> Result<Secret, Problem> { Err(Problem::new("nobody is there")) };
    let vault = Vault::unlock(&[password], false, &redactor, &ask).unwrap();
    let opened = vault.open(SEALED, &Location::new("secrets.yml", 1, 1)).unwrap();
    assert_eq!(opened, "hunter {{ 1+1 }}");
    redactor.add(&Secret::new(opened.as_str()));
    assert_eq!(redactor.clean(&format!("a {opened}")), "a ***");

    let node = &rrecover::yaml::parse("a.yml", "a: [1, yes]\n").unwrap()[0];
    assert_eq!(node.value(), json!({"a": [1, true]}));
    let args = Args(json!({"name": "x", "on": "yes"}).as_object().unwrap().clone());
    assert_eq!(args.required_text("name").unwrap(), "x");
    assert!(args.boolean("on", false).unwrap());
    assert!(rrecover::modules::find("etcd_health").is_some());
}

/// Written by `ansible-vault`.
const SEALED: &str = "\
$ANSIBLE_VAULT;1.1;AES256
33646232313063316366393830616264626466653236353863613263363364313837313630353933
3334646236326333353739643766653334383564626466330a653838386462623633366438656564
34616465353565333438643563613338626438623065643433626135343830386236336633613439
6439633166633237350a633935383538633531636635633435656566316432616238383166343636
62656166326538383839343132326332356662626663626434343263633564306235
";
