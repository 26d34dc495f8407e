# SPDX-License-Identifier: Apache-2.0
#
# One library, one program, one test executable a module. Files are found by name, so a new module needs no line here:
#   src/<room>/x.c          part of the library
#   src/<room>/x_test.c     a cmocka executable and a ctest entry "<room>/x"
#   src/<room>/x_fuzz.c     a libFuzzer target (preset fuzz)
#   src/<room>/x.cc         C++17, for the shims that RocksDB and USearch need
cmake_minimum_required(VERSION 3.25)
file(STRINGS VERSION version)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS VERSION)
project(dbaspot VERSION ${version} LANGUAGES C CXX)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Debug CACHE STRING "Debug or Release" FORCE)
endif()
option(DBASPOT_FUZZ "build the libFuzzer targets (clang)" OFF)
set(DBASPOT_SANITIZE "" CACHE STRING "sanitizers, as gcc's -fsanitize= takes them: address,undefined or thread")
set(DBASPOT_PROFILE "" CACHE STRING "the step of a profile-guided build with gcc: generate or use")

list(APPEND CMAKE_MODULE_PATH "${CMAKE_SOURCE_DIR}/cmake")
include(GNUInstallDirs)
include(compiler)
include(dependencies)
include(shim)
include(http)
include(rooms)

enable_testing()

# --- the library ------------------------------------------------------------------------------------------
dbaspot_collect_sources()

# Layers below cluster/ are the embedded engine; the others exist only in the program.
add_library(dbaspot_engine_objects OBJECT ${DBASPOT_ENGINE_SOURCES})
file(GLOB_RECURSE headers CONFIGURE_DEPENDS src/*.h src/*.def)
add_custom_command(OUTPUT "${CMAKE_BINARY_DIR}/digest.c"
  COMMAND ${CMAKE_COMMAND} "-DROOT=${CMAKE_SOURCE_DIR}/src" "-DOUTPUT=${CMAKE_BINARY_DIR}/digest.c"
          -P "${CMAKE_SOURCE_DIR}/cmake/digest.cmake"
  DEPENDS ${DBASPOT_SOURCES} ${headers} cmake/digest.cmake VERBATIM)
add_library(dbaspot_program_objects OBJECT ${DBASPOT_PROGRAM_SOURCES} "${CMAKE_BINARY_DIR}/digest.c")
foreach(target dbaspot_engine_objects dbaspot_program_objects)
  dbaspot_compile(${target})
endforeach()
target_link_libraries(dbaspot_engine_objects PUBLIC dbaspot_engine_deps)
target_link_libraries(dbaspot_program_objects PUBLIC dbaspot_engine_deps dbaspot_program_deps)

add_library(dbaspot_core STATIC
  $<TARGET_OBJECTS:dbaspot_engine_objects> $<TARGET_OBJECTS:dbaspot_program_objects>)
target_include_directories(dbaspot_core PUBLIC src include)
target_link_libraries(dbaspot_core PUBLIC dbaspot_shim dbaspot_tokenizer dbaspot_engine_deps dbaspot_program_deps)
set_target_properties(dbaspot_core PROPERTIES LINKER_LANGUAGE CXX)

# --- the program ------------------------------------------------------------------------------------------
if(EXISTS "${CMAKE_SOURCE_DIR}/src/cli/main.c")
  add_executable(dbaspot src/cli/main.c)
  dbaspot_compile(dbaspot)
  target_link_libraries(dbaspot PRIVATE dbaspot_core)
  if(NOT DBASPOT_SANITIZE)
    target_link_libraries(dbaspot PRIVATE PkgConfig::JEMALLOC)
  endif()
  set_target_properties(dbaspot PROPERTIES LINKER_LANGUAGE CXX RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}")
  install(TARGETS dbaspot RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
  include(manual)
  include(service)
  # The program prints its own manual page. With sanitizers, or on another machine's processor, it is not run here.
  if(CMAKE_BUILD_TYPE STREQUAL "Release" AND NOT DBASPOT_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
    add_custom_command(OUTPUT "${CMAKE_BINARY_DIR}/dbaspot.1"
      COMMAND dbaspot help --man > "${CMAKE_BINARY_DIR}/dbaspot.1" DEPENDS dbaspot VERBATIM)
    add_custom_target(dbaspot_manual ALL DEPENDS "${CMAKE_BINARY_DIR}/dbaspot.1")
    install(FILES "${CMAKE_BINARY_DIR}/dbaspot.1" DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
  endif()
endif()

# --- what an embedding program links ------------------------------------------------------------------------
add_library(dbaspot_shared SHARED $<TARGET_OBJECTS:dbaspot_engine_objects>)
target_link_libraries(dbaspot_shared PRIVATE dbaspot_tokenizer dbaspot_engine_deps)
target_link_options(dbaspot_shared PRIVATE "LINKER:--version-script=${CMAKE_SOURCE_DIR}/cmake/libdbaspot.map")
set_target_properties(dbaspot_shared PROPERTIES
  OUTPUT_NAME dbaspot VERSION ${PROJECT_VERSION} SOVERSION 0 LINKER_LANGUAGE CXX
  LINK_DEPENDS "${CMAKE_SOURCE_DIR}/cmake/libdbaspot.map")
include(static_library)
include(install_library)

# What `make install` installs: all but the tests.
add_custom_target(product DEPENDS dbaspot_shared)
foreach(target dbaspot dbaspot_manual dbaspot_static)
  if(TARGET ${target})
    add_dependencies(product ${target})
  endif()
endforeach()

# --- tests ------------------------------------------------------------------------------------------------
if(DBASPOT_PORTABLE)
  return() # tests/packages runs the packages that are made of this build
endif()
foreach(source ${DBASPOT_TEST_SOURCES})
  dbaspot_add_unit_test(${source})
endforeach()
dbaspot_add_header_checks()
dbaspot_add_fuzzers()
file(GLOB DBASPOT_FOLDERS CONFIGURE_DEPENDS tests/CMakeLists.txt tools/CMakeLists.txt)
if(EXISTS "${CMAKE_SOURCE_DIR}/tests/CMakeLists.txt")
  add_subdirectory(tests)
  add_subdirectory(tests/access)
  add_subdirectory(tests/applications)
  add_subdirectory(tests/inference)
  add_subdirectory(tests/encryption)
  add_subdirectory(tests/generate)
  add_subdirectory(tests/graph)
  add_subdirectory(tests/gpu)
  add_subdirectory(tests/http)
  add_subdirectory(tests/iceberg)
  add_subdirectory(tests/operations)
  add_subdirectory(tests/packages)
  add_subdirectory(tests/paths)
  add_subdirectory(tests/python)
  add_subdirectory(tests/spot)
  add_subdirectory(tests/storage)
endif()
if(EXISTS "${CMAKE_SOURCE_DIR}/tools/CMakeLists.txt")
  add_subdirectory(tools)
endif()
