"""The clients, and how the consumer program of each is installed. Those of the interop suite use its packages."""

import dataclasses
import functools
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from harness import install

from . import TESTS

INTEROP, SOURCES = TESTS / "interop", TESTS / "clients" / "consumers"
CACHE = install.cache(TESTS.parent)


@dataclasses.dataclass
class Client:
    name: str
    install: Callable[[], list[object]]
    # Whether the library tells its application that the lag is 0.
    reports_end: bool = False
    has_rack: bool = True
    # A panic on one log would otherwise fail the cells of all logs.
    process_per_log: bool = False

    @functools.cached_property
    def command(self) -> list[str]:
        """What to put before `BOOTSTRAP RACK TOPIC...`."""
        return [str(word) for word in self.install()]


def tool(name: str) -> Path:
    return Path(subprocess.check_output([TESTS / "tools", name], text=True).strip())


def java() -> list[object]:
    libs = install.kafka_libs(TESTS.parent)
    return [*install.java_programs(INTEROP, libs, SOURCES / "java", CACHE / "java-consumer"), "Consumer"]


def go(name: str) -> list[object]:
    program = CACHE / "go-consumers" / name
    install.run(["go", "build", "-o", program, f"./{name}"], cwd=SOURCES / "go")
    return [program]


def interop_python(name: str) -> Path:
    return install.python_client(name, INTEROP / "clients", CACHE).command[0]


def librdkafka() -> list[object]:
    return [interop_python("librdkafka"), SOURCES / "python/with_librdkafka.py"]


def kafka_python() -> list[object]:
    return [interop_python("kafka-python"), SOURCES / "python/with_kafka_python.py"]


def debian_librdkafka() -> list[object]:
    prefix = tool("debian-librdkafka")
    [libraries] = prefix.glob("lib/*-linux-gnu")
    paths = [f"LD_LIBRARY_PATH={libraries}", f"PYTHONPATH={prefix}/lib/python3/dist-packages"]
    return ["env", *paths, sys.executable, "-S", SOURCES / "python/with_librdkafka.py"]


def aiokafka() -> list[object]:
    return [tool("aiokafka") / "python", SOURCES / "python/with_aiokafka.py"]


def kafkajs() -> list[object]:
    install.node_client(INTEROP / "clients/kafkajs", CACHE / "kafkajs")
    return ["env", f"NODE_PATH={CACHE}/kafkajs/node_modules", "node", SOURCES / "kafkajs/client.js"]


def platformatic() -> list[object]:
    """It needs a newer Node.js than the other suites."""
    return [tool("nodejs") / "node", install.node_client(SOURCES / "platformatic", CACHE / "platformatic").command[1]]


CLIENTS = {client.name: client for client in [
    Client("java", java, reports_end=True),
    Client("librdkafka", librdkafka, reports_end=True),
    Client("librdkafka-debian", debian_librdkafka, reports_end=True),
    Client("franz-go", lambda: go("franz-go")),
    Client("sarama", lambda: go("sarama")),
    Client("kafka-go", lambda: go("kafka-go"), has_rack=False, process_per_log=True),
    Client("kafkajs", kafkajs),
    Client("platformatic", platformatic),
    Client("kafka-python", kafka_python, reports_end=True),
    Client("aiokafka", aiokafka, reports_end=True),
]}
