"""Runs the tests inside the lab: main.py [FILTER]...

Each test_*.py is a group with its own namespace and release. Its `set_up` runs first, then its tests in their order.
JOBS groups run at a time.
"""

import importlib
import os
import sys
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

if not Path("/run/lab/environment").exists():
    sys.exit("These tests delete pods and volumes, so they run only in the lab. Use tests/kubernetes/run.")
sys.path.append(str(Path(__file__).parents[1] / "node"))
sys.path.append(str(Path(__file__).parents[2]))

from diagnostics import describe_failure  # noqa: E402
from release import Release  # noqa: E402
from suitekit.report import Report  # noqa: E402

Step = Callable[[Release], None]
STARTED = time.monotonic()


def report(text: str) -> None:
    minutes, seconds = divmod(int(time.monotonic() - STARTED), 60)
    print(f"[{minutes:2}:{seconds:02}] {text}\n", end="", flush=True)


def full_name(step: Step) -> str:
    return f"{step.__module__.removeprefix('test_')}::{step.__name__.removeprefix('test_')}"


def run_step(step: Step, release: Release) -> bool:
    report(f"start  {full_name(step)}")
    started = time.monotonic()
    release.notes.clear()
    try:
        step(release)
    except Exception:
        details = [*release.notes, traceback.format_exc(), describe_failure(release)]
        report("\n".join([f"FAILED {full_name(step)}", *details]))
        return False
    report("\n    ".join([f"passed {full_name(step)} ({time.monotonic() - started:.0f} s)", *release.notes]))
    return True


def run_group(path: Path) -> dict[str, str]:
    """Returns the result of each selected test. A failure ends the group, because its cluster may be damaged."""
    group = importlib.import_module(path.stem)
    tests = [test for name, test in vars(group).items() if name.startswith("test_")]
    tests = [test for test in tests if any(text in full_name(test) for text in sys.argv[1:] or [""])]
    results = {full_name(test): "not run" for test in tests}
    if tests:
        with Release(path.stem.removeprefix("test_").replace("_", "-")) as release:
            if hasattr(group, "set_up") and not run_step(group.set_up, release):
                return results
            for test in tests:
                passed = run_step(test, release)
                results[full_name(test)] = "passed" if passed else "FAILED"
                if not passed:
                    break
    return results


def main() -> int:
    summary = Report("kubernetes")
    with ThreadPoolExecutor(int(os.environ.get("JOBS", "3"))) as pool:
        groups = pool.map(run_group, sorted(Path(__file__).parent.glob("test_*.py")))
        results = {name: result for group in groups for name, result in group.items()}
    for name, result in results.items():
        summary.add(name, None if result == "passed" else result)
    return summary.finish()


if __name__ == "__main__":
    sys.exit(main())
