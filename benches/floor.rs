//! The floor of `benches/speed.py`: its work done with nothing but SSH. One connection a host, one channel a command,
//! the next one opened ahead.
//!
//! ```text
//! floor PORT KEY run TASKS DIRECTORY ADDRESS...        appends a line to DIRECTORY/ADDRESS with each command
//! floor PORT KEY write FILE DIRECTORY ADDRESS...       writes the file to DIRECTORY/ADDRESS
//! ```
//!
//! `run-safely` and `write-safely` do the same as a recovery needs it: each command in a `sh` of its own, whatever the
//! login shell is, that says on both streams when it begins, and after the one before has ended on all hosts; what
//! stands there is looked at first, and a file gets its name when its digest is right and it is on the disk.

use bytes::Bytes;
use futures_util::future::try_join_all;
use russh::client::{Config, Handle, Handler, Msg, connect_stream};
use russh::keys::{
    HashAlg, PrivateKey, PrivateKeyWithHashAlg, PublicKeyOrCertificate, load_secret_key,
};
use russh::{Channel, ChannelMsg, Preferred, cipher};
use sha2::{Digest, Sha256};
use std::borrow::Cow;
use std::error::Error;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::Barrier;

type Result<T = ()> = std::result::Result<T, Box<dyn Error>>;

/// How much of a file goes to SSH at once, in bytes.
const PIECE: usize = 512 * 1024;
/// As long as rrecover's.
const MARK: &str = "rrecover-started-0123456789abcdef";

/// A command and what it reads.
type Command = (String, Bytes);
/// The commands of a host, by the file that they write.
type Work = Box<dyn Fn(&str) -> Vec<Command>>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result {
    // `cargo bench` adds this one.
    let arguments: Vec<String> =
        std::env::args().skip(1).filter(|word| word != "--bench").collect();
    let [port, key, what, argument, directory, addresses @ ..] = &arguments[..] else {
        return Err("usage: floor PORT KEY run|write TASKS|FILE DIRECTORY ADDRESS...".into());
    };
    let (port, key) = (port.parse()?, Arc::new(load_secret_key(key, None)?));
    let work: Work = match what.as_str() {
        "run" | "run-safely" => {
            let (tasks, safe) = (argument.parse::<usize>()?, what.ends_with("safely"));
            Box::new(move |target| run(tasks, safe, target))
        }
        "write" => {
            let file = Bytes::from(std::fs::read(argument)?);
            Box::new(move |target| vec![(format!("cat >{target}"), file.clone())])
        }
        _ => {
            let file = Bytes::from(std::fs::read(argument)?);
            let digest = hex::encode(Sha256::digest(&file));
            Box::new(move |target| write_safely(&file, &digest, target))
        }
    };
    let work = |address: &String| work(&format!("{directory}/{address}"));
    let others = Barrier::new(if what == "run-safely" { addresses.len() } else { 1 });
    let hosts = addresses.iter().map(|address| host(address, port, &key, work(address), &others));
    try_join_all(hosts).await?;
    Ok(())
}

fn run(tasks: usize, safe: bool, target: &str) -> Vec<Command> {
    let line = |task| format!("echo {task} >>{target}");
    let command = |task| if safe { safely(&line(task)) } else { line(task) };
    (1..=tasks).map(|task| (command(task), Bytes::new())).collect()
}

fn write_safely(file: &Bytes, digest: &str, target: &str) -> Vec<Command> {
    let look = format!("umask; [ ! -e {target} ] || {{ stat {target}; sha256sum <{target}; }}");
    // As rrecover chooses: openssl is faster, but takes longer to start.
    let sha256 = if file.len() < 1 << 20 { "sha256sum" } else { "openssl dgst -sha256 -r" };
    let write = format!(
        "cat >{target}.new; case $({sha256} <{target}.new) in {digest}*) ;; *) exit 1 ;; esac\n\
         chmod 644 {target}.new; sync {target}.new; mv {target}.new {target}; sync {target}; stat {target}"
    );
    vec![(safely(&look), Bytes::new()), (safely(&write), file.clone())]
}

/// Tells the script's output from whatever a login shell says before.
fn safely(script: &str) -> String {
    format!("sh -c 'printf %s {MARK}; printf %s {MARK} >&2\n{script}'")
}

/// All of one host's work; it waits for `others` after each command.
async fn host(
    address: &str,
    port: u16,
    key: &Arc<PrivateKey>,
    work: Vec<Command>,
    others: &Barrier,
) -> Result {
    let session = login(address, port, key).await?;
    let mut channel = session.channel_open_session().await?;
    let mut left = work.len();
    for (command, input) in work {
        channel.exec(true, command).await?;
        if !input.is_empty() {
            for start in (0..input.len()).step_by(PIECE) {
                channel.data_bytes(input.slice(start..input.len().min(start + PIECE))).await?;
            }
            channel.eof().await?;
        }
        left -= 1;
        if left == 0 {
            return end(channel).await;
        }
        let next = async { Ok(session.channel_open_session().await?) };
        ((), channel) = futures_util::future::try_join(end(channel), next).await?;
        others.wait().await;
    }
    Ok(())
}

/// Waits until the command is over, and fails with it.
async fn end(mut channel: Channel<Msg>) -> Result {
    let mut code = None;
    while let Some(message) = channel.wait().await {
        if let ChannelMsg::ExitStatus { exit_status } = message {
            code = Some(exit_status);
        }
    }
    if code == Some(0) { Ok(()) } else { Err(format!("a command ended with {code:?}").into()) }
}

async fn login(address: &str, port: u16, key: &Arc<PrivateKey>) -> Result<Handle<AnyHost>> {
    let ciphers = [cipher::AES_128_GCM, cipher::AES_256_GCM];
    let mut config = Config::default();
    config.preferred = Preferred { cipher: Cow::Owned(ciphers.to_vec()), ..Preferred::DEFAULT };
    config.nodelay = true;
    let stream = TcpStream::connect((address, port)).await?;
    stream.set_nodelay(true)?;
    let mut session = connect_stream(Arc::new(config), Quick(stream), AnyHost).await?;
    let key = PrivateKeyWithHashAlg::new(Arc::clone(key), None::<HashAlg>);
    if session.authenticate_publickey("root", key).await?.success() {
        return Ok(session);
    }
    Err(format!("{address} refuses the key").into())
}

/// The hosts are this machine.
struct AnyHost;

impl Handler for AnyHost {
    type Error = russh::Error;

    async fn check_server_key(
        &mut self,
        _: &PublicKeyOrCertificate,
    ) -> std::result::Result<bool, Self::Error> {
        Ok(true)
    }
}

/// A socket that acknowledges at once: otherwise the first channel waits for 40 ms.
struct Quick(TcpStream);

impl AsyncRead for Quick {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<std::io::Result<()>> {
        let poll = Pin::new(&mut self.0).poll_read(cx, buffer);
        if poll.is_ready() {
            // Only speed hangs on it.
            let _ = self.0.set_quickack(true);
        }
        poll
    }
}

impl AsyncWrite for Quick {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &[u8],
    ) -> Poll<std::io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, buffer)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}
