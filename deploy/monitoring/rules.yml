# Written by `kcli generate prometheus-rules`.
groups:
- name: raudal
  rules:
  - alert: RaudalNodeDown
    expr: "up{job=~\"raudal.*\"} == 0"
    for: "1m"
    labels:
      severity: critical
    annotations:
      summary: "Prometheus cannot scrape {{ $labels.instance }}."
      runbook_url: "docs/monitoring.md#raudalnodedown"
  - alert: RaudalNotScraped
    expr: "absent(up{job=~\"raudal.*\"})"
    for: "5m"
    labels:
      severity: warning
    annotations:
      summary: "Prometheus has no target for Raudal, so no other rule can fire."
      runbook_url: "docs/monitoring.md#raudalnotscraped"
  - alert: RaudalBrokerFenced
    expr: "max by (job, broker) (kafka_controller_kafkacontroller_brokerregistrationstate{job=~\"raudal.*\"} == 10)"
    for: "2m"
    labels:
      severity: warning
    annotations:
      summary: "Broker {{ $labels.broker }} is fenced."
      runbook_url: "docs/monitoring.md#raudalbrokerfenced"
  - alert: RaudalBrokerDemoted
    expr: "max by (job, broker, cause) (raudal_broker_demoted{job=~\"raudal.*\"} == 1)"
    for: "0m"
    labels:
      severity: warning
    annotations:
      summary: "Broker {{ $labels.broker }} is demoted (cause: {{ $labels.cause }})."
      runbook_url: "docs/monitoring.md#raudalbrokerdemoted"
  - alert: RaudalNoActiveController
    expr: "count by (job) (up{job=~\"raudal.*\"}) unless sum by (job) (kafka_controller_kafkacontroller_activecontrollercount{job=~\"raudal.*\"}) > 0"
    for: "1m"
    labels:
      severity: critical
    annotations:
      summary: "There is no active controller, so no partition leaders can be elected."
      runbook_url: "docs/monitoring.md#raudalnoactivecontroller"
  - alert: RaudalSeveralActiveControllers
    expr: "sum by (job) (kafka_controller_kafkacontroller_activecontrollercount{job=~\"raudal.*\"}) > 1"
    for: "1m"
    labels:
      severity: critical
    annotations:
      summary: "{{ $value }} controllers report that they are the active controller."
      runbook_url: "docs/monitoring.md#raudalseveralactivecontrollers"
  - alert: RaudalQuorumWithoutMargin
    expr: "max by (job) (raudal_quorum_margin{job=~\"raudal.*\"} == 0 and raudal_quorum_voters_alive{job=~\"raudal.*\"} < raudal_quorum_voters{job=~\"raudal.*\"})"
    for: "5m"
    labels:
      severity: warning
    annotations:
      summary: "If one more controller fails, the quorum loses its majority."
      runbook_url: "docs/monitoring.md#raudalquorumwithoutmargin"
  - alert: RaudalControllerElectionsFrequent
    expr: "max by (job) (changes(kafka_server_raftmetrics_current_epoch{job=~\"raudal.*\"}[15m])) > 4"
    for: "0m"
    labels:
      severity: warning
    annotations:
      summary: "The controller quorum is electing leaders frequently."
      runbook_url: "docs/monitoring.md#raudalcontrollerelectionsfrequent"
  - alert: RaudalPartitionsOffline
    expr: "sum by (job) (kafka_controller_kafkacontroller_offlinepartitionscount{job=~\"raudal.*\"}) > 0"
    for: "1m"
    labels:
      severity: critical
    annotations:
      summary: "{{ $value }} partitions are offline: they have no leader."
      runbook_url: "docs/monitoring.md#raudalpartitionsoffline"
  - alert: RaudalPartitionsUnderMinIsr
    expr: "sum by (job) (kafka_server_replicamanager_underminisrpartitioncount{job=~\"raudal.*\"}) > 0"
    for: "1m"
    labels:
      severity: critical
    annotations:
      summary: "{{ $value }} partitions are under min ISR and reject writes with acks=all."
      runbook_url: "docs/monitoring.md#raudalpartitionsunderminisr"
  - alert: RaudalPartitionsUnderReplicated
    expr: "sum by (job) (kafka_server_replicamanager_underreplicatedpartitions{job=~\"raudal.*\"}) > 0"
    for: "5m"
    labels:
      severity: warning
    annotations:
      summary: "{{ $value }} partitions are under-replicated."
      runbook_url: "docs/monitoring.md#raudalpartitionsunderreplicated"
  - alert: RaudalPartitionsAtMinIsr
    expr: "sum by (job, topic) (kafka_cluster_partition_atminisr{job=~\"raudal.*\"} * kafka_cluster_partition_underreplicated{job=~\"raudal.*\"}) > 0"
    for: "15m"
    labels:
      severity: warning
    annotations:
      summary: "{{ $value }} partitions of {{ $labels.topic }} are at min ISR: one more failure blocks writes with acks=all."
      runbook_url: "docs/monitoring.md#raudalpartitionsatminisr"
  - alert: RaudalUncleanElection
    expr: "sum by (job) (increase(kafka_controller_controllerstats_uncleanleaderelections_total{job=~\"raudal.*\"}[15m])) > 0"
    for: "0m"
    labels:
      severity: critical
    annotations:
      summary: "An unclean leader election may have lost acknowledged records."
      runbook_url: "docs/monitoring.md#raudaluncleanelection"
  - alert: RaudalIsrFlapping
    expr: "changes(kafka_server_replicamanager_isrshrinks_total{job=~\"raudal.*\"}[15m]) > 5"
    for: "0m"
    labels:
      severity: warning
    annotations:
      summary: "Replicas keep leaving the ISR of partitions that {{ $labels.instance }} leads."
      runbook_url: "docs/monitoring.md#raudalisrflapping"
  - alert: RaudalLeaderElectionsFrequent
    expr: "sum by (job) (changes(raudal_leader_elections_total{job=~\"raudal.*\"}[30m])) > 15"
    for: "0m"
    labels:
      severity: warning
    annotations:
      summary: "Partition leader elections are frequent."
      runbook_url: "docs/monitoring.md#raudalleaderelectionsfrequent"
  - alert: RaudalOffsetsTopicTooFewReplicas
    expr: "min by (job) (kafka_topic_partition_replicas{job=~\"raudal.*\",topic=\"__consumer_offsets\"}) < clamp_max(max by (job) (kafka_brokers{job=~\"raudal.*\"}), 3)"
    for: "30m"
    labels:
      severity: warning
    annotations:
      summary: "__consumer_offsets has replication factor {{ $value }}, although there are enough brokers for more replicas."
      runbook_url: "docs/monitoring.md#raudaloffsetstopictoofewreplicas"
  - alert: RaudalLogDirOffline
    expr: "raudal_log_dir_offline{job=~\"raudal.*\"} == 1"
    for: "0m"
    labels:
      severity: critical
    annotations:
      summary: "Log directory {{ $labels.dir }} on {{ $labels.instance }} is offline."
      runbook_url: "docs/monitoring.md#raudallogdiroffline"
  - alert: RaudalReplicasOffline
    expr: "kafka_server_replicamanager_offlinereplicacount{job=~\"raudal.*\"} > 0"
    for: "5m"
    labels:
      severity: critical
    annotations:
      summary: "{{ $labels.instance }} cannot use the logs of {{ $value }} replicas."
      runbook_url: "docs/monitoring.md#raudalreplicasoffline"
  - alert: RaudalDiskFull
    expr: "raudal_disk_full{job=~\"raudal.*\"} == 1"
    for: "0m"
    labels:
      severity: critical
    annotations:
      summary: "A disk of {{ $labels.instance }} is full and accepts no more records."
      runbook_url: "docs/monitoring.md#raudaldiskfull"
  - alert: RaudalDiskLow
    expr: "raudal_log_dir_free_bytes{job=~\"raudal.*\"} / raudal_log_dir_size_bytes{job=~\"raudal.*\"} < 0.15"
    for: "5m"
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.dir }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} free."
      runbook_url: "docs/monitoring.md#raudaldisklow"
  - alert: RaudalDiskFillingUp
    expr: "predict_linear(raudal_log_dir_free_bytes{job=~\"raudal.*\"}[1h], 6 * 3600) < 0"
    for: "30m"
    labels:
      severity: warning
    annotations:
      summary: "At the current rate, {{ $labels.dir }} on {{ $labels.instance }} will be full within 6 hours."
      runbook_url: "docs/monitoring.md#raudaldiskfillingup"
  - alert: RaudalSyncLagging
    expr: "raudal_sync_lag_seconds{job=~\"raudal.*\"} > 10"
    for: "15m"
    labels:
      severity: warning
    annotations:
      summary: "Records on {{ $labels.instance }} stay unsynced for {{ $value | humanizeDuration }}."
      runbook_url: "docs/monitoring.md#raudalsynclagging"
  - alert: RaudalStrayLogsKept
    expr: "raudal_stray_log_bytes{job=~\"raudal.*\"} > 0"
    for: "1h"
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} keeps {{ $value | humanize1024 }}B of stray logs."
      runbook_url: "docs/monitoring.md#raudalstraylogskept"
  - alert: RaudalBalancerBlocked
    expr: "max by (job, goal) (raudal_balance_unmet_goals{job=~\"raudal.*\",goal=~\"evacuation|disk-space\"}) > 0"
    for: "15m"
    labels:
      severity: warning
    annotations:
      summary: "The balancer cannot meet its {{ $labels.goal }} goal without an operator."
      runbook_url: "docs/monitoring.md#raudalbalancerblocked"
  - alert: RaudalBucketFailing
    expr: "raudal_remote_failing{job=~\"raudal.*\"} == 1"
    for: "5m"
    labels:
      severity: warning
    annotations:
      summary: "Tiered storage is failing on {{ $labels.instance }}."
      runbook_url: "docs/monitoring.md#raudalbucketfailing"
  - alert: RaudalBucketReplicationFailing
    expr: "raudal_remote_replication_failing{job=~\"raudal.*\"} == 1"
    for: "5m"
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} replicates directly instead of through the bucket, which costs traffic between zones."
      runbook_url: "docs/monitoring.md#raudalbucketreplicationfailing"
  - alert: RaudalBucketOutageFillsDisk
    expr: "raudal_remote_disk_full_seconds{job=~\"raudal.*\"} < 6 * 3600 and on (job) raudal_remote_failing{job=~\"raudal.*\"} == 1"
    for: "2m"
    labels:
      severity: critical
    annotations:
      summary: "Tiered storage is failing, and a disk of {{ $labels.instance }} will be full in {{ $value | humanizeDuration }}."
      runbook_url: "docs/monitoring.md#raudalbucketoutagefillsdisk"
  - alert: RaudalRemoteCopyLagGrowing
    expr: "min_over_time(kafka_server_brokertopicmetrics_remotecopylagbytes{job=~\"raudal.*\",topic=\"\"}[15m]) > min_over_time(kafka_server_brokertopicmetrics_remotecopylagbytes{job=~\"raudal.*\",topic=\"\"}[15m] offset 15m)"
    for: "30m"
    labels:
      severity: warning
    annotations:
      summary: "The uploads of {{ $labels.instance }} are falling behind: {{ $value | humanize1024 }}B are waiting."
      runbook_url: "docs/monitoring.md#raudalremotecopylaggrowing"
  - alert: RaudalRestorePointOld
    expr: "max by (job) (raudal_remote_restorable_age_seconds{job=~\"raudal.*\"}) > 2 * 3600"
    for: "15m"
    labels:
      severity: warning
    annotations:
      summary: "A restore from the bucket would lose more than two hours of records."
      runbook_url: "docs/monitoring.md#raudalrestorepointold"
  - alert: RaudalPartitionsRepairing
    expr: "sum by (job) (raudal_remote_repairing_partitions{job=~\"raudal.*\"}) > 0"
    for: "5m"
    labels:
      severity: critical
    annotations:
      summary: "{{ $value }} partitions are unavailable until their logs are repaired from the bucket."
      runbook_url: "docs/monitoring.md#raudalpartitionsrepairing"
  - alert: RaudalRequestsSlow
    expr: "histogram_quantile(0.99, rate(raudal_request_duration_seconds_bucket{job=~\"raudal.*\",api=~\"Produce|Fetch\"}[5m])) > 0.5"
    for: "10m"
    labels:
      severity: warning
    annotations:
      summary: "The p99 latency of {{ $labels.api }} requests on {{ $labels.instance }} is {{ $value | humanizeDuration }}."
      runbook_url: "docs/monitoring.md#raudalrequestsslow"
  - alert: RaudalRequestErrors
    expr: "sum by (job, instance, request) (rate(kafka_network_requestmetrics_errors_total{job=~\"raudal.*\",request=~\"Produce|Fetch\",error!=\"NONE\"}[5m])) / sum by (job, instance, request) (rate(kafka_network_requestmetrics_errors_total{job=~\"raudal.*\"}[5m])) > 0.05"
    for: "10m"
    labels:
      severity: warning
    annotations:
      summary: "{{ $value | humanizePercentage }} of the {{ $labels.request }} requests on {{ $labels.instance }} fail."
      runbook_url: "docs/monitoring.md#raudalrequesterrors"
  - alert: RaudalThreadsBusy
    expr: "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent{job=~\"raudal.*\"} < 0.2"
    for: "10m"
    labels:
      severity: warning
    annotations:
      summary: "The request threads of {{ $labels.instance }} are idle for only {{ $value | humanizePercentage }} of the time."
      runbook_url: "docs/monitoring.md#raudalthreadsbusy"
  - alert: RaudalFilesRunningOut
    expr: "process_open_fds{job=~\"raudal.*\"} / process_max_fds{job=~\"raudal.*\"} > 0.8"
    for: "5m"
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors."
      runbook_url: "docs/monitoring.md#raudalfilesrunningout"
  - alert: RaudalProducerIdsHigh
    expr: "kafka_server_replicamanager_produceridcount{job=~\"raudal.*\"} > (0.8 * (raudal_producer_ids_max{job=~\"raudal.*\"} > 0) or 500000 + raudal_producer_ids_max{job=~\"raudal.*\"})"
    for: "5m"
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} keeps {{ $value | humanize }} producer IDs."
      runbook_url: "docs/monitoring.md#raudalproduceridshigh"
  - alert: RaudalProducersRejected
    expr: "increase(raudal_producer_ids_rejected_total{job=~\"raudal.*\"}[5m]) > 0"
    for: "0m"
    labels:
      severity: critical
    annotations:
      summary: "{{ $labels.instance }} rejects new producers, because it has too many producer IDs."
      runbook_url: "docs/monitoring.md#raudalproducersrejected"
  - alert: RaudalGroupLagGrowing
    expr: "deriv(sum by (job, consumergroup) (kafka_consumergroup_lag_sum{job=~\"raudal.*\"})[10m:1m]) > 0 and max by (job, consumergroup) (raudal_consumergroup_lag_seconds{job=~\"raudal.*\"}) > 60 and max by (job, consumergroup) (kafka_consumergroup_members{job=~\"raudal.*\"}) > 0"
    for: "15m"
    labels:
      severity: warning
    annotations:
      summary: "The lag of consumer group {{ $labels.consumergroup }} is growing, although it has members."
      runbook_url: "docs/monitoring.md#raudalgrouplaggrowing"
  - alert: RaudalGroupWithoutMembers
    expr: "sum by (job, consumergroup) (kafka_consumergroup_lag_sum{job=~\"raudal.*\"}) > 0 and max by (job, consumergroup) (kafka_consumergroup_members{job=~\"raudal.*\"}) == 0 and max by (job, consumergroup) (max_over_time(kafka_consumergroup_members{job=~\"raudal.*\"}[6h])) > 0"
    for: "15m"
    labels:
      severity: warning
    annotations:
      summary: "Consumer group {{ $labels.consumergroup }} has lost its members and has a lag of {{ $value }} records."
      runbook_url: "docs/monitoring.md#raudalgroupwithoutmembers"
  - alert: RaudalShareGroupBlocked
    expr: "sum by (job, group) (raudal_sharegroup_blocked_partitions{job=~\"raudal.*\"}) > 0"
    for: "2m"
    labels:
      severity: critical
    annotations:
      summary: "Share group {{ $labels.group }} cannot write the dead letters of {{ $value }} partitions, which stops their delivery."
      runbook_url: "docs/monitoring.md#raudalsharegroupblocked"
  - alert: RaudalShareGroupLagGrowing
    expr: "deriv(sum by (job, group) (raudal_sharegroup_lag{job=~\"raudal.*\"})[10m:1m]) > 0"
    for: "30m"
    labels:
      severity: warning
    annotations:
      summary: "The lag of share group {{ $labels.group }} is growing."
      runbook_url: "docs/monitoring.md#raudalsharegrouplaggrowing"
  - alert: RaudalShareGroupStalled
    expr: "sum by (job, group) (raudal_sharegroup_lag{job=~\"raudal.*\"}) > 0 and changes(sum by (job, group) (raudal_sharegroup_lag{job=~\"raudal.*\"})[5m:1m]) == 0"
    for: "30m"
    labels:
      severity: warning
    annotations:
      summary: "The lag of share group {{ $labels.group }} has stayed at {{ $value }} records for 30 minutes."
      runbook_url: "docs/monitoring.md#raudalsharegroupstalled"
  - alert: RaudalShareRecordsLost
    expr: "sum by (job) (increase(raudal_share_lost_records_total{job=~\"raudal.*\"}[15m])) > 0"
    for: "0m"
    labels:
      severity: critical
    annotations:
      summary: "Records were deleted before a share group had finished them."
      runbook_url: "docs/monitoring.md#raudalsharerecordslost"
  - alert: RaudalTransactionHanging
    expr: "kafka_server_replicamanager_partitionswithlatetransactionscount{job=~\"raudal.*\"} > 0"
    for: "1m"
    labels:
      severity: warning
    annotations:
      summary: "{{ $value }} partitions on {{ $labels.instance }} have a hanging transaction."
      runbook_url: "docs/monitoring.md#raudaltransactionhanging"
  - alert: RaudalTopicSilent
    expr: "sum by (job, topic) (rate(kafka_server_brokertopicmetrics_messagesin_total{job=~\"raudal.*\",topic!~\"|__.*\"}[10m])) == 0 and sum by (job, topic) (rate(kafka_server_brokertopicmetrics_messagesin_total{job=~\"raudal.*\"}[1h])) > 0.1"
    for: "5m"
    labels:
      severity: info
    annotations:
      summary: "Topic {{ $labels.topic }} has stopped receiving records."
      runbook_url: "docs/monitoring.md#raudaltopicsilent"
  - alert: RaudalMirrorNotRunning
    expr: "max by (job, flow) (raudal_mirror_active{job=~\"raudal.*\"}) == 0"
    for: "5m"
    labels:
      severity: critical
    annotations:
      summary: "No broker runs the mirror flow {{ $labels.flow }}."
      runbook_url: "docs/monitoring.md#raudalmirrornotrunning"
  - alert: RaudalMirrorFailing
    expr: "sum by (job, flow) (raudal_mirror_stalled_partitions{job=~\"raudal.*\"} + raudal_mirror_problems{job=~\"raudal.*\"}) > 0"
    for: "5m"
    labels:
      severity: warning
    annotations:
      summary: "The mirror flow {{ $labels.flow }} has {{ $value }} stalled partitions or failing tasks."
      runbook_url: "docs/monitoring.md#raudalmirrorfailing"
  - alert: RaudalCertificateExpiring
    expr: "raudal_certificate_expiry_timestamp_seconds{job=~\"raudal.*\"} - time() < 14 * 86400"
    for: "0m"
    labels:
      severity: warning
    annotations:
      summary: "The certificate of {{ $labels.listener }} on {{ $labels.instance }} expires within 14 days."
      runbook_url: "docs/monitoring.md#raudalcertificateexpiring"
  - alert: RaudalCrlReloadFailed
    expr: "raudal_crl_reload_failed{job=~\"raudal.*\"} > 0"
    for: "1m"
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} cannot use the CRL file {{ $labels.file }}, and keeps the previous lists."
      runbook_url: "docs/monitoring.md#raudalcrlreloadfailed"
  - alert: RaudalCrlExpired
    expr: "raudal_crl_expiry_timestamp_seconds{job=~\"raudal.*\"} < time()"
    for: "0m"
    labels:
      severity: warning
    annotations:
      summary: "A CRL in {{ $labels.file }} on {{ $labels.instance }} has expired."
      runbook_url: "docs/monitoring.md#raudalcrlexpired"
  - alert: RaudalClockSkew
    expr: "abs(raudal_time_seconds{job=~\"raudal.*\"} - timestamp(raudal_time_seconds{job=~\"raudal.*\"})) > 5"
    for: "10m"
    labels:
      severity: warning
    annotations:
      summary: "The clock of {{ $labels.instance }} differs by {{ $value | humanizeDuration }} from that of Prometheus."
      runbook_url: "docs/monitoring.md#raudalclockskew"
  - alert: RaudalRestartLoop
    expr: "changes(process_start_time_seconds{job=~\"raudal.*\"}[30m]) > 3"
    for: "0m"
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} was started {{ $value }} times in 30 minutes."
      runbook_url: "docs/monitoring.md#raudalrestartloop"
  - alert: RaudalEventsDropped
    expr: "increase(raudal_events_dropped_total{job=~\"raudal.*\"}[10m]) > 0"
    for: "0m"
    labels:
      severity: info
    annotations:
      summary: "The event queue of {{ $labels.instance }} was full, so its event history has a gap."
      runbook_url: "docs/monitoring.md#raudaleventsdropped"
  - alert: RaudalMetricsLeftOut
    expr: "raudal_metrics_left_out{job=~\"raudal.*\"} > 0"
    for: "15m"
    labels:
      severity: info
    annotations:
      summary: "{{ $labels.instance }} has reached {{ $labels.limit }}, so rules miss some topics or groups."
      runbook_url: "docs/monitoring.md#raudalmetricsleftout"
