# All code includes the headers of a layer as <coracle/net/tcp.h>, including our own. In a build
# folder, include/coracle/net is a link to net/, so that compilers and editors see the original
# file. Installation copies the public headers.

# Creates the links in `include`: one per layer, because a link to the root would contain itself.
function(coracle_link_headers root include)
  foreach(layer runtime net raft)
    file(REMOVE_RECURSE ${include}/coracle/${layer})  # older builds have copies there
    file(MAKE_DIRECTORY ${include}/coracle)
    file(CREATE_LINK ${root}/${layer} ${include}/coracle/${layer} SYMBOLIC)
  endforeach()
endfunction()

# Installs headers of the layer whose CMakeLists.txt calls this, with their subfolders.
function(coracle_install_headers)
  cmake_path(GET CMAKE_CURRENT_SOURCE_DIR FILENAME layer)
  foreach(header IN LISTS ARGN)
    cmake_path(GET header PARENT_PATH folder)
    install(FILES ${header} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/coracle/${layer}/${folder})
  endforeach()
endfunction()

# Makes the headers of cmake/moved_headers.txt, which include those that have moved, in `include`.
function(coracle_forward_headers root include)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${root}/cmake/moved_headers.txt)
  file(STRINGS ${root}/cmake/moved_headers.txt lines REGEX "^[^#]")
  file(GLOB_RECURSE stale ${include}/coracle/*.h)
  foreach(line IN LISTS lines)
    string(REPLACE " " ";" line ${line})
    list(GET line 0 earlier)
    list(GET line 1 current)
    file(CONFIGURE OUTPUT ${include}/coracle/${earlier} CONTENT
"// The earlier place of <coracle/@current@>.
#pragma once
#include <coracle/@current@>
" @ONLY)
    list(REMOVE_ITEM stale ${include}/coracle/${earlier})
  endforeach()
  # If a header has moved back, what an older build made there would be installed over it.
  foreach(header IN LISTS stale)
    file(REMOVE ${header})
  endforeach()
endfunction()
