//! Reads the public fields of a kubeconfig. Only their lines leave a host, so this reads lines of YAML or indented JSON.

/// Returns the values of a field, in the order of the file.
pub fn values<'a>(text: &'a str, field: &str) -> Vec<&'a str> {
    let bare = |text: &'a str| text.trim().trim_matches([' ', '"', '\'', ',']);
    let value = |line: &'a str| {
        let (name, value) = line.trim_start().trim_start_matches("- ").split_once(':')?;
        (bare(name) == field).then(|| bare(value.split(" #").next().unwrap_or(value)))
    };
    text.lines().filter_map(value).collect()
}

#[cfg(test)]
mod tests {
    use super::values;

    #[test]
    fn a_value_is_the_same_in_every_spelling() {
        for line in [
            "    server: https://a:1",
            "    server: 'https://a:1'  # the load balancer\r",
            "  - server: https://a:1 ",
            r#"      "server": "https://a:1","#,
        ] {
            let text = format!("# server: https://old\n{line}\ntls-server-name: b\n");
            assert_eq!(values(&text, "server"), ["https://a:1"], "{line}");
        }
    }
}
