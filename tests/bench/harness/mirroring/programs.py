"""The programs that copy, as processes that end with their block."""

import contextlib
import dataclasses
import pathlib
import subprocess
import time
from collections.abc import Callable, Iterator

from .. import targets

HERE = pathlib.Path(__file__).resolve().parent
STOP_S = 60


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

    def theirs(self, file: pathlib.Path, target: str) -> "Program":
        command = self.java("org.apache.kafka.connect.mirror.MirrorMaker", file, "--clusters", target)
        return Program("MirrorMaker 2", command, self.work / f"mirror-maker-{target}.log")

    def ours(self, file: pathlib.Path, target: str) -> "Program":
        command = [str(self.kcli), "mirror", "run", str(file), "--to", target]
        return Program("kcli mirror", command, self.work / f"kcli-{target}.log")

    def run(self, *words: object, status: int = 0, line_count: int = 0) -> str:
        """Runs kcli, and shows the command with what it prints, or with so many of its last lines."""
        say("$ kcli " + " ".join(str(word).replace(f"{self.work}/", "") for word in words))
        done = subprocess.run([self.kcli, *map(str, words)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        say("\n".join(done.stdout.splitlines()[-line_count * (done.returncode == status) :]))
        check(done.returncode == status, f"exit code {done.returncode}, not {status}")
        return done.stdout


@dataclasses.dataclass
class Program:
    name: str
    command: list[str]
    log: pathlib.Path
    process: subprocess.Popen | None = None

    def start(self) -> None:
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(STOP_S)


@contextlib.contextmanager
def running(program: Program) -> Iterator[Program]:
    program.log.unlink(missing_ok=True)
    program.start()
    try:
        yield program
    finally:
        program.kill()


def wait_for(what: str, is_there: Callable[[], bool], seconds: float = 240) -> None:
    deadline = time.monotonic() + seconds
    while not is_there():
        check(time.monotonic() < deadline, f"waited {seconds} s for {what}")
        time.sleep(0.2)


def check(holds: bool, otherwise: str) -> None:
    if not holds:
        raise SystemExit(f"FAILED: {otherwise}")


def say(text: str) -> None:
    print(text, flush=True)
