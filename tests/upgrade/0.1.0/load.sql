-- SPDX-License-Identifier: Apache-2.0
-- What release 0.1.0 wrote into the fixtures. Changing this file means making them again.
CREATE ROLE reader LOGIN;
CREATE SCHEMA shop;
CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
CREATE DOMAIN positive AS int DEFAULT 1 CHECK (VALUE > 0);
-- A name that later became a built-in type. The path makes PostgreSQL choose the domain too.
CREATE DOMAIN money AS numeric(8,3) CHECK (VALUE >= 0);
SET search_path = public, pg_catalog;
CREATE TABLE fee (amount money DEFAULT 1.125::money CHECK (amount < 100::money));
CREATE VIEW doubled_fee AS SELECT (amount * 2)::money AS amount FROM fee;
RESET search_path;
INSERT INTO fee VALUES (2.5);
CREATE VIEW source AS
SELECT g AS id, g % 2 = 0 AS flag, g::int2 AS small, g * 10000000000 AS big, (g / 4.0)::real AS f4,
       g / 8::float8 AS f8, (g * 1.25)::numeric(18,2) AS price, (g * 1e20)::numeric(38,6) AS wide,
       (g - 150) / 7.0 AS free, nullif(repeat('é', g % 20), '') AS note, 'c'::char(3) AS code,
       decode(md5(g::text), 'hex') AS raw, date '2020-01-01' + g AS day, time '01:02:03' AS clock,
       timestamptz '2019-12-31 20:00Z' + g * interval '1 hour' AS at, g * interval '1 mon 1 s' AS span,
       md5(g::text)::uuid AS token, jsonb_build_object('n', g * 1.5, 's', ARRAY['x']) AS doc,
       ARRAY[g / 3.0, NULL] AS numbers, g::bit(9) AS bits,
       CASE g % 2 WHEN 0 THEN 'ok'::mood ELSE 'sad'::mood END AS mood
FROM generate_series(1, 400) g;
CREATE TABLE item (
    id int PRIMARY KEY, flag bool, small int2, big int8, f4 real, f8 float8, price numeric(18,2),
    wide numeric(38,6), free numeric UNIQUE, note text, code char(3), raw bytea,
    day date DEFAULT '01/02/2020', clock time, at timestamptz DEFAULT '2020-01-01', span interval,
    token uuid, doc jsonb, numbers numeric[], bits bit(9), mood mood DEFAULT 'ok' CHECK (mood <> 'happy'));
CREATE UNIQUE INDEX item_cube ON item ((price * price * price));
CREATE UNIQUE INDEX item_recent ON item (small) WHERE at >= '2020-01-01';
CREATE INDEX item_sad ON item (note DESC) WHERE mood = 'sad';
CREATE TABLE by_number (k numeric PRIMARY KEY, v int);
CREATE TABLE keyless (a int, gone int, twice int GENERATED ALWAYS AS (a * 2) STORED);
CREATE TABLE shop.sale (id serial PRIMARY KEY, item int REFERENCES item ON DELETE CASCADE, n positive);
\if :{?dbaspot}
ALTER TABLE item SET (tier = columns, row_group_rows = 64);
ALTER TABLE by_number SET (tier = rows);
\endif
CREATE VIEW shop.sad AS SELECT * FROM item WHERE mood = 'sad' AND at < '2020-01-02';
CREATE VIEW totals AS SELECT flag, sum(price) AS total, sum(price * price * price) AS cubes FROM item GROUP BY flag;
GRANT SELECT ON item TO reader;
COMMENT ON TABLE item IS 'every type';

-- Column files.
INSERT INTO item SELECT * FROM source WHERE id <= 200;
INSERT INTO by_number SELECT free, id FROM source WHERE id <= 200;
INSERT INTO keyless SELECT id, id FROM source WHERE id <= 50;
VACUUM ANALYZE;
CREATE MATERIALIZED VIEW summary AS SELECT count(*) AS n, sum(price) AS total FROM item WHERE mood = 'sad';

-- The row store on disk.
INSERT INTO item SELECT * FROM source WHERE id BETWEEN 201 AND 300;
UPDATE item SET note = 'flushed' WHERE id % 10 = 1;
DELETE FROM item WHERE id % 50 = 2;
ALTER TABLE keyless DROP gone, ADD added numeric DEFAULT 1.50;
CHECKPOINT;

-- The write-ahead log only: the server is killed after this.
INSERT INTO item SELECT * FROM source WHERE id > 300;
UPDATE item SET note = 'logged' WHERE id % 20 = 1;
DELETE FROM item WHERE id % 50 = 3;
INSERT INTO by_number VALUES ('NaN', 0), (1e37, 0), (-1e-38, 0);
INSERT INTO shop.sale (item) VALUES (1), (250), (400);
CREATE TABLE late AS SELECT 'created in the log' AS note;
BEGIN;
DELETE FROM item;
ROLLBACK;
