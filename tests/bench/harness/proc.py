"""What Linux says about processes and about the machine."""

import contextlib
import dataclasses
import os
import pathlib
import time

TICK = os.sysconf("SC_CLK_TCK")


def cpu_seconds(pid):
    """User and system time of all threads of a process."""
    with open(f"/proc/{pid}/stat") as stat:
        fields = stat.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / TICK


def jit_threads(pid):
    """The ids of a JVM's JIT compiler threads; none for any other process."""
    threads = []
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):
            if "CompilerThre" in (task / "comm").read_text():
                threads.append(int(task.name))
    return threads


def jit_cpu_seconds(pid):
    total = 0
    # On a large machine, the JVM ends compiler threads that are idle.
    with contextlib.suppress(OSError):
        for thread in jit_threads(pid):
            total += cpu_seconds(f"{pid}/task/{thread}")
    return total


def exact_cpu_seconds(pid):
    """The same to the nanosecond, for processes that use a few ticks: the clock that clock_getcpuclockid(3) names."""
    return time.clock_gettime(~pid << 3 | 2)


def wakeups(pid):
    """How often each thread of a process has gone to sleep, by thread id."""
    counts = {}
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):
            lines = (task / "status").read_text().splitlines()
            counts[task.name] = next(int(line.split()[1]) for line in lines if line.startswith("voluntary_"))
    return counts


def rss_bytes(pid, field="VmRSS:"):
    """The memory of a process now; with "VmHWM:", the most that it ever had."""
    with open(f"/proc/{pid}/status") as status:
        for line in status:
            if line.startswith(field):
                return int(line.split()[1]) * 1024
    return 0


@dataclasses.dataclass
class Machine:
    """Seconds of all cores together since the start."""

    busy: float
    steal: float

    @staticmethod
    def now():
        with open("/proc/stat") as stat:
            fields = [int(field) / TICK for field in stat.readline().split()[1:]]
        user, nice, system, _idle, _iowait, irq, softirq, steal = fields[:8]
        return Machine(user + nice + system + irq + softirq, steal)


def describe():
    """The machine in a few words, for the report."""
    model = "unknown"
    with open("/proc/cpuinfo") as info:
        for line in info:
            if line.startswith("model name"):
                model = line.split(":", 1)[1].strip()
                break
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return {
        "cpu": model,
        "cores": os.cpu_count(),
        "memory_gb": round(memory / 1e9, 1),
        "kernel": os.uname().release,
        "load_before": os.getloadavg()[0],
    }
