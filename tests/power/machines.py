"""Combined nodes with default settings, each on a file system of its own whose power can be cut."""

import fcntl
import os
import signal
import struct
import subprocess
import uuid
from collections.abc import Iterable
from pathlib import Path

MKFS = {"ext4": ["mkfs.ext4", "-q", "-b", "4096"], "xfs": ["mkfs.xfs", "-q"]}
DISK_BYTES = 2 << 30
# EXT4_IOC_SHUTDOWN and XFS_IOC_GOINGDOWN, with the flag that writes neither data nor the log.
SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2
LOOP_MAJOR = 7
BOOT_ID = "/proc/sys/kernel/random/boot_id"


class Machines:
    def __init__(self, programs: Path, folder: Path, count: int, file_system: str) -> None:
        self.programs, self.folder, self.ids = programs, folder, list(range(1, count + 1))
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        # The ports are free, because the suite has a network namespace of its own.
        self.bootstrap = ",".join(f"127.0.0.1:{9090 + node}" for node in self.ids)
        voters = ",".join(f"{node}@127.0.0.1:{9190 + node}" for node in self.ids)
        for node in self.ids:
            self.disk(node).mkdir()
            with open(f"{self.disk(node)}.img", "wb") as image:
                image.truncate(DISK_BYTES)
            subprocess.run([*MKFS[file_system], image.name], check=True)
            self.mount(node)
            (folder / f"{node}.properties").write_text(
                f"node.id={node}\nprocess.roles=broker,controller\ncontroller.listener.names=CONTROLLER\n"
                f"listeners=PLAINTEXT://127.0.0.1:{9090 + node},CONTROLLER://127.0.0.1:{9190 + node}\n"
                f"controller.quorum.voters={voters}\nlog.dirs={self.disk(node)}/data\nhttp.listeners=\n"
            )

    def __enter__(self) -> "Machines":
        return self

    def __exit__(self, error: object, *_: object) -> None:
        self.kill()
        for node in self.ids:
            subprocess.run(["umount", "--lazy", self.disk(node)], check=False)
            if error:
                print(*(self.folder / f"{node}.log").read_text().splitlines()[-40:], sep="\n")

    def disk(self, node: int) -> Path:
        return self.folder / f"disk{node}"

    def mount(self, node: int) -> None:
        subprocess.run(["mount", "-o", "loop", f"{self.disk(node)}.img", self.disk(node)], check=True)

    def start(self, ids: Iterable[int]) -> None:
        for node in ids:
            with open(self.folder / f"{node}.log", "ab") as log:
                command = [self.programs / "raudal", f"{node}.properties"]
                self.processes[node] = subprocess.Popen(command, cwd=self.folder, stdout=log, stderr=log)

    def kill(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()

    def cut_power(self) -> None:
        """Leaves all nodes stopped, with their disks mounted again."""
        for process in self.processes.values():
            process.send_signal(signal.SIGSTOP)
        for node in self.ids:
            descriptor = os.open(self.disk(node), os.O_RDONLY)
            is_own = os.path.ismount(self.disk(node)) and os.major(os.fstat(descriptor).st_dev) == LOOP_MAJOR
            assert is_own, "only the suite's own file systems may be shut down"
            fcntl.ioctl(descriptor, SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
            os.close(descriptor)
        self.kill()
        for node in self.ids:
            subprocess.run(["umount", self.disk(node)], check=True)
            self.mount(node)
        boot_id = self.folder / str(uuid.uuid4())
        boot_id.write_text(boot_id.name)
        subprocess.run(["umount", BOOT_ID], check=False, capture_output=True)
        subprocess.run(["mount", "--bind", boot_id, BOOT_ID], check=True)

    def kcli(self, line: str, text: str = "") -> str:
        command = [str(self.programs / "kcli"), "-b", self.bootstrap, *line.split()]
        done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode == 0, f"kcli {line}: {done.stdout}{done.stderr}"
        return done.stdout

    def wait_until_healthy(self) -> None:
        self.kcli(f"cluster health --wait 60s --min-brokers {len(self.ids)}")
