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
{{- define "spanlite.nodeLabels" -}}
{{ include "spanlite.labels" . }}
app.kubernetes.io/component: node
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
