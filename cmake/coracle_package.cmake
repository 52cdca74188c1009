# The packages through which users find our libraries: for CMake, pkg-config and Debian. For their
# use see docs/guide/install.md. The version is that of project() in the root's CMakeLists.txt.
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)
include(${CMAKE_CURRENT_LIST_DIR}/CoracleDeploy.cmake)  # for projects that contain Coracle

# coracle_pkg_config(net_sim net runtime_sim): creates coracle-net-sim.pc for the library `net_sim`,
# which uses the others. The file contains no absolute path, only the location relative to the
# libraries, so that the tree can be moved.
function(coracle_pkg_config library)
  string(REPLACE _ - name ${library})
  file(RELATIVE_PATH prefix_from_here /prefix/${CMAKE_INSTALL_LIBDIR}/pkgconfig /prefix)
  string(REGEX REPLACE "/$" "" prefix_from_here ${prefix_from_here})
  set(requires "")
  set(libs "")
  foreach(used IN LISTS ARGN)
    if(TARGET coracle_${used})
      string(REPLACE _ - used ${used})
      list(APPEND requires "coracle-${used} = ${PROJECT_VERSION}")
    elseif(used STREQUAL "threads")
      string(APPEND libs " -pthread")
    else()
      list(APPEND requires ${CORACLE_PKG_CONFIG_${used}})
    endif()
  endforeach()
  set(archives "-lcoracle_${library}")
  get_target_property(type coracle_${library} TYPE)
  if(type STREQUAL INTERFACE_LIBRARY)
    set(archives "")
  elseif(library IN_LIST coracle_with_simulator)
    string(PREPEND archives "-lcoracle_${library}_sim ")
    list(APPEND requires ${CORACLE_PKG_CONFIG_xxhash})
    list(REMOVE_DUPLICATES requires)
  endif()
  list(JOIN requires ", " requires)
  list(TRANSFORM coracle_public_definitions PREPEND " -D" OUTPUT_VARIABLE cflags)
  list(JOIN cflags "" cflags)
  list(TRANSFORM coracle_public_link_options PREPEND " " OUTPUT_VARIABLE options)
  list(JOIN options "" options)
  string(APPEND libs "${options}")
  configure_file(${PROJECT_SOURCE_DIR}/cmake/coracle-library.pc.in
    ${PROJECT_BINARY_DIR}/coracle-${name}.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/coracle-${name}.pc
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
endfunction()

# Installs what all libraries share. Called after all of them are defined.
function(coracle_package)
  set(folder ${CMAKE_INSTALL_LIBDIR}/cmake/Coracle)
  # A project names the oldest version that it needs (docs/guide/install.md).
  write_basic_package_version_file(${PROJECT_BINARY_DIR}/CoracleConfigVersion.cmake
    COMPATIBILITY AnyNewerVersion)
  install(FILES ${PROJECT_BINARY_DIR}/CoracleConfigVersion.cmake
    ${PROJECT_SOURCE_DIR}/cmake/CoracleConfig.cmake ${PROJECT_SOURCE_DIR}/cmake/CoracleGrpc.cmake
    DESTINATION ${folder})
  install(EXPORT CoracleTargets NAMESPACE Coracle:: DESTINATION ${folder})
  install(FILES ${PROJECT_SOURCE_DIR}/LICENSE
    DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/libcoracle-dev RENAME copyright)
  coracle_package_deployment(${folder})
endfunction()

# Installs coracle_add_deployment() in `folder`, and the files that it reads. The installed function
# finds them by a relative path, so that the tree can be moved.
function(coracle_package_deployment folder)
  set(deploy ${PROJECT_SOURCE_DIR}/apps/deploy)
  set(destination ${CMAKE_INSTALL_DATADIR}/coracle/deploy)
  install(DIRECTORY ${deploy}/kubernetes ${deploy}/monitoring ${deploy}/systemd DESTINATION ${destination})
  install(FILES ${deploy}/Dockerfile ${deploy}/libraries DESTINATION ${destination})

  set(module ${PROJECT_SOURCE_DIR}/cmake/CoracleDeploy.cmake)
  cmake_path(ABSOLUTE_PATH folder BASE_DIRECTORY "${CMAKE_INSTALL_PREFIX}/" OUTPUT_VARIABLE here)
  file(RELATIVE_PATH relative ${here} ${CMAKE_INSTALL_FULL_DATADIR}/coracle/deploy)
  file(READ ${module} text)
  string(REPLACE ../apps/deploy ${relative} text "${text}")
  file(WRITE ${PROJECT_BINARY_DIR}/CoracleDeploy.cmake "${text}")
  install(FILES ${PROJECT_BINARY_DIR}/CoracleDeploy.cmake DESTINATION ${folder})
endfunction()

# `cpack` in the build folder creates the package libcoracle-dev, with the same content as `cmake
# --install`; and the package coracle, with the program and its systemd unit, if that has been built.
macro(coracle_debian_package)
  set(CORACLE_MAINTAINER "The Coracle authors" CACHE STRING "Who answers for the Debian package")
  set(CPACK_GENERATOR DEB)
  set(CPACK_PACKAGE_NAME libcoracle-dev)
  set(CPACK_PACKAGE_VENDOR "The Coracle authors")
  set(CPACK_PACKAGE_CONTACT "${CORACLE_MAINTAINER}")
  set(CPACK_PACKAGE_CHECKSUM SHA256)
  set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
  set(CPACK_PRE_BUILD_SCRIPTS ${PROJECT_SOURCE_DIR}/cmake/package_modes.cmake)
  set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
  set(CPACK_DEBIAN_PACKAGE_SECTION libdevel)
  set(CPACK_DEBIAN_PACKAGE_PRIORITY optional)
  set(CPACK_DEBIAN_PACKAGE_DEPENDS pkg-config)
  foreach(package IN LISTS CORACLE_DEBIAN_DEPENDS)
    string(APPEND CPACK_DEBIAN_PACKAGE_DEPENDS ", ${package}")
  endforeach()
  set(CPACK_DEBIAN_PACKAGE_SUGGESTS "cmake (>= 3.25), libssl-dev, prometheus-cpp-dev, libtomlplusplus-dev, \
libpq-dev, libhiredis-dev, libnghttp2-dev, libprotobuf-dev, protobuf-compiler")
  set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "coroutines for networked services, and Raft")
  set(libraries_description "Networked services in C++20, written as straight-line coroutines
on libuv: tasks with structured concurrency, timers, sockets and
MessagePack-RPC; Raft leader election; and a simulator that runs the
same code on virtual time.

Headers and static libraries, for CMake's find_package(Coracle) and
for pkg-config.")

  set(CPACK_DEB_COMPONENT_INSTALL ON)
  set(CPACK_DEBIAN_UNSPECIFIED_PACKAGE_NAME libcoracle-dev)
  set(CPACK_DEBIAN_PROGRAM_PACKAGE_NAME coracle)
  set(CPACK_DEBIAN_PROGRAM_PACKAGE_SECTION database)
  set(CPACK_DEBIAN_PROGRAM_PACKAGE_SUGGESTS systemd)
  set(CPACK_DEBIAN_PROGRAM_PACKAGE_RECOMMENDS liburing2)
  set(CPACK_DEBIAN_PROGRAM_PACKAGE_CONTROL_STRICT_PERMISSION ON)
  foreach(file conffiles postinst prerm)
    list(APPEND CPACK_DEBIAN_PROGRAM_PACKAGE_CONTROL_EXTRA ${PROJECT_SOURCE_DIR}/apps/deploy/debian/${file})
  endforeach()
  set(CPACK_DEBIAN_UNSPECIFIED_DESCRIPTION "${libraries_description}")
  set(CPACK_DEBIAN_PROGRAM_DESCRIPTION "A replicated key-value store: its server, with a systemd unit,
and the commands that use and manage a cluster.")
  set(CPACK_CORACLE_PROGRAM ${PROJECT_BINARY_DIR}/apps/coracle)
  set(CPACK_CORACLE_LIST_LIBRARIES ${PROJECT_SOURCE_DIR}/apps/deploy/libraries)
  set(CPACK_PROJECT_CONFIG_FILE ${PROJECT_SOURCE_DIR}/cmake/package_program.cmake)
  include(CPack)
endmacro()
