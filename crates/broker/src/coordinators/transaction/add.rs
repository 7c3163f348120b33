//! Adds partitions to a transaction at its coordinator, or looks whether they are in it: `AddPartitionsToTxn`, whether a
//! producer has sent it, another broker, or a leader on this one.

use std::sync::Arc;

use coordinator::transaction::{TransactionRequest, TransactionResponse, TransactionVersion};
use futures_util::future::join_all;
use metadata::{MetadataImage, TopicImage};
use protocol::Str;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    AddPartitionsToTxnResult, AddPartitionsToTxnTopic, AddPartitionsToTxnTopicResult,
};
use types::{ErrorCode, PartitionIndex, ProducerIdAndEpoch, TopicId, TopicPartition};

use crate::coordinators::BrokerCoordinators;

/// Finds the topic that a request names, or the code that says why not.
pub(crate) type TopicResolver<'a> =
    &'a dyn for<'i> Fn(&'i MetadataImage, &str) -> Result<&'i TopicImage, ErrorCode>;

/// As clients name topics.
pub(crate) fn find_by_name<'i>(
    image: &'i MetadataImage,
    name: &str,
) -> Result<&'i TopicImage, ErrorCode> {
    image.topic(name).ok_or(ErrorCode::UnknownTopicOrPartition)
}

/// Our leaders write a topic's id in the place of its name. A coordinator that still knows a former topic of that name
/// would take the partition for deleted next, and send it no marker.
pub(super) fn topic_by_id(id: TopicId, index: PartitionIndex) -> AddPartitionsToTxnTopic {
    AddPartitionsToTxnTopic {
        name: id.to_string().into(),
        partitions: vec![index],
    }
}

/// Finds what [`topic_by_id`] has named.
pub(crate) fn find_by_id<'i>(
    image: &'i MetadataImage,
    id: &str,
) -> Result<&'i TopicImage, ErrorCode> {
    let topic = id
        .parse()
        .ok()
        .and_then(|id| image.topic_by_id(TopicId(id)));
    topic.ok_or(ErrorCode::UnknownTopicOrPartition)
}

/// One transaction of an `AddPartitionsToTxn` request.
#[derive(Clone, Debug)]
pub(crate) struct AddPartitionsParams {
    pub(crate) id: Str,
    pub(crate) producer: ProducerIdAndEpoch,
    pub(crate) topics: Vec<AddPartitionsToTxnTopic>,
    /// The transaction version with which to add the partitions, or `None` to only verify them.
    pub(crate) protocol: Option<TransactionVersion>,
}

impl AddPartitionsParams {
    /// Asks the coordinator on this broker before this returns. If a topic is not found or not allowed, or a partition
    /// does not exist, nothing is attempted.
    pub(crate) fn ask(
        self,
        state: &BrokerCoordinators,
        find: TopicResolver<'_>,
    ) -> impl Future<Output = Vec<AddPartitionsToTxnTopicResult>> + Send + use<> {
        let asked = self.partitions(state, find).map(|partitions| {
            let producer = self.producer;
            let request = match self.protocol {
                Some(protocol) => TransactionRequest::Add {
                    producer,
                    partitions,
                    protocol,
                },
                None => TransactionRequest::Verify {
                    producer,
                    partitions,
                },
            };
            state.transactions.handle(&self.id, request)
        });
        async move {
            let answer = match asked {
                Ok(asked) => asked.await,
                Err(codes) => return self.results(codes.into_iter()),
            };
            match answer {
                TransactionResponse::Verified(belongs) => {
                    self.results(belongs.into_iter().map(|belongs| match belongs {
                        true => ErrorCode::None,
                        false => ErrorCode::TransactionAbortable,
                    }))
                }
                TransactionResponse::Refused(code) => self.refused(code),
                _ => self.refused(ErrorCode::None),
            }
        }
    }

    /// The same code for all partitions.
    pub(crate) fn refused(&self, code: ErrorCode) -> Vec<AddPartitionsToTxnTopicResult> {
        self.results(std::iter::repeat(code))
    }

    /// # Errors
    /// A code for each partition.
    fn partitions(
        &self,
        state: &BrokerCoordinators,
        find: TopicResolver<'_>,
    ) -> Result<Vec<TopicPartition>, Vec<ErrorCode>> {
        let image = state.core.image();
        let unknown = ErrorCode::UnknownTopicOrPartition;
        let mut found = Vec::new();
        for topic in &self.topics {
            let known = find(&image, &topic.name);
            found.extend(topic.partitions.iter().map(|index| {
                let known = known?;
                known.partition(*index).ok_or(unknown)?;
                Ok(TopicPartition::new(Arc::clone(known.name()), *index))
            }));
        }
        if found.iter().all(Result::is_ok) {
            return Ok(found.into_iter().flatten().collect());
        }
        let code = |it: Result<_, _>| it.err().unwrap_or(ErrorCode::OperationNotAttempted);
        Err(found.into_iter().map(code).collect())
    }

    fn results(
        &self,
        mut codes: impl Iterator<Item = ErrorCode>,
    ) -> Vec<AddPartitionsToTxnTopicResult> {
        let result = |topic: &AddPartitionsToTxnTopic| AddPartitionsToTxnTopicResult {
            name: topic.name.clone(),
            results_by_partition: (topic.partitions.iter().zip(&mut codes))
                .map(|(index, code)| AddPartitionsToTxnPartitionResult {
                    partition_index: *index,
                    partition_error_code: code.to_wire(),
                })
                .collect(),
        };
        self.topics.iter().map(result).collect()
    }
}

/// Versions 4 and 5, which brokers send: many transactions at once, and of protocol v2 unless they only verify.
pub(crate) fn add_batched(
    state: &BrokerCoordinators,
    request: AddPartitionsToTxnRequest,
    find: TopicResolver<'_>,
) -> impl Future<Output = AddPartitionsToTxnResponse> + Send + use<> {
    let asked = request.transactions.into_iter().map(|transaction| {
        let transactional_id = transaction.transactional_id;
        let addition = AddPartitionsParams {
            id: transactional_id.clone(),
            producer: ProducerIdAndEpoch::new(transaction.producer_id, transaction.producer_epoch),
            topics: transaction.topics,
            protocol: (!transaction.verify_only).then_some(TransactionVersion::V2),
        };
        let asked = addition.ask(state, find);
        async move {
            let topic_results = asked.await;
            AddPartitionsToTxnResult {
                transactional_id,
                topic_results,
            }
        }
    });
    let all = join_all(asked);
    async move {
        AddPartitionsToTxnResponse {
            results_by_transaction: all.await,
            ..AddPartitionsToTxnResponse::default()
        }
    }
}
