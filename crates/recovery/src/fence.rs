//! Lets a run execute commands only while it holds the lock. A run may be suspended or partitioned from its hosts while
//! another run takes over. When the first run continues, it must not execute any more commands.

use async_trait::async_trait;
use rrecover_base::quote;
use rrecover_playbook::exec::lock::{Lock, PATH};
use rrecover_ssh::{BoxStream, Command, Connection, Output, TransportError};
use serde_json::json;
use std::sync::Arc;

/// The exit code of a command that was blocked because the lock was lost.
const LOST: i32 = 76;

const SAYS: &str = "rrecover: the lock is lost";

/// The hosts that a run has locked, and the shell code that checks the lock before each command.
pub(super) struct Fence {
    hosts: Vec<String>,
    guard: String,
}

impl Fence {
    /// Builds the check for `lock`. Only root can read the lock, so other users' commands are not checked.
    pub(super) fn of(lock: &Lock) -> Self {
        let holder = quote(&json!(lock.holder()).to_string());
        let guard = format!(
            "if [ -w /var/lib ]; then\nrrecover_lock=\n{{ read -r rrecover_lock <{PATH}; }} 2>/dev/null\n\
             [ \"$rrecover_lock\" = {holder} ] || {{ echo '{SAYS}' >&2; exit {LOST}; }}\nfi\n"
        );
        Self { hosts: lock.hosts().to_vec(), guard }
    }

    /// Wraps the connection with the lock check if the host is locked.
    pub(super) fn around(
        &self,
        host: &str,
        connection: Arc<dyn Connection>,
    ) -> Arc<dyn Connection> {
        if !self.hosts.iter().any(|locked| locked == host) {
            return connection;
        }
        Arc::new(Fenced { connection, guard: self.guard.clone() })
    }
}

/// A connection whose commands run only while the lock is held.
#[derive(Debug)]
struct Fenced {
    connection: Arc<dyn Connection>,
    guard: String,
}

#[async_trait]
impl Connection for Fenced {
    fn host(&self) -> &str {
        self.connection.host()
    }

    async fn run(&self, command: Command) -> Result<Output, TransportError> {
        let script = format!("{}{}", self.guard, command.script);
        let output = self.connection.run(Command { script, ..command }).await?;
        if output.rc != LOST || !output.stderr_text().contains(SAYS) {
            return Ok(output);
        }
        Err(TransportError::Local {
            what: format!("`{}`", self.host()),
            reason: "another run has taken over the lock, so this run stops".to_owned(),
        })
    }

    async fn open_tcp(&self, address: &str, port: u16) -> Result<BoxStream, TransportError> {
        self.connection.open_tcp(address, port).await
    }

    async fn renew(&self) -> Result<(), TransportError> {
        self.connection.renew().await
    }

    fn is_local(&self) -> bool {
        self.connection.is_local()
    }
}
