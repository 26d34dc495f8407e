# SPDX-License-Identifier: Apache-2.0
#
# Every foreign library is found here, and nowhere else; README.md in this folder says what each one is for.
# dbaspot_engine_deps is what the embedded library links, dbaspot_program_deps what only the program needs.

find_package(PkgConfig)
find_package(Threads REQUIRED)
set(DBASPOT_MISSING "")

function(dbaspot_find prefix module)
  if(PKG_CONFIG_FOUND)
    pkg_check_modules(${prefix} QUIET IMPORTED_TARGET GLOBAL ${module})
  endif()
  if(NOT ${prefix}_FOUND)
    list(APPEND DBASPOT_MISSING ${module})
    set(DBASPOT_MISSING "${DBASPOT_MISSING}" PARENT_SCOPE)
  endif()
endfunction()

dbaspot_find(ROCKSDB rocksdb)
dbaspot_find(LIBUV libuv)
dbaspot_find(OPENSSL openssl)
dbaspot_find(ZSTD libzstd)
dbaspot_find(LZ4 liblz4)
dbaspot_find(SNAPPY snappy)
dbaspot_find(ZLIB zlib)
dbaspot_find(XXHASH libxxhash)
dbaspot_find(ICU icu-i18n)
dbaspot_find(PCRE2 libpcre2-8)
dbaspot_find(JEMALLOC jemalloc)
dbaspot_find(LIBPQ libpq)
dbaspot_find(LIBEDIT libedit)
dbaspot_find(CURL libcurl>=7.88) # headers only: the library is loaded on first use
dbaspot_find(LIBXML libxml-2.0>=2.9.11) # the same
dbaspot_find(JANSSON jansson>=2.14) # the same
dbaspot_find(AVRO avro-c>=1.11) # the same
if(NOT DBASPOT_PORTABLE)
  dbaspot_find(CMOCKA cmocka)
endif()

# libstemmer has no pkg-config file.
find_library(STEMMER_LIBRARY NAMES stemmer)
if(NOT STEMMER_LIBRARY)
  list(APPEND DBASPOT_MISSING libstemmer)
endif()

if(DBASPOT_MISSING)
  string(REPLACE ";" ", " missing "${DBASPOT_MISSING}")
  message(FATAL_ERROR "Not found: ${missing}.\nRun tools/setup, which installs what the build needs.")
endif()

# libpg_query, with PostgreSQL's headers, is compiled from source once for all presets. Its symbols are hidden: they are
# PostgreSQL's own names (palloc, equal, errcode ...), which no embedding program may see.
execute_process(COMMAND "${CMAKE_SOURCE_DIR}/tools/fetch-grammar" COMMAND_ERROR_IS_FATAL ANY)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS tools/fetch-grammar)
execute_process(COMMAND "${CMAKE_C_COMPILER}" -dumpmachine OUTPUT_VARIABLE machine OUTPUT_STRIP_TRAILING_WHITESPACE)
set(grammar "${CMAKE_SOURCE_DIR}/build/grammar")
set(PG_QUERY_LIBRARY "${grammar}/${machine}/libpg_query.a")
set(PG_QUERY_OPTIONS "-isystem${grammar}" "-isystem${grammar}/src/postgres/include")
add_custom_command(OUTPUT "${PG_QUERY_LIBRARY}"
  COMMAND tools/build-grammar ${machine} ${CMAKE_C_COMPILER_LAUNCHER} "${CMAKE_C_COMPILER}"
  DEPENDS tools/build-grammar "${grammar}/pin"
  WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}" VERBATIM COMMENT "Building PostgreSQL's parser")
add_custom_target(dbaspot_grammar_build DEPENDS "${PG_QUERY_LIBRARY}")
add_library(dbaspot_grammar STATIC IMPORTED GLOBAL)
set_target_properties(dbaspot_grammar PROPERTIES IMPORTED_LOCATION "${PG_QUERY_LIBRARY}")
add_dependencies(dbaspot_grammar dbaspot_grammar_build)

execute_process(COMMAND "${CMAKE_SOURCE_DIR}/tools/fetch-usearch" COMMAND_ERROR_IS_FATAL ANY)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS tools/fetch-usearch)
# USearch packs its links without alignment.
set_property(SOURCE src/storage/ann/hnsw.cc APPEND PROPERTY COMPILE_OPTIONS
  "-isystem${CMAKE_SOURCE_DIR}/build/usearch" -fno-sanitize=alignment)
if(NOT DBASPOT_SANITIZE)
  set_property(SOURCE src/storage/ann/hnsw.cc src/storage/ann/codes.c APPEND PROPERTY COMPILE_OPTIONS -O3)
endif()

# The library needs only libpq's headers: it loads libpq when a remote table is first read.
set_property(SOURCE src/foreign/connection.c APPEND PROPERTY INCLUDE_DIRECTORIES ${LIBPQ_INCLUDE_DIRS})
list(TRANSFORM LIBXML_INCLUDE_DIRS PREPEND -isystem OUTPUT_VARIABLE libxml_options)
set_property(SOURCE src/os/libxml.c src/os/web/xml.c src/types/xml/libxml.c
  APPEND PROPERTY COMPILE_OPTIONS ${libxml_options})

# Later versions of RocksDB drop an argument of rocksdb_slicetransform_create.
find_file(ROCKSDB_C_HEADER rocksdb/c.h HINTS ${ROCKSDB_INCLUDE_DIRS} REQUIRED)
file(STRINGS "${ROCKSDB_C_HEADER}" in_range REGEX "[(][*]in_range[)]")
if(NOT in_range)
  set_property(SOURCE src/storage/wos/rocks_open.c APPEND PROPERTY COMPILE_DEFINITIONS ROCKSDB_WITHOUT_IN_RANGE)
endif()

if(DBASPOT_PORTABLE)
  # As RocksDB's makers compile it.
  set_property(SOURCE src/storage/wos/rocks_shim.cc APPEND PROPERTY COMPILE_OPTIONS -fno-rtti -D_GLIBCXX_USE_CXX11_ABI=0)
  set_property(SOURCE src/os/bundle.c APPEND PROPERTY COMPILE_DEFINITIONS DBASPOT_PORTABLE)
endif()

# What the engine needs of the system; a program that links it statically must name them, too.
# The portable RocksDB exports older copies of the compression libraries, so it must come after them.
set(DBASPOT_ENGINE_LIBRARIES LIBUV OPENSSL ZSTD LZ4 SNAPPY ZLIB ICU PCRE2 ROCKSDB)
add_library(dbaspot_engine_deps INTERFACE)
target_link_libraries(dbaspot_engine_deps INTERFACE dbaspot_grammar ${STEMMER_LIBRARY} Threads::Threads m dl)
foreach(prefix ${DBASPOT_ENGINE_LIBRARIES})
  target_link_libraries(dbaspot_engine_deps INTERFACE PkgConfig::${prefix})
endforeach()
target_link_options(dbaspot_engine_deps INTERFACE "LINKER:--exclude-libs,libpg_query.a" "LINKER:--as-needed")

add_library(dbaspot_program_deps INTERFACE)
target_link_libraries(dbaspot_program_deps INTERFACE PkgConfig::LIBPQ PkgConfig::LIBEDIT)

# libbacktrace comes with GCC. Its header is copied, since GCC's other headers must not reach clang.
foreach(file libbacktrace.a include/backtrace.h)
  if(DBASPOT_PORTABLE)
    string(REGEX REPLACE "^lib" "lib/lib" path "${file}")
    string(PREPEND path "${DBASPOT_PORTABLE_PREFIX}/")
  else()
    execute_process(COMMAND gcc -print-file-name=${file} OUTPUT_VARIABLE path OUTPUT_STRIP_TRAILING_WHITESPACE)
  endif()
  if(NOT EXISTS "${path}")
    message(FATAL_ERROR "Not found: GCC's ${file}.\nRun tools/setup, which installs what the build needs.")
  endif()
  file(COPY "${path}" DESTINATION "${CMAKE_BINARY_DIR}/backtrace")
endforeach()
set_property(SOURCE src/cli/stack_trace.c APPEND PROPERTY INCLUDE_DIRECTORIES "${CMAKE_BINARY_DIR}/backtrace")
target_link_libraries(dbaspot_program_deps INTERFACE "${CMAKE_BINARY_DIR}/backtrace/libbacktrace.a")
