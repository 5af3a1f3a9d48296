//! The tests that the pages of evidence name exist.

use std::path::{Path, PathBuf};

fn root(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

#[test]
fn the_tests_that_pages_name_are_there() {
    let tests = ["tests", "src", "crates"].map(|folder| text_below(&root(folder))).concat();
    for page in ["docs/evidence/reliability.md", "docs/evidence/security.md"] {
        let text = std::fs::read_to_string(root(page)).unwrap();
        let column = text.lines().filter_map(|line| line.strip_suffix(" |")?.rsplit("| ").next());
        let names: Vec<&str> = column.flat_map(|cell| cell.split('`').skip(1).step_by(2)).collect();
        assert!(names.len() > 10, "{page}: {names:?}");
        for name in names {
            assert!(tests.contains(&format!("fn {name}(")), "{page}: no test is called {name}");
        }
    }
}

/// All source code of a folder.
#[cfg(test)]
fn text_below(folder: &Path) -> String {
    let entries = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let text = |path: PathBuf| match path.extension() {
        _ if path.is_dir() => text_below(&path),
        Some(kind) if kind == "rs" => std::fs::read_to_string(path).unwrap(),
        _ => String::new(),
    };
    entries.map(text).collect()
}
