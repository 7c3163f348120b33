"""The metadata server, which knows an instance by the address of the caller."""

from .store import ApiError, Resource, Store


def attributes(instance: Resource) -> dict[str, str]:
    return {item["key"]: item["value"] for item in instance["metadata"]["items"]}


def handle(store: Store, address: str, path: str) -> Resource | bytes:
    for instance in store.collection("instances").values():
        if instance["networkInterfaces"][0]["networkIP"] != address:
            continue
        if path == "instance/service-accounts/default/token":
            return {"access_token": instance["serviceAccounts"][0]["email"], "expires_in": 3599, "token_type": "Bearer"}
        # Tests announce an event with `google set INSTANCE KEY`.
        if idle := {"instance/maintenance-event": "NONE", "instance/preempted": "FALSE"}.get(path):
            return attributes(instance).get(path.removeprefix("instance/"), idle).encode()
        if value := attributes(instance).get(path.removeprefix("instance/attributes/")):
            return value.encode()
    raise ApiError(404, f"{address} has no {path}")
