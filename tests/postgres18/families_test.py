#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random histories of NOT NULL among parents, children and partitions. Each statement must succeed or fail as in PostgreSQL 18,
and leave the same constraints.

    tests/postgres18/families_test.py PROGRAM [--seed N] [--cases N]"""

import argparse
import os
import random
import sys

from peer import postgres
from wire import Client, Server, error_of

CONSTRAINTS = """SELECT relname, conislocal, coninhcount FROM pg_constraint JOIN pg_class c ON c.oid = conrelid
    WHERE contype = 'n' AND relnamespace = 'public'::regnamespace ORDER BY 1"""
TABLES = 5


def creation(chance, number, is_partitioned):
    rule = chance.choice(["", "", " NOT NULL", " NOT NULL"])
    if is_partitioned:
        key = " PARTITION BY LIST (k)"
        if number == 0:
            return f"CREATE TABLE t0 (k int, a int{rule}){key}"
        own = f" (a{rule})" if rule else ""
        return f"CREATE TABLE t{number} PARTITION OF t{chance.randrange(number)}{own} FOR VALUES IN ({number}){key}"
    parents = chance.sample(range(number), min(number, chance.randrange(3)))
    own = chance.choice([f"a int{rule}", "a int PRIMARY KEY", *[""] * len(parents), f"a int{rule}"])
    return f"CREATE TABLE t{number} ({own})" + (f" INHERITS ({', '.join(f't{p}' for p in parents)})" if parents else "")


def change(chance, is_partitioned):
    table, other = chance.sample(range(TABLES), 2)
    actions = ["ALTER a SET NOT NULL", "ALTER a DROP NOT NULL", "ALTER a DROP NOT NULL"]
    if not is_partitioned:
        actions += [f"INHERIT t{other}", f"NO INHERIT t{other}"]
    action = chance.choice(actions)
    only = "ONLY " if "DROP" in action and chance.random() < 0.2 else ""
    return f"ALTER TABLE {only}t{table} {action}"


def find_difference(ours, theirs, chance):
    is_partitioned = chance.random() < 0.4
    history = [creation(chance, number, is_partitioned) for number in range(TABLES)]
    history += [change(chance, is_partitioned) for _ in range(12)]
    for count, text in enumerate(history, 1):
        found, wanted = ((error_of(client.run(text)), client.rows(CONSTRAINTS)) for client in (ours, theirs))
        if found != wanted:
            return ";\n".join(history[:count]) + f"\ngives {found}, not {wanted}"
    return None


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--cases", type=int, default=150)
    options = parser.parse_args()
    chance, failed = random.Random(options.seed), 0
    with postgres.version_18() as peer, Server(options.program, "--postgres-version=18") as server:
        with Client(server) as ours, Client(peer) as theirs:
            for _ in range(options.cases):
                if difference := find_difference(ours, theirs, chance):
                    print(f"seed {options.seed}:\n{difference}\n")
                    failed += 1
                for client in (ours, theirs):
                    client.rows(f"DROP TABLE IF EXISTS {', '.join(f't{n}' for n in range(TABLES))} CASCADE")
    print(f"{options.cases - failed} passed, {failed} failed")
    return failed > 0


if __name__ == "__main__":
    sys.exit(main())
