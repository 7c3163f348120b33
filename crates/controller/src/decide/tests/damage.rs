//! Decisions about replicas that lack records.

use std::collections::BTreeMap;

use metadata::feature::RAUDAL_VERSION;
use metadata::{ManifestCounts, v1};
use protocol::messages::elect_leaders::TopicPartitions;
use rpc::ReplicaDamage::{self, DiscardedRecords, MissingRecords, ProducersUnknown};
use types::{BrokerEpoch, NodeId};

use crate::decide::testing::{Cluster, nodes, registration, restarted};
use crate::decide::{
    DamagedReplicas, ElectLeaderError, LeaderElectionType, ProposingBroker, alter_partition,
    elect_leaders, register_broker,
};

/// Broker 1 leads `t-0`, and broker 2 follows.
fn cluster() -> Cluster {
    let mut cluster = Cluster::of(2);
    cluster.create("t", &[&[1, 2]]);
    cluster
}

/// Decides while brokers 1 and 2 report this damage of `t-0`.
fn with_damage<T>(
    cluster: &Cluster,
    damage: [Option<ReplicaDamage>; 2],
    decide: impl FnOnce(&DamagedReplicas<'_>) -> T,
) -> T {
    let key = (cluster.image.topic("t").unwrap().id(), 0);
    let reports = damage.map(|damage| BTreeMap::from_iter(damage.map(|it| (key, it))));
    decide(&DamagedReplicas {
        reported: (1..).map(NodeId).zip(&reports).collect(),
        unheard: Vec::new(),
    })
}

#[test]
fn an_unclean_election_accepts_the_loss_of_a_partition_with_a_leader() {
    use ElectLeaderError::{NeedsUpgrade, NotNeeded};
    for (level, damage, expected) in [
        (15, [Some(MissingRecords), None], Ok(())),
        (15, [None, Some(DiscardedRecords)], Ok(())),
        (15, [None, Some(MissingRecords)], Err(NotNeeded)),
        (14, [Some(MissingRecords), None], Err(NeedsUpgrade)),
    ] {
        let (mut cluster, name) = (cluster(), RAUDAL_VERSION.to_owned());
        cluster.commit(&[v1::FeatureLevel { name, level }.into()]);
        let before = cluster.partition("t", 0);
        let named = [TopicPartitions {
            topic: "t".into(),
            partitions: vec![0],
        }];
        let decision = with_damage(&cluster, damage, |damaged| {
            let (known, unclean) = ((&cluster.reports, damaged), LeaderElectionType::Unclean);
            elect_leaders(&cluster.image, known, unclean, Some(&named))
        });
        assert_eq!(decision.response[0].1[0].1, expected, "{damage:?}");
        assert!(decision.records.iter().all(|record| record.version == 2));
        cluster.commit(&decision.records);
        cluster.check_snapshot();
        let after = cluster.partition("t", 0);
        let epoch = expected.is_ok().then(|| before.leader_epoch.next());
        assert_eq!(after.accepted_loss_epoch, epoch);
        assert_eq!(after.leader_epoch, epoch.unwrap_or(before.leader_epoch));
        assert_eq!((after.leader, after.isr), (before.leader, before.isr));
        let mut snapshot = metadata::snapshot_records(&cluster.image);
        let stored = snapshot.find(|it| matches!(it.kind, Some(metadata::Kind::Partition(_))));
        assert_eq!(stored.unwrap().version == 2, expected.is_ok());
    }
}

#[test]
fn level_14_stores_no_accepted_loss() {
    for (level, is_stored) in [(14, false), (15, true)] {
        let (mut cluster, name) = (cluster(), RAUDAL_VERSION.to_owned());
        cluster.commit(&[v1::FeatureLevel { name, level }.into()]);
        cluster.set_isr("t", 0, &[1]);
        cluster.fence(1);
        let known = (&cluster.reports, &DamagedReplicas::default());
        let decision = elect_leaders(&cluster.image, known, LeaderElectionType::Unclean, None);
        cluster.commit(&decision.records);
        let after = cluster.partition("t", 0);
        assert_eq!(after.leader, Some(NodeId(2)));
        assert_eq!(
            after.accepted_loss_epoch,
            is_stored.then_some(after.leader_epoch)
        );
    }
}

#[test]
fn a_damaged_leader_is_replaced_only_by_a_less_damaged_replica() {
    for (damage, leader) in [
        ([Some(MissingRecords), None], 2),
        ([Some(MissingRecords), Some(DiscardedRecords)], 2),
        ([Some(ProducersUnknown), Some(MissingRecords)], 2),
        ([Some(MissingRecords), Some(MissingRecords)], 1),
        ([Some(MissingRecords), Some(ProducersUnknown)], 1),
        // It gives up because it cannot write.
        ([Some(DiscardedRecords), Some(MissingRecords)], 2),
    ] {
        let mut cluster = cluster();
        let mut update = cluster.isr_proposal("t", 0, &[2]);
        (update.incomplete, update.stays_eligible) = (nodes(&[1]), true);
        let (broker, epoch) = (NodeId(1), cluster.epoch(NodeId(1)));
        let sender = ProposingBroker { broker, epoch };
        let decision = with_damage(&cluster, damage, |damaged| {
            alter_partition(&cluster.image, sender, &[update], &|_, _| false, damaged)
        });
        cluster.commit(&decision.unwrap().records);
        assert_eq!(
            cluster.partition("t", 0).leader,
            Some(NodeId(leader)),
            "{damage:?}"
        );
    }
}

#[test]
fn a_lower_count_than_the_highest_ends_the_eligibility() {
    let counts = |count| ManifestCounts::from_iter([(registration(1).log_dirs[0], count)]);
    for (count, is_outdated) in [(6, true), (7, false), (8, false)] {
        let mut cluster = cluster();
        cluster.fence(2);
        cluster.commit(&[7, 5].map(|count| counts(count).record(NodeId(1), None).unwrap()));
        let mut process = restarted(1, BrokerEpoch::NONE, v1::Restart::ProcessCrash);
        process.manifest_counts = counts(count);
        let records = register_broker(&cluster.image, &process, false)
            .unwrap()
            .records;
        assert_eq!(records[0].version, u32::from(is_outdated));
        cluster.commit(&records);
        cluster.check_snapshot();
        assert_eq!(
            cluster.partition("t", 0).elr.is_empty(),
            is_outdated,
            "{count}"
        );
    }
}
