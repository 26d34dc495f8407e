# SPDX-License-Identifier: Apache-2.0
# The commit chooses among seeds that have passed; see ../schemas/README.md.
dbaspot_add_generator(objects run.py 15 --cases 100 --pool 52100127 300)
