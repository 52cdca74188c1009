# llhttp, the HTTP parser of Node.js. Its object files become part of our library, so that programs
# that use an installed copy do not need it. Debian 13 and other systems have a static library;
# Debian 12 has only the sources, in the package node-llhttp. Programs link the shared library on Fedora,
# which has no other, and on Debian testing, whose static one is not position-independent.
find_library(LLHTTP_LIBRARY libllhttp.a)
find_path(LLHTTP_SOURCE_DIR llhttp.c PATHS /usr/share/llhttp)
find_library(LLHTTP_SHARED_LIBRARY libllhttp.so)
find_path(LLHTTP_INCLUDE_DIR llhttp.h PATHS /usr/share/include/llhttp)

# Our libraries must link into a shared one. Any other failure of this trial says nothing about that.
if(LLHTTP_LIBRARY AND (LLHTTP_SOURCE_DIR OR LLHTTP_SHARED_LIBRARY))
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -shared -o ${PROJECT_BINARY_DIR}/llhttp_trial.so
      -Wl,-z,text,--whole-archive ${LLHTTP_LIBRARY} -Wl,--no-whole-archive
    OUTPUT_QUIET ERROR_VARIABLE llhttp_trial_errors)
  file(REMOVE ${PROJECT_BINARY_DIR}/llhttp_trial.so)
  if(llhttp_trial_errors MATCHES "-fPIC")
    message(STATUS "Coracle does not use ${LLHTTP_LIBRARY}, which is not position-independent")
    set(LLHTTP_LIBRARY OFF)
  endif()
endif()
if(NOT LLHTTP_INCLUDE_DIR OR NOT (LLHTTP_LIBRARY OR LLHTTP_SOURCE_DIR OR LLHTTP_SHARED_LIBRARY))
  return()
endif()

add_library(coracle_dependency_llhttp INTERFACE)
target_include_directories(coracle_dependency_llhttp SYSTEM INTERFACE ${LLHTTP_INCLUDE_DIR})
# Before version 9, anything else lets smuggled requests through.
target_compile_definitions(coracle_dependency_llhttp INTERFACE LLHTTP_STRICT_MODE=1)
set(CORACLE_DEPENDENCY_llhttp $<BUILD_INTERFACE:coracle_dependency_llhttp>)

set(coracle_llhttp_objects $<TARGET_OBJECTS:llhttp_objects>)
if(LLHTTP_LIBRARY)
  set(extracted ${PROJECT_BINARY_DIR}/llhttp)
  file(MAKE_DIRECTORY ${extracted})
  execute_process(COMMAND ${CMAKE_AR} x ${LLHTTP_LIBRARY} WORKING_DIRECTORY ${extracted}
    COMMAND_ERROR_IS_FATAL ANY)
  file(GLOB objects ${extracted}/*.o)
  add_library(llhttp_objects OBJECT IMPORTED GLOBAL)
  set_target_properties(llhttp_objects PROPERTIES IMPORTED_OBJECTS "${objects}")
elseif(NOT LLHTTP_SOURCE_DIR)
  set(coracle_llhttp_objects "")
  list(APPEND CORACLE_DEPENDENCY_llhttp ${LLHTTP_SHARED_LIBRARY})
  set(CORACLE_PKG_CONFIG_llhttp libllhttp)
  set(coracle_llhttp_debian_package libllhttp-dev)
else()
  enable_language(C)
  add_library(llhttp_objects OBJECT EXCLUDE_FROM_ALL
    ${LLHTTP_SOURCE_DIR}/api.c ${LLHTTP_SOURCE_DIR}/http.c ${LLHTTP_SOURCE_DIR}/llhttp.c)
  target_link_libraries(llhttp_objects PRIVATE coracle_dependency_llhttp)
  set_target_properties(llhttp_objects PROPERTIES UNITY_BUILD OFF POSITION_INDEPENDENT_CODE ON)
  target_compile_options(llhttp_objects PRIVATE -w -O2)
endif()
