//! The controller. Pointers go through its real decision and the real replay; elections and the ISR are modelled.

use std::rc::Rc;

use controller::decide::{self, ProposingBroker};
use metadata::{
    MetadataImage, MetadataRecord, OwnerMarker, PartitionRegistration, RegisteredListener,
    RemoteGeneration, SecurityProtocol, TieredState, TieringMode, replay, v1,
};
use rpc::{HeartbeatState, RegistrationParams, TieredStateError, TieredStateProposal};
use tiering::TieringPolicy;
use types::{BrokerEpoch, DirectoryId, LeaderEpoch, NodeId, TimestampMs, TopicId, Uuid};

use super::plan::TieringPlan;
use super::rival::RivalKind;
use super::world::{BROKERS, TieringWorld};

pub(super) const CONTROLLER: NodeId = NodeId(100);
pub(super) const CLUSTER_ID: &str = "J7s9e8PPTKOO47PxzI39VA";
pub(super) const TOPIC: &str = "t";
pub(super) const TOPIC_ID: TopicId = TopicId(Uuid::from_bytes([7; 16]));

/// The metadata at one offset.
#[derive(Clone)]
pub(super) struct TieringMetadata {
    pub(super) image: MetadataImage,
    pub(super) policy: TieringPolicy,
    pub(super) is_compacted: bool,
    /// The lineage to which the records below the tiered end belong.
    pub(super) lineage: LeaderEpoch,
}

impl TieringMetadata {
    pub(super) fn partition(&self) -> &PartitionRegistration {
        self.image
            .partition(TOPIC_ID, 0)
            .expect("the partition exists")
    }

    pub(super) fn leader(&self) -> NodeId {
        self.partition().leader.expect("each election has a winner")
    }

    pub(super) fn epoch(&self) -> LeaderEpoch {
        self.partition().leader_epoch
    }

    pub(super) fn pointer(&self) -> Option<TieredState> {
        self.image.tiered_state(TOPIC_ID, 0).map(|state| **state)
    }

    /// The pointer, if old records are only in the bucket.
    pub(super) fn tiered(&self) -> Option<TieredState> {
        self.pointer()
            .filter(|state| state.mode == TieringMode::Tiered)
    }

    pub(super) fn generation(&self) -> &RemoteGeneration {
        self.image
            .remote_generation()
            .expect("the cluster has a bucket")
    }

    pub(super) fn marker(&self) -> Option<OwnerMarker> {
        self.image.bucket_claim().map(|claim| claim.marker)
    }

    pub(super) fn steward(&self) -> Option<NodeId> {
        self.image.cluster_bucket().map(|(_, id)| id)
    }

    pub(super) fn broker_epoch(&self, id: NodeId) -> BrokerEpoch {
        self.image
            .broker(id)
            .expect("the broker is registered")
            .epoch
    }
}

#[derive(Clone)]
pub(super) struct TieringController {
    pub(super) newest: TieringMetadata,
    /// The metadata after each commit of this generation.
    pub(super) history: Vec<Rc<TieringMetadata>>,
    pub(super) isr: Vec<NodeId>,
    /// The proposals in flight, each with the time of its arrival.
    pub(super) proposals: Vec<(TimestampMs, NodeId, TieredStateProposal)>,
    /// The start of the brokers' host names.
    pub(super) host_prefix: &'static str,
}

impl TieringController {
    pub(super) fn new(plan: &TieringPlan) -> Self {
        let newest = TieringMetadata {
            image: MetadataImage::empty(),
            policy: plan.policy,
            is_compacted: plan.is_compacted,
            lineage: LeaderEpoch(0),
        };
        Self {
            newest,
            history: Vec::new(),
            isr: BROKERS.to_vec(),
            proposals: Vec::new(),
            host_prefix: "broker",
        }
    }
}

impl TieringWorld<'_> {
    pub(super) fn create_cluster(&mut self) {
        let (image, settings) = (&self.controller.newest.image, crate::world::settings());
        let decision = decide::activate(
            image,
            &settings,
            self.random.random(),
            CONTROLLER,
            Some(CLUSTER_ID),
        );
        self.commit(&decision.expect("a new cluster").records);
        for id in BROKERS {
            self.register(id);
        }
        let (topic_id, nodes) = (TOPIC_ID.0.as_bytes().to_vec(), BROKERS.map(|id| id.0));
        let topic = v1::Topic {
            name: TOPIC.into(),
            topic_id: topic_id.clone().into(),
            ..v1::Topic::default()
        };
        let partition = v1::Partition {
            topic_id: topic_id.into(),
            replicas: nodes.to_vec(),
            isr: nodes.to_vec(),
            leader: Some(1),
            ..v1::Partition::default()
        };
        let generation = v1::RemoteGeneration {
            current: 1,
            ..v1::RemoteGeneration::default()
        };
        self.commit(&[topic.into(), partition.into(), generation.into()]);
        self.ledger.lineages.entry(LeaderEpoch(0)).or_default();
        self.ledger.acked_lineage = LeaderEpoch(0);
        self.start_brokers();
    }

    fn register(&mut self, id: NodeId) {
        let uuid = Uuid::from_bytes(u128::from(self.random.number()).to_le_bytes());
        let listener = RegisteredListener {
            name: "PLAINTEXT".into(),
            host: format!("broker{id}").into(),
            port: 9092,
            security_protocol: SecurityProtocol::Plaintext,
        };
        let registration = RegistrationParams {
            broker_id: id,
            incarnation_id: uuid,
            cluster_id: None,
            listeners: vec![listener],
            rack: None,
            features: crate::broker::process::features(),
            log_dirs: vec![DirectoryId(uuid)],
            previous_broker_epoch: BrokerEpoch::NONE,
            restart: v1::Restart::Clean,
        };
        let decision = decide::register_broker(&self.controller.newest.image, &registration, false);
        self.commit(&decision.expect("the registration is valid").records);
        let newest = &self.controller.newest;
        let state = HeartbeatState {
            metadata_offset: newest.image.offset(),
            want_fence: false,
            want_shutdown: false,
            offline_log_dirs: Vec::new(),
            cordoned_log_dirs: Vec::new(),
            image_hash: None,
            health: None,
        };
        let decision = decide::heartbeat(&newest.image, id, newest.broker_epoch(id), &state);
        self.commit(&decision.expect("the broker is registered").records);
    }

    fn start_brokers(&mut self) {
        self.controller.history.clear();
        self.elect();
        for id in BROKERS {
            self.start_with_empty_disk(id);
        }
    }

    /// Commits the records, and the changes that were made to the topic's settings.
    pub(super) fn commit(&mut self, records: &[MetadataRecord]) {
        let newest = &mut self.controller.newest;
        let replayed = replay(&newest.image, newest.image.offset() + 1, records);
        newest.image = replayed.expect("decisions replay").0;
        self.controller.history.push(Rc::new(newest.clone()));
    }

    /// Elects a member of the ISR, or any replica if the ISR is empty.
    pub(super) fn elect(&mut self) {
        if self.controller.isr.is_empty() {
            let now_ms = self.now_ms();
            // An isolated replica is the most likely one to need a repair.
            let isolated = self
                .replicas
                .iter()
                .find(|(_, replica)| now_ms < replica.isolated_until_ms);
            self.controller
                .isr
                .push(isolated.map_or(*self.random.of(&BROKERS), |(id, _)| *id));
            self.ledger.may_need_repair = true;
            self.ledger.acked_lineage = self.controller.newest.lineage;
            self.ledger.acked_end = self
                .controller
                .newest
                .pointer()
                .unwrap_or_default()
                .end_offset;
            self.count("unclean election");
            // The segments that have filled a disk may never be uploaded now.
            self.enlarge_disks();
        }
        let leader = *self.random.of(&self.controller.isr);
        let change = v1::PartitionChange {
            topic_id: TOPIC_ID.0.as_bytes().to_vec().into(),
            partition_epoch: self.controller.newest.partition().partition_epoch.0 + 1,
            leader: Some(leader.0),
            ..v1::PartitionChange::default()
        };
        self.commit(&[change.into()]);
        let (epoch, isr) = (self.controller.newest.epoch(), self.controller.isr.clone());
        self.say(
            CONTROLLER,
            format_args!("elects {leader} in epoch {epoch}, ISR {isr:?}"),
        );
    }

    pub(super) fn remove_from_isr(&mut self, id: NodeId) {
        self.controller.isr.retain(|member| *member != id);
        if self.controller.newest.leader() == id {
            self.elect();
        }
    }

    pub(super) fn propose(&mut self, id: NodeId, state: TieredState) {
        let leader_epoch = self.replicas[&id].metadata.epoch();
        let proposal = TieredStateProposal {
            topic_id: TOPIC_ID,
            partition: 0,
            leader_epoch,
            state,
        };
        let due_ms = if self.random.per_mille(self.loss) {
            self.later_ms()
        } else {
            0
        };
        self.controller.proposals.push((due_ms, id, proposal));
    }

    pub(super) fn decide_proposals(&mut self) {
        let now_ms = self.now_ms();
        let due = self
            .controller
            .proposals
            .extract_if(.., |(due_ms, ..)| *due_ms <= now_ms);
        for (_, broker, proposal) in Vec::from_iter(due) {
            let newest = &self.controller.newest;
            let (former, lineage) = (newest.pointer().unwrap_or_default(), proposal.leader_epoch);
            let sender = ProposingBroker {
                broker,
                epoch: newest.broker_epoch(broker),
            };
            let is_from_former_generation = (proposal.state.manifest).is_some_and(|id| {
                Some(id) != former.manifest && id.generation < newest.generation().current
            });
            let decision = decide::alter_tiered_states(&newest.image, sender, &[proposal]);
            let decision = decision.expect("the broker is registered");
            match &decision.response[0] {
                Ok(()) if !decision.records.is_empty() => {
                    // A replica that switches tiering off instead of repairing its log has no lineage yet.
                    if self.ledger.lineages.contains_key(&lineage) {
                        self.controller.newest.lineage = lineage;
                    }
                    self.commit(&decision.records);
                    if !self.is_rival {
                        self.on_pointer_committed(&former);
                    }
                }
                Ok(()) | Err(TieredStateError::StaleSequence) => {}
                Err(TieredStateError::NotLeader) => self.count("proposal of a deposed leader"),
                Err(TieredStateError::Invalid(_)) if is_from_former_generation => {}
                Err(error) => self.check(false, "proposals are valid", format_args!("{error:?}")),
            }
        }
    }

    /// Mirrors `raudal format --restore` with a backup of any age. The former generation's requests still arrive.
    pub(super) fn restore(&mut self) {
        // The greatest manifest may be a twin's.
        let Some(id) = self
            .bucket
            .greatest_manifest()
            .filter(|_| !self.has_had_twin)
        else {
            return;
        };
        let Some(manifest) = self.bucket.manifest(id) else {
            return self.check(
                false,
                "the greatest manifest is complete",
                format_args!("{id:?}"),
            );
        };
        let known = self.random.of(&self.controller.history).pointer();
        let known = known.unwrap_or(TieredState {
            folder: TOPIC_ID,
            ..TieredState::default()
        });
        let empty = |mode, offset| TieredState::empty_after(Some(&known), TOPIC_ID, mode, offset);
        let state = match manifest.mode {
            TieringMode::Disabled if Some(id) > known.manifest => empty(TieringMode::Disabled, 0),
            TieringMode::Disabled => empty(known.mode, known.start_offset),
            TieringMode::Copied | TieringMode::Tiered => manifest.state_after(&known),
        };
        self.create_rival(RivalKind::ReturningOriginal);
        let mut generation = self.controller.newest.generation().clone();
        generation.ancestors.push(generation.current);
        generation.current += 1;
        generation.owns_ancestors = false;
        self.controller.newest.lineage = id.leader_epoch;
        self.commit(&[
            v1::RemoteGeneration::from(&generation).into(),
            v1::TieredPartition::new(TOPIC_ID, 0, &state).into(),
        ]);
        self.say(CONTROLLER, format_args!("restores {state:?}"));
        self.count("restore");
        self.bucket.committed = manifest.objects();
        self.ledger.deletable_below = self.ledger.deletable_below.min(state.end_offset);
        self.controller.proposals.clear();
        self.controller.isr.clear();
        self.start_brokers();
    }
}
