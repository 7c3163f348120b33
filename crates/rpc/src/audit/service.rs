//! The server of an audit: reads a log in portions, and streams summaries or digests of its batches.

use std::collections::VecDeque;
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;

use futures_util::stream::try_unfold;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_stream::Stream;
use tonic::{Request, Response, Status};
use types::Offset;

use super::digest::ChunkDigester;
use super::model::{
    AuditError, AuditRange, AuditedReplica, BatchSummary, ChunkDigest, DataLossReport, PartitionId,
};
use super::wire as convert;
use crate::proto::audit::v1 as wire;
use crate::proto::audit::v1::audit_server::{Audit, AuditServer};
use crate::transport::PeerPermissions;

/// Ranges that are read at the same time. Further requests are refused as busy.
pub const SCANS_MAX: usize = 4;
/// Digests per message.
const DIGESTS_MAX: usize = 1024;
/// The largest request that is accepted: 10,000 partitions need 260 KB. A client may leave this many bytes incomplete
/// on each of its calls.
const REQUEST_BYTES_MAX: usize = 272 << 10;

/// Consecutive batches of a range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditPortion {
    /// The summaries of the batches. Empty at the end of the range.
    pub batches: Vec<BatchSummary>,
    /// Where the next portion begins: after the last batch.
    pub next_offset: Offset,
}

/// A portion that is being read.
pub type AuditPortionFuture =
    Pin<Box<dyn Future<Output = Result<AuditPortion, AuditError>> + Send>>;

/// A [`DataLossReport`] that is being read.
pub type DataLossFuture = Pin<Box<dyn Future<Output = Result<DataLossReport, AuditError>> + Send>>;

/// Gives access to the broker's replicas.
pub trait AuditSource: Send + Sync + 'static {
    /// The state and offsets of a replica. Must not block.
    fn position(&self, partition: PartitionId) -> AuditedReplica;

    /// The records that this broker has lost or discarded. Must not block.
    fn data_loss(&self) -> DataLossFuture;

    /// Reads about a megabyte of batches, beginning at `range.from_offset`. Must not block: the future waits while
    /// another thread reads.
    fn read(&self, range: AuditRange) -> AuditPortionFuture;
}

/// The gRPC service, to be added to a server's routes.
#[must_use]
pub fn service(auditor: Arc<dyn AuditSource>) -> AuditServer<AuditGrpcService> {
    let scans = Arc::new(Semaphore::new(SCANS_MAX));
    AuditServer::new(AuditGrpcService { auditor, scans })
        .max_decoding_message_size(REQUEST_BYTES_MAX)
}

/// The gRPC service. [`service`] creates it.
#[derive(Clone)]
pub struct AuditGrpcService {
    auditor: Arc<dyn AuditSource>,
    scans: Arc<Semaphore>,
}

impl fmt::Debug for AuditGrpcService {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AuditGrpcService").finish_non_exhaustive()
    }
}

/// Lets only those ask who may see what is in all topics.
fn check<T>(request: &Request<T>) -> Result<(), Status> {
    match request.extensions().get::<PeerPermissions>() {
        Some(PeerPermissions { may_audit: true }) => Ok(()),
        _ => Err(Status::permission_denied(
            "audits require a super user or the ClusterAction permission on the cluster",
        )),
    }
}

type Messages<M> = Pin<Box<dyn Stream<Item = Result<M, Status>> + Send>>;

#[tonic::async_trait]
impl Audit for AuditGrpcService {
    type DigestsStream = Messages<wire::DigestsResponse>;
    type BatchesStream = Messages<wire::BatchesResponse>;

    async fn positions(
        &self,
        request: Request<wire::PositionsRequest>,
    ) -> Result<Response<wire::PositionsResponse>, Status> {
        check(&request)?;
        let partitions = request.into_inner().partitions;
        if partitions.len() > convert::PARTITIONS_MAX {
            return Err(convert::invalid("the number of partitions"));
        }
        let mut replicas = Vec::with_capacity(partitions.len());
        for partition in &partitions {
            let replica = self
                .auditor
                .position(convert::partition_from_wire(partition)?);
            replicas.push(convert::replica_to_wire(&replica));
        }
        Ok(Response::new(wire::PositionsResponse { replicas }))
    }

    async fn missing(
        &self,
        request: Request<wire::MissingRequest>,
    ) -> Result<Response<wire::MissingResponse>, Status> {
        check(&request)?;
        let report = self.auditor.data_loss().await;
        let report = report.map_err(|error| convert::refusal_to_status(&error))?;
        Ok(Response::new(convert::data_loss_to_wire(report)))
    }

    async fn digests(
        &self,
        request: Request<wire::DigestsRequest>,
    ) -> Result<Response<Self::DigestsStream>, Status> {
        check(&request)?;
        let request = request.into_inner();
        let range = convert::range_from_wire(request.range.as_ref())?;
        if request.chunk_offsets < 1 {
            return Err(convert::invalid("the size of a chunk"));
        }
        let mut digester = ChunkDigester::new(range.from_offset, request.chunk_offsets);
        self.scan(range, move |batches| {
            let mut digests: Vec<_> = batches
                .iter()
                .filter_map(|b| digester.on_batch(b))
                .collect();
            if batches.is_empty() {
                digests.extend(digester.finish());
            }
            digests.chunks(DIGESTS_MAX).map(digests_message).collect()
        })
    }

    async fn batches(
        &self,
        request: Request<wire::BatchesRequest>,
    ) -> Result<Response<Self::BatchesStream>, Status> {
        check(&request)?;
        let range = convert::range_from_wire(request.into_inner().range.as_ref())?;
        self.scan(range, |batches| {
            let batches: Vec<_> = batches.iter().map(convert::batch_to_wire).collect();
            match batches.is_empty() {
                true => Vec::new(),
                false => vec![wire::BatchesResponse { batches }],
            }
        })
    }
}

fn digests_message(digests: &[ChunkDigest]) -> wire::DigestsResponse {
    wire::DigestsResponse {
        digests: digests.to_vec(),
    }
}

impl AuditGrpcService {
    /// Streams what `fold` returns for the batches of a range. At the end it is called once more, without batches. A
    /// portion is read only when the client has read the previous ones, so a slow client costs no memory, and the
    /// reading ends when the client is gone.
    fn scan<M: Send + 'static>(
        &self,
        range: AuditRange,
        fold: impl FnMut(&[BatchSummary]) -> Vec<M> + Send + 'static,
    ) -> Result<Response<Messages<M>>, Status> {
        let permit = Arc::clone(&self.scans).try_acquire_owned();
        let permit = permit.map_err(|_none| convert::refusal_to_status(&AuditError::Busy))?;
        let scan = Scan {
            auditor: Arc::clone(&self.auditor),
            range,
            fold,
            ready: VecDeque::new(),
            is_over: false,
            _permit: permit,
        };
        let messages = try_unfold(scan, |mut scan| async {
            Ok(scan.next().await?.map(|message| (message, scan)))
        });
        Ok(Response::new(Box::pin(messages)))
    }
}

struct Scan<M, F> {
    auditor: Arc<dyn AuditSource>,
    range: AuditRange,
    fold: F,
    ready: VecDeque<M>,
    is_over: bool,
    _permit: OwnedSemaphorePermit,
}

impl<M, F: FnMut(&[BatchSummary]) -> Vec<M>> Scan<M, F> {
    async fn next(&mut self) -> Result<Option<M>, Status> {
        while self.ready.is_empty() && !self.is_over {
            let read = self.auditor.read(self.range).await;
            let piece = read.map_err(|error| convert::refusal_to_status(&error))?;
            self.is_over = piece.batches.is_empty();
            let from = self.range.from_offset;
            if !self.is_over && piece.next_offset <= from {
                // The offsets of a damaged batch. Reading on from there would never end.
                let reason = format!("the batch at {from} ends before it begins");
                return Err(convert::refusal_to_status(&AuditError::Unreadable(reason)));
            }
            self.ready.extend((self.fold)(&piece.batches));
            self.range.from_offset = piece.next_offset;
        }
        Ok(self.ready.pop_front())
    }
}
