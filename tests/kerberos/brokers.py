"""Kerberized clusters of Raudal and of Kafka, from the same configuration. Each starts at its first use."""

import functools
import os
from pathlib import Path

import realms
from commands import run, write
from harness import certificates
from harness.server import STOP_S
from suitekit.launcher import Kafka, Node, Raudal, properties, replication

# CLIENTS has a sasl.jaas.config and the default rules. TLS has a JAAS file, rules and re-authentication.
CLIENTS, TLS, NODES = 9092, 9095, 9094
PORTS = {"CLIENTS": CLIENTS, "TLS": TLS, "NODES": NODES, "CONTROLLER": 9093}
RAUDAL = Raudal(Path("raudal"))
JAAS = "listener.name.clients.gssapi.sasl.jaas.config"
PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="a" user_admin="a";'


def module(options):
    return f"com.sun.security.auth.module.Krb5LoginModule required {options};"


def keytab_module(keytab, principal, more=""):
    path = os.path.abspath(f"{keytab}.keytab")
    return module(f'useKeyTab=true storeKey=true keyTab="{path}" principal="{principal}" {more}')


def host(node):
    return f"broker-{node}.example.test"


def principal(node):
    return f"kafka/{host(node)}@{realms.HOME}"


def create_keys():
    certificates.request("ca.pem", "ca.key", "ca")
    extensions = ["-addext", "basicConstraints=CA:FALSE", "-addext", "subjectAltName=DNS:*.example.test"]
    certificates.request("broker.crt", "broker.key", "broker", "-CA", "ca.pem", "-CAkey", "ca.key", *extensions)
    write("broker.pem", run("cat", "broker.key", "broker.crt"))
    for node in range(1, 7):
        for service in ("kafka", "HTTP"):
            realms.add(f"{service}/{host(node)}", f"broker-{node}")


def new_node(number, name="broker", server=RAUDAL):
    return Node(server, number, Path(f"{name}-{number}"), PORTS, host(number))


def configure(node, cluster, changes=None):
    """Returns the prefix for the server's command."""
    login = keytab_module(f"broker-{node.number}", principal(node.number))
    settings = {
        "listener.security.protocol.map":
            "CLIENTS:SASL_PLAINTEXT,TLS:SASL_SSL,NODES:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "inter.broker.listener.name": "NODES",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "sasl.mechanism.controller.protocol": "PLAIN",
        "sasl.kerberos.service.name": "kafka",
        JAAS: login,
        "listener.name.tls.sasl.kerberos.principal.to.local.rules":
            "RULE:[1:$1@$0](.*@PARTNER[.]TEST)s/@.*/-partner/,DEFAULT",
        "listener.name.tls.gssapi.connections.max.reauth.ms": 3000,
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": os.path.abspath("broker.pem"),
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:admin",
        "group.initial.rebalance.delay.ms": 0,
        "offsets.topic.num.partitions": 1,
        "transaction.state.log.num.partitions": 1,
        "transaction.state.log.min.isr": 1,
    }
    for listener in ("nodes", "controller"):
        settings[f"listener.name.{listener}.sasl.enabled.mechanisms"] = "PLAIN"
        settings[f"listener.name.{listener}.plain.sasl.jaas.config"] = PLAIN
    node.configure(node.properties(cluster) + replication(len(cluster)) + properties(settings | (changes or {})))
    return jvm_options(write(f"{node.folder}.jaas", f"KafkaServer {{\n  {login}\n}};\n"))


def system_properties(jaas_file):
    return [f"-Djava.security.krb5.conf={os.environ['KRB5_CONFIG']}", f"-Djava.security.auth.login.config={jaas_file}"]


def jvm_options(jaas_file):
    """The prefix for commands that find both files only as a JVM would."""
    return ["env", "--unset", "KRB5_CONFIG", f"KAFKA_OPTS={' '.join(system_properties(jaas_file))}"]


def flags(settings):
    return [word for line in properties(settings).splitlines() for word in ("-X", line)]


class Cluster:
    def __init__(self, numbers, server=RAUDAL):
        self.node, self.host, self.topics = numbers[0], host(numbers[0]), 0
        self.brokers = [new_node(number, server=server) for number in numbers]
        self.prefixes = {broker: configure(broker, self.brokers) for broker in self.brokers}
        self.restart()
        own = f"topic-{self.node}-"
        for user in ("ana", "eva-partner"):
            self.admin("acl", "create", user, "--producer", "--consumer", "--topic", own, "--group", own, "--prefixed")

    def restart(self, *variables):
        for broker, prefix in self.prefixes.items():
            if broker.process:
                broker.stop(STOP_S)
            broker.start([*prefix, *variables])
        for broker in self.brokers:
            broker.await_response()
        self.admin("cluster", "health", "--wait", "120s", "--min-brokers", str(len(self.brokers)))

    def admin(self, *words, stdin=""):
        """Runs kcli without Kerberos."""
        login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": PLAIN}
        return run("kcli", "-b", f"{self.host}:{NODES}", "--timeout", "120s", *flags(login), *words, stdin=stdin)

    def new_topic(self):
        self.topics += 1
        topic = f"topic-{self.node}-{self.topics}"
        self.admin("topic", "create", topic, "--partitions", "3")
        return topic

    def logged(self, text):
        """Waits for the first broker to log the text, and returns the last such line."""
        broker = self.brokers[0]
        broker.until(f"the log has {text!r}", lambda: text in broker.output())
        return [line for line in broker.output().splitlines() if text in line][-1]


@functools.cache
def three_brokers():
    return Cluster([1, 2, 3])


@functools.cache
def one_broker():
    return Cluster([4])


@functools.cache
def aliased_broker():
    return Cluster([6])


@functools.cache
def kafka():
    options = ["-Xmx512m", "-XX:+UseSerialGC", *system_properties(os.path.abspath("broker-5.jaas"))]
    return Cluster([5], Kafka(Path(os.environ["CLASSPATH"]).parent, options))
