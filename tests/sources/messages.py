"""Decodes and encodes Kafka's messages as dictionaries, by the JSON specifications in its jar kafka-clients."""

import io
import json
import re
import struct
import zipfile
from pathlib import Path
from typing import Any

Message = dict[str, Any]
FORMATS = {"bool": ">?", "int8": ">b", "int16": ">h", "int32": ">i", "int64": ">q", "uuid": "16s"}
# The key under which a structure keeps its tagged fields, undecoded.
TAGS = "tags"


def specifications(libs: Path) -> dict[str, Message]:
    """By names such as MetadataRequest."""
    with zipfile.ZipFile(next(libs.glob("kafka-clients-*.jar"))) as jar:
        texts = [jar.read(name).decode() for name in jar.namelist() if name.endswith(".json")]
    parsed = [json.loads(re.sub(r"(?m)^\s*//.*", "", text)) for text in texts]
    return {specification["name"]: specification for specification in parsed}


def is_in(version: int, versions: str) -> bool:
    """`versions` has the form 3, 3+, 0-3 or none."""
    if versions == "none":
        return False
    bounds = [int(bound) for bound in re.findall(r"\d+", versions)]
    return bounds[0] <= version and (versions.endswith("+") or version <= bounds[-1])


def read_varint(stream: io.BytesIO) -> int:
    byte = stream.read(1)[0]
    return byte if byte < 0x80 else byte & 0x7F | read_varint(stream) << 7


def varint(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + varint(number >> 7)


def read_tags(stream: io.BytesIO) -> bytes:
    start = stream.tell()
    for _ in range(read_varint(stream)):
        read_varint(stream)
        stream.read(read_varint(stream))
    return stream.getvalue()[start : stream.tell()]


class Codec:
    """One version of a request's or a response's body."""

    def __init__(self, specification: Message, version: int) -> None:
        self.specification, self.version = specification, version
        self.is_flexible = is_in(version, specification["flexibleVersions"])

    def decode(self, stream: io.BytesIO) -> Message:
        return self.read_structure(stream, self.specification)

    def encode(self, message: Message) -> bytes:
        return self.structure(message, self.specification)

    def fields(self, parent: Message) -> list[Message]:
        return [field for field in parent["fields"] if is_in(self.version, field["versions"]) and "tag" not in field]

    def read_structure(self, stream: io.BytesIO, parent: Message) -> Message:
        message = {field["name"]: self.read_value(stream, field["type"], field) for field in self.fields(parent)}
        return message | {TAGS: read_tags(stream)} if self.is_flexible else message

    def read_value(self, stream: io.BytesIO, kind: str, field: Message) -> Any:
        if kind in FORMATS:
            return struct.unpack(FORMATS[kind], stream.read(struct.calcsize(FORMATS[kind])))[0]
        if kind != "string" and not kind.startswith("[]"):
            return self.read_structure(stream, field)
        length = read_varint(stream) - 1 if self.is_flexible else self.read_value(stream, length_type(kind), field)
        if length < 0:
            return None
        if kind == "string":
            return stream.read(length).decode()
        return [self.read_value(stream, kind[2:], field) for _ in range(length)]

    def structure(self, message: Message, parent: Message) -> bytes:
        values = [self.value(message[field["name"]], field["type"], field) for field in self.fields(parent)]
        return b"".join([*values, message.get(TAGS, b"\0") if self.is_flexible else b""])

    def value(self, value: Any, kind: str, field: Message) -> bytes:
        if kind in FORMATS:
            return struct.pack(FORMATS[kind], value)
        if kind != "string" and not kind.startswith("[]"):
            return self.structure(value, field)
        if value is None:
            length, content = -1, b""
        elif kind == "string":
            length, content = len(value.encode()), value.encode()
        else:
            length, content = len(value), b"".join(self.value(item, kind[2:], field) for item in value)
        return (varint(length + 1) if self.is_flexible else self.value(length, length_type(kind), field)) + content


def length_type(kind: str) -> str:
    return "int16" if kind == "string" else "int32"
