"""Applications that promise exactly once. Each starts its `workers`, says when it `is_done`, and gives its `verdict`."""

import collections
import contextlib
import json
import re
import urllib.request

from suitekit.launcher import Process, reserve_port
from suitekit.waiting import eventually

from .tools import Problem

# Records a second: little, so that brokers and applications share two cores.
RATE = 200
SMOKE_TEST = "org.apache.kafka.streams.tests.StreamsSmokeTest"
SMOKE_TOPICS = "data echo max min min-suppressed min-raw dif sum sws-raw sws-suppressed cnt avg tagg fk".split()


class Application:
    # Whether a worker may end by itself, with exit code 0.
    ends = False
    output = "numbers"
    # The folder of `apps`, if it is not named like the application.
    source = None

    def __init__(self, tools, java, work, seconds):
        self.tools = tools
        self.bootstrap = tools.target.bootstrap
        self.java = java
        self.work = work
        self.count = RATE * seconds
        # Killed now and then, like the brokers.
        self.workers = []
        self.others = []

    def create(self, *topics):
        for topic in topics:
            self.tools.topics("--create", "--topic", topic, "--partitions", "3", "--replication-factor", "3")

    def process(self, name, arguments):
        return Process(self.work / f"{name}.log", lambda: [*self.java, *arguments()]).start()

    def numbers(self, topic, isolation):
        return json.loads(self.tools.call("Numbers", self.bootstrap, "read", topic, isolation, server=False))

    def written(self):
        """How far the output has come, with markers and aborted records."""
        ends = self.tools.call("org.apache.kafka.tools.GetOffsetShell", "--topic", self.output).split()
        return sum(int(end.rsplit(":", 1)[1]) for end in ends)

    def is_done(self):
        return len(set(self.numbers("numbers", "read_committed"))) >= self.count

    def verdict(self, may_repeat=False):
        """Each number below `count` is committed once, and nothing else is."""
        read = collections.Counter(self.numbers("numbers", "read_committed"))
        good = set(range(self.count))
        lost, foreign = sorted(good - read.keys()), sorted(read.keys() - good)
        repeated = sorted(number for number, times in read.items() if times > 1)
        if lost or foreign or (repeated and not may_repeat):
            raise Problem(f"lost {len(lost)} {lost[:5]}, foreign {len(foreign)} {foreign[:5]}, repeated {len(repeated)} {repeated[:5]}")
        aborted = len(self.numbers("numbers", "read_uncommitted")) - read.total()
        return f"all {self.count} records, {len(repeated)} repeated; {aborted} aborted ones are hidden"


class Streams(Application):
    """Kafka Streams' own smoke test: its driver writes 20,000 records in 90 s and checks what its topology made of them."""

    output = "echo"
    source = "streams"
    # The settings of the group protocol.
    group = "session.timeout.ms=10000\nacceptable.recovery.lag=100000"

    def start(self):
        self.count = 20_000
        self.create(*SMOKE_TOPICS)
        # A commit after the timeout, 10 s unless set, is INVALID_TXN_STATE here as in Kafka, and that ends the instance.
        properties = self.work / "streams.properties"
        properties.write_text(f"""\
bootstrap.servers={self.bootstrap}
processing.guarantee=exactly_once_v2
replication.factor=3
commit.interval.ms=500
producer.transaction.timeout.ms=60000
{self.group}
""")
        for name in ("first", "second"):
            self.workers.append(self.process(name, lambda: [f"-Djava.io.tmpdir={self.work}", SMOKE_TEST, properties, "process"]))
        self.others.append(self.process("driver", lambda: ["SmokeDriver", self.bootstrap]))

    def is_done(self):
        for worker in self.workers:
            for line in re.findall(".*FATAL.*", worker.output()):
                raise Problem(f"{worker.log.name}: {line}")
        return not self.others[0].is_running()

    def verdict(self):
        said = self.others[0].output()
        if not re.search("^SUCCESS$", said, re.MULTILINE) or "THAN-GENERATED" in said:
            raise Problem(said[-1500:])
        counts = ", ".join(re.findall(r"record(?:Generated|Processed)=\d+", said))
        written = self.tools.call("Numbers", self.bootstrap, "count", "echo", "read_uncommitted", server=False).strip()
        return f"SUCCESS, {counts}; `echo` has {written} records with the aborted ones"


class StreamsGroup(Streams):
    """The same smoke test in a streams group, whose tasks the brokers assign."""

    group = "group.protocol=streams"


class Connect(Application):
    """A distributed worker with `exactly.once.source.support`, and the connector of `apps/connect`."""

    def start(self):
        self.create("numbers")
        self.url = f"http://127.0.0.1:{reserve_port()}"
        self.restarts = 0
        properties = self.work / "connect.properties"
        properties.write_text(f"""\
bootstrap.servers={self.bootstrap}
group.id=connect
listeners={self.url}
exactly.once.source.support=enabled
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
config.storage.topic=connect-configs
offset.storage.topic=connect-offsets
offset.storage.partitions=3
status.storage.topic=connect-status
status.storage.partitions=1
scheduled.rebalance.max.delay.ms=0
plugin.discovery=service_load
""")
        self.workers.append(self.process("worker", lambda: ["org.apache.kafka.connect.cli.ConnectDistributed", properties]))
        config = {"connector.class": "Counting", "exactly.once.support": "required", "tasks.max": 2}
        config |= {"topic": "numbers", "count": self.count, "rate": RATE}
        wait(self, "the connector is made", lambda: self.rest("PUT", "config", config))

    def rest(self, method, path, body=None):
        """None while the worker is starting or rebalancing."""
        data = body and json.dumps(body).encode()
        request = urllib.request.Request(f"{self.url}/connectors/counting/{path}", data, {"Content-Type": "application/json"}, method=method)
        with contextlib.suppress(OSError), urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30) as response:
            return json.load(response)

    def is_done(self):
        """Connect leaves a task that failed to its operator."""
        status = self.rest("GET", "status") or {"tasks": []}
        if any(task["state"] == "FAILED" for task in status["tasks"]):
            self.restarts += 1
            self.rest("POST", "restart?includeTasks=true&onlyFailed=true")
        return super().is_done()

    def verdict(self):
        return f"{super().verdict()}; failed tasks were restarted {self.restarts} times"


class Flink(Application):
    """KafkaSink with EXACTLY_ONCE in a mini cluster. After a kill it is restored from its newest checkpoint."""

    ends = True

    def start(self):
        self.create("numbers")
        self.restores = 0
        self.workers.append(self.process("flink", self.arguments))
        wait(self, "the first checkpoint", self.newest)

    def newest(self):
        complete = sorted(self.work.glob("checkpoints/*/chk-*/_metadata"), key=lambda path: int(path.parent.name[4:]))
        return [path.parent for path in complete[-1:]]

    def arguments(self):
        self.restores += len(self.newest())
        counting = ["Counting", self.bootstrap, "numbers", self.count, RATE, self.work / "checkpoints", *self.newest()]
        return [f"-Djava.io.tmpdir={self.work}", *counting]

    def is_done(self):
        return not self.workers[0].is_running()

    def verdict(self):
        return f"{super().verdict()}; restored {self.restores} times"


class Spark(Application):
    """Its source reads committed records between aborted ones. Its sink has no transactions, and may repeat records."""

    def start(self):
        self.create("input", "numbers")
        self.tools.java.run("Numbers", [self.bootstrap, "write", "input", str(self.count)], "", WAIT_S).check_returncode()
        opened = [f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in ("sun.nio.ch", "java.nio", "java.lang.invoke")]
        copying = ["Copying", self.bootstrap, "input", "numbers", RATE, self.work / "checkpoints"]
        self.workers.append(self.process("spark", lambda: [*opened, f"-Djava.io.tmpdir={self.work}", *copying]))
        wait(self, "the first batch", (self.work / "checkpoints/commits/0").exists)

    def verdict(self):
        return super().verdict(may_repeat=True)


APPLICATIONS = {"streams": Streams, "streams-group": StreamsGroup, "connect": Connect, "flink": Flink, "spark": Spark}
WAIT_S = 420
PAUSE_S = 1


def wait(application, what, is_so):
    def holds():
        result = is_so()
        check_alive(application)
        return result

    eventually(what, holds, WAIT_S, PAUSE_S)


def check_alive(application):
    for worker in application.workers:
        if not (application.ends and worker.process.poll() in (None, 0)):
            worker.check_running()
