//! The backup file format: a readable header, and the records that rebuild the metadata.
//!
//! ```text
//! raudal metadata backup 1
//! cluster.id=J7s9e8PPTKOO47PxzI39VA
//! raudal.version=6
//! metadata.offset=4711
//! taken.ms=1800000000000
//! records.bytes=12345
//! crc32c=1a2b3c4d          of the lines before it and of the records
//!
//! one record batch, as in a snapshot
//! ```

use bytes::Bytes;
use prost::Message as _;
use types::TimestampMs;

use crate::feature::{self, RAUDAL_VERSION};
use crate::v1::RecordBatch;
use crate::{
    ChangeKind, MetadataDelta, MetadataImage, MetadataOffset, TopicImage, replay, snapshot_records,
};

const FIRST_WORDS: &str = "raudal metadata backup ";
const VERSION: &str = "1";
/// The head is far shorter.
const HEAD_BYTES_MAX: usize = 4096;
/// As large as a snapshot that nodes take from each other.
pub const BYTES_MAX: u64 = 1 << 30;

/// The metadata of a cluster at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetadataBackup {
    /// The metadata.
    pub image: MetadataImage,
    /// When the metadata were current. With `--from-disk`, the time of the controller's last write.
    pub taken_ms: TimestampMs,
}

/// Why a file is not a usable backup.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BackupFileError {
    /// It does not begin like a backup.
    #[error("it is not a metadata backup; `raudal backup` creates one")]
    Foreign,
    /// Its format has a later version.
    #[error("it was written by a newer version of raudal; install that version here")]
    Newer,
    /// Its records need a later version of this program.
    #[error(
        "it comes from a cluster at version {found} of raudal.version, but this program supports \
         up to {newest}; install the version of raudal that the cluster was running"
    )]
    NewerCluster {
        /// The cluster's level.
        found: i32,
        /// The highest level that this program supports.
        newest: i16,
    },
    /// It ends before its records do.
    #[error("it is truncated: {found} bytes of {expected}")]
    Short {
        /// The bytes after the header.
        found: usize,
        /// The bytes that the header announces.
        expected: usize,
    },
    /// Its header or its checksum is wrong.
    #[error("it is damaged: its checksum is wrong; use another backup")]
    Damaged,
    /// Its records cannot be replayed.
    #[error("its records are inconsistent: {0}")]
    Records(String),
}

/// Whether a backup of `older` lacks something that a restore needs. A restore finds leaders, ISRs and pointers by itself.
#[must_use]
pub fn is_outdated(older: &MetadataImage, newer: &MetadataImage) -> bool {
    let delta = MetadataDelta::between(older, newer);
    let placement = |image: &MetadataImage, id| image.topic_by_id(id).map(TopicImage::placement);
    let restore_count = |image: &MetadataImage, (id, index)| {
        (image.partition(id, index)).map(|partition| partition.restored_ends.len())
    };
    delta.features
        || delta.acls
        || delta.quotas
        || delta.tokens
        || delta.remote
        || !delta.configs.is_empty()
        || !delta.scram_users.is_empty()
        || (delta.brokers.values()).any(|change| *change != ChangeKind::Changed)
        || (delta.topics.keys()).any(|id| placement(older, *id) != placement(newer, *id))
        || (delta.partitions()).any(|key| restore_count(older, key) != restore_count(newer, key))
}

/// The name of a backup in a bucket, below `prefix`. Such names sort by their offsets.
#[must_use]
pub fn object_name(prefix: &str, offset: MetadataOffset) -> String {
    format!("{prefix}{offset:020}.backup")
}

/// Whether [`object_name`] can have returned this name.
#[must_use]
pub fn is_object_name(prefix: &str, name: &str) -> bool {
    let offset = || name.strip_prefix(prefix)?.split_once('.')?.0.parse().ok();
    offset().is_some_and(|offset| object_name(prefix, offset) == name)
}

/// The file's bytes.
#[must_use]
pub fn encode(contents: &MetadataBackup) -> Vec<u8> {
    let MetadataBackup { image, taken_ms } = contents;
    // Consecutive batches decode as one, so the records need not all be in memory.
    let mut records = Vec::new();
    for record in snapshot_records(image) {
        records.extend(
            RecordBatch {
                records: vec![record],
            }
            .encode_to_vec(),
        );
    }
    let head = format!(
        "{FIRST_WORDS}{VERSION}\ncluster.id={}\nraudal.version={}\nmetadata.offset={}\ntaken.ms={taken_ms}\nrecords.bytes={}\n",
        image.cluster_id().unwrap_or_default(),
        image.feature_level(RAUDAL_VERSION),
        image.offset(),
        records.len(),
    );
    let checksum = checksum(&head, &records);
    let mut bytes = format!("{head}crc32c={checksum:08x}\n\n").into_bytes();
    bytes.extend_from_slice(&records);
    bytes
}

/// What [`encode`] has written.
///
/// # Errors
/// See [`BackupFileError`].
pub fn decode(bytes: &Bytes) -> Result<MetadataBackup, BackupFileError> {
    if !bytes.starts_with(FIRST_WORDS.as_bytes()) {
        return Err(BackupFileError::Foreign);
    }
    let begin = &bytes[..bytes.len().min(HEAD_BYTES_MAX)];
    let end = begin.windows(2).position(|two| two == b"\n\n");
    let end = end.ok_or(BackupFileError::Damaged)?;
    let text = std::str::from_utf8(&begin[..=end]).map_err(|_binary| BackupFileError::Damaged)?;
    let version = text
        .lines()
        .next()
        .and_then(|line| line.strip_prefix(FIRST_WORDS));
    if version != Some(VERSION) {
        return Err(BackupFileError::Newer);
    }
    let value = |key: &str| {
        let mut lines = text.lines().filter_map(|line| line.split_once('='));
        lines.find(|(name, _)| *name == key).map(|(_, value)| value)
    };
    let number = |key| {
        value(key)
            .and_then(|text| text.parse::<i64>().ok())
            .ok_or(BackupFileError::Damaged)
    };
    let expected =
        usize::try_from(number("records.bytes")?).map_err(|_negative| BackupFileError::Damaged)?;
    let records = bytes.slice(end + 2..);
    if records.len() < expected {
        let found = records.len();
        return Err(BackupFileError::Short { found, expected });
    }
    let sum = value("crc32c").and_then(|hex| u32::from_str_radix(hex, 16).ok());
    let head = text
        .split_inclusive('\n')
        .take_while(|line| !line.starts_with("crc32c="));
    let head: String = head.collect();
    if records.len() > expected || sum != Some(checksum(&head, &records)) {
        return Err(BackupFileError::Damaged);
    }
    check_level(number("raudal.version")?)?;
    Ok(MetadataBackup {
        image: rebuild(records, number("metadata.offset")?)?,
        taken_ms: number("taken.ms")?,
    })
}

/// Records of a higher level would be misread, or refused without telling why.
fn check_level(found: i64) -> Result<(), BackupFileError> {
    let newest = feature::feature(RAUDAL_VERSION).map_or(0, |known| known.max_level);
    let found = i32::try_from(found).unwrap_or(i32::MAX);
    if found > i32::from(newest) {
        return Err(BackupFileError::NewerCluster { found, newest });
    }
    Ok(())
}

fn rebuild(records: Bytes, offset: MetadataOffset) -> Result<MetadataImage, BackupFileError> {
    let RecordBatch { records } = RecordBatch::decode(records)
        .map_err(|error| BackupFileError::Records(error.to_string()))?;
    let replayed = replay(&MetadataImage::empty(), offset, &records);
    let (image, _) = replayed.map_err(|error| BackupFileError::Records(error.to_string()))?;
    match image.cluster_id() {
        Some(_) => Ok(image),
        None => Err(BackupFileError::Records(
            "there is no cluster id".to_owned(),
        )),
    }
}

fn checksum(head: &str, records: &[u8]) -> u32 {
    types::crc32c_append(types::crc32c(head.as_bytes()), records)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{acl, cluster, config, partition, password_of, then, token, topic};
    use crate::{TieredState, TieringMode, v1};

    fn contents(level: i32) -> MetadataBackup {
        let records = [
            v1::ClusterId {
                id: "J7s9e8PPTKOO47PxzI39VA".to_owned(),
            }
            .into(),
            v1::FeatureLevel {
                name: RAUDAL_VERSION.to_owned(),
                level,
            }
            .into(),
            v1::Topic {
                name: "añejo".to_owned(),
                topic_id: vec![7; 16].into(),
                created_at_level: 0,
            }
            .into(),
        ];
        let (image, _) = replay(&MetadataImage::empty(), 4711, &records).expect("they fit");
        MetadataBackup {
            image,
            taken_ms: 1_800_000_000_000,
        }
    }

    #[test]
    fn a_backup_is_read_as_it_was_written_and_its_head_is_for_people() {
        let written = encode(&contents(5));
        assert!(
            written.starts_with(b"raudal metadata backup 1\ncluster.id=J7s9e8PPTKOO47PxzI39VA\n")
        );
        assert_eq!(decode(&written.into()), Ok(contents(5)));
    }

    #[test]
    fn a_backup_cut_or_flipped_at_any_byte_is_refused() {
        let whole = encode(&contents(5));
        for at in 0..whole.len() {
            assert!(decode(&whole[..at].to_vec().into()).is_err(), "cut at {at}");
            let mut flipped = whole.clone();
            flipped[at] ^= 0x10;
            assert!(decode(&flipped.into()).is_err(), "flipped at {at}");
        }
        let mut longer = whole;
        longer.push(0);
        assert_eq!(decode(&longer.into()), Err(BackupFileError::Damaged));
    }

    #[test]
    fn files_of_others_and_of_later_versions_are_told_apart() {
        let foreign = decode(&Bytes::from_static(b"version=1\nnode.id=3\n"));
        assert_eq!(foreign, Err(BackupFileError::Foreign));
        let newer = decode(&Bytes::from_static(b"raudal metadata backup 2\nx=1\n\n"));
        assert_eq!(newer, Err(BackupFileError::Newer));
        assert!(matches!(
            check_level(1000),
            Err(BackupFileError::NewerCluster { found: 1000, .. })
        ));
    }

    #[test]
    fn a_backup_is_outdated_by_administration_but_not_by_isrs_or_pointers() {
        let image = then(
            &cluster(2),
            &[topic(1, "t"), partition(1, 0, &[1, 2]).into()],
        );
        for record in [
            topic(2, "u"),
            partition(1, 1, &[1]).into(),
            config("t", "retention.ms", Some("5")),
            acl("alice", "t").into(),
            password_of("alice", 1, 7).into(),
            token("a", 9).into(),
        ] {
            assert!(is_outdated(&image, &then(&image, &[record])));
        }
        assert!(is_outdated(&cluster(2), &cluster(3)));
        let id = image.topic("t").expect("it exists").id();
        let state = TieredState::empty_after(None, id, TieringMode::Tiered, 0);
        let shrunk = v1::PartitionChange {
            topic_id: crate::snapshot::id_bytes(id.0),
            partition_epoch: 1,
            isr: Some(v1::NodeList { nodes: vec![1] }),
            ..v1::PartitionChange::default()
        };
        let records = [
            shrunk.into(),
            v1::TieredPartition::new(id, 0, &state).into(),
        ];
        assert!(!is_outdated(&image, &then(&image, &records)));
    }
}
