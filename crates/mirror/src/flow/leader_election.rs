//! Elects the one process that runs a flow: the member of a group in the target that is assigned
//! partition 0 of a topic.
//!
//! MirrorMaker 2's workers join the same group. A group accepts members of one protocol only, so a
//! mirror waits while MirrorMaker 2 runs and takes over when it stops.

use std::time::Duration;

use client::group::{Assignor, Selection};
use client::{ConsumerConfig, GroupConfig, GroupConsumer};
use tokio::time::{sleep, timeout};
use types::{ErrorCode, TopicPartition};

use crate::flow_state::FlowState;
use crate::{AliasedCluster, Result};

/// After this time another process goes on for one that was killed. Brokers allow 6 s at the least.
const SESSION_TIMEOUT: Duration = Duration::from_secs(8);
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// It is also the timeout of `JoinGroup`, to which a coordinator whose machine has died never responds.
const POLL_INTERVAL_MAX: Duration = Duration::from_secs(20);
const TRY_EVERY: Duration = Duration::from_secs(1);
/// A member that cannot leave in this time is removed after its session.
const LEAVE_WITHIN: Duration = Duration::from_secs(3);

/// This process's membership in the election group.
#[derive(Debug)]
pub(crate) struct LeaderElection {
    side: AliasedCluster,
    group: String,
    partition: TopicPartition,
    member: Option<GroupConsumer>,
}

impl LeaderElection {
    /// The topic must exist.
    pub(crate) async fn new(target: &AliasedCluster, group: &str, topic: &str) -> Result<Self> {
        Ok(Self {
            side: target.again().await?,
            group: group.to_owned(),
            partition: TopicPartition::new(topic, 0),
            member: None,
        })
    }

    /// Waits until it is this process's turn. Cancel-safe.
    pub(crate) async fn take(&mut self, flow_state: &FlowState) -> Result<()> {
        let mut is_told = false;
        loop {
            let was_settled = self.is_settled();
            let other = match self.is_elected().await {
                Ok(true) => return Ok(()),
                Ok(false) if !is_told && was_settled && self.is_held_by_other().await => {
                    "another mirror"
                }
                Ok(false) => continue,
                Err(error) if error.code() == Some(ErrorCode::InconsistentGroupProtocol) => {
                    sleep(TRY_EVERY).await;
                    "MirrorMaker 2"
                }
                Err(error) => return Err(error),
            };
            if !std::mem::replace(&mut is_told, true) {
                flow_state.forget_failure(super::FLOW_SUBJECT);
                flow_state.notify(format!("{other} runs this flow; standing by"));
            }
        }
    }

    fn is_settled(&self) -> bool {
        self.member.as_ref().is_some_and(GroupConsumer::is_settled)
    }

    /// Asks the coordinator, because an empty assignment does not prove that another member exists: the consumer applies
    /// an assignment only in its next poll, and gets none before it has the metadata of a new topic.
    async fn is_held_by_other(&self) -> bool {
        let described = self.side.admin.describe_groups(&[&self.group]).await;
        let mut groups = described.into_iter().flat_map(|all| all.into_values());
        groups.any(|group| group.is_ok_and(|group| group.members.len() > 1)) && self.is_settled()
    }

    /// Stays in the group until the turn is over. Cancel-safe.
    pub(crate) async fn lost(&mut self) -> Result<()> {
        while self.is_elected().await? {}
        Ok(())
    }

    /// Whether it is this process's turn.
    async fn is_elected(&mut self) -> Result<bool> {
        let member = match &mut self.member {
            Some(member) => member,
            None => self
                .member
                .insert(join(&self.side, &self.group, &self.partition.topic)?),
        };
        match member.poll(POLL_INTERVAL).await {
            Ok(_records) => Ok(member.assignment().contains(&self.partition)),
            Err(error) => {
                self.leave().await;
                Err(self.side.blame()(error))
            }
        }
    }

    /// Lets the next process go on at once.
    pub(crate) async fn leave(&mut self) {
        if let Some(member) = self.member.take() {
            drop(timeout(LEAVE_WITHIN, member.close()).await);
        }
    }
}

fn join(side: &AliasedCluster, group: &str, topic: &str) -> Result<GroupConsumer> {
    let config = GroupConfig {
        group_id: group.to_owned(),
        // With it, a member that joins takes nothing from the one that works.
        assignors: vec![Assignor::CooperativeSticky],
        session_timeout: SESSION_TIMEOUT,
        heartbeat_interval: HEARTBEAT_INTERVAL,
        poll_interval_max: POLL_INTERVAL_MAX,
        is_auto_commit: false,
        ..GroupConfig::default()
    };
    let (client, selection) = (side.client().clone(), Selection::topics([topic]));
    GroupConsumer::new(client, ConsumerConfig::default(), config, selection).map_err(side.blame())
}
