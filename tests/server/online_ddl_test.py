#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Online schema changes beside writers. REINDEX verifies that indexes match their table."""

import random
import tempfile
from concurrent.futures import ThreadPoolExecutor

from wire import Client, Server, cancel, error_of, expect, main, query, wait_for

CHANGES = ("CREATE UNIQUE INDEX CONCURRENTLY ON t (u)",
           "CREATE INDEX CONCURRENTLY ON t ((n % 7)) WHERE n > 3",
           "CREATE INDEX CONCURRENTLY ON t USING gin ((ARRAY[n, u]))",
           "ALTER TABLE t ALTER id TYPE bigint")
DIFFERENCE = "(TABLE t EXCEPT ALL TABLE model) UNION ALL (TABLE model EXCEPT ALL TABLE t)"


def create(c, key="PRIMARY KEY"):
    write(c, f"DROP TABLE IF EXISTS @; CREATE TABLE @ (id int {key}, u int, n int);"
             "INSERT INTO @ SELECT i, i, i FROM generate_series(1, 3000) i")


def write(c, statement):
    c.rows(statement.replace("@", "t") + ";" + statement.replace("@", "model"))


def verify(c):
    expect(not c.rows(DIFFERENCE), "the table differs from its model")
    c.rows("REINDEX TABLE t")


def start_blocked(ddl, holder, other, statement):
    """Returns when the first round is done; the holder's transaction delays the last one."""
    holder.rows("BEGIN; LOCK t IN ROW EXCLUSIVE MODE")
    ddl.send(query(statement))
    wait_for(lambda: other.rows("SELECT FROM pg_locks WHERE NOT granted"), "a lock attempt")


def test_writes_during_a_change_are_kept(program):
    with Server(program) as server, Client(server) as ddl, Client(server) as holder, Client(server) as c:
        for key in "PRIMARY KEY", "":
            create(c, key)
            for number, change in enumerate(CHANGES):
                start_blocked(ddl, holder, c, change)
                write(c, f"DELETE FROM @ WHERE id % 10 = {number}")
                write(c, "UPDATE @ SET u = -u - 1; UPDATE @ SET u = -u")  # each takes its neighbour's
                c.rows("CHECKPOINT")
                write(holder, "UPDATE @ SET id = -id, n = n + 1 WHERE id % 9 = 0")
                holder.rows("COMMIT")
                expect(error_of(ddl.until_ready()) is None, change)
                write(c, f"INSERT INTO @ VALUES ({5009 + 10 * number}, NULL, 5)")
                verify(c)


def test_a_bulk_load_during_a_build_is_indexed(program):
    with Server(program) as server, Client(server) as ddl, Client(server) as holder, Client(server) as c:
        create(c)
        start_blocked(ddl, holder, c, "CREATE UNIQUE INDEX CONCURRENTLY ON t (u) WHERE n % 100 = 0")
        holder.rows("INSERT INTO t SELECT i, i, i FROM generate_series(4000, 200000) i; COMMIT")
        expect(error_of(ddl.until_ready()) is None, "the build failed")
        c.rows("REINDEX TABLE t")


def test_random_writers_agree_with_a_model(program):
    def run_changes():
        for change in CHANGES:
            ddl.rows(change)

    with Server(program) as server, Client(server) as ddl, Client(server) as c, ThreadPoolExecutor() as pool:
        create(c)
        ddl.rows("SET default_transaction_isolation = serializable")
        changes, rng = pool.submit(run_changes), random.Random(1)
        while not changes.done():
            write(c, rng.choice(("UPDATE @ SET n = n + 1, u = -u WHERE id = {0}", "DELETE FROM @ WHERE id = {0}",
                                 "INSERT INTO @ VALUES ({0}, {0}, 9) ON CONFLICT DO NOTHING")).format(rng.randrange(4000)))
        changes.result()
        verify(c)


def test_a_failed_change_leaves_nothing(program):
    with tempfile.TemporaryDirectory() as directory:
        server = Server(program, directory=directory)
        with Client(server) as ddl, Client(server) as holder, Client(server) as c:
            try:
                create(c)
                start_blocked(ddl, holder, c, CHANGES[0])
                write(holder, "UPDATE @ SET u = 1 WHERE id = 2")
                holder.rows("COMMIT")
                expect(error_of(ddl.until_ready()) == "23505", "a late duplicate was accepted")
                ddl.rows(CHANGES[1])
                holder.rows("BEGIN; LOCK t IN ROW EXCLUSIVE MODE")
                c.rows("SET lock_timeout = 10")
                expect(error_of(c.run(CHANGES[2])) == "55P03", "lock_timeout was ignored")
                start_blocked(ddl, holder, c, CHANGES[3])
            finally:
                server.process.kill()
                server.process.wait()
        with Server(program, directory=directory) as server, Client(server) as c:
            expect(c.value("SELECT count(*) FROM pg_indexes WHERE tablename = 't'") == "2", "wrong indexes")
            expect(c.value("SELECT pg_typeof(min(id)) FROM t") == "integer", "the type changed")
            verify(c)


def test_validation_and_old_snapshots(program):
    with Server(program) as server, Client(server) as ddl, Client(server) as c:
        create(c)
        c.rows("ALTER TABLE t ADD CONSTRAINT c CHECK (n > 0) NOT VALID, ADD CONSTRAINT f FOREIGN KEY (u) REFERENCES model NOT VALID")
        ddl.rows("BEGIN; ALTER TABLE t VALIDATE CONSTRAINT c, VALIDATE CONSTRAINT f")
        write(c, "UPDATE @ SET n = 2 WHERE id = 1")
        ddl.rows("COMMIT")
        c.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t")
        ddl.rows(CHANGES[0])
        expect(c.value("SELECT count(*) FROM t WHERE u = 7") == "1", "an old snapshot used the new index")
        ddl.rows("ALTER TABLE model ALTER n TYPE bigint")
        expect(error_of(c.run("TABLE model")) == "40001", "an old snapshot read a rewritten table")


def test_an_interrupted_detach_is_finalized(program):
    with tempfile.TemporaryDirectory() as directory:
        with Server(program, directory=directory) as server, Client(server) as ddl, Client(server) as holder, Client(server) as c:
            c.rows("CREATE TABLE t (k int) PARTITION BY LIST (k); CREATE TABLE one PARTITION OF t FOR VALUES IN (1);"
                   "CREATE TABLE two PARTITION OF t FOR VALUES IN (2); INSERT INTO t VALUES (1), (2)")
            old = Client(server)
            old.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; PREPARE rows AS TABLE t ORDER BY k; EXECUTE rows")
            start_blocked(ddl, holder, c, "ALTER TABLE t DETACH PARTITION two CONCURRENTLY")
            cancel(server, ddl)
            expect(error_of(ddl.until_ready()) == "57014", "the statement was not cancelled")
            expect(old.rows("EXECUTE rows") == [["1"], ["2"]], "an old snapshot lost the partition")
            expect(old.rows("COMMIT; EXECUTE rows") == [["1"]], "a new snapshot used the plan of an old one")
            old.close()
        with Server(program, directory=directory) as server, Client(server) as c:
            expect(c.rows("TABLE t") == [["1"]], "the pending partition is read")
            for statement, state in (("INSERT INTO t VALUES (2)", "23514"), ("INSERT INTO two VALUES (3)", "23514"),
                                     ("ALTER TABLE two ALTER k SET NOT NULL", "55000"),
                                     ("ALTER TABLE t DETACH PARTITION one CONCURRENTLY", "55000"),
                                     ("ALTER TABLE t DETACH PARTITION one FINALIZE", "55000")):
                expect(error_of(c.run(statement)) == state, statement)
            c.rows("BEGIN; DROP TABLE t")
            expect(c.value("SELECT to_regclass('two') IS NULL") == "t", "the pending partition outlives its parent")
            c.rows("ROLLBACK; TRUNCATE t; ALTER TABLE t DETACH PARTITION two FINALIZE; INSERT INTO two VALUES (3)")
            expect(c.rows("TABLE two") == [["2"], ["3"]], "the detached table lacks rows")


def test_cluster_orders_rows_without_a_key(program):
    with Server(program) as server, Client(server) as c:
        c.rows("CREATE TABLE t AS SELECT i * 7919 % 50000 AS n FROM generate_series(1, 50000) i;"
               "CREATE INDEX i ON t ((n + 1) DESC); CLUSTER t USING i; REINDEX TABLE t")
        expect(c.value("SELECT array_agg(n ORDER BY ctid) = array_agg(n ORDER BY n DESC) AND count(*) = 50000 FROM t") == "t",
               "the rows are not in the order of the index")


if __name__ == "__main__":
    main()
