#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Gives an instrumented program the work from which `make profiled` takes its profile.

    tools/train.py PROGRAM

It runs pgbench and a routine on one server and on a sharded cluster, and random
analytical queries on large tables.
"""

import importlib
import os
import pathlib
import subprocess
import sys

TESTS = pathlib.Path(__file__).resolve().parent.parent / "tests"
QUERIES = 150
SHARD_KEYS = {"accounts": "aid", "history": "aid", "tellers": "tid", "branches": "bid"}
ROUTINES = """
    ALTER TABLE pgbench_history ADD FOREIGN KEY (aid) REFERENCES pgbench_accounts;
    CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql
        AS 'BEGIN NEW.mtime = now(); RETURN NEW; END';
    CREATE TRIGGER stamp BEFORE INSERT ON pgbench_history FOR EACH ROW EXECUTE FUNCTION stamp();
    CREATE FUNCTION pay(account int, amount int) RETURNS int LANGUAGE plpgsql AS $$
    DECLARE balance int;
    BEGIN
        SELECT abalance INTO balance FROM pgbench_accounts WHERE aid = account;
        UPDATE pgbench_accounts SET abalance = abalance + amount WHERE aid = account;
        INSERT INTO pgbench_history (aid, delta) VALUES (account, amount);
        RETURN balance;
    END $$"""
PAYMENT = r"""
    \set aid random(1, 100000)
    BEGIN ISOLATION LEVEL REPEATABLE READ;
    SELECT count(*) FROM pgbench_accounts WHERE aid = :aid;
    SAVEPOINT payment;
    SELECT pay(:aid, 1);
    RELEASE payment;
    COMMIT;
"""


def pgbench(url: str, *options: str, script: str = "") -> None:
    subprocess.run(["pgbench", *options, url], input=script, text=True,
                   stdout=subprocess.DEVNULL, check=True)


def transact(url: str, changes: list[str]) -> None:
    def execute(text: str) -> None:
        subprocess.run(["psql", "--no-psqlrc", "--quiet", "--command", text, url], check=True)

    pgbench(url, "--initialize", "--quiet")
    for text in changes:
        execute(text)
    clients = "--no-vacuum", "--client=4", "--max-tries=10"
    for protocol in "simple", "extended", "prepared":
        for name, count in ("select-only", 3000), ("simple-update", 400), ("tpcb-like", 200):
            pgbench(url, *clients, f"--protocol={protocol}", f"--builtin={name}",
                    f"--transactions={count}")
    execute(ROUTINES)
    pgbench(url, *clients, "--protocol=prepared", "--file=-", "--transactions=1500", script=PAYMENT)


def main() -> None:
    program = os.path.abspath(sys.argv[1])
    sys.dont_write_bytecode = True
    sys.path.insert(0, str(TESTS / "generate"))
    bulk, sharded = map(importlib.import_module, ("bulk.run", "sharded"))
    with bulk.Server(program) as server, bulk.Client(server) as client:
        transact(f"postgresql://postgres@127.0.0.1:{server.port}/postgres", [])
        for text in bulk.schema():
            client.rows(text)
        for seed in range(QUERIES):
            query = bulk.query(bulk.harness.Choices(seed=seed))
            client.rows(f"EXPLAIN (ANALYZE, TIMING OFF) {query}")
    with sharded.ShardedCluster(program, size=3) as cluster:
        change = "ALTER TABLE pgbench_{} SET (shard_key = '{}')"
        transact(cluster.nodes[-1].url, [change.format(*pair) for pair in SHARD_KEYS.items()])


if __name__ == "__main__":
    main()
