//! Plans a repair while etcd has quorum: removes dead members, moves their data aside, and adds replacements.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::grow::{self, Base};
use super::{divergence, names, quota, refuse, remedy};
use crate::decision::{Action, DeadMember, JoiningMember};
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names as names_of, seen};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_diagnosis::verdict::MemberVerdict;
use rrecover_state::distribution::Manager;
use rrecover_state::goal::Goal;
use rrecover_state::paths::Deployment;
use rrecover_state::quorum::keeps_quorum;
use rrecover_state::replica::newest_restore;
use rrecover_state::status::Reach;
use rrecover_state::url::same_urls;

pub(super) fn repair(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let mut draft = DecisionBuilder::new(Action::Nothing);
    let dead = dead(view);
    removable(view, &dead)?;
    draft.etcd.remove_first = divergence::remove_first(view, &working(&dead));
    confirm_removals(view, &dead, &mut draft);
    let is_dead = |node: &EtcdNode<'_>| dead.iter().any(|one| std::ptr::eq(*one, node));
    let stays: Vec<&EtcdNode<'_>> = view.voters().filter(|node| !is_dead(node)).collect();
    let kept: Vec<JoiningMember> = stays.iter().map(|node| names::staying(node)).collect();
    warn_of_staying(view, &stays, &mut draft);
    draft.etcd.coordinator = names::coordinator(view, &stays);
    draft.etcd.dead = dead.iter().filter_map(|node| dead_member(node)).collect();
    draft.etcd.retire = retire(view, &kept);
    confirm_stragglers(view, &mut draft);
    grow::grow(view, &Base::of(view, &kept), &mut draft)?;
    let alarms = view.stale_alarms();
    let told_operator =
        view.members().any(|node| node.etcd().is_some_and(|etcd| etcd.marks.told_operator));
    // An etcd container that the installer created keeps its original configuration.
    let settles =
        finishes(view) && has_settings(view) && view.strategy().manager != Manager::Installer;
    draft.etcd.unwritten_token = unwritten_token(&stays).filter(|_| settles);
    let etcd = &draft.etcd;
    let change = alarms.is_some()
        || !etcd.dead.is_empty()
        || !etcd.retire.is_empty()
        || !etcd.joining.is_empty()
        || etcd.embedded.as_ref().is_some_and(|servers| !servers.join.is_empty())
        || etcd.operator.as_ref().is_some_and(|operator| !operator.adds.is_empty())
        || told_operator
        || etcd.unwritten_token.is_some()
        || (settles && (is_unsettled(&stays) || !etcd.forget_certificates_of.is_empty()))
        || !is_converged(view, &etcd.promised);
    if !change {
        draft.etcd.converge.clear();
        draft.etcd.forget_certificates_of.clear();
        return Ok(draft);
    }
    draft.action = Action::Repair;
    if let Some(alarms) = alarms {
        draft.warn(format!("{alarms}: these alarms will be disarmed"));
    }
    if told_operator {
        draft.warn("an interrupted run left the etcd operator's three-member minimum overridden; this run removes the override");
    }
    if draft.etcd.coordinator.is_none() {
        return Err(refuse::no_coordinator(view, &stays));
    }
    Ok(draft)
}

/// Returns the members to remove, unhealthy ones first so that each removal preserves quorum.
fn dead<'p, 'a>(view: &'p EtcdView<'a>) -> Vec<&'p EtcdNode<'a>> {
    let mut dead: Vec<&EtcdNode<'a>> = view.members().filter(|node| is_dead(view, node)).collect();
    dead.sort_by_key(|node| (node.voter(), node.counted));
    dead
}

fn is_dead(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> bool {
    let learner = !node.voter();
    if node.declared() {
        return !(node.healthy() && refuse::is_replaced(view, node));
    }
    let adopted = is_taken_up(view, node);
    if learner { !adopted } else { refuse::is_dead(node.verdict) }
}

/// Returns whether a learner is still catching up and can be promoted later.
fn is_taken_up(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> bool {
    let learns = node.verdict == MemberVerdict::Learner && !view.has_pod(node);
    learns || grow::is_adopted(node)
}

/// Checks that each removal preserves quorum and that at least one member remains. Also checks that quorum survives
/// stopping all `dead` members, because they are stopped before the first one is removed.
fn removable(view: &EtcdView<'_>, dead: &[&EtcdNode<'_>]) -> Result<(), RefusalBuilder> {
    let mut voters = view.quorum.voters;
    let mut healthy = view.quorum.healthy;
    for node in dead.iter().filter(|node| node.voter()) {
        healthy -= usize::from(node.counted);
        if !keeps_quorum(voters, healthy) {
            let reason = format!(
                "removing {} would leave {healthy} of {} voters healthy: no quorum",
                node.label(),
                voters - 1
            );
            return Err(RefusalBuilder::new("I-05", reason)
                .seen(seen(dead))
                .ways(keep(view, &working(dead))));
        }
        voters -= 1;
    }
    let stopped = working(dead);
    let needed = view.quorum.needed;
    if !stopped.is_empty() && healthy < needed && !divergence::remove_first(view, &stopped) {
        let reason = format!(
            "with {} stopped to be replaced, only {healthy} of {} voters would be healthy, and {needed} are \
             needed",
            names_of(&stopped),
            view.quorum.voters
        );
        return Err(RefusalBuilder::new("I-05", reason)
            .seen(seen(dead))
            .ways(keep(view, &stopped)));
    }
    Ok(())
}

/// Advises keeping members that still work, and freeing space first if they have reached their quota.
fn keep(view: &EtcdView<'_>, working: &[&EtcdNode<'_>]) -> Vec<Remedy> {
    let full = working.iter().any(|node| quota::is_used_up(node));
    let room = full.then(|| quota::make_room(view));
    room.into_iter().chain([remedy::unmark(view, working)]).collect()
}

/// Returns the members of `dead` that still count toward quorum.
fn working<'p, 'a>(dead: &[&'p EtcdNode<'a>]) -> Vec<&'p EtcdNode<'a>> {
    dead.iter().copied().filter(|node| node.voter() && node.counted).collect()
}

fn confirm_removals(view: &EtcdView<'_>, dead: &[&EtcdNode<'_>], draft: &mut DecisionBuilder) {
    for node in dead {
        let Some(member) = &node.member else { continue };
        let (label, id) = (node.label(), member.hex_id());
        if node.verdict == MemberVerdict::HostDown && !node.declared() {
            let way = format!(
                "if {label} can come back, answer no and bring it back online: nothing else is needed"
            );
            let reasons = node.reasons.join("; ");
            let whole = format!("{way}; answering yes removes its member {id} ({reasons})");
            draft.abridged.insert(whole.clone(), format!("{label} is considered lost: {reasons}"));
            draft.confirm.push(whole);
            draft.alternative = Some(match draft.alternative.take() {
                Some(other) => format!("{other}; the same goes for {label}"),
                None => way,
            });
        } else if !node.differs_from.is_empty() {
            draft.confirm.push(format!(
                "remove the member {id} of {label}, which loses any data that no other member has: {}",
                node.reasons.join("; ")
            ));
        } else if !node.declared() {
            draft.confirm.push(format!(
                "remove the member {id} of {label}, which the probe found dead: {}",
                node.reasons.join("; ")
            ));
        } else if node.healthy() && view.wanted.consent.trust_declared {
            draft.confirm.push(format!(
                "remove the member {id} of {label}, which is healthy, but marked broken"
            ));
        }
        if !node.reached() {
            draft.warn(format!(
                "{label} is unreachable, and keeps its old etcd data: once the host is back online, run this \
                 command again, which moves the data aside"
            ));
        }
    }
}

fn warn_of_staying(view: &EtcdView<'_>, stays: &[&EtcdNode<'_>], draft: &mut DecisionBuilder) {
    for node in stays {
        let label = node.label();
        if node.declared() {
            let run = node.etcd().and_then(|etcd| etcd.marks.recovered_by.as_deref());
            let by = run.map_or("a recovery".to_owned(), |run| format!("run {run}"));
            draft.warn(format!(
                "{label} is marked broken, but {by} made it healthy: the member stays; {}",
                remedy::unmark(view, &[node])
            ));
        } else if !node.in_etcd() {
            draft.warn(format!(
                "{label} is a healthy member, but not in the group `etcd`: the member stays"
            ));
        }
        if !node.reached() {
            draft.warn(format!(
                "there is no SSH access to {label}, whose etcd is healthy: its configuration is not updated"
            ));
        }
    }
}

pub(super) fn dead_member(node: &EtcdNode<'_>) -> Option<DeadMember> {
    let member = node.member.as_ref()?;
    Some(DeadMember {
        id: member.hex_id(),
        name: member.name.clone(),
        peer_urls: member.peer_urls.clone(),
        host: node.host.map(str::to_owned),
    })
}

/// Returns the reachable hosts outside `kept` that still have an etcd process or data. These leftovers could disrupt
/// the cluster or be mistaken for a member.
pub(super) fn retire(view: &EtcdView<'_>, kept: &[JoiningMember]) -> Vec<String> {
    let order = view.wanted.hosts.iter().map(|host| host.host.as_str());
    let outside =
        view.nodes.iter().filter(|node| node.wanted.is_none()).filter_map(|node| node.host);
    let belongs =
        |node: &EtcdNode<'_>| view.quorum.present && is_taken_up(view, node) && !node.declared();
    let traces = |host: &str| {
        view.nodes.iter().any(|node| {
            node.host == Some(host)
                && !belongs(node)
                && node.etcd().is_some_and(rrecover_state::status::EtcdHost::has_traces)
        })
    };
    order
        .chain(outside)
        .filter(|host| kept.iter().all(|member| member.host != *host))
        .filter(|host| traces(host))
        .map(str::to_owned)
        .collect()
}

/// Asks for confirmation before moving aside the data of non-members that are not marked broken.
fn confirm_stragglers(view: &EtcdView<'_>, draft: &mut DecisionBuilder) {
    for node in view.nodes.iter().filter(|node| node.member.is_none() && !node.declared()) {
        let retired = node.host.is_some_and(|host| draft.etcd.retire.iter().any(|one| one == host));
        let data = node.etcd().filter(|etcd| etcd.has_data() && retired);
        if let Some(etcd) = data {
            draft.confirm.push(format!(
                "stop etcd on {} and move its data in `{}` aside: {}",
                node.label(),
                etcd.data.path,
                node.reasons.join("; ")
            ));
        }
    }
}

/// Returns the last restore's cluster token if a remaining member's configuration lacks it after an interrupted run.
fn unwritten_token(stays: &[&EtcdNode<'_>]) -> Option<String> {
    let etcds = || stays.iter().filter_map(|node| node.etcd());
    // A host can run two etcd clusters. Ignore a restore of the other cluster, whose token has a different prefix.
    let restored = etcds().filter_map(|etcd| {
        let (token, written) = (&etcd.marks.restored.as_ref()?.token, &etcd.config.as_ref()?.token);
        (token.split("-rr-").next() == written.split("-rr-").next()).then_some(token)
    });
    // Tokens end with a run ID, and run IDs sort by time.
    let token = restored.max()?;
    let lacks = etcds().flat_map(|etcd| &etcd.config).any(|config| config.token != *token);
    lacks.then(|| token.clone())
}

/// Returns whether an interrupted run left a member that would bootstrap a new cluster if it lost its data.
fn is_unsettled(stays: &[&EtcdNode<'_>]) -> bool {
    let etcds = || stays.iter().filter_map(|node| node.etcd());
    etcds().any(|etcd| etcd.marks.recovered_by.is_some() || etcd.marks.restored.is_some())
        && etcds().flat_map(|etcd| &etcd.config).any(|config| config.initial_cluster_state == "new")
}

/// Returns whether rrecover keeps the members' configuration current. It does not if an Operator or a server like k3s
/// writes it, or in a pod, which any edit restarts.
fn has_settings(view: &EtcdView<'_>) -> bool {
    let in_server = view.nodes.iter().any(|node| node.is_run(Deployment::Server));
    let has_pods = view.nodes.iter().any(|node| view.has_pod(node));
    !(has_pods || view.embedded() || view.operated() || in_server)
}

/// Returns whether the configuration of every reachable member lists exactly these members.
pub(super) fn is_converged(view: &EtcdView<'_>, promised: &[JoiningMember]) -> bool {
    let urls: Vec<String> = promised.iter().map(|member| member.peer_url.clone()).collect();
    !has_settings(view)
        || promised.iter().all(|member| {
            let host = view.status.hosts.get(&member.host);
            let config =
                host.filter(|host| host.reach == Reach::Reached).and_then(|host| host.config());
            config.is_none_or(|config| {
                let written: Vec<String> =
                    config.initial_cluster.iter().map(|(_, url)| url.clone()).collect();
                written.is_empty() || same_urls(&written, &urls)
            })
        })
}

/// Returns whether this run resumes an interrupted run. A rollback counts as resumed only if the interrupted run
/// performed the most recent restore on the hosts. Otherwise, that restore is from an earlier rollback.
pub(super) fn finishes(view: &EtcdView<'_>) -> bool {
    let restored_by = newest_restore(view.status).map(|run| run.trim_end_matches("-alone"));
    let interrupted = view.wanted.progress.interrupted_run.as_deref();
    view.wanted.progress.resumes
        && (view.wanted.goal != Goal::RollBack
            || (interrupted.is_some() && interrupted == restored_by))
}
