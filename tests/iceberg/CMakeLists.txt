# SPDX-License-Identifier: Apache-2.0
#
# Published tables, read by the specification's rules, and by the readers that `tools/setup integration` installs.

add_test(NAME iceberg/publish
  COMMAND "${CMAKE_SOURCE_DIR}/build/venv/bin/python" tests/iceberg/publish_test.py $<TARGET_FILE:dbaspot>
  WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties(iceberg/publish PROPERTIES LABELS client TIMEOUT 300)

foreach(test readers spark)
  add_test(NAME "integration/iceberg/${test}"
    COMMAND "${CMAKE_SOURCE_DIR}/build/iceberg/python/bin/python" tests/iceberg/${test}_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/iceberg/${test}" PROPERTIES LABELS integration TIMEOUT 900)
endforeach()
