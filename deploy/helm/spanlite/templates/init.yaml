{{- $name := include "spanlite.name" . }}
{{- if and .Values.init .Release.IsInstall }}
# This job is no hook, because "helm install --wait" runs hooks when the pods are ready, and they wait for this job.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-init
  labels: {{- include "spanlite.labels" . | nindent 4 }}
spec:
  backoffLimit: 20
  template:
    metadata:
      labels: {{- include "spanlite.labels" . | nindent 8 }}
    spec:
      {{- include "spanlite.pod" . | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: init
          {{- include "spanlite.container" . | nindent 10 }}
          {{- include "spanlite.jobResources" . | nindent 10 }}
          args: [init, --if-needed, --timeout=10m, "--host={{ $name }}-0.{{ $name }}-nodes:7433", --certs-dir=/etc/spanlite/certs]
          volumeMounts:
            - {name: certs, mountPath: /etc/spanlite/certs, readOnly: true}
      volumes:
        {{- include "spanlite.certsVolume" . | nindent 8 }}
{{- end }}
