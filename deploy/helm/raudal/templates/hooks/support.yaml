{{- /*
The files and permissions of the Jobs. Those for pre-change.sh are hooks too, because it runs before Helm applies the
release. Those for post-change.sh are not, so that it can finish after Helm has timed out.
*/}}
{{- define "raudal.hookSupportMetadata" -}}
{{ include "raudal.metadata" (list (first .) (printf "-%s-change" (last .))) }}
{{- if eq (last .) "pre" }}
annotations:
  helm.sh/hook: pre-install,pre-upgrade,pre-rollback
  helm.sh/hook-weight: "-1"
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
{{- end }}

{{- $name := include "raudal.name" $ }}
{{- $resources := pick .Values "brokerConfigs" "topics" "quotas" (ternary "acls" "" .Values.auth.enabled) }}
{{- $pods := list }}
{{- $rollouts := list }}
{{- range $component, $suffix := include "raudal.components" . | fromYaml }}
  {{- $replicas := eq $component "broker" | ternary $.Values.replicas $.Values.controllers.replicas | int }}
  {{- range until $replicas }}
    {{- $pods = append $pods (print $name $suffix "-" .) }}
  {{- end }}
  {{- if not $.Values.diagnosticMode }}
    {{- $checksum := include "raudal.nodePod" (list $ $component) | sha256sum }}
    {{- $rollouts = append $rollouts (dict "name" (print $name $suffix) "replicas" $replicas "checksum" $checksum) }}
  {{- end }}
{{- end }}

{{- range $phase := list "pre" "post" }}
{{- $metadata := include "raudal.hookSupportMetadata" (list $ $phase) | nindent 2 }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- $metadata }}
data:
  fixed.json: {{ include "raudal.fixedValues" $ | fromYaml | toJson | quote }}
  config.json: {{ toJson $.Values.config | quote }}
  users.json: {{ toJson $.Values.auth.users | quote }}
  resources.json: {{ toPrettyJson $resources | quote }}
  rollouts.json: {{ toJson $rollouts | quote }}
  {{- include "raudal.nodeFiles" $ | trim | nindent 2 }}
  {{- (printf "scripts/{release.sh,steps.jq,%s-change.sh}" $phase | $.Files.Glob).AsConfig | nindent 2 }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- $metadata }}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ $name }}-cluster-id]
    verbs: [get, create, patch]
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: {{ list $name (print $name "-controller") $.Release.Name | uniq | toJson }}
    verbs: [get]
  {{- if eq $phase "pre" }}
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ include "raudal.nameRecord" $ }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames: {{ toJson $pods }}
    verbs: [get]
  - apiGroups: [batch]
    resources: [jobs]
    resourceNames: [{{ $name }}-pre-upgrade, {{ $name }}-post-upgrade, {{ $name }}-pre-rollback, {{ $name }}-post-rollback]
    verbs: [delete]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-{{ $phase }}-change}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-{{ $phase }}-change, namespace: {{ quote $.Release.Namespace }}}
{{- end }}
