# SPDX-License-Identifier: Apache-2.0
#
# The suites outside src/. SQL: the runner tests/tools/slt, one embedded test an area (a folder of tests/sql), and the
# whole suite over the wire against a server that the test starts, in the simple and the extended query protocol.

# dbaspot_add_each_test(NAME LABELS LABEL... TIMEOUT SECONDS) registers each test function of NAME_test.py as a test of
# its own, for a script that is too long for one part of make soak.
function(dbaspot_add_each_test name)
  cmake_parse_arguments(PARSE_ARGV 1 test "" "TIMEOUT" "LABELS")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${name}_test.py)
  file(STRINGS ${name}_test.py lines REGEX "^def test_")
  foreach(line ${lines})
    string(REGEX REPLACE "^def test_([A-Za-z0-9_]+).*" "\\1" case "${line}")
    add_test(NAME "${name}/${case}" COMMAND tests/${name}_test.py $<TARGET_FILE:dbaspot> test_${case}
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("${name}/${case}" PROPERTIES LABELS "${test_LABELS}" TIMEOUT ${test_TIMEOUT})
  endforeach()
endfunction()

file(GLOB SLT_SOURCES CONFIGURE_DEPENDS tools/slt*.c)
set(SLT_EMBEDDED_SOURCE "${CMAKE_CURRENT_SOURCE_DIR}/tools/slt_embedded.c")
list(REMOVE_ITEM SLT_SOURCES "${SLT_EMBEDDED_SOURCE}")
add_executable(slt ${SLT_SOURCES})
dbaspot_compile(slt)
target_link_libraries(slt PRIVATE PkgConfig::LIBPQ)
set_target_properties(slt PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")

if(EXISTS "${CMAKE_SOURCE_DIR}/include/dbaspot.h" AND EXISTS "${SLT_EMBEDDED_SOURCE}")
  target_sources(slt PRIVATE "${SLT_EMBEDDED_SOURCE}")
  target_compile_definitions(slt PRIVATE SLT_EMBEDDED)
  target_link_libraries(slt PRIVATE dbaspot_core)
  set_target_properties(slt PROPERTIES LINKER_LANGUAGE CXX)

  add_test(NAME "sql/selftest"
    COMMAND tests/tools/slt-selftest $<TARGET_FILE:slt> --embedded "${CMAKE_BINARY_DIR}/tests/selftest"
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("sql/selftest" PROPERTIES LABELS sql TIMEOUT 60)

  file(GLOB areas CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}/sql" sql/*)
  foreach(area ${areas})
    if(IS_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}/sql/${area}")
      add_test(NAME "sql/embedded/${area}"
        COMMAND tests/tools/slt-embedded $<TARGET_FILE:slt> tests/sql/${area}
        WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
      set_tests_properties("sql/embedded/${area}" PROPERTIES LABELS "sql;optimized" TIMEOUT 300)
    endif()
  endforeach()
endif()

if(TARGET dbaspot)
  foreach(protocol simple extended)
    add_test(NAME "sql/wire/${protocol}"
      COMMAND tests/tools/slt-wire $<TARGET_FILE:slt> $<TARGET_FILE:dbaspot> ${protocol} tests/sql
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("sql/wire/${protocol}" PROPERTIES LABELS sql TIMEOUT 600)
  endforeach()
  # Unless the build is optimized, sql/config/* send the other three quarters in this protocol.
  set_tests_properties("sql/wire/simple" PROPERTIES ENVIRONMENT QUARTER=1)
endif()

add_test(NAME "tools/discovery" COMMAND tests/tools/discovery_test.py WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties("tools/discovery" PROPERTIES LABELS tidy TIMEOUT 60)

# Parquet files exchanged with pyarrow and DuckDB, which tools/setup puts into build/venv.
if(TARGET dbaspot)
  foreach(name interop datasets table_files dirty_files exports)
    add_test(NAME "parquet/${name}"
      COMMAND tests/parquet/${name}_test.py $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("parquet/${name}" PROPERTIES LABELS client TIMEOUT 300 SKIP_RETURN_CODE 77)
  endforeach()
endif()

# The wire suite again, under each of tests/configs. Unless the build is optimized, these and sql/restart take a
# quarter of the files each (tools/slt-files), and the files that were written for them, but not a few large ones.
set(share_flush "QUARTER=0;ALSO=^storage/")
set(share_memory "QUARTER=2;ALSO=^(join/large|select/order_limit);EXCEPT=^dml/load")
set(share_columns "QUARTER=3;ALSO=^storage/;EXCEPT=^(select/(first_rows|large_sorts)|join/dense_keys|window/(large|slices))")
set(share_uncached "QUARTER=1;ALSO=^storage/;EXCEPT=^(select/(first_rows|large_sorts)|join/dense_keys|window/(large|slices))")
if(TARGET dbaspot)
  file(GLOB configs CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}/configs" configs/*)
  foreach(config ${configs})
    add_test(NAME "sql/config/${config}"
      COMMAND tests/tools/slt-wire $<TARGET_FILE:slt> $<TARGET_FILE:dbaspot> simple tests/sql
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("sql/config/${config}" PROPERTIES LABELS sql TIMEOUT 600
      ENVIRONMENT "CONFIG=tests/configs/${config};${share_${config}}")
  endforeach()
endif()

# And in process, the database closed and opened after each statement.
if(TARGET dbaspot)
  add_test(NAME "sql/restart"
    COMMAND tests/tools/slt-embedded $<TARGET_FILE:slt> --restart tests/sql
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("sql/restart" PROPERTIES LABELS sql TIMEOUT 600 ENVIRONMENT QUARTER=1)
endif()

# Clients that speak the protocol byte by byte, each test with a server of its own.
if(TARGET dbaspot)
  file(GLOB server_tests CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}/server" server/*_test.py)
  list(REMOVE_ITEM server_tests cancel_test.py)
  foreach(file ${server_tests})
    string(REPLACE "_test.py" "" name ${file})
    add_test(NAME "server/${name}" COMMAND tests/server/${file} $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("server/${name}" PROPERTIES LABELS client TIMEOUT 300)
  endforeach()
  dbaspot_add_each_test(server/cancel LABELS client optimized search TIMEOUT 300) # it measures CPU time
endif()

# Interleavings of sessions, against what PostgreSQL does.
if(TARGET dbaspot)
  add_test(NAME "isolation" COMMAND tests/isolation/run $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("isolation" PROPERTIES LABELS isolation TIMEOUT 300)
  add_test(NAME "isolation/pessimistic" COMMAND tests/isolation/run $<TARGET_FILE:dbaspot> --pessimistic
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("isolation/pessimistic" PROPERTIES LABELS isolation TIMEOUT 300)
  foreach(config ${configs})
    add_test(NAME "isolation/config/${config}" COMMAND tests/isolation/run $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("isolation/config/${config}" PROPERTIES LABELS isolation TIMEOUT 300
      ENVIRONMENT "CONFIG=tests/configs/${config}")
  endforeach()
endif()

# Random transactions, the server killed in between, held against their isolation level.
if(TARGET dbaspot)
  add_test(NAME "history" COMMAND tests/history/history_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("history" PROPERTIES LABELS isolation TIMEOUT 300)
endif()

# Clusters of real processes: routing, administration, the SQL suite through a follower, and histories under faults.
if(TARGET dbaspot)
  foreach(source cluster/clock_offset cluster/slow_names cli/late_interrupt)
    get_filename_component(library ${source} NAME)
    add_library(${library} MODULE ${source}.c)
    target_compile_definitions(${library} PRIVATE _GNU_SOURCE)
    target_compile_options(${library} PRIVATE -fno-sanitize=all)
    target_link_options(${library} PRIVATE -fno-sanitize=all)
  endforeach()
  foreach(part RANGE 1 10) # 200 sequences
    add_test(NAME "cluster/operations/${part}" COMMAND tests/cluster/operations_test.py $<TARGET_FILE:dbaspot> --sequences 20
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("cluster/operations/${part}" PROPERTIES LABELS "soak;search")
  endforeach()
  foreach(test cut_link faults membership network operations own_node routing seed suite)
    add_test(NAME "cluster/${test}" COMMAND tests/cluster/${test}_test.py $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("cluster/${test}" PROPERTIES LABELS isolation TIMEOUT 600)
  endforeach()
  set_tests_properties(cluster/suite PROPERTIES TIMEOUT 1200) # every SQL file; it also starts first
  if(DBASPOT_SANITIZE STREQUAL "thread") # too slow for one part of make soak
    set_tests_properties(cluster/suite PROPERTIES DISABLED ON)
    foreach(part RANGE 1 3)
      add_test(NAME "cluster/suite/${part}" COMMAND tests/cluster/suite_test.py $<TARGET_FILE:dbaspot> ${part} 3
        WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
      set_tests_properties("cluster/suite/${part}" PROPERTIES LABELS soak)
    endforeach()
  endif()
  set_tests_properties(cluster/faults PROPERTIES RUN_SERIAL ON) # it keeps two cores busy
  add_test(NAME "shard/faults" COMMAND tests/cluster/faults_test.py $<TARGET_FILE:dbaspot> --sharded
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("shard/faults" PROPERTIES LABELS soak)
  # With SOAK=1 each run has a fresh seed and 50 faults.
  foreach(part RANGE 2 4)
    add_test(NAME "cluster/faults/${part}" COMMAND tests/cluster/faults_test.py $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    add_test(NAME "shard/faults/${part}" COMMAND tests/cluster/faults_test.py $<TARGET_FILE:dbaspot> --sharded
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("cluster/faults/${part}" "shard/faults/${part}" PROPERTIES LABELS "soak;search")
  endforeach()
endif()

# Sharded tables: the protocol models, the SQL suite, crashes at each commit step, moves and backups.
if(TARGET dbaspot)
  foreach(test backup balance batching commit_costs constraints copies crash damage delegation diffs early exchange files finalize health inverted leases load loops order partitions placed prepared promises repair same_sql snapshots standby suite tables triggers visit)
    add_test(NAME "shard/${test}" COMMAND tests/shard/${test}_test.py $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("shard/${test}" PROPERTIES LABELS isolation TIMEOUT 600)
  endforeach()
  add_test(NAME "shard/leases/pauses" COMMAND tests/shard/leases_test.py $<TARGET_FILE:dbaspot> 240
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("shard/leases/pauses" PROPERTIES LABELS soak TIMEOUT 600)
  foreach(sharding follower placed,follower) # see cluster/nodes.py
    foreach(test "suite;shard/suite_test.py" "isolation;isolation/run;--sharded" "faults;cluster/faults_test.py;--sharded"
        "operations;cluster/operations_test.py" "paths;random/paths_test.py;--sharded"
        "queries;generate/queries/run.py;--mode;sharded;--seconds;600" "schemas;generate/schemas/schemas.py;--sharded;--seconds;600")
      list(POP_FRONT test name script)
      add_test(NAME "shard/${sharding}/${name}" COMMAND tests/${script} $<TARGET_FILE:dbaspot> ${test}
        WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
      set_tests_properties("shard/${sharding}/${name}" PROPERTIES LABELS "soak;search" ENVIRONMENT "SHARDING=${sharding}")
    endforeach()
  endforeach()
  add_test(NAME "shard/restart" COMMAND tests/shard/restart_test.py $<TARGET_FILE:dbaspot> 10
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("shard/restart" PROPERTIES LABELS "soak;search")
  add_test(NAME "shard/isolation" COMMAND tests/isolation/run $<TARGET_FILE:dbaspot> --sharded
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("shard/isolation" PROPERTIES LABELS isolation TIMEOUT 600 SKIP_RETURN_CODE 77)
endif()

# The Spin models of protocols.
foreach(folder bucket shard)
  add_test(NAME "${folder}/model" COMMAND tests/tools/models.py tests/${folder} WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("${folder}/model" PROPERTIES LABELS isolation TIMEOUT 600)
endforeach()

# The audit log and retention.
if(TARGET dbaspot)
  foreach(test entries export crash retention)
    add_test(NAME "audit/${test}" COMMAND tests/audit/${test}_test.py $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("audit/${test}" PROPERTIES LABELS client TIMEOUT 900)
  endforeach()
  add_test(NAME "integration/rsyslog" COMMAND tests/audit/export_test.py $<TARGET_FILE:dbaspot> --rsyslog
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/rsyslog" PROPERTIES LABELS integration TIMEOUT 300)
endif()

# Logical replication, beside PostgreSQL.
if(TARGET dbaspot)
  foreach(test decode wal2json slots statements publisher apply origins chain edge sites)
    add_test(NAME "stream/${test}" COMMAND tests/stream/${test}_test.py $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("stream/${test}" PROPERTIES LABELS client TIMEOUT 600)
  endforeach()
  set_property(TEST stream/sites APPEND PROPERTY LABELS optimized)
  # With SOAK=1, sync/link runs the first 50,000 histories.
  add_test(NAME "sync/link/2" COMMAND sync_link_test)
  set_tests_properties("sync/link/2" PROPERTIES LABELS "soak;search" ENVIRONMENT SEED_BASE=50000)
endif()

# Everything at once, for a few seconds.
if(TARGET dbaspot)
  add_test(NAME "chaos" COMMAND tests/chaos/chaos_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("chaos" PROPERTIES LABELS isolation TIMEOUT 300)
endif()

# Backups, the log archive and standbys. The label integration runs only when it is asked for.
if(TARGET dbaspot)
  foreach(test backup archive damage detached standby cloud cluster objects suite)
    add_test(NAME "backup/${test}" COMMAND tests/backup/${test}_test.py $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("backup/${test}" PROPERTIES LABELS crash TIMEOUT 600)
  endforeach()
  foreach(test store safety branch faults gateway suite cluster lookups)
    add_test(NAME "bucket/${test}" COMMAND tests/bucket/${test}_test.py $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("bucket/${test}" PROPERTIES LABELS crash TIMEOUT 600)
  endforeach()
  set(half_history "history/history_test.py;--transactions;25000")
  foreach(test "history/1;${half_history}" "history/2;${half_history}" "isolation;isolation/run")
    list(POP_FRONT test name script)
    add_test(NAME "bucket/${name}" COMMAND tests/${script} $<TARGET_FILE:dbaspot> ${test} WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("bucket/${name}" PROPERTIES LABELS "soak;search" ENVIRONMENT IN_STORE=1)
  endforeach()
  foreach(test "faults;cluster/faults_test.py" "sharded_faults;cluster/faults_test.py;--sharded"
      "suite/1;shard/suite_test.py;1;3" "suite/2;shard/suite_test.py;2;3" "suite/3;shard/suite_test.py;3;3"
      "isolation;isolation/run;--sharded")
    list(POP_FRONT test name script)
    add_test(NAME "bucket/cluster/${name}" COMMAND tests/${script} $<TARGET_FILE:dbaspot> ${test}
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("bucket/cluster/${name}" PROPERTIES LABELS "soak;search" ENVIRONMENT "IN_STORE=1;SHARDING=follower")
  endforeach()
  add_test(NAME "integration/bucket" COMMAND tests/bucket/faults_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/bucket" PROPERTIES LABELS integration TIMEOUT 1200 ENVIRONMENT SEAWEEDFS=1)
  add_test(NAME "integration/postgis" COMMAND tests/spatial/oracle_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/postgis" PROPERTIES LABELS integration TIMEOUT 600)
  add_test(NAME "integration/s3" COMMAND tests/backup/s3_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/s3" PROPERTIES LABELS integration TIMEOUT 600)
  add_test(NAME "integration/postgresql18" COMMAND tests/stream/publisher_test.py $<TARGET_FILE:dbaspot> --version-18
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/postgresql18" PROPERTIES LABELS integration TIMEOUT 300)
  add_test(NAME "integration/sql18" COMMAND tests/tools/slt-verify --version-18 WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/sql18" PROPERTIES LABELS integration TIMEOUT 300)
  add_test(NAME "integration/tools18" COMMAND tests/postgres18/tools_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "integration/random18" COMMAND tests/postgres18/random_test.py $<TARGET_FILE:dbaspot>
    --reference postgres --statements 5000 WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "integration/forms18" COMMAND tests/generate/objects/run.py $<TARGET_FILE:dbaspot>
    --forms --version-18 --seed 1 --cases 100 --seconds 300 WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "integration/renames18" COMMAND tests/postgres18/renames_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "integration/families18" COMMAND tests/postgres18/families_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/tools18" "integration/random18" "integration/forms18" "integration/renames18"
    "integration/families18" PROPERTIES LABELS integration TIMEOUT 600)
  add_test(NAME "postgres18/features" COMMAND tests/postgres18/features_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "postgres18/random" COMMAND tests/postgres18/random_test.py $<TARGET_FILE:dbaspot> --reference sharded
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  foreach(reference postgres sharded)
    add_test(NAME "postgres18/keys/${reference}" COMMAND tests/postgres18/keys_test.py $<TARGET_FILE:dbaspot>
      --reference ${reference} WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("postgres18/keys/${reference}" PROPERTIES LABELS "client;optimized" TIMEOUT 300)
  endforeach()
  set_tests_properties("postgres18/features" PROPERTIES LABELS client TIMEOUT 300)
  set_tests_properties("postgres18/random" PROPERTIES LABELS "client;optimized" TIMEOUT 300)
  foreach(test kafka spark)
    add_test(NAME "integration/${test}" COMMAND env build/spark/venv/bin/python tests/stream/${test}_test.py
      $<TARGET_FILE:dbaspot> WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("integration/${test}" PROPERTIES LABELS integration TIMEOUT 900)
  endforeach()
  foreach(orm alembic django hibernate sequelize typeorm)
    add_test(NAME "integration/${orm}" COMMAND tests/clients/run.py $<TARGET_FILE:dbaspot> tests/orm/run ${orm}
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("integration/${orm}" PROPERTIES LABELS integration TIMEOUT 600)
  endforeach()
endif()

# The shell, beside psql, through pipes and at a terminal.
if(TARGET dbaspot)
  foreach(test admin check history psql shell sql_help terminal)
    add_test(NAME "cli/${test}" COMMAND tests/cli/${test}_test.py $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("cli/${test}" PROPERTIES LABELS client TIMEOUT 300)
  endforeach()
  set_tests_properties(cli/admin PROPERTIES TIMEOUT 900) # each import runs pg_dump several times
endif()

# The reference pages, against the declaration tables and the program.
if(TARGET dbaspot)
  add_test(NAME "docs/references" COMMAND tests/docs/references.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("docs/references" PROPERTIES LABELS client TIMEOUT 300)
endif()

# The crash test and the TPC-H answers need the program.
if(TARGET dbaspot)
  add_executable(kill9 crash/kill9.c)
  dbaspot_compile(kill9)
  target_link_libraries(kill9 PRIVATE PkgConfig::LIBPQ)
  set_target_properties(kill9 PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")
  add_test(NAME "crash/kill9" COMMAND kill9 $<TARGET_FILE:dbaspot> 50 WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "crash/kill9/columns" COMMAND kill9 $<TARGET_FILE:dbaspot> 30 50 WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("crash/kill9" "crash/kill9/columns" PROPERTIES LABELS crash TIMEOUT 300)

  foreach(work tpcc load)
    add_test(NAME "crash/${work}" COMMAND tests/crash/${work}_test.py $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("crash/${work}" PROPERTIES LABELS crash TIMEOUT 300)
  endforeach()

  foreach(test shard/backup bucket/gateway audit/entries stream/slots)
    add_test(NAME "crash/names/${test}" COMMAND tests/crash/names_test.py tests/${test}_test.py $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("crash/names/${test}" PROPERTIES LABELS "soak;search")
  endforeach()
  dbaspot_add_planted_test(cluster 3)
  dbaspot_add_planted_test(crash 4)
  dbaspot_add_planted_test(fuzz 3)

  add_test(NAME "tpch/answers" COMMAND tests/tpch/check $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "tpch/memory" COMMAND tests/tpch/memory $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("tpch/answers" "tpch/memory" PROPERTIES LABELS sql TIMEOUT 300)
endif()

# The queries of two benchmarks on small databases, beside DuckDB.
if(TARGET dbaspot)
  add_test(NAME "workload/answers" COMMAND tests/workload/answers_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("workload/answers" PROPERTIES LABELS sql TIMEOUT 300 SKIP_RETURN_CODE 77)
  # Their work under wrong estimates, and that of statements that could be quadratic or may end early.
  foreach(name early estimates shapes)
    add_test(NAME "workload/${name}" COMMAND tests/workload/${name}_test.py $<TARGET_FILE:dbaspot>
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("workload/${name}" PROPERTIES LABELS "sql;optimized" TIMEOUT 600
      SKIP_RETURN_CODE 77)
  endforeach()
endif()

# Every function, operator and cast of the catalog, compared with PostgreSQL.
if(TARGET dbaspot)
  add_test(NAME "sql/functions" COMMAND tests/functions/compare_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("sql/functions" PROPERTIES LABELS sql TIMEOUT 900)
  add_test(NAME "sql/operator_forms" COMMAND tests/functions/operator_forms_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("sql/operator_forms" PROPERTIES LABELS "sql;optimized" TIMEOUT 900)
  add_test(NAME "sql/same_names" COMMAND tests/functions/same_names_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("sql/same_names" PROPERTIES LABELS sql TIMEOUT 300)
  add_test(NAME "catalog/enumerate" COMMAND tests/catalog/enumerate_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("catalog/enumerate" PROPERTIES LABELS "sql;optimized" TIMEOUT 900)
endif()

# Drivers and tools that speak PostgreSQL, each with a server of its own.
if(TARGET dbaspot)
  add_executable(libpq_test clients/libpq_test.c)
  dbaspot_compile(libpq_test)
  target_link_libraries(libpq_test PRIVATE PkgConfig::LIBPQ)
  set_target_properties(libpq_test PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/tests")
  add_test(NAME "clients/libpq" COMMAND tests/clients/run.py $<TARGET_FILE:dbaspot> $<TARGET_FILE:libpq_test>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("clients/libpq" PROPERTIES LABELS client TIMEOUT 120)
  foreach(client psycopg psycopg2 sqlalchemy asyncpg node sequelize jdbc pgx dump view_dump code_dump psql)
    add_test(NAME "clients/${client}" COMMAND tests/clients/run.py $<TARGET_FILE:dbaspot> ${client}
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("clients/${client}" PROPERTIES LABELS client TIMEOUT 180)
  endforeach()
endif()

# Data directories and programs of earlier releases.
if(TARGET dbaspot)
  file(GLOB releases CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}/upgrade" upgrade/*/load.sql)
  list(TRANSFORM releases REPLACE "/load.sql" "")
  foreach(release ${releases})
    add_test(NAME "upgrade/${release}"
      COMMAND env build/venv/bin/python tests/upgrade/upgrade_test.py "${CMAKE_BINARY_DIR}" --sanitize=${DBASPOT_SANITIZE}
        --only ^${release}/
      WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
    set_tests_properties("upgrade/${release}" PROPERTIES LABELS client TIMEOUT 600)
  endforeach()
  add_test(NAME "upgrade/rolling" COMMAND tests/upgrade/rolling_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("upgrade/rolling" PROPERTIES LABELS "client;optimized" TIMEOUT 600)
  add_test(NAME "upgrade/two_builds" COMMAND tests/upgrade/rolling_test.py $<TARGET_FILE:dbaspot> --build
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("upgrade/two_builds" PROPERTIES LABELS integration TIMEOUT 1200)
endif()

# The guides, typed line by line.
if(TARGET dbaspot)
  add_test(NAME "docs/guides" COMMAND tests/docs/check.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "docs/commands" COMMAND tests/docs/commands_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("docs/guides" "docs/commands" PROPERTIES LABELS client TIMEOUT 600)
  add_test(NAME "integration/guides" COMMAND tests/docs/check.py $<TARGET_FILE:dbaspot> docs/inference.md
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "integration/snippets" COMMAND tests/docs/snippets_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/guides" "integration/snippets" PROPERTIES LABELS integration TIMEOUT 300)
endif()

# The manual's index, its site and its installation.
add_test(NAME "docs/manual" COMMAND "${CMAKE_SOURCE_DIR}/build/venv/bin/python" tests/docs/manual_test.py
  WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties("docs/manual" PROPERTIES LABELS tidy TIMEOUT 300)

# The library as other programs find it: installed, with its examples and its guide.
add_test(NAME "embedded/installed"
  COMMAND tests/embedded/check.py "${CMAKE_BINARY_DIR}" --sanitize=${DBASPOT_SANITIZE}
  WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties("embedded/installed" PROPERTIES LABELS client TIMEOUT 300)

# Short runs of the server and of a cluster, which make test takes from the build with ThreadSanitizer.
if(TARGET dbaspot)
  add_test(NAME "threads/server" COMMAND tests/chaos/chaos_test.py $<TARGET_FILE:dbaspot> --seconds 10
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "threads/cluster" COMMAND tests/cluster/routing_test.py $<TARGET_FILE:dbaspot>
    test_every_node_serves test_sessions_survive_leader_changes WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "threads/shards" COMMAND tests/shard/tables_test.py $<TARGET_FILE:dbaspot>
    test_lock_waits_span_the_sets test_columns_change_together WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "threads/visits" COMMAND tests/shard/visit_test.py $<TARGET_FILE:dbaspot>
    test_routines_triggers_and_savepoints_stay test_a_visit_continues_on_the_leader
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties(threads/server threads/cluster threads/shards threads/visits PROPERTIES LABELS threads TIMEOUT 300)
endif()

# make test runs the SQL suite under the sanitizers once, as sql/wire/extended, and the isolation schedules likewise. These
# tests repeat them, and are taken from the optimized build. make soak runs them under the sanitizers too.
list(TRANSFORM configs PREPEND "sql/config/" OUTPUT_VARIABLE sql_configs)
list(TRANSFORM configs PREPEND "isolation/config/" OUTPUT_VARIABLE isolation_configs)
set_property(TEST ${sql_configs} ${isolation_configs} sql/wire/simple sql/restart cluster/suite shard/suite backup/suite bucket/suite
  APPEND PROPERTY LABELS optimized)
# These start hundreds of nodes. Under the sanitizers, cluster/operations and shard/crash repair and move shards too.
set_property(TEST shard/balance shard/diffs shard/placed shard/repair bucket/cluster APPEND PROPERTY LABELS optimized)
if(CMAKE_BUILD_TYPE STREQUAL "Optimized")
  set_property(TEST ${sql_configs} sql/wire/simple shard/suite APPEND PROPERTY ENVIRONMENT ALL_FILES=1)
  set_tests_properties(sql/restart PROPERTIES ENVIRONMENT QUARTER=13)
  add_test(NAME "shard/memory" COMMAND tests/shard/memory_test.py $<TARGET_FILE:dbaspot> WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "storage/memory" COMMAND tests/storage/memory_test.py $<TARGET_FILE:dbaspot> WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  add_test(NAME "storage/bulk_writes" COMMAND tests/storage/bulk_writes_test.py $<TARGET_FILE:dbaspot>
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties(shard/memory storage/memory storage/bulk_writes PROPERTIES LABELS optimized)
endif()
