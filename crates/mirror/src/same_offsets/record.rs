//! Reads and writes the promotion records of a flow.

use std::collections::BTreeMap;

use crate::journal::{self, HistoryRetention, StateTopicWriter};
pub(super) use crate::promotion_record::PromotionRecord;
use crate::promotion_record::{self, PromotionReader};
use crate::settings::FlowConfig;
use crate::{AliasedCluster, Result, formats};

/// The records by topic.
pub(super) async fn read(
    flow: &FlowConfig,
    target: &AliasedCluster,
) -> Result<BTreeMap<String, PromotionRecord>> {
    let reader = PromotionReader::default();
    Box::pin(reader.read(target, &flow.source.alias, &flow.rules)).await
}

/// Stores records, or withdraws them with `None`.
pub(super) async fn write<'a>(
    flow: &FlowConfig,
    target: &AliasedCluster,
    records: impl Iterator<Item = (&'a String, Option<&'a PromotionRecord>)>,
) -> Result<()> {
    let entries = records.map(|(topic, record)| {
        let key = promotion_record::key(&flow.source.alias, topic);
        (key, formats::json(&record))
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
