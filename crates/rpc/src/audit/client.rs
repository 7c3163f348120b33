//! The client of an audit.

use std::collections::VecDeque;
use std::time::Duration;

use tonic::transport::Channel;
use tonic::{Request, Status, Streaming};

use super::model::{
    AuditError, AuditRange, AuditedReplica, BatchSummary, ChunkDigest, DataLossReport, PartitionId,
};
use super::wire as convert;
use crate::proto::audit::v1 as wire;
use crate::proto::audit::v1::audit_client;
use crate::transport::{PeerConnector, TransportConfig};

/// Why an audit fails.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The broker refuses to read the range.
    #[error(transparent)]
    Refused(#[from] AuditError),
    /// The broker cannot be reached, or the connection broke.
    #[error("the broker cannot be reached: {0}")]
    Unreachable(String),
    /// The broker's answer violates the protocol.
    #[error("the broker sent a malformed response")]
    Malformed,
}

impl Error {
    fn from_status(status: &Status) -> Self {
        convert::refusal_from_status(status).map_or_else(
            || Self::Unreachable(status.message().to_owned()),
            Self::Refused,
        )
    }
}

/// Queries one broker about its replicas. Connects at the first call. Cheap to clone.
#[derive(Clone, Debug)]
pub struct AuditClient {
    stub: audit_client::AuditClient<Channel>,
}

impl AuditClient {
    /// A client for the broker behind `connector`, on its inter-broker listener. Needs a tokio runtime.
    #[must_use]
    pub fn new(connector: &PeerConnector, config: &TransportConfig) -> Self {
        let stub = audit_client::AuditClient::new(connector.channel(config))
            .max_decoding_message_size(config.message_bytes_max);
        Self { stub }
    }

    /// The offsets and states of the broker's replicas, in the order of `partitions`, of which there may be 10,000.
    ///
    /// # Errors
    /// [`Error::Unreachable`], also when there is no answer within `timeout`.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn positions(
        &self,
        partitions: &[PartitionId],
        timeout: Duration,
    ) -> Result<Vec<AuditedReplica>, Error> {
        let mut request = Request::new(wire::PositionsRequest {
            partitions: partitions.iter().map(convert::partition_to_wire).collect(),
        });
        request.set_timeout(timeout);
        let mut stub = self.stub.clone();
        let reply = stub.positions(request).await;
        let replicas = reply.map_err(|status| Error::from_status(&status))?;
        let replicas = replicas.into_inner().replicas;
        if replicas.len() != partitions.len() {
            return Err(Error::Malformed);
        }
        let read = |replica| convert::replica_from_wire(replica).ok_or(Error::Malformed);
        replicas.iter().map(read).collect()
    }

    /// The records that the broker has lost or discarded.
    ///
    /// # Errors
    /// [`Error::Unreachable`], also when there is no answer within `timeout`.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn data_loss(&self, timeout: Duration) -> Result<DataLossReport, Error> {
        let mut request = Request::new(wire::MissingRequest {});
        request.set_timeout(timeout);
        let reply = self.stub.clone().missing(request).await;
        let reply = reply.map_err(|status| Error::from_status(&status))?;
        convert::data_loss_from_wire(reply.into_inner()).ok_or(Error::Malformed)
    }

    /// One digest for each chunk of `chunk_offsets` offsets that contains the beginning of a batch, in order.
    ///
    /// # Errors
    /// [`Error::Refused`], [`Error::Unreachable`].
    ///
    /// # Cancel safety
    /// Cancel-safe. The broker stops reading soon after the stream is dropped.
    pub async fn digests(
        &self,
        range: &AuditRange,
        chunk_offsets: i64,
    ) -> Result<DigestStream, Error> {
        let request = wire::DigestsRequest {
            range: Some(convert::range_to_wire(range)),
            chunk_offsets,
        };
        let mut stub = self.stub.clone();
        let reply = stub.digests(request).await;
        let messages = reply.map_err(|status| Error::from_status(&status))?;
        Ok(DigestStream {
            messages: messages.into_inner(),
            unpack: |message| message.digests,
            ready: VecDeque::new(),
        })
    }

    /// Every batch of a range, in order.
    ///
    /// # Errors
    /// [`Error::Refused`], [`Error::Unreachable`].
    ///
    /// # Cancel safety
    /// Cancel-safe. The broker stops reading soon after the stream is dropped.
    pub async fn batches(&self, range: &AuditRange) -> Result<BatchStream, Error> {
        let request = wire::BatchesRequest {
            range: Some(convert::range_to_wire(range)),
        };
        let mut stub = self.stub.clone();
        let reply = stub.batches(request).await;
        let messages = reply.map_err(|status| Error::from_status(&status))?;
        Ok(BatchStream {
            messages: messages.into_inner(),
            unpack: |message| {
                message
                    .batches
                    .iter()
                    .map(convert::batch_from_wire)
                    .collect()
            },
            ready: VecDeque::new(),
        })
    }
}

/// The digests of a range.
pub type DigestStream = AuditStream<wire::DigestsResponse, ChunkDigest>;

/// The batches of a range.
pub type BatchStream = AuditStream<wire::BatchesResponse, BatchSummary>;

/// The items `T` of a range, which arrive in messages `M`.
#[derive(Debug)]
pub struct AuditStream<M, T> {
    messages: Streaming<M>,
    unpack: fn(M) -> Vec<T>,
    ready: VecDeque<T>,
}

impl<M, T> AuditStream<M, T> {
    /// The next item; `None` at the end of the range.
    ///
    /// # Errors
    /// [`Error::Refused`] if the replica lost the rest of the range meanwhile, [`Error::Unreachable`].
    ///
    /// # Cancel safety
    /// Cancel-safe: no item is lost.
    pub async fn next(&mut self) -> Result<Option<T>, Error> {
        while self.ready.is_empty() {
            let message = self.messages.message().await;
            match message.map_err(|status| Error::from_status(&status))? {
                Some(message) => self.ready = (self.unpack)(message).into(),
                None => return Ok(None),
            }
        }
        Ok(self.ready.pop_front())
    }
}
