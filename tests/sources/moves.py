"""The two ways to leave a source, with the commands of docs/migrate.md and docs/mirror-offsets.md."""

import contextlib
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path

from clients import WAIT_S
from suitekit.launcher import Process, environment, properties


class Move:
    name: str

    def __init__(self, kcli: Path, folder: Path, source: str, target: str, can_close: bool) -> None:
        """`can_close` says whether the source has the API with which its topics are closed to writes."""
        self.kcli, self.folder, self.source, self.target, self.can_close = kcli, folder, source, target, can_close

    def plan(self) -> None:
        raise NotImplementedError

    def copying(self) -> contextlib.AbstractContextManager[Process]:
        """The process that copies while the applications run."""
        raise NotImplementedError

    def hand_over(self, copier: Process) -> None:
        raise NotImplementedError

    def run(self, *words: str, fails_with: str | None = None) -> None:
        """Appends the command and its output to kcli.log."""
        with (self.folder / "kcli.log").open("a+") as log:
            start = log.tell()
            print("$ kcli", shlex.join(words), file=log, flush=True)
            try:
                code: int | None = subprocess.call(
                    [self.kcli, "--yes", *words], timeout=WAIT_S,
                    stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder, env=environment(),
                )
            except subprocess.TimeoutExpired:
                code = None
            log.seek(start)
            output = log.read()
        outcome = f"still runs after {WAIT_S} s" if code is None else f"exit code {code}"
        is_expected = code == 0 if fails_with is None else code and fails_with in output
        assert is_expected, f"{output[-3000:]}{outcome}"

    def run_closing(self, *words: str) -> None:
        """For a source that cannot be closed, the command must fail, and name the option with which it succeeds."""
        if self.can_close:
            self.run(*words)
        else:
            self.run(*words, fails_with="--leave-open")
            self.run(*words, "--leave-open")

    @contextlib.contextmanager
    def background(self, *words: str) -> Iterator[Process]:
        process = Process(self.folder / "copy.log", lambda: [self.kcli, *words]).start()
        try:
            yield process
        finally:
            process.kill()


class Migration(Move):
    name = "migrate"

    def command(self, verb: str) -> list[str]:
        return ["-b", self.target, "migrate", verb, "--from", self.source]

    def plan(self) -> None:
        self.run_closing(*self.command("plan"))

    def copying(self) -> contextlib.AbstractContextManager[Process]:
        return self.background(*self.command("run"))

    def hand_over(self, copier: Process) -> None:
        copier.stop()
        self.run_closing(*self.command("run"), "--cut-over", "--quiet-for", "2s")

    def reopen(self) -> None:
        self.run(*self.command("reopen"))


class Promotion(Move):
    name = "promote"
    FILE = "standby.properties"

    def plan(self) -> None:
        (self.folder / self.FILE).write_text(properties({
            "clusters": "A, B",
            "A.bootstrap.servers": self.source,
            "B.bootstrap.servers": self.target,
            "preserve.offsets": "true",
            "A->B.enabled": "true",
        }))
        self.run("mirror", "plan", self.FILE)

    def copying(self) -> contextlib.AbstractContextManager[Process]:
        return self.background("mirror", "run", self.FILE)

    def hand_over(self, copier: Process) -> None:
        self.run("mirror", "status", self.FILE)
        self.run_closing("mirror", "promote", self.FILE, "--from", "A", "--all-topics")
