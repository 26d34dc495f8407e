#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Routines, types, indexes, partitions, foreign tables and large values work after a failover and after a restore.

    tests/backup/objects_test.py DBASPOT
"""

from fixture import STEADY, Cluster, case, expect, sql, wire

SCHEMA = """
CREATE EXTENSION citext; CREATE EXTENSION hstore; CREATE EXTENSION btree_gist; CREATE EXTENSION file_fdw;
CREATE TYPE pair AS (name citext, tags hstore);
CREATE COLLATION numbers (provider = icu, locale = 'en-u-kn');
CREATE TABLE doc (id int PRIMARY KEY, n int, body text, p pair, j jsonb, words tsvector) PARTITION BY HASH (id);
CREATE TABLE doc0 PARTITION OF doc FOR VALUES WITH (MODULUS 1, REMAINDER 0);
CREATE INDEX ON doc USING gin (j, words);
CREATE TABLE booking (room int, during int4range, EXCLUDE USING gist (room WITH =, during WITH &&));
CREATE TABLE spread (id int PRIMARY KEY, n int, body text) WITH (shards = 2);
CREATE FUNCTION book() RETURNS trigger LANGUAGE plpgsql
  AS 'BEGIN INSERT INTO booking VALUES (1, int4range(OLD.n, NEW.n)); RETURN NEW; END';
CREATE TRIGGER book AFTER UPDATE ON doc FOR EACH ROW EXECUTE FUNCTION book();
CREATE FUNCTION plus(int, int) RETURNS int RETURN $1 + $2;
CREATE OPERATOR <+> (leftarg = int, rightarg = int, function = plus);
CREATE AGGREGATE total(int) (sfunc = plus, stype = int, initcond = '0');
CREATE PROCEDURE bump() LANGUAGE sql AS 'UPDATE doc SET n = n <+> 1; UPDATE spread SET n = n + 1';
CREATE SERVER files FOREIGN DATA WRAPPER file_fdw;
CREATE FOREIGN TABLE outside (n int) SERVER files OPTIONS (filename '%s', format 'csv');
INSERT INTO doc VALUES (1, 0, repeat('d', 50000), ('Ada', 'a=>b'), '[7]', to_tsvector('running'));
INSERT INTO spread VALUES (1, 0, repeat('s', 50000));
SELECT lo_from_bytea(1, repeat('l', 50000)::bytea)
"""
USE = """
CALL bump(); INSERT INTO booking VALUES (1, '[0,9)') ON CONFLICT DO NOTHING;
SELECT doc.n, spread.n, (SELECT total(room) FROM booking) FROM doc, spread, outside
WHERE j @> '7' AND words @@ 'run' AND (p).name = 'ADA' AND (p).tags ? 'a' AND 'a9' < 'a10' COLLATE numbers
  AND doc.body = repeat('d', outside.n) AND spread.body = repeat('s', 50000) AND lo_get(1) = repeat('l', 50000)::bytea
"""


@case
def test_objects_survive(site):
    (site.root / "outside.csv").write_text("50000\n")
    with Cluster(site.program, flags=(*STEADY, "--log-segment-size", "2MB", "--cluster-timeout", "30s")) as cluster:
        leader = cluster.leader()
        expect(sql(leader, SCHEMA % (site.root / "outside.csv"), USE) == [["1"] * 3], "before the failover")
        site.backup(leader)
        leader.kill()
        expect(sql(cluster.leader(), USE) == [["2"] * 3], "after the failover")
    expect(site.restored(USE) == [["2"] * 3], "after the restore")


if __name__ == "__main__":
    wire.main()
