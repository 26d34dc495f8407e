# SPDX-License-Identifier: Apache-2.0
#
# Graph queries. tck.py is run by hand, on a checkout of openCypher.
if(TARGET dbaspot)
  file(GLOB graph_tests CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" *_test.py)
  foreach(file ${graph_tests})
    string(REPLACE "_test.py" "" name "${file}")
    add_test(NAME "graph/${name}" COMMAND tests/graph/${file} $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("graph/${name}" PROPERTIES LABELS client TIMEOUT 400)
  endforeach()
endif()
