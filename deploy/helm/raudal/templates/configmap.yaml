apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "raudal.metadata" (list $ "-config") | nindent 2 }}
data:
  {{- include "raudal.nodeFiles" . | trim | nindent 2 }}
  {{- (.Files.Glob "scripts/test.sh").AsConfig | nindent 2 }}
---
# Lets scripts/pre-change.sh notice a change of fullnameOverride.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- set (include "raudal.metadata" (list $ "") | fromYaml) "name" (include "raudal.nameRecord" $) | toYaml | nindent 2 }}
data:
  name: {{ include "raudal.name" $ | quote }}
