#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Statements over many sharded rows make few calls to other nodes, and give the results of unsharded tables.

A call for each row gives the same results, so no comparison notices it. docs/sharding.md lists the statements that do make one.

    tests/shard/batching_test.py PROGRAM"""

from sharded import BACKGROUND, STEADY, ShardedCluster, expect, expect_equal, expect_error, wait_for, wire

ROWS = 3000
CALLS_MAX = ROWS // 6  # with one for each row, two thirds of them would go to other nodes
TABLES = f"""
    CREATE TABLE parent (k int PRIMARY KEY, u int UNIQUE, n int, tags int[], t text) {{0}};
    CREATE INDEX ON parent (n); CREATE INDEX ON parent USING gin (tags); CREATE INDEX ON parent (lower(t)) WHERE n > 5;
    CREATE TABLE child (id int PRIMARY KEY, k int REFERENCES parent ON DELETE CASCADE ON UPDATE CASCADE, v int) {{0}};
    CREATE INDEX ON child (k);
    CREATE TABLE by_u (id int PRIMARY KEY, u int REFERENCES parent (u) ON DELETE SET NULL) {{0}};
    CREATE INDEX ON by_u (u);
    CREATE TABLE plain (k int PRIMARY KEY, u int, v int) {{0}};
    CREATE TABLE pairs (a int, b int, PRIMARY KEY (a, b)) {{0}};
    INSERT INTO pairs SELECT g / 2, g FROM generate_series(1, {4 * ROWS}) g UNION ALL SELECT 70, -g FROM generate_series(1, 500) g;
    INSERT INTO parent SELECT g, -g, g % 7000, ARRAY[g, g + 1], 'T' || g FROM generate_series(1, {4 * ROWS}) g;
    INSERT INTO child SELECT g, g, 0 FROM generate_series(1, {ROWS}) g;
    INSERT INTO by_u SELECT g, -g FROM generate_series({ROWS + 1}, {2 * ROWS}) g;
    INSERT INTO plain SELECT g, -g, 0 FROM generate_series(1, {ROWS}) g;
    CREATE FUNCTION int_array(int[]) RETURNS int[] STABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END'; -- hides the length
    CREATE TABLE periods (k int PRIMARY KEY, r int4range, EXCLUDE USING gist (r WITH &&)) {{0}};
    CREATE TABLE watched (k int PRIMARY KEY, v int) {{0}};
    INSERT INTO watched SELECT k, 0 FROM plain;
    CREATE FUNCTION ignore() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
    CREATE TRIGGER ignore AFTER UPDATE OR DELETE ON watched FOR EACH ROW EXECUTE FUNCTION ignore();
    CREATE TABLE parted (a int, b int, PRIMARY KEY (a, b)) PARTITION BY RANGE (b);
    CREATE TABLE low PARTITION OF parted FOR VALUES FROM (MINVALUE) TO ({ROWS}) {{0}};
    CREATE TABLE high PARTITION OF parted DEFAULT {{0}};
    INSERT INTO parted SELECT * FROM pairs WHERE b <= {2 * ROWS};
    GRANT SELECT, UPDATE ON parent, pairs TO reader;
    ALTER TABLE parent ENABLE ROW LEVEL SECURITY; CREATE POLICY most ON parent USING (k % 3 > 0);
    ALTER TABLE pairs ENABLE ROW LEVEL SECURITY; CREATE POLICY most ON pairs USING (b % 3 > 0);
    ANALYZE pairs, parent, child, by_u, plain, low, high"""
SERIES = f"generate_series(1, {ROWS}) g"
KEYS = "'{" + ",".join(str(k) for k in range(2, 2 * ROWS + 1, 2)) + "}'"  # adjacent ones would be one range
UNIQUES = "'{" + ",".join(str(-k) for k in range(0, 2 * ROWS, 2)) + "}'"  # no row has 0
PERIODS = "SELECT g, int4range(g, g + 1) FROM generate_series(1, 800) g"  # each has dozens of ranges to check
TOTALS = "SELECT count(*), sum(k), sum(u::bigint * k), sum(v::bigint * k) FROM plain"
# Fetching through indexes is what a plan does whose estimate is too low.
WAYS = {"planned": "RESET ALL", "fetched": "SET dbaspot.fragment_rows = -1; SET dbaspot.fast_paths = force"}
STATEMENTS = {
    "keys": f"SELECT count(*), sum(n) FROM parent WHERE k = ANY ({KEYS})",
    "unique keys": f"SELECT count(*), sum(n) FROM parent WHERE u = ANY ({UNIQUES})",
    "unique keys in order": f"SELECT k FROM parent WHERE u = ANY ({UNIQUES}) ORDER BY u DESC LIMIT {ROWS - 10}",
    "values of an index": f"SELECT count(*), sum(k) FROM parent WHERE n = ANY ({KEYS})",
    "values of an index in order": f"SELECT n FROM parent WHERE n = ANY ({KEYS}) ORDER BY n DESC LIMIT {ROWS}",
    "prefixes of a key": f"SELECT count(*), sum(b) FROM pairs WHERE a = ANY ({KEYS})",
    "prefixes of a key in order": f"SELECT a, b FROM pairs WHERE a = ANY ({KEYS}) ORDER BY a DESC, b DESC LIMIT {3 * ROWS}",
    "prefixes in partitions": f"SELECT count(*), sum(b) FROM parted WHERE a = ANY ({KEYS})",
    "all terms": f"SELECT count(*) FROM parent WHERE tags <@ {KEYS}",
    "terms": f"SELECT count(*), sum(n) FROM parent WHERE tags && {KEYS}",
    "index range": f"SELECT count(*), sum(n) FROM parent WHERE u > -{ROWS}",
    "join by key": f"SELECT sum(n) FROM {SERIES} JOIN parent ON k = g",
    "join by unique key": f"SELECT sum(n) FROM {SERIES} JOIN parent ON u = -g",
    "join by index": f"SELECT sum(id) FROM {SERIES} JOIN child ON k = g",
    "semijoin by unique key": f"SELECT sum(k) FROM parent WHERE u IN (SELECT unnest(int_array({UNIQUES})))",
    "antijoin by index": f"SELECT sum(g) FROM {SERIES} WHERE NOT EXISTS (SELECT FROM child WHERE k = 2 * g)",
    "outer join by prefix": f"SELECT g, b FROM {SERIES} LEFT JOIN pairs ON a = 7 * g ORDER BY g, b",
    "join by two indexes": f"SELECT count(*), sum(k) FROM {SERIES} JOIN parent ON u = -g OR n = g",
    "correlated": f"SELECT sum((SELECT id FROM child WHERE k >= g ORDER BY k LIMIT 1)) FROM {SERIES}",
    "insert": f"INSERT INTO parent SELECT -g, g, g, ARRAY[g], 'x' FROM {SERIES}",
    "insert children": f"INSERT INTO child SELECT -g, g FROM {SERIES}",
    "insert children of a unique key": f"INSERT INTO by_u SELECT -g, -g FROM {SERIES}",
    "insert without conflicts": f"INSERT INTO plain SELECT -g FROM {SERIES} ON CONFLICT DO NOTHING",
    "insert with conflicts": f"INSERT INTO plain SELECT 2 * g, g FROM {SERIES} ON CONFLICT DO NOTHING RETURNING *; {TOTALS}",
    "upsert": f"INSERT INTO plain SELECT g * 7 % {2 * ROWS + 1}, g FROM {SERIES} ON CONFLICT (k) DO UPDATE "
              f"SET v = plain.u + excluded.u WHERE plain.k % 3 > 0 RETURNING *; {TOTALS}",
    "upsert by a unique key": "ALTER TABLE plain ADD UNIQUE (u); "
                              f"INSERT INTO plain SELECT -g, nullif(-2 * g, -8) FROM {SERIES} ON CONFLICT (u) DO UPDATE "
                              f"SET k = excluded.k, v = plain.k RETURNING *; {TOTALS}",
    "upsert into partitions": f"INSERT INTO parted SELECT g / 2 + g % 5 / 4, g FROM generate_series({ROWS // 2}, {ROWS * 3 // 2}) g "
                              "ON CONFLICT (a, b) DO UPDATE SET a = -parted.a RETURNING *",
    "insert keys twice": f"INSERT INTO plain SELECT {ROWS - 100} + g / 3, g FROM {SERIES} ON CONFLICT DO NOTHING RETURNING *; {TOTALS}",
    "insert either key twice": "ALTER TABLE plain ADD UNIQUE (u); "
                               f"INSERT INTO plain SELECT {ROWS - 100} + g / 2, nullif(g * 7 % 1900 - 200, 5) FROM {SERIES} "
                               f"ON CONFLICT DO NOTHING RETURNING *; {TOTALS}",
    "upsert keys twice": f"INSERT INTO plain SELECT 1 + g / 3, g FROM {SERIES} ON CONFLICT (k) DO UPDATE SET v = excluded.u "
                         f"WHERE excluded.u % 6 = 2 RETURNING *; {TOTALS}",
    "upsert a key that has moved away": f"INSERT INTO plain SELECT CASE g WHEN 1000 THEN 7 ELSE g END, g FROM {SERIES} "
                                        f"ON CONFLICT (k) DO UPDATE SET k = -plain.k RETURNING *; {TOTALS}",
    "upsert with all kinds of indexes": f"INSERT INTO parent SELECT 7 * g, g, g, ARRAY[-g], 'U' || g FROM {SERIES} ON CONFLICT (k) DO UPDATE "
                                        f"SET tags = excluded.tags, t = excluded.t RETURNING *; SET LOCAL enable_seqscan = off; "
                                        "SELECT k FROM parent WHERE tags && '{-5, -2999, 35}' ORDER BY k; "
                                        "SELECT k FROM parent WHERE lower(t) = ANY ('{u9, u2999, t63}') AND n > 5 ORDER BY k",
    "upsert by a partial key": "CREATE UNIQUE INDEX ON plain ((-u)) WHERE k % 2 = 0; "
                               f"INSERT INTO plain SELECT {ROWS} + g, -g - g / 1000 * 2 FROM {SERIES} ON CONFLICT ((-u)) WHERE k % 2 = 0 "
                               f"DO UPDATE SET v = excluded.k RETURNING *; {TOTALS}",
    "insert by a partial key": "CREATE UNIQUE INDEX ON plain (u) WHERE k % 2 = 0; "
                               f"INSERT INTO plain SELECT {ROWS} + g, 1000 - g / 2 * 2 FROM {SERIES} ON CONFLICT DO NOTHING RETURNING *; {TOTALS}",
    "skip rows without an entry": "CREATE INDEX ON plain ((1000 / u)); "
                                  f"INSERT INTO plain SELECT 2 * g, (2 * g > {ROWS})::int FROM {SERIES} ON CONFLICT (k) DO NOTHING; {TOTALS}",
    "upsert beside an exclusion constraint": f"INSERT INTO periods {PERIODS} WHERE g % 2 = 0; "
                                             "INSERT INTO periods SELECT g, int4range(g + 1 - g % 2, g + 2 - g % 2) "
                                             "FROM generate_series(1, 800) g ON CONFLICT (k) DO NOTHING RETURNING *",
    "lock below a limit": f"SELECT k FROM plain WHERE k % 7 > 0 ORDER BY k OFFSET 5 LIMIT {ROWS // 2} FOR UPDATE SKIP LOCKED",
    "lock": "SELECT k FROM plain ORDER BY k FOR UPDATE",
    "lock after a write": "UPDATE plain SET v = 1 WHERE k = 5; SELECT k, v FROM plain ORDER BY k FOR SHARE NOWAIT",
    "lock a join": "SELECT k, id FROM plain LEFT JOIN by_u USING (u) JOIN watched USING (k) ORDER BY k FOR UPDATE OF plain, watched",
    "update by ctid": "SELECT set_config('my.rows', array_agg(ctid)::text, true) IS NULL FROM plain; "
                      f"UPDATE plain SET v = 1 WHERE ctid = ANY (current_setting('my.rows')::tid[]); {TOTALS}",
    "insert periods": f"INSERT INTO periods {PERIODS}",
    "update with a trigger": "UPDATE watched SET v = 1",
    "delete with a trigger": "DELETE FROM watched",
    "update": "UPDATE plain SET v = 1",
    "update indexed": f"UPDATE parent SET n = n + 1, t = t || 'x' WHERE k <= {ROWS}",
    "update keys": "UPDATE plain SET k = -k",
    "update by unique keys": f"UPDATE parent SET n = 0 WHERE u = ANY ({UNIQUES})",
    "update references": "UPDATE child SET k = k + 1",
    "update parents": f"UPDATE parent SET k = -k WHERE k <= {ROWS}",
    "update from": "UPDATE plain SET v = n FROM parent WHERE parent.u = plain.u",
    "delete": "DELETE FROM plain",
    "delete with cascade": f"DELETE FROM parent WHERE k <= {ROWS}",
    "delete with set null": f"DELETE FROM parent WHERE k BETWEEN {ROWS + 1} AND {2 * ROWS}",
    "merge": f"MERGE INTO plain USING {SERIES} ON k = 2 * g WHEN MATCHED THEN UPDATE SET v = g WHEN NOT MATCHED THEN INSERT VALUES (-g)",
    "copy a table": "CREATE TABLE copied AS TABLE parent",
    "create an index": "CREATE INDEX ON plain (u)",
    "add a unique key": "ALTER TABLE plain ADD UNIQUE (u)",
    "add a deferrable key": "ALTER TABLE plain ADD UNIQUE (u) DEFERRABLE",
    "add a foreign key": "ALTER TABLE plain ADD FOREIGN KEY (u) REFERENCES parent (u)",
    "add a check": "ALTER TABLE plain ADD CHECK (v = 0)",
    "change a type": "ALTER TABLE parent ALTER n TYPE bigint",
    "check indexes": "REINDEX TABLE parent",
    "analyze": "ANALYZE parent",
}
# What is fetched ahead must be what each read would have seen.
READS = ("unique keys", "prefixes of a key", "join by unique key")
CHANGES = "UPDATE parent SET n = n + 1 WHERE k <= 300; DELETE FROM pairs WHERE b BETWEEN 100 AND 400"
for read in READS:
    STATEMENTS[f"{read} under a policy"] = f"SET LOCAL ROLE reader; {STATEMENTS[read]}"
    STATEMENTS[f"{read} after writes"] = f"{CHANGES}; {STATEMENTS[read]}"
    STATEMENTS[f"{read} with little memory"] = f"SET LOCAL work_mem = '64kB'; {STATEMENTS[read]}"
REFUSED = {  # by a row in the middle of a batch
    "overlapping periods": (f"INSERT INTO periods {PERIODS}; INSERT INTO periods SELECT -g, int4range(700 - g, 701 - g) * "
                            "CASE g WHEN 40 THEN int4range(0, 700) ELSE 'empty' END FROM generate_series(1, 100) g", "23P01"),
    "a row met twice": ("INSERT INTO plain SELECT g % 40 FROM generate_series(1, 41) g ON CONFLICT (k) DO UPDATE SET v = 1", "21000"),
    "a row met after its update": (f"INSERT INTO plain SELECT 1 + g / 2, g FROM {SERIES} ON CONFLICT (k) DO UPDATE SET v = 1 "
                                   "WHERE excluded.u = 900", "21000"),
    "a new key twice": (f"INSERT INTO plain SELECT -least(g, {ROWS - 1}) FROM {SERIES} ON CONFLICT (k) DO UPDATE SET v = 1", "21000"),
    "an entry that fails": (f"CREATE INDEX ON plain ((1000 / u)); INSERT INTO plain SELECT -g, g - 1500 FROM {SERIES} ON CONFLICT DO NOTHING", "22012"),
    "a taken key beside a NULL": ("ALTER TABLE plain ADD UNIQUE (u); UPDATE plain SET u = NULL WHERE k < 9; "
                                  "INSERT INTO plain SELECT generate_series(1, 8) ON CONFLICT (u) DO UPDATE SET v = 1", "23505"),
    "a duplicate": ("UPDATE plain SET u = -2000 WHERE k = 2001; ALTER TABLE plain ADD UNIQUE (u) DEFERRABLE", "23505"),
}


def outcome(client, text, sqlstate):
    """The rows and the command tags. The changes are rolled back."""
    answer = client.run(f"BEGIN; {text}")
    client.rows("ROLLBACK")
    expect(wire.error_of(answer) == sqlstate, f"{text[:200]}: {answer[-2:]}")
    return [message.body for message in answer if message.kind in "DC"]


def compare_and_count(cluster):
    calls = {}
    with cluster.leader().connect() as sharded, cluster.leader().connect() as whole:
        whole.rows("CREATE ROLE reader; CREATE SCHEMA whole; GRANT USAGE ON SCHEMA whole TO reader; SET search_path = whole")
        whole.rows(TABLES.format(""))
        sharded.rows(TABLES.format("WITH (shards = 3, replicas = 1)"))
        cluster.await_shards("count(DISTINCT leader) = 3")
        for name, (text, sqlstate) in ({name: (text, None) for name, text in STATEMENTS.items()} | REFUSED).items():
            wanted = outcome(whole, text, sqlstate)
            for way, settings in WAYS.items():
                sharded.rows(settings)
                before = cluster.row_calls()
                expect_equal(outcome(sharded, text, sqlstate), wanted)
                calls[f"{name}, {way}"] = cluster.row_calls() - before
    return calls


def read_on_a_follower_and_in_the_past(cluster):
    texts = [STATEMENTS[read] for read in READS]
    with cluster.leader().connect() as whole, cluster.roles()[1].connect() as client:
        whole.rows("SET search_path = whole")
        client.rows(WAYS["fetched"])
        old = [whole.rows(text) for text in texts]
        then = whole.value("SELECT clock_timestamp()")
        for each in (whole, client):
            each.rows(CHANGES)
        new = [whole.rows(text) for text in texts]
        expect(all(before != after for before, after in zip(old, new, strict=True)), "the changes do not show")
        expect_equal([client.rows(text) for text in texts], new)
        client.rows(f"SET dbaspot.read_timestamp = '{then}'")
        expect_equal([client.rows(text) for text in texts], old)


def cancel_a_long_join(cluster):
    with cluster.leader().connect() as client:
        client.rows(f"{WAYS['fetched']}; SET enable_hashjoin = off; SET statement_timeout = 300")
        expect_error(client, "SELECT sum(n) FROM generate_series(1, 1000000000) g JOIN parent ON u = -g", "57014")
        client.rows("RESET statement_timeout")
        expect_equal(client.value("SELECT sum(k) FROM generate_series(1, 100) g JOIN parent ON u = -g"), "5050")


def meet_another_transaction(cluster):
    """A batch that meets a locked row waits for it, and then sees what its holder has done."""
    rows = "INSERT INTO few SELECT g, 1 FROM generate_series(1, 6) g"
    for node in cluster.roles()[:2]:
        with node.connect() as client, cluster.roles()[2].connect() as other:
            def after(change, text, client=client, other=other):
                other.rows(f"DELETE FROM few; {rows} WHERE g < 6")
                other.rows(f"BEGIN; {change}")
                answer = BACKGROUND.submit(client.rows, text)
                wait_for(lambda: other.value(f"SELECT pg_blocking_pids({client.pid})") == f"{{{other.pid}}}", text)
                other.rows("COMMIT")
                return "".join(value for value, in answer.result())

            client.rows("CREATE TABLE IF NOT EXISTS few (k int PRIMARY KEY, v int) WITH (shards = 3, replicas = 1)")
            update, delete = "UPDATE few SET v = 5 WHERE k = 3", "DELETE FROM few WHERE k = 3"
            upsert = f"{rows} ON CONFLICT (k) DO UPDATE SET v = few.v + 1 RETURNING v"
            expect_equal(after(update, upsert), "226221")
            expect_equal(after(delete, upsert), "221221")
            expect_equal(after(delete, f"{rows} ON CONFLICT DO NOTHING RETURNING k"), "36")
            expect_equal(after(update, "SELECT v FROM few ORDER BY k FOR UPDATE"), "11511")
            expect_equal(after(delete, "SELECT k FROM few ORDER BY k FOR UPDATE"), "1245")
            unlocked = "SELECT count(*) FROM (SELECT FROM few FOR UPDATE SKIP LOCKED) free"
            for text, free in (("SELECT FROM few FOR SHARE", "0"), (f"{rows} ON CONFLICT DO NOTHING", "4"),
                               (f"{rows} ON CONFLICT (k) DO UPDATE SET v = 0 WHERE few.k = 1", "0")):
                client.rows(f"BEGIN; {text}")
                expect_equal((text, other.value(unlocked)), (text, free))
                client.rows("ROLLBACK")


def count_calls_around_a_locked_row(cluster):
    """The rows before and behind it still travel in batches. Below a LIMIT, no more are locked than on one server."""
    calls = {}
    with cluster.leader().connect() as client, cluster.leader().connect() as other:
        def count_locked():
            return ROWS - int(other.value("SELECT count(*) FROM (SELECT FROM plain FOR UPDATE SKIP LOCKED) free"))
        upsert = f"INSERT INTO plain SELECT g FROM {SERIES} ON CONFLICT (k) DO UPDATE SET v = plain.v RETURNING v"
        for turn, text in enumerate((upsert, "SELECT v FROM plain FOR UPDATE", "UPDATE plain SET v = v RETURNING v"), 1):
            other.rows("BEGIN; UPDATE plain SET v = v + 1 WHERE k = 1234")
            before = cluster.row_calls()
            answer = BACKGROUND.submit(client.rows, f"BEGIN; {text}")
            wait_for(lambda: other.value(f"SELECT pg_blocking_pids({client.pid})") == f"{{{other.pid}}}", text)
            other.rows("COMMIT")
            expect_equal(sorted(answer.result()), [["0"]] * (ROWS - 1) + [[str(turn)]])
            calls[f"{text[:6]} around a locked row"] = cluster.row_calls() - before
            client.rows("ROLLBACK")
        locked = "SELECT k FROM plain ORDER BY k FOR UPDATE"
        for text, count in ((f"{locked} OFFSET 7 LIMIT 100", 107), (f"SELECT FROM ({locked} LIMIT 100) a WHERE k % 2 = 0 LIMIT 10", 20),
                            (f"SELECT generate_series(k, k + 9) FROM ({locked} LIMIT 100) a LIMIT 30", 3)):
            client.rows(f"BEGIN; {text}")
            expect_equal([text, count_locked()], [text, count])
            client.rows("ROLLBACK")
    return calls


def test_rows_travel_in_batches(program):
    with ShardedCluster(program, 0, (*STEADY, "--version-retention", "10min")) as cluster:
        for _ in range(3):
            cluster.add(http=True)
        cluster.settle()
        calls = compare_and_count(cluster)
        read_on_a_follower_and_in_the_past(cluster)
        cancel_a_long_join(cluster)
        meet_another_transaction(cluster)
        calls |= count_calls_around_a_locked_row(cluster)
    expect(calls["keys, fetched"] > 0, "no call was counted")
    expect_equal({name: count for name, count in calls.items() if count > CALLS_MAX}, {})


if __name__ == "__main__":
    wire.main()
