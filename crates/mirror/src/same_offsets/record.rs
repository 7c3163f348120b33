//! The record of a topic's last promotion, in the flow's position topic. A reversal learns from it what was handed over.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};
use types::Offset;

use crate::journal::{self, HistoryRetention, StateTopicWriter};
use crate::settings::FlowConfig;
use crate::{AliasedCluster, Result, formats};

const CONNECTOR: &str = "RaudalPromotion";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct PromotionRecord {
    /// The topic IDs of the former original and of the promoted topic.
    pub(super) source_id: String,
    pub(super) target_id: String,
    /// For each partition, from the end of the copied records to the first offset of new ones. Empty ranges unless it was forced.
    pub(super) gaps: Vec<Range<Offset>>,
}

#[derive(Serialize, Deserialize)]
struct PromotionKey {
    cluster: String,
    topic: String,
}

/// The records by topic.
pub(super) async fn read(
    flow: &FlowConfig,
    target: &AliasedCluster,
) -> Result<BTreeMap<String, PromotionRecord>> {
    let mut records = BTreeMap::new();
    let on_item = |item| {
        let (key, value) = journal::parts(&item);
        if let Ok((connector, key)) = serde_json::from_slice::<(String, PromotionKey)>(key)
            && (&*connector, &*key.cluster) == (CONNECTOR, &*flow.source.alias)
        {
            match serde_json::from_slice(value) {
                Ok(record) => records.insert(key.topic, record),
                Err(_withdrawn) => records.remove(&key.topic),
            };
        }
    };
    journal::read(target, &flow.rules.own_topics.positions, on_item).await?;
    Ok(records)
}

/// Stores records, or withdraws them with `None`.
pub(super) async fn write<'a>(
    flow: &FlowConfig,
    target: &AliasedCluster,
    records: impl Iterator<Item = (&'a String, Option<&'a PromotionRecord>)>,
) -> Result<()> {
    let entries = records.map(|(topic, record)| {
        let key = PromotionKey {
            cluster: flow.source.alias.to_string(),
            topic: topic.clone(),
        };
        (formats::json(&(CONNECTOR, key)), formats::json(&record))
    });
    let (entries, own) = (entries.collect(), &flow.rules.own_topics);
    journal::ensure(
        target,
        &own.positions,
        own.positions_factor,
        HistoryRetention::Short,
    )
    .await?;
    StateTopicWriter::new(target, &own.positions)?
        .write(entries)
        .await
}
