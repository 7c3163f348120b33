"""The workloads of tests/bench/disk, and what is counted in their window."""

import argparse
import contextlib
import dataclasses
import os
import pathlib
import re
import shutil
import subprocess
import time
import urllib.request
from collections import Counter
from collections.abc import Iterator
from typing import Any

from . import proc, targets, window
from .cloud_disk import CloudDisk
from .cluster import STOP_S, Cluster

Row = dict[str, Any]

# The ports are free, because the benchmark has a network namespace of its own.
HTTP_ADDRESS = "127.0.0.1:1964{node}"
# Raudal limits repeated warnings, so a count of demotions above zero is a lower bound.
RAUDAL_LINES = {"elections": "this is the active controller", "demotions": "broker demoted"}
RAUDAL_METRICS = {
    "fencings": "raudal_broker_fencings_total",
    "isr_shrinks": "kafka_server_replicamanager_isrshrinks_total",
}
KAFKA_LINES = {
    "elections": "Becoming the active controller",
    "fencings": "Fencing broker",
    "isr_shrinks": "Shrinking ISR from",
}
KAFKA_LOGGERS = ["org.apache.kafka.controller", "kafka.cluster.Partition"]
DURABLE = "flush.messages=1"
# The time between the start of the limits and the window.
SETTLE_S = 2
# This much fits on a disk.
GIGABYTES_MAX = 4
BATCH_BYTES = 1_000_000


@dataclasses.dataclass
class PacedProducer:
    process: subprocess.Popen[bytes]
    output: pathlib.Path

    def figures(self, began: float, ended: float) -> Row:
        """A record that was never acknowledged counts with the time that it had waited when the producer stopped."""
        if self.process.wait(STOP_S):
            raise RuntimeError(f"the producer of {self.output.name} failed")
        records = [tuple(map(float, line.split())) for line in self.output.read_text().splitlines()]
        scheduled = [record for record in records if began <= record[0] < ended]
        latencies = sorted(1e3 * (end - due) for due, end, _ in scheduled)
        quantiles = {"p50_ms": 0.5, "p99_ms": 0.99, "max_ms": 1} if latencies else {}
        return {name: latencies[int(at * (len(latencies) - 1))] for name, at in quantiles.items()} | {
            "records_s": sum(is_acked for _, end, is_acked in records if began <= end < ended) / (ended - began),
            "unacked": sum(not is_acked for _, _, is_acked in scheduled),
        }


class DiskRun(window.Window):
    """One workload on one cluster. The first producer is the one on the durable topic."""

    def __init__(self, cluster: Cluster, disks: list[CloudDisk], options: argparse.Namespace) -> None:
        super().__init__(cluster)
        self.disks, self.options = disks, options
        self.producers: list[PacedProducer] = []

    def load(self, kind: str, **arguments: object) -> Row:
        return dict(window.load(self.options.load, window.Window(self.cluster), kind, **arguments))

    def produce(
        self, topic: str, rate: int, burst: int = 1, partitions: int = 0, linger_ms: int = 5, in_flight: int = 1_000_000
    ) -> None:
        """`linger_ms` and `in_flight` default to librdkafka's defaults."""
        output = self.cluster.folder / f"{topic}.records"
        command = [self.options.paced, self.cluster.bootstrap, topic, rate, burst, partitions, linger_ms, in_flight]
        with open(output, "wb") as file:
            self.producers.append(PacedProducer(subprocess.Popen(list(map(str, command)), stdout=file), output))

    def produce_small_durable(self) -> None:
        self.load("create", topic="small", configs=DURABLE)
        # With five requests in flight, as in the Java client, a slow broker gets larger batches instead of a backlog.
        self.produce("small", 100, partitions=12, linger_ms=0, in_flight=5)

    def warm_and_limit(self) -> None:
        time.sleep(self.options.kafka_warmup if isinstance(self.cluster.target, targets.Kafka) else 2)
        for disk in self.disks:
            disk.sync()
        for disk in self.disks:
            disk.limit(0 if self.options.unlimited else self.options.megabytes)
        # A scrape is costly with many partitions, and trouble in the first seconds of the limits counts too.
        self.events_before = self.events()
        time.sleep(SETTLE_S)

    def events(self) -> Counter[str]:
        is_kafka = isinstance(self.cluster.target, targets.Kafka)
        counts: Counter[str] = Counter()
        for node in self.cluster.nodes:
            log = node.output()
            counts.update({name: log.count(line) for name, line in (KAFKA_LINES if is_kafka else RAUDAL_LINES).items()})
            if not is_kafka and node.is_running():
                url = f"http://{HTTP_ADDRESS.format(node=node.number)}/metrics"
                page = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=STOP_S).read()
                for name, metric in RAUDAL_METRICS.items():
                    counts[name] += sum(map(int, re.findall(rf"\n{metric} (\d+)", page.decode())))
        return counts

    def open(self) -> None:
        self.disks_before, self.clients_before = [disk.counters() for disk in self.disks], self.clients_cpu()
        super().open()

    def close(self) -> None:
        super().close()
        seconds = self.result["window_s"]
        self.result["client_cores"] = (self.clients_cpu() - self.clients_before) / seconds
        for disk, before in zip(self.disks, self.disks_before, strict=True):
            for name, value in disk.counters().items():
                self.result.setdefault(f"{name}_s", []).append((value - before[name]) / seconds)

    def clients_cpu(self) -> float:
        return sum(proc.cpu_seconds(producer.process.pid) for producer in self.producers)

    def measure(self) -> None:
        self.warm_and_limit()
        self.open()
        time.sleep(self.options.seconds)
        self.close()

    def row(self) -> Row:
        for producer in self.producers:
            producer.process.terminate()
        ended = self.began + self.result["window_s"]
        durable, *others = (producer.figures(self.began, ended) for producer in self.producers)
        self.cluster.check_running()
        events = {name: count - self.events_before[name] for name, count in self.events().items()}
        return self.result | durable | events | {f"bulk_{k}": v for other in others for k, v in other.items()}


@contextlib.contextmanager
def started(cluster: Cluster, disks: list[CloudDisk], options: argparse.Namespace) -> Iterator[DiskRun]:
    run = DiskRun(cluster, disks, options)
    try:
        yield run
    finally:
        for producer in run.producers:
            producer.process.kill()
            producer.process.wait()
        # A broker that waits for its disk cannot be killed.
        for disk in disks:
            disk.limit(0)


def active(run: DiskRun) -> Row:
    partitions = run.options.partitions or 5000
    run.load("create", topic="bulk", partitions=partitions, pause=0.2)
    run.produce_small_durable()
    # librdkafka visits every partition whenever it wakes up, so it gets its records in bursts, 50 times a second.
    rate = partitions * 6 // 5
    run.produce("bulk", rate, burst=max(1, rate // 50), partitions=partitions)
    run.measure()
    return run.row()


def durable(run: DiskRun) -> Row:
    partitions = run.options.partitions or 1000
    run.load("create", topic="durable", partitions=partitions, configs=DURABLE, pause=0.1)
    run.produce("durable", 2 * partitions)
    run.measure()
    row = run.row()
    if rate := row["records_s"]:
        row |= {f"{name}_per_record": sum(row[f"{name}_s"]) / rate for name in ("writes", "flushes")}
        row["cpu_us_per_record"] = 1e6 * row["broker_cores"] / rate
    return row


def throughput(run: DiskRun) -> Row:
    return saturate(run, 12, batches(run.options.gigabytes or GIGABYTES_MAX, leaders=3))


def scattered(run: DiskRun) -> Row:
    """The worst case for a journal, which writes these batches twice."""
    arguments = {"topic": "bulk", "size": 1024, "batch": 16_384, "warmup": 5, "connections": 16}
    return saturate(run, run.options.partitions or 1000, arguments)


def saturate(run: DiskRun, partitions: int, arguments: Row) -> Row:
    run.load("create", topic="bulk", partitions=partitions, pause=0.1)
    run.produce_small_durable()
    run.warm_and_limit()
    arguments |= {"secs": run.options.seconds}
    try:
        mb_s = window.load(run.options.load, run, "produce", **arguments)["mb_s"]
    except RuntimeError as error:
        # The generator stops at a leader change. The events that explain it are still a result.
        if not run.result:
            run.close()
        return run.row() | {"error": str(error).strip()}
    return run.row() | {"acked_mb_s": mb_s}


def copy(run: DiskRun) -> Row:
    node, gigabytes = run.cluster.nodes[-1], run.options.gigabytes or 2
    run.load("create", topic="bulk")
    run.produce_small_durable()
    node.stop()
    shutil.rmtree(run.disks[-1].folder / "data")
    node.server.format(node.configuration)
    run.load("produce", secs=120, **batches(gigabytes, leaders=2))
    run.warm_and_limit()
    for segment in (path for disk in run.disks for path in disk.folder.glob("data/bulk-*/*.log")):
        with open(segment) as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    node.start()
    node.await_open_port()
    run.open()
    for topic in ("bulk", "small"):
        run.load("ready", topic=topic, pause=0.1)
    run.close()
    copied_gb = sum(path.stat().st_size for path in run.disks[-1].folder.glob("data/bulk-*/*.log")) / 1e9
    if copied_gb < 0.9 * gigabytes:
        raise RuntimeError(f"node {node.number} is in sync with only {copied_gb:.2f} GB")
    return run.row() | {"in_sync_s": run.result["window_s"], "copied_gb": copied_gb}


def batches(gigabytes: float, leaders: int) -> Row:
    """The arguments with which `load produce` writes this much at most."""
    requests = int(gigabytes * 1e9 / BATCH_BYTES / leaders)
    return {"topic": "bulk", "size": 1024, "batch": BATCH_BYTES, "warmup": 0, "requests": requests}


ALL = {workload.__name__: workload for workload in (active, durable, throughput, scattered, copy)}
