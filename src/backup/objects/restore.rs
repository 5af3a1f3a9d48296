//! Restores chosen objects from a snapshot into the running cluster.

use super::{Api, Chosen, Kind as ObjectKind, Living, Object, Selection, kinds};
use crate::backup::{Console, ControlPlane, Source};
use crate::error::{Failure, Kind};

/// Which objects to restore, and how.
pub(crate) struct ObjectRestore {
    pub(crate) selection: Selection,
    /// The namespace to restore into, instead of the selected one.
    pub(crate) rename_namespace: Option<String>,
    /// Set fields that others manage now, without asking.
    pub(crate) force_conflicts: bool,
    /// Do not ask for confirmation.
    pub(crate) yes: bool,
    /// Only list what would be restored.
    pub(crate) check: bool,
}

/// What goes back.
struct Return {
    kinds: Vec<ObjectKind>,
    /// Namespaces and definitions of custom resources, which the others need.
    ground: Chosen,
    chosen: Chosen,
}

impl ObjectRestore {
    /// Restores the objects from `source`, and returns a summary for the operator.
    pub(crate) async fn run(
        &self,
        plane: &ControlPlane,
        source: &Source,
        console: &dyn Console,
    ) -> Result<String, Failure> {
        let twin = plane.open(source, console).await?;
        let read = Return::read(&Api::Twin(&twin), self).await;
        let closed = twin.close().await;
        let mut objects = read?;
        closed?;
        objects.restore(plane.living(), self, console).await
    }
}

impl Object {
    /// `KIND NAME`, or `KIND NAMESPACE/NAME`.
    pub(crate) fn label(&self) -> String {
        let Self { kind, namespace, name } = self;
        if namespace.is_empty() {
            format!("{kind} {name}")
        } else {
            format!("{kind} {namespace}/{name}")
        }
    }
}

impl Return {
    async fn read(snapshot: &Api<'_>, request: &ObjectRestore) -> Result<Self, Failure> {
        let kinds = kinds(snapshot, false).await?;
        let mut chosen = Chosen::of(snapshot, &kinds, &request.selection).await?;
        if let Some((kind, reason)) = chosen.unread.first_key_value() {
            let message = format!("{kind} cannot be read from the snapshot: {reason}");
            return Err(Failure::new(Kind::Refused, message)
                .hint("nothing was changed; `--kind KIND` restores only one kind"));
        }
        if chosen.objects.is_empty() {
            return Err(Failure::new(Kind::Refused, "the snapshot has no such objects")
                .hint("`rrecover backup open SNAPSHOT -- kubectl get …` shows what it has"));
        }
        let mut ground = Chosen::of(snapshot, &grounds(&kinds), &Selection::default()).await?;
        ground.objects.retain(|object, _| match object.kind.as_str() {
            "Namespace" => chosen.objects.keys().any(|one| one.namespace == object.name),
            _ => chosen.definitions.contains(&object.name),
        });
        if let Some(name) = &request.rename_namespace {
            chosen.move_to(name);
            ground.rename_namespace(name);
        }
        Ok(Self { kinds, ground, chosen })
    }

    async fn restore(
        &mut self,
        living: Living<'_>,
        request: &ObjectRestore,
        console: &dyn Console,
    ) -> Result<String, Failure> {
        let now = self.compare(living, request).await?;
        for (object, reason) in &self.chosen.left_out {
            console.talk(&format!("{} is left out: {reason}", object.label()));
        }
        let count = self.ground.objects.len() + self.chosen.objects.len();
        if count == 0 {
            return Ok("the cluster has all of it, just as the snapshot has it".to_owned());
        }
        for object in self.ground.objects.keys().chain(self.chosen.objects.keys()) {
            let verb = if now.objects.contains_key(object) { "change" } else { "create" };
            console.talk(&format!("{verb}  {}", object.label()));
        }
        if request.check {
            return Ok(format!("{} would be restored; nothing was changed", objects(count)));
        }
        let question = format!("Create or change {} in the live cluster?", objects(count));
        if !request.yes {
            agreed(console, question, "--yes").await?;
        }
        self.apply(living, request, console).await?;
        Ok(format!("restored {}", objects(count)))
    }

    /// Leaves out what the cluster has; gives what is there of the rest.
    async fn compare(
        &mut self,
        living: Living<'_>,
        request: &ObjectRestore,
    ) -> Result<Chosen, Failure> {
        let api = Api::Living(living);
        let there = Chosen::of(&api, &grounds(&self.kinds), &Selection::default()).await?;
        let going = |object: &Object| there.left_out.iter().any(|(left, _)| left == object);
        if let Some(object) = self.ground.objects.keys().find(|object| going(object)) {
            let message = format!("{} is still being deleted", object.label());
            return Err(Failure::new(Kind::Refused, message)
                .hint("nothing was changed; wait until it is gone, and run the command again"));
        }
        self.ground.objects.retain(|object, _| !there.objects.contains_key(object));
        let selection = Selection {
            namespace: request
                .rename_namespace
                .clone()
                .or_else(|| request.selection.namespace.clone()),
            ..request.selection.clone()
        };
        let now = Chosen::of(&api, &self.kinds, &selection).await?;
        self.chosen.without(&now);
        Ok(now)
    }

    /// The ground first: without it, nothing else can even be tried.
    async fn apply(
        &self,
        living: Living<'_>,
        request: &ObjectRestore,
        console: &dyn Console,
    ) -> Result<(), Failure> {
        let ground = self.ground.in_order();
        if !ground.is_empty() {
            living
                .apply(&ground, false, false)
                .await?
                .map_err(|words| refused(&words, "nothing"))?;
        }
        let names: Vec<String> = self.ground.objects.keys().map(Object::label).collect();
        let made = if names.is_empty() { "nothing".to_owned() } else { names.join(", ") };
        let (objects, mut force) = (self.chosen.in_order(), request.force_conflicts);
        if objects.is_empty() {
            return Ok(());
        }
        let mut tried = living.apply(&objects, true, force).await?;
        if let Err(words) = &tried
            && words.contains("conflict")
            && !force
        {
            let question = format!("Others manage these fields now:\n{}\nSet them?", plain(words));
            let agreed = agreed(console, question, "--force-conflicts").await;
            agreed.map_err(|failure| failure.hint(format!("{made} was created")))?;
            force = true;
            tried = living.apply(&objects, true, force).await?;
        }
        tried.map_err(|words| refused(&words, &made))?;
        let applied = living.apply(&objects, false, force).await?;
        applied.map_err(|words| refused(&words, "a part of them"))
    }
}

fn objects(count: usize) -> String {
    if count == 1 { "1 object".to_owned() } else { format!("{count} objects") }
}

/// The kinds that others need.
fn grounds(kinds: &[ObjectKind]) -> Vec<ObjectKind> {
    let names = ["Namespace", "CustomResourceDefinition"];
    kinds.iter().filter(|kind| names.contains(&kind.name.as_str())).cloned().collect()
}

async fn agreed(console: &dyn Console, question: String, option: &str) -> Result<(), Failure> {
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
    let message = format!("the cluster does not take the objects: {}", plain(words));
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
