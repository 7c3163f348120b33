"""Cloud Storage: the JSON API, and the plain URLs of objects."""

import base64
import hashlib

from . import iam
from .store import ApiError, Resource, Store

WRITERS = {"roles/storage.objectUser"}
READERS = WRITERS | {"roles/storage.objectViewer"}
# What Google grants on a new bucket with uniform bucket-level access.
DEFAULT_POLICY = {
    "etag": "CAE=",
    "bindings": [
        {"role": f"roles/storage.legacy{kind}{role}", "members": [f"{group}:my-project" for group in groups]}
        for kind in ("Bucket", "Object")
        for role, groups in (("Owner", ["projectEditor", "projectOwner"]), ("Reader", ["projectViewer"]))
    ],
}


def handle(store: Store, caller: str, method: str, path: str, query: dict[str, str], body: Resource) -> Resource:
    """The JSON API, without uploads."""
    bucket = "/".join(path.split("/")[:2])
    if path == f"{bucket}/o":
        iam.authorize(store, caller, bucket, READERS)
        prefix = f"{path}/{query.get('prefix', '')}"
        items = [item for name, item in store.collection("o").items() if name.startswith(prefix)]
        return {"items": items} if items else {}
    iam.require_owner(caller)
    if path == "b":
        own = {"id": body["name"], "projectNumber": "1", "location": body["location"].upper(), "policy": DEFAULT_POLICY}
        return store.create(f"b/{body['name']}", body | own)
    if path == f"{bucket}/anywhereCaches":
        return {}
    if path == f"{bucket}/iam":
        return iam.policy(store, bucket, body if method == "PUT" else None)
    if method == "DELETE":
        if any(name.startswith(f"{path}/") for name in store.collection("o")):
            raise ApiError(409, "The bucket you tried to delete is not empty")
        return store.delete(path)
    return store.put(path, store.get(path) | body) if method == "PATCH" else store.get(path)


def multipart_content(body: bytes) -> bytes:
    """The second part of a multipart upload. The first one describes the object."""
    boundary = b"\r\n" + body[: body.index(b"\r\n")]
    return body.split(boundary)[1].partition(b"\r\n\r\n")[2]


def write(store: Store, caller: str, bucket: str, name: str, content: bytes) -> Resource:
    iam.authorize(store, caller, f"b/{bucket}", WRITERS)
    path = f"b/{bucket}/o/{name}"
    store.file(path, ".content").write_bytes(content)
    checksum = base64.b64encode(hashlib.md5(content).digest()).decode()
    return store.put(path, {"name": name, "bucket": bucket, "md5Hash": checksum, "generation": "1"})


def read(store: Store, caller: str, bucket: str, name: str) -> bytes:
    iam.authorize(store, caller, f"b/{bucket}", READERS)
    path = f"b/{bucket}/o/{name}"
    store.get(path)
    return store.file(path, ".content").read_bytes()
