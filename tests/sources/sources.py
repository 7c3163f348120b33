"""The clusters to move from. README.md says where each imitated difference is documented."""

import contextlib
import json
import threading
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import brokers
from clients import Cluster, Record
from messages import Message
from proxy import ALL_VERSIONS, Proxy, Rewriter
from suitekit.launcher import reserve_port, running

# An imitation reports that this topic of workload.py uses its tiered storage.
TIERED_TOPIC = "ledger"
TOPIC_RESOURCE = 2
TOPIC_CONFIG, DEFAULT_CONFIG = 1, 5
TOPIC_AUTHORIZATION_FAILED, INVALID_CONFIG = 29, 40


class Source:
    """Apache Kafka: with ZooKeeper before version 4."""

    # The highest version of each API. None stands for all that the broker has.
    apis: Mapping[str, int] | None = None

    def __init__(self, name: str, version: str) -> None:
        self.name, self.version = name, version

    def has(self, api: str) -> bool:
        return self.apis is None or api in self.apis

    @contextlib.contextmanager
    def running(self, folder: Path) -> Iterator[Cluster]:
        configure = brokers.with_zookeeper if int(self.version.split(".")[0]) < 4 else brokers.with_kraft
        node = configure(self.version, folder)
        with running([node]):
            yield Cluster(node.address)

    def checks(self, target: Cluster) -> dict[str, Callable[[], None]]:
        """What only a move from this source has to achieve."""
        return {}


class Imitation(Source):
    """Apache Kafka behind a proxy."""

    def __init__(self, name: str) -> None:
        super().__init__(name, "3.6.2")

    def rewriters(self) -> dict[str, Rewriter]:
        return {}

    @contextlib.contextmanager
    def running(self, folder: Path) -> Iterator[Cluster]:
        port = reserve_port()
        node = brokers.with_zookeeper(self.version, folder, port)
        proxy = Proxy(port, node.port, brokers.jars(self.version), self.apis, self.rewriters())
        with running([node]), proxy.serving():
            yield Cluster(f"{node.host}:{port}")


def config(name: str, value: str, origin: int) -> Message:
    """An entry of a DescribeConfigs response, for any version."""
    flags = {"ReadOnly": False, "IsSensitive": False, "IsDefault": origin == DEFAULT_CONFIG}
    details = {"Synonyms": [], "ConfigType": 0, "Documentation": None}
    return {"Name": name, "Value": value, "ConfigSource": origin, **flags, **details}


class Redpanda(Imitation):
    apis = dict.fromkeys(
        """Produce Fetch ListOffsets Metadata OffsetCommit OffsetFetch OffsetDelete FindCoordinator JoinGroup Heartbeat
        LeaveGroup SyncGroup DescribeGroups ListGroups DeleteGroups SaslHandshake SaslAuthenticate ApiVersions
        CreateTopics DeleteTopics CreatePartitions DeleteRecords OffsetForLeaderEpoch InitProducerId AddPartitionsToTxn
        AddOffsetsToTxn EndTxn TxnOffsetCommit DescribeAcls CreateAcls DeleteAcls DescribeConfigs AlterConfigs
        IncrementalAlterConfigs DescribeLogDirs AlterPartitionReassignments ListPartitionReassignments DescribeProducers
        DescribeTransactions ListTransactions DescribeClientQuotas AlterClientQuotas DescribeCluster
        DescribeUserScramCredentials AlterUserScramCredentials""".split(),
        ALL_VERSIONS,
    )
    CLUSTER_ID = "redpanda.5f1c0d7e-8a34-4b6f-9c21-7d0e3b9a4f68"
    # None stands for the value of the broker behind the proxy, which applies it.
    DEFAULTS = {
        "cleanup.policy": None,
        "compression.type": None,
        "delete.retention.ms": "-1",
        "flush.bytes": "262144",
        "flush.ms": "100",
        "initial.retention.local.target.ms": "-1",
        "max.compaction.lag.ms": "9223372036854",
        "max.message.bytes": None,
        "message.timestamp.after.max.ms": "3600000",
        "message.timestamp.before.max.ms": "9223372036854",
        "message.timestamp.type": None,
        "min.cleanable.dirty.ratio": "0.2",
        "min.compaction.lag.ms": None,
        "redpanda.iceberg.mode": "disabled",
        "redpanda.remote.delete": "true",
        "redpanda.remote.read": "false",
        "redpanda.remote.write": "false",
        "retention.bytes": None,
        "retention.local.target.ms": "86400000",
        "retention.ms": None,
        "segment.bytes": "134217728",
        "segment.ms": "1209600000",
        "write.caching": "false",
    }
    TIERED = {"redpanda.remote.read": "true", "redpanda.remote.write": "true", "retention.local.target.ms": "3600000"}
    SCHEMA = {"subject": "invoices-value", "version": 1, "id": 1, "schema": '"string"'}

    def rewriters(self) -> dict[str, Rewriter]:
        def name_cluster(_: Message) -> Callable[[Message], None]:
            return lambda response: response.update(ClusterId=self.CLUSTER_ID)

        return {
            "Metadata": name_cluster,
            "DescribeCluster": name_cluster,
            "DescribeConfigs": self.describe,
            "IncrementalAlterConfigs": self.alter,
            "AlterConfigs": self.alter,
        }

    def describe(self, request: Message) -> Callable[[Message], None]:
        """An empty list of keys selects no config. Only null selects all."""
        keys = {}
        for resource in request["Resources"]:
            keys[resource["ResourceType"], resource["ResourceName"]] = resource["ConfigurationKeys"]
            resource["ConfigurationKeys"] = None

        def rewrite(response: Message) -> None:
            for result in response["Results"]:
                if result["ResourceType"] == TOPIC_RESOURCE and not result["ErrorCode"]:
                    result["Configs"] = self.topic_configs(result["ResourceName"], result["Configs"])
                if (wanted := keys[result["ResourceType"], result["ResourceName"]]) is not None:
                    result["Configs"] = [entry for entry in result["Configs"] if entry["Name"] in wanted]

        return rewrite

    def topic_configs(self, topic: str, entries: list[Message]) -> list[Message]:
        """A value that the cluster sets is reported as a default."""
        values = {entry["Name"]: entry["Value"] for entry in entries}
        own = {entry["Name"]: entry["Value"] for entry in entries if entry.get("ConfigSource") == TOPIC_CONFIG}
        own |= self.TIERED if topic == TIERED_TOPIC else {}
        return [
            config(key, own[key], TOPIC_CONFIG) if key in own else config(key, default or values[key], DEFAULT_CONFIG)
            for key, default in self.DEFAULTS.items()
        ]

    def alter(self, request: Message) -> Callable[[Message], None]:
        accepted, rejected = [], []
        for resource in request["Resources"]:
            if resource["ResourceName"] == "_schemas":
                error = TOPIC_AUTHORIZATION_FAILED, "the topic is protected by kafka_nodelete_topics"
            elif any((it["Name"], it["Value"]) == ("max.message.bytes", "0") for it in resource["Configs"]):
                error = INVALID_CONFIG, "max.message.bytes 0 is outside of the allowed range"
            else:
                accepted.append(resource)
                continue
            rejected.append(resource | {"ErrorCode": error[0], "ErrorMessage": error[1]})
        request["Resources"] = accepted
        return lambda response: response["Responses"].extend(rejected)

    @contextlib.contextmanager
    def running(self, folder: Path) -> Iterator[Cluster]:
        with super().running(folder) as cluster:
            cluster.create("_schemas", configs={"cleanup.policy": "compact"})
            key = {"keytype": "SCHEMA", "subject": self.SCHEMA["subject"], "version": 1, "magic": 1, "seq": 0}
            value = json.dumps(self.SCHEMA | {"deleted": False}).encode()
            cluster.write("_schemas", [Record(0, json.dumps(key).encode(), value)])
            yield cluster

    def checks(self, target: Cluster) -> dict[str, Callable[[], None]]:
        def check_tombstones() -> None:
            kept_ms = int(target.configs("balances")["delete.retention.ms"])
            assert kept_ms > 36_500 * brokers.DAY_MS, f"delete.retention.ms is {kept_ms}"

        def check_schema() -> None:
            schemas = [json.loads(record.value) for record in target.read("_schemas") if record.value]
            assert any(self.SCHEMA.items() <= schema.items() for schema in schemas), f"_schemas has {schemas}"

        return {"tombstones never expire": check_tombstones, "the schema has its ID": check_schema}


class Msk(Imitation):
    CANARY, CANARY_STATE = "__amazon_msk_canary", "__amazon_msk_canary_state"
    TIERED = {"remote.storage.enable": "true", "local.retention.ms": "3600000"}

    def rewriters(self) -> dict[str, Rewriter]:
        return {"DescribeConfigs": lambda _: self.describe}

    def describe(self, response: Message) -> None:
        for result in response["Results"]:
            for entry in result["Configs"]:
                if result["ResourceName"] == TIERED_TOPIC and entry["Name"] in self.TIERED:
                    entry.update(config(entry["Name"], self.TIERED[entry["Name"]], TOPIC_CONFIG))

    @contextlib.contextmanager
    def running(self, folder: Path) -> Iterator[Cluster]:
        """Fails at the end if a record of the canary was rejected."""
        with super().running(folder) as cluster, ThreadPoolExecutor() as pool:
            cluster.create(self.CANARY)
            cluster.create(self.CANARY_STATE, configs={"cleanup.policy": "compact"})
            stopping = threading.Event()
            canary = pool.submit(self.run_canary, cluster, stopping)
            try:
                yield cluster
            finally:
                stopping.set()
            canary.result()
            cluster.write(self.CANARY_STATE, [Record(0, b"state", b"healthy")])

    def run_canary(self, cluster: Cluster, stopping: threading.Event) -> None:
        with cluster.consumer("amazon.msk.canary.group.broker-1") as consumer:
            consumer.subscribe([self.CANARY])
            while not stopping.wait(0.3):
                cluster.write(self.CANARY, [Record(0, b"canary", b"ping")])
                for message in consumer.consume(10, 0):
                    if not message.error():
                        consumer.commit(message)

    def checks(self, target: Cluster) -> dict[str, Callable[[], None]]:
        def check_canary() -> None:
            assert not (copied := {self.CANARY, self.CANARY_STATE} & target.topics().keys()), f"{copied} exist"

        return {"the canary's topics are not copied": check_canary}


class EventHubs(Imitation):
    apis = {
        "Produce": 7, "Fetch": 6, "ListOffsets": 2, "Metadata": 5, "OffsetCommit": 3, "OffsetFetch": 3,
        "FindCoordinator": 1, "JoinGroup": 2, "Heartbeat": 1, "LeaveGroup": 1, "SyncGroup": 1, "DescribeGroups": 1,
        "ListGroups": 1, "DeleteGroups": 0, "SaslHandshake": 1, "SaslAuthenticate": 1, "ApiVersions": 3,
        "CreateTopics": 2, "DeleteTopics": 2, "CreatePartitions": 1, "InitProducerId": 1, "DescribeConfigs": 2,
    }


SOURCES = [
    Source("kafka-2.6", "2.6.3"),
    Source("kafka-3.6", "3.6.2"),
    Source("kafka-4.4", "4.4.0"),
    Redpanda("redpanda"),
    Msk("msk"),
    EventHubs("event-hubs"),
]
