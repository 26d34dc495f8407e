# SPDX-License-Identifier: Apache-2.0
dbaspot_add_generator(bulk run.py 20 --cases 30)
