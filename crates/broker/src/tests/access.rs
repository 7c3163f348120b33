//! Access control lists and SCRAM users, as brokers tell them from the image.
use protocol::messages::describe_acls::{DescribeAclsRequest, DescribeAclsResponse};
use protocol::messages::describe_client_quotas::DescribeClientQuotasRequest;
use protocol::messages::describe_transactions::DescribeTransactionsRequest;
use protocol::messages::describe_user_scram_credentials::{
    DescribeUserScramCredentialsRequest, UserName,
};
use protocol::messages::share_group_describe::ShareGroupDescribeRequest;

use net::server::ConnectionContext;
use security::Principal;

use super::*;
use crate::lifecycle::inter_broker::{InterBrokerAcceptor, InterBrokerAccess};

pub(super) const AUTHORIZER: (&str, &str) = (
    "authorizer.class.name",
    "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
);

/// These tests do not log in.
const EVERYONE: (&str, &str) = ("super.users", "User:ANONYMOUS");

/// Lets a user do something with a topic.
pub(super) fn acl(user: &str, topic: &str, operation: i32) -> MetadataRecord {
    v1::Acl {
        resource_name: topic.to_owned(),
        ..acl_record(user, operation)
    }
    .into()
}

fn acl_record(user: &str, operation: i32) -> v1::Acl {
    v1::Acl {
        resource_type: 2,
        pattern_type: 3,
        resource_name: String::new(),
        principal: format!("User:{user}"),
        host: "*".to_owned(),
        operation,
        permission_type: 3,
    }
}

fn password(user: &str, mechanism: i32) -> MetadataRecord {
    v1::ScramCredential {
        user: user.to_owned(),
        mechanism,
        iterations: 4096,
        ..v1::ScramCredential::default()
    }
    .into()
}

/// What is found, as `TOPIC: USER OPERATION`.
fn found(response: &DescribeAclsResponse) -> Vec<String> {
    assert_eq!(response.error_code, 0);
    let resources = response.resources.iter().map(|resource| {
        let rules = resource.acls.iter();
        let rules = rules.map(|acl| format!("{} {}", acl.principal, acl.operation));
        format!(
            "{}: {}",
            resource.resource_name,
            rules.collect::<Vec<_>>().join(", ")
        )
    });
    resources.collect()
}

#[tokio::test]
async fn a_deferred_produce_sees_the_acls_and_partitions_of_the_moment_it_resumes() {
    const READ: i32 = 3;
    const WRITE: i32 = 4;
    const DENY: i32 = 2;
    let broker = TestBroker::start_with(&[AUTHORIZER, ("super.users", "User:admin")]).await;
    for topic in ["t", "u"] {
        let rules = [READ, WRITE].map(|operation| acl("ANONYMOUS", topic, operation));
        broker.apply(rules.to_vec()).await;
    }
    broker.create_topic("t", 1).await;
    // A custom compression level defers the request.
    for (key, value) in [
        ("compression.type", "gzip"),
        ("compression.gzip.level", "1"),
    ] {
        broker.set_topic_config("t", key, value).await;
    }
    let client = broker.client().await;
    let request_to = |topic| client.produce_request(topic, 0, 1, Some(batch(&["a"])));
    let mut request = request_to("t");
    request.topic_data.extend(request_to("u").topic_data);
    let mut reply = broker.dispatch(frame_of(&request, 12), None);
    assert!(matches!(reply, ServiceReply::Deferred(_)), "{reply:?}");

    let denial = v1::Acl {
        resource_name: "t".to_owned(),
        permission_type: DENY,
        ..acl_record("ANONYMOUS", WRITE)
    };
    broker.apply(vec![denial.into()]).await;
    broker.create_topic("u", 1).await;
    while let ServiceReply::Deferred(rest) = reply {
        reply = rest.await;
    }
    let client = broker.client().await;
    assert_eq!(client.read_all("t").await, []);
    assert_eq!(client.read_all("u").await.len(), 1);
}

#[tokio::test]
async fn rules_are_described_by_what_they_are_about() {
    let broker = TestBroker::start_with(&[AUTHORIZER, EVERYONE]).await;
    let rules = [
        ("bob", "b", 3),
        ("bob", "a", 3),
        ("ana", "a", 4),
        ("ana", "a", 3),
    ];
    let rules = rules.map(|(user, topic, operation)| acl(user, topic, operation));
    broker.apply(rules.to_vec()).await;
    let client = broker.client().await;
    let all = DescribeAclsRequest {
        resource_type_filter: 1,
        resource_name_filter: None,
        pattern_type_filter: 1,
        principal_filter: None,
        host_filter: None,
        operation: 1,
        permission_type: 1,
    };
    let answer = client.call(&all, 3).await;
    assert_eq!(
        found(&answer),
        ["a: User:ana 3, User:ana 4, User:bob 3", "b: User:bob 3"]
    );
    let of_bob = DescribeAclsRequest {
        resource_name_filter: Some("a".into()),
        pattern_type_filter: 2,
        principal_filter: Some("User:bob".into()),
        ..all.clone()
    };
    assert_eq!(found(&client.call(&of_bob, 1).await), ["a: User:bob 3"]);
    let unknown = DescribeAclsRequest {
        operation: 99,
        ..all
    };
    let refused = client.call(&unknown, 3).await;
    assert_code(refused.error_code, ErrorCode::InvalidRequest);
}

#[tokio::test]
async fn users_are_described_with_all_their_mechanisms() {
    let broker = TestBroker::start().await;
    let records = vec![password("ana", 2), password("bob", 1), password("ana", 1)];
    broker.apply(records).await;
    let client = broker.client().await;
    let describe = async |users: Option<&[&str]>| {
        let users = users.map(|names| {
            let names = names.iter().map(|name| UserName {
                name: (*name).into(),
            });
            names.collect()
        });
        let request = DescribeUserScramCredentialsRequest { users };
        let results = client.call(&request, 0).await.results.into_iter();
        let results = results.map(|it| {
            let mechanisms = it.credential_infos.iter().map(|info| info.mechanism);
            (it.user.to_string(), it.error_code, mechanisms.collect())
        });
        results.collect::<Vec<(String, i16, Vec<i8>)>>()
    };
    let user = |name: &str, code: ErrorCode, mechanisms: &[i8]| {
        (name.to_owned(), code.to_wire(), mechanisms.to_vec())
    };
    let all = [
        user("ana", ErrorCode::None, &[1, 2]),
        user("bob", ErrorCode::None, &[1]),
    ];
    assert_eq!(describe(None).await, all);
    assert_eq!(describe(Some(&[])).await, all);
    let some = [
        user("ana", ErrorCode::DuplicateResource, &[]),
        user("bob", ErrorCode::None, &[1]),
        user("eve", ErrorCode::ResourceNotFound, &[]),
    ];
    assert_eq!(describe(Some(&["eve", "ana", "bob", "ana"])).await, some);
}

#[tokio::test]
async fn what_the_cluster_does_not_have_is_told_only_to_those_who_may_ask() {
    let broker = TestBroker::start_with(&[AUTHORIZER]).await;
    let name = metadata::feature::SHARE_VERSION.to_owned();
    broker
        .apply(vec![v1::FeatureLevel { name, level: 1 }.into()])
        .await;
    let client = broker.client().await;
    let quotas = DescribeClientQuotasRequest::default();
    let transactions = DescribeTransactionsRequest {
        transactional_ids: vec!["t".into()],
    };
    let groups = ShareGroupDescribeRequest {
        group_ids: vec!["g".into()],
        include_authorized_operations: false,
    };
    let codes = async || {
        [
            client.call(&quotas, 1).await.error_code,
            client.call(&transactions, 0).await.transaction_states[0].error_code,
            client.call(&groups, 1).await.groups[0].error_code,
        ]
    };
    assert_eq!(codes().await, [31, 53, 30]);
    let all = |resource_type, resource_name: &str| {
        let acl = v1::Acl {
            resource_type,
            pattern_type: 3,
            resource_name: resource_name.to_owned(),
            principal: "User:*".to_owned(),
            host: "*".to_owned(),
            operation: 2,
            permission_type: 3,
        };
        MetadataRecord::from(acl)
    };
    let rules = vec![all(4, "kafka-cluster"), all(5, "t"), all(3, "g")];
    broker.apply(rules).await;
    assert_eq!(codes().await, [0, 16, 16]);
}

#[tokio::test]
async fn only_those_who_may_act_for_the_cluster_may_audit_it() {
    let caller = |name: Option<&str>| ConnectionContext {
        id: 1,
        peer: SocketAddr::from(([127, 0, 0, 1], 1)),
        local: SocketAddr::from(([127, 0, 0, 1], 2)),
        listener: "PLAINTEXT".into(),
        opened: None,
        principal: name.map(|name| Arc::new(Principal::user(name))),
        has_delegation_token: false,
        entry: None,
    };
    let locked = TestBroker::start_with(&[AUTHORIZER, ("super.users", "User:admin")]).await;
    let cluster_action = v1::Acl {
        resource_type: 4,
        resource_name: "kafka-cluster".to_owned(),
        ..acl_record("auditor", 9)
    };
    locked
        .apply(vec![cluster_action.into(), acl("alice", "t", 3)])
        .await;
    let open = TestBroker::start().await;
    for (broker, name, on_own, on_other) in [
        (
            &locked,
            Some("admin"),
            Some(InterBrokerAccess::All),
            Some(InterBrokerAccess::All),
        ),
        (
            &locked,
            Some("auditor"),
            Some(InterBrokerAccess::All),
            Some(InterBrokerAccess::All),
        ),
        (&locked, Some("alice"), None, None),
        (
            &locked,
            None,
            Some(InterBrokerAccess::AllButAudits),
            Some(InterBrokerAccess::Replication),
        ),
        (
            &open,
            None,
            Some(InterBrokerAccess::All),
            Some(InterBrokerAccess::Replication),
        ),
        (
            &open,
            Some("alice"),
            Some(InterBrokerAccess::All),
            Some(InterBrokerAccess::Replication),
        ),
    ] {
        let (own, _connections) = InterBrokerAcceptor::pair(Arc::clone(&broker.state));
        let other = own.for_other_listener();
        let rights = [own, other].map(|it| it.rights(&caller(name), false));
        assert_eq!(rights, [on_own, on_other], "{name:?}");
    }
    let (own, _connections) = InterBrokerAcceptor::pair(Arc::clone(&locked.state));
    assert_eq!(
        own.rights(&caller(None), true),
        None,
        "without a certificate"
    );
}
