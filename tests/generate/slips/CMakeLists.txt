# SPDX-License-Identifier: Apache-2.0
dbaspot_add_generator(slips run.py 12)
