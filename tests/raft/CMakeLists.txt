coracle_test(raft_tests
  SOURCES
    client/client_codec_test.cc
    client/known_servers_test.cc
    disk/disk_faults.cc
    disk/disk_log_read_test.cc
    disk/disk_log_test.cc
    disk/disk_storage_sweep_test.cc
    disk/disk_storage_test.cc
    disk/entry_index_test.cc
    disk/entry_reader_test.cc
    disk/hard_state_file_test.cc
    disk/hard_state_test.cc
    disk/log_hard_state_test.cc
    disk/log_segment_test.cc
    disk/restore_test.cc
    disk/snapshot_test.cc
    disk/storage_history.cc
    disk/stored_log_test.cc
    identity/incarnations_test.cc
    identity/verdict_test.cc
    limits_test.cc
    log/log_model_test.cc
    log/log_test.cc
    machine/applier_model_test.cc
    machine/applier_test.cc
    machine/result_sums_test.cc
    machine/sessions_test.cc
    map/copy_on_write_map_test.cc
    map/replicated_map_test.cc
    node/forwarding_test.cc
    node/full_disk_test.cc
    node/node_disk_space_test.cc
    node/node_gating_test.cc
    node/node_members_test.cc
    node/node_release_test.cc
    node/node_replication_test.cc
    node/node_test.cc
    node/paused_node_test.cc
    peers/link_losses_test.cc
    peers/liveness_test.cc
    peers/progress_model_test.cc
    peers/progress_test.cc
    peers/read_rounds_test.cc
    policy/election_timer_test.cc
    policy/patience_test.cc
    report/events_test.cc
    report/metrics_test.cc
    report/proposal_failure_test.cc
    state/any_peers_test.cc
    state/append_test.cc
    state/candidate_test.cc
    state/heartbeat_test.cc
    state/hints_test.cc
    state/identity_test.cc
    state/install_snapshot_test.cc
    state/leadership_test.cc
    state/log_beginning_test.cc
    state/members_test.cc
    state/membership_test.cc
    state/options_test.cc
    state/pre_vote_test.cc
    state/proposals_test.cc
    state/propose_test.cc
    state/reads_test.cc
    state/release_test.cc
    state/replication_options_test.cc
    state/replication_test.cc
    state/request_vote_test.cc
    state/terms_test.cc
    state/transfer_test.cc
    transport/rpc_transport_test.cc
    transport/wire_test.cc
  USES raft_metrics raft_sim rapidcheck)
target_link_options(raft_tests PRIVATE -Wl,--export-dynamic-symbol=io_uring_submit)
set_source_files_properties(disk/disk_faults.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # macros
target_compile_definitions(raft_tests PRIVATE
  RAFT_OPERATIONS="${PROJECT_SOURCE_DIR}/docs/reference/limits.md")

# Without the whole library, so that it builds quickly with ThreadSanitizer.
coracle_test(table_tests SOURCES table/table_test.cc ${PROJECT_SOURCE_DIR}/raft/table/table_tree.cc
  USES runtime rapidcheck)
coracle_test(raft_sqlite_test PART long:system SOURCES map/sqlite_test.cc USES raft sqlite)

coracle_test(raft_sim_tests
  SOURCES
    sim/cluster_test.cc
    sim/commit_path_test.cc
    sim/determinism_test.cc
    sim/history_test.cc
    sim/large_packets_test.cc
    sim/linearizability_property_test.cc
    sim/linearizability_test.cc
    sim/log_invariants_test.cc
    sim/map_verdict_test.cc
    sim/messages_test.cc
    sim/method_names_test.cc
    sim/replication_test.cc
    sim/scenarios_test.cc
    sim/script_test.cc
    sim/service_test.cc
    sim/slow_service_test.cc
    sim/statistics_test.cc
  USES raft_sim rapidcheck)
target_compile_definitions(raft_sim_tests PRIVATE
  SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}/scenarios" LESSONS="${PROJECT_SOURCE_DIR}/raft/lessons")

coracle_test(raft_node_tests
  SOURCES
    machine/timer_store_test.cc
    map/map_events_test.cc
    node/abandoned_restore_test.cc
    node/clocks_test.cc
    node/database_test.cc
    node/local_waits_test.cc
    node/quick_start_test.cc
    node/timers_test.cc
    node/watches_test.cc
    node/while_leading_test.cc
  USES raft net_sim)

coracle_test(raft_service_tests
  SOURCES
    service/api_test.cc
    service/apply_turns_test.cc
    service/bugs_test.cc
    service/callers_test.cc
    service/large_state_test.cc
    service/leader_gaps_test.cc
    service/mistakes_test.cc
    service/overload_test.cc
    service/replicas_test.cc
    service/server_history_test.cc
  USES service)
coracle_test(raft_modeling_tests
  SOURCES
    service/layout_test.cc
    service/migrations_test.cc
    service/modeling_mistakes_test.cc
    service/newer_clients_test.cc
  USES service)
coracle_test(store_tests SOURCES store/lock_seeds_test.cc store/lock_test.cc store/methods_test.cc
  USES store net_sim)
coracle_test(whole_server_tests PART apps SOURCES service/whole_server_test.cc USES service)
