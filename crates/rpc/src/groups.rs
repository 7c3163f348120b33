//! Copies consumer groups from one partition of `__consumer_offsets` to another. This happens once, when the cluster
//! reaches level 3 of `raudal.version`.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::stream::iter;
use tokio_stream::Stream;
use tonic::{Request, Response, Status};
use types::{PartitionIndex, TopicId, Uuid};

use crate::proto::groups::v1 as wire;
use crate::proto::groups::v1::groups_client::GroupsClient;
use crate::proto::groups::v1::groups_server::{Groups, GroupsServer};
use crate::replication::IncarnationToken;
use crate::transport::{PeerConnector, TransportConfig};
use crate::wire_uuid::uuid_to_wire;

/// A message is sent when its records have at least this many bytes (1 MiB). Its last record may exceed that.
const MESSAGE_BYTES: usize = 1 << 20;
/// Requests have about 50 bytes.
const REQUEST_BYTES_MAX: usize = 1 << 10;

/// Key and value of a record; `None` for a tombstone.
pub type MovedGroupRecord = (Bytes, Option<Bytes>);

/// The groups that a request is for: those that have moved between these two partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupMove {
    /// The id of `__consumer_offsets`.
    pub topic_id: TopicId,
    /// The partition that had these groups before.
    pub former: PartitionIndex,
    /// The partition that has them now.
    pub partition: PartitionIndex,
}

/// Why a broker refuses to send the groups.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GroupMoveError {
    /// The request does not have this broker's token.
    #[error("the caller is not a broker of this cluster")]
    NotAllowed,
    /// The broker is busy, does not lead the former partition, is still loading it, or does not know the new level yet.
    #[error("{0}")]
    NotNow(String),
}

/// A future of the records of the moved groups.
pub type MovedRecordsFuture =
    Pin<Box<dyn Future<Output = Result<Vec<MovedGroupRecord>, GroupMoveError>> + Send>>;

/// Provides the records of moved groups. The leader of their former partition implements it.
pub trait MovedGroupsSource: Send + Sync + 'static {
    /// Returns the newest record of each key of these groups, in the order of the log. Must not block.
    fn moved(&self, token: IncarnationToken, asked: GroupMove) -> MovedRecordsFuture;
}

/// The service to add to a server's routes.
#[must_use]
pub fn service(giver: Arc<dyn MovedGroupsSource>) -> GroupsServer<GroupMoveService> {
    GroupsServer::new(GroupMoveService { giver }).max_decoding_message_size(REQUEST_BYTES_MAX)
}

/// The gRPC service that [`service`] returns.
#[derive(Clone)]
pub struct GroupMoveService {
    giver: Arc<dyn MovedGroupsSource>,
}

impl fmt::Debug for GroupMoveService {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GroupMoveService").finish_non_exhaustive()
    }
}

#[tonic::async_trait]
impl Groups for GroupMoveService {
    type MovedStream = Pin<Box<dyn Stream<Item = Result<wire::MovedResponse, Status>> + Send>>;

    async fn moved(
        &self,
        request: Request<wire::MovedRequest>,
    ) -> Result<Response<Self::MovedStream>, Status> {
        let request = request.into_inner();
        let malformed = |_length| Status::invalid_argument("an id is not sixteen bytes long");
        let token = <[u8; 16]>::try_from(&request.token[..]).map_err(malformed)?;
        let topic_id = <[u8; 16]>::try_from(&request.topic_id[..]).map_err(malformed)?;
        let asked = GroupMove {
            topic_id: TopicId(Uuid::from_bytes(topic_id)),
            former: request.former,
            partition: request.partition,
        };
        let records = self
            .giver
            .moved(IncarnationToken::from_bytes(token), asked)
            .await;
        let records = records.map_err(|error| match error {
            GroupMoveError::NotAllowed => Status::permission_denied(error.to_string()),
            GroupMoveError::NotNow(reason) => Status::unavailable(reason),
        })?;
        Ok(Response::new(Box::pin(iter(messages(records).map(Ok)))))
    }
}

/// Splits the records into messages, each one when it is to be sent.
fn messages(records: Vec<MovedGroupRecord>) -> impl Iterator<Item = wire::MovedResponse> {
    let total = u64::try_from(records.len()).unwrap_or(u64::MAX);
    let mut records = records.into_iter().peekable();
    let mut is_over = false;
    std::iter::from_fn(move || {
        if is_over {
            return None;
        }
        let (mut message, mut size) = (wire::MovedResponse::default(), 0);
        while let Some((key, value)) = records.next_if(|_| size < MESSAGE_BYTES) {
            size += key.len() + value.as_ref().map_or(0, Bytes::len);
            message.records.push(wire::Record { key, value });
        }
        is_over = records.peek().is_none();
        message.total = is_over.then_some(total);
        Some(message)
    })
}

/// Why the groups were not received.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The broker refused the request, or cannot be reached.
    #[error("{0}")]
    Refused(String),
    /// The response ended before its last record.
    #[error("the response has {received} of {total:?} records")]
    CutOff {
        /// The number of records received.
        received: usize,
        /// The number of records in the whole response, if the last message was received.
        total: Option<u64>,
    },
}

/// Requests the records of groups from the broker behind `connector`. `token` is that broker's token.
///
/// # Errors
/// See [`Error`]. The caller should try again, perhaps with a new leader.
///
/// # Cancel safety
/// Cancel-safe.
pub async fn ask(
    connector: &PeerConnector,
    token: IncarnationToken,
    asked: GroupMove,
) -> Result<Vec<MovedGroupRecord>, Error> {
    let config = TransportConfig::default();
    let mut client = GroupsClient::new(connector.channel(&config))
        .max_decoding_message_size(config.message_bytes_max);
    let request = wire::MovedRequest {
        token: Bytes::copy_from_slice(token.as_bytes()),
        topic_id: uuid_to_wire(asked.topic_id.0),
        former: asked.former,
        partition: asked.partition,
    };
    let refused = |status: Status| Error::Refused(status.message().to_owned());
    let mut messages = client.moved(request).await.map_err(refused)?.into_inner();
    let (mut records, mut total) = (Vec::new(), None);
    while let Some(message) = messages.message().await.map_err(refused)? {
        let received = message.records.into_iter();
        records.extend(received.map(|record| (record.key, record.value)));
        total = message.total;
    }
    if total.and_then(|total| usize::try_from(total).ok()) != Some(records.len()) {
        let received = records.len();
        return Err(Error::CutOff { received, total });
    }
    Ok(records)
}
