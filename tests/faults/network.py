"""A network namespace for each node, on a bridge without a route out. The clients use the bridge's address."""

import subprocess

BROKER_PORT = 9092
CONTROLLER_PORT = 9093


def address(node: int) -> str:
    return f"198.51.100.{node}"


def inside(node: int) -> list[str]:
    """The prefix that runs a command in the node's namespace."""
    return ["nsenter", f"--net=/run/netns/node{node}"]


def ip(arguments: str) -> None:
    subprocess.run(["ip", *arguments.split()], check=True)


def create(nodes: list[int]) -> None:
    # A private /run keeps the names of the namespaces from those of parallel runs.
    subprocess.run(["mount", "-t", "tmpfs", "run", "/run"], check=True)
    ip("link set lo up")
    ip("link add switch up type bridge")
    ip(f"address add {address(254)}/24 dev switch")
    for node in nodes:
        ip(f"netns add node{node}")
        ip(f"link add port{node} up master switch type veth peer name uplink netns node{node}")
        ip(f"-n node{node} address add {address(node)}/24 dev uplink")
        ip(f"-n node{node} link set uplink up")
        ip(f"-n node{node} link set lo up")


def drop(sender: int, receiver: int, condition: str) -> None:
    """Drops matching packets at the receiver, because the sender's TCP would notice a local drop."""
    rule = f"ip saddr {address(sender)} {condition} drop"
    table = f"table ip faults {{ chain from{sender} {{ type filter hook prerouting priority 0; {rule}; }}; }}"
    subprocess.run([*inside(receiver), "nft", table], check=True)


def heal(nodes: list[int]) -> None:
    for node in nodes:
        subprocess.run([*inside(node), "nft", "flush ruleset"], check=True)
