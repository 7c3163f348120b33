"""The XML API of Cloud Storage, for tiered storage: the mock of tests/buckets, with the IAM policies of the project."""

import pathlib
import sys
from http.server import ThreadingHTTPServer

from . import iam, storage
from .store import ApiError, Store

sys.path.append(str(pathlib.Path(__file__).parents[2] / "buckets"))
import gcs  # noqa: E402


class ObjectServer(ThreadingHTTPServer):
    def __init__(self, address: tuple[str, int], store: Store) -> None:
        super().__init__(address, ObjectHandler)
        self.store = store


class ObjectHandler(gcs.StorageHandler):
    server: ObjectServer

    def admit(self, name: str) -> None:
        caller = self.headers.get("Authorization", "").removeprefix("Bearer ")
        try:
            iam.authorize(self.server.store, caller, f"b/{self.bucket}", storage.WRITERS)
        except ApiError as error:
            raise gcs.ApiError(403, "AccessDenied", str(error)) from None
