"""The resources of the stand-in, one JSON file each, so that servers in several network namespaces and gcloud share them."""

import json
import os
import pathlib
import tempfile
from typing import Any
from urllib.parse import quote, unquote

Resource = dict[str, Any]


class ApiError(Exception):
    """An error response."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status


class Store:
    """Resources by path, such as projects/my-project/zones/europe-west1-b/disks/data."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        folder.mkdir(parents=True, exist_ok=True)

    def file(self, path: str, suffix: str = ".json") -> pathlib.Path:
        return self.folder / (quote(path, safe="") + suffix)

    def has(self, path: str) -> bool:
        return self.file(path).exists()

    def get(self, path: str) -> Resource:
        try:
            return json.loads(self.file(path).read_text())
        except FileNotFoundError:
            raise ApiError(404, f"The resource '{path}' was not found") from None

    def put(self, path: str, resource: Resource) -> Resource:
        handle, temporary = tempfile.mkstemp(dir=self.folder)
        with os.fdopen(handle, "w") as file:
            json.dump(resource, file)
        os.replace(temporary, self.file(path))
        return resource

    def create(self, path: str, resource: Resource) -> Resource:
        if self.has(path):
            raise ApiError(409, f"The resource '{path}' already exists")
        return self.put(path, resource)

    def delete(self, path: str) -> Resource:
        self.get(path)
        self.file(path).unlink()
        return {}

    def collection(self, name: str) -> dict[str, Resource]:
        """The resources whose paths end with /NAME/ and their own name."""
        paths = sorted(unquote(file.stem) for file in self.folder.glob("*.json"))
        return {path: self.get(path) for path in paths if path.split("/")[-2] == name}
