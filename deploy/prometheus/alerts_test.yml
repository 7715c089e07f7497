# Tests of the alerts: promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: A healthy cluster with short incidents raises no alert.
    interval: 1m
    input_series:
      - {series: 'spanlite_node_live{job="spanlite",instance="a",node="n3"}', values: '1x200'}
      - {series: 'spanlite_node_sick{job="spanlite",instance="a",node="n2"}', values: '0x100 1 0x98'}
      - {series: 'up{job="spanlite",instance="a"}', values: '1x200'}
      - {series: 'spanlite_ready{job="spanlite",instance="a"}', values: '1x200'}
      - {series: 'process_start_time_seconds{job="spanlite",instance="a"}', values: '5x200'}
      - {series: 'spanlite_clock_offset_seconds{job="spanlite",instance="a"}', values: '0.001x200'}
      - {series: 'spanlite_clock_synchronized{job="spanlite",instance="a"}', values: '1x200'}
      - {series: 'spanlite_certificate_expiry_seconds{job="spanlite",instance="a",certificate="node"}', values: '9000000x200'}
      - {series: 'spanlite_build_info{job="spanlite",instance="a",version="0.4.0"}', values: '1x200'}
      - {series: 'spanlite_build_info{job="spanlite",instance="a",version="0.3.0"}', values: '1x10'}
      - {series: 'spanlite_node_encrypted{job="spanlite",instance="a",node="n1"}', values: '0x100 1x99'}
      - {series: 'spanlite_node_encrypted{job="spanlite",instance="a",node="n2"}', values: '0x105 1x94'}
      - {series: 'spanlite_store_ranges_unavailable{job="spanlite",instance="a"}', values: '0x200'}
      - {series: 'spanlite_store_ranges_under_replicated{job="spanlite",instance="a"}', values: '0x100 7x5 0x94'}
      - {series: 'spanlite_store_ranges_misplaced{job="spanlite",instance="a"}', values: '0x200'}
      - {series: 'spanlite_raft_followers_behind{job="spanlite",instance="a",node="n2"}', values: '0x200'}
      - {series: 'spanlite_node_live{job="spanlite",instance="a",node="n2"}', values: '1x200'}
      - {series: 'spanlite_store_replicas_differ_total{job="spanlite",instance="a"}', values: '0x200'}
      - {series: 'spanlite_store_failed_replicas{job="spanlite",instance="a"}', values: '0x200'}
      - {series: 'spanlite_disk_available_bytes{job="spanlite",instance="a"}', values: '50x200'}
      - {series: 'spanlite_disk_capacity_bytes{job="spanlite",instance="a"}', values: '100x200'}
      - {series: 'spanlite_raft_sync_seconds_bucket{job="spanlite",instance="a",le="0.01"}', values: '0+100x200'}
      - {series: 'spanlite_raft_sync_seconds_bucket{job="spanlite",instance="a",le="1"}', values: '0+100x200'}
      - {series: 'spanlite_raft_sync_seconds_bucket{job="spanlite",instance="a",le="+Inf"}', values: '0+100x200'}
      - {series: 'spanlite_disk_wait_seconds{job="spanlite",instance="a"}', values: '0x100 3 0x98'}
      - {series: 'spanlite_engine_l0_sublevels{job="spanlite",instance="a"}', values: '2x200'}
      - {series: 'spanlite_dist_unavailable_total{job="spanlite",instance="a"}', values: '0x100 3x99'}
      - {series: 'spanlite_sql_connections{job="spanlite",instance="a"}', values: '10x200'}
      - {series: 'spanlite_sql_connections_max{job="spanlite",instance="a"}', values: '100x200'}
      - {series: 'spanlite_replication_lag_seconds{job="spanlite",instance="a",kind="slot"}', values: '1x200'}
      - {series: 'spanlite_replication_slots_lost{job="spanlite",instance="a"}', values: '0x200'}
      - {series: 'spanlite_replication_lag_seconds{job="spanlite",instance="a",kind="archive"}', values: '6x200'}
      - {series: 'spanlite_backup_overdue_seconds{job="spanlite",instance="a"}', values: '0x200'}
      - {series: 'spanlite_jobs_failing{job="spanlite",instance="a"}', values: '0x200'}
      - {series: 'spanlite_backup_schedules{job="spanlite",instance="a"}', values: '0x200'}
      - {series: 'spanlite_backup_latest_timestamp_seconds{job="spanlite",instance="a"}', values: '1x200'}
      - {series: 'spanlite_backup_schedules_damaged{job="spanlite",instance="a"}', values: '0x200'}
      - {series: 'spanlite_backup_rehearsals_failed{job="spanlite",instance="a"}', values: '0x200'}
      - {series: 'spanlite_cpu_wait_seconds_total{job="spanlite",instance="a"}', values: '0+40x200'}
      - {series: 'process_cpu_seconds_total{job="spanlite",instance="a"}', values: '0+100x200'}
    promql_expr_test:
      - eval_time: 3h
        expr: count_over_time(ALERTS{alertstate="firing"}[3h])
        exp_samples: []

  - name: A cluster without any node raises a critical alert, although it has no metrics.
    interval: 1m
    input_series:
      - {series: 'up{job="spanlite-lost",instance="a"}', values: '1x5 0x10'}
      - {series: 'spanlite_ready{job="spanlite-lost",instance="a"}', values: '1x5 stale'}
      - {series: 'up{job="spanlite",instance="b"}', values: '1x5 0x10'}
      - {series: 'up{job="spanlite",instance="c"}', values: '1x15'}
      - {series: 'spanlite_ready{job="spanlite",instance="c"}', values: '1x15'}
    promql_expr_test:
      - eval_time: 8m
        expr: count by (alertname, job) (ALERTS{alertstate="firing", severity="critical"})
        exp_samples:
          - {labels: '{alertname="SpanliteClusterDown", job="spanlite-lost"}', value: 1}

  - name: Each alert fires.
    interval: 1m
    input_series:
      - {series: 'spanlite_node_live{job="spanlite",instance="a",node="n3"}', values: '0x200'}
      - {series: 'spanlite_node_sick{job="spanlite",instance="a",node="n2"}', values: '1x200'}
      - {series: 'up{job="spanlite",instance="a"}', values: '0x200'}
      - {series: 'spanlite_ready{job="spanlite",instance="a"}', values: '0x200'}
      - {series: 'process_start_time_seconds{job="spanlite",instance="a"}', values: '5+60x200'}
      - {series: 'spanlite_clock_offset_seconds{job="spanlite",instance="a"}', values: '-0.3x200'}
      - {series: 'spanlite_clock_synchronized{job="spanlite",instance="a"}', values: '1x200'}
      - {series: 'spanlite_certificate_expiry_seconds{job="spanlite",instance="a",certificate="node"}', values: '900000x200'}
      - {series: 'spanlite_build_info{job="spanlite",instance="a",version="0.4.0"}', values: '1x200'}
      - {series: 'spanlite_build_info{job="spanlite",instance="a",version="0.3.0"}', values: '1x200'}
      - {series: 'spanlite_store_ranges_unavailable{job="spanlite",instance="a"}', values: '2x200'}
      - {series: 'spanlite_store_ranges_under_replicated{job="spanlite",instance="a"}', values: '7x200'}
      - {series: 'spanlite_store_ranges_misplaced{job="spanlite",instance="a"}', values: '1x200'}
      - {series: 'spanlite_raft_followers_behind{job="spanlite",instance="a",node="n2"}', values: '4x200'}
      - {series: 'spanlite_node_live{job="spanlite",instance="a",node="n2"}', values: '1x200'}
      - {series: 'spanlite_store_replicas_differ_total{job="spanlite",instance="a"}', values: '0x100 1x99'}
      - {series: 'spanlite_store_failed_replicas{job="spanlite",instance="a"}', values: '1x200'}
      - {series: 'spanlite_disk_available_bytes{job="spanlite",instance="a"}', values: '4x200'}
      - {series: 'spanlite_disk_capacity_bytes{job="spanlite",instance="a"}', values: '100x200'}
      - {series: 'spanlite_raft_sync_seconds_bucket{job="spanlite",instance="a",le="0.01"}', values: '0+50x200'}
      - {series: 'spanlite_raft_sync_seconds_bucket{job="spanlite",instance="a",le="1"}', values: '0+100x200'}
      - {series: 'spanlite_raft_sync_seconds_bucket{job="spanlite",instance="a",le="+Inf"}', values: '0+100x200'}
      - {series: 'spanlite_disk_wait_seconds{job="spanlite",instance="a"}', values: '0+60x200'}
      - {series: 'spanlite_engine_l0_sublevels{job="spanlite",instance="a"}', values: '30x200'}
      - {series: 'spanlite_dist_unavailable_total{job="spanlite",instance="a"}', values: '0+5x200'}
      - {series: 'spanlite_sql_connections{job="spanlite",instance="a"}', values: '95x200'}
      - {series: 'spanlite_sql_connections_max{job="spanlite",instance="a"}', values: '100x200'}
      - {series: 'spanlite_replication_lag_seconds{job="spanlite",instance="a",kind="slot"}', values: '0+60x200'}
      - {series: 'spanlite_replication_slots_lost{job="spanlite",instance="a"}', values: '1x200'}
      - {series: 'spanlite_replication_lag_seconds{job="spanlite",instance="a",kind="archive"}', values: '0+60x200'}
      - {series: 'spanlite_backup_overdue_seconds{job="spanlite",instance="a"}', values: '0+60x200'}
      - {series: 'spanlite_jobs_failing{job="spanlite",instance="a"}', values: '1x200'}
      - {series: 'spanlite_encryption_key_missing{job="spanlite",instance="a"}', values: '1x200'}
      - {series: 'spanlite_node_encrypted{job="spanlite",instance="a",node="n1"}', values: '1x200'}
      - {series: 'spanlite_node_encrypted{job="spanlite",instance="a",node="n2"}', values: '0x200'}
      - {series: 'spanlite_standby_unencrypted{job="spanlite",instance="a"}', values: '1x200'}
      - {series: 'spanlite_standby_fenced{job="spanlite",instance="a"}', values: '1x200'}
      - {series: 'spanlite_standby_lag_seconds{job="spanlite",instance="a"}', values: '0+60x200'}
      - {series: 'spanlite_backup_schedules{job="spanlite",instance="a"}', values: '0x200'}
      - {series: 'spanlite_backup_latest_timestamp_seconds{job="spanlite",instance="a"}', values: '0x200'}
      - {series: 'spanlite_backup_schedules_damaged{job="spanlite",instance="a"}', values: '1x200'}
      - {series: 'spanlite_backup_rehearsals_failed{job="spanlite",instance="a"}', values: '1x200'}
      - {series: 'spanlite_cpu_wait_seconds_total{job="spanlite",instance="a"}', values: '0+50x200'}
      - {series: 'process_cpu_seconds_total{job="spanlite",instance="a"}', values: '0+1x200'}
    promql_expr_test:
      - eval_time: 3h
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="SpanliteClusterDown"}', value: 1}
          - {labels: '{alertname="SpanliteNodeDown"}', value: 1}
          - {labels: '{alertname="SpanliteNodeSick"}', value: 1}
          - {labels: '{alertname="SpanliteScrapeFails"}', value: 1}
          - {labels: '{alertname="SpanliteNodeNotReady"}', value: 1}
          - {labels: '{alertname="SpanliteNodeRestarts"}', value: 1}
          - {labels: '{alertname="SpanliteClockOffset"}', value: 1}
          - {labels: '{alertname="SpanliteCertificateExpires"}', value: 1}
          - {labels: '{alertname="SpanliteStoreKeyMissing"}', value: 1}
          - {labels: '{alertname="SpanliteNodeUnencrypted"}', value: 1}
          - {labels: '{alertname="SpanliteStandbyUnencrypted"}', value: 1}
          - {labels: '{alertname="SpanliteReleasesDiffer"}', value: 1}
          - {labels: '{alertname="SpanliteRangesUnavailable"}', value: 1}
          - {labels: '{alertname="SpanliteRangesUnderReplicated"}', value: 1}
          - {labels: '{alertname="SpanliteRangesMisplaced"}', value: 1}
          - {labels: '{alertname="SpanliteFollowersBehind"}', value: 1}
          - {labels: '{alertname="SpanliteReplicasDiffer"}', value: 1}
          - {labels: '{alertname="SpanliteReplicaFailed"}', value: 1}
          - {labels: '{alertname="SpanliteDiskLow"}', value: 1}
          - {labels: '{alertname="SpanliteDiskAlmostFull"}', value: 1}
          - {labels: '{alertname="SpanliteDiskSlow"}', value: 1}
          - {labels: '{alertname="SpanliteDiskHangs"}', value: 1}
          - {labels: '{alertname="SpanliteCompactionsBehind"}', value: 1}
          - {labels: '{alertname="SpanliteRequestsFail"}', value: 1}
          - {labels: '{alertname="SpanliteConnectionsNearLimit"}', value: 1}
          - {labels: '{alertname="SpanliteStreamBehind"}', value: 1}
          - {labels: '{alertname="SpanliteSlotLost"}', value: 1}
          - {labels: '{alertname="SpanliteStandbyBehind"}', value: 1}
          - {labels: '{alertname="SpanliteFenced"}', value: 1}
          - {labels: '{alertname="SpanliteArchiveBehind"}', value: 1}
          - {labels: '{alertname="SpanliteBackupOverdue"}', value: 1}
          - {labels: '{alertname="SpanliteNoBackups"}', value: 1}
          - {labels: '{alertname="SpanliteBackupDamaged"}', value: 1}
          - {labels: '{alertname="SpanliteRehearsalFailed"}', value: 1}
          - {labels: '{alertname="SpanliteWaitsForProcessor"}', value: 1}
          - {labels: '{alertname="SpanliteJobFails"}', value: 1}
