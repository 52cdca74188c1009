# Uses the package as a user does, with one test for each way: see run. All share one installed
# tree.
set(cases find_package pkg_config)
set(packaging_cases "")
# With builds other than release, the only thing to test is that their checks and sanitizers reach a
# user's project.
if(CMAKE_BUILD_TYPE STREQUAL "Release" AND NOT CORACLE_SANITIZE)
  list(APPEND cases installed_tree headers refused without_prometheus databases template grpc
    deployment_names shared_library readme_recipe)
  list(APPEND packaging_cases fetch_content readmes subdirectory sanitized template_from_git grpc_fetched
    grpc_imports)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")  # the compiler of the package; once is enough
    list(APPEND packaging_cases lone_headers)
    find_program(DPKG_DEB dpkg-deb)
    if(DPKG_DEB)
      list(APPEND cases debian_package)
    endif()
  else()
    list(APPEND packaging_cases other_compiler)
  endif()
endif()

foreach(case IN ITEMS install LISTS cases packaging_cases)
  add_test(NAME consumer:${case} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/consumer/run ${case}
    ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR} ${CMAKE_CXX_COMPILER})
  set_tests_properties(consumer:${case} PROPERTIES TIMEOUT 300 FIXTURES_REQUIRED consumer_install)
  coracle_test_part(long:consumer PROGRAMS coracle_libraries coracle TESTS consumer:${case})
endforeach()
set_tests_properties(consumer:install PROPERTIES FIXTURES_REQUIRED ""
  FIXTURES_SETUP consumer_install)
foreach(case IN LISTS packaging_cases)
  set_tests_properties(consumer:${case} PROPERTIES TIMEOUT 3600)
  coracle_test_part(long:packaging PROGRAMS coracle_libraries TESTS consumer:${case})
endforeach()
