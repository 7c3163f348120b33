"""Volumes that fill up."""

from commands import assert_equal, error_of, wait_until
from release import Release


def topics(retention: str) -> list[dict[str, object]]:
    return [{"name": "large", "partitions": 1, "configs": {"segment.bytes": "1MiB", "retention.bytes": retention}}]


def test_an_upgrade_shortens_the_retention_while_the_volumes_are_full(release: Release) -> None:
    release.install(storage={"size": "200Mi"}, config={"log.retention.check.interval.ms": 1000}, topics=topics("1GiB"))
    before = release.containers()
    error_of(lambda: release.kcli("perf produce large -n 2500 --size 100KiB -X delivery.timeout.ms=30000"))
    wait_until("a pod is unready", lambda: len(release.ready_pods()) < 3)
    release.upgrade(topics=topics("10MiB"))
    release.wait_until_healthy()
    release.kcli("produce large", "accepted again\n")
    assert_equal(release.containers(), before)
