# This job initialises a new cluster. Run it once, and keep it out of later deployments: if spanlite-0 has lost its volume and
# cannot reach the other nodes, the job would create a second cluster.
apiVersion: batch/v1
kind: Job
metadata:
  name: spanlite-init
spec:
  # The command fails until spanlite-0 runs. The pauses between the attempts grow to six minutes.
  backoffLimit: 20
  template:
    metadata:
      # The label differs from that of the nodes, so that the services and the disruption budget ignore this pod.
      labels: {app.kubernetes.io/name: spanlite-init}
    spec:
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: init
          image: spanlite:0.4.0
          args: [init, --if-needed, --host=spanlite-0.spanlite-nodes:7433, --certs-dir=/etc/spanlite/certs]
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: certs, mountPath: /etc/spanlite/certs, readOnly: true}
      volumes:
        - name: certs
          secret: {secretName: spanlite-certs, defaultMode: 0440}
