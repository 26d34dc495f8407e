# SPDX-License-Identifier: Apache-2.0
# The commit chooses among seeds that have passed; see ../schemas/README.md.
dbaspot_add_generator(objects run.py 15 --cases 100 --pool 52100127 300)
dbaspot_add_generator(forms run.py 10 --forms --cases 30 --pool 1 120)
dbaspot_add_generator(forms_sharded run.py 10 --forms --version-18 --sharded --cases 6 --pool 1 20)
set_property(TEST generate/forms_sharded APPEND PROPERTY LABELS optimized)
