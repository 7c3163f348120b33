//! Asking a group: to its shard, and what becomes of the answer.

use coordinator::host::Refusal;
use coordinator::{Answer, Caller, Request};
use protocol::records::Marker;
use tokio::sync::oneshot;
use tokio::sync::oneshot::error::TryRecvError;
use types::ErrorCode;

use super::Groups;
use super::host::Client;
use crate::partition::{Appended, Partition, VerificationGuard};

/// A question to a group that is under way, or answered.
#[derive(Debug)]
pub(crate) enum Asked {
    /// There is nothing to wait for.
    Now(Answer),
    /// The group has something to wait for: other members, or other replicas.
    Later {
        /// Ends without an answer when this broker coordinates the group no more.
        receiver: oneshot::Receiver<Answer>,
        /// What to say then.
        refusal: Box<Answer>,
    },
}

impl Asked {
    /// The answer.
    ///
    /// # Cancel safety
    /// The answer is lost if the future is dropped; what was decided stays decided.
    pub(crate) async fn answer(self) -> Answer {
        match self {
            Self::Now(answer) => answer,
            Self::Later { receiver, refusal } => receiver.await.unwrap_or(*refusal),
        }
    }
}

impl Groups {
    /// Asks the group that the request names. The ticket is for offsets in a transaction.
    pub(crate) fn ask(
        &self,
        caller: &Caller,
        request: &Request,
        guard: VerificationGuard,
    ) -> Asked {
        let (sender, mut receiver) = oneshot::channel();
        if let Err(refusal) = self.decide(caller, request, guard, sender) {
            return Asked::Now(refusal.answer(request));
        }
        let refusal = || Refusal::NotHere.answer(request);
        match receiver.try_recv() {
            Ok(answer) => Asked::Now(answer),
            Err(TryRecvError::Empty) => Asked::Later {
                receiver,
                refusal: Box::new(refusal()),
            },
            Err(TryRecvError::Closed) => Asked::Now(refusal()),
        }
    }

    fn decide(
        &self,
        caller: &Caller,
        request: &Request,
        guard: VerificationGuard,
        client: Client,
    ) -> Result<(), Refusal> {
        request.check_names()?;
        let index = self.places().map(|it| it.partition_of(request.group_id()));
        let hosted = index.and_then(|index| self.shards.get(index));
        let decided = self.visit(&*hosted.ok_or(Refusal::NotHere)?, |shard, broker, at| {
            broker.guard = guard;
            shard.ask(broker, at, caller, request, client)
        });
        decided.unwrap_or(Err(Refusal::NotHere))
    }

    /// Ends a transaction in a partition of `__consumer_offsets`: its offsets count from now on, or never.
    ///
    /// # Errors
    /// The code for the transaction's coordinator.
    pub(crate) fn append_marker(
        &self,
        partition: &Partition,
        marker: Marker,
    ) -> Result<Appended, ErrorCode> {
        let elsewhere = ErrorCode::NotLeaderOrFollower;
        let hosted = self
            .shards
            .get(partition.topic_partition().partition)
            .ok_or(elsewhere)?;
        let mut appended = Err(elsewhere);
        let told = self.visit(&hosted, |shard, _broker, at| {
            shard.on_marker(marker, || {
                appended = partition.append_marker(marker, hosted.led_since, at.now.wall_ms);
                appended.map(|it| it.end_offset)
            })
        });
        told.unwrap_or(Err(elsewhere)).and(appended)
    }
}
