#!/usr/bin/env bash
# `helm test`: all brokers are healthy, the bootstrap Service accepts connections, and a record makes a round trip.
# shellcheck source-path=SCRIPTDIR
source "${0%/*}/properties.sh"

write_client_properties "$BROKERS"
kcli cluster health --wait 2m --min-brokers "$REPLICAS"
nc -z -w 10 "$RELEASE" "$(port 9092)" || fail "Service $RELEASE accepts no connection on port $(port 9092)"

topic=helm-test-$SRANDOM
kcli topic create "$topic" --partitions 1
trap 'kcli topic delete "$topic" --yes || say "topic $topic was not deleted"' EXIT
kcli produce "$topic" <<<hello
received=$(kcli consume "$topic" --from-beginning --exit-at-end)
[ "$received" = hello ] || fail "produced \"hello\" to $topic, but consumed \"$received\""
say "a record was produced and consumed"
