"""Renders the chart."""

import functools
import json
import pathlib
import subprocess
from typing import Any

import yaml

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHART = ROOT / "deploy/helm/raudal"
EXAMPLES = {path.stem: yaml.safe_load(path.read_text()) for path in sorted(CHART.glob("examples/*.yaml"))}

Manifests = dict[str, Any]


class HelmError(Exception):
    pass


def helm(*arguments: str | pathlib.Path, stdin: str = "") -> str:
    result = subprocess.run(["helm", *arguments], input=stdin, capture_output=True, text=True)
    if result.returncode != 0:
        raise HelmError(result.stdout + result.stderr)
    return result.stdout


@functools.cache
def template(values: str, release: str = "kafka", chart: pathlib.Path = CHART) -> str:
    return helm("template", release, chart, "--namespace", "prod", "--values", "-", stdin=values)


def render(values: dict[str, Any], release: str = "kafka") -> Manifests:
    """Returns the manifests by KIND/NAME."""
    documents = yaml.load_all(template(json.dumps(values), release), yaml.CSafeLoader)
    return {document["kind"] + "/" + document["metadata"]["name"]: document for document in documents if document}
