//! `kubeadm`: joins a host to the cluster, as a worker or as a control plane.
//!
//! kubeadm is given a live API server, the cluster's CA, and a token that is created for this host and deleted
//! afterwards. The files that control planes share are copied through the local machine, so they are never stored in a
//! Secret (docs/decisions/0023-joining.md).

mod by_hand;
mod configuration;
mod external_ca;
mod kubelet;
mod shared;
pub(super) mod stored;
mod token;

use super::args::{whole_number, wrong};
use super::etcd_member::complaint_of_pod;
use super::host_script::run_directory;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use configuration::{Joiner, discovery};
use external_ca::Signed;
use jiff::Timestamp;
use kubelet::Kubelet;
use rrecover_base::quote;
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::{kube_layout, script_of};
use rrecover_clients::kubectl::{self, Kubectl, Seen, node_name};
use rrecover_clients::templates::{KUBEADM_DISCOVERY, KUBEADM_JOIN};
use rrecover_ssh::Input;
use rrecover_state::kube::translation::Translation;
use rrecover_state::layout::KubeLayout;
use rrecover_state::url::{host_of, is_local};
use rrecover_state::version::Version;
use serde_json::{Map, Value};
use shared::{Shared, Whole};
use std::time::Duration;
use token::Token;
use tokio::time::Instant;

pub(super) struct Kubeadm;

/// The join's timeout in seconds, longer than all of kubeadm's own timeouts.
const DEADLINE: u64 = 600;

/// How long to wait for the kubelet's heartbeat. The kubelet may first have to pull the API proxy's image.
const HEARD: Duration = Duration::from_secs(180);

const PARAMETERS: &[Parameter] = &[
    Parameter::required("state").one_of(&["joined", "signed", "supplied"]),
    Parameter::required("api_host"),
    Parameter::optional("node"),
    Parameter::optional("api_server"),
    Parameter::optional("control_plane"),
    Parameter::optional("worker"),
    Parameter::optional("address"),
    Parameter::optional("like"),
    Parameter::optional("proxy_port"),
    Parameter::optional("signing_dir"),
    Parameter::optional("signers"),
    Parameter::optional("deadline"),
    Parameter::optional("kube_config_dir"),
    Parameter::optional("manifest_dir"),
    Parameter::optional("remote_dir"),
    kubectl::KUBECONFIG,
    kubectl::PORT,
    etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for Kubeadm {
    signature!("kubeadm", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        if args.text("state").ok().flatten().is_some_and(|state| state != "joined") {
            return Vec::new();
        }
        vec!["kubeadm join --config … --skip-phases=preflight".to_owned()]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        if args.required_text("state")? == "supplied" {
            let outcome = shared::supply(context, args).await?;
            external_ca::supply_peer_certificate(context, args).await?;
            return Ok(outcome);
        }
        let join = Join::read(context, args).await?;
        if args.required_text("state")? == "signed" {
            return external_ca::request(&join, context, args).await;
        }
        let host = &join.layout;
        if host.has_joined && (host.is_control_plane() || !join.control_plane) {
            return join.settle(context, args, false).await;
        }
        if host.has_joined {
            return Err(ModuleError::Refused {
                reason: format!("{} is already a worker node", context.connection.host()),
                hint: "remove the node first: `rrecover play remove-node`".to_owned(),
            });
        }
        // Refuse an address that the host does not have: its API server, etcd member and kubelet would advertise it.
        if let Some(strange) = host.lacks(&join.address) {
            let name = context.connection.host();
            return Err(ModuleError::Refused {
                reason: format!(
                    "{name} does not have the address {strange}. Its addresses are {}. The host was not joined",
                    host.addresses[..host.addresses.len().min(6)].join(", ")
                ),
                hint: format!(
                    "correct `ip` of {name} in the inventory, then run the same command again"
                ),
            });
        }
        if context.check {
            return Ok(Outcome::changed(format!("would join as node `{}`", join.node)));
        }
        let api = context.on(&join.api_host).await?;
        let carried = join.join(context, &api, args).await?;
        let outcome = join.settle(context, args, true).await?;
        Ok(Outcome { msg: outcome.msg.clone() + &carried, ..outcome })
    }
}

struct Join {
    node: String,
    /// A control-plane host with a working API server; `api_server` is that server's address.
    api_host: String,
    api_server: String,
    control_plane: bool,
    worker: bool,
    address: String,
    /// An existing node with the same role; the new node connects to the API server in the same way.
    like: Option<String>,
    /// The port of a worker's API proxy, used if it cannot be read from the node `like`.
    proxy_port: Option<u64>,
    limit: u64,
    layout: Box<KubeLayout>,
    directory: String,
}

impl Join {
    async fn read(context: &Context, args: &Args) -> Result<Self, ModuleError> {
        let api_server = args.required_text("api_server")?;
        let usable = |c: char| c.is_ascii_alphanumeric() || ".-:[]".contains(c);
        if !api_server.contains(':') || !api_server.chars().all(usable) {
            return Err(wrong("api_server", format!("must be HOST:PORT, not `{api_server}`")));
        }
        let address = args.text("address")?.unwrap_or_default();
        if !address.chars().all(|c| c.is_ascii_hexdigit() || ".:,".contains(c)) {
            return Err(wrong("address", format!("must be an address, not `{address}`")));
        }
        Ok(Self {
            node: node_name("node", &args.required_text("node")?)?,
            api_host: args.required_text("api_host")?,
            api_server,
            control_plane: args.boolean("control_plane", false)?,
            worker: args.boolean("worker", true)?,
            address,
            like: args.text("like")?,
            proxy_port: whole_number(args, "proxy_port")?,
            limit: whole_number(args, "deadline")?.unwrap_or(DEADLINE),
            layout: kube_layout(context, args).await?,
            directory: format!("{}/join", run_directory(context, args)?),
        })
    }

    /// Creates a token, joins, and deletes the token whether or not the join succeeded. Returns the end of the step's
    /// message, about the settings that were carried over.
    async fn join(
        &self,
        context: &Context,
        api: &Context,
        args: &Args,
    ) -> Result<String, ModuleError> {
        let said = script_of(&self.layout).then("kubeadm version -o short").output(context).await?;
        let absent = || {
            ModuleError::Failed(format!("there is no kubeadm on `{}`", context.connection.host()))
        };
        let version = Version::parse(said.stdout_text().trim()).ok_or_else(absent)?;
        let shared = Shared::of(api, args, self.control_plane).await?;
        let signed = Signed::of(self, (api, args), &shared.cert_dir).await?;
        // Copy the CAs first: kubeadm would generate a missing one, and the host would belong to a different cluster.
        shared.bring(api, context, Whole::Same).await?;
        if self.control_plane {
            self.bring_for_pods((context, api), args, &shared).await?;
        }
        let Shared { cert_dir, patches, .. } = shared;
        let (mut ours, carried) = self.patches(api, args, version).await?;
        let kubelet = Kubelet::like_peer(self, (context, api), args, version).await?;
        ours.extend(
            kubelet.patch.map(|patch| format!("\n---- patch kubeletconfiguration\n{patch}\n")),
        );
        let authority =
            api.must("reading the cluster's CA", format!("cat {}/ca.crt", quote(&cert_dir)));
        let authority = authority.await?.stdout_text();
        let kubectl = Kubectl::new(api, args).await?;
        let now = self.now(&kubectl).await?;
        self.resolve(&kubectl, context).await?;
        if let Some(signed) = &signed {
            signed.bring((api, context), &self.layout.config_dir, &cert_dir).await?;
        }
        let token = Token::create(&kubectl, &now, &context.run_id).await?;
        let joiner = Joiner {
            node: self.node.clone(),
            address: self.address.clone(),
            api_port: self.control_plane.then_some(self.layout.port().into()),
            worker: self.worker,
            runtime: self.layout.cri_endpoint.clone(),
            kubelet_flags: kubelet.flags,
            cert_dir,
            patches: (patches.is_some() || !ours.is_empty())
                .then(|| format!("{}/patches", self.directory)),
        };
        let discovers = format!("{}/discovery.conf", self.directory);
        let variables = joiner.variables(version, &discovers, &token.text());
        let joined = match self.files(context, &authority, variables) {
            Ok(text) => self.run(context, args, (text + &ours, &patches.unwrap_or_default())).await,
            Err(error) => Err(error),
        };
        // A failure to delete the token does not fail the join, because the token expires within an hour.
        let left = token.delete(&kubectl).await.err();
        if let Some(signed) = signed.filter(|_| joined.is_ok()) {
            signed.delete(api).await?;
        }
        joined.map(|()| carried).map_err(|error| match left {
            None => error,
            Some(why) => ModuleError::Failed(format!(
                "{error}; the bootstrap token could not be deleted: {why}"
            )),
        })
    }

    /// Returns the translation of a peer's own values to those of the joining host.
    fn translation(&self, peer: &KubeLayout) -> Translation {
        Translation::new(peer, &self.layout, &self.node, &self.address)
    }

    /// Copies the files of the static pods that kubeadm does not write. `shared` is of the host `api`.
    async fn bring_for_pods(
        &self,
        (context, api): (&Context, &Context),
        args: &Args,
        shared: &Shared,
    ) -> Result<(), ModuleError> {
        // The control plane that this one replaces may be the only one with such a pod.
        if let Some(like) = self.like.as_ref().filter(|it| **it != self.api_host) {
            let peer = context.on(like).await?;
            let translation = self.translation(&*kube_layout(&peer, args).await?);
            Shared::of(&peer, args, true)
                .await?
                .bring_for_pods((&peer, context), &translation)
                .await?;
        }
        shared
            .bring_for_pods((api, context), &self.translation(&*kube_layout(api, args).await?))
            .await
    }

    /// Returns the patches of a control plane as input of `join.sh`, and a phrase about them.
    async fn patches(
        &self,
        api: &Context,
        args: &Args,
        kubeadm: Version,
    ) -> Result<(String, String), ModuleError> {
        // Before 1.22, a join configuration has no patches.
        if !self.control_plane || (kubeadm.major, kubeadm.minor) < (1, 22) {
            return Ok(Default::default());
        }
        let peer = &self.api_host;
        match by_hand::patches((api, args), &self.api_server, (&self.node, &self.address)).await {
            Ok(patches) if patches.is_empty() => Ok(Default::default()),
            Ok(patches) => {
                let input =
                    patches.iter().map(|(pod, patch)| format!("\n---- patch {pod}\n{patch}\n"));
                let pods = patches.keys().cloned().collect::<Vec<_>>().join(", ");
                Ok((
                    input.collect::<Vec<_>>().concat(),
                    format!(", with what was added by hand to {pods} on {peer}"),
                ))
            }
            Err(ModuleError::Transport(error)) => Err(error.into()),
            // Most control planes have nothing to carry over, so this must not keep a cluster from recovering.
            Err(why) => Ok((
                String::new(),
                format!(", without anything that was added by hand on {peer}: {why}"),
            )),
        }
    }

    /// Reads the cluster's clock, which also verifies that the API server answers.
    async fn now(&self, kubectl: &Kubectl<'_>) -> Result<Seen, ModuleError> {
        let seen = kubectl.get("/version").await?;
        seen.map_err(|answer| answer.error(&format!("cannot join through `{}`", self.api_host)))
    }

    /// Adds the API server's name from `cluster-info` to this host's /etc/hosts if the name does not resolve. kubeadm
    /// connects to that name during the join, and a load balancer's name may only exist in other hosts' /etc/hosts.
    async fn resolve(&self, kubectl: &Kubectl<'_>, to: &Context) -> Result<(), ModuleError> {
        let server = endpoint(kubectl).await?;
        let Some(name) = server.as_deref().map(host_of) else { return Ok(()) };
        if name.parse::<std::net::IpAddr>().is_ok() || name == "localhost" {
            return Ok(());
        }
        let find = format!("getent hosts {}", quote(name));
        if to.sh(find.clone()).await?.success() {
            return Ok(());
        }
        let known = kubectl.context.sh(find).await?;
        let Some(line) = known.stdout_text().lines().next().map(str::to_owned) else {
            return Ok(());
        };
        let write = format!("printf '%s\\n' {} >>/etc/hosts", quote(&line));
        to.must("adding the load balancer to /etc/hosts", write).await.map(drop)
    }

    /// Renders the discovery kubeconfig and the join configuration as the standard input of `join.sh`.
    fn files(
        &self,
        context: &Context,
        authority: &str,
        variables: Map<String, Value>,
    ) -> Result<String, ModuleError> {
        let discovery = discovery(&self.api_server, authority);
        let discovery = KUBEADM_DISCOVERY.render(context, discovery)?;
        Ok(format!("{discovery}---- join\n{}", KUBEADM_JOIN.render(context, variables)?))
    }

    async fn run(
        &self,
        context: &Context,
        args: &Args,
        (text, patches): (String, &str),
    ) -> Result<(), ModuleError> {
        let script = script_of(&self.layout).set("patches", patches);
        let script = script.set("directory", &self.directory).set("limit", &self.limit.to_string());
        let script = script.then(rrecover_shell::REQUEST).then(include_str!("join.sh"));
        let deadline = context.deadline.max(Duration::from_secs(self.limit + 30));
        let output =
            script.output_with(context, Input::Bytes(text.into_bytes().into()), deadline).await?;
        if output.success() {
            return Ok(());
        }
        let said = output.stderr_text();
        let lines = || said.lines().map(str::trim).filter(|line| !line.is_empty());
        let reason = lines().find(|line| line.starts_with("error")).or_else(|| lines().next_back());
        // kubeadm only reports that it waited for etcd, so get the cause from etcd's log.
        let etcd = if self.control_plane { complaint_of_pod(context, args).await } else { None };
        Err(ModuleError::Failed(format!(
            "`{}` could not join: {}{}; on that host, see {}/kubeadm.log and `journalctl -u \
             kubelet`",
            context.connection.host(),
            reason.unwrap_or("kubeadm gave no reason"),
            etcd.map_or_default(|complaint| format!("; etcd's log says: {complaint}")),
            self.directory
        )))
    }

    /// Points the host at the same API servers as other nodes of its role, and makes sure that its kubelet runs.
    async fn settle(
        &self,
        context: &Context,
        args: &Args,
        joined: bool,
    ) -> Result<Outcome, ModuleError> {
        let host = kube_layout(context, args).await?;
        let led = self.lead(context, args, &host).await?;
        // An interrupted run may have stopped the kubelet without restarting it.
        let stopped = !context.sh("systemctl is-active --quiet kubelet.service").await?.success();
        if (led || stopped) && !context.check {
            self.start(context, args).await?;
        }
        Ok(if joined {
            Outcome::changed(format!("joined as node `{}`", self.node))
        } else if led {
            Outcome::changed("now uses the same API servers as other nodes of its role")
        } else if stopped {
            let started = if context.check { "would start" } else { "started" };
            Outcome::changed(format!("{started} the kubelet of node `{}`", self.node))
        } else {
            Outcome::ok(format!("has already joined as node `{}`", self.node))
        })
    }

    /// Points the kubeconfigs at other API servers if needed, and returns whether they changed. May stop the kubelet.
    async fn lead(
        &self,
        context: &Context,
        args: &Args,
        host: &KubeLayout,
    ) -> Result<bool, ModuleError> {
        let (mut kubelet, mut admin) = (None, None);
        if let Some(like) = &self.like {
            let other = kube_layout(&context.on(like).await?, args).await?;
            [kubelet, admin] = host.servers_like(&other, &self.address);
            kubelet = kubelet.or(self.proxy_port.and_then(|port| host.own_proxy(&other, port)));
        }
        // kubeadm leaves the kubelet with the one API server through which it has joined.
        let joined_through = format!("https://{}", self.api_server);
        if kubelet.is_none()
            && host.api_endpoint.value == joined_through
            && !host.asks_own_address()
        {
            let endpoint =
                endpoint(&Kubectl::new(&context.on(&self.api_host).await?, args).await?).await?;
            kubelet = endpoint.filter(|url| *url != joined_through && !is_local(url));
        }
        let differs = kubelet.is_some() || admin.is_some();
        if differs && !context.check {
            let mut script = script_of(&self.layout).then("set -eu");
            for (name, url) in [("admin", &admin), ("kubelet", &kubelet)] {
                let Some(url) = url.as_deref().map(quote) else { continue };
                let path = quote(&format!("{}/{name}.conf", self.layout.config_dir));
                script = script.then(&format!("[ ! -f {path} ] || set_server {path} {url}"));
            }
            let script = script.then(kubelet.map_or("", |_| "systemctl stop kubelet.service"));
            script.run(context, "pointing the host at its API servers", "sed").await?;
        }
        Ok(differs)
    }

    /// Starts the kubelet and waits for a new heartbeat. The status is not enough: a node stays Ready for forty
    /// seconds after the kubelet is lost.
    async fn start(&self, context: &Context, args: &Args) -> Result<(), ModuleError> {
        let api = context.on(&self.api_host).await?;
        let kubectl = Kubectl::new(&api, args).await?;
        let before = self.heartbeat(&kubectl).await?;
        context.must("starting the kubelet", "systemctl start kubelet.service").await?;
        let begun = Instant::now();
        // Errors are retried, since the API server may be busy.
        while !matches!(self.heartbeat(&kubectl).await, Ok(last) if last > before) {
            if begun.elapsed() > HEARD {
                let host = context.connection.host();
                return Err(ModuleError::Failed(format!(
                    "the kubelet on `{host}` started, but sent no heartbeat within {} s: check \
                     `journalctl -u kubelet` on that host, and whether the API proxy runs",
                    HEARD.as_secs()
                )));
            }
            etcdctl::pause(begun).await;
        }
        Ok(())
    }

    async fn heartbeat(&self, kubectl: &Kubectl<'_>) -> Result<Option<Timestamp>, ModuleError> {
        let node = kubectl.node(&self.node).await?;
        let failed =
            |answer: kubectl::Answer| answer.error(&format!("cannot inspect node `{}`", self.node));
        Ok(node.map_err(failed)?.and_then(|node| node.heartbeat))
    }
}

/// Returns the URL that the cluster gives to joining nodes, in `cluster-info`: usually that of a load balancer.
async fn endpoint(kubectl: &Kubectl<'_>) -> Result<Option<String>, ModuleError> {
    let path = "/api/v1/namespaces/kube-public/configmaps/cluster-info";
    let Ok(seen) = kubectl.get(path).await? else { return Ok(None) };
    let text = seen.value["data"]["kubeconfig"].as_str().unwrap_or_default();
    let server = text.lines().find_map(|line| line.trim().strip_prefix("server: "));
    let is_plain =
        |url: &&str| url.chars().all(|it| it.is_ascii_alphanumeric() || ".-:/[]".contains(it));
    Ok(server.filter(is_plain).map(str::to_owned))
}
