-- SPDX-License-Identifier: Apache-2.0
-- What this release stores that 0.1.0 could not, and then all that 0.1.0 could.
CREATE TYPE address AS (street text, zip int);
CREATE TABLE person (id int PRIMARY KEY, name text COLLATE "de-x-icu" UNIQUE, home address, notes text,
                     balance numeric, words tsvector, owner name DEFAULT current_user);
CREATE INDEX ON person USING gin (words);
CREATE INDEX person_zip ON person (((home).zip));
INSERT INTO person (id, name, home, notes, balance, words) VALUES
    (1, 'Zoe', ('Ring', 50667), (SELECT string_agg(md5(i::text), '') FROM generate_series(1, 300) i), 1e50, 'red fox'),
    (2, 'Äther', ('Weg', 10115), 'short', 'NaN', 'blue fox'), (3, 'anna', NULL, NULL, 0.1, '');
CREATE VIEW resident AS SELECT p, (home).street FROM person p;
ALTER TABLE person ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON person USING (owner = current_user);

CREATE TABLE visit (person int REFERENCES person ON DELETE CASCADE, place text COLLATE "de-x-icu", day date,
                    PRIMARY KEY (person, day)) PARTITION BY RANGE (day);
CREATE TABLE visit_old PARTITION OF visit FOR VALUES FROM (MINVALUE) TO ('2025-01-01');
CREATE TABLE visit_new PARTITION OF visit DEFAULT;
CREATE INDEX ON visit (place);
CREATE TABLE visit_log (entry text);
CREATE FUNCTION log_visit() RETURNS trigger LANGUAGE plpgsql AS
    $$ BEGIN INSERT INTO visit_log VALUES (TG_OP || NEW.place); RETURN NEW; END $$;
CREATE TRIGGER logged AFTER INSERT OR UPDATE ON visit FOR EACH ROW EXECUTE FUNCTION log_visit();
INSERT INTO visit VALUES (1, 'Öl', '2024-05-01'), (2, 'Zug', '2025-05-01'), (3, 'ort', '2025-06-01');

CREATE TABLE booking (during int4range, EXCLUDE USING gist (during WITH &&));
INSERT INTO booking VALUES ('[1,5)');
SELECT lo_from_bytea(424242, 'a large object') \gset

\ir ../0.1.0/load.sql
