# Tests the scripts that run the tests, with stand-ins for the programs that they start; and the
# structure of the source tree.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
foreach(name IN ITEMS ci progress releases seeds setup structure)
  add_test(NAME scripts:${name}
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(scripts:${name} PROPERTIES TIMEOUT 900)  # `ci` needs 70 s of CPU time
endforeach()
