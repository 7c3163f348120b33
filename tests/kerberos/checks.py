"""The checks of tests/kerberos/run. Below a check that expects an error, the transcript quotes the message."""

import collections
import concurrent.futures
import contextlib
import glob
import os
import re
import secrets
import socket
import sys
import textwrap
import threading

import brokers
import realms
import wire
from brokers import CLIENTS, JAAS, aliased_broker, kafka, keytab_module, one_broker, principal, three_brokers
from clients import (
    BASE,
    JAVA_TLS,
    KCAT_TLS,
    address,
    cache,
    java,
    kcat,
    kcat_round_trip,
    kcli,
    kcli_round_trip,
    keytab,
    librdkafka,
    with_address,
)
from commands import attempt, fails, line_with, run, start, write
from realms import HOME, PARTNER
from suitekit.launcher import properties
from suitekit.report import Report

BURST = 300
report = Report("kerberos")


@contextlib.contextmanager
def checking(sentence):
    """Yields a function that quotes a message."""
    quotes = []
    with report.check(sentence):
        yield quotes.append
    for quote in filter(None, quotes):
        print(f"       > {quote.strip().replace(os.getcwd() + '/', '')}")


def check(sentence, function, *arguments, **options):
    with checking(sentence) as quote:
        quote(function(*arguments, **options))


def login_fails(cluster, settings, *parts, prefix=()):
    return fails([*prefix, *kcli(cluster, settings, "topic", "list")], *parts)


def indented_config():
    """The prefix for commands whose krb5.conf is indented as a whole."""
    return ["env", f"KRB5_CONFIG={write('indented.conf', textwrap.indent(run('cat', 'krb5.conf'), '  '))}"]


def without_library():
    folders = [realms.LIBRARIES, "/usr/lib/*-linux-gnu"]
    return emptied(file for folder in folders for file in glob.glob(f"{folder}/libgssapi_krb5.so.2"))


def emptied(files):
    """The prefix for commands to which these files appear empty."""
    mounts = "".join(f"mount --bind /dev/null '{file}'; " for file in files)
    return ["unshare", "--mount", "sh", "-ec", f'{mounts}exec "$@"', "-"]


def real_clients(cluster, unmapped):
    ana, eva = keytab("ana"), keytab("eva", PARTNER)
    check("Java produces and consumes with a keytab, with ACLs for User:ana", java, cluster, ana)
    check("Java with a ticket cache", java, cluster, cache("ana.cache"))
    check("Java without ACLs is denied", java, cluster, keytab("bob"), "AuthorizationException")
    check("Java with SASL_SSL, on a listener with a JAAS file", java, cluster, ana | JAVA_TLS)
    check("Java re-authenticates", java, cluster, ana | JAVA_TLS, reauthentications=2 * len(cluster.brokers))
    check("DEFAULT rejects the other realm", java, cluster, eva | {"max.block.ms": 10_000}, unmapped)
    check("a rule maps the other realm's eva to User:eva-partner", java, cluster, eva | JAVA_TLS)
    check("kcat produces and consumes", kcat_round_trip, cluster, librdkafka("ana"))
    check("kcat with SASL_SSL, from the other realm", kcat_round_trip, cluster, librdkafka("eva", PARTNER) | KCAT_TLS)
    denied = [*kcat(cluster, librdkafka("bob")), "-C", "-e", "-t", cluster.new_topic()]
    check("kcat without ACLs is denied", fails, denied, "authorization failed")
    no_cache = ["env", "KRB5CCNAME=missing"]
    for name, settings, prefix in [
        ("a keytab", ana, no_cache),
        ("a named ticket cache", cache("ana.cache"), no_cache),
        ("the default ticket cache", BASE | {"sasl.jaas.config": brokers.module("useTicketCache=true")}, []),
        ("librdkafka's keys for a keytab", librdkafka("ana"), no_cache),
        ("librdkafka's keys for a ticket cache", BASE, []),
        ("SASL_SSL, from the other realm", eva | JAVA_TLS, no_cache),
    ]:
        check(f"kcli produces and consumes with {name}", kcli_round_trip, cluster, settings, prefix)
    options = brokers.jvm_options(write("client.jaas", f"KafkaClient {{ {ana['sasl.jaas.config']} }};"))
    check("kcli with a JAAS file and krb5.conf in KAFKA_OPTS", kcli_round_trip, cluster, BASE, options + no_cache)


def tickets(cluster, replayed):
    def log_in(tokens, expected):
        return line_with(wire.log_in(cluster.host, tokens), expected)

    service, rejected = principal(cluster.node), "Authentication failed"
    with checking("a replayed login is rejected") as quote:
        tokens = wire.messages(service)
        log_in(tokens, "accepted")
        quote(log_in(tokens, replayed))
    check("an expired ticket is rejected", login_fails, cluster, cache(realms.expired_ticket(service)), rejected)
    check("a ticket for another service in the same keytab is rejected",
          log_in, wire.messages(f"HTTP/{cluster.host}"), rejected)
    check("a truncated ticket is rejected", log_in, [tokens[0][:100]], rejected)
    check("a valid ticket with the last message of another login is rejected",
          log_in, [wire.messages(service)[0], tokens[1]], rejected)


def raudal():
    """Three brokers of Raudal, with PLAIN between the nodes"""
    cluster = three_brokers()
    real_clients(cluster, unmapped="to no user")
    tickets(cluster, replayed="disconnected")
    with checking("the broker logs the causes") as quote:
        for cause in ("to no user", "replay", "expired", "HTTP/"):
            quote(cluster.logged(cause))
    with checking(f"{BURST} simultaneous logins succeed"), concurrent.futures.ThreadPoolExecutor(BURST) as pool:
        logins, barrier = [wire.messages(principal(1)) for _ in range(BURST)], threading.Barrier(BURST, timeout=60)
        outcomes = collections.Counter(pool.map(lambda tokens: wire.log_in(cluster.host, tokens, barrier.wait), logins))
        assert outcomes == {"accepted": BURST}, outcomes


def control():
    """Apache Kafka, with the same configuration"""
    # Kafka sends no error to a principal that no rule maps.
    real_clients(kafka(), unmapped="TimeoutException")
    tickets(kafka(), replayed="Authentication failed")


def java_files():
    """kcli logs in wherever Java does"""
    def both(cluster, settings, config):
        java(cluster, settings, config=config)
        kcli_round_trip(cluster, settings, ["env", f"KRB5_CONFIG={config}"])

    def options(text):
        return BASE | {"sasl.jaas.config": brokers.module(text)}

    def bootstrap(host):
        return ana | {"bootstrap.servers": f"{host}:{CLIENTS}"}

    cluster, ana, named = one_broker(), keytab("ana"), f'principal="ana@{HOME}"'
    # The cache may have a ticket for a key that another section has removed.
    realms.kinit("ana", "ana.cache")
    check("a broker whose name in reverse DNS differs", both, aliased_broker(), ana, "krb5.conf")
    realms.config("other", 88, realm=PARTNER, more=f"rdns = false\ndefault_keytab_name = FILE:{os.getcwd()}/ana.keytab")
    check("a broker whose name is an alias, with rdns = false", both, aliased_broker(), ana, "other.conf")
    check("an alias in another realm", both, aliased_broker(), keytab("eva", PARTNER) | JAVA_TLS, "other.conf")
    canonical = {"client.dns.lookup": "resolve_canonical_bootstrap_servers_only"}
    for name, settings in [
        ("an IP address", bootstrap("127.0.1.4")),
        ("a short host name", bootstrap("broker-4")),
        ("a bootstrap alias with client.dns.lookup", bootstrap("bootstrap.example.test") | canonical),
        ("renewTGT", options("useTicketCache=true renewTGT=true doNotPrompt=true")),
        ("useKeyTab with only a ticket cache", options("useKeyTab=true useTicketCache=true")),
        ("a missing keytab and a ticket cache",
         options(f'useKeyTab=true keyTab="missing" useTicketCache=true {named}')),
        ("a keytab and another user's ticket cache",
         keytab("ana", more=f'useTicketCache=true ticketCache="{realms.kinit("bob", "bob.cache")}"')),
        ("the default keytab", options(f"useKeyTab=true {named}")),
        ("a keytab with a prefix", options(f'useKeyTab=true keyTab="ANY:FILE:ana.keytab" {named}')),
        ("the options for stacked login modules", keytab("ana", more="tryFirstPass=true storePass=true")),
    ]:
        check(name, both, cluster, settings, "other.conf")
    check("unlike Java, kcli also tries the canonical name",
          kcli_round_trip, cluster, bootstrap("bootstrap.example.test"))
    with checking("Java's default ticket cache, although krb5.conf names another"):
        user = secrets.randbelow(10**9) + 10**6
        prefix = ["unshare", f"--map-user={user}", "env", "--unset", "KRB5CCNAME"]
        prefix += realms.config("keyring", 88, more="default_ccache_name = MEMORY:empty")
        path = realms.kinit("ana", f"/tmp/krb5cc_{user}")
        try:
            kcli_round_trip(cluster, options("useTicketCache=true"), prefix)
        finally:
            os.remove(path)


def migration():
    """From Kafka to Raudal, with Kerberos on both sides"""
    source, target, login = kafka(), three_brokers(), keytab("admin")
    topic, records = source.new_topic(), [f"{number:03}" for number in range(1000)]
    source.admin("produce", topic, stdin="\n".join(records))

    def has_copy(name):
        read = attempt(*kcli(target, login, "consume", name, "--from-beginning", "--exit-at-end"))
        return sorted(read.stdout.split()) == records

    with checking("kcli migrate plans, copies and cuts over"):
        options = ["--from", address(source, login), "--from-config", write("source.properties", properties(login))]
        run(*kcli(target, login, "migrate", "plan", *options))
        run(*kcli(target, login, "migrate", "run", *options, "--cut-over", "--yes"))
        assert has_copy(topic)
    with checking("kcli mirror run copies a topic, with a ticket cache for Kafka and a keytab for Raudal"):
        text = f"clusters=A,B\nA->B.enabled=true\ntopics={topic}\n" + properties(with_address(target, login), "B.")
        text += properties(with_address(source, cache(realms.kinit("admin", "admin.cache"))), "A.")
        mirror = start("mirror", "kcli", "mirror", "run", write("mm2.properties", text))
        mirror.until("the topic is copied", lambda: has_copy(f"A.{topic}"))
        mirror.kill()


def renewal():
    """A running kcli with a keytab, whose tickets last for seconds"""
    cluster, kdc, user = one_broker(), realms.start_kdc(91), "ana/brief"
    realms.add(user, "brief", "+requires_preauth", "-maxlife", "6 seconds")
    topic = cluster.new_topic()
    consume = kcli(cluster, keytab(user, file="brief"), "consume", topic, "--from-beginning")
    consumer = start("consumer", *realms.config("renewal", 91), "KRB5_TRACE=trace", *consume)

    def receive(record):
        cluster.admin("produce", topic, stdin=record)
        consumer.until(f"it prints {record!r}", lambda: record in consumer.output())

    def expire_and_disconnect():
        # This ticket outlasts all those of the consumer.
        realms.kinit("ana", "later.cache", "-l", "8s")
        consumer.until("its tickets expire", lambda: attempt("klist", "-s", "later.cache").returncode)
        cluster.restart()

    def await_retries():
        # The library traces each attempt to get a ticket.
        attempts = run("cat", "trace").count(": Getting ")
        consumer.until("it retries", lambda: run("cat", "trace").count(": Getting ") > attempts + 4)

    receive("first record")
    with checking("it reconnects after its tickets have expired"):
        issued = kdc.output().count("ISSUE")
        expire_and_disconnect()
        receive("second record")
        assert kdc.output().count("ISSUE") > issued
    with checking("it reconnects after its keytab was rotated"):
        realms.rotate(user, "next")
        os.replace("next.keytab", "brief.keytab")
        expire_and_disconnect()
        receive("third record")
    with checking("it reconnects after its tickets have expired during an outage of the KDC"):
        kdc.kill()
        expire_and_disconnect()
        await_retries()
        realms.start_kdc(91)
        receive("fourth record")
    consumer.kill()
    with checking("with a ticket cache, it waits for a late kinit"):
        consume = kcli(cluster, cache(realms.kinit("ana", "brief.cache")), "consume", topic, "--from-beginning")
        consumer = start("cache-consumer", "env", "KRB5_TRACE=trace", *consume)
        receive("fifth record")
        realms.kinit("ana", "brief.cache", "-l", "1h", prefix=realms.yesterday())
        cluster.restart()
        await_retries()
        realms.kinit("ana", "brief.cache")
        receive("sixth record")
    consumer.kill()
    with checking("with renewTGT, it renews the tickets in the cache"):
        for name in (f"krbtgt/{HOME}", "ana"):
            realms.kadmin("modprinc", "-maxrenewlife", "1 day", name)
        renewed = cache(realms.kinit("ana", "renewed.cache", "-l", "8s", "-r", "1h"), "renewTGT=true")
        consumer = start("renewing-consumer", *kcli(cluster, renewed, "consume", topic, "--from-beginning"))
        receive("seventh record")
        expire_and_disconnect()
        receive("eighth record")
    consumer.kill()


def rotation():
    """A broker's replay cache and keytab"""
    cluster, old = one_broker(), cache(realms.kinit("ana", "old.cache", "-S", principal(4)))
    with checking("a login cannot be replayed after a restart") as quote:
        tokens = wire.messages(principal(4))
        line_with(wire.log_in(cluster.host, tokens), "accepted")
        cluster.restart()
        line_with(wire.log_in(cluster.host, tokens), "disconnected")
        quote(cluster.logged("replay"))
    with checking("both sides name the broker's outdated keytab") as quote:
        realms.rotate(principal(4), "elsewhere")
        quote(login_fails(cluster, keytab("ana"), "broker's", "keytab"))
        quote(cluster.logged("current key"))
    realms.rotate(principal(4), "broker-4")
    check("a new key works without a restart", kcli_round_trip, cluster, keytab("ana"))
    check("tickets for the old key still work", kcli_round_trip, cluster, old)
    realms.kadmin("ktremove", "-k", "broker-4.keytab", principal(4), "old")
    check("they are rejected once that key is removed", login_fails, cluster, old, "keytab")


def client_errors():
    """kcli names the cause"""
    cluster, ana = one_broker(), keytab("ana")
    # By default, the library adopts the KDC's time.
    late = realms.config("skew", 88, more="kdc_timesync = 0") + realms.shifted(900)
    no_realms = write("no-realms.conf", "[libdefaults]\ndns_lookup_kdc = false\n")
    realms.add("outdated", "outdated", "+requires_preauth")
    realms.rotate("outdated", "elsewhere")
    expired = realms.kinit("ana", "yesterday.cache", "-l", "1h", prefix=realms.yesterday())
    with socket.socket(type=socket.SOCK_DGRAM) as silent, socket.create_server(("127.0.0.1", 93)):
        silent.bind(("127.0.0.1", 93))
        for cause, settings, prefix, *parts in [
            ("a missing library", ana, without_library(), "libgssapi_krb5.so.2", "install"),
            ("a missing keytab", keytab("ana", file="missing"), [], "missing.keytab", "No such file"),
            ("a keytab without the principal", keytab("ana", file="bob"), [], "bob.keytab has no key for ana"),
            ("an outdated keytab", keytab("outdated"), [], "outdated.keytab", "current key"),
            ("a missing ticket cache", cache("missing.cache"), [], "missing.cache", "kinit"),
            ("an expired ticket cache", cache(expired), [], "expired", "kinit"),
            ("an unknown realm", ana, ["env", f"KRB5_CONFIG={no_realms}"], "Cannot find KDC", "krb5.conf"),
            ("an unknown service", ana | {"sasl.kerberos.service.name": "other"}, [], "other/", "not found"),
            ("clock skew against the KDC", ana, late, "clock skew"),
            ("clock skew against the broker", ana, realms.yesterday(), "clock skew"),
            ("a KDC that refuses connections", ana, realms.config("refusing", 92), "Cannot contact any KDC"),
            ("a silent KDC", ana, realms.config("silent", 93), "KDC has not responded"),
            ("an unsupported JAAS option", keytab("ana", more="credsType=both"), [], "credsType"),
            ("neither a keytab nor a ticket cache", keytab("bob", file="missing", more="useTicketCache=true"), [],
             "missing.keytab", "kinit"),
            ("a command that would log in", BASE | {"sasl.kerberos.kinit.cmd": "kinit -kt bob.keytab bob"}, [],
             "sasl.kerberos.kinit.cmd", "sasl.kerberos.keytab"),
            ("an indented krb5.conf", ana, indented_config(), "indented.conf", "indentation"),
        ]:
            check(cause, login_fails, cluster, settings, *parts, prefix=prefix)
        with checking("it fails over from two silent KDCs to a third"):
            failover = realms.config("failover", 93, 93, 88)
            run(*failover, *kcli(cluster, ana, "topic", "list", "--timeout", "60s"))


def server_errors():
    """check-config and the broker name the cause"""
    def login(file, more=""):
        return {JAAS: keytab_module(file, principal(4), more)}

    def between_nodes(listener, key):
        return {f"listener.name.{listener}.sasl.enabled.mechanisms": "GSSAPI", f"sasl.mechanism.{key}": "GSSAPI"}

    node = brokers.new_node(4, "checked")
    file = str(node.configuration)
    with checking("check-config accepts the valid configuration"):
        run(*brokers.configure(node, [node]), "raudal", "check-config", file)
    for cause, changes, prefix, *parts in [
        ("a missing library", {}, without_library(), "libgssapi_krb5.so.2", "install"),
        ("a missing keytab", login("missing"), [], "missing.keytab", "No such file"),
        ("a keytab without the principal", login("bob"), [], "bob.keytab has no key for kafka/"),
        ("an unsupported JAAS option", login("broker-4", "credsType=both"), [], "credsType"),
        ("a krb5.conf without default_realm", {}, emptied(["krb5.conf"]), "krb5.conf has no default_realm"),
        ("GSSAPI between brokers", between_nodes("nodes", "inter.broker.protocol"), [], "GSSAPI", "SCRAM"),
        ("GSSAPI between controllers", between_nodes("controller", "controller.protocol"), [], "GSSAPI", "PLAIN"),
    ]:
        with checking(cause) as quote:
            options = brokers.configure(node, [node], changes)
            fails([*prefix, *options, "raudal", "check-config", file], *parts)
            quote(fails([*prefix, *options, "raudal", file], *parts))
    with checking("an indented krb5.conf, with DEFAULT among other rules") as quote:
        options = brokers.configure(node, [node], {"sasl.kerberos.principal.to.local.rules": "RULE:[2:$1],DEFAULT"})
        mount = ["unshare", "--mount", "sh", "-ec", 'mount --bind "$KRB5_CONFIG" krb5.conf; exec "$@"', "-"]
        command = [*indented_config(), *mount, *options, "raudal", "check-config", file]
        quote(fails(command, "default_realm", "indentation"))
    cluster = one_broker()
    with checking("an unwritable replay cache, in the log") as quote:
        cluster.restart("KRB5RCACHEDIR=missing")
        login_fails(cluster, keytab("ana"))
        quote(line_with(cluster.logged("rcache2"), "KRB5RCACHEDIR"))
    cluster.restart()


def main():
    realms.create()
    brokers.create_keys()
    for section in (server_errors, client_errors, rotation, renewal, java_files, raudal, control, migration):
        if re.search(sys.argv[1], section.__name__):
            print(f"{section.__doc__} ({section.__name__})")
            try:
                section()
            except Exception as error:
                report.add(f"the setup of {section.__name__}", str(error))
            print()
    if report.failures():
        print(f"The logs are in {os.getcwd()}")
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
