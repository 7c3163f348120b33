//! The record of a topic's last promotion, in the flow's position topic. The flow and a reversal learn from it what was
//! handed over.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use types::{Offset, Uuid};

use crate::records::PositionedRecord;
use crate::settings::FlowPolicy;
use crate::state_topic::StateTopicCursor;
use crate::{AliasedCluster, Result, formats};

const CONNECTOR: &str = "RaudalPromotion";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PromotionRecord {
    /// The topic IDs of the former original and of the promoted topic.
    pub(crate) source_id: String,
    pub(crate) target_id: String,
    /// For each partition, from the end of the copied records to the first offset of new ones. Empty ranges unless it was forced.
    pub(crate) gaps: Vec<Range<Offset>>,
    /// Whether a planned promotion has left the former original writable.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_left_open: bool,
}

#[derive(Serialize, Deserialize)]
struct PromotionKey {
    cluster: String,
    topic: String,
}

pub(crate) fn key(source_alias: &str, topic: &str) -> Bytes {
    let (cluster, topic) = (source_alias.to_owned(), topic.to_owned());
    formats::json(&(CONNECTOR, PromotionKey { cluster, topic }))
}

/// Follows the promotion records of one flow, so that each read fetches only what is new in the position topic.
#[derive(Debug, Default)]
pub(crate) struct PromotionReader {
    last: Mutex<ReplayedPromotions>,
}

#[derive(Clone, Debug, Default)]
struct ReplayedPromotions {
    topic_id: Uuid,
    cursor: StateTopicCursor,
    records: BTreeMap<String, PromotionRecord>,
}

impl PromotionReader {
    /// The records by topic.
    pub(crate) async fn read(
        &self,
        target: &AliasedCluster,
        source_alias: &str,
        rules: &FlowPolicy,
    ) -> Result<BTreeMap<String, PromotionRecord>> {
        let Some(topic) = target.topic(&rules.own_topics.positions).await? else {
            return Ok(BTreeMap::new());
        };
        let mut replayed = self.last.lock().clone();
        if replayed.topic_id != topic.id {
            replayed = ReplayedPromotions {
                topic_id: topic.id,
                ..ReplayedPromotions::default()
            };
        }
        let on_item = |item: PositionedRecord| {
            let key = item.record.key.unwrap_or_default();
            if let Ok((connector, key)) = serde_json::from_slice::<(String, PromotionKey)>(&key)
                && (&*connector, &*key.cluster) == (CONNECTOR, source_alias)
            {
                match serde_json::from_slice(&item.record.value.unwrap_or_default()) {
                    Ok(record) => replayed.records.insert(key.topic, record),
                    Err(_withdrawn) => replayed.records.remove(&key.topic),
                };
            }
            Ok(())
        };
        replayed.cursor.read(target, &topic.name, on_item).await?;
        self.last.lock().clone_from(&replayed);
        Ok(replayed.records)
    }
}
