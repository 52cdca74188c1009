# Tests apps/deploy/monitoring/alerts.yaml: `promtool test rules alerts_test.yaml`. Each group is a
# cluster with one problem, and lists all alerts that it must cause.
rule_files: [../../apps/deploy/monitoring/alerts.yaml]
evaluation_interval: 15s

tests:
  - name: healthy cluster under load, with one upgrade
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'up{job="coracle", instance="db2"}', values: "1x20 0 0 1x57"}
      - {series: 'up{job="coracle", instance="db3"}', values: "1x80"}
      - {series: 'coracle_raft_role{job="coracle", instance="db1", role="leader"}', values: "1x20 0x59"}
      - {series: 'coracle_raft_role{job="coracle", instance="db2", role="leader"}', values: "0x20 1x59"}
      - {series: 'coracle_raft_has_leader{job="coracle", instance="db1"}', values: "1x20 0 1x58"}
      - {series: 'coracle_raft_has_leader{job="coracle", instance="db2"}', values: "1x80"}
      - {series: 'coracle_raft_commit_index{job="coracle", instance="db1"}', values: "0+100000x80"}
      - {series: 'coracle_raft_applied_index{job="coracle", instance="db1"}', values: "0+100000x80"}
      - {series: 'coracle_raft_applied_index{job="coracle", instance="db2"}', values: "0 0+100000x79"}
      - {series: 'coracle_raft_leader_changes_total{job="coracle", instance="db1"}', values: "1x20 2x59"}
      - {series: 'coracle_raft_disk_full{job="coracle", instance="db1"}', values: "0x80"}
      - {series: 'coracle_raft_members{job="coracle", instance="db1"}', values: "3x80"}
      - {series: 'coracle_raft_voters{job="coracle", instance="db1"}', values: "3x80"}
      - {series: 'coracle_raft_release{job="coracle", instance="db1"}', values: "1x60 2x19"}
      - {series: 'coracle_raft_known_release{job="coracle", instance="db1"}', values: "2x80"}
      - {series: 'coracle_raft_ignored_messages_total{job="coracle", instance="db1", reason="second_leader"}', values: "0x80"}
      - {series: 'coracle_raft_ignored_messages_total{job="coracle", instance="db1", reason="removed"}', values: "5x80"}
      - {series: 'coracle_raft_propose_failures_total{job="coracle", instance="db1", reason="not_leader"}', values: "0x20 3x59"}
      - {series: 'coracle_raft_propose_failures_total{job="coracle", instance="db1", reason="canceled"}', values: "0+30x80"}
      - {series: 'coracle_file_failures_total{job="coracle", instance="db1", operation="other"}', values: "0+1x80"}
      - {series: 'coracle_file_sync_seconds_bucket{job="coracle", instance="db1", le="0.01"}', values: "0+1000x80"}
      - {series: 'coracle_file_sync_seconds_bucket{job="coracle", instance="db1", le="+Inf"}', values: "0+1000x80"}
      - {series: 'coracle_loop_iteration_seconds_bucket{job="coracle", instance="db1", le="0.01"}', values: "0+1000x80"}
      - {series: 'coracle_loop_iteration_seconds_bucket{job="coracle", instance="db1", le="+Inf"}', values: "0+1000x80"}
      - {series: 'coracle_certificate_expiry_timestamp_seconds{job="coracle", instance="db1"}', values: "2000000x80"}
      - {series: 'coracle_certificate_renewal_timestamp_seconds{job="coracle", instance="db1"}', values: "790400x80"}
      - {series: 'coracle_certificate_expiry_timestamp_seconds{job="coracle", instance="db2"}', values: "0x80"}
      - {series: 'coracle_certificate_renewal_timestamp_seconds{job="coracle", instance="db2"}', values: "0x80"}
      - {series: 'process_open_fds{job="coracle", instance="db1"}', values: "100x80"}
      - {series: 'process_max_fds{job="coracle", instance="db1"}', values: "1000x80"}
      - {series: 'coracle_map_bytes{job="coracle", instance="db1"}', values: "900x80"}
      - {series: 'coracle_map_quota_bytes{job="coracle", instance="db1"}', values: "0x80"}
      - {series: 'coracle_limit_refusals_total{job="coracle", instance="db1", limit="command_wait_max"}', values: "0x20 5000x59"}
      - {series: 'coracle_limit_refusals_total{job="coracle", instance="db1", limit="bad_message"}', values: "0+30x80"}
    # No alert may fire at any time: the series ALERTS would exist.
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}

  - name: two of three servers are down
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x20"}
      - {series: 'up{job="coracle", instance="db2"}', values: "0x20"}
      - {series: 'up{job="coracle", instance="db3"}', values: "0x20"}
      - {series: 'up{job="coracle-test", instance="test1"}', values: "1x20"}  # another cluster
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="CoracleMajorityDown", job="coracle"}', value: 1}
          - {labels: '{alertname="CoracleServerDown", job="coracle", instance="db2"}', value: 1}
          - {labels: '{alertname="CoracleServerDown", job="coracle", instance="db3"}', value: 1}
    alert_rule_test:
      - eval_time: 15s
        alertname: CoracleMajorityDown

  - name: servers that cannot elect a leader
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_raft_role{job="coracle", instance="db1", role="leader"}', values: "1 0x80"}
      - {series: 'coracle_raft_role{job="coracle", instance="db2", role="leader"}', values: "1 0x80"}
      - {series: 'coracle_raft_role{job="coracle", instance="db3", role="leader"}', values: "1 0x80"}
      - {series: 'coracle_raft_has_leader{job="coracle", instance="db1"}', values: "1 0x80"}
      - {series: 'coracle_raft_has_leader{job="coracle", instance="db2"}', values: "1 0x80"}
      - {series: 'coracle_raft_has_leader{job="coracle", instance="db3"}', values: "1 0x80"}
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoracleNoLeader", job="coracle"}', value: 1}]

  - name: a server deletes committed entries
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_raft_ignored_messages_total{job="coracle", instance="db1", reason="deletes_committed"}', values: "0x40 1x40"}
      - {series: 'coracle_raft_ignored_messages_total{job="coracle", instance="db2", reason="removed"}', values: "0x40 1x40"}
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoracleSafetyViolated", job="coracle", instance="db1"}', value: 1}]

  - name: a store that grows, under too much load
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_map_bytes{job="coracle", instance="db1"}', values: "900x80"}
      - {series: 'coracle_map_quota_bytes{job="coracle", instance="db1"}', values: "1000x80"}
      - {series: 'coracle_raft_disk_used_ratio{job="coracle", instance="db1"}', values: "0.85x80"}
      - {series: 'process_resident_memory_bytes{job="coracle", instance="db1"}', values: "800x80"}
      - {series: 'coracle_memory_limit_bytes{job="coracle", instance="db1"}', values: "1000x80"}
      - {series: 'coracle_limit_refusals_total{job="coracle", instance="db1", limit="command_wait_max"}', values: "0+30x80"}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="CoracleRefusesWork"}', value: 1}
          - {labels: '{alertname="CoracleDiskFillsUp"}', value: 1}
          - {labels: '{alertname="CoracleMemoryFillsUp"}', value: 1}
          - {labels: '{alertname="CoracleQuotaFillsUp"}', value: 1}

  - name: a full disk
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_raft_disk_full{job="coracle", instance="db1"}', values: "0x80"}
      - {series: 'coracle_raft_disk_full{job="coracle", instance="db2"}', values: "0x40 1x40"}
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoracleDiskFull", job="coracle", instance="db2"}', value: 1}]

  - name: commands whose outcome nobody knows
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_raft_propose_failures_total{job="coracle", instance="db1", reason="outcome_unknown"}', values: "0+3x80"}
      - {series: 'coracle_raft_propose_failures_total{job="coracle", instance="db2", reason="outcome_unknown"}', values: "0+3x80"}
      - {series: 'coracle_raft_propose_failures_total{job="coracle", instance="db1", reason="canceled"}', values: "0+30x80"}
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoracleCommandsFail", job="coracle", reason="outcome_unknown"}', value: 1}]

  - name: a server that the others cannot reach
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_raft_has_leader{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_raft_has_leader{job="coracle", instance="db2"}', values: "1x80"}
      - {series: 'coracle_raft_has_leader{job="coracle", instance="db3"}', values: "1x40 0x40"}
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoracleServerWithoutLeader", job="coracle", instance="db3"}', value: 1}]

  - name: a server that is slower than the others
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_raft_commit_index{job="coracle", instance="db1"}', values: "0+1000x80"}
      - {series: 'coracle_raft_applied_index{job="coracle", instance="db1"}', values: "0+1000x80"}
      - {series: 'coracle_raft_applied_index{job="coracle", instance="db2"}', values: "0+500x80"}
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoracleServerLags", job="coracle", instance="db2"}', value: 1}]

  - name: a new server that does not catch up
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'up{job="coracle", instance="db2"}', values: "1x80"}
      - {series: 'up{job="coracle", instance="db3"}', values: "1x80"}
      - {series: 'up{job="coracle", instance="db4"}', values: "1x80"}
      - {series: 'coracle_raft_members{job="coracle", instance="db1"}', values: "3x5 4x75"}
      - {series: 'coracle_raft_voters{job="coracle", instance="db1"}', values: "3x80"}
      - {series: 'coracle_raft_read_replicas{job="coracle", instance="db1"}', values: "0x80"}
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoracleServerDoesNotVote", job="coracle"}', value: 1}]

  - name: an upgrade that has left out the leader, db3, which reports no releases; and another service
    interval: 5m
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x300"}
      - {series: 'coracle_raft_release{job="coracle", instance="db1"}', values: "1x300"}
      - {series: 'coracle_raft_known_release{job="coracle", instance="db1"}', values: "1x5 2x294"}
      - {series: 'coracle_raft_release{job="coracle", instance="db2"}', values: "1x300"}
      - {series: 'coracle_raft_known_release{job="coracle", instance="db2"}', values: "1x5 2x294"}
      - {series: 'coracle_raft_behaviour{job="orders", instance="db4"}', values: "1x300"}
      - {series: 'coracle_raft_known_behaviour{job="orders", instance="db4"}', values: "1x5 2x294"}
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 24h
        exp_samples: []
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 25h
        exp_samples:
          - {labels: '{alertname="CoracleUpgradeUnfinished", job="coracle"}', value: 1}
          - {labels: '{alertname="CoracleUpgradeUnfinished", job="orders"}', value: 1}

  - name: leaders that give up every two minutes
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_raft_leader_changes_total{job="coracle", instance="db1"}', values: "0x7 1x7 2x7 3x7 4x7 5x7 6x7 7x7 8x7 9x7"}
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoracleManyElections", job="coracle"}', value: 1}]

  - name: a disk that takes half a second for one sync in ten
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_file_sync_seconds_bucket{job="coracle", instance="db1", le="0.01"}', values: "0+90x80"}
      - {series: 'coracle_file_sync_seconds_bucket{job="coracle", instance="db1", le="0.5"}', values: "0+100x80"}
      - {series: 'coracle_file_sync_seconds_bucket{job="coracle", instance="db1", le="+Inf"}', values: "0+100x80"}
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoracleSlowDisk", job="coracle", instance="db1"}', value: 1}]

  - name: an event loop that is often busy for half a second
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_loop_iteration_seconds_bucket{job="coracle", instance="db1", le="0.01"}', values: "0+90x80"}
      - {series: 'coracle_loop_iteration_seconds_bucket{job="coracle", instance="db1", le="0.5"}', values: "0+100x80"}
      - {series: 'coracle_loop_iteration_seconds_bucket{job="coracle", instance="db1", le="+Inf"}', values: "0+100x80"}
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoracleBusyLoop", job="coracle", instance="db1"}', value: 1}]

  - name: too many connections
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'process_open_fds{job="coracle", instance="db1"}', values: "100x40 900x40"}
      - {series: 'process_max_fds{job="coracle", instance="db1"}', values: "1000x80"}
      - {series: 'process_open_fds{job="nginx", instance="db1"}', values: "900x80"}
      - {series: 'process_max_fds{job="nginx", instance="db1"}', values: "1000x80"}
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoracleFewFileDescriptors", job="coracle", instance="db1"}', value: 1}]

  - name: a certificate that is due for renewal, and a short-lived one that is not
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_certificate_expiry_timestamp_seconds{job="coracle", instance="db1"}', values: "2000000x80"}
      - {series: 'coracle_certificate_renewal_timestamp_seconds{job="coracle", instance="db1"}', values: "790400x80"}
      - {series: 'coracle_certificate_expiry_timestamp_seconds{job="coracle", instance="db2"}', values: "1000000x80"}
      - {series: 'coracle_certificate_renewal_timestamp_seconds{job="coracle", instance="db2"}', values: "600x80"}
      - {series: 'coracle_certificate_expiry_timestamp_seconds{job="coracle", instance="db3"}', values: "86400x80"}
      - {series: 'coracle_certificate_renewal_timestamp_seconds{job="coracle", instance="db3"}', values: "69120x80"}
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoracleCertificateExpires", job="coracle", instance="db2"}', value: 1}]

  - name: a disk that has refused one write
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_file_failures_total{job="coracle", instance="db1", operation="write"}', values: "0x40 1x40"}
      - {series: 'coracle_file_failures_total{job="coracle", instance="db1", operation="other"}', values: "0+1x80"}
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoracleDiskFails", job="coracle", instance="db1"}', value: 1}]

  - name: the disk of a server fails at each start
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'process_start_time_seconds{job="coracle", instance="db1"}', values: "1x9 2x9 3x9 4x9 5x39"}
      - {series: 'coracle_file_failures_total{job="coracle", instance="db1", operation="sync"}', values: "0x80"}
    promql_expr_test:
      - expr: 'count by (alertname, job, instance, reason) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples: [{labels: '{alertname="CoracleRestarts", job="coracle", instance="db1"}', value: 1}]

  - name: all pods have gone
    interval: 15s
    input_series:
      - {series: 'up{job="other", instance="db1"}', values: "1x80"}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples: [{labels: '{alertname="CoracleNoServers"}', value: 1}]

  - name: two of three pods have gone, and are no targets any more
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_raft_voters{job="coracle", instance="db1"}', values: "3x80"}
      - {series: 'coracle_raft_members{job="coracle", instance="db1"}', values: "3x80"}
    promql_expr_test:
      - expr: 'count by (alertname, job) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="CoracleMajorityDown", job="coracle"}', value: 1}
          - {labels: '{alertname="CoracleServerMissing", job="coracle"}', value: 1}

  - name: one of three pods is pending
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'up{job="coracle", instance="db2"}', values: "1x80"}
      - {series: 'up{job="coracle", instance="db3"}', values: "1x4 stale"}
      - {series: 'coracle_raft_voters{job="coracle", instance="db1"}', values: "3x80"}
      - {series: 'coracle_raft_members{job="coracle", instance="db1"}', values: "3x80"}
    promql_expr_test:
      - expr: 'count by (alertname, job) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples: [{labels: '{alertname="CoracleServerMissing", job="coracle"}', value: 1}]

  - name: one of two clusters has gone
    interval: 15s
    input_series:
      - {series: 'up{job="coracle-a", instance="a1"}', values: "1x80"}
      - {series: 'up{job="coracle-b", instance="b1"}', values: "1x4 stale"}
    promql_expr_test:
      - expr: 'count by (alertname, job) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples: [{labels: '{alertname="CoracleClusterGone", job="coracle-b"}', value: 1}]

  - name: two of four servers are down, so the others are no majority
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'up{job="coracle", instance="db2"}', values: "1x80"}
      - {series: 'up{job="coracle", instance="db3"}', values: "0x80"}
      - {series: 'up{job="coracle", instance="db4"}', values: "0x80"}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertname="CoracleMajorityDown", alertstate="firing"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoracleMajorityDown"}', value: 1}]

  - name: the old cluster comes back after a restore
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_raft_cluster_info{job="coracle", instance="db1", cluster_id="8"}', values: "1x80"}
      - {series: 'coracle_raft_cluster_info{job="coracle", instance="db2", cluster_id="8"}', values: "1x80"}
      - {series: 'coracle_raft_cluster_info{job="coracle", instance="db3", cluster_id="7"}', values: "_x40 1x40"}
      - {series: 'coracle_raft_cluster_info{job="coracle-shop", instance="db4", cluster_id="9"}', values: "1x80"}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples: [{labels: '{alertname="CoracleTwoClusters"}', value: 1}]

  - name: log time is ahead of all clocks, and not only of one
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_raft_log_time_ahead_seconds{job="coracle", instance="db1"}', values: "9000x80"}
      - {series: 'coracle_raft_log_time_ahead_seconds{job="coracle", instance="db2"}', values: "0x40 9000x40"}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 17m
        exp_samples: [{labels: '{alertname="CoracleLogTimeAhead"}', value: 1}]

  - name: a service has bugs
    interval: 15s
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x80"}
      - {series: 'coracle_raft_differing_replicas{job="coracle", instance="db1"}', values: "0x40 1x40"}
      - {series: 'coracle_service_exceptions_total{job="coracle", method="a"}', values: "0x40 1x40"}
      - {series: 'coracle_service_migration_failed{job="coracle", instance="db1"}', values: "0x40 1x40"}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="CoracleReplicasDiffer"}', value: 1}
          - {labels: '{alertname="CoracleServiceThrows"}', value: 1}
          - {labels: '{alertname="CoracleMigrationFails"}', value: 1}

  - name: a read replica
    interval: 1m
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x20"}
      - {series: 'up{job="coracle", instance="db2"}', values: "1x20"}
      - {series: 'up{job="coracle", instance="db3"}', values: "1x20"}
      - {series: 'up{job="coracle", instance="db4"}', values: "1x20"}
      - {series: 'coracle_raft_members{job="coracle", instance="db1"}', values: "4x20"}
      - {series: 'coracle_raft_voters{job="coracle", instance="db1"}', values: "3x20"}
      - {series: 'coracle_raft_read_replicas{job="coracle", instance="db1"}', values: "1x20"}
      - {series: 'coracle_raft_members{job="coracle", instance="db4"}', values: "4x20"}
      - {series: 'coracle_raft_voters{job="coracle", instance="db4"}', values: "3x20"}
      - {series: 'coracle_raft_read_replicas{job="coracle", instance="db4"}', values: "1x20"}
      - {series: 'coracle_raft_is_read_replica{job="coracle", instance="db4"}', values: "1x20"}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: []

  - name: a server that does not catch up, beside a read replica
    interval: 1m
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x20"}
      - {series: 'up{job="coracle", instance="db2"}', values: "1x20"}
      - {series: 'up{job="coracle", instance="db3"}', values: "1x20"}
      - {series: 'up{job="coracle", instance="db4"}', values: "1x20"}
      - {series: 'up{job="coracle", instance="db5"}', values: "1x20"}
      - {series: 'coracle_raft_members{job="coracle", instance="db1"}', values: "5x20"}
      - {series: 'coracle_raft_voters{job="coracle", instance="db1"}', values: "3x20"}
      - {series: 'coracle_raft_read_replicas{job="coracle", instance="db1"}', values: "1x20"}
      - {series: 'coracle_raft_is_read_replica{job="coracle", instance="db1"}', values: "0x20"}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="CoracleServerDoesNotVote"}', value: 1}

  - name: an empty server does not hide what the members know
    interval: 1m
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x20"}
      - {series: 'up{job="coracle", instance="db2"}', values: "1x20"}
      - {series: 'up{job="coracle", instance="db3"}', values: "1x20"}
      - {series: 'up{job="coracle", instance="db4"}', values: "1x20"}
      - {series: 'coracle_raft_members{job="coracle", instance="db1"}', values: "4x20"}
      - {series: 'coracle_raft_voters{job="coracle", instance="db1"}', values: "3x20"}
      - {series: 'coracle_raft_read_replicas{job="coracle", instance="db1"}', values: "0x20"}
      - {series: 'coracle_raft_members{job="coracle", instance="db4"}', values: "0x20"}
      - {series: 'coracle_raft_voters{job="coracle", instance="db4"}', values: "0x20"}
      - {series: 'coracle_raft_read_replicas{job="coracle", instance="db4"}', values: "0x20"}
      - {series: 'coracle_raft_is_read_replica{job="coracle", instance="db4"}', values: "0x20"}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="CoracleServerDoesNotVote"}', value: 1}

  - name: live read replicas do not hide a lost majority
    interval: 1m
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x20"}
      - {series: 'up{job="coracle", instance="db2"}', values: "0x20"}
      - {series: 'up{job="coracle", instance="db3"}', values: "0x20"}
      - {series: 'up{job="coracle", instance="db4"}', values: "1x20"}
      - {series: 'up{job="coracle", instance="db5"}', values: "1x20"}
      - {series: 'coracle_raft_members{job="coracle", instance="db1"}', values: "5x20"}
      - {series: 'coracle_raft_voters{job="coracle", instance="db1"}', values: "3x20"}
      - {series: 'coracle_raft_members{job="coracle", instance="db4"}', values: "5x20"}
      - {series: 'coracle_raft_voters{job="coracle", instance="db4"}', values: "3x20"}
      - {series: 'coracle_raft_read_replicas{job="coracle", instance="db4"}', values: "2x20"}
      - {series: 'coracle_raft_is_read_replica{job="coracle", instance="db4"}', values: "1x20"}
      - {series: 'coracle_raft_members{job="coracle", instance="db5"}', values: "5x20"}
      - {series: 'coracle_raft_voters{job="coracle", instance="db5"}', values: "3x20"}
      - {series: 'coracle_raft_read_replicas{job="coracle", instance="db5"}', values: "2x20"}
      - {series: 'coracle_raft_is_read_replica{job="coracle", instance="db5"}', values: "1x20"}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="CoracleMajorityDown"}', value: 1}
          - {labels: '{alertname="CoracleServerDown"}', value: 1}

  - name: only the pod of a read replica is left
    interval: 1m
    input_series:
      - {series: 'up{job="coracle", instance="db4"}', values: "1x20"}
      - {series: 'coracle_raft_read_replicas{job="coracle", instance="db1"}', values: "1x20"}
      - {series: 'coracle_raft_members{job="coracle", instance="db4"}', values: "4x20"}
      - {series: 'coracle_raft_voters{job="coracle", instance="db4"}', values: "3x20"}
      - {series: 'coracle_raft_read_replicas{job="coracle", instance="db4"}', values: "1x20"}
      - {series: 'coracle_raft_is_read_replica{job="coracle", instance="db4"}', values: "1x20"}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="CoracleMajorityDown"}', value: 1}
          - {labels: '{alertname="CoracleServerMissing"}', value: 1}

  - name: a dead read replica does not feign a lost majority
    interval: 1m
    input_series:
      - {series: 'up{job="coracle", instance="db1"}', values: "1x20"}
      - {series: 'up{job="coracle", instance="db2"}', values: "1x20"}
      - {series: 'up{job="coracle", instance="db3"}', values: "0x20"}
      - {series: 'up{job="coracle", instance="db4"}', values: "0x20"}
      - {series: 'coracle_raft_members{job="coracle", instance="db1"}', values: "4x20"}
      - {series: 'coracle_raft_voters{job="coracle", instance="db1"}', values: "3x20"}
      - {series: 'coracle_raft_read_replicas{job="coracle", instance="db1"}', values: "1x20"}
      - {series: 'coracle_raft_is_read_replica{job="coracle", instance="db1"}', values: "0x20"}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="CoracleServerDown"}', value: 1}

