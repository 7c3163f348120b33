"""A running consumer program, and what it has printed."""

import collections
import subprocess
import threading
import time
from pathlib import Path

from .clients import Client


class Delivery:
    """What a consumer has delivered from one topic."""

    def __init__(self) -> None:
        self.values: dict[int, str] = {}
        # When each of `values` first arrived.
        self.times: list[float] = []
        self.last = -1
        # The last offset at which the client reported no lag.
        self.end: int | None = None
        # The first record that came twice or out of order.
        self.disorder: str | None = None
        self.rejoins = 0
        self.may_rewind = False

    def add(self, offset: int, value: str) -> None:
        if offset <= self.last and not (self.may_rewind and offset in self.values):
            self.disorder = self.disorder or f"returns to offset {offset} after offset {self.last}"
        if offset not in self.values:
            self.times.append(time.monotonic())
        self.values[offset] = value
        self.last, self.may_rewind = offset, False

    def rejoin(self) -> None:
        """A member that joins its group again resumes at its committed offset, as it does on Kafka."""
        self.rejoins += bool(self.values)
        self.may_rewind = True


class Consumer:
    def __init__(self, client: Client, bootstrap: str, rack: str, topics: list[str], log: Path) -> None:
        self.client, self.log = client, log
        self.deliveries: dict[str, Delivery] = collections.defaultdict(Delivery)
        with log.open("w") as errors:
            self.process = subprocess.Popen(
                [*client.command, bootstrap, rack, *topics],
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors, text=True,
            )
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self) -> None:
        for line in self.process.stdout:
            match line.split():
                case ["record", topic, offset, value]:
                    self.deliveries[topic].add(int(offset), value)
                case ["end", topic, offset]:
                    self.deliveries[topic].end = int(offset)
                case ["joined"]:
                    for delivery in list(self.deliveries.values()):
                        delivery.rejoin()

    def exit(self) -> str | None:
        """Why the program has ended, if it has."""
        if self.process.poll() is None:
            return None
        lines = self.log.read_text(errors="replace").splitlines()
        reason = next((line for line in lines if line.startswith("panic")), " / ".join(lines[-3:]))
        return f"exits with code {self.process.returncode}: {reason[:300]}"

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
