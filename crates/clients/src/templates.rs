//! Renders the files that a recovery creates from scratch on hosts, using the templates in `templates/`.
//!
//! Most files have no template. etcd's configuration and unit, and load balancer configurations, are copied from a host
//! that has them, and only the lines that must differ are changed: a template would lose the operator's settings.

use rrecover_playbook::modules::{Context, ModuleError, source};
use rrecover_playbook::template::{Scope, Whitespace};
use serde_json::{Map, Value};
use std::path::{Path, PathBuf};

/// A template that is built in.
pub struct HostFile {
    name: &'static str,
    text: &'static str,
}

/// What kubeadm reads when a host joins.
pub const KUBEADM_JOIN: HostFile = HostFile {
    name: "kubeadm-join.yaml.j2",
    text: include_str!("../../../templates/kubeadm-join.yaml.j2"),
};

/// Where kubeadm finds the cluster.
pub const KUBEADM_DISCOVERY: HostFile = HostFile {
    name: "kubeadm-discovery.conf.j2",
    text: include_str!("../../../templates/kubeadm-discovery.conf.j2"),
};

/// The configuration of a worker's nginx in front of the API servers.
pub const NGINX: HostFile =
    HostFile { name: "nginx.conf.j2", text: include_str!("../../../templates/nginx.conf.j2") };

/// The configuration of a worker's HAProxy in front of the API servers.
pub const HAPROXY: HostFile =
    HostFile { name: "haproxy.cfg.j2", text: include_str!("../../../templates/haproxy.cfg.j2") };

/// The static pod manifest for nginx or HAProxy.
pub const API_PROXY: HostFile = HostFile {
    name: "api-proxy.yaml.j2",
    text: include_str!("../../../templates/api-proxy.yaml.j2"),
};

impl HostFile {
    /// The file's text. The operator's own template wins, if the playbook was exported.
    pub fn render(
        &self,
        context: &Context,
        variables: Map<String, Value>,
    ) -> Result<String, ModuleError> {
        let exported = self.exported(&context.search_path);
        let text = match &exported {
            Some(path) => {
                std::fs::read_to_string(path).map_err(|error| source::unreadable(path, &error))?
            }
            None => self.text.to_owned(),
        };
        let path = exported.unwrap_or_else(|| PathBuf::from(self.name));
        let scope = Scope::default().extend_data(variables);
        scope
            .render_file(&path, &text, Whitespace::default())
            .map_err(|error| ModuleError::Failed(format!("`{}`: {error}", path.display())))
    }

    /// Finds the template next to an exported playbook. Playbooks in `parts` also use their parent's templates.
    fn exported(&self, search_path: &[PathBuf]) -> Option<PathBuf> {
        let above = |place: &PathBuf| {
            place.parent().filter(|_| place.ends_with("parts")).map(Path::to_owned)
        };
        let places = search_path.iter().flat_map(|place| [Some(place.clone()), above(place)]);
        let files = places.flatten().map(|place| place.join("templates").join(self.name));
        files.into_iter().find(|file| file.is_file())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_testing::etcd::context;

    #[test]
    fn an_exported_template_wins_for_exported_playbooks() {
        let directory = tempfile::tempdir().unwrap();
        let templates = directory.path().join("templates");
        std::fs::create_dir(&templates).unwrap();
        std::fs::write(templates.join(KUBEADM_DISCOVERY.name), "{{ server }} of mine\n").unwrap();
        let render = |place: &str| {
            let search_path = vec![directory.path().join(place)];
            let context = Context { search_path, ..context("node1", directory.path()) };
            let variables = [("server", "a:1"), ("authority", "b")];
            let variables = variables.map(|(name, value)| (name.to_owned(), Value::from(value)));
            KUBEADM_DISCOVERY.render(&context, Map::from_iter(variables)).unwrap()
        };
        assert_eq!(render(""), "a:1 of mine\n");
        assert_eq!(render("parts"), "a:1 of mine\n");
        assert!(render("elsewhere").contains("server: https://a:1\n"), "the built-in one");
    }
}
