# SPDX-License-Identifier: Apache-2.0
#
# Kernels run on PoCL and Oclgrind, and are compiled for CUDA by NVRTC. PoCL keeps compiled kernels in the user's cache directory.
if(TARGET dbaspot)
  add_library(cuda_stub SHARED stub_driver.c)
  set_target_properties(cuda_stub PROPERTIES OUTPUT_NAME cuda SOVERSION 1)
  foreach(name device toolchain)
    add_test(NAME "gpu/${name}" COMMAND tests/gpu/${name}_test.py $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("gpu/${name}" PROPERTIES LABELS sql TIMEOUT 900)
  endforeach()
  # Its time is spent in other people's compilers, which the sanitizers only slow down.
  set_property(TEST gpu/toolchain APPEND PROPERTY LABELS optimized)
endif()
