#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Sharded tables through SQL, on one cluster: options, keys, locks, plans and privileges.

    tests/shard/tables_test.py PROGRAM [TEST...]"""

import contextlib

from sharded import BACKGROUND, ShardedServer, expect, expect_equal, expect_error, keys_by_leader, wait_for, wire


def connect(server, **parameters):
    """Through a follower."""
    return server.cluster.roles()[1].connect(options="-c dbaspot.shard_new_tables=off", **parameters)


def test_options_are_checked_and_shown(server):
    with connect(server) as client:
        client.rows("CREATE TABLE a (k int PRIMARY KEY, \"V v\" text) WITH (shard_key = '\"V v\", k', shards = 6);"
                    "CREATE TABLE b (t varchar, n bigint) WITH (shard_key = 't, n', colocate_with = 'a');"
                    "CREATE TABLE plain (k int)")
        expect_equal(client.rows("SELECT unnest(reloptions) FROM pg_class WHERE relname = 'b'"),
                     [["shard_key=t, n"], ["shards=6"], ["replicas=3"]])
        for options, sqlstate in (("shards = 0", "22023"), ("shards = 1025", "22023"), ("replicas = 10", "22023"),
                                  ("shard_key = ''", "22023"), ("shard_key = 'k, k'", "22023"),
                                  ("shard_key = 'x'", "42703"), ("shard_key = 'j'", "42704"),
                                  ("colocate_with = 'none'", "42P01"), ("colocate_with = 'a'", "42P16"),
                                  ("colocate_with = 'plain'", "42P16"), ("reference, shards = 2", "42P16"),
                                  ("regions = 'nowhere'", "22023")):
            expect_error(client, f"CREATE TABLE bad (k int PRIMARY KEY, j point) WITH ({options})", sqlstate)
        expect_error(client, "CREATE TEMP TABLE bad (k int) WITH (shards = 2)", "0A000")
        expect_error(client, "ALTER TABLE a ADD PRIMARY KEY (k)", "42P16")
        expect_error(client, "ALTER TABLE a ALTER k DROP NOT NULL", "42P16")


def test_keys_hold_off_the_shard_key(server):
    with connect(server) as client:
        client.rows("CREATE TABLE parent (id int PRIMARY KEY, tenant int, name text UNIQUE) WITH (shard_key = 'tenant');"
                    "CREATE TABLE child (id serial PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE);"
                    "INSERT INTO parent SELECT g, g % 7, 'n' || g FROM generate_series(1, 100) g")
        for number, change in enumerate(("SET (shards = 3)", "SET (shard_key = 'id')", "RESET (shard_key, shards)",
                                         "SET (shard_key = 'name')"), 1):
            client.rows(f"ALTER TABLE parent {change}")
            expect_error(client, "INSERT INTO parent VALUES (200, 1, 'x'), (50, 99, 'y')", "23505")
            expect_error(client, "UPDATE parent SET name = 'n50' WHERE id = 51", "23505")
            expect_error(client, "INSERT INTO child VALUES (0, 200)", "23503")
            expect_equal(client.value(f"INSERT INTO child (parent) VALUES ({number}) RETURNING id"), str(number))
            client.rows(f"UPDATE parent SET tenant = tenant + 1; DELETE FROM parent WHERE id = {number}")
            expect_equal(client.rows(f"SELECT count(*), (SELECT count(*) FROM child) FROM parent "
                                     f"WHERE tenant = id % 7 + {number}"), [[str(100 - number), "0"]])


def test_lock_waits_span_the_sets(server):
    with connect(server) as first, connect(server) as second, connect(server) as third:
        first.rows("CREATE TABLE locked (k int PRIMARY KEY, v int) WITH (shards = 3)")
        one, other, *_ = (f"UPDATE locked SET v = 1 WHERE k = {keys[0]}"
                          for keys in keys_by_leader(first, "locked").values())

        def block(text):
            waiting = BACKGROUND.submit(first.run, text)
            wait_for(lambda: third.value(f"SELECT pg_blocking_pids({first.pid})") == f"{{{second.pid}}}", "the wait")
            return waiting

        for held in (other, "SELECT pg_advisory_xact_lock(1)"):
            first.rows(f"BEGIN; {one}")
            second.rows(f"BEGIN; {held}")
            waiting = block(held)
            expect_error(second, one, "40P01")
            expect_equal(wire.error_of(waiting.result()), None)
            first.rows("ROLLBACK")
            second.rows("ROLLBACK")
        second.rows(f"BEGIN; SAVEPOINT s; {other}")
        first.rows(f"BEGIN; {one}; SAVEPOINT s; SET LOCAL lock_timeout = 50")
        expect_error(first, other, "55P03")
        waiting = block(f"ROLLBACK TO s; {other}")
        third.rows(f"SELECT pg_cancel_backend({first.pid})")
        expect_equal(wire.error_of(waiting.result()), "57014")
        waiting = block(f"ROLLBACK TO s; {other}; COMMIT")
        second.rows("ROLLBACK TO s")
        expect_equal(wire.error_of(waiting.result()), None)
        expect_equal(third.value("SELECT sum(v) FROM locked"), "2")


QUERIES = {  # with what the plan has, and what it must not have
    "SELECT count(*), avg(price), min(part) FROM items": (["Partial Aggregate", "Nodes: 3"], []),
    "SELECT sum(price) FROM items WHERE o = 77": (["Shards: 1\n"], []),
    "SELECT c, part FROM orders LEFT JOIN items ON o = id WHERE id = 77 ORDER BY 2 DESC OFFSET 1": (["Shards: 1\n"], ["->  Gather"]),
    "SELECT count(DISTINCT part) FROM orders, items WHERE id = 5 AND o = 6": (["->  Gather"], []),
    "SELECT o, sum(price) FROM items GROUP BY o ORDER BY 2 DESC, 1 LIMIT 3": (["Nodes: 3"], ["Partial"]),
    "SELECT sum(price * c) FROM orders JOIN items ON o = id": (["Partial"], ["Broadcast", "Shuffle"]),
    "SELECT sum(price) FROM items JOIN small ON part = k": (["Broadcast"], []),
    "SELECT count(*), sum(b.c) FROM orders a LEFT JOIN orders b ON a.c = b.id WHERE a.id < 99": (["Shuffle"], []),
    "SELECT count(*) FROM items WHERE price > (SELECT avg(price) FROM items)": (["Nodes: 3"], ["Nodes: 0"]),
    "SELECT count(*) FROM items WHERE CASE WHEN o < 0 THEN 1 / (now() < '2000-01-01')::int = 1 END": (["Nodes: 0"], []),
}


def test_fragments_give_the_rows_of_unsharded_tables(server):
    with connect(server) as client:
        answers = []
        for schema, first, second in (("whole", "", ""), ("parted", "WITH (shards = 6)",
                                                          "WITH (shard_key = 'o', colocate_with = 'orders')")):
            client.rows(f"CREATE SCHEMA {schema}; SET search_path = {schema}; SET dbaspot.fragment_rows = 1;"
                        f"CREATE TABLE orders (id bigint PRIMARY KEY, c int) {first};"
                        f"CREATE TABLE items (o int, part int, price numeric(9, 2)) {second};"
                        "CREATE TABLE small AS SELECT generate_series(1, 5) k;"
                        "INSERT INTO orders SELECT g, g * 37 % 4000 FROM generate_series(1, 3000) g;"
                        "INSERT INTO items SELECT g / 3, g % 11, g % 997 / 7.0 FROM generate_series(1, 9000) g;"
                        "ANALYZE orders, items, small")
            answers.append([client.rows(text) for text in QUERIES])
        expect_equal(answers[1], answers[0])
        for text, (wanted, unwanted) in QUERIES.items():
            plan = "\n".join(row[0] for row in client.rows(f"EXPLAIN ANALYZE {text}"))
            expect(all(word in plan for word in wanted) and not any(word in plan for word in unwanted), plan)
        expect_error(client, "SELECT sum(1 / (o - 500)) FROM items", "22012")
        expect_equal(client.rows("BEGIN; DELETE FROM items WHERE o > 0; SELECT count(*) FROM items; ROLLBACK"), [["2"]])
        client.rows("SET work_mem = '64kB'")  # the shuffled input no longer fits, so the coordinator joins and spills
        text = "SELECT count(*), max(a.pad) FROM (SELECT o, repeat(o::text, 99) pad FROM {0}.items ORDER BY price) a JOIN {0}.orders ON id = o + 1"
        expect_equal(client.rows(f"SET dbaspot.fragment_rows = 0; {text.format('parted')}"), client.rows(text.format("whole")))
        client.rows("SET statement_timeout = 300")
        expect_error(client, "SELECT sum(length(md5(repeat(o::text, 1000000)))) FROM items", "57014")


def test_first_rows_come_through_an_index_despite_a_condition(server):
    with connect(server) as client:
        client.rows("CREATE TABLE feed (id int PRIMARY KEY, at int, kind int) WITH (shards = 6); CREATE INDEX ON feed (at);"
                    "INSERT INTO feed SELECT g, -g, g % 3 FROM generate_series(1, 20000) g; ANALYZE feed")
        text = "SELECT id FROM feed WHERE kind = 0 ORDER BY at LIMIT 10"
        plan = str(client.rows(f"EXPLAIN {text}"))
        expect("Seq Scan" not in plan, plan)
        expect_equal(client.rows(f"BEGIN; DELETE FROM feed WHERE id = 19998; {text}; ROLLBACK"), [[str(19995 - 3 * n)] for n in range(10)])


def test_current_of_finds_its_row_in_column_files(server):
    with connect(server) as client:
        for kind in "bigint", "text":
            client.rows(f"CREATE TABLE task (id {kind} PRIMARY KEY, org int NOT NULL, state int) WITH (shard_key = 'org', shards = 2);"
                        "INSERT INTO task SELECT generate_series(1, 20000), 1, 0")
            client.rows("VACUUM FULL task")
            client.rows("BEGIN; DECLARE c CURSOR FOR SELECT FROM task WHERE id = '11' FOR UPDATE; MOVE c")
            expect_equal(client.rows("UPDATE task SET state = 1 WHERE CURRENT OF c RETURNING id; COMMIT; DROP TABLE task"), [["11"]])


def test_current_of_never_takes_another_row(server):
    """Neither on a sharded table, nor after more key changes than are remembered."""
    with connect(server) as client, connect(server) as other:
        for options in "", "WITH (shard_key = 'id', shards = 2)":
            client.rows(f"CREATE TABLE seat (id int PRIMARY KEY, guest text) {options}; INSERT INTO seat SELECT generate_series(1, 5000)")
            client.rows("ANALYZE seat")  # the planner then tries the cursor's key on a sample
            for writer, change, error in ((other, "UPDATE seat SET guest = 'next' WHERE id = 1", None),
                                          (other, "UPDATE seat SET id = -id; INSERT INTO seat VALUES (5000)", "40001"),
                                          (client, "UPDATE seat SET id = id - 100000; INSERT INTO seat VALUES (5000)", "40001")):
                client.rows("BEGIN; DECLARE c CURSOR FOR SELECT FROM seat WHERE id = 5000; MOVE c")
                writer.rows(change)
                expect_equal(wire.error_of(client.run("DELETE FROM seat WHERE CURRENT OF c")), error)
                client.rows("ROLLBACK")
            client.rows("""DO $$ DECLARE c CURSOR FOR TABLE seat; BEGIN
                FOR r IN c LOOP UPDATE seat SET id = id + 20000 WHERE CURRENT OF c; END LOOP; END $$""")
            expect_equal(client.rows("SELECT count(*) FROM seat WHERE id > 10000; DROP TABLE seat"), [["5001"]])


def test_correlated_lookups_give_the_rows_of_unsharded_tables(server):
    queries = ("SELECT (SELECT total FROM sale WHERE buyer = b.id ORDER BY day DESC, id LIMIT 1) FROM buyer b",
               "SELECT id, ARRAY(SELECT id FROM sale WHERE buyer = b.id ORDER BY day, id) FROM buyer b",
               "SELECT b.id, s.* FROM buyer b LEFT JOIN LATERAL (SELECT total FROM sale WHERE id < b.id * 9 ORDER BY id DESC LIMIT 40) s ON true",
               "SELECT (SELECT (SELECT divisor FROM buyer WHERE id = s.buyer LIMIT 1) FROM sale s WHERE id = b.id LIMIT 1) FROM buyer b",
               # The inner result is kept for the statement, so it must not be that of a rehearsal.
               "SELECT (SELECT b.id + (SELECT max(total) FROM sale)) FROM buyer b",
               "SELECT ARRAY(SELECT id FROM sale WHERE buyer = b.id ORDER BY id LIMIT (SELECT divisor FROM buyer WHERE id = 2)) FROM buyer b",
               # On the empty answers of a rehearsal this divides by zero.
               "SELECT (SELECT 1000 / count(*) FROM (SELECT FROM sale WHERE id >= b.id ORDER BY id LIMIT 5) s) FROM buyer b",
               "UPDATE buyer b SET divisor = (SELECT divisor FROM buyer WHERE id > b.id ORDER BY id LIMIT 1) RETURNING divisor")
    answers = []
    with connect(server) as client:
        for schema, options in (("near", ""), ("far", "WITH (shards = 6)")):
            client.rows(f"CREATE SCHEMA {schema}; SET search_path = {schema};"
                        f"CREATE TABLE buyer (id int PRIMARY KEY, divisor int) {options}; INSERT INTO buyer SELECT g, g FROM generate_series(1, 150) g;"
                        f"CREATE TABLE sale (id int PRIMARY KEY, buyer int, day int, total int) {options}; CREATE INDEX ON sale (buyer, day);"
                        "INSERT INTO sale SELECT g, CASE WHEN g > 600 THEN 77 ELSE g % 140 END, g * 7 % 31, g FROM generate_series(1, 1200) g; ANALYZE buyer, sale")
            client.rows("BEGIN; DELETE FROM sale WHERE id % 10 = 3; INSERT INTO sale VALUES (0, 100, 99, -1)")
            answers.append([sorted(client.rows(query), key=repr) for query in queries])
            expect_error(client, "SELECT (SELECT total FROM sale WHERE id IN (b.id, 100 + b.id / 50) LIMIT 2) FROM buyer b WHERE id > 140", "21000")
            client.rows("ROLLBACK")
    expect_equal(*answers)


def test_an_incremental_view_reads_shards(server):
    query = "SELECT region, count(*), sum(amount), max(amount) FROM shop JOIN payment ON shop = shop.id GROUP BY region"
    with connect(server) as client, connect(server) as other:
        client.rows("CREATE TABLE shop (id int PRIMARY KEY, region int) WITH (shards = 3); INSERT INTO shop SELECT g, g % 4 FROM generate_series(1, 20) g;"
                    "CREATE TABLE payment (id serial PRIMARY KEY, shop int, amount int) WITH (shards = 6);"
                    f"CREATE MATERIALIZED VIEW takings WITH (incremental = on) AS {query}")
        expect_error(client, "ALTER MATERIALIZED VIEW takings SET (shards = 2)", "0A000")
        other.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE takings")
        for change in ("INSERT INTO payment (shop, amount) SELECT g % 21, g FROM generate_series(1, 500) g",
                       "UPDATE payment SET amount = 0 WHERE id = 500", "UPDATE shop SET region = 9 WHERE id = 3",
                       "BEGIN; DELETE FROM payment WHERE id % 3 = 0; SAVEPOINT s; DELETE FROM shop; ROLLBACK TO s", "COMMIT",
                       "REFRESH MATERIALIZED VIEW takings", "INSERT INTO payment (shop, amount) VALUES (1, 1000)"):
            client.rows(change)
            expect_equal(client.rows("TABLE takings ORDER BY 1"), client.rows(f"{query} ORDER BY 1"))
            if change.startswith("INSERT INTO payment (shop, amount) SELECT"):
                expect_equal(other.rows("TABLE takings; COMMIT"), [])
        client.rows("ALTER TABLE payment SET (shard_key = 'shop'); DELETE FROM payment WHERE shop = 2")
        expect_equal(client.rows("TABLE takings ORDER BY 1"), client.rows(f"{query} ORDER BY 1"))


def test_fragments_avoid_a_busy_node(server):
    with connect(server) as client, contextlib.ExitStack() as stack:
        client.rows("CREATE TABLE spread (k int, v int DEFAULT 0) WITH (shard_key = 'k', shards = 3);"
                    "INSERT INTO spread SELECT least(g, 30) FROM generate_series(1, 20000) g; ANALYZE spread;"
                    "SET dbaspot.fragment_rows = 1")
        for _ in range(4):  # their fragments stay on one node, since nobody reads the output
            reader = stack.enter_context(connect(server))
            reader.send(wire.query("SELECT repeat(v::text, 3000) FROM spread WHERE k = 30"))
        wait_for(lambda: "Nodes: 2" in str(client.rows("EXPLAIN ANALYZE SELECT sum(v) FROM spread")), "another placement")
        for turn in range(1, 6):
            client.rows("UPDATE spread SET v = v + 1 WHERE k < 30")
            expect_equal(client.value("SELECT sum(v) FROM spread"), str(29 * turn))


def test_columns_change_together(server):
    with connect(server) as client:
        client.rows("CREATE TABLE span (id int PRIMARY KEY, lo int CHECK (lo > 0), hi int UNIQUE) WITH (shards = 3);"
                    "CREATE TABLE mark (span int REFERENCES span) WITH (shards = 2);"
                    "INSERT INTO span SELECT g, g, g + 100 FROM generate_series(1, 20) g; INSERT INTO mark VALUES (20)")
        client.rows("ALTER TABLE span ALTER lo TYPE bigint")
        expect_error(client, "INSERT INTO span VALUES (21, 0, 0)", "23514")
        expect_error(client, "ALTER TABLE span ALTER id TYPE bigint USING -id", "23503")
        client.rows("ALTER TABLE span ALTER lo TYPE int USING hi, ALTER hi TYPE bigint USING lo, ADD UNIQUE (lo)")
        expect_equal(client.rows("SELECT * FROM span WHERE hi = 7"), [["7", "107", "7"]])
        expect_error(client, "INSERT INTO span VALUES (21, 107, 0)", "23505")


def test_a_template_has_sharded_tables(server):
    leader = server.cluster.leader()
    leader.rows("CREATE DATABASE original")
    leader.rows("""
        CREATE TYPE mood AS ENUM ('calm', 'busy');
        CREATE TABLE kinds (k int PRIMARY KEY) WITH (reference);
        CREATE TABLE parent (tenant int, id serial PRIMARY KEY, m mood, kind int REFERENCES kinds, u text UNIQUE)
            WITH (shard_key = 'tenant', shards = 3);
        CREATE TABLE child (parent int REFERENCES parent, v int CHECK (v >= 0)) WITH (shards = 2);
        CREATE INDEX ON child (v);
        SET dbaspot.shard_new_tables = off;
        CREATE TABLE plain (k int PRIMARY KEY, u int UNIQUE);
        INSERT INTO kinds VALUES (1); INSERT INTO plain VALUES (1);
        INSERT INTO parent (tenant, m, kind, u) SELECT g % 7, 'busy', 1, g FROM generate_series(1, 50) g;
        INSERT INTO child SELECT id, id FROM parent""", database="original")
    leader.rows("CREATE DATABASE duplicate TEMPLATE original")
    leader.rows("DROP DATABASE original")
    with server.cluster.roles()[1].connect(database="duplicate") as client:
        expect_equal(client.rows("SELECT table_name, count(*) FROM dbaspot.shards GROUP BY 1 ORDER BY 1"),
                     [["child", "2"], ["parent", "3"], ["plain", "12"]])  # it is a new table
        expect_equal(client.rows("SELECT m, sum(v) FROM parent JOIN child ON id = parent, plain GROUP BY m"), [["busy", "1275"]])
        expect_equal(client.value("INSERT INTO parent (tenant) VALUES (1) RETURNING id > 50"), "t")
        expect_error(client, "INSERT INTO parent (tenant, u) VALUES (100, '7')", "23505")
        expect_error(client, "DELETE FROM parent WHERE id = 7", "23503")
        client.rows("ALTER TABLE child ALTER v TYPE bigint; REINDEX TABLE parent; REINDEX TABLE child; REINDEX TABLE plain")
    leader.rows("DROP DATABASE duplicate")


def test_a_stable_function_meets_a_new_shard_key(server):
    """It cannot take a newer snapshot, so its caller starts again, or fails if that is a cursor."""
    leader = server.cluster.leader()
    leader.rows("CREATE FUNCTION counted(int) RETURNS bigint STABLE LANGUAGE plpgsql AS 'BEGIN RETURN count(*) FROM rekeyed; END'")
    for node in server.cluster.roles()[:2]:
        with leader.connect() as changer, node.connect() as client, node.connect() as reader:
            changer.rows("CREATE TABLE rekeyed (id int, k int) WITH (shard_key = 'id'); SELECT pg_advisory_lock(73)")
            reader.rows("BEGIN; DECLARE c CURSOR FOR SELECT counted(i) FROM generate_series(1, 2) i")
            query = BACKGROUND.submit(client.rows, "SELECT counted(length(pg_advisory_xact_lock_shared(73)::text))")
            wait_for(lambda: leader.rows("SELECT count(*) FROM pg_locks WHERE NOT granted") == [["1"]], "the query's snapshot")
            for text in ("TRUNCATE rekeyed", "ALTER TABLE rekeyed SET (shard_key = 'k')", "INSERT INTO rekeyed VALUES (1, 1)"):
                changer.rows(text)
            changer.rows("SELECT pg_advisory_unlock(73)")
            expect_equal(query.result(), [["1"]])
            expect_error(reader, "FETCH ALL c", "40001")
            reader.rows("ROLLBACK")
            changer.rows("DROP TABLE rekeyed")


def test_shards_need_privileges(server):
    with connect(server) as client:
        client.rows("CREATE ROLE low LOGIN; CREATE TABLE hidden (k int) WITH (shards = 2);"
                    "CREATE TABLE shown (k int) WITH (shards = 2); GRANT SELECT ON shown TO low")
    with connect(server, user="low", database="postgres") as client:
        expect_equal(client.rows("SELECT table_name, shard FROM dbaspot.shards"), [["shown", "0"], ["shown", "1"]])
        for text in ("SELECT count(*) FROM hidden", "ALTER TABLE shown SET (shards = 3)",
                     "SELECT dbaspot_rebalance_pause()", "SELECT dbaspot_rebalance_resume()"):
            expect_error(client, text, "42501")


if __name__ == "__main__":
    wire.main(ShardedServer)
