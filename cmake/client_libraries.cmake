# libpq and hiredis, for the examples and tests of the database clients. Nothing else needs them, so
# they are not installed, but unpacked into build/packages when one of these programs is built.
set(unpacked ${PROJECT_SOURCE_DIR}/build/packages/libhiredis-dev)
set(unpacked_libraries ${unpacked}/usr/lib/${CMAKE_LIBRARY_ARCHITECTURE})
add_custom_target(client_libraries VERBATIM
  COMMAND sh -c "cmake/unpack libhiredis-dev libpq-dev >/dev/null"
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
add_library(coracle_dependency_clients INTERFACE)
add_dependencies(coracle_dependency_clients client_libraries)
target_include_directories(coracle_dependency_clients SYSTEM INTERFACE
  ${unpacked}/usr/include ${unpacked}/usr/include/postgresql)
# If libpq.so.5 is installed, the linker and the program find that one. The old kind of rpath also
# applies to the libraries that libpq needs.
target_link_libraries(coracle_dependency_clients INTERFACE -l:libpq.so.5 -l:libhiredis.a)
target_link_options(coracle_dependency_clients INTERFACE
  -L${unpacked_libraries} -Wl,-rpath,${unpacked_libraries} -Wl,--disable-new-dtags)
set(CORACLE_DEPENDENCY_clients coracle_dependency_clients)
