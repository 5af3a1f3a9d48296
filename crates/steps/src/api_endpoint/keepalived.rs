//! Keeps keepalived's configuration right for its host, and makes sure that only one host holds the virtual address.

use super::Host;
use crate::host_script::HostScript;
use crate::peer_copy::read;
use crate::{Context, ModuleError, Outcome};
use rrecover_base::quote;
use rrecover_clients::kube_layout::kube_layout;
use rrecover_ssh::Input;
use rrecover_state::kube::keepalived::{
    election, on_own_interface, with_peers, without_instances_of,
};
use rrecover_state::layout::KubeLayout;
use std::net::IpAddr;
use std::time::Duration;

/// How long two hosts may both have the address during a takeover.
const TAKEOVER: Duration = Duration::from_secs(5);

fn permanent(layout: &KubeLayout) -> Vec<IpAddr> {
    layout.permanent_addresses().iter().map(|it| it.network.addr()).collect()
}

impl Host<'_> {
    /// Applies `edit` to each configuration file, and returns the paths of those that it has changed.
    async fn edit(&self, edit: impl Fn(&str) -> String) -> Result<Vec<String>, ModuleError> {
        let mut changed = Vec::new();
        for path in self.inspect("keepalived", |it| it.keepalived_files()).await? {
            let before = read(self.context, &path).await?;
            let after = edit(&before);
            if after == before {
                continue;
            }
            if !self.context.check {
                let script = self.script()?.then(&format!("replace_and_reload {}", quote(&path)));
                script
                    .run_with(
                        self.context,
                        &format!("replacing {path}"),
                        "cat",
                        Input::Bytes(after.into()),
                    )
                    .await?;
            }
            changed.push(path);
        }
        Ok(changed)
    }

    /// Returns the task's `hosts`, other than its own.
    pub(super) async fn others(&self) -> Result<Vec<Context>, ModuleError> {
        let mut others = Vec::new();
        for name in
            self.args.words("hosts")?.iter().filter(|it| *it != self.context.connection.host())
        {
            others.push(self.context.on(name).await?);
        }
        Ok(others)
    }

    /// Adds the task's `hosts` to the unicast peers.
    pub(super) async fn add_peers(&self) -> Result<Outcome, ModuleError> {
        let mut hosts = Vec::new();
        for other in self.others().await? {
            hosts.push(permanent(&*kube_layout(&other, self.args).await?));
        }
        let own = permanent(&self.layout);
        Ok(self.outcome(
            ["update", "updated"],
            &self.edit(|text| with_peers(text, &hosts, &own)).await?,
        ))
    }

    /// Lets a keepalived that has other instances give up only the API's addresses. Returns the files that it has changed.
    pub(super) async fn give_up_addresses(&self) -> Result<Vec<String>, ModuleError> {
        let addresses = self.inspect("virtual addresses", |it| it.virtual_endpoints()).await?;
        let without =
            |text: &str| without_instances_of(text, &addresses).unwrap_or(text.to_owned());
        let changed = self.edit(without).await?;
        if !changed.is_empty() && !self.context.check {
            let script = HostScript::default().set("given_up", &changed.join("\n"));
            let wait = script.then(&format!("wait_until_moved {}", addresses.join(" ")));
            self.lines("handing the virtual address over", wait.text()).await?;
        }
        Ok(changed)
    }

    /// Replaces interfaces that the host does not have.
    pub(super) async fn use_own_interface(&self) -> Result<(), ModuleError> {
        let links = self.inspect("links", |it| it.links()).await?;
        let addresses = self.inspect("virtual addresses", |it| it.virtual_endpoints()).await?;
        let Some(address) = addresses.iter().find_map(|it| it.parse().ok()) else { return Ok(()) };
        self.edit(|text| on_own_interface(text, (&links, &self.layout.interfaces), address))
            .await
            .map(drop)
    }

    /// Checks that keepalived does not take a virtual address that one of the task's `hosts` keeps.
    ///
    /// # Errors
    /// It does, and the fault is this host's: it has a firewall, or the others hear each other. On a network that
    /// carries VRRP between no hosts, keepalived runs like its peers, and a note says so.
    pub(super) async fn yield_to_peers(&self) -> Result<Option<String>, ModuleError> {
        let (others, mut text) = (self.others().await?, String::new());
        if others.is_empty() || self.context.check {
            return Ok(None);
        }
        for path in self.inspect("keepalived", |it| it.keepalived_files()).await? {
            text += &(read(self.context, &path).await? + "\n");
        }
        let addresses = self.inspect("virtual addresses", |it| it.virtual_endpoints()).await?;
        let held = async |host: &Context| {
            let own = kube_layout(host, self.args).await?.addresses;
            Ok::<_, ModuleError>(addresses.iter().find(|it| own.contains(it)))
        };
        let (mut conflict, mut has_backup) = (None, false);
        for pause in [Duration::from_secs_f64(election(&text)), TAKEOVER] {
            tokio::time::sleep(pause).await;
            let Some(address) = held(self.context).await? else { return Ok(None) };
            (conflict, has_backup) = (None, false);
            for other in &others {
                if held(other).await? == Some(address) {
                    conflict = Some((address, other.connection.host()));
                } else {
                    has_backup |= other.sh("pgrep -x keepalived").await?.success();
                }
            }
        }
        let Some((address, other)) = conflict else { return Ok(None) };
        let (own, remedy) = (
            self.context.connection.host(),
            "let VRRP (IP protocol 112) pass between the control planes",
        );
        if !has_backup && !self.inspect("firewall", |it| it.filters_input()).await? {
            return Ok(Some(format!(
                "both {own} and {other} hold {address}, because they do not hear each other: {remedy}"
            )));
        }
        Err(ModuleError::Failed(format!(
            "keepalived took {address} although `{other}` holds it: {remedy}"
        )))
    }
}
