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

# Completes the removals that pre-change.sh has begun.
finish_decommissioning() {
  local id leaving
  leaving=$(read_state leaving)
  for id in $leaving; do
    if ((id >= REPLICAS)); then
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

write_client_properties "$BROKERS"
record_cluster
if ((COMBINED_NODES == 0)); then wait_for_rollout "$RELEASE-controller"; fi
wait_for_rollout "$RELEASE"
cancel_decommissioning
finish_decommissioning
record_bucket
create_users
resources_to_apply "$action" >/tmp/resources.json
apply_resources /tmp/resources.json --yes
