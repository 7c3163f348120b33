{{- /* An install runs the Jobs of an upgrade: its volumes may hold a cluster, and Argo CD does not tell the two apart. */}}
{{- range $phase := ternary (list "pre") (list "pre" "post") .Values.diagnosticMode }}
{{- range $action := list "upgrade" "rollback" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "raudal.metadata" (list $ (printf "-%s-%s" $phase $action)) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ $phase }}-{{ $action }}{{ if eq $action "upgrade" }},{{ $phase }}-install{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  # A refusal is final, but an evicted pod is replaced.
  backoffLimit: 0
  podFailurePolicy:
    rules:
      - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
  activeDeadlineSeconds: {{ int $.Values.hooks.timeoutSeconds }}
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{- merge (include "raudal.hookSelector" $ | fromYaml) $.Values.podLabels | toYaml | nindent 8 }}
      annotations: {{ toJson $.Values.hooks.podAnnotations }}
    spec:
      {{- include "raudal.podDefaults" $ | nindent 6 }}
      {{- include "raudal.scheduling" $.Values | nindent 6 }}
      serviceAccountName: {{ include "raudal.name" $ }}-{{ $phase }}-change
      restartPolicy: Never
      containers:
        - name: hook
          {{- include "raudal.containerDefaults" $ | nindent 10 }}
          args: [bash, /run/raudal/chart/{{ $phase }}-change.sh, {{ $action }}]
          resources: {{- toYaml $.Values.hooks.resources | nindent 12 }}
          env:
            {{- include "raudal.scriptEnv" $ | nindent 12 }}
            {{- include "raudal.clientEnv" $ | nindent 12 }}
            {{- include "raudal.externalEnv" $ | nindent 12 }}
            - {name: HELM_RELEASE, value: {{ quote $.Release.Name }}}
            - {name: NAME_RECORD, value: {{ include "raudal.nameRecord" $ }}}
            - {name: UPDATE_STRATEGY, value: {{ $.Values.updateStrategy }}}
            - {name: TLS, value: {{ quote $.Values.tls.enabled }}}
            - {name: CERT_MANAGER, value: {{ empty $.Values.tls.certManager.issuerRef | not | quote }}}
            - {name: BUCKET, value: {{ quote $.Values.tieredStorage.url }}}
            - {name: PRUNE, value: {{ join "," $.Values.prune | quote }}}
            - {name: DECOMMISSION_THROTTLE, value: {{ quote $.Values.hooks.decommissionThrottle }}}
            - {name: TIMEOUT_SECONDS, value: {{ int $.Values.hooks.timeoutSeconds | quote }}}
            {{- with $.Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with $.Values.tieredStorage.credentialsSecret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          volumeMounts:
            {{- include "raudal.mounts" $ | nindent 12 }}
            - {name: api, mountPath: /run/raudal/api}
            {{- if $.Values.auth.users }}
            - {name: users, mountPath: /run/raudal/users}
            {{- end }}
            {{- with $.Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      # Optional Secrets let pre-change.sh name a missing one. Otherwise its pod would stay pending.
      volumes:
        {{- include "raudal.volumes" (list $ (printf "-%s-change" $phase) (eq $phase "pre")) | nindent 8 }}
        {{- include "raudal.apiVolume" $ | nindent 8 }}
        {{- with $.Values.auth.users }}
        - name: users
          projected:
            sources:
              {{- range . }}
              - secret:
                  name: {{ quote .secretName }}
                  items: [{key: {{ .secretKey | default "password" | quote }}, path: {{ quote .name }}}]
                  optional: true
              {{- end }}
        {{- end }}
        {{- with $.Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}
{{- end }}
