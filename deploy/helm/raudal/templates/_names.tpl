{{/* Names and labels. Templates that differ between brokers and controllers take (list $ COMPONENT). */}}

{{- define "raudal.selector" -}}
app.kubernetes.io/name: raudal
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* Takes (list $ NAME_SUFFIX). It ends with the labels, so that the caller can add some. */}}
{{- define "raudal.metadata" -}}
{{- $ := first . -}}
name: {{ print $.Release.Name (last .) | quote }}
namespace: {{ quote $.Release.Namespace }}
labels:
  {{- include "raudal.selector" $ | nindent 2 }}
  app.kubernetes.io/managed-by: {{ $.Release.Service }}
  app.kubernetes.io/version: {{ quote $.Chart.AppVersion }}
{{- end }}

{{/* Maps each component that has a StatefulSet to the suffix of its name. */}}
{{- define "raudal.components" -}}
broker: ""
{{- if .Values.controllers.dedicated }}
controller: -controller
{{- end }}
{{- end }}

{{/* Maps the name of each enabled HTTP Service to its port. */}}
{{- define "raudal.httpServices" -}}
{{ if .Values.console.enabled }}console: 9644{{ end }}
{{ if .Values.schemaRegistry.enabled }}registry: 8081{{ end }}
{{ if .Values.restProxy.enabled }}rest: 8082{{ end }}
{{- end }}

{{/* The comma-separated DNS names of the Services that clients use, including those that are not enabled. */}}
{{- define "raudal.serviceHosts" -}}
{{- $hosts := list }}
{{- range list "" "-console" "-registry" "-rest" }}
  {{- $name := print $.Release.Name . }}
  {{- $qualified := print $name "." $.Release.Namespace }}
  {{- $hosts = concat $hosts (list $name $qualified (print $qualified ".svc") (print $qualified ".svc." $.Values.clusterDomain)) }}
{{- end }}
{{- join "," $hosts }}
{{- end }}

{{- define "raudal.nodesDomain" -}}
{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "raudal.tlsSecret" -}}
{{ .Values.tls.secretName | default (print .Release.Name "-tls") | quote }}
{{- end }}

{{- define "raudal.securityProtocol" -}}
{{ if .Values.auth.enabled }}SASL_{{ end }}{{ ternary "SSL" "PLAINTEXT" .Values.tls.enabled }}
{{- end }}

{{- define "raudal.httpScheme" -}}
{{ ternary "HTTPS" "HTTP" .Values.tls.enabled }}
{{- end }}
