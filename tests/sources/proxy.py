"""A proxy in front of one broker, which hides APIs and rewrites messages."""

import contextlib
import io
import socket
import socketserver
import struct
import threading
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from messages import Codec, Message, is_in, read_tags, specifications

# Gets a request, which it may change, and returns the function that changes the response.
Rewriter = Callable[[Message], Callable[[Message], None]]
ALL_VERSIONS = 0x7FFF


class Proxy(socketserver.ThreadingTCPServer):
    """The broker has to advertise `port`. A request that ApiVersions does not offer closes its connection."""

    allow_reuse_address = daemon_threads = True
    request_queue_size = 128

    def __init__(
        self, port: int, broker_port: int, libs: Path, apis: Mapping[str, int] | None, rewriters: Mapping[str, Rewriter]
    ) -> None:
        """`apis` has the highest version of each API that the proxy offers. None offers all."""
        super().__init__(("127.0.0.1", port), Connection)
        self.broker_port, self.specifications = broker_port, specifications(libs)
        requests = {name: it for name, it in self.specifications.items() if it["type"] == "request"}
        self.names = {it["apiKey"]: name.removesuffix("Request") for name, it in requests.items()}
        self.apis = apis or dict.fromkeys(self.names.values(), ALL_VERSIONS)
        assert {*self.apis, *rewriters} <= {*self.names.values()}, "an API is misspelled"
        self.rewriters = {"ApiVersions": lambda _: self.hide_apis, **rewriters}

    @contextlib.contextmanager
    def serving(self) -> Iterator[None]:
        with self:
            threading.Thread(target=self.serve_forever, daemon=True).start()
            try:
                yield
            finally:
                self.shutdown()

    def hide_apis(self, response: Message) -> None:
        for api in response["ApiKeys"]:
            api["MaxVersion"] = min(api["MaxVersion"], self.apis.get(self.names[api["ApiKey"]], -1))
        response["ApiKeys"] = [api for api in response["ApiKeys"] if api["MaxVersion"] >= 0]


class Connection(socketserver.BaseRequestHandler):
    server: Proxy

    def handle(self) -> None:
        # What to do with the response to each correlation ID.
        self.pending: dict[bytes, Callable[[bytes], bytes]] = {}
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.server.broker_port)) as broker:
            threading.Thread(target=relay, args=(broker, self.request, self.on_response), daemon=True).start()
            relay(self.request, broker, self.on_request)

    def on_response(self, frame: bytes) -> bytes:
        return self.pending.pop(frame[:4], bytes)(frame)

    def on_request(self, frame: bytes) -> bytes:
        key, version, correlation_id, client_id_length = struct.unpack_from(">hh4sh", frame)
        api = self.server.names.get(key, "")
        # The broker responds to an unknown version of ApiVersions with the versions that it has.
        if api == "ApiVersions" and not is_in(version, self.server.specifications[f"{api}Request"]["validVersions"]):
            return frame
        if version > self.server.apis.get(api, -1):
            raise ConnectionError(f"version {version} of API {key} is not offered")
        if api not in self.server.rewriters:
            return frame
        request_codec, response_codec = (
            Codec(self.server.specifications[api + kind], version) for kind in ("Request", "Response")
        )
        header, request = split(frame, 10 + max(client_id_length, 0), request_codec.is_flexible, request_codec)
        rewrite = self.server.rewriters[api](request)

        def rewritten(frame: bytes) -> bytes:
            header, response = split(frame, 4, response_codec.is_flexible and api != "ApiVersions", response_codec)
            rewrite(response)
            return header + response_codec.encode(response)

        self.pending[correlation_id] = rewritten
        return header + request_codec.encode(request)


def split(frame: bytes, header_size: int, header_has_tags: bool, codec: Codec) -> tuple[bytes, Message]:
    stream = io.BytesIO(frame)
    header = stream.read(header_size) + (read_tags(stream) if header_has_tags else b"")
    return header, codec.decode(stream)


def relay(sender: socket.socket, receiver: socket.socket, change: Callable[[bytes], bytes]) -> None:
    """Ends when either side closes, and then disconnects the receiver."""
    with contextlib.suppress(OSError), sender.makefile("rb") as stream:
        receiver.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        try:
            while (size := int.from_bytes(stream.read(4), "big")) and len(frame := stream.read(size)) == size:
                frame = change(frame)
                receiver.sendall(len(frame).to_bytes(4, "big") + frame)
        finally:
            receiver.shutdown(socket.SHUT_RDWR)
