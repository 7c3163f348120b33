"""The nodes of a trial's cluster. There are three racks, and three consecutive IDs are in different ones."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Layout:
    brokers: tuple[int, ...] = (1, 2, 3)
    controllers: tuple[int, ...] = (1, 2, 3)

    @property
    def nodes(self) -> list[int]:
        return sorted({*self.brokers, *self.controllers})


def rack(node: int) -> int:
    return node % 3


def layout_for(fault: str) -> Layout:
    if fault.startswith("rack-"):
        return Layout(brokers=(1, 2, 3, 4, 5, 6))
    if fault.startswith("dedicated-"):
        return Layout(controllers=(4, 5, 6))
    return Layout()
