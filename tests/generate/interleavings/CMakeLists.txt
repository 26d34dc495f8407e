# SPDX-License-Identifier: Apache-2.0
# Fixed seeds, until long searches (generate/fresh) find no difference.
dbaspot_add_generator(interleavings run.py 30 --seed 220000 --cases 300)
