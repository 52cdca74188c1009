# The same checks on the real back ends and on the simulated ones.
coracle_test(conformance_tests OPTIMIZED PART long:system
  SOURCES
    connections.cc
    datagrams.cc
    datagrams_test.cc
    files.cc
    files_test.cc
    loops.cc
    loops_test.cc
    scenario_run.cc
    sending.cc
    streams.cc
    streams_test.cc
    tcp_only.cc
    unix_only.cc
  USES net_sim tls)
