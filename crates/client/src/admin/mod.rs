//! Administration: a method for each request, with typed results and Kafka's errors.
//!
//! Results about several items are separate: one refused topic does not hide the others.

mod acls;
mod all_brokers;
mod ask;
mod brokers;
mod by_coordinator;
mod configs;
mod elections;
mod groups;
mod offline_coordinators;
mod offsets;
mod producers;
mod quorum;
mod quotas;
mod reassignments;
mod tokens;
mod topics;
mod transactions;
mod users;

use bytes::Bytes;
use protocol::Request;

pub use acls::{AclFilter, AclListing};
pub use ask::AskError;
pub use brokers::{ClusterDescription, DescribedBroker, LogDir, ReplicaSize};
pub use configs::{AlterOp, ConfigEntry, ConfigSource, ConfigSynonym, Resource, ResourceKind};
pub use elections::Election;
pub use groups::{
    CommittedOffset, GroupDescription, GroupFilter, GroupListing, GroupMember, GroupType,
    ListedGroup, MemberTasks, NewOffset, ShareOffset, StreamsGroupDescription, StreamsTaskId,
};
pub use offsets::{FoundOffset, OffsetSpec, TieredOffsetSpec};
pub use producers::ActiveProducer;
pub use quorum::{QuorumDescription, QuorumListener, QuorumReplica};
pub use quotas::{QuotaFilter, QuotaListing, QuotaMatch};
pub use reassignments::Reassignment;
pub use tokens::{DelegationToken, NewToken, TokenHmac};
pub use topics::{CreatedTopic, NewTopic, PartitionDetail, TopicDetail};
pub use transactions::{
    ListedTransaction, TransactionDescription, TransactionFilter, TransactionListing,
};
pub use users::ScramLogin;

use crate::request::RequestTarget;
use crate::{BrokerVersions, Client, Result};

/// Administers a cluster. Cheap to clone.
#[derive(Debug, Clone)]
#[doc(alias = "AdminClient")]
pub struct Admin {
    client: Client,
}

impl Admin {
    /// Uses this client's connections.
    #[must_use]
    pub fn new(client: Client) -> Self {
        Self { client }
    }

    /// The client that sends the requests.
    #[must_use]
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// The API versions of one broker, or of any broker if none is named.
    ///
    /// # Errors
    /// The broker cannot be reached.
    pub async fn api_versions(&self, node_id: Option<i32>) -> Result<BrokerVersions> {
        let connection = self
            .client
            .connection(RequestTarget::node_or_any(node_id))
            .await?;
        Ok(connection.versions.clone())
    }

    /// Sends any request to one broker, or to any broker if none is named, in the highest common version, and returns
    /// the response. For requests without a method here.
    ///
    /// # Errors
    /// Connection errors. The caller checks the error codes inside the response.
    pub async fn raw<R: Request>(&self, node_id: Option<i32>, request: &R) -> Result<R::Response> {
        let target = RequestTarget::node_or_any(node_id);
        let (_version, response) = self
            .client
            .request(target, |_version| request.clone(), |_| Ok(()))
            .await?;
        Ok(response)
    }

    /// Sends any request in a version that the caller chooses, and returns the response's bytes, beginning with the
    /// correlation id.
    ///
    /// # Errors
    /// Connection errors, and a request that cannot be written in that version.
    pub async fn raw_bytes<R: Request>(
        &self,
        node_id: Option<i32>,
        request: &R,
        version: i16,
    ) -> Result<Bytes> {
        let connection = self
            .client
            .connection(RequestTarget::node_or_any(node_id))
            .await?;
        connection.request_bytes(request, version).await
    }

    /// Sends a request that any broker answers from its own metadata. `check` returns an error if a retry may help.
    async fn query<R: Request>(
        &self,
        request: R,
        check: impl Fn(&R::Response) -> Result<()>,
    ) -> Result<R::Response> {
        let make = |_version| request.clone();
        let (_version, response) = self.client.request(RequestTarget::Any, make, check).await?;
        Ok(response)
    }

    fn timeout_ms(&self) -> i32 {
        let timeout = self.client.config().request_timeout;
        i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX)
    }
}

fn text(value: Option<&protocol::Str>) -> Option<String> {
    value.map(ToString::to_string)
}
