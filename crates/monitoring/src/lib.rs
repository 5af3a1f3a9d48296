//! Exports a diagnosis as an exit code and metrics for monitoring, or as a support bundle.

mod bundle;
mod metrics;

pub use bundle::Bundle;
pub use metrics::Metrics;

use rrecover_diagnosis::severity::Severity;

/// The exit code of `diagnose --exit-code`. No other outcome of any command uses 10, 11 or 12.
pub fn exit_code(severity: Severity) -> u8 {
    match severity {
        Severity::Ok => 0,
        Severity::Warning => 10,
        Severity::Critical => 11,
        Severity::Unknown => 12,
    }
}
