"""The Java client, kcat and kcli. No settings name the mechanism, because GSSAPI is the default."""

import functools
import os
import pathlib
import subprocess

from brokers import CLIENTS, TLS, flags, keytab_module, module
from commands import run, write
from realms import HOME
from suitekit.launcher import properties

BASE = {"security.protocol": "SASL_PLAINTEXT", "sasl.kerberos.service.name": "kafka"}
JAVA_TLS = {"security.protocol": "SASL_SSL", "ssl.truststore.type": "PEM", "ssl.truststore.location": "ca.pem"}
KCAT_TLS = {"security.protocol": "SASL_SSL", "ssl.ca.location": "ca.pem"}


def keytab(user, realm=HOME, file=None, more=""):
    return BASE | {"sasl.jaas.config": keytab_module(file or user, f"{user}@{realm}", more)}


def cache(name, more=""):
    return BASE | {"sasl.jaas.config": module(f'useTicketCache=true ticketCache="{name}" {more}')}


def librdkafka(user, realm=HOME):
    return BASE | {"sasl.kerberos.keytab": f"{user}.keytab", "sasl.kerberos.principal": f"{user}@{realm}"}


def address(cluster, settings):
    port = TLS if settings["security.protocol"] == "SASL_SSL" else CLIENTS
    return settings.get("bootstrap.servers", f"{cluster.host}:{port}")


def with_address(cluster, settings):
    return settings | {"bootstrap.servers": address(cluster, settings)}


@functools.cache
def jvm(config):
    source = pathlib.Path(__file__).with_name("RoundTrip.java")
    command = ["java", "-XX:+UseSerialGC", f"-Djava.security.krb5.conf={os.path.abspath(config)}", source]
    with open("java.log", "a") as log:
        return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)


def java(cluster, settings, error=None, reauthentications=0, config="krb5.conf"):
    write("java.properties", properties(with_address(cluster, settings)))
    print("java.properties", cluster.new_topic(), reauthentications, file=jvm(config).stdin, flush=True)
    outcome = jvm(config).stdout.readline().strip()
    assert error in outcome if error else outcome == "ok", outcome
    return error and outcome


def kcat(cluster, settings):
    own_cache = f"KRB5CCNAME=kcat-{settings['sasl.kerberos.principal']}.cache"
    return ["env", own_cache, "kcat", "-b", address(cluster, settings), "-m", "60", *flags(settings)]


def kcat_round_trip(cluster, settings):
    command = [*kcat(cluster, settings), "-t", cluster.new_topic()]
    for partition in "012":
        run(*command, "-P", "-p", partition, stdin=f"{partition}\n")
    records = run(*command, "-C", "-e")
    assert sorted(records.split()) == list("012"), records


def kcli(cluster, settings, *words):
    return ["kcli", "-b", address(cluster, settings), *flags(settings), *words]


def kcli_round_trip(cluster, settings, prefix=()):
    topic = cluster.new_topic()
    run(*prefix, *kcli(cluster, settings, "produce", topic), stdin="uno\n")
    records = run(*prefix, *kcli(cluster, settings, "consume", topic, "--from-beginning", "-n", "1"))
    assert records == "uno\n", records
