{{- $name := include "spanlite.name" . }}
{{- if and .Values.backup.keySecret (not .Values.backup.location) }}
{{- fail "backup.keySecret needs backup.location" }}
{{- end }}
{{- if .Values.backup.location }}
# The name of the schedule has a hash of its values. The job replaces an earlier schedule of the chart only if they have changed.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-schedule
  labels: {{- include "spanlite.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 10
  template:
    metadata:
      labels: {{- include "spanlite.labels" . | nindent 8 }}
    spec:
      {{- include "spanlite.pod" . | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: schedule
          {{- include "spanlite.container" . | nindent 10 }}
          {{- include "spanlite.jobResources" . | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              list=`spanlite backup schedule list`
              for old in `echo "$list" | grep -o '^chart_[0-9a-f]*'`; do
                [ "$old" != "$1" ] || exit 0
                spanlite backup schedule drop "$old"
              done
              exec spanlite backup schedule create "$@"
            - sh
          args:
            {{- with .Values.backup }}
            - chart_{{ toJson . | sha256sum | trunc 8 }}
            - {{ .location | quote }}
            {{- range $flag, $value := pick . "recurring" "full" "archive" "retention" "rehearse" }}
            {{- if $value }}
            - {{ printf "--%s=%s" $flag $value | quote }}
            {{- end }}
            {{- end }}
            {{- if .keySecret }}
            - --key-file=/etc/spanlite/backup/backup.key
            {{- end }}
            {{- end }}
          env:
            - {name: SPANLITE_HOST, value: "{{ $name }}-0.{{ $name }}-nodes:7433"}
            - {name: SPANLITE_CERTS_DIR, value: /etc/spanlite/certs}
          volumeMounts:
            - {name: certs, mountPath: /etc/spanlite/certs, readOnly: true}
            {{- if .Values.backup.keySecret }}
            - {name: backup, mountPath: /etc/spanlite/backup, readOnly: true}
            {{- end }}
      volumes:
        {{- include "spanlite.certsVolume" . | nindent 8 }}
        {{- with .Values.backup.keySecret }}
        - name: backup
          secret: {secretName: {{ quote . }}, defaultMode: 0440}
        {{- end }}
{{- end }}
