//! Share groups that read from the bucket.

use super::{EARLIEST_LOCAL, TIERED, TieredServer, now_ms};
use crate::share_delivery::member::{
    GROUP, Member, REJECT, RELEASE, await_records, configure, initialize,
};

pub(super) fn join(node: &TieredServer, configs: &[(&str, &str)], reset: &str) -> Member {
    let configs = [configs, &[("share.auto.offset.reset", reset)]].concat();
    configure(&node.client, GROUP, "g", &configs);
    initialize(&[node.server.port()]);
    Member::connect(node.server.port(), "a")
}

#[test]
fn records_that_leave_the_disk_in_flight_are_redelivered_and_copied_to_dead_letters() {
    let node = TieredServer::start(&[]);
    node.create_topic("jobs", &[]);
    node.create_topic(
        "dlq.jobs",
        &[("errors.deadletterqueue.group.enable", "true")],
    );
    node.client.produce("jobs", &["a", "b"]).expect("appended");
    let configs = [
        ("errors.deadletterqueue.topic.name", "dlq.jobs"),
        ("errors.deadletterqueue.copy.record.enable", "true"),
    ];
    let mut member = join(&node, &configs, "earliest");
    assert_eq!(member.take(10), [(0, 1, 1)]);
    node.configure("jobs", &TIERED);
    node.await_offset("jobs", EARLIEST_LOCAL, 2);
    member.acknowledge(1, 1, REJECT);
    let letters = await_records(&node.client, "dlq.jobs", 1);
    assert_eq!(letters[0].1.value, Some("b".into()));
    member.acknowledge(0, 0, RELEASE);
    assert_eq!(member.take(10), [(0, 0, 2)]);
}

#[test]
fn by_duration_finds_its_start_offset_in_the_bucket() {
    let node = TieredServer::start(&[]);
    node.create_topic("jobs", &TIERED);
    node.append_at(&[now_ms() - 7_200_000, now_ms() - 1_800_000]);
    node.await_offset("jobs", EARLIEST_LOCAL, 2);
    assert_eq!(join(&node, &[], "by_duration:PT1H").take(10), [(1, 1, 1)]);
}
