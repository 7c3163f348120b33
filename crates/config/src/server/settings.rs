//! The numbers and switches of a node's configuration, grouped by the component that reads them. Fields are named like
//! their keys.

use std::time::Duration;

use security::token::TokenSecretKey;

use crate::properties::Properties;
use crate::reader::BrokerConfigReader;

macro_rules! settings {
    ($(
        $(#[$doc:meta])*
        $name:ident {
            $($(#[$field_doc:meta])* $field:ident: $kind:ty = $key:literal,)*
        }
    )*) => {
        $(
            $(#[$doc])*
            #[derive(Clone, Debug, PartialEq)]
            pub struct $name {
                $(
                    #[doc = concat!("`", $key, "`.")]
                    $(#[$field_doc])*
                    pub $field: $kind,
                )*
            }

            impl $name {
                /// Reads the settings. Their values must have been checked.
                pub(super) fn read(properties: &Properties) -> Self {
                    let reader = BrokerConfigReader::new(properties);
                    Self {
                        $($field: reader.read($key),)*
                    }
                }
            }
        )*

        /// The keys that are read here, by group.
        #[cfg(test)]
        pub(crate) const KEYS_READ: &[&[&str]] = &[$(&[$($key,)*],)*];
    };
}

settings! {
    /// Defaults and limits for topics.
    Topics {
        /// Partitions of a new topic, if the request does not say.
        num_partitions: i32 = "num.partitions",
        /// Replicas of a new topic, if the request does not say.
        default_replication_factor: i32 = "default.replication.factor",
        /// Whether asking for a topic's metadata may create it.
        auto_create_topics_enable: bool = "auto.create.topics.enable",
        /// Whether topics can be deleted at all.
        delete_topic_enable: bool = "delete.topic.enable",
        /// Partitions in one `DescribeTopicPartitions` response.
        max_request_partition_size_limit: i32 = "max.request.partition.size.limit",
    }

    /// Sockets and connections.
    Sockets {
        /// A larger request closes its connection.
        socket_request_max_bytes: i32 = "socket.request.max.bytes",
        /// For each client's connection; -1 means the operating system's default.
        socket_send_buffer_bytes: i32 = "socket.send.buffer.bytes",
        /// Connections that are idle for longer are closed.
        connections_max_idle: Duration = "connections.max.idle.ms",
        /// How long a request to another node may take.
        request_timeout: Duration = "request.timeout.ms",
        /// Threads that serve connections and requests; 0 means that the number of processors decides.
        request_threads: i32 = "raudal.request.threads",
        /// The CPU usage of a request thread above which connections move to another one.
        request_threads_busy_percent: i32 = "raudal.request.threads.busy.percent",
    }

    /// Heartbeats and sessions of brokers.
    Sessions {
        /// Time between two heartbeats.
        broker_heartbeat_interval: Duration = "broker.heartbeat.interval.ms",
        /// A broker without a heartbeat for this long is fenced.
        broker_session_timeout: Duration = "broker.session.timeout.ms",
        /// How long a starting broker tries to register.
        initial_broker_registration_timeout: Duration = "initial.broker.registration.timeout.ms",
        /// Whether a stopping broker first moves its leaderships to other brokers.
        controlled_shutdown_enable: bool = "controlled.shutdown.enable",
    }

    /// Leader elections while no broker starts or stops.
    Elections {
        /// Whether leadership returns to the preferred replicas automatically.
        auto_leader_rebalance_enable: bool = "auto.leader.rebalance.enable",
        /// Time between two checks for partitions that are not led by their preferred replica.
        leader_imbalance_check_interval_seconds: i64 = "leader.imbalance.check.interval.seconds",
        /// Time between two checks for partitions that may be led by a replica that is not in sync.
        unclean_leader_election_interval: Duration = "unclean.leader.election.interval.ms",
        /// Whether a recovery may give up records that no replica had flushed.
        auto_recovery_enable: bool = "raudal.auto.recovery.enable",
    }

    /// Quotas of clients, except those for changes of the cluster.
    Quotas {
        /// A client may use what it has saved in all of these windows but one at once.
        quota_window_num: i32 = "quota.window.num",
        /// The length of a window.
        quota_window_size_seconds: i32 = "quota.window.size.seconds",
    }

    /// Limits on the series that a broker tells.
    Metrics {
        /// Topics with series of their own.
        topics_max: i32 = "raudal.metrics.topics.max",
        /// Partitions with series of their own.
        partitions_max: i32 = "raudal.metrics.partitions.max",
        /// Groups with series of their own.
        groups_max: i32 = "raudal.metrics.groups.max",
        /// Committed offsets with series of their own.
        offsets_max: i32 = "raudal.metrics.offsets.max",
    }

    /// Quotas for changes of the cluster.
    MutationQuotas {
        /// A client may use what it has saved in all of these windows at once.
        controller_quota_window_num: i32 = "controller.quota.window.num",
        /// The length of a window.
        controller_quota_window_size_seconds: i32 = "controller.quota.window.size.seconds",
    }

    /// Limits on the metrics that clients push.
    ClientTelemetry {
        /// Bytes of one push, before and after decompression.
        telemetry_max_bytes: i32 = "telemetry.max.bytes",
        /// Series of all clients together.
        telemetry_max_series: i32 = "raudal.telemetry.max.series",
    }

    /// Delegation tokens.
    Tokens {
        /// `None`: there are no tokens.
        delegation_token_secret_key: Option<TokenSecretKey> = "delegation.token.secret.key",
        /// How long a token can be used before it has to be renewed.
        delegation_token_expiry_time: Duration = "delegation.token.expiry.time.ms",
        /// Until when a token can be renewed.
        delegation_token_max_lifetime: Duration = "delegation.token.max.lifetime.ms",
        /// Time between two checks for tokens to delete.
        delegation_token_expiry_check_interval: Duration = "delegation.token.expiry.check.interval.ms",
    }

    /// The store of events and history.
    Events {
        /// Bytes on disk.
        retention_bytes: i64 = "raudal.events.retention.bytes",
        /// Older events are removed.
        retention: Duration = "raudal.events.retention.ms",
    }

    /// Limits on fetches.
    Fetching {
        /// Bytes of a fetch response, even if the client asks for more.
        fetch_max_bytes: i32 = "fetch.max.bytes",
        /// Fetch sessions that may exist at the same time.
        max_incremental_fetch_session_cache_slots: i32 = "max.incremental.fetch.session.cache.slots",
        /// `null` if consumers read from leaders only.
        replica_selector_class: Option<String> = "replica.selector.class",
    }

    /// Maintenance of logs that topics cannot configure.
    Logs {
        /// Time between two checks for segments to delete.
        log_retention_check_interval: Duration = "log.retention.check.interval.ms",
        /// Time between two writes of recovery points.
        log_flush_offset_checkpoint_interval: Duration = "log.flush.offset.checkpoint.interval.ms",
        /// Threads that open the logs of one directory.
        num_recovery_threads_per_data_dir: i32 = "num.recovery.threads.per.data.dir",
    }

    /// The state of idempotent producers.
    Producers {
        /// A producer that is silent for longer is forgotten.
        producer_id_expiration: Duration = "producer.id.expiration.ms",
        /// Time between two checks for producers to forget.
        producer_id_expiration_check_interval: Duration = "producer.id.expiration.check.interval.ms",
    }

    /// Consumer groups of both protocols.
    Groups {
        /// The protocols that are supported.
        group_coordinator_rebalance_protocols: Vec<String> = "group.coordinator.rebalance.protocols",
        /// The shortest session that a member may ask for.
        group_min_session_timeout: Duration = "group.min.session.timeout.ms",
        /// The longest session that a member may ask for.
        group_max_session_timeout: Duration = "group.max.session.timeout.ms",
        /// How long the first rebalance of an empty group waits for more members.
        group_initial_rebalance_delay: Duration = "group.initial.rebalance.delay.ms",
        /// Members of a classic group.
        group_max_size: i32 = "group.max.size",
        /// Members of a consumer group.
        group_consumer_max_size: i32 = "group.consumer.max.size",
        /// Server-side assignors, the default one first.
        group_consumer_assignors: Vec<String> = "group.consumer.assignors",
        /// A member that is silent for longer is removed.
        group_consumer_session_timeout: Duration = "group.consumer.session.timeout.ms",
        /// The lowest session timeout that a group may set.
        group_consumer_min_session_timeout: Duration = "group.consumer.min.session.timeout.ms",
        /// The highest session timeout that a group may set.
        group_consumer_max_session_timeout: Duration = "group.consumer.max.session.timeout.ms",
        /// Time between two heartbeats of a member.
        group_consumer_heartbeat_interval: Duration = "group.consumer.heartbeat.interval.ms",
        /// The lowest heartbeat interval that a group may set.
        group_consumer_min_heartbeat_interval: Duration = "group.consumer.min.heartbeat.interval.ms",
        /// The highest heartbeat interval that a group may set.
        group_consumer_max_heartbeat_interval: Duration = "group.consumer.max.heartbeat.interval.ms",
        /// Time between two assignments of a group.
        group_consumer_assignment_interval: Duration = "group.consumer.assignment.interval.ms",
        /// The lowest assignment interval that a group may set.
        group_consumer_min_assignment_interval: Duration = "group.consumer.min.assignment.interval.ms",
        /// The highest assignment interval that a group may set.
        group_consumer_max_assignment_interval: Duration = "group.consumer.max.assignment.interval.ms",
        /// Time between two checks for topics that match regular expressions.
        group_consumer_regex_refresh_interval: Duration = "group.consumer.regex.refresh.interval.ms",
        /// Whether groups may change from one protocol to the other, and in which direction.
        group_consumer_migration_policy: Option<String> = "group.consumer.migration.policy",
    }

    /// Share groups.
    ShareGroups {
        /// The maximum number of members of a group.
        group_share_max_size: i32 = "group.share.max.size",
        /// A member that is silent for longer is removed.
        group_share_session_timeout: Duration = "group.share.session.timeout.ms",
        /// The lowest session timeout that a group may set.
        group_share_min_session_timeout: Duration = "group.share.min.session.timeout.ms",
        /// The highest session timeout that a group may set.
        group_share_max_session_timeout: Duration = "group.share.max.session.timeout.ms",
        /// The time between two heartbeats of a member.
        group_share_heartbeat_interval: Duration = "group.share.heartbeat.interval.ms",
        /// The lowest heartbeat interval that a group may set.
        group_share_min_heartbeat_interval: Duration = "group.share.min.heartbeat.interval.ms",
        /// The highest heartbeat interval that a group may set.
        group_share_max_heartbeat_interval: Duration = "group.share.max.heartbeat.interval.ms",
        /// The minimum time between two assignments of a group.
        group_share_assignment_interval: Duration = "group.share.assignment.interval.ms",
        /// The lowest assignment interval that a group may set.
        group_share_min_assignment_interval: Duration = "group.share.min.assignment.interval.ms",
        /// The highest assignment interval that a group may set.
        group_share_max_assignment_interval: Duration = "group.share.max.assignment.interval.ms",
        /// How long a member holds a record.
        group_share_record_lock_duration: Duration = "group.share.record.lock.duration.ms",
        /// The lowest lock duration that a group may set.
        group_share_min_record_lock_duration: Duration = "group.share.min.record.lock.duration.ms",
        /// The highest lock duration that a group may set.
        group_share_max_record_lock_duration: Duration = "group.share.max.record.lock.duration.ms",
        /// How often a record is delivered at most.
        group_share_delivery_count_limit: i32 = "group.share.delivery.count.limit",
        /// The lowest delivery count limit that a group may set.
        group_share_min_delivery_count_limit: i32 = "group.share.min.delivery.count.limit",
        /// The highest delivery count limit that a group may set.
        group_share_max_delivery_count_limit: i32 = "group.share.max.delivery.count.limit",
        /// The maximum number of unfinished records of a share partition.
        group_share_partition_max_record_locks: i32 = "group.share.partition.max.record.locks",
        /// The lowest limit on record locks that a group may set.
        group_share_min_partition_max_record_locks: i32 = "group.share.min.partition.max.record.locks",
        /// The highest limit on record locks that a group may set.
        group_share_max_partition_max_record_locks: i32 = "group.share.max.partition.max.record.locks",
        /// The maximum number of share sessions on a broker.
        group_share_max_share_sessions: i32 = "group.share.max.share.sessions",
        /// The time after which an unfinished initialization of share partitions is repeated.
        group_share_initialize_retry_interval: Duration = "group.share.initialize.retry.interval.ms",
    }

    /// Streams groups.
    StreamsGroups {
        /// The maximum number of members of a group.
        group_streams_max_size: i32 = "group.streams.max.size",
        /// A member that is silent for longer is removed.
        group_streams_session_timeout: Duration = "group.streams.session.timeout.ms",
        /// The lowest session timeout that a group may set.
        group_streams_min_session_timeout: Duration = "group.streams.min.session.timeout.ms",
        /// The highest session timeout that a group may set.
        group_streams_max_session_timeout: Duration = "group.streams.max.session.timeout.ms",
        /// The time between two heartbeats of a member.
        group_streams_heartbeat_interval: Duration = "group.streams.heartbeat.interval.ms",
        /// The lowest heartbeat interval that a group may set.
        group_streams_min_heartbeat_interval: Duration = "group.streams.min.heartbeat.interval.ms",
        /// The highest heartbeat interval that a group may set.
        group_streams_max_heartbeat_interval: Duration = "group.streams.max.heartbeat.interval.ms",
        /// The minimum time between two assignments of a group.
        group_streams_assignment_interval: Duration = "group.streams.assignment.interval.ms",
        /// The lowest assignment interval that a group may set.
        group_streams_min_assignment_interval: Duration = "group.streams.min.assignment.interval.ms",
        /// The highest assignment interval that a group may set.
        group_streams_max_assignment_interval: Duration = "group.streams.max.assignment.interval.ms",
        /// How long the first assignment of an empty group waits for more members.
        group_streams_initial_rebalance_delay: Duration = "group.streams.initial.rebalance.delay.ms",
        /// The number of standby tasks for each stateful task.
        group_streams_num_standby_replicas: i32 = "group.streams.num.standby.replicas",
        /// The highest number of standby tasks that a group may set.
        group_streams_max_standby_replicas: i32 = "group.streams.max.standby.replicas",
        /// The lag up to which a task counts as caught up.
        group_streams_acceptable_recovery_lag: i64 = "group.streams.acceptable.recovery.lag",
        /// The time between two reports of a member's task offsets.
        group_streams_task_offset_interval: Duration = "group.streams.task.offset.interval.ms",
        /// The lowest task offset interval that a group may set.
        group_streams_min_task_offset_interval: Duration = "group.streams.min.task.offset.interval.ms",
    }

    /// The share coordinator, and its topic.
    ShareCoordinator {
        /// The age from which the snapshot of a share partition is written again.
        share_coordinator_cold_partition_snapshot_interval: Duration = "share.coordinator.cold.partition.snapshot.interval.ms",
        /// The bytes per read while a partition of the topic is loaded.
        share_coordinator_load_buffer_size: i32 = "share.coordinator.load.buffer.size",
        /// The number of updates between two snapshots of a share partition.
        share_coordinator_snapshot_update_records_per_snapshot: i32 = "share.coordinator.snapshot.update.records.per.snapshot",
        /// The partitions of the topic. Used only when the topic is created.
        share_coordinator_state_topic_num_partitions: i32 = "share.coordinator.state.topic.num.partitions",
        /// The time between two deletions of records that are no longer needed.
        share_coordinator_state_topic_prune_interval: Duration = "share.coordinator.state.topic.prune.interval.ms",
        /// The bytes of a segment of the topic.
        share_coordinator_state_topic_segment_bytes: i32 = "share.coordinator.state.topic.segment.bytes",
        /// How long a write may wait for all in-sync replicas.
        share_coordinator_write_timeout: Duration = "share.coordinator.write.timeout.ms",
    }

    /// Offsets that groups commit, and their topic.
    Offsets {
        /// Bytes of metadata that may be committed with an offset.
        offset_metadata_max_bytes: i32 = "offset.metadata.max.bytes",
        /// How long a commit may wait for all in-sync replicas.
        offsets_commit_timeout: Duration = "offsets.commit.timeout.ms",
        /// Bytes per read while a partition of the topic is loaded.
        offsets_load_buffer_size: i32 = "offsets.load.buffer.size",
        /// How long the offsets of a group without members are kept. Unless the key is set, this is a minimum.
        offsets_retention_minutes: i64 = "offsets.retention.minutes",
        /// The groups of one partition of the topic that keep offsets for longer.
        idle_groups_max: i32 = "raudal.offsets.idle.groups.max",
        /// Time between two checks for expired offsets.
        offsets_retention_check_interval: Duration = "offsets.retention.check.interval.ms",
        /// Partitions of the topic. Used only when the topic is created.
        offsets_topic_num_partitions: i32 = "offsets.topic.num.partitions",
        /// Bytes of a segment of the topic.
        offsets_topic_segment_bytes: i32 = "offsets.topic.segment.bytes",
    }

    /// Transactions, and their topic.
    Transactions {
        /// The longest that a producer may ask its transactions to stay open.
        transaction_max_timeout: Duration = "transaction.max.timeout.ms",
        /// How long a transactional id without an open transaction is kept.
        transactional_id_expiration: Duration = "transactional.id.expiration.ms",
        /// Bytes per read while a partition of the topic is loaded.
        transaction_state_log_load_buffer_size: i32 = "transaction.state.log.load.buffer.size",
        /// Partitions of the topic. Used only when the topic is created.
        transaction_state_log_num_partitions: i32 = "transaction.state.log.num.partitions",
        /// Bytes of a segment of the topic.
        transaction_state_log_segment_bytes: i32 = "transaction.state.log.segment.bytes",
    }

    /// Replication between brokers.
    Replication {
        /// A follower that lags for longer leaves the ISR.
        replica_lag_time_max: Duration = "replica.lag.time.max.ms",
        /// A follower that keeps a commit waiting for longer leaves an ISR that can spare it.
        replica_stall_time_max: Duration = "raudal.replica.stall.time.max.ms",
        /// Time between two writes of high watermarks.
        replica_high_watermark_checkpoint_interval: Duration = "replica.high.watermark.checkpoint.interval.ms",
    }

    /// The metadata log and its quorum.
    MetadataLog {
        /// Bytes of records between two snapshots.
        metadata_log_max_record_bytes_between_snapshots: i64 = "metadata.log.max.record.bytes.between.snapshots",
        /// A voter that hears nothing from a leader for about this long starts an election.
        controller_quorum_election_timeout: Duration = "controller.quorum.election.timeout.ms",
        /// Whether controllers with empty metadata directories may create a new cluster. Without a value, they do so only
        /// if all voters are empty.
        auto_create_cluster_enable: Option<bool> = "raudal.auto.create.cluster.enable",
        /// Whether a voter that has lost its metadata directory rejoins the quorum automatically.
        quorum_auto_replace_enable: bool = "raudal.quorum.auto.replace.enable",
        /// How long the former directory must have been out of contact before it is replaced.
        quorum_auto_replace_delay: Duration = "raudal.quorum.auto.replace.delay.ms",
        /// How long a node waits after SIGTERM for the controller's permission to stop; zero disables the wait.
        safe_shutdown_timeout: Duration = "raudal.safe.shutdown.timeout.ms",
    }
}
