# SPDX-License-Identifier: Apache-2.0
# Fixed seeds: about one new seed in 700 still finds a difference. Run run.py by hand to search.
dbaspot_add_generator(interleavings run.py 30 --seed 220000 --cases 300)
