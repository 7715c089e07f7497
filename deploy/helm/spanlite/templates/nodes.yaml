{{- $name := include "spanlite.name" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "spanlite.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "spanlite.labels" . | nindent 4 }}
data:
  spanlite.yaml: |
    {{- include "spanlite.join" . | nindent 4 }}
    {{- with .Values.config }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
---
# A range with three replicas can lose one, whatever the size of the cluster.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "spanlite.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "spanlite.nodeLabels" . | nindent 6 }}
---
# All zones share one StatefulSet. With one for each zone, an upgrade would restart a node in each at the same time.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "spanlite.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  # The default starts a pod only when the previous one is ready. The first one would wait forever for a majority.
  podManagementPolicy: Parallel
  # An update restarts one pod at a time. It continues when the startup probe of this pod has passed.
  updateStrategy: {type: RollingUpdate}
  selector:
    matchLabels: {{- include "spanlite.nodeLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "spanlite.nodeLabels" . | nindent 8 }}
      annotations:
        checksum/config: {{ toJson .Values.config | sha256sum | quote }}
    spec:
      {{- include "spanlite.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ add .Values.terminationGracePeriodSeconds .Values.stopWaitSeconds }}
      priorityClassName: {{ .Values.placement.priorityClassName | quote }}
      {{- if .Values.placement.onePerMachine }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "spanlite.nodeLabels" . | nindent 18 }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" .Values.placement.requireEvenZones }}
          labelSelector:
            matchLabels: {{- include "spanlite.nodeLabels" . | nindent 14 }}
      containers:
        - name: spanlite
          {{- include "spanlite.nodeContainer" . | nindent 10 }}
          args: [start, --config=/etc/spanlite/config/spanlite.yaml, "--advertise-addr=$(POD_NAME).{{ $name }}-nodes:7433"]
          # The next pod may stop when this node has caught up, or has replaced the replicas of its lost disk. This can take
          # hours. The readiness probe must not ask, because one node that is behind would then take all out of service.
          startupProbe:
            httpGet: {scheme: HTTPS, port: http, path: "/may-stop?next=1"}
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 1000000
          {{- if and .Values.stopWaitSeconds (ge (int .Values.replicas) 3) }}
          # The disruption budget knows only readiness, but a node that is ready may still be catching up.
          lifecycle:
            preStop:
              exec: {command: [spanlite, node, may-stop, --wait, "--timeout={{ int .Values.stopWaitSeconds }}s"]}
          {{- end }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/spanlite}
            - {name: config, mountPath: /etc/spanlite/config, readOnly: true}
            - {name: certs, mountPath: /etc/spanlite/certs, readOnly: true}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        {{- include "spanlite.certsVolume" . | nindent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
