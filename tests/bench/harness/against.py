"""A former build beside the new one: which of their differences are more than noise.

Builds differ by a few percent, and a machine's speed drifts by more than that within minutes. So both have their clusters up
at once and load alternates between them, a short window each. The former build has two clusters: what lies between
those two is noise, because it is the same program. Every round has clusters of its own, since one life of a cluster differs
from the next.
"""

import contextlib
import itertools
import math
import statistics

from . import plan, report, targets
from .workloads import by_cluster, warm_session

FORMER, AGAIN, NEW = "former", "again", "new"
# Every order of the three twice, unless another number is asked for; and a window's seconds.
ROUNDS = 12
SECONDS = 3
# Fewer say how far builds are apart, not whether that is more than noise.
ROUNDS_MIN = 6


def run(tools, options, rows, keep, say):
    """Calls `keep(round, side, workload, work)` for each window that `rows` does not have yet."""
    sides = [
        targets.Raudal(options.against, FORMER),
        targets.Raudal(options.against, AGAIN),
        targets.Raudal(options.binary, NEW, settings=options.settings),
    ]
    # So that none gains by its place.
    orders = itertools.cycle(itertools.permutations(sides))
    for number, order in zip(range(options.pairs), orders):
        left = plan.seconds(rows, options, sides) / 60
        say(f"round {number + 1} of {options.pairs}, about {left:.0f} minutes left")
        missing = [
            (workload, side)
            for workload in options.workloads
            for side in order
            if workload in plan.missing(rows, options, number, side)
        ]
        for group in by_cluster(workload for workload, _ in missing):
            with contextlib.ExitStack() as clusters:
                up = {side.name: clusters.enter_context(warm_session(tools, side, group)) for side in sides}
                for workload, side in missing:
                    if workload in group:
                        keep(number, side, workload, lambda: workload.run(up[side.name]))
        for workload, side in missing:
            if workload.own_life:
                keep(number, side, workload, lambda: workload.run(tools, side))


def compare(rows, workloads):
    """One line for each figure of each workload."""
    lines = []
    for workload in workloads:
        found = report.by_pair(rows, workload.name, {FORMER, AGAIN, NEW})
        for figure in workload.figures:
            taken = [[row[side].get(figure) for side in (FORMER, AGAIN, NEW)] for row in found]
            # What is nothing, or less by an error of measurement, has no ratio.
            taken = [values for values in taken if all(value and value > 0 for value in values)]
            if taken:
                lines.append(line(workload.name, figure, taken))
    return lines


def line(workload, figure, taken):
    """The new build over the former one, whose two windows in a round count as one."""
    return {
        "workload": workload,
        "figure": figure,
        "former": [value for former, again, _ in taken for value in (former, again)],
        "new": [new for _, _, new in taken],
        "ratio": [new / math.sqrt(former * again) for former, again, new in taken],
        "noise": noise([again / former for former, again, _ in taken]),
    }


def noise(same):
    """How far from 1 the median ratio may be by chance, by the ratios of the former build to itself: three standard errors,
    because a table has many figures. `None` if there are too few ratios.
    """
    if len(same) < ROUNDS_MIN:
        return None
    # Their mean is known: a build is as fast as itself.
    spread = math.sqrt(statistics.fmean(math.log(ratio) ** 2 for ratio in same))
    # A new window is compared with the mean of two former ones: 3/4 of the variance of one with one. A median's standard
    # error is that of a mean times √(π/2).
    error = math.sqrt(3 / 4) * math.sqrt(math.pi / 2) * spread / math.sqrt(len(same))
    return math.exp(3 * error) - 1


def table(lines):
    out = ["| workload | figure | former | new | new / former | noise | |", "|---|---|---|---|---|---|---|"]
    before = None
    for one in lines:
        name = "" if one["workload"] == before else one["workload"]
        before = one["workload"]
        cells = [name, report.LABELS.get(one["figure"], one["figure"])]
        cells += [report.spread(one["former"]), report.spread(one["new"])]
        cells += [report.spread(one["ratio"], report.ratio), *judged(one)]
        out.append(f"| {' | '.join(cells)} |")
    return "\n".join(out)


def judged(one):
    """The noise, and what is left of the difference beside it."""
    if one["noise"] is None:
        return ["", f"n = {len(one['ratio'])}, too few to judge"]
    ratio = statistics.median(one["ratio"])
    is_seen = abs(math.log(ratio)) > math.log1p(one["noise"])
    word = f"**{abs(ratio - 1):.1%} {'more' if ratio > 1 else 'less'}**" if is_seen else "no difference seen"
    return [f"± {one['noise']:.1%}", word]
