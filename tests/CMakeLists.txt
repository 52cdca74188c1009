# The tests mirror the sources: one program per folder, which keeps linking fast.
include(GoogleTest)

if(coracle_quick_linker)
  add_link_options(${coracle_quick_linker})
  # A linker keeps the first copy of an inline function. mold accepts libraries before the objects that
  # need them, so the libraries keep their optimized copies, and the tests run a fifth faster.
  string(REPLACE " <OBJECTS>" "" rule "${CMAKE_CXX_LINK_EXECUTABLE}")
  set(CMAKE_CXX_LINK_EXECUTABLE "${rule} <OBJECTS>")
endif()

# What tests/run needs, and what it needs together with tests/long.
add_custom_target(test_programs)
add_custom_target(all_test_programs)
add_dependencies(all_test_programs test_programs)
coracle_precompile(test_headers INCLUDES <gtest/gtest.h> <filesystem> ${coracle_common_headers}
  OPTIONS ${coracle_test_options})
coracle_use(test_headers gtest)

# The tests of the libraries, which .ci/run also runs with sanitizers.
set(coracle_part layers)
add_subdirectory(runtime)
add_subdirectory(net)
add_subdirectory(raft)
add_subdirectory(conformance)

set(coracle_options_for_gdb -g2 $<$<CXX_COMPILER_ID:Clang>:-fstandalone-debug>)
set(coracle_part apps)
add_subdirectory(apps)
add_subdirectory(libraries)
add_subdirectory(compiler)
add_subdirectory(bench)
add_subdirectory(guides)
add_subdirectory(releases)
add_subdirectory(deploy)
add_subdirectory(page)
add_subdirectory(clients)
add_subdirectory(scripts)
coracle_test(tidy_test OPTIMIZED PART tree
  SOURCES
    tidy/awaited_operands.cc
    tidy/names.cc
    tidy/reach.cc
    tidy/rules.cc
    tidy/source.cc
    tidy/statements.cc
    tidy_test.cc)
target_compile_options(tidy_test PRIVATE ${coracle_cold_options} $<$<CONFIG:Release>:-g0>)
target_compile_definitions(tidy_test PRIVATE TIDY_ROOT="${PROJECT_SOURCE_DIR}")

add_library(stalls MODULE EXCLUDE_FROM_ALL stalls/stalls.cc)  # for stalls/run
target_compile_features(stalls PRIVATE cxx_std_20)

# fuzz/ is a separate project, which fuzz/run builds.

include(consumer/cases.cmake)
