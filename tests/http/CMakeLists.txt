# SPDX-License-Identifier: Apache-2.0
#
# The HTTP layer and its clients.

foreach(test rest limits socket cluster)
  add_test(NAME "http/${test}" COMMAND tests/http/${test}_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("http/${test}" PROPERTIES LABELS client TIMEOUT 300)
endforeach()
