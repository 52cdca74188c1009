# bench: the benchmarks, and the peers that they compare with. bench/run builds and runs all of it.
coracle_bench(echo_load SOURCES echo/load.cc USES openssl)
coracle_bench(peer_uv SOURCES echo/peer_uv.cc USES uv openssl)
coracle_bench(peer_asio SOURCES echo/peer_asio.cc USES asio openssl)
coracle_bench(echo_coracle SOURCES echo/echo_coracle.cc USES net tls)
coracle_bench(echo_cores SOURCES echo/echo_cores.cc USES net)

coracle_bench(http_coracle SOURCES http/http_coracle.cc USES http)

coracle_bench(websocket_load SOURCES websocket/load.cc)
coracle_bench(websocket_coracle SOURCES websocket/websocket_coracle.cc USES http)
# Its benchmark builds it, and leaves it out if there is no Boost.
add_executable(websocket_peer_beast EXCLUDE_FROM_ALL websocket/peer_beast.cc)
target_compile_features(websocket_peer_beast PRIVATE cxx_std_20)

coracle_bench(rpc_load SOURCES rpc/load.cc USES net)
coracle_bench(rpc_server SOURCES rpc/server.cc USES net)

if(TARGET coracle_grpc)
  coracle_bench(http2_coracle SOURCES http/http2_coracle.cc USES http2)
  coracle_bench(grpc_coracle SOURCES rpc/grpc_coracle.cc)
  coracle_add_grpc(grpc_coracle rpc/grpc/echo.proto)
  coracle_bench(grpc_load_coracle SOURCES rpc/grpc_load_coracle.cc)
  coracle_add_grpc(grpc_load_coracle rpc/grpc/echo.proto)
endif()

# Their compile time is measured, not their speed.
coracle_bench(compile_echo_coracle SOURCES compile/echo_coracle.cc USES net)
coracle_bench(compile_peer_asio SOURCES compile/peer_asio.cc USES asio)

coracle_bench(udp_load SOURCES udp/load.cc)
coracle_bench(udp_peer_raw SOURCES udp/peer_raw.cc)
coracle_bench(udp_peer_uv SOURCES udp/peer_uv.cc USES uv)
coracle_bench(udp_peer_asio SOURCES udp/peer_asio.cc USES asio)
coracle_bench(udp_echo_coracle SOURCES udp/echo_coracle.cc USES net)

# Preloaded into the echo servers; it forwards to glibc's allocator.
add_library(count_allocations SHARED echo/count_allocations.cc)
target_compile_features(count_allocations PRIVATE cxx_std_20)

coracle_bench(bench_micro
  SOURCES micro/main.cc micro/floor.cc micro/peer_uv.cc micro/peer_asio.cc
          micro/coracle_channel.cc micro/coracle_tasks.cc micro/coracle_time.cc
  USES runtime benchmark uv asio)
# Contenders are compiled separately, because what g++ inlines depends on the size of the whole
# file.
set_target_properties(bench_micro PROPERTIES UNITY_BUILD OFF)

coracle_bench(bench_election SOURCES election/cluster.cc election/main.cc USES raft net runtime)
coracle_bench(bench_election_sim SOURCES election_sim/main.cc USES raft_sim)
coracle_bench(bench_simulator SOURCES simulator/main.cc USES raft_sim)
coracle_bench(bench_service SOURCES service/main.cc USES raft net runtime)
coracle_bench(commit_server SOURCES commit/server.cc USES program)
coracle_bench(commit_load SOURCES commit/load.cc USES net runtime)
coracle_bench(features_library SOURCES features/library.cc USES http)
coracle_bench(features_locks SOURCES features/locks.cc USES store)
coracle_bench(features_layouts SOURCES features/layouts.cc USES program)
coracle_bench(groups_server SOURCES groups/server.cc USES raft net runtime)
coracle_bench(overload_server SOURCES overload/server.cc USES program)
coracle_bench(overload_load SOURCES overload/load.cc USES http)
coracle_bench(snapshot_load SOURCES snapshot/load.cc USES map_client program raft net runtime)
coracle_bench(snapshot_scheduler SOURCES snapshot/scheduler.cc USES program)
coracle_bench(snapshot_table SOURCES snapshot/table.cc USES raft)
coracle_bench(failover_load SOURCES failover/load.cc USES map_client program raft net runtime)
coracle_bench(hold_syncs SOURCES failover/hold_syncs.cc)
coracle_bench(strangers_storm SOURCES strangers/storm.cc USES map_client raft net tls runtime)
coracle_bench(commit_raw_disk SOURCES commit/raw_disk.cc USES runtime)
