"""What HTTP clients on another machine get from a real server in each step of tls.migration."""

import contextlib
import ssl
import urllib.error
import urllib.request

from chart import EXAMPLES, render
from pod import POD_ADDRESS
from suitekit.launcher import Process
from test_scripts import TLS_STEPS, PodTestCase

VALUES = EXAMPLES["single-node"] | {
    "schemaRegistry": {"enabled": True},
    "restProxy": {"enabled": True},
    "monitoring": {"podMonitor": {"enabled": True}},
}
PATHS = {"console": "/api/v1/topics", "registry": "/subjects", "rest": "/topics"}
HTTP = [("http", port, path) for port, path in zip((9644, 8081, 8082), PATHS.values(), strict=True)]
HTTPS = [("https", port + 100, path) for _, port, path in HTTP]


def container_port(manifests, name):
    ports = manifests["StatefulSet/kafka"]["spec"]["template"]["spec"]["containers"][0]["ports"]
    return {port["name"]: port["containerPort"] for port in ports}[name]


class TlsMigrationTests(PodTestCase):
    def setUp(self):
        super().setUp()
        self.pod.add_secrets()
        self.pod.add_object("nodes/worker", {})
        context = ssl.create_default_context(cafile=self.pod.root / "run/raudal/tls/ca.crt")
        handlers = urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context)
        self.opener = urllib.request.build_opener(*handlers)

    def status(self, scheme, port, path):
        """Returns None if the port is closed."""
        try:
            with self.opener.open(f"{scheme}://{POD_ADDRESS}:{port}{path}", timeout=60) as response:
                return response.status
        except urllib.error.HTTPError as error:
            with error:
                return error.code
        except urllib.error.URLError as error:
            self.assertIsInstance(error.reason, ConnectionRefusedError)
            return None

    @contextlib.contextmanager
    def server(self, manifests):
        """Starts the broker, and waits for its readiness probe."""
        self.pod.configure(manifests)
        file, log = self.pod.root / "etc/raudal/server.properties", self.pod.root / "log"
        file.write_text(file.read_text().replace("kafka-0.kafka-nodes.prod.svc.cluster.local", POD_ADDRESS))
        probe = manifests["StatefulSet/kafka"]["spec"]["template"]["spec"]["containers"][0]["readinessProbe"]["httpGet"]
        request = probe["scheme"], container_port(manifests, probe["port"]), probe["path"]
        server = Process(log, lambda: ["raudal", file]).start()
        try:
            server.until("the broker is ready", lambda: self.status(*request) == 200)
            yield
            server.stop()
        finally:
            server.kill()

    def test_http_and_https_are_both_served_until_the_last_step(self):
        steps = [render(VALUES | step) for step in TLS_STEPS]
        for index, served in enumerate([HTTP, HTTP + HTTPS, HTTP + HTTPS, HTTPS]):
            manifests = steps[index]
            with self.subTest(TLS_STEPS[index]), self.server(manifests):
                for endpoint in HTTP + HTTPS:
                    self.assertEqual(self.status(*endpoint), 200 if endpoint in served else None, endpoint)
                # The PodMonitor of the next step is applied before the pods restart.
                for applied in steps[index : index + 2]:
                    (scrape,) = applied["PodMonitor/kafka"]["spec"]["podMetricsEndpoints"]
                    port = container_port(manifests, scrape["port"])
                    self.assertEqual(self.status(scrape.get("scheme", "http"), port, "/metrics"), 200)
                exposed = [
                    (port["name"], port["port"], path)
                    for name, path in PATHS.items()
                    for port in manifests[f"Service/kafka-{name}"]["spec"]["ports"]
                ]
                self.assertCountEqual(exposed, served)
                rules = manifests["NetworkPolicy/kafka"]["spec"]["ingress"]
                allowed = {port["port"] for rule in rules for port in rule.get("ports", [])}
                self.assertEqual(allowed - {9092, 9192}, {port for _, port, _ in served})

    def test_http_is_rejected_without_the_key_and_with_authentication(self):
        for values, https_status in [
            ({"config": {"http.allow.plaintext": False}}, 200),
            ({"config": {"http.allow.plaintext": True}, "auth": EXAMPLES["tls-scram"]["auth"]}, 401),
        ]:
            with self.subTest(values), self.server(render(VALUES | TLS_STEPS[1] | values)):
                self.assertEqual([self.status(*endpoint) for endpoint in HTTP], [403] * 3)
                self.assertEqual([self.status(*endpoint) for endpoint in HTTPS], [https_status] * 3)

    def test_dedicated_controllers_keep_serving_metrics(self):
        manifests = render(VALUES | EXAMPLES["dedicated-controllers"] | TLS_STEPS[2])
        self.assertEqual(self.pod.configure(manifests, "StatefulSet/kafka-controller")["http.metrics.public"], "true")
