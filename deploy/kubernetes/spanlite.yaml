# A cluster of three nodes, for any namespace. It needs the secret "spanlite-certs", and init.yaml after the first start.
# docs/install.md has the steps.
apiVersion: v1
kind: ConfigMap
metadata:
  name: spanlite
  labels: {app.kubernetes.io/name: spanlite}
data:
  spanlite.yaml: |
    # Further nodes join through these three, so the list need not grow.
    join: [spanlite-0.spanlite-nodes:7433, spanlite-1.spanlite-nodes:7433, spanlite-2.spanlite-nodes:7433]
    # A stopping pod serves clients until all proxies have removed it from the service.
    drain-wait: 5s
    # A pod that moves to another machine with its volume can need more than the default of a minute.
    time-until-store-dead: 5m
    log-format: json
    log-level: info
---
# This service gives each node its name. Nodes must find each other before they are ready: they wait for "spanlite init" at the
# first start, and for a majority at later ones.
apiVersion: v1
kind: Service
metadata:
  name: spanlite-nodes
  labels: {app.kubernetes.io/name: spanlite}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: spanlite}
  ports:
    - {name: nodes, port: 7433, targetPort: nodes}
    - {name: http, port: 7480, targetPort: http}
---
# This service is for clients. It leads only to nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: spanlite
  labels: {app.kubernetes.io/name: spanlite}
spec:
  selector: {app.kubernetes.io/name: spanlite}
  ports:
    - {name: sql, port: 7432, targetPort: sql}
    - {name: http, port: 7480, targetPort: http}
---
# A range with three replicas can lose one, whatever the size of the cluster.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: spanlite
  labels: {app.kubernetes.io/name: spanlite}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: spanlite}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: spanlite
  labels: {app.kubernetes.io/name: spanlite}
spec:
  serviceName: spanlite-nodes
  replicas: 3
  # The default starts a pod only when the previous one is ready. The first one would wait forever for a majority.
  podManagementPolicy: Parallel
  # An update restarts one pod at a time. Each gets this time to catch up before the next one stops.
  minReadySeconds: 30
  selector:
    matchLabels: {app.kubernetes.io/name: spanlite}
  template:
    metadata:
      labels: {app.kubernetes.io/name: spanlite}
    spec:
      # A stop takes at most drain-wait, drain-timeout (15 s) and another 20 s.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      # Links would set variables that begin with SPANLITE_, and a service "spanlite-sql" could configure the node by accident.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: spanlite}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: spanlite}
      containers:
        - name: spanlite
          image: spanlite:0.4.0
          args: [start, --config=/etc/spanlite/config/spanlite.yaml, "--advertise-addr=$(POD_NAME).spanlite-nodes:7433"]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            # As a variable, it also serves the commands of "kubectl exec".
            - {name: SPANLITE_CERTS_DIR, value: /etc/spanlite/certs}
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
          # This probe does not depend on other nodes, because a restart would not bring a majority back. The node answers it
          # before it opens its store, so a long start needs no startup probe.
          livenessProbe:
            httpGet: {scheme: HTTPS, port: http, path: "/health?live=1"}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # The node sizes its memory by the limit (docs/sizing.md). A limit for the processor would delay its heartbeats.
          resources:
            requests: {cpu: "2", memory: 8Gi}
            limits: {memory: 8Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/spanlite}
            - {name: config, mountPath: /etc/spanlite/config, readOnly: true}
            - {name: certs, mountPath: /etc/spanlite/certs, readOnly: true}
      volumes:
        - name: config
          configMap: {name: spanlite}
        - name: certs
          secret: {secretName: spanlite-certs, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
