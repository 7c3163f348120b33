//! Applies metadata changes: creates and removes replicas, and makes them leaders or followers.
//! Kafka: `ReplicaManager.applyDelta`.
//!
//! Everything here may wait for the disk, and is done by one thread at a time. If that takes long, the observer
//! [reads ahead](super::read_ahead).
//!
//! ```text
//! remove topics whose name is reused ─► assign new and changed partitions ─► publish the image
//!                                    ─► remove other deleted topics ─► notify followers
//! ```
//!
//! A partition exists before the published image shows it, and the image no longer shows it when it
//! is removed. Clients that are redirected in between get their hints from the coming image. In a wide failover, the
//! [active partitions](super::active_partitions) come first.

use std::cell::LazyCell;
use std::sync::Arc;
use std::time::Duration;

use config::MIRROR_SOURCE_CONFIG;
use config::client_racks::ClientRackSources;
use metadata::feature::RaudalVersion;
use metadata::{ChangeKind, ConfigResourceType, MetadataDelta, MetadataImage, TopicImage};
use rpc::ReplicaDamage;
use tracing::{error, info, warn};
use types::{DirectoryId, NodeId, PartitionIndex, TopicId, TopicPartition};

use crate::directory_moves::cordon::cordoned_ids;
use crate::directory_moves::resume_for_operator;
use crate::partition::{
    EpochWrite, LocalPartitionAssignment, Partition, PartitionDeps, ReplicaNodeList, TopicSettings,
};
use crate::replica::ChangedPartitions;
use crate::state::BrokerState;

/// If more partitions change at once, new leaders do not wait for their file of epochs: 50 µs each add up to seconds.
pub(super) const FEW_PARTITIONS_MAX: usize = 200;

/// The settings with which the replicas of one topic are opened.
#[derive(Clone, Copy)]
pub(super) struct ReplicaOpenContext<'a> {
    pub(super) settings: &'a dyn Fn() -> Arc<TopicSettings>,
    pub(super) epoch_write: EpochWrite,
}

impl BrokerState {
    /// Acts on a newer image. `delta` names what differs from the one in force.
    pub(crate) fn apply(&self, image: MetadataImage, delta: &MetadataDelta) {
        let _applying = self.core.applying.lock();
        let image = Arc::new(image);
        self.replication
            .recovery
            .update(&self.core.log_dirs, |state| state.on_image(&image));
        let removed = delta
            .topics
            .iter()
            .filter(|(_, topic)| topic.change == ChangeKind::Removed);
        self.auto_create
            .on_deleted(removed.clone().map(|(_, topic)| &topic.name));
        let (renewed, removed): (Vec<_>, Vec<_>) =
            removed.partition(|(_, topic)| image.topic(&topic.name).is_some());
        let mut touched = ChangedPartitions::default();
        self.core.metadata_cache.announce(Arc::clone(&image));
        for (topic_id, topic) in renewed {
            self.remove_topic(*topic_id, &topic.name, &mut touched);
        }
        self.forget_accepted_losses(&self.core.image(), &image);
        if delta.features {
            self.core
                .log_dirs
                .set_rollback_possible(!RaudalVersion::of(&image).protects_replicas());
            for coordinator in &self.coordinator_runtimes {
                coordinator.hold_loads(true);
            }
        }
        self.apply_tiered_states(&image, delta);
        self.core
            .log_dirs
            .set_cordoned(&cordoned_ids(&self.core, &image));
        self.assign_active_partitions(&image, delta);
        self.assign_partitions(&image, delta, &mut touched);
        self.apply_configs(&image, delta, &mut touched);
        let before = Arc::clone(&self.core.image());
        let mut brokers = delta.brokers.keys();
        if brokers.any(|id| before.is_sick(*id) != image.is_sick(*id)) {
            self.touch_bucket_partitions(&image, &mut touched);
        }
        self.publish(image);
        if delta.features {
            for coordinator in &self.coordinator_runtimes {
                coordinator.hold_loads(false);
            }
        }
        self.core.peers.forget(delta.brokers.keys());
        for coordinator in &self.coordinator_runtimes {
            coordinator.on_image(delta);
        }
        self.on_brokers(delta);
        for (topic_id, topic) in removed {
            self.remove_topic(*topic_id, &topic.name, &mut touched);
        }
        touched.notify_senders(&self.replication.followers);
        self.core.log_dirs.finish_few_deletions();
        if let Some(remote) = &self.remote.manager {
            remote.scheduler.on_image(&self.remote, &before, delta);
        }
        // Last, because these walk the whole delta, and a failover waits for the rest.
        self.replication.review_followers(&before, delta);
        let leaderships = &self.metrics.leaderships;
        leaderships.on_image(self.core.node_id(), (&before, &self.core.image()), delta);
    }

    /// Connections to followers look whether they still speak to the right process, and who may be in
    /// sync is looked at again.
    pub(crate) fn on_brokers(&self, delta: &MetadataDelta) {
        if delta.brokers.is_empty() {
            return;
        }
        self.replication.followers.on_brokers(delta.brokers.keys());
        self.replication.isr.add_all();
    }

    fn apply_tiered_states(&self, image: &MetadataImage, delta: &MetadataDelta) {
        for &(topic_id, index) in &delta.tiered {
            if let Some(pointer) = image.tiered_state(topic_id, index)
                && let Some(partition) = self.core.partitions.get(topic_id, index)
                && !self.core.is_on_failed_disk(&partition)
            {
                partition.set_tiered_state(pointer);
            }
        }
    }

    fn assign_partitions(
        &self,
        image: &MetadataImage,
        delta: &MetadataDelta,
        touched: &mut ChangedPartitions,
    ) {
        let epoch_write = match delta.partition_count() > FEW_PARTITIONS_MAX {
            true => EpochWrite::WithFirstRecords,
            false => EpochWrite::AtOnce,
        };
        for (topic_id, changed) in &delta.topics {
            let Some(topic) = image.topic_by_id(*topic_id) else {
                continue;
            };
            // Few replicas need them.
            let settings = LazyCell::new(|| self.core.topic_settings(image, topic.name()));
            let taking_up = ReplicaOpenContext {
                settings: &|| Arc::clone(&settings),
                epoch_write,
            };
            for index in &changed.partitions {
                self.assign_partition(image, topic, *index, taking_up, touched);
            }
        }
    }

    pub(super) fn tell_coordinators(&self, partition: &Arc<Partition>) {
        for coordinator in &self.coordinator_runtimes {
            coordinator.on_assigned(partition);
        }
    }

    pub(super) fn assign_partition(
        &self,
        image: &MetadataImage,
        topic: &TopicImage,
        index: PartitionIndex,
        taking_up: ReplicaOpenContext<'_>,
        touched: &mut ChangedPartitions,
    ) {
        let Some(registration) = topic.partition(index) else {
            return;
        };
        let local = self.core.node_id();
        if !registration.replicas.contains(&local) {
            if let Some(partition) = self.remove_partition(topic.id(), index, touched) {
                info!(partition = %partition.topic_partition(), "replica deleted");
            }
            if !registration.awaits_logs() {
                self.set_aside_unclaimed((topic.id(), index));
            }
            return;
        }
        self.replication.unclaimed.take((topic.id(), index));
        let Some(partition) = self.get_or_create(image, topic, index, local, taking_up.settings)
        else {
            return;
        };
        if self.core.is_on_failed_disk(&partition) {
            if partition.try_stop(Duration::ZERO) {
                self.tell_coordinators(&partition);
            }
            return;
        }
        // Reporting another directory would give up the records on the missing disk.
        if !image.awaits_disk(registration, local) {
            self.reconcile_directory(&partition, registration.directory_of(local));
        }
        // Other configs follow the assignment. A leader must know this one first, or a producer could move a log end
        // that the former leader has confirmed to a mirror.
        if registration.leader == Some(local)
            && partition.settings().config.mirror_source.as_deref()
                != image.config(
                    ConfigResourceType::Topic,
                    topic.name(),
                    MIRROR_SOURCE_CONFIG,
                )
        {
            partition.set_settings((taking_up.settings)());
        }
        let replica_count = registration.replication_factor();
        let assignment = LocalPartitionAssignment {
            local,
            registration,
            min_isr: image.min_insync_replicas(topic.name(), replica_count),
            epoch_write: taking_up.epoch_write,
        };
        match partition.assign(assignment) {
            Ok(nodes) => {
                if self.remote.manager.is_none()
                    && partition.tiered_state().is_some()
                    && partition.awaits_repair(registration.leader_epoch)
                {
                    error!(
                        partition = %partition.topic_partition(),
                        "the log lacks records that are in the bucket; set raudal.remote.url"
                    );
                }
                touched.add(local, &nodes, &partition);
                self.tell_coordinators(&partition);
            }
            Err(error) => {
                error!(
                    partition = %partition.topic_partition(), %error,
                    "cannot start the partition's replica"
                );
            }
        }
    }

    fn reconcile_directory(&self, partition: &Partition, assigned: DirectoryId) {
        let name = partition.topic_partition();
        match self.core.log_dirs.directory_of(name) {
            Some(actual) if actual == assigned => {
                self.core.log_dirs.confirm_directory(name, assigned);
            }
            Some(actual) => self
                .directory_moves
                .assignments
                .add(partition.key(), actual, false),
            None => {}
        }
    }

    /// Whether the log has left its assigned directory for one in which it could not be opened. The controller is then
    /// told of the move, and takes the replica out of service if that directory is offline.
    fn is_moved_away(
        &self,
        topic_id: TopicId,
        name: &TopicPartition,
        assigned: DirectoryId,
    ) -> bool {
        let target = self.core.log_dirs.moved_to(name, assigned);
        let Some(target) = target.filter(|_| self.core.log_dirs.log(name).is_none()) else {
            return false;
        };
        error!(partition = %name, directory = %target, "the replica has moved to a log directory that is not available");
        self.directory_moves
            .assignments
            .add((topic_id, name.partition), target, false);
        true
    }

    /// The directory that an operator chose before the replica was here, if it still accepts replicas.
    fn take_preferred_directory(
        &self,
        image: &MetadataImage,
        name: &TopicPartition,
    ) -> Option<DirectoryId> {
        let preferred = self.directory_moves.queue.take_preference(name)?;
        let mut dirs = self.core.log_dirs.status().into_iter();
        let is_online = dirs.any(|dir| dir.directory_id == preferred && dir.offline.is_none());
        (is_online && !cordoned_ids(&self.core, image).contains(&preferred)).then_some(preferred)
    }

    /// The replica; its log is created if there is none. `None` if that fails: requests for it are then
    /// answered with a storage error.
    fn get_or_create(
        &self,
        image: &MetadataImage,
        topic: &TopicImage,
        index: PartitionIndex,
        local: NodeId,
        settings: &dyn Fn() -> Arc<TopicSettings>,
    ) -> Option<Arc<Partition>> {
        if let Some(partition) = self.core.partitions.get(topic.id(), index) {
            return Some(partition);
        }
        let topic_partition = TopicPartition::new(Arc::clone(topic.name()), index);
        let registration = topic.partition(index)?;
        let directory = registration.directory_of(local);
        if self.is_moved_away(topic.id(), &topic_partition, directory) {
            return None;
        }

        let preferred = self.take_preferred_directory(image, &topic_partition);
        let directory = match self.place_for(directory) {
            Ok(directory) => directory.or(preferred),
            Err(offline) => {
                error!(partition = %topic_partition, %directory, offline, "the replica may be on a disk that failed");
                return None;
            }
        };
        let settings = settings();
        let create = || {
            self.core.log_dirs.create_log(
                &topic_partition,
                topic.id(),
                settings.log.clone(),
                directory,
            )
        };
        let created = match create() {
            Err(storage::Error::Corrupt { path, .. })
                if self.core.may_rebuild(image, registration) =>
            {
                let set_aside = self
                    .core
                    .log_dirs
                    .set_aside_corrupt(&topic_partition, &path);
                set_aside.and_then(|()| create()).inspect(|_| {
                    let event = crate::local_events::corrupt_log_set_aside(
                        self.core.node_id(),
                        &topic_partition,
                    );
                    self.core.events.record(event);
                })
            }
            created => created,
        };
        let damage = match &created {
            Err(storage::Error::Corrupt { .. }) => Some(ReplicaDamage::Unopenable),
            Err(error) if !error.is_offline() => Some(ReplicaDamage::MissingRecords),
            _ => None,
        };
        self.core
            .failed_partitions
            .set_damage((topic.id(), index), damage);
        let log = created
            .inspect_err(|error| {
                error!(partition = %topic_partition, %error, "cannot open the log");
                if !error.is_offline() {
                    self.core.failed_partitions.add((topic.id(), index));
                }
            })
            .ok()?;
        let high_watermark = self.core.log_dirs.recorded_high_watermark(&topic_partition);
        let directory = self.core.log_dirs.directory_of(&topic_partition);
        let sync_queue = self.core.sync_queues.of(directory)?;
        let partition = Partition::new(
            topic_partition,
            topic.id(),
            log,
            settings,
            high_watermark,
            PartitionDeps {
                tail_budget: Arc::clone(&self.replication.tail_budget),
                disk_space: Arc::clone(&self.disk_space),
                sync_queue,
                isr_watch: Arc::clone(&self.replication.isr.watch),
                failed_partitions: Arc::clone(&self.core.failed_partitions),
                traffic: self.core.partitions.traffic_of(topic.name(), topic.id()),
                events: Arc::clone(&self.core.events),
            },
        );
        if let Some(pointer) = image.tiered_state(topic.id(), index) {
            partition.set_tiered_state(pointer);
        }
        let partition = Arc::new(partition);
        self.core.report_integrity(&partition);
        self.core.partitions.insert(Arc::clone(&partition));
        if let Some(preferred) = preferred {
            resume_for_operator(
                &self.directory_moves,
                partition.topic_partition(),
                preferred,
            );
        }
        Some(partition)
    }

    /// The directory for a replica that the metadata assign to `directory`, or `None` for any directory.
    ///
    /// If the assigned directory is unknown, the replica is created in any directory. While one is offline, its path is
    /// returned as the error, because the replica may be there. That does not apply to a new replica.
    fn place_for(&self, directory: DirectoryId) -> Result<Option<DirectoryId>, String> {
        let dirs = self.core.log_dirs.status();
        if directory != DirectoryId::ZERO && dirs.iter().any(|dir| dir.directory_id == directory) {
            return Ok(Some(directory));
        }
        let is_new = directory == DirectoryId::ZERO && self.core.image().offset() >= 0;
        match dirs.into_iter().find(|dir| dir.offline.is_some()) {
            Some(failed) if !is_new => Err(failed.path.display().to_string()),
            _ => Ok(None),
        }
    }

    /// The broker stops: requests that wait for records or acknowledgements are answered now.
    pub(crate) fn retire_all(&self) {
        for partition in self.core.partitions.all() {
            let _followers = self.retire(&partition);
        }
    }

    /// Returns the nodes that followed this broker, unless the partition has failed with its disk.
    fn retire(&self, partition: &Partition) -> Option<ReplicaNodeList> {
        if self.core.is_on_failed_disk(partition) {
            partition.try_stop(Duration::ZERO);
            return None;
        }
        Some(partition.retire())
    }

    fn remove_topic(&self, topic_id: TopicId, name: &str, touched: &mut ChangedPartitions) {
        let indexes = self.core.partitions.indexes_of(name, topic_id);
        let removed = indexes.filter_map(|index| self.remove_partition(topic_id, index, touched));
        let count = removed.count();
        if count > 0 {
            info!(topic = name, count, "replicas deleted");
        }
        self.delete_unclaimed(topic_id);
        self.replication.strays.on_topic_deleted(topic_id);
        self.topic_listings.forget(topic_id);
    }

    /// Returns the replica, if there was one. Its folder keeps its name for a moment.
    fn remove_partition(
        &self,
        topic_id: TopicId,
        index: PartitionIndex,
        touched: &mut ChangedPartitions,
    ) -> Option<Arc<Partition>> {
        let partition = self.core.partitions.remove(topic_id, index)?;
        if let Some(followers) = self.retire(&partition) {
            touched.add(self.core.node_id(), &followers, &partition);
        }
        let topic_partition = partition.topic_partition();
        match self.core.log_dirs.begin_deletion(topic_partition) {
            Ok(()) => {}
            Err(error) if error.is_offline() => {
                warn!(partition = %topic_partition, %error, "replica removed, its log is left on the failed disk");
            }
            Err(error) => warn!(partition = %topic_partition, %error, "cannot delete the log"),
        }
        Some(partition)
    }

    /// Applies the dynamic configs that concern no topic.
    pub(super) fn apply_broker_configs(&self, image: &MetadataImage) {
        self.core.apply_producer_limit(image);
        let sources = self.core.with_broker_layers(image, ClientRackSources::read);
        self.core.zones.client_racks.configure(sources);
    }

    /// The lane of these partitions depends on whether a follower is sick.
    fn touch_bucket_partitions(&self, image: &MetadataImage, touched: &mut ChangedPartitions) {
        if self.replication.objects.is_none() {
            return;
        }
        for partition in self.core.partitions.all() {
            let index = partition.topic_partition().partition;
            if partition.settings().config.remote.replication_enable
                && let Some(known) = image.partition(partition.topic_id(), index)
            {
                touched.add(self.core.node_id(), &known.replicas, &partition);
            }
        }
    }

    fn apply_configs(
        &self,
        image: &MetadataImage,
        delta: &MetadataDelta,
        touched: &mut ChangedPartitions,
    ) {
        // A level of `raudal.version` can change a default.
        let concerns_all = delta.features
            || delta.configs.keys().any(|resource| {
                resource.kind == ConfigResourceType::Broker
                    && (resource.name.is_empty()
                        || *resource.name == *self.core.node_id().to_string())
            });
        if concerns_all {
            self.apply_broker_configs(image);
            for topic in image.topics() {
                self.apply_settings(image, topic, touched);
            }
            return;
        }
        for resource in delta
            .configs
            .keys()
            .filter(|one| one.kind == ConfigResourceType::Topic)
        {
            if let Some(topic) = image.topic(&resource.name) {
                self.apply_settings(image, topic, touched);
            }
        }
    }

    fn apply_settings(
        &self,
        image: &MetadataImage,
        topic: &TopicImage,
        touched: &mut ChangedPartitions,
    ) {
        let settings = self.core.topic_settings(image, topic.name());
        for (index, registration) in topic.partitions() {
            let partition = self.core.partitions.get(topic.id(), index);
            let Some(partition) = partition.filter(|it| !self.core.is_on_failed_disk(it)) else {
                continue;
            };
            if partition.settings().config.remote.replication_enable
                != settings.config.remote.replication_enable
            {
                touched.add(self.core.node_id(), &registration.replicas, &partition);
            }
            partition.set_settings(Arc::clone(&settings));
            let replica_count = registration.replication_factor();
            partition.set_min_isr(image.min_insync_replicas(topic.name(), replica_count));
        }
    }
}
