"""More and fewer brokers, where the first three are also the controllers."""

from commands import assert_contains, assert_equal, error_of, wait_until
from load import TOPIC, under_load
from release import Release


def set_up(release: Release) -> None:
    release.install(topics=[TOPIC])


def replica_lists(release: Release, topic: str = "load") -> list[list[int]]:
    return [sorted(row["replicas"]) for row in release.query("partition list") if row["topic"] == topic]


def draining_brokers(release: Release) -> list[int]:
    return [broker["id"] for broker in release.query("broker list") if broker["isDraining"]]


def test_replicas_follow_from_three_to_four_brokers_and_back(release: Release) -> None:
    containers, voters = release.containers(), release.voters()
    with under_load(release):
        release.upgrade(replicas=4)
        wait_until(
            "broker 3 has its share of the replicas",
            lambda: sum(3 in replicas and len(replicas) == 3 for replicas in replica_lists(release)) >= 4,
        )
        assert_equal(release.voters(), voters)
        release.upgrade(replicas=3)
        assert_equal(replica_lists(release), [[0, 1, 2]] * TOPIC["partitions"])
        assert_equal([broker["id"] for broker in release.query("broker list")], [0, 1, 2])
    assert_equal(release.containers(), containers)


def test_a_rollback_to_fewer_brokers_moves_the_only_replica_first(release: Release) -> None:
    with under_load(release):
        # After the previous test, this broker returns with the volume of a decommissioned one.
        release.upgrade(replicas=4)
        assert_equal(draining_brokers(release), [])
        release.kcli("topic create single --replica-assignment 3")
        release.kcli("produce single", "only copy\n")
        release.helm("rollback kafka")
    assert_equal(len(release.pods()), 3)
    assert_equal(release.kcli("consume single --from-beginning --max-messages 1"), "only copy\n")


def test_an_unfinished_removal_stops_no_pod_and_can_be_cancelled(release: Release) -> None:
    with under_load(release):
        release.upgrade(replicas=4)
        # A leader adds its recent produce rate to the throttle, so the records are produced to another broker.
        release.kcli("topic create large --replica-assignment 0")
        release.kcli("produce large", f"{'x' * 1000}\n" * 5000)
        release.kcli("partition move large/0 3 -y")
        wait_until("the partition has moved", lambda: replica_lists(release, "large") == [[3]])
        before = release.containers()
        error_of(lambda: release.upgrade("--timeout 60s", replicas=3, hooks={"decommissionThrottle": "1KiB/s"}))
        assert_equal(draining_brokers(release), [3])
        release.upgrade(replicas=4)
        assert_equal(draining_brokers(release), [])
    assert_equal(release.containers(), before)


def test_fewer_brokers_than_a_replication_factor_fail_the_upgrade(release: Release) -> None:
    with under_load(release):
        release.upgrade(replicas=4)
        release.kcli("topic create wide --replication-factor 4")
        before = release.containers()
        assert_contains(error_of(lambda: release.upgrade(replicas=3)), "wide")
    assert_equal(release.containers(), before)
    assert_equal(draining_brokers(release), [])


def test_a_refused_rollback_names_the_command_that_unblocks_the_release(release: Release) -> None:
    before = release.containers()
    assert_contains(error_of(lambda: release.helm("rollback kafka 1")), "wide")
    assert_contains(error_of(release.upgrade), "another operation")
    release.kubectl(release.kubectl("logs job/kafka-pre-rollback").rpartition("kubectl ")[2])
    release.upgrade()
    assert_equal(release.containers(), before)
