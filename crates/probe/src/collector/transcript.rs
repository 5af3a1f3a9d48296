//! Keeps the batches of a collector with their raw output, and answers a reader from them without a host.

use super::request::{Batch, Kind};
use super::sections::Sections;
use super::{Answers, Asked, MOST_ROUND_TRIPS};
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};

/// What a host was asked, and what it printed. That may include secrets, so there is no `Debug`.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Transcript(Vec<Exchange>);

/// One round trip.
#[derive(Serialize, Deserialize)]
struct Exchange {
    /// The section and the targets of each kind of request, by its shell code.
    requests: IndexMap<String, (String, Vec<String>)>,
    output: String,
    /// The section at which the script was aborted.
    cut_off: Option<String>,
}

fn key(kind: &Kind) -> String {
    kind.call(&[])
}

impl Transcript {
    pub(super) fn add(&mut self, batch: &Batch, output: &str, cut_off: Option<String>) {
        let requests = batch.sections().map(|(name, kind, all)| (key(kind), (name, all.to_vec())));
        self.0.push(Exchange { requests: requests.collect(), output: output.to_owned(), cut_off });
    }

    /// Returns the value of `reader`; `None` if it needs an answer that had failed or timed out. A request that was not
    /// recorded finds nothing, as on a host without that file or tool.
    pub(crate) fn read<T>(&self, host: &str, reader: impl Fn(&Answers) -> Asked<T>) -> Option<T> {
        let outputs = self.0.iter().map(|it| Sections::parse(&it.output).ok());
        let (outputs, mut answers) = (outputs.collect::<Option<Vec<_>>>()?, Answers::of(host));
        for _ in 0..MOST_ROUND_TRIPS {
            if let Ok(value) = reader(&answers) {
                return Some(value);
            }
            for (_, kind, targets) in answers.next_batch().sections() {
                let key = key(kind);
                for (exchange, output) in self.0.iter().zip(&outputs) {
                    let asked = exchange.requests.get(&key).map(|it| (it.0.clone(), kind, &*it.1));
                    let late = answers.accept(asked, output, exchange.cut_off.as_deref()).ok()?;
                    late.is_empty().then_some(())?;
                }
                answers
                    .accept([(String::new(), kind, targets)], &Sections::default(), None)
                    .ok()?;
            }
        }
        None
    }
}
