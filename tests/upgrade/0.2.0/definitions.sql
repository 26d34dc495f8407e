-- SPDX-License-Identifier: Apache-2.0
-- Definitions that release 0.2.0 accepts and later releases refuse as new statements.
-- Part 1 runs on 0.2.0. Part 2 runs after the upgrade; "-- => " gives the rows of the preceding statement (psql -At).

-- PART 1
CREATE SCHEMA lenient;
SET search_path = lenient;
CREATE TABLE docs (id int PRIMARY KEY, s text, j json, l int[]);
INSERT INTO docs VALUES (1, 'a', '{"k": 1}', '{1}'), (2, 'b', '{"k": 1}', '{2}');
CREATE VIEW distinct_json AS SELECT DISTINCT j FROM docs;
CREATE VIEW grouped_json AS SELECT j, count(*) AS n FROM docs GROUP BY j ORDER BY j;
CREATE VIEW united_json AS SELECT j FROM docs UNION SELECT j FROM docs;
CREATE MATERIALIZED VIEW kept_json AS SELECT DISTINCT j FROM docs;
CREATE VIEW sets AS SELECT generate_series(1, 2) = 1 AND true AS b;
CREATE VIEW outer_grouping AS SELECT (SELECT GROUPING(id + 1)) AS g FROM docs GROUP BY ROLLUP (id + 1);
CREATE VIEW collations AS SELECT s COLLATE "C" || s COLLATE "POSIX" AS c FROM docs;
CREATE VIEW outer_tableoid AS SELECT count(*) AS n FROM docs, (VALUES (1)) v JOIN (VALUES (2)) w ON tableoid = 'docs'::regclass;
CREATE FUNCTION same_rows() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) AS n FROM lenient.docs a, lenient.docs b WHERE ROW(a.*) = ROW(b.*)';
CREATE FUNCTION in_sql() RETURNS bigint LANGUAGE sql STABLE AS 'SELECT count(DISTINCT j) FROM lenient.docs';
CREATE FUNCTION in_table() RETURNS SETOF json LANGUAGE sql STABLE AS 'SELECT DISTINCT j FROM lenient.docs';
CREATE FUNCTION in_line(t text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT t COLLATE "C" || t COLLATE "POSIX"';
CREATE FUNCTION in_atomic() RETURNS bigint BEGIN ATOMIC SELECT count(DISTINCT j) FROM docs; END;
CREATE FUNCTION in_plpgsql() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(DISTINCT j) FROM lenient.docs); END';

CREATE ROLE lenient_reader;
GRANT USAGE ON SCHEMA lenient TO lenient_reader;
CREATE TABLE guarded (id int);
INSERT INTO guarded VALUES (1), (2);
GRANT SELECT ON guarded, docs TO lenient_reader;
ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
CREATE POLICY few ON guarded USING (id <= (SELECT count(DISTINCT j) FROM docs));

CREATE FUNCTION mark() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.s := NEW.s || ''!''; RETURN NEW; END';
CREATE TABLE whole (id int, s text CHECK (s COLLATE "C" <> '' COLLATE "POSIX"), j json, l int[],
                    shown text GENERATED ALWAYS AS (l::text) STORED) PARTITION BY LIST (id);
CREATE UNIQUE INDEX ON whole (id, (l::text));
CREATE TRIGGER marks BEFORE UPDATE ON whole FOR EACH ROW WHEN (OLD.s COLLATE "C" <> NEW.s COLLATE "POSIX") EXECUTE FUNCTION mark();
CREATE TABLE part1 PARTITION OF whole FOR VALUES IN (1);
INSERT INTO whole VALUES (1, 'a', '{}', '{1}');
CREATE TABLE watched (s text, j json);
INSERT INTO watched VALUES ('a', '{}');
CREATE TRIGGER marks BEFORE UPDATE ON watched FOR EACH ROW WHEN (ROW(OLD.*) IS DISTINCT FROM ROW(NEW.*)) EXECUTE FUNCTION mark();
CREATE INDEX docs_list ON docs ((l::text));
CREATE DOMAIN filled AS text CHECK (VALUE COLLATE "C" <> '' COLLATE "POSIX");

CREATE TYPE mood AS ENUM ('ok');
CREATE FUNCTION label(mood) RETURNS text LANGUAGE sql IMMUTABLE AS $$SELECT 'fine'$$;
CREATE CAST (mood AS text) WITH FUNCTION label;
CREATE TABLE moods (id int, s text DEFAULT 'ok'::mood, m mood DEFAULT 'ok', g text GENERATED ALWAYS AS (m) STORED);
CREATE FUNCTION add_mood() RETURNS text LANGUAGE sql AS $$INSERT INTO lenient.moods (id, s) VALUES (9, 'ok'::lenient.mood) RETURNING s$$;

CREATE TYPE point AS ENUM ('north');
CREATE DOMAIN money AS numeric(6, 3);
CREATE TABLE shadowed (m money DEFAULT 1::money CHECK (m > 0::money), p point DEFAULT 'north'::point);
CREATE VIEW doubled AS SELECT (m * 2)::money AS m, 'north'::point AS p FROM shadowed;
CREATE FUNCTION heading() RETURNS text LANGUAGE sql AS $$SELECT 'north'::point::text$$;
CREATE FUNCTION price() RETURNS text LANGUAGE plpgsql AS $$BEGIN RETURN 1.5::money::text; END$$;

CREATE TABLE two_keys (id int PRIMARY KEY);
ALTER TABLE two_keys ADD UNIQUE (id) DEFERRABLE;
CREATE FUNCTION add_key() RETURNS int LANGUAGE sql AS 'INSERT INTO lenient.two_keys VALUES (1) ON CONFLICT (id) DO NOTHING RETURNING id';

CREATE SCHEMA lenient_published;
CREATE TABLE lenient_published.t (id int PRIMARY KEY);
CREATE TABLE listed (id int PRIMARY KEY, s text);
CREATE PUBLICATION lenient_mixed FOR TABLES IN SCHEMA lenient_published, TABLE listed (id);

-- PART 2
SET search_path = lenient;
SELECT * FROM distinct_json;
-- => {"k": 1}
SELECT * FROM grouped_json;
-- => {"k": 1}|2
SELECT * FROM united_json;
-- => {"k": 1}
REFRESH MATERIALIZED VIEW kept_json;
SELECT * FROM kept_json;
-- => {"k": 1}
SELECT count(*), count(*) FILTER (WHERE b) FROM sets;
-- => 2|1
SELECT count(*), sum(g) FROM outer_grouping;
-- => 3|1
SELECT count(*), sum(length(c)) FROM collations;
-- => 2|4
SELECT * FROM outer_tableoid, same_rows();
-- => 2|2
SELECT count(*) FROM pg_views WHERE schemaname = 'lenient' AND definition LIKE '%SELECT%';
-- => 8
SELECT in_sql(), (SELECT count(*) FROM in_table()), in_line('a'), in_atomic(), in_plpgsql();
-- => 1|1|aa|1|1
ALTER POLICY few ON guarded WITH CHECK (true);
SET ROLE lenient_reader;
SELECT * FROM guarded;
-- => 1
RESET ROLE;
CREATE TABLE part2 PARTITION OF whole FOR VALUES IN (2);
INSERT INTO whole VALUES (2, 'a', '{}', '{2}') RETURNING shown;
-- => {2}
UPDATE whole SET s = 'b' WHERE id = 2 RETURNING s;
-- => b!
UPDATE watched SET j = '[]' RETURNING s;
-- => a!
REINDEX TABLE docs;
VACUUM FULL docs;
ALTER TABLE docs ADD extra float8 DEFAULT random();
SELECT id FROM docs WHERE l::text = '{2}';
-- => 2
SELECT 'a'::filled;
-- => a
INSERT INTO moods (id) VALUES (1) RETURNING s, g;
-- => ok|ok
SELECT add_mood();
-- => ok
INSERT INTO shadowed DEFAULT VALUES;
SELECT * FROM doubled;
-- => 2.000|north
SELECT heading(), price();
-- => north|1.500
SELECT add_key();
-- => 1
ALTER PUBLICATION lenient_mixed ADD TABLE docs;
ALTER PUBLICATION lenient_mixed SET (publish = 'insert');
SELECT string_agg(tablename || attnames::text, ' ' ORDER BY tablename) FROM pg_publication_tables WHERE pubname = 'lenient_mixed' AND tablename <> 'docs';
-- => listed{id} t{id}
