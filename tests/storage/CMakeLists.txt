# SPDX-License-Identifier: Apache-2.0
#
# Random histories of the storage layer against a model.
dbaspot_add_cmocka_test(storage/model model_test.c model.c commits.c loads.c reads.c faults.c)
