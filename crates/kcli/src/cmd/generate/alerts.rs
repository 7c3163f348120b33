//! Alert rules for Prometheus. One job is one cluster, and `{@` in a query begins a selector of Raudal's jobs.
//!
//! Each rule has a heading in `docs/monitoring.md`, and cases in `tests/monitoring/rules.py`.

use serde_json::{Value, json};

/// One rule.
pub(super) struct AlertRule {
    pub(super) name: &'static str,
    severity: &'static str,
    /// How long the query must match before the alert fires (`for`).
    lasting: &'static str,
    pub(super) query: &'static str,
    summary: &'static str,
}

/// The rule file for the jobs that a regular expression matches. `runbooks` is the address of `docs/monitoring.md`.
pub(super) fn rule_file(jobs: &str, runbooks: &str) -> Value {
    // A string of JSON is one of PromQL, too.
    let selector = format!("{{job=~{}", Value::from(jobs));
    let rule = |alert: &AlertRule| {
        json!({
            "alert": alert.name,
            "expr": alert.query.replace("{@", &selector),
            "for": alert.lasting,
            "labels": { "severity": alert.severity },
            "annotations": {
                "summary": alert.summary,
                "runbook_url": format!("{runbooks}#{}", alert.name.to_lowercase()),
            },
        })
    };
    let rules: Vec<Value> = ALERTS.iter().map(rule).collect();
    json!({ "groups": [{ "name": "raudal", "rules": rules }] })
}

macro_rules! alerts {
    ($($name:ident $severity:ident $lasting:literal $query:literal $summary:literal;)*) => {
        pub(super) const ALERTS: &[AlertRule] = &[$(AlertRule {
            name: concat!("Raudal", stringify!($name)),
            severity: stringify!($severity),
            lasting: $lasting,
            query: $query,
            summary: $summary,
        },)*];
    };
}

alerts! {
    NodeDown critical "1m"
        "up{@} == 0"
        "Prometheus cannot scrape {{ $labels.instance }}.";
    NotScraped warning "5m"
        "absent(up{@})"
        "Prometheus has no target for Raudal, so no other rule can fire.";
    BrokerFenced warning "2m"
        "max by (job, broker) (kafka_controller_kafkacontroller_brokerregistrationstate{@} == 10)"
        "Broker {{ $labels.broker }} is fenced.";
    BrokerDemoted warning "0m"
        "max by (job, broker, cause) (raudal_broker_demoted{@} == 1)"
        "Broker {{ $labels.broker }} is demoted (cause: {{ $labels.cause }}).";
    // Without `up`, a cluster whose controllers are all down would have no series to compare.
    NoActiveController critical "1m"
        "count by (job) (up{@}) unless sum by (job) (kafka_controller_kafkacontroller_activecontrollercount{@}) > 0"
        "There is no active controller, so no partition leaders can be elected.";
    SeveralActiveControllers critical "1m"
        "sum by (job) (kafka_controller_kafkacontroller_activecontrollercount{@}) > 1"
        "{{ $value }} controllers report that they are the active controller.";
    QuorumWithoutMargin warning "5m"
        "max by (job) (raudal_quorum_margin{@} == 0 and raudal_quorum_voters_alive{@} < raudal_quorum_voters{@})"
        "If one more controller fails, the quorum loses its majority.";
    // Counts scrapes with a change, here and below: one failover changes a counter by thousands of partitions at once.
    ControllerElectionsFrequent warning "0m"
        "max by (job) (changes(kafka_server_raftmetrics_current_epoch{@}[15m])) > 4"
        "The controller quorum is electing leaders frequently.";
    PartitionsOffline critical "1m"
        "sum by (job) (kafka_controller_kafkacontroller_offlinepartitionscount{@}) > 0"
        "{{ $value }} partitions are offline: they have no leader.";
    PartitionsUnderMinIsr critical "1m"
        "sum by (job) (kafka_server_replicamanager_underminisrpartitioncount{@}) > 0"
        "{{ $value }} partitions are under min ISR and reject writes with acks=all.";
    PartitionsUnderReplicated warning "5m"
        "sum by (job) (kafka_server_replicamanager_underreplicatedpartitions{@}) > 0"
        "{{ $value }} partitions are under-replicated.";
    // A partition with one replica is always at its minimum.
    PartitionsAtMinIsr warning "15m"
        "sum by (job, topic) (kafka_cluster_partition_atminisr{@} * kafka_cluster_partition_underreplicated{@}) > 0"
        "{{ $value }} partitions of {{ $labels.topic }} are at min ISR: one more failure blocks writes with acks=all.";
    UncleanElection critical "0m"
        "sum by (job) (increase(kafka_controller_controllerstats_uncleanleaderelections_total{@}[15m])) > 0"
        "An unclean leader election may have lost acknowledged records.";
    IsrFlapping warning "0m"
        "changes(kafka_server_replicamanager_isrshrinks_total{@}[15m]) > 5"
        "Replicas keep leaving the ISR of partitions that {{ $labels.instance }} leads.";
    LeaderElectionsFrequent warning "0m"
        "sum by (job) (changes(raudal_leader_elections_total{@}[30m])) > 15"
        "Partition leader elections are frequent.";
    OffsetsTopicTooFewReplicas warning "30m"
        "min by (job) (kafka_topic_partition_replicas{@,topic=\"__consumer_offsets\"}) < clamp_max(max by (job) (kafka_brokers{@}), 3)"
        "__consumer_offsets has replication factor {{ $value }}, although there are enough brokers for more replicas.";
    LogDirOffline critical "0m"
        "raudal_log_dir_offline{@} == 1"
        "Log directory {{ $labels.dir }} on {{ $labels.instance }} is offline.";
    // A partition keeps such a replica as its leader if no other is eligible. It also fires beside `LogDirOffline`,
    // which would otherwise hide the unusable logs of the broker's other directories.
    ReplicasOffline critical "5m"
        "kafka_server_replicamanager_offlinereplicacount{@} > 0"
        "{{ $labels.instance }} cannot use the logs of {{ $value }} replicas.";
    DiskFull critical "0m"
        "raudal_disk_full{@} == 1"
        "A disk of {{ $labels.instance }} is full and accepts no more records.";
    DiskLow warning "5m"
        "raudal_log_dir_free_bytes{@} / raudal_log_dir_size_bytes{@} < 0.15"
        "{{ $labels.dir }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} free.";
    DiskFillingUp warning "30m"
        "predict_linear(raudal_log_dir_free_bytes{@}[1h], 6 * 3600) < 0"
        "At the current rate, {{ $labels.dir }} on {{ $labels.instance }} will be full within 6 hours.";
    SyncLagging warning "15m"
        "raudal_sync_lag_seconds{@} > 10"
        "Records on {{ $labels.instance }} stay unsynced for {{ $value | humanizeDuration }}.";
    StrayLogsKept warning "1h"
        "raudal_stray_log_bytes{@} > 0"
        "{{ $labels.instance }} keeps {{ $value | humanize1024 }}B of stray logs.";
    // The maximum keeps the alert's identity when another controller becomes active.
    BalancerBlocked warning "15m"
        "max by (job, goal) (raudal_balance_unmet_goals{@,goal=~\"evacuation|disk-space\"}) > 0"
        "The balancer cannot meet its {{ $labels.goal }} goal without an operator.";
    BucketFailing warning "5m"
        "raudal_remote_failing{@} == 1"
        "Tiered storage is failing on {{ $labels.instance }}.";
    BucketReplicationFailing warning "5m"
        "raudal_remote_replication_failing{@} == 1"
        "{{ $labels.instance }} replicates directly instead of through the bucket, which costs traffic between zones.";
    // Followers keep their segments too while a leader cannot upload.
    BucketOutageFillsDisk critical "2m"
        "raudal_remote_disk_full_seconds{@} < 6 * 3600 and on (job) raudal_remote_failing{@} == 1"
        "Tiered storage is failing, and a disk of {{ $labels.instance }} will be full in {{ $value | humanizeDuration }}.";
    // The minimum ignores the segments that are uploaded soon after they were closed.
    RemoteCopyLagGrowing warning "30m"
        "min_over_time(kafka_server_brokertopicmetrics_remotecopylagbytes{@,topic=\"\"}[15m]) > min_over_time(kafka_server_brokertopicmetrics_remotecopylagbytes{@,topic=\"\"}[15m] offset 15m)"
        "The uploads of {{ $labels.instance }} are falling behind: {{ $value | humanize1024 }}B are waiting.";
    RestorePointOld warning "15m"
        "max by (job) (raudal_remote_restorable_age_seconds{@}) > 2 * 3600"
        "A restore from the bucket would lose more than two hours of records.";
    PartitionsRepairing critical "5m"
        "sum by (job) (raudal_remote_repairing_partitions{@}) > 0"
        "{{ $value }} partitions are unavailable until their logs are repaired from the bucket.";
    RequestsSlow warning "10m"
        "histogram_quantile(0.99, rate(raudal_request_duration_seconds_bucket{@,api=~\"Produce|Fetch\"}[5m])) > 0.5"
        "The p99 latency of {{ $labels.api }} requests on {{ $labels.instance }} is {{ $value | humanizeDuration }}.";
    RequestErrors warning "10m"
        "sum by (job, instance, request) (rate(kafka_network_requestmetrics_errors_total{@,request=~\"Produce|Fetch\",error!=\"NONE\"}[5m])) / sum by (job, instance, request) (rate(kafka_network_requestmetrics_errors_total{@}[5m])) > 0.05"
        "{{ $value | humanizePercentage }} of the {{ $labels.request }} requests on {{ $labels.instance }} fail.";
    ThreadsBusy warning "10m"
        "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent{@} < 0.2"
        "The request threads of {{ $labels.instance }} are idle for only {{ $value | humanizePercentage }} of the time.";
    FilesRunningOut warning "5m"
        "process_open_fds{@} / process_max_fds{@} > 0.8"
        "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors.";
    ProducerIdsHigh warning "5m"
        "kafka_server_replicamanager_produceridcount{@} > (0.8 * (raudal_producer_ids_max{@} > 0) or 500000 + raudal_producer_ids_max{@})"
        "{{ $labels.instance }} keeps {{ $value | humanize }} producer IDs.";
    ProducersRejected critical "0m"
        "increase(raudal_producer_ids_rejected_total{@}[5m]) > 0"
        "{{ $labels.instance }} rejects new producers, because it has too many producer IDs.";
    // The sum comes first, because the series move to another instance with the group's coordinator.
    GroupLagGrowing warning "15m"
        "deriv(sum by (job, consumergroup) (kafka_consumergroup_lag_sum{@})[10m:1m]) > 0 and max by (job, consumergroup) (raudal_consumergroup_lag_seconds{@}) > 60 and max by (job, consumergroup) (kafka_consumergroup_members{@}) > 0"
        "The lag of consumer group {{ $labels.consumergroup }} is growing, although it has members.";
    // Consumers that assign partitions to themselves commit without ever being members.
    GroupWithoutMembers warning "15m"
        "sum by (job, consumergroup) (kafka_consumergroup_lag_sum{@}) > 0 and max by (job, consumergroup) (kafka_consumergroup_members{@}) == 0 and max by (job, consumergroup) (max_over_time(kafka_consumergroup_members{@}[6h])) > 0"
        "Consumer group {{ $labels.consumergroup }} has lost its members and has a lag of {{ $value }} records.";
    ShareGroupBlocked critical "2m"
        "sum by (job, group) (raudal_sharegroup_blocked_partitions{@}) > 0"
        "Share group {{ $labels.group }} cannot write the dead letters of {{ $value }} partitions, which stops their delivery.";
    ShareGroupLagGrowing warning "30m"
        "deriv(sum by (job, group) (raudal_sharegroup_lag{@})[10m:1m]) > 0"
        "The lag of share group {{ $labels.group }} is growing.";
    ShareGroupStalled warning "30m"
        "sum by (job, group) (raudal_sharegroup_lag{@}) > 0 and changes(sum by (job, group) (raudal_sharegroup_lag{@})[5m:1m]) == 0"
        "The lag of share group {{ $labels.group }} has stayed at {{ $value }} records for 30 minutes.";
    ShareRecordsLost critical "0m"
        "sum by (job) (increase(raudal_share_lost_records_total{@}[15m])) > 0"
        "Records were deleted before a share group had finished them.";
    TransactionHanging warning "1m"
        "kafka_server_replicamanager_partitionswithlatetransactionscount{@} > 0"
        "{{ $value }} partitions on {{ $labels.instance }} have a hanging transaction.";
    TopicSilent info "5m"
        "sum by (job, topic) (rate(kafka_server_brokertopicmetrics_messagesin_total{@,topic!~\"|__.*\"}[10m])) == 0 and sum by (job, topic) (rate(kafka_server_brokertopicmetrics_messagesin_total{@}[1h])) > 0.1"
        "Topic {{ $labels.topic }} has stopped receiving records.";
    MirrorNotRunning critical "5m"
        "max by (job, flow) (raudal_mirror_active{@}) == 0"
        "No broker runs the mirror flow {{ $labels.flow }}.";
    MirrorFailing warning "5m"
        "sum by (job, flow) (raudal_mirror_stalled_partitions{@} + raudal_mirror_problems{@}) > 0"
        "The mirror flow {{ $labels.flow }} has {{ $value }} stalled partitions or failing tasks.";
    CertificateExpiring warning "0m"
        "raudal_certificate_expiry_timestamp_seconds{@} - time() < 14 * 86400"
        "The certificate of {{ $labels.listener }} on {{ $labels.instance }} expires within 14 days.";
    CrlReloadFailed warning "1m"
        "raudal_crl_reload_failed{@} > 0"
        "{{ $labels.instance }} cannot use the CRL file {{ $labels.file }}, and keeps the previous lists.";
    CrlExpired warning "0m"
        "raudal_crl_expiry_timestamp_seconds{@} < time()"
        "A CRL in {{ $labels.file }} on {{ $labels.instance }} has expired.";
    ClockSkew warning "10m"
        "abs(raudal_time_seconds{@} - timestamp(raudal_time_seconds{@})) > 5"
        "The clock of {{ $labels.instance }} differs by {{ $value | humanizeDuration }} from that of Prometheus.";
    RestartLoop warning "0m"
        "changes(process_start_time_seconds{@}[30m]) > 3"
        "{{ $labels.instance }} was started {{ $value }} times in 30 minutes.";
    EventsDropped info "0m"
        "increase(raudal_events_dropped_total{@}[10m]) > 0"
        "The event queue of {{ $labels.instance }} was full, so its event history has a gap.";
    MetricsLeftOut info "15m"
        "raudal_metrics_left_out{@} > 0"
        "{{ $labels.instance }} has reached {{ $labels.limit }}, so rules miss some topics or groups.";
}
