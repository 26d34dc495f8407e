CREATE TABLE item (batch int, id int, owner int, tags int[], doc jsonb, span int4range, PRIMARY KEY (batch, id));
INSERT INTO item
SELECT i / 4000, i, i * 7919 % 20000, ARRAY[i % 40000, -(i % 50) - 1],
       jsonb_build_object('owner', i % 20000, 'kind', 'k' || i % 20), int4range(i * 10, i * 10 + 15)
FROM generate_series(0, 199999) i;
CREATE INDEX ON item (owner);
CREATE INDEX ON item USING gin (tags);
CREATE INDEX ON item USING gin (doc);

CREATE EXTENSION pg_trgm;
CREATE TABLE note AS SELECT id, md5(id::text) || ' ' || left(md5(owner::text), 9) AS body FROM item WHERE id < 50000;
CREATE TABLE post (id int PRIMARY KEY, body text);
INSERT INTO post TABLE note;
CREATE INDEX ON post USING gin (body gin_trgm_ops);

CREATE TABLE booking AS SELECT id, span FROM item;
CREATE INDEX ON booking USING gist (span);
CREATE TABLE few AS SELECT generate_series(1, 300) AS id;

CREATE TABLE reading (device int, at int, value int, PRIMARY KEY (device, at)) PARTITION BY RANGE (at);
DO $$ BEGIN
    FOR i IN 0..199 LOOP
        EXECUTE format('CREATE TABLE reading_%s PARTITION OF reading FOR VALUES FROM (%s) TO (%s)', i, i * 1000, i * 1000 + 1000);
    END LOOP;
END $$;
INSERT INTO reading SELECT i % 300 + 1, i, i % 97 FROM generate_series(0, 199999) i;
CREATE VIEW valid_reading AS SELECT * FROM reading WHERE value <> 13;

CREATE TABLE entry (account int, amount int);
INSERT INTO entry SELECT i % 20000, 1 FROM generate_series(0, 199999) i;
CREATE INDEX ON entry (account);

CREATE FUNCTION items() RETURNS SETOF item LANGUAGE sql STABLE AS 'SELECT * FROM item WHERE batch <> 13';
CREATE FUNCTION is_popular(k int) RETURNS bool LANGUAGE plpgsql STABLE
    AS 'BEGIN RETURN (SELECT count(*) > 9 FROM item WHERE owner = k); END';
CREATE FUNCTION count_items(k int) RETURNS bigint LANGUAGE plpgsql STABLE
    AS 'BEGIN RETURN (SELECT count(*) FROM item WHERE k IS NULL OR owner = k); END';
CREATE FUNCTION value_at(t int) RETURNS int LANGUAGE plpgsql STABLE
    AS 'BEGIN RETURN (SELECT value FROM valid_reading WHERE device = t % 300 + 1 AND at = t); END';

CREATE TABLE stay AS SELECT id, id % 50 AS room, int4range(id * 10, id * 10 + 400) AS span FROM item;
CREATE INDEX ON stay USING gist (span);
CREATE TABLE wish AS SELECT i % 50 AS room, int4range(i * 3989, i * 3989 + 50) AS span FROM generate_series(1, 500) i;
CREATE TABLE document (id int PRIMARY KEY, body text);
INSERT INTO document SELECT i, (SELECT string_agg(md5((i * 100000 + n)::text), '') FROM generate_series(1, 32768) n) FROM generate_series(0, 39) i;

CREATE TABLE parcel AS SELECT id, box(circle(point(hashint4(id) / 2e6, hashint4(-id) / 2e6), abs(hashint4(id + 99)) / 1e9)) AS area FROM item;
CREATE INDEX ON parcel USING gist (area);

-- Tenant 0 has half of the rows, and all of those have the state 1.
CREATE TABLE ticket (id int PRIMARY KEY, org int, state int, name text);
INSERT INTO ticket SELECT id, id % 2 * (id % 1000), CASE WHEN id % 2 = 0 OR id % 50000 = 7 THEN 1 ELSE 2 + id % 5000 END, md5(id::text) FROM item;
CREATE INDEX ON ticket (org);
CREATE INDEX ON ticket (state);
CREATE INDEX ON ticket (name);
CREATE ROLE tenant;
GRANT SELECT ON ticket, item TO tenant;
ALTER TABLE ticket ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON ticket USING (org = current_setting('app.org')::int);
