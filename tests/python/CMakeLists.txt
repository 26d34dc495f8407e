# SPDX-License-Identifier: Apache-2.0
#
# The Python package. `tools/setup integration` installs pandas, Polars and SQLAlchemy.

add_test(NAME python/package
  COMMAND "${CMAKE_SOURCE_DIR}/build/venv/bin/python" tests/python/package_test.py $<TARGET_FILE:dbaspot_shared>
  WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties(python/package PROPERTIES LABELS client TIMEOUT 300)

add_test(NAME integration/python
  COMMAND "${CMAKE_SOURCE_DIR}/build/frames/bin/python" tests/python/frames_test.py $<TARGET_FILE:dbaspot_shared>
  WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties(integration/python PROPERTIES LABELS integration TIMEOUT 600)

if(DBASPOT_SANITIZE MATCHES "address|thread")
  set(runtime libasan.so)
  if(DBASPOT_SANITIZE MATCHES "thread")
    set(runtime libtsan.so)
  endif()
  # The sanitizer's library must come first, and Python itself leaks.
  execute_process(COMMAND cc -print-file-name=${runtime} OUTPUT_VARIABLE runtime_path OUTPUT_STRIP_TRAILING_WHITESPACE)
  execute_process(COMMAND cc -print-file-name=libstdc++.so OUTPUT_VARIABLE libcxx OUTPUT_STRIP_TRAILING_WHITESPACE)
  set_tests_properties(python/package integration/python
    PROPERTIES ENVIRONMENT "LD_PRELOAD=${runtime_path}:${libcxx};ASAN_OPTIONS=detect_leaks=0")
endif()
