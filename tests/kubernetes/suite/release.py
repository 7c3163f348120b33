"""A Helm release named kafka, in a namespace that enforces the `restricted` Pod Security level."""

import json
import shlex
from pathlib import Path
from typing import Any

import api
from commands import run, wait_until

CHART = Path(__file__).resolve().parents[3] / "deploy/helm/raudal"
LAB_VALUES = Path(__file__).with_name("values.yaml")
NODES = "app.kubernetes.io/component+in+(broker,controller)"


class Release:
    def __init__(self, namespace: str) -> None:
        self.namespace = namespace
        self.domain = f"{namespace}.svc.cluster.local"
        self.bootstrap = f"kafka.{self.domain}:9092"
        # The label lets a node drain leave the other groups alone.
        self.values: dict[str, Any] = {"podLabels": {"group": namespace}}
        self.kcli_options = ""
        # Printed with the result of the current test.
        self.notes: list[str] = []

    def __enter__(self) -> "Release":
        wait_until("an earlier run is gone", lambda: not api.request("GET", f"/api/v1/namespaces/{self.namespace}"))
        labels = {f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("enforce", "warn")}
        api.request("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace, "labels": labels}})
        return self

    def __exit__(self, *_: object) -> None:
        self.kubectl(f"delete namespace {self.namespace} --wait=false")
        self.kubectl("delete pods --all --now --wait=false")

    def kubectl(self, arguments: str, stdin: str = "") -> str:
        return run("kubectl", "--namespace", self.namespace, *shlex.split(arguments), stdin=stdin)

    def helm(self, arguments: str, stdin: str = "") -> str:
        return run("helm", "--namespace", self.namespace, *shlex.split(arguments), stdin=stdin)

    def kcli(self, arguments: str, stdin: str = "") -> str:
        return run("kcli", "-b", self.bootstrap, *shlex.split(f"{self.kcli_options} {arguments}"), stdin=stdin)

    def query(self, arguments: str) -> Any:
        return json.loads(self.kcli(f"{arguments} -o json"))

    def install(self, options: str = "", **values: Any) -> str:
        return self._deploy(f"install {options}", values)

    def upgrade(self, options: str = "", **values: Any) -> str:
        """Replaces these top-level values, and keeps the others of the last successful install or upgrade."""
        return self._deploy(f"upgrade {options}", values)

    def _deploy(self, action: str, values: dict[str, Any]) -> str:
        output = self.helm(f"{action} kafka '{CHART}' -f '{LAB_VALUES}' -f -", json.dumps(self.values | values))
        self.values |= values
        return output

    def pods(self, selector: str = NODES) -> dict[str, api.Resource]:
        pods = api.items(f"/api/v1/namespaces/{self.namespace}/pods?labelSelector={selector}")
        return {pod["metadata"]["name"]: pod for pod in pods}

    def containers(self) -> dict[str, str]:
        """The ID of each node's running container. It changes when the pod is replaced or the container restarts."""
        return {
            name: container["containerID"]
            for name, pod in self.pods().items()
            for container in pod["status"].get("containerStatuses", [])
            if "running" in container["state"] and "deletionTimestamp" not in pod["metadata"]
        }

    def restarted_since(self, before: dict[str, str]) -> set[str]:
        return {name for name, container in self.containers().items() if container != before.get(name)}

    def ready_pods(self) -> set[str]:
        return {
            name
            for name, pod in self.pods().items()
            for condition in pod["status"].get("conditions", [])
            if (condition["type"], condition["status"]) == ("Ready", "True")
            and "deletionTimestamp" not in pod["metadata"]
        }

    def voters(self) -> dict[int, str]:
        return {voter["nodeId"]: voter["directoryId"] for voter in self.query("quorum voters")}

    def wait_until_healthy(self) -> None:
        sets = api.items(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets")
        count = sum(stateful_set["spec"]["replicas"] for stateful_set in sets)
        wait_until(f"{count} pods are ready", lambda: len(self.ready_pods()) == len(self.pods()) == count)
        self.kcli("cluster health --wait 2m")

    def lose_volume(self, pod: str) -> None:
        self.kubectl(f"delete pvc data-{pod} --wait=false")
        self.kubectl(f"delete pod {pod} --now")

    def assign_load_balancer(self, service: str, address: str) -> None:
        """Does the job of a cloud's controller. kube-proxy then routes the address."""
        status = json.dumps({"status": {"loadBalancer": {"ingress": [{"ip": address}]}}})
        self.kubectl(f"patch service {service} --subresource status --patch '{status}'")
