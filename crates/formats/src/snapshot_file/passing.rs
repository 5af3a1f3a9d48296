//! Verifies a snapshot's trailing digest while the snapshot is streamed.

use super::DIGEST_BYTES;
use sha2::{Digest as _, Sha256};

/// What has passed, in constant memory.
#[derive(Debug, Clone, Default)]
pub struct PassingDigest {
    hasher: Sha256,
    /// The last bytes so far: they may be the digest.
    tail: Vec<u8>,
}

impl PassingDigest {
    /// Takes the next piece, of any length.
    pub fn add(&mut self, piece: &[u8]) {
        self.tail.extend_from_slice(piece);
        let before = self.tail.len().saturating_sub(usize::try_from(DIGEST_BYTES).unwrap_or(0));
        self.hasher.update(&self.tail[..before]);
        self.tail.drain(..before);
    }

    /// Whether the snapshot was whole, when all of it has passed.
    pub fn holds(self) -> bool {
        self.hasher.finalize()[..] == self.tail[..]
    }

    /// Its digests, when all of it has passed.
    pub fn finish(self) -> Digests {
        Digests {
            computed: hex::encode(self.hasher.clone().finalize()),
            whole: hex::encode(self.hasher.chain_update(&self.tail).finalize()),
            stored: hex::encode(self.tail),
        }
    }
}

/// Hexadecimal SHA-256 digests of a file.
#[derive(Debug)]
pub struct Digests {
    /// Of every byte.
    pub whole: String,
    /// Of every byte but the last 32.
    pub computed: String,
    /// The last 32 bytes themselves.
    pub stored: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holds(snapshot: &[u8], piece: usize) -> bool {
        let mut digest = PassingDigest::default();
        snapshot.chunks(piece).for_each(|piece| digest.add(piece));
        digest.holds()
    }

    #[test]
    fn every_byte_counts_however_it_is_cut() {
        let mut snapshot: Vec<u8> = (0..=255).cycle().take(5000).collect();
        let digest = Sha256::digest(&snapshot);
        snapshot.extend_from_slice(&digest);
        for piece in [1, 31, 32, 33, 4096, 10_000] {
            assert!(holds(&snapshot, piece), "in pieces of {piece}");
        }
        for at in [0, 4999, 5000, 5031] {
            let mut flipped = snapshot.clone();
            flipped[at] ^= 1;
            assert!(!holds(&flipped, 100), "byte {at}");
        }
        assert!(!holds(&snapshot[..snapshot.len() - 1], 100));
        assert!(!holds(&[], 100));
    }
}
