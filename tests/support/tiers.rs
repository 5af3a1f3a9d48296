//! Declares the tier of a test. `tools/test.py` reads it from the test's path; see `CONTRIBUTING.md`.

/// Makes the test `NAME::slow` of each async function: `make test-all` runs it, and `make test` does not.
macro_rules! slow {
    ($($test:ident),+ $(,)?) => {
        $(mod $test {
            #[tokio::test]
            async fn slow() {
                Box::pin(super::$test()).await;
            }
        })+
    };
}
