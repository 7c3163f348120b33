"""Secret Manager. It keeps only the latest version of a secret."""

import base64

from . import iam
from .store import Resource, Store


def handle(store: Store, caller: str, method: str, path: str, query: dict[str, str], body: Resource) -> Resource:
    path, _, action = path.partition(":")
    if action == "access":
        iam.authorize(store, caller, path.partition("/versions/")[0], {"roles/secretmanager.secretAccessor"})
        return store.get(path)
    iam.require_owner(caller)
    if action in ("getIamPolicy", "setIamPolicy"):
        return iam.policy(store, path, body.get("policy"))
    if method == "POST":
        name = f"{path}/{query['secretId']}"
        return store.create(name, body | {"name": name})
    return store.delete(path) if method == "DELETE" else store.get(path)


def add_version(store: Store, secret: str, content: bytes) -> None:
    store.get(secret)
    store.put(f"{secret}/versions/latest", {"payload": {"data": base64.b64encode(content).decode()}})
