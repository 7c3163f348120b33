"""`kubectl drain` on a cluster of one node."""

from commands import in_background, wait_until
from release import Release


def drain_node(release: Release) -> None:
    """Evicts the release's brokers, and checks that at most one of them is unready at any time."""
    before = release.containers()
    selector = f"group={release.namespace},app.kubernetes.io/component=broker"
    drain = in_background(lambda: release.kubectl(f"drain lab --delete-emptydir-data --pod-selector {selector}"))

    def is_drained() -> bool:
        assert len(release.ready_pods()) >= len(before) - 1, "two pods were evicted at once"
        return drain.done()

    try:
        wait_until("a pod is evicted", lambda: drain.done() or release.containers() != before)
    finally:
        # There is no other node for the new pods. The drain continues with the pods that it has listed.
        release.kubectl("uncordon lab")
    wait_until("the drain has ended", is_drained, 400)
    drain.result()
