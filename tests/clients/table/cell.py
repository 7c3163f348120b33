"""One consumer in one situation, and its verdict."""

import dataclasses
import itertools
import time
from collections.abc import Sequence

from .consumer import Consumer
from .topic import Topic

# The clients' own backoffs stay far below this. One that clings to a dead replica waits for minutes.
PAUSE_S = 20
START_S = 60


@dataclasses.dataclass
class Cell:
    row: str
    consumer: Consumer
    topics: Sequence[Topic]
    problem: str | None = None
    pause_s: float = 0

    def fault(self) -> str | None:
        """What is wrong although more records may come."""
        disorders = (self.consumer.deliveries[topic.name].disorder for topic in self.topics)
        return next(filter(None, disorders), None) or self.consumer.exit()

    def lack(self, offsets: dict[Topic, list[int]], ends: dict[Topic, int]) -> str | None:
        for topic in self.topics:
            delivery = self.consumer.deliveries[topic.name]
            if missing := [offset for offset in offsets[topic] if offset not in delivery.values]:
                return f"{'skips' if missing[0] < delivery.last else 'stalls at'} offset {missing[0]} of {topic.name}"
            if self.consumer.client.reports_end and topic in ends and delivery.end != ends[topic]:
                return f"does not reach the end of {topic.name} at offset {ends[topic]}"
        return None

    def conclude(self, since: float) -> None:
        """Measures the longest pause after a time, and compares the records."""
        for topic in self.topics:
            times = [since, *(one for one in list(self.consumer.deliveries[topic.name].times) if one > since)]
            self.pause_s = max([self.pause_s, *(later - earlier for earlier, later in itertools.pairwise(times))])
        too_long = f"stalls for {self.pause_s:.0f} s" if self.pause_s > PAUSE_S else None
        differences = (self.difference(topic) for topic in self.topics)
        self.problem = self.problem or self.fault() or too_long or next(filter(None, differences), None)

    def difference(self, topic: Topic) -> str | None:
        values = dict(self.consumer.deliveries[topic.name].values)
        for offset, record in topic.records.items():
            if values.get(offset) != (record.value or "null"):
                return f"offset {offset} has the value {values.get(offset)}, not {record.value}"
        if extra := sorted(values.keys() - topic.records.keys()):
            return f"also delivers the offsets {extra}"
        return None


def catch_up(cells: Sequence[Cell], seconds: float, to_end: bool = False) -> None:
    """Waits until each cell has the records that are acknowledged now, or has a problem."""
    topics = {topic for cell in cells for topic in cell.topics}
    offsets = {topic: list(topic.records) for topic in topics}
    # A mirror may not have copied the last record yet.
    ends = {topic: max(topic.end(), max(offsets[topic], default=0) + 1) for topic in topics if to_end}
    deadline = time.monotonic() + seconds
    while behind := [cell for cell in cells if not cell.problem and cell.lack(offsets, ends)]:
        for cell in behind:
            cell.problem = cell.fault() or (cell.lack(offsets, ends) if time.monotonic() > deadline else None)
        time.sleep(0.1)
