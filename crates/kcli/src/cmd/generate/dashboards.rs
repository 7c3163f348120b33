//! The contents of the dashboards. `tests/monitoring/run` runs every query against a real
//! Prometheus.

use super::grafana::DashboardPanel::{Lines, Stat};
use super::grafana::PanelThreshold::{AboveZero, Any, One, Zero};
use super::grafana::{DashboardPanel, DashboardVariable, GrafanaDashboard, TimeSettings};

/// The query for a gauge that only the active controller fills. The others export 0, so without an active controller the
/// plain sum would claim that nothing is wrong.
macro_rules! of_active_controller {
    ($gauge:literal) => {
        concat!(
            "sum(kafka_controller_kafkacontroller_",
            $gauge,
            "{@}) and on() sum(kafka_controller_kafkacontroller_activecontrollercount{@}) > 0"
        )
    };
}

pub(super) const BOARDS: &[GrafanaDashboard] = &[
    GrafanaDashboard {
        name: "overview",
        title: "cluster",
        time: USUAL,
        choices: &[],
        rows: OVERVIEW_ROWS,
    },
    GrafanaDashboard {
        name: "broker",
        title: "brokers",
        time: USUAL,
        choices: &[NODE],
        rows: BROKER_ROWS,
    },
    GrafanaDashboard {
        name: "topics",
        title: "topics and partitions",
        time: USUAL,
        choices: &[TOPIC],
        rows: TOPICS_ROWS,
    },
    GrafanaDashboard {
        name: "groups",
        title: "consumer groups",
        time: USUAL,
        choices: &[GROUP],
        rows: GROUPS_ROWS,
    },
    GrafanaDashboard {
        name: "quorum",
        title: "quorum and elections",
        time: USUAL,
        choices: &[],
        rows: QUORUM_ROWS,
    },
    GrafanaDashboard {
        name: "storage",
        title: "storage and recovery",
        time: USUAL,
        choices: &[NODE],
        rows: STORAGE_ROWS,
    },
    GrafanaDashboard {
        name: "clients",
        title: "clients and quotas",
        time: USUAL,
        choices: &[METRIC],
        rows: CLIENTS_ROWS,
    },
    GrafanaDashboard {
        name: "failover",
        title: "failover drill",
        time: DRILL,
        choices: &[],
        rows: FAILOVER_ROWS,
    },
];

const USUAL: TimeSettings = TimeSettings {
    from: "now-1h",
    refresh: "30s",
    min_step: None,
};
const DRILL: TimeSettings = TimeSettings {
    from: "now-5m",
    refresh: "5s",
    min_step: Some("1s"),
};

const NODE: DashboardVariable = DashboardVariable {
    name: "node",
    series: "raudal_build_info{@}",
    label: "instance",
};
const TOPIC: DashboardVariable = DashboardVariable {
    name: "topic",
    series: "kafka_topic_partitions{@}",
    label: "topic",
};
const GROUP: DashboardVariable = DashboardVariable {
    name: "group",
    series: "kafka_consumergroup_members{@}",
    label: "consumergroup",
};
const METRIC: DashboardVariable = DashboardVariable {
    name: "metric",
    series: "raudal_client_value{@}",
    label: "metric",
};

#[rustfmt::skip] // One query, one line.
const OVERVIEW_ROWS: &[&[DashboardPanel]] = &[
    &[
        BROKERS,
        FENCED,
        ACTIVE,
        OFFLINE,
        Stat("Under min ISR", "none", Zero, "sum(kafka_server_replicamanager_underminisrpartitioncount{@})"),
        Stat("Under-replicated", "none", Zero, "sum(kafka_server_replicamanager_underreplicatedpartitions{@})"),
    ],
    &[
        Stat("Topics", "none", Any, of_active_controller!("globaltopiccount")),
        Stat("Partitions", "none", Any, of_active_controller!("globalpartitioncount")),
        Stat("Consumer groups", "none", Any, "sum(raudal_consumergroups{@})"),
        Stat("Connections", "none", Any, "sum(kafka_server_socket_server_metrics_connection_count{@})"),
        Stat("Stored", "bytes", Any, "sum(raudal_log_bytes{@})"),
        Stat("Free space on the fullest disk", "percentunit", Any, "min(raudal_log_dir_free_bytes{@} / raudal_log_dir_size_bytes{@})"),
    ],
    &[
        RECORDS,
        Lines("Bytes per second", "Bps", &[
            (r#"sum(rate(kafka_server_brokertopicmetrics_bytesin_total{@,topic=""}[$__rate_interval]))"#, "written"),
            (r#"sum(rate(kafka_server_brokertopicmetrics_bytesout_total{@,topic=""}[$__rate_interval]))"#, "read"),
            ("sum(rate(kafka_server_brokertopicmetrics_replicationbytesout_total{@}[$__rate_interval]))", "replicated"),
        ]),
        LATENCY,
    ],
    &[
        TROUBLE,
        LEADERS,
        Lines("Consumer groups with the most lag", "s", &[
            ("topk(10, max by (consumergroup) (raudal_consumergroup_lag_seconds{@}))", "{{consumergroup}}"),
        ]),
    ],
];

#[rustfmt::skip] // One query, one line.
const BROKER_ROWS: &[&[DashboardPanel]] = &[
    &[
        Lines("CPU cores used", "short", &[
            (r#"rate(process_cpu_seconds_total{@,instance=~"$node"}[$__rate_interval])"#, "{{instance}}"),
        ]),
        Lines("Memory", "bytes", &[
            (r#"process_resident_memory_bytes{@,instance=~"$node"}"#, "{{instance}}"),
        ]),
        Lines("Request thread idle time", "percentunit", &[
            (r#"kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent{@,instance=~"$node"}"#, "{{instance}}"),
        ]),
    ],
    &[
        Lines("Requests per second", "reqps", &[
            (r#"sum by (api) (rate(raudal_request_duration_seconds_count{@,instance=~"$node"}[$__rate_interval]))"#, "{{api}}"),
        ]),
        Lines("Produce latency", "s", &[
            (r#"histogram_quantile(0.99, sum by (le, instance) (rate(raudal_request_duration_seconds_bucket{@,instance=~"$node",api="Produce"}[$__rate_interval])))"#, "{{instance}} 99 %"),
            (r#"histogram_quantile(0.5, sum by (le, instance) (rate(raudal_request_duration_seconds_bucket{@,instance=~"$node",api="Produce"}[$__rate_interval])))"#, "{{instance}} median"),
        ]),
        Lines("Fetch latency, excluding the wait for records", "s", &[
            (r#"histogram_quantile(0.99, sum by (le, instance) (rate(raudal_request_duration_seconds_bucket{@,instance=~"$node",api="Fetch"}[$__rate_interval])))"#, "{{instance}} 99 %"),
            (r#"histogram_quantile(0.5, sum by (le, instance) (rate(raudal_request_duration_seconds_bucket{@,instance=~"$node",api="Fetch"}[$__rate_interval])))"#, "{{instance}} median"),
        ]),
    ],
    &[
        Lines("Errors per second", "reqps", &[
            (r#"sum by (request, error) (rate(kafka_network_requestmetrics_errors_total{@,instance=~"$node",error!="NONE",request!="FetchConsumer"}[$__rate_interval]))"#, "{{request}} {{error}}"),
        ]),
        Lines("Bytes per second", "Bps", &[
            (r#"sum by (instance) (rate(kafka_server_brokertopicmetrics_bytesin_total{@,instance=~"$node",topic=""}[$__rate_interval]))"#, "{{instance}} written"),
            (r#"sum by (instance) (rate(kafka_server_brokertopicmetrics_bytesout_total{@,instance=~"$node",topic=""}[$__rate_interval]))"#, "{{instance}} read"),
        ]),
        Lines("Replicas", "none", &[
            (r#"kafka_server_replicamanager_partitioncount{@,instance=~"$node"}"#, "{{instance}} all"),
            (r#"kafka_server_replicamanager_leadercount{@,instance=~"$node"}"#, "{{instance}} leaders"),
        ]),
    ],
    &[
        Lines("Follower lag", "s", &[
            (r#"max by (follower) (raudal_replication_lag_seconds{@,instance=~"$node"})"#, "broker {{follower}}"),
        ]),
        Lines("Memory budgets used", "percentunit", &[
            (r#"max by (instance, budget) (raudal_memory_budget_used_bytes{@,instance=~"$node"} / raudal_memory_budget_limit_bytes{@,instance=~"$node"})"#, "{{instance}} {{budget}}"),
        ]),
        Lines("File descriptors used", "percentunit", &[
            (r#"process_open_fds{@,instance=~"$node"} / process_max_fds{@,instance=~"$node"}"#, "{{instance}}"),
        ]),
    ],
];

#[rustfmt::skip] // One query, one line.
const TOPICS_ROWS: &[&[DashboardPanel]] = &[
    &[
        Stat("Partitions", "none", Any, r#"sum(kafka_topic_partitions{@,topic=~"$topic"})"#),
        Stat("Size, including all replicas", "bytes", Any, r#"sum(kafka_log_log_size{@,topic=~"$topic"})"#),
        Stat("Under-replicated", "none", Zero, r#"sum(kafka_cluster_partition_underreplicated{@,topic=~"$topic"})"#),
        Stat("Not led by the preferred replica", "none", Any, r#"sum(1 - kafka_topic_partition_leader_is_preferred{@,topic=~"$topic"})"#),
    ],
    &[
        Lines("Records in per second", "short", &[
            (r#"topk(20, sum by (topic) (rate(kafka_server_brokertopicmetrics_messagesin_total{@,topic=~"$topic"}[$__rate_interval])))"#, "{{topic}}"),
        ]),
        Lines("Bytes in per second", "Bps", &[
            (r#"topk(20, sum by (topic) (rate(kafka_server_brokertopicmetrics_bytesin_total{@,topic=~"$topic"}[$__rate_interval])))"#, "{{topic}}"),
        ]),
        Lines("Bytes out per second", "Bps", &[
            (r#"topk(20, sum by (topic) (rate(kafka_server_brokertopicmetrics_bytesout_total{@,topic=~"$topic"}[$__rate_interval])))"#, "{{topic}}"),
        ]),
    ],
    &[
        Lines("Size, including all replicas", "bytes", &[
            (r#"topk(20, sum by (topic) (kafka_log_log_size{@,topic=~"$topic"}))"#, "{{topic}}"),
        ]),
        Lines("Busiest partitions, records per second", "short", &[
            (r#"topk(20, max by (topic, partition) (deriv(kafka_topic_partition_current_offset{@,topic=~"$topic"}[$__rate_interval])))"#, "{{topic}}-{{partition}}"),
        ]),
        Lines("Smallest ISR", "none", &[
            (r#"bottomk(20, min by (topic) (kafka_topic_partition_in_sync_replica{@,topic=~"$topic"}))"#, "{{topic}}"),
        ]),
    ],
    &[
        Lines("Largest partitions", "bytes", &[
            (r#"topk(20, max by (topic, partition) (kafka_log_log_size{@,topic=~"$topic"}))"#, "{{topic}}-{{partition}}"),
        ]),
        Lines("Failed requests per second", "short", &[
            (r#"sum(rate(kafka_server_brokertopicmetrics_failedproducerequests_total{@,topic=~"$topic"}[$__rate_interval]))"#, "appends"),
            (r#"sum(rate(kafka_server_brokertopicmetrics_failedfetchrequests_total{@,topic=~"$topic"}[$__rate_interval]))"#, "reads"),
        ]),
        Lines("Bytes rejected as too large", "Bps", &[
            (r#"sum(rate(kafka_server_brokertopicmetrics_bytesrejected_total{@,topic=~"$topic"}[$__rate_interval]))"#, "refused"),
        ]),
    ],
];

#[rustfmt::skip] // One query, one line.
const GROUPS_ROWS: &[&[DashboardPanel]] = &[
    &[
        Lines("Lag in records", "short", &[
            (r#"topk(20, sum by (consumergroup) (kafka_consumergroup_lag_sum{@,consumergroup=~"$group"}))"#, "{{consumergroup}}"),
        ]),
        Lines("Age of the oldest unconsumed record", "s", &[
            (r#"topk(20, max by (consumergroup) (raudal_consumergroup_lag_seconds{@,consumergroup=~"$group"}))"#, "{{consumergroup}}"),
        ]),
        Lines("Time to catch up at the current rate", "s", &[
            (r#"topk(20, sum by (consumergroup) (kafka_consumergroup_lag_sum{@,consumergroup=~"$group"}) / (sum by (consumergroup) (deriv(kafka_consumergroup_current_offset_sum{@,consumergroup=~"$group"}[$__rate_interval])) > 0))"#, "{{consumergroup}}"),
        ]),
    ],
    &[
        Lines("Records committed per second", "short", &[
            (r#"topk(20, sum by (consumergroup, topic) (deriv(kafka_consumergroup_current_offset_sum{@,consumergroup=~"$group"}[$__rate_interval])))"#, "{{consumergroup}} {{topic}}"),
        ]),
        Lines("Partitions with the most lag", "short", &[
            (r#"topk(20, max by (consumergroup, topic, partition) (kafka_consumergroup_lag{@,consumergroup=~"$group"}))"#, "{{consumergroup}} {{topic}}-{{partition}}"),
        ]),
    ],
    &[
        Lines("Members", "none", &[
            (r#"max by (consumergroup) (kafka_consumergroup_members{@,consumergroup=~"$group"})"#, "{{consumergroup}}"),
        ]),
        Lines("All groups by state", "none", &[
            ("sum by (state) (raudal_consumergroups{@})", "{{state}}"),
        ]),
        Lines("Partitions with unknown lag", "none", &[
            (r#"sum(raudal_consumergroup_lag_unknown_partitions{@,consumergroup=~"$group"})"#, "unknown"),
        ]),
    ],
    &[
        Lines("Lag of share groups", "short", &[
            ("topk(20, sum by (group) (raudal_sharegroup_lag{@}))", "{{group}}"),
        ]),
        Lines("Blocked partitions of share groups", "none", &[
            ("sum by (group) (raudal_sharegroup_blocked_partitions{@})", "{{group}}"),
        ]),
        Lines("Dead letters and lost records per second", "short", &[
            ("sum(rate(raudal_share_dead_letters_total{@}[$__rate_interval]))", "dead letters"),
            ("sum(rate(raudal_share_lost_records_total{@}[$__rate_interval]))", "lost"),
        ]),
    ],
];

#[rustfmt::skip] // One query, one line.
const QUORUM_ROWS: &[&[DashboardPanel]] = &[
    &[
        ACTIVE,
        Stat("Leader", "none", Any, "max(kafka_server_raftmetrics_current_leader{@} and kafka_controller_kafkacontroller_activecontrollercount{@} == 1)"),
        Stat("Epoch", "none", Any, "max(kafka_server_raftmetrics_current_epoch{@})"),
        Stat("Voters", "none", Any, "max(raudal_quorum_voters{@})"),
        Stat("Voters alive", "none", Any, "max(raudal_quorum_voters_alive{@})"),
        Stat("Voter failures tolerated", "none", AboveZero, "max(raudal_quorum_margin{@})"),
    ],
    &[
        CONTROLLER,
        Lines("Epoch", "none", &[
            ("kafka_server_raftmetrics_current_epoch{@}", "{{instance}}"),
        ]),
        Lines("Voter lag in records", "none", &[
            ("max by (voter) (raudal_quorum_voter_lag_entries{@})", "voter {{voter}}"),
        ]),
    ],
    &[
        Lines("Metadata commit latency, p99", "s", &[
            ("histogram_quantile(0.99, sum by (le) (rate(raudal_quorum_commit_duration_seconds_bucket{@}[$__rate_interval])))", "commit"),
        ]),
        Lines("Metadata records appended per second", "short", &[
            ("kafka_server_raftmetrics_append_records_rate{@}", "{{instance}}"),
        ]),
        ELECTIONS,
    ],
];

#[rustfmt::skip] // One query, one line.
const STORAGE_ROWS: &[&[DashboardPanel]] = &[
    &[
        Stat("Offline log directories", "none", Zero, r#"sum(raudal_log_dir_offline{@,instance=~"$node"})"#),
        Stat("Brokers with a full disk", "none", Zero, r#"sum(raudal_disk_full{@,instance=~"$node"})"#),
        Stat("Offline replicas", "none", Zero, r#"sum(kafka_server_replicamanager_offlinereplicacount{@,instance=~"$node"})"#),
        Stat("Longest log recovery time", "s", Any, r#"max(raudal_recovery_duration_seconds{@,instance=~"$node"})"#),
    ],
    &[
        Lines("Free space", "percentunit", &[
            (r#"raudal_log_dir_free_bytes{@,instance=~"$node"} / raudal_log_dir_size_bytes{@,instance=~"$node"}"#, "{{instance}} {{dir}}"),
        ]),
        Lines("Stored", "bytes", &[
            (r#"raudal_log_bytes{@,instance=~"$node"}"#, "{{instance}}"),
        ]),
        Lines("Logs remaining to recover", "none", &[
            (r#"raudal_recovery_logs{@,instance=~"$node"} - raudal_recovery_logs_done{@,instance=~"$node"}"#, "{{instance}}"),
        ]),
    ],
    &[
        Lines("Balancer: moves and planned steps", "none", &[
            ("max(raudal_balance_moves{@})", "ongoing moves"),
            ("max(raudal_balance_planned_steps{@})", "planned steps"),
        ]),
        Lines("Balancer: bytes to move", "bytes", &[
            ("max(raudal_balance_planned_bytes{@})", "planned"),
            ("sum(increase(raudal_balance_started_bytes_total{@}[1h]))", "started in the last hour"),
        ]),
        Lines("Balancer: steps in the last hour", "none", &[
            ("sum by (goal) (increase(raudal_balance_steps_total{@}[1h]))", "{{goal}}"),
        ]),
        Lines("Balancer: unmet goals", "none", &[
            ("max by (goal) (raudal_balance_unmet_goals{@})", "{{goal}}"),
        ]),
    ],
    &[
        Lines("Disk reads and writes", "Bps", &[
            (r#"rate(kafka_server_kafkaserver_linux_disk_write_bytes{@,instance=~"$node"}[$__rate_interval])"#, "{{instance}} written"),
            (r#"rate(kafka_server_kafkaserver_linux_disk_read_bytes{@,instance=~"$node"}[$__rate_interval])"#, "{{instance}} read"),
        ]),
        Lines("fsync latency, p99", "s", &[
            (r#"histogram_quantile(0.99, sum by (le, instance) (rate(raudal_fsync_duration_seconds_bucket{@,instance=~"$node"}[$__rate_interval])))"#, "{{instance}}"),
        ]),
        Lines("fsync calls per second", "short", &[
            (r#"sum by (instance) (rate(raudal_fsync_duration_seconds_count{@,instance=~"$node"}[$__rate_interval]))"#, "{{instance}}"),
        ]),
    ],
    &[
        Lines("Tiered storage: size", "bytes", &[
            (r#"topk(10, sum by (topic) (kafka_server_brokertopicmetrics_remotelogsizebytes{@,instance=~"$node",topic!=""}))"#, "{{topic}}"),
        ]),
        Lines("Tiered storage: upload lag", "bytes", &[
            (r#"kafka_server_brokertopicmetrics_remotecopylagbytes{@,instance=~"$node",topic=""}"#, "{{instance}}"),
        ]),
        Lines("Tiered storage: throughput", "Bps", &[
            (r#"sum(rate(kafka_server_brokertopicmetrics_remotecopybytes_total{@,instance=~"$node"}[$__rate_interval]))"#, "written"),
            (r#"sum(rate(kafka_server_brokertopicmetrics_remotefetchbytes_total{@,instance=~"$node"}[$__rate_interval]))"#, "read"),
        ]),
        Lines("Tiered storage: errors", "reqps", &[
            (r#"sum(rate(kafka_server_brokertopicmetrics_remotecopyerrors_total{@,instance=~"$node"}[$__rate_interval]))"#, "write"),
            (r#"sum(rate(kafka_server_brokertopicmetrics_remotefetcherrors_total{@,instance=~"$node"}[$__rate_interval]))"#, "read"),
            (r#"sum(rate(kafka_server_brokertopicmetrics_remotedeleteerrors_total{@,instance=~"$node"}[$__rate_interval]))"#, "delete"),
        ]),
    ],
];

#[rustfmt::skip] // One query, one line.
const CLIENTS_ROWS: &[&[DashboardPanel]] = &[
    &[
        Lines("Connections", "none", &[
            ("sum by (listener) (kafka_server_socket_server_metrics_connection_count{@})", "{{listener}}"),
        ]),
        Lines("New connections per second", "short", &[
            ("sum by (listener) (rate(kafka_server_socket_server_metrics_connection_creation_total{@}[$__rate_interval]))", "{{listener}}"),
        ]),
        Lines("Rejections per second", "short", &[
            ("sum(rate(kafka_server_socket_server_metrics_failed_authentication_total{@}[$__rate_interval]))", "failed authentications"),
            ("sum(rate(raudal_authorization_denied_total{@}[$__rate_interval]))", "denied by ACLs"),
        ]),
    ],
    &[
        Lines("Responses throttled by a quota", "reqps", &[
            ("sum by (api) (rate(raudal_throttled_requests_total{@}[$__rate_interval]))", "{{api}}"),
        ]),
        Lines("Throttle time per second", "short", &[
            ("sum by (api) (rate(raudal_throttle_seconds_total{@}[$__rate_interval]))", "{{api}}"),
        ]),
        Lines("Time until certificates expire", "dtdurations", &[
            ("min by (listener) (raudal_certificate_expiry_timestamp_seconds{@}) - time()", "{{listener}}"),
        ]),
    ],
    &[
        Lines("Selected client gauges", "short", &[
            (r#"topk(20, max by (client_id, metric) (raudal_client_value{@,metric=~"$metric"}))"#, "{{client_id}} {{metric}}"),
        ]),
        Lines("Client counters per second", "short", &[
            ("topk(20, sum by (client_id, metric) (rate(raudal_client_total{@}[$__rate_interval])))", "{{client_id}} {{metric}}"),
        ]),
        Lines("Client telemetry pushes per second", "short", &[
            ("sum(rate(raudal_telemetry_pushes_total{@}[$__rate_interval]))", "read"),
            ("sum(rate(raudal_telemetry_refused_total{@}[$__rate_interval]))", "refused"),
            ("sum(rate(raudal_telemetry_dropped_total{@}[$__rate_interval]))", "values dropped"),
        ]),
    ],
];

#[rustfmt::skip] // One query, one line.
const FAILOVER_ROWS: &[&[DashboardPanel]] = &[
    &[BROKERS, FENCED, ACTIVE, OFFLINE],
    &[
        Lines("Nodes up", "none", &[
            ("up{@}", "{{instance}}"),
        ]),
        LEADERS,
        CONTROLLER,
    ],
    &[
        RECORDS,
        LATENCY,
        Lines("Produce and Fetch errors per second", "reqps", &[
            (r#"sum by (error) (rate(kafka_network_requestmetrics_errors_total{@,request=~"Produce|Fetch",error!="NONE"}[$__rate_interval]))"#, "{{error}}"),
        ]),
    ],
    &[TROUBLE, ELECTIONS, ISR],
];

// Panels that stand on several dashboards.

#[rustfmt::skip]
const BROKERS: DashboardPanel = Stat("Active brokers", "none", AboveZero, of_active_controller!("activebrokercount"));

#[rustfmt::skip]
const FENCED: DashboardPanel = Stat("Fenced brokers", "none", Zero, of_active_controller!("fencedbrokercount"));

#[rustfmt::skip]
const ACTIVE: DashboardPanel = Stat("Active controllers", "none", One, "sum(kafka_controller_kafkacontroller_activecontrollercount{@})");

#[rustfmt::skip]
const OFFLINE: DashboardPanel = Stat("Offline partitions", "none", Zero, of_active_controller!("offlinepartitionscount"));

#[rustfmt::skip]
const RECORDS: DashboardPanel = Lines("Records in per second", "short", &[
    (r#"sum by (instance) (rate(kafka_server_brokertopicmetrics_messagesin_total{@,topic=""}[$__rate_interval]))"#, "{{instance}}"),
]);

#[rustfmt::skip]
const TROUBLE: DashboardPanel = Lines("Unhealthy partitions", "none", &[
    (of_active_controller!("offlinepartitionscount"), "offline"),
    ("sum(kafka_server_replicamanager_underminisrpartitioncount{@})", "under min ISR"),
    ("sum(kafka_server_replicamanager_underreplicatedpartitions{@})", "under-replicated"),
]);

#[rustfmt::skip]
const LATENCY: DashboardPanel = Lines("Request latency, p99", "s", &[
    (r#"histogram_quantile(0.99, sum by (le, api) (rate(raudal_request_duration_seconds_bucket{@,api=~"Produce|Fetch"}[$__rate_interval])))"#, "{{api}}"),
]);

#[rustfmt::skip]
const LEADERS: DashboardPanel = Lines("Partition leaders", "none", &[
    ("kafka_server_replicamanager_leadercount{@}", "{{instance}}"),
]);

#[rustfmt::skip]
const ELECTIONS: DashboardPanel = Lines("Leader elections per second", "short", &[
    ("sum(rate(raudal_leader_elections_total{@}[$__rate_interval]))", "all"),
    ("sum(rate(kafka_controller_controllerstats_uncleanleaderelections_total{@}[$__rate_interval]))", "unclean"),
]);

#[rustfmt::skip]
const ISR: DashboardPanel = Lines("ISR changes per second", "short", &[
    ("sum(rate(kafka_server_replicamanager_isrshrinks_total{@}[$__rate_interval]))", "shrinks"),
    ("sum(rate(kafka_server_replicamanager_isrexpands_total{@}[$__rate_interval]))", "expands"),
]);

#[rustfmt::skip]
const CONTROLLER: DashboardPanel = Lines("Active controller", "none", &[
    ("kafka_controller_kafkacontroller_activecontrollercount{@}", "{{instance}}"),
]);
