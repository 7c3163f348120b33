apiVersion: v1
kind: Pod
metadata:
  name: {{ include "raudal.name" $ }}-test
  namespace: {{ quote .Release.Namespace }}
  labels: {{- merge (include "raudal.hookSelector" . | fromYaml) .Values.podLabels | toYaml | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
    {{- with .Values.hooks.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- include "raudal.podDefaults" . | nindent 2 }}
  {{- include "raudal.scheduling" .Values | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: test
      {{- include "raudal.containerDefaults" . | nindent 6 }}
      args: [bash, /run/raudal/chart/test.sh]
      resources: {{- toYaml .Values.hooks.resources | nindent 8 }}
      env:
        {{- include "raudal.scriptEnv" . | nindent 8 }}
        {{- include "raudal.clientEnv" . | nindent 8 }}
      volumeMounts:
        {{- include "raudal.mounts" . | nindent 8 }}
  volumes:
    {{- include "raudal.volumes" (list $ "-config" false) | nindent 4 }}
