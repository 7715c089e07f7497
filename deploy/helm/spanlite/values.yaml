# docs/install.md has the steps of an installation.

image:
  repository: spanlite
  # The default is the release of the chart.
  tag: ""
  pullPolicy: IfNotPresent
  # Items such as {name: registry-login}.
  pullSecrets: []

# The number of nodes. Decommission the node of the last pod before you lower it.
replicas: 3

# A node sizes its memory by the limit (docs/sizing.md). A limit for the processor would delay its heartbeats.
resources:
  requests: {cpu: "2", memory: 8Gi}
  limits: {memory: 8Gi}

storage:
  size: 100Gi
  # The default is the default class of Kubernetes.
  className: ""

# Keys of the nodes' configuration file, which are the flags of "spanlite start". A change restarts the nodes, one at a time.
config:
  # A stopping pod serves clients until all proxies have removed it from the service.
  drain-wait: 5s
  # A pod that moves to another machine with its volume can need more than the default of a minute.
  time-until-store-dead: 5m
  log-format: json

# Nodes that run SQL and store nothing (docs/cluster.md). The service NAME-gateway leads to them.
gateway:
  replicas: 0
  resources:
    requests: {cpu: "1", memory: 4Gi}
    limits: {memory: 4Gi}
  # Like "config". If you have changed gc-ttl there, repeat it here.
  config:
    drain-wait: 5s
    log-format: json

# A stop takes at most drain-wait, drain-timeout (15 s) and another 20 s.
terminationGracePeriodSeconds: 60
# Before its stop, a node with data waits at most this long until all ranges stay available without it. 0 turns this off.
stopWaitSeconds: 120

# One of these two is required.
tls:
  # A secret with ca.crt, and with the certificate of the nodes in tls.crt and tls.key.
  secretName: ""
  # An issuer of cert-manager, such as {name: spanlite-ca, kind: Issuer}. It must provide ca.crt. Use it for nothing else, because
  # each of its certificates with the name "node" or "root" gives full access.
  issuerRef: {}
  # Further names for the certificate of cert-manager, such as that of a load balancer.
  dnsNames: []

# A secret with secrets.key, which seals the credentials of jobs (docs/security.md). Without it, the nodes create a key and keep it on
# their volumes, next to the sealed data.
sealingKeySecret: ""

# A secret with store.key, which encrypts the volumes (docs/security.md). Keep a copy outside of Kubernetes.
encryptionKeySecret: ""

# The job that creates the cluster at the first installation. If a tool renders the chart itself, as Argo CD does, turn this off after
# the first start. Otherwise, a first pod that has lost its volume and cannot reach the others could create a second cluster.
init: true

placement:
  # Never two nodes on one machine.
  onePerMachine: true
  # With true, a pod waits rather than make the zones uneven. All machines then need the label topology.kubernetes.io/zone.
  requireEvenZones: false
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""

service:
  type: ClusterIP
  annotations: {}

serviceAccount:
  # For example, the annotation that gives the nodes a role in AWS.
  annotations: {}

# A secret whose keys become variables of the nodes, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
environmentSecret: ""

backup:
  # With a location in S3, the chart keeps a schedule (docs/backup.md). Put the credentials into environmentSecret.
  location: ""
  recurring: "@hourly"
  full: "@daily"
  archive: 5s
  retention: 7d
  # When to restore the latest backup into a temporary node as a test, such as "@weekly".
  rehearse: ""
  # A secret with the key for the encryption in backup.key. Keep a copy outside of Kubernetes.
  keySecret: ""

monitoring:
  # A PodMonitor and the alerts, for the Prometheus operator.
  enabled: false
  # The labels by which your Prometheus selects them.
  labels: {}
  # A ConfigMap with the dashboard, for the sidecar of Grafana.
  dashboard: false
