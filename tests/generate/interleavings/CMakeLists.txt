# SPDX-License-Identifier: Apache-2.0
dbaspot_add_generator(interleavings run.py 30 --cases 300)
dbaspot_add_generator(cached cached.py 5 --cases 100)
dbaspot_add_generator(followers followers.py 10 --cases 20)
dbaspot_add_generator(handover handover.py 5 --cases 12)
dbaspot_add_generator(handover_sharded handover.py 10 --cases 8 --sharded)
dbaspot_add_generator(old_snapshot old_snapshot.py 15 --cases 150)
dbaspot_add_generator(old_snapshot_sharded old_snapshot.py 15 --cases 40 --sharded)
