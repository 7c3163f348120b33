//! What still follows the metadata on a broker where a change waits for hanging syncs.

use anyhow::{Result, ensure};
use client::admin::{self, AlterOp, Resource, ScramLogin};
use client::{Address, Admin, Client, Security};
use metadata::ConfigResourceType;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::produce::{
    PartitionProduceData, ProduceRequest, ProduceResponse, TopicProduceData,
};
use protocol::records::{BatchBuilder, Compression};
use security::Principal;
use security::acl::{Acl, Host, Operation, PatternKind, Permission, ResourceKind};
use security::quota::{Clients, Kind, Limit, Whom};
use security::sasl::Hash;
use types::{Clock as _, ErrorCode, SystemClock};

use crate::cluster::{SimCluster, client_config};
use crate::disk::DiskLatency;
use crate::topic::{TrackedTopic, only_result};
use crate::violation::{check, within};

scenarios![
    a_deleted_acl_grants_nothing_while_syncs_hang,
    a_deleted_scram_user_is_rejected_while_syncs_hang,
    a_deleted_plain_user_is_rejected_while_syncs_hang,
    a_new_quota_throttles_while_syncs_hang,
    a_listed_topic_is_known_to_other_requests_while_syncs_hang,
];

const SASL_PORT: u16 = 9094;
const PLAIN_USERS_KEY: &str = "listener.name.sasl_plaintext.plain.sasl.jaas.config";

async fn a_deleted_acl_grants_nothing_while_syncs_hang() -> Result<()> {
    let (cluster, orders) = start().await?;
    let acls = [Acl {
        resource: ResourceKind::Topic,
        pattern: PatternKind::Literal,
        name: "orders".into(),
        principal: Principal::user("alice"),
        host: Host::any(),
        operation: Operation::Write,
        permission: Permission::Allow,
    }];
    orders.admin.create_acls(&acls).await?;
    let alice = Admin::new(log_in(&cluster, "PLAIN").await?);
    let produce_gets = async |expected: i16| {
        let response = produce(&alice, &orders).await?;
        let code = response.responses[0].partition_responses[0].error_code;
        ensure!(
            code == expected,
            "Produce gets error {code}, not {expected}"
        );
        Ok(())
    };
    within("access", 2, async || produce_gets(0).await).await;
    block_metadata(&cluster).await?;
    orders.admin.delete_acls(&acls).await?;
    let denied = ErrorCode::TopicAuthorizationFailed.to_wire();
    within("access", 2, async || produce_gets(denied).await).await;
    Ok(())
}

async fn a_deleted_scram_user_is_rejected_while_syncs_hang() -> Result<()> {
    let (cluster, orders) = start().await?;
    let login = ScramLogin {
        hash: Hash::Sha256,
        iterations: 4096,
    };
    orders.admin.set_password("alice", login, "secret").await?;
    within("access", 2, async || {
        Ok(log_in(&cluster, "SCRAM-SHA-256").await?)
    })
    .await;
    block_metadata(&cluster).await?;
    only_result(
        orders
            .admin
            .delete_credentials(&[("alice", login.hash)])
            .await?,
    )?;
    wait_for_rejection(&cluster, "SCRAM-SHA-256").await;
    Ok(())
}

async fn a_deleted_plain_user_is_rejected_while_syncs_hang() -> Result<()> {
    let (cluster, orders) = start().await?;
    log_in(&cluster, "PLAIN").await?;
    block_metadata(&cluster).await?;
    let broker = Resource {
        kind: admin::ResourceKind::Broker,
        name: "1".to_owned(),
    };
    let change = (PLAIN_USERS_KEY.to_owned(), AlterOp::Set(plain_user("bob")));
    orders
        .admin
        .alter_configs(&broker, &[change], false)
        .await?;
    wait_for_rejection(&cluster, "PLAIN").await;
    Ok(())
}

async fn a_new_quota_throttles_while_syncs_hang() -> Result<()> {
    let (cluster, orders) = start().await?;
    block_metadata(&cluster).await?;
    let clients = Clients {
        client_id: Some(Whom::Default),
        ..Clients::default()
    };
    let limits = [(Kind::Produce, Limit::new(1.0))];
    orders.admin.alter_quota(&clients, &limits, false).await?;
    within("access", 2, async || {
        let response = produce(&orders.admin, &orders).await?;
        ensure!(response.throttle_time_ms > 0, "Produce is not throttled");
        Ok(())
    })
    .await;
    Ok(())
}

async fn a_listed_topic_is_known_to_other_requests_while_syncs_hang() -> Result<()> {
    let (cluster, _) = start().await?;
    block_metadata(&cluster).await?;
    let created = TrackedTopic::create(&cluster, "created", &[2], "").await?;
    within("listing", 2, async || {
        let view = created.admin.client().all_topics_from(1).await?;
        ensure!(view.topics.contains_key("created"), "the topic is missing");
        Ok(())
    })
    .await;
    let request = DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: ConfigResourceType::Topic.to_wire(),
            resource_name: "created".into(),
            configuration_keys: None,
        }],
        ..DescribeConfigsRequest::default()
    };
    let code = created.admin.raw(Some(1), &request).await?.results[0].error_code;
    check!("listing", code == 0, "DescribeConfigs gets error {code}");
    let response = produce(&created.admin, &created).await?;
    let code = response.responses[0].partition_responses[0].error_code;
    let is_redirected = code == ErrorCode::NotLeaderOrFollower.to_wire();
    check!("listing", is_redirected, "Produce gets error {code}");
    Ok(())
}

/// Broker 1 has a SASL listener with the PLAIN user `alice`, and the only replica of the topic.
async fn start() -> Result<(SimCluster, TrackedTopic)> {
    let settings = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS";
    let cluster = SimCluster::new(&[1, 2], &[3], 0, settings);
    {
        let mut properties = cluster.node(1).properties.borrow_mut();
        let plaintext = &cluster.bootstrap()[0];
        let listeners = format!(
            "PLAINTEXT://{plaintext},SASL_PLAINTEXT://{}:{SASL_PORT}",
            plaintext.host
        );
        let protocols = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT";
        properties.set("listeners", listeners);
        properties.set("listener.security.protocol.map", protocols);
        properties.set("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256");
        properties.set(PLAIN_USERS_KEY, plain_user("alice"));
    }
    cluster.start_all().await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1], "").await?;
    Ok((cluster, orders))
}

fn plain_user(name: &str) -> String {
    format!(
        "org.apache.kafka.common.security.plain.PlainLoginModule required user_{name}=\"secret\";"
    )
}

/// Has broker 1 delete a replica while its syncs hang.
async fn block_metadata(cluster: &SimCluster) -> Result<()> {
    let deleted = TrackedTopic::create(cluster, "deleted", &[2, 1], "").await?;
    deleted.produce(1).await?;
    cluster
        .node(1)
        .disk()
        .set_latency(DiskLatency::HANGING_SYNCS);
    only_result(deleted.admin.delete_topics(&[deleted.name]).await?)
}

/// Connects to broker 1 as `alice`.
async fn log_in(cluster: &SimCluster, mechanism: &str) -> client::Result<Client> {
    let mut security = Security::default();
    for (key, value) in [
        ("security.protocol", "SASL_PLAINTEXT"),
        ("sasl.mechanism", mechanism),
        ("sasl.username", "alice"),
        ("sasl.password", "secret"),
    ] {
        security.set(key, value).expect("a valid setting");
    }
    let address = Address {
        host: cluster.node(1).host.address().to_string(),
        port: SASL_PORT,
    };
    Client::connect_with(client_config(vec![address]), &security).await
}

async fn wait_for_rejection(cluster: &SimCluster, mechanism: &str) {
    within("access", 2, async || {
        let login = log_in(cluster, mechanism).await.map(drop);
        ensure!(
            matches!(login, Err(client::Error::LoginRefused { .. })),
            "the login ends with {login:?}"
        );
        Ok(())
    })
    .await;
}

/// Sends one record to broker 1.
async fn produce(sender: &Admin, topic: &TrackedTopic) -> Result<ProduceResponse> {
    let mut batch = BatchBuilder::new(Compression::None);
    batch.append(SystemClock::default().wall_ms(), None, None, &[])?;
    let records = Some(batch.build()?.bytes.into());
    let request = ProduceRequest {
        acks: 1,
        topic_data: vec![TopicProduceData {
            name: topic.name.as_str().into(),
            topic_id: topic.describe_topic().await?.id,
            partition_data: vec![PartitionProduceData { index: 0, records }],
        }],
        ..ProduceRequest::default()
    };
    Ok(sender.raw(Some(1), &request).await?)
}
