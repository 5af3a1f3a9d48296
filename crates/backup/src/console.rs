//! Defines how backup commands report progress and ask for confirmation.

use super::{Backup, BackupError, Identities, Part, Store, Trusted};
use async_trait::async_trait;
use rrecover_base::units::mebibytes;
use std::time::{Duration, Instant};
use tokio::io::AsyncWrite;

/// Adds transferred bytes to a progress display.
pub type Meter = Box<dyn Fn(u64) + Send + Sync>;

/// The operator's side of a transfer or a backup command. The command line implements it.
#[async_trait]
pub trait Console: Send + Sync {
    /// Prints a progress message or a warning.
    fn talk(&self, text: &str);

    /// Shows the progress of a transfer until [`Console::idle`]. `of` is its size in bytes, if known.
    fn moving(&self, what: &str, of: Option<u64>);

    /// Returns a callback that advances the progress display, also from another thread.
    fn meter(&self) -> Meter {
        Box::new(|_| ())
    }

    /// Removes the progress display.
    fn idle(&self);

    /// Asks for a yes; `None` if nobody can be asked.
    async fn confirm(&self, question: &str) -> Option<bool>;
}

/// A console that shows nothing, and cannot ask.
pub struct Silent;

#[async_trait]
impl Console for Silent {
    fn talk(&self, _: &str) {}
    fn moving(&self, _: &str, _: Option<u64>) {}
    fn idle(&self) {}
    async fn confirm(&self, _: &str) -> Option<bool> {
        None
    }
}

/// The transfer of a part. A terminal shows its progress; elsewhere there is one line at the end.
pub(super) struct Transfer<'a> {
    console: &'a dyn Console,
    what: String,
    begun: Instant,
}

impl<'a> Transfer<'a> {
    /// `of` is how long it is, when that is known.
    pub(super) fn begin(console: &'a dyn Console, what: String, of: Option<u64>) -> Self {
        console.moving(&what, of);
        Self { console, what, begun: Instant::now() }
    }

    /// All of it is there: says how long that took.
    pub(super) fn done(self, bytes: u64) {
        let pace = pace(bytes, self.begun.elapsed());
        self.console.talk(&format!("{}: {pace}", self.what));
    }
}

impl Drop for Transfer<'_> {
    fn drop(&mut self) {
        self.console.idle();
    }
}

/// Opens a part into `into`, and shows it.
pub(super) async fn fetch(
    backup: &Backup<'_>,
    part: &Part,
    identities: &Identities,
    into: &mut (impl AsyncWrite + Unpin),
    console: &dyn Console,
) -> Result<(), BackupError> {
    let transfer = Transfer::begin(console, part.opened().to_owned(), Some(part.bytes));
    backup.fetch(part, identities, into).await?;
    transfer.done(part.bytes);
    Ok(())
}

/// The newest whole backup, of these signers when they are given; says which newer ones are passed over.
pub async fn newest<'a>(
    store: &'a Store,
    signers: Option<&Trusted>,
    console: &dyn Console,
) -> Result<Backup<'a>, BackupError> {
    let passed_over =
        |id: &str, error: &BackupError| console.talk(&format!("skipping backup {id}: {error}"));
    Backup::newest(store, signers, passed_over).await
}

#[expect(clippy::cast_precision_loss, reason = "for people")]
fn pace(bytes: u64, took: Duration) -> String {
    // Of next to nothing the speed says nothing.
    if bytes < 1 << 20 {
        return mebibytes(bytes);
    }
    let second = bytes as f64 / took.as_secs_f64().max(0.001);
    format!("{} in {took:.1?}, {:.1} MiB/s", mebibytes(bytes), second / 1_048_576.0)
}

#[cfg(test)]
mod tests {
    use super::pace;
    use std::time::Duration;

    #[test]
    fn a_pace_is_size_time_and_speed() {
        assert_eq!(pace(5 << 20, Duration::from_secs(2)), "5.0 MiB in 2.0s, 2.5 MiB/s");
        assert_eq!(pace(20_512, Duration::ZERO), "21 KiB");
    }
}
