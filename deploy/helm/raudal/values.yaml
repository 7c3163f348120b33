# The examples/ directory has complete setups, and docs/kubernetes-values.md has a recipe for each topic.
# An upgrade or rollback that changes a value marked "Fixed" is refused before any pod stops.

# Replaces the release name (RELEASE below) in all names and labels. A subchart needs it. Fixed.
fullnameOverride: ""

# A published chart names the image of its release. For the chart in a checkout, build an image and push it to your registry:
#   docker build -t REGISTRY/raudal:0.6.0 -f deploy/container/Containerfile .
image:
  repository: raudal
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # The names of Secrets.
  pullSecrets: []

## Brokers

# The number of brokers. A new broker receives its share of the partitions, and a removed one is decommissioned first.
replicas: 3

# The CPU request sets the number of request threads. The memory limit, or else the request, sets the memory budgets.
# The page cache counts toward the limit.
resources:
  requests:
    cpu: 1
    memory: 2Gi
  limits:
    memory: 2Gi

# The volume of each broker. The chart never deletes a claim. Fixed.
storage:
  size: 20Gi
  # The default is the cluster's default StorageClass.
  className: ""

nodeSelector: {}
tolerations: []
affinity: {}

## Controllers

controllers:
  # The number of voters in the KRaft quorum: 1, 3 or 5. Fixed.
  replicas: 3
  # Whether the controllers have their own pods. Otherwise the first brokers are also controllers. Fixed.
  dedicated: false
  # The remaining values apply only to dedicated controllers.
  resources:
    requests:
      cpu: 250m
      memory: 1Gi
    limits:
      memory: 1Gi
  storage:
    size: 5Gi
    className: ""
  nodeSelector: {}
  tolerations: []
  affinity: {}

## Zones and racks

# Whether pods are spread evenly over zones, and get a host each:
# "preferred", "required" (a pod stays pending otherwise) or "none".
spread:
  zones: preferred
  hosts: preferred

rack:
  # The label of the Kubernetes node that becomes broker.rack. Reading it needs a ClusterRole; "" turns that off.
  nodeLabel: topology.kubernetes.io/zone
  # Racks that are assigned to the brokers in turn, instead of the label.
  names: []

## Configuration

# Keys of server.properties, such as "num.partitions: 6". A change restarts the pods one at a time.
config: {}

# These four values are the sections of a file for `kcli apply` (docs/apply.md). A change restarts nothing.
# Cluster-wide dynamic configs, such as "min.insync.replicas: 2" or "log.retention.ms: 3d".
brokerConfigs: {}
# - {name: orders, partitions: 6, configs: {retention.ms: 7d}}
topics: []
# - {principal: "User:billing", kind: topic, name: orders, operations: [read]}
acls: []
# - {user: billing, limits: {producer_byte_rate: 10MiB/s}}
quotas: []

# What to delete from the cluster if it is not listed above: "acls", "quotas" or both. Topics are never deleted.
prune: []

tieredStorage:
  # The bucket, such as s3://BUCKET/PREFIX. Fixed, once the brokers have reached it.
  url: ""
  # A Secret with environment variables, such as AWS_ACCESS_KEY_ID. The default is the ServiceAccount's identity.
  credentialsSecret: ""

## Security

tls:
  # Whether all ports use TLS. An existing cluster also needs `migration`.
  enabled: false
  # Enables TLS in a running cluster, with one upgrade for each step: "prepare" adds a TLS port 100 above each port,
  # "switch" moves the nodes to them, and "complete" closes the other ports. Keep "complete" afterwards.
  migration: ""
  # A Secret with tls.crt, tls.key and ca.crt; by default RELEASE-tls. Pods reload it without a restart. The certificate
  # must cover *.RELEASE-nodes.NAMESPACE.svc.cluster.local and the names that clients bootstrap from.
  secretName: ""
  certManager:
    # With an issuer, such as {kind: ClusterIssuer, name: private-ca}, cert-manager creates and renews that Secret.
    issuerRef: {}
    extraDnsNames: []

auth:
  # Whether clients need SASL/SCRAM authentication and ACLs. Fixed.
  enabled: false
  # A Secret whose key "password" the nodes use to authenticate to each other. Never edit that Secret.
  nodeSecret: ""
  # A second Secret whose password the nodes accept. To rotate the password, upgrade three times: name a new Secret here,
  # swap the two values, and clear this one.
  otherNodeSecret: ""
  # A Secret whose key "password" is the console's client secret for single sign-on. It also adds OAUTHBEARER to the client
  # listeners. examples/single-sign-on.yaml has the keys that `config` then needs.
  oidcSecret: ""
  # - {name: billing, secretName: billing-kafka, secretKey: password, mechanism: SCRAM-SHA-512}
  users: []
  # The names of the users that need no ACLs.
  superUsers: []

# Only the release's pods can reach the ports between nodes.
networkPolicy:
  enabled: true
  # The NetworkPolicy peers that can reach port 9092, the schema registry and the REST proxy. The default is everyone.
  clients: []
  # The peers that can reach the console and the metrics. The default is the same as for clients.
  http: []

## Services

# The cluster's DNS domain. Fixed.
clusterDomain: cluster.local

# Access from outside Kubernetes, through one Service for each broker and RELEASE-external for bootstrapping.
external:
  enabled: false
  # LoadBalancer or NodePort.
  type: LoadBalancer
  # The advertised host, such as "kafka-{id}.example.com". The default is the address of the load balancer or node.
  host: ""
  # The port of the load balancers.
  port: 9095
  # With NodePort, the port of the bootstrap Service; broker N gets firstNodePort + 1 + N. With 0, Kubernetes chooses.
  firstNodePort: 0
  # The annotations of each Service. {id} is replaced with the broker's ID, or with "bootstrap".
  annotations: {}
  # Required, unless auth is enabled or an annotation makes the load balancers internal.
  loadBalancerSourceRanges: []

# The Service RELEASE-console:9644. The pods serve that port in any case, because it also has the probes and metrics.
console:
  enabled: true
# RELEASE-registry:8081
schemaRegistry:
  enabled: false
# RELEASE-rest:8082
restProxy:
  enabled: false

## Monitoring

monitoring:
  # A PodMonitor for the Prometheus Operator. /metrics, which names topics and groups, then needs no authentication.
  podMonitor:
    enabled: false
    interval: 15s
    # Gives kafka_exporter's metrics one `instance` and `pod` for the whole cluster, as its dashboards expect.
    singleInstance: false
    labels: {}
  # A PrometheusRule with the alerts. They cover all releases, so enable it in only one.
  rules:
    enabled: false
    labels: {}
  # A ConfigMap for Grafana's dashboard sidecar. It also covers all releases.
  dashboards:
    enabled: false
    labels:
      grafana_dashboard: "1"

## Restarts and upgrades

# How long a terminating pod keeps serving while its stop would take a partition below min.insync.replicas, or the
# quorum below its majority.
safeShutdownSeconds: 300

# With OnDelete, a pod gets new values only when you delete it. Use it to repair one unready pod before the others stop.
updateStrategy: RollingUpdate

# The minimum time from a pod's start until it is ready, so that DNS caches learn its address before the next pod stops.
minReadySeconds: 30

# Allows the eviction of one broker and one dedicated controller at a time.
podDisruptionBudget:
  enabled: true

# The Jobs that run before and after each install, upgrade and rollback.
hooks:
  timeoutSeconds: 3600
  # The replication rate of each broker while a removed broker is emptied.
  decommissionThrottle: 50MiB/s
  podAnnotations: {}
  resources:
    requests:
      cpu: 50m
      memory: 64Mi
    limits:
      memory: 512Mi

# Starts pods without the server, so that you can run `raudal format --restore` or `raudal backup` on their volumes.
diagnosticMode: false

## Pods

serviceAccount:
  annotations: {}

# Omits runAsUser, runAsGroup and fsGroup from podSecurityContext, so that OpenShift assigns them.
openShift: false

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

podLabels: {}
podAnnotations: {}
priorityClassName: ""

# The Job that validates `config` gets these too, because a key can refer to a variable or a file.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
