"""An install that Helm gives up on, and a rollback that could delete records. One node is enough for both."""

from commands import assert_contains, assert_equal, error_of, wait_until
from release import Release


def set_up(release: Release) -> None:
    # The pod starts only when its load balancer has an address, which is after Helm's timeout.
    release.values |= {"replicas": 1, "controllers": {"replicas": 1}}
    release.values["external"] = {"enabled": True, "loadBalancerSourceRanges": ["0.0.0.0/0"]}
    assert_contains(error_of(lambda: release.install("--timeout 60s")), "post-install")
    release.assign_load_balancer("kafka-0-external", "10.88.255.3")
    release.wait_until_healthy()


def test_a_cluster_that_starts_after_the_timeout_is_still_recorded(release: Release) -> None:
    query = "get configmap kafka-cluster-id -o jsonpath={.data.clusterId}"
    wait_until("the cluster is recorded", lambda: release.kubectl(query), 60)
    assert_equal(release.kubectl(query), release.query("cluster info")["clusterId"])


def test_a_rollback_does_not_shorten_the_retention(release: Release) -> None:
    for retention in ("1d", "10d"):
        release.upgrade(topics=[{"name": "orders", "partitions": 1, "configs": {"retention.ms": retention}}])
    release.helm("rollback kafka")
    assert_contains(release.kcli("config get topic/orders retention.ms -o json"), '"864000000"')
