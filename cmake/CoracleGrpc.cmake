if(POLICY CMP0116)
  cmake_policy(SET CMP0116 NEW)  # Ninja understands protoc's depfiles only after CMake has converted them
endif()

# coracle_add_grpc(TARGET a.proto ... [IMPORT_DIRS folder ...]): compiles the files into a target
# of the current directory, which can then include "a.coracle.h", and links Coracle::grpc.
# A file is named relative to the first of IMPORT_DIRS that has it; the current source directory comes last.
function(coracle_add_grpc target)
  cmake_parse_arguments(PARSE_ARGV 1 grpc "" "" "IMPORT_DIRS")
  find_program(CORACLE_PROTOC protoc)
  if(NOT TARGET Coracle::grpc_plugin OR NOT TARGET PkgConfig::coracle_protobuf OR NOT CORACLE_PROTOC)
    message(FATAL_ERROR "gRPC needs these packages, also when Coracle is built. With Debian: "
      "apt-get install libnghttp2-dev libprotobuf-dev libprotoc-dev protobuf-compiler")
  endif()
  set(out ${CMAKE_CURRENT_BINARY_DIR}/${target}_proto)
  set(roots "")
  foreach(root IN LISTS grpc_IMPORT_DIRS CMAKE_CURRENT_SOURCE_DIR)
    get_filename_component(root "${root}" ABSOLUTE)
    list(APPEND roots "${root}")
  endforeach()
  list(TRANSFORM roots PREPEND --proto_path= OUTPUT_VARIABLE paths)
  foreach(proto IN LISTS grpc_UNPARSED_ARGUMENTS)
    get_filename_component(proto "${proto}" ABSOLUTE)
    foreach(root IN LISTS roots)
      file(RELATIVE_PATH name "${root}" "${proto}")
      if(NOT name MATCHES "^\\.\\./")
        break()
      endif()
    endforeach()
    if(name MATCHES "^\\.\\./")
      message(FATAL_ERROR "${proto} is outside this directory: add its folder to IMPORT_DIRS")
    endif()
    string(REGEX REPLACE "\\.proto$" "" stem "${out}/${name}")
    # protoc lists the imported files in a depfile, but does not escape their paths.
    set(list_imports "")
    set(depfile "")
    if(NOT "${stem};${roots}" MATCHES "[ #$:]" AND CMAKE_VERSION VERSION_GREATER_EQUAL 3.20)
      set(list_imports --dependency_out=${stem}.d)
      set(depfile DEPFILE ${stem}.d)
    endif()
    add_custom_command(OUTPUT ${stem}.coracle.h ${stem}.pb.cc ${stem}.pb.h VERBATIM
      COMMAND ${CMAKE_COMMAND} -E make_directory ${out}
      COMMAND ${CORACLE_PROTOC} ${paths} --cpp_out=${out} --coracle_out=${out} ${list_imports}
        --plugin=protoc-gen-coracle=$<TARGET_FILE:Coracle::grpc_plugin> ${proto}
      DEPENDS ${grpc_UNPARSED_ARGUMENTS} Coracle::grpc_plugin
      ${depfile})
    set_source_files_properties(${stem}.pb.cc PROPERTIES COMPILE_OPTIONS -w SKIP_UNITY_BUILD_INCLUSION ON
      SKIP_PRECOMPILE_HEADERS ON)
    target_sources(${target} PRIVATE ${stem}.coracle.h ${stem}.pb.cc)
  endforeach()
  target_include_directories(${target} SYSTEM PUBLIC $<BUILD_INTERFACE:${out}>)
  # Not target_link_libraries(), whose two forms must not be mixed.
  foreach(property LINK_LIBRARIES INTERFACE_LINK_LIBRARIES)
    set_property(TARGET ${target} APPEND PROPERTY ${property} Coracle::grpc)
  endforeach()
endfunction()
