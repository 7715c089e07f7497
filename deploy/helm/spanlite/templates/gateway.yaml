{{- $name := include "spanlite.name" . }}
{{- if .Values.gateway.replicas }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-gateway
  labels: {{- include "spanlite.labels" . | nindent 4 }}
data:
  spanlite.yaml: |
    {{- include "spanlite.join" . | nindent 4 }}
    {{- with .Values.gateway.config }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-gateway
  labels: {{- include "spanlite.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "spanlite.gatewayLabels" . | nindent 4 }}
  ports:
    - {name: sql, port: 7432, targetPort: sql}
---
# Only the pods of a StatefulSet have names that the certificate of the nodes covers.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}-gw
  labels: {{- include "spanlite.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.gateway.replicas }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "spanlite.gatewayLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "spanlite.gatewayLabels" . | nindent 8 }}
      annotations:
        checksum/config: {{ toJson .Values.gateway.config | sha256sum | quote }}
    spec:
      {{- include "spanlite.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      containers:
        - name: spanlite
          {{- include "spanlite.nodeContainer" . | nindent 10 }}
          args: [start, --gateway, --store=, --config=/etc/spanlite/config/spanlite.yaml, "--advertise-addr=$(POD_NAME).{{ $name }}-nodes:7433"]
          resources: {{ toJson .Values.gateway.resources }}
          volumeMounts:
            - {name: temp, mountPath: /tmp}
            - {name: config, mountPath: /etc/spanlite/config, readOnly: true}
            - {name: certs, mountPath: /etc/spanlite/certs, readOnly: true}
      volumes:
        - name: temp
          emptyDir: {}
        - name: config
          configMap: {name: {{ $name }}-gateway}
        {{- include "spanlite.certsVolume" . | nindent 8 }}
{{- end }}
