//! Pointers, generations and deleted topics. Each commit is also checked against a snapshot and a comparison of images.

use metadata::{
    MetadataDelta, MetadataImage, MetadataRecord, PurgeStage, RemoteObjectId, TieredState,
    TieringMode, content_hash, replay, snapshot, v1,
};
use rpc::{TieredStateError, TieredStateProposal, TopicRestoration};
use types::{BrokerEpoch, LeaderEpoch, NodeId, TopicId, Uuid};

use crate::decide::testing::{Cluster, restarted};
use crate::decide::{
    ProposingBroker, RemoteStorageError, TopicToDelete, advance_purge, alter_tiered_states,
    create_remote_generation, delete_topics, restore_topic, take_over_ancestors,
};

const GENERATION: i64 = 1000;
const NEW_ID: TopicId = TopicId(Uuid::from_bytes([5; 16]));

fn commit(
    cluster: &mut Cluster,
    records: impl IntoIterator<Item = MetadataRecord>,
) -> MetadataDelta {
    let (before, records) = (&cluster.image, Vec::from_iter(records));
    let (image, delta) = replay(before, before.offset() + 1, &records).expect("the records fit");
    assert_eq!(delta, MetadataDelta::between(before, &image));
    assert_eq!(
        content_hash(before) == content_hash(&image),
        records.is_empty()
    );
    let loaded = replay(&MetadataImage::empty(), image.offset(), &snapshot(&image));
    assert_eq!(loaded.expect("the snapshot fits").0, image);
    cluster.image = image;
    delta
}

fn sender(cluster: &Cluster, id: i32) -> ProposingBroker {
    ProposingBroker {
        broker: NodeId(id),
        epoch: cluster.epoch(NodeId(id)),
    }
}

/// Proposes states for partition 0 of `t` as this broker in this leader epoch.
fn propose(
    cluster: &mut Cluster,
    (broker, epoch): (i32, i32),
    states: &[TieredState],
) -> Vec<Result<(), TieredStateError>> {
    let topic_id = cluster
        .image
        .topic("t")
        .map_or(NEW_ID, metadata::TopicImage::id);
    let proposals = Vec::from_iter(states.iter().map(|state| TieredStateProposal {
        topic_id,
        partition: 0,
        leader_epoch: LeaderEpoch(epoch),
        state: *state,
    }));
    let decision = alter_tiered_states(&cluster.image, sender(cluster, broker), &proposals);
    let decision = decision.expect("a registered broker");
    assert!(commit(cluster, decision.records).topics.is_empty());
    decision.response
}

const fn manifest(generation: i64, epoch: i32, number: u64) -> RemoteObjectId {
    RemoteObjectId {
        generation,
        leader_epoch: LeaderEpoch(epoch),
        number,
    }
}

/// A cluster in which broker 1 has committed the returned state for partition 0 of `t`.
fn tiered() -> (Cluster, TieredState) {
    let mut cluster = Cluster::of(3);
    cluster.create("t", &[&[1, 2], &[3, 2]]);
    let state = TieredState {
        sequence: 1,
        mode: TieringMode::Tiered,
        folder: cluster.image.topic("t").expect("created").id(),
        manifest: Some(manifest(GENERATION, 0, 2)),
        start_offset: 10,
        end_offset: 20,
        start_epoch: LeaderEpoch::NONE,
        last_epoch: LeaderEpoch(0),
        bytes: 300,
        segment_count: 2,
        oldest_bytes: 100,
        oldest_ms: 7,
        newest_ms: 8,
        needs_cleanup: false,
    };
    assert_eq!(
        propose(&mut cluster, (1, 0), &[state]),
        [Err(TieredStateError::NoGeneration)]
    );
    let generation = create_remote_generation(&cluster.image, GENERATION);
    commit(&mut cluster, generation);
    assert_eq!(propose(&mut cluster, (1, 0), &[state]), [Ok(())]);
    assert_eq!(pointer(&cluster, state.folder), Some(state));
    (cluster, state)
}

fn pointer(cluster: &Cluster, topic_id: TopicId) -> Option<TieredState> {
    cluster.image.tiered_state(topic_id, 0).map(|state| **state)
}

fn delete(cluster: &mut Cluster, name: &'static str) {
    let target = TopicToDelete {
        name: Some(name.into()),
        id: TopicId::ZERO,
    };
    let decision = delete_topics(&cluster.image, &cluster.settings, &[target], 77);
    commit(cluster, decision.records);
}

fn restore(
    cluster: &mut Cluster,
    former_topic_id: TopicId,
    name: &str,
) -> Result<(), RemoteStorageError> {
    let request = TopicRestoration {
        former_topic_id,
        topic_id: NEW_ID,
        name: name.to_owned(),
    };
    let records = restore_topic(
        &cluster.image,
        &cluster.settings,
        &mut cluster.random,
        &request,
    )?;
    commit(cluster, records);
    Ok(())
}

fn purge(
    cluster: &mut Cluster,
    id: TopicId,
    stage: Option<PurgeStage>,
) -> Result<Option<PurgeStage>, RemoteStorageError> {
    let record = advance_purge(&cluster.image, id, stage)?;
    commit(cluster, record);
    Ok(cluster
        .image
        .deleted_remote_topic(id)
        .map(|topic| topic.stage))
}

#[test]
fn the_generation_is_created_once() {
    assert_eq!(create_remote_generation(&tiered().0.image, 2000), None);
}

#[test]
fn only_the_current_leader_replaces_a_tiered_state() {
    let (mut cluster, state) = tiered();
    let next = [state.starting_at(11)];
    cluster.fence(1);
    for deposed in [(1, 0), (1, 1), (2, 0), (2, 2)] {
        assert_eq!(
            propose(&mut cluster, deposed, &next),
            [Err(TieredStateError::NotLeader)]
        );
    }
    assert_eq!(propose(&mut cluster, (2, 1), &next), [Ok(())]);
    delete(&mut cluster, "t");
    assert_eq!(
        propose(&mut cluster, (2, 1), &next),
        [Err(TieredStateError::UnknownPartition)]
    );
}

/// The names of objects in the bucket rely on this.
#[test]
fn a_restarted_broker_never_leads_in_the_epoch_of_its_former_process() {
    for restart in [
        v1::Restart::Clean,
        v1::Restart::ProcessCrash,
        v1::Restart::Lossy,
    ] {
        let mut cluster = Cluster::of(1);
        cluster.create("t", &[&[1]]);
        let former = sender(&cluster, 1);
        let previous = if restart == v1::Restart::Clean {
            former.epoch
        } else {
            BrokerEpoch::NONE
        };
        cluster.join(&restarted(1, previous, restart));
        let partition = cluster.partition("t", 0);
        assert_eq!(partition.leader, Some(NodeId(1)));
        assert!(partition.leader_epoch > LeaderEpoch(0));
        assert!(alter_tiered_states(&cluster.image, former, &[]).is_err());
    }
}

#[test]
fn the_first_of_two_successors_wins_and_its_retry_succeeds() {
    let (mut cluster, state) = tiered();
    let (first, second) = (state.starting_at(11), state.starting_at(12));
    let skipping = TieredState {
        sequence: 4,
        ..second
    };
    let stale = Err(TieredStateError::StaleSequence);
    assert_eq!(
        propose(&mut cluster, (1, 0), &[first, second, skipping]),
        [Ok(()), stale, stale]
    );
    assert_eq!(propose(&mut cluster, (1, 0), &[first]), [Ok(())]);
    assert_eq!(pointer(&cluster, state.folder), Some(first));
}

#[test]
fn a_tiered_state_that_violates_an_invariant_is_rejected() {
    let (mut cluster, state) = tiered();
    let mistakes: [fn(&mut TieredState); 9] = [
        |next| next.folder = NEW_ID,
        |next| next.start_offset = 21,
        |next| next.start_offset = 9,
        |next| next.end_offset = 19,
        |next| next.mode = TieringMode::Copied,
        |next| next.manifest = None,
        |next| next.manifest = Some(manifest(GENERATION, 0, 1)),
        |next| next.manifest = Some(manifest(GENERATION, 1, 3)),
        |next| next.manifest = Some(manifest(GENERATION + 1, 0, 3)),
    ];
    for mistake in mistakes {
        let mut next = state.starting_at(10);
        mistake(&mut next);
        let results = propose(&mut cluster, (1, 0), &[next]);
        assert!(
            matches!(results[..], [Err(TieredStateError::Invalid(_))]),
            "{next:?}"
        );
    }
    let disabled = TieredState::empty_after(Some(&state), state.folder, TieringMode::Disabled, 0);
    assert_eq!(propose(&mut cluster, (1, 0), &[disabled]), [Ok(())]);
    delete(&mut cluster, "t");
    assert!(restore(&mut cluster, state.folder, "t").is_err());
}

#[test]
fn a_restored_topic_must_satisfy_the_topic_policy() {
    let (mut cluster, state) = tiered();
    cluster.set_min_isr("t", "1");
    delete(&mut cluster, "t");
    for (rule, strict, lax) in [
        ("name.pattern", "t", "u"),
        ("min.insync.replicas", "2", "1"),
    ] {
        let key = format!("raudal.topic.policy.{rule}");
        cluster.configure_broker("", &key, strict).unwrap();
        let error = restore(&mut cluster, state.folder, "u").unwrap_err();
        assert!(error.to_string().contains(&key), "{error}");
        cluster.configure_broker("", &key, lax).unwrap();
    }
    assert_eq!(restore(&mut cluster, state.folder, "u"), Ok(()));
}

#[test]
fn a_restored_topic_has_the_pointers_and_configs_and_greater_leader_epochs() {
    let (mut cluster, state) = tiered();
    let id = state.folder;
    cluster.set_min_isr("t", "2");
    cluster.fence(3);
    delete(&mut cluster, "t");
    assert_eq!(cluster.image.tiered_states().count(), 0);
    cluster.create("t", &[&[1]]);
    for name in ["t", "no/slash", "__consumer_offsets"] {
        assert!(matches!(
            restore(&mut cluster, id, name),
            Err(RemoteStorageError::Creation(_))
        ));
    }
    for _attempt in 0..2 {
        assert_eq!(restore(&mut cluster, id, "u"), Ok(()));
    }
    assert_eq!(
        pointer(&cluster, NEW_ID),
        Some(TieredState {
            needs_cleanup: true,
            ..state
        })
    );
    let last = cluster.partition("u", 1);
    assert_eq!(
        (last.leader_epoch, last.replicas.len()),
        (LeaderEpoch(2), 2)
    );
    assert_eq!(cluster.image.min_insync_replicas("u", 2), 2);
    assert_eq!(
        purge(&mut cluster, id, Some(PurgeStage::Purging)),
        Err(RemoteStorageError::UnknownDeletedTopic(id))
    );

    // The second `t` has no pointers, so it leaves nothing.
    delete(&mut cluster, "t");
    delete(&mut cluster, "u");
    let deleted = cluster.image.deleted_remote_topics();
    let deleted =
        Vec::from_iter(deleted.map(|topic| (topic.id, topic.deleted_ms, topic.folders())));
    assert_eq!(deleted, [(NEW_ID, 77, [id].into())]);
}

#[test]
fn a_restored_topic_is_a_mirror_topic_only_under_its_former_name() {
    for (name, is_mirror_topic) in [("t", true), ("u", false)] {
        let (mut cluster, state) = tiered();
        let link = v1::Config {
            resource_type: v1::ResourceType::Topic.into(),
            resource_name: "t".to_owned(),
            key: config::MIRROR_SOURCE_CONFIG.to_owned(),
            value: Some("source".to_owned()),
        };
        commit(&mut cluster, vec![link.into()]);
        delete(&mut cluster, "t");
        assert_eq!(restore(&mut cluster, state.folder, name), Ok(()));
        let kind = metadata::ConfigResourceType::Topic;
        let link = cluster
            .image
            .config(kind, name, config::MIRROR_SOURCE_CONFIG);
        assert_eq!(link.is_some(), is_mirror_topic);
    }
}

#[test]
fn a_purge_rules_out_a_restore_and_never_goes_back() {
    let (mut cluster, state) = tiered();
    let id = state.folder;
    delete(&mut cluster, "t");
    assert_eq!(
        purge(&mut cluster, id, None),
        Err(RemoteStorageError::PurgeNotBegun(id))
    );
    for stage in [PurgeStage::Purging, PurgeStage::AwaitingTakeOver].map(Some) {
        assert_eq!(purge(&mut cluster, id, stage), Ok(stage));
        assert_eq!(
            purge(&mut cluster, id, Some(PurgeStage::Retained)),
            Ok(stage)
        );
        assert_eq!(
            restore(&mut cluster, id, "t"),
            Err(RemoteStorageError::UnknownDeletedTopic(id))
        );
    }
    assert_eq!(purge(&mut cluster, id, None), Ok(None));
}

#[test]
fn a_take_over_marks_every_pointer_for_cleanup_once() {
    let (mut cluster, state) = tiered();
    assert_eq!(take_over_ancestors(&cluster.image, GENERATION), Ok(None));
    let restored = v1::RemoteGeneration {
        current: 2000,
        ancestors: vec![GENERATION],
        owns_ancestors: false,
        accepts_data_loss: false,
    };
    commit(&mut cluster, [restored.into()]);
    assert!(take_over_ancestors(&cluster.image, GENERATION).is_err());
    let record = take_over_ancestors(&cluster.image, 2000).expect("the current generation");
    commit(&mut cluster, record);
    let marked = TieredState {
        sequence: 2,
        needs_cleanup: true,
        ..state
    };
    assert_eq!(pointer(&cluster, state.folder), Some(marked));
    assert_eq!(take_over_ancestors(&cluster.image, 2000), Ok(None));
}
