"""Asks a Prometheus that scrapes three nodes, one of which is killed and started again."""

import collections
import contextlib
import functools
import json
import pathlib
import re
import subprocess
from collections.abc import Callable, Iterator

import clients
import rules
from servers import NODES, Cluster, Prometheus, wait_for

# What Grafana puts in the place of variables. Any other one stands for all values.
VARIABLES = {
    "cluster": "raudal",
    "__rate_interval": "10s",
    "kubernetes_namespace": "kafka",
    "strimzi_cluster_name": "raudal",
}
# The rules whose queries find something while one of three nodes is dead. None of them does before.
ONE_NODE_DOWN = ["NodeDown", "BrokerFenced", "QuorumWithoutMargin", "PartitionsUnderReplicated", "PartitionsAtMinIsr"]
ALERTS_FOLLOW = "alerts follow a blocked share group and a failover"


def check(
    tools: pathlib.Path, programs: pathlib.Path, work: pathlib.Path, strimzi: pathlib.Path | None, is_tiered: bool,
    judge: Callable[[str, list[str]], None],
) -> None:
    with contextlib.ExitStack() as stack:
        receiver = clients.Receiver(stack)
        export = f"raudal.otel.endpoint=http://127.0.0.1:{receiver.server_port}\nraudal.otel.interval.ms=3000\n"
        bucket = f"raudal.remote.url=file://{work}/bucket\nraudal.remote.roll.ms=2000\n" if is_tiered else ""
        cluster = Cluster(stack, programs, work, export + bucket)
        prometheus = Prometheus(stack, tools, cluster, labels_of_strimzi if strimzi else lambda _node: {})
        alerts = rules.of_file(cluster.kcli("generate", "prometheus-rules"))
        cluster.kcli("generate", "grafana", "--dir", work / "dashboards")
        try:
            prepare(cluster)
            if is_tiered:
                cluster.kcli("config", "set", "topic/orders", "remote.storage.enable=true")
            stack.enter_context(clients.load(cluster.bootstrap))
            block_share_group(cluster, prometheus, alerts)
            fail_over(cluster, prometheus, alerts)
            # Strimzi's labels name the pod, so its series do not continue on another leader.
            if not strimzi:
                wait_for_one_exporter(prometheus)
        except TimeoutError as error:
            logs = (process.tail() for process in [*cluster.nodes.values(), prometheus.server])
            return judge(ALERTS_FOLLOW, [str(error), *logs])
        judge(ALERTS_FOLLOW, [])

        queries = {query for file in (work / "dashboards").iterdir() for query in queries_of(file)}
        series = {found for query in alerts.values() for found in re.findall(r"\w+\{job[^}]*\}", query)}
        absent = {query for query in queries | series if "_remote" in query and not is_tiered}
        problems = [f"no data: {query}" for query in without_data(prometheus, (queries | series) - absent)]
        problems += [f"data without a bucket: {query}" for query in absent if prometheus.has_ever_found(query)]
        print(f"{len(queries)} queries of dashboards, {len(series)} selectors of rules", flush=True)
        judge("the queries of dashboards and rules find data", problems)
        pages = [cluster.get(node, "/metrics") for node in NODES]
        if strimzi:
            count_strimzi(prometheus, strimzi)
        judge("the metrics pages are valid", [problem for page in pages for problem in check_page(tools, page)])
        judge("all metrics are exported as OTLP", check_export(receiver, pages))
        judge("counts disappear without an active controller", check_lost_quorum(cluster, prometheus, queries))


def prepare(cluster: Cluster) -> None:
    wait_for("three nodes", lambda: all(cluster.get(node, "/healthz/ready") for node in NODES))
    clients.subscribe_to_metrics(cluster.nodes[1].address)
    configs = ["-c", "min.insync.replicas=2", "-c", "max.message.bytes=10000"]
    cluster.kcli("topic", "create", "orders", "-p", 6, "-r", 3, *configs)
    cluster.kcli("quota", "create", "client", "greedy", "produce=1KB/s")
    is_known = "PushTelemetry"
    wait_for("the subscription", lambda: all(is_known in cluster.kcli("debug", "api-versions", "--broker", n) for n in NODES))


def block_share_group(cluster: Cluster, prometheus: Prometheus, alerts: dict[str, str]) -> None:
    configs = ["share.auto.offset.reset=earliest", "errors.deadletterqueue.topic.name=dlq.missing"]
    cluster.kcli("config", "set", "group/workers", *configs)
    cluster.kcli("consume", "orders", "--share-group", "workers", "--acknowledge", "reject", "-n", 1)
    wait_for("a blocked share group", lambda: prometheus.now(alerts["RaudalShareGroupBlocked"]))


def fail_over(cluster: Cluster, prometheus: Prometheus, alerts: dict[str, str]) -> None:
    def found() -> list[bool]:
        return [bool(prometheus.now(alerts["Raudal" + name])) for name in ONE_NODE_DOWN]

    wait_for("a group that commits", lambda: prometheus.now("deriv(kafka_consumergroup_current_offset_sum[10s]) > 0"))
    wait_for("metrics of clients", lambda: prometheus.now('raudal_client_value{client_id="shop"}'))
    wait_for("a cluster without alerts", lambda: not any(found()))
    (leader,) = prometheus.now("max(kafka_server_raftmetrics_current_leader)")
    victim = int(leader["value"][1]) % len(NODES) + 1
    cluster.nodes[victim].kill()
    wait_for(f"the rules {ONE_NODE_DOWN}", lambda: all(found()))
    cluster.nodes[victim].start()
    wait_for("the end of the alerts", lambda: not any(found()))


def wait_for_one_exporter(prometheus: Prometheus) -> None:
    """Dashboards for kafka_exporter select one instance, and sum over ranges in which leaders have changed."""
    orders = '{instance="raudal",topic="orders"}'
    wait_for("a change of leader", lambda: prometheus.now(f"changes(kafka_topic_partition_leader{orders}[1h]) > 0"))
    queries = [f"sum(kafka_topic_partitions{orders})"]
    for name in "kafka_topic_partition_current_offset", "kafka_consumergroup_current_offset", "kafka_consumergroup_lag":
        queries += [f"count({name}{orders})", f"count(delta({name}{orders}[1h]))"]
    for query in queries:
        wait_for(f"six partitions in {query}", functools.partial(prometheus.now, f"{query} == 6"))


def check_lost_quorum(cluster: Cluster, prometheus: Prometheus, queries: set[str]) -> list[str]:
    """Without an active controller, no panel may show the 0 that the other controllers export as a count."""
    active = "kafka_controller_kafkacontroller_activecontrollercount"
    leads = "kafka_server_replicamanager_leadercount > 0"
    survivor = prometheus.now(f"{active} == 0 and on (instance) {leads}")[0]["metric"]["instance"]
    for node in NODES:
        if cluster.http[node] != survivor:
            cluster.nodes[node].kill()
    wait_for("a cluster without an active controller", lambda: prometheus.now(f"sum({active}) == 0"))
    # For all that the survivor knows, other leaders now continue these series.
    wait_for("no offsets without a lease", lambda: not prometheus.now("kafka_topic_partition_current_offset"))
    counts = [query for query in queries if re.search(r"kafkacontroller_(?!activecontroller)", query)]
    return [f"has a value without an active controller: {query}" for query in counts if prometheus.now(query)]


def queries_of(dashboard: pathlib.Path) -> Iterator[str]:
    """Those of panels, annotations and variables."""

    def walk(value: object) -> Iterator[str]:
        if isinstance(value, dict):
            if value.get("expr"):
                yield value["expr"]
            if variable := re.fullmatch(r"label_values\((.*), *(\w+)\)", str(value.get("query"))):
                yield f'count by ({variable[2]}) ({variable[1]}) unless on ({variable[2]}) vector(1)'
        for part in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
            yield from walk(part)

    for query in walk(json.loads(dashboard.read_text())):
        yield re.sub(r"\$(\w+)", lambda name: VARIABLES.get(name[1], ".+"), query)


def without_data(prometheus: Prometheus, queries: set[str]) -> list[str]:
    missing = sorted(queries)

    def is_complete() -> bool:
        missing[:] = [query for query in missing if not prometheus.has_ever_found(query)]
        return not missing

    with contextlib.suppress(TimeoutError):
        wait_for("data", is_complete)
    return missing


def check_page(tools: pathlib.Path, page: str) -> list[str]:
    """Kafka's names break Prometheus' conventions, and have to stay as they are. Any other complaint counts."""
    linted = subprocess.run([tools / "promtool", "check", "metrics"], input=page, capture_output=True, text=True)
    said = (linted.stdout + linted.stderr).splitlines()
    problems = [f"promtool: {line}" for line in said if line and not line.startswith("kafka_")]
    series = collections.Counter(line.rpartition(" ")[0] for line in page.splitlines() if not line.startswith("#"))
    return problems + [f"twice on a page: {name}" for name, count in series.items() if count > 1]


def check_export(receiver: clients.Receiver, pages: list[str]) -> list[str]:
    """Each family of the pages arrives as OTLP, as the same kind."""
    kinds = {name: kind for page in pages for name, kind in re.findall(r"(?m)^# TYPE (\S+) (\S+)$", page)}
    with contextlib.suppress(TimeoutError):
        wait_for("an export of all", lambda: kinds.keys() <= receiver.metrics.keys())
    problems = [] if len(receiver.instances) == len(NODES) else [f"exports came from {receiver.instances}"]
    for name, kind in kinds.items():
        metric = receiver.metrics.get(name)
        if metric is None or metric.WhichOneof("data") != kind.replace("counter", "sum"):
            problems.append(f"{name} is not exported as a {kind}")
        elif kind == "histogram":
            for point in metric.histogram.data_points:
                if sum(point.bucket_counts) != point.count or len(point.bucket_counts) != len(point.explicit_bounds) + 1:
                    problems.append(f"{name} is exported with buckets that do not fit: {point}")
    print(f"{len(kinds)} families on the pages and in OTLP", flush=True)
    return problems


def labels_of_strimzi(node: int) -> dict[str, str]:
    """What Strimzi's scrape configuration takes from a pod."""
    pod = {"kubernetes_pod_name": f"raudal-kafka-{node}", "container": "kafka", "namespace": "kafka"}
    return {**pod, "strimzi_io_cluster": "raudal", "strimzi_io_name": "raudal-kafka"}


def count_strimzi(prometheus: Prometheus, folder: pathlib.Path) -> None:
    for file in sorted(folder.glob("*.json")):
        everything = set(queries_of(file))
        ours = {query for query in everything if not re.search(r"\b(jvm|container|kubelet)_", query)}
        missing = [query for query in ours if not prometheus.has_ever_found(query)]
        others = len(everything) - len(ours)
        print(f"{file.name}: {len(ours) - len(missing)} of {len(ours)} find data; {others} are about JVM or Kubernetes")
        for query in missing:
            print(f"  no data: {query}")
