"""A server's answers to the scenes as a table, and where they differ from Kafka's."""

import json
import pathlib
import re

from . import scenes
from .intended import INTENDED, INTENDED_AT_LAST_EPOCH
from .tools import Problem

TABLE = pathlib.Path(__file__).resolve().parent.parent / "kafka-answers.txt"
HEAD = f"""\
# What Apache Kafka 4.4.0 answers. Written by `tests/interop/answers --write`; harness/scenes.py explains the steps.
# P, Q, R are producer ids, with the epoch after the slash. Stored offsets are offset/leader epoch/metadata.
# Under "in state", the columns are the senders {" | ".join(scenes.SENDERS)}; after > is the new state, if it changed.
"""
# A new cluster's level comes last, so that the server is left as it was found.
LEVELS = [0, 2]
PLAY_S = 1800


def ask(target, java, is_kafka, exhaustion=False):
    """Section → its rows, each a step and its cells."""
    table = {}
    for level in LEVELS:
        stories, grid = scenes.stories(level, exhaustion), scenes.grid(level)
        # Kafka verifies partitions in batches, and words all refusals of a batch for the version of its first request.
        plays = [
            {"steps": steps, "own_topic": True, "alone": is_kafka and name not in scenes.EXHAUSTION}
            for name, steps in stories.items()
        ]
        plays += [
            {"steps": [*way, f"{request} {sender}", "describe briefly"], "own_topic": False, "alone": False}
            for way, requests in grid.values()
            for request in requests
            for sender in scenes.SENDERS
        ]
        answers = iter(play(target, java, level, plays))
        for name, steps in stories.items():
            table[f"level {level}, {name}"] = [(step, [said]) for step, said in zip(steps, next(answers))]
        for state, (_, requests) in grid.items():
            played = [[next(answers) for _ in scenes.SENDERS] for _ in requests]
            rows = [(request, [cell(state, *one[-3:]) for one in row]) for request, row in zip(requests, played)]
            table[f"level {level}, in state {state}"] = [("describe", [played[0][0][-3]]), *rows]
    return table


def play(target, java, level, plays):
    done = java.run("Answers", [target.bootstrap], json.dumps({"level": level, "scenes": plays}), PLAY_S)
    if done.returncode != 0:
        raise Problem(done.stderr)
    return json.loads(done.stdout)


def cell(state, before, answer, after):
    is_same = before.split(" timeout ")[0] == after
    # After a timeout the next transaction is as short-lived, so its state depends on the machine's load.
    return answer if is_same or state.startswith("timed out") else f"{answer} > {after}"


def write(table):
    lines = [HEAD]
    for section, rows in table.items():
        lines += [f"[{section}]", *(f"{step}: {' | '.join(cells)}" for step, cells in rows), ""]
    TABLE.write_text("\n".join(lines))


def read():
    table = {}
    for line in TABLE.read_text().splitlines():
        if line.startswith("["):
            rows = table[line[1:-1]] = []
        elif line and not line.startswith("#"):
            step, cells = line.split(": ", 1)
            rows.append((step, cells.split(" | ")))
    return table


def compare(table, report, is_kafka):
    """A row of the report for each section. An intended difference that is gone fails too."""
    kafka, met = read(), set()
    has_exhaustion = any(section.endswith(tuple(scenes.EXHAUSTION)) for section in table)
    intended = INTENDED | (INTENDED_AT_LAST_EPOCH if has_exhaustion else {})
    for section, rows in table.items():
        if [step for step, _ in rows] != [step for step, _ in kafka.get(section, [])]:
            report.add("answers", section, "the steps have changed: run `make answers`")
            continue
        unintended = []
        for difference in differences(section, rows, kafka[section]):
            reasons = {reason for reason, pattern in intended.items() if re.fullmatch(pattern, difference)}
            met |= reasons
            if is_kafka or not reasons:
                unintended.append(difference)
        report.add("answers", section, "\n     ".join(unintended) or None)
    if not is_kafka:
        report.add("answers", "intended differences", "; ".join(f"gone: {one}" for one in intended.keys() - met) or None)


def differences(section, rows, kafka_rows):
    for number, ((step, cells), (_, kafka_cells)) in enumerate(zip(rows, kafka_rows), 1):
        for sender, ours, theirs in zip(scenes.SENDERS, cells, kafka_cells):
            if ours != theirs:
                asked = f"{step} {sender}" if len(cells) > 1 else f"step {number}, {step}"
                yield f"{section}: {asked}: Kafka: {theirs}; here: {ours}"
