//! Turns the former source of a promoted topic into its mirror topic. No log is truncated.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use client::IsolationLevel;
use types::Offset;

use super::record::{self, PromotionRecord};
use super::{PromoteOptions, require_preserving, resync};
use crate::continuity::{self, LazyPositions, MirroredPartition};
use crate::hand_over::retry;
use crate::journal::{self, HistoryRetention};
use crate::mirror_topic::{self, LinkState, MirrorLink};
use crate::offset_ledger::OffsetLedger;
use crate::pair::PartitionEndpoint;
use crate::range_reader::LogRangeReader;
use crate::settings::FlowConfig;
use crate::topics::{self, configs, retention};
use crate::{ClusterPair, Error, Result, acl_sync, groups};

/// The result for one topic.
#[derive(Clone, Debug, Default)]
pub struct ReversedTopic {
    /// Its name.
    pub name: String,
    /// The records that only the former source has. They stay there, unless the topic is copied again.
    pub uncopied: Vec<UncopiedRecords>,
    /// Why the former source's topic has to be deleted and copied again.
    pub recopy_reason: Option<String>,
    /// What the operator has to know otherwise.
    pub warnings: Vec<String>,
}

/// The committed records of a partition that a forced promotion has left behind.
#[derive(Clone, Debug)]
pub struct UncopiedRecords {
    /// The partition's index.
    pub partition: i32,
    /// The offsets within which they are.
    pub offsets: Range<Offset>,
    /// Their number.
    pub count: u64,
}

/// Makes the topics that `flow` has promoted the source of the flow `back`.
///
/// # Errors
/// A step has failed or timed out, or a topic has to be copied again without `may_recreate`. The former source's topics stay
/// read-only then.
pub async fn reverse(
    flow: &FlowConfig,
    back: &FlowConfig,
    options: &PromoteOptions,
    may_recreate: bool,
) -> Result<Vec<ReversedTopic>> {
    require_preserving(flow)?;
    if !back.is_enabled || !back.preserves_offsets() {
        let name = back.name();
        return Err(Error::State(format!(
            "set {name}.enabled = true and {name}.preserve.offsets = true, and restart the mirror"
        )));
    }
    let pair = &ClusterPair::connect(flow).await?;
    mirror_topic::require_support(&pair.source).await?;
    let (timeout, progress) = (options.timeout, &drop::<String>);
    let (positions, mut reversals) = (LazyPositions::new(), Vec::new());
    for (name, record, link) in Box::pin(select(flow, back, pair, &options.topics)).await? {
        let mut reversal = TopicReversal {
            pair,
            positions: &positions,
            result: ReversedTopic {
                name,
                ..ReversedTopic::default()
            },
            record,
            link,
            is_done: false,
            is_deleted: false,
            shortfall: None,
            gaps_to_append: Vec::new(),
        };
        retry(timeout, progress, async || {
            reversal.examine(options.is_dry_run).await
        })
        .await?;
        reversals.push(reversal);
    }
    if !may_recreate && !options.is_dry_run {
        (reversals.iter()).try_for_each(TopicReversal::require_continued)?;
    }
    let back = &ClusterPair::of(back, pair.target.clone(), pair.source.clone());
    let names = reversals.iter().map(|it| it.result.name.clone()).collect();
    let returning = retry(timeout, progress, async || {
        acl_sync::reverse(pair, back, &names, options.is_dry_run).await
    })
    .await?;
    for ReversedTopic { name, warnings, .. } in reversals.iter_mut().map(|it| &mut it.result) {
        let of_topic = returning.iter().filter(|acl| *acl.name == **name);
        warnings.extend(of_topic.map(|acl| acl_sync::return_warning(back, acl)));
    }
    if !options.is_dry_run {
        let pending = reversals.iter().filter(|reversal| !reversal.is_done);
        let pending = BTreeSet::from_iter(pending.map(|reversal| reversal.result.name.clone()));
        if !pending.is_empty() {
            retry(timeout, progress, async || {
                claim_offsets(back, &pending).await
            })
            .await?;
        }
        for reversal in &mut reversals {
            retry(timeout, progress, async || reversal.apply(back).await).await?;
        }
    }
    Ok(reversals.into_iter().map(|it| it.result).collect())
}

/// Lets the flow `back` replace the offsets that groups have left in these topics of the former source.
async fn claim_offsets(back: &ClusterPair, names: &BTreeSet<String>) -> Result<()> {
    let (source, own) = (&back.target, &back.rules.own_topics);
    let all = groups::read(source, &back.rules.groups).await?;
    let all = groups::with_offsets_in(all, |partition| names.contains(&*partition.topic));
    let all = BTreeMap::from_iter(all.into_iter().map(|group| (group.name, group.offsets)));
    journal::ensure(
        source,
        &own.positions,
        own.positions_factor,
        HistoryRetention::Short,
    )
    .await?;
    let ledger = OffsetLedger::read(source, &back.source.alias, &back.rules).await?;
    ledger.claim(&all).await
}

/// The promoted topics that are writable, each with its record and with the link for its copy.
async fn select(
    flow: &FlowConfig,
    back: &FlowConfig,
    pair: &ClusterPair,
    names: &[String],
) -> Result<Vec<(String, PromotionRecord, MirrorLink)>> {
    let target = &pair.target;
    let (cluster, mut records) = (
        target.all_topics().await?,
        record::read(flow, target).await?,
    );
    records.retain(|name, _| names.is_empty() || names.contains(name));
    let links = mirror_topic::links(target, &Vec::from_iter(records.keys().cloned())).await?;
    let promoted = records.into_iter().filter_map(|(name, record)| {
        let topic = cluster.topics.get(name.as_str())?;
        let is_promoted =
            links.get(&name) == Some(&None) && topic.id.to_string() == record.target_id;
        is_promoted.then(|| (name, record, MirrorLink::to(target, topic)))
    });
    let promoted = Vec::from_iter(promoted);
    if let Some(name) = names
        .iter()
        .find(|name| promoted.iter().all(|(known, ..)| known != *name))
    {
        return Err(Error::State(format!(
            "{name} is not a promoted topic of {}",
            target.alias
        )));
    }
    match promoted
        .iter()
        .find(|(name, ..)| !back.rules.topics.has(name))
    {
        Some((name, ..)) => Err(Error::State(format!(
            "{} does not select {name}",
            back.name()
        ))),
        None => Ok(promoted),
    }
}

struct TopicReversal<'a> {
    /// The flow in its former direction.
    pair: &'a ClusterPair,
    positions: &'a LazyPositions,
    record: PromotionRecord,
    link: MirrorLink,
    result: ReversedTopic,
    /// Whether the former source has the link already, or lacks the topic.
    is_done: bool,
    /// Whether the former source lacks the topic.
    is_deleted: bool,
    /// A config by which the promoted topic removes records that the former source keeps.
    shortfall: Option<String>,
    /// The partitions of the former source that end within their gap, with the rest of it.
    gaps_to_append: Vec<(PartitionEndpoint, Range<Offset>)>,
}

impl TopicReversal<'_> {
    /// Freezes the former source, and finds what it has beyond the promoted topic.
    async fn examine(&mut self, is_dry_run: bool) -> Result<()> {
        let (source, name) = (&self.pair.source, self.result.name.clone());
        (self.result.uncopied, self.result.recopy_reason) = (Vec::new(), None);
        self.result.warnings.clear();
        self.gaps_to_append.clear();
        let own_link = mirror_topic::links(source, std::slice::from_ref(&name))
            .await?
            .remove(&name);
        let (frozen, topic) = (
            self.link.with_state(LinkState::Frozen),
            source.topic(&name).await?,
        );
        self.is_done = own_link
            .as_ref()
            .is_none_or(|own| own.as_ref() == Some(&self.link));
        self.is_deleted = topic.is_none();
        let Some(topic) = topic else {
            self.note_recopy(format!("it was deleted in {}", source.alias));
            return Ok(());
        };
        self.is_done = self.is_done
            || mirror_topic::is_confirmed(source, &name, &self.link).await? == Some(true);
        if !self.is_done && !is_dry_run {
            mirror_topic::set_links(source, vec![(name.clone(), Some(frozen.clone()))]).await?;
        }
        let is_original = topic.id.to_string() == self.record.source_id;
        if !is_original {
            let why = "it was recreated after its last record was copied";
            self.result.recopy_reason = (!self.is_done).then(|| why.to_owned());
            let (source, target) = (&source.alias, &self.pair.target.alias);
            self.result.warnings.extend(self.is_done.then(|| {
                format!("the original of {name} was deleted in {source}, which has a new copy from {target} now")
            }));
            return Ok(());
        }
        let describe = async |side| topics::describe(side, vec![name.clone()]).await?.remove(0);
        let (original, promoted) = (describe(source).await?, describe(&self.pair.target).await?);
        let shortfall = retention::shortfalls(&original, &promoted).next();
        self.shortfall = shortfall.map(|(key, kept, own)| format!("{key}={own} instead of {kept}"));
        for endpoint in PartitionEndpoint::all_of(&topic) {
            let bounds = source
                .bounds(&endpoint.name(), IsolationLevel::ReadCommitted)
                .await?;
            let end = if self.is_done || is_dry_run {
                bounds.end
            } else {
                mirror_topic::require_end(source, &endpoint, &frozen).await?
            };
            Box::pin(self.examine_partition(endpoint, bounds.start..end)).await?;
        }
        if !self.is_done && !self.result.uncopied.is_empty() && configs::is_compacted(&original) {
            self.note_recopy(
                "it is compacted, so its uncopied records would replace copied values".to_owned(),
            );
        }
        Ok(())
    }

    async fn examine_partition(
        &mut self,
        endpoint: PartitionEndpoint,
        log: Range<Offset>,
    ) -> Result<()> {
        let (pair, name) = (self.pair, endpoint.name());
        let gap = usize::try_from(name.partition)
            .ok()
            .and_then(|index| self.record.gaps.get(index));
        let gap = gap.cloned().unwrap_or(0..0);
        let end = if self.is_done {
            log.end.min(gap.end)
        } else {
            log.end
        };
        let offsets = gap.start.max(log.start)..end;
        let count = LogRangeReader::committed(&pair.source, &name, offsets.clone())
            .records()
            .count()
            .await?;
        if count > 0 {
            let partition = name.partition;
            self.result.uncopied.push(UncopiedRecords {
                partition,
                offsets,
                count,
            });
        }
        if self.is_done {
            return Ok(());
        }
        let promoted = pair.target.topic(&name.topic).await?;
        let Some(target) = promoted.and_then(|topic| PartitionEndpoint::of(&topic, name.partition))
        else {
            self.note_recopy(format!("{} lacks {name}", pair.target.alias));
            return Ok(());
        };
        if end > gap.end {
            self.note_recopy(format!(
                "{name} ends at offset {end}, and new records begin at {}",
                gap.end
            ));
            return Ok(());
        }
        let bounds = pair.target.bounds(&name, IsolationLevel::ReadUncommitted);
        let promoted_start = bounds.await?.start;
        // A mirror topic loses whatever its source removes, now or later.
        if let Some(config) = self.shortfall.as_ref().filter(|_| !log.is_empty()) {
            let (source, target) = (&pair.source.alias, &pair.target.alias);
            self.note_recopy(if promoted_start > log.start {
                format!("{target} has {config}, and has removed records that only {source} still has")
            } else {
                format!(
                    "{target} has {config}, and will remove records that {source} keeps, unless you give both topics the \
                     same value"
                )
            });
        }
        // The records before the promoted topic's start are trimmed anyway. After a planned promotion, the mirror checks the end.
        let shared_end = end.min(gap.start);
        let partition = MirroredPartition {
            source: endpoint,
            target,
        };
        if !gap.is_empty() && promoted_start < shared_end {
            match continuity::check_stored(pair, &partition, shared_end, self.positions).await {
                Err(Error::Diverged(why)) => self.note_recopy(why),
                checked => drop(checked?),
            }
        }
        if gap.contains(&end) {
            self.gaps_to_append.push((partition.source, end..gap.end));
        }
        Ok(())
    }

    fn require_continued(&self) -> Result<()> {
        let Some(why) = &self.result.recopy_reason else {
            return Ok(());
        };
        let (name, source, target) = (
            &self.result.name,
            &self.pair.source.alias,
            &self.pair.target.alias,
        );
        Err(Error::State(if self.is_deleted {
            format!(
                "{name} was deleted in {source}; delete it in {target} too, or add --recreate to copy it again"
            )
        } else {
            format!(
                "{name} has to be deleted in {source} and copied again: {why}; it is read-only now, so save what you need \
                 with `kcli consume`, and add --recreate"
            )
        }))
    }

    fn note_recopy(&mut self, why: String) {
        self.result.recopy_reason.get_or_insert(why);
    }

    async fn apply(&mut self, back: &ClusterPair) -> Result<()> {
        let (source, name) = (&self.pair.source, self.result.name.clone());
        if self.is_done {
            return Ok(());
        }
        if self.result.recopy_reason.is_some() {
            return Box::pin(resync::replace(back, &[name])).await;
        }
        let frozen = self.link.with_state(LinkState::Frozen);
        while let Some((endpoint, gap)) = self.gaps_to_append.last() {
            let endpoint = source.endpoint(&endpoint.name()).await?;
            // An earlier attempt may have appended a part of it.
            let end = mirror_topic::log_end(source, &endpoint, &frozen).await?;
            let rest = end.unwrap_or(gap.start).min(gap.end)..gap.end;
            mirror_topic::extend_to(source, &endpoint, &frozen, rest).await?;
            self.gaps_to_append.pop();
        }
        mirror_topic::set_links(source, vec![(name, Some(self.link.clone()))]).await
    }
}
