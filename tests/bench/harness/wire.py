"""Kafka requests on a raw socket, in the oldest versions that Kafka 4 accepts: those have no tagged fields."""

import socket
import struct

FETCH, API_VERSIONS = 1, 18


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def one_topic(topic: str, partitions: int) -> bytes:
    """An array of one topic, up to the first of its partitions."""
    return struct.pack(">i", 1) + string(topic) + struct.pack(">i", partitions)


def request(api_key: int, version: int, body: bytes = b"") -> bytes:
    frame = struct.pack(">hhi", api_key, version, 1) + string("bench") + body
    return struct.pack(">i", len(frame)) + frame


def connect(port: int, timeout_s: float) -> socket.socket:
    connection = socket.create_connection(("127.0.0.1", port), timeout_s)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


def call(connection: socket.socket, frame: bytes) -> bytes:
    """Sends a request and returns the body of its response."""
    connection.sendall(frame)
    response = bytearray()
    while len(response) < 4 + int.from_bytes(response[:4], "big"):
        received = connection.recv(1 << 16)
        if not received:
            raise ConnectionError("the broker closed the connection")
        response += received
    return bytes(response[8:])


def fetch(topic: str, offsets: dict[int, int]) -> bytes:
    """A Fetch request with the Java consumer's limits: 1 MiB for each partition, 50 MiB in total."""
    limits = struct.pack(">iiiib", -1, 500, 1, 50 << 20, 0)
    partitions = b"".join(struct.pack(">iqi", partition, offset, 1 << 20) for partition, offset in offsets.items())
    return request(FETCH, 4, limits + one_topic(topic, len(offsets)) + partitions)


def complete_batches(topic: str, response: bytes) -> int:
    """Counts the batches in a Fetch response for one partition. All batches must have the same size."""
    header = struct.Struct(f">4x{len(one_topic(topic, 1))}x4xh20xi")
    error, size = header.unpack_from(response)
    if error:
        raise RuntimeError(f"a fetch from {topic} failed with error code {error}")
    return int(size // (12 + struct.unpack_from(">8xi", response, header.size)[0])) if size >= 12 else 0
