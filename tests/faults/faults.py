"""The faults. Each is a context manager that injects on entry and heals on exit."""

import errno
import subprocess
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from pathlib import Path

import network


@dataclass
class SickNode:
    number: int
    # The first peer is never the active controller.
    peers: list[int]
    pid: int
    disk: Path


@contextmanager
def dropped(node: int, peers: list[int], condition: str = "", both_ways: bool = True) -> Iterator[None]:
    for peer in peers:
        network.drop(node, peer, condition)
        if both_ways:
            network.drop(peer, node, condition)
    yield
    network.heal()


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


FAULTS: dict[str, Callable[[SickNode], AbstractContextManager[None]]] = {
    "blocked-port": lambda node: dropped(node.number, node.peers, f"tcp dport {network.BROKER_PORT}", both_ways=False),
    "cut-link": lambda node: dropped(node.number, node.peers[:1]),
    "isolated": lambda node: dropped(node.number, node.peers),
    "packet-loss": lambda node: dropped(node.number, node.peers, "numgen random mod 100 < 20"),
    "large-packets": lambda node: dropped(node.number, node.peers, "meta length > 1400"),
    "hanging-syncs": hanging_syncs,
    "full-disk": full_disk,
}
