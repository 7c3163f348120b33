"""Volumes that fill up."""

from commands import assert_equal, error_of, wait_until
from load import TOPIC, under_load
from release import Release


def topics(name: str, replicas: int, retention: str) -> list[dict[str, object]]:
    configs = {"segment.bytes": "1MiB", "retention.bytes": retention}
    return [TOPIC, {"name": name, "partitions": 1, "replicationFactor": replicas, "configs": configs}]


def set_up(release: Release) -> None:
    release.install(storage={"size": "200Mi"}, config={"log.retention.check.interval.ms": 1000}, topics=[TOPIC])


def fill(release: Release, name: str, replicas: int) -> None:
    release.upgrade(topics=topics(name, replicas, "1GiB"))
    error_of(lambda: release.kcli(f"perf produce {name} -n 2500 --size 100KiB -X delivery.timeout.ms=30000"))
    wait_until("a pod is unready", lambda: len(release.ready_pods()) < 3)


def test_an_upgrade_with_wait_repairs_one_full_volume_without_a_failed_produce(release: Release) -> None:
    before = release.containers()
    fill(release, "single", 1)
    with under_load(release):
        assert_equal(len(release.ready_pods()), 2)
        release.upgrade("--wait", topics=topics("single", 1, "10MiB"))
    release.kcli("produce single", "accepted again\n")
    assert_equal(release.containers(), before)


def test_an_upgrade_with_wait_repairs_volumes_that_are_all_full(release: Release) -> None:
    before = release.containers()
    fill(release, "large", 3)
    release.upgrade("--wait", topics=topics("large", 3, "10MiB"))
    release.wait_until_healthy()
    release.kcli("produce large", "accepted again\n")
    assert_equal(release.containers(), before)
