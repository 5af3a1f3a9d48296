//! Tunnels an SSH session through a channel of its bastion's connection.

use bytes::{Buf as _, Bytes, BytesMut};
use russh::ChannelStream;
use russh::client::Msg;
use std::io::Result;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, ReadBuf, ReadHalf, WriteHalf, split};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

/// A packet of SSH, as most servers send them.
const PIECE: usize = 32 << 10;

/// What comes in is taken off the bastion's connection at once, whatever the session is doing.
///
/// A session does not read while it writes, and russh serves no channel while one of them does not take
/// its data: where much goes both ways, each would wait for the other for ever. What piles up here is
/// bounded by the windows of the session's own channels, which it opens again only as it reads.
pub(super) struct Carried {
    came: UnboundedReceiver<Bytes>,
    piece: Bytes,
    write: WriteHalf<ChannelStream<Msg>>,
}

impl Carried {
    pub(super) fn new(stream: ChannelStream<Msg>) -> Self {
        let (read, write) = split(stream);
        let (pieces, came) = unbounded_channel();
        tokio::spawn(take(read, pieces));
        Self { came, piece: Bytes::new(), write }
    }
}

/// Takes what comes until it ends, or until nobody wants it any more.
async fn take(mut read: ReadHalf<ChannelStream<Msg>>, pieces: UnboundedSender<Bytes>) {
    loop {
        let mut piece = BytesMut::with_capacity(PIECE);
        let read = tokio::select! {
            () = pieces.closed() => return,
            read = read.read_buf(&mut piece) => read,
        };
        // A channel has no other error than its end.
        if !matches!(read, Ok(1..)) || pieces.send(piece.freeze()).is_err() {
            return;
        }
    }
}

impl AsyncRead for Carried {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<Result<()>> {
        if self.piece.is_empty() {
            match ready!(self.came.poll_recv(cx)) {
                Some(piece) => self.piece = piece,
                None => return Poll::Ready(Ok(())),
            }
        }
        let length = buf.remaining().min(self.piece.len());
        buf.put_slice(&self.piece[..length]);
        self.piece.advance(length);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Carried {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<Result<usize>> {
        Pin::new(&mut self.write).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Result<()>> {
        Pin::new(&mut self.write).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Result<()>> {
        Pin::new(&mut self.write).poll_shutdown(cx)
    }
}
