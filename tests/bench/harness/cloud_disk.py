"""A loop device with a fresh file system, and the latency and limits of a cloud's network disk."""

import contextlib
import dataclasses
import mmap
import os
import pathlib
import statistics
import subprocess
import time
from collections.abc import Iterator

BLKIO = pathlib.Path("/sys/fs/cgroup/blkio")
SIZE_BYTES = 4700 << 20
OPERATIONS_S = 3000
MB_S = 140
LATENCY_MS = 1.0
SLOW_FILE = pathlib.Path(__file__).resolve().with_name("slow_file.c")
# A cloud counts a larger request as several operations.
REQUEST_KB_MAX = 256
PAGE = 4096
EXT4 = ["mkfs.ext4", "-q", "-b", "4096", "-m", "0", "-E", "lazy_itable_init=0,lazy_journal_init=0"]
MKFS = {"ext4": [*EXT4, "-J", "size=256"], "ext4-nojournal": [*EXT4, "-O", "^has_journal"], "xfs": ["mkfs.xfs", "-q"]}


@dataclasses.dataclass
class CloudDisk:
    folder: pathlib.Path
    # The sysfs directories of the mounted device, and of the throttled one below it.
    upper: pathlib.Path
    lower: pathlib.Path

    def limit(self, mb_s: int) -> None:
        """The rules are in the root group, because the journal and writeback threads are. Zero removes them."""
        device = (self.lower / "dev").read_text().strip()
        for direction in ("read", "write"):
            for unit, value in (("iops", OPERATIONS_S if mb_s else 0), ("bps", mb_s * 10**6)):
                (BLKIO / f"blkio.throttle.{direction}_{unit}_device").write_text(f"{device} {value}")

    def sync(self) -> None:
        subprocess.run(["sync", "--file-system", self.folder], check=True)

    def counters(self) -> dict[str, float]:
        """Writes are counted on the lower device. Flushes do not reach it, so the limit does not apply to them."""
        stat = [int(field) for field in (self.upper / "stat").read_text().split()]
        writes = int((self.lower / "stat").read_text().split()[4])
        return {"reads": stat[0], "writes": writes, "flushes": stat[15], "written_mb": stat[6] * 512 / 1e6}

    def calibrate(self) -> tuple[float, float, float]:
        """Returns MB/s and operations/s of the kernel's writeback, and the median milliseconds of one small write."""
        path, size = self.folder / "calibration", 128 << 20
        with open(path, "wb", buffering=0) as file:
            for _ in range(size >> 20):
                file.write(bytes(1 << 20))
            mb_s = self.sync_rate("written_mb")
            # Pages this far apart are not merged into one request.
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            for offset in range(0, size, 4 * PAGE):
                os.pwrite(file.fileno(), bytes(PAGE), offset)
            operations_s = self.sync_rate("writes")
        direct, page, times = os.open(path, os.O_WRONLY | os.O_DIRECT), mmap.mmap(-1, PAGE), []
        for _ in range(100):
            began = time.monotonic()
            os.pwrite(direct, page, 0)
            times.append(time.monotonic() - began)
        os.close(direct)
        return mb_s, operations_s, 1e3 * statistics.median(times)

    def sync_rate(self, counter: str) -> float:
        before, began = self.counters()[counter], time.monotonic()
        self.sync()
        return (self.counters()[counter] - before) / (time.monotonic() - began)


@contextlib.contextmanager
def mounted(
    folder: pathlib.Path, file_system: str, write_cache: str, latency_ms: float, size_bytes: int = SIZE_BYTES
) -> Iterator[CloudDisk]:
    """The throttle counts blocks before the kernel merges them into requests, so a journal commit of 50 blocks would
    cost 50 operations. The file system is therefore on a second loop device, which merges them first."""
    image = folder.with_suffix(".img")
    with contextlib.ExitStack() as stack:
        folder.mkdir()
        stack.callback(folder.rmdir)
        stack.callback(image.unlink, missing_ok=True)
        with open(image, "wb") as file:
            file.truncate(size_bytes)
        if latency_ms:
            delay(stack, image, latency_ms)
        # The lower device never passes a flush on, so the three disks do not wait for each other's.
        lower = attach(stack, image, {"write_cache": "write through"})
        queue = {"write_cache": write_cache, "max_sectors_kb": str(REQUEST_KB_MAX)}
        disk = CloudDisk(folder, attach(stack, pathlib.Path("/dev", lower.name), queue), lower)
        subprocess.run([*MKFS[file_system], f"/dev/{disk.upper.name}"], check=True)
        subprocess.run(["mount", "-o", "noatime", f"/dev/{disk.upper.name}", folder], check=True)
        stack.callback(subprocess.run, ["umount", "--lazy", folder])
        stack.callback(disk.limit, False)
        yield disk


def delay(stack: contextlib.ExitStack, image: pathlib.Path, latency_ms: float) -> None:
    """Covers the image with a file that answers late. Its server ends when the loop device has released that."""
    program = image.with_suffix(".server")
    stack.callback(program.unlink, missing_ok=True)
    subprocess.run(["cc", "-O2", "-Wall", "-o", program, SLOW_FILE], check=True)
    # A real disk does not wait for a processor, and must outlive the brokers after Ctrl-C.
    command = ["nice", "-n", "-20", str(program), str(image), str(image), str(1e3 * latency_ms)]
    server = subprocess.Popen(command, stdout=subprocess.PIPE, process_group=0)
    if not (server.stdout and server.stdout.readline()):
        raise RuntimeError("the disk's latency needs /dev/fuse")
    stack.callback(subprocess.run, ["umount", "--lazy", image])


def attach(stack: contextlib.ExitStack, backing: pathlib.Path, queue: dict[str, str]) -> pathlib.Path:
    """Queue settings outlive the attachment, so they are restored before the device is detached."""
    device = subprocess.check_output(["losetup", "--find", "--show", "--direct-io=on", backing], text=True).strip()
    stack.callback(subprocess.run, ["losetup", "--detach", device])
    sysfs = pathlib.Path("/sys/block", os.path.basename(device))
    for name, value in queue.items():
        setting = sysfs / "queue" / name
        stack.callback(setting.write_text, setting.read_text())
        setting.write_text(value)
    return sysfs
