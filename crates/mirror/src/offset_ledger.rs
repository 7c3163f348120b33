//! Tells the offsets that a mirror has committed in the target from those of consumers, which it never replaces.
//!
//! Each commit is recorded in the position topic before it is sent.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use bytes::Bytes;
use client::admin::CommittedOffset;
use serde::{Deserialize, Serialize};
use serde_json::json;
use types::{Offset, TopicPartition};

use crate::formats::{self, GroupCheckpoint, MirrorStateRecord};
use crate::groups::{self, GroupOffsets, NOT_STARTED, PlannedCommit};
use crate::journal::{self, StateTopicWriter};
use crate::settings::{FlowPolicy, FlowPurpose};
use crate::state_topic::StateTopicCursor;
use crate::{AliasedCluster, Error, Result, mirror_topic};

const CONNECTOR: &str = "RaudalMigrationOffset";
/// The connector name of the record which says that the ledger has all offsets of the mirror.
const COMPLETE: &str = "RaudalOffsetLedger";
/// Below this level of `raudal.version`, a node may run a mirror that records nothing.
const COMPLETE_LEVEL: i16 = 15;

#[derive(Serialize, Deserialize, PartialEq, Eq, Hash)]
struct LedgerKey {
    group: String,
    partition: i32,
    topic: String,
}

impl LedgerKey {
    fn new(group: &str, partition: &TopicPartition) -> Self {
        Self {
            group: group.to_owned(),
            partition: partition.partition,
            topic: partition.topic.to_string(),
        }
    }
}

/// After a kill, the group may have either offset. A claim has only `previous`.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct LedgerValue {
    offset: Option<Offset>,
    previous: Option<Offset>,
    previous_epoch: Option<i32>,
}

/// How an offset has become the mirror's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OffsetOrigin {
    Committed,
    /// A consumer may have committed it before its topic became a copy.
    Claimed,
}

/// The last record of each group and partition. A consumer may well commit an offset that the mirror has committed earlier.
#[derive(Default)]
struct RecordedOffsets(HashMap<LedgerKey, LedgerValue>);

impl RecordedOffsets {
    /// Returns `None` for a record of another kind.
    fn replay(&mut self, (key, value): (&[u8], &[u8])) -> Option<()> {
        let key: (&str, LedgerKey) = serde_json::from_slice(key).ok()?;
        let (_connector, key) = Some(key).filter(|(connector, _)| *connector == CONNECTOR)?;
        self.0.insert(key, serde_json::from_slice(value).ok()?);
        Some(())
    }

    fn origin(&self, key: &LedgerKey, had: &CommittedOffset) -> Option<OffsetOrigin> {
        let (value, found) = (
            self.0.get(key)?,
            Some((had.offset, had.leader_epoch.max(-1))),
        );
        // The mirror commits no leader epoch.
        let is_recorded = found == value.offset.zip(Some(-1))
            || found == value.previous.zip(value.previous_epoch.or(Some(-1)));
        is_recorded
            .then(|| (value.offset).map_or(OffsetOrigin::Claimed, |_| OffsetOrigin::Committed))
    }
}

/// The offsets of one flow or migration in its target.
pub(crate) struct OffsetLedger {
    pub(crate) target: AliasedCluster,
    pub(crate) rules: Arc<FlowPolicy>,
    writer: StateTopicWriter,
    cursor: StateTopicCursor,
    recorded: RecordedOffsets,
    complete_key: Bytes,
    is_complete: bool,
    /// Until the ledger is complete: the checkpoints of a mirror that may have synced offsets without recording them.
    unrecorded: HashMap<LedgerKey, GroupCheckpoint>,
}

impl OffsetLedger {
    pub(crate) async fn read(
        target: &AliasedCluster,
        source_alias: &str,
        rules: &Arc<FlowPolicy>,
    ) -> Result<Self> {
        let mut ledger = Self {
            target: target.clone(),
            rules: Arc::clone(rules),
            writer: StateTopicWriter::new(target, &rules.own_topics.positions)?,
            cursor: StateTopicCursor::default(),
            recorded: RecordedOffsets::default(),
            complete_key: formats::json(&(COMPLETE, json!({"cluster": source_alias}))),
            is_complete: false,
            unrecorded: HashMap::new(),
        };
        ledger.catch_up().await?;
        if !ledger.is_complete && rules.sync_group_offsets.is_some() {
            let stored = Box::pin(journal::checkpoints(target, source_alias, rules)).await?;
            for (checkpoint, _at_ms) in stored {
                let key = LedgerKey::new(&checkpoint.group, &checkpoint.partition);
                ledger.unrecorded.insert(key, checkpoint);
            }
        }
        Ok(ledger)
    }

    /// Reads what this process and others have recorded since.
    pub(crate) async fn catch_up(&mut self) -> Result<()> {
        let on_item = |item| {
            let record = journal::parts(&item);
            if record.0 == self.complete_key {
                self.is_complete = true;
                self.unrecorded.clear();
            }
            self.recorded.replay(record);
            Ok(())
        };
        let topic = &self.rules.own_topics.positions;
        Box::pin(self.cursor.read(&self.target, topic, on_item)).await
    }

    /// Claims the offsets that an older mirror has synced. From then on, only recorded offsets are the mirror's.
    pub(crate) async fn complete(&mut self) -> Result<()> {
        if self.is_complete || !mirror_topic::has_level(&self.target, COMPLETE_LEVEL).await? {
            return Ok(());
        }
        let names = self.unrecorded.values();
        let names = BTreeSet::from_iter(names.map(|known| (known.group.clone(), known.is_share)));
        let mut synced = BTreeMap::new();
        for (name, offsets) in groups::fetch_offsets(&self.target, &Vec::from_iter(names)).await? {
            let mut offsets = match offsets {
                // The sync cannot read such a group either.
                Err(error) if !error.may_pass() => continue,
                offsets => offsets?,
            };
            offsets.retain(|partition, had| {
                self.origin(&name, partition, had) == Some(OffsetOrigin::Claimed)
            });
            synced.insert(name, offsets);
        }
        self.claim(&synced).await?;
        let record = (self.complete_key.clone(), formats::flag(true));
        self.writer.write(vec![record]).await?;
        self.catch_up().await
    }

    /// Lets the mirror replace these offsets of groups.
    pub(crate) async fn claim(&self, all: &BTreeMap<String, GroupOffsets>) -> Result<()> {
        let mut records = Vec::new();
        for (group, offsets) in all {
            let offsets = offsets.iter();
            records
                .extend(offsets.map(|(partition, had)| record(group, partition, None, Some(had))));
        }
        self.writer.write(records).await
    }

    /// `None` if the offset is a consumer's.
    pub(crate) fn origin(
        &self,
        group: &str,
        partition: &TopicPartition,
        had: &CommittedOffset,
    ) -> Option<OffsetOrigin> {
        let key = LedgerKey::new(group, partition);
        self.recorded.origin(&key, had).or_else(|| {
            let checkpoint = self.unrecorded.get(&key)?;
            (had.leader_epoch < 0 || had.offset == checkpoint.offsets.downstream)
                .then_some(OffsetOrigin::Claimed)
        })
    }

    /// Whether the group has committed this offset itself. Share groups cannot read the copies of a mirror.
    pub(crate) fn is_of_consumer(
        &self,
        checkpoint: &GroupCheckpoint,
        had: &CommittedOffset,
    ) -> bool {
        let may_read = !checkpoint.is_share || self.rules.purpose == FlowPurpose::Migration;
        let origin = self.origin(&checkpoint.group, &checkpoint.partition, had);
        may_read && had.offset != NOT_STARTED && origin.is_none()
    }

    /// Whether the mirror has synced this offset, and the group has been reset to an earlier one in the source since. The ledger
    /// must have caught up before the source was read, or this would undo the commit of a promotion.
    pub(crate) fn is_reset(&self, checkpoint: &GroupCheckpoint, had: &CommittedOffset) -> bool {
        let key = LedgerKey::new(&checkpoint.group, &checkpoint.partition);
        // A share group cannot read the copy, and its start offset in the source may move back without a reset.
        !checkpoint.is_share
            && had.offset > checkpoint.offsets.upstream
            && self.recorded.origin(&key, had).is_some()
    }

    /// Records the changes of one group, and commits them.
    pub(crate) async fn commit(&self, planned: PlannedCommit<'_>) -> Result<()> {
        let group = planned.group;
        if planned.changes.is_empty() {
            return Ok(());
        }
        let records = Vec::from_iter(planned.changes.iter().map(|(partition, new)| {
            record(
                group,
                partition,
                Some(new.offset),
                planned.existing.get(partition),
            )
        }));
        self.writer.write(records).await?;
        // A consumer may have committed while the records were written.
        let existing = groups::committed(&self.target, group, planned.is_share).await?;
        if planned.changes.iter().any(|(partition, new)| {
            let had = existing.get(partition);
            had != planned.existing.get(partition) && had.is_none_or(|had| had.offset != new.offset)
        }) {
            return Err(Error::State(format!(
                "{}: the offsets of group {group} have just changed",
                self.target.alias
            )));
        }
        Box::pin(planned.apply(&self.target)).await
    }
}

fn record(
    group: &str,
    partition: &TopicPartition,
    offset: Option<Offset>,
    previous: Option<&CommittedOffset>,
) -> MirrorStateRecord {
    let value = LedgerValue {
        offset,
        previous: previous.map(|had| had.offset),
        previous_epoch: previous.map(|had| had.leader_epoch.max(-1)),
    };
    let key = (CONNECTOR, LedgerKey::new(group, partition));
    (formats::json(&key), formats::json(&value))
}

#[cfg(test)]
mod tests {
    use super::OffsetOrigin::{Claimed, Committed};
    use super::*;

    fn committed(offset: Offset, leader_epoch: i32) -> CommittedOffset {
        CommittedOffset {
            offset,
            leader_epoch,
            metadata: String::new(),
        }
    }

    #[test]
    fn an_offset_is_the_mirrors_only_by_the_last_record_and_with_its_leader_epoch() {
        let (partition, mut recorded) = (TopicPartition::new("t", 0), RecordedOffsets::default());
        let (key, claim) = record("g", &partition, None, Some(&committed(7, 3)));
        let of_version_0_5_0 = (
            r#"["RaudalMigrationOffset",{"group":"g","partition":0,"topic":"t"}]"#,
            r#"{"offset":40,"previous":100}"#,
        );
        assert_eq!(key, of_version_0_5_0.0);
        recorded.replay((&key, &claim));
        let claimed = recorded.origin(&LedgerKey::new("g", &partition), &committed(7, 3));
        assert_eq!(claimed, Some(Claimed));
        let (_key, earlier) = record("g", &partition, Some(100), Some(&committed(7, -1)));
        recorded.replay((&key, &earlier));
        recorded.replay((&key, of_version_0_5_0.1.as_bytes()));
        for (offset, leader_epoch, expected) in [
            (40, -1, Some(Committed)),
            (100, -1, Some(Committed)),
            (7, 3, None),
            (40, 0, None),
            (7, -1, None),
            (101, -1, None),
        ] {
            let (key, had) = (
                LedgerKey::new("g", &partition),
                committed(offset, leader_epoch),
            );
            assert_eq!(recorded.origin(&key, &had), expected, "{had:?}");
        }
    }
}
