# SPDX-License-Identifier: Apache-2.0
# The SQL suite with fast paths off and forced, a quarter each (all with SOAK=1), and random queries that aim at them.
if(TARGET dbaspot)
  foreach(mode off force)
    add_test(NAME "paths/${mode}"
      COMMAND tests/tools/slt-wire $<TARGET_FILE:slt> $<TARGET_FILE:dbaspot> simple tests/sql
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("paths/${mode}" PROPERTIES LABELS sql TIMEOUT 600
      ENVIRONMENT "CONFIG=tests/paths/${mode};QUARTER=1")
  endforeach()
  add_test(NAME "paths/random" COMMAND tests/random/paths_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "paths/sharded" COMMAND tests/random/paths_test.py $<TARGET_FILE:dbaspot>
    --sharded --seed 12 --schemas 2
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("paths/random" "paths/sharded" PROPERTIES LABELS sql TIMEOUT 600 SKIP_RETURN_CODE 77)
endif()
