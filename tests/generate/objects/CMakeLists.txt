# SPDX-License-Identifier: Apache-2.0
dbaspot_add_generator(objects run.py 15 --seed 1 --cases 100)
