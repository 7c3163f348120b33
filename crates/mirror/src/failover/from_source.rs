//! The offsets with which groups leave a cluster that is reachable.

use std::collections::BTreeMap;
use std::sync::Arc;

use client::metadata::Cluster;
use types::{Offset, TopicPartition};

use super::flow_progress::FlowProgress;
use super::{FailoverRequest, GroupMove, TranslatedGroups, has_members};
use crate::anchors::OffsetAnchor;
use crate::formats::GroupCheckpoint;
use crate::groups::{self, GroupWithOffsets, NOT_STARTED};
use crate::pair::topic_id;
use crate::settings::NameFilter;
use crate::{
    AliasedCluster, ClusterPair, Error, Result, group_configs, hidden_resources, skipped_records,
    topics,
};

/// Translates what the groups have committed by now. Also returns why groups may be missing from the result.
pub(super) async fn translate_all(
    order: &FailoverRequest<'_>,
    choice: &NameFilter,
    source: AliasedCluster,
    target: &AliasedCluster,
) -> Result<(TranslatedGroups, Option<Error>)> {
    let before = [source.all_topics().await?, target.all_topics().await?];
    let survey = groups::survey(&source, choice).await?;
    let pair = ClusterPair::of(order.flow, source.clone(), target.clone());
    let back = order
        .back
        .map(|flow| ClusterPair::of(flow, target.clone(), source.clone()));
    let warnings = hidden_resources::warnings(&pair).await;
    let translator = GroupTranslator {
        forward: FlowProgress::open(order.flow.is_enabled.then(|| pair.clone())).await?,
        back: FlowProgress::open(back).await?,
        source_topics: source.all_topics().await?,
        pair,
        is_dry_run: order.is_dry_run,
    };
    let unreadable = survey.unreadable.into_iter();
    let mut moves: BTreeMap<_, _> = unreadable.map(|(name, error)| (name, Err(error))).collect();
    for group in &survey.groups {
        let moving = Box::pin(translator.translate(group)).await?;
        moves.extend(moving.map(|moving| (group.name.clone(), moving)));
    }
    // The logs were read by name, and the offsets were fetched before that.
    let after = [source.all_topics().await?, target.all_topics().await?];
    for group in &survey.groups {
        let Some(Ok(moving)) = moves.get(&group.name) else {
            continue;
        };
        let leaving = group.offsets.keys().map(|partition| (0, partition));
        let arriving = moving
            .checkpoints
            .iter()
            .map(|(new, _)| (1, &new.partition));
        let recreated = leaving.chain(arriving).find(|(side, partition)| {
            let id = |cluster: &Cluster| Some(cluster.topics.get(&partition.topic)?.id);
            id(&before[*side]).is_some_and(|former| id(&after[*side]) != Some(former))
        });
        if let Some((_side, partition)) = recreated {
            let topic = &partition.topic;
            let message = format!("topic {topic} was deleted during the failover; run it again");
            moves.insert(group.name.clone(), Err(Error::State(message)));
        }
    }
    // With these IDs, the commit detects a topic that is recreated later.
    for moving in moves.values_mut().flatten() {
        for (checkpoint, _) in &mut moving.checkpoints {
            let topic = after[1].topics.get(&checkpoint.partition.topic);
            checkpoint.target_id = topic.and_then(|topic| topic_id(topic));
        }
    }
    let names = Vec::from_iter(moves.keys().cloned());
    let forward = translator.forward.map(|flow| (flow.pair, flow.positions));
    let (pair, positions) = forward.unzip();
    let translated = TranslatedGroups {
        pair,
        positions: positions.unwrap_or_default(),
        warnings,
        configs: group_configs::read(&source, &order.flow.rules, &names).await,
        moves,
    };
    Ok((translated, survey.coordinator_error))
}

struct GroupTranslator {
    /// From the cluster that the groups leave.
    pair: ClusterPair,
    /// The flows in that direction and in the other, if they are enabled.
    forward: Option<FlowProgress>,
    back: Option<FlowProgress>,
    source_topics: Arc<Cluster>,
    is_dry_run: bool,
}

impl GroupTranslator {
    /// `None` if the group reads no mirrored topic. The inner error affects only this group.
    async fn translate(&self, group: &GroupWithOffsets) -> Result<Option<Result<GroupMove>>> {
        let source = &self.pair.source;
        let (mut moving, mut backlogs, mut staying) =
            (GroupMove::default(), Vec::new(), Vec::new());
        for (partition, committed) in &group.offsets {
            let topic = self.source_topics.topics.get(&partition.topic);
            let Some(leader) = topic.and_then(|topic| topic.partition(partition.partition)) else {
                continue;
            };
            let from = match source
                .epoch_end(partition, leader, committed.leader_epoch)
                .await
            {
                Ok(end) => end.map_or(committed.offset, |end| end.min(committed.offset)),
                Err(error) => return Ok(Some(Err(error))),
            };
            let forward = self.forward.as_ref().filter(|flow| flow.copies(partition));
            let (destination, to) = if let Some(forward) = forward {
                forward.forward(partition, from).await?
            } else if let Some(back) = &self.back
                && let Some((original, to)) = back.backward(partition, from).await?
            {
                if from != NOT_STARTED {
                    backlogs.push((original.clone(), OffsetAnchor::new(to, from)));
                }
                (original, to)
            } else {
                staying.push((partition, from));
                continue;
            };
            let checkpoint = GroupCheckpoint {
                group: group.name.clone(),
                partition: destination,
                offsets: OffsetAnchor::new(from, to),
                metadata: committed.metadata.clone(),
                is_share: group.is_share,
                target_id: None,
            };
            moving.checkpoints.push((checkpoint, None));
        }
        staying.retain(|(_, offset)| *offset != NOT_STARTED);
        let awaits_copy = staying
            .iter()
            .any(|(partition, _)| self.awaits_copy(partition));
        if moving.checkpoints.is_empty() && !awaits_copy {
            return Ok(None);
        }
        if group.has_members {
            return Ok(Some(Err(has_members(source))));
        }
        for (partition, offset) in staying {
            self.report_staying(&group.name, partition, offset, &mut moving)
                .await;
        }
        let checked = Box::pin(self.check_backlogs(group, &backlogs, &mut moving)).await;
        Ok(Some(checked.map(|()| moving)))
    }

    /// Whether the flow selects a partition that it has not copied.
    fn awaits_copy(&self, partition: &TopicPartition) -> bool {
        self.forward.is_some() && topics::is_chosen(&self.pair, &partition.topic)
    }

    /// Reports the unread records of a partition that has no counterpart in the other cluster.
    async fn report_staying(
        &self,
        group: &str,
        partition: &TopicPartition,
        offset: Offset,
        moving: &mut GroupMove,
    ) {
        let (source, target, rules) = (&self.pair.source, &self.pair.target, &self.pair.rules);
        let (from, to) = (&source.alias, &target.alias);
        let is_excluded =
            !rules.topics.has(&partition.topic) || rules.naming.is_internal(&partition.topic);
        let awaits_copy = self.awaits_copy(partition);
        let why = if awaits_copy {
            format!("{to} has no copy yet; let the mirror create it, and fail over again")
        } else {
            format!("the mirror does not copy it to {to}; let the group finish it in {from}")
        };
        let sentence = match skipped_records::count_unread(source, partition, offset).await {
            // Without an offset in the future copy, the group would skip what arrives until it has read from that.
            Ok(0) if awaits_copy => format!("group {group} gets no offset for {partition}: {why}"),
            Ok(0) => return,
            Ok(count) => skipped_records::describe(group, count, partition, &why),
            Err(error) => format!("group {group} may leave unread records in {partition}: {error}"),
        };
        if is_excluded && !awaits_copy {
            moving.warnings.push(sentence);
        } else {
            moving.problems.push(sentence);
        }
    }

    /// Looks for unread records that only the copies have. `backlogs` has the originals to which the group fails back.
    async fn check_backlogs(
        &self,
        group: &GroupWithOffsets,
        backlogs: &[(TopicPartition, OffsetAnchor)],
        moving: &mut GroupMove,
    ) -> Result<()> {
        let Some(back) = self.back.as_ref().filter(|_| !backlogs.is_empty()) else {
            return Ok(());
        };
        if group.is_share {
            let warnings = &mut moving.warnings;
            return back
                .carry_back(&group.name, backlogs, self.is_dry_run, warnings)
                .await;
        }
        let (from, to) = (&self.pair.source.alias, &self.pair.target.alias);
        for (original, offsets) in backlogs {
            if let count @ 1.. = back.count_left_in_copy(original, *offsets).await? {
                let why = format!("they are not in {to}; let the group finish them in {from}");
                let copy = back.pair.remote(original);
                let sentence = skipped_records::describe(&group.name, count, &copy, &why);
                moving.problems.push(sentence);
            }
        }
        Ok(())
    }
}
