# SPDX-License-Identifier: Apache-2.0
#
# Which files make which target. Sources are globbed and sorted into engine, program and tests by their names.

set(DBASPOT_EMPTY_SOURCE "${CMAKE_BINARY_DIR}/empty.c")
file(CONFIGURE OUTPUT "${DBASPOT_EMPTY_SOURCE}" CONTENT "typedef int dbaspot_empty;\n")

# PostgreSQL's server headers are seen by src/sql/parse/ and by nothing else.
function(dbaspot_give_postgres_headers)
  foreach(source ${ARGN})
    if(source MATCHES "^src/sql/parse/")
      set_property(SOURCE ${source} APPEND PROPERTY COMPILE_OPTIONS ${PG_QUERY_OPTIONS})
    endif()
  endforeach()
endfunction()

# With sanitizers, optimizing takes longer than it saves in the tests, except in the layers that loop over rows.
function(dbaspot_optimize_less)
  set(sources ${ARGN})
  list(FILTER sources EXCLUDE REGEX "^src/(base|exec|storage|types)/")
  if(DBASPOT_SANITIZE AND NOT DBASPOT_FUZZ)
    set_property(SOURCE ${sources} APPEND PROPERTY COMPILE_OPTIONS -Og)
  endif()
endfunction()

macro(dbaspot_collect_sources)
  file(GLOB_RECURSE DBASPOT_SOURCES RELATIVE "${CMAKE_SOURCE_DIR}" CONFIGURE_DEPENDS src/*.c src/*.cc)
  list(SORT DBASPOT_SOURCES)
  set(DBASPOT_TEST_SOURCES ${DBASPOT_SOURCES})
  list(FILTER DBASPOT_TEST_SOURCES INCLUDE REGEX "_test\\.c$")
  list(FILTER DBASPOT_SOURCES EXCLUDE REGEX "(_test|_fuzz)\\.c$")
  list(FILTER DBASPOT_SOURCES EXCLUDE REGEX "^src/cli/main\\.c$")

  set(DBASPOT_PROGRAM_SOURCES ${DBASPOT_SOURCES})
  list(FILTER DBASPOT_PROGRAM_SOURCES INCLUDE REGEX "^src/(cli|cluster|gateway|http|server|shard)/")
  set(DBASPOT_ENGINE_SOURCES ${DBASPOT_SOURCES})
  list(FILTER DBASPOT_ENGINE_SOURCES EXCLUDE REGEX "^src/(cli|cluster|gateway|http|server|shard)/")
  list(APPEND DBASPOT_ENGINE_SOURCES "${DBASPOT_EMPTY_SOURCE}")
  list(APPEND DBASPOT_PROGRAM_SOURCES "${DBASPOT_EMPTY_SOURCE}")
  dbaspot_give_postgres_headers(${DBASPOT_SOURCES} ${DBASPOT_TEST_SOURCES})
  dbaspot_optimize_less(${DBASPOT_SOURCES} ${DBASPOT_TEST_SOURCES})
endmacro()

# src/base/scope_test.c becomes the executable tests/base_scope_test and the ctest entry "base/scope".
function(dbaspot_add_unit_test source)
  string(REGEX REPLACE "^src/(features/)?(.*)_test\\.c$" "\\2" name "${source}")
  dbaspot_add_cmocka_test(${name} ${source})
endfunction()

function(dbaspot_add_cmocka_test name)
  string(REPLACE "/" "_" target "${name}_test")
  add_executable(${target} ${ARGN})
  dbaspot_compile(${target})
  target_link_libraries(${target} PRIVATE dbaspot_core PkgConfig::CMOCKA)
  set_target_properties(${target} PROPERTIES LINKER_LANGUAGE CXX
    RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/unit")
  add_test(NAME "${name}" COMMAND ${target} WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("${name}" PROPERTIES LABELS unit TIMEOUT 480)
endfunction()

# tests/FOLDER/planted_test.py, whose bugs make soak plants in `count` parts; see tests/tools/planted.py.
function(dbaspot_add_planted_test folder count)
  add_test(NAME "${folder}/planted" COMMAND tests/${folder}/planted_test.py --places
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("${folder}/planted" PROPERTIES LABELS tidy TIMEOUT 60)
  foreach(part RANGE ${count})
    add_test(NAME "${folder}/planted/${part}" COMMAND tests/${folder}/planted_test.py --part ${part}/${count}
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    # All parts share one copy of the sources, so two at once would find each other's bugs.
    set_tests_properties("${folder}/planted/${part}" PROPERTIES LABELS "soak;search" TIMEOUT 1200 RUN_SERIAL TRUE)
  endforeach()
endfunction()

# Target headers_alone: each header of ours compiles with nothing included before it.
function(dbaspot_add_header_checks)
  file(GLOB_RECURSE headers RELATIVE "${CMAKE_SOURCE_DIR}" CONFIGURE_DEPENDS src/*.h include/*.h)
  set(sources "")
  foreach(header ${headers})
    set(source "${CMAKE_BINARY_DIR}/headers/${header}.c")
    file(CONFIGURE OUTPUT "${source}" CONTENT "#include \"${CMAKE_SOURCE_DIR}/${header}\"\n")
    if(header MATCHES "^src/sql/parse/")
      set_property(SOURCE ${source} APPEND PROPERTY COMPILE_OPTIONS ${PG_QUERY_OPTIONS})
    endif()
    list(APPEND sources ${source})
  endforeach()
  add_library(headers_alone OBJECT EXCLUDE_FROM_ALL ${sources} "${DBASPOT_EMPTY_SOURCE}")
  dbaspot_compile(headers_alone)
  target_link_libraries(headers_alone PRIVATE dbaspot_engine_deps dbaspot_program_deps)
endfunction()

# src/storage/wal/recover_fuzz.c becomes the libFuzzer program fuzz/storage_wal_recover_fuzz. In other builds than
# the preset fuzz, that program replays the target's corpus as the test "corpus/storage/wal/recover".
function(dbaspot_add_fuzzers)
  file(GLOB_RECURSE sources RELATIVE "${CMAKE_SOURCE_DIR}" CONFIGURE_DEPENDS src/*_fuzz.c)
  add_custom_target(fuzzers)
  foreach(source ${sources})
    string(REGEX REPLACE "^src/(.*)\\.c$" "\\1" name "${source}")
    string(REPLACE "/" "_" target "${name}")
    file(GLOB corpus CONFIGURE_DEPENDS "src/${name}.corpus/*")
    if(DBASPOT_FUZZ)
      add_executable(${target} EXCLUDE_FROM_ALL ${source})
      target_link_options(${target} PRIVATE -fsanitize=fuzzer)
    elseif(corpus)
      add_executable(${target} ${source} tests/fuzz/replay.c)
      string(REGEX REPLACE "^(.*)_fuzz$" "corpus/\\1" test "${name}")
      add_test(NAME ${test} COMMAND ${target} ${corpus} WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
      set_tests_properties(${test} PROPERTIES LABELS fuzz TIMEOUT 120)
    else()
      continue()
    endif()
    dbaspot_compile(${target})
    target_link_libraries(${target} PRIVATE dbaspot_core)
    set_target_properties(${target} PROPERTIES LINKER_LANGUAGE CXX
      RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/fuzz")
    add_dependencies(fuzzers ${target})
  endforeach()
endfunction()
