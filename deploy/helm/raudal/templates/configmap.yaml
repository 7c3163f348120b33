apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "raudal.metadata" (list $ "-config") | nindent 2 }}
data:
  {{- include "raudal.nodeFiles" . | trim | nindent 2 }}
  {{- (.Files.Glob "scripts/test.sh").AsConfig | nindent 2 }}
