//! Formats `diagnose --layout`: the configuration found on each host, and the source of each value.

use super::style::harmless;
use super::table;
use rrecover_state::kube::last_ran::secrets::shown_value;
use rrecover_state::layout::Layout;
use rrecover_state::status::ClusterStatus;

/// A table for each host that has a layout.
pub fn layouts(status: &ClusterStatus) -> String {
    let of = |(host, layout): (&String, &Layout)| {
        let rows = rows(layout).into_iter().filter(|row| !row[1].is_empty());
        let rows = rows.map(|[name, second, third]| vec![format!("  {name}"), second, third]);
        let lines = table(&rows.collect::<Vec<_>>());
        let lines = lines.lines().map(harmless).collect::<Vec<_>>().join("\n");
        format!("{host}\n{lines}\n\n")
    };
    status.layouts(true).iter().map(of).collect::<Vec<_>>().concat()
}

/// A line for each disagreement between the inventory and a host.
pub fn disagreements(status: &ClusterStatus) -> Vec<String> {
    let of = |(host, layout): (String, Layout)| {
        layout.disagreements.into_iter().map(move |it| harmless(&format!("note: {host}: {it}")))
    };
    status.layouts(true).into_iter().flat_map(of).collect()
}

/// A name and its value; for a setting, its source comes before the value, which may be long.
fn rows(layout: &Layout) -> Vec<[String; 3]> {
    let row = |name: &str, value: &str| [name.to_owned(), value.to_owned(), String::new()];
    let optional =
        |name: &str, value: &Option<String>| row(name, value.as_deref().unwrap_or_default());
    let mut rows = vec![
        row("architecture", &layout.architecture),
        optional("default address", &layout.address),
    ];
    rows.extend(layout.binaries.iter().map(|(name, path)| row(name, path)));
    if layout.has_member() {
        let container = if layout.in_container { ", in a container" } else { "" };
        let user = layout.user.as_deref().unwrap_or("root");
        rows.push(row("unit", &format!("{}, as {user}{container}", layout.unit)));
    }
    rows.extend(layout.files.iter().map(|path| row("configured by", path)));
    rows.extend([
        row("data directory", &layout.data_dir),
        optional("write-ahead log", &layout.wal_dir),
        optional("CA key", &layout.ca_key),
    ]);
    rows.extend(
        layout.settings.iter().map(|(key, it)| {
            [key.clone(), it.source.clone(), shown_value(key, &it.value).to_owned()]
        }),
    );
    let fields =
        layout.kubernetes.iter().flat_map(|it| it.fields()).filter(|(_, it)| !it.is_empty());
    rows.extend(fields.map(|(name, it)| {
        [name, if it.source.is_empty() { "default".to_owned() } else { it.source }, it.value]
    }));
    rows
}
