//! Asks a host's own API server: in a probe, for its readiness and the cluster's objects, and later with single requests.

mod activity;
pub(crate) mod client;
mod components;
pub(crate) mod objects;
mod readiness;
pub(crate) mod server;
mod session;
#[cfg(test)]
mod tests;
pub(crate) mod waiting;

use crate::collector::{Answers, Asked, all};
use crate::node::processes::Clock;
use crate::scrubber::redact_quote;
use client::Client;
use objects::{COMPONENTS, NODES, Objects, SYSTEM, each};
use rrecover_state::kube::activity::Activity;
use rrecover_state::kube::facts::{ApiFacts, DryRun};
use rrecover_state::kube::status::ApiView;
use rrecover_state::layout::KubeLayout;
use session::{CURL_TIMEOUT, Request, Session};

/// What the API server has answered.
#[derive(Default)]
pub(crate) struct Api {
    /// `None` if the host should not run one.
    pub(crate) view: Option<Result<ApiView, String>>,
    pub(crate) facts: ApiFacts,
    pub(crate) objects: Objects,
    /// Whether the server has said that kubeadm's ConfigMap does not exist.
    pub(crate) lacks_kubeadm_config: bool,
}

const TOKEN_KEYS: &str = "/openid/v1/jwks";
const CSRS: &str = "/apis/certificates.k8s.io/v1/certificatesigningrequests?includeObject=None";
const PENDING_TEMPLATE: &str =
    r#"go-template={{range .items}}{{if not .status.conditions}}pending{{"\n"}}{{end}}{{end}}"#;
const WEBHOOK_TEMPLATE: &str = concat!(
    r#"go-template={{range .items}}{{$it := .}}{{range .webhooks}}{{if eq .failurePolicy "Fail"}}{{.name}}{{"\t"}}"#,
    r#"{{$it.kind}}/{{$it.metadata.name}}{{"\n"}}{{end}}{{end}}{{end}}"#
);
const WEBHOOK_FAILURE: &str = "failed calling webhook";

/// The questions of a probe to one API server.
pub(crate) struct Questions<'a> {
    pub(crate) host: &'a Answers,
    pub(crate) layout: &'a KubeLayout,
    pub(crate) client: &'a Client,
    /// The timeout of a request, in seconds.
    pub(crate) patience: u64,
    /// The same while the server is not known to be ready.
    pub(crate) patience_at_first: Asked<u64>,
}

impl Api {
    /// Returns the result for a host that should run an API server, but lacks this to ask it.
    pub(crate) fn without(lacking: &str) -> Self {
        Self {
            view: Some(Err("no admin.conf or no kubectl is here to ask it with".to_owned())),
            facts: ApiFacts {
                admin_error: Some(format!("the host has no {lacking}")),
                ..ApiFacts::default()
            },
            ..Self::default()
        }
    }
}

impl Questions<'_> {
    /// Asks all of them. A healthy server answers in one round trip.
    pub(crate) fn ask(&self) -> Asked<Api> {
        let clock = Clock::read(self.host);
        let early = self.activity_at_once();
        let (said, first) = self.readiness()?;
        let mut api = Api::default();
        let last = said.lines().map(str::trim).rfind(|it| !it.is_empty());
        if !said.contains("[+]") {
            api.view = Some(Err(last.unwrap_or("no answer in time").to_owned()));
            return self.note_refusal(&said, &mut api).map(|()| api);
        }
        let failing = said
            .split("[-]")
            .skip(1)
            .map(|it| it.split_whitespace().next().unwrap_or_default().to_owned());
        let mut view = ApiView { failing: failing.collect(), ..ApiView::default() };
        // Without etcd, each further request would hang.
        if !said.contains("[-]etcd") {
            let session = first.map_or_else(|| Session::open(self, self.requests()), Ok)?;
            let (pending, write) = (self.pending_csrs(&session), self.dry_run(&session));
            let (keys, unlisted) =
                (self.token_keys(&session), self.list_objects(&session, &mut api)?);
            view.nodes = api.objects.nodes();
            let activity = match view.nodes.as_deref().filter(|_| !self.client.is_old) {
                Some(nodes) => self.activity(early?, &api.objects, nodes, clock?.now),
                None => Ok(Activity::default()),
            };
            api.facts.token_keys = keys?;
            (view.pending_csrs, api.facts.write) = (pending?, write?);
            api.facts.webhooks = if matches!(api.facts.write, None | Some(DryRun::Admitted)) {
                [].into()
            } else {
                self.webhooks()?
            };
            (view.cluster_uid, view.activity) = (api.objects.of_system("uid"), activity?);
            view.components =
                components::read(&api.objects, unlisted, view.nodes.as_deref(), clock?.now);
            api.facts.revision = api.objects.revision();
        }
        // A controller without leader election may have left a Lease behind.
        if let Some(all) = &mut view.components {
            all.outages.retain(|it| !self.layout.without_lease.contains(&it.name));
        }
        Ok(Api { view: Some(Ok(view)), ..api })
    }

    /// Returns the requests for a server that is ready. The first shows at once whether it can read.
    fn requests(&self) -> Vec<Request> {
        let reads =
            [SYSTEM, NODES].into_iter().chain(COMPONENTS).chain([TOKEN_KEYS]).map(Request::get);
        reads.chain([Request::table(CSRS)]).chain(self.writes()).collect()
    }

    /// Adds the objects to `api`. Returns why they are incomplete.
    fn list_objects(&self, session: &Session<'_>, api: &mut Api) -> Asked<Option<String>> {
        let components = COMPONENTS.into_iter().filter(|_| !self.client.is_old).collect();
        for paths in [vec![SYSTEM, NODES], components] {
            // A server that has let curl wait is asked for one list at a time, until the first fails.
            if session.status != Some(CURL_TIMEOUT) {
                all(paths.iter().map(|it| session.send(&Request::get(it)).map(drop)))?;
            }
            for path in paths {
                match session.send(&Request::get(path))? {
                    Ok(text) => api.objects.add(path, &text),
                    Err(error) if path == SYSTEM => self.note_refusal(&error, api)?,
                    Err(error) => {
                        let last = error.lines().next_back().unwrap_or("no answer in time");
                        return Ok((!self.client.is_old).then(|| last.chars().take(200).collect()));
                    }
                }
            }
        }
        let paths = components::pod_lists(&api.objects);
        let pods = Session::open(self, paths.iter().map(|it| Request::get(it)).collect())?;
        let list = |path: &String| match Request::get(path) {
            request if pods.status == Some(CURL_TIMEOUT) => Ok(pods.body(&request)),
            request => pods.send(&request).map(Result::ok),
        };
        for (path, answer) in paths.iter().zip(all(paths.iter().map(list))?) {
            api.objects.add(path, &answer.unwrap_or_default());
        }
        Ok(None)
    }

    /// Records kubectl's error if it is about the kubeconfig, or if the API server answers kubeadm's second kubeconfig,
    /// which does not depend on RBAC objects.
    fn note_refusal(&self, error: &str, api: &mut Api) -> Asked<()> {
        const OF_CLIENT: [&str; 5] = [
            "(Forbidden)",
            "logged in",
            "error loading config",
            "Username",
            "invalid configuration",
        ];
        let is_silent = ["refused", "imeout", "deadline"].iter().any(|it| error.contains(it));
        let Some(error) = error.lines().next_back().filter(|_| !is_silent) else { return Ok(()) };
        let second = self.layout.super_admin_conf();
        let words = [
            "--kubeconfig",
            &second,
            "get",
            "configmap",
            "kubeadm-config",
            "--namespace",
            "kube-system",
            "-o",
            "name",
        ];
        let has_second = second != self.client.kubeconfig && self.host.is_file(&second)?;
        let answer = has_second
            .then(|| self.host.run(self.client.kubectl(self.patience, &words)))
            .transpose()?;
        api.lacks_kubeadm_config =
            answer.is_some_and(|it| it.lines.concat().contains("(NotFound)"));
        let is_of_client = answer.is_some_and(|it| it.has_succeeded)
            || OF_CLIENT.iter().any(|it| error.contains(it));
        api.facts.admin_error = is_of_client.then(|| redact_quote(error));
        Ok(())
    }

    /// Asks again if the session has ended before this request.
    fn token_keys(&self, session: &Session<'_>) -> Asked<Vec<String>> {
        let request = Request { seconds: Some("1".to_owned()), ..Request::get(TOKEN_KEYS) };
        let again = session
            .response(&request)
            .is_none()
            .then(|| Session::open(self, vec![request.clone()]));
        let body = again.transpose()?.as_ref().unwrap_or(session).body(&request);
        Ok(crate::files::token_keys(&body.unwrap_or_default()))
    }

    fn pending_csrs(&self, session: &Session<'_>) -> Asked<Option<usize>> {
        if let Some(table) =
            session.body(&Request::table(CSRS)).as_deref().and_then(objects::document)
        {
            let conditions =
                each(&table, "/rows").filter_map(|row| each(row, "/cells").next_back());
            return Ok(Some(conditions.filter(|it| *it == "Pending").count()));
        }
        let listed = self
            .host
            .run(self.client.kubectl(self.patience, &["get", "csr", "-o", PENDING_TEMPLATE]))?;
        Ok(listed.has_succeeded.then(|| listed.lines.iter().filter(|it| *it == "pending").count()))
    }

    /// Returns two writes that pass authorization and admission, but are not stored. Many webhooks see only pods.
    fn writes(&self) -> [Request; 2] {
        // The controller manager may create ServiceAccounts, but no ConfigMaps.
        let is_limited =
            self.client.kubeconfig == format!("{}/controller-manager.conf", self.layout.config_dir);
        let plain = if is_limited { "ServiceAccount" } else { "ConfigMap" };
        [(plain, ""), ("Pod", r#","spec":{"containers":[{"name":"probe","image":"probe"}]}"#)].map(|(kind, rest)| {
            let object = format!(r#"{{"apiVersion":"v1","metadata":{{"generateName":"rrecover-probe-"}},"kind":"{kind}"{rest}}}"#);
            Request::post(&format!("/api/v1/namespaces/default/{}s?dryRun=All", kind.to_lowercase()), object)
        })
    }

    fn dry_run(&self, session: &Session<'_>) -> Asked<Option<DryRun>> {
        if self.client.is_old {
            return Ok(None);
        }
        let [plain, pod] = self.writes();
        // Many policies deny this pod, so only a failed webhook call counts.
        let error = match session.send(&plain)? {
            Ok(_) if session.response(&pod).is_some_and(|it| !it.1.contains(WEBHOOK_FAILURE)) => {
                None
            }
            Ok(_) => session.send(&pod)?.err().filter(|it| it.contains(WEBHOOK_FAILURE)),
            Err(error) => Some(error),
        };
        let Some(error) = error.map(|it| it.replace('\n', " ")) else {
            return Ok(Some(DryRun::Admitted));
        };
        let has = |texts: &[&str]| texts.iter().any(|text| error.contains(text));
        let text = redact_quote(error[error.find(WEBHOOK_FAILURE).unwrap_or(0)..].trim());
        Ok(Some(match () {
            () if has(&[WEBHOOK_FAILURE]) => DryRun::Failed(text),
            () if has(&["denied", "(Forbidden)", "is invalid", "dry run"]) => DryRun::Denied(text),
            () if has(&["from server"]) && !has(&["(Timeout)"]) => DryRun::Failed(text),
            () => DryRun::Unanswered,
        }))
    }

    /// Returns the webhooks that fail closed, each with its configuration.
    fn webhooks(&self) -> Asked<indexmap::IndexMap<String, String>> {
        let words = [
            "get",
            "validatingwebhookconfigurations,mutatingwebhookconfigurations",
            "-o",
            WEBHOOK_TEMPLATE,
        ];
        let lines = self.host.run(self.client.kubectl(self.patience, &words))?.lines;
        let pairs = lines.iter().filter_map(|it| it.split_once('\t'));
        Ok(pairs.map(|(hook, of)| (hook.to_owned(), of.to_lowercase())).collect())
    }
}
