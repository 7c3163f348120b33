use std::collections::{BTreeMap, BTreeSet};

use types::{DirectoryId, LeaderEpoch, NodeId, Offset};

use super::*;
use crate::derive::ReplicaLoss;
use crate::feature::ELIGIBLE_LEADER_REPLICAS;
use crate::testing::{
    cluster, config, first_partition, nodes, partition, register, then, topic, uuid,
};
use crate::{MetadataImage, restored, v1};

const NOW_MS: i64 = 1_800_000_000_000;

/// The brokers' reports about partition `t-0`, and the metadata in which it lacks a complete replica.
struct Scene {
    image: MetadataImage,
    reports: BTreeMap<NodeId, (LogReport, RecoveryState)>,
}

impl Scene {
    /// A backup of brokers 1 to 3 was restored, and no broker is back yet.
    fn restored(replicas: &[i32]) -> Self {
        let backup = then(
            &cluster(3),
            &[topic(1, "t"), partition(1, 0, replicas).into()],
        );
        Self {
            image: restored(&backup, NodeId(9), NOW_MS).expect("there is room"),
            reports: BTreeMap::new(),
        }
    }

    /// Replicas 1 to 3 have lost power, and broker 3 was the last to leave the ELR, after broker 2.
    fn power_cut() -> Self {
        let offline = v1::Partition {
            leader: None,
            isr: Vec::new(),
            last_known_elr: vec![3],
            fallback_replica: Some(2),
            leader_epoch: 9,
            ..partition(1, 0, &[1, 2, 3])
        };
        Self {
            image: then(&cluster(3), &[topic(1, "t"), offline.into()]),
            reports: BTreeMap::new(),
        }
    }

    /// A live broker that knows brokers 1 to 3 reports this log. Returns its report, to be edited.
    fn report(&mut self, id: i32, log: LogPosition) -> &mut (LogReport, RecoveryState) {
        if !self.image.is_live(NodeId(id)) {
            let process = v1::RegisterBroker {
                fenced: false,
                ..register(id, 100)
            };
            self.image = then(&self.image, &[process.into()]);
        }
        let report = LogReport {
            log: ReportedLog::Intact(log),
            is_durable: false,
        };
        let state = RecoveryState {
            brokers: Some(nodes(&[1, 2, 3]).into_iter().collect()),
            loss: None,
            ..RecoveryState::default()
        };
        self.reports.insert(NodeId(id), (report, state));
        self.reports.get_mut(&NodeId(id)).expect("inserted")
    }

    fn with(mut self, logs: [LogPosition; 3]) -> Self {
        for (id, log) in (1..).zip(logs) {
            self.report(id, log);
        }
        self
    }

    fn lose(&mut self, ids: &[i32], loss: Option<ReplicaLoss>, is_durable: bool) {
        for id in ids {
            let (report, state) = self.reports.get_mut(&NodeId(*id)).expect("reported");
            (state.loss, report.is_durable) = (loss, is_durable);
        }
    }

    fn damage(&mut self, id: i32, is_end_known: bool) {
        let (report, _) = self.reports.get_mut(&NodeId(id)).expect("reported");
        let mut position = report.log.intact().expect("intact").clone();
        if !is_end_known {
            position = log(&[], 0, position.high_watermark);
        }
        report.log = ReportedLog::Damaged(LogDamage {
            position,
            is_end_known,
        });
    }

    fn elect(&self, accepted: AcceptedLoss) -> Result<RecoveryElection, RecoveryBlocker> {
        let known = self
            .reports
            .values()
            .flat_map(|(_, state)| state.brokers.iter().flatten().copied());
        let brokers = self
            .image
            .brokers()
            .map(|broker| broker.id)
            .chain(known)
            .collect();
        let report_of = |id| self.reports.get(&id).map(|(report, state)| (report, state));
        let (topic, partition) = (
            self.image.topic("t").expect("exists"),
            first_partition(&self.image, 1),
        );
        let election = decide(
            &self.image,
            (topic, &partition),
            &brokers,
            &report_of,
            accepted,
        )?;
        assert_eq!(election.partition.validate(), Ok(()));
        Ok(election)
    }

    /// The leader, and the offset from which it may lack records.
    fn decide(&self, accepted: AcceptedLoss) -> Result<(i32, Option<Offset>), RecoveryBlocker> {
        let election = self.elect(accepted)?;
        Ok((
            election.partition.leader.expect("elected").0,
            election.may_lack_from,
        ))
    }

    fn lossless(&self) -> Result<i32, RecoveryBlocker> {
        self.decide(AcceptedLoss::Nothing).map(|(leader, _)| leader)
    }
}

/// A log from offset 0 with these epochs and their first offsets.
fn log(epochs: &[(i32, Offset)], end: Offset, high_watermark: Offset) -> LogPosition {
    let epochs: Vec<_> = epochs
        .iter()
        .map(|&(epoch, first)| (LeaderEpoch(epoch), first))
        .collect();
    LogPosition::new(0, end, high_watermark, &epochs)
}

fn prefix(end: Offset) -> LogPosition {
    log(&[(0, 0)], end, 0)
}

/// Record 1 of epoch 0 is on brokers 1 and 3, and was committed by a leader that wrote nothing. Broker 2 has another.
fn figure_eight() -> [LogPosition; 3] {
    [
        prefix(2),
        log(&[(0, 0), (1, 1)], 2, 1),
        log(&[(0, 0), (2, 2)], 2, 1),
    ]
}

#[test]
fn a_log_that_retention_has_emptied_wins_against_a_stale_one() {
    let emptied = || LogPosition::new(10, 10, 0, &[]);
    for stale in [prefix(4), prefix(10)] {
        let scene = Scene::restored(&[1, 2, 3]).with([stale, emptied(), emptied()]);
        assert_eq!(scene.lossless(), Ok(2));
    }
}

#[test]
fn diverging_logs_wait_unless_a_high_watermark_shows_which_records_were_committed() {
    let scene = Scene::restored(&[2, 1, 3]).with(figure_eight());
    assert_eq!(scene.lossless(), Err(RecoveryBlocker::LogsDiverge));
    assert_eq!(scene.decide(AcceptedLoss::Anything), Ok((1, Some(1))));
    // Broker 2 was elected uncleanly, and its checkpoint is outdated.
    let abandoned = || log(&[(0, 0)], 100, 100);
    let elected = log(&[(0, 0), (1, 50)], 60, 50);
    let scene = Scene::restored(&[1, 2, 3]).with([abandoned(), elected, abandoned()]);
    assert_eq!(scene.lossless(), Err(RecoveryBlocker::LogsDiverge));
    let new_leader = log(&[(0, 0), (1, 5)], 7, 6);
    let scene = Scene::restored(&[1, 2, 3]).with([prefix(90), new_leader, prefix(5)]);
    assert_eq!(scene.lossless(), Ok(2));
}

#[test]
fn a_restore_waits_for_brokers_that_only_other_brokers_know_of() {
    for own in [LogPosition::default(), prefix(3)] {
        let mut scene = Scene::restored(&[1]).with(Default::default());
        scene.report(1, own).1.brokers = Some(nodes(&[1, 4]).into_iter().collect());
        assert_eq!(
            scene.lossless(),
            Err(RecoveryBlocker::BrokersMissing(nodes(&[4])))
        );
        scene.report(4, prefix(8));
        assert_eq!(scene.lossless(), Ok(4));
    }
}

#[test]
fn a_restore_waits_for_an_operator_where_a_disk_may_have_had_the_only_copy() {
    let mut scene = Scene::restored(&[1]).with(Default::default());
    assert_eq!(scene.lossless(), Ok(1));
    scene.lose(&[1], Some(ReplicaLoss::Everything), false);
    assert_eq!(
        scene.lossless(),
        Err(RecoveryBlocker::DataLost(nodes(&[1])))
    );
    scene.report(1, prefix(5)).1.loss = Some(ReplicaLoss::Everything);
    assert!(scene.lossless().is_err(), "this log may be an old stray");
    scene.report(2, LogPosition::default()).1 = RecoveryState::default();
    assert_eq!(
        scene.lossless(),
        Err(RecoveryBlocker::PeersUnknown(nodes(&[2])))
    );
    scene.report(2, LogPosition::default()).0.log = ReportedLog::Unknown;
    assert_eq!(
        scene.lossless(),
        Err(RecoveryBlocker::LogsUnreadable(nodes(&[2])))
    );
    assert_eq!(scene.decide(AcceptedLoss::Anything), Ok((1, Some(0))));
}

#[test]
fn only_replicas_that_are_known_to_be_complete_are_eligible_after_a_recovery() {
    let elr_after = |change: fn(&mut Scene)| {
        let mut scene = Scene::power_cut().with([prefix(9), prefix(7), prefix(7)]);
        scene.lose(&[1, 2, 3], Some(ReplicaLoss::Unflushed), true);
        change(&mut scene);
        let election = scene
            .elect(AcceptedLoss::Unflushed)
            .expect("all have reported");
        election.partition.elr
    };
    assert_eq!(elr_after(|_| {}), nodes(&[3]));
    let with_equal_log = elr_after(|scene| scene.report(2, prefix(9)).0.is_durable = true);
    assert_eq!(with_equal_log, nodes(&[2]));
    assert_eq!(elr_after(|scene| scene.damage(3, true)), nodes(&[2]));
    let changes: [fn(&mut Scene); 4] = [
        |scene| scene.lose(&[3], Some(ReplicaLoss::Unflushed), false),
        |scene| {
            scene.report(1, log(&[(0, 0)], 9, 8));
        },
        |scene| {
            let min_isr = config("t", "min.insync.replicas", Some("1"));
            scene.image = then(&scene.image, &[min_isr]);
        },
        |scene| {
            scene.image.features.remove(ELIGIBLE_LEADER_REPLICAS);
        },
    ];
    for (index, change) in changes.into_iter().enumerate() {
        assert_eq!(elr_after(change), [], "change {index}");
    }
}

/// Either log may have been truncated at damage, so only the longer one is known to be complete.
#[test]
fn the_shorter_of_the_last_and_the_fallback_replica_is_not_eligible_after_a_recovery() {
    for (ends, elr, fallback) in [
        ([9, 8, 7], vec![2], Some(3)),
        ([9, 7, 8], vec![3], Some(2)),
        ([5, 8, 7], vec![], Some(3)),
        ([5, 7, 8], vec![], Some(2)),
        ([5, 7, 7], vec![3], None),
    ] {
        let mut scene = Scene::power_cut().with(ends.map(prefix));
        scene.lose(&[1, 2, 3], Some(ReplicaLoss::Unflushed), true);
        let next = (scene.elect(AcceptedLoss::Nothing)).expect("all have reported");
        let standby = (next.partition.elr, next.partition.fallback_replica);
        assert_eq!(standby, (nodes(&elr), fallback.map(NodeId)), "{ends:?}");
    }
}

/// Broker 1 has uncommitted records of a later epoch. Broker 2 reports no loss if its power failed during its registration.
#[test]
fn a_truncated_last_replica_does_not_let_an_uncommitted_later_epoch_win() {
    for loss in [None, Some(ReplicaLoss::Unflushed)] {
        let later = log(&[(0, 0), (1, 5)], 12, 0);
        let mut scene = Scene::power_cut().with([later, prefix(9), prefix(5)]);
        scene.lose(&[1, 3], Some(ReplicaLoss::Unflushed), true);
        scene.lose(&[2], loss, true);
        assert_eq!(scene.decide(AcceptedLoss::Nothing), Ok((2, None)));
    }
}

#[test]
fn a_recovery_waits_for_the_fallback_replica_unless_any_loss_is_accepted() {
    let mut scene = Scene::power_cut();
    scene.report(3, prefix(3));
    scene.report(1, prefix(3));
    scene.lose(&[1, 3], Some(ReplicaLoss::Unflushed), true);
    let fenced = v1::RegisterBroker {
        fenced: true,
        ..register(2, 101)
    };
    scene.image = then(&scene.image, &[fenced.into()]);
    assert_eq!(
        scene.lossless(),
        Err(RecoveryBlocker::BrokersMissing(nodes(&[2])))
    );
    assert_eq!(scene.decide(AcceptedLoss::Anything), Ok((1, Some(3))));
}

#[test]
fn a_damaged_log_blocks_no_recovery_if_an_intact_one_covers_it() {
    for (end, is_end_known, is_covered) in [(7, true, true), (8, true, false), (7, false, false)] {
        for scene in [Scene::restored(&[1, 2, 3]), Scene::power_cut()] {
            let mut scene = scene.with([prefix(3), prefix(7), prefix(end)]);
            scene.lose(&[3], Some(ReplicaLoss::Unflushed), false);
            scene.damage(3, is_end_known);
            let leader = scene
                .decide(AcceptedLoss::Unflushed)
                .map(|(leader, _)| leader);
            let blocker = RecoveryBlocker::LogsUnreadable(nodes(&[3]));
            assert_eq!(leader, is_covered.then_some(2).ok_or(blocker));
        }
    }
}

#[test]
fn a_damaged_last_replica_is_replaced_only_by_an_intact_fallback_replica() {
    let second_faults: [fn(&mut Scene); 4] = [
        |scene| scene.damage(2, true),
        |scene| scene.lose(&[2], Some(ReplicaLoss::Everything), true),
        |scene| scene.lose(&[2], Some(ReplicaLoss::Unflushed), false),
        |scene| {
            scene.report(2, prefix(5));
            scene.lose(&[2], Some(ReplicaLoss::Unflushed), true);
        },
    ];
    for is_end_known in [true, false] {
        for second_fault in second_faults {
            let mut scene = Scene::power_cut().with([prefix(6), prefix(7), log(&[(0, 0)], 9, 6)]);
            scene.lose(&[1, 2, 3], Some(ReplicaLoss::Unflushed), true);
            scene.damage(3, is_end_known);
            assert_eq!(scene.decide(AcceptedLoss::Nothing), Ok((2, None)));
            second_fault(&mut scene);
            assert_eq!(
                scene.lossless(),
                Err(RecoveryBlocker::LogsUnreadable(nodes(&[3])))
            );
        }
    }
}

#[test]
fn a_last_replica_whose_log_opens_after_it_gave_up_does_not_block_recovery() {
    let mut scene = Scene::power_cut().with([prefix(6), prefix(7), prefix(9)]);
    scene.lose(&[1, 2], Some(ReplicaLoss::Unflushed), true);
    assert_eq!(scene.decide(AcceptedLoss::Nothing), Ok((3, None)));
    scene.report(3, LogPosition::default());
    assert_eq!(
        scene.lossless(),
        Err(RecoveryBlocker::DataLost(nodes(&[3])))
    );
}

#[test]
fn a_partition_that_is_empty_everywhere_recovers_while_the_fallback_replica_has_its_disk() {
    let mut scene = Scene::power_cut().with(Default::default());
    scene.lose(&[1, 2], Some(ReplicaLoss::Unflushed), true);
    assert_eq!(scene.decide(AcceptedLoss::Nothing), Ok((1, None)));
    scene.lose(&[3], Some(ReplicaLoss::Everything), true);
    assert_eq!(scene.lossless(), Ok(1));
    scene.lose(&[1, 2], Some(ReplicaLoss::Everything), true);
    assert_eq!(
        scene.lossless(),
        Err(RecoveryBlocker::DataLost(nodes(&[3])))
    );
}

/// The fallback replica may be shorter because it is being repaired.
#[test]
fn the_fallback_replica_does_not_displace_a_longer_intact_log_of_a_fenced_broker() {
    let mut scene = Scene::power_cut().with([prefix(6), prefix(7), prefix(9)]);
    scene.lose(&[1, 2], Some(ReplicaLoss::Unflushed), true);
    let fenced = v1::RegisterBroker {
        fenced: true,
        ..register(3, 101)
    };
    scene.image = then(&scene.image, &[fenced.into()]);
    assert_eq!(
        scene.lossless(),
        Err(RecoveryBlocker::BrokersMissing(nodes(&[3])))
    );
}

/// The backup says that two replicas have each record, but `min.insync.replicas` may have been lowered since.
#[test]
fn a_restore_counts_on_no_second_copy_of_what_a_broker_has_lost() {
    let mut scene = Scene::restored(&[1, 2, 3]).with([prefix(3), prefix(7), prefix(5)]);
    scene.lose(&[1], Some(ReplicaLoss::Everything), true);
    let lost = RecoveryBlocker::DataLost(nodes(&[1]));
    assert_eq!(scene.decide(AcceptedLoss::Unflushed), Err(lost));
    scene.lose(&[1], Some(ReplicaLoss::Unflushed), false);
    assert_eq!(scene.lossless(), Err(RecoveryBlocker::UnflushedLost));
    assert_eq!(scene.decide(AcceptedLoss::Unflushed), Ok((2, Some(0))));
    scene.lose(&[1, 2, 3], Some(ReplicaLoss::Unflushed), true);
    assert_eq!(scene.decide(AcceptedLoss::Nothing), Ok((2, None)));
}

#[test]
fn a_loss_that_one_restore_has_settled_counts_again_in_the_next() {
    let pending = Scene::restored(&[1]).image;
    let without_topics = restored(&cluster(3), NodeId(9), NOW_MS).expect("there is room");
    for (first, kept) in [
        (&pending, Some(ReplicaLoss::Everything)),
        (&without_topics, Some(ReplicaLoss::Everything)),
        (&cluster(3), None),
    ] {
        let mut state = RecoveryState::at_start(&[], BTreeSet::new(), false);
        state.on_image(first);
        state.remove_outdated(&cluster(3), NodeId(1));
        assert_eq!(state.loss, None);
        let stored = RecoveryState::parse(&state.to_string()).expect("it is intact");
        let mut state = RecoveryState::at_start(&[stored], BTreeSet::new(), false);
        state.on_image(&pending);
        assert_eq!(state.loss, kept);
    }
}

/// Offsets 5 and 6 of epoch 0, after a deletion.
fn trimmed() -> LogPosition {
    LogPosition::new(5, 7, 7, &[(LeaderEpoch(0), 5)])
}

#[test]
fn a_longer_log_that_missed_a_deletion_does_not_lead_after_a_power_cut() {
    let mut scene = Scene::power_cut().with([prefix(9), prefix(7), trimmed()]);
    scene.lose(&[1, 2, 3], Some(ReplicaLoss::Unflushed), true);
    assert_eq!(scene.decide(AcceptedLoss::Nothing), Ok((3, None)));
    // Without `flush.messages=1`, its further records may have been acknowledged.
    scene.lose(&[1, 2, 3], Some(ReplicaLoss::Unflushed), false);
    assert_eq!(scene.decide(AcceptedLoss::Unflushed), Ok((1, Some(7))));
}

#[test]
fn a_restore_leaves_it_to_the_operator_to_serve_deleted_records_again() {
    let scene = Scene::restored(&[1, 2, 3]).with([prefix(7), prefix(7), trimmed()]);
    assert_eq!(scene.lossless(), Ok(3));
    let scene = Scene::restored(&[1, 2, 3]).with([prefix(9), prefix(7), trimmed()]);
    assert_eq!(scene.lossless(), Err(RecoveryBlocker::DeletionMissed(5)));
    assert_eq!(scene.decide(AcceptedLoss::Anything), Ok((1, Some(0))));
}

/// Broker 3 was elected uncleanly, and gave offsets of broker 1 to other records, which have been deleted since.
#[test]
fn an_abandoned_history_does_not_replace_an_emptied_log() {
    for scene in [Scene::restored(&[1, 2, 3]), Scene::power_cut()] {
        let emptied = || LogPosition::new(60, 60, 60, &[]);
        let mut scene = scene.with([log(&[(0, 0)], 100, 100), emptied(), emptied()]);
        scene.lose(&[1, 2, 3], Some(ReplicaLoss::Unflushed), true);
        assert_eq!(scene.lossless(), Err(RecoveryBlocker::DeletionMissed(60)));
    }
}

#[test]
fn the_local_start_offsets_of_a_tiered_partition_may_differ() {
    let mut scene = Scene::restored(&[1, 2, 3]).with([prefix(9), prefix(7), trimmed()]);
    let id = scene.image.topic("t").expect("exists").id();
    let state = crate::TieredState::empty_after(None, id, crate::TieringMode::Tiered, 5);
    let pointer = v1::TieredPartition::new(id, 0, &state);
    scene.image = then(&scene.image, &[pointer.into()]);
    assert_eq!(scene.lossless(), Ok(1));
}

#[test]
fn logs_of_a_later_history_than_the_metadata_are_not_elected() {
    let later = log(&[(i32::MAX, 0)], 1, 0);
    let scene = Scene::restored(&[1]).with([later, prefix(0), prefix(0)]);
    assert_eq!(
        scene.lossless(),
        Err(RecoveryBlocker::LaterHistory(NodeId(1)))
    );
}

#[test]
fn after_a_power_cut_only_a_durable_topic_recovers_without_accepting_loss() {
    let mut scene = Scene::power_cut().with(figure_eight());
    scene.lose(&[1, 2, 3], Some(ReplicaLoss::Unflushed), true);
    assert_eq!(scene.decide(AcceptedLoss::Nothing), Ok((1, None)));
    scene.lose(&[1, 2, 3], Some(ReplicaLoss::Unflushed), false);
    assert_eq!(scene.lossless(), Err(RecoveryBlocker::UnflushedLost));
    assert_eq!(scene.decide(AcceptedLoss::Unflushed), Ok((1, Some(2))));
    for loss in [None, Some(ReplicaLoss::Everything)] {
        scene.lose(&[3], loss, true);
        let blocked = Err(RecoveryBlocker::DataLost(nodes(&[3])));
        assert_eq!(scene.decide(AcceptedLoss::Unflushed), blocked);
    }
}

#[test]
fn a_high_watermark_beyond_every_log_disproves_that_a_topic_was_durable() {
    let mut scene = Scene::power_cut().with([log(&[(0, 0)], 4, 9), prefix(5), prefix(5)]);
    scene.lose(&[1, 2, 3], Some(ReplicaLoss::Unflushed), true);
    assert_eq!(scene.lossless(), Err(RecoveryBlocker::UnflushedLost));
}

#[test]
fn the_recovery_state_keeps_peers_and_losses_until_the_restore_is_over() {
    let disks = |ids: &[u8]| ids.iter().map(|id| DirectoryId(uuid(*id))).collect();
    let pending = Scene::restored(&[1]).image;
    let mut state = RecoveryState::at_start(&[], disks(&[1, 2]), false);
    state.on_image(&pending);
    assert_eq!(state.brokers, None);
    assert!(state.on_image(&cluster(4)) && state.remove_outdated(&cluster(4), NodeId(1)));
    let text = state.to_string();
    assert_eq!(RecoveryState::parse(&text).as_ref(), Some(&state));
    assert!((0..text.len() - 1).all(|end| RecoveryState::parse(&text[..end]).is_none()));

    let start =
        |ids, is_lossy| RecoveryState::at_start(std::slice::from_ref(&state), disks(ids), is_lossy);
    assert_eq!(start(&[1, 2, 3], false).loss, None);
    assert_eq!(start(&[1, 2], true).loss, Some(ReplicaLoss::Unflushed));
    let renamed = RecoveryState::at_start(&[state.clone(), state.clone()], disks(&[1, 3]), false);
    assert_eq!(renamed.loss, None);
    let mut replaced = start(&[1, 3], false);
    assert!(!replaced.remove_outdated(&pending, NodeId(2)));
    assert_eq!(
        (replaced.loss, replaced.brokers),
        (Some(ReplicaLoss::Everything), state.brokers)
    );
}

#[test]
fn a_former_replica_whose_log_diverges_stays_a_replica() {
    let replicas_after = |first: LogPosition| {
        let others = || log(&[(0, 0), (1, 1)], 2, 0);
        let scene = Scene::restored(&[1]).with([first, others(), others()]);
        let election = scene.elect(AcceptedLoss::Anything).expect("elected");
        election.partition.replicas
    };
    assert_eq!(replicas_after(log(&[(0, 0)], 1, 0)), nodes(&[2]));
    assert_eq!(replicas_after(log(&[(0, 0)], 2, 0)), nodes(&[2, 1]));
}

#[test]
fn after_a_restore_with_a_bucket_only_the_loss_of_all_disks_is_accepted_automatically() {
    let mut scene = Scene::restored(&[1, 2, 3]);
    let new_disk = |scene: &mut Scene, id| {
        scene.report(id, LogPosition::default()).1 = RecoveryState::default();
    };
    (1..=3).for_each(|id| new_disk(&mut scene, id));
    let blocker = |scene: &Scene| scene.elect(AcceptedLoss::Nothing).err();
    let unknown = |ids| Some(RecoveryBlocker::PeersUnknown(nodes(ids)));
    assert_eq!(blocker(&scene), unknown(&[1, 2, 3]));

    let id = scene.image.topic("t").expect("exists").id();
    let generation = v1::RemoteGeneration {
        current: NOW_MS,
        ancestors: vec![1],
        owns_ancestors: false,
        accepts_data_loss: false,
    };
    let state = crate::TieredState::empty_after(None, id, crate::TieringMode::Tiered, 5);
    let pointer = v1::TieredPartition::new(id, 0, &state);
    scene.image = then(&scene.image, &[generation.into(), pointer.into()]);
    let restored_end = |scene: &Scene, accepted| {
        let election = scene.elect(accepted).expect("a leader");
        election
            .with_bucket(&scene.image, id, 0)
            .partition
            .restored_ends[0]
            .end_offset
    };
    assert_eq!(restored_end(&scene, AcceptedLoss::Nothing), 5);

    scene.reports.remove(&NodeId(3));
    assert_eq!(
        blocker(&scene),
        Some(RecoveryBlocker::BrokersMissing(nodes(&[3])))
    );
    scene.report(3, LogPosition::new(5, 9, 9, &[(LeaderEpoch(0), 5)]));
    assert_eq!(blocker(&scene), unknown(&[1, 2]));
    assert_eq!(restored_end(&scene, AcceptedLoss::Anything), 9);
}

#[test]
fn an_election_outside_the_replicas_ends_the_balancers_move() {
    let moving = v1::Partition {
        adding_replicas: vec![2],
        removing_replicas: vec![1],
        moved_by_balancer: true,
        ..partition(1, 0, &[2, 1])
    };
    let backup = then(&cluster(3), &[topic(1, "t"), moving.into()]);
    let scene = Scene {
        image: restored(&backup, NodeId(9), NOW_MS).unwrap(),
        reports: BTreeMap::new(),
    };
    let scene = scene.with([prefix(3), prefix(5), prefix(7)]);
    let elected = scene.elect(AcceptedLoss::Anything).unwrap().partition;
    assert_eq!(elected.replicas, nodes(&[3]));
    assert!(!elected.is_reassigning() && !elected.is_moved_by_balancer);
}
