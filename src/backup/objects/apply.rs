//! Writes restored objects into the running cluster, after a dry run.

use super::restore::{ObjectRestore, POLL};
use super::{Chosen, Living, Object, text};
use crate::backup::Console;
use crate::error::{Failure, Kind};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Instant;

/// What is written, in this order.
pub(super) struct Writing<'a> {
    /// What the others cannot even be tried without.
    pub(super) ground: &'a Chosen,
    /// Volumes that are reserved for their claims.
    pub(super) reserved: &'a [Value],
    pub(super) chosen: &'a Chosen,
}

impl Writing<'_> {
    /// Writes all of it. A failure says how much was written.
    pub(super) async fn run(
        &self,
        living: Living<'_>,
        request: &ObjectRestore,
        console: &dyn Console,
    ) -> Result<(), Failure> {
        living
            .apply(&self.ground.in_order(), false, false)
            .await?
            .map_err(|words| refused(&words, "nothing"))?;
        let names: Vec<String> = self.ground.objects.keys().map(Object::label).collect();
        let made = if names.is_empty() { "nothing".to_owned() } else { names.join(", ") };
        let (objects, mut force) = (self.chosen.in_order(), request.force_conflicts);
        // A pod is refused while its service account does not exist.
        let others: Vec<&Value> =
            objects.iter().copied().filter(|value| value["kind"] != "Pod").collect();
        let mut tried = living.apply(&others, true, force).await?;
        if let Err(words) = &tried
            && words.contains("conflict")
            && !force
        {
            let question = format!(
                "Other field managers own these fields now:\n{}\nOverwrite them?",
                plain(words)
            );
            let agreed = agreed(console, question, "--force-conflicts").await;
            agreed.map_err(|failure| failure.hint(format!("{made} was created")))?;
            force = true;
            tried = living.apply(&others, true, force).await?;
        }
        let mut blocked = BTreeSet::new();
        if let Err(words) = tried {
            if !self.lacks_own_webhook(&words) {
                return Err(refused(&words, &made));
            }
            // The API server does not say which objects the webhook is for.
            for kind in others.iter().map(|value| text(value, "/kind")).collect::<BTreeSet<_>>() {
                let some: Vec<_> = others.iter().copied().filter(|it| it["kind"] == kind).collect();
                match living.apply(&some, true, force).await? {
                    Ok(()) => {}
                    Err(words) if self.lacks_own_webhook(&words) => drop(blocked.insert(kind)),
                    Err(words) => return Err(refused(&words, &made)),
                }
            }
        }
        for volume in self.reserved {
            let path = format!("/api/v1/persistentvolumes/{}", text(volume, "/metadata/name"));
            living.replace(&path, volume).await?.map_err(|words| refused(&words, &made))?;
        }
        let (later, first): (Vec<_>, Vec<_>) =
            objects.into_iter().partition(|value| blocked.contains(text(value, "/kind")));
        let partly = |words: String| refused(&words, "a part of the selection");
        living.apply(&first, false, force).await?.map_err(partly)?;
        if !later.is_empty() {
            console.talk("waiting for the restored admission webhook to answer");
        }
        let end = Instant::now() + request.wait;
        while living.apply(&later, true, force).await?.is_err_and(|it| self.lacks_own_webhook(&it))
            && Instant::now() < end
        {
            tokio::time::sleep(POLL).await;
        }
        living.apply(&later, false, force).await?.map_err(partly)
    }

    /// Whether a refusal is that of an admission webhook whose Service is among the restored objects.
    fn lacks_own_webhook(&self, words: &str) -> bool {
        let mut services = self.chosen.originals.keys().filter(|object| object.kind == "Service");
        words.contains("failed calling webhook")
            && services.any(|it| words.contains(&format!("//{}.{}.svc", it.name, it.namespace)))
    }
}

/// Asks for confirmation, which `option` gives beforehand.
pub(super) async fn agreed(
    console: &dyn Console,
    question: String,
    option: &str,
) -> Result<(), Failure> {
    let (message, hint) = match console.confirm(&question).await {
        Some(true) => return Ok(()),
        Some(false) => ("you said no", "nothing was restored".to_owned()),
        None => (
            "this needs confirmation, and there is no terminal to ask on",
            format!("add `{option}`"),
        ),
    };
    Err(Failure::new(Kind::Refused, message).cause(question).hint(hint))
}

/// `created` is what the cluster has of it by now.
fn refused(words: &str, created: &str) -> Failure {
    let message = format!("the cluster rejected the objects: {}", plain(words));
    Failure::new(Kind::HostFailed, message).hint(format!("{created} was created or changed"))
}

/// kubectl's words without its advice about its own options.
fn plain(words: &str) -> String {
    let advice = |line: &&str| {
        ["Please review", "* ", "See http", "  current ", "  manifest ", "  value ", "  manager "]
            .iter()
            .any(|start| line.starts_with(start))
    };
    words.lines().filter(|line| !advice(line)).collect::<Vec<_>>().join("\n")
}
