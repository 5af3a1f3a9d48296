//! Provides the tests with objects as Kubernetes stores them, and with the damage that a disk does.

use fastrand::Rng;
use std::collections::BTreeMap;

pub(crate) const PAGE: usize = 4096;

/// Encodes a field of a protobuf message.
fn field(tag: u32, bytes: &[u8]) -> Vec<u8> {
    let mut encoded = Vec::new();
    prost::encoding::bytes::encode(tag, &bytes.to_vec(), &mut encoded);
    encoded
}

/// Returns a key of one of 400 objects.
pub(crate) fn key(random: &mut Rng) -> String {
    let number = random.usize(..400);
    format!(
        "/registry/{}/space-{}/object-{number}",
        ["pods", "secrets", "example.com/widgets"][number % 3],
        number % 5
    )
}

/// Returns a new value for a key: protobuf, encrypted or JSON. One in fifteen spans several pages.
pub(crate) fn value(key: &str, random: &mut Rng) -> Vec<u8> {
    let bytes =
        if random.u8(..15) == 0 { random.usize(4000..20_000) } else { random.usize(50..1500) };
    let text: String = std::iter::repeat_with(|| random.alphanumeric()).take(bytes).collect();
    if key.contains("/secrets/") {
        return b"k8s:enc:aescbc:v1:key1:"
            .iter()
            .copied()
            .chain(text.bytes().map(|_| random.u8(..)))
            .collect();
    } else if key.contains("/widgets/") {
        return serde_json::json!({"metadata": {"uid": random.u64(..).to_string()}, "spec": text})
            .to_string()
            .into();
    }
    let object =
        [field(1, &field(5, random.u64(..).to_string().as_bytes())), field(2, text.as_bytes())]
            .concat();
    [
        b"k8s\0".to_vec(),
        field(1, &field(2, b"Pod")),
        field(2, &object),
        field(3, b""),
        field(4, b""),
    ]
    .concat()
}

/// Returns the offsets of the units of `size` bytes in which `now` differs from `earlier`.
pub(crate) fn changed(earlier: &[u8], now: &[u8], size: usize) -> Vec<usize> {
    let differs = |at: &usize| {
        earlier.get(*at..at + size).unwrap_or(&[0; PAGE][..size]) != &now[*at..at + size]
    };
    (0..now.len()).step_by(size).filter(differs).collect()
}

/// Loses the writes at one, some or half of these offsets, so that they have the bytes of `earlier`.
pub(crate) fn lose(
    now: &mut [u8],
    earlier: &[u8],
    mut offsets: Vec<usize>,
    size: usize,
    random: &mut Rng,
) {
    random.shuffle(&mut offsets);
    offsets.truncate([1, 3, offsets.len().div_ceil(2)][random.usize(..3)]);
    for at in offsets {
        now[at..at + size]
            .copy_from_slice(earlier.get(at..at + size).unwrap_or(&[0; PAGE][..size]));
    }
}

/// Zeroes one to eight pages among the first `used` bytes.
pub(crate) fn zero_pages(file: &mut [u8], used: usize, random: &mut Rng) {
    for _ in 0..random.usize(1..=8) {
        file[random.usize(..used / PAGE) * PAGE..][..PAGE].fill(0);
    }
}

/// The results for one kind of damage.
#[derive(Default)]
pub(crate) struct Rate {
    pub(crate) seeds: usize,
    pub(crate) exact: usize,
    /// Of the salvages with holes: the objects that existed, those that have their last value, and the certain ones.
    pub(crate) objects: [usize; 3],
}

/// Prints the rows of the manual's table.
#[expect(clippy::print_stdout, reason = "the manual has these figures")]
pub(crate) fn print(rates: &BTreeMap<String, Rate>) {
    for (damage, Rate { seeds, exact, objects: [all, right, certain] }) in rates {
        let share = |part: usize| {
            (100 * part).checked_div(*all).map_or(String::new(), |it| format!("{it} %"))
        };
        println!("| {damage} | {seeds} | {exact} | {} | {} |", share(*right), share(*certain));
    }
}
