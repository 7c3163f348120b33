"""A mirror with the same offsets, from a single Raudal node into the cluster."""

import functools

from suitekit import launcher

from .cluster import Cluster, run_kcli
from .topic import Topic


class Standby:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.source = launcher.Node(launcher.Raudal(cluster.programs / "raudal"), 1, cluster.work / "source")
        self.source.configure(self.source.properties([self.source]) + launcher.replication(1))
        cluster.cleanup.enter_context(launcher.running([self.source]))
        self.file = cluster.work / "standby.properties"
        self.file.write_text(launcher.properties({
            "clusters": "A, B",
            "A.bootstrap.servers": self.source.address,
            "B.bootstrap.servers": cluster.peers,
            "preserve.offsets": "true",
            "A->B.enabled": "true",
            "replication.factor": 3,
            "refresh.topics.interval.seconds": 1,
        }))
        command = [cluster.programs / "kcli", "mirror", "run", self.file]
        cluster.cleanup.callback(launcher.Process(cluster.work / "mirror.log", lambda: command).start().kill)

    def promote(self, topic: Topic, *options: str) -> None:
        run_kcli(self.cluster.programs, "mirror", "promote", self.file, "--from", "A", "--topic", topic.name, "-y",
                 *options)
        topic.producer = topic.new_producer({})

    def original_of(self, topic: Topic) -> dict[str, object]:
        """Creates the topic in the source, where its producer then writes. Returns the config for other producers."""
        config = {"bootstrap.servers": self.source.address}
        run_kcli(self.cluster.programs, "topic", "create", topic.name, "-p", 1, "-b", self.source.address)
        topic.producer = topic.new_producer(config)
        return config


standby_of = functools.cache(Standby)
