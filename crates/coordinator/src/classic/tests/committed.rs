//! In a shard: nothing is said that a failover could take back.

use std::time::Duration;

use metadata::MetadataImage;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::sync_group::SyncGroupRequest;

use crate::request::{GroupRequest, GroupResponse};
use crate::runtime::testing::{TestRuntime, context};
use crate::settings::GroupCoordinatorConfig;
use crate::shard::GroupShard;
use crate::testing::caller;

#[test]
fn assignments_leave_when_the_record_that_holds_them_is_committed() {
    let image = MetadataImage::default();
    let settings = GroupCoordinatorConfig::default();
    let at = |ms| context(Duration::from_millis(ms), 0, &image, &settings);
    let caller = caller("a", "/10.0.0.1", 3, 1);
    let mut owner = TestRuntime::<GroupShard>::new();
    owner.install(&at(0), owner.replayed(0, &image));

    let handled = owner.run(&at(0), |runtime, log, cx| {
        runtime.handle(log, cx, (&caller, &join()), 1)
    });
    assert_eq!((handled, owner.partition.end()), (Ok(()), 1));
    owner.run(&at(3000), |runtime, log, cx| runtime.on_timer(log, cx));
    assert!(owner.partition.end() == 1 && owner.responses.is_empty());
    owner.commit_all(&at(3000));
    let [(1, Some(GroupResponse::Join(joined)))] = &*std::mem::take(&mut owner.responses) else {
        panic!("the join is to be answered");
    };

    let sync = SyncGroupRequest {
        group_id: "g".into(),
        generation_id: joined.generation_id,
        member_id: joined.member_id.clone(),
        ..SyncGroupRequest::default()
    };
    let sync = GroupRequest::Sync(sync);
    let handled = owner.run(&at(3000), |runtime, log, cx| {
        runtime.handle(log, cx, (&caller, &sync), 2)
    });
    assert!(handled.is_ok() && owner.responses.is_empty());
    owner.commit_all(&at(3001));
    let [(2, Some(GroupResponse::Sync(synced)))] = &*owner.responses else {
        panic!("the sync is to be answered");
    };
    assert_eq!(synced.error_code, 0);
}

fn join() -> GroupRequest {
    GroupRequest::Join(JoinGroupRequest {
        group_id: "g".into(),
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 10_000,
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol {
            name: "range".into(),
            ..JoinGroupRequestProtocol::default()
        }],
        ..JoinGroupRequest::default()
    })
}
