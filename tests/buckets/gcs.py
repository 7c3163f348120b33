"""A mock of the XML API of Google Cloud Storage, and of the metadata server of Compute Engine.

It was never compared with the real service. The API's errors are documented at
https://cloud.google.com/storage/docs/xml-api/reference-status

All buckets have the same objects. A bucket's name selects its behaviour, and other names do not exist:

  raudal               works
  without-PERMISSION   denies that permission, whose name is in lower case here
  flaky                responds with 503 to the first attempt of each request
  hanging              never responds
  stalling             sends only half of an object
  uploads              lists the unfinished multipart uploads as if they were objects
"""

import base64
import functools
import json
import re
import ssl
import subprocess
import threading
import time
import uuid
import zlib
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit
from xml.etree import ElementTree
from xml.sax.saxutils import escape

ACCOUNT = "broker@project.invalid"
MACHINE_TOKEN = uuid.uuid4().hex
SCOPES = {f"https://www.googleapis.com/auth/{name}" for name in ("cloud-platform", "devstorage.read_write")}
PART_BYTES_MIN = 5 << 20
PAGE_COUNT_MAX = 1000

Response = tuple[int, dict[str, str], bytes]
objects: dict[str, bytes] = {}
# The parts by their numbers, for each object name and upload ID.
uploads: dict[tuple[str, str], dict[int, bytes]] = {}
attempted: set[str] = set()
lock = threading.Lock()


class ApiError(Exception):
    """The arguments are the status, the code and the details."""


def require(condition: object, status: int, code: str, details: str = "") -> None:
    if not condition:
        raise ApiError(status, code, details)


def element(name: str, children: str = "", **fields: object) -> str:
    inner = "".join(f"<{key}>{escape(str(value))}</{key}>" for key, value in fields.items())
    return f"<{name}>{inner}{children}</{name}>"


def document(root: str, status: int = 200) -> Response:
    return status, {"Content-Type": "application/xml"}, f"<?xml version='1.0' encoding='UTF-8'?>{root}".encode()


def etag(contents: bytes) -> str:
    return f'"{zlib.crc32(contents):032x}"'


@functools.cache
def is_valid_jwt(token: str, key: Path) -> bool:
    if token.count(".") != 2:
        return False
    header, payload, signature = (base64.urlsafe_b64decode(part + "==") for part in token.split("."))
    # RS256 is deterministic, so signing again verifies the signature.
    signed = token.rpartition(".")[0].encode()
    expected = subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", key], input=signed)
    claims = json.loads(payload)
    return (
        signature == expected
        and json.loads(header) == {"alg": "RS256", "typ": "JWT", "kid": "1"}
        and claims["iss"] == claims["sub"] == ACCOUNT
        and claims["iat"] <= time.time() < claims["exp"] <= claims["iat"] + 3600
        and not SCOPES.isdisjoint(claims["scope"].split())
    )


def list_objects(listed: dict[str, bytes], query: dict[str, str]) -> Response:
    require(query.get("list-type") == "2", 501, "NotImplemented")
    prefix, delimiter = query.get("prefix", ""), query.get("delimiter")
    entries = {}
    for name in filter(lambda name: name.startswith(prefix), listed):
        if delimiter and delimiter in name[len(prefix) :]:
            folder = name[: name.index(delimiter, len(prefix)) + len(delimiter)]
            entries[folder] = element("CommonPrefixes", Prefix=folder)
        else:
            entries[name] = element("Contents", Key=name, Size=len(listed[name]), LastModified="2024-01-01T00:00:00Z")
    after = base64.b64decode(query.get("continuation-token", "")).decode()
    names = sorted(name for name in entries if name > after)
    page, fields = names[:PAGE_COUNT_MAX], {"IsTruncated": "false"}
    if page != names:
        fields = {"IsTruncated": "true", "NextContinuationToken": base64.b64encode(page[-1].encode()).decode()}
    return document(element("ListBucketResult", "".join(entries[name] for name in page), **fields))


def read_object(name: str, wanted: str) -> Response:
    require(name in objects, 404, "NoSuchKey")
    contents = objects[name]
    headers = {"ETag": etag(contents), "Last-Modified": "Mon, 01 Jan 2024 00:00:00 GMT"}
    if not (match := re.fullmatch(r"bytes=(\d+)-(\d+)", wanted)):
        return 200, headers, contents
    first, last = int(match[1]), min(int(match[2]), len(contents) - 1)
    require(first <= last, 416, "InvalidRange")
    return 206, headers | {"Content-Range": f"bytes {first}-{last}/{len(contents)}"}, contents[first : last + 1]


def join_parts(parts: dict[int, bytes], body: bytes) -> bytes:
    root = ElementTree.fromstring(body)
    require(root.tag == "CompleteMultipartUpload" and len(root), 400, "MalformedXML")
    numbers = [int(part.findtext("PartNumber", "0")) for part in root]
    require(numbers == sorted(set(numbers)), 400, "InvalidPartOrder")
    for number, part in zip(numbers, root, strict=True):
        require(number in parts and etag(parts[number]) == part.findtext("ETag"), 400, "InvalidPart")
        require(number == numbers[-1] or len(parts[number]) >= PART_BYTES_MIN, 400, "InvalidArgument")
    return b"".join(parts[number] for number in numbers)


class QuietHandler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_arguments: object) -> None:
        pass

    def respond(self, response: Response, is_stalling: bool = False) -> None:
        status, headers, body = response
        self.send_response(status)
        for name, value in (headers | {"Content-Length": str(len(body))}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body[: len(body) // 2] if is_stalling else body)


class MetadataHandler(QuietHandler):
    def do_GET(self) -> None:
        if self.headers["Metadata-Flavor"] != "Google":
            self.respond((403, {}, b""))
        elif urlsplit(self.path).path != "/computeMetadata/v1/instance/service-accounts/default/token":
            self.respond((404, {}, b""))
        else:
            token = {"access_token": MACHINE_TOKEN, "expires_in": 3599, "token_type": "Bearer"}
            self.respond((200, {}, json.dumps(token).encode()))


class StorageHandler(QuietHandler):
    key: Path

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        self.bucket, _, name = map(unquote, url.path[1:].partition("/"))
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        if self.bucket == "hanging":
            return
        try:
            with lock:
                self.admit(name)
                response = self.route(name, dict(parse_qsl(url.query, keep_blank_values=True)), body)
        except ApiError as error:
            status, code, details = error.args
            response = document(element("Error", Code=code, Details=details), status)
        self.respond(response, self.bucket == "stalling")

    do_PUT = do_POST = do_DELETE = do_GET

    def admit(self, name: str) -> None:
        require(self.command in ("GET", "DELETE") or self.headers["Content-Length"], 411, "MissingContentLength")
        require(self.headers["Authorization"], 403, "AccessDenied")
        scheme, _, token = self.headers["Authorization"].partition(" ")
        is_valid = scheme == "Bearer" and (token == MACHINE_TOKEN or is_valid_jwt(token, self.key))
        require(is_valid, 401, "AuthenticationRequired")
        require(re.fullmatch("raudal|flaky|stalling|uploads|without-.*", self.bucket), 404, "NoSuchBucket")
        require(len(name.encode()) <= 1024 and not re.search(r"[\r\n]|^\.\.?$", name), 400, "InvalidObjectName")
        if self.bucket == "flaky" and self.requestline not in attempted:
            attempted.add(self.requestline)
            raise ApiError(503, "ServiceUnavailable", "")

    def authorize(self, *permissions: str) -> None:
        for permission in permissions:
            is_granted = self.bucket != f"without-storage.{permission.lower()}"
            require(is_granted, 403, "AccessDenied", f"{ACCOUNT} lacks storage.{permission}")

    def route(self, name: str, query: dict[str, str], body: bytes) -> Response:
        match self.command, bool(name), sorted(query):
            case "GET", False, _:
                self.authorize("objects.list")
                return list_objects({key: b"" for key, _ in uploads} if self.bucket == "uploads" else objects, query)
            case "GET", True, []:
                self.authorize("objects.get")
                return read_object(name, self.headers["Range"] or "")
            case "PUT", True, []:
                return 200, {"ETag": self.store(name, body)}, b""
            case "DELETE", True, []:
                self.authorize("objects.delete")
                require(objects.pop(name, None) is not None, 404, "NoSuchKey")
                return 204, {}, b""
            case "POST", True, ["uploads"]:
                self.authorize("objects.create", "multipartUploads.create")
                upload_id = base64.b64encode(uuid.uuid4().bytes).decode()
                uploads[name, upload_id] = {}
                return document(element("InitiateMultipartUploadResult", Key=name, UploadId=upload_id))
            case ("PUT", True, ["partNumber", "uploadId"]) | ("POST" | "DELETE", True, ["uploadId"]):
                return self.continue_upload(name, query, body)
        raise ApiError(400, "InvalidArgument", "")

    def continue_upload(self, name: str, query: dict[str, str], body: bytes) -> Response:
        upload = name, query["uploadId"]
        require(upload in uploads, 404, "NoSuchUpload")
        if self.command == "DELETE":
            self.authorize("multipartUploads.abort")
            del uploads[upload]
            return 204, {}, b""
        self.authorize("objects.create", "multipartUploads.create")
        if self.command == "PUT":
            require(1 <= int(query["partNumber"]) <= 10_000, 400, "InvalidArgument")
            uploads[upload][int(query["partNumber"])] = body
            return 200, {"ETag": etag(body)}, b""
        tag = self.store(name, join_parts(uploads[upload], body))
        del uploads[upload]
        return document(element("CompleteMultipartUploadResult", Key=name, ETag=tag))

    def store(self, name: str, contents: bytes) -> str:
        self.authorize("objects.create")
        if name in objects:
            self.authorize("objects.delete")
        objects[name] = contents
        return etag(contents)


def serve(folder: Path, certificate: Path, storage_port: int, metadata_port: int) -> Path:
    """Serves on background threads, and returns the key file of a service account."""
    key = StorageHandler.key = folder / "account.pem"
    subprocess.run(["openssl", "genpkey", "-algorithm", "RSA", "-out", key], check=True, capture_output=True)
    ThreadingHTTPServer.request_queue_size = 128
    storage = ThreadingHTTPServer(("127.0.0.1", storage_port), StorageHandler)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate)
    storage.socket = tls.wrap_socket(storage.socket, server_side=True)
    for server in (storage, ThreadingHTTPServer(("127.0.0.1", metadata_port), MetadataHandler)):
        threading.Thread(target=server.serve_forever, daemon=True).start()
    account = {"type": "service_account", "client_email": ACCOUNT, "private_key_id": "1"}
    key_file = folder / "account.json"
    key_file.write_text(json.dumps(account | {"private_key": key.read_text()}))
    return key_file
