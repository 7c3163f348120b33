//! Fixed schedules in which a group would skip records, or a report would hide a loss.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{sleep, timeout};
use types::{OFFSETS_TOPIC, Offset, TopicPartition};

use super::cluster::{GROUP, SimulatedCluster};
use super::log::{FOREIGN, batch_of};
use super::process::flows;
use super::regressions::{COPY, QuietClusters, SETTLE, TOPIC, append_committed};
use crate::failover::{FailoverOutcome, FailoverRequest, fail_over, is_stopped, resume};
use crate::flow::FlowTasks;
use crate::flow_state::FlowState;
use crate::formats::CopyPosition;
use crate::settings::{FlowConfig, NameFilter};
use crate::status::{FlowStatus, status};
use crate::{ClusterPair, verify};

/// The source has the records 1 to 20, and the group is at this offset. The offset sync is enabled.
fn clusters_with_group_at(offset: Offset) -> QuietClusters {
    let mut clusters = QuietClusters::new();
    [clusters.flow, _] = flows(true);
    clusters.produce(1..=20);
    commit(&clusters.source, TOPIC, offset);
    clusters
}

fn commit(cluster: &SimulatedCluster, topic: &str, offset: Offset) {
    let partition = TopicPartition::new(topic, 0);
    cluster.state.lock().group_offsets.insert(partition, offset);
}

fn offset_in_copy(clusters: &QuietClusters) -> Offset {
    clusters.target.state.lock().group_offsets[&TopicPartition::new(COPY, 0)]
}

/// Writes records as an application does, and creates the topic if necessary.
fn write(cluster: &SimulatedCluster, topic: &str, count: usize) {
    let _exists = cluster.state.lock().create_topic(topic, false);
    let records = vec![(FOREIGN, b"other".to_vec(), Vec::new()); count];
    append_committed(cluster, topic, batch_of(&records));
}

fn trim(cluster: &SimulatedCluster, topic: &str, start: Offset) {
    cluster.state.lock().log(topic).unwrap().trim(start);
}

fn request(flow: &FlowConfig) -> FailoverRequest<'_> {
    FailoverRequest {
        flow,
        back: None,
        groups: None,
        is_dry_run: false,
    }
}

async fn move_group(clusters: &QuietClusters) -> FailoverOutcome {
    Box::pin(fail_over(&request(&clusters.flow))).await.unwrap()
}

async fn move_group_without_source(clusters: &QuietClusters) -> FailoverOutcome {
    clusters.source.state.lock().is_down = true;
    let outcome = move_group(clusters).await;
    clusters.source.state.lock().is_down = false;
    outcome
}

async fn move_group_back(clusters: &QuietClusters) -> FailoverOutcome {
    let [_, back] = flows(true);
    let request = FailoverRequest {
        back: Some(&clusters.flow),
        ..request(&back)
    };
    Box::pin(fail_over(&request)).await.unwrap()
}

async fn status_of(clusters: &QuietClusters) -> FlowStatus {
    Box::pin(status(&clusters.flow)).await.unwrap()
}

#[track_caller]
fn assert_reports(sentences: &[String], text: &str) {
    assert!(
        sentences.iter().any(|sentence| sentence.contains(text)),
        "{sentences:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_source_that_returns_after_a_failover_changes_nothing_until_the_flow_is_resumed() {
    for is_restarted in [false, true] {
        let clusters = clusters_with_group_at(10);
        let mut mirror = clusters.start_mirror().await;
        clusters.source.state.lock().is_down = true;
        sleep(SETTLE).await;
        clusters.produce(21..=21);
        commit(&clusters.source, TOPIC, 15);
        assert_reports(
            &move_group_without_source(&clusters).await.warnings,
            "is stopped",
        );
        if is_restarted {
            mirror = clusters.start_mirror().await;
        }
        sleep(SETTLE).await;
        assert_eq!(
            (clusters.copied().len(), offset_in_copy(&clusters)),
            (20, 10)
        );
        assert_reports(&status_of(&clusters).await.problems, "kcli mirror resume");

        resume(&clusters.flow).await.unwrap();
        sleep(SETTLE).await;
        assert_eq!(
            (clusters.copied().len(), offset_in_copy(&clusters)),
            (21, 15)
        );
        drop(mirror);
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_real_failover_without_the_source_stops_the_flow() {
    let clusters = clusters_with_group_at(10);
    let _mirror = clusters.start_mirror().await;
    move_group(&clusters).await;
    clusters.source.state.lock().is_down = true;
    let mistyped = NameFilter::of_names(&["typo".to_owned()]).unwrap();
    for (groups, is_dry_run) in [(None, true), (Some(mistyped), false)] {
        let request = FailoverRequest {
            groups,
            is_dry_run,
            ..request(&clusters.flow)
        };
        Box::pin(fail_over(&request)).await.unwrap();
    }
    assert!(!is_stopped(&clusters.flow).await.unwrap());
    move_group_without_source(&clusters).await;
    assert_reports(
        &move_group_back(&clusters).await.warnings,
        "A->B is stopped",
    );
    assert_reports(&move_group(&clusters).await.warnings, "A->B is stopped");
}

#[tokio::test(start_paused = true)]
async fn a_source_that_responds_in_part_is_given_up_only_for_all_groups() {
    for groups in [NameFilter::of_names(&[GROUP.to_owned()]).ok(), None] {
        let clusters = clusters_with_group_at(10);
        clusters.start_mirror().await.stop().await;
        let (is_for_all, request) = (
            groups.is_none(),
            FailoverRequest {
                groups,
                ..request(&clusters.flow)
            },
        );
        let outage = async {
            // The requests that connect to the target and to the source.
            for _ in 0..2 {
                clusters.source.requested.notified().await;
            }
            clusters.source.state.lock().is_down = true;
        };
        let ((), outcome) = tokio::join!(biased; outage, Box::pin(fail_over(&request)));
        assert!(outcome.unwrap().source_error.is_some());
        assert_eq!(is_stopped(&clusters.flow).await.unwrap(), is_for_all);
    }
}

#[tokio::test(start_paused = true)]
async fn a_group_does_not_pass_the_records_of_applications_in_a_copy_that_had_no_others() {
    let mut clusters = QuietClusters::new();
    [clusters.flow, _] = flows(true);
    clusters.start_mirror().await.stop().await;
    write(&clusters.target, COPY, 10);
    clusters.produce(1..=1);
    commit(&clusters.source, TOPIC, 1);
    clusters.start_mirror().await.stop().await;
    assert_reports(&move_group(&clusters).await.warnings, "stops at offset 0");
    assert_eq!(offset_in_copy(&clusters), 0);
}

#[tokio::test(start_paused = true)]
async fn the_records_from_before_a_flow_stop_a_consumer_group_unless_mirror_maker_wrote_them() {
    for (is_takeover, expected) in [(true, 21 + 10), (false, 20)] {
        let clusters = clusters_with_group_at(0);
        let copies = (1..=20).map(|serial: i64| (serial, serial.to_string().into(), vec![b'v']));
        write(
            &clusters.target,
            &clusters.flow.rules.own_topics.positions,
            1,
        );
        clusters
            .target
            .state
            .lock()
            .create_topic(COPY, false)
            .unwrap();
        append_committed(&clusters.target, COPY, batch_of(&Vec::from_iter(copies)));
        write(&clusters.target, COPY, 10);
        if is_takeover {
            let position = CopyPosition {
                offset: 19,
                ..CopyPosition::default()
            };
            let (key, value) = position.encode("A", &TopicPartition::new(TOPIC, 0));
            let batch = batch_of(&[(1, key.to_vec(), value.to_vec())]);
            append_committed(
                &clusters.target,
                &clusters.flow.rules.own_topics.positions,
                batch,
            );
        }
        clusters.start_mirror().await.stop().await;
        clusters.produce(21..=22);
        commit(&clusters.source, TOPIC, 21);
        clusters.start_mirror().await.stop().await;
        assert_eq!(offset_in_copy(&clusters), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_failover_of_all_groups_without_their_coordinator_stops_the_flow() {
    let clusters = clusters_with_group_at(10);
    clusters.start_mirror().await.stop().await;
    write(&clusters.source, OFFSETS_TOPIC, 1);
    clusters.source.state.lock().offline_topic = Some(OFFSETS_TOPIC);
    assert_reports(&move_group(&clusters).await.warnings, "A->B is stopped");
}

#[tokio::test(start_paused = true)]
async fn a_group_that_is_out_of_range_in_both_clusters_is_only_a_warning() {
    let clusters = clusters_with_group_at(5);
    let _mirror = clusters.start_mirror().await;
    trim(&clusters.source, TOPIC, 10);
    trim(&clusters.target, COPY, 12);
    sleep(SETTLE).await;
    assert!(
        !status_of(&clusters)
            .await
            .problems
            .concat()
            .contains("skips")
    );
    for outcome in [
        move_group(&clusters).await,
        move_group_without_source(&clusters).await,
    ] {
        assert_eq!(outcome.problems, [""; 0]);
        assert_reports(&outcome.warnings, "group g skips");
    }
}

#[tokio::test(start_paused = true)]
async fn a_group_that_has_read_and_purged_the_copy_skips_nothing() {
    let clusters = clusters_with_group_at(5);
    let _mirror = clusters.start_mirror().await;
    commit(&clusters.target, COPY, 20);
    clusters.target.state.lock().group_leader_epoch = Some(0);
    trim(&clusters.target, COPY, 20);
    assert!(
        !status_of(&clusters)
            .await
            .problems
            .concat()
            .contains("skips")
    );
    assert_eq!(move_group(&clusters).await.problems, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_consumer_group_does_not_pass_what_applications_have_written_to_the_copy() {
    for read_in_source in [20, 21] {
        let clusters = clusters_with_group_at(20);
        let _mirror = clusters.start_mirror().await;
        write(&clusters.target, COPY, 10);
        commit(&clusters.target, COPY, 23);
        clusters.produce(21..=21);
        commit(&clusters.source, TOPIC, read_in_source);
        sleep(SETTLE).await;
        assert_eq!(offset_in_copy(&clusters), 23);
        assert_reports(&move_group(&clusters).await.warnings, "stops at offset 23");
        move_group_without_source(&clusters).await;
        assert_eq!(offset_in_copy(&clusters), 23);
    }
}

#[tokio::test(start_paused = true)]
async fn a_failback_reports_the_unread_records_that_the_source_lacks() {
    let clusters = clusters_with_group_at(10);
    clusters.start_mirror().await.stop().await;
    write(&clusters.target, TOPIC, 8);
    commit(&clusters.target, TOPIC, 8);
    assert_eq!(move_group_back(&clusters).await.problems, [""; 0]);

    commit(&clusters.target, TOPIC, 5);
    write(&clusters.target, COPY, 2);
    trim(&clusters.source, TOPIC, 14);
    let problems = move_group_back(&clusters).await.problems;
    assert_reports(&problems, "group g skips 3 unread records of t-0");
    assert_reports(&problems, "group g skips 6 unread records of A.t-0");
}

#[tokio::test(start_paused = true)]
async fn unread_records_whose_copies_are_deleted_are_reported() {
    for (start, is_restarted) in [(12, false), (12, true), (20, false), (20, true)] {
        let clusters = clusters_with_group_at(5);
        let mut mirror = clusters.start_mirror().await;
        trim(&clusters.target, COPY, start);
        if is_restarted {
            mirror = clusters.start_mirror().await;
        }
        sleep(SETTLE).await;
        let text = format!("group g skips {} unread records of A.t-0", start - 5);
        let pair = ClusterPair::connect(&clusters.flow).await.unwrap();
        assert_reports(
            &verify::skipping_groups(&pair, |_| true).await.unwrap(),
            &text,
        );
        assert_reports(&status_of(&clusters).await.problems, &text);
        assert_reports(&move_group(&clusters).await.problems, &text);
        assert_reports(&move_group_without_source(&clusters).await.problems, &text);

        // The group would not have read them in the source either.
        trim(&clusters.source, TOPIC, start);
        assert_eq!(
            verify::skipping_groups(&pair, |_| true).await.unwrap(),
            [""; 0]
        );
        assert_eq!(move_group(&clusters).await.problems, [""; 0]);
        drop(mirror);
    }
}

#[tokio::test(start_paused = true)]
async fn a_failover_reports_a_selected_topic_without_a_copy() {
    let clusters = clusters_with_group_at(5);
    let problems = move_group(&clusters).await.problems;
    assert_reports(&problems, "group g skips 15 unread records of t-0");
    commit(&clusters.source, TOPIC, 20);
    assert_reports(&move_group(&clusters).await.problems, "no offset for t-0");
}

#[tokio::test(start_paused = true)]
async fn a_topic_that_is_recreated_during_a_failover_loses_the_group_no_record() {
    for request_count in 0..30 {
        let mut clusters = clusters_with_group_at(6);
        [clusters.flow, _] = flows(false);
        clusters.start_mirror().await.stop().await;
        let recreation = async {
            for _ in 0..request_count {
                drop(timeout(SETTLE, clusters.source.requested.notified()).await);
            }
            // The failover waits for the response to this request until the new topic is copied.
            clusters.source.hold_next_response(SETTLE * 2);
            sleep(Duration::from_millis(100)).await;
            clusters.source.state.lock().delete_topic(TOPIC);
            clusters
                .source
                .state
                .lock()
                .create_topic(TOPIC, false)
                .unwrap();
            clusters.produce(21..=30);
            clusters.start_mirror().await.stop().await;
        };
        let request = request(&clusters.flow);
        let (outcome, ()) = tokio::join!(Box::pin(fail_over(&request)), recreation);
        let groups = outcome.map(|outcome| outcome.groups).unwrap_or_default();
        for moved in groups.values().flatten().flatten() {
            assert!(moved.to <= 20, "{moved:?} after {request_count} requests");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_checkpoint_stays_while_a_compacted_partition_is_copied_again() {
    for loses_position in [false, true] {
        let mut clusters = clusters_with_group_at(10);
        [clusters.flow, _] = flows(false);
        clusters
            .source
            .state
            .lock()
            .log(TOPIC)
            .unwrap()
            .is_compacted = true;
        clusters.produce(21..=400);
        clusters.start_mirror().await.stop().await;
        clusters.append_as_other_mirror((1, b"1".to_vec(), b"old".to_vec()));
        if loses_position {
            let (positions, mut state) = (
                &clusters.flow.rules.own_topics.positions,
                clusters.target.state.lock(),
            );
            state.delete_topic(positions);
            state.create_topic(positions, true).unwrap();
            clusters
                .source
                .state
                .lock()
                .delete_topic("mm2-offset-syncs.B.internal");
        }
        let pair = ClusterPair::connect(&clusters.flow).await.unwrap();
        // The second start finds the unfinished work only in the position.
        for _ in 0..2 {
            let flow_state = Arc::new(FlowState::new(Arc::new(|_notice| ())));
            let tasks = FlowTasks::start(&pair, &flow_state).await.unwrap();
            let count = clusters.copied().len();
            while clusters.copied().len() < count + 20 {
                clusters.target.requested.notified().await;
            }
            clusters.target.state.lock().rejects_appends_to = Some(COPY);
            sleep(SETTLE).await;
            tasks.stop().await;
            clusters.target.state.lock().rejects_appends_to = None;
        }
        assert!(clusters.copied().len() < 800);
        move_group_without_source(&clusters).await;
        assert_eq!(offset_in_copy(&clusters), 10);
    }
}

#[tokio::test(start_paused = true)]
async fn a_checkpoint_of_a_former_copy_is_not_applied() {
    let clusters = clusters_with_group_at(10);
    clusters.start_mirror().await.stop().await;
    trim(&clusters.source, TOPIC, 8);
    clusters.target.state.lock().delete_topic(COPY);
    clusters.source.state.lock().group_offsets.clear();
    clusters.start_mirror().await.stop().await;
    assert_reports(
        &move_group_without_source(&clusters).await.warnings,
        "was recreated",
    );
    assert_eq!(offset_in_copy(&clusters), 0);
}

#[tokio::test(start_paused = true)]
async fn a_group_reads_the_records_that_have_replaced_those_of_its_leader_epoch() {
    let clusters = clusters_with_group_at(20);
    clusters.source.state.lock().group_leader_epoch = Some(0);
    let _mirror = clusters.start_mirror().await;
    clusters.source.state.lock().log(TOPIC).unwrap().elect(12);
    clusters.produce(21..=35);
    sleep(SETTLE).await;
    assert_eq!(
        (clusters.copied().len(), offset_in_copy(&clusters)),
        (35, 20)
    );
    assert!(move_group(&clusters).await.groups[GROUP].is_ok());
    assert_eq!(offset_in_copy(&clusters), 20);
}

#[tokio::test(start_paused = true)]
async fn the_lag_counts_records_behind_an_open_transaction() {
    let clusters = clusters_with_group_at(0);
    clusters
        .source
        .state
        .lock()
        .log(TOPIC)
        .unwrap()
        .unstable_from = Some(5);
    let _mirror = clusters.start_mirror().await;
    assert_eq!(status_of(&clusters).await.partitions[0].lag, Some(15));
    let pair = ClusterPair::connect(&clusters.flow).await.unwrap();
    let verified = Box::pin(verify::verify(&pair, |_| true, |_, _| ()))
        .await
        .unwrap();
    assert_eq!(verified[0].findings.as_ref().unwrap().lag, 15);
}

#[tokio::test(start_paused = true)]
async fn records_that_an_idle_copy_has_lost_count_as_lag_and_are_copied_again() {
    let clusters = clusters_with_group_at(0);
    let _mirror = clusters.start_mirror().await;
    clusters.target.state.lock().log(COPY).unwrap().elect(12);
    let lost_count = 20 - i64::try_from(clusters.copied().len()).unwrap();
    let status = status_of(&clusters).await;
    assert_eq!(status.partitions[0].lag, Some(lost_count));
    assert_reports(&status.problems, "has lost the last");
    sleep(SETTLE * 2).await;
    assert_eq!(clusters.copied(), Vec::from_iter(1..=20));
}

#[tokio::test(start_paused = true)]
async fn an_offline_copy_is_a_problem_of_its_partition() {
    let clusters = clusters_with_group_at(0);
    clusters.start_mirror().await.stop().await;
    clusters.target.state.lock().offline_topic = Some(COPY);
    let status = status_of(&clusters).await;
    assert_reports(&status.problems, "B: A.t-0 has no leader");
    assert!(status.source_error.is_none());
}

#[tokio::test(start_paused = true)]
async fn a_start_without_a_position_stays_ahead_of_retention() {
    let clusters = clusters_with_group_at(0);
    clusters.produce(21..=1000);
    clusters.start_mirror().await.stop().await;
    clusters.produce(1001..=1001);
    let copier = clusters.run_copier(async |_routes| {
        for start in 1..300 {
            trim(&clusters.target, COPY, start);
            sleep(Duration::from_millis(10)).await;
        }
        assert_eq!(clusters.copied(), Vec::from_iter(300..=1001));
    });
    Box::pin(copier).await;
}

#[tokio::test(start_paused = true)]
async fn copying_an_emptied_partition_again_is_a_problem_for_an_hour() {
    let clusters = clusters_with_group_at(0);
    clusters.start_mirror().await.stop().await;
    trim(&clusters.target, COPY, 20);
    let positions = &clusters.flow.rules.own_topics.positions;
    clusters.target.state.lock().delete_topic(positions);
    clusters
        .target
        .state
        .lock()
        .create_topic(positions, true)
        .unwrap();
    let pair = ClusterPair::connect(&clusters.flow).await.unwrap();
    let flow_state = Arc::new(FlowState::new(Arc::new(|_notice| ())));
    let tasks = FlowTasks::start(&pair, &flow_state).await.unwrap();
    sleep(SETTLE).await;
    tasks.stop().await;
    assert!(flow_state.lasting_problems()["t-0"].contains("copied again"));
    sleep(Duration::from_hours(1)).await;
    assert_eq!(flow_state.lasting_problems().len(), 0);
}
