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
  # Further nodes join through the first three, so more replicas need no restart.
  spanlite.yaml: |
    join:
    {{- range until (min 3 (int .Values.replicas) | int) }}
      - {{ $name }}-{{ . }}.{{ $name }}-nodes:7433
    {{- end }}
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
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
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
          {{- include "spanlite.container" . | nindent 10 }}
          # Kubernetes copies the zone of a machine to its pods since release 1.35. Before, the variables are empty.
          command: [sh, -c, 'exec spanlite "$@" ${ZONE:+"--locality=${REGION:+region=$REGION,}zone=$ZONE"}', sh]
          args: [start, --config=/etc/spanlite/config/spanlite.yaml, "--advertise-addr=$(POD_NAME).{{ $name }}-nodes:7433"]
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
          # The next pod may stop when this node has caught up, or has replaced the replicas of its lost disk. This can take
          # hours. The readiness probe must not ask, because one node that is behind would then take all out of service.
          startupProbe:
            httpGet: {scheme: HTTPS, port: http, path: "/may-stop?next=1"}
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 1000000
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
