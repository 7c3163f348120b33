//! The offsets of groups: read in the source, translated, and written to the target as checkpoints and as commits.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use client::admin::{CommittedOffset, GroupFilter, GroupType, ListedGroup, NewOffset};
use client::{IsolationLevel, OffsetSpec};
use tokio::time::{Instant, sleep};
use types::{ErrorCode, Offset, TopicPartition};

use crate::anchors::{Anchor, Anchors, Found, Run};
use crate::board::Board;
use crate::formats::{Checkpoint, Position};
use crate::journal::{self, Past, Pen};
use crate::settings::Choice;
use crate::{Error, Pair, Result, Side, translate};

/// A group with its committed offsets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Group {
    pub(crate) name: String,
    pub(crate) has_members: bool,
    pub(crate) offsets: BTreeMap<TopicPartition, CommittedOffset>,
}

/// The groups of all brokers. A broker that does not answer is an error, because its groups would be missed.
pub(crate) async fn list(side: &Side) -> Result<Vec<ListedGroup>> {
    let listing = side.admin.list_groups(&GroupFilter::default()).await;
    let mut listing = listing.map_err(side.blame())?;
    match listing.failed.pop() {
        Some((_broker, error)) => Err(side.blame()(error)),
        None => Ok(listing.groups),
    }
}

/// Brokers before 2.6 tell no state.
pub(crate) fn has_members(group: &ListedGroup) -> bool {
    !matches!(group.state.as_str(), "" | "Empty" | "Dead")
}

/// The chosen groups that have committed offsets, by name.
pub(crate) async fn read(side: &Side, choice: &Choice) -> Result<Vec<Group>> {
    let mut listed = list(side).await?;
    listed.retain(|it| it.group_type != GroupType::Share && choice.has(&it.group_id));
    listed.sort_by(|a, b| a.group_id.cmp(&b.group_id));
    listed.dedup_by(|a, b| a.group_id == b.group_id);
    let asked: Vec<_> = listed.iter().map(|it| (&*it.group_id, None)).collect();
    let committed = side.admin.committed_offsets(&asked).await;
    let mut committed = committed.map_err(side.blame())?;
    let mut groups = Vec::new();
    for group in &listed {
        let offsets = committed_of(side, committed.remove(&group.group_id))?;
        groups.extend((!offsets.is_empty()).then(|| Group {
            name: group.group_id.clone(),
            has_members: has_members(group),
            offsets,
        }));
    }
    Ok(groups)
}

type Answered = client::Result<BTreeMap<TopicPartition, client::Result<CommittedOffset>>>;

fn committed_of(
    side: &Side,
    answered: Option<Answered>,
) -> Result<BTreeMap<TopicPartition, CommittedOffset>> {
    let mut offsets = BTreeMap::new();
    let answered = match answered {
        Some(Err(error)) if error.code() == Some(ErrorCode::GroupIdNotFound) => None,
        other => other.transpose().map_err(side.blame())?,
    };
    for (partition, committed) in answered.unwrap_or_default() {
        let committed = committed.map_err(side.blame())?;
        offsets.extend((committed.offset >= 0).then_some((partition, committed)));
    }
    Ok(offsets)
}

/// What [`commit`] does with an offset that the group has already.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Existing {
    /// A later one stays: the group has read that far in this cluster.
    KeptIfLater,
    /// It is replaced.
    Replaced,
}

/// Commits the checkpoints of one group without members. Returns the offset that the group has for each now.
pub(crate) async fn commit(
    side: &Side,
    checkpoints: &[Checkpoint],
    existing: Existing,
    is_dry_run: bool,
) -> Result<Vec<Offset>> {
    let Some(group) = checkpoints.first().map(|it| it.group.as_str()) else {
        return Ok(Vec::new());
    };
    let committed = side.admin.committed_offsets(&[(group, None)]).await;
    let committed = committed_of(side, committed.map_err(side.blame())?.remove(group))?;
    let partitions: Vec<_> = checkpoints.iter().map(|it| it.partition.clone()).collect();
    let offsets = |spec| side.offsets(&partitions, spec, IsolationLevel::ReadUncommitted);
    let (starts, ends) = (
        offsets(OffsetSpec::Earliest).await?,
        offsets(OffsetSpec::Latest).await?,
    );
    let (mut offsets, mut changes) = (Vec::new(), Vec::new());
    for checkpoint in checkpoints {
        // Before the log's start, `auto.offset.reset=latest` would skip all that is there.
        let start = starts.get(&checkpoint.partition).cloned().transpose()?;
        let wanted = checkpoint.offsets.downstream.max(start.unwrap_or(0));
        let end = ends.get(&checkpoint.partition).cloned().transpose()?;
        if end.is_some_and(|end| end < wanted) {
            return Err(Error::State(format!(
                "{}: {} ends before offset {wanted}; it was created again, or has lost records",
                side.alias, checkpoint.partition
            )));
        }
        let had = committed.get(&checkpoint.partition).map(|it| it.offset);
        let kept = had
            .filter(|had| *had == wanted || (*had > wanted && existing == Existing::KeptIfLater));
        offsets.push(kept.unwrap_or(wanted));
        if kept.is_none() {
            let offset = NewOffset {
                metadata: checkpoint.metadata.clone(),
                ..NewOffset::from(wanted)
            };
            changes.push((checkpoint.partition.clone(), offset));
        }
    }
    if !is_dry_run && !changes.is_empty() {
        let altered = side.admin.alter_offsets(group, &changes).await;
        for altered in altered.map_err(side.blame())?.into_values() {
            altered.map_err(side.blame())?;
        }
    }
    Ok(offsets)
}

/// Translates the offsets of groups with what a running flow knows.
#[derive(Debug, Default)]
pub(crate) struct Translator {
    /// The last result for each group and partition of the source that needed reading, with the ids of both topics.
    earlier: HashMap<(String, TopicPartition), (Anchor, Ids)>,
}

type Ids = (Option<String>, Option<String>);

/// What the board says about an offset.
enum Known {
    Downstream(Offset),
    /// The logs have to be read.
    Between(Anchors, Ids),
}

impl Known {
    fn of(upstream: Offset, position: &Position, anchors: &Anchors) -> Self {
        let end = position.anchor().unwrap_or(Anchor::ORIGIN);
        match anchors.find(upstream) {
            // A group that is ahead of the mirror goes on with the next record that is copied.
            _ if upstream >= end.upstream => Self::Downstream(end.downstream),
            Found::Exact(downstream) if anchors.end_by(end.downstream) => {
                Self::Downstream(downstream)
            }
            Found::After(anchor) if anchor.downstream == end.downstream => {
                Self::Downstream(end.downstream)
            }
            _ => {
                let mut anchors = anchors.clone();
                anchors.push(Run {
                    count: 0,
                    ..Run::of_record(end)
                });
                Self::Between(
                    anchors,
                    (position.source_id.clone(), position.target_id.clone()),
                )
            }
        }
    }
}

impl Translator {
    /// The checkpoints of a group, for the partitions that are being copied.
    pub(crate) async fn checkpoints(
        &mut self,
        pair: &Pair,
        board: &Board,
        group: &Group,
    ) -> Result<Vec<Checkpoint>> {
        let mut checkpoints = Vec::new();
        for (partition, committed) in &group.offsets {
            let upstream = committed.offset;
            let known = board.resumed(partition, |at, anchors| Known::of(upstream, at, anchors));
            let downstream = match known {
                None => continue,
                Some(Known::Downstream(downstream)) => downstream,
                Some(Known::Between(anchors, ids)) => {
                    let key = (group.name.clone(), partition.clone());
                    let earlier = self.earlier.get(&key).filter(|(_, of)| *of == ids);
                    let downstream = match earlier.map(|(anchor, _)| *anchor) {
                        Some(same) if same.upstream == upstream => same.downstream,
                        earlier => {
                            let asked = (partition, upstream);
                            Box::pin(translate::downstream(pair, asked, &anchors, earlier)).await?
                        }
                    };
                    self.earlier
                        .insert(key, (Anchor::new(upstream, downstream), ids));
                    downstream
                }
            };
            checkpoints.push(Checkpoint {
                group: group.name.clone(),
                partition: pair.remote(partition),
                offsets: Anchor::new(upstream, downstream),
                metadata: committed.metadata.clone(),
            });
        }
        Ok(checkpoints)
    }
}

/// Writes checkpoints, and commits them if the flow is to, for as long as it is polled.
pub(crate) async fn watch(pair: Pair, board: Arc<Board>, every: Duration) {
    let mut writer = Writer {
        pair,
        board: Arc::clone(&board),
        pen: None,
        translator: Translator::default(),
        written: HashMap::new(),
        committed: HashMap::new(),
        committed_at: Instant::now(),
    };
    loop {
        sleep(every).await;
        board.on_outcome("checkpoints", Box::pin(writer.round()).await);
    }
}

struct Writer {
    pair: Pair,
    board: Arc<Board>,
    /// `None` until the topic exists.
    pen: Option<Pen>,
    translator: Translator,
    /// The last checkpoints of each group that were written, and that were committed.
    written: HashMap<String, Vec<Checkpoint>>,
    committed: HashMap<String, Vec<Checkpoint>>,
    committed_at: Instant,
}

impl Writer {
    /// A group that fails does not hold up the others.
    async fn round(&mut self) -> Result<()> {
        let (pair, rules) = (&self.pair, &self.pair.rules);
        let pen = match &self.pen {
            Some(pen) => pen,
            None => {
                let name = rules.naming.checkpoints(&pair.source.alias);
                journal::ensure(
                    &pair.target,
                    &name,
                    rules.own_topics.checkpoints_factor,
                    Past::Short,
                )
                .await?;
                self.pen.insert(Pen::new(&pair.target, &name)?)
            }
        };
        let groups = read(&pair.source, &rules.groups).await?;
        let exists = |name: &String| groups.binary_search_by(|it| it.name.cmp(name)).is_ok();
        self.translator.earlier.retain(|(name, _), _| exists(name));
        let (mut newest, mut entries, mut outcome) = (HashMap::new(), Vec::new(), Ok(()));
        for group in &groups {
            match self.translator.checkpoints(pair, &self.board, group).await {
                Ok(checkpoints) => {
                    let written = self.written.get(&group.name).map_or(&[][..], Vec::as_slice);
                    let news = checkpoints
                        .iter()
                        .enumerate()
                        .filter(|(at, it)| written.get(*at) != Some(it));
                    entries.extend(news.map(|(_, it)| it.encode()));
                    newest.insert(group.name.clone(), checkpoints);
                }
                Err(error) => outcome = outcome.and(Err(error)),
            }
        }
        // Some of them may be written although that fails.
        self.written.clear();
        pen.write(entries).await?;
        self.written = newest;
        if rules
            .sync_group_offsets
            .is_some_and(|every| self.committed_at.elapsed() >= every)
        {
            self.committed_at = Instant::now();
            outcome = outcome.and(self.commit_idle().await);
        }
        outcome
    }

    /// Commits the checkpoints of the groups that have no members in the target.
    async fn commit_idle(&mut self) -> Result<()> {
        let target = &self.pair.target;
        let busy = list(target).await?.into_iter().filter(has_members);
        let busy: std::collections::HashSet<String> = busy.map(|it| it.group_id).collect();
        self.committed
            .retain(|name, _| self.written.contains_key(name));
        let mut outcome: Result<(), Error> = Ok(());
        for (name, checkpoints) in &self.written {
            if busy.contains(name) || self.committed.get(name) == Some(checkpoints) {
                continue;
            }
            match commit(target, checkpoints, Existing::KeptIfLater, false).await {
                Ok(_offsets) => drop(self.committed.insert(name.clone(), checkpoints.clone())),
                Err(error) => outcome = outcome.and(Err(error)),
            }
        }
        outcome
    }
}
