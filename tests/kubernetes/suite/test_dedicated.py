"""Three brokers and three dedicated controllers."""

from commands import assert_contains, assert_equal, error_of, wait_until
from load import TOPIC, under_load
from release import Release


def set_up(release: Release) -> None:
    release.install(topics=[TOPIC], controllers={"dedicated": True})


def test_an_upgrade_restarts_brokers_and_controllers_without_a_failed_produce(release: Release) -> None:
    before = release.containers()
    with under_load(release):
        release.upgrade(image={"tag": "2"})
    assert_equal(len(release.restarted_since(before)), 6)
    assert_equal(set(release.voters()), {1000, 1001, 1002})


def test_the_active_controller_recovers_from_a_lost_volume(release: Release) -> None:
    leader = release.query("quorum status")["leader"]
    lost = release.voters()[leader]
    with under_load(release):
        release.lose_volume(f"kafka-controller-{leader - 1000}")
        wait_until("it votes with its new volume", lambda: release.voters().get(leader, lost) != lost)


def test_a_change_of_roles_fails_the_upgrade(release: Release) -> None:
    before = release.containers()
    error_of(lambda: release.upgrade(controllers={"dedicated": False}))
    assert_contains(release.kubectl("logs job/kafka-pre-upgrade"), "controllers.dedicated")
    assert_equal(release.containers(), before)
