#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that the cluster tests find bugs planted in the protocol, each by its expected symptom.

    tests/cluster/planted_test.py [BUG...]    the names below; none: all
    tests/cluster/planted_test.py --places    only whether each has its place in the sources
"""

import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tools"))
import planted

# name: description, file, source text, replacement
BUGS = {
    "early_ack": (
        "a commit is acknowledged before a quorum has it",
        "src/storage/replica/outbox.c", "bool confirmed = outbox_confirmed_ts(outbox) >= waiter->ts;\n    bool closed",
        "bool confirmed = true;\n    bool closed"),
    "deposed_read": (
        "a deposed leader answers reads",
        "src/cluster/cluster.c", "lease_is_held(&cluster->lease, clock_boot_ns(), clock_wall_us());", "true;"),
    "unsynced_vote": (
        "a vote is sent before it is synced",
        "src/cluster/log/raft_log.c", "TRY(write_record(ctx, log, hard, &(RaftEntry){0}));",
        "return write_record(ctx, log, hard, &(RaftEntry){0});"),
}
FAULTS = "tests/cluster/faults_test.py {}/dbaspot --faults 4 --only partition,isolated_pause"
# Only a power failure loses an unsynced write, so that bug needs the simulated disk.
POWER_FAILURES = "ctest --test-dir {} --output-on-failure -R cluster/log/raft_log"
SYMPTOMS = {
    "early_ack": (FAULTS, "lost writes|stale (read|look-up)|anomaly"),
    "deposed_read": (FAULTS, "stale (read|look-up)|anomaly"),
    "unsynced_vote": (POWER_FAILURES, "a vote was lost"),
    None: (FAULTS, ".+"),
}


def find(build, name):
    command, symptom = SYMPTOMS[name]
    code, output = planted.execute([word.format(build) for word in command.split()], cwd=planted.COPY, timeout=600)
    match = re.search(symptom, output)
    if code and not (match and name):
        print(output[-3000:])
    return match.group() if code and match else ""


if __name__ == "__main__":
    planter = planted.Planter("dev", lambda _: ["dbaspot", "clock_offset", "cluster_log_raft_log_test"], find)
    sys.exit(planter.run(sys.argv[1:], BUGS))
