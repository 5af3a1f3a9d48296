//! Plans what happens to the API endpoint and its clients when control planes join or leave.

use super::draft::{DecisionBuilder, Outcome, RefusalBuilder};
use super::endpoints::{kube, manages_nodes};
use super::unseen_nodes;
use crate::decision::Action;
use crate::decision::kube::KubeDecision;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_diagnosis::kube_view::endpoint::{Client, Route, server_of};
use rrecover_state::url::{host_of, is_local};
use rrecover_state::wanted::WantedNode;
use rrecover_state::words::listed;

/// Adds the workers that point at an API server that is gone, and the address that they get.
pub(super) fn repoint(view: &EtcdView<'_>, plan: &mut KubeDecision) {
    let coordinator =
        plan.api_servers.iter().find(|it| Some(&it.name) == plan.coordinator.as_ref());
    let Some(coordinator) =
        coordinator.filter(|_| manages_nodes(view)).map(|it| it.address.clone())
    else {
        return;
    };
    let kube_view = KubeView::new(view.wanted, view.status);
    let clients = kube_view.clients();
    let mut aliases: Vec<String> = clients
        .iter()
        .filter(|it| names_gone_host(view, plan, it))
        .map(|it| it.server.to_owned())
        .collect();
    aliases.sort();
    aliases.dedup();
    plan.gone.extend(aliases);
    let stays = |host: &str| plan.remove.iter().all(|it| it.host != host);
    let is_shared = |client: &&Client<'_>| {
        let lasts = match &client.route {
            Route::Virtual(holders) => holders.iter().any(|host| stays(host)),
            route => *route == Route::Outside,
        };
        lasts && stays(&client.node.host) && kube_view.is_ready(&kube_view.name(client.node))
    };
    let shared = clients.iter().filter(is_shared).min_by_key(|it| is_holder(it));
    plan.endpoint.successor = shared.map_or(coordinator, |it| it.server.to_owned());
    let is_astray = |node: &&WantedNode| {
        let seen =
            kube(view.status, &node.host).filter(|_| !node.control_plane && stays(&node.host));
        seen.is_some_and(|seen| plan.astray(seen).next().is_some())
    };
    plan.endpoint.clients =
        view.wanted.nodes.iter().filter(is_astray).map(|it| it.host.clone()).collect();
}

/// Whether a node can hold its endpoint's address. Only one that cannot shows that other hosts reach that address.
fn is_holder(client: &Client<'_>) -> bool {
    client.route.hosts().contains(&client.node.host.as_str())
}

/// Whether a kubelet uses the host name, or another address, of a control plane that is gone.
fn names_gone_host(view: &EtcdView<'_>, plan: &KubeDecision, client: &Client<'_>) -> bool {
    let is_gone = |address: &String| {
        plan.gone.contains(address) && plan.api_servers.iter().all(|it| it.address != *address)
    };
    let (name, port) = (host_of(client.server), client.server.rsplit(':').next());
    let is_at = |node: &WantedNode| {
        is_address(name) && matches!(&client.route, Route::Direct(hosts) if *hosts == [&*node.host])
    };
    view.wanted.nodes.iter().any(|node| {
        (is_named(node, name) || is_at(node))
            && node
                .api_server
                .as_ref()
                .is_some_and(|it| is_gone(it) && it.rsplit(':').next() == port)
    })
}

fn is_named(node: &WantedNode, name: &str) -> bool {
    [&node.host, &node.node].iter().any(|own| name == *own || name.split('.').next() == Some(own))
}

fn is_address(name: &str) -> bool {
    name.parse::<std::net::IpAddr>().is_ok()
}

/// Completes a plan with what it means for the endpoint.
///
/// # Errors
/// A node that works would lose its way to the API.
pub(super) fn complete(view: &EtcdView<'_>, mut draft: DecisionBuilder) -> Outcome {
    let Some(mut plan) = draft.kube.take_if(|_| manages_nodes(view)) else { return Ok(draft) };
    let kube_view = KubeView::new(view.wanted, view.status);
    let clients = kube_view.clients();
    join(view, &mut plan, &mut draft);
    let takes_part = |host: &&String| {
        let seen = kube(view.status, host).filter(|it| it.manifests.contains_key("kube-apiserver"));
        seen.is_some_and(|it| {
            it.proxy_upstreams.is_some() || !it.facts.endpoint.virtual_addresses.is_empty()
        })
    };
    plan.endpoint.leaving = plan.reset.iter().filter(takes_part).cloned().collect();
    let can_witness = |client: &&Client<'_>| {
        matches!(client.route, Route::Virtual(_))
            && plan.remove.iter().all(|it| it.host != client.node.host)
            && kube_view.is_ready(&kube_view.name(client.node))
    };
    if let Some(witness) = clients.iter().filter(can_witness).min_by_key(|it| is_holder(it)) {
        plan.endpoint.witness = Some(witness.node.host.clone());
        witness.server.clone_into(&mut plan.endpoint.shared);
    }
    keep_a_route(&kube_view, &clients, &plan, &mut draft)?;
    unseen_nodes::of_leaving(&kube_view, &clients, &plan, &mut draft)?;
    draft.warnings.extend(
        clients
            .iter()
            .find_map(|it| unmanaged(view, it))
            .and_then(|why| of_balancer(&why, view, &plan)),
    );
    // A recovery goes on without the workers that `--limit` excludes. A removal is refused.
    let limit = view
        .wanted
        .limit
        .as_ref()
        .filter(|_| plan.remove.is_empty() && plan.endpoint.former.is_empty());
    let is_excluded = |host: &mut String| limit.is_some_and(|limit| !limit.contains(host));
    let excluded: Vec<String> = plan.endpoint.clients.extract_if(.., is_excluded).collect();
    if !excluded.is_empty() {
        draft.warn(format!(
            "the kubelet on {} keeps an API server that is gone, because `--limit` excludes the host: run again without `--limit`",
            listed(&excluded, "and")
        ));
    }
    announce_objects(&plan, &mut draft);
    note_working(&kube_view, &mut plan);
    Ok(DecisionBuilder { kube: Some(plan), ..draft })
}

/// Says that applications' objects are changed too, which the plan cannot list.
fn announce_objects(plan: &KubeDecision, draft: &mut DecisionBuilder) {
    let lost = plan.lost();
    if lost.is_empty() || plan.control_plane.is_empty() {
        return;
    }
    let text = format!(
        "ConfigMaps and workloads in all namespaces that use the API at {} are changed, and their pods restart",
        listed(&lost, "or")
    );
    let Some(last) = draft.confirm.last().cloned() else { return draft.warn(text) };
    // The summary of a replacement has no room for another item.
    if plan.remove.len() == 1 && last.starts_with("remove ") {
        let both = format!("{last}; change ConfigMaps and restart pods that name its API server");
        draft.abridged.extend([(last, both), (text.clone(), String::new())]);
    }
    draft.confirm.push(text);
}

/// Notes the clients that work now. In a recovery, their API server is gone already.
fn note_working(kube_view: &KubeView<'_>, plan: &mut KubeDecision) {
    let is_planned = !plan.remove.is_empty() || !plan.endpoint.former.is_empty();
    let has_server = plan.remove.iter().all(|it| it.online);
    let nodes = kube_view.wanted.nodes.iter().filter(|it| plan.endpoint.clients.contains(&it.host));
    let named = nodes.map(|it| (it.host.clone(), kube_view.name(it)));
    plan.endpoint.working =
        named.filter(|(_, node)| is_planned && has_server && kube_view.is_ready(node)).collect();
}

/// Lets the joining control planes take part in the endpoint.
fn join(view: &EtcdView<'_>, plan: &mut KubeDecision, draft: &mut DecisionBuilder) {
    let joining: Vec<_> = plan.joining.iter().filter(|it| it.control_plane).collect();
    if joining.is_empty() {
        return;
    }
    for node in &joining {
        // It gets its peer's load balancer, with the same list of API servers.
        if node
            .from
            .as_ref()
            .is_some_and(|peer| plan.proxies.contains(peer) || is_leaving_proxy(view, peer))
            && !plan.proxies.contains(&node.host)
        {
            plan.proxies.push(node.host.clone());
        }
    }
    let facts = |host: &str| kube(view.status, host).map(|it| &it.facts.endpoint);
    let peers = joining.iter().filter_map(|it| facts(it.from.as_ref()?));
    let addresses: Vec<&String> = peers.flat_map(|it| &it.virtual_addresses).collect();
    let holds = |host: &&String| {
        joining.iter().all(|it| it.host != **host)
            && facts(host)
                .is_some_and(|it| it.virtual_addresses.iter().any(|it| addresses.contains(&it)))
    };
    plan.endpoint.holders = view.wanted.senders().filter(holds).cloned().collect();
    let is_unicast = |host: &&String| facts(host).is_some_and(|it| it.unicast);
    plan.endpoint.unicast = plan.endpoint.holders.iter().filter(is_unicast).cloned().collect();
    if !plan.endpoint.unicast.is_empty() {
        plan.endpoint.unicast.extend(joining.iter().map(|it| it.host.clone()));
    }
    let coordinator =
        plan.api_servers.iter().find(|it| Some(&it.name) == plan.coordinator.as_ref());
    if let Some(server) = coordinator.filter(|it| {
        kube(view.status, &it.name)
            .is_some_and(|it| it.facts.endpoint.configured.as_deref() == Some(""))
    }) {
        draft.warn(format!(
            "kubeadm needs a `controlPlaneEndpoint` to add a control plane, so the cluster gets {}, the address of {}; \
             for a virtual address or a load balancer, run `rrecover play set-endpoint -e rr_endpoint=HOST:PORT` first",
            server.address, server.name
        ));
    }
}

fn is_leaving_proxy(view: &EtcdView<'_>, host: &str) -> bool {
    view.wanted.goal.leaves(host)
        && kube(view.status, host).is_some_and(|it| it.proxy_upstreams.is_some())
}

/// Refuses to remove the last host behind an address that a ready node uses, and that the plan cannot change for it. If
/// that host is lost already, the plan says what to do.
fn keep_a_route(
    kube_view: &KubeView<'_>,
    clients: &[Client<'_>],
    plan: &KubeDecision,
    draft: &mut DecisionBuilder,
) -> Result<(), RefusalBuilder> {
    let lost = plan.lost();
    let is_lost = |node: &WantedNode| node.api_server.as_ref().is_some_and(|it| lost.contains(it));
    let is_removed = |host: &str| plan.remove.iter().any(|it| it.host == host);
    let leaves = |host: &str| {
        is_removed(host) || kube_view.wanted.nodes.iter().any(|it| it.host == host && is_lost(it))
    };
    let is_inherited = |host: &&str| {
        plan.joining.iter().any(|it| it.control_plane && it.from.as_deref() == Some(host))
    };
    let is_stranded = |client: &&Client<'_>| {
        let hosts = client.route.hosts();
        !hosts.is_empty()
            && hosts.iter().all(|host| leaves(host))
            && !leaves(&client.node.host)
            && plan.gone.iter().all(|gone| gone != client.server)
            && !(matches!(client.route, Route::Virtual(_)) && hosts.iter().any(is_inherited))
    };
    let stranded: Vec<&Client<'_>> = clients.iter().filter(is_stranded).collect();
    let Some(first) = stranded.first() else { return Ok(()) };
    let hosts: Vec<String> = first.route.hosts().iter().map(ToString::to_string).collect();
    let nodes: Vec<String> = stranded.iter().map(|it| it.node.host.clone()).collect();
    let (hosts, server) = (listed(&hosts, "and"), first.server);
    let reason = format!(
        "clients on {} reach the API at {server}, which only {hosts} serves",
        listed(&nodes, "and")
    );
    let remedy = match first.route {
        Route::Virtual(_) => "let a control plane that stays hold that address too".to_owned(),
        _ => format!(
            "point {} at a control plane that stays, in DNS or in /etc/hosts of each node",
            host_of(server)
        ),
    };
    if !plan.remove.is_empty()
        && stranded.iter().any(|it| kube_view.is_ready(&kube_view.name(it.node)))
    {
        return Err(RefusalBuilder::new("P25", reason)
            .remedy(format!("{remedy}, then run the same command again"))
            .remedy("or give the cluster another endpoint first: `rrecover play set-endpoint -e rr_endpoint=HOST:PORT`"));
    }
    draft.warn(format!("{reason}: {remedy}"));
    Ok(())
}

/// Says why the run cannot change the API servers behind a client's endpoint; `None` if it can, or need not.
fn unmanaged(view: &EtcdView<'_>, Client { server, route, .. }: &Client<'_>) -> Option<String> {
    let mut api_servers = view.wanted.nodes.iter().filter_map(|it| it.api_server.as_ref());
    let is_forwarded = api_servers.all(|it| it.rsplit(':').next() != server.rsplit(':').next());
    let has_list =
        |host: &&str| kube(view.status, host).is_some_and(|it| it.proxy_upstreams.is_some());
    let name = host_of(server);
    match route {
        Route::Outside => Some(format!("no host of the inventory serves the endpoint {server}")),
        Route::Held(host) => Some(format!(
            "{host} has the address of the endpoint {server}, and nothing was found that moves it"
        )),
        Route::Direct(_)
            if !is_address(name) && view.wanted.nodes.iter().all(|it| !is_named(it, name)) =>
        {
            Some(format!("{name} resolves to the addresses of individual hosts"))
        }
        Route::Virtual(hosts) if is_forwarded && !hosts.iter().any(has_list) => {
            Some(format!("no list of the API servers behind {server} was found"))
        }
        _ => None,
    }
}

/// Says what such a load balancer has to learn; `None` if its API servers stay the same.
fn of_balancer(why: &str, view: &EtcdView<'_>, plan: &KubeDecision) -> Option<String> {
    let kube_view = KubeView::new(view.wanted, view.status);
    let is_new = |host: &String, address: &String| {
        let node = plan.joining.iter().find(|it| it.host == *host && it.control_plane);
        node.is_some_and(|it| {
            kube_view
                .node(&it.node)
                .is_none_or(|known| !known.addresses.iter().any(|it| it == host_of(address)))
        })
    };
    let added: Vec<String> = plan
        .api_servers
        .iter()
        .filter(|it| is_new(&it.name, &it.address))
        .map(|it| it.address.clone())
        .collect();
    let mut removed = plan.lost();
    removed.retain(|_| !(plan.remove.is_empty() && plan.forget.is_empty()));
    let changes =
        [("add", added), ("remove", removed)].into_iter().filter(|(_, all)| !all.is_empty());
    let changes: Vec<String> =
        changes.map(|(verb, all)| format!("{verb} {}", listed(&all, "and"))).collect();
    (!changes.is_empty()).then(|| {
        format!("{why}, so change its load balancer or DNS yourself: {}", changes.join("; "))
    })
}

/// Extends a plan so that all clients use `rr_endpoint`, if that is set.
///
/// # Errors
/// An API server cannot get a certificate for the endpoint.
pub(super) fn change(view: &EtcdView<'_>, mut draft: DecisionBuilder) -> Outcome {
    let Some(endpoint) = &view.wanted.endpoint else { return Ok(draft) };
    let Some(plan) = draft.kube.as_mut().filter(|_| manages_nodes(view)) else {
        return Err(RefusalBuilder::new(
            "P25",
            "`rr_endpoint` works only on a cluster that kubeadm has set up",
        )
        .remedy("change the endpoint with the cluster's installer"));
    };
    if let Some(down) = plan.api_servers.iter().find(|it| !plan.control_plane.contains(&it.name)) {
        return Err(RefusalBuilder::new(
            "P22",
            format!("the API server on {} is not ready, so it cannot serve {endpoint}", down.name),
        )
        .remedy("recover it first: `rrecover play recover-control-plane`"));
    }
    let nodes: Vec<_> = view
        .wanted
        .nodes
        .iter()
        .filter_map(|it| Some((&it.host, kube(view.status, &it.host).filter(|it| it.is_node())?)))
        .collect();
    let used = nodes.iter().flat_map(|(_, kube)| {
        kube.kubelet_server.iter().chain(kube.kubeconfigs.get(&kube.layout.admin_conf()))
    });
    let used = used.filter(|url| !is_local(url)).map(|url| server_of(url).to_owned());
    // An interrupted run may have changed every kubeconfig, and not yet the objects.
    let configured = nodes.iter().filter_map(|(_, kube)| kube.facts.endpoint.configured.clone());
    let mut former: Vec<String> = plan
        .api_servers
        .iter()
        .map(|it| it.address.clone())
        .chain(used)
        .chain(configured)
        .collect();
    former.retain(|it| it != endpoint && it.contains(':'));
    former.sort();
    former.dedup();
    // The first one shows whether the endpoint works, and control planes may not use it.
    plan.endpoint.clients = nodes.iter().rev().map(|(host, _)| (*host).clone()).collect();
    (plan.endpoint.former, plan.endpoint.successor) = (former, endpoint.clone());
    draft.action = Action::Follow;
    draft.confirm.push(format!(
        "make {endpoint} the cluster's endpoint: the API servers' certificates get its name, and the kubelets that change to it restart"
    ));
    Ok(draft)
}
