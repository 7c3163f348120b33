"""Kerberized clusters of Raudal and of Kafka, from the same configuration. Each starts at its first use."""

import functools
import os
import socket

import realms
from commands import properties, run, start, until, write
from harness import certificates, server

# CLIENTS has a sasl.jaas.config and the default rules. TLS has a JAAS file, rules and re-authentication.
CLIENTS, TLS, NODES = 9092, 9095, 9094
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
    for node in range(1, 6):
        for service in ("kafka", "HTTP"):
            realms.add(f"{service}/{host(node)}", f"broker-{node}")


def configure(name, node, voters, changes=None):
    """Returns the prefix for the server's command, and its properties file."""
    login = keytab_module(f"broker-{node}", principal(node))
    ports = {"CLIENTS": CLIENTS, "TLS": TLS, "NODES": NODES, "CONTROLLER": 9093}
    settings = {
        "process.roles": "broker,controller",
        "node.id": node,
        "log.dirs": os.path.abspath(name),
        "controller.quorum.voters": ",".join(f"{voter}@{host(voter)}:9093" for voter in voters),
        "listeners": ",".join(f"{listener}://{host(node)}:{port}" for listener, port in ports.items()),
        "listener.security.protocol.map":
            "CLIENTS:SASL_PLAINTEXT,TLS:SASL_SSL,NODES:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "controller.listener.names": "CONTROLLER",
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
    for topics in ("default", "offsets.topic", "transaction.state.log"):
        settings[f"{topics}.replication.factor"] = len(voters)
    for listener in ("nodes", "controller"):
        settings[f"listener.name.{listener}.sasl.enabled.mechanisms"] = "PLAIN"
        settings[f"listener.name.{listener}.plain.sasl.jaas.config"] = PLAIN
    options = jvm_options(write(f"{name}.jaas", f"KafkaServer {{\n  {login}\n}};\n"))
    return options, write(f"{name}.properties", properties(settings | (changes or {})))


def jvm_options(jaas_file):
    """The prefix for commands that find both files only as a JVM would."""
    options = f"-Djava.security.krb5.conf={os.environ['KRB5_CONFIG']} -Djava.security.auth.login.config={jaas_file}"
    return ["env", "--unset", "KRB5_CONFIG", f"KAFKA_OPTS={options}"]


def flags(settings):
    return [word for line in properties(settings).splitlines() for word in ("-X", line)]


class Cluster:
    def __init__(self, nodes, command):
        self.node, self.host, self.topics = nodes[0], host(nodes[0]), 0
        self.brokers, self.commands = {}, {}
        for node in nodes:
            prefix, file = configure(f"broker-{node}", node, nodes)
            words = command(file)
            self.commands[node] = prefix, words
            self.brokers[node] = start(f"broker-{node}", *prefix, *words)
        self.await_brokers()
        own = f"topic-{self.node}-"
        for user in ("ana", "eva-partner"):
            self.admin("acl", "create", user, "--producer", "--consumer", "--topic", own, "--group", own, "--prefixed")

    def await_brokers(self):
        for node, broker in self.brokers.items():
            until(broker, functools.partial(is_listening, node))
        self.admin("cluster", "health", "--wait", "120s", "--min-brokers", str(len(self.brokers)))

    def restart(self, *variables):
        for node, (prefix, command) in self.commands.items():
            server.stop(self.brokers[node].process)
            self.brokers[node] = start(f"broker-{node}", *prefix, *variables, *command)
        self.await_brokers()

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
        broker = self.brokers[self.node]
        until(broker, lambda: text in broker.said())
        return [line for line in broker.said().splitlines() if text in line][-1]


def is_listening(node):
    with socket.socket() as probe:
        return probe.connect_ex((host(node), CLIENTS)) == 0


@functools.cache
def three_brokers():
    return Cluster([1, 2, 3], lambda file: ["raudal", file])


@functools.cache
def one_broker():
    return Cluster([4], lambda file: ["raudal", file])


@functools.cache
def kafka():
    def command(file):
        run("java", "kafka.tools.StorageTool", "format", "-t", server.CLUSTER_ID, "-c", file)
        return ["sh", "-c", 'exec java -Xmx512m -XX:+UseSerialGC $KAFKA_OPTS kafka.Kafka "$0"', file]

    return Cluster([5], command)
