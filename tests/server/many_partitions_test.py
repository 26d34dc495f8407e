#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A statement about one row plans and locks only the partitions that the row is in.

    tests/server/many_partitions_test.py DBASPOT [TEST...]
"""

import contextlib
import sys

sys.dont_write_bytecode = True

from wire import (Client, Server, bind, error_of, execute, expect, main, message, parse, query,
                  wait_for)

PARTITIONS = 130
SCHEMA = f"""
    CREATE TABLE p (k int PRIMARY KEY, v int) PARTITION BY RANGE (k);
    DO $$ BEGIN FOR i IN 0..{PARTITIONS - 1} LOOP
        EXECUTE format('CREATE TABLE p%s PARTITION OF p FOR VALUES FROM (%s) TO (%s)', i, i * 10, i * 10 + 10);
    END LOOP; END $$;
    INSERT INTO p SELECT i * 10, i FROM generate_series(0, {PARTITIONS - 1}) i;
    CREATE FUNCTION same(k int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN k; END'"""
LOCKED = r"""SELECT DISTINCT relation::regclass::text FROM pg_locks
             WHERE pid = pg_backend_pid() AND relation::regclass::text ~ '^p[\d_]' ORDER BY 1"""


@contextlib.contextmanager
def database(program):
    with Server(program) as server, Client(server) as client:
        client.rows(SCHEMA)
        yield server, client


def expect_locks(client, statement, wanted, rows=None):
    """Runs the statement in a transaction of its own."""
    client.rows("BEGIN")
    found = client.rows(statement)
    locked = [name for name, in client.rows(LOCKED)]
    client.rows("COMMIT")
    expect(locked == wanted, f"{statement} locks {locked}")
    expect(rows is None or found == rows, f"{statement} gives {found}")


def add_trigger(client, table, when, body):
    client.rows(f"""CREATE FUNCTION on_{table}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body}; RETURN NEW; END $$;
                    CREATE TRIGGER t {when} ON {table} FOR EACH ROW EXECUTE FUNCTION on_{table}()""")


def start_waiting(client, watcher, statement):
    client.send(query(statement))
    wait_for(lambda: watcher.value("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1", "the wait")


def test_a_computed_key_locks_one_partition(program):
    with database(program) as (_, client):
        expect_locks(client, "INSERT INTO p VALUES (same(51), 1) RETURNING tableoid::regclass", ["p5"], [["p5"]])
        expect_locks(client, "INSERT INTO p VALUES (same(61), 1), (same(71), 1), (62, 1)", ["p6", "p7"])
        expect_locks(client, "INSERT INTO p SELECT same(81), 1", ["p8"])
        expect(error_of(client.run("INSERT INTO p VALUES (same(-1), 1)")) == "23514", "no partition")
        expect(error_of(client.run("INSERT INTO p VALUES (same(51), 1)")) == "23505", "a duplicate")


def test_a_small_query_locks_only_the_partitions_of_its_rows(program):
    with database(program) as (_, client):
        client.rows("CREATE TABLE few AS SELECT i * 10 + 1 AS k FROM generate_series(1, 3) i")
        expect_locks(client, "INSERT INTO p SELECT k, 0 FROM few WHERE k > 11", ["p2", "p3"])
        expect_locks(client, "INSERT INTO p SELECT k, 5 FROM few ORDER BY k ON CONFLICT (k) DO UPDATE SET v = p.v - excluded.v RETURNING *",
                     ["p1", "p2", "p3"], [["11", "5"], ["21", "-5"], ["31", "-5"]])
        expect_locks(client, "INSERT INTO p SELECT k + 1, 0 FROM p WHERE k = 40", ["p4"])
        expect_locks(client, "WITH two AS MATERIALIZED (SELECT k + 1 AS k FROM few WHERE k > 11) INSERT INTO p SELECT k, 0 FROM two", ["p2", "p3"])
        expect_locks(client, """WITH moved AS (DELETE FROM few WHERE k = 11 RETURNING k), added AS (INSERT INTO p SELECT k + 42, 0 FROM moved RETURNING k)
                                SELECT k FROM added""", ["p5"], [["53"]])
        everything = sorted(f"p{i}" for i in range(PARTITIONS))
        large = "INSERT INTO p SELECT 7, 0 FROM generate_series(1, 100000) ON CONFLICT DO NOTHING"
        expect_locks(client, large, everything)
        expect_locks(client, f"WITH large AS ({large}) INSERT INTO p SELECT k + 3, 0 FROM few", everything)


def test_an_upsert_with_a_computed_key_locks_one_partition(program):
    with database(program) as (_, client):
        client.rows("""CREATE TABLE p_rest (v int, k int NOT NULL); CREATE UNIQUE INDEX ON p_rest (v);
                       ALTER TABLE p ATTACH PARTITION p_rest DEFAULT""")
        upsert = "INSERT INTO p AS old VALUES (same({}), {}) ON CONFLICT {} DO UPDATE SET v = old.v + excluded.v RETURNING *"
        expect_locks(client, upsert.format(50, 1, "(k)"), ["p5"], [["50", "6"]])
        expect_locks(client, upsert.format(-1, 3, "(k)"), ["p_rest"], [["-1", "3"]])
        expect_locks(client, upsert.format(-1, 4, "ON CONSTRAINT p_pkey"), ["p_rest"], [["-1", "7"]])
        expect(error_of(client.run(upsert.format(-2, 7, "(k)"))) == "23505", "an index that is no arbiter")
        expect_locks(client, "INSERT INTO p VALUES (same(-2), 7) ON CONFLICT DO NOTHING RETURNING *", ["p_rest"], [])
        expect(error_of(client.run("INSERT INTO p VALUES (same(50), 0) ON CONFLICT (k) DO UPDATE SET k = 61")) == "0A000", "a move")
        client.rows("""DO $$ DECLARE step int := 100; BEGIN
                       INSERT INTO p VALUES (same(60), 0) ON CONFLICT (k) DO UPDATE SET v = p.v + step; END $$""")
        expect(client.value("SELECT v FROM p WHERE k = 60") == "106", "a variable in DO UPDATE")


def test_a_moved_row_locks_two_partitions(program):
    with database(program) as (_, client):
        expect_locks(client, "UPDATE p SET k = k + 1 WHERE k = 30", ["p3"])
        expect_locks(client, "UPDATE p SET k = k + 10 WHERE k = 31 RETURNING k, v", ["p3", "p4"], [["41", "3"]])
        add_trigger(client, "p", "BEFORE UPDATE", "NEW.k := NEW.v")
        expect_locks(client, "UPDATE p SET v = 22 WHERE k = 20", ["p2"])
        expect_locks(client, "UPDATE p SET v = 92 WHERE k = 22", ["p2", "p9"])
        expect(client.rows("SELECT k FROM p9 ORDER BY k") == [["90"], ["92"]], "the row did not move")


def test_a_late_partition_has_its_own_triggers_checks_and_levels(program):
    with database(program) as (_, client):
        client.rows("""CREATE TABLE log (k int);
                       ALTER TABLE p1 ADD CHECK (v < 100);
                       ALTER TABLE p ADD g int GENERATED ALWAYS AS (100 / (v + 1)) STORED;
                       CREATE TABLE p_rest PARTITION OF p DEFAULT PARTITION BY HASH (k);
                       CREATE TABLE p_all (g int GENERATED ALWAYS AS (100 / (v + 1)) STORED, v int, k int NOT NULL);
                       ALTER TABLE p_rest ATTACH PARTITION p_all FOR VALUES WITH (MODULUS 1, REMAINDER 0)""")
        add_trigger(client, "p2", "BEFORE INSERT", "NEW.v := 4")
        add_trigger(client, "p3", "AFTER INSERT", "INSERT INTO log VALUES (NEW.k)")
        expect(error_of(client.run("INSERT INTO p VALUES (same(11), 100)")) == "23514", "the check")
        expect_locks(client, "INSERT INTO p VALUES (same(21), -1) RETURNING *", ["p2"], [["21", "4", "20"]])
        expect_locks(client, "INSERT INTO p VALUES (same(31), 1) RETURNING *", ["p3"], [["31", "1", "50"]])
        expect_locks(client, "INSERT INTO p VALUES (same(-5), 9) RETURNING *", ["p_all", "p_rest"], [["-5", "9", "10"]])
        expect_locks(client, "UPDATE p SET k = 32 WHERE k = 40", ["p3", "p4"])
        expect(client.rows("SELECT k FROM log ORDER BY k") == [["31"], ["32"]], "the AFTER trigger")


def test_a_trigger_cannot_truncate_a_late_partition(program):
    with database(program) as (_, client):
        add_trigger(client, "p2", "BEFORE INSERT", "TRUNCATE p2")
        expect(error_of(client.run("INSERT INTO p VALUES (same(21), 1)")) == "55006", "it was truncated")


def test_a_late_partition_is_bound_after_its_lock(program):
    with database(program) as (server, client), Client(server) as other:
        client.rows("CREATE TABLE p_rest PARTITION OF p DEFAULT; CREATE TABLE p_new (LIKE p)")
        for change, statement, error in (
                ("CREATE UNIQUE INDEX ON p5 (v)", "INSERT INTO p VALUES (same(51), 5)", "23505"),
                ("TRUNCATE p6", "INSERT INTO p VALUES (same(60), -6)", None),
                ("CLUSTER p7 USING p7_pkey", "UPDATE p SET k = 71 WHERE k = 80", None),
                ("ALTER TABLE p ATTACH PARTITION p_new FOR VALUES FROM (-9) TO (0)",
                 "INSERT INTO p VALUES (same(-1), -1)", None)):
            other.rows(f"BEGIN; {change}")
            start_waiting(client, other, statement)
            other.rows("COMMIT")
            found = error_of(client.until_ready())
            expect(found == error, f"{statement} after {change}: {found}")
        found = client.rows("SELECT tableoid::regclass, k FROM p WHERE v IN (-1, -6, 8) ORDER BY k")
        expect(found == [["p_new", "-1"], ["p6", "60"], ["p7", "71"]], found)


def test_prepare_does_not_plan_every_partition(program):
    """PREPARE locks the tables of its plan."""
    with database(program) as (_, client):
        for name, text in (("s", "SELECT v FROM p WHERE k = $1"), ("u", "UPDATE p SET v = -v WHERE k = $1 RETURNING v"),
                           ("i", "INSERT INTO p VALUES ($1, 0) ON CONFLICT (k) DO UPDATE SET v = -p.v RETURNING v")):
            client.rows(f"BEGIN; PREPARE {name} AS {text}")
            expect(len(client.rows(LOCKED)) <= 1, f"{text} is planned for many partitions")
            client.rows("COMMIT")
        for i in range(3, 12):
            expect_locks(client, f"EXECUTE s({i * 10})", [f"p{i}"], [[str(i)]])
            expect_locks(client, f"EXECUTE u({i * 10})", [f"p{i}"], [[str(-i)]])
            expect_locks(client, f"EXECUTE i({i * 10})", [f"p{i}"], [[str(i)]])


def test_parameters_that_exclude_nothing_reach_all_partitions(program):
    with database(program) as (_, client):
        client.rows("PREPARE from_key AS SELECT count(*) FROM p WHERE k >= $1")
        for first in 129, 0, 0, 128, 1, 129, 129:
            expect(client.value(f"EXECUTE from_key({first * 10})") == str(PARTITIONS - first), first)
            client.rows("ANALYZE p1" if first == 128 else "SELECT")
        client.rows("PREPARE by_key AS SELECT v FROM p WHERE k = $1; SET plan_cache_mode = force_generic_plan")
        expect(client.value("EXECUTE by_key(70)") == "7", "the forced plan")


def test_a_portal_reads_all_its_partitions(program):
    with database(program) as (_, client):
        for first in 0, 125:
            client.send(parse("SELECT v FROM p WHERE k >= $1 ORDER BY k"), bind([b"%d" % (first * 10)]),
                        execute(rows_max=2), execute(), message("S"))
            found = [int(m.columns()[0]) for m in client.until_ready() if m.kind == "D"]
            expect(found == list(range(first, PARTITIONS)), found)


def test_a_portal_is_planned_again_after_a_wait(program):
    with database(program) as (server, client), Client(server) as other:
        other.rows("BEGIN; CREATE UNIQUE INDEX ON p5 (v)")
        client.send(parse("UPDATE p SET k = k + 11 WHERE k = $1 RETURNING k"), bind([b"40"]),
                    execute(rows_max=5), message("S"))
        wait_for(lambda: other.value("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1", "the wait")
        other.rows("COMMIT")
        answer = client.until_ready()
        expect([m.columns()[0] for m in answer if m.kind == "D"] == [b"51"], error_of(answer))


def test_a_routine_locks_only_its_partition(program):
    with database(program) as (_, client):
        client.rows("""CREATE FUNCTION touch(n int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN
                       INSERT INTO p VALUES (n, 1); UPDATE p SET v = v + 1 WHERE k = n;
                       RETURN (SELECT v FROM p WHERE k = n); END $$""")
        for i in range(1, 9):
            expect_locks(client, f"SELECT touch({i * 10 + 1})", [f"p{i}"], [["2"]])
        expect(client.value("SELECT sum(touch(i * 10 + 2)) FROM generate_series(1, 50) i") == "100", "a loop")


def test_a_foreign_key_finds_its_partition(program):
    with database(program) as (_, client):
        client.rows("""CREATE TABLE p_rest PARTITION OF p DEFAULT PARTITION BY LIST (k);
                       CREATE TABLE p_low (v int, k int NOT NULL);
                       ALTER TABLE p_rest ATTACH PARTITION p_low FOR VALUES IN (-1, -2);
                       INSERT INTO p VALUES (-1, 0); CREATE TABLE r (k bigint REFERENCES p)""")
        expect_locks(client, "INSERT INTO r VALUES (1290), (-1), (40), (40)", ["p129", "p4", "p_low"])
        for key in 41, -2, -3, 2 ** 40:
            expect(error_of(client.run(f"INSERT INTO r VALUES (40), ({key})")) == "23503", key)


def test_bounds_follow_changes_and_rollbacks(program):
    with database(program) as (_, client):
        def place(key):
            answer = client.run(f"INSERT INTO p VALUES ({key}, 0) RETURNING tableoid::regclass")
            return error_of(answer) or next(m.columns()[0].decode() for m in answer if m.kind == "D")

        client.rows("BEGIN; SAVEPOINT s; DROP TABLE p1; CREATE TABLE p_a PARTITION OF p FOR VALUES FROM (10) TO (15)")
        expect([place(11), place(16)] == ["p_a", "23514"], "in the transaction")
        client.rows("ROLLBACK TO s")
        expect(place(11) == "p1", "after the rollback")
        client.rows("ALTER TABLE p DETACH PARTITION p1; COMMIT")
        expect(place(12) == "23514", "after the commit")


if __name__ == "__main__":
    main()
