"""The events. The consumers are in the zone of broker 3, and broker 2 coordinates their groups.

Each event is a generator. It yields once when the consumers may start, and then whenever they must catch up.
"""

import contextlib
import dataclasses
import signal
import time
from collections.abc import Callable, Iterator

from .cluster import Cluster
from .relay import Relay

# Google Cloud announces a live migration a minute ahead. franz-go needs 5 s to refresh its metadata a second time.
NOTICE_S = 7
# Longer than a broker's session.
MIGRATION_S = 4


@dataclasses.dataclass
class Event:
    name: str
    play: Callable[[Cluster, "Event"], Iterator[None]]
    # The replicas of each topic that the consumers read.
    assignments: list[list[int]]

    def topics(self) -> dict[str, list[int]]:
        return {f"{self.name}-{number}": replicas for number, replicas in enumerate(self.assignments)}


def killed_leader(cluster: Cluster, event: Event) -> Iterator[None]:
    yield
    cluster.brokers[1].kill()
    yield
    cluster.start(1)


def stopped_follower(cluster: Cluster, event: Event) -> Iterator[None]:
    yield
    cluster.brokers[3].stop()
    yield
    cluster.start(3)


@contextlib.contextmanager
def out_of_service(cluster: Cluster, event: Event, *command: str) -> Iterator[None]:
    """Kafka has no such commands, so there the replicas of broker 3 are reassigned."""
    if cluster.is_kafka:
        for topic in event.topics():
            cluster.kcli("partition", "move", f"{topic}/0", "1,2", "-y")
        yield
    else:
        cluster.kcli("broker", *command, 3)
        yield
        cluster.kcli("broker", "resume", 3)


def drain(cluster: Cluster, event: Event) -> Iterator[None]:
    """The manual's remedy for a broker that reaches its peers, but not its clients."""
    broker = cluster.brokers[3]
    relay, original = Relay(broker), broker.configuration.read_text()
    advertised = f"PLAINTEXT://{broker.host}:{relay.port},PEERS://{broker.host}:{broker.ports['PEERS']}"
    reconfigure(cluster, 3, f"{original}advertised.listeners={advertised}\n")
    yield
    relay.cut()
    with out_of_service(cluster, event, "drain"):
        yield
    reconfigure(cluster, 3, original)


def reconfigure(cluster: Cluster, number: int, text: str) -> None:
    cluster.brokers[number].stop()
    cluster.brokers[number].configure(text)
    cluster.start(number)


def maintenance(cluster: Cluster, event: Event) -> Iterator[None]:
    """The broker is paused, as during the live migration of its VM."""
    yield
    with out_of_service(cluster, event, "maintenance", "--for", "10m"):
        time.sleep(NOTICE_S)
        cluster.brokers[3].process.send_signal(signal.SIGSTOP)
        time.sleep(MIGRATION_S)
        yield
        cluster.brokers[3].process.send_signal(signal.SIGCONT)
    cluster.restore_leaders()


def rolling_restart(cluster: Cluster, event: Event) -> Iterator[None]:
    yield
    for number, broker in cluster.brokers.items():
        broker.stop()
        cluster.start(number)


EVENTS = [
    Event("killed-leader", killed_leader, [[1, 2, 3], [1, 2]]),
    Event("stopped-follower", stopped_follower, [[1, 2, 3]]),
    Event("drain", drain, [[1, 2, 3], [3, 1, 2]]),
    Event("maintenance", maintenance, [[1, 2, 3], [3, 1, 2]]),
    Event("rolling-restart", rolling_restart, [[1, 2, 3], [3, 1, 2]]),
]
