"""One node, and the features that need no more. It runs as an arbitrary user, as on OpenShift."""

import json

from commands import assert_contains, assert_equal, in_background, run, wait_until
from load import PARTITIONS, under_load
from release import Release

NODE_ADDRESS = "10.88.0.1"


def set_up(release: Release) -> None:
    release.install(
        replicas=1,
        controllers={"replicas": 1},
        topics=[{"name": "load", "partitions": PARTITIONS}, {"name": "rest", "partitions": 1}],
        schemaRegistry={"enabled": True},
        restProxy={"enabled": True},
        podSecurityContext={"runAsUser": 1000650000, "fsGroup": 1000650000},
    )


def curl(url: str, *options: str) -> str:
    return run("curl", "--silent", "--show-error", "--fail-with-body", "--location", url, *options)


def advertised_address(bootstrap: str) -> str:
    (broker,) = json.loads(run("kcli", "-b", bootstrap, "broker", "list", "-o", "json"))
    return f"{broker['host']}:{broker['port']}"


def test_pods_reach_the_broker_as_kafka_9092(release: Release) -> None:
    with under_load(release):
        release.helm("test kafka")
        assert_contains(release.kubectl("exec kafka-0 -- kcli -b kafka:9092 topic list"), "load")


def test_the_rack_is_the_zone_of_the_kubernetes_node(release: Release) -> None:
    assert_equal([broker["rack"] for broker in release.query("broker list")], ["lab-a"])


def test_threads_and_memory_follow_the_resources_of_the_pod(release: Release) -> None:
    configs = {config["name"]: config["value"] for config in release.query("config describe broker/0 --all")}
    assert_equal((configs["raudal.request.threads"], configs["raudal.memory.bytes"]), ("1", str(2 << 30)))


def test_the_console_the_schema_registry_and_the_rest_proxy_have_services(release: Release) -> None:
    assert_contains(curl(f"kafka-console.{release.domain}:9644/"), "<html")
    assert_contains(curl(f"kafka-console.{release.domain}:9644/api/v1/topics"), '"load"')

    subjects = f"kafka-registry.{release.domain}:8081/subjects"
    curl(f"{subjects}/names/versions", "--json", json.dumps({"schema": '"string"'}))
    assert_equal(json.loads(curl(subjects)), ["names"])

    header = "Content-Type: application/vnd.kafka.json.v2+json"
    curl(f"kafka-rest.{release.domain}:8082/topics/rest", "-H", header, "-d", '{"records": [{"value": 42}]}')
    assert_equal(release.kcli("consume rest --from-beginning --max-messages 1"), "42\n")


def test_a_broker_advertises_the_address_of_its_load_balancer(release: Release) -> None:
    upgrade = in_background(lambda: release.upgrade(external={"enabled": True}))
    wait_until("the pod needs an address", lambda: "kafka-0-external" in release.kubectl("logs kafka-0 -c configure"))
    release.assign_load_balancer("kafka-external", "10.88.255.1")
    release.assign_load_balancer("kafka-0-external", "10.88.255.2")
    upgrade.result()
    with under_load(release, {"bootstrap.servers": "10.88.255.1:9095"}):
        assert_equal(advertised_address("10.88.255.1:9095"), "10.88.255.2:9095")


def test_a_broker_advertises_its_node_port(release: Release) -> None:
    release.upgrade(external={"enabled": True, "type": "NodePort", "firstNodePort": 30010})
    with under_load(release, {"bootstrap.servers": f"{NODE_ADDRESS}:30010"}):
        assert_equal(advertised_address(f"{NODE_ADDRESS}:30010"), f"{NODE_ADDRESS}:30011")
