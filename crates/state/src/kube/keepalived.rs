//! Edits the values in keepalived's configuration that belong to one host, and leaves all other text unchanged.

use super::interface::Interface;
use std::net::IpAddr;
use std::ops::Range;

/// Returns the positions of the words and braces of a configuration, without its comments.
fn words(text: &str) -> Vec<Range<usize>> {
    let (mut words, mut in_comment): (Vec<Range<usize>>, bool) = (Vec::new(), false);
    for (at, letter) in text.char_indices() {
        in_comment = letter != '\n' && (in_comment || "#!".contains(letter));
        if in_comment || letter.is_whitespace() {
            continue;
        }
        let (end, is_brace) = (at + letter.len_utf8(), "{}".contains(letter));
        match words.last_mut() {
            Some(word) if word.end == at && !is_brace && !text[..at].ends_with(['{', '}']) => {
                word.end = end;
            }
            _ => words.push(at..end),
        }
    }
    words
}

/// Applies replacements, whose ranges do not overlap.
fn edited(text: &str, mut edits: Vec<(Range<usize>, String)>) -> String {
    edits.sort_by_key(|(range, _)| std::cmp::Reverse(range.start));
    let mut text = text.to_owned();
    for (range, new) in edits {
        text.replace_range(range, &new);
    }
    text
}

/// Returns the position of the value that follows each `key`.
fn values<'a>(
    text: &'a str,
    words: &'a [Range<usize>],
    key: &'a str,
) -> impl Iterator<Item = Range<usize>> {
    words.windows(2).filter(move |pair| text[pair[0].clone()] == *key).map(|pair| pair[1].clone())
}

/// Returns how many seconds after its start a backup that hears no master has taken the address, up to 120. It waits
/// for three advertisements and a skew of less than a fourth, and with `init_fail` first for its check script.
pub fn election(text: &str) -> f64 {
    let words = words(text);
    let most = |key: &str, default: f64| {
        values(text, &words, key).filter_map(|it| text[it].parse().ok()).fold(default, f64::max)
    };
    let starts_failed = words.iter().any(|word| text[word.clone()] == *"init_fail");
    let script = if starts_failed { most("interval", 1.0) * most("rise", 1.0) } else { 0.0 };
    let seconds = 1.0 + most("vrrp_startup_delay", 0.0) + script + 4.0 * most("advert_int", 1.0);
    seconds.min(120.0)
}

/// Returns the addresses that keepalived can hold.
pub fn virtual_addresses(text: &str) -> Vec<IpAddr> {
    let words = Vec::from_iter(words(text).into_iter().map(|it| &text[it]));
    let lists = words.split(|it| it.starts_with("virtual_ipaddress")).skip(1);
    let pairs = lists.flat_map(|list| list.windows(2).take_while(|it| it[1] != "}"));
    pairs
        .filter(|it| it[0] != "brd")
        .filter_map(|it| it[1].split('/').next()?.parse().ok())
        .collect()
}

/// Turns each `MASTER` instance into a `BACKUP` one. Its priority falls by only one, so that the weight of a check
/// script still moves the address to this host.
pub(crate) fn as_backup(text: &str) -> String {
    let words = words(text);
    let mut edits = Vec::new();
    for instance in words.split(|word| text[word.clone()] == *"vrrp_instance").skip(1) {
        let Some(state) = values(text, instance, "state").find(|it| text[it.clone()] == *"MASTER")
        else {
            continue;
        };
        edits.push((state, "BACKUP".to_owned()));
        edits.extend(values(text, instance, "priority").take(1).filter_map(|place| {
            let priority: u8 = text[place.clone()].parse().ok()?;
            Some((place, priority.saturating_sub(1).max(1).to_string()))
        }));
    }
    edited(text, edits)
}

/// Removes the instances that hold one of these `addresses`; `None` unless other instances are left.
pub fn without_instances_of(text: &str, addresses: &[String]) -> Option<String> {
    let words = words(text);
    let word = |at: usize| &text[words[at].clone()];
    let (mut edits, mut has_other) = (Vec::new(), false);
    for start in (0..words.len()).filter(|at| word(*at) == "vrrp_instance") {
        let mut depth = 0;
        let end = (start..words.len()).find(|at| {
            depth += i32::from(word(*at) == "{") - i32::from(word(*at) == "}");
            depth == 0 && word(*at) == "}"
        })?;
        if (start..end).any(|at| addresses.iter().any(|it| word(at).split('/').next() == Some(it)))
        {
            edits.push((words[start].start..words[end].end, String::new()));
        } else {
            has_other = true;
        }
    }
    has_other.then(|| edited(text, edits))
}

/// Adds each of the other `hosts` that a `unicast_peer` list lacks, with its address that is closest to the list's.
/// No peer is removed: a host that no longer hears the others would take the virtual address too.
pub fn with_peers(text: &str, hosts: &[Vec<IpAddr>], own: &[IpAddr]) -> String {
    let words = words(text);
    let address = |word: &Range<usize>| text[word.clone()].parse::<IpAddr>().ok();
    let source = values(text, &words, "unicast_src_ip").find_map(|it| address(&it));
    let mut edits = Vec::new();
    for list in words.split(|word| text[word.clone()] == *"unicast_peer").skip(1) {
        let Some(end) = list.iter().position(|word| text[word.clone()] == *"}") else { continue };
        let listed: Vec<IpAddr> = list[..end].iter().filter_map(address).collect();
        let Some(model) = listed.first().or(source.as_ref()).or(own.first()) else { continue };
        let last = &list[end.saturating_sub(1)];
        let line = text[..last.start].rsplit('\n').next().unwrap_or_default();
        let indentation = &line[..line.len() - line.trim_start().len()];
        let new = hosts
            .iter()
            .filter(|host| !host.iter().any(|it| listed.contains(it)))
            .filter_map(|host| host.iter().rev().max_by_key(|it| common_bits(it, model)))
            .filter(|it| it.is_ipv4() == model.is_ipv4());
        let lines: Vec<String> = new.map(|it| format!("\n{indentation}{it}")).collect();
        // After a comment that follows the last entry, but before a brace on the same line.
        let gap = &text[last.end..list[end].start];
        let at = last.end + gap.find('\n').unwrap_or(0);
        edits.push((at..at, lines.concat()));
    }
    edited(text, edits)
}

/// Returns the length of the prefix that two addresses share; `None` if they are of different families.
fn common_bits(a: &IpAddr, b: &IpAddr) -> Option<u32> {
    match (a, b) {
        (IpAddr::V4(a), IpAddr::V4(b)) => Some((a.to_bits() ^ b.to_bits()).leading_zeros()),
        (IpAddr::V6(a), IpAddr::V6(b)) => Some((a.to_bits() ^ b.to_bits()).leading_zeros()),
        _ => None,
    }
}

/// Replaces each interface that is not among the `links` of this host by the one that is on the network of `address`.
/// A host that is rebuilt from a backup may name its interfaces differently.
pub fn on_own_interface(
    text: &str,
    (links, interfaces): (&[String], &[Interface]),
    address: IpAddr,
) -> String {
    let Some(own) = interfaces.iter().find(|it| it.network.contains(&address)) else {
        return text.to_owned();
    };
    let words = words(text);
    let named = values(text, &words, "interface").map(|it| &text[it]);
    let missing: Vec<&str> = named.filter(|name| links.iter().all(|it| it != name)).collect();
    let places = words.iter().filter(|word| missing.contains(&&text[(*word).clone()]));
    edited(text, places.map(|word| (word.clone(), own.name.clone())).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses(text: &str) -> Vec<IpAddr> {
        text.split(' ').map(|it| it.parse().unwrap()).collect()
    }

    #[test]
    fn an_election_takes_as_long_as_the_configuration_says() {
        let texts =
            ["# advert_int 9", "advert_int 2.5", "interval 3 rise 2 init_fail", "advert_int inf"];
        assert_eq!(texts.map(|it| election(it).to_string()), ["5", "11", "11", "120"]);
    }

    #[test]
    fn only_the_addresses_in_a_virtual_list_are_held() {
        let text = "unicast_peer { 10.0.0.2 }\nvirtual_ipaddress{10.0.0.9/24 brd 10.0.0.255 dev eth0.1\n\
                    # 10.0.0.8\n}\nvirtual_ipaddress_excluded {\n FD00::9/64\n}\nunicast_src_ip 10.0.0.1";
        assert_eq!(virtual_addresses(text), addresses("10.0.0.9 fd00::9"));
    }

    #[test]
    fn a_master_becomes_a_backup_with_the_next_priority() {
        let text = |state, priority| {
            format!(
                "# state MASTER\nvrrp_instance a {{ priority {priority}\n state {state} }}\n\
                 vrrp_instance b {{\n state BACKUP\n priority 90\n notify_master \"/n MASTER\"\n}}\n"
            )
        };
        assert_eq!(as_backup(&text("MASTER", 101)), text("BACKUP", 100));
        assert_eq!(as_backup(&text("BACKUP", 101)), text("BACKUP", 101));
    }

    #[test]
    fn only_the_instance_of_the_api_is_removed() {
        let instance =
            |address| format!("vrrp_instance a {{ # }}\n virtual_ipaddress {{ {address}/24 }}\n}}");
        let (api, ingress, own) =
            (instance("10.0.0.10"), instance("10.0.0.100"), ["10.0.0.10".to_owned()]);
        assert_eq!(
            without_instances_of(&format!("{api}\n{ingress}"), &own),
            Some(format!("\n{ingress}"))
        );
        assert_eq!(without_instances_of(&api, &own), None);
    }

    #[test]
    fn new_peers_are_added_on_the_network_of_the_list() {
        let hosts = ["10.0.0.2 10.9.0.2", "10.0.0.4 10.9.0.4 fd00::4"].map(addresses);
        let own = addresses("10.0.0.1");
        for (before, after) in [
            (
                "unicast_peer {\n  10.9.0.2 # b\n}\n",
                "unicast_peer {\n  10.9.0.2 # b\n  10.9.0.4\n}\n",
            ),
            ("unicast_peer{ 10.0.0.2 }", "unicast_peer{ 10.0.0.2\n10.0.0.4 }"),
            ("unicast_peer {\n}", "unicast_peer {\n10.0.0.2\n10.0.0.4\n}"),
            ("! unicast_peer {\n}", "! unicast_peer {\n}"),
        ] {
            assert_eq!(with_peers(before, &hosts, &own), after);
            assert_eq!(with_peers(after, &hosts, &own), after);
        }
    }

    #[test]
    fn only_an_interface_that_the_host_lacks_is_replaced() {
        let interfaces = Vec::from_iter(Interface::parse("2: ens3 inet 10.0.0.1/24"));
        let links = ["ens3".to_owned(), "bond0".to_owned()];
        let edit = |text| on_own_interface(text, (&links, &interfaces), addresses("10.0.0.100")[0]);
        assert_eq!(
            edit("interface eth0\n10.0.0.100 dev eth0"),
            "interface ens3\n10.0.0.100 dev ens3"
        );
        assert_eq!(edit("interface bond0"), "interface bond0");
    }
}
