# SPDX-License-Identifier: Apache-2.0
dbaspot_add_generator(objects run.py 15 --cases 100)
dbaspot_add_generator(forms run.py 10 --forms --cases 30)
dbaspot_add_generator(forms_sharded run.py 10 --forms --version-18 --sharded --cases 6)
dbaspot_add_generator(features run.py 4 --features --cases 8)
dbaspot_add_generator(features_sharded run.py 3 --features --version-18 --sharded --cases 4)
dbaspot_add_generator(objects_restored run.py 3 --restore --cases 2)
set_property(TEST generate/forms_sharded generate/features generate/features_sharded generate/objects_restored
  APPEND PROPERTY LABELS optimized)

# The other combinations run in make integration, on fixed seeds.
function(add_objects_integration name cases)
  add_test(NAME "integration/objects/${name}"
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run.py" $<TARGET_FILE:dbaspot> --seed 1 --cases ${cases} --seconds 300 ${ARGN}
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/objects/${name}" PROPERTIES LABELS integration TIMEOUT 600)
endfunction()
add_objects_integration(sharded 100 --sharded)
add_objects_integration(features18 100 --features --version-18)
add_objects_integration(features18_restored 30 --features --version-18 --restore)
add_objects_integration(features_sharded_restored 15 --features --sharded --restore)
add_objects_integration(forms18_restored 20 --forms --version-18 --restore)
add_objects_integration(copied 30 --restore --template)
add_objects_integration(features_copied 30 --features --restore --template)
