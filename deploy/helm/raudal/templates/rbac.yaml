{{- $name := include "raudal.name" $ }}
{{- $external := .Values.external }}
{{- $hasNodePorts := and $external.enabled (eq $external.type "NodePort") }}
{{- $readsServices := or $hasNodePorts (and $external.enabled (not $external.host)) }}
{{- $readsNodes := or (and .Values.rack.nodeLabel (not .Values.rack.names)) (and $hasNodePorts (not $external.host)) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "raudal.metadata" (list $ "") | nindent 2 }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}

{{- if $readsServices }}
---
# The init container reads the address of its external Service.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "raudal.metadata" (list $ "") | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [services]
    verbs: [get]
    resourceNames:
      {{- range until (int .Values.replicas) }}
      - {{ $name }}-{{ . }}-external
      {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "raudal.metadata" (list $ "") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ quote $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ quote $name }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}

{{- if $readsNodes }}
{{- $clusterRole := printf "raudal:%s:%s" .Release.Namespace $name | quote }}
---
# The init container reads the zone and the address of its Kubernetes node.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $clusterRole }}
  labels: {{- include "raudal.selector" $ | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $clusterRole }}
  labels: {{- include "raudal.selector" $ | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $clusterRole }}}
subjects:
  - {kind: ServiceAccount, name: {{ quote $name }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}
