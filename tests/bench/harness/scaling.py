"""Compares one unpinned Raudal broker with two request threads to one with a single request thread."""

import contextlib
import dataclasses
import statistics
from typing import Any

from .session import Tools, session
from .targets import THREADS, Raudal

# Loads that cost the generator little and the broker much. The broker decompresses each zstd batch to validate it.
LOADS: dict[str, dict[str, Any]] = {
    "zstd": {"batch": 262_144, "compression": "zstd", "inflight": 2},
    "records": {"batch": 0, "inflight": 32},
}
# The request threads of consecutive windows. This order cancels a steady drift of the machine's speed.
ORDER = (1, 2, 2, 1)
FIGURES = [
    f"{load}_{figure}"
    for load in LOADS
    for figure in ("throughput_ratio", "cpu_ratio", "broker_cores_1", "broker_cores_2", "load_cores_1", "load_cores_2")
]


def run(tools: Tools, target: Raudal) -> dict[str, Any]:
    row: dict[str, Any] = {}
    with contextlib.ExitStack() as clusters:
        brokers = {}
        for threads in (1, 2):
            settings = target.settings | {THREADS: str(threads)}
            variant = dataclasses.replace(target, name=f"{target.name}{threads}", settings=settings)
            brokers[threads] = clusters.enter_context(session(tools, variant, count=1))
        for load, arguments in LOADS.items():
            windows = []
            for threads in ORDER:
                tools.memory.hold()
                window = brokers[threads].measure("produce", warmup=1, size=1024, connections=8, **arguments)
                windows.append({"threads": threads, **window})
            row |= {f"{load}_{name}": value for name, value in summary(windows).items()}
    return row


def summary(windows: list[dict[str, Any]]) -> dict[str, Any]:
    """All records have the same size, so the ratios per record are also the ratios per byte."""

    def mean(figure: str, threads: int) -> float:
        return statistics.fmean(window[figure] for window in windows if window["threads"] == threads)

    cores = {f"{name}_{n}": mean(name, n) for name in ("broker_cores", "load_cores") for n in (1, 2)}
    return {
        "throughput_ratio": mean("records_s", 2) / mean("records_s", 1),
        "cpu_ratio": mean("cpu_us_per_record", 2) / mean("cpu_us_per_record", 1),
        **cores,
        "windows": windows,
    }
