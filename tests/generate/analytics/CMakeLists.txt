# SPDX-License-Identifier: Apache-2.0
dbaspot_add_generator(analytics run.py 5 --seed 1)
dbaspot_add_generator(analytics_sharded run.py 5 --seed 2 --sharded)
