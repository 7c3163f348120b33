//! The client with which brokers call the controllers.

mod attempts;
mod config;
mod convert;
mod model;
mod pool;
mod session;
mod tail;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use balance::load::{BrokerLoadReport, LoadReportResponse};
use bytes::Bytes;
use metadata::v1::{Cause, Logout, SupportedFeature};
use tonic::{Request, Status};
use types::{BrokerEpoch, NodeId, Offset, ProducerId};

use crate::Error;
use crate::alter_partitions::{self, AlterPartitionOutcome, PartitionUpdate};
use crate::assign_directories::{self, AssignDirectoryOutcome, DirectoryAssignment};
use crate::load_reports;
use crate::log_reports::{self, BrokerLogReport};
use crate::proto::control::v1 as wire;
use crate::remote_storage::{RemoteStorageRequest, RemoteStorageResponse};
use crate::shutdown_permits::{SHUTDOWN_TRY_TIMEOUT, ShutdownRequest, ShutdownVerdict};
use attempts::ControllerAttempts;
use metadata::ManifestCounts;
use pool::{ControllerCallKind, ControllerPool, ControllerStub};

pub(crate) use convert::registration_to_wire;

pub use config::{ClientConfig, ControllerEndpoint};
pub use model::{
    ForwardRequest, ForwardResult, HeartbeatResult, HeartbeatState, ImageHash, ProducerIdBlock,
    QuorumStatus, RegistrationParams, RegistrationResult, ReplicaProgress,
};
pub use session::BrokerSession;
pub use tail::{MetadataTail, TailEvent};

/// Finds the active controller, follows it when it moves, and tries again until a deadline.
///
/// Cheap to clone; all clones share their connections and what they know of the active controller.
/// Needs a tokio runtime for its connections. A call that times out may have been carried out:
/// requests are repeated after a broken connection, as Kafka's brokers do.
#[derive(Debug, Clone)]
pub struct ControllerClient {
    pool: Arc<ControllerPool>,
    /// Requests that propose ISRs, counted.
    proposals: Arc<AtomicU64>,
}

impl ControllerClient {
    /// Knows the controllers by `endpoints`, which must not be empty, and learns of others by hints.
    /// Opens no connection yet.
    #[must_use]
    pub fn new(endpoints: Vec<ControllerEndpoint>, config: ClientConfig) -> Self {
        assert!(!endpoints.is_empty(), "a client needs a controller to ask");
        Self {
            pool: Arc::new(ControllerPool::new(endpoints, config)),
            proposals: Arc::default(),
        }
    }

    /// From now on each call names this cluster, and controllers of other clusters are skipped. Only the first call of
    /// this function has an effect.
    pub fn name_cluster(&self, cluster_id: &str) {
        self.pool.name_cluster(cluster_id);
    }

    /// The addresses that this client calls: the configured ones, and those that controllers have referred it to.
    #[must_use]
    pub fn addresses(&self) -> Vec<String> {
        self.pool.addresses()
    }

    /// Registers a broker after its start. On success the registration is committed. Its broker epoch is also the
    /// metadata offset that the broker has to reach before it is unfenced.
    ///
    /// # Errors
    /// `DuplicateBrokerRegistration` while another process holds the id, `InconsistentClusterId`,
    /// [`Error::NoController`] after `timeout`.
    ///
    /// # Cancel safety
    /// A dropped call may have registered the broker; registering again is harmless.
    pub async fn register(
        &self,
        registration: &RegistrationParams,
        timeout: Duration,
    ) -> Result<RegistrationResult, Error> {
        let request = registration_to_wire(registration);
        let reply = self
            .call(timeout, |mut stub, bound| {
                let request = bounded(request.clone(), bound);
                async move { stub.register(request).await }
            })
            .await?;
        Ok(RegistrationResult {
            broker_epoch: BrokerEpoch(reply.broker_epoch),
            cluster_id: reply.cluster_id,
            outdated_dirs: ManifestCounts::from_wire(&reply.outdated_dirs)
                .ok_or_else(|| Error::Malformed("a directory id".to_owned()))?,
        })
    }

    /// The heartbeats of one registration. The first one opens their stream.
    #[must_use]
    pub fn session(&self, broker_id: NodeId, broker_epoch: BrokerEpoch) -> BrokerSession {
        BrokerSession::new(Arc::clone(&self.pool), broker_id, broker_epoch)
    }

    /// The committed metadata from `from_offset` on: the last applied offset plus one, or 0 for everything. `observer`
    /// is the broker that reads, or [`NodeId::NONE`].
    #[must_use]
    pub fn tail(&self, from_offset: Offset, observer: NodeId) -> MetadataTail {
        MetadataTail::new(Arc::clone(&self.pool), from_offset, observer)
    }

    /// Forwards a client's admin request to the active controller.
    ///
    /// # Errors
    /// [`Error::NoController`] after `timeout`. Kafka's error codes are in the response body.
    ///
    /// # Cancel safety
    /// A dropped call may have been carried out.
    pub async fn forward(
        &self,
        request: ForwardRequest,
        timeout: Duration,
    ) -> Result<ForwardResult, Error> {
        let request = convert::forward_to_wire(request);
        let reply = self
            .call(timeout, |mut stub, bound| {
                let request = bounded(request.clone(), bound);
                async move { stub.forward(request).await }
            })
            .await?;
        Ok(ForwardResult {
            body: reply.body,
            metadata_offset: reply.metadata_offset,
        })
    }

    /// Reserves a block of producer ids for one broker.
    ///
    /// # Errors
    /// `StaleBrokerEpoch`, `BrokerIdNotRegistered`, [`Error::NoController`] after `timeout`.
    ///
    /// # Cancel safety
    /// A dropped call may have used up a block, which is harmless.
    pub async fn allocate_producer_ids(
        &self,
        broker_id: NodeId,
        broker_epoch: BrokerEpoch,
        timeout: Duration,
    ) -> Result<ProducerIdBlock, Error> {
        let request = wire::AllocateProducerIdsRequest {
            broker_id: broker_id.0,
            broker_epoch: broker_epoch.0,
        };
        let reply = self
            .call(timeout, |mut stub, bound| async move {
                stub.allocate_producer_ids(bounded(request, bound)).await
            })
            .await?;
        Ok(ProducerIdBlock {
            first: ProducerId(reply.first_producer_id),
            count: reply.count,
        })
    }

    /// Commits a logout from the console, and returns how far the brokers have applied the metadata log.
    ///
    /// # Errors
    /// [`Error::NoController`] after `timeout`.
    ///
    /// # Cancel safety
    /// A dropped call may have committed the logout. Repeating it is harmless.
    pub async fn record_logout(
        &self,
        logout: &Logout,
        timeout: Duration,
    ) -> Result<wire::RecordLogoutResponse, Error> {
        self.call(timeout, |mut stub, bound| {
            let request = wire::RecordLogoutRequest {
                session_id: logout.session_id.clone(),
                expires_ms: logout.expires_ms,
                user_hash: logout.user_hash,
            };
            async move { stub.record_logout(bounded(request, bound)).await }
        })
        .await
    }

    /// Proposes the ISRs of partitions that this broker leads. Returns one answer for each update, in the same order;
    /// accepted updates are committed. There may be [`UPDATES_MAX`](alter_partitions::UPDATES_MAX) updates, with no
    /// partition twice.
    ///
    /// # Errors
    /// `StaleBrokerEpoch`, `BrokerIdNotRegistered`: no update was considered. [`Error::NoController`] after `timeout`,
    /// [`Error::Malformed`]: the updates may have been applied.
    ///
    /// # Cancel safety
    /// A dropped call may have been carried out.
    pub async fn alter_partitions(
        &self,
        broker: NodeId,
        broker_epoch: BrokerEpoch,
        updates: &[PartitionUpdate],
        timeout: Duration,
    ) -> Result<Vec<AlterPartitionOutcome>, Error> {
        let request = alter_partitions::request_to_wire(broker, broker_epoch, updates);
        let propose = |mut stub: ControllerStub, bound| {
            let mut request = request.clone();
            request.number = self.proposals.fetch_add(1, Ordering::Relaxed) + 1;
            let request = bounded(request, bound);
            async move { stub.alter_partitions(request).await }
        };
        let mut proofs = self.pool.proofs();
        // Writes wait for this call, and the follower that it removes may be on the node of a controller that hangs.
        let reply = loop {
            let active = proofs.borrow().peer_index;
            tokio::select! {
                biased;
                reply = self.call(timeout, propose) => break reply?,
                _ = proofs.wait_for(|proof| proof.peer_index != active) => {}
            }
        };
        alter_partitions::response_from_wire(reply, updates.len())
    }

    /// Tells the controller in which log directories this broker keeps replicas. Returns one answer for each
    /// assignment, in the same order. There may be [`ASSIGNMENTS_MAX`](assign_directories::ASSIGNMENTS_MAX)
    /// assignments.
    ///
    /// # Errors
    /// `StaleBrokerEpoch`, `BrokerIdNotRegistered`, [`Error::NoController`] after `timeout`.
    ///
    /// # Cancel safety
    /// A dropped call may have been carried out; assigning again is harmless.
    pub async fn assign_directories(
        &self,
        broker: NodeId,
        broker_epoch: BrokerEpoch,
        assignments: &[DirectoryAssignment],
        timeout: Duration,
    ) -> Result<Vec<AssignDirectoryOutcome>, Error> {
        let request = assign_directories::request_to_wire(broker, broker_epoch, assignments);
        let reply = self
            .call(timeout, |mut stub, bound| {
                let request = bounded(request.clone(), bound);
                async move { stub.assign_directories(request).await }
            })
            .await?;
        assign_directories::response_from_wire(&reply, assignments.len())
    }

    /// Reports this broker's logs of partitions that lack a complete replica. The report is not stored, so the next
    /// active controller needs it again. Returns why partitions stay offline.
    ///
    /// # Errors
    /// `StaleBrokerEpoch`, `BrokerIdNotRegistered`, [`Error::NoController`] after `timeout`.
    ///
    /// # Cancel safety
    /// A dropped call may have been carried out; telling again is harmless.
    pub async fn report_replica_logs(
        &self,
        broker: NodeId,
        broker_epoch: BrokerEpoch,
        report: &BrokerLogReport,
        timeout: Duration,
    ) -> Result<Vec<String>, Error> {
        let request = log_reports::request_to_wire(broker, broker_epoch, report);
        let told = self.call(timeout, |mut stub, bound| {
            let request = bounded(request.clone(), bound);
            async move { stub.tell_logs(request).await }
        });
        Ok(told.await?.blockers)
    }

    /// Changes the metadata of tiered storage. On success the change is committed.
    ///
    /// # Errors
    /// [`Error::Rejected`], or [`Error::NoController`] after `timeout`. Proposals have their own codes in the response.
    ///
    /// # Cancel safety
    /// A dropped call may have been carried out; repeating it is harmless.
    pub async fn alter_remote_storage(
        &self,
        request: &RemoteStorageRequest,
        timeout: Duration,
    ) -> Result<RemoteStorageResponse, Error> {
        let response = self.call(timeout, |mut stub, bound| {
            let request = bounded(request.to_wire(), bound);
            async move { stub.alter_remote_storage(request).await }
        });
        RemoteStorageResponse::from_wire(&response.await?, &request.change)
    }

    /// Sends one request of a load report. Reports are not stored, so the next active controller requests a full one.
    ///
    /// # Errors
    /// [`Error::NoController`] after `timeout`.
    ///
    /// # Cancel safety
    /// If a request is lost or repeated, the controller requests a full report.
    pub async fn report_load(
        &self,
        report: &BrokerLoadReport,
        timeout: Duration,
    ) -> Result<LoadReportResponse, Error> {
        let response = self.call(timeout, |mut stub, bound| {
            let request = bounded(load_reports::request_to_wire(report), bound);
            async move { stub.report_load(request).await }
        });
        load_reports::response_from_wire(response.await?)
    }

    /// Forwards a request of [`balance::queries`] or [`balance::whatif`] for the authorized client in `cause`, and
    /// returns the response as JSON.
    ///
    /// # Errors
    /// [`Error::Rejected`], or [`Error::NoController`] after `timeout`.
    ///
    /// # Cancel safety
    /// A dropped call may have been carried out; repeating it is harmless.
    pub async fn query_balancer(
        &self,
        subject: &str,
        json: Bytes,
        cause: Cause,
        timeout: Duration,
    ) -> Result<Bytes, Error> {
        let request = wire::QueryBalancerRequest {
            subject: subject.to_owned(),
            json,
            cause: Some(cause),
        };
        // A retry would restart a long computation. Keepalive pings still detect a controller that has stopped.
        let attempts = ControllerAttempts::within(&self.pool, timeout).with_try_timeout(timeout);
        let response = self.call_with(attempts, |mut stub, bound| {
            let request = bounded(request.clone(), bound);
            async move { stub.query_balancer(request).await }
        });
        Ok(response.await?.json)
    }

    /// Requests the permit to stop a node. A node that gets it must stop at once, because permits are not stored.
    ///
    /// # Errors
    /// `StaleBrokerEpoch`, `BrokerIdNotRegistered`, or [`Error::NoController`] after `timeout`.
    ///
    /// # Cancel safety
    /// A dropped call may have been carried out; repeating it is harmless.
    pub async fn permit_shutdown(
        &self,
        request: ShutdownRequest,
        timeout: Duration,
    ) -> Result<ShutdownVerdict, Error> {
        let attempts =
            ControllerAttempts::within(&self.pool, timeout).with_try_timeout(SHUTDOWN_TRY_TIMEOUT);
        let response = self.call_with(attempts, |mut stub, bound| async move {
            let request = bounded(wire::PermitShutdownRequest::from(request), bound);
            stub.permit_shutdown(request).await
        });
        Ok(response.await?.into())
    }

    /// The feature levels that one controller supports, active or not. It is called once, without a time limit.
    ///
    /// # Errors
    /// The controller cannot be reached.
    pub async fn supported_features(&self) -> Result<Vec<SupportedFeature>, Status> {
        let controller = self.pool.active();
        let introduction = controller.introduce(ControllerCallKind::Requests, &self.pool);
        Ok(introduction.await?.features)
    }

    /// The voters and observers of the quorum, with their offsets.
    ///
    /// # Errors
    /// [`Error::NoController`] after `timeout`.
    pub async fn describe_quorum(&self, timeout: Duration) -> Result<QuorumStatus, Error> {
        let reply = self
            .call(timeout, |mut stub, bound| async move {
                let request = bounded(wire::DescribeQuorumRequest {}, bound);
                stub.describe_quorum(request).await
            })
            .await?;
        convert::quorum_from_wire(reply)
    }

    async fn call<T, F>(
        &self,
        timeout: Duration,
        ask: impl Fn(ControllerStub, Duration) -> F,
    ) -> Result<T, Error>
    where
        F: Future<Output = Result<tonic::Response<T>, Status>>,
    {
        let attempts = ControllerAttempts::within(&self.pool, timeout);
        self.call_with(attempts, ask).await
    }

    async fn call_with<T, F>(
        &self,
        mut attempts: ControllerAttempts<'_>,
        ask: impl Fn(ControllerStub, Duration) -> F,
    ) -> Result<T, Error>
    where
        F: Future<Output = Result<tonic::Response<T>, Status>>,
    {
        loop {
            let asked = async {
                let stub = attempts
                    .peer()
                    .stub(ControllerCallKind::Requests, &self.pool)
                    .await?;
                ask(stub, attempts.try_timeout()).await
            };
            match attempts.bound(asked).await {
                Ok(reply) => return Ok(reply.into_inner()),
                Err(status) => attempts.on_failure(&status).await?,
            }
        }
    }
}

fn bounded<T>(message: T, timeout: Duration) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(timeout);
    request
}
