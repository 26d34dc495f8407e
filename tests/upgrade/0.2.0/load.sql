-- SPDX-License-Identifier: Apache-2.0
-- What this release stores that d8af045 could not, as far as PostgreSQL 15 can too, and then all that d8af045 could.
CREATE EXTENSION ltree;
CREATE EXTENSION intarray;
CREATE EXTENSION cube;
CREATE EXTENSION earthdistance;
CREATE TYPE floatrange AS RANGE (subtype = float8);
CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
CREATE VIEW specimen_source AS
SELECT g AS id, ('Name' || g) COLLATE caseless AS name, ('top.n' || g)::ltree AS path, 'top.*{1}'::lquery AS pattern,
       'top & !n2'::ltxtquery AS words, (g || '&!7')::query_int AS numbers, cube(ARRAY[g, 1]::float8[], ARRAY[g + 1, 2]::float8[]) AS block,
       ll_to_earth(0, 0) AS place, point(g, 0.5) AS dot, box(point(0, 0), point(g, g)) AS frame, circle(point(1, 2), g) AS ring,
       polygon '((0,0),(1,0),(0,1))' AS shape, path '[(0,0),(1,1)]' AS track, lseg '[(0,0),(2,2)]' AS segment, line '{1,-1,0}' AS axis,
       floatrange(g, g + 0.5) AS span, floatmultirange(floatrange(0, 0.5), floatrange(g, NULL)) AS spans,
       pg_snapshot '10:20:12,15' AS snapshot, txid_snapshot '3:9:4' AS old_snapshot, pg_lsn '1/0' + g AS lsn,
       '"C"'::regcollation AS sorting, ('<a>' || g || '</a>')::xml AS markup, ('10.0.0.' || g)::inet AS host
FROM generate_series(1, 30) g;
CREATE TABLE specimen AS SELECT * FROM specimen_source WHERE id <= 20;
ALTER TABLE specimen ADD PRIMARY KEY (id), ADD UNIQUE (name), ADD UNIQUE (path), ADD EXCLUDE USING gist (span WITH &&);
CREATE INDEX ON specimen USING hash (lsn);
CREATE STATISTICS specimen_sums ON (id + 1), lsn FROM specimen;
\if :{?dbaspot}
ALTER TABLE specimen SET (tier = columns);
\endif

CREATE TABLE animal (id int CHECK (id > 0), kind text DEFAULT 'animal', CONSTRAINT small CHECK (id < 10) NO INHERIT);
CREATE TABLE bird (wings int) INHERITS (animal);
INSERT INTO animal VALUES (1);
INSERT INTO bird VALUES (20, 'bird', 2);

CREATE TYPE pair AS (a int, b text);
CREATE TABLE typed OF pair (PRIMARY KEY (a));
INSERT INTO typed VALUES (1, 'one');
CREATE VIEW spelled AS SELECT ROW(1, 'b')::pair::text AS before_cast;
CREATE FUNCTION spell(pair) RETURNS text LANGUAGE sql IMMUTABLE AS $$ SELECT 'a pair' $$;
CREATE CAST (pair AS text) WITH FUNCTION spell(pair);

CREATE FUNCTION hash_digit(int, int8) RETURNS int8 LANGUAGE sql IMMUTABLE AS 'SELECT ($1 % 10)::int8';
CREATE OPERATOR FAMILY digits USING hash;
CREATE OPERATOR CLASS digit_ops FOR TYPE int USING hash FAMILY digits AS OPERATOR 1 =, FUNCTION 2 hash_digit(int, int8);
CREATE TABLE hashed (n numeric) PARTITION BY HASH (n);
CREATE TABLE hashed_0 PARTITION OF hashed FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE hashed_1 PARTITION OF hashed FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO hashed SELECT g / 2.0 FROM generate_series(1, 8) g;
CREATE TABLE ranged (s text) PARTITION BY RANGE (s text_pattern_ops);
CREATE TABLE ranged_upper PARTITION OF ranged FOR VALUES FROM ('A') TO ('a');
CREATE TABLE ranged_rest PARTITION OF ranged DEFAULT;
INSERT INTO ranged VALUES ('Zoo'), ('bee');

CREATE FOREIGN DATA WRAPPER bare;
CREATE SERVER nowhere FOREIGN DATA WRAPPER bare OPTIONS (place 'far');
CREATE FOREIGN TABLE remote (a int OPTIONS (name 'A') DEFAULT 3 CHECK (a > 0), gone int) SERVER nowhere;
ALTER FOREIGN TABLE remote DROP gone;

\ir ../d8af045/load.sql
INSERT INTO specimen SELECT * FROM specimen_source WHERE id > 20;
