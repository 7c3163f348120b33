"""The results of a suite: a line for each check, a summary, and JUnit XML in .work/junit."""

import contextlib
import os
import re
import traceback
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

# Logs can contain control characters, which XML cannot represent.
NOT_XML = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f]")


class Report:
    def __init__(self, suite: str) -> None:
        self.suite = suite
        self.file = Path(os.environ.get("WORK") or Path(__file__).resolve().parents[2] / ".work", f"junit/{suite}.xml")
        self.results: list[tuple[str, str | None]] = []
        # A run that crashes must not leave the results of an earlier one.
        self.file.unlink(missing_ok=True)

    def add(self, name: str, problem: str | None = None) -> None:
        """Records a check, which has passed if `problem` is None. Several threads may call this."""
        self.results.append((name, problem))
        print(f"ok   {name}\n" if problem is None else f"FAIL {name}\n     {problem}\n", end="", flush=True)

    @contextlib.contextmanager
    def check(self, name: str) -> Iterator[None]:
        """Records the block as a check. An exception fails the check, and the suite continues."""
        try:
            yield
        except Exception:
            self.add(name, traceback.format_exc().rstrip())
        else:
            self.add(name)

    def failures(self) -> list[str]:
        return [name for name, problem in self.results if problem is not None]

    def finish(self) -> int:
        """Writes the XML, prints the summary, and returns the exit code. A run without checks has failed."""
        failed = self.failures()
        counts = {"tests": str(len(self.results)), "failures": str(len(failed))}
        suite = ElementTree.Element("testsuite", counts, name=self.suite)
        for name, problem in self.results:
            case = ElementTree.SubElement(suite, "testcase", classname=self.suite, name=name)
            if problem is not None:
                ElementTree.SubElement(case, "failure").text = problem
        self.file.parent.mkdir(parents=True, exist_ok=True)
        self.file.write_text(NOT_XML.sub("?", ElementTree.tostring(suite, "unicode")), "utf-8", "replace")
        for name in failed:
            print(f"failed: {name}")
        print(f"{len(self.results) - len(failed)} passed, {len(failed)} failed", flush=True)
        return 1 if failed or not self.results else 0
