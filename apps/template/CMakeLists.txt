# A service of your own: copy this folder anywhere. README.md says how to build it.
cmake_minimum_required(VERSION 3.25)
project(counter LANGUAGES CXX)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()

set(CORACLE_GIT_URL "" CACHE STRING "Where to clone Coracle from; empty: use the installed package")
set(CORACLE_GIT_TAG main CACHE STRING "Its branch, tag or commit")
if(CORACLE_GIT_URL)
  include(FetchContent)
  FetchContent_Declare(Coracle GIT_REPOSITORY ${CORACLE_GIT_URL} GIT_TAG ${CORACLE_GIT_TAG})
  FetchContent_MakeAvailable(Coracle)
else()
  find_package(Coracle 0.5 REQUIRED COMPONENTS service)
endif()

add_executable(counter counter.cc)
target_link_libraries(counter PRIVATE Coracle::service)
coracle_add_deployment(counter)  # the target counter_deploy fills build/deploy/counter

# After an edit, these lines more than halve the time of the build.
# ccache and clang-tidy refuse g++'s precompiled headers; CMAKE_DISABLE_PRECOMPILE_HEADERS turns them off.
if(NOT CMAKE_CXX_COMPILER_LAUNCHER AND NOT CMAKE_CXX_CLANG_TIDY)
  target_precompile_headers(counter PRIVATE "$<$<COMPILE_LANGUAGE:CXX>:<coracle/raft/service.h$<ANGLE-R>>")
endif()
include(CheckLinkerFlag)
foreach(linker mold gold)
  check_linker_flag(CXX -fuse-ld=${linker} HAS_${linker})
  if(HAS_${linker} AND NOT CMAKE_LINKER_TYPE AND NOT CMAKE_CXX_FLAGS MATCHES -fuse-ld)
    string(PREPEND CMAKE_EXE_LINKER_FLAGS "-fuse-ld=${linker} ")  # so that a linker of your choice wins
    break()
  endif()
endforeach()

enable_testing()
add_test(NAME simulate COMMAND counter simulate --seeds 10 --time 20s)
add_test(NAME baseline COMMAND counter simulate --baseline ${PROJECT_SOURCE_DIR}/v1.baseline)
