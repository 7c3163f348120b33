"""Runs programs in the current directory, and asserts how they end."""

import pathlib
import subprocess

from suitekit.launcher import Process

DEADLINE_S = 180


def attempt(*command, stdin=""):
    return subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=DEADLINE_S)


def run(*command, stdin=""):
    done = attempt(*command, stdin=stdin)
    assert done.returncode == 0, f"{' '.join(command)}: exit code {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout


def line_with(text, *parts):
    lines = [line.strip() for line in text.splitlines() if all(part in line for part in parts)]
    assert lines, f"no line has {parts}: {text[-1500:]}"
    return lines[0]


def fails(command, *parts, stdin=""):
    """Returns the line of the error message that has all parts."""
    done = attempt(*command, stdin=stdin)
    assert done.returncode > 0, f"exit code {done.returncode}: {done.stdout}{done.stderr}"
    return line_with(done.stderr + done.stdout, *parts)


def start(name, *command):
    return Process(pathlib.Path(f"{name}.log"), lambda: command).start()


def write(name, text):
    path = pathlib.Path(name).absolute()
    path.write_text(text)
    return str(path)
