//! Declares the tier of a test. `tools/test.py` reads it from the test's path; see `CONTRIBUTING.md`.

#![allow(unused_macros, reason = "each test binary uses its own part")]

/// Makes the test `NAME::TIER` of each async function.
macro_rules! tier {
    ($tier:ident: $($test:ident),+) => {
        $(mod $test {
            #[tokio::test]
            async fn $tier() {
                Box::pin(super::$test()).await;
            }
        })+
    };
}

/// Declares tests that `.ci/run` runs, and `make test` does not.
macro_rules! ci {
    ($($test:ident),+ $(,)?) => { tier!(ci: $($test),+); };
}

/// Declares tests that only `make test-all` runs.
macro_rules! slow {
    ($($test:ident),+ $(,)?) => { tier!(slow: $($test),+); };
}
