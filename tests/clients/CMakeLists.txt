# The clients for Python and JavaScript, and OpenAPI.
coracle_app(tally SOURCES tally.cc USES program)
coracle_app(template_counter SOURCES ${PROJECT_SOURCE_DIR}/apps/template/counter.cc USES service)

function(coracle_client_test name file)
  add_test(NAME clients:${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${file}_test.py ${ARGN})
  set_tests_properties(clients:${name} PROPERTIES TIMEOUT 1200 SKIP_RETURN_CODE 77
    ENVIRONMENT "APPS=$<TARGET_FILE_DIR:coracle>;TEST_APPS=$<TARGET_FILE_DIR:tally>")
  coracle_test_part(long:clients TESTS clients:${name})
endfunction()

foreach(client IN ITEMS Python Node Chromium)
  coracle_client_test(rules:${client} rules ${client})
  coracle_client_test(servers:${client} servers ${client})
endforeach()
foreach(name IN ITEMS commands open_api packages)
  coracle_client_test(${name} ${name})
endforeach()
coracle_test_part(long:clients
  PROGRAMS bank coracle feature_flags jobs outbox sqlite_jobs tally template_counter tickets)
