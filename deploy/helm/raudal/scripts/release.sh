# shellcheck shell=bash source-path=SCRIPTDIR
# What the hooks know about the release. The ConfigMap RELEASE-cluster-id describes the cluster on the volumes. Helm
# does not own it, so it survives rollbacks and `helm uninstall`, as the claims do.
source "${BASH_SOURCE[0]%/*}/properties.sh"

state_name=$RELEASE-cluster-id
state_path=api/v1/namespaces/$NAMESPACE/configmaps/$state_name

# Helm leaves a failed rollback pending, and then refuses every upgrade.
explain_failed_rollback() { # EXIT_STATUS ACTION
  if [[ $1 != 0 && $2 == rollback ]]; then
    say "Before you upgrade or roll back again, remove the pending revision:" \
      "kubectl delete secret --namespace $NAMESPACE -l owner=helm,name=$HELM_RELEASE,status=pending-rollback"
  fi
}

read_state() { # KEY
  api GET "$state_path" | jq -r --arg key "$1" '.data[$key] // empty'
}

# Merges an object into the ConfigMap's data. Server-side apply creates it, because RBAC cannot limit a POST to one name.
write_state() { # JQ_ARGUMENT...
  jq -n --arg name "$state_name" '{apiVersion: "v1", kind: "ConfigMap", metadata: {name: $name}}' >/tmp/empty.json
  jq -n "$@" | jq '{data: .}' >/tmp/patch.json
  api PATCH "$state_path?fieldManager=raudal" -H 'Content-Type: application/apply-patch+yaml' -d @/tmp/empty.json
  api PATCH "$state_path" -H 'Content-Type: application/merge-patch+json' -d @/tmp/patch.json
} >/dev/null

cluster_id() { kcli cluster id --timeout 5s 2>/dev/null; }

# From now on, pods with empty volumes wait for this cluster instead of creating another one.
record_cluster_id() { # ID
  write_state --arg id "$1" '{clusterId: $id, autoCreateCluster: "false"}'
}

stateful_set() { # NAME
  api GET "apis/apps/v1/namespaces/$NAMESPACE/statefulsets/$1"
}

# Prints a line with the name and the SCRAM mechanism of each user.
scram_users() {
  jq -r '.[] | "\(.name) \(.mechanism // "SCRAM-SHA-512")"' "$mounts/chart/users.json"
}

user_password() { # NAME
  read_password "$mounts/users/$1" "auth.users: $1"
}

# Cancels the removals that the current values no longer ask for.
cancel_decommissioning() {
  local id leaving
  leaving=$(read_state leaving)
  for id in $leaving; do
    if ((id < REPLICAS)); then kcli broker resume "$id" || return; fi
  done
}

can_authenticate() { # NAME MECHANISM PASSWORD
  local module=org.apache.kafka.common.security.scram.ScramLoginModule
  KCLI_COMMAND_CONFIG=$mounts/chart/client.properties KCLI_SASL_MECHANISM=$2 \
    KCLI_SASL_JAAS_CONFIG="$module required username=\"$1\" password=$(jq -R . <<<"$3");" \
    kcli cluster id --bootstrap-server "${BROKERS//:$(port 9094)/:$(port 9092)}" &>/dev/null
}

# A password that still works is left alone, because replacing it would end the user's console sessions.
create_users() {
  local name mechanism password
  scram_users | while read -r name mechanism; do
    password=$(user_password "$name")
    can_authenticate "$name" "$mechanism" "$password" ||
      kcli user create "$name" --mechanism "$mechanism" --replace --password-stdin --yes <<<"$password" || return
  done
}

# A rollback cannot take partitions away, and must not delete records by restoring a shorter retention.
resources_to_apply() { # ACTION
  if [ "$1" = upgrade ]; then
    cat "$mounts/chart/resources.json"
    return
  fi
  say "a rollback keeps the current partition counts, retention, cleanup policy, compaction and tiering"
  kcli topic list -o json | jq --slurpfile resources "$mounts/chart/resources.json" '
    def harmless: . // {} | with_entries(select(.key | test("retention|cleanup|compaction|^remote") | not));
    map(.name) as $existing | $resources[0]
    | .brokerConfigs |= harmless
    | .topics |= map(if .name | IN($existing[]) then {name, configs: (.configs | harmless)} else . end)'
}

apply_resources() { # FILE KCLI_OPTION...
  kcli apply --file "$@" ${PRUNE:+--prune "$PRUNE"}
}
