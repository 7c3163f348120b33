"""The logs of a cluster, for the reports of failed tests."""

import os
import shutil
from collections.abc import Iterator
from pathlib import Path

EXCERPT_BYTES_MAX = 24 * 1024
"""How much of a cluster's logs a report quotes. The nodes have equal shares."""


class ClusterLogs:
    """Holds the nodes' logs open, because a test can delete its cluster before pytest reports its failure."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._files = {path.parent.name: path.open("rb") for path in sorted(directory.glob("node-*/server.log"))}
        self._test_offsets = dict.fromkeys(self._files, 0)

    def is_deleted(self) -> bool:
        """Whether the cluster has been deleted."""
        return not self._directory.exists()

    def begin_test(self) -> None:
        """Leaves everything that has been logged so far out of later excerpts."""
        self._test_offsets = {node: file.seek(0, os.SEEK_END) for node, file in self._files.items()}

    def report(self) -> str:
        """Keeps the whole logs, and returns their location and what each node has logged during the test."""
        return "\n".join([*self._excerpts(), self._keep()])

    def close(self) -> None:
        """Releases the files."""
        for file in self._files.values():
            file.close()

    def _excerpts(self) -> Iterator[str]:
        for node, file in self._files.items():
            test_offset, end = self._test_offsets[node], file.seek(0, os.SEEK_END)
            start = file.seek(max(test_offset, end - EXCERPT_BYTES_MAX // len(self._files)))
            text = file.read(end - start).decode(errors="replace").rstrip("\n")
            if start > test_offset:
                yield f"{node}, only the last lines:\n" + text.split("\n", 1)[-1]
            else:
                yield f"{node}:\n{text}" if text else f"{node} has logged nothing during this test."

    def _keep(self) -> str:
        """Copies the logs to where `kcli dev run` would keep them. A later failure appends to the same copies."""
        kept = self._directory.with_suffix(".logs")
        try:
            kept.mkdir(mode=0o700, exist_ok=True)
            for node, file in self._files.items():
                with (kept / f"{node}.log").open("ab") as copy:
                    file.seek(copy.tell())
                    shutil.copyfileobj(file, copy)
        except OSError as error:
            return f"The whole logs cannot be kept in {kept}: {error}"
        return f"The whole logs are kept in {kept}"
