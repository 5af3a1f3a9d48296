//! Writes metrics in the Prometheus text format.

use indexmap::IndexMap;
use std::fmt::{self, Display};

/// Gauges whose names start with `rrecover_`. Its `Display` is the text format.
#[derive(Debug, Default)]
pub struct Exposition {
    /// The `cluster` label of every sample.
    cluster: Option<String>,
    /// By name: the help text, and the value for each set of labels. The format allows no series twice.
    gauges: IndexMap<&'static str, (&'static str, IndexMap<String, String>)>,
}

impl Exposition {
    /// No samples yet. Each will have the label `cluster`, if there is a name.
    pub fn new(cluster: Option<&str>) -> Self {
        Self { cluster: cluster.map(str::to_owned), ..Self::default() }
    }

    /// Sets one sample. `value` must display as a number.
    pub fn set(
        &mut self,
        (name, help): (&'static str, &'static str),
        labels: &[(&str, &str)],
        value: impl Display,
    ) {
        let cluster = self.cluster.as_deref().map(|name| ("cluster", name));
        let label = |(name, value): &(&str, &str)| {
            let value = value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
            format!("{name}=\"{value}\"")
        };
        let labels: Vec<String> = cluster.iter().chain(labels).map(label).collect();
        let labels =
            if labels.is_empty() { String::new() } else { format!("{{{}}}", labels.join(",")) };
        let (_, samples) = self.gauges.entry(name).or_insert_with(|| (help, IndexMap::new()));
        samples.insert(labels, value.to_string());
    }
}

impl Display for Exposition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (name, (help, samples)) in &self.gauges {
            writeln!(f, "# HELP rrecover_{name} {help}\n# TYPE rrecover_{name} gauge")?;
            for (labels, value) in samples {
                writeln!(f, "rrecover_{name}{labels} {value}")?;
            }
        }
        Ok(())
    }
}
