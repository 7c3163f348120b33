"""A server that asks clients who they are, its users and their rules; then each client visits it."""

import concurrent.futures

from suitekit.launcher import reserve_port

from . import certificates, corpus, server, tokens, tools, visitor
from .visitor import MINE, PLAIN, SCRAM

# The name in the certificate is the user's.
CERTIFIED_USER = "carmen"
# The one whom an identity provider names.
TOKEN_USER = "tomas"
# Further ones only compete for the same cores.
AT_ONCE = 2

PROPERTIES = f"""\
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,SSL:SSL
sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN,OAUTHBEARER
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
user_{PLAIN["user"]}="{PLAIN["password"]}";
listener.name.sasl_ssl.oauthbearer.sasl.jaas.config=\
org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;
listener.name.sasl_ssl.oauthbearer.sasl.server.callback.handler.class=\
org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler
sasl.oauthbearer.jwks.endpoint.url=file:{{work}}/keys.json
sasl.oauthbearer.expected.issuer={tokens.ISSUER}
sasl.oauthbearer.expected.audience={tokens.AUDIENCE}
delegation.token.secret.key=a long random text
ssl.keystore.type=PEM
ssl.keystore.location={{work}}/server.pem
ssl.truststore.type=PEM
ssl.truststore.location={{work}}/issuer.pem
listener.name.ssl.ssl.client.auth=required
ssl.principal.mapping.rules=RULE:^CN=([^,]+).*$/$1/
"""


def run(options, installed, clients, root, work, report):
    """Users and rules are made at the listener without security, whose clients are super users."""
    work.mkdir()
    certificates.make(work, CERTIFIED_USER)
    token = tokens.make(work, TOKEN_USER)
    records = corpus.make()
    corpus.write(records, work / "records")
    corpus.write(records[:1], work / "one-record")
    expected = corpus.expected(records)
    ports = {"SASL_SSL": reserve_port(), "SSL": reserve_port()}
    properties = PROPERTIES.format(work=work)
    with server.running(options, root, work, installed.kafka_libs, more=properties, listeners=ports) as target:
        admin = tools.Tools(target, installed.java, report)
        tools.step(admin, "kafka-configs", add_user)
        tools.step(admin, "kafka-acls", add_rules)
        shown = visitor.Tokens(token)
        clara = tools.Tools(server.Target(f"localhost:{ports['SASL_SSL']}"), installed.java, report)
        tools.step(clara, "kafka-delegation-tokens", create_token, work, shown)
        visitors = [visitor.Visitor(client, ports, work, report, shown) for client in clients]
        with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
            list(pool.map(lambda one: one.visit(expected), visitors))


def add_user(admin):
    """The others are in the server's properties and in the certificate."""
    secret = f"{SCRAM['mechanism']}=[password={SCRAM['password']}]"
    user = ["--entity-type", "users", "--entity-name", SCRAM["user"]]
    admin.configs("--alter", *user, "--add-config", secret)


def add_rules(admin):
    users = [f"User:{user}" for user in (SCRAM["user"], PLAIN["user"], CERTIFIED_USER, TOKEN_USER)]
    # librdkafka asks for its group even where it needs none.
    resources = ["--topic", MINE, "--group", "none", "--resource-pattern-type", "prefixed"]
    allowed = ["--producer", "--consumer", *tools.spread("--allow-principal", users)]
    admin.call("org.apache.kafka.tools.AclCommand", "--add", *allowed, *resources)


def create_token(clara, work, shown):
    """She logs in for it."""
    login = work / "scram.properties"
    login.write_text(f"""\
security.protocol=SASL_SSL
ssl.truststore.type=PEM
ssl.truststore.location={work}/issuer.pem
sasl.mechanism={SCRAM["mechanism"]}
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
username="{SCRAM["user"]}" password="{SCRAM["password"]}";
""")
    create = ["--create", "--max-life-time-period", "-1", "--command-config", str(login)]
    said = clara.call("org.apache.kafka.tools.DelegationTokenCommand", *create)
    # The first two columns of the table's only row.
    shown.delegation = said.strip().splitlines()[-1].split()[:2]
