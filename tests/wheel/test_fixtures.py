"""The fixtures and `Cluster`, as an application's tests use them."""

import json
import os
import re
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from urllib.request import urlopen

import pytest
from confluent_kafka import Producer
from raudal import Cluster, KcliError

MANUAL = Path(__file__).parents[2] / "docs/testing.md"


def test_the_examples_of_the_manual_pass(tmp_path):
    section = MANUAL.read_text().split("\n## pytest\n")[1].split("\n## ")[0]
    (tmp_path / "test_manual.py").write_text("\n".join(re.findall(r"```python\n(.*?)```", section, re.DOTALL)))
    subprocess.run([sys.executable, "-m", "pytest"], cwd=tmp_path, check=True)


@pytest.mark.parametrize(("fault", "repair"), [("kill", "restart"), ("stop", "restart"), ("pause", "resume")])
def test_librdkafka_continues_at_the_new_leader(kafka_cluster, fault, repair):
    kafka_cluster.kcli("topic", "create", "orders")
    producer = Producer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "enable.idempotence": True})
    producer.produce("orders", "before")
    assert producer.flush(60) == 0

    former = kafka_cluster.leader("orders")
    getattr(kafka_cluster, fault)(former)
    producer.produce("orders", "after")
    assert kafka_cluster.leader("orders") != former
    getattr(kafka_cluster, repair)(former)

    assert producer.flush(60) == 0
    kafka_cluster.kcli("dev", "status")
    assert kafka_cluster.kcli("consume", "orders", "--from-beginning", "-n", 2) == "before\nafter\n"


def test_leader_says_why_there_is_none(kafka_cluster):
    kafka_cluster.kcli("topic", "create", "orders", "--replication-factor", 1)
    with pytest.raises(KcliError, match="UNKNOWN_TOPIC"):
        kafka_cluster.leader("payments")
    with pytest.raises(ValueError, match="no partition 7"):
        kafka_cluster.leader("orders", 7)
    kafka_cluster.stop(kafka_cluster.leader("orders"))
    with pytest.raises(TimeoutError, match="orders-0"):
        kafka_cluster.leader("orders", timeout=0)


@pytest.mark.raudal(topics={"orders": 2}, secure=True)
class TestMarkers:
    # kafka-python calls deprecated functions of importlib when it is imported.
    @pytest.mark.filterwarnings("ignore::DeprecationWarning")
    @pytest.mark.parametrize("secure", [True, pytest.param(False, marks=pytest.mark.raudal(secure=False))])
    def test_both_libraries_connect_with_their_configs(self, kafka_broker, secure):
        from kafka import KafkaProducer

        assert ("sasl.password" in kafka_broker.librdkafka_config) == secure
        producer = Producer(kafka_broker.librdkafka_config)
        producer.produce("orders", "one", partition=1)
        assert producer.flush(60) == 0
        with closing(KafkaProducer(**kafka_broker.kafka_python_config)) as other:
            assert other.send("orders", b"two", partition=1).get(60).offset == 1


def test_the_rest_proxy_lists_the_initial_topics():
    with Cluster(topics=["orders", "payments"], rest_proxy=True) as cluster:
        with urlopen(f"{cluster.rest_proxy_url}/topics") as response:
            assert sorted(json.load(response)) == ["orders", "payments"]


def test_invalid_topics_are_rejected_and_leave_nothing(tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    with pytest.raises(TypeError, match="a list"):
        Cluster(topics="orders")
    with pytest.raises(KcliError, match="not a name"):
        Cluster(topics=["not a name"])
    assert not list(tmp_path.iterdir())


def test_config_reaches_the_brokers():
    with Cluster(config={"num.partitions": 4, "auto.create.topics.enable": False}) as cluster:
        cluster.kcli("topic", "create", "orders")
        assert cluster.leader("orders", 3) == 1


def test_a_misspelled_config_gives_a_warning():
    with pytest.warns(UserWarning, match="did you mean num.partitions"):
        Cluster(config={"num.partition": 4}).close()


def test_a_failed_start_names_its_cause_and_leaves_nothing(tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    with pytest.raises(KcliError) as failure:
        Cluster(config={"num.partitions": "many"})
    assert "num.partitions" in failure.value.stderr
    assert not list(tmp_path.iterdir())


def test_kcli_ignores_the_settings_for_another_cluster(kafka_broker, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    monkeypatch.setenv("KCLI_PROFILE", "production")
    Path(".kcli.toml").write_text(f"bootstrap-server = '{kafka_broker.bootstrap_servers}'\nsecurity.protocol = 'SSL'\n")
    Path("my orders").write_text("año\n", encoding="utf-8")
    with Cluster() as cluster:
        cluster.kcli("topic", "create", "orders")
        cluster.kcli("produce", "orders", Path("my orders"))
        assert cluster.kcli("consume", "orders", "--from-beginning", "-n", 1) == "año\n"
    assert "orders" not in kafka_broker.kcli("topic", "list")
