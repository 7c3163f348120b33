"""Puts the consumers into the situations. All consumers of a situation run at the same time."""

import contextlib
import threading
import time
from collections.abc import Iterator, Sequence

from suitekit import launcher

from .cell import PAUSE_S, START_S, Cell, catch_up
from .clients import Client
from .cluster import RACKS, WITHIN_S, Cluster
from .consumer import Consumer
from .events import Event
from .logs import Log
from .topic import Topic

ZONE = RACKS[3]
WITH_RACK = "+rack"
# Long enough for a consumer that starts again at the end of a log to show it.
IDLE_S = 2
RECORD_INTERVAL_S = 0.25


def start(
    stack: contextlib.ExitStack, client: Client, topics: Sequence[Topic], label: str, rack: str = ""
) -> Consumer:
    cluster = topics[0].cluster
    bootstrap = launcher.bootstrap(list(cluster.brokers.values()))
    names = [topic.name for topic in topics]
    consumer = Consumer(client, bootstrap, rack, names, cluster.work / f"{label}.{client.name}.log")
    stack.callback(consumer.kill)
    return consumer


def read_logs(cluster: Cluster, logs: Sequence[Log], clients: Sequence[Client]) -> list[Cell]:
    """Each consumer reads each log to its end, waits there, and then gets one more record."""
    topics = [Topic(cluster, log.name) for log in logs]
    for log, topic in zip(logs, topics, strict=True):
        log.prepare(topic)
    for topic in topics:
        topic.await_records()
    with contextlib.ExitStack() as stack:
        cells = []
        for client in clients:
            for share in [[topic] for topic in topics] if client.process_per_log else [topics]:
                consumer = start(stack, client, share, share[0].name if client.process_per_log else "logs")
                cells += [Cell(topic.name, consumer, [topic]) for topic in share]
        catch_up(cells, START_S, to_end=True)
        time.sleep(IDLE_S)
        since = time.monotonic()
        for topic in topics:
            topic.write()
        catch_up(cells, PAUSE_S, to_end=True)
        for cell in cells:
            if cell.consumer.deliveries[cell.row].rejoins:
                cell.problem = cell.problem or "restarts after an error"
            cell.conclude(since)
    cluster.cleanup.close()
    return cells


def prepare_events(cluster: Cluster) -> None:
    """Raudal infers the consumers' zone, as with the Terraform module. On Kafka, they use the leader."""
    if not cluster.is_kafka:
        cluster.kcli("config", "set", "broker/default", f"raudal.client.rack.ranges={ZONE}:127.0.0.0/8")
    cluster.admin.describe_consumer_groups(["suite"], request_timeout=WITHIN_S)["suite"].exception()
    cluster.await_replicas()
    cluster.transfer("__consumer_offsets", 2)


def play_event(cluster: Cluster, event: Event, clients: Sequence[Client], rows: Sequence[str]) -> list[Cell]:
    """Each client has a consumer with default settings, and one with its rack."""
    steps = event.play(cluster, event)
    next(steps)
    topics = [Topic(cluster, name).create(replicas) for name, replicas in event.topics().items()]
    racks = {row: rack for row, rack in {event.name: "", event.name + WITH_RACK: ZONE}.items() if row in rows}
    with contextlib.ExitStack() as stack:
        cells = [
            Cell(row, start(stack, client, topics, row, rack), topics)
            for row, rack in racks.items() for client in clients if client.has_rack or not rack
        ]
        with producing(topics):
            catch_up_with_new_records(cells, topics, START_S)
            # By now, each consumer has settled on its replica.
            catch_up_with_new_records(cells, topics, PAUSE_S)
            for cell in cells:
                cell.problem = cell.problem and f"before the event: {cell.problem}"
            since = time.monotonic()
            for _ in steps:
                catch_up_with_new_records(cells, topics, PAUSE_S)
            # The consumers are sent back to the broker that has returned.
            time.sleep(IDLE_S)
            catch_up_with_new_records(cells, topics, PAUSE_S)
        if cluster.is_kafka:
            # During a restart, Kafka can store a retried record twice, although the producer is idempotent.
            for topic in topics:
                topic.records = topic.served() | topic.records
        catch_up(cells, PAUSE_S, to_end=True)
        for cell in cells:
            cell.conclude(since)
    return cells


def catch_up_with_new_records(cells: Sequence[Cell], topics: Sequence[Topic], seconds: float) -> None:
    for topic, count in [(topic, topic.written + 4) for topic in topics]:
        topic.await_acknowledgement(count)
    catch_up(cells, seconds)


@contextlib.contextmanager
def producing(topics: Sequence[Topic]) -> Iterator[None]:
    producer, is_over = topics[0].new_producer({"enable.idempotence": True}), threading.Event()

    def produce() -> None:
        while not is_over.wait(RECORD_INTERVAL_S):
            for topic in topics:
                topic.send(producer)
            producer.poll(0)

    thread = threading.Thread(target=produce)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()
    for topic in topics:
        topic.flush(producer)
