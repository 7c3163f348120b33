"""The programs that copy, as processes that end with their block."""

import contextlib
import dataclasses
import pathlib
import subprocess
from collections.abc import Callable, Iterator

from suitekit.launcher import Process
from suitekit.waiting import eventually

from .. import targets

HERE = pathlib.Path(__file__).resolve().parent


@dataclasses.dataclass
class Tools:
    raudal: targets.Raudal
    kafka: targets.Kafka
    kcli: pathlib.Path
    mirror_maker: pathlib.Path
    flink: pathlib.Path
    work: pathlib.Path

    def java(self, *words: object) -> list[str]:
        """With what connect-mirror-maker.sh passes."""
        options = ["-Xms256M", "-Xmx2G", "-server", "-XX:+UseG1GC", f"-Dlog4j.configuration=file:{targets.LOG4J}"]
        return ["java", *options, "-cp", f"{self.mirror_maker}/*", *map(str, words)]

    def theirs(self, file: pathlib.Path, target: str) -> Process:
        command = self.java("org.apache.kafka.connect.mirror.MirrorMaker", file, "--clusters", target)
        return Process(self.work / f"mirror-maker-{target}.log", command.copy)

    def ours(self, file: pathlib.Path, target: str) -> Process:
        command = [str(self.kcli), "mirror", "run", str(file), "--to", target]
        return Process(self.work / f"kcli-{target}.log", command.copy)

    def run(self, *words: object, status: int = 0, line_count: int = 0) -> str:
        """Runs kcli, and shows the command with what it prints, or with so many of its last lines."""
        say("$ kcli " + " ".join(str(word).replace(f"{self.work}/", "") for word in words))
        done = subprocess.run([self.kcli, *map(str, words)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        say("\n".join(done.stdout.splitlines()[-line_count * (done.returncode == status) :]))
        check(done.returncode == status, f"exit code {done.returncode}, not {status}")
        return done.stdout


@contextlib.contextmanager
def running(program: Process) -> Iterator[Process]:
    program.log.unlink(missing_ok=True)
    program.start()
    try:
        yield program
    finally:
        program.kill()


def wait_for(what: str, is_there: Callable[[], bool], seconds: float = 240) -> None:
    eventually(what, is_there, seconds, pause_s=0.2)


def check(holds: bool, otherwise: str) -> None:
    if not holds:
        raise AssertionError(otherwise)


def say(text: str) -> None:
    print(text, flush=True)
