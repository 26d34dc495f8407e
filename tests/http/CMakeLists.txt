# SPDX-License-Identifier: Apache-2.0
#
# The HTTP layer and its clients.

foreach(test rest rows history limits socket cluster chaos driver)
  add_test(NAME "http/${test}" COMMAND tests/http/${test}_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("http/${test}" PROPERTIES LABELS client TIMEOUT 300)
endforeach()

add_test(NAME http/views COMMAND tests/http/views_test.py $<TARGET_FILE:dbaspot> test_a_single_server
  WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties(http/views PROPERTIES LABELS client TIMEOUT 300)
add_test(NAME integration/views COMMAND tests/http/views_test.py $<TARGET_FILE:dbaspot> test_a_sharded_cluster
  WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties(integration/views PROPERTIES LABELS integration TIMEOUT 300)

add_test(NAME http/oidc COMMAND "${CMAKE_SOURCE_DIR}/build/venv/bin/python" tests/http/oidc_test.py $<TARGET_FILE:dbaspot>
  WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties(http/oidc PROPERTIES LABELS client TIMEOUT 300)

add_test(NAME http/lint COMMAND npm run --silent lint WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties(http/lint PROPERTIES LABELS tidy TIMEOUT 300)

foreach(part tour editing follower state oidc pages s3)
  add_test(NAME "integration/dashboard_${part}"
    COMMAND "${CMAKE_SOURCE_DIR}/build/venv/bin/python" tests/http/dashboard_test.py $<TARGET_FILE:dbaspot> test_${part}
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/dashboard_${part}" PROPERTIES LABELS integration TIMEOUT 600)
endforeach()
