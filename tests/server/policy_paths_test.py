#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Under row policies, which hide the statistics, statements still read few rows, and reveal no hidden ones.

    tests/server/policy_paths_test.py DBASPOT [TEST...]

Expected rows follow from the formulas that fill the tables.
"""

import contextlib
import hashlib
import random
import sys

sys.dont_write_bytecode = True

from wire import Client, Server, error_of, expect, main  # noqa: E402

ROWS = 40000
# Tenant 0 has the even ids, and most of them have the state 1. So do three rows of tenant 7.
TICKETS = f"""
CREATE ROLE app;
CREATE TABLE ticket (id int PRIMARY KEY, org int, state int, name text, n int);
INSERT INTO ticket SELECT g, CASE WHEN g % 2 = 0 THEN 0 ELSE g % 200 END,
    CASE WHEN g % 2 = 0 AND g % 1000 > 0 OR g IN (7, 20007, 39807) THEN 1 ELSE 2 + g % 5000 END, md5(g::text), g % 97
FROM generate_series(1, {ROWS}) g;
CREATE INDEX ON ticket (org); CREATE INDEX ON ticket (state); CREATE INDEX ON ticket (name);
ALTER TABLE ticket ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON ticket USING (org = current_setting('app.org')::int);
GRANT ALL ON ticket TO app"""
# Both policies become barriers, and show the even ids.
BARRIERS = f"""
CREATE ROLE app;
CREATE TABLE member AS SELECT 0 AS org;
CREATE TABLE joined (id int PRIMARY KEY, org int, at int, n int); CREATE INDEX ON joined (at);
INSERT INTO joined SELECT g, g % 2, -g, g % 97 FROM generate_series(1, {ROWS}) g;
CREATE TABLE parted (LIKE joined INCLUDING ALL) PARTITION BY HASH (id);
CREATE TABLE parted0 PARTITION OF parted FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE parted1 PARTITION OF parted FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO parted TABLE joined;
ALTER TABLE joined ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON joined USING (org IN (TABLE member));
ALTER TABLE parted ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON parted USING (org = 0);
CREATE SEQUENCE calls;
CREATE FUNCTION stable_echo(int) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1 + 0 * nextval(''calls''); END';
CREATE FUNCTION volatile_echo(int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN $1 + 0 * nextval(''calls''); END';
GRANT ALL ON member, joined, parted, calls TO app; SET app.id = 500"""


@contextlib.contextmanager
def loaded(program, schema):
    with Server(program, "--autovacuum=off") as server, Client(server) as client:
        client.rows(schema)
        client.rows("VACUUM ANALYZE")
        yield server, client


def as_app(client, sql):
    """The rows, how many were read from tables, and how many calls the functions had."""
    client.rows("SELECT pg_stat_reset(), setval(to_regclass('calls'), 1); SET ROLE app")
    rows = [tuple(map(int, filter(None, row))) for row in client.rows(sql)]
    client.rows("RESET ROLE; SELECT pg_stat_force_next_flush()")
    read = client.value("SELECT sum(seq_tup_read + coalesce(idx_tup_fetch, 0)) FROM pg_stat_user_tables")
    return rows, int(read), int(client.value("SELECT coalesce(nextval(to_regclass('calls')) - 2, 0)"))


def test_a_comparison_with_a_function_or_a_setting_uses_an_index(program):
    with loaded(program, BARRIERS) as (_, client):
        for table in "joined", "parted":
            for condition in ("id = stable_echo(500)", "-stable_echo(500) = at", "id = current_setting('app.id')::int",
                              "id = (SELECT volatile_echo(500))", "id = ANY (ARRAY[stable_echo(500), 501])",
                              "id BETWEEN stable_echo(499) AND stable_echo(501)"):
                rows, read, _ = as_app(client, f"SELECT id FROM {table} WHERE {condition}")
                expect(rows == [(500,)] and read < 20, f"{table}, {condition}: {rows} of {read} rows")


def test_a_comparison_with_a_subquery_of_the_outer_row_uses_an_index(program):
    with loaded(program, BARRIERS) as (_, client):
        for table in "joined", "parted":
            for value in "max(h)", "stable_echo(max(h))":
                rows, read, _ = as_app(client, f"""
                    SELECT g, (SELECT at FROM {table} WHERE id = (SELECT {value} FROM generate_series(2, 9) h WHERE h <= g))
                    FROM generate_series(1, 6) g ORDER BY g""")
                expect(rows == [(1,), (2, -2), (3,), (4, -4), (5,), (6, -6)] and read < 100, f"{table}, {value}: {rows} of {read} rows")


def test_the_calls_of_a_function_do_not_depend_on_hidden_rows(program):
    """The key 3 is hidden, and -3 is absent. Forced fast paths run two copies of the ordered plans."""
    with loaded(program, BARRIERS) as (_, client):
        for paths in "on", "force":
            client.rows(f"SET dbaspot.fast_paths = {paths}")
            for table in "joined", "parted":
                for value in "stable_echo(1)", "(SELECT stable_echo(1))", "(SELECT volatile_echo(1))":
                    for select, rest in ("id", ""), ("id", "ORDER BY at LIMIT 1"), ("min(at), max(at)", ""):
                        sql = f"SELECT {select} FROM {table} WHERE id = {{}} AND at <> {value} {rest}"
                        calls = [as_app(client, sql.format(key))[2] for key in (3, -3)]
                        expect(calls == [1, 1], f"{sql}: {calls} calls")
                sql = f"""SELECT (SELECT at FROM {table} WHERE id = {{}} AND at <> (SELECT stable_echo(h) FROM generate_series(1, 2) h
                          WHERE h = g)) FROM generate_series(1, 2) g"""
                calls = [as_app(client, sql.format(key))[2] for key in (3, -3)]
                expect(calls[0] == calls[1], f"{sql}: {calls} calls")


def test_a_setting_that_fails_later_in_a_cursor_reveals_nothing(program):
    with loaded(program, BARRIERS) as (_, client):
        for table in "joined", "parted":
            for key in ROWS - 1, -1:  # hidden, and absent
                client.rows(f"""BEGIN; SET LOCAL ROLE app; DECLARE c CURSOR FOR SELECT FROM {table}
                                WHERE id IN (2, {key}) AND at <> current_setting('app.id')::int; FETCH c; SET LOCAL app.id = bad""")
                expect(not error_of(client.run("FETCH ALL c; ROLLBACK")), f"{table} {key}")


def test_a_value_that_is_common_among_hidden_rows_is_not_read_in_full(program):
    with loaded(program, TICKETS) as (_, client):
        client.rows("SET app.org = 7")
        ids = [(7,), (20007,), (39807,)]
        for rest, wanted in ("ORDER BY id", ids), ("ORDER BY id DESC", ids[::-1]), ("ORDER BY id LIMIT 2", ids[:2]), \
                ("ORDER BY id + 0 FOR UPDATE", ids), ("AND 100 / (state = 1)::int > 0 ORDER BY id + 0", ids):
            rows, read, _ = as_app(client, f"SELECT id FROM ticket WHERE state = 1 {rest}")
            expect(rows == wanted and read < 2000, f"{rest}: {rows} of {read} rows")
        rows, read, _ = as_app(client, "WITH u AS (UPDATE ticket SET n = n + 100 WHERE state = 1 RETURNING n) SELECT n FROM u ORDER BY n")
        expect(rows == sorted((key % 97 + 100,) for key, in ids) and read < 2000, f"{rows} of {read} rows")
        client.rows("SET app.org = 0")
        rows, _, _ = as_app(client, "SELECT count(*), count(DISTINCT id) FROM ticket WHERE state = 1")
        expect(rows == [(ROWS // 2 - ROWS // 1000,) * 2], f"{rows}")


def test_a_search_that_has_turned_to_another_index_is_serializable(program):
    with loaded(program, TICKETS) as (server, client), Client(server) as other:
        for key, change in (30207, "UPDATE ticket SET state = 1 WHERE id = 30207"), (50007, "INSERT INTO ticket VALUES (50007, 7, 1)"):
            for session in client, other:
                session.rows("BEGIN ISOLATION LEVEL SERIALIZABLE; SET LOCAL ROLE app; SET LOCAL app.org = 7")
            client.rows("SELECT n FROM ticket WHERE state = 1; UPDATE ticket SET n = 0 WHERE id = 207")
            other.rows(f"SELECT n FROM ticket WHERE id = 207; {change}; COMMIT")
            expect(error_of(client.run("COMMIT")) == "40001", f"the row {key} was missed")


def test_a_join_looks_up_the_few_rows_of_a_range(program):
    with loaded(program, TICKETS + f""";
            CREATE TABLE note (id int PRIMARY KEY, ticket int, name text, org int);
            INSERT INTO note SELECT g, 1 + g / 2, md5((1 + g / 2)::text), (1 + g / 2) % 2 FROM generate_series(0, {2 * ROWS - 1}) g;
            CREATE INDEX ON note (ticket); CREATE INDEX ON note (name); GRANT ALL ON note TO app; SET app.org = 0;
            ALTER TABLE note ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON note USING (org = 0)""") as (_, client):
        ids = [key for key in range(2, ROWS + 1, 2) if hashlib.md5(str(key).encode()).hexdigest() > "ffd"]
        wanted = [(key, note) for key in ids for note in (2 * key - 2, 2 * key - 1)]
        for condition in "note.ticket = t.id", "note.name = t.name", "note.org = t.org AND note.ticket = t.id":
            rows, read, _ = as_app(client, f"SELECT t.id, note.id FROM ticket t JOIN note ON {condition} WHERE t.name > 'ffd' ORDER BY 1, 2")
            expect(wanted and rows == wanted and read < 500, f"{condition}: {len(rows)} of {read} rows")
        rows, read, _ = as_app(client, "SELECT t.n, note.id FROM note JOIN ticket t ON t.id = note.ticket WHERE note.name > 'ffd' ORDER BY 2")
        expect(rows == [(key % 97, note) for key, note in wanted] and read < 500, f"by the table's key: {len(rows)} of {read} rows")

        for sql, wanted_ids in {
            "SELECT id FROM ticket t WHERE name > 'ffd' AND EXISTS (SELECT FROM note WHERE ticket = t.id AND id % 4 = 2)": ids,
            "SELECT id FROM ticket t WHERE name > 'ffd' AND NOT EXISTS (SELECT FROM note WHERE ticket = t.id AND id % 8 = 2)":
                [key for key in ids if key % 4 == 0],
            "SELECT b.id FROM ticket a JOIN ticket b ON b.id = a.n + 1 + a.n % 2 + 1 WHERE a.name > 'ffd'":
                [key % 97 + key % 97 % 2 + 2 for key in ids],
        }.items():
            rows, read, _ = as_app(client, sql)
            expect(sorted(rows) == sorted((key,) for key in wanted_ids) and read < 3000, f"{sql}: {rows} of {read} rows")


def test_a_narrow_range_replaces_the_index_of_a_large_tenant(program):
    """So many tenants make the planner choose their index."""
    with loaded(program, TICKETS.replace("ELSE g % 200 END", "ELSE g END")) as (_, client):
        client.rows("SET app.org = 0")
        for condition, is_wanted in {"name > 'ffd'": lambda name: name > "ffd", "name < '002'": lambda name: name < "002"}.items():
            sql = f"SELECT id, n FROM ticket WHERE {condition} ORDER BY id + 0"
            expect("Index Scan using ticket_org_idx" in str(client.rows(f"SET ROLE app; EXPLAIN {sql}; RESET ROLE")), sql)
            wanted = [(key, key % 97) for key in range(2, ROWS + 1, 2) if is_wanted(hashlib.md5(str(key).encode()).hexdigest())]
            rows, read, _ = as_app(client, sql)
            expect(wanted and rows == wanted and read < 3000, f"{condition}: {len(rows)} of {read} rows")


def test_the_extremes_of_a_very_large_tenant_take_few_rows(program):
    with loaded(program, TICKETS + "; CREATE TABLE member AS SELECT 0 AS org; GRANT SELECT ON member TO app; SET app.org = 0") as (_, client):
        names = {key: hashlib.md5(str(key).encode()).hexdigest() for key in range(2, ROWS + 1, 2)}
        for policy in "org = current_setting('app.org')::int", "org IN (TABLE member)":
            client.rows(f"ALTER POLICY own ON ticket USING ({policy})")
            for condition, keys in ("true", list(names)), ("n < 50", [key for key in names if key % 97 < 50]):
                last = max(names[key] for key in keys)
                rows, read, _ = as_app(client, f"SELECT (max(name) = '{last}')::int FROM ticket WHERE org = 0 AND {condition}")
                expect(rows == [(1,)] and read < 50, f"{policy}, {condition}: {rows} of {read} rows")


def test_a_join_does_not_look_up_a_value_that_is_common_among_hidden_rows(program):
    with loaded(program, TICKETS + "; CREATE TABLE few AS SELECT generate_series(1, 9) AS state; GRANT ALL ON few TO app") as (_, client):
        client.rows("SET app.org = 7")
        wanted = [(key,) for key in range(7, ROWS, 200) if key in (7, 20007, 39807) or 2 + key % 5000 <= 9]
        rows, read, _ = as_app(client, "SELECT id FROM few JOIN ticket USING (state) ORDER BY id")
        expect(rows == wanted and read < 1000, f"{rows} of {read} rows")


def test_a_tenant_that_is_no_number_is_an_error(program):
    with loaded(program, TICKETS) as (_, client):
        client.rows("SET app.org = none; SET ROLE app")
        expect(error_of(client.run("SELECT sum(n) FROM ticket")) == "22P02", "the cast must fail")
        expect(error_of(client.run("SELECT sum(n) FROM ticket WHERE state = 1")) == "22P02", "the cast must fail beside an index")


def random_query(chance):
    """With {0} for the table."""
    def condition(alias):
        tests = ("state = 1", "state = 1", f"state = {chance.randrange(2, 12)}", f"name > '{chance.choice(('ffd', 'f', 'fc'))}'",
                 f"id < {chance.choice((50, 900, 9000))}", "n < 9", "name LIKE 'ab%'", "state IN (1, 9)")
        return f"{alias}.{chance.choice(tests)}"

    link = chance.choice(("b.id = a.n", "b.state = a.n", "b.name = a.name", "b.id = a.id AND b.org = a.org"))
    where = f"{condition('a')} AND {condition('a')}"
    return chance.choice((
        f"SELECT a.id, a.n FROM {{0}} a WHERE {where} ORDER BY a.id {chance.choice(('', 'DESC', '+ 0'))} LIMIT {chance.choice((3, 400, 'ALL'))}",
        f"SELECT count(*), sum(a.id), count(a.name) FROM {{0}} a WHERE {where}",
        f"SELECT count(*), sum(a.id), sum(b.id) FROM {{0}} a {chance.choice(('', 'LEFT'))} JOIN {{0}} b ON {link} WHERE {where} AND a.n > 1",
        f"SELECT count(*), sum(a.id) FROM {{0}} a WHERE {where} AND {chance.choice(('', 'NOT'))} EXISTS "
        f"(SELECT FROM {{0}} b WHERE {link} AND {condition('b')})"))


def test_random_queries_agree_with_a_copy_of_the_visible_rows(program):
    chance = random.Random(1)
    with loaded(program, TICKETS + """;
            UPDATE ticket SET org = 3, state = 1 + id % 3 / 2 WHERE id % 38 = 0; CREATE INDEX ON ticket (state, n)""") as (_, client):
        for org in 0, 3, 7:
            client.rows(f"""BEGIN; UPDATE ticket SET state = 1 WHERE id % 1400 = {org}; DELETE FROM ticket WHERE id % 1100 = {org};
                            CREATE TABLE visible AS SELECT * FROM ticket WHERE org = {org}; GRANT SELECT ON visible TO app;
                            SET LOCAL ROLE app; SET LOCAL app.org = {org}""")
            for _ in range(60):
                client.rows(f"SET LOCAL dbaspot.fast_paths = {chance.choice(('on', 'on', 'force'))}")
                sql = random_query(chance)
                found = client.rows(sql.format("ticket"))
                expect(found == client.rows("SET LOCAL dbaspot.fast_paths = on; " + sql.format("visible")), f"tenant {org}: {sql}")
            client.rows("ROLLBACK")


if __name__ == "__main__":
    main()
