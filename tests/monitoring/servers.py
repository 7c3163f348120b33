"""Three nodes and a Prometheus on ports of this machine."""

import contextlib
import json
import pathlib
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable

import yaml
from suitekit import launcher
from suitekit.launcher import reserve_port
from suitekit.waiting import eventually

SHIPPED_CONFIG = pathlib.Path(__file__).resolve().parents[2] / "deploy/monitoring/prometheus.yml"
NODES = (1, 2, 3)
# An overloaded machine takes long; a good run waits for seconds.
PATIENCE_S = 60
# No proxy of the environment stands between two ports of this machine.
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def wait_for(what: str, has_happened: Callable[[], object]) -> None:
    eventually(what, has_happened, PATIENCE_S, pause_s=0.3, ignoring=OSError)


class Cluster:
    def __init__(self, stack: contextlib.ExitStack, programs: pathlib.Path, work: pathlib.Path, more: str):
        self.programs, self.work = programs, work
        server, kinds = launcher.Raudal(programs / "raudal"), ("PLAINTEXT", "SSL", "CONTROLLER")
        ports = {n: {kind: reserve_port() for kind in kinds} for n in NODES}
        self.nodes = {n: launcher.Node(server, n, work / f"node{n}", ports[n]) for n in NODES}
        self.http = {n: f"127.0.0.1:{reserve_port()}" for n in NODES}
        nodes = list(self.nodes.values())
        self.bootstrap = launcher.bootstrap(nodes)
        # Only a node with a flow exports the mirror's metrics. Nothing listens at this flow's source.
        self.mirror_source = f"127.0.0.1:{reserve_port()}"
        key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "-"]
        request = ["openssl", "req", "-x509", *key, "-days", "90", "-subj", "/CN=localhost"]
        (work / "node.pem").write_bytes(subprocess.run(request, check=True, capture_output=True).stdout)
        # Only a node with a CRL file exports its metrics.
        (work / "ca.cnf").write_text("[own]\ndatabase=index.txt\ndefault_md=sha256\ncertificate=node.pem\nprivate_key=node.pem\n")
        (work / "index.txt").touch()
        revoke = ["openssl", "ca", "-config", "ca.cnf", "-name", "own", "-gencrl", "-crldays", "90", "-out", "crl.pem"]
        subprocess.run(revoke, cwd=work, check=True, capture_output=True)
        for node in nodes:
            node.configure(node.properties(nodes) + self.properties(node.number) + more)
        stack.enter_context(launcher.running(nodes))

    def properties(self, node: int) -> str:
        return f"""\
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT
http.listeners=HTTP://{self.http[node]}
ssl.keystore.type=PEM
ssl.keystore.location={self.work}/node.pem
raudal.ssl.crl.location={self.work}/crl.pem
offsets.topic.num.partitions=3
group.initial.rebalance.delay.ms=0
raudal.mirror.clusters=A,B
raudal.mirror.A.bootstrap.servers={self.mirror_source}
raudal.mirror.B.bootstrap.servers={self.bootstrap}
raudal.mirror.A->B.enabled=true
"""

    def get(self, node: int, path: str) -> str:
        with HTTP.open(f"http://{self.http[node]}{path}", timeout=PATIENCE_S) as response:
            return response.read().decode()

    def kcli(self, *arguments: object) -> str:
        command = [self.programs / "kcli", "-b", self.bootstrap, *map(str, arguments)]
        return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


class Prometheus:
    def __init__(self, stack: contextlib.ExitStack, tools: pathlib.Path, cluster: Cluster, labels: Callable):
        work, self.address = cluster.work, f"127.0.0.1:{reserve_port()}"
        targets = [{"targets": [cluster.http[n]], "labels": labels(n)} for n in NODES]
        job = yaml.safe_load(SHIPPED_CONFIG.read_text())["scrape_configs"][0] | {"static_configs": targets}
        (work / "prometheus.json").write_text(json.dumps({"global": {"scrape_interval": "1s"}, "scrape_configs": [job]}))
        options = [f"--config.file={work}/prometheus.json", f"--storage.tsdb.path={work}/series"]
        command = [tools / "prometheus", *options, f"--web.listen-address={self.address}"]
        self.server = launcher.Process(work / "prometheus.log", command.copy).start()
        stack.callback(self.server.kill)
        self.began = time.time()

    def ask(self, path: str, **parameters: object) -> list:
        form = urllib.parse.urlencode(parameters).encode()
        try:
            with HTTP.open(f"http://{self.address}/api/v1/{path}", form, timeout=PATIENCE_S) as response:
                return json.load(response)["data"]["result"]
        except urllib.error.HTTPError as error:
            if error.code in (400, 422):
                raise ValueError(f"{parameters['query']}: {json.load(error)['error']}") from None
            raise

    def now(self, query: str) -> list:
        return self.ask("query", query=query)

    def has_ever_found(self, query: str) -> bool:
        series = self.ask("query_range", query=query, start=self.began, end=time.time(), step=1)
        return any(value != "NaN" for one in series for _, value in one["values"])
