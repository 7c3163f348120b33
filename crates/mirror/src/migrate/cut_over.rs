//! The end of a migration.

use std::sync::Arc;
use std::time::Duration;

use client::admin::{QuotaFilter, QuotaListing};
use tokio::time::{Instant, sleep};
use types::TopicPartition;

use super::{LOOK_EVERY, Look, Migration, Progress, gate};
use crate::board::Board;
use crate::flow::Work;
use crate::groups::{self, Existing, Group, Translator};
use crate::topics::configs::Stage;
use crate::verify::verify;
use crate::{Error, Result, Side, acls, topics};

/// Brokers learn of a setting within milliseconds. This long after the last topic was closed, all refuse records.
const CLOSING_TAKES: Duration = Duration::from_secs(2);
/// With fewer offsets left, it is the producers that a cut-over waits for, not the copying.
const BEHIND_MAX: i64 = 100_000;

/// How a migration ends.
#[derive(Clone, Copy, Debug)]
pub struct CutOver {
    /// Producers count as stopped when no record has come for this long.
    pub quiet_for: Duration,
    /// Whether the source's topics are closed for further records.
    pub closes_source: bool,
    /// Whether both clusters are read whole and compared before the groups move.
    pub compares: bool,
}

/// What has moved.
#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// Topics.
    pub topic_count: usize,
    /// Their partitions.
    pub partition_count: usize,
    /// Records, or keys of compacted topics, that were found in both clusters; `None` if they were not compared.
    pub compared_count: Option<u64>,
    /// Groups with offsets.
    pub group_count: usize,
    /// Rules of access.
    pub acl_count: usize,
    /// Limits of quotas.
    pub quota_count: usize,
}

impl Migration {
    /// Waits for the clients to stop, and completes the move. `work` is running.
    pub(super) async fn cut_over(
        &self,
        how: CutOver,
        work: &mut Option<Work>,
        board: &Arc<Board>,
        progress: &dyn Fn(Progress),
    ) -> Result<Summary> {
        let pair = &self.pair;
        let Some(running) = work.as_mut() else {
            return Err(Error::State("nothing is being copied".to_owned()));
        };
        let (look, groups) = tokio::select! {
            error = running.failed() => return Err(error),
            rest = Box::pin(self.bring_to_rest(how, board, progress)) => rest?,
        };
        if let Some(work) = work.take() {
            work.stop().await;
        }
        let mut summary = Summary {
            topic_count: look.listed.len(),
            partition_count: look.ends.len(),
            group_count: groups.len(),
            ..Summary::default()
        };
        if how.compares {
            summary.compared_count = Some(self.compare(progress).await?);
        }
        let mut translator = Translator::default();
        for group in &groups {
            let checkpoints = translator.checkpoints(pair, board, group).await?;
            let exists = |it: &&TopicPartition| {
                look.ends
                    .binary_search_by(|(known, _)| known.cmp(it))
                    .is_ok()
            };
            if checkpoints.len() < group.offsets.keys().filter(exists).count() {
                let message = format!(
                    "a topic of group {} has changed just now; run it again",
                    group.name
                );
                return Err(Error::State(message));
            }
            groups::commit(&pair.target, &checkpoints, Existing::Replaced, false).await?;
        }
        // A client that has come back meanwhile would have left something behind.
        let (later, later_groups) = (self.look(board).await?, self.groups().await?);
        if later.ends != look.ends || later_groups != groups {
            let message =
                "the source was used during the cut-over; stop its clients, and run it again";
            return Err(Error::State(message.to_owned()));
        }
        self.configure(board, &later, Stage::TakenOver).await?;
        summary.quota_count = self.copy_quotas().await?;
        if self.copies_acls {
            let (all, _unknown_count) = self.acls().await?;
            acls::create(&pair.target, &all).await?;
            summary.acl_count = all.len();
        }
        self.note_moved(&topics::source_names(&later.listed), true)
            .await?;
        Ok(summary)
    }

    /// Returns when the source is closed, if it is to be, and all that it has is copied.
    async fn bring_to_rest(
        &self,
        how: CutOver,
        board: &Board,
        progress: &dyn Fn(Progress),
    ) -> Result<(Look, Vec<Group>)> {
        let mut quiet_for = how.quiet_for;
        loop {
            let (look, groups) = self.wait_for_rest(quiet_for, board, progress).await?;
            if !how.closes_source {
                return Ok((look, groups));
            }
            self.configure(board, &look, Stage::Copying).await?;
            if gate::close_further(&self.pair, &look.listed, board).await? == 0 {
                board.tell("the topics of the source are closed for records".to_owned());
                return Ok((look, groups));
            }
            progress(Progress::Waiting("the topics to close".to_owned()));
            sleep(CLOSING_TAKES).await;
            quiet_for = Duration::ZERO;
        }
    }

    /// Waits until all is copied, no group has members, and nothing has been written for a while.
    async fn wait_for_rest(
        &self,
        quiet_for: Duration,
        board: &Board,
        progress: &dyn Fn(Progress),
    ) -> Result<(Look, Vec<Group>)> {
        let (mut ends, mut since) = (Vec::new(), Instant::now());
        let mut written_to = None;
        loop {
            let looked = async { Ok((self.look(board).await?, self.groups().await?)) };
            if let Some((look, groups)) = board.on_outcome("the cut-over", looked.await) {
                if look.ends != ends {
                    let changed = look
                        .ends
                        .iter()
                        .zip(&ends)
                        .find(|(now, before)| now != before);
                    written_to = changed.map(|(now, _)| Arc::clone(&now.0.topic));
                    (ends, since) = (look.ends.clone(), Instant::now());
                }
                if look.open.is_some() {
                    board.on_outcome(
                        "letting a transaction end",
                        gate::admit_markers(&self.pair, &look.listed).await,
                    );
                }
                let is_quiet = since.elapsed() >= quiet_for;
                let waiting = |what: String| Progress::Waiting(what);
                progress(
                    match (
                        &written_to,
                        groups.iter().find(|it| it.has_members),
                        &look.open,
                    ) {
                        (Some(topic), _, _) if !is_quiet && look.left_count < BEHIND_MAX => {
                            waiting(format!("the producers of {topic} to stop"))
                        }
                        _ if look.left_count > 0 => Progress::Copying {
                            left_count: look.left_count,
                        },
                        (_, Some(group), _) => {
                            waiting(format!("the members of group {} to stop", group.name))
                        }
                        (_, _, Some(partition)) => {
                            waiting(format!("a transaction in {partition} to end"))
                        }
                        _ if !is_quiet => waiting("the source to stay quiet".to_owned()),
                        _ => return Ok((look, groups)),
                    },
                );
            }
            sleep(LOOK_EVERY).await;
        }
    }

    /// The groups that have offsets in the topics that move, with those offsets.
    pub(super) async fn groups(&self) -> Result<Vec<Group>> {
        let mut groups = groups::read(&self.pair.source, &self.pair.rules.groups).await?;
        for group in &mut groups {
            group
                .offsets
                .retain(|it, _| topics::is_chosen(&self.pair, &it.topic));
        }
        groups.retain(|group| !group.offsets.is_empty());
        Ok(groups)
    }

    async fn configure(&self, board: &Board, look: &Look, stage: Stage) -> Result<()> {
        let routes = topics::prepare(&self.pair, board, &look.listed, Some(stage)).await?;
        routes.into_iter().try_for_each(|route| route.map(drop))
    }

    /// Returns the number of records, or fails if the clusters differ.
    async fn compare(&self, progress: &dyn Fn(Progress)) -> Result<u64> {
        let told = |done_count, count| progress(Progress::Comparing { done_count, count });
        let mut same_count = 0;
        for verified in verify(&self.pair, |_topic| true, told).await? {
            let findings = verified.findings?;
            let difference = match findings.missing {
                Some(offset) => format!("the copy lacks the record at offset {offset}"),
                None if findings.lag > 0 => format!("{} offsets are not copied", findings.lag),
                None if findings.extra_count > 0 => {
                    format!("the copy has {} more records", findings.extra_count)
                }
                None => {
                    same_count += findings.same_count;
                    continue;
                }
            };
            return Err(Error::State(format!(
                "{} differs: {difference}",
                verified.partition
            )));
        }
        Ok(same_count)
    }

    /// A limit that the target has already stays.
    async fn copy_quotas(&self) -> Result<usize> {
        let target = &self.pair.target;
        let (here, there) = (quotas(&self.pair.source).await?, quotas(target).await?);
        for (clients, kind, limit) in here.quotas.iter() {
            if there.quotas.get(clients, kind).is_none() {
                let altered = target
                    .admin
                    .alter_quota(clients, &[(kind, Some(limit))], false)
                    .await;
                altered.map_err(target.blame())?;
            }
        }
        Ok(here.quotas.iter().count())
    }
}

/// Brokers before 2.6 do not tell their quotas.
pub(super) async fn quotas(side: &Side) -> Result<QuotaListing> {
    match side.admin.describe_quotas(&QuotaFilter::default()).await {
        Err(client::Error::Unsupported { .. }) => Ok(QuotaListing::default()),
        listing => listing.map_err(side.blame()),
    }
}
