"""Three brokers, and processes that may be killed and started again."""

import contextlib
import subprocess

from . import server

NODES = (1, 2, 3)
PROPERTIES = """\
process.roles=broker,controller
node.id={node}
controller.quorum.voters={voters}
listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{control_port}
controller.listener.names=CONTROLLER
log.dirs={data}
default.replication.factor=3
group.streams.session.timeout.ms=10000
group.streams.min.session.timeout.ms=10000
min.insync.replicas=2
offsets.topic.num.partitions=6
transaction.state.log.num.partitions=6
group.initial.rebalance.delay.ms=500
"""


class Process:
    """Its output of all starts is in one file."""

    def __init__(self, log, command):
        """`command` is called for each start."""
        self.log = log
        self.command = command
        self.process = None

    def start(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [str(part) for part in self.command()],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
                cwd=self.log.parent,
                env=server.environment(),
            )
        return self

    def kill(self):
        self.process.kill()
        self.process.wait()

    def has_ended(self):
        return self.process.poll() is not None

    def said(self):
        return self.log.read_text(errors="replace")


@contextlib.contextmanager
def running(options, root, work, kafka_libs, more=""):
    """Gives the target and the brokers' processes. `more` is appended to each broker's properties."""
    ports = {node: (server.free_port(), server.free_port()) for node in NODES}
    voters = ",".join(f"{node}@127.0.0.1:{control_port}" for node, (_, control_port) in ports.items())
    brokers = []
    with contextlib.ExitStack() as stack:
        for node, (port, control_port) in ports.items():
            properties = work / f"broker-{node}.properties"
            data = work / f"data-{node}"
            properties.write_text(PROPERTIES.format(node=node, voters=voters, port=port, control_port=control_port, data=data) + more)
            command = server.kafka(kafka_libs, properties) if options.kafka else server.raudal(options, root, properties)
            brokers.append(Process(work / f"broker-{node}.log", command.copy).start())
            stack.callback(brokers[-1].kill)
        for broker, (port, _) in zip(brokers, ports.values()):
            server.await_port(broker.process, port, broker.log)
        yield server.Target(",".join(f"127.0.0.1:{port}" for port, _ in ports.values())), brokers
