"""NATS JetStream: a cluster with the default settings, and a client on a raw socket.

The protocol is described at https://docs.nats.io/reference/reference-protocols/nats-protocol, and the subjects
`$JS.API.*` at https://docs.nats.io/reference/reference-protocols/nats_api_reference.
"""

import dataclasses
import json
import pathlib
from typing import Any

from . import wire
from .cluster import Cluster, Node

# With `no_responders`, a publish to a stream without a leader fails at once with status 503 instead of timing out.
HANDSHAKE = b'CONNECT {"verbose":false,"headers":true,"no_responders":true}\r\nSUB %b 1\r\n'


@dataclasses.dataclass
class Nats:
    binary: pathlib.Path
    name: str = "nats"

    def format(self, configuration: pathlib.Path) -> None:
        pass

    def command(self, configuration: pathlib.Path) -> list[str]:
        return [str(self.binary), "--config", str(configuration)]


class NatsCluster(Cluster):
    def text(self, node: Node) -> str:
        settings: dict[str, object] = {
            "server_name": f"node{node.number}",
            "listen": node.address,
            "jetstream": {"store_dir": str(node.data)},
        }
        if len(self.nodes) > 1:
            routes = [f"nats://127.0.0.1:{peer.ports['CONTROLLER']}" for peer in self.nodes if peer is not node]
            listen = f"127.0.0.1:{node.ports['CONTROLLER']}"
            settings["cluster"] = {"name": "bench", "listen": listen, "routes": routes}
        return json.dumps(settings, indent=2)


class NatsConnection:
    """One request at a time. After an error it must be closed, because a late response would match the next request."""

    def __init__(self, port: int, timeout_s: float) -> None:
        self.socket = wire.connect(port, timeout_s)
        self.reader = self.socket.makefile("rb")
        self.inbox = b"_INBOX.%d" % self.socket.getsockname()[1]
        self.reader.readline()
        self.socket.sendall(HANDSHAKE % self.inbox)

    def close(self) -> None:
        self.reader.close()
        self.socket.close()

    def message(self, subject: str, payload: bytes) -> bytes:
        return b"PUB %b %b %d\r\n%b\r\n" % (subject.encode(), self.inbox, len(payload), payload)

    def call(self, message: bytes) -> bytes:
        """Sends a message and returns the payload of its reply."""
        self.socket.sendall(message)
        while (line := self.reader.readline()).startswith((b"PING", b"INFO")):
            if line.startswith(b"PING"):
                self.socket.sendall(b"PONG\r\n")
        if not line.startswith(b"MSG"):
            raise ConnectionError(f"NATS sent {line!r} instead of a reply")
        reply = self.reader.read(int(line.split()[-1]) + 2)
        if b'"error"' in reply or not reply.endswith(b"\r\n"):
            raise ConnectionError(f"NATS rejected the request: {reply!r}")
        return reply

    def create_stream(self, stream: str, replicas: int) -> None:
        """Succeeds, too, if the stream exists."""
        config = {"name": stream, "subjects": [stream], "storage": "file", "num_replicas": replicas}
        self.call(self.message(f"$JS.API.STREAM.CREATE.{stream}", json.dumps(config).encode()))

    def replication(self, stream: str) -> dict[str, Any]:
        """The stream's `leader` and its other `replicas`."""
        return dict(json.loads(self.call(self.message(f"$JS.API.STREAM.INFO.{stream}", b"")))["cluster"])
