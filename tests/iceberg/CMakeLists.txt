# SPDX-License-Identifier: Apache-2.0
#
# Published tables and iceberg_scan, checked by the specification's rules, and with the engines that `tools/setup integration` installs.

foreach(test publish scan)
  add_test(NAME iceberg/${test}
    COMMAND "${CMAKE_SOURCE_DIR}/build/venv/bin/python" tests/iceberg/${test}_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties(iceberg/${test} PROPERTIES LABELS client TIMEOUT 300)
endforeach()

foreach(test readers spark writers)
  add_test(NAME "integration/iceberg/${test}"
    COMMAND "${CMAKE_SOURCE_DIR}/build/iceberg/python/bin/python" tests/iceberg/${test}_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/iceberg/${test}" PROPERTIES LABELS integration TIMEOUT 900)
endforeach()
