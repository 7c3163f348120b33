//! Finds the first batch that differs between replicas, which of its fields differ, and on which brokers. Pure.

use rpc::audit::BatchSummary;
use types::Offset;

/// Reads one header field of a batch.
type Field = fn(&BatchSummary) -> i64;

/// A batch that some replicas have at the first difference.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BatchVariant {
    /// The brokers with this version.
    pub brokers: Vec<i32>,
    /// The batch; `None` if these replicas have none at this position.
    pub batch: Option<BatchSummary>,
}

/// The first position at which replicas differ.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaDifference {
    /// The smallest base offset among the versions, or in a compacted topic the offset of the record.
    pub offset: Offset,
    /// In a compacted topic, what is wrong with the record.
    pub record_fault: Option<&'static str>,
    /// The different versions of the batch, the one on most brokers first.
    pub versions: Vec<BatchVariant>,
}

/// Compares the batches of replicas, position by position. A batch with a wrong checksum is a difference even if all
/// replicas have the same one.
#[must_use]
pub fn first(replicas: &[(i32, Vec<BatchSummary>)]) -> Option<ReplicaDifference> {
    let length = replicas.iter().map(|(_, batches)| batches.len()).max()?;
    (0..length).find_map(|index| {
        let mut versions: Vec<BatchVariant> = Vec::new();
        for (broker, batches) in replicas {
            let batch = batches.get(index).copied();
            match versions.iter_mut().find(|version| version.batch == batch) {
                Some(version) => version.brokers.push(*broker),
                None => versions.push(BatchVariant {
                    brokers: vec![*broker],
                    batch,
                }),
            }
        }
        let is_damaged = versions
            .iter()
            .any(|it| it.batch.is_some_and(|b| b.is_damaged));
        if versions.len() == 1 && !is_damaged {
            return None;
        }
        versions.sort_by_key(|version| std::cmp::Reverse(version.brokers.len()));
        let batches = versions.iter().filter_map(|version| version.batch);
        let offset = batches.map(|batch| batch.base_offset).min()?;
        Some(ReplicaDifference {
            offset,
            record_fault: None,
            versions,
        })
    })
}

impl ReplicaDifference {
    /// The names of the fields that differ.
    #[must_use]
    pub fn fields(&self) -> Vec<&'static str> {
        let batches = || self.versions.iter().map(|version| version.batch);
        let differs = |of: Field| {
            let mut values = batches().flatten().map(|batch| of(&batch));
            let first = values.next();
            values.any(|value| Some(value) != first)
        };
        let mut fields = Vec::from_iter(self.record_fault);
        if batches().any(|batch| batch.is_none()) {
            fields.push("missing");
        }
        let all: [(Field, &'static str); 5] = [
            (|b| b.base_offset, "base offset"),
            (|b| b.last_offset, "last offset"),
            (|b| i64::from(b.leader_epoch.0), "leader epoch"),
            (|b| i64::from(b.size_bytes), "size"),
            (|b| i64::from(b.crc), "checksum"),
        ];
        fields.extend(
            all.iter()
                .filter(|(of, _)| differs(*of))
                .map(|(_, name)| *name),
        );
        if batches().flatten().any(|batch| batch.is_damaged) {
            fields.push("content does not match its checksum");
        }
        fields
    }

    /// One line for each version, for people.
    #[must_use]
    pub fn lines(&self) -> Vec<String> {
        let line = |version: &BatchVariant| {
            let brokers: Vec<_> = version.brokers.iter().map(ToString::to_string).collect();
            let what = match &version.batch {
                None => "no batch here".to_owned(),
                Some(batch) => {
                    let damage = if batch.is_damaged { ", damaged" } else { "" };
                    format!(
                        "offsets {}..{}, epoch {}, {} bytes, checksum {:08x}{damage}",
                        batch.base_offset,
                        batch.last_offset,
                        batch.leader_epoch.0,
                        batch.size_bytes,
                        batch.crc
                    )
                }
            };
            format!("broker {}: {what}", brokers.join(","))
        };
        self.versions.iter().map(line).collect()
    }
}

#[cfg(test)]
mod tests {
    use types::LeaderEpoch;

    use super::*;

    fn batch(base_offset: Offset, crc: u32) -> BatchSummary {
        BatchSummary {
            base_offset,
            last_offset: base_offset + 9,
            leader_epoch: LeaderEpoch(3),
            crc,
            size_bytes: 200,
            is_damaged: false,
        }
    }

    #[test]
    fn replicas_that_are_alike_do_not_differ() {
        let same = vec![batch(0, 1), batch(10, 2)];
        assert_eq!(first(&[(1, same.clone()), (2, same)]), None);
        assert_eq!(first(&[]), None);
    }

    #[test]
    fn the_first_other_checksum_is_named_with_its_replica() {
        let right = vec![batch(0, 1), batch(10, 2), batch(20, 3)];
        let wrong = vec![batch(0, 1), batch(10, 9), batch(20, 9)];
        let found = first(&[(1, wrong), (2, right.clone()), (3, right)]).expect("differs");
        assert_eq!(found.offset, 10);
        assert_eq!(found.versions[0].brokers, [2, 3]);
        assert_eq!(found.versions[1].brokers, [1]);
        assert_eq!(found.fields(), ["checksum"]);
        assert!(
            found.lines()[1].contains("broker 1: offsets 10..19"),
            "{found:?}"
        );
    }

    #[test]
    fn a_batch_that_is_missing_is_a_difference() {
        let right = vec![batch(0, 1), batch(10, 2)];
        let found = first(&[(1, right.clone()), (2, right[..1].to_vec())]).expect("differs");
        assert_eq!((found.offset, found.fields()), (10, vec!["missing"]));
        let shifted = first(&[(1, right.clone()), (2, right[1..].to_vec())]).expect("differs");
        assert_eq!(shifted.offset, 0);
        assert_eq!(shifted.fields()[0], "base offset");
    }

    #[test]
    fn damage_is_a_difference_even_if_all_have_it() {
        let damaged = BatchSummary {
            is_damaged: true,
            ..batch(0, 1)
        };
        let found = first(&[(1, vec![damaged]), (2, vec![damaged])]).expect("damaged");
        assert_eq!(found.fields(), ["content does not match its checksum"]);
    }
}
