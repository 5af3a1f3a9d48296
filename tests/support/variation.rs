//! Selects which variation of a scenario runs, such as its etcd version. `make reliability` runs them all.

/// The number in `RRECOVER_VARIATION_SEED`, or 0. `make test-all` derives it from the commit.
pub(crate) fn seed() -> usize {
    std::env::var("RRECOVER_VARIATION_SEED").map_or(0, |seed| seed.parse().unwrap())
}
