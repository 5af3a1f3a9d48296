//! Defines the sizes, periods and times that several layers share, so that every layer uses the same values and format.

use jiff::Timestamp;
use jiff::tz::TimeZone;

/// The default number of days before its expiry at which a certificate is due for renewal.
pub const RENEW_BEFORE_DAYS: u32 = 30;

/// [`RENEW_BEFORE_DAYS`] in seconds.
pub const RENEW_BEFORE_SECONDS: i64 = RENEW_BEFORE_DAYS as i64 * 86_400;

/// Formats a size with its unit: KiB below half a MiB, else MiB. A negative size counts as 0.
#[expect(clippy::cast_precision_loss, reason = "only one decimal is printed")]
pub fn mebibytes(bytes: impl TryInto<u64>) -> String {
    let bytes = bytes.try_into().unwrap_or_default();
    // A small cluster's snapshot must not be shown as 0.0 MiB.
    if bytes < 1 << 19 {
        return format!("{} KiB", bytes.div_ceil(1024));
    }
    format!("{:.1} MiB", bytes as f64 / 1_048_576.0)
}

/// Formats seconds since 1970 in the operator's time zone: `2026-03-01 15:05:00 CET`.
pub fn local_time(seconds: i64) -> String {
    let time = Timestamp::from_second(seconds).unwrap_or_default();
    time.to_zoned_datetime(TimeZone::system()).strftime("%Y-%m-%d %H:%M:%S %Z").to_string()
}

/// Formats milliseconds since 1970 in the operator's time zone, as one word: `2026-03-01T15:05:00.000+01:00`.
pub fn exact_time(milliseconds: i64) -> String {
    let time = Timestamp::from_millisecond(milliseconds).unwrap_or_default();
    time.to_zoned_datetime(TimeZone::system())
        .strftime("%Y-%m-%dT%H:%M:%S%.3f%:z")
        .to_string()
        .replace("+00:00", "Z")
}
