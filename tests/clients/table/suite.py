"""Selects the cells, plays them, and reports them."""

import argparse
from collections.abc import Sequence
from pathlib import Path

from harness import server
from harness.report import align
from suitekit.report import Report

from .cell import Cell
from .client_bugs import CLIENT_BUGS
from .clients import CLIENTS, Client
from .cluster import Cluster
from .events import EVENTS
from .logs import LOGS
from .play import WITH_RACK, play_event, prepare_events, read_logs

ROWS = [log.name for log in LOGS] + [event.name + variant for event in EVENTS for variant in ("", WITH_RACK)]


def main(description: str) -> int:
    options = parse(description)
    clients = [CLIENTS[name] for name in options.clients]
    for client in clients:
        # This installs it, so that a download cannot fail in the middle of the run.
        print(f"{client.name}: {client.command[-1]}", flush=True)
    logs = [log for log in LOGS if log.name in options.rows and (log.has_control or not options.kafka)]
    events = [event for event in EVENTS if {event.name, event.name + WITH_RACK} & set(options.rows)]
    report, cells = Report("clients-kafka" if options.kafka else "clients"), []
    programs = options.programs.resolve()
    with server.folder(options) as work, Cluster(programs, options.kafka, Path(work)).running() as cluster:
        if logs:
            cells += add(report, read_logs(cluster, logs, clients))
        if events:
            prepare_events(cluster)
        for event in events:
            cells += add(report, play_event(cluster, event, clients, options.rows))
    if options.kafka and options.rows == ROWS and options.clients == CLIENTS:
        check_client_bugs(report, cells)
    print(table(cells, clients))
    return report.finish()


def bug_of(cell: Cell) -> int | None:
    """The number of the client's bug that explains the cell's problem."""
    return next((number for number, bug in enumerate(CLIENT_BUGS, 1) if bug.explains(cell)), None)


def add(report: Report, cells: list[Cell]) -> list[Cell]:
    for cell in cells:
        name = f"{cell.row}, {cell.consumer.client.name}"
        if number := bug_of(cell):
            report.add(f"{name}: {cell.problem} (the client's bug {number})")
        else:
            report.add(name, cell.problem)
    return cells


def check_client_bugs(report: Report, cells: Sequence[Cell]) -> None:
    for number, bug in enumerate(CLIENT_BUGS, 1):
        if not bug.is_race:
            report.add(f"bug {number} shows on Kafka", None if any(map(bug.explains, cells)) else "it shows in no cell")


def table(cells: Sequence[Cell], clients: Sequence[Client]) -> str:
    marks = {(cell.row, cell.consumer.client.name): mark(cell) for cell in cells}
    rows = dict.fromkeys(cell.row for cell in cells)
    lines = [[row, *(marks.get((row, client.name), "-") for client in clients)] for row in rows]
    numbers = sorted(set(filter(None, map(bug_of, cells))))
    bugs = [f"bug {number}: {CLIENT_BUGS[number - 1].description}" for number in numbers]
    return "\n".join(["", *align([["longest pause", *(client.name for client in clients)], *lines]), "", *bugs])


def mark(cell: Cell) -> str:
    if number := bug_of(cell):
        return f"bug {number}"
    return "FAIL" if cell.problem else f"{cell.pause_s:.1f} s"


def parse(description: str) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("programs", type=Path, help="the folder with raudal and kcli")
    parser.add_argument("--kafka", action="store_true", help="start Apache Kafka instead: the control")
    parser.add_argument("--clients", nargs="+", metavar="NAME", choices=CLIENTS, default=CLIENTS, help="%(choices)s")
    parser.add_argument("--rows", nargs="+", metavar="NAME", choices=ROWS, default=ROWS, help="%(choices)s")
    parser.add_argument("--keep", metavar="FOLDER", help="leave logs and data in this new folder")
    return parser.parse_args()
