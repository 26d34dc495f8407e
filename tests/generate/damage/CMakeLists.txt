# SPDX-License-Identifier: Apache-2.0
dbaspot_add_generator(damage run.py 15)
