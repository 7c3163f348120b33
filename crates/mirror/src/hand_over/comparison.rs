//! Compares the copies with their originals before the source is closed.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::ledger::MigrationLedger;
use super::{HandOver, settings};
use crate::pair::partitions_of;
use crate::topics::{TopicToCopy, configs};
use crate::verify::verify;
use crate::{Error, Result, journal, schema_sync};

/// The topics that have to be copied again, each with the reason.
pub(crate) type TopicsToRecopy = BTreeMap<String, String>;

/// The result of a comparison.
pub(crate) struct CopyComparison {
    pub(crate) differences: TopicsToRecopy,
    /// For the other topics that were read: the records or keys that both clusters have, and the offsets that are not copied yet.
    pub(crate) totals: HashMap<String, (u64, i64)>,
}

impl HandOver<'_> {
    /// Compares the configs, the schemas and the partitions, and the records of each topic that `is_read`. That is also told
    /// whether the topic is or was compacted: only reading reveals a tombstone that the source removed before it was copied.
    pub(crate) async fn compare(
        &self,
        listed: &[TopicToCopy],
        is_read: impl Fn(&TopicToCopy, bool) -> bool,
        progress: impl Fn(usize, usize),
    ) -> Result<CopyComparison> {
        let pair = self.pair;
        let (mut differences, mut totals) = (surplus_partitions(listed), HashMap::new());
        let (ledger, mut names) = (MigrationLedger::read(pair).await?, HashSet::new());
        let planned = Box::pin(settings::plan(pair, &ledger, listed)).await?;
        let positions = journal::positions(&pair.target, &pair.source.alias, &pair.rules).await?;
        for (topic, settings) in listed.iter().zip(planned) {
            let settings = settings?;
            let is_compacted = configs::is_compacted(&settings.source)
                || configs::is_compacted(&settings.copy)
                || partitions_of(&topic.source)
                    .filter_map(|partition| positions.get(&partition))
                    .any(|position| topic.has(position) && position.needs_tombstones());
            if is_read(topic, is_compacted) && !differences.contains_key(&topic.remote) {
                names.insert(topic.remote.as_str());
            }
        }
        self.require_schemas().await?;
        let all = if names.is_empty() {
            Vec::new()
        } else {
            Box::pin(verify(pair, |name| names.contains(name), progress)).await?
        };
        for verified in all {
            let partition = &verified.partition;
            let why = match verified.findings {
                Err(Error::Diverged(why)) => why,
                Err(Error::State(why)) => {
                    return Err(Error::State(format!(
                        "{partition} cannot be compared: {why}"
                    )));
                }
                findings => {
                    let findings = findings?;
                    if let Some(offset) = findings.missing {
                        format!("the copy lacks the record at offset {offset} of {partition}")
                    } else if let count @ 1.. = findings.extra_count {
                        format!("the copy of {partition} has {count} records that the source lacks")
                    } else {
                        let (same_count, lag) = totals.entry(verified.remote).or_insert((0, 0));
                        *same_count += findings.same_count;
                        *lag += findings.lag;
                        continue;
                    }
                }
            };
            differences.insert(verified.remote, why);
        }
        totals.retain(|name, _| !differences.contains_key(name));
        Ok(CopyComparison {
            differences,
            totals,
        })
    }

    /// Records name their schema by its ID.
    pub(super) async fn require_schemas(&self) -> Result<()> {
        if !self.syncs_schemas {
            return Ok(());
        }
        let Some(comparison) = Box::pin(schema_sync::compare(self.pair)).await? else {
            return Box::pin(schema_sync::require_comparable(self.pair)).await;
        };
        let (target, count) = (&self.pair.target.alias, comparison.missing_count);
        let missing = (count > 0).then(|| format!("{target} lacks {count} schema versions"));
        comparison
            .conflict_summary()
            .or(missing)
            .map(Error::State)
            .map_or(Ok(()), Err)
    }
}

/// The copies in which producers would map keys to other partitions.
pub(super) fn surplus_partitions(listed: &[TopicToCopy]) -> TopicsToRecopy {
    let differences = listed.iter().filter_map(|topic| {
        let (name, why) = (&topic.remote, topic.surplus_partitions()?);
        Some((name.clone(), format!("{name}: {why}")))
    });
    differences.collect()
}
