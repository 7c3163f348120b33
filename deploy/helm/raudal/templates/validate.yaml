{{- /* Renders nothing. It refuses the combinations of values that values.schema.json could not explain. */}}

{{- define "raudal.reservedKeys" }}
'log\.dirs?|metadata\.log\.dir': the data must stay on the pod's volume; see storage
'(node|broker)\.id|process\.roles|controller\.quorum\.(voters|bootstrap\.servers|auto\.join\.enable)': use replicas and controllers
'(advertised\.)?(listeners|host\.name|port)|listener\.security\.protocol\.map': use tls, auth and external
'controller\.listener\.names|.*inter\.broker\.(listener\.name|protocol)|sasl\.mechanism\.controller\.protocol': use tls and auth
'listener\.name\.(internal|controller)(_tls)?\.(.*\.)?(ssl|sasl)\..*': use tls and auth
'ssl\.(key|keystore|truststore|client)\..*': use tls, or add the prefix listener.name.client. or listener.name.external.
'listener\.name\.https\.ssl\.client\.auth': the probes have no client certificate
'authorizer\.class\.name|super\.users': use auth
'(http|schema\.registry|rest\.proxy)\.listeners': use console, schemaRegistry and restProxy
'http\.oidc\.client\.secret': use auth.oidcSecret
'broker\.rack': use rack
'raudal\.remote\.url|remote\.log\.storage\.system\.enable|rsm\.config\..*': use tieredStorage
'raudal\.safe\.shutdown\.timeout\.ms|controlled\.shutdown\.enable': use safeShutdownSeconds
'raudal\.auto\.create\.cluster\.enable': the chart turns it off after the first start
'log\.retention\.(ms|minutes|hours|bytes)|log\.cleanup\.policy': >-
  set log.retention.ms, log.retention.bytes or log.cleanup.policy in brokerConfigs, where a rollback does not revert them
'log\.cleaner\.(delete\.retention|min\.compaction\.lag)\.ms': set it in brokerConfigs, where a rollback does not revert it
'raudal\.topic\.policy\..*': set it in brokerConfigs, because a topic policy is a dynamic config
'min\.insync\.replicas': set it in brokerConfigs, because only a new cluster reads it from server.properties
{{- end }}

{{- if not (regexMatch "^[a-z][-a-z0-9]{0,39}$" (include "raudal.name" $)) }}
  {{- fail "fullnameOverride, or else the release name, must begin with a letter, and have at most 40 letters, digits and dashes" }}
{{- end }}

{{- with .Values }}
{{- range $key, $value := .config }}
  {{- if kindIs "invalid" $value }}{{ continue }}{{ end }}
  {{- range $pattern, $remedy := include "raudal.reservedKeys" $ | fromYaml }}
    {{- if regexMatch (printf "^(%s)$" $pattern) $key }}
      {{- fail (printf "config: %s cannot be set here: %s" $key $remedy) }}
    {{- end }}
  {{- end }}
  {{- if hasKey $.Values.brokerConfigs (regexReplaceAll `\.(hours|minutes)$` $key ".ms") }}
    {{- fail (printf "config: %s is overridden by brokerConfigs; remove one of them" $key) }}
  {{- end }}
{{- end }}

{{- range .extraEnv }}
  {{- if hasPrefix "KAFKA_" .name }}
    {{- fail (printf "extraEnv: %s would override server.properties; use config" .name) }}
  {{- end }}
{{- end }}
{{- $bucket := .tieredStorage.url }}
{{- $isBucketDurable := not (hasPrefix "file:" $bucket) }}
{{- range .extraVolumeMounts }}
  {{- $isBucketDurable = or $isBucketDurable (hasPrefix (print "file://" (clean .mountPath) "/") (print $bucket "/")) }}
  {{- if hasPrefix "/var/lib/raudal/" (print (clean .mountPath) "/") }}
    {{- fail (printf "extraVolumeMounts: %s would hide the data on the pod's volume" .mountPath) }}
  {{- end }}
{{- end }}
{{- if not $isBucketDurable }}
  {{- fail "tieredStorage.url: a directory must be on a shared, persistent volume in extraVolumeMounts" }}
{{- end }}

{{- if and .external.enabled (eq .external.type "LoadBalancer") (not .auth.enabled) (not .external.loadBalancerSourceRanges) }}
  {{- $isInternal := false }}
  {{- range $key, $value := .external.annotations }}
    {{- $isInternal = or $isInternal (regexMatch "(?i)(=internal|internal=true)$" (printf "%s=%v" $key $value)) }}
  {{- end }}
  {{- if not $isInternal }}
    {{- fail "external: anyone could reach the load balancers without authentication. Set auth.enabled or external.loadBalancerSourceRanges" }}
  {{- end }}
{{- end }}

{{- with .controllers }}
  {{- if and (not .dedicated) (or .nodeSelector .tolerations .affinity .storage.className (ne .storage.size "5Gi")) }}
    {{- fail "the storage and scheduling values under controllers need controllers.dedicated; use the top-level ones" }}
  {{- end }}
{{- end }}
{{- if and (not .controllers.dedicated) (lt (int .replicas) (int .controllers.replicas)) }}
  {{- fail "replicas must be at least controllers.replicas. For a new single node, set both to 1" }}
{{- end }}
{{- $factor := get .config "default.replication.factor" | default (min 3 .controllers.replicas) | int }}
{{- if lt (int .replicas) $factor }}
  {{- fail (printf "replicas must be at least default.replication.factor in config, which is %d" $factor) }}
{{- end }}
{{- range .topics }}
  {{- if lt (int $.Values.replicas) (int .replicationFactor) }}
    {{- fail (printf "replicas must be at least the replicationFactor of topic %s" .name) }}
  {{- end }}
{{- end }}

{{- if and (not .tls.enabled) (or .tls.migration .tls.secretName .tls.certManager.issuerRef) }}
  {{- fail "tls.migration, tls.secretName and tls.certManager need tls.enabled" }}
{{- end }}
{{- if and .tls.certManager.extraDnsNames (not .tls.certManager.issuerRef) }}
  {{- fail "tls.certManager.extraDnsNames needs tls.certManager.issuerRef" }}
{{- end }}
{{- if and (not .auth.enabled) (or .auth.nodeSecret .auth.otherNodeSecret .auth.users .auth.superUsers .acls (has "acls" .prune)) }}
  {{- fail "auth.nodeSecret, auth.otherNodeSecret, auth.users, auth.superUsers and acls need auth.enabled" }}
{{- end }}
{{- if and .auth.enabled (not .auth.nodeSecret) }}
  {{- fail "auth.enabled needs auth.nodeSecret, the name of a Secret with the key \"password\"" }}
{{- end }}
{{- if or .auth.oidcSecret (get .config "http.oidc.client.id") }}
  {{- if not (and .auth.oidcSecret (get .config "http.oidc.client.id") .auth.enabled .tls.enabled) }}
    {{- fail "single sign-on needs auth.oidcSecret, http.oidc.client.id in config, auth.enabled and tls.enabled" }}
  {{- end }}
{{- end }}
{{- $names := list "raudal-node" "raudal-node-a" "raudal-node-b" }}
{{- range .auth.users }}
  {{- if has .name $names }}
    {{- fail (printf "auth.users: %s is listed twice, or is reserved for the nodes" .name) }}
  {{- end }}
  {{- $names = append $names .name }}
{{- end }}

{{- if .external.enabled }}
  {{- $hasLoadBalancers := eq .external.type "LoadBalancer" }}
  {{- if and $hasLoadBalancers .external.host (not (contains "{id}" .external.host)) }}
    {{- fail "external.host must contain {id}, because each broker has its own load balancer" }}
  {{- end }}
  {{- if ternary .external.firstNodePort .external.loadBalancerSourceRanges $hasLoadBalancers }}
    {{- fail "external.firstNodePort needs the type NodePort, and external.loadBalancerSourceRanges needs LoadBalancer" }}
  {{- end }}
  {{- if and .tls.certManager.issuerRef (not .external.host) }}
    {{- fail "tls.certManager needs external.host, because the certificate must name the advertised hosts" }}
  {{- end }}
{{- end }}
{{- end }}
