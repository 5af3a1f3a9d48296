//! Builds the support bundle: an archive for troubleshooting without access to the cluster.
//!
//! No files are copied. Only known variables and journal fields are included, and [`Scrubber`] redacts secrets.

use flate2::Compression;
use flate2::write::GzEncoder;
use rrecover_base::redact::Redactor;
use rrecover_playbook::inventory::Inventory;
use rrecover_playbook::journal::{Line, Record, Run, STRUCK_OUT, State};
use rrecover_probe::scrubber::Scrubber;
use rrecover_recovery::catalog::reference;
use rrecover_state::status::{ClusterStatus, HostStatus};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// The directory that the archive unpacks into.
const ROOT: &str = "rrecover-bundle";

/// The connection variables that are shown. The others may hold passwords.
const CONNECTION: [&str; 5] =
    ["ansible_become", "ansible_connection", "ansible_host", "ansible_port", "ansible_user"];

const README: &str = concat!(
    "Written by `rrecover diagnose --bundle`, version ",
    env!("CARGO_PKG_VERSION"),
    ".

diagnosis.txt    what `rrecover diagnose` printed
diagnosis.json   the diagnosis, with all observed state and each host's etcd configuration
inventory.json   groups, hosts, and the variables that rrecover reads; of other variables, only the names
hosts/           the last lines of the logs of the control plane's units and pods, and of the kernel
runs/            the latest recoveries of this cluster: decisions, steps and messages

Keys, certificates and etcd data are left out. Secrets are replaced by ***. Host names, addresses and paths are kept,
and a log can have a secret that looks like ordinary text: review the bundle before you publish it.
"
);

/// The files of a bundle, already redacted.
pub struct Bundle {
    scrubber: Scrubber,
    files: Vec<(String, String)>,
}

impl Bundle {
    /// A bundle with the inventory. It redacts what `redactor` knows, and the secrets in the inventory and in the
    /// hosts' configuration.
    ///
    /// # Errors
    /// Only if one of the built-in patterns is invalid.
    pub fn new(
        redactor: Redactor,
        inventory: &Inventory,
        status: &ClusterStatus,
    ) -> Result<Self, regex::Error> {
        let scrubber = Scrubber::new(redactor)?;
        for (name, setting) in status.layouts(false).values().flat_map(|layout| &layout.settings) {
            scrubber.learn(name, &json!(setting.value));
        }
        for facts in status.hosts.values().flat_map(HostStatus::facts) {
            let files = facts.inputs.files.values().filter(|it| it.identities.is_empty());
            let texts = files.filter_map(|it| it.text.as_ref());
            texts.for_each(|text| scrubber.learn_configuration(text));
            for pod in facts.pods.manifests.iter().filter_map(|it| it.spec.as_ref()) {
                scrubber.learn_configuration(&pod.manifest());
            }
        }
        let (mut hosts, mut omitted) = (Map::new(), BTreeSet::new());
        for host in inventory.hosts() {
            let all: Map<String, Value> =
                inventory.variables(host).into_iter().map(|(name, it)| (name, it.value)).collect();
            all.iter().for_each(|(name, value)| scrubber.learn(name, value));
            let shown = shown(&all);
            omitted.extend(all.keys().filter(|name| !shown.contains_key(*name)).cloned());
            hosts.insert(host.to_owned(), shown.into());
        }
        let mut bundle =
            Self { scrubber, files: vec![("README.txt".to_owned(), README.to_owned())] };
        let groups = inventory.groups();
        bundle
            .json("inventory.json", json!({"groups": groups, "hosts": hosts, "omitted": omitted}));
        Ok(bundle)
    }

    /// Adds a text file.
    pub fn text(&mut self, path: &str, text: &str) {
        self.files.push((path.to_owned(), self.scrubber.text(text)));
    }

    /// Adds a JSON file.
    pub fn json(&mut self, path: &str, value: Value) {
        self.files.push((path.to_owned(), format!("{:#}\n", self.scrubber.json("", value))));
    }

    /// Adds the log of a service on a host.
    pub fn log(&mut self, host: &str, service: &str, text: &str) {
        let name = format!("{host}-{service}")
            .replace(|c: char| !c.is_alphanumeric() && !"-_.".contains(c), "_");
        self.text(&format!("hosts/{name}.log"), text);
    }

    /// Adds a run, without its command line and without what its tasks registered.
    pub fn run(&mut self, run: &Run) {
        let (names, mut records) = (run.task_names(), Vec::new());
        let read = State::read_with(&run.directory, |line| {
            let mut line: Line = line.clone();
            let task = match &mut line.record {
                Record::StepFinished { step, result, .. } => {
                    *result = None;
                    Some(names.of(step))
                }
                Record::StepStarted { step } => Some(names.of(step)),
                _ => None,
            };
            records.push(json!({"at": line.at, "task": task, "record": line.record}));
        });
        let call = run.invocation.clone().unwrap_or_default();
        let value = json!({
            "run": run.id,
            "version": call.version,
            "playbooks": call.playbooks,
            "variables": shown(&call.variables),
            "records": records,
            "error": read.err().map(|error| error.to_string()),
        });
        self.json(&format!("runs/{}.json", run.id), value);
    }

    /// The files as a gzip-compressed tar archive. `now` is their time, in seconds since 1970.
    pub fn archive(&self, now: u64) -> std::io::Result<Vec<u8>> {
        let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::default()));
        for (path, text) in &self.files {
            let mut header = tar::Header::new_gnu();
            header.set_size(text.len() as u64);
            header.set_mode(0o600);
            header.set_uid(0);
            header.set_gid(0);
            header.set_mtime(now);
            archive.append_data(&mut header, format!("{ROOT}/{path}"), text.as_bytes())?;
        }
        archive.into_inner()?.finish()
    }
}

/// The variables that say what the cluster looks like. Mappings are left out: encrypted values are mappings.
fn shown(variables: &Map<String, Value>) -> Map<String, Value> {
    let is_known = |name: &str| {
        CONNECTION.contains(&name) || reference::variables().any(|variable| variable.name == name)
    };
    let is_plain = |value: &Value| !value.is_object() && !value.is_array();
    let entry = |(name, value): (&String, &Value)| {
        let plain = value.as_array().map_or(is_plain(value), |items| items.iter().all(is_plain));
        (name.clone(), if plain { value.clone() } else { STRUCK_OUT.into() })
    };
    variables.iter().filter(|(name, _)| is_known(name)).map(entry).collect()
}
