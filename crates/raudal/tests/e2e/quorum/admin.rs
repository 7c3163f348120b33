//! Admin clients at the controllers' port, while no broker is up.

use client::admin::{AlterOp, Resource, ResourceKind};
use client::{Address, Admin, Config, Security};
use protocol::ApiKey;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use tokio::runtime::Runtime;
use types::ErrorCode;

use super::{Nodes, describe, ids};
use crate::support::{Client, write};

/// Three nodes that are only controllers, with more lines for their configuration.
fn controllers(more: &str) -> Nodes {
    let nodes = Nodes::new(3);
    let voters = nodes.controllers(|node| format!("{}@127.0.0.1:{}", node.id, node.ports.1));
    for node in &nodes.0 {
        let text = format!(
            "process.roles=controller\nnode.id={}\nlog.dirs=data\ncontroller.quorum.voters={voters}\n\
             controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://127.0.0.1:{}\n{more}",
            node.id, node.ports.1
        );
        write(node.dir.path(), &text);
    }
    nodes
}

async fn connect(nodes: &Nodes) -> client::Result<Admin> {
    let address = Address::new("127.0.0.1", nodes.0[0].ports.1.address().port());
    let (config, security) = (Config::new(vec![address]), Security::default());
    let client = client::Client::connect_to_controllers(config, &security).await;
    client.map(Admin::new)
}

#[test]
fn controllers_serve_admin_clients_without_a_broker() {
    let nodes = controllers("");
    let _servers = nodes.start();
    // Followers forward to the active controller.
    for node in &nodes.0 {
        let client = Client::connect(node.ports.1.address().port());
        assert_eq!(ids(&describe(&client).current_voters), [1, 2, 3]);
    }
    Runtime::new().expect("threads").block_on(async {
        let admin = connect(&nodes).await.expect("connected");
        let cluster = admin.describe_cluster().await.expect("described");
        let ports = cluster.brokers.iter().map(|node| node.broker.address.port);
        assert!(ports.eq(nodes.0.iter().map(|node| node.ports.1.address().port())));
        assert!((1..=3).contains(&cluster.controller_id));

        let defaults = Resource {
            kind: ResourceKind::Broker,
            name: String::new(),
        };
        let change = [("log.retention.ms".to_owned(), AlterOp::Set("7".to_owned()))];
        let altered = admin.alter_configs(&defaults, &change, false).await;
        altered.expect("altered");
        let configs = admin.describe_configs(&defaults, false).await;
        assert_eq!(configs.expect("described")[0].value.as_deref(), Some("7"));

        // Each controller has log levels of its own.
        let debug = [("controller".to_owned(), AlterOp::Set("DEBUG".to_owned()))];
        let altered = admin.alter_loggers(2, &debug, false).await;
        altered.expect("altered");
        for (node_id, level) in [(1, "INFO"), (2, "DEBUG")] {
            let loggers = admin.describe_loggers(node_id).await.expect("described");
            let quorum = loggers
                .iter()
                .find(|logger| logger.name == "controller::quorum");
            assert_eq!(quorum.expect("a logger").value.as_deref(), Some(level));
        }

        let unknown = admin.unregister_broker(9).await.expect_err("no broker");
        assert_eq!(unknown.code(), Some(ErrorCode::BrokerIdNotRegistered));
    });

    let client = Client::connect(nodes.0[0].ports.1.address().port());
    let versions = client.ask(&ApiVersionsRequest::default(), 0).api_keys;
    let has = |key: ApiKey| versions.iter().any(|api| api.api_key == key.to_wire());
    assert!(has(ApiKey::UpdateFeatures) && !has(ApiKey::Metadata) && !has(ApiKey::Fetch));
    let brokers = client.ask(&DescribeClusterRequest::default(), 1);
    assert_eq!(
        brokers.error_code,
        ErrorCode::MismatchedEndpointType.to_wire()
    );
    let keystore = IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type: 4,
            resource_name: "4".into(),
            configs: vec![AlterableConfig {
                name: "listener.name.ssl.ssl.keystore.location".into(),
                config_operation: 0,
                value: Some("missing.pem".into()),
            }],
        }],
        validate_only: false,
    };
    let refused = &client.ask(&keystore, 1).responses[0];
    assert_eq!(refused.error_code, ErrorCode::InvalidConfig.to_wire());
}

#[test]
fn with_an_authorizer_controllers_serve_only_super_users() {
    let nodes = controllers(
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:admin\n",
    );
    let _servers = nodes.start();
    Runtime::new().expect("threads").block_on(async {
        let denied = connect(&nodes).await.expect_err("anonymous");
        assert_eq!(denied.code(), Some(ErrorCode::ClusterAuthorizationFailed));
        // A client that skips DescribeCluster gets no further.
        let port = nodes.0[0].ports.1.address().port();
        let options = net::client::ClientConnectionOptions::default();
        let connection = net::client::ClientConnection::connect("127.0.0.1", port, options).await;
        let request = IncrementalAlterConfigsRequest::default();
        let response = connection.expect("connected").request(&request, 1).await;
        response.expect_err("closed");
    });
}
