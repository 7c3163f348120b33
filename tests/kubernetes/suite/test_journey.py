"""The life of one cluster under one uninterrupted load. The notes of the test are its transcript."""

import time
from collections.abc import Iterator
from contextlib import contextmanager

from commands import assert_equal, wait_until
from load import TOPIC, Load, under_load
from release import Release


def images(release: Release) -> list[str]:
    return [pod["spec"]["containers"][0]["image"] for pod in release.pods().values()]


@contextmanager
def step(release: Release, load: Load, command: str) -> Iterator[None]:
    release.notes.append(f"$ {command}")
    before, started = release.containers(), time.monotonic()
    yield
    release.wait_until_healthy()
    restarted = ", ".join(sorted(release.restarted_since(before))) or "no pod"
    release.notes.append(f"  healthy after {time.monotonic() - started:.0f} s; restarted {restarted}")
    load.wait_for_progress()
    release.notes.append(f"  {load.verify()}")


def test_install_upgrade_rollback_lost_volume_and_drill_fail_no_produce(release: Release) -> None:
    release.notes.append("$ helm install kafka deploy/helm/raudal -f values.yaml")
    started = time.monotonic()
    release.install(topics=[TOPIC])
    assert_equal(release.ready_pods(), {"kafka-0", "kafka-1", "kafka-2"})
    release.notes.append(f"  3 pods ready after {time.monotonic() - started:.0f} s; the acks=all load starts")

    with under_load(release) as load:
        with step(release, load, "helm test kafka"):
            release.helm("test kafka")

        with step(release, load, "helm upgrade kafka deploy/helm/raudal -f values.yaml   # new image tag and config"):
            release.upgrade(image={"tag": "2"}, config={"num.partitions": 7})
            assert_equal(images(release), ["lab/raudal:2"] * 3)
            release.kcli("topic create upgraded")

        with step(release, load, "helm rollback kafka"):
            release.helm("rollback kafka")
            assert_equal(images(release), ["lab/raudal:1"] * 3)
            release.kcli("topic create rolled-back")
        partitions = {topic["name"]: topic["partitions"] for topic in release.query("topic list")}
        assert partitions["upgraded"] == 7 != partitions["rolled-back"], partitions

        with step(release, load, "kubectl delete pvc data-kafka-1 --wait=false; kubectl delete pod kafka-1 --now"):
            lost = release.voters()[1]
            release.lose_volume("kafka-1")
            wait_until("node 1 votes with its new volume", lambda: release.voters().get(1, lost) != lost)
            release.notes.append(f"  voter 1: directory {lost} replaced by {release.voters()[1]}")

        drill = f"drill kill --method kubectl --namespace {release.namespace} --restore --duration 20s --rate 100 -y"
        with step(release, load, f"kcli {drill}"):
            before = release.containers()
            report = release.query(drill)
            counts = ", ".join(f"{key} {report['verification'][key]}" for key in ("acknowledged", "found", "lost"))
            release.notes.append(f"  the drill's own records: {counts}")
        assert_equal(release.restarted_since(before), {f"kafka-{report['strikes'][0]['node']}"})
        release.notes.append("# the load stops")
