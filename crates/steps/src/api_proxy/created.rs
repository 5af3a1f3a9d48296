//! Creates an API proxy on a worker when no other worker has one to copy.

use super::upstreams::{Proxy, Server};
use super::{Args, Context, ModuleError, Outcome, Pod, whole_number};
use crate::host_script::given;
use rrecover_base::quote;
use rrecover_clients::common_script;
use rrecover_clients::kube_layout::kube_layout;
use rrecover_clients::templates::{API_PROXY, HAPROXY, HostFile, NGINX};
use rrecover_ssh::Input;
use rrecover_state::url::is_local;
use serde_json::{Map, Value, json};

/// Seconds to wait for the proxy to start. Its image may have to be pulled first.
const WAIT: u64 = 300;

struct Created {
    proxy: Proxy,
    image: String,
    /// The port that the proxy listens on, on localhost.
    port: u64,
    healthcheck_port: u64,
    manifest: String,
}

impl Created {
    async fn read(context: &Context, args: &Args, proxy: Proxy) -> Result<Self, ModuleError> {
        let layout = kube_layout(context, args).await?;
        let manifests = &layout.manifest_dir;
        Ok(Self {
            proxy,
            image: args.required_text("image")?,
            port: layout.port().into(),
            healthcheck_port: whole_number(args, "healthcheck_port")?.unwrap_or(8081),
            manifest: format!("{manifests}/{}.yml", proxy.pod()),
        })
    }

    /// Renders the proxy's configuration and manifest. The proxy listens on `port` and on `asked`, the kubelets' port.
    fn texts(
        &self,
        context: &Context,
        servers: &[Server],
        asked: u64,
    ) -> Result<(String, String), ModuleError> {
        let (settings, mounted_at): (&HostFile, _) = match self.proxy {
            Proxy::Nginx => (&NGINX, "/etc/nginx"),
            Proxy::HaProxy => (&HAPROXY, "/usr/local/etc/haproxy"),
        };
        let mut ports = vec![self.port, asked];
        ports.dedup();
        let listed: Vec<Value> = servers
            .iter()
            .map(|server| json!({"name": server.name, "address": server.address}))
            .collect();
        let variables = json!({
            "servers": listed,
            "ports": ports,
            "healthcheck_port": self.healthcheck_port,
            "ipv6": servers.iter().any(|server| server.address.starts_with('[')),
            "pod": self.proxy.pod(),
            "image": self.image,
            "mounted_at": mounted_at,
            "directory": self.directory(),
        });
        let variables: Map<String, Value> = variables.as_object().cloned().unwrap_or_default();
        Ok((settings.render(context, variables.clone())?, API_PROXY.render(context, variables)?))
    }

    fn directory(&self) -> &'static str {
        let config = self.proxy.config();
        config.rsplit_once('/').map_or(config, |(directory, _)| directory)
    }
}

/// Returns the port on which the kubelet of the control plane `like` reaches its local API server. Returns `None` if
/// workers need no proxy: that kubelet connects to another host, or to its own address while `declared` is false.
async fn asked_at(context: &Context, args: &Args, like: &str) -> Result<Option<u64>, ModuleError> {
    let host = kube_layout(&context.on(like).await?, args).await?;
    if host.asks_own_address() && args.boolean("declared", false)? {
        return Ok(Some(host.port().into()));
    }
    let url = &host.api_endpoint;
    let port = url.trim_end_matches('/').rsplit_once(':').and_then(|(_, port)| port.parse().ok());
    Ok(is_local(url).then(|| port.unwrap_or(443)))
}

/// Creates a proxy on a host that has none, if the argument `type` requests one.
pub(super) async fn if_wanted(
    context: &Context,
    args: &Args,
    servers: Option<&[Server]>,
) -> Result<Outcome, ModuleError> {
    let proxy = match given(args, "type")?.as_deref() {
        Some("haproxy") => Proxy::HaProxy,
        Some(_) => Proxy::Nginx,
        None => return Ok(Outcome::ok("no API proxy runs here").with("found", false)),
    };
    let missing = || ModuleError::Argument {
        name: "servers".to_owned(),
        reason: "is required to create a proxy".to_owned(),
    };
    create(context, args, proxy, servers.ok_or_else(missing)?).await
}

/// Writes the proxy's files and waits for the kubelet to start it. If it does not start, the files are removed and the
/// kubelet keeps using its current API server.
async fn create(
    context: &Context,
    args: &Args,
    proxy: Proxy,
    servers: &[Server],
) -> Result<Outcome, ModuleError> {
    let created = Created::read(context, args, proxy).await?;
    let like = args.required_text("like")?;
    let Some(asked) = asked_at(context, args, &like).await? else {
        let message = format!(
            "no API proxy is needed: the kubelet of {like} connects to an API server directly"
        );
        return Ok(Outcome::ok(message).with("found", false));
    };
    let (settings, manifest) = created.texts(context, servers, asked)?;
    let name = proxy.pod();
    if context.check {
        return Ok(Outcome::changed(format!("would write {name}")).with("found", false));
    }
    let (config, path) = (proxy.config(), &created.manifest);
    let there = context.sh(format!("cat {} 2>/dev/null", quote(config))).await?.stdout_text();
    if !there.is_empty() && there != settings {
        return Err(ModuleError::Failed(format!(
            "{config} already exists with other contents: nothing was written, and the kubelet uses one API \
             server directly"
        )));
    }
    write(context, config, settings).await?;
    write(context, path, manifest).await?;
    let pod = Pod { proxy, restarts: true, wait: whole_number(args, "deadline")?.unwrap_or(WAIT) };
    match pod.load(context).await {
        Ok(()) => Ok(Outcome::changed(format!("wrote and started {name}")).with("found", true)),
        Err(ModuleError::Transport(error)) => Err(error.into()),
        Err(error) => {
            let remove = format!("rm -f -- {} {}", quote(path), quote(config));
            context.must("removing the API proxy", remove).await?;
            Err(ModuleError::Failed(format!(
                "{error}; {name} was removed, and the kubelet uses one API server directly: check \
                 whether `{}` can be pulled on this host",
                created.image
            )))
        }
    }
}

/// Writes a file atomically, through a temporary name that starts with a dot so that the kubelet ignores it.
async fn write(context: &Context, path: &str, text: String) -> Result<(), ModuleError> {
    let script = common_script().set("FILE", path).then(
        "set -eu\n\
         umask 022\n\
         new=${FILE%/*}/.${FILE##*/}.new\n\
         mkdir -p -- \"${FILE%/*}\"\n\
         cat >\"$new\"\n\
         mv -- \"$new\" \"$FILE\"\n\
         relabel \"${FILE%/*}\" \"$FILE\"",
    );
    let input = Input::Bytes(text.into_bytes().into());
    script.run_with(context, &format!("writing {path}"), "cat", input).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::super::upstreams::with_servers;
    use super::*;
    use rrecover_testing::etcd::context;

    #[tokio::test]
    async fn what_is_written_can_be_changed_later_like_any_other() {
        let directory = tempfile::tempdir().unwrap();
        let context = context("node1", directory.path());
        let server = |number: u8| Server {
            name: format!("node{number}"),
            address: format!("10.0.0.{number}:6443"),
        };
        for proxy in [Proxy::Nginx, Proxy::HaProxy] {
            let args = json!({"image": "registry/proxy:1", "healthcheck_port": 8082});
            let args = Args(args.as_object().unwrap().clone());
            let created = Created::read(&context, &args, proxy).await.unwrap();
            let (settings, manifest) =
                created.texts(&context, &[server(1), server(2)], 6443).unwrap();
            let same = with_servers(proxy, &settings, &[server(1), server(2)]).unwrap();
            assert_eq!(same, settings);
            assert!(
                with_servers(proxy, &settings, &[server(3)]).unwrap().contains("10.0.0.3:6443")
            );
            assert!(
                settings.contains("127.0.0.1:6443") && !settings.contains("[::1]"),
                "{settings}"
            );
            let pod: Value = rrecover_base::yaml::parse("pod", &manifest).unwrap()[0].value();
            assert_eq!(pod["spec"]["containers"][0]["image"], "registry/proxy:1");
            assert_eq!(pod["spec"]["containers"][0]["livenessProbe"]["httpGet"]["port"], 8082);
        }
    }
}
