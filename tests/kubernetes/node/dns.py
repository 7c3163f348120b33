"""Stands in for CoreDNS: dns.py ADDRESS serves the A records of Services and of the pods of headless Services.

Like CoreDNS, it caches its results, including "no such name". A namespace's annotations set for how long, and can delay
the responses.
"""

import re
import socket
import socketserver
import struct
import sys
import time

import api

CACHE_ANNOTATION, DEFAULT_CACHE_SECONDS = "lab/dns-cache-seconds", 1
DELAY_ANNOTATION = "lab/dns-delay-seconds"
NAME = re.compile(r"(?:([\w-]+)\.)?([\w-]+)\.([\w-]+)\.svc\.cluster\.local")
HEADER = struct.Struct("!6H")
AUTHORITATIVE_RESPONSE, NO_SUCH_NAME = 0x8580, 3
TYPE_A = CLASS_INTERNET = 1
POINTER_TO_QUESTION = 0xC000 | HEADER.size

cache: dict[str, tuple[float, int, list[str]]] = {}


def resolve(name: str) -> list[str]:
    match = NAME.fullmatch(name)
    if not match:
        return []
    host, service, namespace = match.groups()
    expiry, delay, addresses = cache.get(name, (0, 0, []))
    if time.monotonic() >= expiry:
        addresses = look_up(host, service, namespace)
        annotations = api.request("GET", f"/api/v1/namespaces/{namespace}").get("metadata", {}).get("annotations", {})
        expiry = time.monotonic() + int(annotations.get(CACHE_ANNOTATION, DEFAULT_CACHE_SECONDS))
        delay = int(annotations.get(DELAY_ANNOTATION, 0))
        cache[name] = (expiry, delay, addresses)
    time.sleep(delay)
    return addresses


def look_up(host: str | None, service: str, namespace: str) -> list[str]:
    found = api.request("GET", f"/api/v1/namespaces/{namespace}/services/{service}")
    if not found:
        return []
    if not host and found["spec"]["clusterIP"] != "None":
        return [found["spec"]["clusterIP"]]
    slices = f"/apis/discovery.k8s.io/v1/namespaces/{namespace}/endpointslices"
    return [
        endpoint["addresses"][0]
        for endpoint_slice in api.items(f"{slices}?labelSelector=kubernetes.io/service-name={service}")
        for endpoint in endpoint_slice["endpoints"] or []
        if endpoint["conditions"].get("ready") and host in (None, endpoint.get("hostname"))
    ]


class QueryHandler(socketserver.DatagramRequestHandler):
    def handle(self) -> None:
        query_id, *_ = HEADER.unpack(self.rfile.read(HEADER.size))
        labels = []
        while length := self.rfile.read(1)[0]:
            labels.append(self.rfile.read(length).decode().lower())
        record_type, _ = struct.unpack("!2H", self.rfile.read(4))

        addresses = resolve(".".join(labels))
        flags = AUTHORITATIVE_RESPONSE | (0 if addresses else NO_SUCH_NAME)
        records = addresses if record_type == TYPE_A else []
        self.wfile.write(HEADER.pack(query_id, flags, 1, len(records), 0, 0))
        self.wfile.write(self.packet[HEADER.size : self.rfile.tell()])
        for address in records:
            self.wfile.write(struct.pack("!3HIH", POINTER_TO_QUESTION, TYPE_A, CLASS_INTERNET, 0, 4))
            self.wfile.write(socket.inet_aton(address))


if __name__ == "__main__":
    socketserver.ThreadingUDPServer((sys.argv[1], 53), QueryHandler).serve_forever()
