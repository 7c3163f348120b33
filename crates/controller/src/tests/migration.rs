//! A controller that finds metadata below the lowest level that it serves.

use std::time::Duration;

use metadata::feature::{RAUDAL_VERSION, RaudalVersion};
use metadata::v1;
use types::NodeId;

use super::harness::{Single, TIMEOUT, register, state};

#[tokio::test(start_paused = true)]
async fn older_metadata_is_migrated_only_while_no_broker_runs() {
    let single = Single::start().await;
    let epoch = register(&single.client, 2).await;
    let name = RAUDAL_VERSION.to_owned();
    let older = v1::FeatureLevel { name, level: 13 };
    single.controller.commit(older.into()).await;

    let single = single.restart().await;
    let mut session = single.client.session(NodeId(2), epoch);
    let state = state(0);
    let heartbeat = session.heartbeat(&state, TIMEOUT);
    let (_no_controller, failure) = tokio::join!(heartbeat, single.controller.failed());
    let failure = failure.to_string();
    assert!(
        failure.contains("broker 2 still runs an older version"),
        "{failure}"
    );
    assert_eq!(RaudalVersion::of(&single.controller.image()).level(), 13);

    let single = single.restart().await;
    let quorum = single.client.describe_quorum(Duration::from_mins(1)).await;
    quorum.expect("an active controller");
    assert_eq!(
        RaudalVersion::of(&single.controller.image()),
        RaudalVersion::OLDEST
    );
    single.controller.shutdown().await;
}
