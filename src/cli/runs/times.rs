//! Formats a journal's UTC times in the operator's time zone.

use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};
use rrecover_base::units::local_time;
use std::time::Duration;

/// A time in the operator's zone; `None` when it cannot be read.
fn local(at: &str) -> Option<ZonedDateTime> {
    at.parse::<Timestamp>().ok().map(|at| at.to_zoned_datetime(TimeZone::system()))
}

/// `2026-12-21 04:09:12 CET`.
pub(in crate::cli) fn whole(at: &str) -> String {
    at.parse().map_or_else(|_| at.to_owned(), |at: Timestamp| local_time(at.as_second()))
}

/// When the run with this ID started; its ID holds the time.
pub(super) fn of_run(id: &str) -> String {
    let at =
        ulid::Ulid::from_string(id).ok().and_then(|id| Timestamp::try_from(id.datetime()).ok());
    at.map_or_default(|at| whole(&at.to_string()))
}

/// `04:09:12`, for a table whose heading says the rest.
pub(super) fn clock(at: &str) -> String {
    local(at).map_or_else(|| at.to_owned(), |at| at.strftime("%H:%M:%S").to_string())
}

/// `2m 5s`: from one time to the other, or to now.
pub(super) fn between(from: &str, to: Option<&str>) -> Option<String> {
    let from: Timestamp = from.parse().ok()?;
    let to = to.map_or_else(|| Ok(Timestamp::now()), str::parse).ok()?;
    let seconds = u64::try_from((to - from).as_secs()).unwrap_or_default();
    Some(rrecover_report::spoken(Duration::from_secs(seconds)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_have_no_fractions_and_a_zone() {
        let shown = whole("2026-12-21T03:03:42.123456789Z");
        let (time, zone) = shown.rsplit_once(' ').unwrap();
        assert!(time.ends_with(":03:42") || time.ends_with(":33:42"), "{shown}");
        assert!(!zone.is_empty() && !shown.contains('.'), "{shown}");
        let took = between("2026-12-21T03:03:42.9Z", Some("2026-12-21T03:05:47.9Z"));
        assert_eq!(took.unwrap(), "2m 5s");
        assert_eq!(whole("when?"), "when?");
    }
}
