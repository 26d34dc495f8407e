# SPDX-License-Identifier: Apache-2.0
dbaspot_add_generator(queries run.py 30)
foreach(mode plans tiers sharded)
  dbaspot_add_generator(queries/${mode} run.py 5 --mode ${mode})
endforeach()

# Without SOAK=1 this only checks that each bug still has its place in the sources.
add_test(NAME "generate/queries/planted" COMMAND tests/generate/queries/planted_test.py --soak
  WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties("generate/queries/planted" PROPERTIES LABELS generate TIMEOUT 3600)
