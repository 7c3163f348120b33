"""The nodes, each with its own network namespace and a small disk in the current directory."""

import json
import subprocess
from pathlib import Path

from harness.targets import Kafka, Raudal
from layouts import Layout, rack
from network import BROKER_PORT, CONTROLLER_PORT, address, inside
from suitekit.launcher import Node

BOOTSTRAP = ",".join(f"{address(node)}:{BROKER_PORT}" for node in Layout().brokers)


def disk(node: int) -> Path:
    return Path(f"disk{node}").resolve()


def new_node(target: Kafka | Raudal, number: int, layout: Layout) -> Node:
    ports = {"PLAINTEXT": BROKER_PORT} if number in layout.brokers else {}
    if number in layout.controllers:
        ports["CONTROLLER"] = CONTROLLER_PORT
    node = Node(target, number, Path(f"node{number}"), ports, address(number))
    disk(number).mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=128m", "disk", disk(number)], check=True)
    node.data = disk(number) / "data"
    return node


def properties(node: int, layout: Layout) -> str:
    return f"""\
broker.rack=zone-{rack(node)}
min.insync.replicas=2
offsets.topic.num.partitions={len(layout.brokers)}
transaction.state.log.num.partitions={len(layout.brokers)}
"""


class Cluster:
    def __init__(self, target: Kafka | Raudal, kcli: Path, layout: Layout) -> None:
        self.layout = layout
        self.kcli_command = [str(kcli), "-b", BOOTSTRAP]
        self.nodes = {number: new_node(target, number, layout) for number in layout.nodes}
        for node in self.nodes.values():
            node.configure(node.properties(list(self.nodes.values())) + properties(node.number, layout))

    def start_stopped_nodes(self) -> None:
        for node in self.nodes.values():
            if not node.is_running():
                node.start(inside(node.number))

    def kcli(self, arguments: str, check: bool = True) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(self.kcli_command + arguments.split(), capture_output=True, text=True)
        if check and done.returncode:
            raise RuntimeError(f"kcli {arguments}: {done.stdout}{done.stderr}")
        return done

    def await_health(self) -> int:
        """Waits until the cluster is healthy, and returns the active controller."""
        count = len(self.layout.brokers)
        report = json.loads(self.kcli(f"cluster health --wait 90s --min-brokers {count} -o json").stdout)
        return int(report["quorum"]["leader"])

    def diagnosis(self) -> str:
        done = self.kcli("cluster health -o json", check=False)
        if not done.stdout:
            return " ".join(done.stderr.split())
        report = json.loads(done.stdout)
        return "; ".join(finding["message"] for finding in report["reasons"] + report["warnings"]) or "healthy"
