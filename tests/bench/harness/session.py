"""One life of a cluster: what workloads need at hand, and the warming up that comes first."""

import contextlib
import dataclasses
import itertools
import os
import pathlib

from suitekit.waiting import eventually

from . import cluster as clusters
from . import memory, profile, targets, window

# Of a topic, where a workload is not about how many there are.
PARTITIONS = 12
DELETED_AFTER_S = 10
# The kinds of load that warm a cluster of three brokers, in this order. `consume` reads what `batches` wrote.
WARM_LOADS = {
    "batches": ("produce", {"size": 1024, "batch": 65_536}),
    "consume": ("consume", {}),
    "small_records": ("produce", {"size": 100, "batch": 16_384, "connections": 2}),
    "single_records": ("produce", {"size": 1024, "batch": 0, "connections": 4}),
    "compressed": ("produce", {"size": 1024, "batch": 65_536, "compression": "zstd"}),
}


@dataclasses.dataclass
class Tools:
    load: pathlib.Path
    kafka: object
    # The librdkafka client, if the library is installed.
    librdkafka: pathlib.Path | None
    work: pathlib.Path
    seconds: float
    memory: memory.Memory
    # Who looks where the CPU time goes, if that was asked for.
    profiler: profile.Profiler | None = None
    # The rows of the run so far and the current pair, for a workload whose load depends on earlier results.
    rows: list = dataclasses.field(default_factory=list)
    pair: int = 0


@dataclasses.dataclass
class Session:
    tools: Tools
    target: targets.Kafka | targets.Raudal
    cluster: clusters.Cluster
    numbers: itertools.count = dataclasses.field(default_factory=itertools.count)
    # The protocols of transactions that the cluster has been warmed with.
    warm_protocols: set = dataclasses.field(default_factory=set)
    # The command prefix that pins the load generator.
    through: tuple = ()

    def load(self, kind, profiled=False, **arguments):
        arguments.setdefault("through", self.through)
        return window.load(self.tools.load, self.window(profiled), kind, **arguments)

    def window(self, profiled=True):
        return window.Window(self.cluster, self.tools.profiler if profiled else None)

    @contextlib.contextmanager
    def profiled(self):
        """What is not measured by the load generator's marks."""
        if self.tools.profiler is None:
            yield
            return
        with self.tools.profiler.over(self.cluster.pids()):
            yield

    @contextlib.contextmanager
    def topic(self, partitions=PARTITIONS, replicas=None, awaits_deletion=True, **more):
        """A fresh topic, ready everywhere; gone afterwards, and what was written is on the disk."""
        replicas = replicas or min(3, len(self.cluster.nodes))
        name = f"bench-{next(self.numbers)}"
        self.load("create", topic=name, partitions=partitions, replicas=replicas, **more)
        try:
            yield name
        except BaseException:
            # What went wrong is told, not what followed from it.
            with contextlib.suppress(RuntimeError):
                self.load("delete", topic=name)
            raise
        self.load("delete", topic=name)
        if awaits_deletion:
            self.await_deleted(name)
            os.sync()

    def await_deleted(self, name):
        """Its files are gone a moment after the topic is."""
        with contextlib.suppress(TimeoutError):
            eventually("the deletion", lambda: not any(self.cluster.folder.glob(f"*/data/{name}-*")), DELETED_AFTER_S)

    def measure(self, kind, partitions=PARTITIONS, topic=None, warmup=2, **arguments):
        """The load on a topic of its own, which is made with the arguments of `topic`."""
        # These loads write little. The brokers delete it after a second, during the warm-up of the next load.
        is_small = kind in ("latency", "connections")
        with self.topic(partitions, awaits_deletion=not is_small, **(topic or {})) as name:
            arguments |= {"topic": name, "secs": self.tools.seconds, "warmup": warmup}
            return self.load(kind, profiled=True, **arguments)

    @property
    def warm_share_s(self):
        """How long a kind of load is played until the target has compiled what it needs."""
        return self.target.warm_s / 6

    def warm(self, workloads=()):
        """Runs each kind of load for its share of the target's time, except special kinds that no workload needs."""
        needed = {"batches", "consume", "single_records", *(workload.warm_load for workload in workloads)}
        share = self.warm_share_s
        with self.topic() as topic:
            for name, (kind, arguments) in WARM_LOADS.items():
                if name in needed:
                    self.load(kind, topic=topic, secs=share, warmup=0, **arguments)
        with self.topic(awaits_deletion=False) as topic:
            self.load("latency", topic=topic, secs=share, warmup=0, rate=1000)


@contextlib.contextmanager
def session(tools, target, count=3, properties="", is_encrypted=False):
    with clusters.running(target, tools.work, count, properties, is_encrypted) as cluster:
        one = Session(tools, target, cluster)
        yield one


@contextlib.contextmanager
def pinned_session(tools, target):
    """One broker on the last core and the load generator on the first. The broker is pinned from its start, so that it
    sizes its thread pools for one processor."""
    cores = sorted(os.sched_getaffinity(0))
    if len(cores) < 2:
        raise RuntimeError("the pinned workloads need two cores")
    load, broker = (("taskset", "--cpu-list", str(core)) for core in (cores[0], cores[-1]))
    with clusters.running(target, tools.work, count=1, through=broker) as cluster:
        yield Session(tools, target, cluster, through=load)
