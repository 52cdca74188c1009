# The clients of databases, with real servers: run.py starts a server, and then this
# program with the suites that need it.
coracle_app(libraries_tests SOURCES postgres_faults_test.cc postgres_test.cc redis_test.cc
  USES net net_sim clients gtest gtest_main)
set_target_properties(libraries_tests PROPERTIES EXCLUDE_FROM_ALL ON)
add_dependencies(libraries_tests postgres_notes redis_visits)
find_package(Python3 COMPONENTS Interpreter REQUIRED)
foreach(server Postgres Redis)
  add_test(NAME libraries_tests:${server}
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/run.py ${server}
      $<TARGET_FILE:libraries_tests> $<TARGET_FILE_DIR:postgres_notes>)
  set_tests_properties(libraries_tests:${server} PROPERTIES TIMEOUT 300)
  coracle_test_part(long:examples PROGRAMS libraries_tests TESTS libraries_tests:${server})
endforeach()
