"""A Flink job stops on Kafka with a savepoint, and resumes from it on Raudal after a migration."""

import collections
import contextlib
import pathlib
import re
import tempfile
from collections.abc import Iterator

from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient
from suitekit.launcher import Process

from .. import cluster, targets
from . import records
from .kills import SERVERS
from .programs import HERE, Tools, check, running, say, wait_for

TOPIC = "payments"
# Inside a transaction, and different in each partition.
LOG_STARTS = [101, 211, 307]


def run(tools: Tools) -> None:
    with contextlib.ExitStack() as stack:
        both = [cluster.running(it, tools.work, count=1, properties=SERVERS) for it in (tools.kafka, tools.raudal)]
        old, new = (stack.enter_context(it).bootstrap for it in both)
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir=tools.work)))
        records.create(old, TOPIC)
        migrate = ["-b", new, "migrate", "run", "--from", old]
        with records.writing(records.Writer(old, TOPIC, is_transactional=True)):
            trim(old)
            with running(Process(tools.work / "migrate.log", lambda: [tools.kcli, *migrate])):
                with reading(tools, old, folder / "kafka") as first:
                    wait_for("Flink to read", lambda: len(processed(first)) > 2000)
                ends = records.ends(old, TOPIC)
                wait_for("copies of unread records", lambda: sum(records.ends(new, TOPIC)) > sum(ends) + 1000)
        tools.run(*migrate, "--cut-over", "--quiet-for", "3s", "--yes", line_count=1)
        bounds = [records.bounds(it, TOPIC) for it in (old, new)]
        say(f"log start and end offsets in Kafka:  {bounds[0]}\nlog start and end offsets in Raudal: {bounds[1]}")
        with records.writing(records.Writer(new, TOPIC, is_transactional=True, label="later")):
            wait_for("new records", lambda: sum(records.ends(new, TOPIC)) > sum(end for _, end in bounds[1]) + 2000)
        last_values = {partition[-1].value.decode() for partition in records.read(new, TOPIC)}
        (savepoint,) = (folder / "kafka").iterdir()
        with reading(tools, new, folder / "raudal", savepoint) as second:
            wait_for("Flink to read to the end", lambda: last_values <= set(processed(second)))
        restored = sorted(set(re.findall(rf"{TOPIC}-(\d+), StartingOffset: (\d+)", second.log.read_text())))
        say(f"offsets in the savepoint: {[int(offset) for _, offset in restored]}")
        check_processed_once(old, new, processed(first), processed(second))
        check(bounds[0] == bounds[1], "the logs have different bounds")


def trim(bootstrap: str) -> None:
    wait_for("records to delete", lambda: min(records.ends(bootstrap, TOPIC)) > max(LOG_STARTS))
    admin = AdminClient(records.settings(bootstrap))
    starts = [TopicPartition(TOPIC, partition, offset) for partition, offset in enumerate(LOG_STARTS)]
    for deletion in admin.delete_records(starts).values():
        deletion.result()


@contextlib.contextmanager
def reading(tools: Tools, bootstrap: str, directory: pathlib.Path, *savepoint: pathlib.Path) -> Iterator[Process]:
    """Runs the job. At the end of the block, it stops with a savepoint in `directory`."""
    options = ["-Xmx512M", f"-Dlog4j.configuration=file:{targets.LOG4J}", f"-Djava.io.tmpdir={directory.parent}"]
    words = ["-cp", f"{tools.flink}/*", HERE / "Reading.java", bootstrap, TOPIC, directory, *savepoint]
    log = tools.work / f"flink-{directory.name}.log"
    with running(Process(log, lambda: ["java", *options, *words])) as job:
        yield job
        directory.mkdir()
        check(job.process.wait(240) == 0, f"Flink has failed; see {log}")


def processed(job: Process) -> list[str]:
    check(job.process.poll() in (None, 0), f"Flink has failed; see {job.log}")
    return re.findall(rf"^(?:{TOPIC}|later) \d+ x+$", job.log.read_text(), re.MULTILINE)


def check_processed_once(old: str, new: str, first: list[str], second: list[str]) -> None:
    def values(bootstrap: str, label: str, isolation: str) -> set[str]:
        every = (it.value.decode() for partition in records.read(bootstrap, TOPIC, isolation) for it in partition)
        return {value for value in every if value.startswith(label)}

    migrated, later = values(old, TOPIC, "read_committed"), values(new, "later", "read_committed")
    committed = migrated | later
    aborted = (values(old, TOPIC, "read_uncommitted") | values(new, "later", "read_uncommitted")) - committed
    say(f"committed: {len(migrated):,} records in Kafka and {len(later):,} later in Raudal; aborted: {len(aborted):,}")
    say(f"Flink processed {len(first):,} records on Kafka and {len(second):,} on Raudal")
    counts = collections.Counter(first + second)
    missing, unexpected = committed - counts.keys(), counts.keys() - committed
    duplicate_count = counts.total() - len(counts)
    verdict = f"{len(missing):,} missing, {duplicate_count:,} duplicated, {len(unexpected):,} aborted or deleted"
    check(not (missing or duplicate_count or unexpected), verdict)
    check(bool(aborted and migrated - set(first)), "no record was aborted, or none was unread at the savepoint")
    say(verdict)
