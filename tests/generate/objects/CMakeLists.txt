# SPDX-License-Identifier: Apache-2.0
# Fixed seeds, until long searches (generate/fresh) find no difference.
dbaspot_add_generator(objects run.py 15 --seed 1 --cases 100)
