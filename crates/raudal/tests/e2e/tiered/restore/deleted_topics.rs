//! The purge of deleted topics before and after a take-over, and the permissions for a restore.

use client::admin::AskError;
use client::{Address, Admin, Config};
use metadata::PurgeStage;
use security::acl::Operation;
use serde_json::{Value, json};
use tiering::restore_queries::{BucketTakeOverQuery, RestorableTopicsQuery, TopicRestoreQuery};
use tokio::runtime::Runtime;
use types::ErrorCode;

use super::{SETTINGS, new_dir, restore, url};
use crate::locked::{FILE, allow, connect};
use crate::share_delivery::member::eventually;
use crate::tiered::{TIERED, TieredServer};

pub(super) async fn anonymous(node: &TieredServer) -> Admin {
    let config = Config::new(vec![Address::new("localhost", node.server.port())]);
    Admin::new(client::Client::connect(config).await.expect("connected"))
}

pub(super) async fn delete(admin: &Admin, topic: &str) {
    let results = admin.delete_topics(&[topic.to_owned()]).await;
    results.expect("a response").remove(0).1.expect("deleted");
}

async fn ask(admin: &Admin, subject: &str, query: Value) -> Result<Value, Option<ErrorCode>> {
    admin
        .ask(1, subject, &query)
        .await
        .map_err(|error| match error {
            AskError::Failed(error) => error.code(),
            _ => None,
        })
}

#[track_caller]
fn await_stages(node: &TieredServer, expected: &[PurgeStage]) {
    eventually(|| {
        let image = node.back_up("stages");
        std::fs::remove_file(node.dir.path().join("stages")).expect("written");
        let stages = Vec::from_iter(image.deleted_remote_topics().map(|topic| topic.stage));
        (stages == expected).then_some(())
    });
}

#[test]
fn a_purge_keeps_the_objects_of_the_original_cluster_until_the_take_over() {
    let runtime = Runtime::new().expect("a runtime");
    let node = TieredServer::start(&SETTINGS);
    node.create_topic("kept", &TIERED);
    node.fill("kept", &["a"]);
    let kept = node.objects("log");
    node.create_topic("old", &TIERED);
    node.fill("old", &["b"]);
    node.await_bucket(&["kept", "old"]);
    let original = node.objects("log");
    node.server.kill();
    let dir = new_dir();
    restore(&dir, &node.bucket, &[&url(&node.bucket)]).expect("restored");
    let args = ["--override", "raudal.remote.purge.delay.ms=300"];
    let node = TieredServer::start_restored(dir, node.bucket, &args);
    node.create_topic("new", &TIERED);
    let admin = runtime.block_on(anonymous(&node));
    for topic in ["old", "new"] {
        node.fill(topic, &["c"]);
        runtime.block_on(delete(&admin, topic));
    }
    await_stages(&node, &[PurgeStage::AwaitingTakeOver]);
    assert_eq!(node.objects("log").len(), original.len());
    assert!(original.iter().all(|path| path.try_exists().unwrap()));

    let generation: i64 = node.await_bucket(&[]).parse().expect("a number");
    let query = json!({ "generation": generation });
    assert_eq!(
        runtime.block_on(ask(&admin, BucketTakeOverQuery::SUBJECT, query)),
        Ok(Value::Null)
    );
    await_stages(&node, &[]);
    assert_eq!(node.objects("log"), kept);
    assert_eq!(node.restored_values("kept"), ["a"]);
}

#[test]
fn a_restore_under_another_name_needs_permissions_on_both_names() {
    let runtime = Runtime::new().expect("a runtime");
    let mut settings = Vec::from_iter(FILE.lines());
    settings.push("super.users=User:ANONYMOUS");
    let mut node = TieredServer::start(&settings);
    let root = runtime.block_on(anonymous(&node));
    let user = runtime.block_on(connect(&node.server, "PLAIN", "admin", "admin's"));
    let user = Admin::new(user.expect("logged in"));
    node.create_topic("secret", &TIERED);
    node.fill("secret", &["a"]);
    runtime.block_on(delete(&root, "secret"));
    let list = |admin| ask(admin, RestorableTopicsQuery::SUBJECT, json!({}));
    assert_eq!(runtime.block_on(list(&user)), Ok(json!([])));
    let id = runtime.block_on(list(&root)).expect("a list")[0]["topicId"].take();
    let denied = runtime.block_on(ask(
        &user,
        BucketTakeOverQuery::SUBJECT,
        json!({ "generation": 1 }),
    ));
    assert_eq!(denied, Err(Some(ErrorCode::ClusterAuthorizationFailed)));

    let query =
        |topic| json!({ "topic": topic, "topicId": id, "newName": "mine", "validateOnly": false });
    let steps = [
        (Operation::Delete, "secret"),
        (Operation::Read, "secret"),
        (Operation::DescribeConfigs, "secret"),
        (Operation::Create, "mine"),
    ];
    for (operation, topic) in steps {
        let denied = runtime.block_on(ask(&user, TopicRestoreQuery::SUBJECT, query("secret")));
        assert_eq!(denied, Err(Some(ErrorCode::TopicAuthorizationFailed)));
        while !node
            .server
            .wait_for("denied")
            .to_string()
            .contains(&format!("\"{operation}\""))
        {}
        runtime
            .block_on(root.create_acls(&[allow("admin", operation, topic)]))
            .expect("created");
    }
    let by_id_alone = runtime.block_on(ask(&root, TopicRestoreQuery::SUBJECT, query("mine")));
    assert_eq!(by_id_alone, Err(Some(ErrorCode::UnknownTopicOrPartition)));
    runtime
        .block_on(ask(&user, TopicRestoreQuery::SUBJECT, query("secret")))
        .expect("restored");
    node.server
        .wait_for("asked the controller to restore a deleted topic");
    assert_eq!(node.restored_values("mine"), ["a"]);
}
