"""A distributed worker of Kafka Connect with the file sink, which appends each record's value to a file."""

import contextlib
import json
import urllib.request
from collections.abc import Iterable, Iterator
from pathlib import Path

from brokers import JVM_OPTIONS
from suitekit.launcher import Process, properties, reserve_port

CONNECTOR = "archive"
# Before version 3.6, a worker scans every class in its class path. These are only for the broker.
BROKER_JARS = ("kafka_", "scala", "zookeeper", "netty")


class FileSink:
    """Its configuration is in the cluster's topics, so a worker starts it in any cluster that those have moved to."""

    def __init__(self, libs: Path, folder: Path) -> None:
        self.folder, self.file, self.url = folder, folder / "sink.txt", f"http://127.0.0.1:{reserve_port()}"
        class_path = ":".join(str(jar) for jar in sorted(libs.glob("*.jar")) if not jar.name.startswith(BROKER_JARS))
        main = "org.apache.kafka.connect.cli.ConnectDistributed"
        command = ["java", *JVM_OPTIONS, "-cp", class_path, main, "connect.properties"]
        self.worker = Process(folder / "connect.log", command.copy)

    @contextlib.contextmanager
    def running(self, address: str) -> Iterator[None]:
        """At the end, the worker commits its offsets and stops."""
        settings: dict[str, object] = {
            "bootstrap.servers": address,
            "group.id": "workers",
            "listeners": self.url,
            "key.converter": "org.apache.kafka.connect.storage.StringConverter",
            "value.converter": "org.apache.kafka.connect.storage.StringConverter",
            "consumer.isolation.level": "read_committed",
            "offset.flush.interval.ms": 500,
            "task.shutdown.graceful.timeout.ms": 60_000,
            "session.timeout.ms": 45_000,
            "plugin.discovery": "service_load",
            "offset.storage.partitions": 1,
            "status.storage.partitions": 1,
        }
        for store in "config", "offset", "status":
            settings |= {f"{store}.storage.topic": f"connect-{store}", f"{store}.storage.replication.factor": 1}
        (self.folder / "connect.properties").write_text(properties(settings))
        self.worker.start()
        try:
            yield
            self.worker.stop(120)
        finally:
            self.worker.kill()

    def create(self, topic: str) -> None:
        config = {"connector.class": "FileStreamSink", "topics": topic, "file": str(self.file)}
        url, headers = f"{self.url}/connectors/{CONNECTOR}/config", {"Content-Type": "application/json"}
        request = urllib.request.Request(url, json.dumps(config).encode(), headers, method="PUT")
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        self.worker.until("the connector is created", lambda: opener.open(request, timeout=60).read(), pause_s=0.5)

    def lines(self) -> list[bytes]:
        return self.file.read_bytes().splitlines()

    def await_lines(self, values: Iterable[bytes | None]) -> None:
        expected = set(values)
        self.worker.until("the sink writes the records", lambda: expected <= set(self.lines()))
