//! Exposes a plan as structured data.

use super::model::Plan;
use serde_json::{Value, json};

/// The plan as one JSON value: what `rrecover plan --output json` prints and the journal keeps.
pub fn view(plan: &Plan) -> Value {
    // Nothing in a plan can fail to be data: no maps with keys other than strings, no NaN.
    serde_json::to_value(plan).unwrap_or_else(|error| json!({"error": error.to_string()}))
}
