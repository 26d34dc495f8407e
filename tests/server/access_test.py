#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Access paths read few rows, and their shortcuts change no answer.

    tests/server/access_test.py DBASPOT [TEST...]
"""

import random
import re
import sys

sys.dont_write_bytecode = True

import wire  # noqa: E402
from wire import Client, Server, error_of, expect, main  # noqa: E402

TABLE = """CREATE TABLE t (id int PRIMARY KEY, k int, s varchar(40), state text);
INSERT INTO t SELECT g, g / 4, md5(g::text), CASE WHEN g % 2 = 0 THEN 'new' END FROM generate_series(1, 30000) g;
CREATE INDEX ON t (k); CREATE INDEX ON t (lower(s::text)); CREATE INDEX ON t (s) WHERE state = 'new'; ANALYZE t"""
SELECTIVE = [
    "SELECT * FROM t WHERE id = $1 OR k = $1",
    "SELECT * FROM t WHERE k = ANY (ARRAY[$1, 9])",
    "SELECT * FROM t WHERE $1 IS NULL OR k = $1",
    "SELECT * FROM t WHERE lower(s) LIKE $1 || '%'",
    "SELECT * FROM t WHERE (k, id) > ($1, 0) ORDER BY k, id LIMIT 5",
    "SELECT * FROM t ORDER BY k, id LIMIT 5 OFFSET $1",
    "SELECT * FROM t WHERE state = $2 ORDER BY s LIMIT 1 FOR UPDATE SKIP LOCKED",
    "SELECT min(k), max(k) FROM t",
    "SELECT k, count(*) FROM t GROUP BY k ORDER BY k LIMIT 5",
    "SELECT k, count(*) FROM t GROUP BY k HAVING count(*) > 3 ORDER BY k LIMIT 5",
    "SELECT count(*) FROM (SELECT FROM t GROUP BY k HAVING count(*) > 3 LIMIT 5) s",
    "SELECT id FROM (SELECT *, rank() OVER (PARTITION BY k ORDER BY s) AS r FROM t) s WHERE r = 1 ORDER BY k LIMIT 5",
    "SELECT b.s FROM t a JOIN t b ON b.id = a.k ORDER BY a.k DESC, a.id LIMIT 5",
    "SELECT b.s FROM t a LEFT JOIN t b ON b.id = a.k ORDER BY a.id LIMIT 5",
    "SELECT (SELECT count(*) FROM t b WHERE b.k = a.id) FROM t a ORDER BY id LIMIT 5",
    "SELECT b.id FROM t a JOIN t b ON b.k BETWEEN a.k AND a.k + 2 WHERE a.id = $1",
]
CATALOG_KEYS = [("pg_attrdef", "adrelid"), ("pg_attribute", "attrelid"), ("pg_class", "oid"), ("pg_class", "relname"),
                ("pg_constraint", "conrelid"), ("pg_description", "objoid"), ("pg_index", "indexrelid"),
                ("pg_index", "indrelid"), ("pg_namespace", "oid"), ("pg_type", "oid"), ("pg_type", "typname"),
                ("pg_collation", "oid"), ("pg_sequence", "seqrelid")]


def test_selective_statements_read_few_rows(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        c.rows(TABLE)
        for sql in SELECTIVE:
            c.rows(f"DEALLOCATE ALL; PREPARE q (int, text) AS {sql}; SET dbaspot.fast_paths = off")
            wanted = c.rows("EXECUTE q (777, 'new')")
            c.rows("RESET dbaspot.fast_paths; SELECT pg_stat_reset()")
            found = c.rows("EXECUTE q (777, 'new')")
            read = int(c.value("SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables"))
            expect(wanted and sorted(found, key=repr) == sorted(wanted, key=repr), sql)
            expect(read < 300, f"{read} rows read: {sql}")


def test_plans_on_many_partitions_avoid_needless_scans(program):
    with Server(program) as server, Client(server) as c:
        c.rows("CREATE TABLE p (id int PRIMARY KEY, k int, n int) PARTITION BY RANGE (id); CREATE INDEX ON p (k)")
        for at in range(50):
            c.rows(f"CREATE TABLE p{at} PARTITION OF p FOR VALUES FROM ({at * 400}) TO ({at * 400 + 400})")
        c.rows("INSERT INTO p SELECT g, g % 2000, g % 777 FROM generate_series(0, 19999) g")
        c.rows("CREATE TABLE s AS SELECT generate_series(1, 30) AS k; ANALYZE")
        plan = str(c.rows("EXPLAIN SELECT FROM s WHERE (k, k) IN (SELECT k, n FROM p)"))
        expect("Nested Loop" not in plan, plan[:500])
        for condition in "n BETWEEN 9 AND 8", "n IS NULL AND n <> 3", "n < 2 AND k > 0 AND n = 5":
            expect("Scan" not in str(c.rows(f"EXPLAIN SELECT FROM p WHERE {condition}")), condition)
        for condition in "n BETWEEN 8 AND 8", "n IS NOT NULL AND n = 8", "n = 8 AND k >= 0 AND n < 9":
            expect(c.value(f"SELECT count(*) FROM p WHERE {condition}") == "26", condition)
        plan = str(c.rows("EXPLAIN SELECT FROM p a JOIN p b USING (id) WHERE a.id IS NULL ORDER BY a.id LIMIT 2"))
        expect("Scan" not in plan, plan[:500])
        plan = str(c.rows("EXPLAIN SELECT id FROM p GROUP BY id HAVING max(k) > 0 LIMIT 2"))
        expect("First With Enough Rows" in plan, plan[:500])
        for condition in "id < s.k", "s.k > id":
            plan = c.rows(f"EXPLAIN SELECT FROM s JOIN p0 ON {condition}")[0][0]
            expect(465 <= int(re.search(r"rows=(\d+)", plan)[1]) < 1200, f"465 rows pass: {plan}")
        for sql, wanted, ends_early in (
                ("SELECT count(*) FROM s WHERE EXISTS (SELECT FROM p WHERE n = s.k)", "30", True),
                ("SELECT count(*) FROM s WHERE NOT EXISTS (SELECT FROM p WHERE n = nullif(s.k, 3) AND id <> s.k)", "1", True),
                ("SELECT count(*) FROM s WHERE EXISTS (SELECT FROM p WHERE n = s.k * 26)", "29", False)):
            c.rows("SELECT pg_stat_reset()")
            found = c.value(sql)
            read = int(c.value("SELECT sum(seq_tup_read + coalesce(idx_tup_fetch, 0)) FROM pg_stat_user_tables"))
            expect(found == wanted and (read < 2000) == ends_early, f"{found} from {read} rows: {sql}")


SKEWED = """
CREATE TABLE o (id int PRIMARY KEY, org int, buyer int, at int, note text);
INSERT INTO o SELECT g, CASE WHEN g % 3 = 0 THEN 1 ELSE g % 500 END, CASE WHEN g % 5 = 0 THEN 7 ELSE g % 9000 END, nullif(g / 2, 9), md5(g::text)
FROM generate_series(1, 40000) g;
CREATE TABLE line (o int, n int, at int, note text, PRIMARY KEY (o, n)) PARTITION BY HASH (o);
CREATE TABLE line0 PARTITION OF line FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE line1 PARTITION OF line FOR VALUES WITH (MODULUS 4, REMAINDER 1);
CREATE TABLE line3 PARTITION OF line FOR VALUES WITH (MODULUS 4, REMAINDER 3);
INSERT INTO line SELECT 1 + g / 2, g % 2, nullif(g * 7 % 30011, 4), upper(md5(g::text)) FROM generate_series(0, 59999) g;
CREATE INDEX ON o (at); CREATE INDEX ON o (buyer); CREATE INDEX ON line (at); CREATE INDEX ON line (lower(note));
CREATE TABLE member AS SELECT 1 AS org; ANALYZE;
CREATE ROLE app; GRANT ALL ON o, line, member TO app;
ALTER TABLE o ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON o USING (org IN (TABLE member))"""
# The role, whether the rows come early in some index, and the query.
ATTEMPTED = [
    ("app", True, "SELECT * FROM o ORDER BY at DESC, id LIMIT 5"),
    ("app", True, "SELECT * FROM o WHERE buyer IN (7, 8) ORDER BY id DESC LIMIT 5"),
    ("app", True, "SELECT * FROM o WHERE buyer IN (3, 6) ORDER BY id DESC LIMIT 5"),
    ("app", True, "SELECT * FROM o JOIN line l ON l.o = id ORDER BY o.at, id, n LIMIT 5 OFFSET 2"),
    ("app", False, "SELECT * FROM o JOIN line l ON l.o = id ORDER BY o.at DESC, id, n LIMIT 5"),
    ("app", False, "SELECT * FROM o WHERE note < '01' ORDER BY at, id LIMIT 5"),
    ("NONE", True, "SELECT * FROM line l JOIN o ON l.o = id ORDER BY l.at DESC, id, n LIMIT 9"),
    ("NONE", True, "SELECT * FROM line l JOIN o ON l.o = id ORDER BY lower(l.note) LIMIT 9"),
    ("NONE", True, "SELECT l.at FROM line l JOIN o ON l.o = id ORDER BY 1 FETCH FIRST 3 ROWS WITH TIES"),
    ("NONE", True, "SELECT u.at FROM (SELECT id, at FROM o UNION ALL SELECT o, at FROM line) u JOIN o USING (id) ORDER BY 1 LIMIT 9"),
]


def test_first_rows_come_in_order_under_policies_and_from_partitions(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        c.rows(SKEWED)
        for role, come_early, sql in ATTEMPTED:
            wanted = c.rows(f"SET ROLE {role}; SET dbaspot.fast_paths = off; {sql}")
            c.rows("RESET ROLE; RESET dbaspot.fast_paths; SELECT pg_stat_reset()")
            found = c.rows(f"SET ROLE {role}; {sql}")
            read = int(c.value("RESET ROLE; SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_user_tables"))
            plan = [row[0] for row in c.rows(f"SET ROLE {role}; EXPLAIN ANALYZE {sql}")]
            expect(wanted and found == wanted, sql)
            node = "Merge Append" if role == "NONE" else "First Within Budget"
            expect(any(node in line for line in plan) and (read < 2000) == come_early, "\n".join([f"{read} rows: {sql}", *plan]))
            expect(role == "NONE" or not any("Scan" in line and "actual" in line for line in plan), f"counts of hidden rows: {sql}")


def test_an_order_that_was_guessed_under_a_policy_is_given_up(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        c.rows(SKEWED + "; ALTER POLICY own ON o USING (org >= 0)")
        for sql in "SELECT id FROM o WHERE buyer > 8998 ORDER BY at DESC LIMIT 1", "SELECT 2 * max(at) + 1 FROM o WHERE buyer > 8998":
            c.rows("SELECT pg_stat_reset(); SET ROLE app")
            expect(c.value(sql) == "35999", sql)
            read = int(c.value("RESET ROLE; SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_user_tables"))
            expect(read < 2000, f"{read} rows: {sql}")


def test_a_computed_value_passes_a_policy_and_reveals_nothing(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        c.rows(SKEWED)
        for condition, ids in ("id = (SELECT org + 2 FROM member)", "{3}"), ("at > 19998 + (now() IS NULL)::int", "{39999}"), \
                ("ctid = ANY (ARRAY(SELECT ctid FROM o WHERE id IN (2, 3)))", "{3}"), \
                ("id = (SELECT org + 2 FROM member WHERE org = current_setting('extra_float_digits')::int)", "{3}"), \
                ("id = ANY (ARRAY(SELECT generate_series(2, 6)))", "{3,6}"), ("id = (SELECT org FROM member WHERE org = 0)", None):
            c.rows("SELECT pg_stat_reset(); SET ROLE app")
            expect(c.value(f"SELECT array_agg(id ORDER BY id) FROM o WHERE {condition}") == ids, condition)
            read = int(c.value("RESET ROLE; SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_user_tables"))
            expect(read < 100, f"{read} rows: {condition}")
        c.rows("CREATE FUNCTION fails() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN 1 / 0; END'; SET ROLE app")
        for value in "1 / (SELECT org - 1 FROM member)", "fails()", "(SELECT fails())", "current_setting('TimeZone')::int", \
                "(SELECT current_setting('TimeZone')::int FROM member)":
            hidden, absent = (error_of(c.run(f"SELECT FROM o WHERE id = {key} AND buyer <> {value}")) for key in (2, -2))
            expect(hidden == absent, f"{value}: {hidden} for a hidden row, {absent} for none")


def test_extremes_under_a_policy_with_members_read_few_rows(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        c.rows(SKEWED)
        for call in "max(id)", "min(at)", "max(at)":
            wanted = c.value(f"SELECT {call} FROM o WHERE org = 1")
            c.rows("SELECT pg_stat_reset(); SET ROLE app")
            found = c.value(f"SELECT {call} FROM o")
            read = int(c.value("RESET ROLE; SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_user_tables"))
            expect(found == wanted and read < 2000, f"{call} is {found}, from {read} rows")


def test_a_locking_subquery_finds_its_rows_through_an_index(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        c.rows("""CREATE TABLE j (org int, id int, state text, PRIMARY KEY (org, id)); CREATE INDEX ON j (id); CREATE INDEX ON j (state, id);
            INSERT INTO j SELECT CASE WHEN g % 4 > 0 THEN 1 ELSE g % 160 END, g, 'new' FROM generate_series(1, 40000) g;
            CREATE TABLE p (LIKE j INCLUDING ALL) PARTITION BY HASH (id); CREATE TABLE up (LIKE j INCLUDING ALL);
            CREATE TABLE p0 PARTITION OF p FOR VALUES WITH (MODULUS 2, REMAINDER 0);
            CREATE TABLE p1 PARTITION OF p FOR VALUES WITH (MODULUS 2, REMAINDER 1);
            CREATE TABLE down (LIKE j INCLUDING ALL); ALTER TABLE down INHERIT up; INSERT INTO p TABLE j; INSERT INTO down TABLE j;
            CREATE TABLE member AS SELECT 1 AS org; CREATE ROLE app; GRANT ALL ON j, p, up, member TO app; ANALYZE;
            ALTER TABLE j ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON j USING (org IN (TABLE member));
            ALTER TABLE p ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON p USING (org = 1)""")
        for table in "j", "p", "up":
            first = f"FROM {table} WHERE state = 'new' ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"
            for job, rest in (("1", f"WHERE id = (SELECT id {first})"), ("2", f"WHERE id = ANY (ARRAY(SELECT id {first}))"),
                              ("3", f"FROM member m WHERE m.org = t.org AND id = (SELECT id {first})")):
                sql = f"UPDATE {table} t SET state = 'taken' {rest} RETURNING id"
                c.rows("SELECT pg_stat_reset(); SET ROLE app")
                found, plan = [row[0] for row in c.rows(sql)], [row[0] for row in c.rows(f"EXPLAIN {sql}")]
                read = int(c.value("RESET ROLE; SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_user_tables"))
                expect(found == [job] and read < 1000, "\n".join([f"{found} from {read} rows: {sql}", *plan]))


def test_estimates_follow_conditions_on_keys_and_single_values(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        c.rows("""CREATE TABLE one (id int PRIMARY KEY); INSERT INTO one SELECT generate_series(0, 999);
            CREATE TABLE many AS SELECT g % 1000 AS k FROM generate_series(1, 40000) g; ANALYZE""")
        for rest, rows in (("JOIN one ON id = k WHERE id = (SELECT 777)", 40), ("JOIN one ON id = k WHERE id % 100 = 0", 400),
                           ("WHERE k BETWEEN 777 AND 777", 40)):
            top = c.rows(f"EXPLAIN SELECT k FROM many {rest}")[0][0]
            expect(rows / 4 <= int(top.split("rows=")[1].split()[0]) <= rows * 4, f"{rest}: {top}")


def test_a_setting_that_changes_under_a_cursor_reveals_nothing(program):
    with Server(program) as server, Client(server) as c:
        c.rows(SKEWED + """; CREATE VIEW v WITH (security_barrier) AS SELECT o, at FROM line WHERE md5(note) > '' AND abs(o) < 9000;
            GRANT SELECT ON v TO app; SET ROLE app""")
        for source in "o WHERE id", "v WHERE o":
            for key in 29999, -1:  # hidden, and absent
                c.rows(f"BEGIN; SET LOCAL app.n = 0; DECLARE c CURSOR FOR SELECT FROM {source} IN (3, {key}) "
                       "AND at <> (SELECT current_setting('app.n')::int FROM member); FETCH c; SET LOCAL app.n = bad")
                expect(not error_of(c.run("FETCH ALL c; ROLLBACK")), f"{source} {key}")


def test_the_keys_of_a_hash_join_pass_a_policy(program):
    sql = "SELECT count(DISTINCT id) FROM few JOIN o ON id = k"
    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        # In column files the keys would only skip row groups.
        c.rows(SKEWED.replace("note text);", "note text) WITH (tier = rows);", 1))
        c.rows("CREATE TABLE few AS SELECT g % 30 k FROM generate_series(1, 600) g; GRANT SELECT ON few TO app; ANALYZE few")
        c.rows("INSERT INTO member SELECT generate_series(3, 499, 2); ANALYZE member; SELECT pg_stat_reset(); SET ROLE app")
        expect(c.value(sql) == str(sum(g % 3 == 0 or g % 2 == 1 for g in range(1, 30))), "only visible rows")
        plan = str(c.rows(f"EXPLAIN {sql}"))
        read = int(c.value("RESET ROLE; SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'o'"))
        expect("Nested Loop" not in plan and read < 100, f"{read} rows: {plan}")


def test_the_largest_tenant_gets_its_first_rows_through_indexes(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        c.rows(SKEWED + """; ALTER POLICY own ON o USING (org = current_setting('app.org')::int); SET app.org = 1;
            DROP INDEX o_at_idx; CREATE INDEX ON o (org, at); ALTER TABLE line ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON line USING (n = 1)""")
        for sql, wanted in (("SELECT id FROM o WHERE (at, id) < (300, 0) ORDER BY at DESC, id DESC LIMIT 1", "597"),
                            ("SELECT a.id FROM o a JOIN o b ON b.id = a.buyer ORDER BY a.id LIMIT 1 FOR UPDATE OF a", "1"),
                            ("UPDATE o SET note = '' WHERE id = ANY (ARRAY(SELECT id FROM o ORDER BY id LIMIT 1 FOR UPDATE)) RETURNING id", "1"),
                            ("DELETE FROM line WHERE (tableoid, ctid) IN (SELECT tableoid, ctid FROM line WHERE o = 5) RETURNING o", "5"),
                            ("SELECT max(o) FROM line", "30000")):
            c.rows("SELECT pg_stat_reset(); SET ROLE app")
            found, plan = c.value(sql), [row[0] for row in c.rows(f"EXPLAIN {sql}")]
            read = int(c.value("RESET ROLE; SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_user_tables"))
            expect(found == wanted and read < 500, "\n".join([f"{found} from {read} rows: {sql}", *plan]))
            expect(all(line.count("current_setting") < 2 for line in plan), f"a policy is tested twice: {plan}")


def test_a_member_of_the_largest_tenant_gets_a_page_through_an_index(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        c.rows("""CREATE TABLE j (org int, id int, note text, PRIMARY KEY (org, id)); CREATE INDEX ON j (id);
            INSERT INTO j SELECT CASE WHEN g % 4 > 0 THEN 1 ELSE g % 400 END, g FROM generate_series(1, 100000) g;
            CREATE TABLE member AS SELECT 1 AS org; CREATE ROLE app; GRANT SELECT ON j, member TO app; ANALYZE;
            ALTER TABLE j ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON j USING (org IN (TABLE member))""")
        c.rows("SELECT pg_stat_reset(); SET ROLE app")
        found = c.rows("SELECT id, note FROM j WHERE id > 1000 ORDER BY id LIMIT 3")
        read = int(c.value("RESET ROLE; SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_user_tables"))
        expect([row[0] for row in found] == ["1001", "1002", "1003"] and read < 10000, f"{found} from {read} rows")


def test_a_cursor_over_a_join_keeps_its_order_and_snapshot(program):
    sql = "SELECT l.at, id, n FROM line l JOIN o ON l.o = id ORDER BY 1, 2, 3"
    wanted = sorted((g * 7 % 30011, 1 + g // 2, g % 2) for g in range(60000) if g * 7 % 30011 != 4)
    with Server(program) as server, Client(server) as c:
        c.rows(SKEWED)
        c.rows(f"BEGIN; DECLARE c CURSOR FOR {sql}; DELETE FROM line WHERE at = 1")
        found = c.rows("FETCH 7 c") + c.rows("DELETE FROM line WHERE at = 200; FETCH 993 c")
        expect([tuple(map(int, row)) for row in found] == wanted[:1000], str(found[:20]))


def test_a_portal_reads_little_more_than_it_sends(program):
    def fetch(*before):
        c.send(*before, wire.execute("p", 3), wire.SYNC)
        return [int(message.columns()[0]) for message in c.until_ready() if message.kind == "D"]

    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        c.rows(TABLE + "; CREATE INDEX ON t ((-id)) WHERE state = 'new'")
        queue = "SELECT id FROM t WHERE state = $1 ORDER BY -id"
        c.rows(f"PREPARE q AS {queue}; PREPARE locking AS {queue} FOR UPDATE")
        even = list(range(30000, 29988, -2))
        for sql, values, wanted in (("SELECT id, s FROM t ORDER BY k, id", [], [1, 2, 3, 4, 5, 6]), (queue, [b"new"], even),
                                    (queue + " LIMIT 1 FOR UPDATE SKIP LOCKED", [b"new"], [30000]),
                                    ("EXECUTE q ('new')", [], even), ("EXECUTE locking ('new')", [], even)):
            c.rows("SELECT pg_stat_reset(); BEGIN")
            found = fetch(wire.parse(sql), wire.bind(values, portal="p"))
            c.rows("DELETE FROM t WHERE id = 5")
            found += fetch()
            c.rows("ROLLBACK")
            read = int(c.value("SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables"))
            expect(found == wanted and read < 300, f"{found} from {read} rows: {sql}")


def test_a_common_value_gets_a_plan_of_its_own(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        c.rows(SKEWED)
        for kind, value, condition in ("int2", "7", "= $1"), ("int8", "7", "IN ($1, -1)"), ("int[]", "{NULL,7}", "= ANY ($1)"):
            sql = f"SELECT id FROM o WHERE buyer {condition} ORDER BY at LIMIT 1"
            c.rows(f"DEALLOCATE ALL; PREPARE q ({kind}) AS {sql};"
                   f"CREATE FUNCTION f({kind}) RETURNS int LANGUAGE plpgsql AS 'DECLARE n int; BEGIN {sql} INTO n; RETURN n; END'")
            for call in "EXECUTE q", "SELECT f":
                c.rows("SELECT pg_stat_reset()")
                found = c.value(f"{call}('{value}'::{kind})")
                read = int(c.value("SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_user_tables"))
                expect(found == "5" and read < 100, f"{found} from {read} rows: {call}, {sql}")


def test_a_page_after_a_joined_row_does_not_walk_up_to_it(program):
    with Server(program) as server, Client(server) as c:
        c.rows(TABLE)
        for order, wanted in ("x.k > a.k ORDER BY x.k", "3751"), ("a.k > x.k ORDER BY x.k DESC", "3749"):
            sql = f"SELECT x.k FROM t a, t x WHERE a.id = 15000 AND {order} LIMIT 1"
            plan = str(c.rows(f"EXPLAIN ANALYZE {sql}"))
            expect(c.value(sql) == wanted and not re.search(r"loops=\d{4}", plan), plan)


def test_ctids_find_their_rows_without_a_scan(program):
    layouts = ("PRIMARY KEY (id))", "PRIMARY KEY (org, id))", "PRIMARY KEY (org, id)) PARTITION BY HASH (id)", "UNIQUE (id)) PARTITION BY HASH (id)")
    first = "SELECT ctid FROM t ORDER BY id LIMIT"
    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        for layout in layouts:
            c.rows(f"DROP TABLE IF EXISTS t; CREATE TABLE t (org text, id int, {layout}")
            for at in range(2 * ("PARTITION" in layout)):
                c.rows(f"CREATE TABLE t{at} PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER {at})")
            c.rows("INSERT INTO t SELECT 'a', generate_series(1, 20000); CREATE INDEX ON t (id); CREATE TEMP SEQUENCE IF NOT EXISTS s; ALTER SEQUENCE s RESTART")
            c.rows("VACUUM ANALYZE t")
            for condition, wanted in ((f"= ({first} 1 FOR UPDATE SKIP LOCKED)", [1]), (f"= ANY (ARRAY({first} 3 FOR UPDATE))", [2, 3, 4]),
                                      (f"= ({first} 1 OFFSET nextval('s'))", [6]), (f"IN ({first} 2)", [5, 7])):
                c.rows("SELECT pg_stat_reset()")
                found = sorted(int(row[0]) for row in c.rows(f"DELETE FROM t WHERE ctid {condition} RETURNING id"))
                read = int(c.value("SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_user_tables"))
                expect(found == wanted and (read < 500 or "nextval" in condition), f"{found} from {read} rows: {layout} {condition}")
            own = c.value("SELECT ctid FROM t WHERE id = 9")
            if layout != layouts[0]:
                broken = [own + "00", *(own[:at] + tail for at in range(len(own) - 5) for tail in ("", "x", "ff", "00" + own[at + 2:]))]
                expect(c.rows(f"SELECT id FROM t WHERE ctid = ANY (ARRAY{[own, own, *broken]} || NULL::text)") == [["9"]], layout)


def test_queue_workers_read_and_lock_few_rows(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as c, Client(server) as other:
        c.rows(SKEWED)
        taken = other.rows("BEGIN; SELECT at FROM line ORDER BY at, note LIMIT 200 FOR UPDATE")
        c.rows("CREATE SEQUENCE runs; SELECT pg_stat_reset()")
        claimed = c.rows("UPDATE line SET note = '' WHERE at = (SELECT at + 0 * nextval('runs')::int FROM line ORDER BY line.at, note "
                         "LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING at")
        expect(claimed == [[str(int(taken[-1][0]) + 1)]] * 2, f"{claimed} after {taken[-1]}")
        expect(int(c.value("SELECT currval('runs')")) <= 201, "the subquery ran for each partition")
        expect(c.rows("DELETE FROM line WHERE at IN (SELECT at FROM line WHERE at >= 500 ORDER BY at, note LIMIT 2 FOR UPDATE SKIP LOCKED) "
                      "RETURNING at") == [["500"]] * 2, "the rows of a batch")
        c.rows("BEGIN; SELECT FROM o WHERE pg_try_advisory_xact_lock(id) ORDER BY at, note LIMIT 1")
        locks = int(c.value("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'"))
        read = int(c.value("COMMIT; SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_user_tables"))
        expect(locks <= 3 and read < 2000, f"{locks} locks, {read} rows")


def test_an_incremental_sort_spills_a_large_group(program):
    with Server(program) as server, Client(server) as c:
        c.rows("CREATE TABLE t AS SELECT g, CASE WHEN g < 5 THEN g ELSE 5 END AS k, repeat('x', 200) AS pad FROM generate_series(1, 30000) g")
        c.rows("CREATE INDEX ON t (k); SET work_mem = '256kB'; SET dbaspot.fast_paths = force")
        sql = "SELECT g, pad FROM t ORDER BY k, g DESC LIMIT (SELECT 30000)"
        expect("Incremental Sort" in str(c.rows(f"EXPLAIN {sql}")), "the plan")
        expect([int(row[0]) for row in c.rows(sql)] == [1, 2, 3, 4, *range(30000, 4, -1)], "the order")


def test_a_hash_join_reads_only_the_span_of_its_keys(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        c.rows(TABLE + "; CREATE TABLE d AS TABLE t; CREATE INDEX ON d (k DESC, s); ANALYZE d; DELETE FROM d WHERE id = 400")
        for table, column, matches in ("t", "k", 4 * 9000), ("t", "id", 9000), ("d", "k", 4 * 9000 - 900):
            sql = f"SELECT count(s) FROM generate_series(1, 9000) g JOIN {table} ON {column} = 100 + g % 10"
            c.rows("SELECT pg_stat_reset()")
            expect("Hash Join" in str(c.rows(f"EXPLAIN {sql}")) and c.value(sql) == str(matches), sql)
            read = int(c.value("SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_user_tables"))
            expect(read < 100, f"{read} rows: {sql}")


def test_a_correlated_extreme_keeps_a_group_of_nulls(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        c.rows("CREATE TABLE t AS SELECT g % 3 AS k, CASE WHEN g % 3 > 0 THEN g END AS at FROM generate_series(1, 30000) g")
        c.rows("CREATE INDEX ON t (k, at); ANALYZE; SELECT pg_stat_reset()")
        found = c.rows("SELECT v.k, g.* FROM (VALUES (0), (1), (5)) v (k) LEFT JOIN (SELECT k, max(at) FROM t GROUP BY k) g USING (k) ORDER BY 1")
        expect(found == [["0", "0", None], ["1", "1", "29998"], ["5", None, None]], str(found))
        read = int(c.value("SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables"))
        expect(read < 300, f"{read} rows read")


def test_a_search_for_a_parameter_is_taken_to_be_selective(program):
    """Else every run would be planned again with its value."""
    with Server(program) as server, Client(server) as c:
        c.rows("CREATE TABLE d AS SELECT to_tsvector('simple', 'w' || i) AS v, ARRAY[i] AS a FROM generate_series(1, 2000) i")
        c.rows("ANALYZE d; SET plan_cache_mode = force_generic_plan")
        for condition in "v @@ $1::text::tsquery", "a @> ARRAY[$1]", "a && ARRAY[$1]":
            c.rows(f"DEALLOCATE ALL; PREPARE q (int) AS SELECT * FROM d WHERE {condition}")
            plan = c.rows("EXPLAIN EXECUTE q (7)")[0][0]
            expect(" rows=10 " in plan, f"PostgreSQL expects 0.5% of the rows: {plan}")


def test_a_statement_over_its_budget_takes_effect_once(program):
    with Server(program) as server, Client(server) as c:
        c.rows("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT generate_series(1, 6000), 0")
        c.rows("SET plan_cache_mode = force_generic_plan")
        keys = "ARRAY(SELECT id FROM t WHERE id BETWEEN (SELECT 1) AND (SELECT 6000))"
        found = c.rows(f"UPDATE t SET n = n + 1 WHERE id = ANY ({keys}) RETURNING n")
        expect(found == [["1"]] * 6000 and c.value("SELECT sum(n) FROM t") == "6000", "rows were repeated")
        found = c.rows("WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 9000) TABLE n")
        expect(found == [[str(i + 1)] for i in range(9000)], "steps were repeated")


def test_runs_of_deleted_rows_agree_with_a_model(program):
    def check(client, model):
        for column in "id", "k":
            for order in "ASC", "DESC":
                found = [int(row[0]) for row in client.rows(f"SELECT id FROM q ORDER BY {column} {order} LIMIT 3")]
                expect(found == sorted(model, reverse=order == "DESC")[:3], f"{column} {order}: {found}")

    flags = ("--dbaspot-fast-paths=force", "--row-group-rows=100", "--autovacuum=off")
    rng, committed, seen = random.Random(1), set(), set()
    with Server(program, *flags) as server, Client(server) as c, Client(server) as old:
        c.rows("CREATE TABLE q (id int PRIMARY KEY, k int); CREATE INDEX ON q (k)")
        for step in range(120):
            low = rng.randrange(-300, 600)
            keys = range(low, low + rng.choice([1, 1, 600]))
            if rng.random() < 0.4:
                own = committed | set(keys)
                c.rows(f"BEGIN; INSERT INTO q SELECT g, g FROM generate_series({low}, {keys[-1]}) g"
                       " ON CONFLICT DO NOTHING")
            else:
                own = committed - set(range(low - 300, low + 600))
                c.rows(f"BEGIN; DELETE FROM q WHERE id BETWEEN {low - 300} AND {low + 599}")
            check(c, own)
            commits = rng.random() < 0.8
            c.rows("COMMIT" if commits else "ROLLBACK")
            committed = own if commits else committed
            if step % 7 == 0:
                old.rows("COMMIT")
                if step > 50 and committed:
                    c.rows("VACUUM q")
                old.rows("BEGIN ISOLATION LEVEL REPEATABLE READ")
                seen = committed
            if step % 40 == 39:
                c.rows("CHECKPOINT")
            check(old, seen)
            check(c, committed)


def test_a_skipped_run_counts_as_read(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as a, Client(server) as b:
        for sql in TABLE, "VACUUM", "DELETE FROM t WHERE id < 3000", "SELECT min(id) FROM t":
            a.rows(sql)
        for client, key in (a, 1500), (b, 1600):
            client.rows(f"BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT min(id) FROM t; INSERT INTO t VALUES ({key})")
        a.rows("COMMIT")
        expect(error_of(b.run("COMMIT")) == "40001", "write skew inside a run of deleted rows")


def test_explain_shows_what_is_used(program):
    with Server(program, "--row-group-rows=1000") as server, Client(server) as c:
        c.rows(TABLE)
        c.rows("CREATE INDEX ON t (abs(k))")
        for condition in "abs(k) = 1", "abs(k) IN (1, 2)", "abs(k) = 1 OR id = 5", "abs(k) < 2 OR abs(k) = 9":
            plan = str(c.rows(f"EXPLAIN SELECT * FROM t WHERE {condition}"))
            expect(re.search(r"Index Cond[ 1]*: \(abs\(k\) ", plan), plan)
        c.rows("CREATE TABLE sorted AS SELECT generate_series(1, 5000) n")
        c.rows("VACUUM sorted")
        for mode in "on", "off":
            plan = str(c.rows(f"SET dbaspot.fast_paths = {mode}; EXPLAIN ANALYZE SELECT FROM sorted WHERE n = 1"))
            expect(("Row Groups Skipped" in plan) == (mode == "on"), plan)


def test_catalog_keys_find_every_row(program):
    with Server(program) as server, Client(server) as c:
        c.rows("""CREATE SCHEMA s; CREATE TYPE pair AS (a int); CREATE TYPE s.mood AS ENUM ('a');
            CREATE DOMAIN d AS int CHECK (VALUE > 0); CREATE DOMAIN s.d AS text; CREATE EXTENSION hstore;
            CREATE TABLE t (id serial PRIMARY KEY, n int UNIQUE CONSTRAINT c CHECK (n > 0));
            CREATE TABLE s.t (id int REFERENCES t); CREATE VIEW v AS TABLE t; CREATE MATERIALIZED VIEW m AS TABLE t;
            CREATE INDEX ON m (n); CREATE TABLE p (a int PRIMARY KEY) PARTITION BY LIST (a);
            CREATE TABLE p1 PARTITION OF p DEFAULT; COMMENT ON CONSTRAINT c ON t IS 'c'; COMMENT ON COLUMN t.n IS 'n';
            COMMENT ON CONSTRAINT t_pkey ON t IS 'k'; COMMENT ON TYPE pair IS 'p'; CREATE TEMP TABLE t (a int UNIQUE)""")
        c.rows("BEGIN; ALTER SCHEMA s RENAME TO r; CREATE SCHEMA fresh; CREATE TABLE fresh.t (a int PRIMARY KEY)")
        for view, key in CATALOG_KEYS:
            missed = c.rows(f"SELECT k FROM (SELECT {key} k, count(*) n FROM {view} GROUP BY 1) g"
                            f" WHERE n <> cardinality(ARRAY(SELECT 1 FROM {view} WHERE {key} = k))")
            expect(not missed, f"{view}.{key}: {missed}")


main()
