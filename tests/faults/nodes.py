"""The nodes, each with its own network namespace and a small disk in the current directory."""

import json
import subprocess
from pathlib import Path

from harness.targets import Kafka, Raudal
from layouts import Layout, rack
from network import BROKER_PORT, CONTROLLER_PORT, address, inside

BOOTSTRAP = ",".join(f"{address(node)}:{BROKER_PORT}" for node in Layout().brokers)


def disk(node: int) -> Path:
    return Path(f"disk{node}").resolve()


def properties(node: int, layout: Layout) -> str:
    voters = ",".join(f"{voter}@{address(voter)}:{CONTROLLER_PORT}" for voter in layout.controllers)
    listeners = {}
    if node in layout.brokers:
        listeners["broker"] = f"PLAINTEXT://{address(node)}:{BROKER_PORT}"
    if node in layout.controllers:
        listeners["controller"] = f"CONTROLLER://{address(node)}:{CONTROLLER_PORT}"
    return f"""\
process.roles={",".join(listeners)}
broker.rack=zone-{rack(node)}
node.id={node}
controller.quorum.voters={voters}
controller.listener.names=CONTROLLER
listeners={",".join(listeners.values())}
log.dirs={disk(node)}/data
min.insync.replicas=2
offsets.topic.num.partitions={len(layout.brokers)}
transaction.state.log.num.partitions={len(layout.brokers)}
"""


class Cluster:
    def __init__(self, target: Kafka | Raudal, kcli: Path, layout: Layout) -> None:
        self.layout = layout
        self.target = target
        self.kcli_command = [str(kcli), "-b", BOOTSTRAP]
        self.servers: dict[int, subprocess.Popen[bytes]] = {}
        for node in self.layout.nodes:
            disk(node).mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=128m", "disk", disk(node)], check=True)
            Path(f"node{node}.properties").write_text(properties(node, layout))
            target.format(node, f"node{node}.properties")

    def start_stopped_nodes(self) -> None:
        for node in self.layout.nodes:
            if node not in self.servers or self.servers[node].poll() is not None:
                command = inside(node) + self.target.command(node, f"node{node}.properties")
                with open(f"node{node}.log", "ab") as log:
                    self.servers[node] = subprocess.Popen(command, stdout=log, stderr=log)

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
