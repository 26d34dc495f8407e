# SPDX-License-Identifier: Apache-2.0
#
# The hot-row cache and incremental views.
if(TARGET dbaspot)
  foreach(test cache rollups views)
    add_test(NAME "spot/${test}" COMMAND tests/spot/${test}_test.py $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("spot/${test}" PROPERTIES LABELS crash TIMEOUT 600)
  endforeach()
endif()
