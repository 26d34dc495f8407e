# SPDX-License-Identifier: Apache-2.0
#
# Tests with third-party programs, which `tools/setup integration` installs.

foreach(test containers openapi pods prometheus)
  add_test(NAME "integration/${test}"
    COMMAND "${CMAKE_SOURCE_DIR}/build/operations/python/bin/python" tests/operations/${test}_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/${test}" PROPERTIES LABELS integration TIMEOUT 600)
endforeach()
