#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Partitions inherit sharding options, and queries over many of them run at the shards.

    tests/shard/partitions_test.py PROGRAM [TEST...]"""

import functools
import shutil
import subprocess

from sharded import MeteredServer, begin_locally, exchanges, expect, expect_equal, expect_error, wire

PARTS = 20
TABLES = """
    CREATE TABLE orders (gone int, id int, day int, customer int, total numeric, PRIMARY KEY (id, day)) PARTITION BY RANGE (day) {};
    CREATE TABLE items (id bigint, day int, line int, price int, PRIMARY KEY (id, day, line)) PARTITION BY RANGE (day) {};
    CREATE TABLE notes (id int PRIMARY KEY, note text) {};
    ALTER TABLE orders DROP gone;
""" + "".join(f"CREATE TABLE {table}{i} PARTITION OF {table} FOR VALUES FROM ({10 * i}) TO ({10 * i + 10});"
              for table in ("orders", "items") for i in range(PARTS)) + f"""
    INSERT INTO orders SELECT g, g * 7 % {10 * PARTS}, nullif(g % 900, 3), g % 13 FROM generate_series(1, 6000) g;
    INSERT INTO items SELECT id, day, line, id % 50 FROM orders, generate_series(1, 2) line WHERE id % 10 > 0;
    INSERT INTO notes SELECT g, md5(g::text) FROM generate_series(1, 7000, 2) g;
    GRANT SELECT ON orders TO reader; ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY most ON orders USING (id % 3 > 0);
    ANALYZE orders, items, notes"""
JOIN = "SELECT count(*), sum(price * total) FROM orders JOIN items USING (id, day)"
QUERIES = (  # each takes one fragment, which sends few rows
    "SELECT count(*), sum(total), avg(customer) FROM orders",
    "SELECT day / 50, count(*), max(total) FROM orders WHERE customer > 5 GROUP BY 1 ORDER BY 1",
    "SELECT tableoid::regclass::text, n FROM (SELECT tableoid, count(*) n FROM orders GROUP BY 1) g ORDER BY 1",
    JOIN,
    "SELECT count(*), count(price) FROM orders o LEFT JOIN items i ON i.id = o.id AND line = 2",
    "SELECT count(*), count(day), max(note) FROM orders FULL JOIN notes USING (id)",
    "SELECT count(*) FROM orders o WHERE NOT EXISTS (SELECT FROM items i WHERE i.id = o.id)",
    "SELECT count(*), sum(n) FROM (SELECT id, sum(price) n FROM items GROUP BY id HAVING sum(price) > 90) g",
    "SELECT id FROM orders ORDER BY total DESC, id LIMIT 7 OFFSET 2",
    "SELECT day, total FROM orders WHERE id = 77",
    "SELECT count(*) FROM orders WHERE day >= current_setting('my.day')::int",
)
OTHERS = (
    "SELECT count(*), sum(o.id) FROM orders o JOIN items i ON i.price = o.customer",
    "SELECT count(DISTINCT customer) FROM orders",
    "SELECT day, id FROM orders ORDER BY day DESC, id LIMIT 400",
    "SELECT id FROM orders ORDER BY id LIMIT 5",
    "SELECT min(id), max(id), min(day) FROM orders",
    "SELECT count(*) FROM (SELECT FROM orders LIMIT 4000) some_rows",
    "SELECT count(*), sum(id) FROM orders WHERE day > current_setting('my.day')::int * 9",
    "SELECT count(*), count(o.id) FROM notes n LEFT JOIN orders o ON o.id = n.id AND day > current_setting('my.day')::int * 9",
    "SELECT count(*) FROM orders WHERE total > (SELECT avg(price) / 4 FROM items)",
    "SELECT sum((SELECT sum(price) FROM items i WHERE i.day = g)) FROM generate_series(5, 25) g",
)


@functools.cache
def load(server):
    with wire.Client(server) as client:
        client.rows("CREATE ROLE reader; CREATE SCHEMA whole; GRANT USAGE ON SCHEMA whole TO reader; SET search_path = whole;"
                    + TABLES.format("", "", ""))
        like_orders = "WITH (shard_key = 'id', colocate_with = 'orders')"
        client.rows("SET search_path = public;" + TABLES.format("WITH (shard_key = 'id', shards = 3, replicas = 1)", *[like_orders] * 2))
    server.cluster.await_shards("count(DISTINCT leader) = 3")


def connect(server, schema="public", node=None):
    load(server)
    return wire.Client(node or server, options=f"-c search_path={schema} -c my.day=150")


def options_of(client, table):
    return client.value(f"SELECT coalesce(reloptions, '{{}}') FROM pg_class WHERE oid = '{table}'::regclass")


def test_new_partitions_inherit_the_options(server):
    with connect(server) as client:
        client.rows("""BEGIN;
            CREATE TABLE p (id bigserial, k int, v text) PARTITION BY LIST (k) WITH (shard_key = 'v, id', shards = 2, replicas = 1);
            CREATE TABLE plain PARTITION OF p FOR VALUES IN (1) WITH (fillfactor = 50);
            CREATE TABLE own PARTITION OF p FOR VALUES IN (2) WITH (shards = 4, shard_key = 'k');
            CREATE TABLE kept PARTITION OF p FOR VALUES IN (3) WITH (reference);
            CREATE TABLE middle PARTITION OF p FOR VALUES IN (4) PARTITION BY HASH (id) WITH (shards = 5);
            CREATE TABLE leaf PARTITION OF middle FOR VALUES WITH (MODULUS 1, REMAINDER 0);
            CREATE TABLE attached (LIKE p); ALTER TABLE p ATTACH PARTITION attached FOR VALUES IN (5);
            ALTER TABLE p SET (shard_key = 'id', shards = 6);
            CREATE TABLE later PARTITION OF p FOR VALUES IN (6);
            CREATE TABLE beside PARTITION OF p FOR VALUES IN (7) WITH (colocate_with = 'notes');
            INSERT INTO p (k, v) SELECT g % 7 + 1, g FROM generate_series(1, 7000) g; ANALYZE p; COMMIT""")
        expect_equal([options_of(client, table) for table in ("plain", "own", "kept", "leaf", "attached", "later", "beside")],
                     ['{fillfactor=50,"shard_key=v, id",shards=2,replicas=1}', "{shards=4,shard_key=k,replicas=1}", "{reference=true}",
                      '{"shard_key=v, id",shards=5,replicas=1}', "{}", "{shard_key=id,shards=6,replicas=1}",
                      "{shards=3,replicas=1,shard_key=id}"])
        server.cluster.await_shards()
        expect_equal(client.value("SELECT string_agg(table_name || n, ' ' ORDER BY table_name) FROM (SELECT table_name, count(*) n "
                                  "FROM dbaspot.shards WHERE table_name !~ '^(orders|items)[0-9]|notes' GROUP BY 1) tables"),
                     "beside3 later6 leaf5 own4 plain2")
        expect_equal(client.rows("SELECT count(*), count(DISTINCT id), sum(v::int) FROM p"), [["7000", "7000", "24503500"]])
        expect_equal(client.value("SELECT cache_size FROM pg_sequences WHERE sequencename = 'p_id_seq'"), "1000")
        client.rows("BEGIN; ALTER TABLE p DROP v")
        expect_equal(client.rows("SELECT count(*), count(DISTINCT id) FROM p; ROLLBACK"), [["7000", "7000"]])
        client.rows("ALTER TABLE p ALTER v TYPE varchar(9); DROP TABLE middle; DROP TABLE p")


def test_queries_run_at_the_shards(server):
    with connect(server, "whole") as whole, connect(server) as client:
        for text in QUERIES:
            found = exchanges(client, text)
            expect(len(found) == 1 and found[0]["Bytes Received"] < 40_000 and found[0]["Actual Rows"] < 500, f"{text}: {found}")
        for role in ("NONE", "reader"):
            for one in (whole, client):
                one.rows(f"SET ROLE {role}")
            for text in QUERIES + OTHERS:
                if role == "NONE" or not ("items" in text or "notes" in text):
                    expect_equal((text, client.rows(text)), (text, whole.rows(text)))


def test_pruned_partitions_are_not_sent(server):
    with connect(server) as client:
        sent = []
        for day in (0, 180, 200):
            client.rows(f"SET my.day = {day}")
            sent.append(exchanges(client, QUERIES[-1])[0].get("Bytes Sent", 0))
        expect(sent[0] > 5 * sent[1] > 0 and sent[2] == 0, sent)


def test_a_transaction_sees_its_writes(server):
    load(server)
    for node, level in zip(server.cluster.nodes, ("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"), strict=True):
        with connect(server, "whole") as whole, connect(server, node=node) as client:
            for one in (whole, client):
                one.rows(f"BEGIN ISOLATION LEVEL {level}")
                one.rows("UPDATE orders SET day = 199 - day, total = 99 WHERE id % 11 = 0; DELETE FROM items WHERE price = 7")
            for text in QUERIES:
                expect_equal((text, client.rows(text)), (text, whole.rows(text)))


def test_partitions_that_are_being_split_get_a_fragment_each(server):
    """The options of both match, but only one has its new shards yet."""
    with connect(server) as client:
        client.rows("""CREATE TABLE two (k int PRIMARY KEY) PARTITION BY RANGE (k) WITH (shards = 3, replicas = 1);
            CREATE TABLE two1 PARTITION OF two FOR VALUES FROM (0) TO (3000);
            CREATE TABLE two2 PARTITION OF two DEFAULT WITH (shards = 6);
            INSERT INTO two SELECT generate_series(0, 5999); ANALYZE two; SELECT dbaspot_rebalance_pause()""")
        client.rows("ALTER TABLE two1 SET (shards = 6)")
        before = server.cluster.row_calls()
        expect_equal(client.rows("SELECT count(*), sum(k) FROM two"), [["6000", "17997000"]])
        expect(server.cluster.row_calls() - before < 3, "the rows were fetched")
        client.rows("DROP TABLE two; SELECT dbaspot_rebalance_resume()")


MIXED = """
    CREATE TABLE mixed (id int, day int, v int, PRIMARY KEY (id, day)) PARTITION BY RANGE (day);
    CREATE TABLE mixed0 PARTITION OF mixed FOR VALUES FROM (0) TO (50) {0};
    CREATE TABLE mixed1 PARTITION OF mixed FOR VALUES FROM (50) TO (100) {1};
    CREATE TABLE mixed2 PARTITION OF mixed FOR VALUES FROM (100) TO (150) {0};
    CREATE TABLE mixed3 PARTITION OF mixed DEFAULT {2};
    INSERT INTO mixed SELECT g % 6000, g * 7 % 199, nullif(g % 40, 3) FROM generate_series(1, 24000) g; ANALYZE mixed"""
LAYOUTS = ("WITH (shard_key = 'id', shards = 3, replicas = 1)", "WITH (shard_key = 'id', shards = 5, replicas = 1)",
           "WITH (shard_key = 'id', shards = 3, replicas = 3)")
ACROSS_LAYOUTS = (  # the coordinator gets few rows
    "SELECT count(*), sum(v), avg(id) FROM mixed",
    "SELECT v, count(*), max(day) FROM mixed GROUP BY v ORDER BY v",
    "SELECT count(*), sum(n) FROM (SELECT id, count(*) n FROM mixed GROUP BY id HAVING sum(v) > 70) g",
    "SELECT count(DISTINCT id) FROM mixed",
    "SELECT count(*), sum(v * total) FROM mixed JOIN orders USING (id)",
    "SELECT count(*), count(v), max(note) FROM mixed FULL JOIN notes USING (id)",
    "SELECT count(*), sum(a.v - b.day) FROM mixed a JOIN mixed b USING (id)",
    "SELECT count(*), count(g) FROM mixed LEFT JOIN generate_series(1, 9) g ON g = v",
    "SELECT count(*) FROM mixed WHERE v NOT IN (SELECT id FROM notes WHERE id < 900 AND note < '4')",
    "SELECT sum(n) FROM (SELECT row_number() OVER (PARTITION BY id ORDER BY day) n FROM mixed) w",
    "SELECT id, day FROM mixed ORDER BY v DESC, id, day LIMIT 7 OFFSET 2",
    "SELECT day, v FROM mixed WHERE id = 77 ORDER BY day",
    "SELECT count(*) FROM mixed WHERE day >= current_setting('my.day')::int - 20",
    "SELECT count(*), count(v) FROM generate_series(1, 9) g LEFT JOIN mixed ON v = g AND day > current_setting('my.day')::int * 9",
)


def test_queries_over_different_layouts_run_at_the_shards(server):
    with connect(server, "whole") as whole, connect(server) as client:
        whole.rows(MIXED.format("", "", ""))
        client.rows(MIXED.format(*LAYOUTS))
        server.cluster.await_shards()
        client.rows("SET dbaspot.fragment_rows = 100")  # so that thousands of groups are shuffled
        received = {text: sum(found.get("Bytes Received", 0) for found in exchanges(client, text)) for text in ACROSS_LAYOUTS}
        expect_equal({text: count for text, count in received.items() if count > 20_000}, {})
        # Whichever rows the LIMIT takes, all layouts get the same.
        expect_equal(client.value("SELECT count(DISTINCT n.id) FROM mixed JOIN (SELECT id FROM notes WHERE id < 6000 LIMIT 600) n USING (id)"), "600")
        for change in ("", "SET LOCAL dbaspot.fragment_rows = 0", "UPDATE mixed SET day = day + 199, v = 1 WHERE id % 11 = 0"):
            for one in (whole, client):
                one.rows(f"BEGIN; {change}")
            for text in ACROSS_LAYOUTS:
                expect_equal((text, client.rows(text)), (text, whole.rows(text)))
            expect_equal(len(client.rows("DECLARE c CURSOR FOR TABLE mixed; FETCH 5 c") + client.rows("FETCH ALL c")), 24000)
            for one in (whole, client):
                one.rows("ROLLBACK")
        for one in (whole, client):
            one.rows("DROP TABLE mixed")


def test_an_insert_binds_only_the_partitions_of_its_rows(server):
    """It locks those that it binds. A follower coordinates it, unless a partition is unsharded."""
    locked = "SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid() AND relation::regclass::text ~ '^many[0-9]+$'"
    writes = {"INSERT INTO many SELECT k * 7, 1 FROM generate_series(1, 3) k": 3,
              "INSERT INTO many VALUES ((SELECT 14), 5) ON CONFLICT (k) DO UPDATE SET n = many.n + excluded.n": 1,
              "INSERT INTO many SELECT k + 1, n FROM many WHERE k = 14 ON CONFLICT DO NOTHING": 2}
    leader, follower = server.cluster.roles()[:2]
    with connect(server) as client:
        client.rows("CREATE TABLE many (k int PRIMARY KEY, n int) PARTITION BY RANGE (k) WITH (shards = 3, replicas = 1);" + "".join(
            f"CREATE TABLE many{i} PARTITION OF many FOR VALUES FROM ({5 * i}) TO ({5 * i + 5});" for i in range(100)))
        client.rows("CREATE FUNCTION bump() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n := NEW.n + 100; RETURN NEW; END';"
                    "CREATE TRIGGER bump BEFORE INSERT ON many4 FOR EACH ROW EXECUTE FUNCTION bump()")
        rows = [["7", "1"], ["14", "6"], ["15", "6"], ["21", "101"]]
        for text, count in writes.items():
            client.rows(f"BEGIN; {text}")
            expect_equal((text, client.value(locked)), (text, str(count)))
            client.rows("COMMIT")
        expect_equal(client.rows("TABLE many ORDER BY k; DELETE FROM many"), rows)
        with wire.Client(follower, options="-c dbaspot.route_transactions=off") as far:
            begin_locally(follower, far, "many0")
            for text in writes:
                far.rows(text)
            expect_equal(far.value("SELECT dbaspot_cluster_node()"), follower.id())
            expect_equal(far.rows("COMMIT; TABLE many ORDER BY k"), rows)
            expect_error(far, "INSERT INTO many SELECT generate_series(499, 500)", "23514")
            client.rows("CREATE TABLE many100 (LIKE many); ALTER TABLE many ATTACH PARTITION many100 FOR VALUES FROM (500) TO (505)")
            for first, text in ((499, "INSERT INTO many SELECT generate_series(499, 500)"),
                                (498, "WITH w AS (INSERT INTO many SELECT generate_series(498, 501, 3)) SELECT")):
                begin_locally(follower, far, "many0")
                far.rows(text)
                expect_equal(far.value("SELECT dbaspot_cluster_node()"), leader.id())
                expect_equal(far.value(f"COMMIT; SELECT count(*) FROM many WHERE k IN ({first}, 999 - {first})"), "2")
        client.rows("DROP TABLE many")


def test_rows_for_late_partitions_travel_in_batches(server):
    """The rows go to 3 of 250 partitions. The results are those of unsharded partitions."""
    locked = "SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid() AND relation::regclass::text ~ '^late[0-9]+$'"
    mixed = "SELECT g % 3 * 1000 + g, g FROM generate_series(1, 300) g"
    runs = "SELECT g / 101 * 1000 + g, g FROM generate_series(1, 300) g"
    values = "VALUES " + ",".join(f"((SELECT {g % 3 * 1000 + g}), {g})" for g in range(1, 121))
    upsert = "ON CONFLICT (k) DO UPDATE SET n = late.n + excluded.n"
    trigger = "CREATE TRIGGER t {} INSERT ON {} FOR EACH ROW EXECUTE FUNCTION public.renumber()"
    cases = [  # a definition, an INSERT, and the most calls that it may make
        ("", mixed, 30), ("", values, 15), ("", f"{mixed} ON CONFLICT DO NOTHING", 60),
        ("", f"{mixed} {upsert}", 60), ("", f"{values} {upsert}", 60), ("", f"{runs} {upsert} RETURNING *", 60),
        ("ALTER TABLE late1 ADD CHECK (k >= 1000 AND abs(n) >= 0)", f"{mixed} {upsert}", 60),
        (trigger.format("AFTER", "late1"), runs, 30), (trigger.format("BEFORE", "late"), runs, 60),
        (trigger.format("BEFORE", "late1"), "SELECT g % 3 * 1000 + g, nextval('s') FROM generate_series(1, 300) g", None),
        ("ALTER TABLE late1 ADD CHECK (nextval('s') > 0)", "SELECT g % 3 * 1000 + g, nextval('s') FROM generate_series(1, 300) g", None),
    ]
    with connect(server) as sharded, connect(server) as whole:
        whole.rows("CREATE FUNCTION renumber() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN NEW.n := NEW.n * 1000 + nextval('s'); RETURN NEW; END$$")
        for client, schema, options in ((sharded, "late_sharded", "WITH (shards = 3, replicas = 1)"), (whole, "late_whole", "")):
            client.rows(f"CREATE SCHEMA {schema}; SET search_path = {schema}; CREATE SEQUENCE s;"
                        f"CREATE TABLE late (k int PRIMARY KEY, n int, twice int GENERATED ALWAYS AS (2 * n) STORED) PARTITION BY RANGE (k) {options};" +
                        "".join(f"CREATE TABLE late{i} PARTITION OF late FOR VALUES FROM ({1000 * i}) TO ({1000 * i + 1000});" for i in range(250)))
        for key in range(1, 9):  # whichever node leads the first row's shard
            expect_equal(sharded.rows(f"INSERT INTO late SELECT 100 * {key} + g FROM generate_series(1, 2) g RETURNING dbaspot_cluster_node()"),
                         [[server.cluster.leader().id()]] * 2)
        for definition, rows, calls_max in cases:
            answers = []
            for client in (whole, sharded):
                client.rows(f"DELETE FROM late WHERE k < 3000; {definition}; SELECT setval('s', 1)")
                if "CONFLICT" in rows:
                    client.rows("INSERT INTO late SELECT g, -g FROM generate_series(0, 2999, 7) g")
                before = server.cluster.row_calls()
                returned = client.rows(f"BEGIN; INSERT INTO late {rows}")
                calls = server.cluster.row_calls() - before
                locks = client.value(locked)
                answers.append((returned, client.rows("COMMIT; SELECT * FROM late WHERE k < 3000 ORDER BY k")))
                client.rows("DROP TRIGGER IF EXISTS t ON late; DROP TRIGGER IF EXISTS t ON late1")
            expect_equal(answers[1], answers[0])
            expect(locks == "3" and calls <= (calls_max or calls), f"{definition}; {rows[:60]} … {rows[-60:]}: {locks} locks, {calls} calls")
        whole.rows("DROP SCHEMA late_sharded, late_whole CASCADE")


def test_a_dump_keeps_the_options(server):
    if not shutil.which("pg_dump"):
        return
    url = server.url
    with connect(server) as client:
        client.rows("CREATE DATABASE restored")
        dump = subprocess.run(["pg_dump", url, "-t", "public.orders*"], capture_output=True, check=True).stdout
        subprocess.run(["psql", "-q", "-v", "ON_ERROR_STOP=1", url.removesuffix("postgres") + "restored"], input=dump,
                       stdout=subprocess.DEVNULL, check=True)
        with wire.Client(server, database="restored") as restored:
            restored.rows("CREATE TABLE newest PARTITION OF orders DEFAULT; ANALYZE orders")
            expect_equal({options_of(restored, table) for table in ("orders", "orders3", "newest")}, {"{shard_key=id,shards=3,replicas=1}"})
            expect_equal(restored.rows(QUERIES[0]), client.rows(QUERIES[0]))
            expect_equal(len(exchanges(restored, QUERIES[0])), 1)
        client.rows("DROP DATABASE restored")


if __name__ == "__main__":
    wire.main(MeteredServer)
