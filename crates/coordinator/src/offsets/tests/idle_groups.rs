//! Expiry without `offsets.retention.minutes`.

use std::time::Duration;

use super::world::{DAY, START_MS, World, request, topic_id};
use crate::env::IdleGroupEviction;

/// The default of `offsets.retention.check.interval.ms`.
const CHECK: Duration = Duration::from_mins(10);

/// A world in which the partitions of `t` start at these offsets.
fn world_with(idle_groups_max: usize, log_starts: &[i64]) -> World {
    let mut world = World::new();
    world.settings.idle_groups_max = Some(idle_groups_max);
    for (partition, start) in (0..).zip(log_starts) {
        world.log_starts.insert((topic_id(1), partition), *start);
    }
    world
}

fn evicted(world: &World) -> Vec<&str> {
    let evictions = world.evictions.iter();
    evictions.map(|eviction| &*eviction.group).collect()
}

#[test]
fn an_offset_stays_until_the_log_start_offset_passes_it() {
    for had_members in [false, true] {
        let mut world = world_with(10, &[5, 5, 5]);
        world.commit("g", &[4, 5, 6, -1]);
        if had_members {
            let member = world.join("g", "consumer", &["t"]);
            world.leave("g", &member);
        }
        world.written();
        world.pass(DAY * 6);
        assert_eq!(world.written(), "");
        world.pass(DAY * 2);
        world.fail_over();
        world.pass(DAY * 30);
        assert_eq!(world.fetch("g"), "t-1 = 5, t-2 = 6");
        world.log_starts.values_mut().for_each(|start| *start = 7);
        world.pass(CHECK * 2);
        assert_eq!(world.list(), "");
        assert_eq!(world.evictions, []);
    }
}

#[test]
fn an_unknown_log_start_offset_neither_expires_nor_evicts() {
    let mut world = world_with(1, &[0]);
    world.commit("known", &[1]);
    world.pass(DAY);
    world.commit_as(9, &request("unknown", "u", &[1]));
    world.written();
    world.pass(DAY * 30);
    assert_eq!(world.written(), "");
}

#[test]
fn the_groups_that_are_idle_longest_are_evicted_and_reported() {
    let mut world = world_with(2, &[1, 1]);
    for group in ["b", "d", "a", "c"] {
        world.commit(group, &[1, 2]);
        world.pass(Duration::from_secs(1));
    }
    // It expires, so it takes no place of another group.
    world.commit("below", &[0]);
    world.pass(DAY * 7);
    world.commit("recent", &[1]);
    world.pass(DAY);
    assert_eq!(evicted(&world), ["b", "d"]);
    let first = IdleGroupEviction {
        group: "b".into(),
        idle_since_ms: START_MS,
        offset_count: 2,
    };
    assert_eq!(world.evictions[0], first);
    let listed = world.list().replace(" Empty classic ''", "");
    assert_eq!(listed, "a\nc\nrecent");
}

#[test]
fn a_group_with_members_or_commits_is_not_idle() {
    let mut world = world_with(0, &[0, 0]);
    world.settings.max_session_timeout = DAY * 10;
    world.session_timeout_ms = 9 * 24 * 60 * 60 * 1000;
    for group in ["unsubscribed", "manual", "emptied", "g.redrive"] {
        world.commit(group, &[1, 2]);
    }
    world.join("unsubscribed", "consumer", &["u"]);
    let member = world.join("emptied", "consumer", &["t"]);
    world.leave("emptied", &member);
    world.pass(DAY * 6);
    world.commit("manual", &[3]);
    world.commit("emptied", &[3]);
    world.written();
    world.pass(DAY * 2);
    assert_eq!(world.written(), "");
}

#[test]
fn a_group_that_resumes_during_a_sweep_is_not_evicted() {
    let mut world = world_with(2, &[0]);
    world.settings.offsets_retention = Duration::from_mins(5);
    world.commit("a", &[1]);
    world.pass(Duration::from_secs(1));
    // The first step of a sweep ends after this group.
    world.commit("large", &[1; 5000]);
    world.commit("z", &[1]);
    world.pass(CHECK * 2 - world.now);
    world.commit("a", &[2]);
    world.pass(Duration::from_secs(1));
    assert_eq!(world.fetch("a"), "t-0 = 2");
    assert_eq!(world.evictions, []);
}

#[test]
fn many_groups_are_evicted_in_small_steps() {
    let mut world = world_with(10, &[0]);
    world.settings.offsets_retention = Duration::from_mins(5);
    for group in 0..300 {
        world.commit(&format!("g{group:03}"), &[1; 40]);
    }
    assert!(world.pass(CHECK * 5) <= 4096);
    assert_eq!(world.list().lines().count(), 10);
    let counts = world.evictions.iter().map(|eviction| eviction.offset_count);
    assert_eq!(counts.sum::<usize>(), 290 * 40);
}

#[test]
fn the_retention_time_of_a_commit_applies_within_the_log() {
    let mut world = world_with(10, &[0]);
    let mut commit = request("g", "t", &[1]);
    commit.retention_time_ms = 1000;
    world.commit_as(3, &commit);
    world.pass(CHECK);
    assert_eq!(world.list(), "");
}
