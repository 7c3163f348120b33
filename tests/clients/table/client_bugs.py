"""The bugs of the clients themselves, which also show on Kafka. The manual lists those that show on Raudal."""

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
    # On Raudal, the symptom is a failure in these rows.
    rows_of_kafka_only: Sequence[str] = ()
    # Unless it depends on a race, a control that plays all rows must show it.
    is_race: bool = False

    def explains(self, cell: Cell) -> bool:
        rows = [*self.rows, *self.rows_of_kafka_only] if cell.topics[0].cluster.is_kafka else self.rows
        has_symptom = (cell.problem or "").startswith(self.symptom)
        return has_symptom and cell.consumer.client.name in self.clients and cell.row in rows


RESTARTS = ["stopped-follower+rack", "rolling-restart+rack"]
CLIENT_BUGS = [
    ClientBug(
        "delivers transaction markers and aborted records",
        ["kafka-go"], "also delivers", ["committed", "aborted", "mirrored", "promoted"],
    ),
    ClientBug(
        "stays at a follower that has stopped",
        ["librdkafka-debian", "kafkajs"], "stalls", RESTARTS, rows_of_kafka_only=["maintenance+rack"],
    ),
    ClientBug(
        "does not refresh its metadata when it is redirected to a broker that has returned",
        ["kafka-python", "aiokafka"], "stalls", [*RESTARTS, "maintenance+rack"], is_race=True,
    ),
    ClientBug(
        "stays at a follower that it cannot reach",
        ["librdkafka-debian", "sarama", "kafkajs", "kafka-python"], "stalls", ["drain+rack"],
    ),
    ClientBug(
        "forgets a redirect while it waits for an idle partition at the same broker",
        ["platformatic"], "stalls", ["drain+rack", "maintenance+rack", "rolling-restart+rack"], is_race=True,
    ),
    ClientBug(
        "retries a fetch with its former offset if the leadership returns within a second",
        ["platformatic"], "returns to offset", ["rolling-restart", "rolling-restart+rack"], is_race=True,
    ),
    ClientBug(
        "panics at consecutive empty batches",
        ["kafka-go"], "exits with code 2: panic: markRead", rows_of_kafka_only=["compacted-producers"],
    ),
    ClientBug(
        "returns to the start of the partition after a leader change",
        ["platformatic"], "returns to offset 0 ", rows_of_kafka_only=["killed-leader+rack"], is_race=True,
    ),
]
