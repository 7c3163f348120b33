"""Service accounts and policies. An access token is the name of its caller."""

from .store import ApiError, Resource, Store

# The token of Terraform.
OWNER = "owner"


def service_accounts(store: Store, method: str, path: str, body: Resource) -> Resource:
    if method == "POST":
        project = path.split("/")[1]
        email = f"{body['accountId']}@{project}.iam.gserviceaccount.com"
        own = {"name": f"{path}/{email}", "email": email, "projectId": project, "uniqueId": "1"}
        return store.create(own["name"], body["serviceAccount"] | own)
    return store.delete(path) if method == "DELETE" else store.get(path)


def policy(store: Store, path: str, new: Resource | None = None) -> Resource:
    """The policy of a resource, after replacing it if `new` is given."""
    resource = store.get(path)
    if new is not None:
        resource = store.put(path, resource | {"policy": new})
    return resource.get("policy", {"etag": "CAE=", "version": 1})


def require_owner(caller: str) -> None:
    if caller != OWNER:
        raise ApiError(403, f"Permission denied for {caller or 'an anonymous caller'}")


def authorize(store: Store, caller: str, path: str, roles: set[str]) -> None:
    bindings = policy(store, path).get("bindings", [])
    if not any(binding["role"] in roles and f"serviceAccount:{caller}" in binding["members"] for binding in bindings):
        require_owner(caller)
