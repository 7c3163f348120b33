"""Running programs, and waiting for conditions."""

import subprocess
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor

from suitekit.waiting import eventually


class CommandError(Exception):
    pass


def run(*command: str, stdin: str = "") -> str:
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=600)
    if done.returncode != 0:
        raise CommandError(f"`{' '.join(command)}` exited with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def error_of(action: Callable[[], object]) -> str:
    """Returns the output of a command that has to fail."""
    try:
        output = action()
    except CommandError as error:
        return str(error).partition("\n")[2]
    raise AssertionError(f"the command should have failed, but printed: {output}")


def in_background(action: Callable[[], str]) -> Future[str]:
    return ThreadPoolExecutor(1).submit(action)


def wait_until(description: str, condition: Callable[[], object], seconds: int = 180) -> None:
    """A command that fails counts as a condition that is not yet true."""
    eventually(description, condition, seconds, pause_s=1, ignoring=CommandError)


def assert_stays(description: str, condition: Callable[[], object], seconds: int) -> None:
    for _ in range(seconds):
        assert condition(), f"no longer true: {description}"
        time.sleep(1)


def assert_equal(actual: object, expected: object) -> None:
    assert actual == expected, f"expected {expected}, but got {actual}"


def assert_contains(text: str, part: str) -> None:
    assert part in text, f"expected {part!r} in:\n{text}"
