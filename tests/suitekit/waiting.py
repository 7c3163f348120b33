"""Polling for a state that no event announces."""

import time
from collections.abc import Callable
from typing import TypeVar

Value = TypeVar("Value")


def eventually(
    what: str,
    condition: Callable[[], Value | None],
    seconds: float,
    pause_s: float = 0.1,
    ignoring: type[Exception] | tuple[()] = (),
    details: Callable[[], object] = str,
) -> Value:
    """Returns the first true value of `condition`, or raises a TimeoutError that ends with `details()`.

    An exception of the type `ignoring` counts as false. Any other ends the wait.
    """
    deadline, cause = time.monotonic() + seconds, None
    while True:
        try:
            if value := condition():
                return value
        except ignoring as error:
            cause = error
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out after {seconds:g} s: {what}\n{details()}".rstrip()) from cause
        time.sleep(pause_s)
