# SPDX-License-Identifier: Apache-2.0
#
# What `make package` has put into build/packages, used outside the checkout.

function(dbaspot_add_package_test name script)
  add_test(NAME "integration/packages/${name}"
    COMMAND "${CMAKE_SOURCE_DIR}/build/venv/bin/python" tests/packages/${script} ${ARGN}
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/packages/${name}" PROPERTIES LABELS "integration;packaged" TIMEOUT 1200)
endfunction()

foreach(name contents examples install storage)
  dbaspot_add_package_test(${name} ${name}_test.py $<TARGET_FILE:dbaspot>)
endforeach()
foreach(arch x86_64 aarch64)
  foreach(system glibc-2.28 bookworm trixie)
    dbaspot_add_package_test(${system}/${arch} systems_test.py $<TARGET_FILE:dbaspot> ${system} ${arch})
  endforeach()
endforeach()
dbaspot_add_package_test(sql/x86_64 sql_test.py $<TARGET_FILE:slt> x86_64)
foreach(quarter RANGE 3)
  dbaspot_add_package_test(sql/aarch64/${quarter} sql_test.py $<TARGET_FILE:slt> aarch64 ${quarter})
endforeach()
