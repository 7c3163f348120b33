//! Single `Produce` requests, for callers that build their own batches and keep their own sequences.

use std::sync::Arc;
use std::time::Duration;

use protocol::messages::produce::ProduceRequest;
use protocol::{ApiKey, RecordSet};
use types::{Offset, PartitionIndex};

use super::wire::{self, ProduceResults};
use crate::connection::BrokerConnection;
use crate::metadata::Topic;
use crate::{Acks, Client, Result};

/// A batch that is ready to be sent.
#[derive(Debug, Clone)]
pub struct SealedBatch {
    /// The topic.
    pub topic: Arc<Topic>,
    /// The partition.
    pub partition: PartitionIndex,
    /// One batch with its header.
    pub records: RecordSet,
}

/// A connection to one broker, on which requests arrive in the order of the calls. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Appender {
    connection: Arc<BrokerConnection>,
    request_timeout: Duration,
}

impl Client {
    /// Connects to a broker, unless there is a connection.
    ///
    /// # Errors
    /// The broker is unknown or cannot be reached.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn appender(&self, node_id: i32) -> Result<Appender> {
        Ok(Appender {
            connection: self.broker(node_id).await?,
            request_timeout: self.config().request_timeout,
        })
    }
}

impl Appender {
    /// Sends one request with `acks=all` at once, with at most one batch for each partition. It is not repeated. The
    /// future has the base offset of each batch, or why it failed. A batch that failed may have been written.
    pub fn append(
        &self,
        batches: Vec<SealedBatch>,
    ) -> impl Future<Output = Vec<Result<Offset>>> + Send + use<> {
        let connection = Arc::clone(&self.connection);
        let cap = wire::cap_for(batches.iter().map(|batch| &*batch.topic));
        let versions = &connection.versions;
        let version = versions.choose_up_to(ApiKey::Produce, cap, &connection.address);
        let sent = version.and_then(|version| {
            let request = self.request(&batches, version);
            connection.send_within(&request, version, self.request_timeout)
        });
        async move {
            let answered = async {
                let response = sent?.await;
                response.map_err(|error| connection.error(ApiKey::Produce, &error))
            };
            match answered.await {
                Err(error) => vec![Err(error); batches.len()],
                Ok(response) => {
                    let answers = ProduceResults::of(&response);
                    let answered = batches.iter();
                    let answered = answered.map(|it| answers.accepted(&it.topic, it.partition));
                    answered.map(|answer| Ok(answer?.base_offset)).collect()
                }
            }
        }
    }

    fn request(&self, batches: &[SealedBatch], version: i16) -> ProduceRequest {
        let batches = batches.iter();
        let batches = batches.map(|it| (&*it.topic, it.partition, it.records.clone()));
        ProduceRequest {
            transactional_id: None,
            acks: Acks::All.to_wire(),
            timeout_ms: i32::try_from(self.request_timeout.as_millis()).unwrap_or(i32::MAX),
            topic_data: wire::by_topic(batches, version),
        }
    }
}
