# net: byte streams and RPC over the runtime. Does not depend on raft.
coracle_library(net
  SOURCES
    core/address.cc
    core/back_end.cc
    core/buffered_reader.cc
    core/buffered_writer.cc
    core/connector.cc
    core/datagram.cc
    core/handshake_turns.cc
    core/held_bytes.cc
    core/host_port.cc
    core/listen_all.cc
    core/listener_core.cc
    core/resolve.cc
    core/serve.cc
    core/service_manager.cc
    core/silent_clients.cc
    core/statistics.cc
    core/stream.cc
    core/stream_core.cc
    core/stream_file.cc
    core/tcp.cc
    core/tcp_core.cc
    core/udp.cc
    core/udp_core.cc
    core/unix.cc
    core/unix_core.cc
    msgpack/codec.cc
    msgpack/describe_value.cc
    msgpack/named_fields.cc
    msgpack/outline.cc
    msgpack/packer.cc
    msgpack/stack_room.cc
    msgpack/unpacker.cc
    msgpack/value_header.cc
    msgpack/value_scanner.cc
    rpc/datagram_decoder.cc
    rpc/message_decoder.cc
    rpc/message_frame.cc
    rpc/message_reader.cc
    rpc/message_writer.cc
    rpc/read_buffer.cc
    rpc/redialer.cc
    rpc/rpc_call.cc
    rpc/rpc_client.cc
    rpc/rpc_client_core.cc
    rpc/rpc_connection.cc
    rpc/rpc_datagrams.cc
    rpc/rpc_fault.cc
    rpc/rpc_link.cc
    rpc/rpc_message.cc
    rpc/rpc_peer.cc
    rpc/rpc_reply.cc
    rpc/rpc_server.cc
    uv/inherited_sockets.cc
    uv/lookup_threads.cc
    uv/page_cache.cc
    uv/tcp_info.cc
    uv/udp_source.cc
    uv/uv_connect.cc
    uv/uv_listener.cc
    uv/uv_net.cc
    uv/uv_resolve.cc
    uv/uv_stream.cc
    uv/uv_tcp.cc
    uv/uv_tcp_listener.cc
    uv/uv_udp.cc
    uv/uv_unix.cc
    uv/uv_unix_listener.cc
  HEADERS
    address.h
    buffered_reader.h
    buffered_writer.h
    codec.h
    connection_lifetime.h
    core/connector.h
    core/database_values.h
    core/held_bytes.h
    core/listener_core.h
    core/number_text.h
    core/serve_handler.h
    core/stream_core.h
    core/tcp_core.h
    core/udp_core.h
    core/unix_core.h
    datagram.h
    encryption.h
    fields.h
    host_port.h
    keep_alive.h
    listener.h
    message_limits.h
    msgpack/no_codec.h
    msgpack/outline.h
    msgpack/value_header.h
    packer.h
    percent_encode.h
    reserved_method.h
    resolve.h
    rpc.h
    rpc/buffer_pool.h
    rpc/rpc_call.h
    rpc/rpc_message.h
    rpc/rpc_method.h
    rpc_client.h
    rpc_fault.h
    rpc_peer.h
    rpc_server.h
    segment_counts.h
    serve.h
    service_manager.h
    statistics.h
    stream.h
    tcp.h
    udp.h
    unix.h
    unpacker.h
  USES runtime uv msgpack spdlog)
set_source_files_properties(uv/tcp_info.cc PROPERTIES
  SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)

# TLS with OpenSSL.
if(DEFINED CORACLE_DEPENDENCY_openssl)
  coracle_library(tls
    SOURCES
      tls/certificate_authority.cc
      tls/tls.cc
      tls/certificate.cc
      tls/pem_file.cc
      tls/tls_core.cc
      tls/tls_files.cc
      uv/local_files.cc
    HEADERS
      certificate_authority.h
      tls.h
    USES net openssl)
endif()

# The network between simulated hosts, for tests: the simulated back end of net.
coracle_library(net_sim
  SOURCES
    sim/byte_queue.cc
    sim/connection.cc
    sim/datagram_socket.cc
    sim/datagrams.cc
    sim/fabric.cc
    sim/flow.cc
    sim/kernel.cc
    sim/local_names.cc
    sim/local_stream.cc
    sim/network.cc
    sim/path.cc
    sim/sim_connect.cc
    sim/sim_listener.cc
    sim/sim_lookup.cc
    sim/sim_net.cc
    sim/sim_stream.cc
    sim/sim_tcp.cc
    sim/sim_tcp_listener.cc
    sim/sim_udp.cc
    sim/sim_unix.cc
  HEADERS
    sim/network.h
  USES net runtime_sim)

# HTTP/1.1. If possible, llhttp is compiled into this library, so that users need no copy of it.
if(DEFINED CORACLE_DEPENDENCY_llhttp AND DEFINED CORACLE_DEPENDENCY_zlib
   AND DEFINED CORACLE_DEPENDENCY_simdjson)
  coracle_library(http
    SOURCES
      http_wire/deflate.cc
      http/form_parser.cc
      http/gzip_body.cc
      http/http_client_connection.cc
      http/http_client_upgrade.cc
      http/http_compression.cc
      http/http_connection.cc
      http/http_connection_end.cc
      http/http_connection_sending.cc
      http/http_connection_upgrade.cc
      http/http_cookies.cc
      http/http_date.cc
      http/http_exchange.cc
      http/http_exchange_sending.cc
      http_wire/http_fields.cc
      http/http_form.cc
      http_wire/http_grammar.cc
      http/http_parser.cc
      http/http_preconditions.cc
      http/http_proxies.cc
      http/http_range.cc
      http/http_reader.cc
      http/http_redirects.cc
      http/http_repair.cc
      http/http_routes.cc
      http/http_upload.cc
      http/http_url.cc
      http/http_client.cc
      http/http_files.cc
      http/http_expiry.cc
      http/http_json.cc
      http/http_message.cc
      http/http_request.cc
      http/http_server.cc
      json/base64.cc
      json/time_text.cc
      json/json_reader.cc
      json/json_writer.cc
      json/shape.cc
      json/syntax_error.cc
      websocket/frames.cc
      websocket/handshake.cc
      websocket/payload.cc
      websocket/websocket.cc
      websocket/websocket_core.cc
      websocket/websocket_group.cc
      websocket/websocket_receiving.cc
      websocket/websocket_sending.cc
      ${coracle_llhttp_objects}
    HEADERS
      http.h
      http_client.h
      http_files.h
      http_form.h
      http_json.h
      http_message.h
      http_request.h
      http_server.h
      http_version.h
      json.h
      json/shape.h
      binary_string.h
      quoted_integer.h
      websocket.h
    USES net llhttp zlib simdjson spdlog json)
endif()

if(TARGET coracle_http AND DEFINED CORACLE_DEPENDENCY_nghttp2)
  coracle_library(http2
    SOURCES
      http2/client_session.cc
      http2/http2.cc
      http2/server_exchange.cc
      http2/server_session.cc
      http2/session.cc
      http2/stream.cc
    HEADERS
      http2.h
    USES http nghttp2)
endif()

if(TARGET coracle_http2 AND DEFINED CORACLE_DEPENDENCY_protobuf)
  coracle_library(grpc
    SOURCES
      grpc/built_in_services.cc
      grpc/client_call.cc
      grpc/grpc_channel.cc
      grpc/grpc_server.cc
      grpc/grpc_status.cc
      grpc/wire.cc
    HEADERS
      grpc_client.h
      grpc_server.h
      grpc_status.h
    USES http2 protobuf)
  target_link_libraries(coracle_grpc INTERFACE ${CORACLE_DEPENDENCY_protobuf})
  add_executable(protoc-gen-coracle grpc/plugin.cc)
  add_executable(Coracle::grpc_plugin ALIAS protoc-gen-coracle)
  target_compile_features(protoc-gen-coracle PRIVATE cxx_std_20)
  coracle_file_names(protoc-gen-coracle)
  target_link_libraries(protoc-gen-coracle PRIVATE ${PROTOC_LIBRARY} ${CORACLE_DEPENDENCY_protobuf})
  set_target_properties(protoc-gen-coracle PROPERTIES EXPORT_NAME grpc_plugin)
  coracle_only_if_needed(protoc-gen-coracle)
  add_dependencies(coracle_libraries protoc-gen-coracle)
  if(CORACLE_INSTALL)
    install(TARGETS protoc-gen-coracle EXPORT CoracleTargets)
  endif()
endif()

# The same numbers as text for Prometheus, and those of services.
if(DEFINED CORACLE_DEPENDENCY_prometheus)
  coracle_library(metrics SOURCES metrics/metric_writer.cc metrics/metrics.cc
    HEADERS
      metrics.h
    USES net prometheus)
endif()

# Clients of databases. They consist of headers, so only programs that use one need its C library.
coracle_client_library(postgres
  HEADERS
    postgres.h
    postgres/link.h
    postgres/servers.h
    postgres/session.h
    postgres_result.h
  USES libpq)
coracle_client_library(redis
  HEADERS
    redis.h
    redis/link.h
    redis/session.h
    redis/transaction_owner.h
    redis/unconfirmed.h
    redis_reply.h
  USES hiredis)
