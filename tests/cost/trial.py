"""One set-up, inside the namespaces that `run` has created. Each zone has a broker and its share of the clients."""

import functools
import itertools
import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

import network
from confluent_kafka.admin import AdminClient, NewTopic
from harness.proc import cpu_seconds
from harness.targets import Kafka, Raudal
from network import address, inside
from setups import SETUPS, Setup
from slow_bucket import SlowBucket
from suitekit.launcher import Node
from suitekit.waiting import eventually

HERE = Path(__file__).resolve().parent
ZONES = [1, 2, 3]
BOOTSTRAP = ",".join(f"{address(zone)}:9092" for zone in ZONES)
PORTS = {"PLAINTEXT": 9092, "CONTROLLER": 9093, "SSL": 9094}
RECORD_BYTES = 32_000
WARM_UP_S = 20
FAULT_S = 5
# The clients' JIT compilers work in bursts for minutes. On two cores, those would make the bucket's writes time out.
IDLE_COMPILER = ["-XX:ThreadPriorityPolicy=1", "-XX:CompilerThreadPriority=19"]

Report = Callable[[], dict[str, float]]


def create_network() -> None:
    """The names have the form of Compute Engine's, and each zone counts the packets that it sends to the others."""
    network.create(ZONES)
    hosts = [f"{address(zone)} vm.zone-{zone}.c.project.internal" for zone in ZONES]
    Path("hosts").write_text("\n".join([f"127.0.0.1 localhost {os.uname().nodename}", *hosts, ""]))
    subprocess.run(["mount", "--bind", "hosts", "/etc/hosts"], check=True)
    for zone in ZONES:
        others = ", ".join(address(other) for other in ZONES if other != zone)
        chain = f"chain sent {{ type filter hook output priority 0; ip daddr {{ {others} }} counter; }}"
        subprocess.run([*inside(zone), "nft", f"table ip zones {{ {chain}; }}"], check=True)


def count_crossing_bytes() -> int:
    rules = [subprocess.check_output([*inside(zone), "nft", "list ruleset"], text=True) for zone in ZONES]
    return sum(int(text.split(" bytes ")[1].split()[0]) for text in rules)


def properties(zone: int, setup: Setup) -> str:
    bucket = f"""
raudal.remote.url=s3://raudal
raudal.remote.endpoint={os.environ["BUCKET_TLS_ENDPOINT"]}
raudal.remote.region=local
raudal.remote.s3.path.style.enable=true
raudal.remote.s3.access.key.id=raudal
raudal.remote.s3.secret.access.key={os.environ["BUCKET_SECRET"]}"""
    return f"""\
broker.rack=zone-{zone}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL
inter.broker.listener.name=SSL
ssl.keystore.type=PEM
ssl.keystore.location={Path.cwd()}/key.pem
ssl.truststore.type=PEM
ssl.truststore.location={Path.cwd()}/certificate.pem
min.insync.replicas=2
offsets.topic.num.partitions=3
{setup.server_settings}
{bucket if setup.uses_bucket else ""}
"""


def start(zone: int, name: str, command: list[str]) -> subprocess.Popen[bytes]:
    with open(f"{name}{zone}.out", "wb") as output, open(f"{name}{zone}.log", "wb") as log:
        return subprocess.Popen(inside(zone) + command, stdin=subprocess.PIPE, stdout=output, stderr=log)


def start_brokers(target: Kafka | Raudal, setup: Setup) -> list[Node]:
    names = ",".join(f"IP:{address(zone)}" for zone in ZONES)
    request = (
        "req -x509 -days 1 -nodes -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -keyout key.pem -out certificate.pem"
        f" -subj /CN=broker -addext subjectAltName={names} -addext basicConstraints=critical,CA:FALSE"
    )
    subprocess.run(["openssl", *request.split()], check=True, capture_output=True)
    Path("key.pem").write_text(Path("key.pem").read_text() + Path("certificate.pem").read_text())
    brokers = [Node(target, zone, Path(f"broker{zone}"), PORTS, address(zone)) for zone in ZONES]
    for broker in brokers:
        broker.configure(broker.properties(brokers) + properties(broker.number, setup))
        broker.start(inside(broker.number))
    admin = AdminClient({"bootstrap.servers": BOOTSTRAP, "log_level": 0})
    eventually("all brokers are listed", lambda: len(admin.list_topics(timeout=120).brokers) == len(ZONES), 120, 0.5)
    config = {"raudal.remote.replication.enable": "true"} if setup.uses_bucket else {}
    for created in admin.create_topics([NewTopic("load", 9, 3, config=config), NewTopic("other", 3, 3)]).values():
        created.result()
    return brokers


@functools.cache
def read_acknowledgements() -> list[tuple[str, int, int]]:
    """Called after the last measurement, because parsing takes CPU."""
    lines = [line.split() for zone in ZONES for line in Path(f"java{zone}.out").read_text().split("\n")[:-1]]
    if any(line[0] == "failed" for line in lines):
        sys.exit("a record was not acknowledged")
    return [(topic, int(at), int(latency)) for topic, at, latency in lines]


def acknowledgements(topic: str, began: float, ended: float) -> list[tuple[int, int]]:
    """The time in ms and the latency in µs of each record that was acknowledged in this period."""
    records = [(at, latency) for name, at, latency in read_acknowledgements() if name == topic]
    return sorted(record for record in records if began * 1000 <= record[0] < ended * 1000)


def p99_ms(records: list[tuple[int, int]]) -> float:
    return round(sorted(latency for _, latency in records)[len(records) * 99 // 100] / 1000, 1)


def measure(seconds: float, brokers: list[Node], bucket: SlowBucket) -> Report:
    def read() -> tuple[float, ...]:
        cpu_s = sum(cpu_seconds(broker.process.pid) for broker in brokers)
        return time.time(), count_crossing_bytes(), cpu_s, bucket.writes, bucket.others

    def report() -> dict[str, float]:
        elapsed_s, crossing_bytes, cpu_s, writes, others = (b - a for a, b in zip(before, after, strict=True))
        load, other = (acknowledgements(topic, before[0], after[0]) for topic in ("load", "other"))
        produced_bytes = len(load) * RECORD_BYTES
        return {
            "mb_per_s": round(produced_bytes / elapsed_s / 1e6, 1),
            "crossings": round(crossing_bytes / produced_bytes, 3),
            "p99_ms": p99_ms(load),
            "other_p99_ms": p99_ms(other),
            "cpu_s_per_gb": round(cpu_s / produced_bytes * 1e9, 2),
            "writes_per_s": round(writes / elapsed_s, 1),
            "other_requests_per_s": round(others / elapsed_s, 1),
        }

    before = read()
    time.sleep(seconds)
    after = read()
    return report


def measure_fault(bucket: SlowBucket, hangs: bool) -> Report:
    def report() -> dict[str, float]:
        """The longest time without an acknowledgement, and the longest that a record has waited for its own."""
        records = acknowledgements("load", began - 1, ended)
        times = [at for at, _ in records] + [round(ended * 1000)]
        return {
            "pause_ms": max(later - earlier for earlier, later in itertools.pairwise(times)),
            "max_ms": round(max(latency for _, latency in records) / 1000),
        }

    began = time.time()
    bucket.is_stopped = not hangs
    if hangs:
        bucket.is_responding.clear()
    time.sleep(FAULT_S)
    ended = time.time()
    bucket.is_stopped = False
    bucket.is_responding.set()
    # The brokers return to the bucket.
    time.sleep(3 * FAULT_S)
    return report


def main() -> None:
    binary, libs, mb_per_s, seconds, name = sys.argv[1:]
    setup = SETUPS[name]
    create_network()
    bucket = SlowBucket(ZONES)
    brokers = start_brokers(Kafka(Path(libs)) if setup.is_kafka else Raudal(Path(binary)), setup)
    java = ["java", "-Xmx400m", "-XX:+UseSerialGC", "-XX:-UsePerfData", *IDLE_COMPILER, "-cp", f"{libs}/*"]
    records_per_s = float(mb_per_s) * 1e6 / RECORD_BYTES / len(ZONES)
    java += [f"{HERE}/ZoneClient.java", BOOTSTRAP, str(RECORD_BYTES), str(records_per_s)]
    clients = []
    for zone in ZONES:
        rack = f"zone-{zone}"
        racks = [rack * setup.has_zone_aware_producers, rack * setup.has_zone_aware_consumers]
        clients.append(start(zone, "java", java + racks))
    time.sleep(WARM_UP_S * (3 if setup.is_kafka else 1.5))
    reports = {"producers_alone": measure(float(seconds), brokers, bucket)}
    for zone, client in zip(ZONES, clients, strict=True):
        client.stdin.write(b"\n")
        client.stdin.flush()
        rack = f"zone-{zone}" * setup.has_zone_aware_consumers
        start(zone, "consumers", [sys.executable, f"{HERE}/consumers.py", BOOTSTRAP, rack])
    time.sleep(WARM_UP_S)
    reports["with_consumers"] = measure(float(seconds), brokers, bucket)
    if setup.breaks_bucket:
        reports |= {"bucket_hangs": measure_fault(bucket, True), "bucket_stops": measure_fault(bucket, False)}
    print(json.dumps({"setup": name} | {phase: report() for phase, report in reports.items()}), flush=True)
    for zone, broker in zip(ZONES, brokers, strict=True):
        broker.kill()
        shutil.rmtree(broker.data)
        # A fallback to direct replication explains a result that stands out.
        for line in broker.output().splitlines():
            if "WARN" in line and "bucket" in line:
                print(f"broker {zone}: {line}", file=sys.stderr)


main()
