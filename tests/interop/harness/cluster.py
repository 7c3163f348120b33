"""Three brokers that may be killed and started again."""

import contextlib

from suitekit import launcher

from . import server

PROPERTIES = """\
default.replication.factor=3
group.streams.session.timeout.ms=10000
group.streams.min.session.timeout.ms=10000
min.insync.replicas=2
offsets.topic.num.partitions=6
transaction.state.log.num.partitions=6
group.initial.rebalance.delay.ms=500
"""


@contextlib.contextmanager
def running(options, root, work, kafka_libs, more=""):
    """Gives the target and the brokers. `more` is appended to each broker's properties."""
    program = server.program(options, root, work, kafka_libs)
    brokers = [launcher.Node(program, number, work / f"broker-{number}") for number in (1, 2, 3)]
    for broker in brokers:
        broker.configure(broker.properties(brokers) + PROPERTIES + more)
    with launcher.running(brokers):
        yield server.Target(launcher.bootstrap(brokers)), brokers
