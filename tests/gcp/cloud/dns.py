"""Cloud DNS."""

from .store import Resource, Store


def handle(store: Store, method: str, path: str, query: dict[str, str], body: Resource) -> Resource:
    zone, is_change, _ = path.partition("/changes")
    if is_change:
        for record in body.get("deletions", []):
            store.delete(f"{zone}/rrsets/{record['name']}")
        for record in body.get("additions", []):
            store.create(f"{zone}/rrsets/{record['name']}", record)
        return {"id": "1", "status": "done"}
    if path.endswith("/rrsets"):
        prefix = f"{path}/{query.get('name', '')}"
        return {"rrsets": [record for name, record in store.collection("rrsets").items() if name.startswith(prefix)]}
    if method == "POST":
        return store.create(f"{path}/{body['name']}", body)
    return store.delete(path) if method == "DELETE" else store.get(path)
