"""A cluster of `kcli dev run`, which deletes it on SIGTERM or when this process ends, even by SIGKILL."""

import json
import os
import re
import subprocess
import tempfile
import time
import warnings
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any

KCLI = Path(__file__).resolve().parent / "bin" / "kcli"
TIMEOUT_SECONDS = 120.0
POLL_SECONDS = 0.05
EXIT_NODE_DOWN = 10
KAFKA_PYTHON_NAMES = {
    "bootstrap.servers": "bootstrap_servers",
    "security.protocol": "security_protocol",
    "ssl.ca.location": "ssl_cafile",
    "sasl.mechanism": "sasl_mechanism",
    "sasl.username": "sasl_plain_username",
    "sasl.password": "sasl_plain_password",
}

start_listeners: list[Callable[["Cluster"], None]] = []
"""Called with each cluster when its brokers are ready."""


class KcliError(subprocess.CalledProcessError):
    """kcli has failed. The message includes its error output."""

    def __str__(self) -> str:
        return f"{super().__str__()}\n{self.stderr}"


class Cluster:
    """Brokers with the IDs 1 to `brokers`, on free ports and in a temporary directory.

    The constructor returns when they are ready, or raises KcliError. `config` has keys of server.properties.
    `topics` has the names of topics to create, or maps them to their numbers of partitions.
    `secure` enables TLS, SASL and ACLs; the client configs and `kcli` then authenticate as a super user.
    The cluster is deleted by `close`, at the end of a `with` block, or when this process ends.
    """

    bootstrap_servers: str
    schema_registry_url: str | None
    rest_proxy_url: str | None
    directory: Path
    """Contains each node's configuration, data and log."""
    env: dict[str, str]
    """The variables that `kcli dev run` exports, such as KAFKA_BOOTSTRAP_SERVERS. An empty value means unset."""

    def __init__(
        self,
        brokers: int = 1,
        *,
        topics: Iterable[str] | Mapping[str, int] = (),
        secure: bool = False,
        registry: bool = False,
        rest_proxy: bool = False,
        config: Mapping[str, str | float | bool] | None = None,
    ) -> None:
        if isinstance(topics, str):
            raise TypeError(f"topics must be a list or a mapping, such as [{topics!r}]")
        flags = {"--secure": secure, "--registry": registry, "--rest-proxy": rest_proxy}
        options = [f"--brokers={brokers}", *(flag for flag, is_set in flags.items() if is_set)]
        for key, value in (config or {}).items():
            options.append(f"--config={key}={str(value).lower() if isinstance(value, bool) else value}")
        self.env = json.loads(self._start(options))["env"]
        self.bootstrap_servers = self.env["KAFKA_BOOTSTRAP_SERVERS"]
        self.schema_registry_url = self.env.get("SCHEMA_REGISTRY_URL") or None
        self.rest_proxy_url = self.env.get("REST_PROXY_URL") or None
        self.directory = Path(self.env["KCLI_DEV_DIR"])
        # A copy, so that variables that are later set for another cluster do not redirect `kcli`.
        self._kcli_environment = os.environ | self.env
        try:
            for listener in start_listeners:
                listener(self)
            for topic in topics:
                partitions = [f"--partitions={topics[topic]}"] if isinstance(topics, Mapping) else []
                self.kcli("topic", "create", *partitions, "--", topic)
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> "Cluster":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Returns when the brokers and their data are gone. Does nothing the second time, or in a forked child."""
        # Closing kcli's input would not suffice, because a forked child holds that pipe open.
        with self._process:
            self._process.terminate()

    @property
    def librdkafka_config(self) -> dict[str, Any]:
        """The configs with which confluent-kafka and other clients based on librdkafka connect."""
        config = {"bootstrap.servers": self.bootstrap_servers}
        if credentials := self._credentials():
            config |= {
                "security.protocol": "SASL_SSL",
                "ssl.ca.location": str(self.directory / "ca.pem"),
                "sasl.mechanism": "PLAIN",
                "sasl.username": credentials[0],
                "sasl.password": credentials[1],
            }
        return config

    @property
    def kafka_python_config(self) -> dict[str, Any]:
        """The keyword arguments with which the clients of kafka-python connect."""
        return {KAFKA_PYTHON_NAMES[key]: value for key, value in self.librdkafka_config.items()}

    def kcli(self, *arguments: str | int | Path, input: str = "", timeout: float = TIMEOUT_SECONDS) -> str:
        """Runs kcli against this cluster, and returns its output. Raises KcliError or subprocess.TimeoutExpired."""
        command = [str(word) for word in (KCLI, *arguments)]
        result = subprocess.run(
            command,
            input=input.encode(errors="surrogateescape"),
            capture_output=True,
            env=self._kcli_environment,
            timeout=timeout,
        )
        output = result.stdout.decode(errors="surrogateescape")
        if result.returncode != 0:
            raise KcliError(result.returncode, command, output, result.stderr.decode(errors="replace"))
        return output

    def leader(self, topic: str, partition: int = 0, *, timeout: float = TIMEOUT_SECONDS) -> int:
        """Waits until a running broker leads the partition, and returns its ID. Raises TimeoutError."""
        deadline = time.monotonic() + timeout
        while True:
            (description,) = json.loads(self.kcli("topic", "describe", "--output=json", "--", topic))
            leaders: dict[int, int] = {entry["partition"]: entry["leader"] for entry in description["partitions"]}
            if partition not in leaders:
                raise ValueError(f"topic {topic} has no partition {partition}")
            if leaders[partition] in self._running_nodes():
                return leaders[partition]
            if time.monotonic() >= deadline:
                raise TimeoutError(f"no running broker leads {topic}-{partition} after {timeout:g} seconds")
            time.sleep(POLL_SECONDS)

    def kill(self, broker: int) -> None:
        """Kills a broker with SIGKILL."""
        self.kcli("dev", "kill", broker)

    def stop(self, broker: int) -> None:
        """Stops a broker with a controlled shutdown."""
        self.kcli("dev", "stop", broker)

    def restart(self, broker: int) -> None:
        """Restarts a broker, or starts one that is down. If all nodes then run, waits until the cluster is ready."""
        self.kcli("dev", "restart", broker)

    def pause(self, broker: int) -> None:
        """Suspends a broker with SIGSTOP. Its connections stay open."""
        self.kcli("dev", "pause", broker)

    def resume(self, broker: int) -> None:
        """Resumes a paused broker."""
        self.kcli("dev", "resume", broker)

    def _start(self, options: list[str]) -> bytes:
        """Returns the line of JSON that describes the cluster."""
        command = [str(KCLI), "dev", "run", *options]
        with tempfile.TemporaryFile() as errors:
            # In its own session, kcli survives a signal to the tests' process group, and can clean up.
            self._process = subprocess.Popen(
                command,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=errors,
                start_new_session=True,
            )
            assert self._process.stdout
            try:
                line: bytes = self._process.stdout.readline()
                if line:
                    errors.seek(0)
                    for message in errors.read().decode(errors="replace").splitlines():
                        if message.startswith("warning: "):
                            warnings.warn(message.removeprefix("warning: "), stacklevel=3)
            except BaseException:
                self.close()
                raise
            if not line:
                self._process.communicate()
                errors.seek(0)
                raise KcliError(self._process.returncode, command, "", errors.read().decode(errors="replace"))
            return line

    def _credentials(self) -> tuple[str, str] | None:
        """The administrator's name and password, if the cluster is secured."""
        if not (properties := self.env.get("KCLI_COMMAND_CONFIG")):
            return None
        ((username, password),) = re.findall(r'username="(.*?)" password="(.*?)"', Path(properties).read_text())
        return username, password

    def _running_nodes(self) -> set[int]:
        try:
            status = self.kcli("dev", "status", "--output=json")
        except KcliError as error:
            if error.returncode != EXIT_NODE_DOWN:
                raise
            status = error.output
        return {node["id"] for node in json.loads(status)["nodes"] if node["state"] == "up"}
