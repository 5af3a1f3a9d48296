//! Reads the layout of Kubernetes on a host.

use super::host::LookError;
use super::layout::MOST_ROUND_TRIPS;
use super::sections::Sections;
use super::{ProbeLimits, script};
use indexmap::IndexSet;
use rrecover_shell::{PREAMBLE, variables};
use rrecover_ssh::{Connection, RunAs};
use rrecover_state::kube::interface::Interface;
use rrecover_state::layout::{KubeLayout, Sources};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// The paths of the files and of the kubeconfigs that each host's layout last depended on. Asking for them at once
/// makes the next reading a single exchange.
static PATHS: Mutex<BTreeMap<String, [IndexSet<String>; 2]>> = Mutex::new(BTreeMap::new());

/// Completes the `declared` layout from the host. Changes nothing.
///
/// # Errors
/// The host did not answer, or systemd did not answer in time.
pub async fn kube_layout(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    declared: &KubeLayout,
    limits: &ProbeLimits,
) -> Result<Box<KubeLayout>, LookError> {
    let read = |sections: &Sections<'_>| declared.read(&sources(sections));
    let (mut layout, mut asked) = read(&Sections::default());
    let paths = || PATHS.lock().unwrap_or_else(PoisonError::into_inner);
    let [files, kubeconfigs] = paths().get(connection.host()).cloned().unwrap_or_default();
    asked.files.extend(files);
    asked.kubeconfigs.extend(kubeconfigs);
    for _ in 0..MOST_ROUND_TRIPS {
        let [files, kubeconfigs] =
            [&asked.files, &asked.kubeconfigs].map(|it| Vec::from_iter(it.clone()).join("\n"));
        let lists = variables(&[("files", &files), ("kubeconfigs", &kubeconfigs)]);
        let text = script::prelude(limits) + &lists + PREAMBLE + include_str!("kube_layout.sh");
        let answer = script::run(connection, run_as.clone(), text, limits).await?.complete()?;
        let needed;
        (layout, needed) = read(&Sections::parse(&answer)?);
        if needed.files.is_subset(&asked.files) && needed.kubeconfigs.is_subset(&asked.kubeconfigs)
        {
            paths().insert(connection.host().to_owned(), [needed.files, needed.kubeconfigs]);
            break;
        }
        asked.files.extend(needed.files);
        asked.kubeconfigs.extend(needed.kubeconfigs);
    }
    Ok(layout)
}

fn sources(sections: &Sections<'_>) -> Sources {
    let owned = |lines: &[&str]| lines.iter().map(ToString::to_string).collect();
    let named = |prefix| {
        sections
            .all()
            .filter_map(move |(name, lines)| Some((name.strip_prefix(prefix)?.to_owned(), lines)))
    };
    let loaded = sections.services().filter(|(_, it)| !it.contains(&"LoadState=not-found"));
    let texts = |kind| {
        named(kind)
            .map(|(path, lines)| (path, lines.iter().flat_map(|it| [it, "\n"]).collect()))
            .collect()
    };
    let addresses = sections.lines("addresses").iter();
    Sources {
        hostname: sections.lines("hostname").concat(),
        interfaces: addresses.filter_map(|it| Interface::parse(it)).collect(),
        units: loaded.map(|(name, lines)| (name.to_owned(), owned(lines))).collect(),
        processes: named("process ").map(|(name, lines)| (name, owned(lines))).collect(),
        files: texts("file "),
        kubeconfigs: texts("kubeconfig "),
        manifest: super::manifest,
    }
}
