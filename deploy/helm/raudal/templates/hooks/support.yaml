{{- /* The Jobs need the new values before Helm applies the release, so what they use consists of hooks too. */}}
{{- define "raudal.hookSupportMetadata" -}}
{{ include "raudal.metadata" (list . "-hooks") }}
annotations:
  helm.sh/hook: pre-install,pre-upgrade,pre-rollback,post-install,post-upgrade,post-rollback
  helm.sh/hook-weight: "-1"
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}

{{- $name := .Release.Name }}
{{- $resources := pick .Values "brokerConfigs" "topics" "quotas" (ternary "acls" "" .Values.auth.enabled) }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "raudal.hookSupportMetadata" . | nindent 2 }}
data:
  fixed.json: {{ include "raudal.fixedValues" . | fromYaml | toJson | quote }}
  config.json: {{ toJson .Values.config | quote }}
  users.json: {{ toJson .Values.auth.users | quote }}
  resources.json: {{ toPrettyJson $resources | quote }}
  {{- include "raudal.nodeFiles" . | trim | nindent 2 }}
  {{- (.Files.Glob "scripts/{release,pre-change,post-change}.sh").AsConfig | nindent 2 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "raudal.hookSupportMetadata" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "raudal.hookSupportMetadata" . | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ $name }}-cluster-id]
    verbs: [get, create, patch]
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ quote $name }}, {{ $name }}-controller]
    verbs: [get]
  - apiGroups: [batch]
    resources: [jobs]
    resourceNames: [{{ $name }}-pre-upgrade, {{ $name }}-post-upgrade, {{ $name }}-pre-rollback, {{ $name }}-post-rollback]
    verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "raudal.hookSupportMetadata" . | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-hooks}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-hooks, namespace: {{ quote .Release.Namespace }}}
