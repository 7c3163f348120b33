# shellcheck shell=bash
# A small cloud in network namespaces. The caller's namespace is its router, and must be one of its own.
#
# VM N has the private address 10.0.N.2, its own processes and /tmp, and the home folder $work/vmN. The router translates
# the public address 203.0.113.N, and its firewall drops what a VM sends to its own public address.

declare -A init_of

start_router() {
  ip link set lo up
  echo 1 >/proc/sys/net/ipv4/ip_forward
  nft -f - <<'END'
table ip cloud {
  chain incoming { type nat hook prerouting priority dstnat; }
  chain outgoing { type nat hook postrouting priority srcnat; }
  chain firewall { type filter hook forward priority filter; }
}
END
}

start_vm() { # N
  local n=$1 home=${work:?}/vm$1 parent
  mkdir -p "$home/config"
  unshare --net --uts --pid --fork --mount-proc sleep infinity 2>/dev/null &
  parent=$!
  disown
  until init_of[$n]=$(pgrep --parent "$parent" --exact sleep); do sleep 0.05; done
  ip link add "vm$n" type veth peer name eth0 netns "${init_of[$n]}"
  ip address add "10.0.$n.1/24" dev "vm$n"
  ip link set "vm$n" up
  on "$n" "hostname vm$n; mount -t tmpfs tmpfs /tmp; ip link set lo up
    ip address add 10.0.$n.2/24 dev eth0; ip link set eth0 up; ip route add default via 10.0.$n.1"
  nft add rule cloud incoming ip daddr "203.0.113.$n" dnat to "10.0.$n.2"
  nft add rule cloud outgoing ip saddr "10.0.$n.2" ct status dnat snat to "203.0.113.$n"
  nft add rule cloud firewall ip saddr "10.0.$n.2" ip daddr "10.0.$n.2" drop
}

on() { # N COMMAND
  nsenter --target "${init_of[$1]}" --net --uts --pid --mount env -C "$work/vm$1" bash -ec "$2"
}

# The firewall closes first, so that no peer sees a connection end, as when a machine loses its power.
switch_off() { # N
  nft add rule cloud firewall ip saddr "10.0.$1.2" drop
  nft add rule cloud firewall ip daddr "10.0.$1.2" drop
  kill -KILL "${init_of[$1]}"
}
