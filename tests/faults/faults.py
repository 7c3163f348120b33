"""The faults. Each is a context manager that injects on entry and heals on exit."""

import errno
import itertools
import os
import signal
import subprocess
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from pathlib import Path

import network
from layouts import rack


@dataclass
class SickNode:
    number: int
    # The other brokers. The first one is never in the active controller's rack.
    peers: list[int]
    pid: int
    disk: Path

    @property
    def own_rack(self) -> list[int]:
        return [node for node in (self.number, *self.peers) if rack(node) == rack(self.number)]

    @property
    def other_racks(self) -> list[int]:
        return [node for node in self.peers if node not in self.own_rack]

    @property
    def next_rack(self) -> list[int]:
        return [node for node in self.peers if rack(node) == rack(self.peers[0])]


@contextmanager
def dropped(nodes: list[int], peers: list[int], condition: str = "", both_ways: bool = True) -> Iterator[None]:
    for node, peer in itertools.product(nodes, peers):
        network.drop(node, peer, condition)
        if both_ways:
            network.drop(peer, node, condition)
    yield
    network.heal(nodes + peers)


@contextmanager
def paused(node: SickNode) -> Iterator[None]:
    os.kill(node.pid, signal.SIGSTOP)
    yield
    os.kill(node.pid, signal.SIGCONT)


@contextmanager
def hanging_syncs(node: SickNode) -> Iterator[None]:
    calls, log = "fsync,fdatasync,syncfs", Path("strace.log")
    delay = [f"--trace={calls}", f"--inject={calls}:delay_enter=600s"]
    tracer = subprocess.Popen(["strace", "-fqq", f"--attach={node.pid}", f"--output={log}", *delay])
    yield
    # The kernel resumes the delayed calls when their tracer ends.
    tracer.kill()
    tracer.wait()
    if "sync" not in log.read_text():
        raise RuntimeError("strace delayed no sync")


@contextmanager
def full_disk(node: SickNode) -> Iterator[None]:
    filler = node.disk / "filler"
    try:
        with filler.open("wb", buffering=0) as file:
            while True:
                file.write(bytes(1 << 20))
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise
    yield
    filler.unlink()


@dataclass
class Fault:
    outage_max_s: float
    inject: Callable[[SickNode], AbstractContextManager[None]]
    # The verb of `kcli broker` that precedes the fault.
    preparation: str = ""
    duration_s: int = 20


TO_BROKER = f"tcp dport {network.BROKER_PORT}"
FAULTS = {
    "paused-follower": Fault(2, paused, "drain"),
    "blocked-port": Fault(5, lambda node: dropped([node.number], node.peers, TO_BROKER, both_ways=False)),
    "cut-link": Fault(5, lambda node: dropped([node.number], node.peers[:1])),
    "isolated": Fault(5, lambda node: dropped([node.number], node.peers)),
    "packet-loss": Fault(8, lambda node: dropped([node.number], node.peers, "numgen random mod 100 < 20")),
    "large-packets": Fault(5, lambda node: dropped([node.number], node.peers, "meta length > 1400")),
    "hanging-syncs": Fault(5, hanging_syncs),
    "full-disk": Fault(5, full_disk),
    "rack-blocked-port": Fault(6, lambda node: dropped(node.own_rack, node.other_racks, TO_BROKER)),
    "rack-isolated": Fault(6, lambda node: dropped(node.own_rack, node.other_racks)),
    "rack-cut-link": Fault(6, lambda node: dropped(node.own_rack, node.next_rack)),
    "dedicated-cut-off": Fault(5, lambda node: dropped([node.number], node.peers)),
    "maintenance": Fault(0.3, paused, "maintenance", duration_s=5),
}
