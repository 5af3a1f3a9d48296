//! Formats timestamps in the operator's time zone.

use jiff::{Timestamp, ZonedDateTime};
use rrecover_state::status::DataTime;

/// A Unix time in this machine's time zone, with its date unless it is today.
pub(super) fn moment(seconds: i64) -> String {
    moment_at(seconds, &ZonedDateTime::now())
}

fn moment_at(seconds: i64, now: &ZonedDateTime) -> String {
    let Ok(then) = Timestamp::from_second(seconds) else { return "an unknown time".to_owned() };
    let then = then.to_zoned_datetime(now.time_zone().clone());
    let format = if then.date() == now.date() { "%H:%M:%S %Z" } else { "%Y-%m-%d %H:%M:%S %Z" };
    then.strftime(format).to_string()
}

/// How old the data is that is restored, to follow the revision after which writes are lost.
pub(super) fn of_data(time: DataTime) -> String {
    of_data_at(time, &ZonedDateTime::now())
}

fn of_data_at(time: DataTime, now: &ZonedDateTime) -> String {
    let age = match now.timestamp().as_second().saturating_sub(time.at) {
        ..0 => "in the future".to_owned(),
        seconds @ 0..120 => format!("{seconds}s ago"),
        seconds @ 120..7200 => format!("{}m ago", seconds / 60),
        seconds @ 7200..172_800 => format!("{}h ago", seconds / 3600),
        seconds => format!("{} days ago", seconds / 86_400),
    };
    // A copy or a restart changes the time of a file, but not its content.
    let earlier = if time.from_content { "" } else { ", or earlier" };
    format!("the data is from {}, {age}{earlier}", moment_at(time.at, now))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_of_a_file_is_only_an_upper_bound() {
        let now: ZonedDateTime = "2026-03-02T05:49:00[UTC]".parse().unwrap();
        let ago = |seconds, from_content| {
            of_data_at(DataTime { at: now.timestamp().as_second() - seconds, from_content }, &now)
        };
        assert_eq!(ago(720, true), "the data is from 05:37:00 UTC, 12m ago");
        assert_eq!(
            ago(86_400, false),
            "the data is from 2026-03-01 05:49:00 UTC, 24h ago, or earlier"
        );
    }
}
