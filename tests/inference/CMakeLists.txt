# SPDX-License-Identifier: Apache-2.0
#
# ONNX models and vector indexes. tools/setup puts the runtime in build/venv, scikit-learn in
# build/inference, and LangChain, LangGraph and LlamaIndex in build/frameworks.
if(TARGET dbaspot)
  add_test(NAME "inference/model" COMMAND env build/venv/bin/python tests/inference/model_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("inference/model" PROPERTIES LABELS client TIMEOUT 400)
  foreach(name embed index nearest)
    add_test(NAME "inference/${name}" COMMAND env build/venv/bin/python tests/inference/${name}_test.py
      $<TARGET_FILE:dbaspot> WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("inference/${name}" PROPERTIES LABELS client TIMEOUT 400)
  endforeach()
  add_test(NAME "inference/nearest/long" COMMAND env SOAK=1 build/venv/bin/python tests/inference/nearest_test.py
    $<TARGET_FILE:dbaspot> WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("inference/nearest/long" PROPERTIES LABELS soak TIMEOUT 1200)
  add_test(NAME "integration/sklearn" COMMAND env build/inference/bin/python tests/inference/sklearn_test.py
    $<TARGET_FILE:dbaspot> WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "integration/minilm" COMMAND env build/inference/bin/python tests/inference/minilm_test.py
    $<TARGET_FILE:dbaspot> WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "integration/frameworks" COMMAND env build/frameworks/bin/python tests/inference/frameworks_test.py
    $<TARGET_FILE:dbaspot> WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/sklearn" "integration/minilm" "integration/frameworks"
    PROPERTIES LABELS integration TIMEOUT 600)
endif()
