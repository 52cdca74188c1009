# What keeps builds short. docs/internals/build.md has the reasons. When Coracle is part of a user's
# project, none of this affects the project's own targets.

# Compiles 33 files at once, which splits our layers into a few equal parts, and takes a fifth of
# the time.
if(NOT DEFINED CMAKE_UNITY_BUILD)
  set(CMAKE_UNITY_BUILD ON)
endif()
if(NOT DEFINED CMAKE_UNITY_BUILD_BATCH_SIZE)
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 33)
endif()

# Files can be compiled before the libraries that they will be linked to are finished.
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)

# CMake's default for Release takes longer than -O2, with which the benchmarks are measured.
if(CMAKE_CXX_FLAGS_RELEASE STREQUAL "-O3 -DNDEBUG")
  set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
endif()

# For code that is not on the path of a request: -O1 in each configuration that optimizes more.
set(coracle_cold_options "")
foreach(configuration IN LISTS CMAKE_BUILD_TYPE CMAKE_CONFIGURATION_TYPES)
  string(TOUPPER ${configuration} upper)
  if(CMAKE_CXX_FLAGS_${upper} MATCHES "-O[23]")
    list(APPEND coracle_cold_options $<$<CONFIG:${configuration}>:-O1>)
  endif()
endforeach()

# The headers that nearly every source includes.
set(coracle_common_headers <algorithm> <array> <charconv> <chrono> <coroutine> <deque> <exception>
  <functional> <list> <map> <memory> <optional> <set> <source_location> <span> <string> <string_view>
  <system_error> <tuple> <utility> <variant> <vector> <spdlog/fmt/fmt.h>)
set(coracle_task_headers combinators condition error event file log quote random sleep task task_group timeout)
list(TRANSFORM coracle_task_headers REPLACE ".+" "<coracle/runtime/\\0.h>")

# coracle_precompile(NAME INCLUDES <map>... OPTIONS -O1): the target NAME precompiles these headers
# for all targets that have the same options, and pass it to coracle_reuse_precompiled().
function(coracle_precompile name)
  cmake_parse_arguments(PARSE_ARGV 1 precompile "" "" "INCLUDES;OPTIONS")
  set(empty ${CMAKE_CURRENT_BINARY_DIR}/${name}.cc)
  file(GENERATE OUTPUT ${empty} CONTENT "")
  add_library(${name} OBJECT EXCLUDE_FROM_ALL ${empty})
  set_target_properties(${name} PROPERTIES UNITY_BUILD OFF)
  coracle_library_code(${name} spdlog)
  target_compile_options(${name} PRIVATE ${precompile_OPTIONS})
  target_precompile_headers(${name} PRIVATE ${precompile_INCLUDES})
endfunction()

function(coracle_reuse_precompiled target name)
  if(CMAKE_DISABLE_PRECOMPILE_HEADERS)  # otherwise CMake 4 warns about each target
    return()
  endif()
  target_precompile_headers(${target} REUSE_FROM ${name})
  # g++ forgets the pragmas of precompiled headers, with which the standard library turns off
  # false warnings about its strings.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(${target} PRIVATE -Wno-array-bounds -Wno-stringop-overflow
      -Wno-stringop-overread)
  endif()
endfunction()

# coracle_optimize(TARGET [COLD]): the options and precompiled headers for the code of a library.
function(coracle_optimize target)
  set(options ${coracle_library_options})
  set(headers coracle_precompiled)
  if(ARGN STREQUAL COLD AND coracle_cold_options)
    list(APPEND options ${coracle_cold_options})
    set(headers coracle_precompiled_cold)
  endif()
  target_compile_options(${target} BEFORE PRIVATE ${options})  # those of a user's project win
  # Without a unity build, each file must have the includes that it needs. A user's project may give
  # one of our targets other options, or have a compiler cache that refuses precompiled headers.
  if(NOT CMAKE_UNITY_BUILD OR NOT PROJECT_IS_TOP_LEVEL)
    return()
  endif()
  if(NOT TARGET ${headers})
    coracle_precompile(${headers} INCLUDES ${coracle_common_headers} ${coracle_task_headers}
      OPTIONS ${options})
  endif()
  coracle_reuse_precompiled(${target} ${headers})
endfunction()

if(PROJECT_IS_TOP_LEVEL)
  find_program(CORACLE_CCACHE ccache)
  if(CORACLE_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
    set(CMAKE_CXX_COMPILER_LAUNCHER ${CORACLE_CCACHE})
  endif()

  # For the tests and the demo. Not for what bench/ measures: with mold, a row of `micro` is 5 % slower.
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fuse-ld=mold CORACLE_HAS_MOLD)
  if(CORACLE_HAS_MOLD AND NOT CMAKE_EXE_LINKER_FLAGS MATCHES -fuse-ld)
    set(coracle_quick_linker -fuse-ld=mold)
  endif()
endif()
