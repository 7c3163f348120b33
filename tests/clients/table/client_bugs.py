"""The bugs of the clients themselves. A run with --kafka fails unless it shows each of them."""

import dataclasses

from .cell import Cell


@dataclasses.dataclass
class ClientBug:
    client: str
    rows: list[str]
    # How the problem of such a cell begins. Any other problem is a failure.
    symptom: str
    description: str

    def concerns(self, client: str, row: str) -> bool:
        return client == self.client and row in self.rows

    def explains(self, cell: Cell) -> bool:
        return self.concerns(cell.consumer.client.name, cell.row) and (cell.problem or "").startswith(self.symptom)


CLIENT_BUGS: list[ClientBug] = [
]
