"""What is measured: Raudal's release binary, and Apache Kafka as its own scripts start it."""

import dataclasses
import pathlib
import subprocess

from suitekit import launcher

# What kafka-server-start.sh passes.
KAFKA_JVM = [
    "-Xmx1G", "-Xms1G", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
    "-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent",
    "-Djava.awt.headless=true",
    # The default. It overrides the `java` of `tests/tools`, which starts faster without the optimizing compiler.
    "-XX:TieredStopAtLevel=4",
]
THREADS = "raudal.request.threads"
LOG4J = pathlib.Path(__file__).resolve().parent / "log4j.properties"


@dataclasses.dataclass
class Raudal(launcher.Raudal):
    name: str = "raudal"
    # Nothing is compiled while it runs; caches and pools fill in a moment.
    warm_s: float = 5
    # Starting and stopping a cluster.
    life_s: float = 4
    # Its place in a workload's `takes_s`.
    column: int = 1
    # How long a failover workload runs after the kill.
    failover_s: float = 5
    # Added to server.properties. `{node}` in a value becomes the node ID.
    settings: dict = dataclasses.field(default_factory=dict)


@dataclasses.dataclass
class Kafka(launcher.Kafka):
    name: str = "kafka"
    # A JVM that is not warm takes twice the CPU: a comparison with one is not a result.
    warm_s: float = 75
    life_s: float = 18
    column: int = 0
    # `broker.session.timeout.ms` is 9 s.
    failover_s: float = 15
    settings: dict = dataclasses.field(default_factory=dict)
    # The brokers' logging configuration.
    log4j: pathlib.Path = LOG4J

    def __post_init__(self):
        self.jvm_options = [*KAFKA_JVM, f"-Dlog4j.configuration=file:{self.log4j}"]

    def tool(self, name, *arguments):
        """Runs one of Kafka's programs; its output."""
        java = ["java", "-Xmx512M", f"-Dlog4j.configuration=file:{LOG4J}", "-cp", f"{self.libs}/*"]
        command = [*java, name, *map(str, arguments)]
        done = subprocess.run(command, capture_output=True, text=True)
        if done.returncode:
            raise RuntimeError(f"{name}: {done.stdout[-1500:]}{done.stderr[-1500:]}")
        return done.stdout
