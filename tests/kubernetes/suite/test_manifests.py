"""The API server's validation of the chart's examples."""

import re

from commands import assert_contains, assert_equal, error_of
from release import CHART, Release

# The lab has none of the operators that define these.
CUSTOM_RESOURCE = re.compile(r"^apiVersion: (cert-manager\.io|monitoring\.coreos\.com)/", re.MULTILINE)


def validate(release: Release, options: str) -> None:
    template = f"template kafka '{CHART}' {options}"
    rendered = release.helm(template)
    assert_equal(release.helm(template), rendered)
    manifests = [manifest for manifest in rendered.split("\n---\n") if not CUSTOM_RESOURCE.search(manifest)]
    # For a StatefulSet or a Job, a violation of Pod Security is only a warning.
    release.kubectl("apply --dry-run=server --warnings-as-errors -f -", "\n---\n".join(manifests))


def test_every_example_renders_reproducibly_and_is_accepted_as_restricted(release: Release) -> None:
    examples = sorted(CHART.glob("examples/*.yaml"))
    assert examples
    for values in [CHART / "values.yaml", *examples]:
        validate(release, f"-f '{values}'")


def test_the_validation_rejects_a_pod_that_may_run_as_root(release: Release) -> None:
    assert_contains(error_of(lambda: validate(release, "--set podSecurityContext.runAsNonRoot=false")), "PodSecurity")
