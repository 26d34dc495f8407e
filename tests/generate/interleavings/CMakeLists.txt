# SPDX-License-Identifier: Apache-2.0
dbaspot_add_generator(interleavings run.py 30)
