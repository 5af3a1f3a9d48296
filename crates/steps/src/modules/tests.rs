//! Tests that the module reference matches the modules.

use super::*;
use std::collections::BTreeMap;

#[test]
fn the_reference_has_every_module_with_every_option() {
    let text = include_str!("../../../../docs/reference/modules.md");
    let (shared, sections) = text.split_once("## One by one").unwrap();
    let pages = [sections, include_str!("../../../../docs/reference/steps.md")];
    let sections = pages.iter().flat_map(|page| page.split("\n### `").skip(1));
    let sections: BTreeMap<&str, &str> =
        sections.map(|section| section.split_once('`').unwrap()).collect();
    for name in sections.keys() {
        assert!(find(name).is_some(), "there is no module `{name}`");
    }
    // `systemd` tells of it.
    for module in REGISTRY.iter().filter(|module| module.name() != "systemd_service") {
        let name = module.name();
        let table = sections.get(name).unwrap_or_else(|| panic!("`{name}` is not described"));
        for parameter in module.parameters() {
            let mut rows = table.lines().chain(shared.lines());
            let row = rows.find(|row| options(row).contains(&parameter.name));
            let row = row.unwrap_or_else(|| panic!("`{name}` does not tell of {parameter:?}"));
            assert_eq!(row.contains("| no |"), parameter.is_refused(), "{name}: {row}");
        }
        for option in table.lines().flat_map(options) {
            let known = module.parameters().iter().any(|known| known.name == option);
            assert!(known, "{name}: {option}");
        }
    }
}

/// The options in the first column of a table's row, without their other names, or in a list of common options.
fn options(row: &str) -> Vec<&str> {
    let row = row.strip_prefix("| `").or_else(|| row.strip_prefix("Common options: `"));
    let Some(cell) = row.and_then(|row| row.split(" |").next()) else {
        return Vec::new();
    };
    let names = cell.split(" (").next().unwrap_or_default();
    names.split('`').step_by(2).filter(|name| !name.trim().is_empty()).collect()
}
