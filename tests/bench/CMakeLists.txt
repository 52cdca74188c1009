# Tests the calculations of the benchmarks, and how bench/run runs them, without measuring anything.
find_package(Python3 COMPONENTS Interpreter REQUIRED)

function(coracle_bench_test name file)
  add_test(NAME bench_tests:${name}
    COMMAND Python3::Interpreter -m unittest tests/bench/${file}
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(bench_tests:${name} PROPERTIES
    TIMEOUT 300 ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1;PYTHONPATH=${PROJECT_SOURCE_DIR}")
endfunction()

coracle_bench_test(Commit commit_test.py)
coracle_bench_test(ElectionModel election_model_test.py)
coracle_bench_test(Failover failover_test.py)
coracle_bench_test(Groups groups_test.py)
coracle_bench_test(Http http_test.py)
coracle_bench_test(Programs programs_test.py)
coracle_bench_test(Runner runner_test.py)
coracle_bench_test(Report report_test.py)
