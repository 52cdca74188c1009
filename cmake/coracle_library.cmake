# One function per kind of target. Warnings, C++20, sanitizers, exported names and install rules are
# set here, in one place.
include(coracle_headers)
set(coracle_include ${PROJECT_BINARY_DIR}/include)
coracle_link_headers(${PROJECT_SOURCE_DIR} ${coracle_include})

# Definitions and link options that are also needed by code that uses our headers or libraries.
set(coracle_public_definitions "")
set(coracle_public_link_options "")
if(CORACLE_DEBUG_CHECKS)
  list(APPEND coracle_public_definitions CORACLE_DEBUG_CHECKS=1)
endif()
if(CORACLE_SANITIZE)
  list(APPEND coracle_public_definitions CORACLE_SANITIZED=1)
  list(APPEND coracle_public_link_options -fsanitize=${CORACLE_SANITIZE})
endif()

# The threads of musl have 128 KiB of stack, unless the program asks for more.
include(CheckCXXSymbolExists)
check_cxx_symbol_exists(__GLIBC__ features.h CORACLE_HAS_GLIBC)
if(CMAKE_SYSTEM_NAME STREQUAL Linux AND NOT CORACLE_HAS_GLIBC)
  list(APPEND coracle_public_link_options -Wl,-z,stack-size=8388608)
endif()

# The libraries can be linked into a shared library. Nobody replaces their functions there, so the
# compiler may still inline them.
set(coracle_library_options -fPIC -fno-semantic-interposition)

# Paths of our files start at the root of the source tree: in printed tasks and failed checks, and
# in debug information, because packages go to other machines, and ccache shares results with other
# clones. Only debug builds keep full paths in debug information. ccache may pass the include folder
# to compilers as a relative path. If several options match, the last one counts.
function(coracle_file_names target)
  set(kind $<IF:$<CONFIG:Debug>,macro,file>)
  target_compile_options(${target} PRIVATE
    -f${kind}-prefix-map=${PROJECT_SOURCE_DIR}/=
    $<$<NOT:$<CONFIG:Debug>>:-ffile-prefix-map=${CMAKE_BINARY_DIR}=.>
    -f${kind}-prefix-map=${coracle_include}/coracle/=
    -f${kind}-prefix-map=include/coracle/=)
endfunction()

# The compiler options of all our targets.
function(coracle_compile_options target)
  target_compile_features(${target} PUBLIC cxx_std_20)
  set_target_properties(${target} PROPERTIES CXX_EXTENSIONS OFF)
  coracle_file_names(${target})
  if(CORACLE_WERROR)  # users do not act on these warnings, which take a twentieth of the time
    target_compile_options(${target} PRIVATE -Wall -Wextra -Wpedantic -Wshadow -Wconversion
      -Wsign-conversion -Wold-style-cast -Woverloaded-virtual -Werror)
  endif()
  # g++ 12 warns about any "text" + std::string (PR 105651).
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 13)
    target_compile_options(${target} PRIVATE -Wno-restrict)
  endif()
  # In a unity build g++ treats each source as a header, and warns about things that only headers
  # must not have.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_UNITY_BUILD)
    target_compile_options(${target} PRIVATE -Wno-subobject-linkage)
  endif()
  # g++ saves up to a tenth of its time if it collects no garbage in its first gigabyte.
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=524288>)
  # Public, because code in headers depends on them: a user's build needs the same ones as ours.
  target_compile_definitions(${target} PUBLIC ${coracle_public_definitions})
  target_link_options(${target} PUBLIC ${coracle_public_link_options})
  # dlclose() must not unload a shared library with Coracle in it, because our threads and our handlers
  # for signals may outlive a loop. The .pc files lack this option, because Go's cgo refuses it.
  target_link_options(${target} PUBLIC -Wl,-z,nodelete)
  if(CORACLE_SANITIZE)
    # Not vptr: that check opens a pipe to test whether memory is readable, and so reports false
    # errors in tests that use up all descriptors.
    target_compile_options(${target} PRIVATE -fsanitize=${CORACLE_SANITIZE} -fno-sanitize=vptr
      -fno-sanitize-recover=all -fno-omit-frame-pointer)
  endif()
endfunction()

# Links the libraries of a USES list: our layers publicly (our headers include theirs), other
# libraries privately (our headers never do).
function(coracle_use target)
  foreach(name IN LISTS ARGN)
    if(TARGET coracle_${name})
      target_link_libraries(${target} PUBLIC coracle_${name})
    elseif(name STREQUAL "spdlog")  # runtime/log.h formats with its fmt
      target_link_libraries(${target} PUBLIC ${CORACLE_DEPENDENCY_spdlog})
    elseif(DEFINED CORACLE_DEPENDENCY_${name})
      target_link_libraries(${target} PRIVATE ${CORACLE_DEPENDENCY_${name}})
    else()
      message(FATAL_ERROR "${target} uses ${name}: neither a layer nor in cmake/dependencies.cmake")
    endif()
  endforeach()
endfunction()

# Linking one of these libraries links its simulator, too (docs/guide/install.md): an archive that a
# program does not use adds nothing to it.
set(coracle_with_simulator runtime net raft)

# A user's project compiles this target only if it links it, or installs Coracle.
function(coracle_only_if_needed target)
  if(NOT PROJECT_IS_TOP_LEVEL AND NOT CORACLE_INSTALL)
    set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

# coracle_archive(coracle_store SOURCES a.cc COLD_SOURCES b.cc USES program): a static library.
# COLD_SOURCES are not on the path of a request, and are optimized less.
function(coracle_archive target)
  cmake_parse_arguments(PARSE_ARGV 1 archive "" "" "SOURCES;COLD_SOURCES;USES")
  add_library(${target} STATIC ${archive_SOURCES})
  coracle_library_code(${target} ${archive_USES})
  coracle_optimize(${target})
  if(NOT coracle_cold_options)
    target_sources(${target} PRIVATE ${archive_COLD_SOURCES})
  elseif(archive_COLD_SOURCES)
    add_library(${target}_cold OBJECT EXCLUDE_FROM_ALL ${archive_COLD_SOURCES})
    coracle_library_code(${target}_cold ${archive_USES})
    # Also what a user's project adds to the library.
    target_compile_options(${target}_cold PRIVATE $<TARGET_PROPERTY:${target},COMPILE_OPTIONS>)
    target_compile_definitions(${target}_cold PRIVATE $<TARGET_PROPERTY:${target},COMPILE_DEFINITIONS>)
    target_include_directories(${target}_cold PRIVATE $<TARGET_PROPERTY:${target},INCLUDE_DIRECTORIES>)
    coracle_optimize(${target}_cold COLD)
    target_sources(${target} PRIVATE $<TARGET_OBJECTS:${target}_cold>)
  endif()
endfunction()

function(coracle_library_code target)
  coracle_compile_options(${target})
  coracle_use(${target} ${ARGN})
  target_include_directories(${target} PUBLIC
    $<BUILD_INTERFACE:${coracle_include}> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
endfunction()

# coracle_library(net SOURCES tcp.cc ... HEADERS tcp.h ... USES runtime msgpack)
# Creates the archive coracle_<name>, which users call Coracle::<name>. HEADERS are the public
# headers, which are installed. They may include each other and the public headers of the libraries
# that this one uses, but no others.
function(coracle_library name)
  cmake_parse_arguments(PARSE_ARGV 1 library "" "" "SOURCES;COLD_SOURCES;HEADERS;USES")
  set(target coracle_${name})
  coracle_archive(${target} SOURCES ${library_SOURCES} COLD_SOURCES ${library_COLD_SOURCES}
    USES ${library_USES})
  add_library(Coracle::${name} ALIAS ${target})
  set_target_properties(${target} PROPERTIES EXPORT_NAME ${name})
  coracle_only_if_needed(${target})
  if(NOT TARGET coracle_libraries)
    add_custom_target(coracle_libraries)  # what `cmake --install` needs
  endif()
  add_dependencies(coracle_libraries ${target})
  if(name IN_LIST coracle_with_simulator AND NOT PROJECT_IS_TOP_LEVEL)
    # Not for an object library, which could not be a part of the simulator then.
    target_link_libraries(${target} INTERFACE
      $<$<NOT:$<STREQUAL:$<TARGET_PROPERTY:TYPE>,OBJECT_LIBRARY>>:coracle_${name}_sim>)
  endif()
  if(CORACLE_INSTALL)
    coracle_install_headers(${library_HEADERS})
    install(TARGETS ${target} EXPORT CoracleTargets ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR})
    if(name IN_LIST coracle_with_simulator)
      target_link_libraries(${target} INTERFACE $<INSTALL_INTERFACE:Coracle::${name}_sim>)
    endif()
    coracle_pkg_config(${name} ${library_USES})
  endif()
endfunction()

# coracle_client_library(redis HEADERS redis.h ... USES hiredis): creates Coracle::redis, which has
# only headers. They need Coracle::net, and a library that pkg-config finds in the user's project.
function(coracle_client_library name)
  cmake_parse_arguments(PARSE_ARGV 1 library "" "USES" "HEADERS")
  set(target coracle_${name})
  add_library(${target} INTERFACE)
  add_library(Coracle::${name} ALIAS ${target})
  set_target_properties(${target} PROPERTIES EXPORT_NAME ${name})
  target_link_libraries(${target} INTERFACE coracle_net PkgConfig::coracle_${library_USES})
  if(NOT PROJECT_IS_TOP_LEVEL)
    pkg_check_modules(coracle_${library_USES} QUIET IMPORTED_TARGET GLOBAL ${library_USES})
  endif()
  if(CORACLE_INSTALL)
    coracle_install_headers(${library_HEADERS})
    install(TARGETS ${target} EXPORT CoracleTargets)
    set(CORACLE_PKG_CONFIG_${library_USES} ${library_USES})
    coracle_pkg_config(${name} net ${library_USES})
  endif()
endfunction()

# coracle_app(echo_server SOURCES echo_server.cc USES net flags): a program.
function(coracle_app name)
  cmake_parse_arguments(PARSE_ARGV 1 app "" "" "SOURCES;USES")
  add_executable(${name} ${app_SOURCES})
  coracle_compile_options(${name})
  coracle_use(${name} ${app_USES})
endfunction()

# coracle_bench(micro SOURCES micro.cc USES runtime benchmark): a benchmark program.
function(coracle_bench name)
  coracle_app(${name} ${ARGN})
endfunction()

# The tests' own sources run only once or twice, and compile twice as fast without optimization.
# g++ need not make functions of std::move and std::forward, either.
set(coracle_test_options -O0 $<$<CONFIG:Release>:-g0>
  $<$<AND:$<CONFIG:Release>,$<CXX_COMPILER_ID:GNU>>:-ffold-simple-inlines>)

# coracle_test_part(long:deploy [PROGRAMS target...] [TESTS name...]): puts tests, and the programs
# that they need, into a part. The part is their ctest label, and `tests/run --part deploy` runs it.
# A plain tests/run leaves out the parts that begin with `long:`, and runs all other tests.
function(coracle_test_part label)
  cmake_parse_arguments(PARSE_ARGV 1 part "" "" "PROGRAMS;TESTS")
  string(REGEX REPLACE "^long:" "" name ${label})
  if(NOT TARGET part_${name})
    add_custom_target(part_${name})
    if(name STREQUAL label)
      add_dependencies(test_programs part_${name})
    else()
      add_dependencies(all_test_programs part_${name})
    endif()
  endif()
  if(part_PROGRAMS)
    add_dependencies(part_${name} ${part_PROGRAMS})
  endif()
  if(part_TESTS)
    set_tests_properties(${part_TESTS} PROPERTIES LABELS ${label})
  endif()
endfunction()

# coracle_test(net_tests SOURCES tcp_test.cc ... USES net): one test program of a folder. ctest runs
# each case in a separate process, and calls it `net_tests:Suite.Case`.
#   PART        see coracle_test_part; by default the variable coracle_part
#   PROPERTIES  further ctest properties of each case, e.g. ENVIRONMENT "A=b"
#   MAIN        the program has its own main()
#   OPTIMIZED   its own sources are compiled like the libraries, because they compute a lot, or
#               because they test the optimized code
function(coracle_test name)
  cmake_parse_arguments(PARSE_ARGV 1 test "MAIN;OPTIMIZED" "PART" "SOURCES;USES;PROPERTIES")
  set(gtest gtest_main)
  if(test_MAIN)
    set(gtest gtest)
  endif()
  coracle_app(${name} SOURCES ${test_SOURCES} USES ${test_USES} ${gtest})
  if(NOT test_PART)
    set(test_PART ${coracle_part})
  endif()
  coracle_test_part(${test_PART} PROGRAMS ${name})
  coracle_test_part(long:slow PROGRAMS ${name})
  # A test that hangs fails, too. Suites named Long* run only in tests/long, and may take longer.
  set(seconds 120)
  if(CMAKE_CROSSCOMPILING_EMULATOR OR CORACLE_SANITIZE)
    set(seconds 900)
  elseif(test_PART MATCHES "^long:")
    set(seconds 300)  # some need 20 s of CPU time, and share their core
  endif()
  gtest_discover_tests(${name} TEST_PREFIX "${name}:" NO_PRETTY_VALUES TEST_FILTER "-Long*:*/Long*"
    TEST_LIST ${name}_short DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60
    PROPERTIES TIMEOUT ${seconds} LABELS ${test_PART} ${test_PROPERTIES})
  gtest_discover_tests(${name} TEST_PREFIX "${name}:" NO_PRETTY_VALUES TEST_FILTER "Long*:*/Long*"
    TEST_LIST ${name}_long DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60
    PROPERTIES TIMEOUT 3600 LABELS long:slow ${test_PROPERTIES})
  if(test_OPTIMIZED)
    return()
  endif()
  target_compile_options(${name} PRIVATE ${coracle_test_options})
  set_target_properties(${name} PROPERTIES UNITY_BUILD_BATCH_SIZE 36)
  coracle_reuse_precompiled(${name} test_headers)
endfunction()
