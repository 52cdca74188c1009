# All code includes the headers of a layer as <coracle/net/tcp.h>, including our own. In a build
# folder, include/coracle/net is a link to net/, so that compilers and editors see the original
# file. Installation copies the public headers.

# Creates the links in `include`: one per layer, because a link to the root would contain itself.
function(coracle_link_headers root include)
  foreach(layer runtime net raft)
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
