"""Two cases of `promtool test rules` for each rule: one in which it fires, and a near one in which it does not."""

import json
import pathlib
import subprocess

import yaml

CONTROLLER = "kafka_controller_kafkacontroller_"
ACTIVE = CONTROLLER + "activecontrollercount"
REPLICAS = "kafka_server_replicamanager_"
RECORDS = "kafka_server_brokertopicmetrics_messagesin_total"
ERRORS = "kafka_network_requestmetrics_errors_total"
BUCKET = "raudal_request_duration_seconds_bucket"
LAG = 'kafka_consumergroup_lag_sum{consumergroup="g",topic="t"}'
AGE = 'raudal_consumergroup_lag_seconds{consumergroup="g",topic="t",partition="0"}'
MEMBERS = 'kafka_consumergroup_members{consumergroup="g"}'
SHARE_LAG = 'raudal_sharegroup_lag{group="g",topic="t",partition="0"}'
MIRROR_ACTIVE = 'raudal_mirror_active{flow="A->B"}'
OFFSETS_REPLICAS = 'kafka_topic_partition_replicas{topic="__consumer_offsets",partition="0"}'

# Rule: the minute at which it is looked at, and for each series its values where the rule fires and where it does not.
# A sample a minute, in promtool's notation; a number stays the same throughout. `@2` is another node's series.
CASES = {
    "NodeDown": (5, {"up": (0, "1x4 0")}),
    "NotScraped": (10, {"up": ("_x10", 0)}),
    "BrokerFenced": (5, {CONTROLLER + 'brokerregistrationstate{broker="2"}': (10, "10x3 30x2")}),
    "BrokerDemoted": (
        1,
        {'raudal_broker_demoted{broker="2",cause="network"}': (1, "1 stale"), "raudal_broker_demoted@2": (0, 0)},
    ),
    "NoActiveController": (5, {"up": (0, 1), ACTIVE: ("_x5", 0), ACTIVE + "@2": ("_x5", 1)}),
    "SeveralActiveControllers": (5, {ACTIVE: (1, 1), ACTIVE + "@2": (1, 0)}),
    "QuorumWithoutMargin": (
        6,
        {"raudal_quorum_margin": (0, 0), "raudal_quorum_voters": (3, 1), "raudal_quorum_voters_alive": (2, 1)},
    ),
    "ControllerElectionsFrequent": (10, {"kafka_server_raftmetrics_current_epoch": ("1+1x10", "1x4 9x5")}),
    "PartitionsOffline": (5, {CONTROLLER + "offlinepartitionscount": (1, "0x4 1")}),
    "PartitionsUnderMinIsr": (5, {REPLICAS + "underminisrpartitioncount": (1, "0x4 1")}),
    "PartitionsUnderReplicated": (6, {REPLICAS + "underreplicatedpartitions": (1, "0x2 1x3")}),
    "PartitionsAtMinIsr": (
        16,
        {
            'kafka_cluster_partition_atminisr{topic="t",partition="0"}': (1, 1),
            'kafka_cluster_partition_underreplicated{topic="t",partition="0"}': (1, 0),
        },
    ),
    "UncleanElection": (20, {"kafka_controller_controllerstats_uncleanleaderelections_total": ("0x15 1x4", "0 1x19")}),
    "IsrFlapping": (10, {REPLICAS + "isrshrinks_total": ("0+1x10", "0x4 5000x5")}),
    "LeaderElectionsFrequent": (20, {"raudal_leader_elections_total": ("0+1x20", "0+5000x6 30000x13")}),
    "OffsetsTopicTooFewReplicas": (31, {OFFSETS_REPLICAS: (1, 3), "kafka_brokers@2": (2, 5)}),
    "LogDirOffline": (1, {'raudal_log_dir_offline{dir="/d"}': (1, 0)}),
    "ReplicasOffline": (6, {REPLICAS + "offlinereplicacount": (1, 0), 'raudal_log_dir_offline{dir="/d"}': (1, 1)}),
    "DiskFull": (1, {"raudal_disk_full": (1, 0)}),
    "DiskLow": (6, {'raudal_log_dir_free_bytes{dir="/d"}': (14, 16), 'raudal_log_dir_size_bytes{dir="/d"}': (100, 100)}),
    "DiskFillingUp": (40, {'raudal_log_dir_free_bytes{dir="/d"}': ("300-1x40", "500-1x40")}),
    "SyncLagging": (16, {"raudal_sync_lag_seconds": (11, "11x8 2x8")}),
    "StrayLogsKept": (61, {"raudal_stray_log_bytes": (1000, "1000x30 0x31")}),
    "BalancerBlocked": (
        16,
        {
            # Another controller becomes active halfway.
            'raudal_balance_unmet_goals{goal="evacuation"}': ("1x7 0x8", 0),
            'raudal_balance_unmet_goals{goal="evacuation"}@2': ("0x7 1x8", "0x7 1x8"),
            'raudal_balance_unmet_goals{goal="disk-usage"}': (1, 1),
        },
    ),
    "BucketFailing": (6, {"raudal_remote_failing": (1, "0x2 1x3")}),
    "BucketReplicationFailing": (6, {"raudal_remote_replication_failing": (1, "0x2 1x3")}),
    "BucketOutageFillsDisk": (3, {"raudal_remote_disk_full_seconds": (3600, 3600), "raudal_remote_failing@2": (1, 0)}),
    "RemoteCopyLagGrowing": (50, {"kafka_server_brokertopicmetrics_remotecopylagbytes": ("0+9x50", "0+9x9 " * 5 + "99")}),
    "RestorePointOld": (16, {"raudal_remote_restorable_age_seconds": (7300, 3700)}),
    "PartitionsRepairing": (6, {"raudal_remote_repairing_partitions": (1, "0x2 1x3")}),
    "RequestsSlow": (
        15,
        {
            BUCKET + '{api="Produce",le="0.5"}': ("0+980x15", "0+995x15"),
            BUCKET + '{api="Produce",le="1"}': ("0+1000x15", "0+1000x15"),
            BUCKET + '{api="Produce",le="+Inf"}': ("0+1000x15", "0+1000x15"),
        },
    ),
    "RequestErrors": (
        15,
        {
            ERRORS + '{request="Produce",error="NONE"}': ("0+94x15", "0+96x15"),
            ERRORS + '{request="Produce",error="NOT_ENOUGH_REPLICAS"}': ("0+6x15", "0+4x15"),
        },
    ),
    "ThreadsBusy": (11, {"kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent": (0.19, 0.21)}),
    "FilesRunningOut": (6, {"process_open_fds": (81, 79), "process_max_fds": (100, 100)}),
    "ProducerIdsHigh": (
        6,
        {
            REPLICAS + "produceridcount": (801, 799),
            "raudal_producer_ids_max": (1000, 1000),
            REPLICAS + "produceridcount@2": (499_999, 499_999),
            "raudal_producer_ids_max@2": (0, 0),
        },
    ),
    "ProducersRejected": (10, {"raudal_producer_ids_rejected_total": ("0x7 1x3", "0 1x10")}),
    "GroupLagGrowing": (20, {LAG: ("100+10x20", "900-10x20"), AGE: (90, 90), MEMBERS: (1, 1)}),
    "GroupWithoutMembers": (20, {LAG: (5, 5), MEMBERS: ("1 0x19", 0)}),
    "ShareGroupBlocked": (3, {'raudal_sharegroup_blocked_partitions{group="g"}': (1, "1 1 stale")}),
    # The second queue works off each burst.
    "ShareGroupLagGrowing": (35, {SHARE_LAG: ("100+10x35", "0+100x9 900-100x9 0+100x15")}),
    "ShareGroupStalled": (35, {SHARE_LAG: (5, "900-1x35"), SHARE_LAG.replace('"g"', '"idle"'): (0, 0)}),
    "ShareRecordsLost": (20, {"raudal_share_lost_records_total": ("0x15 7x4", "0 7x19")}),
    "TransactionHanging": (5, {REPLICAS + "partitionswithlatetransactionscount": (1, "0x4 1")}),
    "TopicSilent": (
        30,
        {RECORDS + '{topic="t"}': ("0+600x10 6000x19", "0+600x30"), RECORDS: ("0+600x10 6000x19", "0+600x10 6000x19")},
    ),
    "MirrorNotRunning": (6, {MIRROR_ACTIVE: (0, 0), MIRROR_ACTIVE + "@2": (0, 1)}),
    "MirrorFailing": (
        6,
        {'raudal_mirror_stalled_partitions{flow="A->B"}': (0, 0), 'raudal_mirror_problems{flow="A->B"}': (1, "0x2 1x3")},
    ),
    "CertificateExpiring": (1, {'raudal_certificate_expiry_timestamp_seconds{listener="S"}': (13 * 86400, 15 * 86400)}),
    "CrlReloadFailed": (2, {'raudal_crl_reload_failed{file="f"}': (1, "0 0 1")}),
    "CrlExpired": (1, {'raudal_crl_expiry_timestamp_seconds{file="f"}': (30, 90)}),
    "ClockSkew": (11, {"raudal_time_seconds": ("-6+60x11", "4+60x11")}),
    "RestartLoop": (5, {"process_start_time_seconds": ("0+60x5", "0x2 180x2")}),
    "EventsDropped": (10, {"raudal_events_dropped_total": ("0x7 1x3", "0x10")}),
    "MetricsLeftOut": (16, {'raudal_metrics_left_out{limit="k"}': (1, 0)}),
}


def of_file(text: str) -> dict[str, str]:
    """The query of each rule."""
    return {rule["alert"]: rule["expr"] for group in yaml.safe_load(text)["groups"] for rule in group["rules"]}


def check(tools: pathlib.Path, deploy: pathlib.Path, work: pathlib.Path) -> list[str]:
    names = set(of_file((deploy / "rules.yml").read_text()))
    problems = [f"{name}: a rule and its cases go together" for name in names ^ {"Raudal" + name for name in CASES}]
    tests = [case(name, fires) for name in CASES for fires in (True, False)]
    (work / "cases.json").write_text(json.dumps({"rule_files": [str(deploy / "rules.yml")], "tests": tests}))
    for arguments in ["check", "config", deploy / "prometheus.yml"], ["test", "rules", work / "cases.json"]:
        done = subprocess.run([tools / "promtool", *arguments], capture_output=True, text=True)
        if done.returncode != 0:
            problems.append(done.stdout + done.stderr)
    print(f"{len(names)} rules, {len(tests)} cases", flush=True)
    return problems


def case(name: str, fires: bool) -> dict:
    minute, series = CASES[name]
    inputs = []
    for text, both in series.items():
        text, _, node = text.partition("@")
        metric, _, labels = text.rstrip("}").partition("{")
        values = both[0 if fires else 1]
        inputs.append(
            {
                "series": f'{metric}{{job="raudal",instance="node-{node or 1}",{labels}}}',
                "values": values if isinstance(values, str) else f"{values}+0x{minute}",
            }
        )
    # Unlike alert_rule_test, this does not have to repeat the texts of the annotations.
    query = f'count(ALERTS{{alertname="Raudal{name}",alertstate="firing"}})'
    expected = [{"labels": "{}", "value": 1}] if fires else []
    return {
        "name": f"{name} {'fires' if fires else 'does not fire'}",
        "interval": "1m",
        "input_series": inputs,
        "promql_expr_test": [{"expr": query, "eval_time": f"{minute}m", "exp_samples": expected}],
    }
