//! What the rules of a cluster let users do, request by request, beside what Apache Kafka 4.4.0 answered them.
//!
//! `kafka.txt` is the table of Kafka. `tests/interop/permissions` makes it anew.

mod cluster;
mod groups;
mod share_and_streams;
mod topics;
mod transactions;
mod visitor;

use std::collections::BTreeMap;
use std::fmt::Write as _;

use client::admin::{AclFilter, NewTopic};
use client::{Address, Admin, Client, Config, Security};
use security::Principal;
use security::acl::{Acl, Host, Operation, PatternKind, Permission, ResourceKind};
use tempfile::TempDir;
use testkit::{eventually_async, ok_if};

use crate::support::{Server, write};
use visitor::Visitor;

const KAFKAS: &str = include_str!("kafka.txt");
/// Names the port of another server to ask, and the file for its table.
const OTHER: [&str; 2] = ["PERMISSIONS_PORT", "PERMISSIONS_FILE"];

const FILE: &str = "\
listeners=SASL_PLAINTEXT://localhost:0
log.dirs=data
sasl.enabled.mechanisms=PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=\
org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=\"pw\" user_stranger=\"pw\" \
user_reader=\"pw\" user_keeper=\"pw\" user_operator=\"pw\" user_member=\"pw\" user_barred=\"pw\";
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin
";
const PASSWORD: &str = "pw";

/// The columns of the table.
const USERS: [&str; 6] = [
    "stranger", "reader", "keeper", "operator", "member", "barred",
];
/// The last one does not exist.
const TOPICS: [&str; 5] = ["t-describe", "t-read", "t-write", "t-none", "missing"];
const GROUPS: [&str; 3] = ["g-describe", "g-read", "g-none"];

/// Who may do what with which thing. Names that end with a hyphen stand for all that begin so.
type Rule = (&'static str, Operation, ResourceKind, &'static str);

#[rustfmt::skip]
const ALLOWED: &[Rule] = &[
    ("reader", Operation::Describe, ResourceKind::Topic, "t-describe"),
    ("reader", Operation::Read, ResourceKind::Topic, "t-read"),
    ("reader", Operation::Write, ResourceKind::Topic, "t-write"),
    ("reader", Operation::Describe, ResourceKind::Group, "g-describe"),
    ("reader", Operation::Read, ResourceKind::Group, "g-read"),
    ("reader", Operation::Describe, ResourceKind::TransactionalId, "x-describe"),
    ("reader", Operation::Write, ResourceKind::TransactionalId, "x-write"),
    ("reader", Operation::Describe, ResourceKind::TransactionalId, "x-open"),
    ("reader", Operation::Read, ResourceKind::Group, "g-share"),
    ("reader", Operation::Read, ResourceKind::Group, "g-workers"),
    ("reader", Operation::Read, ResourceKind::Group, "g-streams-"),
    ("keeper", Operation::Delete, ResourceKind::Group, "g-share"),
    ("keeper", Operation::Delete, ResourceKind::Topic, "old-"),
    ("keeper", Operation::DescribeConfigs, ResourceKind::Topic, "t-describe"),
    ("keeper", Operation::AlterConfigs, ResourceKind::Topic, "t-read"),
    ("keeper", Operation::Alter, ResourceKind::Topic, "t-write"),
    ("keeper", Operation::Create, ResourceKind::Topic, "missing"),
    ("keeper", Operation::Delete, ResourceKind::Group, "g-describe"),
    ("keeper", Operation::DescribeConfigs, ResourceKind::Group, "g-read"),
    ("operator", Operation::All, ResourceKind::Cluster, "kafka-cluster"),
    ("member", Operation::All, ResourceKind::Group, "g-"),
    ("member", Operation::Describe, ResourceKind::Topic, "t-"),
    ("member", Operation::Write, ResourceKind::TransactionalId, "x-"),
    ("barred", Operation::All, ResourceKind::Topic, "t-"),
    ("barred", Operation::All, ResourceKind::TransactionalId, "*"),
    ("barred", Operation::All, ResourceKind::Group, "*"),
    ("barred", Operation::All, ResourceKind::Cluster, "kafka-cluster"),
];
#[rustfmt::skip]
const DENIED: &[Rule] = &[
    ("barred", Operation::Describe, ResourceKind::Topic, "t-describe"),
    ("barred", Operation::Write, ResourceKind::Topic, "t-write-"),
    ("barred", Operation::Read, ResourceKind::Topic, "t-read"),
    ("barred", Operation::All, ResourceKind::Topic, "t-none"),
    ("barred", Operation::Read, ResourceKind::Group, "g-read"),
    ("barred", Operation::All, ResourceKind::Group, "g-none"),
    ("barred", Operation::Write, ResourceKind::TransactionalId, "x-describe"),
    ("barred", Operation::All, ResourceKind::TransactionalId, "x-none"),
    ("barred", Operation::Alter, ResourceKind::Cluster, "kafka-cluster"),
    ("barred", Operation::Delete, ResourceKind::Cluster, "kafka-cluster"),
];
/// From an address at which no user is.
#[rustfmt::skip]
const ALLOWED_ELSEWHERE: &[Rule] = &[
    ("stranger", Operation::All, ResourceKind::Topic, "t-"),
    ("stranger", Operation::All, ResourceKind::Group, "*"),
    ("stranger", Operation::All, ResourceKind::TransactionalId, "*"),
    ("stranger", Operation::All, ResourceKind::Cluster, "kafka-cluster"),
    ("barred", Operation::All, ResourceKind::Topic, "missing"),
];

#[tokio::test]
async fn users_may_do_what_kafka_lets_them() {
    if let [Ok(port), Ok(file)] = OTHER.map(std::env::var) {
        let table = table(port.parse().expect("a port")).await;
        return std::fs::write(file, table).expect("the table is written");
    }
    let dir = TempDir::new().expect("a folder");
    let server = Server::start(dir.path(), &[write(dir.path(), FILE)]);
    let own = table(server.address("SASL_PLAINTEXT").port()).await;
    let lines = KAFKAS.lines().zip(own.lines());
    let differing: Vec<_> = lines.filter(|(kafkas, own)| kafkas != own).collect();
    assert!(differing.is_empty(), "Kafka and Raudal: {differing:#?}");
    assert_eq!(KAFKAS.lines().count(), own.lines().count());
}

/// Has every user ask for everything, one after the other.
async fn table(port: u16) -> String {
    let admin = prepare(port).await;
    transactions::prepare(&mut Visitor::new(port, "admin", PASSWORD).await).await;
    let mut rows: BTreeMap<(usize, String), [String; USERS.len()]> = BTreeMap::new();
    for (column, user) in USERS.into_iter().enumerate() {
        let mut visitor = Visitor::new(port, user, PASSWORD).await;
        topics::ask(&mut visitor, &admin).await;
        groups::ask(&mut visitor).await;
        cluster::ask(&mut visitor).await;
        transactions::ask(&mut visitor).await;
        share_and_streams::ask(&mut visitor, &admin).await;
        for (row, code) in visitor.answers {
            rows.entry(row).or_default()[column] = code.to_string();
        }
    }
    let mut table = String::new();
    let mut line = |first: &str, cells: &[String]| {
        let cells = cells.iter().fold(String::new(), |mut line, cell| {
            // Writing to a String cannot fail.
            let _written = write!(line, "{cell:>12}");
            line
        });
        let _written = writeln!(table, "{first:<48}{cells}");
    };
    line("", &USERS.map(str::to_owned));
    for ((_number, asked), cells) in &rows {
        line(asked, cells);
    }
    table
}

/// Makes topics and rules, and waits until the server goes by them.
async fn prepare(port: u16) -> Admin {
    let mut security = Security::default();
    for (key, value) in [
        ("security.protocol", "SASL_PLAINTEXT"),
        ("sasl.mechanism", "PLAIN"),
        ("sasl.username", "admin"),
        ("sasl.password", PASSWORD),
    ] {
        security.set(key, value).expect(key);
    }
    let config = Config::new(vec![Address::new("localhost", port)]);
    let client = Client::connect_with(config, &security).await;
    let client = client.expect("the administrator");
    let admin = Admin::new(client.clone());

    let old = USERS.iter().flat_map(|user| topics::old(user));
    let topics = TOPICS[..4].iter().map(ToString::to_string).chain(old);
    let topics = topics.map(|name| NewTopic {
        name,
        partition_count: Some(1),
        replication_factor: Some(1),
        ..NewTopic::default()
    });
    let topics: Vec<NewTopic> = topics.collect();
    let created = admin.create_topics(&topics, false).await;
    assert!(created.expect("answered").iter().all(|it| it.1.is_ok()));
    let acls: Vec<Acl> = rules().collect();
    let created = admin.create_acls(&acls).await;
    assert!(created.expect("answered").iter().all(Result::is_ok));
    eventually_async(testkit::TIMEOUT, async || {
        let known = admin.describe_acls(&AclFilter::default()).await;
        let listed = client.all_topics().await.expect("listed");
        let (acl_count, topic_count) = (known.expect("listed").acls.len(), listed.topics.len());
        ok_if(
            acl_count == acls.len() && topic_count >= topics.len(),
            (acl_count, topic_count),
        )
    })
    .await;
    admin
}

fn rules() -> impl Iterator<Item = Acl> {
    const ELSEWHERE: &str = "10.9.8.7";
    let rule = |permission, host: &'static str| {
        move |(user, operation, resource, name): &Rule| Acl {
            resource: *resource,
            pattern: match name.ends_with('-') {
                true => PatternKind::Prefixed,
                false => PatternKind::Literal,
            },
            name: (*name).into(),
            principal: Principal::user(user),
            host: Host::new(host),
            operation: *operation,
            permission,
        }
    };
    let allowed = ALLOWED.iter().map(rule(Permission::Allow, "*"));
    let denied = DENIED.iter().map(rule(Permission::Deny, "*"));
    let elsewhere = ALLOWED_ELSEWHERE
        .iter()
        .map(rule(Permission::Allow, ELSEWHERE));
    allowed.chain(denied).chain(elsewhere)
}
