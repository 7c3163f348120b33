"""TLS and SASL/SCRAM from Secrets, and ACLs from values."""

import secrets
import ssl

from certificates import CA, renew_tls_secret
from commands import assert_contains, assert_equal, error_of, run, wait_until
from load import TOPIC, under_load
from release import Release

# The punctuation has to survive the shell, a properties file and a JAAS entry.
PASSWORDS = {"admin": secrets.token_hex(), "app": f"{secrets.token_hex()} \"$,=]\\", "nodes": secrets.token_hex()}
ACLS = [
    {"principal": "User:app", "kind": "topic", "name": "load", "operations": ["read", "write"]},
    {"principal": "User:app", "kind": "group", "name": "load", "operations": ["read"]},
]
APP_CONFIG = {
    "security.protocol": "SASL_SSL",
    "ssl.ca.location": f"{CA}/ca.crt",
    "sasl.mechanism": "SCRAM-SHA-512",
    "sasl.username": "app",
    "sasl.password": PASSWORDS["app"],
}


def login(user: str, password: str) -> str:
    config = APP_CONFIG | {"sasl.username": user, "sasl.password": password}
    return " ".join(f"-X '{key}={value}'" for key, value in config.items())


def set_up(release: Release) -> None:
    renew_tls_secret(release)
    for name, password in PASSWORDS.items():
        release.kubectl(f"create secret generic {name} --from-literal 'password={password}'")
    users = [{"name": name, "secretName": name} for name in ("admin", "app")]
    auth = {"enabled": True, "nodeSecret": "nodes", "users": users, "superUsers": ["admin"]}
    release.install(tls={"enabled": True}, auth=auth, topics=[TOPIC], acls=ACLS)
    release.kcli_options = login("admin", PASSWORDS["admin"])


def test_clients_need_the_right_password(release: Release) -> None:
    release.helm("test kafka")
    assert_contains(release.kubectl("exec kafka-0 -- kcli topic list"), "load")
    assert_contains(error_of(lambda: release.kcli(f"{login('app', 'wrong')} topic list")).lower(), "authentication")
    anonymous = f"kcli -b {release.bootstrap} -X security.protocol=SSL -X ssl.ca.location={CA}/ca.crt topic list"
    assert_contains(error_of(lambda: run(*anonymous.split(), "--timeout=10s")), "SASL")


def test_topics_and_acls_follow_the_values_without_a_restart(release: Release) -> None:
    def produce() -> str:
        return release.kcli(f"{login('app', PASSWORDS['app'])} produce orders", "first\n")

    before = release.containers()
    orders = {"name": "orders", "partitions": 2, "configs": {"retention.ms": 86400000}}
    release.upgrade(topics=[TOPIC, orders], acls=[*ACLS, ACLS[0] | {"name": "orders"}])
    assert_contains(release.kcli("config get topic/orders retention.ms -o json"), '"86400000"')
    produce()

    release.upgrade(topics=[TOPIC], acls=ACLS, prune=["acls"])
    assert_contains(error_of(produce), "TOPIC_AUTHORIZATION_FAILED")
    assert_equal(release.kcli("consume orders --from-beginning --max-messages 1"), "first\n")
    assert_equal(release.containers(), before)


def test_a_replaced_tls_secret_is_served_without_a_restart(release: Release) -> None:
    before = release.containers()
    addresses = [(f"{pod}.kafka-nodes.{release.domain}", port) for pod in before for port in (9092, 9093, 9094, 9644)]
    with under_load(release, APP_CONFIG):
        certificate = renew_tls_secret(release)
        wait_until(
            "every port presents the new certificate",
            lambda: all(ssl.get_server_certificate(address, timeout=30) == certificate for address in addresses),
        )
    assert_equal(release.containers(), before)


def test_a_secured_cluster_survives_an_upgrade_and_a_lost_volume(release: Release) -> None:
    before, lost = release.containers(), release.voters()[0]
    with under_load(release, APP_CONFIG):
        release.upgrade(image={"tag": "2"})
        release.lose_volume("kafka-0")
        wait_until("node 0 votes with its new volume", lambda: release.voters().get(0, lost) != lost)
    assert_equal(release.restarted_since(before), set(before))
