# containerd, the kubelet and kube-proxy, all without cgroups. Part of init.
# shellcheck shell=bash disable=SC2154

start_containerd() {
  # In rootless mode, runc tolerates that it cannot create cgroups.
  install /dev/stdin "$state/bin/rootless-runc" <<'END'
#!/bin/sh
exec runc --rootless=true "$@"
END
  install -D -m 644 /dev/stdin "$state/cni/pods.conflist" <<END
{
  "cniVersion": "0.4.0",
  "name": "pods",
  "plugins": [{
    "type": "bridge", "bridge": "pods", "isDefaultGateway": true, "hairpinMode": true,
    "ipam": {"type": "host-local", "subnet": "$pod_network"}
  }]
}
END
  cat >"$state/containerd.toml" <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]

[plugins."io.containerd.grpc.v1.cri"]
disable_apparmor = true
disable_cgroup = true
restrict_oom_score_adj = true
sandbox_image = "docker.io/lab/pause:1"
cni.bin_dir = "$(dirname "$(command -v host-local)")"
cni.conf_dir = "$state/cni"

[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options.BinaryName = "$state/bin/rootless-runc"
END
  daemon containerd containerd --config "$state/containerd.toml"
  await ctr version
}

start_kubelet() {
  cat >"$state/kubelet.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [$node_ip]
clusterDomain: cluster.local
resolvConf: ""
volumePluginDir: $state/volume-plugins
# How soon a changed Secret reaches the pods.
syncFrequency: 15s
# The kubelet does not manage the machine's resources.
featureGates: {KubeletInUserNamespace: true}
cgroupsPerQOS: false
enforceNodeAllocatable: []
evictionHard: {memory.available: 1Mi}
failCgroupV1: false
failSwapOn: false
imageGCHighThresholdPercent: 100
localStorageCapacityIsolation: false
makeIPTablesUtilChains: false
oomScoreAdj: 0
END
  daemon kubelet kubelet --kubeconfig "$KUBECONFIG" --config "$state/kubelet.yaml" --node-ip "$node_ip" \
    --node-labels topology.kubernetes.io/zone=lab-a
  # The size of the conntrack table belongs to the machine, and 0 leaves it alone.
  await kubectl get node lab
  daemon kube-proxy kube-proxy --kubeconfig "$KUBECONFIG" --proxy-mode nftables --cluster-cidr "$pod_network" \
    --conntrack-max-per-core 0 --oom-score-adj 0
}
