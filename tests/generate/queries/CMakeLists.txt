# SPDX-License-Identifier: Apache-2.0
dbaspot_add_generator(queries run.py 30 --cases 65)
foreach(mode plans tiers sharded)
  dbaspot_add_generator(queries/${mode} run.py 5 --mode ${mode})
endforeach()
dbaspot_add_generator(queries/uncached run.py 5 --mode tiers --uncached)

dbaspot_add_planted_test(generate/queries 4)
