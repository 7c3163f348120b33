"""Three combined nodes, each with its own network namespace and a small disk in the current directory."""

import json
import subprocess
from pathlib import Path

from harness.targets import Kafka, Raudal
from network import BROKER_PORT, CONTROLLER_PORT, NODES, address, inside

BOOTSTRAP = ",".join(f"{address(node)}:{BROKER_PORT}" for node in NODES)


def disk(node: int) -> Path:
    return Path(f"disk{node}").resolve()


def properties(node: int) -> str:
    voters = ",".join(f"{voter}@{address(voter)}:{CONTROLLER_PORT}" for voter in NODES)
    return f"""\
process.roles=broker,controller
node.id={node}
controller.quorum.voters={voters}
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://{address(node)}:{BROKER_PORT},CONTROLLER://{address(node)}:{CONTROLLER_PORT}
log.dirs={disk(node)}/data
min.insync.replicas=2
offsets.topic.num.partitions={len(NODES)}
transaction.state.log.num.partitions={len(NODES)}
"""


class Cluster:
    def __init__(self, target: Kafka | Raudal, kcli: Path) -> None:
        self.target = target
        self.kcli_command = [str(kcli), "-b", BOOTSTRAP]
        self.servers: dict[int, subprocess.Popen[bytes]] = {}
        for node in NODES:
            disk(node).mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=128m", "disk", disk(node)], check=True)
            Path(f"node{node}.properties").write_text(properties(node))
            target.format(node, f"node{node}.properties")

    def start_stopped_nodes(self) -> None:
        for node in NODES:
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
        report = json.loads(self.kcli(f"cluster health --wait 90s --min-brokers {len(NODES)} -o json").stdout)
        return int(report["quorum"]["leader"])

    def diagnosis(self) -> str:
        done = self.kcli("cluster health -o json", check=False)
        if not done.stdout:
            return " ".join(done.stderr.split())
        report = json.loads(done.stdout)
        return "; ".join(finding["message"] for finding in report["reasons"] + report["warnings"]) or "healthy"
