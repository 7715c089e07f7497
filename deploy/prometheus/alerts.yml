# Alerts for Spanlite. docs/monitoring.md says how to load them.
#
# Each cluster must be one job of Prometheus, with a name that begins with "spanlite". A critical alert means that data are
# unavailable or at risk now. A warning can wait for working hours.
groups:
  - name: spanlite-nodes
    rules:
      - alert: SpanliteClusterDown
        expr: count by (job) (up{job=~"spanlite.*"}) unless on (job) spanlite_ready == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} reports that it serves clients."
          description: >-
            The nodes are down, have lost their majority, or cannot be reached by Prometheus.
          action: >-
            Request /health from each node, read the logs, and start the nodes that have stopped.

      - alert: SpanliteNodeDown
        expr: avg by (job, node) (spanlite_node_live) <= 0.5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node }} does not answer the other nodes."
          description: >-
            The node has stopped or is cut off. Its leases have moved, but the loss of another node can make data
            unavailable.
          action: >-
            Run "spanlite node status", read the log of the node, and start it again. If it is lost, add a new node and
            run "spanlite node decommission {{ $labels.node }}". A decommissioned node cannot return.

      - alert: SpanliteNodeSick
        expr: avg by (job, node) (avg_over_time(spanlite_node_sick[5m])) > 0.3
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} answers much later than the other nodes."
          description: >-
            Its leases have moved, and it fails /health. Its own clients are slow, and all writes may be if another node
            fails.
          action: >-
            Run "spanlite doctor", which says whether the processor, the disk or the network is the likely cause.

      - alert: SpanliteScrapeFails
        expr: up{job=~"spanlite.*"} == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus gets no metrics from {{ $labels.instance }}."
          description: >-
            The node is down, is still starting, or cannot be reached. The other alerts do not see it.
          action: >-
            Request /health from the node. If you have removed the node, remove it from the targets of Prometheus too.

      - alert: SpanliteNodeNotReady
        expr: spanlite_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs, but serves no clients."
          description: >-
            The node is drained, or it cannot reach a majority of the cluster.
          action: >-
            Request /health from the node, which gives the reason. Restart a drained node to bring it back.

      - alert: SpanliteNodeRestarts
        expr: changes(process_start_time_seconds{job=~"spanlite.*"}[30m]) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times in 30 minutes."
          description: >-
            The node crashes, or the kernel ends it for lack of memory.
          action: >-
            Read the last lines of its log before each start, and the log of the kernel. If memory is short, lower --cache
            and --max-sql-memory.

      - alert: SpanliteClockOffset
        expr: |-
          abs(spanlite_clock_offset_seconds) > 0.25 or spanlite_clock_synchronized == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} disagrees with the cluster's time."
          description: >-
            The machine's date is wrong by more than 250 ms, or the node does not know the time and serves no requests.
          action: >-
            Run spanlite doctor. Repair the time synchronisation (NTP), the clock source or the network of this machine.

      - alert: SpanliteCertificateExpires
        expr: spanlite_certificate_expiry_seconds - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires in less than 14 days."
          description: >-
            After that, nodes and clients cannot connect to the node.
          action: >-
            Renew it as "spanlite cert --help" describes. The node needs no restart.

      - alert: SpanliteStoreKeyMissing
        expr: spanlite_encryption_key_missing > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} can no longer read the key of its store."
          description: >-
            The node still works, but it cannot start again. Without the key, its store is lost when it stops.
          action: >-
            Do not stop the node. Its log has the error. Put the key back, or replace the node while it runs.

      - alert: SpanliteNodeUnencrypted
        expr: max by (job, node) (spanlite_node_encrypted) == 0 and on (job) max by (job) (spanlite_node_encrypted) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} stores rows as plain text, although other nodes encrypt them."
          description: >-
            A thief of its disk can read the data. This is expected only while you turn the encryption on or off.
          action: >-
            Restart the node with --encryption-key-file.

      - alert: SpanliteStandbyUnencrypted
        expr: max by (job) (spanlite_standby_unencrypted) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The primary cluster is encrypted, but its standby stores the rows as plain text."
          description: >-
            A thief of a disk of the standby can read the data.
          action: >-
            Restart each plain node of the standby with --encryption-key-file.

      - alert: SpanliteReleasesDiffer
        expr: count by (job) (count by (job, version) (spanlite_build_info)) > 1
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: "The nodes have run different releases for two hours."
          description: >-
            An upgrade has not reached all nodes.
          action: >-
            Run "spanlite node status", and upgrade the remaining nodes.

  - name: spanlite-ranges
    rules:
      - alert: SpanliteRangesUnavailable
        expr: sum by (job) (spanlite_store_ranges_unavailable) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} ranges have no live majority of replicas."
          description: >-
            Statements that need these ranges fail.
          action: >-
            Run "spanlite doctor", and start the nodes that are down. Only if they are lost for good, restore a backup or
            use "spanlite debug recover". Both can lose committed transactions.

      - alert: SpanliteRangesUnderReplicated
        expr: sum by (job) (spanlite_store_ranges_under_replicated) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} ranges have too few live replicas."
          description: >-
            The cluster has not replaced missing replicas yet. One more failure can make these ranges unavailable.
          action: >-
            If the number falls, wait. Otherwise start the node that is down, or add a node with free disk space. After
            spanlite debug recover, add nodes until there are three.

      - alert: SpanliteRangesMisplaced
        expr: sum by (job) (spanlite_store_ranges_misplaced) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} ranges violate their placement policy."
          description: >-
            The data are not where a policy wants them, so they may not survive the loss of a zone or region.
          action: >-
            The view spanlite_placement gives the reason. Add nodes in the missing localities, or change the policy.

      - alert: SpanliteFollowersBehind
        expr: |-
          sum by (job, node) (spanlite_raft_followers_behind) > 0
            and on (job, node) avg by (job, node) (spanlite_node_live) > 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.node }} do not keep up with their leaders."
          description: >-
            The node runs, but its disk or network is too slow. If another node fails, writes wait until it has caught up.
          action: >-
            Compare its log syncs, CPU and network with those of the other nodes. Repair or replace it.

      - alert: SpanliteReplicasDiffer
        expr: increase(spanlite_store_replicas_differ_total[1d]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found a replica that differs from the others."
          description: >-
            A disk, the memory of a machine, or a bug has damaged data.
          action: >-
            Run "spanlite debug check" to find the node, and replace its store with "spanlite node rebuild". Keep a copy
            of its folder, because the rebuild discards its replicas, and report the case.

      - alert: SpanliteReplicaFailed
        expr: spanlite_store_failed_replicas > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} have stopped because of an error."
          description: >-
            These replicas cannot apply changes. The usual cause is a damaged disk.
          action: >-
            Read the log of the node. If the store is damaged, replace it with "spanlite node rebuild". This discards its
            replicas, and copies them from other nodes.

  - name: spanlite-disks
    rules:
      - alert: SpanliteDiskLow
        expr: spanlite_disk_available_bytes / spanlite_disk_capacity_bytes < 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} free space."
          description: >-
            The node may have no room for the replicas of a node that fails.
          action: >-
            Add a node or enlarge the disk. Paused change feeds and idle replication slots keep old versions, so check
            these too.

      - alert: SpanliteDiskAlmostFull
        expr: spanlite_disk_available_bytes / spanlite_disk_capacity_bytes < 0.05
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} free space."
          description: >-
            Writes fail when the disk reaches its reserve.
          action: >-
            Enlarge the disk or add a node now, or drop tables that you do not need. "spanlite doctor" says how to free their
            space, and what keeps old versions.

      - alert: SpanliteWaitsForProcessor
        expr: >-
          rate(spanlite_cpu_wait_seconds_total[5m]) > 0.5
          and rate(spanlite_cpu_wait_seconds_total[5m]) > rate(process_cpu_seconds_total[5m])
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} waits for a processor for longer than it runs."
          description: >-
            Its statements are slow, although it may use little CPU time.
          action: >-
            Stop other programs on its machine, raise the CPU limit of its container, or add processors.

      - alert: SpanliteDiskSlow
        expr: histogram_quantile(0.99, rate(spanlite_raft_sync_seconds_bucket[5m])) > 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Syncs of the log on {{ $labels.instance }} take {{ $value | humanizeDuration }} (p99)."
          description: >-
            Commits wait for these syncs. The disk is overloaded or failing.
          action: >-
            Check the disk and its other users. Run "spanlite node drain" to take the node out of service, and replace a
            failing disk. A drain ends the sessions of the node.

      - alert: SpanliteDiskHangs
        expr: spanlite_disk_wait_seconds > 10
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} has not finished a write for {{ $value | humanizeDuration }}."
          description: >-
            The node cannot store anything, so its ranges depend on the other nodes. Its clients may wait.
          action: >-
            Check the disk and the file system with dmesg. Replace the node if the disk is failing.

      - alert: SpanliteCompactionsBehind
        expr: spanlite_engine_l0_sublevels > 20
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The state engine of {{ $labels.instance }} gets more writes than it can compact."
          description: >-
            Reads become slower, and writes will have to wait.
          action: >-
            Slow down bulk loads, add nodes, or use faster disks.

  - name: spanlite-clients
    rules:
      - alert: SpanliteRequestsFail
        expr: sum by (job) (rate(spanlite_dist_unavailable_total[2m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Requests fail because ranges do not answer."
          description: >-
            Clients get errors after a wait of 10 s. Nodes are down, cut off or overloaded.
          action: >-
            Run "spanlite doctor". The view spanlite_ranges shows which ranges have no leaseholder.

      - alert: SpanliteConnectionsNearLimit
        expr: spanlite_sql_connections / spanlite_sql_connections_max > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its connections."
          description: >-
            At the limit, the node refuses new clients.
          action: >-
            Look in pg_stat_activity for the application that holds them. Use a pool, or raise --max-connections.

  - name: spanlite-streams
    rules:
      - alert: SpanliteStreamBehind
        expr: max by (job, kind) (max_over_time(spanlite_replication_lag_seconds{kind!="archive"}[2m])) > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A {{ $labels.kind }} is {{ $value | humanizeDuration }} behind."
          description: >-
            Its receiver has old data. Slots and change feeds also keep old versions, which use disk space.
          action: >-
            Find it in pg_replication_slots, or by high_water in spanlite_jobs. Repair its other end, resume it, or drop
            it. A drop discards the changes that the receiver has not read.

      - alert: SpanliteSlotLost
        expr: max by (job) (spanlite_replication_slots_lost) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replication slots are lost."
          description: >-
            Their consumers fell behind by more than spanlite.max_slot_age, and cannot continue.
          action: >-
            Find them in pg_replication_slots. Drop them, and let the consumers copy the tables again.

      - alert: SpanliteArchiveBehind
        expr: max by (job) (spanlite_replication_lag_seconds{kind="archive"}) > 600
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The archive of backups is {{ $value | humanizeDuration }} behind."
          description: >-
            A restore would lose the changes of this time.
          action: >-
            The view spanlite_backup_schedules has the status and the error. Repair the location, or resume the job.

      - alert: SpanliteStandbyBehind
        expr: min by (job) (spanlite_standby_lag_seconds) > 30
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The standby cluster is {{ $value | humanizeDuration }} behind."
          description: >-
            A disaster would lose the writes of this time. The primary keeps old versions for the standby meanwhile.
          action: >-
            spanlite standby status shows the last error. If the standby is gone for good, run spanlite standby forget on the primary.

      - alert: SpanliteFenced
        expr: max by (job) (spanlite_standby_fenced) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The cluster refuses writes, and follows no other one."
          description: >-
            Its standby has taken over, or has failed during a planned switch.
          action: >-
            Run spanlite standby status on both clusters. spanlite standby follow makes this one the standby of the other.

      - alert: SpanliteBackupOverdue
        expr: max by (job) (spanlite_backup_overdue_seconds) > 2 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A scheduled backup is {{ $value | humanizeDuration }} overdue."
          description: >-
            The backup fails, is paused, or takes more than two hours.
          action: >-
            The view spanlite_backup_schedules has the status and the error, and spanlite_jobs the progress.

      - alert: SpanliteNoBackups
        expr: >-
          max by (job) (spanlite_backup_schedules) == 0
          and max by (job) (spanlite_backup_latest_timestamp_seconds == 0 or time() - spanlite_backup_latest_timestamp_seconds > 2 * 86400)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The cluster has no schedule of backups, and no backup of the last two days."
          description: >-
            Replicas do not protect against a mistake or the loss of the whole cluster.
          action: >-
            Run spanlite backup schedule create.

      - alert: SpanliteBackupDamaged
        expr: max by (job) (spanlite_backup_schedules_damaged) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Backups are missing or damaged."
          description: >-
            Some moments cannot be restored. If the latest one is among them, the schedule has begun a full backup.
          action: >-
            The column damage of spanlite_backup_schedules has the first problem, and spanlite backup verify lists all. Put the
            files back, and find out what has changed them.

      - alert: SpanliteRehearsalFailed
        expr: max by (job) (spanlite_backup_rehearsals_failed) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last rehearsal of a restore has failed."
          description: >-
            A real restore may fail in the same way.
          action: >-
            Read the column rehearsal_error of spanlite_backup_schedules, and remove the cause.

      - alert: SpanliteJobFails
        expr: max by (job) (spanlite_jobs_failing) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} jobs keep failing."
          description: >-
            A backup, restore, change feed or subscription makes no progress.
          action: >-
            Read the column error of spanlite_jobs as a superuser, and remove the cause. Continue a paused job with RESUME
            JOB.
