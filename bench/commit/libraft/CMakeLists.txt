# The libraft peer: a project of its own, which bench/commit/peers.py builds if libraft is installed.
# So nothing else needs libraft.
cmake_minimum_required(VERSION 3.25)
project(LibraftPeer LANGUAGES CXX)

find_package(PkgConfig REQUIRED)
pkg_check_modules(libraft REQUIRED IMPORTED_TARGET raft libuv)

add_executable(libraft_server server.cc)
target_compile_features(libraft_server PRIVATE cxx_std_20)
target_compile_options(libraft_server PRIVATE -Wall -Wextra)
target_link_libraries(libraft_server PRIVATE PkgConfig::libraft)
