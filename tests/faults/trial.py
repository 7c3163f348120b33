"""Measures one fault and prints its row. `run` starts this program as the first process of new namespaces."""

import contextlib
import itertools
import logging
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import network
from clients import PAUSE_MS, TOPIC, Load
from faults import FAULTS, SickNode
from harness.targets import Kafka, Raudal
from layouts import layout_for
from nodes import Cluster, disk
from suitekit.waiting import eventually

AFTER_PREPARATION_S = 3
AFTER_HEALING_S = 5
PROGRESS_MAX_S = 90


def await_progress(load: Load) -> None:
    """Waits until every client has succeeded once more on every partition."""
    start = time.monotonic()

    def has_progressed() -> bool:
        return all(times and times[-1] > start for client in load.successes.values() for times in client.values())

    eventually("every client succeeds", has_progressed, PROGRESS_MAX_S)


def longest_outage(load: Load, client: str, start: float, end: float) -> float:
    gaps = []
    for stream, times in load.successes[client].items():
        moments = [start, *(moment for moment in times if start < moment < end), end]
        gap, since = max((after - before, before) for before, after in itertools.pairwise(moments))
        logging.info("%s %s: no success for %.1f s from second %.1f of the fault", client, stream, gap, since - start)
        gaps.append(gap)
    return max(0, max(gaps) - PAUSE_MS / 1000)


def measure(server: str, programs: Path, libs: Path, name: str) -> bool:
    fault, _, on_controller = name.partition("@")
    layout, spec = layout_for(fault), FAULTS[fault]
    network.create(layout.nodes)
    cluster = Cluster(Kafka(libs) if server == "kafka" else Raudal(programs / "raudal"), programs / "kcli", layout)
    cluster.start_stopped_nodes()
    cluster.await_health()
    flush = "--config flush.messages=1" if fault == "hanging-syncs" else ""
    ring = [str(broker) for broker in layout.brokers * 2]
    assignment = ",".join(":".join(ring[first : first + 3]) for first in range(len(layout.brokers)))
    cluster.kcli(f"topic create {TOPIC} --replica-assignment {assignment} {flush}")
    load = Load(libs, len(layout.brokers))
    await_progress(load)
    controller = cluster.await_health()
    sick = controller if on_controller else next(node for node in layout.controllers if node != controller)
    peers = sorted((node for node in layout.brokers if node != sick), key=lambda node: node == controller)
    if spec.preparation:
        cluster.kcli(f"broker {spec.preparation} {sick}")
        time.sleep(AFTER_PREPARATION_S)
        with contextlib.suppress(TimeoutError):
            await_progress(load)

    logging.info("injecting %s on node %d; the active controller is %d", fault, sick, controller)
    start = time.monotonic()
    with spec.inject(SickNode(sick, peers, cluster.nodes[sick].process.pid, disk(sick))):
        time.sleep(spec.duration_s / 2)
        # A slow response must not prolong the fault.
        diagnosis = ThreadPoolExecutor().submit(cluster.diagnosis)
        time.sleep(spec.duration_s / 2)
        health = diagnosis.result() if diagnosis.done() else "no result during the fault"
    logging.info("healed")
    cluster.start_stopped_nodes()
    time.sleep(AFTER_HEALING_S)
    # A client that never recovers shows as a long outage.
    with contextlib.suppress(TimeoutError):
        await_progress(load)
    end = time.monotonic()

    outages = [longest_outage(load, client, start, end) for client in load.successes]
    total, lost = len(load.acknowledged), load.count_lost()
    cells = [f"`{name}`", str(sick), *(f"{outage:.1f} s" for outage in outages), f"{lost} of {total}", health]
    print(f"| {' | '.join(cells)} |", flush=True)
    return server == "kafka" or (lost == 0 and max(outages) <= spec.outage_max_s)


if __name__ == "__main__":
    if os.getpid() != 1:
        sys.exit("this program changes mounts and links; start it through tests/faults/run")
    logging.basicConfig(filename="clients.log", level=logging.INFO, format="%(asctime)s %(message)s")
    has_passed = measure(sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3]), sys.argv[4])
    # An orderly exit would wait for the clients.
    os._exit(0 if has_passed else 1)
