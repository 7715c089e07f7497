{{- $name := include "spanlite.name" . }}
{{- if eq (empty .Values.tls.secretName) (empty .Values.tls.issuerRef) }}
{{- fail "set either tls.secretName or tls.issuerRef" }}
{{- end }}
{{- if and .Values.tls.secretName .Values.tls.dnsNames }}
{{- fail "tls.dnsNames needs tls.issuerRef" }}
{{- end }}
{{- if .Values.tls.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels: {{- include "spanlite.labels" . | nindent 4 }}
spec:
  secretName: {{ $name }}-certs
  issuerRef: {{ toJson .Values.tls.issuerRef }}
  commonName: node
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA}
  dnsNames:
    - "*.{{ $name }}-nodes"
    - {{ $name }}
    - {{ $name }}.{{ .Release.Namespace }}.svc
    - {{ $name }}-gateway
    - {{ $name }}-gateway.{{ .Release.Namespace }}.svc
    - localhost
    {{- range .Values.tls.dnsNames }}
    - {{ quote . }}
    {{- end }}
  ipAddresses: [127.0.0.1]
{{- end }}
