//! Members join, hand over tasks, and leave.

use std::time::Duration;

use protocol::messages::streams_group_heartbeat::{
    Endpoint, StreamsGroupHeartbeatRequest, TaskOffset,
};

use super::fixture::{Fixture, beat, join, owning, stateful};

fn with_two_tasks() -> Fixture {
    Fixture::with(&[("in", 2), ("log", 2)])
}

fn as_instance(request: StreamsGroupHeartbeatRequest) -> StreamsGroupHeartbeatRequest {
    let instance_id = Some("i".into());
    StreamsGroupHeartbeatRequest {
        instance_id,
        ..request
    }
}

#[test]
fn a_task_moves_only_after_its_owner_has_revoked_it() {
    let mut fixture = with_two_tasks();
    assert_eq!(fixture.send(&join("a", stateful())), "epoch 2 [0_0 0_1]");
    assert_eq!(fixture.send(&join("b", stateful())), "epoch 3 []");
    assert_eq!(fixture.send(&beat("a", 2)), "epoch 2 [0_0]");
    assert_eq!(fixture.send(&beat("b", 3)), "epoch 3");
    assert_eq!(fixture.describe().group_state, "Reconciling");
    assert_eq!(fixture.send(&owning("a", 2, "0_0")), "epoch 3");
    assert_eq!(fixture.send(&beat("b", 3)), "epoch 3 [0_1]");
    assert_eq!(fixture.describe().group_state, "Stable");

    let written = fixture.runtime.partition.log.len();
    assert_eq!(fixture.send(&owning("a", 2, "0_0")), "epoch 3");
    assert_eq!(
        fixture.send(&owning("a", 2, "0_0 0_1")),
        "FencedMemberEpoch"
    );
    assert_eq!(fixture.send(&beat("a", 4)), "FencedMemberEpoch");
    assert_eq!(fixture.send(&owning("a", 3, "0_2")), "InvalidRequest");
    assert_eq!(fixture.send(&beat("c", 3)), "UnknownMemberId");
    assert_eq!(fixture.runtime.partition.log.len(), written);
}

#[test]
fn members_that_do_not_revoke_or_are_silent_are_removed_after_a_load_too() {
    let mut fixture = with_two_tasks();
    fixture.send(&join("a", stateful()));
    fixture.send(&join("b", stateful()));
    assert_eq!(fixture.send(&beat("a", 2)), "epoch 2 [0_0]");
    fixture.fail_over();
    fixture.pass(10_000);
    assert_eq!(fixture.send(&beat("a", 2)), "UnknownMemberId");
    assert_eq!(fixture.send(&beat("b", 3)), "epoch 4 [0_0 0_1]");
    fixture.fail_over();
    fixture.pass(45_000);
    assert_eq!(fixture.describe().group_state, "Empty");
}

#[test]
fn the_first_assignment_waits_for_the_initial_delay_and_the_next_for_the_interval() {
    let mut fixture = with_two_tasks();
    fixture.set_config("streams.initial.rebalance.delay.ms", "3000");
    fixture.settings.streams.assignment_interval.default = Duration::from_secs(1);
    assert_eq!(fixture.send(&join("a", stateful())), "epoch 1 [] status 5");
    fixture.pass(2_999);
    assert_eq!(fixture.send(&join("b", stateful())), "epoch 1 [] status 5");
    fixture.pass(1);
    assert_eq!(fixture.send(&beat("a", 1)), "epoch 3 [0_0]");
    assert_eq!(fixture.send(&beat("b", -1)), "epoch -1");
    assert_eq!(fixture.send(&beat("a", 3)), "epoch 3 status 5");
    fixture.pass(1_000);
    assert_eq!(fixture.send(&beat("a", 3)), "epoch 4 [0_0 0_1]");
}

#[test]
fn a_new_number_of_standby_replicas_is_noticed_even_across_a_load() {
    let mut fixture = Fixture::with(&[("in", 1), ("log", 1)]);
    fixture.send(&join("a", stateful()));
    assert_eq!(fixture.send(&join("b", stateful())), "epoch 3 []");
    fixture.set_config("streams.num.standby.replicas", "1");
    assert_eq!(fixture.send(&beat("b", 3)), "epoch 4 [s0_0]");
    fixture.fail_over();
    assert_eq!(fixture.send(&beat("b", 4)), "epoch 4");
    fixture.set_config("streams.num.standby.replicas", "0");
    fixture.fail_over();
    assert_eq!(fixture.send(&beat("b", 4)), "epoch 4 []");
}

#[test]
fn a_static_member_returns_to_its_tasks_without_a_rebalance() {
    let mut fixture = with_two_tasks();
    fixture.send(&as_instance(join("a1", stateful())));
    assert_eq!(
        fixture.send(&as_instance(join("a2", stateful()))),
        "UnreleasedInstanceId"
    );
    assert_eq!(fixture.send(&as_instance(beat("a1", -2))), "epoch -2");
    fixture.fail_over();
    assert_eq!(
        fixture.send(&as_instance(join("a2", stateful()))),
        "epoch 2 [0_0 0_1]"
    );
    assert_eq!(
        fixture.send(&as_instance(beat("a1", 2))),
        "FencedInstanceId"
    );
    assert_eq!(fixture.describe().members.len(), 1);
}

#[test]
fn a_shutdown_request_reaches_all_members_until_the_group_is_empty() {
    let mut fixture = with_two_tasks();
    fixture.send(&join("a", stateful()));
    fixture.send(&join("b", stateful()));
    fixture.send(&StreamsGroupHeartbeatRequest {
        shutdown_application: true,
        ..beat("a", -1)
    });
    assert_eq!(fixture.send(&beat("b", 3)), "epoch 4 [0_0 0_1] status 4");
    fixture.send(&beat("b", -1));
    assert_eq!(fixture.send(&join("c", stateful())), "epoch 6 [0_0 0_1]");
}

#[test]
fn a_shutdown_request_ends_when_all_static_members_have_left() {
    let mut fixture = with_two_tasks();
    fixture.send(&as_instance(join("a1", stateful())));
    fixture.send(&as_instance(StreamsGroupHeartbeatRequest {
        shutdown_application: true,
        ..beat("a1", -2)
    }));
    assert_eq!(
        fixture.send(&as_instance(join("a2", stateful()))),
        "epoch 2 [0_0 0_1]"
    );
}

#[test]
fn an_assignment_that_does_not_fit_into_a_batch_is_a_status() {
    let mut fixture = Fixture::with(&[("in", 2000), ("log", 2000)]);
    fixture.settings.batch_bytes_max = 4096;
    assert_eq!(fixture.send(&join("a", stateful())), "epoch 1 [] status 5");
}

#[test]
fn deleting_a_topic_does_not_delete_empty_groups() {
    let mut fixture = with_two_tasks();
    fixture.send(&join("a", stateful()));
    fixture.send(&beat("a", -1));
    fixture.delete_topic("log");
    assert_eq!(fixture.describe().group_state, "Empty");
}

#[test]
fn endpoints_are_sent_only_to_members_that_lack_their_latest_state() {
    let mut fixture = with_two_tasks();
    let user_endpoint = Some(Endpoint {
        host: "h".into(),
        port: 80,
    });
    let joined = fixture
        .heartbeat(&StreamsGroupHeartbeatRequest {
            user_endpoint,
            ..join("a", stateful())
        })
        .response;
    let served = &joined.partitions_by_user_endpoint.unwrap()[0].active_partitions[0];
    assert_eq!(
        (&*served.topic, &served.partitions[..]),
        ("in", &[0, 1][..])
    );

    let endpoint_information_epoch = joined.endpoint_information_epoch;
    let informed = StreamsGroupHeartbeatRequest {
        endpoint_information_epoch,
        ..beat("a", 2)
    };
    fixture.fail_over();
    assert_eq!(
        fixture
            .heartbeat(&informed)
            .response
            .partitions_by_user_endpoint,
        None
    );
    fixture.send(&join("b", stateful()));
    let endpoints = fixture
        .heartbeat(&informed)
        .response
        .partitions_by_user_endpoint;
    assert_eq!(endpoints.unwrap()[0].active_partitions[0].partitions, [0]);
}

#[test]
fn a_task_goes_to_the_process_that_reports_its_state() {
    let mut fixture = with_two_tasks();
    fixture.send(&join("a", stateful()));
    let task_offsets = Some(vec![TaskOffset {
        subtopology_id: "0".into(),
        partition: 0,
        offset: 7,
    }]);
    fixture.send(&StreamsGroupHeartbeatRequest {
        task_offsets,
        ..join("b", stateful())
    });
    assert_eq!(fixture.send(&beat("a", 2)), "epoch 2 [0_1]");
    assert_eq!(fixture.describe().members[1].task_offsets[0].offset, 7);
}

#[test]
fn a_member_that_has_lost_a_response_gets_its_tasks_again() {
    let mut fixture = with_two_tasks();
    fixture.send(&join("a", stateful()));
    assert_eq!(fixture.send(&owning("a", 2, "0_0")), "epoch 2 [0_0 0_1]");
    assert_eq!(fixture.send(&beat("a", 2)), "epoch 2");
}

#[test]
fn a_full_group_admits_only_its_own_members() {
    let mut fixture = with_two_tasks();
    fixture.settings.streams.max_size = 1;
    fixture.send(&join("a", stateful()));
    assert_eq!(fixture.send(&join("b", stateful())), "GroupMaxSizeReached");
    assert_eq!(fixture.send(&join("a", stateful())), "epoch 2 [0_0 0_1]");
}
