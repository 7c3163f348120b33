//! Kafka's admin APIs on a controller's listener (KIP-919), for clients with `bootstrap.controllers`.
//!
//! No broker runs here. Descriptions come from the image of this node's controller, and changes are forwarded to the
//! active controller as a broker forwards them. With an authorizer only `super.users` are served, as for gRPC on the
//! same listener.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use config::security_keys::dynamic_listener_of;
use config::server::ServerConfig;
use metadata::{ConfigResourceType, MetadataImage};
use net::server::{ConnectionContext, ListenerLimits, RequestService, ResponseFrame, ServiceReply};
use protocol::frame::{self, HeaderError, RequestHeader};
use protocol::messages::describe_cluster::{
    DescribeClusterBroker, DescribeClusterRequest, DescribeClusterResponse,
};
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResponse, DescribeConfigsResult,
};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterConfigsResourceResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
};
use protocol::wire::{Reader, Segments};
use protocol::{ApiKey, Message};
use rpc::client::ForwardRequest;
use rpc::transport::should_log;
use rpc::{ControllerClient, ControllerView};
use security::acl::{Authorizer, CLUSTER, Operation, ResourceKind};
use tracing::{error, warn};
use types::{Clock, ErrorCode, HostPort, NodeId};

use super::describe_cluster::{self, BROKERS, CONTROLLERS};
use super::describe_configs::ConfigDescriber;
use super::view::operations;
use super::{
    acls, alter_configs, api_versions, describe_quorum, resource_names, sasl, unregister_controller,
};
use crate::access;
use crate::access::audit_log::AuditLog;
use crate::directory_moves::cordon::{self, CORDONED_KEY};
use crate::loggers::RuntimeLoggerManager;

/// The requests that Kafka's `Admin` sends to controllers.
const SERVED: [ApiKey; 17] = [
    ApiKey::AddRaftVoter,
    ApiKey::AlterPartitionReassignments,
    ApiKey::ApiVersions,
    ApiKey::CreateAcls,
    ApiKey::DeleteAcls,
    ApiKey::DescribeAcls,
    ApiKey::DescribeCluster,
    ApiKey::DescribeConfigs,
    ApiKey::DescribeQuorum,
    ApiKey::IncrementalAlterConfigs,
    ApiKey::ListPartitionReassignments,
    ApiKey::RemoveRaftVoter,
    ApiKey::SaslAuthenticate,
    ApiKey::SaslHandshake,
    ApiKey::UnregisterBroker,
    ApiKey::UnregisterController,
    ApiKey::UpdateFeatures,
];
const REQUEST_BYTES_MAX: usize = 1 << 20;
const CONNECTIONS_MAX: usize = 64;
/// Resources that one `DescribeConfigs` describes. A few bytes of request can ask for hundreds of configs.
const DESCRIBED_MAX: usize = 100;

/// Answers Kafka requests on the listeners of a controller.
pub struct ControllerApis {
    config: Arc<ServerConfig>,
    controllers: ControllerClient,
    clock: Arc<dyn Clock>,
    viewer: Box<dyn Fn() -> ControllerView + Send + Sync>,
    audit: AuditLog,
    loggers: Arc<RuntimeLoggerManager>,
}

impl fmt::Debug for ControllerApis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ControllerApis").finish_non_exhaustive()
    }
}

impl ControllerApis {
    /// `viewer` returns the current view of this node's controller.
    pub fn new(
        config: Arc<ServerConfig>,
        controllers: ControllerClient,
        clock: Arc<dyn Clock>,
        loggers: Arc<RuntimeLoggerManager>,
        viewer: impl Fn() -> ControllerView + Send + Sync + 'static,
    ) -> Self {
        Self {
            config,
            controllers,
            clock,
            viewer: Box::new(viewer),
            audit: AuditLog::default(),
            loggers,
        }
    }

    /// The limits for the connections of all controller listeners together.
    #[must_use]
    pub fn limits(&self) -> ListenerLimits {
        let sockets = &self.config.sockets;
        let configured = usize::try_from(sockets.socket_request_max_bytes);
        let mut limits = ListenerLimits {
            max_frame_bytes: REQUEST_BYTES_MAX.min(configured.unwrap_or(usize::MAX)),
            max_in_flight_bytes: REQUEST_BYTES_MAX,
            max_listener_bytes: 16 * REQUEST_BYTES_MAX,
            idle: sockets.connections_max_idle,
            ..ListenerLimits::default()
        };
        limits.connections.max = CONNECTIONS_MAX;
        limits
    }

    /// The response to an `ApiVersions` request that precedes the login. It has no metadata: clients ask again after
    /// the login. `None` if the request is malformed.
    #[must_use]
    pub fn versions_before_login(frame: Bytes) -> Option<Segments> {
        let reply = with_header(frame, |header, _body| {
            let (image, version) = (MetadataImage::empty(), header.api_version);
            let response = api_versions::response(SERVED.iter(), &image, version);
            respond(header, &response)
        });
        match reply {
            ServiceReply::Now(response_frame) => Some(response_frame.frame),
            _ => None,
        }
    }

    /// `None` if the body is malformed.
    fn route(
        &self,
        connection: &ConnectionContext,
        header: &RequestHeader,
        body: Bytes,
    ) -> Option<ServiceReply> {
        let version = header.api_version;
        macro_rules! request {
            () => {
                frame::decode_body(body.clone(), version).ok()?
            };
        }
        if !SERVED.contains(&header.api_key) {
            let reason = "controllers do not serve this API; use the port of a broker";
            return Some(ServiceReply::Close(reason));
        }
        let view = (self.viewer)();
        let image = &*view.image;
        let Some(cluster_id) = image.cluster_id() else {
            let reason = "this controller has no metadata until a majority of the voters is up";
            return Some(ServiceReply::Close(reason));
        };
        let acl_refusal = || self.config.access.is_none().then_some(acls::NO_AUTHORIZER);
        let reply = match header.api_key {
            ApiKey::ApiVersions => {
                let own = (cluster_id, self.config.node_id);
                let response = match api_versions::check(&request!(), version, own) {
                    Ok(()) => api_versions::response(SERVED.iter(), image, version),
                    Err(code) => api_versions::error(code),
                };
                Some(respond(header, &response))
            }
            ApiKey::SaslHandshake => {
                warn_of_login(connection);
                Some(respond(header, &sasl::handshake_refusal()))
            }
            ApiKey::SaslAuthenticate => Some(respond(header, &sasl::authenticate_refusal())),
            _ if !self.is_authorized(connection, header) => Some(deny(header)),
            ApiKey::DescribeCluster => {
                let response = self.describe_cluster(&view, &connection.listener, &request!());
                Some(respond(header, &response))
            }
            ApiKey::DescribeQuorum => {
                let (request, header) = (request!(), header.clone());
                let (controllers, config) = (self.controllers.clone(), Arc::clone(&self.config));
                Some(ServiceReply::Later(Box::pin(async move {
                    let response =
                        describe_quorum::describe(&controllers, &config, request, version);
                    encode(&header, &response.await)
                })))
            }
            ApiKey::DescribeConfigs => {
                Some(respond(header, &self.describe_configs(image, &request!())))
            }
            ApiKey::DescribeAcls => {
                let response = match self.config.access {
                    None => acls::refused_description(acls::NO_AUTHORIZER),
                    Some(_) => acls::description(image, &request!()),
                };
                Some(respond(header, &response))
            }
            ApiKey::CreateAcls => match acl_refusal() {
                Some(why) => Some(respond(header, &acls::refused_creation(&request!(), why))),
                None => None,
            },
            ApiKey::DeleteAcls => match acl_refusal() {
                Some(why) => Some(respond(header, &acls::refused_deletion(&request!(), why))),
                None => None,
            },
            ApiKey::UnregisterController => {
                unregister_controller::error(image).map(|response| respond(header, &response))
            }
            ApiKey::IncrementalAlterConfigs => {
                Some(self.alter_configs(connection, header, &view, request!())?)
            }
            _ => None,
        };
        Some(reply.unwrap_or_else(|| {
            let forwarded = self.forward(connection, header, image, body);
            let (id, key) = (header.correlation_id, header.api_key);
            ServiceReply::Later(Box::pin(async move {
                let frame = frame::encode_response_with_body(id, key, version, &forwarded.await?);
                frame.ok().map(ResponseFrame::from)
            }))
        }))
    }

    fn is_authorized(&self, connection: &ConnectionContext, header: &RequestHeader) -> bool {
        let principal = access::principal(connection);
        let policy = self.config.access.as_ref();
        let is_authorized = policy.is_none_or(|policy| policy.super_users.contains(principal));
        if !is_authorized {
            let (now, identity) = (self.clock.monotonic(), (principal, connection.peer.ip()));
            let needed = (Operation::All, ResourceKind::Cluster, CLUSTER);
            self.audit.denied(now, identity, header.api_key, needed);
        }
        is_authorized
    }

    fn describe_cluster(
        &self,
        view: &ControllerView,
        listener: &str,
        request: &DescribeClusterRequest,
    ) -> DescribeClusterResponse {
        match request.endpoint_type {
            CONTROLLERS => {}
            BROKERS => {
                let message = "The request was sent to an endpoint of type CONTROLLER, but we wanted an endpoint of \
                               type BROKER";
                return describe_cluster::error(ErrorCode::MismatchedEndpointType, message.into());
            }
            other => {
                let message = format!("Unsupported endpoint type {other}").into();
                return describe_cluster::error(ErrorCode::UnsupportedEndpointType, message);
            }
        }
        // The quorum knows the address of each controller's first listener only. On another listener this node
        // presents itself as the only controller, which works because it forwards to the active one.
        let mut others = self.config.listeners.advertised_controller.iter().skip(1);
        let (active, nodes) = match others.find(|other| other.name == listener) {
            Some(own) => {
                let id = self.config.node_id;
                (Some(id), vec![node(id, &own.endpoint)])
            }
            None => {
                let controllers = view.controllers.iter();
                let nodes = controllers
                    .filter_map(|(id, address)| Some(node(*id, &HostPort::parse(address)?)));
                (view.active, nodes.collect())
            }
        };
        let is_asked = request.include_cluster_authorized_operations;
        DescribeClusterResponse {
            endpoint_type: CONTROLLERS,
            cluster_id: view.image.cluster_id().unwrap_or_default().into(),
            controller_id: active.unwrap_or(NodeId::NONE).0,
            brokers: nodes,
            cluster_authorized_operations: operations::with_cluster(is_asked, Authorizer::OPEN),
            ..DescribeClusterResponse::default()
        }
    }

    fn describe_configs(
        &self,
        image: &MetadataImage,
        request: &DescribeConfigsRequest,
    ) -> DescribeConfigsResponse {
        let describer = ConfigDescriber {
            image,
            node_id: self.config.node_id,
            file: &self.config.properties,
            loggers: &self.loggers,
            with_synonyms: request.include_synonyms,
            with_documentation: request.include_documentation,
        };
        let result = |(index, resource): (usize, &DescribeConfigsResource)| {
            if index < DESCRIBED_MAX {
                return describer.result(resource);
            }
            DescribeConfigsResult {
                error_code: ErrorCode::InvalidRequest.to_wire(),
                error_message: Some(protocol::Str::from_static("Too many resources.")),
                resource_type: resource.resource_type,
                resource_name: resource.resource_name.clone(),
                ..DescribeConfigsResult::default()
            }
        };
        DescribeConfigsResponse {
            results: request.resources.iter().enumerate().map(result).collect(),
            ..DescribeConfigsResponse::default()
        }
    }

    /// Changes this node's log levels, forwards the changes that need no broker, and adds a result for each of the others.
    fn alter_configs(
        &self,
        connection: &ConnectionContext,
        header: &RequestHeader,
        view: &ControllerView,
        mut request: IncrementalAlterConfigsRequest,
    ) -> Option<ServiceReply> {
        let client = (access::principal(connection), connection.peer.ip());
        let mut own_results =
            alter_configs::alter_loggers(&mut request, &self.loggers, self.config.node_id, client);
        request.resources.retain(|resource| {
            let (code, message) = match config_refusal(&view.image, resource) {
                Some(reason) => (ErrorCode::InvalidConfig, Some(reason.into())),
                None if only_deletes_controller_configs(view, resource) => (ErrorCode::None, None),
                None => return true,
            };
            own_results.push(AlterConfigsResourceResponse {
                error_code: code.to_wire(),
                error_message: message,
                resource_type: resource.resource_type,
                resource_name: resource.resource_name.clone(),
            });
            false
        });
        // Log levels must be changeable while the quorum has no leader.
        if request.resources.is_empty() {
            let response = IncrementalAlterConfigsResponse {
                responses: own_results,
                ..IncrementalAlterConfigsResponse::default()
            };
            return Some(respond(header, &response));
        }
        let body = frame::encode_body(&request, header.api_version).ok()?;
        let forwarded = self.forward(connection, header, &view.image, body);
        let header = header.clone();
        Some(ServiceReply::Later(Box::pin(async move {
            let mut response: IncrementalAlterConfigsResponse =
                frame::decode_body(forwarded.await?, header.api_version).ok()?;
            response.responses.extend(own_results);
            encode(&header, &response)
        })))
    }

    /// The body of the active controller's response. Without one the connection is closed, and the client retries.
    fn forward(
        &self,
        connection: &ConnectionContext,
        header: &RequestHeader,
        image: &MetadataImage,
        body: Bytes,
    ) -> impl Future<Output = Option<Bytes>> + use<> {
        let (key, version) = (header.api_key, header.api_version);
        let (principal, host) = (access::principal(connection), connection.peer.ip());
        if key != ApiKey::ListPartitionReassignments && self.config.access.is_some() {
            let names = resource_names::of(image, key, version, body.clone()).unwrap_or_default();
            let now = self.clock.monotonic();
            self.audit
                .changed(now, (principal, host), key, &names, "asked the controller");
        }
        let request = ForwardRequest {
            api_key: key.to_wire(),
            api_version: version,
            body,
            principal: principal.to_string(),
            client_host: host.to_string(),
            listener: connection.listener.to_string(),
            client_id: header.client_id.as_deref().unwrap_or_default().to_owned(),
        };
        let controllers = self.controllers.clone();
        let timeout = self.config.sockets.request_timeout;
        async move {
            match controllers.forward(request, timeout).await {
                Ok(forwarded) => Some(forwarded.body),
                Err(error) => {
                    warn!(api_key = key.to_wire(), %error, "request cannot be forwarded");
                    None
                }
            }
        }
    }
}

impl RequestService for ControllerApis {
    fn dispatch(&self, connection: &ConnectionContext, frame: Bytes) -> ServiceReply {
        with_header(frame, |header, body| {
            let reply = self.route(connection, header, body);
            reply.unwrap_or(ServiceReply::Close("malformed request"))
        })
    }
}

/// Calls `handle` with the header and the body of a request.
fn with_header(
    frame: Bytes,
    handle: impl FnOnce(&RequestHeader, Bytes) -> ServiceReply,
) -> ServiceReply {
    let mut reader = Reader::new(frame);
    match frame::decode_request_header(&mut reader) {
        Ok(header) => handle(&header, reader.rest()),
        Err(HeaderError::UnsupportedVersion {
            api_key: ApiKey::ApiVersions,
            correlation_id,
            ..
        }) => api_versions::unsupported(correlation_id),
        Err(_) => ServiceReply::Close("bad request header"),
    }
}

/// Admin clients begin with `DescribeCluster` and give up after its error, so no other request needs a response.
fn deny(header: &RequestHeader) -> ServiceReply {
    const REASON: &str = "Only super.users may send requests to a controller.";
    if header.api_key != ApiKey::DescribeCluster {
        return ServiceReply::Close(REASON);
    }
    let code = ErrorCode::ClusterAuthorizationFailed;
    respond(header, &describe_cluster::error(code, REASON.into()))
}

/// The caller may be a node with a wrong configuration, which this node's operator should see as well.
fn warn_of_login(connection: &ConnectionContext) {
    const REASON: &str = "the caller uses SASL, but this listener does not; on a node, the first of \
         controller.listener.names must be the listener with this port; a client needs \
         another security.protocol";
    let peer = connection.peer.ip();
    if should_log(&peer.to_string(), REASON) {
        warn!(listener = %connection.listener, %peer, reason = REASON, "rejected a caller");
    }
}

/// Why a controller does not take this change.
fn config_refusal(image: &MetadataImage, resource: &AlterConfigsResource) -> Option<String> {
    if !alter_configs::is_one_broker(resource.resource_type, &resource.resource_name) {
        return None;
    }
    // Deleting is allowed, because a bad value may be the reason why the broker cannot be reached.
    let mut configs = resource.configs.iter();
    let cordoned = image.config(
        ConfigResourceType::Broker,
        &resource.resource_name,
        CORDONED_KEY,
    );
    let secured = configs.find(|config| {
        let cordons_more = &*config.name == CORDONED_KEY
            && !cordon::is_subset(
                config.value.as_deref().unwrap_or_default(),
                cordoned.unwrap_or_default(),
            );
        config.config_operation != alter_configs::DELETE
            && (cordons_more || dynamic_listener_of(&config.name).is_some())
    })?;
    Some(format!(
        "Only the broker can validate {}; set it with --bootstrap-server",
        secured.name
    ))
}

/// A controller that is not a broker has no dynamic configs, so deleting them succeeds. `kafka-reassign-partitions.sh
/// --cancel` deletes the throttles of every node that `DescribeCluster` lists, and here those are the controllers.
fn only_deletes_controller_configs(view: &ControllerView, resource: &AlterConfigsResource) -> bool {
    let is_named = |id: NodeId| id.0.to_string() == *resource.resource_name;
    alter_configs::is_one_broker(resource.resource_type, &resource.resource_name)
        && (view.controllers.iter())
            .any(|(id, _)| is_named(*id) && view.image.broker(*id).is_none())
        && (resource.configs.iter()).all(|config| config.config_operation == alter_configs::DELETE)
}

fn node(id: NodeId, endpoint: &HostPort) -> DescribeClusterBroker {
    DescribeClusterBroker {
        broker_id: id.0,
        host: endpoint.host.as_str().into(),
        port: endpoint.port.into(),
        ..DescribeClusterBroker::default()
    }
}

fn encode(header: &RequestHeader, response: &impl Message) -> Option<ResponseFrame> {
    let (key, version) = (header.api_key, header.api_version);
    let frame = frame::encode_response(header.correlation_id, key, version, response);
    let log = |error: &_| error!(api = %key, version, %error, "response cannot be encoded");
    frame.inspect_err(log).ok().map(ResponseFrame::from)
}

fn respond(header: &RequestHeader, response: &impl Message) -> ServiceReply {
    encode(header, response).map_or(
        ServiceReply::Close("response cannot be encoded"),
        ServiceReply::Now,
    )
}

#[cfg(test)]
mod tests {
    use protocol::messages::incremental_alter_configs::AlterableConfig;

    use super::*;

    #[test]
    fn throttles_can_be_deleted_for_a_controller_but_not_set() {
        const BROKER: i8 = 4;
        const SET: i8 = 0;
        let view = ControllerView {
            image: Arc::new(MetadataImage::empty()),
            active: None,
            controllers: vec![(NodeId(3000), "localhost:9093".to_owned())],
        };
        let succeeds = |id: &str, config_operation| {
            let resource = AlterConfigsResource {
                resource_type: BROKER,
                resource_name: id.into(),
                configs: vec![AlterableConfig {
                    name: "leader.replication.throttled.rate".into(),
                    config_operation,
                    value: None,
                }],
            };
            only_deletes_controller_configs(&view, &resource)
        };
        assert!(succeeds("3000", alter_configs::DELETE));
        assert!(!succeeds("3000", SET));
        assert!(!succeeds("1", alter_configs::DELETE));
    }
}
