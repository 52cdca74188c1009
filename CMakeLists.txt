# Coracle: coroutines, sockets and consensus on libuv. CONTRIBUTING.md explains the source tree.
cmake_minimum_required(VERSION 3.25)
project(Coracle VERSION 0.6.0 LANGUAGES CXX
  DESCRIPTION "Straight-line coroutines for networked services, and Raft written with them")

option(CORACLE_WERROR "Turn on our warnings, as errors" OFF)
option(CORACLE_APPS "Build the programs in apps/" ${PROJECT_IS_TOP_LEVEL})
option(CORACLE_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL})
option(CORACLE_BENCH "Build the benches and the peers they measure against" ${PROJECT_IS_TOP_LEVEL})
option(CORACLE_INSTALL "Make install rules" ${PROJECT_IS_TOP_LEVEL})
set(CORACLE_SANITIZE "" CACHE STRING "What -fsanitize= gets, e.g. address,undefined or thread")

# Checks that are too expensive for production: on in debug and sanitizer builds.
set(debug_checks OFF)
if(CMAKE_BUILD_TYPE STREQUAL "Debug" OR CORACLE_SANITIZE)
  set(debug_checks ON)
endif()
option(CORACLE_DEBUG_CHECKS "Scan what spawn stores for addresses of dead frames" ${debug_checks})

if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
endif()

list(PREPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)  # a user's project may have the same names
include(compile_time)
include(dependencies)
include(coracle_library)
include(coracle_package)

# Dependencies go one way: apps -> raft -> net -> runtime.
add_subdirectory(runtime)
add_subdirectory(net)
add_subdirectory(raft)

# The headers of programs, tests and benches are included from the root: "apps/cli/commands.h".
include_directories(${PROJECT_SOURCE_DIR})
if(CORACLE_APPS)
  add_subdirectory(apps)
endif()
if(CORACLE_TESTS)
  enable_testing()
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES
    ${PROJECT_SOURCE_DIR}/tests/own_environment.cmake)
  add_subdirectory(tests)
endif()
if(CORACLE_BENCH)
  add_subdirectory(bench)
endif()
if(CORACLE_INSTALL)
  coracle_package()
  if(PROJECT_IS_TOP_LEVEL)  # otherwise cpack would package the user's project
    coracle_debian_package()
  endif()
endif()
