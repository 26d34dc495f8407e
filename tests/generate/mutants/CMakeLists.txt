# SPDX-License-Identifier: Apache-2.0
dbaspot_add_generator(mutants run.py 4 --cases 4)
dbaspot_add_generator(transplants run.py 1 --transplant --files ^ddl/ --cases 1)
dbaspot_add_generator(equivalents equivalents.py 1 --files ^select/rows_from --cases 1)
