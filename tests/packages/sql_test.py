# SPDX-License-Identifier: Apache-2.0
"""The SQL suite against an archive's server, on arm64 under QEMU: sql_test.py SLT x86_64|aarch64 [QUARTER [PATH...]]"""

import os
import subprocess
import sys

from installed import HOST, ROOT, folder, program_for
from trees import Tree

slt, arch, *rest = sys.argv[1:]
with folder() as home:
    system = None if arch == HOST else Tree("bookworm", arch, home).root  # pgcrypto takes its older hashes from the system
    command = ["tests/tools/slt-wire", slt, program_for(home, arch, system), "simple", *(rest[1:] or ["tests/sql"])]
    sys.exit(subprocess.run(command, cwd=ROOT, env={**os.environ, "QUARTER": "".join(rest[:1])}, check=False).returncode)
