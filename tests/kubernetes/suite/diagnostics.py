"""What is printed when a test fails."""

from commands import CommandError
from release import Release


def describe_failure(release: Release) -> str:
    queries = ["get pods,jobs,pvc,pdb", "events"]
    for name, pod in release.pods(selector="").items():
        for container in pod["status"].get("initContainerStatuses", []) + pod["status"].get("containerStatuses", []):
            queries.append(f"logs {name} --container {container['name']}")
            if container["restartCount"]:
                queries.append(f"{queries[-1]} --previous")
    lines = []
    for query in queries:
        try:
            output = release.kubectl(query)
        except CommandError as error:
            output = str(error)
        lines += [f"--- kubectl {query}", *output.splitlines()[-60:]]
    return "\n".join(lines)
