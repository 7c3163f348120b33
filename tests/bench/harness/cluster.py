"""Three nodes (or one) of a target on loopback: start, stop, kill, and what they use.

Not a cluster of crates/lab: nothing is built here, so that any two builds can be compared, and folders are placed so that
the disk costs both the same.
"""

import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

from suitekit import launcher
from suitekit.launcher import STOP_S, Node, reserve_port

from . import proc

# The same for both, so that nothing but the server differs.
PROPERTIES = """\
inter.broker.listener.name=PLAINTEXT
# A deleted topic gives its space back before the next workload begins.
log.segment.delete.delay.ms=1000
auto.create.topics.enable=false
"""

# Kafka chooses among these; Raudal takes the client's first choice, which is the same, and the load generator checks it.
ENCRYPTION = """listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT
ssl.keystore.type=PEM
ssl.keystore.location={keystore}
ssl.enabled.protocols=TLSv1.3
ssl.cipher.suites=TLS_AES_256_GCM_SHA384
"""


class Cluster:
    """Nodes of one target. Ports are free ones; data lives in a folder of its own, which is wiped at the end."""

    def __init__(self, target, work, count=3, properties="", is_encrypted=False):
        self.target, self.properties = target, properties
        self.folder = fresh_folder(work, target.name)
        # With its key in the same file. Clients trust it itself.
        self.certificate = certificate(self.folder / "server.pem") if is_encrypted else None
        self.nodes = [
            Node(target, number, self.folder / f"node{number}", {name: reserve_port() for name in self.listeners(number)})
            for number in range(1, count + 1)
        ]
        for node in self.nodes:
            # No setting of a benchmark comes from the environment.
            node.environment = {k: v for k, v in os.environ.items() if not k.startswith(("KAFKA_", "RAUDAL_"))}
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: node.configure(self.text(node)), self.nodes))

    def listeners(self, number):
        return ["PLAINTEXT", "SSL", "CONTROLLER"] if self.certificate else ["PLAINTEXT", "CONTROLLER"]

    def text(self, node):
        count = len(self.nodes)
        common = node.properties(self.nodes) + PROPERTIES + launcher.replication(min(3, count))
        encryption = ENCRYPTION.format(keystore=self.certificate) if self.certificate else ""
        settings = launcher.properties({"min.insync.replicas": 2 if count >= 3 else 1} | self.target.settings)
        return self.properties + encryption + common + settings.replace("{node}", str(node.number))

    def start(self, through=()):
        for node in self.nodes:
            node.start(through)
        for node in self.nodes:
            node.await_response()

    def check_running(self):
        for node in self.nodes:
            node.check_running()

    def stop(self, wipe=True):
        running = [node for node in self.nodes if node.is_running()]
        for node in running:
            # A controlled shutdown takes Kafka seconds, and is of no use if the data is deleted.
            node.process.send_signal(signal.SIGKILL if wipe else signal.SIGTERM)
        for node in running:
            try:
                node.process.wait(STOP_S)
            except subprocess.TimeoutExpired:
                node.kill()
        if wipe:
            shutil.rmtree(self.folder, ignore_errors=True)

    @property
    def bootstrap(self):
        return launcher.bootstrap(self.nodes)

    @property
    def encrypted(self):
        """What the load generator needs to connect with TLS."""
        addresses = (f"127.0.0.1:{node.ports['SSL']}" for node in self.nodes)
        return {"bootstrap": ",".join(addresses), "certificate": self.certificate}

    def kill_all(self):
        for node in self.nodes:
            node.kill()

    def pids(self):
        return [node.process.pid for node in self.nodes if node.is_running()]

    def cpu(self):
        return sum(proc.cpu_seconds(pid) for pid in self.pids())

    def rss_mb(self):
        return [round(proc.rss_bytes(pid) / 1e6, 1) for pid in self.pids()]


@contextlib.contextmanager
def running(target, work, count=3, properties="", is_encrypted=False, through=()):
    cluster = Cluster(target, work, count, properties, is_encrypted)
    try:
        cluster.start(through)
        yield cluster
    finally:
        cluster.stop()


def certificate(path):
    """A key and a certificate for this machine, in one file."""
    names = ["-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1"]
    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-noenc", "-keyout", path]
    own = ["-x509", "-days", "2", "-addext", "basicConstraints=critical,CA:FALSE", "-out", "-"]
    made = subprocess.run(["openssl", "req", *key, *own, *names], check=True, capture_output=True)
    with open(path, "ab") as both:
        both.write(made.stdout)
    return path


def fresh_folder(work, name):
    """A folder with a name that was never used, in another part of the disk than the last one.

    ext4 without a journal looks at every inode that was deleted nearby in the last minutes before it makes a file: where
    a cluster was wiped, a file costs up to 30 times as much. `+T` spreads the folders in `work`, by their names.
    """
    if shutil.which("chattr"):
        subprocess.run(["chattr", "+T", work], stderr=subprocess.DEVNULL, check=False)
    for left in work.glob(f"{name}-*"):
        shutil.rmtree(left, ignore_errors=True)
    return pathlib.Path(tempfile.mkdtemp(prefix=f"{name}-", dir=work))
