# What happens when a library is missing: all of them are named at once, and a part of the build that
# can be left out is.

# coracle_need(libuv_FOUND "libuv 1.44" libuv1-dev): adds it to `coracle_missing` unless the variable
# is true.
macro(coracle_need found name debian_package)
  if(NOT ${found})
    list(APPEND coracle_missing "${name} (in Debian: ${debian_package})")
  endif()
endmacro()

set(coracle_left_out ${PROJECT_BINARY_DIR}/left_out.txt)  # cmake/build shows it
file(REMOVE ${coracle_left_out})

# coracle_leave_out_unless_complete(CORACLE_TESTS "the tests"): turns the option off, until the next
# configuration, if anything is in `coracle_missing`.
macro(coracle_leave_out_unless_complete option part)
  if(${option} AND coracle_missing)
    list(JOIN coracle_missing ", " coracle_names)
    set(coracle_line "Left out: ${part}. Install the development files of ${coracle_names}")
    message(STATUS "${coracle_line}")
    file(APPEND ${coracle_left_out} "${coracle_line}\n")
    set(${option} OFF)
  endif()
endmacro()
