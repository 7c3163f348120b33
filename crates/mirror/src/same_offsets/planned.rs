//! The promotion that loses nothing. All that can be checked or waited for comes before the source is closed.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use client::{IsolationLevel, OffsetSpec};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use types::{Offset, TopicPartition};

use super::record::{self, PromotionRecord};
use super::{
    PromoteOptions, PromotionOutcome, list_named, moved_groups, require_preserving, retry,
};
use crate::continuity::{self, LazyPositions, MirroredPartition};
use crate::flow_state::FlowState;
use crate::groups::GroupWithOffsets;
use crate::migrate::write_block;
use crate::mirror_topic::{self, AT_ONCE, LinkState, MirrorLink};
use crate::pair::{PartitionEndpoint, partitions_of};
use crate::settings::FlowConfig;
use crate::topics::{self, TopicToCopy, configs, handed_over};
use crate::{
    AliasedCluster, ClusterPair, Error, FlowNotice, Result, group_configs, schema_sync,
    skipped_records, verify,
};

type PartitionEnds = BTreeMap<TopicPartition, Offset>;

/// Closes the source's topics, waits until the mirror has copied their last records, commits the offsets of their groups, and
/// opens the copies. `progress` is told what it waits for.
///
/// # Errors
/// A step has failed or timed out. The error says so if the source's topics may be closed.
pub async fn promote(
    flow: &FlowConfig,
    options: &PromoteOptions,
    progress: &dyn Fn(String),
) -> Result<PromotionOutcome> {
    require_preserving(flow)?;
    let pair = &ClusterPair::connect(flow).await?;
    let mut promotion = PromotionOutcome {
        topics: Box::pin(select(pair, &options.topics)).await?,
        ..PromotionOutcome::default()
    };
    let pending = promotion
        .topics
        .iter()
        .filter(|(_, was_promoted)| !**was_promoted);
    let run = PromotionRun {
        flow,
        pair,
        names: pending.map(|(name, _)| name.clone()).collect(),
        is_source_freezable: mirror_topic::is_supported(&pair.source).await?,
        options,
        progress,
    };
    if run.names.is_empty() {
        return Ok(promotion);
    }
    Box::pin(run.prepare(&mut promotion)).await?;
    if options.is_dry_run {
        return Ok(promotion);
    }
    let closed_at = Instant::now();
    if let Err(error) = Box::pin(run.hand_over(&mut promotion)).await {
        let (source, target) = (&pair.source.alias, &pair.target.alias);
        let key = if run.is_source_freezable {
            config::MIRROR_SOURCE_CONFIG
        } else {
            configs::SIZE_LIMIT
        };
        return Err(Error::State(format!(
            "{error}; the topics may be closed in {source}, so run the promotion again, or reset {key} there for those that \
             {target} has not opened"
        )));
    }
    promotion.pause = Some(closed_at.elapsed());
    Ok(promotion)
}

/// The topics, each with whether it is promoted already.
async fn select(pair: &ClusterPair, names: &[String]) -> Result<BTreeMap<String, bool>> {
    let listed = list_named(pair, names).await?;
    let all = topics::source_names(&listed);
    let (closed, links) = (
        handed_over::closed_names(pair, &listed).await?,
        mirror_topic::links(&pair.target, &all).await?,
    );
    let own_links = mirror_topic::links(&pair.source, &all).await?;
    mirror_topic::require_current(&pair.target, &links).await?;
    let mut selected = BTreeMap::new();
    for topic in &listed {
        let (name, is_closed) = (&topic.remote, closed.contains(&topic.remote));
        let was_promoted = is_closed && links.get(name) == Some(&None);
        if let Some(refusal) = topic.refusal.clone().filter(|_| !was_promoted) {
            // The copies of the opposite flow are among all topics.
            if names.is_empty() && is_closed {
                continue;
            }
            return Err(refusal);
        }
        if !is_closed && own_links.get(name).is_some_and(Option::is_some) {
            let source = &pair.source.alias;
            return Err(Error::State(format!(
                "{name} is a mirror topic in {source} too; promote it there first"
            )));
        }
        selected.insert(name.clone(), was_promoted);
    }
    Ok(selected)
}

struct PromotionRun<'a> {
    flow: &'a FlowConfig,
    pair: &'a ClusterPair,
    /// The topics that are still mirror topics.
    names: Vec<String>,
    /// Otherwise the source is closed by its size limit, as in a migration.
    is_source_freezable: bool,
    options: &'a PromoteOptions,
    progress: &'a dyn Fn(String),
}

impl PromotionRun<'_> {
    async fn retry<T>(&self, step: impl AsyncFnMut() -> Result<T>) -> Result<T> {
        retry(self.options.timeout, self.progress, step).await
    }

    async fn list(&self) -> Result<Vec<TopicToCopy>> {
        list_named(self.pair, &self.names).await
    }

    /// Changes nothing but the configs of groups in the target.
    async fn prepare(&self, promotion: &mut PromotionOutcome) -> Result<()> {
        let pair = self.pair;
        self.retry(async || self.require_closable().await).await?;
        self.retry(async || self.require_same_keys().await).await?;
        let mut first_ends = None;
        let groups = self.retry(async || {
            let listed = self.list().await?;
            let groups = Box::pin(self.move_groups(&listed, None, promotion)).await?;
            let ends = match &first_ends {
                Some(ends) => ends,
                None => first_ends
                    .insert(ends(&pair.source, &listed, IsolationLevel::ReadUncommitted).await?),
            };
            self.require_copied(&listed, ends).await?;
            self.require_schemas().await?;
            Ok(groups)
        });
        let groups = groups.await?;
        let warnings = group_configs::copy(pair, &groups, self.options.is_dry_run).await;
        promotion.warnings.extend(warnings);
        let hidden = crate::hidden_resources::warnings(pair).await;
        promotion.warnings.extend(hidden);
        Ok(())
    }

    /// Commits the offsets of the topics' groups up to `ends`, or without them checks that it could.
    async fn move_groups(
        &self,
        listed: &[TopicToCopy],
        ends: Option<&PartitionEnds>,
        promotion: &mut PromotionOutcome,
    ) -> Result<Vec<GroupWithOffsets>> {
        let groups = moved_groups::read(self.pair, listed).await?;
        let checkpoints = moved_groups::checkpoints(self.pair, listed, &groups).await?;
        if ends.is_none() {
            let all = checkpoints
                .values()
                .flatten()
                .map(|checkpoint| (checkpoint.clone(), 0));
            let positions = BTreeMap::new();
            let skipped =
                skipped_records::of_checkpoints(self.pair, listed, &positions, all.collect());
            if let Some(sentence) = Box::pin(skipped).await?.pop() {
                return Err(Error::State(sentence));
            }
        }
        let failures = moved_groups::commit(&self.pair.target, checkpoints, ends, promotion);
        failures
            .await?
            .pop()
            .map_or(Ok(groups), |(_, error)| Err(error))
    }

    /// Fails if the principal could not close the source, or a frozen partition could not confirm its end.
    async fn require_closable(&self) -> Result<()> {
        let source = &self.pair.source;
        if !self.is_source_freezable {
            let errors = write_block::rehearse(source, &self.names).await;
            return errors.into_iter().next().map_or(Ok(()), Err);
        }
        let listed = self.list().await?;
        let described = topics::describe(source, topics::source_names(&listed)).await?;
        for (topic, entries) in listed.iter().zip(described) {
            let min_isr =
                configs::value(&entries?, configs::IN_SYNC).and_then(|it| it.parse().ok());
            for endpoint in PartitionEndpoint::all_of(&topic.source) {
                let partition = &endpoint.partition;
                if partition.isr.len() < partition.replicas.len().min(min_isr.unwrap_or(1)) {
                    let (alias, name) = (&source.alias, endpoint.name());
                    return Err(Error::State(format!(
                        "{alias}: {name} is below min.insync.replicas"
                    )));
                }
                // Only the permissions matter here.
                if partition.index == 0 {
                    mirror_topic::log_end(
                        source,
                        &endpoint,
                        &MirrorLink::to(source, &topic.source),
                    )
                    .await?;
                }
            }
        }
        Ok(())
    }

    /// Only a comparison reveals a tombstone that the source removed before it was copied.
    async fn require_same_keys(&self) -> Result<()> {
        let described = topics::describe(&self.pair.source, self.names.clone()).await?;
        let mut compacted = HashSet::new();
        for (name, entries) in self.names.iter().zip(described) {
            compacted.extend(configs::is_compacted(&entries?).then_some(name.as_str()));
        }
        let progress = |done, count| {
            (self.progress)(format!(
                "{done} of {count} compacted partitions are compared"
            ));
        };
        for verified in verify::verify(self.pair, |name| compacted.contains(name), progress).await?
        {
            let findings = verified.findings?;
            if findings.extra_count > 0 || findings.missing.is_some() {
                let partition = verified.partition;
                return Err(Error::Diverged(format!(
                    "the copy of {partition} has other keys than its source"
                )));
            }
        }
        Ok(())
    }

    /// Shows that the mirror works, and that no transaction hangs.
    async fn require_copied(
        &self,
        listed: &[TopicToCopy],
        source_ends: &PartitionEnds,
    ) -> Result<()> {
        let pair = self.pair;
        let partitions = MirroredPartition::all_of(pair, listed)?;
        let copy_ends = &ends(&pair.target, listed, IsolationLevel::ReadUncommitted).await?;
        let positions = &LazyPositions::new();
        let checks = stream::iter(partitions).map(async |partition| {
            let name = partition.source.name();
            let [end, source_end] = [copy_ends, source_ends].map(|ends| ends.get(&name).copied().unwrap_or(0));
            // It fails below `min.insync.replicas`.
            let link = MirrorLink::to(&pair.source, &partition.source.topic);
            mirror_topic::log_end(&pair.target, &partition.target, &link).await?;
            continuity::check_stored(pair, &partition, end, positions).await?;
            if end < source_end {
                return Err(Error::State(format!(
                    "{name} is copied only up to offset {end} of {source_end}; see `kcli mirror status`"
                )));
            }
            Ok(())
        });
        checks.buffer_unordered(AT_ONCE).try_collect().await
    }

    /// Records name their schema by its ID.
    async fn require_schemas(&self) -> Result<()> {
        if !self.flow.syncs_schemas {
            return Ok(());
        }
        let Some(comparison) = Box::pin(schema_sync::compare(self.pair)).await? else {
            return Ok(());
        };
        let (target, count) = (&self.pair.target.alias, comparison.missing_count);
        let missing = (count > 0).then(|| format!("{target} lacks {count} schema versions"));
        comparison
            .conflict_summary()
            .or(missing)
            .map(Error::State)
            .map_or(Ok(()), Err)
    }

    /// The producers have no writable topic while this runs.
    async fn hand_over(&self, promotion: &mut PromotionOutcome) -> Result<()> {
        let (pair, target) = (self.pair, &self.pair.target);
        if self.is_source_freezable {
            self.retry(async || self.freeze_source().await).await?;
        } else {
            Box::pin(self.close_source(promotion)).await?;
        }
        let (listed, ends) = self
            .retry(async || {
                let listed = self.list().await?;
                let ends = self.final_ends(&listed).await?;
                Box::pin(continuity::require_complete(pair, &listed, &ends)).await?;
                self.require_schemas().await?;
                Box::pin(self.move_groups(&listed, Some(&ends), promotion)).await?;
                Ok((listed, ends))
            })
            .await?;
        let (mut records, mut links) = (BTreeMap::new(), BTreeMap::new());
        for topic in &listed {
            let ends = partitions_of(&topic.source).filter_map(|partition| ends.get(&partition));
            let record = PromotionRecord {
                source_id: topic.source.id.to_string(),
                target_id: topic
                    .target
                    .as_ref()
                    .map(|copy| copy.id.to_string())
                    .unwrap_or_default(),
                gaps: ends.map(|end| *end..*end).collect(),
                is_left_open: false,
            };
            records.insert(topic.remote.clone(), record);
            links.insert(
                topic.remote.clone(),
                MirrorLink::to(&pair.source, &topic.source),
            );
        }
        self.retry(async || {
            record::write(
                self.flow,
                target,
                records.iter().map(|(name, it)| (name, Some(it))),
            )
            .await?;
            mirror_topic::open(target, &links).await
        })
        .await
    }

    async fn freeze_source(&self) -> Result<()> {
        let listed = self.list().await?;
        let links = listed.iter().filter_map(|topic| {
            let link = MirrorLink::to(&self.pair.target, topic.target.as_ref()?);
            Some((
                topic.remote.clone(),
                Some(link.with_state(LinkState::Frozen)),
            ))
        });
        mirror_topic::set_links(&self.pair.source, links.collect()).await
    }

    /// Lowers the size limit in two steps, each while no transaction is open.
    async fn close_source(&self, promotion: &mut PromotionOutcome) -> Result<()> {
        let notices = Arc::new(Mutex::new(Vec::new()));
        let collected = Arc::clone(&notices);
        let flow_state = FlowState::new(Arc::new(
            move |(FlowNotice::News(text) | FlowNotice::Warning(text))| {
                collected.lock().push(text);
            },
        ));
        let mut has_begun = false;
        loop {
            let changed_count = self.retry(async || {
                let listed = self.list().await?;
                // Busy producers always have a transaction open, until the first step rejects their records.
                if has_begun && let Err(error) = self.final_ends(&listed).await {
                    write_block::admit_markers(self.pair, &listed).await?;
                    return Err(error);
                }
                write_block::close_further(self.pair, &listed, &flow_state).await
            });
            if changed_count.await? > 0 {
                sleep(write_block::CLOSING_TAKES).await;
            } else if has_begun {
                promotion.warnings.append(&mut notices.lock());
                return Ok(());
            }
            has_begun = true;
        }
    }

    /// The ends of the closed topics. Fails while a transaction is open.
    async fn final_ends(&self, listed: &[TopicToCopy]) -> Result<PartitionEnds> {
        let (pair, source) = (self.pair, &self.pair.source);
        if self.is_source_freezable {
            let probes =
                stream::iter(MirroredPartition::all_of(pair, listed)?).map(async |partition| {
                    let link = MirrorLink::to(&pair.target, &partition.target.topic)
                        .with_state(LinkState::Frozen);
                    let end = mirror_topic::require_end(source, &partition.source, &link).await?;
                    Ok((partition.source.name(), end))
                });
            return probes.buffer_unordered(AT_ONCE).try_collect().await;
        }
        let stable_ends = ends(source, listed, IsolationLevel::ReadCommitted).await?;
        let ends = ends(source, listed, IsolationLevel::ReadUncommitted).await?;
        match ends
            .iter()
            .find(|(name, end)| stable_ends.get(*name) != Some(*end))
        {
            Some((name, _)) => Err(Error::State(format!(
                "{}: {name} has an open transaction",
                source.alias
            ))),
            None => Ok(ends),
        }
    }
}

async fn ends(
    side: &AliasedCluster,
    listed: &[TopicToCopy],
    isolation_level: IsolationLevel,
) -> Result<PartitionEnds> {
    let partitions = Vec::from_iter(listed.iter().flat_map(|topic| partitions_of(&topic.source)));
    let ends = side
        .offsets(&partitions, OffsetSpec::Latest, isolation_level)
        .await?;
    ends.into_iter()
        .map(|(name, end)| Ok((name, end?)))
        .collect()
}
