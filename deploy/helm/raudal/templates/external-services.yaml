{{- $external := .Values.external }}
{{- if $external.enabled }}
{{- range $position, $id := prepend (until (int .Values.replicas) | toStrings) "bootstrap" }}
{{- $isBootstrap := eq $id "bootstrap" }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "raudal.metadata" (list $ (ternary "-external" (print "-" $id "-external") $isBootstrap)) | nindent 2 }}
  annotations: {{ toJson $external.annotations | replace "{id}" $id }}
spec:
  type: {{ $external.type }}
  selector:
    {{- include "raudal.selector" $ | nindent 4 }}
    app.kubernetes.io/component: broker
  {{- if not $isBootstrap }}
    apps.kubernetes.io/pod-index: {{ quote $id }}
  # A broker can lead partitions while it catches up, and while it waits for a safe shutdown.
  publishNotReadyAddresses: true
  {{- end }}
  ports:
    {{- range $set := include "raudal.listenerSets" $ | fromJsonArray }}
    - name: tcp-external{{ $set.portSuffix }}
      port: {{ add $external.port $set.offset }}
      targetPort: {{ add 9095 $set.offset }}
      {{- with $external.firstNodePort }}
      nodePort: {{ add . $position $set.offset }}
      {{- end }}
    {{- end }}
  {{- with $external.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
{{- end }}
{{- end }}
