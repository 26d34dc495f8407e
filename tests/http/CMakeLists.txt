# SPDX-License-Identifier: Apache-2.0
#
# The HTTP layer and its clients.

foreach(test rest rows history limits socket cluster chaos driver)
  add_test(NAME "http/${test}" COMMAND tests/http/${test}_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("http/${test}" PROPERTIES LABELS client TIMEOUT 300)
endforeach()

add_test(NAME http/oidc COMMAND "${CMAKE_SOURCE_DIR}/build/venv/bin/python" tests/http/oidc_test.py $<TARGET_FILE:dbaspot>
  WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties(http/oidc PROPERTIES LABELS client TIMEOUT 300)

add_test(NAME http/lint COMMAND npm run --silent lint WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties(http/lint PROPERTIES LABELS tidy TIMEOUT 300)

foreach(test dashboard)
  add_test(NAME "integration/${test}" COMMAND tests/http/${test}_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/${test}" PROPERTIES LABELS integration TIMEOUT 600)
endforeach()
