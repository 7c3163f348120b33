"""The lab's Kubernetes API, through `kubectl proxy`. Polling with kubectl itself would keep a processor busy."""

import json
import urllib.error
import urllib.request
from typing import Any

Resource = dict[str, Any]


def request(method: str, path: str, body: Resource | None = None) -> Resource:
    """Returns the response, or an empty dictionary if the resource does not exist."""
    data = json.dumps(body).encode() if body else None
    headers = {"Content-Type": "application/json"}
    try:
        call = urllib.request.Request(f"http://127.0.0.1:8001{path}", data, headers, method=method)
        with urllib.request.urlopen(call, timeout=60) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        if error.code == 404:
            return {}
        raise


def items(path: str) -> list[Resource]:
    return request("GET", path)["items"]
