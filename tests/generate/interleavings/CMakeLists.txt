# SPDX-License-Identifier: Apache-2.0
# The commit chooses among seeds that have passed; see ../schemas/README.md.
dbaspot_add_generator(interleavings run.py 30 --cases 300 --pool 53100000 360)
dbaspot_add_generator(cached cached.py 5 --cases 100 --pool 2208000000 1000)
dbaspot_add_generator(followers followers.py 10 --cases 20 --pool 2500002000 200)
dbaspot_add_generator(handover handover.py 5 --cases 12)
dbaspot_add_generator(handover_sharded handover.py 10 --cases 8 --sharded)
