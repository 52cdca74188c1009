# Only built when it is asked for, because that downloads Debian's package with etcd's .proto files.
set(protos ${CMAKE_CURRENT_BINARY_DIR}/kv.proto ${CMAKE_CURRENT_BINARY_DIR}/rpc.proto)
add_custom_command(OUTPUT ${protos} DEPENDS protos VERBATIM
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/protos ${CMAKE_CURRENT_BINARY_DIR})

coracle_app(etcd_server
  SOURCES
    api.cc
    gateway.cc
    grpc.cc
    history.cc
    main.cc
    member.cc
    simulation.cc
    store.cc
    transactions.cc
    watches.cc
  USES service zlib)
coracle_add_grpc(etcd_server ${protos} IMPORT_DIRS ${CMAKE_CURRENT_BINARY_DIR})
set_target_properties(etcd_server PROPERTIES EXCLUDE_FROM_ALL ON
  RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/apps)
