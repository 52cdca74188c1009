# apps: small example services, and the program `coracle` with the demo cluster.

# The command-line parser of all programs. Only flags.cc includes CLI11, which is slow to compile.
add_library(coracle_flags STATIC flags.cc standard_output.cc)
coracle_compile_options(coracle_flags)
target_compile_options(coracle_flags PRIVATE -O0)  # halves the compile time; runs only once per start
coracle_use(coracle_flags runtime cli11)

# The page that shows a cluster in the browser: its files become part of the program. Each module
# comes after those that it imports.
set(page_files elements.js words.js model.js release.js recording.js statistics.js paper.js
  election_model.js series.js frames.js flights.js pace.js ring.js server_panel.js latency.js logs.js
  timeline.js view.js controls.js live.js lesson.js player.js main.js)
set(page_document ${CMAKE_CURRENT_BINARY_DIR}/page/document.cc)
list(TRANSFORM page_files PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/page/ OUTPUT_VARIABLE page_paths)
list(JOIN page_files "," page_files)
add_custom_command(OUTPUT ${page_document}
  COMMAND ${CMAKE_COMMAND} -D FILES=${page_files} -D OUTPUT=${page_document} -P page/embed.cmake
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
  DEPENDS ${page_paths} page/embed.cmake page/index.html page/style.css
  VERBATIM)
set_source_files_properties(${page_document} PROPERTIES COMPILE_OPTIONS -Wno-overlength-strings)
add_library(coracle_page STATIC page/json.cc page/leader_gaps.cc page/page.cc page/page_index.cc
  page/records.cc ${page_document})
coracle_compile_options(coracle_page)
coracle_use(coracle_page raft json)

# The parts of the program `coracle` that its tests use, too.
add_library(coracle_demo STATIC
  cli/demo/browser_feed.cc
  cli/demo/demo_cluster.cc
  cli/demo/demo_console.cc
  cli/demo/demo_log.cc
  cli/demo/demo_page.cc
  cli/demo/demo_server.cc
  cli/demo/demo_trials.cc
  cli/demo/live_view.cc
  cli/demo/server_observer.cc
  cli/flags/members_flag.cc
  cli/flags/timing_flags.cc
  cli/map/map_client.cc
  cli/map/map_messages.cc
  cli/map/map_server.cc
  cli/map/map_service.cc
  cli/map/map_text.cc
  cli/pipe_lines.cc
  cli/server_status.cc
  cli/status_pages.cc)
coracle_compile_options(coracle_demo)
# A quarter faster to compile than with -O2, for the first start of apps/demo.
target_compile_options(coracle_demo PRIVATE $<$<CONFIG:Release>:-O1>)
coracle_use(coracle_demo raft raft_metrics http flags json page)

# Records simulated runs for the page.
add_library(coracle_recorder STATIC
  recorder/cables.cc
  recorder/fault_sentences.cc
  recorder/messages_in_flight.cc
  recorder/recorder.cc
  recorder/recording.cc
  recorder/tree_changes.cc)
coracle_compile_options(coracle_recorder)
coracle_use(coracle_recorder page raft_sim json)

# Clients that read and write the map while faults hit the cluster, for simulations and tests.
add_library(coracle_load STATIC cli/map/map_load.cc)
coracle_compile_options(coracle_load)
target_compile_options(coracle_load PRIVATE $<$<CONFIG:Release>:-O0>)
coracle_use(coracle_load demo raft_sim)

coracle_app(echo_server SOURCES examples/echo_server.cc USES net flags)
coracle_app(chat_server SOURCES examples/chat_server.cc examples/chat_room.cc USES net flags)
coracle_app(proxy SOURCES examples/proxy.cc examples/relay.cc USES net flags)
coracle_app(udp_time SOURCES examples/udp_time.cc examples/time_service.cc USES net flags)
coracle_app(udp_ask SOURCES examples/udp_ask.cc examples/time_service.cc USES net flags)

if(TARGET PkgConfig::sqlite)
  coracle_app(sqlite_documents SOURCES examples/sqlite_documents.cc examples/documents.cc
    USES raft flags sqlite)
endif()

# These need client libraries, which are unpacked when somebody builds one of them.
coracle_app(postgres_notes SOURCES examples/postgres_notes.cc USES net flags clients)
coracle_app(redis_visits SOURCES examples/redis_visits.cc USES net flags clients)
set_target_properties(postgres_notes redis_visits PROPERTIES EXCLUDE_FROM_ALL ON)

# The commands of `coracle`, and its command line. The libraries do the work, so -O1 is enough. (With
# -O0, the linker would take inline functions from here that are not optimized, for the libraries, too.)
add_library(coracle_commands STATIC
  cli/add_command.cc
  cli/backup_command.cc
  cli/certificates_command.cc
  cli/demo_command.cc
  cli/delete_command.cc
  cli/dump_command.cc
  cli/flags/membership_flags.cc
  cli/flags/servers_flags.cc
  cli/flags/tls_flag.cc
  cli/get_command.cc
  cli/log_command.cc
  cli/members_command.cc
  cli/program.cc
  cli/remove_command.cc
  cli/replace_command.cc
  cli/restore_command.cc
  cli/serve_command.cc
  cli/set_command.cc
  cli/status_command.cc
  cli/ten_steps.cc
  cli/ten_steps_command.cc
  cli/transfer_command.cc
  cli/watch_command.cc
  cli/whole_file.cc
  cli/write_key.cc)
coracle_compile_options(coracle_commands)
target_compile_options(coracle_commands PRIVATE $<$<CONFIG:Release>:-O1>)
coracle_use(coracle_commands demo tls)

coracle_app(coracle
  SOURCES
    cli/check_command.cc
    cli/coracle.cc
    cli/demo/script_process.cc
    cli/scenario_command.cc
    cli/scenario_pages.cc
    cli/simulate_command.cc
  USES commands load recorder)
target_compile_options(coracle PRIVATE $<$<CONFIG:Release>:-O1>)

# What apps/demo builds and runs.
coracle_app(coracle_for_demo SOURCES cli/coracle_for_demo.cc USES commands)
target_compile_options(coracle_for_demo PRIVATE $<$<CONFIG:Release>:-O1>)
set_target_properties(coracle_for_demo PROPERTIES OUTPUT_NAME coracle
  RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/demo)

# Only for the Debian package `coracle`: a plain `cmake --install` leaves it out.
if(CORACLE_INSTALL AND PROJECT_IS_TOP_LEVEL)
  set(unit ${CMAKE_CURRENT_SOURCE_DIR}/deploy/systemd/coracle@.service)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${unit})
  file(READ ${unit} text)
  string(REPLACE /usr/local/bin/ /usr/bin/ text "${text}")
  file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/coracle@.service "${text}")
  set(in_package COMPONENT program EXCLUDE_FROM_ALL)
  install(TARGETS coracle DESTINATION bin ${in_package})
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/coracle@.service DESTINATION lib/systemd/system ${in_package})
  install(FILES deploy/systemd/coracle.env DESTINATION /etc/coracle ${in_package})
  install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION share/doc/coracle RENAME copyright ${in_package})
endif()
