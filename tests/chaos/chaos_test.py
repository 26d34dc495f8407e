#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Everything at once: sessions that write, load, scan, look up, alter, index, vacuum, truncate and drop
the same few tables, cancel and cut off each other, while money moves in one table and never gets more
or less. The server must not fall, nor answer with an internal error, and `dbaspot check` must find
nothing wrong in what it leaves.

    tests/chaos/chaos_test.py PROGRAM [--seed N] [--seconds N] [--sessions N]

Which statement meets which is for the machine to decide: a seed repeats the statements, not the run."""

import argparse
import collections
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import threading
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "server")]
sys.dont_write_bytecode = True

# pylint: disable=wrong-import-position
from wire import (SYNC, Client, Failed, Refused, Server, bind, cancel, error_of, execute,  # noqa: E402
                  expect, message, parse, query)

TABLES = 3
KEYS = 20000
ACCOUNTS = 50
TOTAL = 1000 * ACCOUNTS
# Classes of errors that no statement may have: of the system, and internal ones.
FORBIDDEN = ("58", "XX", "F0", "HV")
FLAGS = ("--log-segment-size", "4MB", "--delta-generation-size", "1MB", "--row-group-rows", "2000",
         "--max-connections", "100", "--work-mem", "1MB")


class Session:
    """Runs statements until it is enough."""

    def __init__(self, chaos, number):
        self.chaos = chaos
        self.random = random.Random(chaos.seed * 1000 + number)
        self.client = None
        self.statements = (
            [self.transfer] * 6 + [self.sum_up] * 3 + [self.look_up] * 6 + [self.insert] * 4 +
            [self.change] * 4 + [self.scan] * 4 + [self.fetch] * 2 + [self.block] * 2 +
            [self.load, self.copy, self.alter, self.index, self.settle, self.create, self.drop,
             self.disturb, self.leave, self.derive, self.relate, self.prepare, self.tune])

    def below(self, limit):
        """A random number."""
        return self.random.randrange(limit)

    def table(self):
        """One of the tables, which may not be there."""
        return f"t{self.below(TABLES)}"

    def range(self, most=KEYS):
        """A condition on the key."""
        first = self.below(KEYS)
        return f"k BETWEEN {first} AND {first + self.below(most)}"

    def run(self, text):
        """Its answer; an error must be one that the statement may have."""
        return self.check(self.client.run(text), text)

    def check(self, answer, text):
        """The answer, if it may be one."""
        error = error_of(answer)
        self.chaos.counts[error] += 1
        if error and error.startswith(FORBIDDEN):
            fields = next(m for m in answer if m.kind == "E").fields()
            self.chaos.fail(f"{text[:200]}: {error} {fields['M']} {fields.get('D', '')}")
        if error == "57P01":
            raise EOFError
        return answer

    def transfer(self):
        """Money from one account to another."""
        a, b = self.random.sample(range(ACCOUNTS), 2)
        level = self.random.choice(("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"))
        for text in (f"BEGIN ISOLATION LEVEL {level}",
                     f"UPDATE account SET money = money - 7 WHERE id = {a}",
                     f"UPDATE account SET money = money + 7 WHERE id = {b}",
                     self.random.choice(("COMMIT", "COMMIT", "ROLLBACK"))):
            self.run(text)

    def sum_up(self):
        """The money that there is."""
        answer = self.run("SELECT sum(money), count(*) FROM account")
        rows = [m.columns() for m in answer if m.kind == "D"]
        if error_of(answer) is None and rows != [[b"%d" % TOTAL, b"%d" % ACCOUNTS]]:
            self.chaos.fail(f"there is {rows}, not {TOTAL}")

    def look_up(self):
        """Rows by key, prepared, several at once; and that they are the ones that were asked for."""
        keys = [self.below(KEYS) for _ in range(self.below(8) + 1)]
        self.client.send(parse(f"SELECT k, b FROM {self.table()} WHERE k = $1", "", (23,)),
                         *[bind([b"%d" % k]) + execute() for k in keys], SYNC)
        answer = self.check(self.client.until_ready(), "a look-up")
        for row in (m.columns() for m in answer if m.kind == "D"):
            if int(row[0]) not in keys:
                self.chaos.fail(f"{row} was not asked for")

    def insert(self):
        """A few rows."""
        first, count = self.below(KEYS), self.below(20) + 1
        rows = ", ".join(f"({first + i}, {self.below(100)}, 'word {self.below(50)}')"
                         for i in range(count))
        conflict = self.random.choice(("", "ON CONFLICT DO NOTHING", "ON CONFLICT (k) DO UPDATE SET "
                                       "a = excluded.a RETURNING k, b"))
        self.run(f"INSERT INTO {self.table()} (k, a, b) VALUES {rows} {conflict}")

    def change(self):
        """Rows of a range."""
        self.run(self.random.choice((
            f"UPDATE {self.table()} SET a = a + 1 WHERE {self.range(300)}",
            f"UPDATE {self.table()} SET b = b || '.' WHERE {self.range(50)} RETURNING *",
            f"UPDATE {self.table()} SET k = k + {KEYS} WHERE {self.range(20)}",
            f"DELETE FROM {self.table()} WHERE {self.range(500)}",
            f"DELETE FROM {self.table()} WHERE a = {self.below(100)}")))

    def scan(self):
        """Queries of several kinds."""
        self.run(self.random.choice((
            f"SELECT a, count(*), min(b), max(b) FROM {self.table()} GROUP BY a ORDER BY 1",
            f"SELECT * FROM {self.table()} WHERE {self.range()} ORDER BY b DESC, k LIMIT 20",
            f"SELECT count(*) FROM {self.table()} x JOIN {self.table()} y USING (k)",
            f"SELECT x.b, y.b FROM {self.table()} x JOIN {self.table()} y ON x.a = y.k",
            f"SELECT * FROM {self.table()} WHERE a = {self.below(100)} FOR UPDATE SKIP LOCKED",
            f"SELECT b, row_number() OVER (PARTITION BY a ORDER BY k) FROM {self.table()}",
            "SELECT count(*) FROM dbaspot.files, dbaspot.tiers, pg_stat_activity",
            "SELECT relname, count(*) FROM pg_class JOIN pg_attribute ON attrelid = pg_class.oid "
            "GROUP BY 1")))

    def fetch(self):
        """A cursor, in parts, while others write."""
        self.run("BEGIN")
        self.run(f"DECLARE c CURSOR FOR SELECT * FROM {self.table()} ORDER BY k")
        for _ in range(self.below(4)):
            self.run(f"FETCH {self.below(3000)} FROM c")
        self.run("COMMIT")

    def block(self):
        """Some of the other statements in one transaction, with a savepoint."""
        self.run("BEGIN")
        self.random.choice((self.insert, self.change, self.scan))()
        self.run("SAVEPOINT s")
        self.random.choice((self.insert, self.change, self.load, self.alter, self.look_up))()
        self.run("ROLLBACK TO s")
        self.random.choice((self.insert, self.change, self.scan))()
        self.run(self.random.choice(("COMMIT", "ROLLBACK")))

    def load(self):
        """Many rows from a query."""
        first, count = self.below(KEYS), self.below(50000)
        self.run(f"INSERT INTO {self.table()} (k, a, b) SELECT g, g % 100, 'word ' || g % 50 "
                 f"FROM generate_series({first}, {first + count}) g ON CONFLICT DO NOTHING"
                 if self.below(2) else
                 f"INSERT INTO {self.table()} (k, a, b) SELECT k + {self.below(10) * KEYS}, a, b "
                 f"FROM {self.table()} WHERE {self.range()}")

    def copy(self):
        """Many rows from the client."""
        first, count = self.below(100) * KEYS, self.below(40000)
        self.client.send(query(f"COPY {self.table()} (k, a, b) FROM STDIN"))
        answer = self.client.until("GE")
        if answer[-1].kind == "G":
            rows = b"".join(b"%d\t%d\tcopied\n" % (first + i, i % 100) for i in range(count))
            end = message("f", "enough") if self.below(4) == 0 else message("c")
            self.client.send(message("d", rows), end)
        self.check(answer + self.client.until_ready(), "COPY")

    def alter(self):
        """Another form of a table."""
        name = f"c{self.below(3)}"
        self.run(f"ALTER TABLE {self.table()} " + self.random.choice((
            f"ADD COLUMN {name} int DEFAULT {self.below(9)}", f"DROP COLUMN IF EXISTS {name}",
            "ALTER COLUMN a TYPE bigint", "ALTER COLUMN a TYPE int", "ALTER COLUMN b SET NOT NULL",
            "ALTER COLUMN b DROP NOT NULL", "ADD CHECK (a < 1000000)")))

    def index(self):
        """One more way to the rows, or one less."""
        table = self.table()
        self.run(self.random.choice((
            f"CREATE INDEX IF NOT EXISTS {table}_a ON {table} (a)", f"DROP INDEX IF EXISTS {table}_a",
            f"CREATE INDEX IF NOT EXISTS {table}_b ON {table} (b, a)",
            f"DROP INDEX IF EXISTS {table}_b")))

    def derive(self):
        """Tables and views made of others."""
        name = f"d{self.below(2)}"
        self.run(self.random.choice((
            f"CREATE TABLE {name} AS SELECT * FROM {self.table()} WHERE {self.range()}",
            f"DROP TABLE IF EXISTS {name}", f"SELECT count(*) FROM {name} JOIN {self.table()} USING (k)",
            f"CREATE TEMPORARY TABLE own AS SELECT a, count(*) FROM {self.table()} GROUP BY a",
            "SELECT * FROM own ORDER BY a", "DROP TABLE IF EXISTS own",
            f"CREATE MATERIALIZED VIEW m AS SELECT a, max(b) FROM {self.table()} GROUP BY ROLLUP (a)",
            "REFRESH MATERIALIZED VIEW m", "SELECT count(*) FROM m", "DROP MATERIALIZED VIEW IF EXISTS m")))

    def relate(self):
        """Rows that refer to accounts, and statements over two tables."""
        a, table = self.below(ACCOUNTS), self.table()
        self.run(self.random.choice((
            "CREATE TABLE IF NOT EXISTS note (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, "
            "account int REFERENCES account ON DELETE CASCADE, text text)",
            f"INSERT INTO note (account, text) SELECT {a}, repeat('x', {self.below(200000)})",
            f"INSERT INTO note (account) VALUES ({ACCOUNTS + a})", "DROP TABLE IF EXISTS note",
            "SELECT account, count(*), max(length(text)) FROM note GROUP BY 1",
            f"UPDATE {table} SET a = id FROM account WHERE id = k AND {self.range()}",
            f"DELETE FROM {table} USING {self.table()} x WHERE x.k = {table}.k AND x.a = {a}",
            f"MERGE INTO {table} t USING {self.table()} x ON t.k = x.k AND {a} < 25 "
            "WHEN MATCHED AND x.a < 50 THEN UPDATE SET a = x.a + 1 WHEN MATCHED THEN DELETE")))

    def prepare(self):
        """A transfer in two phases, which somebody else may end."""
        name = f"p{self.below(3)}"
        self.run("BEGIN")
        self.run(f"UPDATE account SET money = money - 1 WHERE id = {self.below(ACCOUNTS // 2)}")
        self.run(f"UPDATE account SET money = money + 1 WHERE id = {ACCOUNTS - 1}")
        self.run(f"PREPARE TRANSACTION '{name}'")
        self.run(self.random.choice((f"COMMIT PREPARED '{name}'", f"ROLLBACK PREPARED '{name}'")))

    def tune(self):
        """Another way to run what comes next."""
        self.run(self.random.choice((
            "SET work_mem = '64kB'", "RESET work_mem",
            "SET dbaspot.concurrency = pessimistic", "SET dbaspot.concurrency = optimistic",
            "SET synchronous_commit = off", "SET default_transaction_isolation = 'serializable'",
            "SET dbaspot.retry = on", "RESET ALL")))

    def settle(self):
        """What an administrator does."""
        self.run(self.random.choice((f"VACUUM {self.table()}", "VACUUM account", "VACUUM", "CHECKPOINT",
                                     f"ANALYZE {self.table()}", "ANALYZE")))

    def create(self):
        """A table, mostly for lack of one."""
        self.run(f"CREATE TABLE IF NOT EXISTS {self.table()} "
                 "(k int PRIMARY KEY, a int, b text DEFAULT 'none')")

    def drop(self):
        """A table's end, or its rows'."""
        self.run(self.random.choice(("DROP TABLE IF EXISTS", "TRUNCATE", "TRUNCATE")) +
                 f" {self.table()}")
        self.create()

    def disturb(self):
        """Somebody else's statement, or connection, is ended."""
        other = self.random.choice(self.chaos.sessions).client
        if other is None or other is self.client:
            return
        if self.below(3):
            cancel(self.chaos.server, other)
        else:
            self.run(f"SELECT pg_terminate_backend({other.pid})")

    def leave(self):
        """Gone in the middle of a statement."""
        self.client.send(query(f"SELECT * FROM {self.table()} x, {self.table()} y"))
        raise EOFError

    def work(self):
        """Statements by chance; whoever was cut off comes again."""
        while not self.chaos.is_over():
            try:
                self.client = Client(self.chaos.server)
                while not self.chaos.is_over():
                    self.random.choice(self.statements)()
                    self.client.run("ROLLBACK")
            except (OSError, EOFError, Refused):
                pass
            finally:
                if self.client:
                    self.client.close()


class Chaos:
    """A server, its sessions, and what went wrong."""

    def __init__(self, args, directory):
        self.seed = args.seed
        self.until = time.monotonic() + args.seconds
        self.counts = collections.Counter()
        self.failure = None
        self.server = Server(args.program, *FLAGS, directory=directory)
        self.sessions = [Session(self, number) for number in range(args.sessions)]

    def fail(self, why):
        """The first reason counts."""
        self.failure = self.failure or why

    def is_over(self):
        """Also when something is wrong."""
        if self.server.process.poll() is not None:
            self.fail("the server has died:\n" + self.server.text()[-20000:])
        return self.failure is not None or time.monotonic() > self.until

    def run(self):
        """All sessions until the time is up."""
        with Client(self.server) as client:
            client.rows("CREATE TABLE account (id int PRIMARY KEY, money int)")
            client.rows(f"INSERT INTO account SELECT g, 1000 FROM generate_series(0, {ACCOUNTS - 1}) g")
        threads = [threading.Thread(target=session.work) for session in self.sessions]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        expect(self.failure is None, self.failure)
        self.server.stop()


def main():
    """See above."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 30))
    parser.add_argument("--seconds", type=int, default=600 if os.environ.get("SOAK") else 15)
    parser.add_argument("--sessions", type=int, default=12)
    args = parser.parse_args()
    print(f"seed {args.seed}", flush=True)
    with tempfile.TemporaryDirectory(prefix="dbaspot-chaos-") as directory:
        chaos = Chaos(args, directory)
        try:
            chaos.run()
        except Failed as failed:
            print(f"FAIL {failed}")
            return 1
        finally:
            if chaos.server.process.poll() is None:
                chaos.server.process.kill()
                chaos.server.process.wait()
        print(", ".join(f"{error or 'fine'} {count}" for error, count in chaos.counts.most_common()))
        checked = subprocess.run([args.program, "check", os.path.join(directory, "data")],
                                 capture_output=True, text=True, check=False)
        if checked.returncode:
            print(f"FAIL dbaspot check:\n{checked.stdout}{checked.stderr}")
            return 1
    print(f"{sum(chaos.counts.values())} statements\n1 passed, 0 failed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
