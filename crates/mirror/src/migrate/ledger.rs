//! What a migration records about itself. The records are in the topic of positions, under connector names that Kafka
//! Connect does not run and therefore ignores.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use types::{Offset, TopicPartition};

use crate::formats::Entry;
use crate::journal::{self, Pen};
use crate::records::Item;
use crate::{Pair, Result};

/// Each kind of record has a name of its own, because 0.2.0 takes every record under [`MOVED`] for that flag.
const MOVED: &str = "RaudalMigration";
const SIZE_LIMIT: &str = "RaudalMigrationSizeLimit";
const COPIED_KEYS: &str = "RaudalMigrationConfigs";
const COMMITTED: &str = "RaudalMigrationOffset";

/// The `max.message.bytes` of a source topic before it was closed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct FormerSizeLimit {
    pub(super) value: String,
    /// Whether it was set on the topic, and not inherited from the brokers.
    pub(super) is_own: bool,
}

/// The newest record of each key.
#[derive(Debug, Default)]
pub(super) struct MigrationLedger {
    /// The topics that have had a cut-over: `true` while it holds, `false` once it was taken back.
    pub(super) moved: BTreeMap<String, bool>,
    pub(super) size_limits: HashMap<String, FormerSizeLimit>,
    /// The topic-level keys that each source topic has had during the migration.
    pub(super) copied_keys: HashMap<String, BTreeSet<String>>,
    /// The offsets that a cut-over has committed in the target, by group and partition.
    pub(super) committed: HashMap<(String, TopicPartition), Offset>,
}

impl MigrationLedger {
    pub(super) async fn read(pair: &Pair) -> Result<Self> {
        let mut ledger = Self::default();
        let see = |item: Item| {
            ledger.replay(&item);
        };
        journal::read(&pair.target, &pair.rules.own_topics.positions, see).await?;
        Ok(ledger)
    }

    /// Returns `None` for a record of another kind, such as a position.
    fn replay(&mut self, item: &Item) -> Option<()> {
        let key: Value = serde_json::from_slice(item.record.key.as_deref()?).ok()?;
        let value: Value = serde_json::from_slice(item.record.value.as_deref()?).ok()?;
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
            COMMITTED => {
                let index = i32::deserialize(&key[1]["partition"]).ok()?;
                let group = key[1]["group"].as_str()?.to_owned();
                let place = (group, TopicPartition::new(topic, index));
                self.committed.insert(place, value["offset"].as_i64()?);
            }
            _ => return None,
        }
        Some(())
    }
}

/// Returns when the records are committed.
pub(super) async fn write(pair: &Pair, entries: Vec<Entry>) -> Result<()> {
    if entries.is_empty() {
        return Ok(());
    }
    let pen = Pen::new(&pair.target, &pair.rules.own_topics.positions)?;
    pen.write(entries).await
}

pub(super) fn moved(topic: &str, has_moved: bool) -> Entry {
    entry(
        MOVED,
        &json!({"topic": topic}),
        &json!({"moved": has_moved}),
    )
}

pub(super) fn size_limit(topic: &str, limit: &FormerSizeLimit) -> Entry {
    entry(SIZE_LIMIT, &json!({"topic": topic}), &json!(limit))
}

pub(super) fn copied_keys(topic: &str, keys: &BTreeSet<String>) -> Entry {
    entry(
        COPIED_KEYS,
        &json!({"topic": topic}),
        &json!({"keys": keys}),
    )
}

pub(super) fn committed(group: &str, partition: &TopicPartition, offset: Offset) -> Entry {
    let (topic, index) = (&*partition.topic, partition.partition);
    let subject = json!({"group": group, "partition": index, "topic": topic});
    entry(COMMITTED, &subject, &json!({"offset": offset}))
}

fn entry(kind: &str, subject: &Value, value: &Value) -> Entry {
    let key = json!([kind, subject]);
    (key.to_string().into(), value.to_string().into())
}
