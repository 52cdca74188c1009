# What was written against a release works with the next one. Each folder holds what the users of one
# release relied on, as `freeze` recorded it. The build unpacks it into the same folder of its own tree.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
set(here ${CMAKE_CURRENT_SOURCE_DIR})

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

  # The programs of its guides, compiled as a user's own: each page alone, so that no page gets the
  # includes of another one.
  file(GLOB_RECURSE pages RELATIVE ${CMAKE_CURRENT_BINARY_DIR} ${unpacked}/guides/*.md)
  foreach(page IN LISTS pages)
    string(MAKE_C_IDENTIFIER release_${page} name)
    coracle_guide(${name} ${page} RECORDED ${CMAKE_CURRENT_BINARY_DIR}
      DEPENDS ${here}/${version}/recorded.tar.xz USES metrics tls http json)
  endforeach()
endfunction()

# Today's guides test the same code, so sanitizers need not see it twice.
if(NOT CORACLE_SANITIZE)
  file(GLOB archives RELATIVE ${here} CONFIGURE_DEPENDS */recorded.tar.xz)
  if(NOT archives)  # brackets in the path do that, too
    message(FATAL_ERROR "no recorded release was found in ${here}")
  endif()
  foreach(archive IN LISTS archives)
    cmake_path(GET archive PARENT_PATH version)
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
