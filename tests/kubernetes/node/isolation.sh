# Keeps the lab from changing the machine, and from using its network or its Kubernetes settings. Part of init.
# shellcheck shell=bash disable=SC2154

# Shows other content at a path, in the lab's mount namespace only.
cover() { # PATH CONTENT
  local file
  file=$(mktemp --tmpdir="$state")
  echo "$2" >"$file"
  mount --bind "$file" "$1"
}

isolate_files() {
  local path
  mount --no-mtab --types proc proc /proc
  for path in /run /var/lib /var/log; do mount --no-mtab --types tmpfs --options mode=755 lab "$path"; done
  mkdir -p "$state"/{bin,tmp}

  # Kernel settings and cgroups belong to the whole machine. Only /proc/sys/net belongs to the namespace.
  for path in /proc/sys/{fs,kernel,vm}; do mount --bind --read-only "$path" "$path"; done
  findmnt --list --noheadings --output TARGET --submounts /sys | while read -r path; do
    mount --options remount,bind,ro "$path"
  done
  # The kubelet does not start unless it finds these values or can set them.
  cover /proc/sys/vm/overcommit_memory 1
  cover /proc/sys/kernel/panic 10
  cover /proc/sys/kernel/panic_on_oops 1

  # unshare has made all mounts private, so they are shared with the containers but not with the machine.
  mount --make-rshared /
}

create_network() {
  local resolver
  hostname lab
  ip link set lo up
  # Without a fixed MAC address, the bridge would take that of a pod and change it when the pod ends.
  ip link add pods address 02:00:0a:58:00:01 type bridge
  ip address add "$node_ip/${pod_network#*/}" dev pods
  ip link set pods up
  ip route add "$service_network" dev pods

  # With systemd-resolved, the file is a link into /run, which is empty here.
  resolver=$(realpath --canonicalize-missing /etc/resolv.conf)
  [[ $resolver != /run/* ]] || install -D /dev/null "$resolver"
  cover "$resolver" "nameserver $node_ip"
}

# `lab --enter` reads the same file.
isolate_environment() {
  cat >"$state/environment" <<END
unset {HTTP,HTTPS,ALL}_PROXY {http,https,all}_proxy \${!HELM_@} \${!KCLI_@} \${!XDG_@} \${!CONTAINERD_@}
export PATH=$state/bin:${PATH@Q} HOME=$state TMPDIR=$state/tmp KUBECONFIG=$state/kubeconfig PYTHONDONTWRITEBYTECODE=1
END
  # shellcheck source=/dev/null
  . "$state/environment"
}
