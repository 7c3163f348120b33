{{/* The files that all pods share. They must not depend on `replicas`, or scaling would restart every pod. */}}
{{- define "raudal.nodeFiles" -}}
{{- range $component, $_ := include "raudal.components" . | fromYaml }}
{{ $component }}.properties: |
  {{- include "raudal.serverProperties" (list $ $component) | trim | nindent 2 }}
{{- end }}
{{- $active := include "raudal.listenerSets" $ | fromJsonArray | first }}
client.properties: |
  security.protocol={{ $active.protocol }}
  {{- if hasSuffix "SSL" $active.protocol }}
  ssl.truststore.type=PEM
  ssl.truststore.location=/run/raudal/tls/ca.crt
  {{- end }}
{{ (.Files.Glob "scripts/{common,properties,configure}.sh").AsConfig }}
{{- end }}

{{/* The chart's keys, overridden by `config`. validate.yaml lists the keys that cannot be overridden. */}}
{{- define "raudal.serverProperties" -}}
{{- $ := first . }}
{{- $keys := include "raudal.chartKeys" . | fromYaml }}
{{- range $key, $value := $.Values.config }}
  {{- if eq $key "http.allowed.hosts" }}
    {{- $value = list (get $keys $key) $value | compact | join "," }}
  {{- end }}
  {{- if not (kindIs "invalid" $value) }}
    {{- $_ := set $keys $key $value }}
  {{- end }}
{{- end }}
{{- /* The keys of a listener apply to it in each set. */}}
{{- $expanded := dict }}
{{- range $set := include "raudal.listenerSets" $ | fromJsonArray }}
  {{- range $key, $value := $keys }}
    {{- $key = regexReplaceAll `^(listener\.name\.(client|internal|controller|external))\.` $key (print "${1}" (lower $set.suffix) ".") }}
    {{- $_ := set $expanded $key $value }}
  {{- end }}
{{- end }}
{{- range $key, $value := $expanded }}
{{ $key }}={{ include "raudal.propertyValue" $value }}
{{- end }}
{{- end }}

{{/* JSON's escapes are valid in a properties file, and JSON writes large numbers without an exponent. */}}
{{- define "raudal.propertyValue" -}}
{{ if hasPrefix " " (toString .) }}\{{ end }}{{ toRawJson . | trimPrefix `"` | trimSuffix `"` }}
{{- end }}

{{- define "raudal.chartKeys" -}}
{{- $ := first . }}
{{- $sets := include "raudal.listenerSets" $ | fromJsonArray }}
{{- $controllerNames := list }}
{{- $protocols := list }}
{{- range $set := $sets }}
  {{- $controllerNames = append $controllerNames (print "CONTROLLER" $set.suffix) }}
  {{- range list "CLIENT" "INTERNAL" "CONTROLLER" "EXTERNAL" }}
    {{- $protocols = append $protocols (print . $set.suffix ":" $set.protocol) }}
  {{- end }}
{{- end }}
log.dirs: /var/lib/raudal/data
controller.quorum.voters: {{ include "raudal.voters" $ }}
controller.listener.names: {{ join "," $controllerNames }}
listener.security.protocol.map: {{ join "," $protocols }}
http.listeners: {{ include "raudal.httpListeners" (list $sets 9644) }}
{{ if and (rest $sets) (not $.Values.auth.enabled) }}http.allow.plaintext: true{{ end }}
{{ if gt (int $.Values.controllers.replicas) 1 }}default.replication.factor: 3{{ end }}
raudal.balance.mode: auto
raudal.quorum.auto.replace.enable: true
raudal.safe.shutdown.timeout.ms: {{ mul $.Values.safeShutdownSeconds 1000 }}

{{- if eq (last .) "broker" }}
inter.broker.listener.name: INTERNAL{{ (first $sets).suffix }}
# A broker waits for the quorum instead of exiting, because Kubernetes delays each further restart.
initial.broker.registration.timeout.ms: 86400000
http.allowed.hosts: {{ include "raudal.serviceHosts" $ }}
{{ if $.Values.schemaRegistry.enabled }}schema.registry.listeners: {{ include "raudal.httpListeners" (list $sets 8081) }}{{ end }}
{{ if $.Values.restProxy.enabled }}rest.proxy.listeners: {{ include "raudal.httpListeners" (list $sets 8082) }}{{ end }}
{{- end }}

{{- with $.Values.tieredStorage.url }}
raudal.remote.url: {{ quote . }}
{{- end }}

{{- if $.Values.tls.enabled }}
ssl.keystore.location: /run/raudal/tls/tls.crt
ssl.key.location: /run/raudal/tls/tls.key
ssl.truststore.location: /run/raudal/tls/ca.crt
{{- end }}

{{- if $.Values.auth.enabled }}
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users: User:raudal-node;User:raudal-node-a;User:raudal-node-b{{ range $.Values.auth.superUsers }};User:{{ . }}{{ end }}
sasl.enabled.mechanisms: SCRAM-SHA-512,SCRAM-SHA-256{{ if $.Values.auth.oidcSecret }},OAUTHBEARER{{ end }}
sasl.mechanism.controller.protocol: PLAIN
sasl.mechanism.inter.broker.protocol: PLAIN
listener.name.controller.sasl.enabled.mechanisms: PLAIN
listener.name.internal.sasl.enabled.mechanisms: PLAIN
{{- end }}

{{- if or $.Values.auth.enabled (and $.Values.tls.enabled (eq (last .) "controller")) }}
http.metrics.public: {{ $.Values.monitoring.podMonitor.enabled }}
{{- end }}
{{- end }}

{{- define "raudal.voters" -}}
{{- $active := include "raudal.listenerSets" $ | fromJsonArray | first }}
{{- $dedicated := .Values.controllers.dedicated }}
{{- $set := print (include "raudal.name" $) (ternary "-controller" "" $dedicated) }}
{{- range $index := until (int .Values.controllers.replicas) }}
  {{- if $index }},{{ end }}
  {{- add $index (ternary 1000 0 $dedicated) }}@{{ $set }}-{{ $index }}.{{ include "raudal.nodesDomain" $ }}:{{ add 9093 $active.offset }}
{{- end }}
{{- end }}

{{/* The values that scripts/pre-change.sh compares with those of the existing cluster. */}}
{{- define "raudal.fixedValues" -}}
{{- with .Values }}
clusterDomain: {{ quote .clusterDomain }}
controllers.replicas: {{ quote .controllers.replicas }}
controllers.dedicated: {{ quote .controllers.dedicated }}
auth.enabled: {{ quote .auth.enabled }}
{{ include "raudal.stagedValues" $ }}
storage.size: {{ quote .storage.size }}
storage.className: {{ quote .storage.className }}
{{- if .controllers.dedicated }}
controllers.storage.size: {{ quote .controllers.storage.size }}
controllers.storage.className: {{ quote .controllers.storage.className }}
{{- end }}
{{- end }}
{{- range list "offsets.topic" "transaction.state.log" "share.coordinator.state.topic" }}
config.{{ . }}.num.partitions: {{ get $.Values.config (print . ".num.partitions") | default 50 | quote }}
{{- end }}
{{- end }}

{{/* The fixed values that can change in steps. Each pod has them in an annotation, for scripts/steps.jq. */}}
{{- define "raudal.stagedValues" -}}
tls.enabled: {{ quote .Values.tls.enabled }}
tls.migration: {{ .Values.tls.migration | default "" | quote }}
auth.nodeSecret: {{ quote .Values.auth.nodeSecret }}
auth.otherNodeSecret: {{ .Values.auth.otherNodeSecret | default "" | quote }}
{{- end }}
