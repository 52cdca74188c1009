# The libraft peer: a project of its own, which bench/commit/peers.py builds if libraft is installed.
# So nothing else needs libraft.
cmake_minimum_required(VERSION 3.25)
project(LibraftPeer LANGUAGES C)

find_package(PkgConfig REQUIRED)
pkg_check_modules(libraft REQUIRED IMPORTED_TARGET raft libuv)

add_executable(libraft_server server.c)
target_compile_options(libraft_server PRIVATE -Wall -Wextra)
target_link_libraries(libraft_server PRIVATE PkgConfig::libraft)

# Debian 13's libraft demands this field, and Debian 12's does not have it.
include(CheckStructHasMember)
set(CMAKE_REQUIRED_INCLUDES ${libraft_INCLUDE_DIRS})
check_struct_has_member("struct raft_uv_transport" version raft/uv.h transport_has_version)
if(transport_has_version)
  target_compile_definitions(libraft_server PRIVATE TRANSPORT_HAS_VERSION)
endif()
