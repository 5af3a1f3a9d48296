//! Edits the list of API servers in a proxy's configuration, line by line.

use rrecover_state::upstreams::lists_with;
use rrecover_state::url::host_of;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Proxy {
    Nginx,
    HaProxy,
}

impl Proxy {
    pub(super) fn pod(self) -> &'static str {
        match self {
            Self::Nginx => "nginx-proxy",
            Self::HaProxy => "haproxy",
        }
    }

    pub(super) fn process(self) -> &'static str {
        match self {
            Self::Nginx => "nginx",
            Self::HaProxy => "haproxy",
        }
    }

    /// Returns the path at which Kubespray installs the configuration.
    pub(super) fn config(self) -> &'static str {
        match self {
            Self::Nginx => "/etc/nginx/nginx.conf",
            Self::HaProxy => "/etc/haproxy/haproxy.cfg",
        }
    }

    /// Returns the `host:port` of a `server …` line.
    pub(crate) fn address(self, line: &str) -> Option<&str> {
        let mut words = line.split_whitespace();
        if words.next() != Some("server") {
            return None;
        }
        let word = match self {
            Self::Nginx => words.next()?.trim_end_matches(';'),
            Self::HaProxy => words.nth(1)?,
        };
        word.contains(':').then_some(word)
    }

    /// Builds a line for `server` with the indentation and options of the line `model`.
    fn line(self, model: &str, server: &Server) -> String {
        let indentation = &model[..model.len() - model.trim_start().len()];
        // The operator may have turned off the model, which is often the dead server.
        let is_on = |word: &&str| !["disabled", "down", "down;"].contains(word);
        let rest: Vec<&str> = model.split_whitespace().filter(is_on).collect();
        match self {
            Self::Nginx => {
                // Options come before the semicolon, which may directly follow the last one.
                let options = rest.get(2..).unwrap_or_default().join(" ");
                let options = options.trim_end_matches(';').trim();
                let blank = if options.is_empty() { "" } else { " " };
                format!("{indentation}server {}{blank}{options};\n", server.address)
            }
            Self::HaProxy => {
                let options = rest.get(3..).unwrap_or_default().join(" ");
                let line =
                    format!("{indentation}server {} {} {options}", server.name, server.address);
                format!("{}\n", line.trim_end())
            }
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Server {
    /// The host's name, which haproxy displays.
    pub(crate) name: String,
    /// The API server's address, as `host:port`.
    pub(crate) address: String,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ConfigError {
    #[error("the file has no `server HOST:PORT` line")]
    NoServers,
    #[error("this cluster's `server HOST:PORT` lines are not in one block")]
    Scattered,
}

/// Returns the configuration with exactly these API servers. A server that is already listed keeps its line. All other
/// lines stay too, including servers on other ports and in other lists: a load balancer may have other uses.
pub(crate) fn with_servers(
    proxy: Proxy,
    text: &str,
    servers: &[Server],
) -> Result<String, ConfigError> {
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let port = |address: &str| address.rsplit_once(':').map(|(_, port)| port.to_owned());
    let ports: Vec<_> = servers.iter().map(|server| port(&server.address)).collect();
    let is_one = |line: &str| proxy.address(line).is_some_and(|at| ports.contains(&port(at)));
    let (first, last) = own_list(proxy, &lines, servers, is_one)?;
    let wanted = |line: &str| {
        proxy.address(line).is_none_or(|at| servers.iter().any(|server| server.address == at))
    };
    let mut block: Vec<String> =
        lines[first..=last].iter().filter(|line| wanted(line)).map(ToString::to_string).collect();
    for server in servers {
        if !block.iter().any(|line| proxy.address(line) == Some(&server.address)) {
            block.push(proxy.line(lines[first], server));
        }
    }
    // Sort the servers in Kubespray's order, unless the list is unchanged or contains comments.
    if block != lines[first..=last] && block.iter().all(|line| is_one(line)) {
        block.sort_by_key(|line| {
            servers.iter().position(|one| proxy.address(line) == Some(&one.address))
        });
    }
    Ok([lines[..first].concat(), block.concat(), lines[last + 1..].concat()].concat())
}

/// Returns the first and the last line of the list that has one of `servers`, or else of the only list.
fn own_list(
    proxy: Proxy,
    lines: &[&str],
    servers: &[Server],
    is_one: impl Fn(&str) -> bool,
) -> Result<(usize, usize), ConfigError> {
    // Only blank lines and comments may separate the lines of a list.
    let is_setting =
        |at: &usize| !lines[*at].trim().is_empty() && !lines[*at].trim().starts_with('#');
    let settings: Vec<usize> = (0..lines.len()).filter(is_setting).collect();
    let lists: Vec<&[usize]> =
        settings.split(|at| !is_one(lines[*at])).filter(|it| !it.is_empty()).collect();
    let listed = |list: &&[usize]| {
        list.iter().filter_map(|at| proxy.address(lines[*at])).map(str::to_owned).collect()
    };
    let (addresses, names): (Vec<_>, Vec<_>) =
        servers.iter().map(|it| (host_of(&it.address), &*it.name)).unzip();
    let own = match (
        &lists[..],
        &lists_with(&Vec::from_iter(lists.iter().map(listed)), &addresses, &names)[..],
    ) {
        ([], _) => return Err(ConfigError::NoServers),
        ([only], _) => only,
        (_, [at]) => &lists[*at],
        _ => return Err(ConfigError::Scattered),
    };
    Ok((own[0], own[own.len() - 1]))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NGINX: &str = "stream {\n  upstream kube_apiserver {\n    least_conn;\n    \
        server 10.0.0.1:6443;\n    server 10.0.0.2:6443;\n  }\n  server {\n    listen 6443;\n  }\n}\n";

    const HAPROXY: &str = "frontend kube_api_frontend\n  bind 127.0.0.1:6443\n\n\
        backend kube_api_backend\n  balance leastconn\n  \
        server node1 10.0.0.1:6443 check check-ssl verify none\n";

    fn servers(numbers: &[u8]) -> Vec<Server> {
        let server = |number: &u8| Server {
            name: format!("node{number}"),
            address: format!("10.0.0.{number}:6443"),
        };
        numbers.iter().map(server).collect()
    }

    #[test]
    fn a_new_server_is_not_disabled_like_its_predecessor() {
        for (proxy, text, off) in [
            (Proxy::Nginx, NGINX, "10.0.0.1:6443 down"),
            (Proxy::HaProxy, HAPROXY, "10.0.0.1:6443 disabled"),
        ] {
            let new = |text: &str| with_servers(proxy, text, &servers(&[2, 3])).unwrap();
            assert_eq!(new(&text.replace("10.0.0.1:6443", off)), new(text));
        }
    }

    #[test]
    fn a_dead_server_goes_and_a_new_one_comes() {
        let text = with_servers(Proxy::Nginx, NGINX, &servers(&[2, 3])).unwrap();
        let expected = NGINX
            .replace("    server 10.0.0.1:6443;\n", "")
            .replace("10.0.0.2:6443;\n", "10.0.0.2:6443;\n    server 10.0.0.3:6443;\n");
        assert_eq!(text, expected);
        let text = with_servers(Proxy::HaProxy, HAPROXY, &servers(&[1, 4])).unwrap();
        let new = "  server node4 10.0.0.4:6443 check check-ssl verify none\n";
        assert_eq!(text, format!("{HAPROXY}{new}"));
        let first = with_servers(Proxy::Nginx, NGINX, &servers(&[3, 2])).unwrap();
        assert_eq!(first, NGINX.replace("10.0.0.1", "10.0.0.3"), "in the inventory's order");
    }

    #[test]
    fn what_is_as_wanted_stays_byte_for_byte_in_any_order() {
        assert_eq!(with_servers(Proxy::Nginx, NGINX, &servers(&[2, 1])).unwrap(), NGINX);
        assert_eq!(with_servers(Proxy::HaProxy, HAPROXY, &servers(&[1])).unwrap(), HAPROXY);
    }

    #[test]
    fn what_else_a_load_balancer_serves_stays() {
        let router = "backend router80\n  server infra1 10.0.0.1:80 check\n";
        let text =
            with_servers(Proxy::HaProxy, &format!("{router}{HAPROXY}{router}"), &servers(&[4]));
        let moved = HAPROXY.replace("node1 10.0.0.1", "node4 10.0.0.4");
        assert_eq!(text.unwrap(), format!("{router}{moved}{router}"));
    }

    #[test]
    fn all_servers_may_be_replaced_and_options_stay() {
        let text = NGINX.replace("10.0.0.1:6443;", "10.0.0.1:6443 max_fails=2 ;");
        let text = with_servers(Proxy::Nginx, &text, &servers(&[7])).unwrap();
        assert!(
            text.contains("least_conn;\n    server 10.0.0.7:6443 max_fails=2;\n  }\n"),
            "{text}"
        );
    }

    #[test]
    fn a_configuration_that_is_not_understood_is_refused() {
        let none = "stream {\n  server {\n    listen 6443;\n  }\n}\n";
        assert_eq!(with_servers(Proxy::Nginx, none, &servers(&[1])), Err(ConfigError::NoServers));
        let two = format!("{HAPROXY}backend other\n  server x 10.0.0.9:6443\n");
        for unclear in [&[5][..], &[1, 9]] {
            assert_eq!(
                with_servers(Proxy::HaProxy, &two, &servers(unclear)),
                Err(ConfigError::Scattered)
            );
        }
    }

    #[test]
    fn the_list_of_another_cluster_stays() {
        let other = "backend other\n  server node1 10.9.0.1:6443\n";
        let text = with_servers(Proxy::HaProxy, &format!("{other}{HAPROXY}"), &servers(&[1, 4]));
        let new = "  server node4 10.0.0.4:6443 check check-ssl verify none\n";
        assert_eq!(text.unwrap(), format!("{other}{HAPROXY}{new}"));
    }
}
