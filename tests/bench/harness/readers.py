"""Consumers that do not read their responses: the broker's memory, and the latency of another client's cold read."""

import contextlib
import os
import pathlib
import socket
import statistics
import time
from collections.abc import Callable, Iterator

from . import proc, wire
from .crowd import COLD_BATCHES, COLD_PARTITIONS, RECORDS_PER_BATCH, drop_from_page_cache
from .session import Tools, session

STALLED_READERS, STALLED_S = 16, 3
DEPARTED_READERS, TRIES = 400, 5
TIMEOUT_S = 60
# Complete batches of 64 KiB in a fetch of 1 MiB.
BATCHES_PER_FETCH = 16


def run(tools: Tools, target: object, say: Callable[[str], None]) -> None:
    with session(tools, target, count=1) as one:
        # The timed read has a topic of its own, so that no other fetch brings its data into the page cache.
        for topic, partitions in (("cold", COLD_PARTITIONS), ("probe", 1)):
            one.load("create", topic=topic, partitions=partitions, replicas=1)
            one.load("produce", topic=topic, secs=600, warmup=0, requests=partitions * COLD_BATCHES)
        os.sync()
        node = one.cluster.nodes[0]
        port, pid = node.port, node.process.pid
        files = [path for topic in ("cold", "probe") for path in node.folder.glob(f"data/{topic}-*/*.log")]
        large = [fetch(reader, COLD_PARTITIONS) for reader in range(DEPARTED_READERS)]
        small = [fetch(reader, 1) for reader in range(DEPARTED_READERS)]

        say(f"Resident memory with {STALLED_READERS} readers that fetch 50 MB each and stop reading")
        say(f"  {'before':44}{proc.rss_bytes(pid) / 1e6:7.0f} MB")
        say(f"  {'peak, data in the page cache':44}{peak_rss_mb(port, pid, large[:STALLED_READERS]):7.0f} MB")
        await_idle(pid)
        drop_from_page_cache(files)
        say(f"  {'peak, data on disk':44}{peak_rss_mb(port, pid, large[:STALLED_READERS]):7.0f} MB")

        say(f"Cold read of 1 MiB: median (range) of {TRIES} tries, and what the broker read from disk in a try")
        departed = f"after {DEPARTED_READERS} readers left fetches of"
        for name, fetches in {"alone": [], f"{departed} 1 MiB": small, f"{departed} 50 MB": large}.items():
            times, disk = zip(*(cold_read(port, pid, files, fetches) for _ in range(TRIES)), strict=True)
            say(f"  {name:44}{statistics.median(times):7.1f} ms ({min(times):.1f} to {max(times):.1f}),"
                f" {statistics.median(disk):.0f} MB")


def fetch(reader: int, partitions: int) -> bytes:
    """Readers start at different offsets, so that they share as little data as the topic allows."""
    position = reader % (COLD_BATCHES // BATCHES_PER_FETCH)
    offset = position * BATCHES_PER_FETCH * RECORDS_PER_BATCH
    return wire.fetch("cold", {(reader + step) % COLD_PARTITIONS: offset for step in range(partitions)})


@contextlib.contextmanager
def connected(port: int) -> Iterator[socket.socket]:
    """A connection that the broker has accepted and served."""
    with wire.connect(port, TIMEOUT_S) as connection:
        wire.call(connection, wire.request(wire.API_VERSIONS, 0))
        yield connection


@contextlib.contextmanager
def unread(port: int, fetches: list[bytes]) -> Iterator[None]:
    """Sends each fetch on its own connection. Closes the connections at the end, without reading the responses."""
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(connected(port)) for _ in fetches]
        for connection, frame in zip(connections, fetches, strict=True):
            connection.sendall(frame)
        yield


def peak_rss_mb(port: int, pid: int, fetches: list[bytes]) -> float:
    # Resets VmHWM to the current resident memory: see proc(5).
    pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")
    with unread(port, fetches):
        time.sleep(STALLED_S)
        return float(proc.rss_bytes(pid, "VmHWM:") / 1e6)


def cold_read(port: int, pid: int, files: list[pathlib.Path], fetches: list[bytes]) -> tuple[float, float]:
    """The milliseconds of one read after `fetches` were abandoned, and the megabytes read from disk for all of them."""
    before = await_idle(pid)
    drop_from_page_cache(files)
    with connected(port) as connection:
        with unread(port, fetches):
            pass
        began = time.monotonic()
        # A broker that is short of memory returns less than the limit, and the rest takes further fetches.
        batches = 0
        while batches < BATCHES_PER_FETCH:
            response = wire.call(connection, wire.fetch("probe", {0: batches * RECORDS_PER_BATCH}))
            batches += wire.complete_batches("probe", response)
        took = time.monotonic() - began
    disk_bytes = await_idle(pid) - before
    if disk_bytes < 900_000:
        raise RuntimeError("the read was served from memory: put --work on a disk")
    return took * 1e3, disk_bytes / 1e6


def await_idle(pid: int) -> int:
    """Waits until the broker has stopped reading. Returns the bytes that it has read from disk since it started."""
    path, previous = pathlib.Path(f"/proc/{pid}/io"), None
    while True:
        counters = dict(line.split(": ") for line in path.read_text().splitlines())
        # `rchar` includes reads from the page cache. An idle broker adds a few bytes to it.
        current = int(counters["rchar"]) + int(counters["read_bytes"])
        if previous is not None and current - previous < 100_000:
            return int(counters["read_bytes"])
        previous = current
        time.sleep(0.15)
