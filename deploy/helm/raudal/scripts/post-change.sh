#!/usr/bin/env bash
# Runs after Helm has applied the manifests: records the cluster, waits for the rollout, and applies the values that
# are stored in the cluster's metadata.
# shellcheck source-path=SCRIPTDIR
source "${0%/*}/release.sh"
action=${1:?usage: post-change.sh upgrade|rollback}
trap 'explain_failed_rollback $? "$action"' EXIT

record_cluster() {
  local id recorded
  recorded=$(read_state clusterId)
  id=$(wait_for "a broker${recorded:+ of cluster $recorded, which ConfigMap $state_name names}" cluster_id)
  [ "${recorded:-$id}" = "$id" ] || fail "the brokers belong to cluster $id, but ConfigMap $state_name names $recorded"
  record_cluster_id "$id"
  # The storage values are fixed only for as long as the StatefulSet exists.
  write_state --slurpfile fixed "$mounts/chart/fixed.json" '
    ($fixed[0] | with_entries(select(.key | contains("storage.") | not))) + {replicas: env.REPLICAS}'
}

is_rolled_out() { # STATEFUL_SET
  stateful_set "$1" | jq -e '. != null and .status.observedGeneration == .metadata.generation
    and ([.spec.replicas, .status["replicas", "updatedReplicas", "readyReplicas"]] | unique | length == 1)' >/dev/null
}

wait_for_rollout() { # STATEFUL_SET
  wait_for "the pods of StatefulSet $1. If a pod with the previous values stays unready, delete it" is_rolled_out "$1"
}

# Completes the removals that pre-change.sh has begun, and cancels those that the current values no longer ask for.
finish_decommissioning() {
  local id leaving
  leaving=$(read_state leaving)
  for id in $leaving; do
    if ((id < REPLICAS)); then
      kcli broker resume "$id"
    else
      kcli broker decommission "$id" --if-exists --yes --timeout "${TIMEOUT_SECONDS}s"
      say "broker $id is unregistered and has no replicas. Its claim is kept;" \
        "to delete it: kubectl delete pvc --namespace $NAMESPACE data-$RELEASE-$id"
    fi
  done
  write_state '{leaving: null}'
}

# The URL becomes fixed only when it works, so that a mistake in it can be corrected.
record_bucket() {
  local recorded
  recorded=$(read_state tieredStorage.url)
  [ "$BUCKET" != "$recorded" ] || return 0
  kcli remote check || fail "tieredStorage: the brokers cannot use $BUCKET"
  write_state '{"tieredStorage.url": env.BUCKET}'
}

can_authenticate() { # NAME MECHANISM PASSWORD
  local module=org.apache.kafka.common.security.scram.ScramLoginModule
  KCLI_COMMAND_CONFIG=$mounts/chart/client.properties KCLI_SASL_MECHANISM=$2 \
    KCLI_SASL_JAAS_CONFIG="$module required username=\"$1\" password=$(jq -R . <<<"$3");" \
    kcli cluster id --bootstrap-server "${BROKERS//:9094/:9092}" &>/dev/null
}

# A password that still works is left alone, because replacing it would end the user's console sessions.
create_users() {
  local name mechanism password
  scram_users | while read -r name mechanism; do
    password=$(user_password "$name")
    can_authenticate "$name" "$mechanism" "$password" ||
      kcli user create "$name" --mechanism "$mechanism" --replace --password-stdin --yes <<<"$password"
  done
}

# A rollback cannot take partitions away, and must not delete records by restoring a shorter retention.
resources_to_apply() {
  if [ "$action" = upgrade ]; then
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

# A pod with a full disk is unready until a shorter retention applies, so that must not wait for the pod.
apply_early_if_no_pod_changes() {
  local recorded
  recorded=$(read_state replicas)
  [[ $action == upgrade && $recorded == "$REPLICAS" ]] || return 0
  stateful_set "$RELEASE" | jq -e '.status.observedGeneration == .metadata.generation
    and .status.updatedReplicas == .spec.replicas and .status.readyReplicas != .spec.replicas' >/dev/null || return 0
  apply_resources "$mounts/chart/resources.json" --yes --timeout 15s || say "this is repeated when all pods are ready"
}

write_client_properties "$BROKERS"
apply_early_if_no_pod_changes
record_cluster
if ((COMBINED_NODES == 0)); then wait_for_rollout "$RELEASE-controller"; fi
wait_for_rollout "$RELEASE"
finish_decommissioning
record_bucket
create_users
resources_to_apply >/tmp/resources.json
apply_resources /tmp/resources.json --yes
