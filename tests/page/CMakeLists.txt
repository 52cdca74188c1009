coracle_test(page_tests SOURCES document_test.cc USES program)

# Tests the modules of the page without a browser, as far as that is possible. Sanitizers would find
# nothing in them.
if(CORACLE_SANITIZE)
  return()
endif()
find_package(Python3 COMPONENTS Interpreter REQUIRED)
add_test(NAME page:modules
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/page_test.py
    ${PROJECT_BINARY_DIR}/raft/service/page/document.cc)
set_tests_properties(page:modules PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 120)
add_library(other_date MODULE EXCLUDE_FROM_ALL browser/other_date.cc)
coracle_test_part(long:browser PROGRAMS coracle jobs bank other_date TESTS page:modules)

# The page in headless Chromium, with real clusters.
foreach(name IN ITEMS cable control failovers people replay serve story trials)
  add_test(NAME page:${name}
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/browser/run $<TARGET_FILE:coracle> ${name})
  set_tests_properties(page:${name} PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 1800)
  coracle_test_part(long:browser TESTS page:${name})
endforeach()
