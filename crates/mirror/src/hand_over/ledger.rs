//! What a migration, or a promotion from Kafka, records about its topics. The records are in the topic of positions, under connector names that Kafka
//! Connect does not run and therefore ignores.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use client::admin::NewTopic;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::formats::MirrorStateRecord;
use crate::journal::{self, StateTopicWriter};
use crate::records::PositionedRecord;
use crate::{ClusterPair, Error, Result};

/// Each kind of record has a name of its own, because 0.2.0 takes every record under [`MOVED`] for that flag.
const MOVED: &str = "RaudalMigration";
const SIZE_LIMIT: &str = "RaudalMigrationSizeLimit";
const COPIED_KEYS: &str = "RaudalMigrationConfigs";
const RECREATING: &str = "RaudalMigrationRecreating";
const SOURCE: &str = "RaudalMigrationSource";

/// The `max.message.bytes` of a source topic before it was closed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct FormerSizeLimit {
    pub(crate) value: String,
    /// Whether it was set on the topic, and not inherited from the brokers.
    pub(crate) is_own: bool,
}

/// The newest record of each key.
#[derive(Debug, Default)]
pub(crate) struct MigrationLedger {
    /// The ID of the source cluster. The topic's name has only its beginning, which another cluster may share.
    source_id: Option<String>,
    /// The topics that have had a cut-over: `true` while it holds, `false` once it was taken back.
    pub(crate) moved: BTreeMap<String, bool>,
    pub(crate) size_limits: HashMap<String, FormerSizeLimit>,
    /// The topic-level keys that each source topic has had during the migration.
    pub(crate) copied_keys: HashMap<String, BTreeSet<String>>,
    /// The copies that a cut-over has set out to delete and create again.
    pub(crate) recreating: BTreeMap<String, NewTopic>,
}

impl MigrationLedger {
    /// Fails if the records are those of another source cluster, whose copies this migration would take for its own.
    pub(crate) async fn read(pair: &ClusterPair) -> Result<Self> {
        let mut ledger = Self::default();
        let see = |item: PositionedRecord| {
            ledger.replay(journal::parts(&item));
        };
        let topic = &pair.rules.own_topics.positions;
        journal::read(&pair.target, topic, see).await?;
        match (&ledger.source_id, pair.source.cluster_id()) {
            (Some(stored), Some(current)) if *stored != current => Err(Error::State(format!(
                "{topic} has the state of a migration from cluster {stored}, and the source is cluster {current}; \
                 finish that migration, then delete {topic} and {}",
                pair.offset_syncs().1
            ))),
            _ => Ok(ledger),
        }
    }

    /// Reads the ledger, and records the source cluster in it.
    pub(crate) async fn claim(pair: &ClusterPair) -> Result<Self> {
        let ledger = Self::read(pair).await?;
        if let (None, Some(id)) = (&ledger.source_id, pair.source.cluster_id()) {
            let record = entry(SOURCE, &json!({}), &json!({"clusterId": id}));
            write(pair, vec![record]).await?;
        }
        Ok(ledger)
    }

    /// Returns `None` for a record of another kind, such as a position.
    fn replay(&mut self, (key, value): (&[u8], &[u8])) -> Option<()> {
        let key: Value = serde_json::from_slice(key).ok()?;
        let value: Value = serde_json::from_slice(value).ok()?;
        if key[0] == SOURCE {
            self.source_id = Some(value["clusterId"].as_str()?.to_owned());
            return Some(());
        }
        let topic = key[1]["topic"].as_str()?.to_owned();
        match key[0].as_str()? {
            MOVED => {
                self.moved.insert(topic, value["moved"] == true);
            }
            SIZE_LIMIT => {
                let limit = FormerSizeLimit::deserialize(&value).ok()?;
                self.size_limits.insert(topic, limit);
            }
            COPIED_KEYS => {
                let keys = BTreeSet::deserialize(&value["keys"]).ok()?;
                self.copied_keys.insert(topic, keys);
            }
            RECREATING if value.is_null() => drop(self.recreating.remove(&topic)),
            RECREATING => {
                let (partition_count, replication_factor, configs) =
                    Deserialize::deserialize(&value).ok()?;
                let new = NewTopic {
                    name: topic.clone(),
                    partition_count,
                    replication_factor,
                    assignment: Vec::new(),
                    configs,
                };
                self.recreating.insert(topic, new);
            }
            _ => return None,
        }
        Some(())
    }
}

/// Returns when the records are committed.
pub(crate) async fn write(pair: &ClusterPair, entries: Vec<MirrorStateRecord>) -> Result<()> {
    if entries.is_empty() {
        return Ok(());
    }
    let pen = StateTopicWriter::new(&pair.target, &pair.rules.own_topics.positions)?;
    pen.write(entries).await
}

pub(crate) fn moved(topic: &str, has_moved: bool) -> MirrorStateRecord {
    entry(
        MOVED,
        &json!({"topic": topic}),
        &json!({"moved": has_moved}),
    )
}

pub(crate) fn size_limit(topic: &str, limit: &FormerSizeLimit) -> MirrorStateRecord {
    entry(SIZE_LIMIT, &json!({"topic": topic}), &json!(limit))
}

pub(crate) fn copied_keys(topic: &str, keys: &BTreeSet<String>) -> MirrorStateRecord {
    entry(
        COPIED_KEYS,
        &json!({"topic": topic}),
        &json!({"keys": keys}),
    )
}

/// `None` records that the copy exists again.
pub(crate) fn recreating(topic: &str, new: Option<&NewTopic>) -> MirrorStateRecord {
    let shape = new.map(|new| (new.partition_count, new.replication_factor, &new.configs));
    entry(RECREATING, &json!({"topic": topic}), &json!(shape))
}

fn entry(kind: &str, subject: &Value, value: &Value) -> MirrorStateRecord {
    let key = json!([kind, subject]);
    (key.to_string().into(), value.to_string().into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replayed(records: &[MirrorStateRecord]) -> MigrationLedger {
        let mut ledger = MigrationLedger::default();
        for (key, value) in records {
            ledger.replay((key, value));
        }
        ledger
    }

    #[test]
    fn a_copy_that_is_being_recreated_keeps_its_configs_until_it_exists_again() {
        let new = NewTopic {
            name: "t".to_owned(),
            configs: [("cleanup.policy".to_owned(), "compact".to_owned())].into(),
            ..NewTopic::default()
        };
        let records = [recreating("t", Some(&new)), recreating("t", None)];
        assert_eq!(replayed(&records[..1]).recreating["t"].configs, new.configs);
        assert!(replayed(&records).recreating.is_empty());
    }
}
