# SPDX-License-Identifier: Apache-2.0
# The SQL suite with fast paths off and with them forced (a part of it, unless the build is optimized), and random
# queries that aim at them.
if(TARGET dbaspot)
  foreach(mode off force)
    add_test(NAME "paths/${mode}"
      COMMAND tests/tools/slt-wire $<TARGET_FILE:slt> $<TARGET_FILE:dbaspot> simple tests/sql
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("paths/${mode}" PROPERTIES LABELS "sql;optimized" TIMEOUT 600
      ENVIRONMENT "CONFIG=tests/paths/${mode}")
  endforeach()
  set_property(TEST "paths/off" APPEND PROPERTY ENVIRONMENT "QUARTER=0" "ALSO=^(select|subquery)/")
  set_property(TEST "paths/force" APPEND PROPERTY ENVIRONMENT "QUARTER=1")
  if(CMAKE_BUILD_TYPE STREQUAL "Optimized")
    set_property(TEST "paths/off" "paths/force" APPEND PROPERTY ENVIRONMENT ALL_FILES=1)
  endif()
  add_test(NAME "paths/concurrent" COMMAND tests/paths/concurrent_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("paths/concurrent" PROPERTIES LABELS crash TIMEOUT 600)
  add_test(NAME "paths/random" COMMAND tests/random/paths_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "paths/sharded" COMMAND tests/random/paths_test.py $<TARGET_FILE:dbaspot>
    --sharded --seed 12 --schemas 2
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("paths/random" "paths/sharded" PROPERTIES LABELS sql TIMEOUT 600 SKIP_RETURN_CODE 77)
endif()
