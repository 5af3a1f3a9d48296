//! Compresses (`zstd`) and encrypts (`age`) a part as a stream, in constant memory, and reverses both.

use super::{BackupError, Identities, Recipients};
use age::stream::StreamWriter;
use age::{DecryptError, Decryptor, Encryptor};
use async_compression::Level;
use async_compression::futures::bufread::ZstdDecoder;
use async_compression::futures::write::ZstdEncoder;
use async_compression::zstd::CParameter;
use bytes::Bytes;
use futures_util::io::{AsyncRead, AsyncWrite, AsyncWriteExt as _, BufReader};
use sha2::{Digest as _, Sha256};
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};

/// How much has passed, and its digest.
#[derive(Debug, Clone, Default)]
pub(super) struct Passed {
    bytes: u64,
    hasher: Sha256,
}

impl Passed {
    pub(super) fn add(&mut self, piece: &[u8]) {
        self.bytes += piece.len() as u64;
        self.hasher.update(piece);
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The size, and SHA-256 in hexadecimal.
    pub(super) fn finish(self) -> (u64, String) {
        (self.bytes, hex::encode(self.hasher.finalize()))
    }
}

/// What was sealed and has not been sent yet.
#[derive(Debug, Clone, Default)]
struct Outbox(Arc<Mutex<Vec<u8>>>);

impl Outbox {
    fn empty(&self) -> Bytes {
        std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner)).into()
    }
}

impl AsyncWrite for Outbox {
    fn poll_write(
        self: Pin<&mut Self>,
        _: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).extend_from_slice(bytes);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_close(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

/// Compresses and encrypts. Who sends what comes out can so give up half-way.
pub(super) struct Seal {
    writer: ZstdEncoder<StreamWriter<Outbox>>,
    outbox: Outbox,
}

impl Seal {
    pub(super) async fn new(recipients: &Recipients) -> io::Result<Self> {
        let outbox = Outbox::default();
        let encryptor = Encryptor::with_recipients(recipients.iter()).map_err(io::Error::other)?;
        let encrypted = encryptor.wrap_async_output(outbox.clone()).await?;
        // It takes more time than all the rest: at its fastest, and on a thread of its own.
        let beside = [CParameter::nb_workers(1)];
        let writer = ZstdEncoder::with_quality_and_params(encrypted, Level::Fastest, &beside);
        Ok(Self { writer, outbox })
    }

    /// Takes a piece and gives what is ready to be sent.
    pub(super) async fn add(&mut self, piece: &[u8]) -> io::Result<Bytes> {
        self.writer.write_all(piece).await?;
        Ok(self.outbox.empty())
    }

    /// Gives the rest.
    pub(super) async fn finish(mut self) -> io::Result<Bytes> {
        self.writer.close().await?;
        Ok(self.outbox.empty())
    }
}

/// Decrypts and decompresses what `sealed` gives.
pub(super) async fn open<R: AsyncRead + Unpin>(
    name: &str,
    sealed: R,
    identities: &Identities,
) -> Result<impl AsyncRead + Unpin + use<R>, BackupError> {
    let refused = |error: DecryptError| match error {
        DecryptError::NoMatchingKeys | DecryptError::DecryptionFailed => {
            BackupError::WrongKey { name: name.to_owned() }
        }
        error => BackupError::Part {
            name: name.to_owned(),
            reason: format!("cannot be decrypted: {error}"),
        },
    };
    let decryptor = Decryptor::new_async(sealed).await.map_err(refused)?;
    let open = decryptor.decrypt_async(identities.iter()).map_err(refused)?;
    Ok(ZstdDecoder::new(BufReader::new(open)))
}
