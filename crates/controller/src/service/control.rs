//! The control protocol: passes brokers' requests to the deciding task, and its answers back.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use protocol::ApiKey;
use rpc::proto::control::v1 as wire;
use rpc::proto::control::v1::control_server::{Control, ControlServer};
use rpc::server::{self, InvalidRequest};
use rpc::{load_reports, status};
use tokio::sync::mpsc;
use tokio_stream::Stream;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tonic::service::Interceptor;
use tonic::service::interceptor::InterceptedService;
use tonic::{Request, Response, Status, Streaming};
use types::{BrokerEpoch, NodeId};

use super::tail::TailStream;
use crate::active::{
    BalancerRuntime, ControllerEvent, ControllerMailbox, ControllerRequestError, MailboxMessage,
    cause,
};
use crate::decide::ProposingBroker;
use crate::quorum::QuorumNode;
use crate::voters::{self, QuorumRoles};

type BoxStream<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

/// How many responses to heartbeats can wait for their stream. A broker sends one heartbeat at a time.
const REPLIES_MAX: usize = 4;
/// How many pieces of the metadata log can wait for a slow reader.
const TAIL_PIECES_MAX: usize = 4;

/// Serves brokers. Cheap to clone; has no state of its own.
#[derive(Clone)]
pub(crate) struct ControlService {
    quorum: Arc<QuorumNode>,
    mailbox: ControllerMailbox,
    balancer: Arc<BalancerRuntime>,
    /// The open streams. They end when the controller stops, which waits for them.
    streams: TaskTracker,
    stop: CancellationToken,
    /// How often a metadata stream without new entries sends its position.
    tail_idle_interval: Duration,
}

impl ControlService {
    pub(crate) const fn new(
        quorum: Arc<QuorumNode>,
        mailbox: ControllerMailbox,
        balancer: Arc<BalancerRuntime>,
        streams: TaskTracker,
        stop: CancellationToken,
        tail_idle_interval: Duration,
    ) -> Self {
        Self {
            quorum,
            mailbox,
            balancer,
            streams,
            stop,
            tail_idle_interval,
        }
    }

    /// The server for these calls. It refuses calls that name another cluster.
    pub(crate) fn into_server(
        self,
        message_bytes_max: usize,
    ) -> InterceptedService<ControlServer<Self>, impl Interceptor + Clone> {
        let quorum = Arc::clone(&self.quorum);
        let server = ControlServer::new(self)
            .max_decoding_message_size(message_bytes_max)
            .max_encoding_message_size(message_bytes_max);
        let refuse_other_clusters = rpc::refuse_other_clusters(move || quorum.cluster_id());
        InterceptedService::new(server, refuse_other_clusters)
    }

    fn refused(&self, error: ControllerRequestError) -> Status {
        match error {
            ControllerRequestError::NotActive => {
                status::not_leader(self.quorum.leader_hint().as_ref())
            }
            ControllerRequestError::Busy => Status::resource_exhausted(error.to_string()),
            ControllerRequestError::Invalid(message) => Status::invalid_argument(message),
            ControllerRequestError::Code { code, message } => status::refused(code, message),
        }
    }

    /// Handles the heartbeats of one broker, one after the other, until the stream ends.
    async fn run_session(
        &self,
        mut heartbeats: Streaming<wire::Heartbeat>,
        replies: mpsc::Sender<Result<wire::HeartbeatReply, Status>>,
    ) {
        let mut broker = None;
        while let Ok(Some(heartbeat)) = heartbeats.message().await {
            let reply = self.on_heartbeat(&heartbeat, &mut broker).await;
            let is_over = reply.is_err();
            if replies.send(reply).await.is_err() || is_over {
                break;
            }
        }
        if let Some((broker, epoch)) = broker {
            self.mailbox
                .send_event(ControllerEvent::SessionBroken { broker, epoch });
        }
    }

    /// Handles one heartbeat. If it is accepted, stores its broker in `heard`.
    async fn on_heartbeat(
        &self,
        heartbeat: &wire::Heartbeat,
        heard: &mut Option<(NodeId, BrokerEpoch)>,
    ) -> Result<wire::HeartbeatReply, Status> {
        let (broker, epoch, state) = server::heartbeat(heartbeat).map_err(|e| invalid(&e))?;
        let asked = self.mailbox.ask(|reply| ControllerEvent::Heartbeat {
            broker,
            epoch,
            state,
            reply,
        });
        let answer = asked.await.map_err(|error| self.refused(error))?;
        *heard = Some((broker, epoch));
        Ok(server::heartbeat_reply(heartbeat.sequence, answer))
    }
}

#[tonic::async_trait]
impl Control for ControlService {
    type SessionStream = BoxStream<wire::HeartbeatReply>;
    type TailStream = BoxStream<wire::TailResponse>;

    async fn register(
        &self,
        request: Request<wire::RegisterRequest>,
    ) -> Result<Response<wire::RegisterResponse>, Status> {
        let registration = server::registration(request.into_inner()).map_err(|e| invalid(&e))?;
        let registration = Box::new(registration);
        let asked = self.mailbox.ask(|reply| ControllerEvent::Register {
            registration,
            reply,
        });
        let registered = asked.await.map_err(|error| self.refused(error))?;
        Ok(Response::new(wire::RegisterResponse {
            broker_epoch: registered.broker_epoch.0,
            cluster_id: registered.cluster_id,
            outdated_dirs: registered.outdated_dirs.to_wire(),
        }))
    }

    async fn session(
        &self,
        request: Request<Streaming<wire::Heartbeat>>,
    ) -> Result<Response<Self::SessionStream>, Status> {
        let (replies, stream) = mpsc::channel(REPLIES_MAX);
        let service = self.clone();
        self.streams.spawn(async move {
            let stop = service.stop.clone();
            let session = service.run_session(request.into_inner(), replies);
            stop.run_until_cancelled(session).await;
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(stream))))
    }

    async fn tail(
        &self,
        request: Request<wire::TailRequest>,
    ) -> Result<Response<Self::TailStream>, Status> {
        let (sender, stream) = mpsc::channel(TAIL_PIECES_MAX);
        let published = self.quorum.published().clone();
        let from_offset = request.into_inner().from_offset.max(0);
        let tail = TailStream::new(published, from_offset, self.tail_idle_interval, sender);
        let stop = self.stop.clone();
        let replacing = self.quorum.until_replacing();
        self.streams.spawn(async move {
            tokio::select! {
                biased;
                // A disk that waits for its vote gets no metadata, so the reader must move to another controller.
                () = replacing => {}
                _ = stop.run_until_cancelled(tail.run()) => {}
            }
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(stream))))
    }

    async fn forward(
        &self,
        request: Request<wire::ForwardRequest>,
    ) -> Result<Response<wire::ForwardResponse>, Status> {
        let request = server::forward(request.into_inner()).map_err(|e| invalid(&e))?;
        let roles = QuorumRoles::of(&self.quorum);
        if let Some(changed) = voters::answer(&self.quorum, &request).await {
            let body = changed.map_err(|error| match error {
                voters::Error::NotActive => self.refused(ControllerRequestError::NotActive),
                voters::Error::Invalid(message) => Status::invalid_argument(message),
            })?;
            let changes = roles.changes_until(&QuorumRoles::of(&self.quorum));
            if !changes.is_empty() {
                let cause = cause::of_request(&request);
                let told = self.mailbox.ask(|reply| MailboxMessage::VotersChanged {
                    changes,
                    cause,
                    reply,
                });
                // The change is made. A controller that has removed itself is not active any more, and cannot tell it.
                let _in_history = told.await;
            }
            let metadata_offset = self.quorum.published().image().offset();
            return Ok(Response::new(wire::ForwardResponse {
                body,
                metadata_offset,
            }));
        }
        let quorum = match ApiKey::from_wire(request.api_key) {
            Some(ApiKey::UpdateFeatures) => self.quorum.ask_what_members_serve().await,
            _ => Vec::new(),
        };
        let asked = self.mailbox.ask(|reply| ControllerEvent::Forward {
            request,
            quorum,
            reply,
        });
        let forwarded = asked.await.map_err(|refusal| self.refused(refusal))?;
        Ok(Response::new(wire::ForwardResponse {
            body: forwarded.body,
            metadata_offset: forwarded.metadata_offset,
        }))
    }

    async fn allocate_producer_ids(
        &self,
        request: Request<wire::AllocateProducerIdsRequest>,
    ) -> Result<Response<wire::AllocateProducerIdsResponse>, Status> {
        let request = request.into_inner();
        let asked = self
            .mailbox
            .ask(|reply| ControllerEvent::AllocateProducerIds {
                broker: NodeId(request.broker_id),
                epoch: BrokerEpoch(request.broker_epoch),
                reply,
            });
        let block = asked.await.map_err(|error| self.refused(error))?;
        Ok(Response::new(wire::AllocateProducerIdsResponse {
            first_producer_id: block.first.0,
            count: block.count,
        }))
    }

    async fn alter_partitions(
        &self,
        request: Request<wire::AlterPartitionsRequest>,
    ) -> Result<Response<wire::AlterPartitionsResponse>, Status> {
        let request = server::alter_partitions(request.into_inner());
        let proposals = request.map_err(|e| invalid(&e))?;
        let asked = self
            .mailbox
            .ask(|reply| ControllerEvent::AlterPartitions { proposals, reply });
        let answers = asked.await.map_err(|error| self.refused(error))?;
        Ok(Response::new(server::partition_results(answers)))
    }

    async fn assign_directories(
        &self,
        request: Request<wire::AssignDirectoriesRequest>,
    ) -> Result<Response<wire::AssignDirectoriesResponse>, Status> {
        let request = server::assign_directories(&request.into_inner());
        let (broker, epoch, assignments) = request.map_err(|e| invalid(&e))?;
        let asked = self
            .mailbox
            .ask(|reply| ControllerEvent::AssignDirectories {
                sender: ProposingBroker { broker, epoch },
                assignments,
                reply,
            });
        let answers = asked.await.map_err(|error| self.refused(error))?;
        Ok(Response::new(server::directory_results(&answers)))
    }

    async fn tell_logs(
        &self,
        request: Request<wire::TellLogsRequest>,
    ) -> Result<Response<wire::TellLogsResponse>, Status> {
        let request = server::replica_log_report(&request.into_inner());
        let (broker, epoch, report) = request.map_err(|e| invalid(&e))?;
        let asked = self
            .mailbox
            .ask(|reply| ControllerEvent::ReportReplicaLogs {
                sender: ProposingBroker { broker, epoch },
                report,
                reply,
            });
        let blockers = asked.await.map_err(|error| self.refused(error))?;
        Ok(Response::new(wire::TellLogsResponse { blockers }))
    }

    async fn alter_remote_storage(
        &self,
        request: Request<wire::AlterRemoteStorageRequest>,
    ) -> Result<Response<wire::AlterRemoteStorageResponse>, Status> {
        let request = rpc::RemoteStorageRequest::from_wire(request.into_inner());
        let request = Box::new(request.map_err(|error| invalid(&error))?);
        let asked = self
            .mailbox
            .ask(|reply| ControllerEvent::AlterRemoteStorage { request, reply });
        let response = asked.await.map_err(|error| self.refused(error))?;
        Ok(Response::new(response.to_wire()))
    }

    async fn record_logout(
        &self,
        request: Request<wire::RecordLogoutRequest>,
    ) -> Result<Response<wire::RecordLogoutResponse>, Status> {
        let request = request.into_inner();
        let logout = metadata::v1::Logout {
            session_id: request.session_id,
            expires_ms: request.expires_ms,
            user_hash: request.user_hash,
            purge_before_ms: 0,
        };
        let asked = self
            .mailbox
            .ask(|reply| ControllerEvent::RecordLogout { logout, reply });
        Ok(Response::new(
            asked.await.map_err(|error| self.refused(error))?,
        ))
    }

    async fn report_load(
        &self,
        request: Request<wire::ReportLoadRequest>,
    ) -> Result<Response<wire::ReportLoadResponse>, Status> {
        let report =
            load_reports::request_from_wire(request.get_ref()).map_err(|error| invalid(&error))?;
        let response = self
            .balancer
            .on_report(report)
            .map_err(|error| self.refused(error))?;
        Ok(Response::new(load_reports::response_to_wire(response)))
    }

    async fn query_balancer(
        &self,
        request: Request<wire::QueryBalancerRequest>,
    ) -> Result<Response<wire::QueryBalancerResponse>, Status> {
        let request = request.into_inner();
        let client = request.cause.unwrap_or_default();
        let response = self
            .balancer
            .query(&request.subject, &request.json, &client);
        let json = response.await.map_err(|error| self.refused(error))?;
        Ok(Response::new(wire::QueryBalancerResponse { json }))
    }

    async fn permit_shutdown(
        &self,
        request: Request<wire::PermitShutdownRequest>,
    ) -> Result<Response<wire::PermitShutdownResponse>, Status> {
        let request = request.into_inner().into();
        let asked = self
            .mailbox
            .ask(|reply| MailboxMessage::PermitShutdown { request, reply });
        let verdict = asked.await.map_err(|error| self.refused(error))?;
        Ok(Response::new(verdict.into()))
    }

    async fn describe_quorum(
        &self,
        _request: Request<wire::DescribeQuorumRequest>,
    ) -> Result<Response<wire::DescribeQuorumResponse>, Status> {
        let asked = self
            .mailbox
            .ask(|reply| MailboxMessage::DescribeQuorum { reply });
        let description = asked.await.map_err(|error| self.refused(error))?;
        Ok(Response::new(server::quorum(description)))
    }
}

fn invalid(error: &InvalidRequest) -> Status {
    Status::invalid_argument(error.to_string())
}
