//! The requests of a transactional id to its coordinator, and to the coordinators of groups.

use std::collections::BTreeMap;
use std::time::Duration;

use protocol::Request;
use protocol::Str;
use protocol::messages::add_offsets_to_txn::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse};
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxnTopic,
};
use protocol::messages::end_txn::{EndTxnRequest, EndTxnResponse};
use protocol::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
    TxnOffsetCommitResponse,
};
use protocol::records::Outcome;
use types::{ErrorCode, ProducerIdAndEpoch, TopicPartition, Uuid};

use super::state::{AttemptCount, EndTxnAttempt};
use super::{GroupOffsets, TransactionProtocol, TxnGroupMember};
use crate::by_topic::by_topic;
use crate::request::RequestTarget;
use crate::{Client, Error, Result};

const TRANSACTION_VERSION: &str = "transaction.version";
/// The last version of `AddPartitionsToTxn` for clients. Later ones are for brokers.
const ADD_PARTITIONS_MAX: i16 = 3;
/// The last version of `EndTxn` and of `TxnOffsetCommit` in the first protocol. A broker tells the protocols apart by
/// the version of each request.
const FIRST_PROTOCOL_MAX: i16 = 4;
/// The last version of `TxnOffsetCommit` that names topics by name, not by id.
const NAMES_UNTIL: i16 = 5;

/// Sends requests to the current coordinator of one transactional id.
#[derive(Debug, Clone)]
pub(crate) struct TxnCoordinatorClient {
    client: Client,
    id: Str,
}

impl TxnCoordinatorClient {
    pub(crate) fn new(client: Client, transactional_id: &str) -> Self {
        let id = Str::from(transactional_id);
        Self { client, id }
    }

    pub(super) fn id(&self) -> Str {
        self.id.clone()
    }

    /// The protocol that the cluster offers. Brokers tell it when a connection is opened.
    pub(super) fn protocol(&self) -> TransactionProtocol {
        match self.client.finalized_level(TRANSACTION_VERSION) {
            ..2 => TransactionProtocol::V1,
            _ => TransactionProtocol::V2,
        }
    }

    /// Gets the next epoch: of the `current` one, or with `NONE` of any producer that has the id.
    pub(crate) async fn init(
        &self,
        timeout: Duration,
        current: ProducerIdAndEpoch,
    ) -> Result<ProducerIdAndEpoch> {
        let make = |_version| InitProducerIdRequest {
            transactional_id: Some(self.id()),
            transaction_timeout_ms: i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX),
            producer_id: current.id.0,
            producer_epoch: current.epoch.0,
        };
        let check = |it: &InitProducerIdResponse| self.check(it.error_code, "take");
        let (response, _) = self.ask(self.target(), i16::MAX, make, check).await?;
        let (id, epoch) = (response.producer_id, response.producer_epoch);
        Ok(ProducerIdAndEpoch::new(id, epoch))
    }

    /// Adds partitions to the transaction, all or none.
    pub(crate) async fn add_partitions(
        &self,
        identity: ProducerIdAndEpoch,
        partitions: &[TopicPartition],
    ) -> Result<AttemptCount> {
        let topics = by_topic(partitions);
        let topic = |(name, partitions): (&&str, &Vec<i32>)| AddPartitionsToTxnTopic {
            name: Str::from(*name),
            partitions: partitions.clone(),
        };
        let make = |_version| AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.id(),
            v3_and_below_producer_id: identity.id.0,
            v3_and_below_producer_epoch: identity.epoch.0,
            v3_and_below_topics: topics.iter().map(topic).collect(),
            ..AddPartitionsToTxnRequest::default()
        };
        let check = |response: &AddPartitionsToTxnResponse| {
            let topics = response.results_by_topic_v3_and_below.iter();
            let all = topics.flat_map(|t| t.results_by_partition.iter().map(move |p| (t, p)));
            // If one partition is refused, the others are not attempted.
            let is_follow_up = |code| code == ErrorCode::OperationNotAttempted.to_wire();
            let failed = all.filter(|(_, it)| it.partition_error_code != 0);
            match failed.min_by_key(|(_, it)| is_follow_up(it.partition_error_code)) {
                None => Ok(()),
                Some((topic, it)) => {
                    let what = format!("add {}-{} to", topic.name, it.partition_index);
                    self.check(it.partition_error_code, &what)
                }
            }
        };
        let asked = self.ask(self.target(), ADD_PARTITIONS_MAX, make, check);
        Ok(asked.await?.1)
    }

    /// Adds the partition with a group's offsets to the transaction.
    pub(super) async fn add_group(
        &self,
        identity: ProducerIdAndEpoch,
        group: &str,
    ) -> Result<AttemptCount> {
        let make = |_version| AddOffsetsToTxnRequest {
            transactional_id: self.id(),
            producer_id: identity.id.0,
            producer_epoch: identity.epoch.0,
            group_id: Str::from(group),
        };
        let what = format!("add group {group} to");
        let check = |it: &AddOffsetsToTxnResponse| self.check(it.error_code, &what);
        let asked = self.ask(self.target(), i16::MAX, make, check);
        Ok(asked.await?.1)
    }

    /// Writes offsets that are pending until the transaction ends.
    pub(super) async fn commit_offsets(
        &self,
        identity: ProducerIdAndEpoch,
        protocol: TransactionProtocol,
        member: &TxnGroupMember,
        offsets: &GroupOffsets,
    ) -> Result<AttemptCount> {
        let group = offsets.group_id();
        let topics = topics(offsets);
        let cap = match protocol {
            TransactionProtocol::V1 => FIRST_PROTOCOL_MAX,
            TransactionProtocol::V2 if topics.iter().any(|it| it.topic_id.is_zero()) => NAMES_UNTIL,
            TransactionProtocol::V2 => i16::MAX,
        };
        let make = |_version| TxnOffsetCommitRequest {
            transactional_id: self.id(),
            group_id: Str::from(group),
            producer_id: identity.id.0,
            producer_epoch: identity.epoch.0,
            generation_id_or_member_epoch: member.generation,
            member_id: Str::from(member.member_id.as_str()),
            group_instance_id: member.instance_id.as_deref().map(Str::from),
            topics: topics.clone(),
        };
        let check = |response: &TxnOffsetCommitResponse| {
            for topic in &response.topics {
                for partition in &topic.partitions {
                    Error::check(partition.error_code, None, || {
                        let by_id = topics.iter().find(|it| it.topic_id == topic.topic_id);
                        let name = by_id.filter(|_| topic.name.is_empty());
                        let name = name.map_or(&topic.name, |asked| &asked.name);
                        let index = partition.partition_index;
                        format!("commit of group {group} for {name}-{index}")
                    })?;
                }
            }
            Ok(())
        };
        let asked = self.ask(RequestTarget::PendingOffsets(group), cap, make, check);
        Ok(asked.await?.1)
    }

    /// Commits or aborts. Returns the identity for the next transaction, in the second protocol.
    pub(super) async fn end(
        &self,
        identity: ProducerIdAndEpoch,
        protocol: TransactionProtocol,
        outcome: Outcome,
        on_try: impl Fn(EndTxnAttempt),
    ) -> Result<Option<ProducerIdAndEpoch>> {
        let cap = match protocol {
            TransactionProtocol::V1 => FIRST_PROTOCOL_MAX,
            TransactionProtocol::V2 => i16::MAX,
        };
        let committed = outcome == Outcome::Commit;
        let what = if committed { "commit of" } else { "abort of" };
        let make = |_version| {
            on_try(EndTxnAttempt::Sent);
            EndTxnRequest {
                transactional_id: self.id(),
                producer_id: identity.id.0,
                producer_epoch: identity.epoch.0,
                committed,
            }
        };
        let check = |response: &EndTxnResponse| {
            if let Some(ErrorCode::ConcurrentTransactions | ErrorCode::CoordinatorLoadInProgress) =
                ErrorCode::from_wire(response.error_code)
            {
                on_try(EndTxnAttempt::PutOff);
            }
            self.check(response.error_code, what)
        };
        let (response, _) = self.ask(self.target(), cap, make, check).await?;
        let next = ProducerIdAndEpoch::new(response.producer_id, response.producer_epoch);
        Ok((response.producer_id >= 0).then_some(next))
    }

    /// Repeats a request while that may help. Returns a response only if `check` finds no error in it.
    async fn ask<R: Request>(
        &self,
        target: RequestTarget<'_>,
        cap: i16,
        make: impl Fn(i16) -> R,
        check: impl Fn(&R::Response) -> Result<()>,
    ) -> Result<(R::Response, AttemptCount)> {
        let (_version, answered) = self
            .client
            .request_noting_retries(cap, target, make, &check)
            .await?;
        check(&answered.response)?;
        let tries = if answered.is_repeated {
            AttemptCount::Several
        } else {
            AttemptCount::One
        };
        Ok((answered.response, tries))
    }

    fn target(&self) -> RequestTarget<'_> {
        RequestTarget::Transaction(&self.id)
    }

    fn check(&self, code: i16, what: &str) -> Result<()> {
        Error::check(code, None, || {
            format!("{what} transactional id {}", self.id)
        })
    }
}

fn topics(offsets: &GroupOffsets) -> Vec<TxnOffsetCommitRequestTopic> {
    let mut topics: BTreeMap<(&str, Uuid), Vec<_>> = BTreeMap::new();
    for (key, progress) in &offsets.offsets {
        let partitions = topics.entry((&key.topic, progress.topic_id)).or_default();
        partitions.push(TxnOffsetCommitRequestPartition {
            partition_index: key.partition,
            committed_offset: progress.new.offset,
            committed_leader_epoch: progress.new.leader_epoch,
            committed_metadata: Some(Str::from(progress.new.metadata.as_str())),
        });
    }
    let topic = |((name, topic_id), partitions): ((&str, Uuid), _)| TxnOffsetCommitRequestTopic {
        name: Str::from(name),
        topic_id,
        partitions,
    };
    topics.into_iter().map(topic).collect()
}
