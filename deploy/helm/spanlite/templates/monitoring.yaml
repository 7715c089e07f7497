{{- $name := include "spanlite.name" . }}
{{- if .Values.monitoring.enabled }}
{{- $labels := merge (include "spanlite.labels" . | fromYaml) .Values.monitoring.labels }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{- include "spanlite.memberLabels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      scheme: https
      interval: 15s
      tlsConfig:
        serverName: {{ $name }}
        ca:
          secret: {name: {{ .Values.tls.secretName | default (printf "%s-certs" $name) | quote }}, key: ca.crt}
      # The alerts need one job for each cluster, whose name begins with "spanlite". A pod keeps its name, but not its address.
      relabelings:
        - {action: replace, targetLabel: job, replacement: "spanlite/{{ .Release.Namespace }}/{{ $name }}"}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  {{- .Files.Get "files/alerts.yml" | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels:
    {{- include "spanlite.labels" . | nindent 4 }}
    grafana_dashboard: "1"
data:
  spanlite.json: {{ .Files.Get "files/dashboard.json" | toJson }}
{{- end }}
