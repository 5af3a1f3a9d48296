//! A bastion, and behind it an SSH server for each name that it is asked for. The name without its number says how
//! that behaves.

use russh::keys::PrivateKey;
use russh::server::{
    Auth, ChannelOpenHandle, Config, Handle, Handler, Msg, Session, VerifiedPublicKey, run_stream,
};
use russh::{Channel, ChannelId, Error};
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;

/// What a host prints, in the place of running any script.
pub(crate) type Answer = Arc<dyn Fn(&str, &str) -> String + Send + Sync>;

#[derive(Clone)]
struct Server {
    name: String,
    config: Arc<Config>,
    answer: Option<Answer>,
    /// Whether a session is open.
    busy: Arc<AtomicBool>,
}

/// `dead` of `dead7`.
pub(crate) fn kind(host: &str) -> &str {
    host.trim_end_matches(|c: char| c.is_ascii_digit())
}

/// Starts the bastion, and gives its port.
pub(crate) async fn bastion(key: PrivateKey, answer: Option<Answer>) -> u16 {
    let mut config = Config::default();
    config.keys = vec![key];
    config.auth_rejection_time_initial = Some(Duration::ZERO);
    config.inactivity_timeout = None;
    let config = Arc::new(config);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let server = Server { name: "bastion".to_owned(), config, answer, busy: Arc::default() };
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            stream.set_nodelay(true).unwrap();
            server.clone().serve(stream);
        }
    });
    port
}

impl Server {
    fn serve(self, stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static) {
        tokio::spawn(async move {
            match kind(&self.name) {
                "dead" => std::future::pending().await,
                "late" => tokio::time::sleep(Duration::from_secs(2)).await,
                _ => {}
            }
            if let Ok(session) = run_stream(Arc::clone(&self.config), stream, self).await {
                // It ends when the client goes.
                let _ = session.await;
            }
        });
    }

    /// Standard output, standard error and the exit code.
    async fn run(&self, command: &str) -> (Vec<u8>, Vec<u8>, u32) {
        if let Some(answer) = &self.answer {
            let mark = mark(command);
            let said = if command.contains("with_paths") {
                answer(&self.name, &script(command))
            } else {
                String::new()
            };
            return (format!("{mark}{said}").into(), mark.into(), 0);
        }
        let mut shell = tokio::process::Command::new("sh");
        shell.args(["-c", command]).env("SHELL", "/bin/sh").stdin(Stdio::null());
        let ran = shell.output().await.unwrap();
        (ran.stdout, ran.stderr, u32::try_from(ran.status.code().unwrap_or(255)).unwrap())
    }
}

/// The script in a command for a login shell of unknown kind, which has special characters in octal.
fn script(command: &str) -> String {
    let last_word = |code: &str| rrecover_testing::virtual_host::lines(code)[0].pop().unwrap();
    let decode =
        |text: String, it: &u8| text.replace(&format!("\\0{it:03o}"), &char::from(*it).to_string());
    last_word(&b"\n\r!'\\".iter().fold(last_word(command), decode))
}

/// What a command prints first.
fn mark(command: &str) -> &str {
    command[command.find("rrecover-started-").unwrap()..].split(';').next().unwrap()
}

async fn flood(client: Handle, channel: ChannelId, mark: String) {
    let _ = client.extended_data(channel, 1, mark.clone().into_bytes()).await;
    let _ = client.data(channel, mark.into_bytes()).await;
    // More than anybody takes; a client that has gone doesn't hold this server back.
    for _ in 0..80 {
        let _ = client.data(channel, vec![b'y'; 1 << 20]).await;
    }
}

impl Handler for Server {
    type Error = Error;

    async fn auth_publickey(&mut self, _: &str, _: VerifiedPublicKey<'_>) -> Result<Auth, Error> {
        Ok(Auth::Accept)
    }

    async fn channel_open_direct_tcpip(
        &mut self,
        channel: Channel<Msg>,
        host: &str,
        _: u32,
        _: &str,
        _: u32,
        reply: ChannelOpenHandle,
        _: &mut Session,
    ) -> Result<(), Error> {
        if self.name == "bastion" {
            reply.accept().await;
            Self { name: host.to_owned(), busy: Arc::default(), ..self.clone() }
                .serve(channel.into_stream());
        }
        Ok(())
    }

    async fn channel_open_session(
        &mut self,
        _: Channel<Msg>,
        reply: ChannelOpenHandle,
        _: &mut Session,
    ) -> Result<(), Error> {
        if kind(&self.name) != "one-session" || !self.busy.swap(true, Ordering::Relaxed) {
            reply.accept().await;
        }
        Ok(())
    }

    async fn exec_request(
        &mut self,
        channel: ChannelId,
        command: &[u8],
        session: &mut Session,
    ) -> Result<(), Error> {
        session.channel_success(channel)?;
        let command = String::from_utf8_lossy(command).into_owned();
        let (server, client) = (self.clone(), session.handle());
        match kind(&self.name) {
            "hanging" => {}
            "dropping" => return Err(Error::Disconnect),
            // Not even keepalives are answered.
            "half-open" => std::future::pending().await,
            "flooding" => drop(tokio::spawn(flood(client, channel, mark(&command).to_owned()))),
            _ => drop(tokio::spawn(async move {
                let (stdout, stderr, code) = server.run(&command).await;
                // Who is gone needs no answer.
                let _ = client.data(channel, stdout).await;
                let _ = client.extended_data(channel, 1, stderr).await;
                let _ = client.exit_status_request(channel, code).await;
                let _ = client.eof(channel).await;
                let _ = client.close(channel).await;
                server.busy.store(false, Ordering::Relaxed);
            })),
        }
        Ok(())
    }
}
