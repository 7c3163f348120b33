//! A node whose clients log in, and may do only what rules allow.

use std::time::Duration;

use client::admin::{AlterOp, NewOffset, NewTopic, Resource, ScramLogin};
use client::producer::Record;
use client::{
    Address, Admin, Client, Config, Consumer, ConsumerConfig, Error, Producer, ProducerConfig,
    Security,
};
use security::Principal;
use security::acl::{Acl, Host, Operation, PatternKind, Permission, ResourceKind};
use security::sasl::Hash;
use tempfile::TempDir;
use types::{ErrorCode, TopicPartition};

use crate::support::{Server, TIMEOUT, write};

pub(crate) const FILE: &str = "\
listeners=PLAINTEXT://localhost:0,SASL_PLAINTEXT://localhost:0
log.dirs=data
sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=\
org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=\"admin's\";
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin
";

pub(crate) async fn connect(
    server: &Server,
    mechanism: &str,
    user: &str,
    password: &str,
) -> client::Result<Client> {
    let mut security = Security::default();
    for (key, value) in [
        ("security.protocol", "SASL_PLAINTEXT"),
        ("sasl.mechanism", mechanism),
        ("sasl.username", user),
        ("sasl.password", password),
    ] {
        security.set(key, value).expect("a known key");
    }
    let port = server.address("SASL_PLAINTEXT").port();
    let config = Config::new(vec![Address::new("localhost", port)]);
    Client::connect_with(config, &security).await
}

async fn produce(client: &Client, topic: &'static str) -> client::Result<()> {
    let config = ProducerConfig {
        may_create_topics: false,
        ..ProducerConfig::default()
    };
    let producer = Producer::new(client.clone(), config).expect("valid");
    let record = Record {
        topic: topic.into(),
        value: Some("10 €".into()),
        ..Record::default()
    };
    producer
        .send(&record)
        .await?
        .wait()
        .await
        .map(|_delivered| ())
}

fn code(error: &Error) -> Option<ErrorCode> {
    match error {
        Error::Refused(refusal) => ErrorCode::from_wire(refusal.code),
        _ => None,
    }
}

pub(crate) async fn create(admin: &Admin, name: &str) -> client::Result<()> {
    let topic = NewTopic {
        name: name.to_owned(),
        ..NewTopic::default()
    };
    let created = admin.create_topics(&[topic], false).await?;
    created
        .into_iter()
        .try_for_each(|(_name, result)| result.map(|_topic| ()))
}

async fn topics(client: &Client) -> Vec<String> {
    let cluster = client.all_topics().await.expect("listed");
    cluster.topics.keys().map(ToString::to_string).collect()
}

pub(crate) fn allow(user: &str, operation: Operation, topic: &str) -> Acl {
    Acl {
        resource: ResourceKind::Topic,
        pattern: PatternKind::Literal,
        name: topic.into(),
        principal: Principal::user(user),
        host: Host::any(),
        operation,
        permission: Permission::Allow,
    }
}

#[tokio::test]
async fn users_log_in_and_do_what_rules_allow_also_after_a_crash() {
    let dir = TempDir::new().expect("a folder");
    let server = Server::start(dir.path(), &[write(dir.path(), FILE)]);
    let admin = connect(&server, "PLAIN", "admin", "admin's")
        .await
        .expect("the administrator");
    let admin = Admin::new(admin);
    for topic in ["pagos", "secretos"] {
        create(&admin, topic).await.expect("created");
    }
    let login = ScramLogin {
        hash: Hash::Sha512,
        iterations: 4096,
    };
    admin
        .set_password("ana", login, "ana's")
        .await
        .expect("a user");
    let created = admin
        .create_acls(&[allow("ana", Operation::Write, "pagos")])
        .await;
    assert!(created.expect("answered").iter().all(Result::is_ok));
    drop(admin);

    server.kill();
    let server = Server::start(dir.path(), &["server.properties"]);
    for (user, password) in [("ana", "admin's"), ("eva", "ana's")] {
        let refused = connect(&server, "SCRAM-SHA-512", user, password).await;
        let refused = refused.expect_err("refused").to_string();
        assert!(refused.contains("wrong user name or password"), "{refused}");
    }
    let ana = connect(&server, "SCRAM-SHA-512", "ana", "ana's")
        .await
        .expect("ana");
    produce(&ana, "pagos").await.expect("allowed");
    let denied = produce(&ana, "secretos").await.expect_err("denied");
    assert_eq!(
        code(&denied),
        Some(ErrorCode::TopicAuthorizationFailed),
        "{denied}"
    );

    let own = Admin::new(ana.clone());
    assert_eq!(
        topics(&ana).await,
        ["pagos"],
        "what she may not see is not listed"
    );
    let denied = create(&own, "nuevo").await.expect_err("denied");
    assert_eq!(
        code(&denied),
        Some(ErrorCode::TopicAuthorizationFailed),
        "{denied}"
    );

    let mut consumer = Consumer::new(ana, ConsumerConfig::default());
    consumer.assign(TopicPartition::new("pagos", 0), 0);
    let polled = tokio::time::timeout(TIMEOUT, consumer.poll(Duration::from_secs(1))).await;
    let denied = polled
        .expect("in time")
        .expect_err("she may write and not read");
    assert_eq!(
        code(&denied),
        Some(ErrorCode::TopicAuthorizationFailed),
        "{denied}"
    );
}

#[tokio::test]
async fn a_stranger_on_an_open_listener_may_do_nothing() {
    let dir = TempDir::new().expect("a folder");
    let server = Server::start(dir.path(), &[write(dir.path(), FILE)]);
    let port = server.address("PLAINTEXT").port();
    let config = Config::new(vec![Address::new("localhost", port)]);
    let client = Client::connect(config).await.expect("connected");
    let stranger = Admin::new(client.clone());
    let denied = create(&stranger, "mio").await.expect_err("denied");
    assert_eq!(
        code(&denied),
        Some(ErrorCode::TopicAuthorizationFailed),
        "{denied}"
    );
    assert!(topics(&client).await.is_empty());
}

/// The log line after a change of a listener's stores or users.
pub(crate) const APPLIED: &str = "new connections use the listener's dynamic security configs";

pub(crate) async fn set_on_broker(admin: &Admin, key: &str, value: &str) -> client::Result<()> {
    let broker = Resource {
        kind: client::admin::ResourceKind::Broker,
        name: "1".to_owned(),
    };
    admin
        .alter_configs(
            &broker,
            &[(key.to_owned(), AlterOp::Set(value.to_owned()))],
            false,
        )
        .await
}

#[tokio::test]
async fn plain_users_change_at_run_time() {
    let dir = TempDir::new().unwrap();
    let mut server = Server::start(dir.path(), &[write(dir.path(), FILE)]);
    let admin = Admin::new(connect(&server, "PLAIN", "admin", "admin's").await.unwrap());
    let key = "listener.name.sasl_plaintext.plain.sasl.jaas.config";
    let error = set_on_broker(&admin, key, "PlainLoginModule required user_eva=\"hunter2")
        .await
        .unwrap_err();
    assert!(
        code(&error) == Some(ErrorCode::InvalidConfig) && !error.to_string().contains("hunter2"),
        "{error}"
    );
    set_on_broker(
        &admin,
        key,
        "PlainLoginModule required user_eva=\"hunter2\";",
    )
    .await
    .unwrap();
    server.wait_for(APPLIED);
    connect(&server, "PLAIN", "eva", "hunter2").await.unwrap();
    connect(&server, "PLAIN", "admin", "admin's")
        .await
        .unwrap_err();
    assert!(!server.log.concat().contains("hunter2"));
}

#[tokio::test]
async fn the_audit_log_names_who_deleted_what_and_deleting_a_topic_needs_describe() {
    let dir = TempDir::new().unwrap();
    let mut server = Server::start(dir.path(), &[write(dir.path(), FILE)]);
    let client = connect(&server, "PLAIN", "admin", "admin's").await.unwrap();
    let (admin, pagos) = (Admin::new(client.clone()), TopicPartition::new("pagos", 0));
    create(&admin, "pagos").await.unwrap();
    produce(&client, "pagos").await.unwrap();
    admin.delete_records(&[(pagos.clone(), 1)]).await.unwrap();
    for group in ["billing", "ledger"] {
        admin
            .alter_offsets(group, &[(pagos.clone(), NewOffset::from(1))])
            .await
            .unwrap();
    }
    admin.delete_offsets("ledger", &[pagos]).await.unwrap();
    admin.delete_groups(&["billing", "absent"]).await.unwrap();
    for (message, resources) in [
        ("asked the controller", r#"["pagos"]"#),
        ("deleted records", r#"["pagos-0 before 1"]"#),
        (
            "committed offsets as a non-member",
            r#"{group "billing", topics ["pagos"]}"#,
        ),
        ("deleted offsets", r#"{group "ledger", topics ["pagos"]}"#),
        ("deleted groups", r#"["billing"]"#),
    ] {
        let line = server.wait_for(message);
        assert!(
            line["principal"] == "\"User:admin\"" && line["resources"] == resources,
            "{line}"
        );
    }

    let hidden = Acl {
        permission: Permission::Deny,
        ..allow("ANONYMOUS", Operation::Describe, "pagos")
    };
    admin
        .create_acls(&[allow("ANONYMOUS", Operation::Delete, "pagos"), hidden])
        .await
        .unwrap();
    let open = Config::new(vec![Address::new(
        "localhost",
        server.address("PLAINTEXT").port(),
    )]);
    let anonymous = Admin::new(Client::connect(open).await.unwrap());
    let (_, deleted) = anonymous
        .delete_topics(&["pagos".to_owned()])
        .await
        .unwrap()
        .remove(0);
    assert_eq!(
        code(&deleted.unwrap_err()),
        Some(ErrorCode::TopicAuthorizationFailed)
    );
}
