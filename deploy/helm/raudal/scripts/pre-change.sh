#!/usr/bin/env bash
# Runs before Helm changes anything: refuses wrong or unsafe values, and empties the brokers that will be removed.
# Only the removal of brokers needs a working cluster, so that an upgrade can repair a broken one.
# shellcheck source-path=SCRIPTDIR
source "${0%/*}/release.sh"
action=${1:?usage: pre-change.sh upgrade|rollback}
trap 'explain_failed_rollback $? "$action"' EXIT

# The StatefulSet's annotation stands in for the ConfigMap until the first start has been recorded.
check_fixed_values() {
  local changes
  changes=$(api GET "$state_path" | jq -r --argjson set "$brokers" --slurpfile new "$mounts/chart/fixed.json" '
    (($set.metadata.annotations["raudal/fixed-values"] // "{}" | fromjson) + .data) as $old
    | $new[0] + {"tieredStorage.url": env.BUCKET} | to_entries
    | map(select($old[.key] != null and $old[.key] != .value) | "\(.key) from \"\($old[.key])\" to \"\(.value)\"")
    | join(", ")')
  [ -z "$changes" ] || fail "an existing cluster cannot change $changes." \
    "See \"Fixed values\" in docs/kubernetes-values.md, and ConfigMap $state_name"
}

check_secrets() {
  local file name
  if [[ $TLS == true && $CERT_MANAGER == false ]]; then
    for file in tls.crt tls.key ca.crt; do
      [ -s "$mounts/tls/$file" ] || fail "tls.secretName: the Secret does not exist, or has no $file"
    done
  fi
  scram_users | while read -r name _; do user_password "$name" >/dev/null; done
}

# Prints the keys of `config` that occur in the standard input, which has one key on each line.
configured_keys() {
  jq -Rnr --slurpfile config "$mounts/chart/config.json" '[inputs | select($config[0][.] != null)] | join(", ")'
}

check_config() { # COMPONENT
  local file=/tmp/$1.properties ignored
  server_properties "$1" 0 '' "${EXTERNAL_TYPE:+external.example:9095}" >"$file"
  # cert-manager issues the first certificate only after this hook, so the rest is validated without TLS.
  if [[ $CERT_MANAGER == true && ! -s $mounts/tls/tls.crt ]]; then
    sed -i '/^listener.security.protocol.map=/s/SSL/PLAINTEXT/g; s|=HTTPS://|=HTTP://|; /^[^=]*ssl\./d' "$file"
  fi
  # Errors go to standard error. The warnings in the report would bury them in Helm's output.
  raudal check-config --strict "$file" >/tmp/report
  [ "$1" = broker ] || return 0
  ignored=$(sed -n 's/^note: \([^:]*\): No effect.*/\1/p' /tmp/report | tr -s ', ' '\n' | configured_keys)
  [ -z "$ignored" ] || fail "config: remove $ignored, which would have no effect"
}

# A dynamic config takes precedence over server.properties, also over the same duration in another unit.
check_dynamic_overrides() {
  local overridden
  overridden=$(kcli config describe broker/default -o json |
    jq -r '.[].name | ., (select(endswith(".ms")) | rtrimstr("ms") + ("minutes", "hours"))' | configured_keys)
  [ -z "$overridden" ] || fail "config: a dynamic config overrides $overridden." \
    "Set it in brokerConfigs instead, or remove the override with \`kcli config unset broker/default KEY\`"
}

# An unhealthy cluster also rejects valid changes, so only mistakes in the values count there.
check_resources() {
  local status=0 health=0
  kcli cluster health --timeout 10s &>/dev/null || health=$?
  if ((health == 0)); then check_dynamic_overrides; fi
  apply_resources "$mounts/chart/resources.json" --dry-run --timeout 15s &>/tmp/plan || status=$?
  if ((status == 2 || (status == 1 && health == 0))) || grep -q INVALID_CONFIG /tmp/plan; then
    fail "brokerConfigs, topics, acls or quotas are invalid:"$'\n'"$(</tmp/plan)"
  elif ((status != 0)); then
    say "the cluster is new or unhealthy, so it validates brokerConfigs, topics, acls and quotas after the rollout"
  fi
}

# Prints the first unready pod, if a ready one has a higher index.
overtaken_pod() { # STATEFUL_SET REPLICAS
  local index
  for ((index = 0; index < $2; index++)); do api GET "api/v1/namespaces/$NAMESPACE/pods/$1-$index"; done |
    jq -rs --arg set "$1" '
      map(.metadata.deletionTimestamp == null and any(.status.conditions[]?; .type == "Ready" and .status == "True"))
      | select(. != (sort | reverse)) | "\($set)-\(index(false))"'
}

# A rolling update begins with the highest index, and does not wait for unready pods with a lower one.
check_rollout() { # STATEFUL_SET REPLICAS POD_CHECKSUM
  local current pod deadline=$((SECONDS + (TIMEOUT_SECONDS < 240 ? TIMEOUT_SECONDS / 2 : 120)))
  current=$(stateful_set "$1" | jq -r '.metadata.annotations["raudal/pod-checksum"] // empty')
  [ "${current:-$3}" != "$3" ] || return 0
  while true; do
    pod=$(overtaken_pod "$1" "$2")
    [ -n "$pod" ] || break
    ((SECONDS < deadline)) || fail "pod $pod is not ready, and this $action would stop a second pod." \
      "If the new values repair it, upgrade with updateStrategy=OnDelete, and delete $pod first"
    say "waiting for pod $pod to become ready"
    sleep 5
  done
  if jq -e '.status.readyReplicas > 0 and .status.readyReplicas == .spec.replicas' <<<"$brokers" >/dev/null; then
    kcli cluster id >/dev/null || fail "the brokers are ready, but a pod with the new values cannot connect to them." \
      "Check the Secrets of tls and auth, or upgrade with updateStrategy=OnDelete and delete the pods yourself"
  fi
}

# With --wait, Helm skips post-change.sh if the first start takes too long.
record_missed_cluster_id() {
  local id
  id=$(read_state clusterId)
  if [[ -z $id && $brokers != null ]] && id=$(cluster_id); then record_cluster_id "$id"; fi
}

# A Job continues after Helm has timed out, and would then act on outdated values.
stop_earlier_hooks() {
  local hook
  for hook in {pre,post}-{upgrade,rollback}; do
    [ "$hook" = "pre-$action" ] ||
      api DELETE "apis/batch/v1/namespaces/$NAMESPACE/jobs/$RELEASE-$hook?propagationPolicy=Background" >/dev/null
  done
}

empty_removed_brokers() {
  local recorded current earlier removed
  # After `helm uninstall` or `kubectl scale`, the cluster has more brokers than pods.
  recorded=$(read_state replicas)
  current=$(jq --argjson recorded "${recorded:-0}" '[.spec.replicas, $recorded] | max' <<<"$brokers")
  ((current > REPLICAS)) || return 0

  mapfile -t removed < <(seq "$REPLICAS" $((current - 1)))
  kcli cluster id >/dev/null ||
    fail "replicas: only a running cluster can decommission broker ${removed[*]}. Start it with replicas=$current first"
  earlier=$(read_state leaving)
  write_state --arg ids "$earlier ${removed[*]}" '{leaving: ($ids / " " - [""] | unique | join(" "))}'
  kcli broker decommission "${removed[@]}" --keep-registered --if-exists --yes \
    --throttle "$DECOMMISSION_THROTTLE" --timeout "${TIMEOUT_SECONDS}s" ||
    fail "replicas: cannot decommission broker ${removed[*]}, so no pod was stopped." \
      "Repeat the $action to continue, or upgrade with replicas=$current to cancel"
}

brokers=$(stateful_set "$RELEASE")
check_fixed_values
check_secrets
write_client_properties "$BROKERS"
record_missed_cluster_id
check_config broker
if ((COMBINED_NODES == 0)); then check_config controller; fi
# Without its certificate, kcli would report a usage error.
if [[ $action == upgrade && ($TLS == false || -s $mounts/tls/ca.crt) ]]; then check_resources; fi
jq -r '.[] | "\(.name) \(.replicas) \(.checksum)"' "$mounts/chart/rollouts.json" |
  while read -r name replicas checksum; do check_rollout "$name" "$replicas" "$checksum"; done
stop_earlier_hooks
empty_removed_brokers
