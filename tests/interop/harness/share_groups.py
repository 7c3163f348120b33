"""The share consumer of each client accepts, releases and rejects records. A later member gets none of them again."""

import concurrent.futures

from .groups import BATCH, Base
from .matrix import ask, first
from .member import Problem

CLIENTS = ["java", "librdkafka", "franz-go"]
RELEASED, REJECTED = 3, 5


def run(target, clients, writer, work, report):
    rows = [Row(target, {client.name: client}, writer, work, report) for client in clients if client.name in CLIENTS]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(Row.run, rows))


class Row(Base):
    """One client, with a topic of one partition and a share group of the same name."""

    def run(self):
        (self.client,) = self.clients.values()
        self.prepare(f"{self.client.name} share", 1)
        self.steps([self.configure, self.acknowledge, self.resume])

    def configure(self):
        request = {"group": self.topic, "configs": {"share.auto.offset.reset": "earliest"}}
        configured, failure = ask(self.target, self.writer, "configure", request)
        if failure or first(configured):
            raise Problem(failure or first(configured))

    def acknowledge(self):
        self.write()
        self.expect([(offset, 1) for offset in range(BATCH)] + [(RELEASED, 2)])

    def resume(self):
        self.write()
        self.expect([(offset, 1) for offset in range(BATCH, 2 * BATCH)])

    def expect(self, deliveries):
        """A new member gets these offsets with these delivery counts, and nothing else."""
        request = {"group": self.topic, "topic": self.topic, "count": len(deliveries)}
        request |= {"release": RELEASED, "reject": REJECTED}
        delivered, failure = ask(self.target, self.client, "share", request)
        good = [[offset, count, self.written[offset][2]] for offset, count in deliveries]
        if failure or delivered != good:
            raise Problem(failure or f"delivered {delivered}, not {good}")
