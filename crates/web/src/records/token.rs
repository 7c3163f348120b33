//! Encodes the start of a page of records as a token for URLs.
//!
//! Parts with dots between them: `f` or `b` for the direction, four bytes of the topic's id, and for each partition
//! how its position differs from the one before, in hexadecimal. `7_` before that names the partition if it is not the
//! next one. Partitions are about equally long as a rule, so 10,000 of them fit in the head of a request.

use std::collections::BTreeMap;
use std::fmt;

use inspect::numbers::natural;
use types::{Offset, PartitionIndex, Uuid};

use super::partition_cursor::SearchDirection;

/// The positions of a search between two pages. It grants nothing: each page is read with the rights of its reader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PageToken {
    pub(super) direction: SearchDirection,
    topic: u32,
    pub(super) positions: BTreeMap<PartitionIndex, Offset>,
}

impl PageToken {
    pub(super) fn new(
        direction: SearchDirection,
        topic_id: Uuid,
        positions: BTreeMap<PartitionIndex, Offset>,
    ) -> Self {
        Self {
            direction,
            topic: short(topic_id),
            positions,
        }
    }

    /// Offsets mean nothing in another topic, or in one that was deleted and created again.
    pub(super) fn is_for(&self, topic_id: Uuid) -> bool {
        self.topic == short(topic_id)
    }

    /// `None` if the text is no token.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split('.');
        let direction = match parts.next()? {
            "f" => SearchDirection::Forward,
            "b" => SearchDirection::Backward,
            _ => return None,
        };
        let topic = u32::from_str_radix(parts.next()?, 16).ok()?;
        let (mut positions, mut partition, mut position) = (BTreeMap::new(), -1_i32, 0_i64);
        for part in parts {
            let (named, step) = part
                .split_once('_')
                .map_or((None, part), |(a, b)| (Some(a), b));
            partition = match named {
                Some(index) => natural(index)?,
                None => partition.checked_add(1)?,
            };
            position = position.checked_add(i64::from_str_radix(step, 16).ok()?)?;
            positions.insert(partition, position);
        }
        Some(Self {
            direction,
            topic,
            positions,
        })
    }
}

impl fmt::Display for PageToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let direction = match self.direction {
            SearchDirection::Forward => 'f',
            SearchDirection::Backward => 'b',
        };
        write!(f, "{direction}.{:x}", self.topic)?;
        let mut last = (-1, 0);
        for (&partition, &position) in &self.positions {
            f.write_str(".")?;
            if partition - 1 != last.0 {
                write!(f, "{partition}_")?;
            }
            let sign = if position < last.1 { "-" } else { "" };
            write!(f, "{sign}{:x}", position.abs_diff(last.1))?;
            last = (partition, position);
        }
        Ok(())
    }
}

fn short(topic_id: Uuid) -> u32 {
    let [a, b, c, d, ..] = *topic_id.as_bytes();
    u32::from_be_bytes([a, b, c, d])
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: Uuid = Uuid::from_bytes([7; 16]);

    #[test]
    fn a_token_comes_back_and_knows_its_topic() {
        let positions = BTreeMap::from([(0, 5), (3, i64::MAX), (9999, 0)]);
        for direction in [SearchDirection::Forward, SearchDirection::Backward] {
            let token = PageToken::new(direction, ID, positions.clone());
            assert_eq!(PageToken::parse(&token.to_string()).as_ref(), Some(&token));
            assert!(token.is_for(ID) && !token.is_for(Uuid::ZERO));
        }
        for text in [
            "",
            "f",
            "x.7",
            "f.!",
            "f.7.",
            "f.7.-1_0",
            "b.7.7fffffffffffffff.1",
        ] {
            assert_eq!(PageToken::parse(text), None, "{text}");
        }
    }

    #[test]
    fn ten_thousand_partitions_fit_in_an_address() {
        let positions = (0..10_000).map(|it| (it, 1_000_000_000 + i64::from(it % 7) * 1000));
        let token = PageToken::new(SearchDirection::Backward, ID, positions.collect());
        assert!(token.to_string().len() < 50_000);
    }
}
