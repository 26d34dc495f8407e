# SPDX-License-Identifier: Apache-2.0
# A seed's case changes with the SQL suite, so there is no pool of seeds that have passed.
dbaspot_add_generator(mutants run.py 4 --seed 1 --cases 4)
dbaspot_add_generator(transplants run.py 1 --transplant --files ^ddl/ --seed 1 --cases 1)
dbaspot_add_generator(equivalents equivalents.py 1 --files ^select/rows_from --seed 1 --cases 1)
