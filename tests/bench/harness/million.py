"""The metadata of a hundred brokers: three real controllers, one real broker, and stand-ins for the others."""

import json
import subprocess
import time

from . import proc
from .cluster import Cluster
from .session import Session

CONTROLLERS, STAND_INS = 3, 99
WIDTH = 100
GROUPS, CLIENTS = 20_000, 50_000
PATIENCE_S = 600

# Sessions last as long as Kafka's: the stand-ins send a heartbeat every 2 s.
COMMON = """\
auto.leader.rebalance.enable=false
broker.session.timeout.ms=9000
broker.heartbeat.interval.ms=2000
"""
# The members of the groups join, and send no heartbeat. Five programs replay each event on the same processors, so a
# registration may wait longer than the usual minute.
BROKER = """\
auto.create.topics.enable=false
initial.broker.registration.timeout.ms=600000
group.consumer.session.timeout.ms=900000
group.consumer.max.session.timeout.ms=900000
"""


class Apart(Cluster):
    """The last node is a broker, and the others are controllers."""

    def listeners(self, number):
        return ["CONTROLLER" if number <= CONTROLLERS else "PLAINTEXT"]

    @property
    def controllers(self):
        return self.nodes[:-1]

    @property
    def bootstrap(self):
        return self.nodes[-1].address

    def text(self, node):
        return node.properties(self.nodes) + COMMON + ("" if node in self.controllers else BROKER)

    def start(self):
        for node in self.nodes:
            node.start()


class StandIns:
    """The program that plays the other brokers, and tells the state of the cluster each second."""

    def __init__(self, tools, cluster):
        addresses = ",".join(node.address for node in cluster.controllers)
        command = [tools.load, "stand-ins", "--controllers", addresses, "--count", str(STAND_INS)]
        self.cluster = cluster
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)

    def until(self, holds):
        deadline = time.monotonic() + PATIENCE_S
        for line in self.process.stdout:
            state = json.loads(line)
            if holds(state):
                return state
            self.cluster.check_running()
            if time.monotonic() > deadline:
                raise RuntimeError(f"the cluster stays at {state}")
        raise RuntimeError("the stand-ins have ended")

    def are_live(self):
        return self.until(lambda state: state["own"] == STAND_INS and state["live"] == STAND_INS + 1)

    def kill(self):
        self.process.kill()
        self.process.wait()


def run(tools, target, say, count):
    cluster = Apart(target, tools.work, count=CONTROLLERS + 1)
    one, broker, stand_ins = Session(tools, target, cluster), cluster.nodes[-1], None
    topics = count // WIDTH

    def controllers_use():
        pids = [node.process.pid for node in cluster.controllers]
        cpu, most = max(map(proc.cpu_seconds, pids)), max(proc.rss_bytes(pid, "VmHWM:") for pid in pids)
        return f"the busiest controller has used {cpu:.0f} s of CPU; the most memory of one was {most / 1e9:.2f} GB"

    def of_broker(kind, **arguments):
        before = proc.cpu_seconds(broker.process.pid)
        row = one.load(kind, timeout=PATIENCE_S, **arguments)
        return f"{row['window_s']:.1f} s, {proc.cpu_seconds(broker.process.pid) - before:.1f} s of the broker's CPU"

    try:
        cluster.start()
        broker.await_response()
        # While it is alone, so that it coordinates all groups: a hundred times its share.
        one.load("create", topic="__consumer_offsets", partitions=50, replicas=1, configs="cleanup.policy=compact")
        stand_ins = StandIns(tools, cluster)
        stand_ins.are_live()
        say(f"{topics * WIDTH:,} partitions on {STAND_INS + 1} brokers are created: "
            f"{of_broker('topics', count=topics, partitions=WIDTH)}")
        before = stand_ins.until(lambda state: state["partitions"] >= topics * WIDTH)
        say(f"  {controllers_use()}")

        stand_ins.kill()
        cluster.kill_all()
        say("all are killed at once, and started again")
        cluster.start()
        stand_ins = StandIns(tools, cluster)
        say(f"  all brokers are in service after {stand_ins.are_live()['secs']:.0f} s")
        say(f"  all partitions have leaders after {stand_ins.until(lambda it: not it['offline'])['secs']:.0f} s")
        after = stand_ins.until(lambda state: not state["under_replicated"])
        say(f"  all are in sync after {after['secs']:.0f} s")
        say(f"  active controllers since the restart: {after['controller_epoch'] - before['controller_epoch']}")
        say(f"  {controllers_use()}")
        files = (path for node in cluster.controllers for path in node.folder.glob("data/**/*") if path.is_file())
        say(f"  each broker has read {after['received_bytes'] / STAND_INS / 1e6:.0f} MB; the largest entry has "
            f"{after['entry_bytes_max'] / 1e6:.1f} MB, the largest file {max(it.stat().st_size for it in files) / 1e6:.0f} MB")

        say(f"{GROUPS:,} groups get a member: {of_broker('groups', count=GROUPS, topics=topics)}")
        say(f"{CLIENTS:,} clients ask for a topic: {of_broker('listings', count=CLIENTS, topics=topics)}")
        say(f"10 clients ask for all topics: {of_broker('listings', count=10, topics=0)}")
        pings = one.load("pings", warmup=0, secs=20, on_start=stand_ins.kill)
        say(f"{STAND_INS} brokers die at once: a request to the last one waits {pings['ack_max_ms']:.0f} ms at most")
        say(f"  the most memory of that broker was {proc.rss_bytes(broker.process.pid, 'VmHWM:') / 1e9:.2f} GB")
    finally:
        if stand_ins:
            stand_ins.kill()
        cluster.kill_all()
        cluster.stop()
