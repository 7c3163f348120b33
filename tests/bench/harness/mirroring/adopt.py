"""Three nodes of Kafka are stopped, one of them killed long before, and go on as Raudal on the same directories."""

import time

from .. import cluster
from . import migrate, records
from .kills import SERVERS
from .programs import Tools, check, say


def run(tools: Tools) -> None:
    with cluster.running(tools.kafka, tools.work, properties=SERVERS + migrate.RULES + migrate.OF_KAFKA) as nodes:
        address = nodes.bootstrap
        with records.writing(*migrate.load(address)):
            time.sleep(10)
            first_part = records.read_as_group(address, "billing", "payments", 1111)
            say("kill -9 node 1 of kafka")
            nodes.nodes[0].kill()
            time.sleep(20)
        before = migrate.contents(address, "read_committed")
        payments = records.read(address, "payments")
        nodes.stop(wipe=False)
        tools.run("migrate", "plan", "--data", nodes.nodes[1].configuration)
        for node in nodes.nodes:
            tools.run("migrate", "run", "--data", node.configuration, "--yes", line_count=2)
            node.server = tools.raudal
        nodes.start()
        tools.run("-b", address, "cluster", "health", "--wait", "2m", line_count=1)
        migrate.compare(before, migrate.contents(address, "read_committed"))
        rest = records.read_as_group(address, "billing", "payments", 10**9)
        say(records.check_read_once("group billing in Kafka and Raudal", [first_part, rest], payments))
        tools.run("-b", address, "audit", "payments", line_count=1)
        check(migrate.refusal(address) is None, "Raudal takes no records")
