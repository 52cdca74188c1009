coracle_test(net_tests
  SOURCES
    address_test.cc
    after_fork_test.cc
    backlog_test.cc
    buffered_reader_test.cc
    buffered_writer_test.cc
    cores_test.cc
    descriptors_test.cc
    faults_of_handlers_test.cc
    held_bytes_test.cc
    home_test.cc
    linger_test.cc
    listen_all_test.cc
    many_connections_test.cc
    metrics/metrics_test.cc
    net_sweep_test.cc
    resolve_test.cc
    rpc/codec_test.cc
    rpc/decoding_limits_test.cc
    rpc/message_decoder_test.cc
    rpc/message_writer_test.cc
    rpc/msgpack_interop_test.cc
    rpc/rpc_call_test.cc
    rpc/rpc_guard_test.cc
    rpc/rpc_hostile_test.cc
    rpc/rpc_message_test.cc
    rpc/rpc_python_test.cc
    rpc/rpc_reserved_test.cc
    rpc/rpc_sweep_test.cc
    rpc/rpc_udp_test.cc
    rpc/redialer_test.cc
    select_sockets_test.cc
    serve_rejects_test.cc
    serve_test.cc
    shortage_test.cc
    sim/byte_queue_test.cc
    sim/connect_test.cc
    sim/crash_test.cc
    sim/datagrams_test.cc
    sim/determinism_test.cc
    sim/faults_test.cc
    sim/metrics_test.cc
    sim/network_test.cc
    sim/rpc_leaving_test.cc
    sim/rpc_overload_test.cc
    sim/rpc_udp_test.cc
    sim/silent_clients_test.cc
    sim/sweep_test.cc
    sim/unix_test.cc
    sim/wire_test.cc
    stop_test.cc
    stream_end_test.cc
    stream_test.cc
    tcp_test.cc
    udp_test.cc
    unix_peer_test.cc
    unix_test.cc
    write_file_test.cc
  USES http metrics net_sim tls msgpack rapidcheck)
target_compile_definitions(net_tests PRIVATE
  NET_TESTS_COMPILER="${CMAKE_CXX_COMPILER}" NET_TESTS_INCLUDE="${PROJECT_BINARY_DIR}/include")

# Replaces the allocator.
coracle_test(net_steady_state_test OPTIMIZED PART long:system
  SOURCES steady_state_test.cc USES net tls)

# Replaces connect.
coracle_test(net_connect_test PART long:system SOURCES connect_test.cc USES net)

# Replaces accept4.
coracle_test(net_accept4_test PART long:system SOURCES accept4_test.cc USES net)

# Replaces recv.
coracle_test(net_readiness_test PART long:system SOURCES readiness_test.cc USES net tls)

# Replaces sendmmsg.
coracle_test(net_udp_sendmmsg_test PART long:system SOURCES udp_sendmmsg_test.cc USES net)

# Moves into network namespaces of its own.
coracle_test(net_udp_lan_test PART long:system SOURCES udp_lan_test.cc USES net)

# Socket activation and the readiness message.
coracle_app(managed_partner SOURCES managed_partner.cc USES net)
find_package(Python3 COMPONENTS Interpreter REQUIRED)
add_test(NAME net:service_manager
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/service_manager_test.py
    $<TARGET_FILE:managed_partner> $<TARGET_FILE:coracle>)
set_tests_properties(net:service_manager PROPERTIES TIMEOUT 600)
coracle_test_part(long:commands PROGRAMS managed_partner TESTS net:service_manager)

coracle_test(tls_tests
  SOURCES
    http/https_test.cc
    tls/handshake_turns_test.cc
    tls/tls_cut_test.cc
    tls/tls_names_test.cc
    tls/tls_openssl_test.cc
    tls/tls_renewal_test.cc
    tls/tls_stop_test.cc
    tls/tls_test.cc
  USES http net_sim tls)

if(TARGET coracle_http)
  coracle_test(http_tests
    SOURCES
      http/dates_test.cc
      http/exact_values_test.cc
      http/http_client_test.cc
      http/http_curl_test.cc
      http/http_files_test.cc
      http/http_hooks_test.cc
      http/http_json_test.cc
      http/json_syntax_test.cc
      http/http_life_test.cc
      http/http_limits_test.cc
      http/http_memory_test.cc
      http/http_reader_test.cc
      http/http_reuse_test.cc
      http/http_server_test.cc
      http/http_sweep_test.cc
    USES http net_sim)

  coracle_test(web_tests
    SOURCES
      http/http_detours_test.cc
      http/http_forms_test.cc
      http/http_gzip_test.cc
      websocket/rfc_client_test.cc
      websocket/rfc_server_test.cc
      websocket/websocket_life_test.cc
    USES http net_sim)

  # With other people's programs: nginx, curl and Node.js, and Chromium.
  coracle_app(http_partner SOURCES http/http_partner.cc USES http)
  add_test(NAME http:programs WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    COMMAND Python3::Interpreter -B -m tests.net.http.programs_test $<TARGET_FILE:http_partner>)
  add_test(NAME http:chromium
    COMMAND ${PROJECT_SOURCE_DIR}/tests/page/browser/run $<TARGET_FILE:http_partner> http)
  set_tests_properties(http:programs http:chromium PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 600)
  coracle_test_part(long:browser PROGRAMS http_partner chat_server websocket_echo TESTS http:programs http:chromium)
endif()

if(TARGET coracle_http2)
  coracle_test(http2_tests SOURCES http2/floods_test.cc http2/http2_test.cc http2/readers_test.cc
    USES http2 net_sim tls)
endif()

if(TARGET coracle_grpc)
  add_library(grpc_interop STATIC grpc/interop_client.cc grpc/interop_service.cc)
  coracle_compile_options(grpc_interop)
  coracle_add_grpc(grpc_interop grpc/interop.proto IMPORT_DIRS grpc)
  coracle_test(grpc_tests SOURCES grpc/calls_test.cc grpc/channel_test.cc grpc/client_life_test.cc
    grpc/service_test.cc USES net_sim program tls)
  coracle_app(grpc_partner SOURCES grpc/grpc_partner.cc USES tls)
  foreach(target grpc_interop grpc_partner)
    target_compile_options(${target} PRIVATE ${coracle_test_options})
  endforeach()
  foreach(target grpc_tests grpc_partner)
    target_link_libraries(${target} PRIVATE grpc_interop)
  endforeach()
  add_test(NAME grpc:programs WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    COMMAND /usr/bin/python3 -B -m tests.net.grpc.programs_test ${PROJECT_BINARY_DIR})
  set_tests_properties(grpc:programs PROPERTIES TIMEOUT 600)
  coracle_test_part(long:browser PROGRAMS grpc_partner grpc_stock http_server TESTS grpc:programs)
endif()

coracle_test(net_codec_variant_test SOURCES rpc/codec_variant_test.cc USES net)
