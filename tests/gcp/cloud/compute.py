"""Compute Engine. It enforces the rules that protect machines and disks, and finishes each operation at once."""

import re
import secrets

from .store import ApiError, Resource, Store

BASE = "https://www.googleapis.com/compute/v1/"
IMAGE = "projects/debian-cloud/global/images/debian-12-bookworm"
# The first three bytes of every address.
NETWORK = "10.77.0"


def relative(reference: str) -> str:
    return reference[reference.index("projects/") :]


def link(reference: str) -> str:
    return BASE + relative(reference)


def handle(store: Store, method: str, path: str, query: dict[str, str], body: Resource) -> Resource:
    parent, _, last = path.rpartition("/")
    if method == "GET":
        return read(store, path)
    if method == "DELETE":
        delete(store, path)
    elif store.has(parent):
        modify(store, parent, last, query, body)
    else:
        create(store, path, body)
    return {"name": "operation", "status": "DONE", "selfLink": f"{BASE}{parent}/operations/operation"}


def read(store: Store, path: str) -> Resource:
    name = path.rpartition("/")[2]
    if path == "projects/debian-cloud/global/images/family/debian-12":
        return {"name": IMAGE.rpartition("/")[2], "selfLink": link(IMAGE)}
    if "/operations/" in path:
        return {"name": name, "status": "DONE"}
    if zone := re.fullmatch(r"(projects/[^/]+)/zones/(.+)-[a-z](/(machineTypes|diskTypes)/[^/]+)?", path):
        if "/" not in zone[2]:
            return {"name": name, "selfLink": link(path), "region": link(f"{zone[1]}/regions/{zone[2]}")}
    resource = store.get(path)
    return resource | {"users": users(store, path)} if "/disks/" in path else resource


def users(store: Store, disk: str) -> list[str]:
    instances = store.collection("instances").items()
    return [link(path) for path, instance in instances if link(disk) in (used["source"] for used in instance["disks"])]


def require_detached(store: Store, disk: str) -> None:
    store.get(disk)
    if instances := users(store, disk):
        raise ApiError(400, f"The disk resource '{disk}' is already being used by '{instances[0]}'")


def create(store: Store, collection: str, body: Resource) -> None:
    scope, _, kind = collection.rpartition("/")
    path = f"{collection}/{body['name']}"
    resource = body | {"selfLink": link(path), "id": str(secrets.randbits(60)), "labelFingerprint": "AAAA"}
    resource |= {key: link(body[key]) for key in ("network", "subnetwork") if key in body}
    for key in ("zone", "region"):
        if f"/{key}s/" in scope:
            resource[key] = link(scope)
    if kind == "addresses":
        # The public address equals the private one, because the hosts that play the machines have only one.
        node = int(re.findall(r"\d+", body["name"])[-1])
        resource["address"] = f"{NETWORK}.{10 + node}"
    if kind == "instances":
        resource |= {
            "status": "RUNNING",
            "machineType": link(body["machineType"]),
            "tags": {"fingerprint": "AAAA"},
            "disks": [attachment(store, path, disk) for disk in body["disks"]],
            "networkInterfaces": [
                card | {"name": "nic0", "subnetwork": link(card["subnetwork"])} for card in body["networkInterfaces"]
            ],
        }
    store.create(path, resource)


def attachment(store: Store, instance: str, disk: Resource) -> Resource:
    if disk.pop("initializeParams", None) is not None:
        zone, _, name = instance.partition("/instances/")
        boot_disk = {"name": name, "sizeGb": "10", "sourceImage": link(IMAGE)}
        create(store, f"{zone}/disks", boot_disk | {"type": link(f"{zone}/diskTypes/pd-standard")})
        disk |= {"source": f"{zone}/disks/{name}", "deviceName": "persistent-disk-0"}
    require_detached(store, relative(disk["source"]))
    return disk | {"source": link(disk["source"]), "type": "PERSISTENT"}


def modify(store: Store, path: str, action: str, query: dict[str, str], body: Resource) -> None:
    resource = store.get(path)
    if action == "setMetadata":
        resource["metadata"] = body
    elif action == "setLabels":
        resource["labels"] = body.get("labels", {})
    elif action == "setDeletionProtection":
        resource["deletionProtection"] = query["deletionProtection"] == "true"
    elif action == "resize":
        resource["sizeGb"] = body["sizeGb"]
    elif action == "attachDisk":
        resource["disks"].append(attachment(store, path, body))
    elif action == "detachDisk":
        resource["disks"] = [disk for disk in resource["disks"] if disk["deviceName"] != query["deviceName"]]
    else:
        raise ApiError(400, f"The stand-in does not implement {action}")
    store.put(path, resource)


def delete(store: Store, path: str) -> None:
    resource = store.get(path)
    if resource.get("deletionProtection"):
        raise ApiError(400, f"Resource '{path}' cannot be deleted if it's protected against deletion")
    if "/disks/" in path:
        require_detached(store, path)
    store.delete(path)
    for disk in resource.get("disks", []):
        if disk.get("autoDelete"):
            store.delete(relative(disk["source"]))
