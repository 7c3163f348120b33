# shellcheck shell=bash
# Paths, messages and the Kubernetes API.
set -euo pipefail
shopt -s inherit_errexit

mounts=/run/raudal

say() { printf '%s\n' "$*" >&2; }

# `kubectl describe pod` shows the termination log.
fail() {
  say "error: $*"
  if [ -w /dev/termination-log ]; then printf '%s\n' "$*" >/dev/termination-log; fi
  exit 1
}

# Retries until the command succeeds, and repeats the message every 30 attempts.
wait_for() { # MESSAGE COMMAND...
  local attempt
  for ((attempt = 0; ; attempt++)); do
    if "${@:2}"; then return; fi
    if ((attempt % 30 == 0)); then say "waiting for $1"; fi
    sleep 2
  done
}

# Prints the API server's response, or null if the object does not exist.
api() { # METHOD PATH [CURL_OPTION...]
  local host=$KUBERNETES_SERVICE_HOST response=/tmp/api-response status
  if [[ $host == *:* ]]; then host="[$host]"; fi
  status=$(
    curl --silent --show-error --max-time 30 --retry 5 --retry-connrefused --noproxy '*' \
      --cacert "$mounts/api/ca.crt" --header @- --output "$response" --write-out '%{http_code}' \
      --request "$1" "${@:3}" "https://$host:$KUBERNETES_SERVICE_PORT/$2" \
      <<<"Authorization: Bearer $(<"$mounts/api/token")"
  ) || fail "cannot reach the Kubernetes API"
  case $status in
    2??) cat "$response" ;;
    404) echo null ;;
    *) fail "$1 /$2 failed with status $status: $(<"$response")" ;;
  esac
}
