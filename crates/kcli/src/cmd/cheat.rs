//! `kcli cheat`: a one-page cheat sheet of common commands.

use crate::failure::Result;
use crate::output::write_stdout;

const PAGE: &str = r"KCLI CHEAT SHEET                        cluster: -b host:9092, KCLI_BOOTSTRAP_SERVER, .kcli.toml

topics
  kcli topic create cities -p 3 -r 3              3 partitions, replication factor 3
  kcli topic create logs -c retention.ms=1h       retain records for an hour; write sizes as 512MiB
  kcli topic list                                 --internal includes internal topics
  kcli topic describe cities                      leaders, replicas, ISR, configs
  kcli topic describe --under-replicated          also --unavailable, --under-min-isr
  kcli topic offsets cities                       start and end offset of each partition
  kcli topic add-partitions cities --to 6         increase the partition count to 6
  kcli topic trim cities --before @-1h            delete records older than an hour
  kcli topic delete cities                        prompts for confirmation; -y skips the prompt

produce records, one per line
  kcli produce cities                             read standard input until Ctrl-D
  kcli produce cities < file.txt                  or: kcli produce cities a.txt b.txt
  echo 'es:Madrid' | kcli produce cities -K:      the key is the text before the colon
  kcli produce cities -k es -H source=me -z zstd  a fixed key, a header, zstd compression
  kcli produce cities events.jsonl                each JSON line is the value of one record
  kcli produce cities --json-lines dump.jsonl     import `consume -o jsonl` output, with keys and headers

consume records
  kcli consume cities                             new records only, until Ctrl-C
  kcli consume cities --where 'value.size > 100'  records whose JSON field meets a condition
  kcli consume orders --decode schemas            decode Avro, Protobuf or JSON Schema
  kcli consume cities --from-beginning -e         all records, then exit
  kcli consume cities --tail 10                   the last ten records of each partition
  kcli consume cities --offset @-15m -p 0         the last 15 minutes of partition 0
  kcli consume cities -f '%p/%o %k=%v\n'          custom template; see kcli help format
  kcli consume cities --grep k:^es -o jsonl       records whose key starts with es, as JSON

consumer groups
  kcli consume cities -g teams --from-beginning   resume from the committed offsets; Ctrl-C leaves the group
  kcli group list                                 --state empty, --type consumer
  kcli group describe teams                       state, lag, members; --watch
  kcli group lag --all                            committed offset, end offset and lag of each partition
  kcli group reset teams --to start               or end, @-1h, -10, group:OTHER; previews, then prompts
  kcli group delete teams                         kcli group delete-offsets teams --topic cities
  kcli consume __consumer_offsets --decode offsets     decode committed offsets and group metadata

transactions
  kcli produce cities --transaction a.txt         commit at the end; Ctrl-C or --abort aborts
  kcli consume cities --isolation-level read_committed
  kcli txn list --state ongoing                   kcli txn abort ID; kcli txn producers --hanging

SCRAM users, ACLs, quotas and delegation tokens
  kcli user create alice --generate               generate a password and print it once
  kcli acl create alice read,write topic cities   a consumer group also needs: read group teams
  kcli acl explain alice write topic cities       show whether this is allowed, and by which ACL
  kcli quota create user alice produce=10MB/s     kcli quota explain alice shows the effective quotas
  kcli token create --lifetime 7d                 a delegation token, used instead of your password

configs
  kcli config describe topic/cities               configs that are set; --all includes defaults
  kcli config set topic/cities retention.ms=7d
  kcli config unset topic/cities retention.ms

topics, configs, ACLs and quotas in a file
  kcli export > cluster.yaml                      --only topics,acls
  kcli apply -f cluster.yaml                      show the plan, then prompt; --prune topics also deletes
  kcli apply -f cluster.yaml --check              exit code 13 if the cluster differs from the file

partitions
  kcli partition list --unhealthy                 unhealthy partitions, with leader, replicas and state
  kcli partition move cities/0 1,2,3              reassign replicas; --throttle 10MB/s
  kcli partition transfer cities/0 --to 2         transfer leadership to broker 2
  kcli partition elect-preferred                  elect the preferred leaders
  kcli partition rebalance                        even out replicas and leaders; --plan only previews

balancing and forecasts
  kcli balance status     kcli balance plan       load, disks and moves; planned steps with reasons
  kcli balance heal                               recreate the replicas of brokers that are down
  kcli partition unpin cities                     let the balancer move manually assigned partitions
  kcli whatif lose broker:2                       forecast a failure; also stop, add, remove, any

cluster and brokers
  kcli cluster info       kcli broker list        kcli quorum status
  kcli cluster health --wait 60s                  exit code 10 if unhealthy
  kcli cluster doctor                             problems and risks, with remedies
  kcli cluster upgrade                            enable new features after upgrading all nodes
  kcli broker drain 2     kcli broker resume 2    before and after broker maintenance
  kcli broker decommission 4                      reassign its replicas, then unregister it
  kcli quorum voters      kcli quorum add-voter 4 kcli quorum remove-voter 4
  kcli broker logdirs     kcli debug listeners    kcli debug error 19

local cluster and failure drills
  kcli dev start                                  start three local brokers; also status, stop, wipe
  kcli dev kill 2         kcli dev pause 2        kcli dev restart 2
  kcli drill kill --restore                       kill a leader under load and count lost records
  kcli drill rolling-restart                      restart each broker under load
  kcli audit cities                               verify that all replicas are identical

benchmarks
  kcli perf produce cities -n 100000 --size 1000  measure throughput and latency
  kcli perf consume cities -n 100000

several clusters
  kcli profile create prod -b host:9092           also saves --command-config FILE and -X KEY=VALUE
  kcli profile use prod                           for one command: --profile prod, or KCLI_PROFILE

defaults: put them in .kcli.toml, in the current directory or a parent directory
  bootstrap-server = 'host:9092'
  timeout = '10s'                                 also output, protected, and Kafka client configs

scripts: -o json (or jsonl, yaml, csv, name), -y, --timeout 10s; exit codes: kcli help exit-codes
";

/// Prints the page.
pub(crate) fn run() -> Result {
    write_stdout(PAGE.as_bytes())
}
