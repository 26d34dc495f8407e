#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Index files and pending deletions in a cluster: on replicas, after a failover, during an upgrade, and when their
table becomes sharded.

    tests/shard/inverted_test.py DBASPOT [TEST...]
"""

import sys

sys.dont_write_bytecode = True

from sharded import ShardedCluster, expect, expect_equal, wait_for, wire

ROWS = 3000
TABLE = f"""CREATE TABLE t (k int PRIMARY KEY, tags int[]) WITH (reference = true);
            INSERT INTO t SELECT i, ARRAY(SELECT generate_series(i, i + 19)) FROM generate_series(1, {ROWS}) i"""
INDEX = "CREATE INDEX by_tag ON t USING gin (tags)"
SEARCH = "SELECT k FROM t WHERE tags @> '{100}' ORDER BY k"
ODD = [[str(key)] for key in range(81, 101, 2)]


def files(node):
    """The table is too small for any."""
    return list((node.data / "ros").glob("*.parquet"))


def expect_odd_rows(cluster):
    expect_equal(cluster.rows(SEARCH), ODD)
    cluster.rows("REINDEX (VERIFY) INDEX by_tag")


def has_pending_deletions(cluster):
    """Only then does an uncommitted insert of a deleted key stand in the way of cleaning."""
    with cluster.leader().connect() as writer, cluster.leader().connect() as client:
        writer.rows("BEGIN; INSERT INTO t VALUES (2, NULL)")
        client.rows("SET lock_timeout = '200ms'")
        return wire.error_of(client.run("VACUUM (ONLY_INDEXES) t")) == "55P03"


def test_replicas_and_failover(program):
    with ShardedCluster(program, flags=("--autovacuum", "off")) as cluster:
        leader, *others = cluster.roles()
        for text in TABLE, INDEX, "DELETE FROM t WHERE k % 2 = 0":
            leader.rows(text)
        late = cluster.add()  # it starts from a snapshot
        for node in *others, late:
            wait_for(lambda node=node: node.local(SEARCH) == ODD and files(node), "the index on a replica")
        leader.kill()
        expect_odd_rows(cluster)
        expect(has_pending_deletions(cluster), "the deletions were not deferred")
        cluster.rows("VACUUM t")
        expect(not has_pending_deletions(cluster), "VACUUM has left deletions")
        expect_odd_rows(cluster)
        leader.start().ready()
        cluster.settle()
        cluster.stop()
        cluster.expect_equal(cluster.nodes)


def test_the_new_format_waits_for_finalizing(program):
    with ShardedCluster(program, size=0, flags=("--autovacuum", "off")) as cluster:
        node = cluster.add("--cluster-protocol-max", "18")
        node.stop()
        node.flags = ()
        node.start().ready()
        for text in TABLE, INDEX, "DELETE FROM t WHERE k % 2 = 0", "VACUUM (ANALYZE) t", "INSERT INTO t VALUES (2, '{1}')",\
                "DELETE FROM t WHERE k = 2":
            node.rows(text)
        expect(not files(node) and not has_pending_deletions(cluster), "the new format is written before finalizing")
        wait_for(lambda: node.rows("SELECT newest_protocol > 18 FROM dbaspot.nodes") == [["t"]], "the new protocol's offer")
        node.admin("finalize")
        wait_for(lambda: node.rows("VACUUM t") or files(node), "the old entries' move")
        node.rows("INSERT INTO t VALUES (2, '{1}'); DELETE FROM t WHERE k = 2")
        expect(has_pending_deletions(cluster), "deletions are not deferred after finalizing")
        expect_odd_rows(cluster)


def test_a_table_becomes_sharded_with_pending_deletions(program):
    with ShardedCluster(program, flags=("--autovacuum", "off")) as cluster:
        node = cluster.leader()
        for text in TABLE.replace(" WITH (reference = true)", ""), INDEX, "DELETE FROM t WHERE k % 2 = 0":
            node.rows(text)
        node.rows("ALTER DATABASE postgres SET dbaspot.placement = auto")
        cluster.await_shards("count(*) > 0")
        expect_odd_rows(cluster)
        node.rows("INSERT INTO t VALUES (100, '{99}')")
        expect(has_pending_deletions(cluster), "they were not copied")
        cluster.rows("VACUUM (ONLY_INDEXES) t")
        expect(not has_pending_deletions(cluster), "VACUUM has left deletions")
        expect_odd_rows(cluster)
        expect_equal(cluster.rows("SELECT k FROM t WHERE tags @> '{99}' AND k > 98 ORDER BY k"), [["99"], ["100"]])
        cluster.rows("DROP INDEX IF EXISTS by_tag; " + INDEX)
        expect_odd_rows(cluster)


def test_the_nearest_shapes_of_a_sharded_table(program):
    with ShardedCluster(program) as cluster:
        cluster.rows("CREATE TABLE t (k int PRIMARY KEY, c circle) WITH (shards = 3)")
        cluster.rows("CREATE INDEX near ON t USING gist (c)")
        cluster.rows("INSERT INTO t SELECT i, circle(point(i * 7919 % 1009, i % 997), i % 3) FROM generate_series(1, 8000) i")
        cluster.rows("ANALYZE t")
        query = "SELECT k FROM t ORDER BY (c <-> point(500, 500)) {}, k LIMIT 4 {}"
        for node in cluster.roles()[:2]:
            with node.connect() as client:
                client.rows("SET dbaspot.fast_paths = force")
                expect("near" in str(client.rows("EXPLAIN " + query.format("", ""))), "the index is not used")
                for locking in "", "FOR UPDATE":
                    expect_equal(client.rows(query.format("", locking)), client.rows(query.format("+ 0", "")))


def test_ties_locks_and_joins_search_a_sharded_table(program):
    """They read about as many entries as the search with a plain LIMIT, and do not scan the table."""
    with ShardedCluster(program) as cluster:
        cluster.rows("CREATE TABLE t (k int PRIMARY KEY, p point) WITH (shards = 3); CREATE INDEX near ON t USING gist (p)")
        cluster.rows("CREATE TABLE owner (k int PRIMARY KEY, name text) WITH (shards = 3)")
        cluster.rows("INSERT INTO t SELECT i, point(hashint4(i) / 2e6, hashint4(-i) / 2e6) FROM generate_series(1, 40000) i")
        cluster.rows("INSERT INTO owner SELECT i, 'n' || i % 7 FROM generate_series(1, 40000) i WHERE i % 5 > 0; ANALYZE")
        counts = "SELECT pg_stat_get_xact_numscans('t'::regclass), pg_stat_get_xact_tuples_returned('near'::regclass)"

        def entries_read(client, source, rest):
            queries = [f"SELECT k FROM {source} ORDER BY (p <-> point({x}, 91)) {{}} {rest}" for x in (-333, 7, 347)]
            wanted = [client.rows(query.format("+ 0")) for query in queries]
            scans, entries = client.rows(f"BEGIN; {counts}")[0]
            expect_equal([client.rows(query.format("")) for query in queries], wanted)
            after = client.rows(f"{counts}; COMMIT")[0]
            expect(after[0] == scans, f"{source} {rest} scans the table")
            return int(after[1]) - int(entries)

        with cluster.roles()[1].connect() as client:
            for source in "t", "t JOIN owner USING (k)", "t LEFT JOIN owner USING (k)":
                plain = entries_read(client, source, "LIMIT 10")
                for rest in ", k LIMIT 10", "FETCH FIRST 10 ROWS WITH TIES", "LIMIT 10 FOR UPDATE OF t":
                    entries = entries_read(client, source, rest)
                    expect(0 < entries <= 1.5 * plain, f"{source} {rest}: {entries} entries, against {plain}")


def test_rounds_on_shards_do_not_see_the_writes_of_their_statement(program):
    with ShardedCluster(program) as cluster:
        cluster.rows("CREATE TABLE t (k int PRIMARY KEY, p point) WITH (shards = 3); CREATE INDEX near ON t USING gist (p)")
        cluster.rows("INSERT INTO t SELECT i, point(i % 100, i / 100) FROM generate_series(1, 9999) i; ANALYZE")
        nearest = "SELECT k FROM t ORDER BY (p <-> point(50.1, 50.2)) {}, k LIMIT 20 FOR UPDATE SKIP LOCKED"
        with cluster.roles()[0].connect() as other, cluster.roles()[1].connect() as client:
            other.rows("BEGIN; SELECT FROM t WHERE k % 7 > 0 AND p <-> point(50, 50) < 12 FOR UPDATE")
            client.rows("SET dbaspot.fast_paths = force")
            wanted, search = client.rows(nearest.format("+ 0")), nearest.format("")
            expect("near" in str(client.rows(f"EXPLAIN {search}")), "the index is not used")
            client.rows(f"BEGIN; DECLARE c CURSOR FOR {search}")
            found = client.rows("FETCH 1 FROM c")
            client.rows("INSERT INTO t SELECT -i, point(50, 50) FROM generate_series(1, 50) i")
            expect_equal(found + client.rows("FETCH ALL FROM c; ROLLBACK"), wanted)
            for statement in (f"INSERT INTO t SELECT -k, point(50, 50) FROM ({search}) n RETURNING -k",
                              f"UPDATE t SET p = point(900, 900) FROM ({search}) n WHERE t.k = n.k RETURNING t.k"):
                expect_equal(sorted(client.rows(f"BEGIN; {statement}; ROLLBACK")), sorted(wanted))


if __name__ == "__main__":
    wire.main()
