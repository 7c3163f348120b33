#!/usr/bin/env bash
# The init container of a node: finds its rack and its external address, and writes its configuration.
# shellcheck source-path=SCRIPTDIR
source "${0%/*}/properties.sh"

# The volume remembers the label's value, because its replicas were placed for that rack.
rack_from_label() {
  local file=/var/lib/raudal/rack label='' rack=''
  if [ -s "$file" ]; then read -r label rack <"$file"; fi
  if [[ $label != "$RACK_LABEL" || -z $rack ]]; then
    rack=$(api GET "api/v1/nodes/$NODE_NAME" | jq -r '.metadata.labels[env.RACK_LABEL] // empty')
    echo "$RACK_LABEL $rack" >"$file" || say "cannot store the rack; is the volume full?"
  fi
  [ -n "$rack" ] || say "node $NODE_NAME has no label $RACK_LABEL, so this broker has no rack"
  echo "$rack"
}

find_rack() {
  local names
  if [ -n "${RACK_NAMES:-}" ]; then
    read -ra names <<<"$RACK_NAMES"
    echo "${names[POD_INDEX % ${#names[@]}]}"
  elif [ -n "${RACK_LABEL:-}" ]; then
    rack_from_label
  fi
}

service_field() { # SERVICE JQ_FILTER
  api GET "api/v1/namespaces/$NAMESPACE/services/$1" | jq -r "$2 // empty" | grep .
}

node_address() {
  api GET "api/v1/nodes/$NODE_NAME" |
    jq -er '.status.addresses | map(select(.type == "ExternalIP")) + map(select(.type == "InternalIP")) | .[0].address'
}

find_external_listener() { # LISTENER_SET
  [ -n "${EXTERNAL_TYPE:-}" ] || return 0
  local service=$RELEASE-$POD_INDEX-external host=${EXTERNAL_HOST//'{id}'/$POD_INDEX} port
  port=$(port "$EXTERNAL_PORT" "$1")
  if [ "$EXTERNAL_TYPE" = NodePort ]; then
    port=$(wait_for "the node port of Service $service" \
      service_field "$service" ".spec.ports[]? | select(.port == $port) | .nodePort")
    [ -n "$host" ] || host=$(node_address)
  elif [ -z "$host" ]; then
    host=$(wait_for "the load balancer of Service $service" \
      service_field "$service" '.status.loadBalancer.ingress[0] | .hostname // .ip')
  fi
  if [[ $host == *:* ]]; then host="[$host]"; fi
  echo "EXTERNAL${1%:*}://$host:$port"
}

rack=$(find_rack)
external=$(for set in "${listener_sets[@]}"; do find_external_listener "$set"; done | join_lines)
server_properties "$COMPONENT" "$POD_INDEX" "$rack" "$external" >/etc/raudal/server.properties
write_client_properties "$RELEASE-$POD_INDEX.$NODES_DOMAIN:$(port 9094),$RELEASE-0.$NODES_DOMAIN:$(port 9094)"
