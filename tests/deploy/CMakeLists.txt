# Tests the files in apps/deploy/, as far as that is possible without Kubernetes. Sanitizers would
# find nothing in them.
if(CORACLE_SANITIZE)
  return()
endif()
find_package(Python3 COMPONENTS Interpreter REQUIRED)

# The same files for a user's service. Its name is also a command of bash.
coracle_add_deployment(jobs)
set(jobs_files ${CMAKE_CURRENT_BINARY_DIR}/deploy/jobs)

# The script that starts each pod, with processes in place of pods.
add_test(NAME deploy:pods
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/pods_test.py $<TARGET_FILE:coracle>
    ${jobs_files})
set_tests_properties(deploy:pods PROPERTIES TIMEOUT 900)

# The command that runs a share of the seeds.
add_test(NAME deploy:seeds
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/seeds_test.py $<TARGET_FILE:coracle>)
set_tests_properties(deploy:seeds PROPERTIES TIMEOUT 300)

# The dashboard and the alerts, with a real Prometheus.
add_test(NAME deploy:monitoring
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/monitoring_test.py
    $<TARGET_FILE:coracle>)
set_tests_properties(deploy:monitoring PROPERTIES TIMEOUT 900)  # promtool computes for a minute

# The types of Kubernetes objects and Grafana dashboards, from npm.
add_test(NAME deploy:schemas
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/schemas_test.py ${jobs_files})
set_tests_properties(deploy:schemas PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 600)

# The unit, with a real systemd.
add_test(NAME deploy:systemd
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/systemd_test.py
    $<TARGET_FILE:coracle>)
set_tests_properties(deploy:systemd PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 300)

# The commands of docs/production.md, on three machines.
add_test(NAME deploy:production
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/production_test.py ${PROJECT_BINARY_DIR})
set_tests_properties(deploy:production PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 900)

coracle_test_part(long:deploy PROGRAMS coracle coracle_libraries jobs_deploy
  TESTS deploy:pods deploy:seeds deploy:monitoring deploy:schemas deploy:systemd deploy:production)
