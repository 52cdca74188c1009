coracle_test(apps_tests
  SOURCES
    demo_console_test.cc
    duration_text_test.cc
    elections_test.cc
    flags_test.cc
    free_ports_test.cc
    live_view_test.cc
    backup_test.cc
    map_client_test.cc
    map_names_test.cc
    measure_test.cc
    random_script_test.cc
    recorder_test.cc
    replies_test.cc
  USES commands load json
  PROPERTIES ENVIRONMENT "APPS=$<TARGET_FILE_DIR:coracle>")
add_dependencies(apps_tests coracle)

# The commands of `coracle`, with real processes.
coracle_test(commands_tests PART long:commands
  SOURCES
    demo_test.cc
    command_line_test.cc
    forked_client_test.cc
    full_disk_test.cc
    interrupted_test.cc
    kill_test.cc
    log_command_test.cc
    operator_test.cc
    simulation_test.cc
    standard_output_test.cc
    ten_steps_test.cc
    tls_test.cc
  USES load json
  PROPERTIES ENVIRONMENT "APPS=$<TARGET_FILE_DIR:coracle>")
target_compile_definitions(commands_tests PRIVATE
  SCENARIOS_WITH_CLIENTS="${CMAKE_CURRENT_SOURCE_DIR}/scenarios")
add_dependencies(commands_tests coracle echo_server udp_ask)

# The small services in apps/examples/.
coracle_test(examples_tests PART long:examples
  SOURCES
    ${PROJECT_SOURCE_DIR}/apps/examples/chat_room.cc
    ${PROJECT_SOURCE_DIR}/apps/examples/relay.cc
    ${PROJECT_SOURCE_DIR}/apps/examples/time_service.cc
    chat_room_test.cc
    chat_server_test.cc
    echo_server_test.cc
    proxy_test.cc
    relay_chaos_test.cc
    relay_test.cc
    time_service_test.cc
  USES net_sim tls
  PROPERTIES ENVIRONMENT "APPS=$<TARGET_FILE_DIR:coracle>")
add_dependencies(examples_tests chat_server echo_server proxy udp_ask udp_time)

coracle_test(documents_test PART long:examples
  SOURCES ${PROJECT_SOURCE_DIR}/apps/examples/documents.cc documents_test.cc sqlite_test.cc
  USES raft net_sim sqlite)
add_dependencies(documents_test sqlite_documents)

coracle_app(careless_service SOURCES careless_service.cc USES service)
add_test(NAME apps:services COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/services_test.py
  $<TARGET_FILE_DIR:coracle>)
set_tests_properties(apps:services PROPERTIES TIMEOUT 1800)
coracle_test_part(long:examples PROGRAMS bank careless_service coracle jobs outbox TESTS apps:services)

set(callers_test /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/callers_test.py $<TARGET_FILE_DIR:coracle>)
add_test(NAME apps:callers COMMAND ${callers_test} Flags Store)
add_test(NAME apps:web_callers COMMAND ${callers_test} Page TypeScript)
set_tests_properties(apps:callers apps:web_callers PROPERTIES TIMEOUT 900)
coracle_test_part(long:examples PROGRAMS coracle feature_flags TESTS apps:callers)
coracle_test_part(long:browser PROGRAMS coracle feature_flags TESTS apps:web_callers)

if(TARGET etcd_server)
  add_test(NAME apps:etcd COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/etcd_test.py
    $<TARGET_FILE_DIR:coracle>)
  set_tests_properties(apps:etcd PROPERTIES TIMEOUT 1800)
  coracle_test_part(long:examples PROGRAMS etcd_server TESTS apps:etcd)
endif()

# The next version of jobs, whose state, replies and events have a new field.
set(jobs_source ${PROJECT_SOURCE_DIR}/apps/examples/jobs/jobs.cc)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${jobs_source})
file(READ ${jobs_source} jobs_2)
string(REPLACE "worker, result; std::uint64_t token = 0"
  "worker, result; std::uint64_t token = 0, priority = 0" jobs_2 "${jobs_2}")
string(REPLACE "worker, result, token" "worker, result, token, priority" jobs_2 "${jobs_2}")
string(REPLACE "return jobs.main" "jobs.version(2); return jobs.main" jobs_2 "${jobs_2}")
file(CONFIGURE OUTPUT jobs_2.cc CONTENT "@jobs_2@" @ONLY)
coracle_app(jobs_2 SOURCES ${CMAKE_CURRENT_BINARY_DIR}/jobs_2.cc USES service)
add_test(NAME apps:stalled_disk COMMAND /usr/bin/python3 -B
  ${CMAKE_CURRENT_SOURCE_DIR}/stalled_disk_test.py $<TARGET_FILE:coracle>)
set_tests_properties(apps:stalled_disk PROPERTIES TIMEOUT 900 SKIP_RETURN_CODE 77)
coracle_test_part(long:examples PROGRAMS coracle TESTS apps:stalled_disk)

add_test(NAME apps:elections COMMAND /usr/bin/python3 -B
  ${CMAKE_CURRENT_SOURCE_DIR}/elections_test.py $<TARGET_FILE:coracle>)
set_tests_properties(apps:elections PROPERTIES TIMEOUT 900 SKIP_RETURN_CODE 77)
coracle_test_part(long:commands PROGRAMS coracle TESTS apps:elections)

add_test(NAME apps:members COMMAND /usr/bin/python3 -B
  ${CMAKE_CURRENT_SOURCE_DIR}/members_test.py $<TARGET_FILE:coracle>)
set_tests_properties(apps:members PROPERTIES TIMEOUT 900 SKIP_RETURN_CODE 77)
coracle_test_part(long:commands PROGRAMS coracle TESTS apps:members)

add_test(NAME apps:backups COMMAND /usr/bin/python3 -B
  ${CMAKE_CURRENT_SOURCE_DIR}/backups_test.py $<TARGET_FILE:coracle>)
set_tests_properties(apps:backups PROPERTIES TIMEOUT 900)
coracle_test_part(long:commands PROGRAMS coracle TESTS apps:backups)

add_test(NAME apps:slips COMMAND /usr/bin/python3 -B
  ${CMAKE_CURRENT_SOURCE_DIR}/slips_test.py $<TARGET_FILE:coracle>)
set_tests_properties(apps:slips PROPERTIES TIMEOUT 900)
coracle_test_part(long:commands PROGRAMS coracle TESTS apps:slips)

coracle_app(lock_threads SOURCES lock_threads.cc USES store)
add_test(NAME apps:lock COMMAND /usr/bin/python3 -B
  ${CMAKE_CURRENT_SOURCE_DIR}/lock_test.py $<TARGET_FILE:coracle> $<TARGET_FILE:lock_threads>)
set_tests_properties(apps:lock PROPERTIES TIMEOUT 900)
coracle_test_part(long:commands PROGRAMS active_task active_thread coracle lock_threads one_active_copy
  TESTS apps:lock)

add_test(NAME apps:broken_liburing COMMAND /usr/bin/python3 -B
  ${CMAKE_CURRENT_SOURCE_DIR}/broken_liburing_test.py $<TARGET_FILE:coracle>)
set_tests_properties(apps:broken_liburing PROPERTIES TIMEOUT 900)
coracle_test_part(long:commands PROGRAMS coracle TESTS apps:broken_liburing)

add_test(NAME apps:two_clusters COMMAND /usr/bin/python3 -B
  ${CMAKE_CURRENT_SOURCE_DIR}/two_clusters_test.py $<TARGET_FILE:coracle>)
set_tests_properties(apps:two_clusters PROPERTIES TIMEOUT 900)
coracle_test_part(long:commands PROGRAMS coracle TESTS apps:two_clusters)

coracle_app(buggy_shop SOURCES buggy_shop.cc USES service)
if(NOT CORACLE_SANITIZE)  # which ends a crashed process in its own way
  add_test(NAME apps:bugs COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/bugs_test.py
    $<TARGET_FILE:coracle> $<TARGET_FILE:jobs> $<TARGET_FILE:jobs_2> $<TARGET_FILE:buggy_shop>
    $<TARGET_FILE:sqlite_documents>)
  set_tests_properties(apps:bugs PROPERTIES TIMEOUT 900)
  coracle_test_part(long:examples PROGRAMS buggy_shop jobs_2 sqlite_documents TESTS apps:bugs)
endif()

add_test(NAME apps:sqlite_jobs COMMAND /usr/bin/python3 -B
  ${CMAKE_CURRENT_SOURCE_DIR}/sqlite_jobs_test.py $<TARGET_FILE:jobs> $<TARGET_FILE:sqlite_jobs>)
set_tests_properties(apps:sqlite_jobs PROPERTIES TIMEOUT 900)
coracle_test_part(long:examples PROGRAMS jobs sqlite_jobs TESTS apps:sqlite_jobs)

coracle_app(tickets_1 SOURCES tickets_1.cc USES service)
set(tickets_test /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/tickets_test.py
  $<TARGET_FILE:tickets_1> $<TARGET_FILE:tickets>)
add_test(NAME apps:tickets COMMAND ${tickets_test} Tickets)
add_test(NAME apps:field_types COMMAND /usr/bin/python3 -B
  ${CMAKE_CURRENT_SOURCE_DIR}/field_types_test.py ${CMAKE_CXX_COMPILER} ${PROJECT_BINARY_DIR}/include)
set_tests_properties(apps:tickets apps:field_types PROPERTIES TIMEOUT 1800)
coracle_test_part(long:examples PROGRAMS tickets tickets_1 TESTS apps:tickets apps:field_types)
if(NOT CORACLE_SANITIZE AND NOT CMAKE_CROSSCOMPILING)  # which are slow enough to cause elections
  add_test(NAME apps:tickets_under_load COMMAND ${tickets_test} UnderLoad)
  set_tests_properties(apps:tickets_under_load PROPERTIES TIMEOUT 1800 RUN_SERIAL ON)
  coracle_test_part(long:slow PROGRAMS tickets tickets_1 TESTS apps:tickets_under_load)
endif()

# A sanitizer keeps freed memory, and an emulator adds its own.
if(NOT CORACLE_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
  add_test(NAME apps:replay_memory COMMAND /usr/bin/python3 -B
    ${CMAKE_CURRENT_SOURCE_DIR}/replay_memory_test.py $<TARGET_FILE:coracle>)
  set_tests_properties(apps:replay_memory PROPERTIES TIMEOUT 300)
  coracle_test_part(long:commands TESTS apps:replay_memory)
endif()

# Tests names as the system resolves them, if the kernel allows a private network.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
add_test(NAME apps:names
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/names_test.py $<TARGET_FILE:coracle>)
set_tests_properties(apps:names PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 300)

# The pages of `coracle serve --http`, and whether docs/reference/metrics.md lists what they
# contain.
add_test(NAME apps:status_pages
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/status_pages_test.py
    $<TARGET_FILE:coracle>)
set_tests_properties(apps:status_pages PROPERTIES TIMEOUT 600)

# Who may do what with the page of `coracle demo`.
add_test(NAME apps:demo_page
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/demo_page_test.py
    $<TARGET_FILE:coracle>)
set_tests_properties(apps:demo_page PROPERTIES TIMEOUT 600)

add_test(NAME apps:serve_settings
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/serve_settings_test.py
    $<TARGET_FILE:coracle>)
set_tests_properties(apps:serve_settings PROPERTIES TIMEOUT 600)

coracle_test_part(long:commands TESTS apps:names apps:status_pages apps:demo_page apps:serve_settings)
