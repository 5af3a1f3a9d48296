//! Parses times as rrecover prints them, and as people type them.

use jiff::civil::{DateTime, Time};
use jiff::{Span, Timestamp, ZonedDateTime};

/// Examples for an error message.
pub(super) const EXAMPLES: &str =
    "`10 minutes ago`, `17:17`, `yesterday 14:00`, `2026-03-01 15:05` or `2026-03-01T14:05:00Z`";

/// Returns the time that `text` names. It is in the zone of `now`, unless it names another.
pub(super) fn parse(text: &str, now: &ZonedDateTime) -> Option<Timestamp> {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let local = |text: &str| {
        relative(&text.to_lowercase(), now).or_else(|| {
            text.parse::<DateTime>().ok()?.to_zoned_datetime(now.time_zone().clone()).ok()
        })
    };
    let with_zone = || {
        let (time, zone) = text.rsplit_once(' ')?;
        if zone.eq_ignore_ascii_case("UTC") {
            return parse(time, &now.with_time_zone(jiff::tz::TimeZone::UTC));
        }
        // An abbreviation is ambiguous, so only those of the local zone are known. One hour a year has two.
        let named = |time: ZonedDateTime| {
            let twice = now.time_zone().to_ambiguous_zoned_datetime(time.datetime());
            [twice.clone().earlier(), twice.later()]
                .into_iter()
                .flatten()
                .find(|it| it.strftime("%Z").to_string() == zone)
        };
        format!("{time}{zone}").parse().ok().or_else(|| Some(named(local(time)?)?.timestamp()))
    };
    text.parse().ok().or_else(|| Some(local(&text)?.timestamp())).or_else(with_zone)
}

fn relative(text: &str, now: &ZonedDateTime) -> Option<ZonedDateTime> {
    let clock = |text: &str| {
        let text = text.trim_start_matches("at ");
        let zero = if text.find(':')? == 1 { "0" } else { "" };
        format!("{zero}{text}").parse::<Time>().ok().filter(|_| !text.contains(['-', '+']))
    };
    let on = |day: &ZonedDateTime, time: &str| day.with().time(clock(time)?).build().ok();
    match text.split_once(' ') {
        Some(("a" | "an", rest)) => relative(&format!("1 {rest}"), now),
        Some(_) if text.ends_with(" ago") => now.checked_add(text.parse::<Span>().ok()?).ok(),
        Some(("today", time)) => on(now, time),
        Some(("yesterday", time)) => on(&now.yesterday().ok()?, time),
        Some(_) => None,
        // Shortly after midnight, `23:50` is in the past too.
        None => {
            on(now, text).filter(|today| today <= now).or_else(|| on(&now.yesterday().ok()?, text))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_in_the_local_zone() {
        let berlin = jiff::tz::TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        let now = "2026-10-25T17:00Z".parse::<Timestamp>().unwrap().to_zoned_datetime(berlin);
        for (text, expected) in [
            ("10 minutes ago", "2026-10-25T16:50:00Z"),
            (" An  hour ago", "2026-10-25T16:00:00Z"),
            ("1h 30m ago", "2026-10-25T15:30:00Z"),
            ("17:17", "2026-10-25T16:17:00Z"),
            ("today 9:05", "2026-10-25T08:05:00Z"),
            ("23:50:10", "2026-10-24T21:50:10Z"),
            ("yesterday 14:00", "2026-10-24T12:00:00Z"),
            ("16:17:40 UTC", "2026-10-25T16:17:40Z"),
            ("2026-10-25 17:17:40 +0000", "2026-10-25T17:17:40Z"),
            ("2026-10-25 02:30:00 CEST", "2026-10-25T00:30:00Z"),
            ("2026-10-25 02:30:00 CET", "2026-10-25T01:30:00Z"),
            ("2026-03-01 15:05", "2026-03-01T14:05:00Z"),
        ] {
            assert_eq!(
                parse(text, &now).map(|it| it.to_string()).as_deref(),
                Some(expected),
                "{text}"
            );
        }
        for text in ["yesterday", "10 minutes", "25:00", "2026-03-01 15:05 EST", "ago", ""] {
            assert_eq!(parse(text, &now), None, "{text}");
        }
    }
}
