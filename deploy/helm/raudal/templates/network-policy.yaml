{{- $policy := .Values.networkPolicy }}
{{- $sets := include "raudal.listenerSets" $ | fromJsonArray }}
{{- if $policy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "raudal.metadata" (list $ "") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "raudal.selector" $ | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "raudal.selector" $ | nindent 14 }}
        - podSelector:
            matchLabels: {{- include "raudal.hookSelector" $ | nindent 14 }}
    - ports: [{{ range $sets }}{port: {{ add 9092 .offset }}}, {{ end }}{port: 8081}, {port: 8082}]
      {{- with $policy.clients }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports: [{port: 9644}]
      {{- with $policy.http | default $policy.clients }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- if .Values.external.enabled }}
    - ports: [{{ range $sets }}{port: {{ add 9095 .offset }}}, {{ end }}]
    {{- end }}
{{- end }}
