//! The records of MirrorMaker 2's own topics, byte for byte, and those that the mirror adds to the position topic.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::time::Duration;

use bytes::{Buf as _, BufMut as _, Bytes};
use client::metadata::Cluster;
use protocol::records::RecordHeader;
use security::acl::Acl;
use serde::{Deserialize, Serialize};
use types::{Offset, TimestampMs, TopicPartition};

use crate::anchors::OffsetAnchor;
use crate::pair::is_same_topic;

/// The connector under whose name Kafka Connect stores MirrorMaker's positions.
const CONNECTOR: &str = "MirrorSourceConnector";
/// The connector name in the key of the status record. MirrorMaker 2 and older mirrors skip records of other connectors.
const STATUS_CONNECTOR: &str = "RaudalMirror";
/// The connector name of share groups' checkpoints. In the checkpoint topic, MirrorMaker 2 and older mirrors would commit
/// them as a consumer group's offsets, and that group would take the share group's ID.
const SHARE_CONNECTOR: &str = "RaudalShareCheckpoint";
/// The connector name of the records with a group's configs.
const GROUP_CONFIGS_CONNECTOR: &str = "RaudalGroupConfigs";
/// The connector name of the record that keeps a flow stopped after a failover.
const FAILOVER_CONNECTOR: &str = "RaudalFailover";
/// The connector name of the records that list the ACLs which a flow has copied.
const ACL_CONNECTOR: &str = "RaudalAcl";
/// The header of a checkpoint with the topic ID of its copy. MirrorMaker 2 ignores headers.
const TARGET_ID_HEADER: &str = "raudal.target.topic.id";
/// The header of the status record with the flow's `group.id`. Older mirrors write none, and older readers ignore it.
const GROUP_HEADER: &str = "raudal.group.id";
/// Keeps the status record small when thousands of topics have a problem.
pub(crate) const STATUS_PROBLEMS_MAX: usize = 100;
/// For this long, an event that cannot be undone counts as a problem.
pub(crate) const INCIDENT_DURATION: Duration = Duration::from_hours(1);
/// The version of heartbeats and checkpoints.
const VERSION: i16 = 0;

/// No log gets this far, and sums of smaller offsets do not overflow.
const OFFSET_MAX: Offset = 1 << 62;

/// The key and value of a record in one of MirrorMaker 2's internal topics.
pub(crate) type MirrorStateRecord = (Bytes, Bytes);

/// Says that a mirror from `source` to `target` runs.
pub(crate) fn heartbeat(source: &str, target: &str, now_ms: TimestampMs) -> MirrorStateRecord {
    let (mut key, mut value) = (Vec::new(), Vec::new());
    put_text(&mut key, source);
    put_text(&mut key, target);
    value.put_i16(VERSION);
    value.put_i64(now_ms);
    (key.into(), value.into())
}

/// A record of the source, and the offset of its copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OffsetSync {
    /// The partition of the source.
    pub(crate) partition: TopicPartition,
    pub(crate) record: OffsetAnchor,
}

impl OffsetSync {
    pub(crate) fn encode(&self) -> MirrorStateRecord {
        let (mut key, mut value) = (Vec::new(), Vec::new());
        put_partition(&mut key, &self.partition);
        put_anchor(&mut value, self.record);
        (key.into(), value.into())
    }

    pub(crate) fn decode(mut key: &[u8], mut value: &[u8]) -> Option<Self> {
        Some(Self {
            partition: partition(&mut key)?,
            record: anchor(&mut value)?,
        })
    }
}

/// A group's offset in the source and its translation for the target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct GroupCheckpoint {
    pub(crate) group: String,
    /// The partition of the target.
    pub(crate) partition: TopicPartition,
    pub(crate) offsets: OffsetAnchor,
    /// The metadata that the group committed with its offset.
    pub(crate) metadata: String,
    /// Whether the offsets are a share group's start offsets. Both are -1 if it has not fetched from the partition yet.
    pub(crate) is_share: bool,
    /// The ID of the target's topic, if it is known.
    pub(crate) target_id: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct ShareCheckpointKey {
    cluster: String,
    group: String,
    partition: i32,
    topic: String,
}

impl GroupCheckpoint {
    /// Whether the target's topic was recreated after the offset was translated.
    pub(crate) fn is_outdated(&self, target: &Cluster) -> bool {
        let topic = target.topics.get(&self.partition.topic);
        topic.and_then(|topic| is_same_topic(topic, self.target_id.as_ref())) == Some(false)
    }

    pub(crate) fn headers(&self) -> Vec<RecordHeader> {
        let id = self.target_id.clone();
        Vec::from_iter(id.map(|id| RecordHeader::new(TARGET_ID_HEADER, Some(id.into()))))
    }

    pub(crate) fn with_headers(self, headers: &[RecordHeader]) -> Self {
        let header = headers
            .iter()
            .find(|header| &*header.key == TARGET_ID_HEADER);
        let id = header.and_then(|header| header.value.as_deref());
        Self {
            target_id: id.map(|id| String::from_utf8_lossy(id).into_owned()),
            ..self
        }
    }

    pub(crate) fn encode(&self) -> MirrorStateRecord {
        let (mut key, mut value) = (Vec::new(), Vec::new());
        put_text(&mut key, &self.group);
        put_partition(&mut key, &self.partition);
        value.put_i16(VERSION);
        put_anchor(&mut value, self.offsets);
        put_text(&mut value, &self.metadata);
        (key.into(), value.into())
    }

    pub(crate) fn decode(mut key: &[u8], mut value: &[u8]) -> Option<Self> {
        value.try_get_i16().ok().filter(|it| *it == VERSION)?;
        Some(Self {
            group: text(&mut key)?,
            partition: partition(&mut key)?,
            offsets: anchor(&mut value)?,
            metadata: text(&mut value)?,
            is_share: false,
            target_id: None,
        })
    }

    /// The record of a share group's checkpoint, for the position topic.
    pub(crate) fn encode_share(&self, source_alias: &str) -> MirrorStateRecord {
        let key = ShareCheckpointKey {
            cluster: source_alias.to_owned(),
            group: self.group.clone(),
            partition: self.partition.partition,
            topic: self.partition.topic.to_string(),
        };
        let value = BTreeMap::from([
            ("upstream", self.offsets.upstream),
            ("downstream", self.offsets.downstream),
        ]);
        (json(&(SHARE_CONNECTOR, key)), json(&value))
    }

    pub(crate) fn decode_share(key: &[u8], value: &[u8], source_alias: &str) -> Option<Self> {
        let (connector, key): (String, ShareCheckpointKey) = serde_json::from_slice(key).ok()?;
        if connector != SHARE_CONNECTOR || key.cluster != source_alias {
            return None;
        }
        let value: serde_json::Value = serde_json::from_slice(value).ok()?;
        let offset = |name: &str| {
            value[name]
                .as_i64()
                .filter(|offset| (-1..OFFSET_MAX).contains(offset))
        };
        Some(Self {
            group: key.group,
            partition: TopicPartition::new(key.topic, key.partition),
            offsets: OffsetAnchor::new(offset("upstream")?, offset("downstream")?),
            metadata: String::new(),
            is_share: true,
            target_id: None,
        })
    }
}

/// The configs that are set on a group.
pub(crate) type GroupConfigValues = BTreeMap<String, String>;

/// The record of a group's configs, for the position topic.
pub(crate) fn group_configs_record(
    source_alias: &str,
    group: &str,
    configs: &GroupConfigValues,
) -> MirrorStateRecord {
    let key = BTreeMap::from([("cluster", source_alias), ("group", group)]);
    (json(&(GROUP_CONFIGS_CONNECTOR, key)), json(configs))
}

/// The group and its configs, unless the record is of another kind or source.
pub(crate) fn decode_group_configs(
    (key, value): (&[u8], &[u8]),
    source_alias: &str,
) -> Option<(String, GroupConfigValues)> {
    let (connector, mut fields): (String, BTreeMap<String, String>) =
        serde_json::from_slice(key).ok()?;
    if connector != GROUP_CONFIGS_CONNECTOR || fields.get("cluster")? != source_alias {
        return None;
    }
    Some((
        fields.remove("group")?,
        serde_json::from_slice(value).unwrap_or_default(),
    ))
}

/// How far a partition is copied. MirrorMaker 2 reads and writes only `offset`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct CopyPosition {
    /// The last offset of the source that is copied. Inclusive.
    pub(crate) offset: Offset,
    /// The offset after its copy. Exclusive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) target_end: Option<Offset>,
    /// The source's leader epoch there.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) leader_epoch: Option<i32>,
    /// The topic ids of source and target, which reveal a recreated topic.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) source_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) target_id: Option<String>,
    /// The source's log start offset, as last seen.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) source_start: Option<Offset>,
    /// Where the copy ended when the mirror took it over from MirrorMaker 2.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) takeover_end: Option<Offset>,
    /// The first offset of the copy since then that another producer may have written.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) first_foreign: Option<Offset>,
    /// While a compacted partition is copied again, the source's offset up to which it was copied before. Exclusive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) recopy_end: Option<Offset>,
    /// The producer epoch that fences the batches which were in flight when the source deleted their records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) fence_epoch: Option<i16>,
    /// Whether either topic was compacted. The copy's config does not tell, because the sync replaces it before a start.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_compacted: bool,
    /// The keys of a compacted copy have to be compared with those of the source once it has reached this offset.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) compare_keys_at: Option<Offset>,
    /// The number of keys in which the last comparison has found the copy wrong, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) wrong_key_count: Option<u64>,
    /// The last offsets that the source has deleted before they were copied.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) loss: Option<UncopiedOffsets>,
    /// The source's high watermark, as last seen.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) source_end: Option<Offset>,
    /// Whether the copy has the offsets of the source.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) preserves_offsets: bool,
    /// Whether the flow no longer copies the topic, because it was promoted, deleted or excluded.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_dropped: bool,
    /// Why the partition is not copied now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) trouble: Option<String>,
}

/// Offsets that the source has deleted before they were copied, and when the mirror noticed that.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct UncopiedOffsets {
    pub(crate) first: Offset,
    pub(crate) last: Offset,
    pub(crate) at_ms: TimestampMs,
}

impl fmt::Display for UncopiedOffsets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { first, last, .. } = self;
        write!(
            f,
            "the source has deleted offsets {first} to {last} before they were copied"
        )
    }
}

/// The sentence with which all commands report a compacted copy with wrong keys.
pub(crate) fn describe_wrong_keys(count: u64, preserves_offsets: bool) -> String {
    let noun = if count == 1 { "key" } else { "keys" };
    let remedy = if preserves_offsets {
        "replace it with `kcli mirror resync`"
    } else {
        "delete the remote topic to copy it again"
    };
    format!("the copy differs from its source in {count} {noun}; {remedy}")
}

/// Connect finds a position by the bytes of its key, so the fields stand in the order of Java's hash map.
#[derive(Serialize, Deserialize)]
struct PositionKey {
    cluster: String,
    partition: i32,
    topic: String,
}

impl CopyPosition {
    /// Whether the copy may depend on tombstones that it has missed, even if no topic is compacted any more.
    pub(crate) const fn needs_tombstones(&self) -> bool {
        self.is_compacted || self.compare_keys_at.is_some()
    }

    /// The offset of the source from which on nothing is copied.
    pub(crate) fn copied_end(&self) -> Offset {
        self.offset.clamp(-1, OFFSET_MAX) + 1
    }

    /// The place in both logs, unless MirrorMaker 2 wrote the position.
    pub(crate) fn anchor(&self) -> Option<OffsetAnchor> {
        Some(OffsetAnchor::new(
            self.copied_end(),
            self.target_end?.max(0),
        ))
    }

    /// As [`Self::anchor`], with the end of the copy in place of the offset that MirrorMaker 2 does not store.
    pub(crate) fn anchor_or(&self, copy_end: Offset) -> OffsetAnchor {
        OffsetAnchor::new(
            self.copied_end(),
            self.target_end.unwrap_or(copy_end).max(0),
        )
    }

    /// The loss, for [`INCIDENT_DURATION`].
    pub(crate) fn recent_loss(&self, now_ms: TimestampMs) -> Option<UncopiedOffsets> {
        self.loss.filter(|loss| {
            i128::from(now_ms.saturating_sub(loss.at_ms))
                < INCIDENT_DURATION.as_millis().cast_signed()
        })
    }

    /// What is known to be wrong with the records that are copied so far.
    pub(crate) fn damage(&self, now_ms: TimestampMs) -> Option<String> {
        let Some(count) = self.wrong_key_count else {
            return self.recent_loss(now_ms).map(|loss| loss.to_string());
        };
        Some(describe_wrong_keys(count, self.preserves_offsets))
    }

    /// Notes offsets of the copy that the mirror may not have written.
    pub(crate) fn note_foreign(&mut self, offsets: Range<Offset>) {
        let start = offsets.start.max(self.takeover_end.unwrap_or(0));
        if start < offsets.end && !self.preserves_offsets {
            self.first_foreign = Some(self.first_foreign.map_or(start, |first| first.min(start)));
        }
    }

    /// The offset of the copy from which there may be foreign records, unless MirrorMaker 2 wrote the position.
    pub(crate) fn unverified_start(&self) -> Option<Offset> {
        let end = self.target_end?.max(self.takeover_end.unwrap_or(0));
        Some(self.first_foreign.map_or(end, |first| first.min(end)))
    }

    pub(crate) fn move_to(&mut self, anchor: OffsetAnchor, leader_epoch: i32) {
        self.offset = anchor.upstream - 1;
        self.target_end = Some(anchor.downstream);
        self.leader_epoch = Some(leader_epoch);
        self.recopy_end.take_if(|end| *end <= anchor.upstream);
    }

    pub(crate) fn encode(
        &self,
        source_alias: &str,
        partition: &TopicPartition,
    ) -> MirrorStateRecord {
        let key = PositionKey {
            cluster: source_alias.to_owned(),
            partition: partition.partition,
            topic: partition.topic.to_string(),
        };
        (json(&(CONNECTOR, key)), json(self))
    }

    /// The partition that a key names, unless it is of another connector or source.
    pub(crate) fn partition_of(key: &[u8], source_alias: &str) -> Option<TopicPartition> {
        let (alias, partition) = Self::decode_key(key)?;
        (alias == source_alias).then_some(partition)
    }

    /// The source alias and the partition that a key names, unless it is of another connector.
    pub(crate) fn decode_key(key: &[u8]) -> Option<(String, TopicPartition)> {
        let (connector, key): (String, PositionKey) = serde_json::from_slice(key).ok()?;
        let partition = TopicPartition::new(key.topic, key.partition);
        (connector == CONNECTOR).then_some((key.cluster, partition))
    }

    pub(crate) fn decode(value: &[u8]) -> Option<Self> {
        serde_json::from_slice(value).ok()
    }
}

/// The key of a record that each flow has once.
fn flow_key(connector: &str, source_alias: &str) -> Bytes {
    json(&(connector, BTreeMap::from([("cluster", source_alias)])))
}

pub(crate) fn status_key(source_alias: &str) -> Bytes {
    flow_key(STATUS_CONNECTOR, source_alias)
}

/// The source alias in the key of a status record. `None` for any other key.
pub(crate) fn decode_status_key(key: &[u8]) -> Option<String> {
    let (connector, mut fields): (String, BTreeMap<String, String>) =
        serde_json::from_slice(key).ok()?;
    let alias = fields.remove("cluster")?;
    (connector == STATUS_CONNECTOR).then_some(alias)
}

/// The record with the error of each failing task of a flow. `None` says that the mirror has stopped.
pub(crate) fn status_record(
    source_alias: &str,
    problems: Option<&BTreeMap<String, String>>,
) -> MirrorStateRecord {
    let first: Option<BTreeMap<_, _>> =
        problems.map(|all| all.iter().take(STATUS_PROBLEMS_MAX).collect());
    (status_key(source_alias), json(&first))
}

pub(crate) fn status_headers(group: &str) -> Vec<RecordHeader> {
    let group = Bytes::copy_from_slice(group.as_bytes());
    vec![RecordHeader::new(GROUP_HEADER, Some(group))]
}

/// The group that the headers of a status record name.
pub(crate) fn status_group(headers: &[RecordHeader]) -> Option<&str> {
    let header = headers.iter().find(|header| &*header.key == GROUP_HEADER)?;
    str::from_utf8(header.value.as_deref()?).ok()
}

pub(crate) fn decode_status(value: &[u8]) -> Option<BTreeMap<String, String>> {
    serde_json::from_slice(value).ok()
}

pub(crate) fn failover_key(source_alias: &str) -> Bytes {
    flow_key(FAILOVER_CONNECTOR, source_alias)
}

pub(crate) fn copied_acl_key(source_alias: &str, acl: &Acl) -> Bytes {
    let codes = [acl.operation.to_wire(), acl.permission.to_wire()];
    let kinds = [acl.resource.to_wire(), acl.pattern.to_wire()];
    let [operation, permission] = codes.map(|code| code.to_string());
    let [resource, pattern] = kinds.map(|code| code.to_string());
    let fields = BTreeMap::from([
        ("cluster", source_alias),
        ("host", acl.host.as_str()),
        ("name", &acl.name),
        ("operation", &operation),
        ("pattern", &pattern),
        ("permission", &permission),
        ("principal", acl.principal.as_str()),
        ("resource", &resource),
    ]);
    json(&(ACL_CONNECTOR, fields))
}

/// The key that shows the list of copied ACLs to exist, even if it is empty.
pub(crate) fn acl_list_key(source_alias: &str) -> Bytes {
    flow_key(ACL_CONNECTOR, source_alias)
}

pub(crate) fn is_copied_acl_key(key: &[u8], source_alias: &str) -> bool {
    let decoded = serde_json::from_slice::<(String, BTreeMap<String, String>)>(key);
    decoded.is_ok_and(|(connector, fields)| {
        connector == ACL_CONNECTOR
            && fields
                .get("cluster")
                .is_some_and(|alias| alias == source_alias)
    })
}

/// The value of a record that is only present or withdrawn. Kafka Connect expects a map or null.
pub(crate) const fn flag(is_set: bool) -> Bytes {
    Bytes::from_static(if is_set { b"{}" } else { b"null" })
}

pub(crate) fn is_flag_set(value: &[u8]) -> bool {
    value.starts_with(b"{")
}

pub(crate) fn json(value: &impl Serialize) -> Bytes {
    let written = serde_json::to_vec(value);
    written.expect("numbers and texts are valid JSON").into()
}

/// Brokers refuse longer names and metadata than two bytes can count.
fn put_text(out: &mut Vec<u8>, text: &str) {
    let text = &text[..text.floor_char_boundary(i16::MAX.unsigned_abs().into())];
    out.put_i16(i16::try_from(text.len()).unwrap_or(i16::MAX));
    out.put_slice(text.as_bytes());
}

fn text(bytes: &mut &[u8]) -> Option<String> {
    let length = usize::try_from(bytes.try_get_i16().ok()?).ok()?;
    Some(String::from_utf8_lossy(bytes.split_off(..length)?).into_owned())
}

fn put_partition(out: &mut Vec<u8>, partition: &TopicPartition) {
    put_text(out, &partition.topic);
    out.put_i32(partition.partition);
}

fn partition(bytes: &mut &[u8]) -> Option<TopicPartition> {
    Some(TopicPartition::new(text(bytes)?, bytes.try_get_i32().ok()?))
}

fn put_anchor(out: &mut Vec<u8>, anchor: OffsetAnchor) {
    out.put_i64(anchor.upstream);
    out.put_i64(anchor.downstream);
}

fn anchor(bytes: &mut &[u8]) -> Option<OffsetAnchor> {
    let mut offset = || {
        bytes
            .try_get_i64()
            .ok()
            .filter(|it| (0..OFFSET_MAX).contains(it))
    };
    Some(OffsetAnchor::new(offset()?, offset()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_position_has_the_key_that_mirror_maker_writes() {
        let partition = TopicPartition::new("orders", 2);
        let (key, value) = CopyPosition::default().encode("A", &partition);
        let theirs = br#"["MirrorSourceConnector",{"cluster":"A","partition":2,"topic":"orders"}]"#;
        assert_eq!((&*key, &*value), (&theirs[..], &br#"{"offset":0}"#[..]));
        assert_eq!(CopyPosition::partition_of(&key, "A"), Some(partition));
        assert_eq!(CopyPosition::partition_of(&key, "B"), None);
    }

    #[test]
    fn offsets_that_no_log_reaches_cannot_overflow() {
        let position = CopyPosition::decode(br#"{"offset":9223372036854775807}"#).unwrap();
        assert_eq!(position.copied_end(), OFFSET_MAX + 1);
        let mut stored = Vec::new();
        put_anchor(&mut stored, OffsetAnchor::new(1, Offset::MAX));
        assert_eq!(anchor(&mut &stored[..]), None);
    }

    #[test]
    fn the_records_of_share_groups_are_neither_positions_nor_status_records() {
        let checkpoint = GroupCheckpoint {
            group: "g".to_owned(),
            partition: TopicPartition::new("A.t", 1),
            offsets: OffsetAnchor::new(-1, -1),
            metadata: String::new(),
            is_share: true,
            target_id: None,
        };
        let (key, value) = checkpoint.encode_share("A");
        assert_eq!(
            GroupCheckpoint::decode_share(&key, &value, "A"),
            Some(checkpoint)
        );
        assert_eq!(GroupCheckpoint::decode_share(&key, &value, "B"), None);
        for key in [key, group_configs_record("A", "g", &BTreeMap::new()).0] {
            assert_eq!(
                (CopyPosition::decode_key(&key), decode_status_key(&key)),
                (None, None)
            );
        }
    }

    #[test]
    fn a_checkpoint_is_read_whole_or_not_at_all() {
        let checkpoint = GroupCheckpoint {
            group: "g".to_owned(),
            partition: TopicPartition::new("A.t", 1),
            offsets: OffsetAnchor::new(7, 5),
            metadata: "ñ".to_owned(),
            is_share: false,
            target_id: None,
        };
        let (key, value) = checkpoint.encode();
        assert_eq!(&*key, b"\0\x01g\0\x03A.t\0\0\0\x01");
        assert_eq!(GroupCheckpoint::decode(&key, &value), Some(checkpoint));
        assert!((0..value.len()).all(|cut| GroupCheckpoint::decode(&key, &value[..cut]).is_none()));
    }
}
