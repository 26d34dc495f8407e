-- SPDX-License-Identifier: Apache-2.0
-- Indexes on functions whose results release 0.2.0 got wrong, and definitions that it read in another way.
-- Part 1 runs on 0.2.0. Part 2 runs after the upgrade; "-- => " gives the rows of the preceding statement (psql -At).

-- PART 1
CREATE TABLE word (id int PRIMARY KEY, c text COLLATE "C", d text);
INSERT INTO word SELECT i, 'É' || i, 'Straße ' || i || 'e5abc' FROM generate_series(1, 3000) i;
CREATE FUNCTION words(text) RETURNS tsvector IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN to_tsvector('simple', $1); END$$;
CREATE UNIQUE INDEX lowered ON word (lower(c));
CREATE INDEX unchanged ON word (lower(d));
CREATE INDEX folded ON word (casefold(d COLLATE "de-x-icu"));
CREATE INDEX foreign_letters ON word (id) WHERE c !~ '^\w+$';
CREATE INDEX parsed ON word USING gin (to_tsvector('english', d));
CREATE INDEX parsed_by_function ON word USING gin (words(d));
ANALYZE word;
-- This index cannot be rebuilt, since two of its keys become equal.
CREATE TABLE street (name text COLLATE "de-x-icu");
INSERT INTO street SELECT 'Weg ' || i FROM generate_series(1, 3000) i UNION ALL VALUES ('Straße'), ('STRASSE');
CREATE UNIQUE INDEX ON street (casefold(name));
ANALYZE street;
CREATE TYPE pair AS (a int, b int);
CREATE VIEW whole_elements AS SELECT (x).b, y FROM unnest(ARRAY[(1, 2)::pair], ARRAY[3]) u (x, y);
CREATE VIEW whole_row AS SELECT (v.column1).b FROM unnest(ARRAY[(1, 2)::pair]) t, LATERAL (VALUES (t.*)) v;
CREATE DATABASE english TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en-US';
\c english
CREATE TABLE doc (id int, j jsonb PRIMARY KEY);
INSERT INTO doc SELECT i, to_jsonb((ARRAY['a', 'B'])[i % 2 + 1] || i) FROM generate_series(1, 3000) i;
CREATE INDEX early ON doc (id) WHERE j < '"b"';
ANALYZE doc;

-- PART 2
CREATE FUNCTION reads(query text, index text) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE line text;
BEGIN
    FOR line IN EXECUTE 'EXPLAIN ' || query LOOP
        IF line ~ ('\m' || index || '\M') THEN RETURN true; END IF;
    END LOOP;
    RETURN false;
END$$;
SELECT id, reads($$SELECT id FROM word WHERE lower(c) = 'É7'$$, 'lowered') FROM word WHERE lower(c) = 'É7';
-- => 7|t
SELECT id, reads($$SELECT id FROM word WHERE lower(d) = 'x'$$, 'unchanged') FROM word WHERE lower(d) = 'straße 7e5abc';
-- => 7|t
SELECT id, reads($$SELECT id FROM word WHERE casefold(d COLLATE "de-x-icu") = 'x'$$, 'folded')
FROM word WHERE casefold(d COLLATE "de-x-icu") = 'strasse 7e5abc';
-- => 7|t
SELECT count(*) FROM word WHERE c !~ '^\w+$';
-- => 3000
SELECT id, reads($$SELECT id FROM word WHERE to_tsvector('english', d) @@ '7e5'$$, 'parsed') FROM word WHERE to_tsvector('english', d) @@ '7e5';
-- => 7|t
SELECT id, reads($$SELECT id FROM word WHERE words(d) @@ '7e5'$$, 'parsed_by_function') FROM word WHERE words(d) @@ '7e5';
-- => 7|t
INSERT INTO word VALUES (0, 'é7', '');
REINDEX TABLE word;
SELECT count(*) FROM street WHERE casefold(name) = 'strasse';
-- => 2
DELETE FROM street WHERE name = 'Straße';
REINDEX (UPGRADE) INDEX street_casefold_idx;
SELECT name, reads($$SELECT name FROM street WHERE casefold(name) = 'x'$$, 'street_casefold_idx') FROM street WHERE casefold(name) = 'strasse';
-- => STRASSE|t
TABLE whole_elements;
-- => 2|3
TABLE whole_row;
-- => 2
\c english
SELECT count(*) FROM doc WHERE j < '"b"' AND id < 11;
-- => 5
SELECT id FROM doc ORDER BY j LIMIT 1;
-- => 10
REINDEX TABLE doc;
