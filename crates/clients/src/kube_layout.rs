//! Gives a step the layout of Kubernetes on its host.

use rrecover_playbook::modules::args::{whole_number, wrong};
use rrecover_playbook::modules::host_script::{HostScript, absolute, given, path_or};
use rrecover_playbook::modules::{Args, Context, ModuleError};
use rrecover_probe::parts::Inspector;
use rrecover_probe::{self as probe, ProbeLimits};
use rrecover_state::distribution::kubespray::defaults;
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::layout::{KubeLayout, Located, Origin};
use serde_json::json;

/// Reads the layout as it is now, because earlier tasks may have changed the host. The task's arguments override it.
///
/// # Errors
/// An argument or variable is not a path or a port, or the host does not answer.
pub async fn kube_layout(context: &Context, args: &Args) -> Result<Box<KubeLayout>, ModuleError> {
    let (declared, limits) = (declared(context, args)?, ProbeLimits::patient());
    Ok(Box::pin(probe::kube_layout(
        &*context.connection,
        context.run_as.clone(),
        &declared,
        &limits,
    ))
    .await?)
}

/// Returns the value of `reader` on the task's host. See [`probe::parts::inspect`].
pub async fn inspect<T>(
    context: &Context,
    layout: &KubeLayout,
    topic: Option<&'static str>,
    reader: impl Fn(&Inspector<'_>) -> T,
) -> Result<T, ModuleError> {
    let host = (&*context.connection, context.run_as.clone());
    Ok(probe::parts::inspect(host, layout, topic, reader).await?)
}

/// Returns a script that starts with the variables of [`kube_layout`] and the preamble.
pub async fn kube_script(context: &Context, args: &Args) -> Result<HostScript, ModuleError> {
    Ok(script_of(&*kube_layout(context, args).await?))
}

/// Returns [`rrecover_shell::for_kubernetes`] for a step to append to.
pub fn script_of(layout: &KubeLayout) -> HostScript {
    HostScript::default().then(&rrecover_shell::for_kubernetes(layout))
}

/// Returns what is known without asking the host: the task's arguments, what the run's probe has found on the host or
/// its peer, and the inventory's variables.
pub(super) fn declared(context: &Context, args: &Args) -> Result<Box<KubeLayout>, ModuleError> {
    let expression = |text: &str| context.templates.expression(text).ok().filter(|it| it != "");
    let variable = |name: &str| {
        let argument = args.0.get(name).filter(|it| {
            name == "kube_config_dir" && it.as_str().is_some_and(|it| it.starts_with('/'))
        });
        argument.cloned().or_else(|| expression(&format!("{name} | default('')")))
    };
    let paths = KubePaths::from_variables(variable)
        .map_err(|error| ModuleError::Failed(error.to_string()))?;
    let bin_dir = path_or(context, args, "bin_dir", "bin_dir", defaults::BIN_DIR)?;
    let mut layout = Box::new(KubeLayout::declared(&paths, &bin_dir));
    let host = context.connection.host();
    let probed = expression(&format!("cluster.layout[{}].kubernetes", json!(host)));
    if let Some(probed) = probed.and_then(|it| serde_json::from_value(it).ok()) {
        layout.inherit(host, &probed);
    }
    for (name, field) in [
        ("kube_config_dir", &mut layout.config_dir),
        ("manifest_dir", &mut layout.manifest_dir),
        ("kube_cert_dir", &mut layout.kube_cert_dir),
        ("kubeconfig", &mut layout.kubeconfig),
        ("bin_dir", &mut layout.binary_path),
    ] {
        if let Some(path) = given(args, name)? {
            *field = Located::new(absolute(name, &path)?, Origin::Task, name);
        }
    }
    for name in ["kube_apiserver_port", "port"] {
        match whole_number(args, name)? {
            Some(port @ 1..=65535) => {
                layout.api_port = Located::new(port.to_string(), Origin::Task, name);
            }
            Some(port) => return Err(wrong(name, format!("must be a port, not `{port}`"))),
            None => {}
        }
    }
    Ok(layout)
}
