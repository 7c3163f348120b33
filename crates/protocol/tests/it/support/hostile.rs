//! Malicious bytes: damaged messages, and wrong lengths and counts.

use super::Random;
use super::values::uvarint;

/// Lengths and counts that are likely to trouble a parser, in both encodings.
const WRONG_LENGTHS: [&[u8]; 12] = [
    &[0x7f, 0xff, 0xff, 0xff],
    &[0x80, 0, 0, 0],
    &[0xff; 4],
    &[0xff, 0xff, 0xff, 0xfe],
    &[0x00, 0x10, 0, 0],
    &[0x00, 0x00, 0x40, 0],
    &[0x7f, 0xff],
    &[0x80, 0x00],
    &[0xff, 0xff, 0xff, 0xff, 0x0f],
    &[0xff, 0xff, 0xff, 0xff, 0xff, 0xff],
    &[0x80, 0x80, 0x80, 0x80, 0x80, 0x80],
    &[0xff, 0xff, 0x7f],
];

/// Damages a message in up to four places.
pub(crate) fn mutate(bytes: &mut Vec<u8>, random: &mut Random) {
    for _ in 0..=random.below(4) {
        let at = random.below(bytes.len() + 1);
        let span = random.below(9).min(bytes.len() - at);
        match random.below(6) {
            0 => bytes.truncate(at),
            1 => drop(bytes.drain(at..at + span)),
            2 => drop(bytes.splice(at..at, vec![random.byte(); span])),
            3 if at < bytes.len() => bytes[at] ^= 1 << random.below(8),
            kind => {
                let length = WRONG_LENGTHS[random.below(WRONG_LENGTHS.len())];
                // Overwrites existing bytes, or inserts new ones.
                let end = if kind == 4 {
                    at
                } else {
                    (at + length.len()).min(bytes.len())
                };
                drop(bytes.splice(at..end, length.iter().copied()));
            }
        }
    }
}

/// Wrong lengths at the start of a message, followed by many equal bytes.
pub(crate) fn from_scratch() -> impl Iterator<Item = Vec<u8>> {
    let fills = [0x00, 0x01, 0x02, 0x7f, 0x80, 0xff];
    WRONG_LENGTHS
        .iter()
        .copied()
        .chain([&[][..]])
        .flat_map(move |length| fills.map(|fill| (length, fill)))
        .flat_map(|(length, fill)| {
            [0, 1, 13, 300].map(|count| [length, vec![fill; count].as_slice()].concat())
        })
}

/// Encodes the number of elements of an array.
pub(crate) fn count(count: usize, is_flexible: bool) -> Vec<u8> {
    let mut bytes = Vec::new();
    if is_flexible {
        uvarint(count + 1, &mut bytes);
    } else {
        bytes.extend(u32::try_from(count).expect("small").to_be_bytes());
    }
    bytes
}
