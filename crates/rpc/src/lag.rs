//! Asks the leader of partitions where they end, for the lag of consumer groups.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use tonic::{Request, Response, Status};
use types::{Offset, PartitionIndex, TopicId, Uuid};

use crate::proto::lag::v1 as wire;
pub use crate::proto::lag::v1::End;
use crate::proto::lag::v1::lag_client::LagClient;
use crate::proto::lag::v1::lag_server::{Lag, LagServer};
use crate::replication::IncarnationToken;
use crate::transport::{PeerConnector, TransportConfig};
use crate::wire_uuid::uuid_to_wire;

/// Positions in one request. More are asked for in several.
const POSITIONS_MAX: usize = 20_000;
/// A position has at most 44 bytes on the wire, and its answer 24.
const MESSAGE_BYTES_MAX: usize = 1 << 20;

/// A group's committed offset in one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LagPosition {
    /// The topic.
    pub topic_id: TopicId,
    /// The partition.
    pub partition: PartitionIndex,
    /// The committed offset.
    pub offset: Offset,
    /// Whether the timestamp at that offset has to be read.
    pub wants_timestamp: bool,
}

/// A future of one [`End`] for each position.
pub type PartitionEndsFuture = Pin<Box<dyn Future<Output = Vec<End>> + Send>>;

/// Reports the end offsets of the partitions that a broker leads.
pub trait PartitionEndSource: Send + Sync + 'static {
    /// Where the partitions end; `None` if the token is not this broker's. Must not block.
    fn ends(
        &self,
        token: IncarnationToken,
        positions: Vec<LagPosition>,
    ) -> Option<PartitionEndsFuture>;
}

/// The service to add to a server's routes.
#[must_use]
pub fn service(leader: Arc<dyn PartitionEndSource>) -> LagServer<LagGrpcService> {
    LagServer::new(LagGrpcService { leader }).max_decoding_message_size(MESSAGE_BYTES_MAX)
}

/// The gRPC service that [`service`] returns.
#[derive(Clone)]
pub struct LagGrpcService {
    leader: Arc<dyn PartitionEndSource>,
}

impl fmt::Debug for LagGrpcService {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LagGrpcService").finish_non_exhaustive()
    }
}

#[tonic::async_trait]
impl Lag for LagGrpcService {
    async fn ends(
        &self,
        request: Request<wire::EndsRequest>,
    ) -> Result<Response<wire::EndsResponse>, Status> {
        let request = request.into_inner();
        let malformed = || Status::invalid_argument("an id is not sixteen bytes long");
        let id = |bytes: &[u8]| <[u8; 16]>::try_from(bytes).ok();
        let position = |it: &wire::Position| {
            Some(LagPosition {
                topic_id: TopicId(Uuid::from_bytes(id(&it.topic_id)?)),
                partition: it.partition,
                offset: it.offset,
                wants_timestamp: it.wants_timestamp,
            })
        };
        let token = IncarnationToken::from_bytes(id(&request.token).ok_or_else(malformed)?);
        let positions: Option<_> = request.positions.iter().map(position).collect();
        let Some(ends) = self.leader.ends(token, positions.ok_or_else(malformed)?) else {
            let reason = "the caller is not a broker of this cluster";
            return Err(Status::permission_denied(reason));
        };
        Ok(Response::new(wire::EndsResponse { ends: ends.await }))
    }
}

/// Asks the broker behind `connector`, whose token is `token`. Returns one [`End`] for each position.
///
/// # Errors
/// Why the broker did not answer, for the log.
///
/// # Cancel safety
/// Cancel-safe.
pub async fn ask(
    connector: &PeerConnector,
    token: IncarnationToken,
    positions: &[LagPosition],
) -> Result<Vec<End>, String> {
    let mut client = LagClient::new(connector.channel(&TransportConfig::default()))
        .max_decoding_message_size(MESSAGE_BYTES_MAX);
    let to_wire = |it: &LagPosition| wire::Position {
        topic_id: uuid_to_wire(it.topic_id.0),
        partition: it.partition,
        offset: it.offset,
        wants_timestamp: it.wants_timestamp,
    };
    let mut ends = Vec::with_capacity(positions.len());
    for some in positions.chunks(POSITIONS_MAX) {
        let request = wire::EndsRequest {
            token: Bytes::copy_from_slice(token.as_bytes()),
            positions: some.iter().map(to_wire).collect(),
        };
        let answer = client.ends(request).await;
        let answer = answer.map_err(|status| status.message().to_owned())?;
        let answered = answer.into_inner().ends;
        if answered.len() != some.len() {
            return Err(format!(
                "{} results for {} positions",
                answered.len(),
                some.len()
            ));
        }
        ends.extend(answered);
    }
    Ok(ends)
}
