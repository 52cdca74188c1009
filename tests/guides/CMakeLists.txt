# Tests the guides: each C++ block of a page is compiled and run, and its output is compared with
# the page. One program and one test for each page.
find_package(Python3 COMPONENTS Interpreter REQUIRED)

# coracle_guide(http docs/guide/http.md USES http json): the page, from the root of the tree, and
# the libraries that only this page uses. RECORDED: the page of a release, from the folder in which
# the releases are unpacked. DEPENDS: its archive, because unpacked files keep their old time.
# PART: of the tests; by default long:guides.
function(coracle_guide name page)
  cmake_parse_arguments(PARSE_ARGV 2 guide "" "RECORDED;PART" "DEPENDS;USES")
  if(NOT guide_PART)
    set(guide_PART long:guides)
  endif()
  set(folder ${PROJECT_SOURCE_DIR}/tests/guides)
  set(checker ${folder}/check.py)
  set(made ${CMAKE_CURRENT_BINARY_DIR}/guide_${name}.cc)
  set(pages ${PROJECT_SOURCE_DIR})
  set(which ${page})
  if(guide_RECORDED)
    set(pages ${guide_RECORDED})
    list(APPEND which --recorded ${pages})
  endif()
  add_custom_command(OUTPUT ${made} VERBATIM
    COMMAND Python3::Interpreter -B ${checker} source ${which} ${made}
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    DEPENDS ${pages}/${page} ${guide_DEPENDS}
      ${checker} ${folder}/page.py ${folder}/source.py
    COMMENT "Extracting the programs from ${page}")
  coracle_app(guide_${name} SOURCES ${made} USES raft_sim ${guide_USES})
  # These programs run once, so only their compile time matters. Because of #line, g++ treats a page
  # as a header, and warns about things that only headers must not have.
  target_compile_options(guide_${name} PRIVATE -O0 -g0
    $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  set(options)
  if(CORACLE_DEBUG_CHECKS)
    list(APPEND options --debug-checks)
  endif()
  add_test(NAME guides:${page} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    COMMAND Python3::Interpreter -B ${checker} run ${which} --program $<TARGET_FILE:guide_${name}>
      --compiler ${CMAKE_CXX_COMPILER} --include ${PROJECT_BINARY_DIR}/include
      --build ${PROJECT_BINARY_DIR} ${options})
  # If the kernel does not allow private networks, the tests share port 7000 and run one at a time.
  set_tests_properties(guides:${page} PROPERTIES TIMEOUT 300 RESOURCE_LOCK guides)
  coracle_test_part(${guide_PART} PROGRAMS guide_${name} TESTS guides:${page})
endfunction()

coracle_guide(root README.md)
coracle_guide(runtime docs/guide/runtime.md)
coracle_guide(runtime_internals docs/internals/runtime.md)
coracle_guide(cancellation docs/guide/cancellation.md)
coracle_guide(recipes docs/guide/recipes.md USES http)
target_compile_options(guide_recipes PRIVATE ${coracle_options_for_gdb})
coracle_guide(libraries docs/guide/c-libraries.md)
coracle_guide(net docs/guide/networking.md USES metrics tls)
if(TARGET coracle_grpc)
  coracle_guide(http docs/guide/http.md USES http2)
  coracle_guide(grpc docs/guide/grpc.md)
  coracle_add_grpc(guide_grpc ../../apps/examples/grpc/ticker.proto IMPORT_DIRS ../../apps/examples/grpc)
endif()
coracle_guide(databases docs/guide/databases.md)
coracle_guide(websockets docs/guide/websockets.md USES http)
coracle_guide(simulation docs/guide/simulation.md)
coracle_guide(raft docs/guide/raft.md)
coracle_guide(program docs/guide/service.md USES program)
coracle_guide(simulating docs/guide/simulating-a-service.md USES program)
coracle_guide(callers docs/guide/callers.md USES program)
coracle_guide(leases docs/guide/leases-and-watches.md USES program)
coracle_guide(election docs/guide/leader-election.md)
coracle_guide(database docs/guide/state-in-a-database.md USES program)
coracle_guide(large_state docs/guide/large-state.md USES program)
coracle_guide(modeling docs/guide/modeling-your-state.md USES program)
coracle_guide(upgrades docs/guide/versioning-your-service.md USES program)

# The commands for operators work on the service of docs/guide/raft.md.
set(service_test ${CMAKE_CURRENT_SOURCE_DIR}/service_test.py)
add_custom_command(OUTPUT service.h VERBATIM
  COMMAND /usr/bin/python3 -B ${service_test} --extract service.h
  DEPENDS ${PROJECT_SOURCE_DIR}/docs/guide/raft.md ${service_test})
coracle_app(guide_service SOURCES service.cc ${CMAKE_CURRENT_BINARY_DIR}/service.h
  USES raft_sim)
target_include_directories(guide_service PRIVATE ${PROJECT_BINARY_DIR})
target_compile_options(guide_service PRIVATE -O0 -g0
  $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
add_test(NAME guides:service COMMAND /usr/bin/python3 -B ${service_test} $<TARGET_FILE:coracle>
  $<TARGET_FILE:guide_service>)
set_tests_properties(guides:service PROPERTIES TIMEOUT 600)
coracle_test_part(long:guides PROGRAMS coracle guide_service TESTS guides:service)

add_test(NAME guides:checker COMMAND Python3::Interpreter -B -m unittest check_test
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
add_test(NAME guides:references COMMAND Python3::Interpreter -B -m unittest references_test
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(guides:checker guides:references PROPERTIES TIMEOUT 300)

# Pages about the program `coracle`.
add_test(NAME guides:cli COMMAND Python3::Interpreter -B ${PROJECT_SOURCE_DIR}/docs/tools/cli.py
  --check $<TARGET_FILE:coracle>)
add_test(NAME guides:getting_started COMMAND Python3::Interpreter -B
  ${CMAKE_CURRENT_SOURCE_DIR}/getting_started_test.py ${PROJECT_BINARY_DIR})
set_tests_properties(guides:cli guides:getting_started PROPERTIES TIMEOUT 120 RESOURCE_LOCK guides)
coracle_test_part(long:guides PROGRAMS coracle coracle_for_demo TESTS guides:cli guides:getting_started)
add_test(NAME guides:wire_protocol COMMAND /usr/bin/python3 -B
  ${CMAKE_CURRENT_SOURCE_DIR}/wire_protocol_test.py $<TARGET_FILE:coracle>)
set_tests_properties(guides:wire_protocol PROPERTIES TIMEOUT 600)
coracle_test_part(long:guides PROGRAMS coracle TESTS guides:wire_protocol)
add_test(NAME guides:log_events COMMAND Python3::Interpreter -B -m unittest log_events_test
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(guides:log_events PROPERTIES TIMEOUT 60)

# These need Doxygen.
foreach(page api options)
  add_test(NAME guides:${page} COMMAND Python3::Interpreter -B -m unittest ${page}_test
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(guides:${page} PROPERTIES TIMEOUT 300 RESOURCE_LOCK doxygen)
endforeach()
coracle_test_part(long:guides TESTS guides:api guides:options)
