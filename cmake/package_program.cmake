# CPack reads this when it runs. The program gets a package only if it has been built, which then
# depends on the packages of its libraries.
set(CPACK_COMPONENTS_ALL Unspecified)
if(EXISTS ${CPACK_CORACLE_PROGRAM})
  list(APPEND CPACK_COMPONENTS_ALL program)
  execute_process(COMMAND ${CPACK_CORACLE_LIST_LIBRARIES} ${CPACK_CORACLE_PROGRAM}
    OUTPUT_VARIABLE packages COMMAND_ERROR_IS_FATAL ANY)
  string(REPLACE "\n" ", " packages "${packages}")
  set(CPACK_DEBIAN_PROGRAM_PACKAGE_DEPENDS "${packages}passwd")
endif()
