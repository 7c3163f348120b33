"""Stands in for the provisioner of the default StorageClass. Each volume is a tmpfs of the claim's size.

Like a new ext4 disk, a volume belongs to root and has a lost+found directory, so a pod needs an fsGroup to write to it.
"""

import subprocess
import time
import traceback
from pathlib import Path

import api

ROOT = Path("/var/lib/volumes")
PROVISIONER = "lab.invalid/tmpfs"
CLASSES = "/apis/storage.k8s.io/v1/storageclasses"
VOLUMES = "/api/v1/persistentvolumes"


def provision(name: str, claim: api.Resource) -> None:
    path, size = ROOT / name, claim["spec"]["resources"]["requests"]["storage"]
    if not path.is_mount():
        path.mkdir(parents=True, exist_ok=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"mode=755,size={size.rstrip('i')}", name, path], check=True)
        (path / "lost+found").mkdir(mode=0o700)
    any_node = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}
    spec = {
        "accessModes": claim["spec"]["accessModes"],
        "capacity": {"storage": size},
        "claimRef": {key: claim["metadata"][key] for key in ("namespace", "name", "uid")},
        "local": {"path": str(path)},
        "nodeAffinity": {"required": {"nodeSelectorTerms": [any_node]}},
        "storageClassName": "lab",
    }
    api.request("POST", VOLUMES, {"metadata": {"name": name}, "spec": spec})


def reconcile() -> None:
    if not api.items(CLASSES):
        metadata = {"name": "lab", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
        api.request("POST", CLASSES, {"metadata": metadata, "provisioner": PROVISIONER})
    phases = {volume["metadata"]["name"]: volume["status"]["phase"] for volume in api.items(VOLUMES)}
    for claim in api.items("/api/v1/persistentvolumeclaims"):
        name = f"pvc-{claim['metadata']['uid']}"
        if name not in phases and claim["spec"].get("storageClassName") == "lab":
            provision(name, claim)
    for name, phase in phases.items():
        if phase == "Released" and (ROOT / name).is_mount():
            api.request("DELETE", f"{VOLUMES}/{name}")
            subprocess.run(["umount", "--lazy", ROOT / name], check=True)


if __name__ == "__main__":
    while True:
        try:
            reconcile()
        except (OSError, subprocess.CalledProcessError):
            traceback.print_exc()
        time.sleep(1)
