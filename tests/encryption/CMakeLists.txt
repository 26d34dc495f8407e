# SPDX-License-Identifier: Apache-2.0
#
# Key rotation, conversion, mutual TLS and client-side encryption; the key services are integration tests.

add_library(kill_at MODULE kill_at.c)
target_compile_definitions(kill_at PRIVATE _GNU_SOURCE)
target_compile_options(kill_at PRIVATE -fno-sanitize=all)
target_link_options(kill_at PRIVATE -fno-sanitize=all)

foreach(test rotation secrets tls column)
  add_test(NAME "encryption/${test}"
    COMMAND env build/venv/bin/python tests/encryption/${test}_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("encryption/${test}" PROPERTIES LABELS client TIMEOUT 600)
endforeach()

add_test(NAME integration/kms COMMAND env build/kms/python/bin/python tests/encryption/kms_test.py $<TARGET_FILE:dbaspot>
  WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties(integration/kms PROPERTIES LABELS integration TIMEOUT 600)
