# SPDX-License-Identifier: Apache-2.0
# The generators. Each folder registers its own tests.
add_test(NAME "generate/differences" COMMAND tests/generate/differences_test.py
  WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties("generate/differences" PROPERTIES LABELS tidy TIMEOUT 60)

# dbaspot_add_generator(NAME SCRIPT SECONDS [OPTION...]) registers the test generate/NAME. Without --seed,
# each commit draws fresh seeds.
function(dbaspot_add_generator name script seconds)
  add_test(NAME "generate/${name}"
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/${script}" $<TARGET_FILE:dbaspot> --seconds ${seconds} ${ARGN}
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("generate/${name}" PROPERTIES LABELS generate TIMEOUT 400)
endfunction()

file(GLOB lists CONFIGURE_DEPENDS */CMakeLists.txt)
foreach(list ${lists})
  get_filename_component(folder "${list}" DIRECTORY)
  add_subdirectory("${folder}")
endforeach()

# make soak searches with fresh seeds, for 15 minutes each.
function(dbaspot_add_search name script)
  add_test(NAME "generate/fresh/${name}"
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/${script}" $<TARGET_FILE:dbaspot> --seconds 900 ${ARGN}
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("generate/fresh/${name}" PROPERTIES LABELS "soak;search")
endfunction()
dbaspot_add_search(queries queries/run.py)
dbaspot_add_search(bulk bulk/run.py)
dbaspot_add_search(analytics analytics/run.py)
dbaspot_add_search(analytics_sharded analytics/run.py --sharded)
dbaspot_add_search(slips slips/run.py)
dbaspot_add_search(damage damage/run.py)
dbaspot_add_search(schemas schemas/schemas.py)
dbaspot_add_search(schemas_sharded schemas/schemas.py --sharded)
dbaspot_add_search(schemas_follower schemas/schemas.py --sharded)
set_tests_properties("generate/fresh/schemas_follower" PROPERTIES ENVIRONMENT SHARDING=follower)
foreach(guard erasure holds quotas)
  dbaspot_add_search(guards_${guard} schemas/guards.py --guard ${guard})
endforeach()
dbaspot_add_search(mutants mutants/run.py)
dbaspot_add_search(transplants mutants/run.py --transplant)
dbaspot_add_search(objects objects/run.py)
dbaspot_add_search(forms objects/run.py --forms)
dbaspot_add_search(features objects/run.py --features)
dbaspot_add_search(interleavings interleavings/run.py)
dbaspot_add_search(old_snapshot interleavings/old_snapshot.py)
dbaspot_add_search(old_snapshot_sharded interleavings/old_snapshot.py --sharded)
dbaspot_add_search(races interleavings/races.py)
dbaspot_add_search(races_sharded interleavings/races.py --sharded)
dbaspot_add_search(followers interleavings/followers.py)
dbaspot_add_search(handover interleavings/handover.py)
dbaspot_add_search(handover_sharded interleavings/handover.py --sharded)
foreach(script queries/run.py schemas/schemas.py objects/run.py interleavings/run.py)
  get_filename_component(name ${script} DIRECTORY)
  dbaspot_add_search(${name}_in_store ${script})
  set_tests_properties("generate/fresh/${name}_in_store" PROPERTIES ENVIRONMENT IN_STORE=1)
endforeach()
