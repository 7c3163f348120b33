"""Volumes that are kept, replaced and lost. The journey has the loss of a single volume."""

from commands import assert_equal, assert_stays, in_background, wait_until
from load import TOPIC, under_load
from release import Release


def set_up(release: Release) -> None:
    # With this delay, only kcli can have replaced a voter.
    release.install(topics=[TOPIC], config={"raudal.quorum.auto.replace.delay.ms": 3600000})


def test_cluster_replace_gives_a_node_a_new_volume(release: Release) -> None:
    before = release.voters()
    with under_load(release):
        method = f"--method kubectl --namespace {release.namespace}"
        release.kcli(f"cluster replace node 1 {method} --while-running --wait 4m -y")
    after = release.voters()
    assert_equal([node for node in before if after[node] != before[node]], [1])
    release.kcli("audit load")


def test_cluster_replace_completes_a_waiting_replacement_and_keeps_the_new_volume(release: Release) -> None:
    lost = release.voters()[2]
    release.lose_volume("kafka-2")
    wait_until("the new disk waits", lambda: "has not yet been silent" in release.kubectl("logs kafka-2"))
    before = release.containers()
    release.kcli(f"cluster replace node 2 --method kubectl --namespace {release.namespace} --wait 4m -y")
    assert release.voters()[2] != lost
    assert_equal(release.containers(), before)


def test_records_survive_an_uninstall_and_a_new_install(release: Release) -> None:
    with under_load(release) as load:
        cluster_id = release.query("cluster info")["clusterId"]
    release.helm("uninstall kafka")
    wait_until("all pods are gone", lambda: not release.pods())
    release.install()
    release.wait_until_healthy()
    assert_equal(release.query("cluster info")["clusterId"], cluster_id)
    release.notes.append(load.verify())


def replace_pods(release: Release) -> None:
    """A rolling update does not get past a pod that is not ready."""
    release.kubectl("delete pod kafka-0 kafka-1 kafka-2 --ignore-not-found")
    wait_until("all pods run", lambda: len(release.containers()) == 3)


def restore_from_last_volume(release: Release) -> None:
    """Follows docs/kubernetes-values.md and docs/disaster-recovery.md."""
    config = "--config /etc/raudal/server.properties"
    release.upgrade(diagnosticMode=True)
    replace_pods(release)
    release.kubectl(f"exec kafka-2 -- raudal backup {config} --from-disk /tmp/newest.backup")
    backup = release.kubectl("exec kafka-2 -- base64 /tmp/newest.backup")
    for pod in release.pods():
        release.kubectl(f"exec --stdin {pod} -- sh -c 'base64 -d >/tmp/copy'", backup)
        release.kubectl(f"exec {pod} -- rm -rf /var/lib/raudal/data/quorum")
        release.kubectl(f"exec {pod} -- raudal format {config} --restore /tmp/copy")

    upgrade = in_background(lambda: release.upgrade(diagnosticMode=False))
    wait_until("the server is back", lambda: upgrade.done() or "sleep" not in release.kubectl("get sts kafka -o yaml"))
    replace_pods(release)
    upgrade.result()
    release.kcli(f"partition elect-unclean {release.kcli('topic list --internal -o name')} -y")


def test_two_empty_volumes_create_no_cluster_and_are_restored_from_the_third(release: Release) -> None:
    with under_load(release) as load:
        cluster_id = release.query("cluster info")["clusterId"]
    release.kubectl("scale statefulset kafka --replicas 0")
    wait_until("all pods are gone", lambda: not release.pods())
    release.kubectl("delete pvc data-kafka-0 data-kafka-1")
    release.kubectl("scale statefulset kafka --replicas 2")
    wait_until(
        "both pods say how to restore the cluster",
        lambda: all("--restore" in release.kubectl(f"logs kafka-{node}") for node in (0, 1)),
    )
    assert_stays("no pod is ready", lambda: not release.ready_pods(), 20)
    release.kubectl("scale statefulset kafka --replicas 3")
    assert_stays("no pod is ready with one volume of three", lambda: not release.ready_pods(), 20)

    restore_from_last_volume(release)
    release.wait_until_healthy()
    assert_equal(release.query("cluster info")["clusterId"], cluster_id)
    release.notes.append(load.verify())
