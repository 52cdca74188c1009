# What find_package(Coracle) refuses, and with which errors. The installed version is VERSION.
cmake_minimum_required(VERSION 3.25)
project(Refused LANGUAGES CXX)

# expect_refused(<regular expression> <arguments of find_package>...)
function(expect_refused words)
  find_package(Coracle ${ARGN} QUIET)
  if(Coracle_FOUND)
    message(FATAL_ERROR "find_package(Coracle ${ARGN}) should have failed")
  endif()
  if(NOT "${Coracle_NOT_FOUND_MESSAGE}" MATCHES "${words}")
    message(FATAL_ERROR "find_package(Coracle ${ARGN}) said: ${Coracle_NOT_FOUND_MESSAGE}")
  endif()
endfunction()

string(REGEX MATCH "^([0-9]+)\\.([0-9]+)\\.([0-9]+)$" matched "${VERSION}")
math(EXPR next_major "${CMAKE_MATCH_1} + 1")
math(EXPR next_minor "${CMAKE_MATCH_2} + 1")
math(EXPR next_patch "${CMAKE_MATCH_3} + 1")
set(refused ${next_major} ${CMAKE_MATCH_1}.${next_minor}
  ${CMAKE_MATCH_1}.${CMAKE_MATCH_2}.${next_patch})
foreach(version IN LISTS refused)
  expect_refused("" ${version})
endforeach()

# Missing libraries, before CMake has found them and remembers them.
set(ENV{PKG_CONFIG_LIBDIR} /nowhere)
expect_refused("apt-get install libuv1-dev libxxhash-dev$")
expect_refused("libxxhash-dev prometheus-cpp-dev$" COMPONENTS raft_metrics)
set(CMAKE_DISABLE_FIND_PACKAGE_OpenSSL ON)
expect_refused("libxxhash-dev libssl-dev$" COMPONENTS tls)
unset(CMAKE_DISABLE_FIND_PACKAGE_OpenSSL)
unset(ENV{PKG_CONFIG_LIBDIR})

set(CMAKE_DISABLE_FIND_PACKAGE_PkgConfig ON)
expect_refused("apt-get install pkg-config$")
unset(CMAKE_DISABLE_FIND_PACKAGE_PkgConfig)

set(CMAKE_DISABLE_FIND_PACKAGE_spdlog ON)
expect_refused("apt-get install libspdlog-dev$")
unset(CMAKE_DISABLE_FIND_PACKAGE_spdlog)

expect_refused("no component quic.*runtime, net and raft, for tests" COMPONENTS net quic)

find_package(Coracle 0.1 REQUIRED)  # the oldest version that a project needs
find_package(Coracle ${VERSION} REQUIRED COMPONENTS net OPTIONAL_COMPONENTS quic)
if(NOT Coracle_net_FOUND OR Coracle_quic_FOUND)
  message(FATAL_ERROR "components: net ${Coracle_net_FOUND}, quic ${Coracle_quic_FOUND}")
endif()
find_package(Coracle 9 REQUIRED)  # must be last; ../run tests the error that a user sees
