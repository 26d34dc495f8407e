# SPDX-License-Identifier: Apache-2.0
#
# Row-level security, attributes, tenants and the security report.
if(TARGET dbaspot)
  file(GLOB access_tests CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" *_test.py)
  foreach(file ${access_tests})
    string(REPLACE "_test.py" "" name "${file}")
    add_test(NAME "access/${name}" COMMAND tests/access/${file} $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("access/${name}" PROPERTIES LABELS client TIMEOUT 400)
  endforeach()
  set_property(TEST access/sweep APPEND PROPERTY LABELS optimized)
endif()
