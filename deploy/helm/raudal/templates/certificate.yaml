{{- if .Values.tls.certManager.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "raudal.metadata" (list $ "") | nindent 2 }}
spec:
  secretName: {{ include "raudal.tlsSecret" . }}
  issuerRef: {{ toJson .Values.tls.certManager.issuerRef }}
  commonName: {{ include "raudal.name" $ | quote }}
  privateKey: {algorithm: ECDSA, encoding: PKCS8, rotationPolicy: Always}
  usages: [digital signature, server auth, client auth]
  {{- $names := concat (include "raudal.serviceHosts" . | splitList ",") .Values.tls.certManager.extraDnsNames }}
  {{- $names = prepend $names (print "*." (include "raudal.nodesDomain" .)) }}
  {{- if .Values.external.enabled }}
    {{- range prepend (until (int .Values.replicas) | toStrings) "bootstrap" }}
      {{- $names = append $names (replace "{id}" . $.Values.external.host) }}
    {{- end }}
  {{- end }}
  dnsNames: {{- uniq $names | toYaml | nindent 4 }}
{{- end }}
