# SPDX-License-Identifier: Apache-2.0
#
# Every foreign library is found here, and nowhere else; docs/dependencies.md says what each one is for.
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
dbaspot_find(CMOCKA cmocka)

# libstemmer has no pkg-config file.
find_library(STEMMER_LIBRARY NAMES stemmer)
if(NOT STEMMER_LIBRARY)
  list(APPEND DBASPOT_MISSING libstemmer)
endif()

# libpg_query has no pkg-config file. The static library is linked and its symbols are hidden: they are PostgreSQL's own
# names (palloc, equal, errcode ...), which no embedding program may see.
set(grammar "${CMAKE_SOURCE_DIR}/build/pg15") # from tools/fetch-grammar
find_library(PG_QUERY_LIBRARY NAMES libpg_query.a HINTS "${grammar}/lib/${CMAKE_LIBRARY_ARCHITECTURE}" "${grammar}/lib")
find_path(PG_QUERY_INCLUDE pg_query.h HINTS "${grammar}/include")
if(NOT PG_QUERY_LIBRARY OR NOT PG_QUERY_INCLUDE)
  list(APPEND DBASPOT_MISSING libpg_query)
else()
  # Its parse nodes are read with the struct layouts of PostgreSQL 15's headers.
  file(STRINGS "${PG_QUERY_INCLUDE}/pg_query.h" pg_query_version REGEX "define PG_MAJORVERSION ")
  if(NOT pg_query_version MATCHES "\"15\"")
    unset(PG_QUERY_LIBRARY CACHE)
    unset(PG_QUERY_INCLUDE CACHE)
    message(FATAL_ERROR "libpg_query 15 is required, but pg_query.h has: ${pg_query_version}\nRun tools/setup.")
  endif()
endif()

if(NOT PG_QUERY_INCLUDE IN_LIST CMAKE_C_IMPLICIT_INCLUDE_DIRECTORIES)
  set(PG_QUERY_OPTIONS "-isystem${PG_QUERY_INCLUDE}")
endif()

# PostgreSQL 15's parse nodes, for sql/parse/ alone.
find_path(PG_SERVER_INCLUDE postgres.h HINTS "${grammar}/include/postgresql/15/server"
  PATHS /usr/include/postgresql/15/server /usr/lib/postgresql/15/include/server NO_DEFAULT_PATH)
if(NOT PG_SERVER_INCLUDE)
  find_program(PG_CONFIG pg_config PATHS /usr/lib/postgresql/15/bin)
  if(PG_CONFIG)
    execute_process(COMMAND ${PG_CONFIG} --version OUTPUT_VARIABLE version OUTPUT_STRIP_TRAILING_WHITESPACE)
    execute_process(COMMAND ${PG_CONFIG} --includedir-server OUTPUT_VARIABLE directory
      OUTPUT_STRIP_TRAILING_WHITESPACE)
    if(version MATCHES "PostgreSQL 15" AND EXISTS "${directory}/postgres.h")
      set(PG_SERVER_INCLUDE "${directory}" CACHE PATH "headers of PostgreSQL 15's server" FORCE)
    endif()
  endif()
endif()
if(NOT PG_SERVER_INCLUDE)
  list(APPEND DBASPOT_MISSING "postgresql-server-dev-15 (headers)")
else()
  file(STRINGS "${PG_SERVER_INCLUDE}/pg_config.h" headers_version REGEX "define PG_MAJORVERSION ")
  if(NOT headers_version MATCHES "\"15\"")
    message(FATAL_ERROR "PostgreSQL 15's headers are required, but ${PG_SERVER_INCLUDE} has: ${headers_version}")
  endif()
endif()

if(DBASPOT_MISSING)
  string(REPLACE ";" ", " missing "${DBASPOT_MISSING}")
  message(FATAL_ERROR "Not found: ${missing}.\nRun tools/setup, which installs what the build needs.")
endif()

# The library needs only libpq's headers: it loads libpq when a remote table is first read.
set_property(SOURCE src/foreign/connection.c APPEND PROPERTY INCLUDE_DIRECTORIES ${LIBPQ_INCLUDE_DIRS})

# Later versions of RocksDB drop an argument of rocksdb_slicetransform_create.
find_file(ROCKSDB_C_HEADER rocksdb/c.h HINTS ${ROCKSDB_INCLUDE_DIRS} REQUIRED)
file(STRINGS "${ROCKSDB_C_HEADER}" in_range REGEX "[(][*]in_range[)]")
if(NOT in_range)
  set_property(SOURCE src/storage/wos/rocks_open.c APPEND PROPERTY COMPILE_DEFINITIONS ROCKSDB_WITHOUT_IN_RANGE)
endif()

# What the engine needs of the system; a program that links it statically must name them, too.
set(DBASPOT_ENGINE_LIBRARIES ROCKSDB LIBUV OPENSSL ZSTD LZ4 SNAPPY ZLIB ICU PCRE2)
add_library(dbaspot_engine_deps INTERFACE)
target_link_libraries(dbaspot_engine_deps INTERFACE ${PG_QUERY_LIBRARY} ${STEMMER_LIBRARY} Threads::Threads m dl)
foreach(prefix ${DBASPOT_ENGINE_LIBRARIES})
  target_link_libraries(dbaspot_engine_deps INTERFACE PkgConfig::${prefix})
endforeach()
target_link_options(dbaspot_engine_deps INTERFACE "LINKER:--exclude-libs,libpg_query.a" "LINKER:--as-needed")

add_library(dbaspot_program_deps INTERFACE)
target_link_libraries(dbaspot_program_deps INTERFACE PkgConfig::LIBPQ PkgConfig::LIBEDIT)

# libbacktrace comes with GCC. Its header is copied, since GCC's other headers must not reach clang.
foreach(file libbacktrace.a include/backtrace.h)
  execute_process(COMMAND gcc -print-file-name=${file} OUTPUT_VARIABLE path OUTPUT_STRIP_TRAILING_WHITESPACE)
  if(NOT EXISTS "${path}")
    message(FATAL_ERROR "Not found: GCC's ${file}.\nRun tools/setup, which installs what the build needs.")
  endif()
  file(COPY "${path}" DESTINATION "${CMAKE_BINARY_DIR}/backtrace")
endforeach()
set_property(SOURCE src/cli/stack_trace.c APPEND PROPERTY INCLUDE_DIRECTORIES "${CMAKE_BINARY_DIR}/backtrace")
target_link_libraries(dbaspot_program_deps INTERFACE "${CMAKE_BINARY_DIR}/backtrace/libbacktrace.a")
