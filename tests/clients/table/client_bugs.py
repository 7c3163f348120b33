"""The bugs of the clients themselves, numbered as in docs/kafka.md. Each of them also shows on Kafka."""

import dataclasses
from collections.abc import Sequence

from .cell import Cell


@dataclasses.dataclass
class ClientBug:
    description: str
    clients: Sequence[str]
    # How the problem of such a cell begins. Any other problem is a failure.
    symptom: str
    rows: Sequence[str] = ()
    # Raudal avoids the bug in these rows, so there it is a failure.
    rows_of_kafka_only: Sequence[str] = ()
    # Unless it depends on a race, a control that plays all rows must show it.
    is_race: bool = False

    def explains(self, cell: Cell) -> bool:
        rows = [*self.rows, *self.rows_of_kafka_only] if cell.topics[0].cluster.is_kafka else self.rows
        has_symptom = (cell.problem or "").startswith(self.symptom)
        return has_symptom and cell.consumer.client.name in self.clients and cell.row in rows


RESTARTS = ["stopped-follower+rack", "maintenance+rack", "rolling-restart+rack"]
CLIENT_BUGS = [
    ClientBug(
        "delivers transaction markers and aborted records",
        ["kafka-go"], "also delivers", ["committed", "aborted", "mirrored", "promoted"],
    ),
    ClientBug(
        "stays at a follower that it cannot reach",
        ["librdkafka-debian", "sarama", "kafkajs", "kafka-python"], "stalls", ["drain+rack"],
    ),
    ClientBug(
        "stays at a follower that has stopped",
        ["librdkafka-debian", "kafkajs"], "stalls", rows_of_kafka_only=RESTARTS,
    ),
    ClientBug(
        "panics at consecutive empty batches",
        ["kafka-go"], "exits with code 2: panic: markRead", rows_of_kafka_only=["compacted-producers"],
    ),
    ClientBug(
        "does not refresh its metadata when it is redirected to a broker that has returned",
        ["kafka-python", "aiokafka"], "stalls", rows_of_kafka_only=RESTARTS, is_race=True,
    ),
    ClientBug(
        "returns to the start of the partition after a leader change",
        ["platformatic"], "offset 0 follows", rows_of_kafka_only=["killed-leader+rack", "rolling-restart+rack"],
        is_race=True,
    ),
]
