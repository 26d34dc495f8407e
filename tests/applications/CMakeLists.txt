# SPDX-License-Identifier: Apache-2.0
#
# Third-party applications, which `tools/setup integration` installs. Each group has drivers of its own.

function(add_applications group)
  add_test(NAME "integration/applications/${group}" COMMAND tests/applications/run.py $<TARGET_FILE:dbaspot> ${ARGN}
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
  set_tests_properties("integration/applications/${group}" PROPERTIES LABELS integration TIMEOUT 1200)
endfunction()

add_test(NAME "integration/moving" COMMAND tests/applications/moving_test.py $<TARGET_FILE:dbaspot>
  WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
set_tests_properties("integration/moving" PROPERTIES LABELS integration TIMEOUT 1200)

add_applications(psycopg yoyo eventsourcing sqlacodegen pghistory oscar)
add_applications(psycopg2 optuna celery dlt pony buildbot peewee huey)
add_applications(asyncpg_pg8000 piccolo aerich apscheduler csvkit)
add_applications(node knex kysely kysely_codegen mikro_orm node_pg_migrate graphile_migrate postgres_js)
add_applications(others dbmate sqitch pgloader pgtap check_postgres)
add_applications(cms payload directus)
add_applications(cms_sharded --sharded payload directus)
add_applications(sharded --sharded knex mikro_orm postgres_js eventsourcing piccolo dbmate)
