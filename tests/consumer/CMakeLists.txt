# A user's project. It gets Coracle with find_package, or with FetchContent if CORACLE_SOURCE names
# the source tree.
cmake_minimum_required(VERSION 3.25)
project(Consumer LANGUAGES CXX)

if(CORACLE_SOURCE)
  include(FetchContent)
  FetchContent_Declare(Coracle SOURCE_DIR ${CORACLE_SOURCE})
  FetchContent_MakeAvailable(Coracle)
else()
  find_package(Coracle REQUIRED COMPONENTS runtime raft_sim http)
endif()

# user_program(small small.cc runtime): links the named libraries; their dependencies follow.
function(user_program name source)
  add_executable(${name} ${source})
  set_target_properties(${name} PROPERTIES NO_SYSTEM_FROM_IMPORTED ON)  # our headers' warnings count
  target_compile_options(${name} PRIVATE -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Werror)
  list(TRANSFORM ARGN PREPEND Coracle::)
  target_link_libraries(${name} PRIVATE ${ARGN})
endfunction()

user_program(consumer main.cc raft net_sim)
user_program(small small.cc runtime)
user_program(web http.cc http)
user_program(unnamed unnamed.cc http raft runtime_sim)
user_program(encrypted encrypted.cc tls)
if(NOT WITHOUT_METRICS)
  user_program(measured measured.cc raft_metrics)
endif()

add_library(plugin MODULE EXCLUDE_FROM_ALL plugin.cc)
target_link_libraries(plugin PRIVATE Coracle::net)
add_executable(plugin_host EXCLUDE_FROM_ALL plugin_host.cc)
target_compile_features(plugin_host PRIVATE cxx_std_20)

# As in docs/guide/install.md: one shared Coracle for a program and its modules.
add_library(core SHARED EXCLUDE_FROM_ALL plugin.cc)
target_link_libraries(core PUBLIC Coracle::net)
target_link_options(core PRIVATE
  "LINKER:--whole-archive,$<TARGET_FILE:Coracle::net>,$<TARGET_FILE:Coracle::runtime>,--no-whole-archive")
add_executable(sharing EXCLUDE_FROM_ALL small.cc)
target_link_libraries(sharing PRIVATE core)

if(CORACLE_READMES)
  include(readmes.cmake)
endif()

if(WITH_DATABASES)
  find_package(Coracle REQUIRED COMPONENTS postgres redis)
  user_program(databases databases.cc postgres redis)
endif()
