# SPDX-License-Identifier: Apache-2.0
#
# The house rules are a test, and the checkers are tested themselves.

add_test(NAME tools/tidy COMMAND tools/tidy --library $<TARGET_FILE:dbaspot_shared>)
add_test(NAME tools/tidy_test COMMAND tools/tidy_test.py)
add_test(NAME tools/run_tests_test COMMAND tools/run_tests_test.py)
add_test(NAME tools/admission_test COMMAND tools/admission_test.py)
add_test(NAME tools/parts_test COMMAND tools/parts_test.py)
add_test(NAME tools/quick_test COMMAND tools/quick_test.py "${CMAKE_BINARY_DIR}")
add_test(NAME tools/version_test COMMAND tools/version_test.py)
set_tests_properties(tools/tidy tools/tidy_test tools/run_tests_test tools/admission_test tools/parts_test tools/quick_test
  tools/version_test PROPERTIES LABELS tidy TIMEOUT 120 WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")

add_test(NAME tools/lint COMMAND tools/lint "${CMAKE_BINARY_DIR}" WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties(tools/lint PROPERTIES LABELS tidy TIMEOUT 900 RUN_SERIAL ON)
