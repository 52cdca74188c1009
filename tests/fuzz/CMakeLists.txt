# The programs that libFuzzer runs: a separate project, because it needs clang, and flags that
# nothing else has. tests/fuzz/run configures and builds it in build/fuzz.
cmake_minimum_required(VERSION 3.25)
project(CoracleFuzz LANGUAGES CXX)
include(../../cmake/dependencies.cmake)
include(../../cmake/coracle_headers.cmake)

find_program(ccache ccache)
if(ccache)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${ccache})
endif()
cmake_path(GET CMAKE_CURRENT_SOURCE_DIR PARENT_PATH tests)
cmake_path(GET tests PARENT_PATH root)
set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_EXTENSIONS OFF)
coracle_link_headers(${root} ${PROJECT_BINARY_DIR}/include)
include_directories(${root} ${PROJECT_BINARY_DIR}/include)
add_compile_options(-O1 -g1 -ffunction-sections -fdata-sections
  -fsanitize=address,undefined,fuzzer-no-link -fno-sanitize=vptr -fno-sanitize-recover=all)

# fuzzed(NAME FOLDER SOURCE...): sources in which libFuzzer observes every branch. None of them may
# need a loop: anything else that they refer to is left out when the programs are linked.
function(fuzzed name folder)
  list(TRANSFORM ARGN PREPEND ${root}/${folder}/)
  add_library(${name} STATIC ${ARGN})
  set_target_properties(${name} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 12)
  target_link_libraries(${name} PUBLIC ${CORACLE_DEPENDENCY_msgpack} ${CORACLE_DEPENDENCY_spdlog}
    ${CORACLE_DEPENDENCY_xxhash} ${CORACLE_DEPENDENCY_uv})
endfunction()

fuzzed(fuzzed_runtime runtime basics/error.cc core/frame_pool.cc core/home.cc basics/quote.cc basics/random.cc
  basics/plain_text.cc basics/duration_text.cc basics/written_date.cc ../tests/fuzz/failed_check.cc)
fuzzed(fuzzed_net net core/address.cc msgpack/describe_value.cc core/host_port.cc rpc/message_decoder.cc
  rpc/message_frame.cc msgpack/packer.cc rpc/read_buffer.cc rpc/rpc_fault.cc rpc/rpc_message.cc msgpack/unpacker.cc
  msgpack/codec.cc msgpack/stack_room.cc msgpack/value_header.cc msgpack/value_scanner.cc msgpack/named_fields.cc)
file(GLOB state_sources RELATIVE ${root}/raft CONFIGURE_DEPENDS ${root}/raft/state/*.cc
  ${root}/raft/identity/*.cc ${root}/raft/log/*.cc ${root}/raft/peers/*.cc ${root}/raft/policy/*.cc
  ${root}/raft/advice/*.cc ${root}/raft/delays/*.cc)
list(FILTER state_sources EXCLUDE REGEX wall_clocks)  # it reads the clocks of a loop
fuzzed(fuzzed_raft raft ${state_sources} machine/sessions.cc disk/entry_index.cc report/events.cc disk/hard_state.cc
  disk/log_record.cc disk/log_scan.cc disk/log_segment.cc disk/release_0_0.cc
  report/proposal_errors.cc map/map_command.cc transport/wire.cc)
fuzzed(fuzzed_http net http_wire/http_grammar.cc http/http_parser.cc http/http_range.cc
  http/http_reader.cc http/http_repair.cc http/http_url.cc http/http_message.cc
  json/base64.cc json/time_text.cc json/json_reader.cc json/json_writer.cc json/shape.cc json/syntax_error.cc
  http_wire/deflate.cc http/form_parser.cc http/http_compression.cc http/http_cookies.cc http_wire/http_fields.cc
  http/http_redirects.cc websocket/frames.cc websocket/handshake.cc websocket/payload.cc
  grpc/grpc_status.cc grpc/wire.cc)
target_sources(fuzzed_http PRIVATE ${coracle_llhttp_objects})
target_link_libraries(fuzzed_http PUBLIC fuzzed_net ${CORACLE_DEPENDENCY_llhttp} ${CORACLE_DEPENDENCY_zlib}
  ${CORACLE_DEPENDENCY_simdjson})
target_link_libraries(fuzzed_net PUBLIC fuzzed_runtime)
target_link_libraries(fuzzed_raft PUBLIC fuzzed_net)

foreach(source addresses_fuzz.cc disk_fuzz.cc http_fuzz.cc map_fuzz.cc messages_fuzz.cc peers_fuzz.cc
    stream_fuzz.cc grpc_fuzz.cc json_fuzz.cc web_fuzz.cc websocket_fuzz.cc)
  cmake_path(GET source STEM harness)
  add_executable(${harness} ${source})
  target_link_libraries(${harness} fuzzed_raft fuzzed_http)
  target_link_options(${harness} PRIVATE -fsanitize=address,undefined,fuzzer -Wl,--gc-sections)
endforeach()
execute_process(COMMAND ${root}/cmake/unpack libwslay-dev libwslay1 OUTPUT_VARIABLE wslay
  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
target_include_directories(websocket_fuzz SYSTEM PRIVATE ${wslay}/usr/include)
target_link_directories(websocket_fuzz PRIVATE ${wslay}/usr/lib/${CMAKE_LIBRARY_ARCHITECTURE})
target_link_libraries(websocket_fuzz wslay)
add_executable(seeds seeds.cc)
target_link_libraries(seeds fuzzed_raft)
target_link_options(seeds PRIVATE -fsanitize=address,undefined,fuzzer-no-link -Wl,--gc-sections)
