# SPDX-License-Identifier: Apache-2.0
#
# Random histories of the storage layer against a model.
dbaspot_add_cmocka_test(storage/model model_test.c model.c commits.c loads.c reads.c faults.c)
# With SOAK=1, storage/model runs the first 50 of 400 histories.
foreach(part RANGE 2 8)
  math(EXPR base "(${part} - 1) * 50")
  add_test(NAME "storage/model/${part}" COMMAND storage_model_test)
  set_tests_properties("storage/model/${part}" PROPERTIES LABELS "soak;search" ENVIRONMENT SEED_BASE=${base})
endforeach()
