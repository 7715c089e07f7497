{{/* The objects have the name of the release. It leaves room for the suffixes of pods and jobs. */}}
{{- define "spanlite.name" -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,44}$" .Release.Name) }}
{{- fail "the name of the release must begin with a letter, and have at most 45 letters, digits and hyphens" }}
{{- end }}
{{- .Release.Name }}
{{- end }}

{{- define "spanlite.labels" -}}
app.kubernetes.io/name: spanlite
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The pods of jobs lack the component, so that the services and the disruption budget ignore them. */}}
{{- define "spanlite.memberLabels" -}}
{{ include "spanlite.labels" . }}
app.kubernetes.io/component: node
{{- end }}

{{- define "spanlite.nodeLabels" -}}
{{ include "spanlite.memberLabels" . }}
spanlite/role: data
{{- end }}

{{- define "spanlite.gatewayLabels" -}}
{{ include "spanlite.memberLabels" . }}
spanlite/role: gateway
{{- end }}

{{/* The fields that the pods of nodes and of jobs have in common. */}}
{{- define "spanlite.pod" -}}
serviceAccountName: {{ include "spanlite.name" . }}
automountServiceAccountToken: false
# Links would set variables that begin with SPANLITE_, and a service "spanlite-sql" could configure the node by accident.
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.placement.nodeSelector }}
tolerations: {{ toJson .Values.placement.tolerations }}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "spanlite.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "spanlite.jobResources" -}}
resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 256Mi}
{{- end }}

{{- define "spanlite.certsVolume" -}}
- name: certs
  projected:
    defaultMode: 0440
    sources:
      - secret:
          name: {{ .Values.tls.secretName | default (printf "%s-certs" .Release.Name) | quote }}
          items:
            - {key: ca.crt, path: ca.crt}
            - {key: tls.crt, path: node.crt}
            - {key: tls.key, path: node.key}
      {{- with .Values.encryptionKeySecret }}
      - secret:
          name: {{ quote . }}
          items:
            - {key: store.key, path: store.key}
      {{- end }}
      {{- with .Values.sealingKeySecret }}
      - secret:
          name: {{ quote . }}
          items:
            - {key: secrets.key, path: secrets.key}
      {{- end }}
{{- end }}

{{/* Further nodes join through the first three, so more replicas need no restart. */}}
{{- define "spanlite.join" -}}
{{- $name := include "spanlite.name" . -}}
join:
{{- range until (min 3 (int .Values.replicas) | int) }}
  - {{ $name }}-{{ . }}.{{ $name }}-nodes:7433
{{- end }}
{{- end }}

{{/* The fields that nodes with data and gateway nodes have in common. */}}
{{- define "spanlite.nodeContainer" -}}
{{ include "spanlite.container" . }}
# Kubernetes copies the zone of a machine to its pods since release 1.35. Before, the variables are empty.
command: [sh, -c, 'exec spanlite "$@" ${ZONE:+"--locality=${REGION:+region=$REGION,}zone=$ZONE"}', sh]
env:
  - name: POD_NAME
    valueFrom:
      fieldRef: {fieldPath: metadata.name}
  - name: REGION
    valueFrom:
      fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/region']"}
  - name: ZONE
    valueFrom:
      fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
  {{- if .Values.encryptionKeySecret }}
  - {name: SPANLITE_ENCRYPTION_KEY_FILE, value: /etc/spanlite/certs/store.key}
  {{- end }}
  # As a variable, it also serves the commands of "kubectl exec".
  - {name: SPANLITE_CERTS_DIR, value: /etc/spanlite/certs}
{{- with .Values.environmentSecret }}
envFrom:
  - secretRef: {name: {{ quote . }}}
{{- end }}
ports:
  - {name: sql, containerPort: 7432}
  - {name: nodes, containerPort: 7433}
  - {name: http, containerPort: 7480}
readinessProbe:
  httpGet: {scheme: HTTPS, port: http, path: /health}
  periodSeconds: 2
  timeoutSeconds: 2
  # This outlasts an election, during which all nodes can fail the probe.
  failureThreshold: 4
# This probe does not depend on other nodes, because a restart would not bring a majority back.
livenessProbe:
  httpGet: {scheme: HTTPS, port: http, path: "/health?live=1"}
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
{{- end }}
