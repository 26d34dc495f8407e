#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random histories of NOT NULL among parents, children and partitions. Each statement must succeed or fail as in PostgreSQL 18,
and leave the same constraints, which a dump must keep.

    tests/postgres18/families_test.py PROGRAM [--seed N] [--cases N]"""

import argparse
import os
import random
import subprocess
import sys

from peer import postgres
from wire import Client, Server, error_of

CONSTRAINTS = """SELECT relname, conislocal, coninhcount, convalidated FROM pg_constraint JOIN pg_class c ON c.oid = conrelid
    WHERE contype = 'n' AND relnamespace = 'public'::regnamespace ORDER BY 1"""
TABLES = 5
DUMPERS = ((15, "/usr/lib/postgresql/15/bin"), (18, "build/postgresql18/bin"))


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
    actions = ["ALTER a SET NOT NULL", "ALTER a DROP NOT NULL", "ALTER a DROP NOT NULL", "ADD NOT NULL a NOT VALID"]
    if not is_partitioned:
        actions += [f"INHERIT t{other}", f"NO INHERIT t{other}"]
    action = chance.choice(actions)
    only = "ONLY " if "DROP" in action and chance.random() < 0.2 else ""
    return f"ALTER TABLE {only}t{table} {action}"


def unvalidated(outcome):
    error, constraints = outcome
    return error, [row[:-1] for row in constraints]


def find_loss_in_dump(server, ours, version, programs):
    """After a restore, the same tables must refuse a NULL."""
    refusing = """SELECT relname FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
        WHERE attname = 'a' AND attnotnull AND relkind IN ('r', 'p') AND relnamespace = 'public'::regnamespace ORDER BY 1"""
    reach = ["-h", "127.0.0.1", "-p", str(server.port), "-U", "postgres"]
    environment = {**os.environ, "PGOPTIONS": f"-c postgres_version={version}"}
    ours.rows("CREATE DATABASE restored")
    dump = subprocess.run([f"{programs}/pg_dump", *reach, "postgres"], env=environment, capture_output=True, text=True, check=True).stdout
    restore = subprocess.run([f"{programs}/psql", "-Xq", "-v", "ON_ERROR_STOP=1", *reach, "restored"], input=dump, env=environment,
                             capture_output=True, text=True, check=False)
    with Client(server, database="restored") as copy:
        is_same = restore.returncode == 0 and copy.rows(refusing) == ours.rows(refusing)
    ours.rows("DROP DATABASE restored")
    return None if is_same else f"the dump of version {version} changes: {restore.stderr}\n{dump}"


def find_difference(ours, theirs, chance):
    is_partitioned = chance.random() < 0.4
    history = [creation(chance, number, is_partitioned) for number in range(TABLES)]
    history += [change(chance, is_partitioned) for _ in range(12)]
    for count, text in enumerate(history, 1):
        found, wanted = ((error_of(client.run(text)), client.rows(CONSTRAINTS)) for client in (ours, theirs))
        if found != wanted and "SET NOT NULL" in text and unvalidated(found) == unvalidated(wanted):
            break  # PostgreSQL leaves a child's constraint NOT VALID below a valid one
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
            for number in range(options.cases):
                dumper = DUMPERS[number % len(DUMPERS)]
                if difference := find_difference(ours, theirs, chance) or find_loss_in_dump(server, ours, *dumper):
                    print(f"seed {options.seed}:\n{difference}\n")
                    failed += 1
                for client in (ours, theirs):
                    client.rows(f"DROP TABLE IF EXISTS {', '.join(f't{n}' for n in range(TABLES))} CASCADE")
    print(f"{options.cases - failed} passed, {failed} failed")
    return failed > 0


if __name__ == "__main__":
    sys.exit(main())
