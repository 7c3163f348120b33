"""The events. The consumers are in the zone of broker 3, and broker 2 coordinates their groups.

Each event is a generator. It yields once when the consumers may start, and then whenever they must catch up.
"""

import dataclasses
import signal
import time
from collections.abc import Callable, Iterator

from .cluster import Cluster
from .relay import Relay

# The time that an operator takes between two commands.
OPERATOR_S = 3


@dataclasses.dataclass
class Event:
    name: str
    title: str
    play: Callable[[Cluster], Iterator[None]]
    # The replicas of each topic that the consumers read.
    assignments: list[list[int]]
    has_control: bool = True


def killed_leader(cluster: Cluster) -> Iterator[None]:
    yield
    cluster.brokers[1].kill()
    yield
    cluster.start(1)


def stopped_follower(cluster: Cluster) -> Iterator[None]:
    yield
    cluster.brokers[3].stop()
    yield
    cluster.start(3)


def drain(cluster: Cluster) -> Iterator[None]:
    """The manual's remedy for a broker that reaches its peers, but not its clients."""
    broker = cluster.brokers[3]
    relay, original = Relay(broker), broker.configuration.read_text()
    advertised = f"PLAINTEXT://{broker.host}:{relay.port},PEERS://{broker.host}:{broker.ports['PEERS']}"
    reconfigure(cluster, 3, f"{original}advertised.listeners={advertised}\n")
    yield
    relay.cut()
    cluster.kcli("broker", "drain", 3)
    yield
    cluster.kcli("broker", "resume", 3)
    reconfigure(cluster, 3, original)


def reconfigure(cluster: Cluster, number: int, text: str) -> None:
    cluster.brokers[number].stop()
    cluster.brokers[number].configure(text)
    cluster.start(number)


def maintenance(cluster: Cluster) -> Iterator[None]:
    """The broker is paused, as during the live migration of its VM."""
    yield
    cluster.kcli("broker", "maintenance", 3, "--for", "10m")
    time.sleep(OPERATOR_S)
    cluster.brokers[3].process.send_signal(signal.SIGSTOP)
    time.sleep(OPERATOR_S)
    yield
    cluster.brokers[3].process.send_signal(signal.SIGCONT)
    cluster.kcli("broker", "resume", 3)
    cluster.restore_leaders()


def rolling_restart(cluster: Cluster) -> Iterator[None]:
    yield
    for number, broker in cluster.brokers.items():
        broker.stop()
        cluster.start(number)


EVENTS = [
    Event("killed-leader", "Killed leader", killed_leader, [[1, 2, 3], [1, 2]]),
    Event("stopped-follower", "Stopped follower in the consumer's zone", stopped_follower, [[1, 2, 3]]),
    Event("drain", "Drain of an unreachable broker", drain, [[1, 2, 3], [3, 1, 2]], has_control=False),
    Event("maintenance", "Maintenance and pause", maintenance, [[1, 2, 3], [3, 1, 2]], has_control=False),
    Event("rolling-restart", "Rolling restart", rolling_restart, [[1, 2, 3], [3, 1, 2]]),
]
