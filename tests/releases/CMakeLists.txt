# What was written against a release works with the next one. Each folder holds what the users of one
# release relied on, as `freeze` recorded it. The build unpacks it into the same folder of its own tree.
# The programs of the newest release are compiled before each merge, and open the data of all
# releases. Those of the others belong to the part `older`, so that a release adds little to .ci/run.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
set(here ${CMAKE_CURRENT_SOURCE_DIR})

# coracle_released_program(NAME SOURCE... USES service): a program in apps/ of the release
# `version`, with today's libraries, as its author builds it after an upgrade. Does nothing if an
# older release does not have the program yet.
function(coracle_released_program name)
  cmake_parse_arguments(PARSE_ARGV 1 program "" "" "USES")
  set(target release_${version}_${name})
  list(TRANSFORM program_UNPARSED_ARGUMENTS PREPEND ${unpacked}/apps/ OUTPUT_VARIABLE sources)
  list(GET sources 0 first)
  if(NOT EXISTS ${first} AND NOT version STREQUAL newest)
    return()
  endif()
  coracle_app(${target} SOURCES ${sources} USES ${program_USES})
  target_include_directories(${target} BEFORE PRIVATE ${unpacked})
  target_compile_options(${target} PRIVATE ${coracle_test_options})
  set_target_properties(${target} PROPERTIES OUTPUT_NAME ${name} RUNTIME_OUTPUT_DIRECTORY ${programs})
  coracle_test_part(${services_part} PROGRAMS ${target})
endfunction()

function(coracle_released_services version unpacked)
  set(programs ${unpacked}-programs)
  file(MAKE_DIRECTORY ${programs})
  file(CREATE_LINK ${PROJECT_BINARY_DIR}/apps/coracle ${programs}/coracle SYMBOLIC)
  coracle_released_program(jobs examples/jobs/jobs.cc USES service)
  coracle_released_program(bank examples/bank.cc USES service)
  coracle_released_program(outbox examples/outbox.cc USES service)
  coracle_released_program(feature_flags examples/feature_flags/feature_flags.cc USES service)
  coracle_released_program(sqlite_jobs examples/jobs/sqlite_jobs.cc USES service sqlite)
  coracle_released_program(tickets examples/tickets.cc USES service)
  coracle_released_program(counter template/counter.cc USES service)
  coracle_released_program(sqlite_documents examples/sqlite_documents.cc examples/documents.cc
    USES raft flags sqlite)
  if(TARGET coracle_grpc)
    coracle_released_program(stock examples/grpc/stock.cc USES service)
    coracle_add_grpc(release_${version}_stock ${protos}/stock.proto IMPORT_DIRS ${protos})
  endif()

  set(prefix releases:${version})
  add_test(NAME ${prefix}:service_api
    COMMAND /usr/bin/python3 -B ${here}/service_api.py check ${programs} ${unpacked}/service_api.json)
  add_test(NAME ${prefix}:template COMMAND ${programs}/counter simulate --seeds 2 --time 5s)
  set(tests ${prefix}:service_api ${prefix}:template)
  if(version STREQUAL newest)
    add_test(NAME ${prefix}:settings
      COMMAND /usr/bin/python3 -B ${here}/settings.py check ${programs}/coracle ${unpacked}/settings)
    list(APPEND tests ${prefix}:settings)
  endif()
  set(open_data /usr/bin/python3 -B ${here}/service_data.py check)
  if(NOT version STREQUAL newest)
    add_test(NAME ${prefix}:service_data_by_own_programs
      COMMAND ${open_data} ${programs} ${unpacked}/services)
    list(APPEND tests ${prefix}:service_data_by_own_programs)
  endif()
  coracle_test_part(${services_part} PROGRAMS coracle TESTS ${tests})

  add_test(NAME ${prefix}:service_data
    COMMAND ${open_data} ${CMAKE_CURRENT_BINARY_DIR}/${newest}-programs ${unpacked}/services)
  coracle_test_part(long:releases TESTS ${prefix}:service_data)
  set_tests_properties(${tests} ${prefix}:service_data PROPERTIES TIMEOUT 600)
endfunction()

function(coracle_release version)
  set(unpacked ${CMAKE_CURRENT_BINARY_DIR}/${version})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${version}/recorded.tar.xz)
  file(REMOVE_RECURSE ${unpacked})
  file(ARCHIVE_EXTRACT INPUT ${here}/${version}/recorded.tar.xz DESTINATION ${unpacked})
  configure_file(${version}/surface.json ${unpacked} COPYONLY)
  add_test(NAME releases:${version}:frozen WORKING_DIRECTORY ${unpacked}
    COMMAND sha256sum --check --quiet --strict ${here}/${version}/SHA256SUMS)

  add_test(NAME releases:${version}:program
    COMMAND /usr/bin/python3 -B ${here}/surface.py check $<TARGET_FILE:coracle>
      ${unpacked}/surface.json)
  add_test(NAME releases:${version}:data
    COMMAND /usr/bin/python3 -B ${here}/open_data.py $<TARGET_FILE:coracle> ${unpacked}/data)
  set_tests_properties(releases:${version}:program releases:${version}:data PROPERTIES TIMEOUT 300)
  coracle_test_part(long:releases TESTS releases:${version}:program releases:${version}:data)

  set(services_part long:older)
  set(guides_part long:older)
  if(version STREQUAL newest)
    set(services_part long:releases)
    set(guides_part long:guides)
  endif()
  set(protos ${unpacked}/apps/examples/grpc)
  if(version VERSION_GREATER_EQUAL 0.3)
    coracle_released_services(${version} ${unpacked})
  endif()

  # The programs of its guides, compiled as a user's own: each page alone, so that no page gets the
  # includes of another one.
  file(GLOB_RECURSE pages RELATIVE ${CMAKE_CURRENT_BINARY_DIR} ${unpacked}/guides/*.md)
  foreach(page IN LISTS pages)
    string(MAKE_C_IDENTIFIER release_${page} name)
    set(uses metrics tls http json program)
    if(page MATCHES "/(http2|grpc).md$")
      if(NOT TARGET coracle_grpc)
        continue()
      endif()
      list(APPEND uses http2)
    endif()
    coracle_guide(${name} ${page} RECORDED ${CMAKE_CURRENT_BINARY_DIR} PART ${guides_part}
      DEPENDS ${here}/${version}/recorded.tar.xz USES ${uses})
    if(page MATCHES "/grpc.md$")
      coracle_add_grpc(guide_${name} ${protos}/ticker.proto IMPORT_DIRS ${protos})
    endif()
  endforeach()
endfunction()

# Today's guides test the same code, so sanitizers need not see it twice.
if(NOT CORACLE_SANITIZE)
  file(GLOB archives RELATIVE ${here} CONFIGURE_DEPENDS */recorded.tar.xz)
  if(NOT archives)  # brackets in the path do that, too
    message(FATAL_ERROR "no recorded release was found in ${here}")
  endif()
  list(TRANSFORM archives REPLACE /.* "" OUTPUT_VARIABLE versions)
  list(SORT versions COMPARE NATURAL)
  list(GET versions -1 newest)
  foreach(version IN LISTS versions)
    coracle_release(${version})
  endforeach()
  coracle_test_part(long:guides PROGRAMS coracle)  # the root pages of releases show its output
  add_test(NAME releases:mistakes
    COMMAND /usr/bin/python3 -B ${here}/mistakes.py $<TARGET_FILE:coracle>)
  set_tests_properties(releases:mistakes PROPERTIES TIMEOUT 300)
  coracle_test_part(long:releases PROGRAMS coracle TESTS releases:mistakes)
endif()

# Writes while `tests/long upgrade` replaces the servers.
coracle_app(upgrade_load SOURCES upgrade_load.cc USES store raft net runtime)
