//! What a leader does beside replicating: it shows those who follow that it lives, and steps down when
//! it has lost the majority.
//!
//! Signs of life have streams of their own, so that no disk stands in front of them. They stop when
//! openraft's task is stuck: a leader that cannot decide has to be replaced.

use std::time::Duration;

use openraft::error::Fatal;
use rpc::proto::quorum::v1 as wire;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until, timeout};
use tonic::{Status, Streaming};
use types::{DirectoryId, NodeId};

use super::contact::{self, LeaderKey, LeaderLoss};
use super::local::{LocalQuorumNode, leading_vote};
use super::raft_types::Vote;
use super::wire::vote_to_wire;

/// How long a follower that has heard of this leader first waits for it to know of itself.
const OWN_LEADERSHIP_TIMEOUT: Duration = Duration::from_millis(200);
/// Between two looks whether openraft's task gets on, beside the rest of a heartbeat's interval.
const PULSE_INTERVAL: Duration = Duration::from_millis(400);
/// A task that wakes so much later than it wanted was not looking.
const LAG_MAX: Duration = Duration::from_millis(250);

/// One follower's stream, as long as this node leads.
pub(super) struct FollowerStream {
    pub(super) local: LocalQuorumNode,
    pub(super) from: u64,
    /// [`DirectoryId::ZERO`] if the follower's version does not send it.
    pub(super) from_directory_id: DirectoryId,
    /// Whom the follower takes for its leader.
    pub(super) leader: LeaderKey,
    pub(super) requests: Streaming<wire::FollowRequest>,
    pub(super) beats: mpsc::Sender<Result<wire::Beat, Status>>,
}

impl FollowerStream {
    pub(super) async fn run(mut self) {
        match self.own_reign().await {
            Some(vote) if self.has_follower() => self.beat(vote).await,
            // The quorum has forgotten it. Without beats it notices, and asks to be taken in again.
            Some(_) => {}
            // It is not this node any more, or never was.
            None => self.say_last(None).await,
        }
    }

    /// The vote with which this node leads, if that is what the follower means.
    async fn own_reign(&self) -> Option<Vote> {
        let mut metrics = self.local.metrics();
        let leading = metrics.wait_for(|metrics| {
            leading_vote(metrics).is_some_and(|vote| contact::key(&vote) >= self.leader)
        });
        let metrics = timeout(OWN_LEADERSHIP_TIMEOUT, leading).await.ok()?.ok()?;
        leading_vote(&metrics)
    }

    /// A replaced disk is no follower: its responses must not extend the lease on behalf of its replacement.
    fn has_follower(&self) -> bool {
        let membership = self.local.membership();
        membership.get_node(&self.from).is_some_and(|node| {
            node.directory_id == self.from_directory_id
                || [node.directory_id, self.from_directory_id].contains(&DirectoryId::ZERO)
        })
    }

    async fn beat(&mut self, vote: Vote) {
        let mut metrics = self.local.metrics();
        let mut resigned = self.local.resigned.subscribe();
        let opened = self.local.uptime.now();
        let mut next_beat = Instant::now();
        self.local.followers.on_beat(self.from);
        loop {
            tokio::select! {
                request = self.requests.message() => match request {
                    Ok(Some(answer)) if self.has_follower() => {
                        self.local.followers.on_beat(self.from);
                        let now = self.local.uptime.now();
                        if let Some(sent_at) = sent_at(opened, now, answer.beat_sent_ms) {
                            self.local.followers.on_answer(self.from, sent_at);
                        }
                    }
                    Ok(_) | Err(_) => return,
                },
                changed = metrics.changed() => {
                    if changed.is_err() {
                        // openraft has ended, and this process will. The followers need not wait for its silence.
                        return self.say_last(None).await;
                    }
                    if leading_vote(&metrics.borrow_and_update()) != Some(vote) {
                        let resigned = *resigned.borrow();
                        let own = resigned.filter(|r| r.term == vote.leader_id.term);
                        return self.say_last(own.and_then(|r| r.successor)).await;
                    }
                    if !self.has_follower() {
                        return;
                    }
                }
                _ = resigned.changed() => {
                    let resigned = *resigned.borrow_and_update();
                    if let Some(own) = resigned.filter(|r| r.term == vote.leader_id.term) {
                        return self.say_last(own.successor).await;
                    }
                }
                () = sleep_until(next_beat) => {
                    next_beat = self.local.next_beat();
                    if self.local.pulse.is_alive() {
                        // A follower that does not take its beats has enough of them already.
                        let _is_taken = self.beats.try_send(Ok(wire::Beat {
                            vote: Some(vote_to_wire(&vote)),
                            resigned: false,
                            successor: NodeId::NONE.0,
                            sent_ms: sent_ms(self.local.uptime.now().saturating_sub(opened)),
                        }));
                    }
                }
            }
        }
    }

    async fn say_last(&self, successor: Option<NodeId>) {
        let (term, node) = self.leader;
        let beat = wire::Beat {
            vote: Some(vote_to_wire(&Vote::new_committed(term, node))),
            resigned: true,
            successor: successor.unwrap_or(NodeId::NONE).0,
            sent_ms: 0,
        };
        // Who does not listen any more needs no last word.
        let _is_taken = timeout(OWN_LEADERSHIP_TIMEOUT, self.beats.send(Ok(beat))).await;
    }
}

/// The time since the stream was opened, as a beat says it: rounded down, and never 0.
fn sent_ms(since_opened: Duration) -> u64 {
    let ms = u64::try_from(since_opened.as_millis()).unwrap_or(u64::MAX);
    ms.saturating_add(1)
}

/// When the beat was sent that an answer names; `None` if it names none that can be.
fn sent_at(opened: Duration, now: Duration, sent_ms: u64) -> Option<Duration> {
    let sent_at = opened.checked_add(Duration::from_millis(sent_ms.checked_sub(1)?))?;
    (sent_at <= now).then_some(sent_at)
}

/// Feels the pulse until openraft has stopped.
pub(super) async fn feel_pulse(local: LocalQuorumNode) {
    while let Ok(responds) = local.core_responds().await {
        if responds {
            local.pulse.feel();
        }
        sleep_until(local.next_beat() + PULSE_INTERVAL).await;
    }
}

/// Steps down whenever no majority follows any more. Others may lead by then, and who waits for an
/// answer here has to ask them.
pub(super) async fn check_majority(local: LocalQuorumNode) {
    let mut metrics = local.metrics();
    loop {
        let leading = metrics.wait_for(|metrics| leading_vote(metrics).is_some());
        let vote = match leading.await {
            Ok(metrics) => leading_vote(&metrics),
            Err(_stopped) => return,
        };
        let Some(vote) = vote else { continue };
        if reign(&local, vote).await.is_err() {
            return;
        }
    }
}

async fn reign(local: &LocalQuorumNode, vote: Vote) -> Result<(), Fatal<u64>> {
    let within = local.timing.election_timeout_max;
    let mut grace_until = Instant::now() + within * 2;
    local
        .listening_since
        .send_replace(Some((vote, Instant::now())));
    loop {
        let metrics = local.metrics().borrow().clone();
        if leading_vote(&metrics) != Some(vote) {
            // The node that has deposed this leader need not have won.
            let loss = LeaderLoss::Resigned { successor: None };
            local.contact.lost(contact::key(&vote), loss);
            return Ok(());
        }
        let membership = metrics.membership_config.membership();
        let has_majority = local.followers.has_majority(membership, local.id(), within);
        if has_majority || Instant::now() < grace_until {
            local.contact.heard(&vote);
        } else {
            tracing::warn!(
                term = vote.leader_id.term,
                "lost contact with the majority of the voters; resigning as quorum leader"
            );
            local.contact.lost(
                contact::key(&vote),
                LeaderLoss::Resigned { successor: None },
            );
            return local.resign(vote, None).await;
        }
        let planned = local.next_beat();
        sleep_until(planned).await;
        // While this node was held up, it could not take in what others said.
        if planned.elapsed() > LAG_MAX {
            grace_until = Instant::now() + within;
        }
        if planned.elapsed() > within {
            local
                .listening_since
                .send_replace(Some((vote, Instant::now())));
        }
    }
}
