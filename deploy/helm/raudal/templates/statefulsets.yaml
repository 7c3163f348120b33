{{- range $component, $suffix := include "raudal.components" . | fromYaml }}
{{- $values := eq $component "broker" | ternary $.Values $.Values.controllers }}
{{- $pod := include "raudal.nodePod" (list $ $component) }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "raudal.metadata" (list $ $suffix) | nindent 2 }}
    app.kubernetes.io/component: {{ $component }}
  # scripts/pre-change.sh compares these with the next revision's.
  annotations:
    raudal/pod-checksum: {{ sha256sum $pod | quote }}
    raudal/fixed-values: {{ include "raudal.fixedValues" $ | fromYaml | toJson | quote }}
spec:
  replicas: {{ $values.replicas }}
  serviceName: {{ include "raudal.name" $ }}-nodes
  # If pods started in order, the first would wait for a quorum, and the others for the first.
  podManagementPolicy: Parallel
  updateStrategy: {type: {{ $.Values.updateStrategy }}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      {{- include "raudal.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ $values.storage.size }}}}
        {{- with $values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
  template: {{- $pod | nindent 4 }}
{{- end }}
