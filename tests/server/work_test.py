#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Statements do no more work than they need, by their plans, locks and counts of calls.

    tests/server/work_test.py DBASPOT [TEST...]
"""

import contextlib
import re
import sys

sys.dont_write_bytecode = True

from wire import Client, Server, expect, main

ITEMS = """
    CREATE TABLE item (id int PRIMARY KEY, shop int, tags int[], span int4range);
    INSERT INTO item SELECT i, i % 2000, ARRAY[i % 5000], int4range(i, i + 2) FROM generate_series(1, 20000) i;
    CREATE INDEX by_shop ON item (shop);
    CREATE INDEX by_tags ON item USING gin (tags);
    CREATE INDEX by_span ON item USING gist (span)"""
READINGS = """
    CREATE TABLE reading (sensor int, at int, PRIMARY KEY (sensor, at)) PARTITION BY RANGE (sensor);
    DO $$ BEGIN FOR i IN 0..63 LOOP
        EXECUTE format('CREATE TABLE reading_%s PARTITION OF reading FOR VALUES FROM (%s) TO (%s)', i, i * 10, i * 10 + 10);
    END LOOP; END $$;
    INSERT INTO reading SELECT i % 640, i FROM generate_series(1, 128000) i"""


@contextlib.contextmanager
def database(program, schema):
    with Server(program) as server, Client(server) as client:
        client.rows(schema + "; CREATE TABLE few AS SELECT generate_series(1, 5) AS n; ANALYZE")
        yield client


def plan(client, query, options="COSTS OFF"):
    return "\n".join(line for line, in client.rows(f"EXPLAIN ({options}) {query}"))


def expect_plan(client, query, wanted):
    found = plan(client, query)
    expect(wanted in found, f"{query} lacks {wanted}:\n{found}")


def test_inverted_indexes_take_any_operand(program):
    with database(program, ITEMS) as client:
        for index, query in (
                ("by_tags", "SELECT id FROM few JOIN item ON tags @> ARRAY[n]"),
                ("by_span", "SELECT id FROM few LEFT JOIN item ON span @> n"),
                ("by_tags", "SELECT n FROM few WHERE EXISTS (SELECT FROM item WHERE tags && ARRAY[n])"),
                ("by_tags", "SELECT id FROM item WHERE tags && ARRAY(SELECT n FROM few)"),
                ("by_span", "SELECT id FROM item WHERE span && ANY (ARRAY[int4range(1, 3), int4range(8, 9)])")):
            expect_plan(client, query, index)


def test_conditions_reach_the_tables_of_sql_functions(program):
    with database(program, ITEMS) as client:
        for name, traits in ("plain", "STABLE"), ("changing", "VOLATILE"), ("owned", "STABLE SECURITY DEFINER"):
            client.rows(f"CREATE FUNCTION {name}(k int) RETURNS SETOF item LANGUAGE sql {traits} "
                        "AS 'SELECT * FROM item WHERE id > k'")
        expect_plan(client, "SELECT * FROM plain(3) WHERE shop = 7", "by_shop")
        expect_plan(client, "SELECT * FROM changing(3) WHERE shop = 7", "Function Scan")
        expect_plan(client, "SELECT * FROM owned(3) WHERE shop = 7", "Function Scan")


def test_a_statement_ignores_the_rest_of_its_script(program):
    """The binder searches a statement's text for system columns, and a scan that gives them costs more."""
    with database(program, ITEMS) as client:
        explain, other = "EXPLAIN SELECT count(*) FROM item", "SELECT xmin, ctid FROM item WHERE false"
        expect(client.rows(f"{other}; {explain}; {other}") == client.rows(explain), "the plans differ")


def test_cheap_conditions_come_first(program):
    with database(program, ITEMS) as client:
        client.rows("""CREATE FUNCTION checked(k int) RETURNS bool LANGUAGE plpgsql STABLE AS
                       $$ BEGIN RAISE NOTICE 'called'; RETURN k > 0; END $$""")
        for condition in "tags IS NULL", "id % 10000 = 0", "(id + 1) * 2 < 7", "id::text::int < 3", "id = (SELECT min(n) FROM few)":
            calls = sum(m.kind == "N" for m in client.run(f"SELECT id FROM item WHERE checked(id) AND {condition}"))
            expect(calls <= 2, f"{calls} calls beside {condition}")
        # The function still guards the division.
        expect(client.rows("SELECT n FROM few WHERE checked(n - 1) AND 4 / (n - 1) = 1") == [["4"], ["5"]], "rows")


def test_a_routine_plans_with_its_values(program):
    with database(program, ITEMS) as client:
        client.rows("""CREATE FUNCTION seen(k int) RETURNS bool LANGUAGE plpgsql STABLE COST 1 AS
                       $$ BEGIN RAISE NOTICE 'row'; RETURN true; END $$;
                       CREATE FUNCTION items(s int) RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN
                       RETURN (SELECT count(*) FROM item WHERE seen(id) AND CASE WHEN s IS NULL THEN true ELSE shop = 100 / s END);
                       END $$""")
        answer = client.run("SELECT items(5)")
        expect(sum(m.kind == "N" for m in answer) == 10, "it read more than the shop's rows")
        expect(client.rows("SELECT items(NULL), items(200)") == [["20000", "10"]], "a plan served other values")


def test_outer_rows_prune_partitions(program):
    with database(program, READINGS) as client:
        for query in ("SELECT * FROM few, LATERAL (SELECT at FROM reading WHERE sensor = n * 100 ORDER BY at DESC LIMIT 1) r",
                      "SELECT * FROM few JOIN reading ON sensor = n * 100 AND at = n"):
            found = plan(client, query, "ANALYZE, COSTS OFF, TIMING OFF")
            runs = sum(int(loops) for loops in re.findall(r"Scan.* on reading_\d+.* loops=(\d+)", found))
            expect(runs == 5, f"{runs} scans:\n{found}")


def test_a_lateral_limit_opens_only_the_partitions_that_it_reads(program):
    with database(program, READINGS) as client:
        query = "SELECT sum(sensor) FROM few, LATERAL (SELECT sensor FROM reading WHERE at > n ORDER BY sensor DESC LIMIT 1) r"
        found = plan(client, query, "ANALYZE, COSTS OFF, TIMING OFF")
        runs = sum(int(loops) for loops in re.findall(r"Scan.* on reading_\d+.* loops=(\d+)", found))
        expect(client.value(query) == str(5 * 639) and runs == 5, f"{runs} scans:\n{found}")


def test_no_table_is_read_or_compared_again_for_each_row(program):
    with database(program, """CREATE TABLE a AS SELECT i AS x, ARRAY[i, -i] AS list FROM generate_series(1, 20000) i;
                              CREATE TABLE b AS SELECT 2 * x AS y FROM a; CREATE TABLE one AS SELECT 1 AS n""") as client:
        for source in ("a JOIN b ON y = x + (TABLE one)",
                       "a LEFT JOIN b ON y = (SELECT n + x FROM one LIMIT 1) WHERE y IS NULL",
                       "a JOIN b ON y = (SELECT n + x FROM one LIMIT 1)",
                       "a JOIN b ON y = (SELECT sum(n + x) FROM one WHERE n <= x)",
                       "a, unnest(list) e JOIN b ON y = e",
                       "a, LATERAL (SELECT x + y AS s FROM b WHERE y = x) q WHERE s > 0",
                       "a WHERE (SELECT x IN (TABLE b))",
                       "a WHERE EXISTS (SELECT FROM b WHERE y = x AND y < x + (TABLE one))",
                       "a LEFT JOIN one ON EXISTS (SELECT FROM b WHERE y = x) WHERE n IS NULL"):
            found = plan(client, f"SELECT count(*) FROM {source}", "ANALYZE, COSTS OFF, TIMING OFF")
            expect(re.findall(r" on b .* loops=(\d+)", found) == ["1"] and "Filter: (b.y = " not in found, found)
            expect(client.value(f"SELECT count(*) FROM {source}") == "10000", source)


def test_earlier_conditions_guard_a_subquery_in_a_hash_key(program):
    with database(program, "CREATE TABLE a AS SELECT i AS x, i % 3 AS y FROM generate_series(1, 30) i") as client:
        for condition, matched in (("a.y > 0 AND b.x = (SELECT 10 / a.y FROM a c LIMIT 1)", 20),
                                   ("a.y = 1 AND b.x = (SELECT c.x FROM a c WHERE c.x <= a.y)", 10),
                                   ("a.y >= (SELECT min(x) FROM a) AND b.x = (SELECT max(x) FROM a) / a.y", 20)):
            found = client.value(f"SELECT count(b.x) FROM a LEFT JOIN a b ON {condition}")
            expect(found == str(matched), f"{condition}: {found}")


def test_views_and_functions_lock_only_their_partitions(program):
    with database(program, READINGS) as client:
        client.rows("""CREATE VIEW recent AS SELECT at, sensor AS s FROM reading WHERE at > 5;
                       CREATE VIEW counted AS SELECT s, count(*) FROM recent GROUP BY s;
                       CREATE VIEW low AS SELECT * FROM reading WHERE sensor < 10;
                       CREATE FUNCTION of(k int) RETURNS SETOF reading LANGUAGE sql STABLE
                       AS 'SELECT * FROM reading WHERE sensor = k'""")
        for source in "recent WHERE s = 77", "counted WHERE s IN (71, 72)", "low", "of(77)", "reading WHERE sensor = ANY (ARRAY[71, 72])":
            client.rows(f"BEGIN; SELECT count(*) FROM {source}")
            locked = client.value(r"SELECT count(*) FROM pg_locks WHERE relation::regclass::text ~ '^reading_\d+$'")
            client.rows("COMMIT")
            expect(locked == "1", f"{source} locks {locked} partitions")


def test_a_probe_does_not_scan_a_large_cte(program):
    """Most orders have no refund, so a LIMIT 1 would not end the scan."""
    with database(program, """CREATE TABLE line AS SELECT i / 120 AS o, i % 7 AS w, i % 1800 AS d FROM generate_series(1, 60000) i;
                              CREATE TABLE refund AS SELECT o FROM line WHERE d < 90""") as client:
        found = plan(client, """WITH c AS (SELECT a.o FROM line a, line b WHERE a.o = b.o AND a.w <> b.w)
                                SELECT count(*) FROM line WHERE d < 20 AND o IN (SELECT o FROM c)
                                AND o IN (SELECT r.o FROM refund r, c WHERE r.o = c.o)""")
        expect("Nested Loop" not in found, found)


def test_repeated_outer_values_run_a_subquery_once_more(program):
    with database(program, ITEMS) as client:
        for query in ("SELECT sum(id) FROM generate_series(1, 3000) g, LATERAL (SELECT g % 3 AS k OFFSET 0) o, "
                      "LATERAL (SELECT id FROM item WHERE shop = k ORDER BY id LIMIT 1) i",
                      "SELECT sum(first) FROM (SELECT (SELECT id FROM item WHERE shop = g ORDER BY id LIMIT 1) AS first "
                      "FROM (SELECT g % 3 AS g FROM generate_series(1, 3000) g OFFSET 0) o OFFSET 0) f"):
            expect(client.value(query) == str(1000 * (2000 + 1 + 2)), query)
            found = plan(client, query, "ANALYZE, COSTS OFF, TIMING OFF")
            expect(int(re.search(r" item.* loops=(\d+)", found)[1]) < 100, found)


def test_partitions_are_read_in_the_order_of_their_key(program):
    with database(program, READINGS) as client:
        for order, rows in ("sensor DESC, at DESC", [["639", "127999"]]), ("sensor, at", [["0", "640"]]):
            query = f"SELECT * FROM reading ORDER BY {order} LIMIT 1"
            expect(client.rows(query) == rows, query)
            expect("Sort" not in plan(client, query), f"{query} sorts")
        query = "SELECT count(*) FROM reading WHERE sensor = (SELECT max(n) * 50 FROM few)"
        found = plan(client, query, "ANALYZE, COSTS OFF, TIMING OFF")
        expect(client.value(query) == "200" and len(re.findall(r"on reading_\d+.* loops=1", found)) == 1, found)


def test_indexes_serve_alternatives_networks_and_pattern_comparisons(program):
    with database(program, """
            CREATE TABLE host (name text, net cidr);
            INSERT INTO host SELECT 'h' || i, '10.0.0.0'::inet + i FROM generate_series(1, 20000) i;
            CREATE INDEX by_name ON host (name text_pattern_ops);
            CREATE INDEX by_net ON host (net)""") as client:
        for index, condition, count in (("by_name", "name ~ '^h12345|^h12346'", "2"),
                                        ("by_name", "name ~ '^(h12345|h12346)'", "2"),
                                        ("by_name", "name ~>=~ 'h1234' AND name ~<~ 'h1235'", "11"),
                                        ("by_net", "net << '10.0.1.0/29'", "8")):
            query = f"SELECT count(*) FROM host WHERE {condition}"
            expect_plan(client, query, index)
            expect(client.value(query) == count, query)


def test_an_unused_join_to_partitions_is_removed(program):
    with database(program, READINGS + """;
            CREATE TABLE split (id int, side int) PARTITION BY LIST (side);
            CREATE TABLE split_0 PARTITION OF split (UNIQUE (id)) FOR VALUES IN (0);
            CREATE TABLE split_1 PARTITION OF split (UNIQUE (id)) DEFAULT;
            INSERT INTO split VALUES (1, 0), (1, 1);
            CREATE TABLE parent (id int PRIMARY KEY);
            CREATE TABLE child (PRIMARY KEY (id)) INHERITS (parent);
            INSERT INTO parent VALUES (1);
            INSERT INTO child VALUES (1)""") as client:
        for joined, is_removed, count in (
                ("reading ON sensor = n AND at = n", True, "5"),
                ("split ON id = n AND side = n", True, "5"),
                ("reading ON sensor = n", False, "1000"),
                ("split ON id = n", False, "6"),
                ("parent ON id = n", False, "6"),
                ("(TABLE split UNION ALL TABLE split) twice ON id = n AND side = n", False, "6")):
            query = f"SELECT count(*) FROM few LEFT JOIN {joined}"
            expect(client.value(query) == count, query)
            expect(bool(re.search("reading|split|parent", plan(client, query))) != is_removed, query)


def test_a_script_prepares_each_statement_from_its_own_text(program):
    with Server(program) as server, Client(server) as client:
        client.rows("BEGIN; " + "; ".join(f"/* é; */ PREPARE p{i} (int) AS SELECT $1 + {i}; "
                                          f"DECLARE c{i} CURSOR FOR SELECT {i} -- end\n" for i in range(300)))
        for i in 0, 150, 299:
            expect(client.value(f"EXECUTE p{i} (1)") == str(i + 1), f"statement {i}")
            expect(client.value(f"FETCH c{i}") == str(i), f"cursor {i}")
        script = "SELECT 'é'; PREPARE wrong AS SELECT missing; SELECT 1"
        error = next(m for m in client.run(script) if m.kind == "E").fields()
        expect(error["P"] == str(script.index("missing") + 1), error)
        client.rows("ROLLBACK; CREATE TABLE t (k int PRIMARY KEY)")
        script = "SELECT 'é'; PREPARE wrong AS INSERT INTO t VALUES (1) ON CONFLICT (missing) DO NOTHING"
        error = next(m for m in client.run(script) if m.kind == "E").fields()
        expect(error["P"] == str(script.index("(missing") + 1), error)


def test_the_statements_of_a_script_share_its_text(program):
    count, padding = 200, 2 << 20
    with Server(program) as server, Client(server) as client:
        before = server.memory_kib()
        script = "; ".join(f"PREPARE p{i} AS SELECT {i}" for i in range(count)) + f" /* {'x' * padding} */"
        client.rows(script)
        grown = (server.memory_kib() - before) << 10
        expect(grown < count * padding / 4, f"{grown} bytes")
        client.rows("DEALLOCATE p1; DEALLOCATE p0")
        expect(client.value("SELECT length(statement) FROM pg_prepared_statements WHERE name = 'p7'") == str(len(script)), "the text")
        expect(client.value("EXECUTE p7") == "7", "the statement")


if __name__ == "__main__":
    main()
