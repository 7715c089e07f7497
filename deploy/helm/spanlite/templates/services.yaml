{{- $name := include "spanlite.name" . }}
# This service gives each node its name. Nodes must find each other before they are ready: they wait for "spanlite init" at the
# first start, and for a majority at later ones.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{- include "spanlite.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "spanlite.memberLabels" . | nindent 4 }}
  ports:
    - {name: nodes, port: 7433, targetPort: nodes}
    - {name: http, port: 7480, targetPort: http}
---
# This service is for clients. It leads only to nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "spanlite.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "spanlite.nodeLabels" . | nindent 4 }}
  ports:
    - {name: sql, port: 7432, targetPort: sql}
    - {name: http, port: 7480, targetPort: http}
