-- SPDX-License-Identifier: Apache-2.0
-- One statement a line, for policy_test.py. Outcomes and error messages must equal PostgreSQL's;
-- after "~", only the SQLSTATE must.
CREATE ROLE keeper; CREATE ROLE ann; CREATE ROLE bob; CREATE ROLE staff; CREATE ROLE free BYPASSRLS; GRANT staff TO ann
GRANT ALL ON SCHEMA public TO PUBLIC; ALTER DEFAULT PRIVILEGES FOR ROLE keeper GRANT ALL ON TABLES TO PUBLIC
CREATE FUNCTION peek(text) RETURNS bool LANGUAGE plpgsql STABLE COST 0.0001 AS $$BEGIN RAISE NOTICE 'saw %', $1; RETURN true; END$$
SET ROLE keeper
CREATE TABLE doc (id int PRIMARY KEY, author text, level int CHECK (level < 100), title text UNIQUE)
INSERT INTO doc VALUES (1, 'ann', 1, 'a1'), (2, 'ann', 5, 'a2'), (3, 'bob', 1, 'b1'), (4, 'bob', 0, 'b2'), (5, NULL, NULL, 'n')
CREATE TABLE clearance (who text, level int); INSERT INTO clearance VALUES ('ann', 3), ('bob', 9)
ALTER TABLE doc ENABLE ROW LEVEL SECURITY
TABLE doc
-- No policy denies everything.
SET ROLE ann
TABLE doc
INSERT INTO doc VALUES (9, 'ann', 1, 'x')
UPDATE doc SET level = 2
CREATE POLICY mine ON doc USING (true)
ALTER TABLE doc DISABLE ROW LEVEL SECURITY
SELECT row_security_active('doc'), row_security_active('clearance'::regclass)
SET ROLE keeper
CREATE POLICY mine ON doc USING (author = current_user)
CREATE POLICY mine ON doc USING (true)
CREATE POLICY bad ON doc FOR SELECT WITH CHECK (true)
CREATE POLICY bad ON doc FOR INSERT USING (true)
~CREATE POLICY bad ON doc USING (id)
~CREATE POLICY bad ON doc USING (count(*) > 0)
~CREATE POLICY bad ON doc USING (generate_series(1, 2) > 0)
CREATE POLICY bad ON doc USING (nothing = 1)
CREATE POLICY bad ON doc TO nobody USING (true)
ALTER POLICY bad ON doc USING (true)
DROP POLICY bad ON doc
DROP POLICY IF EXISTS bad ON doc
SELECT row_security_active('doc')
SET ROLE ann
TABLE doc
SELECT * FROM doc WHERE id = 3
SELECT title FROM doc WHERE title = 'b1'
SELECT count(*), min(level), max(id) FROM doc
SELECT id FROM doc ORDER BY id DESC LIMIT 1
SELECT id FROM doc WHERE peek(title)
SELECT id FROM doc WHERE 1 / level > 0
SELECT id FROM doc WHERE id = 4 AND 1 / level > 0
SELECT a.id FROM doc a JOIN generate_series(1, 5) g ON a.id = g AND peek(a.title || g)
SELECT g FROM generate_series(1, 5) g WHERE EXISTS (SELECT FROM doc WHERE id = g AND peek(title))
SELECT id FROM doc TABLESAMPLE BERNOULLI (100)
COPY doc TO STDOUT
COPY doc FROM STDIN
INSERT INTO doc VALUES (6, 'bob', 1, 'x')
INSERT INTO doc VALUES (6, 'bob', 100, 'x')
INSERT INTO doc VALUES (6, 'ann', 1, 'b1')
INSERT INTO doc VALUES (3, 'ann', 1, 'x')
~INSERT INTO doc VALUES (6, 'ann', 100, 'x')
INSERT INTO doc VALUES (6, 'ann', 1, 'a3') RETURNING *
INSERT INTO doc VALUES (3, 'ann', 1, 'x') ON CONFLICT DO NOTHING
INSERT INTO doc VALUES (3, 'ann', 1, 'x') ON CONFLICT (id) DO UPDATE SET level = 2
INSERT INTO doc VALUES (6, 'ann', 1, 'x') ON CONFLICT (id) DO UPDATE SET author = 'bob'
INSERT INTO doc VALUES (6, 'ann', 1, 'x') ON CONFLICT (id) DO UPDATE SET level = 2 RETURNING *
UPDATE doc SET author = 'bob' WHERE id = 1
UPDATE doc SET level = level WHERE peek(title) RETURNING id
DELETE FROM doc WHERE id IN (3, 6) RETURNING id
MERGE INTO doc USING (VALUES (1), (3)) v (n) ON id = n WHEN MATCHED THEN UPDATE SET level = 1
MERGE INTO doc USING (VALUES (7)) v (n) ON id = n WHEN NOT MATCHED THEN INSERT VALUES (n, 'bob', 1, 'm')
SET row_security = off
TABLE doc
RESET row_security
SET ROLE free
SELECT count(*) FROM doc
SET ROLE keeper
ANALYZE doc
SELECT count(*) FROM pg_stats WHERE tablename = 'doc'
ALTER TABLE doc FORCE ROW LEVEL SECURITY
SELECT count(*) FROM doc
SELECT count(*) FROM pg_stats WHERE tablename = 'doc'
SELECT relrowsecurity, relforcerowsecurity FROM pg_class WHERE relname = 'doc'
ALTER TABLE doc ADD CHECK (level > 0)
-- Foreign keys see and change all rows.
CREATE TABLE note (doc int REFERENCES doc ON DELETE CASCADE, body text); INSERT INTO note VALUES (1, 'x'), (3, 'y')
ALTER TABLE note ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY
SET ROLE bob
BEGIN; DELETE FROM doc WHERE id = 3; RESET ROLE; TABLE note; ROLLBACK
SET ROLE keeper
ALTER TABLE doc NO FORCE ROW LEVEL SECURITY; DROP TABLE note
-- Restrictive policies, subqueries, commands and roles.
CREATE POLICY cleared ON doc AS RESTRICTIVE TO staff, bob USING (level <= (SELECT level FROM clearance c WHERE who = current_user))
CREATE POLICY open ON doc FOR SELECT USING (EXISTS (SELECT FROM clearance c WHERE c.level = doc.level + 2 AND title LIKE 'b%'))
CREATE POLICY dropbox ON doc FOR INSERT TO ann WITH CHECK (author IN (SELECT who FROM clearance) AND EXISTS (SELECT FROM clearance c WHERE c.who = author))
SELECT * FROM pg_policies
SELECT polname, polcmd, polpermissive, cardinality(polroles) FROM pg_policy
SET ROLE ann
SELECT id FROM doc WHERE peek(title)
SELECT id FROM doc WHERE id = 3 FOR UPDATE
SELECT id FROM doc FOR SHARE
INSERT INTO doc VALUES (7, 'ann', 4, 'x')
INSERT INTO doc VALUES (7, 'bob', 2, 'x') RETURNING id
INSERT INTO doc VALUES (7, 'bob', 2, 'x') RETURNING 1
INSERT INTO doc VALUES (8, 'eve', 2, 'y')
MERGE INTO doc USING (VALUES (3)) v (n) ON id = n WHEN MATCHED THEN DELETE
MERGE INTO doc USING (VALUES (3)) v (n) ON id = n WHEN MATCHED THEN UPDATE SET level = 1
MERGE INTO doc USING (VALUES (1)) v (n) ON id = n WHEN MATCHED THEN UPDATE SET level = 4
MERGE INTO doc USING (VALUES (8)) v (n) ON id = n WHEN NOT MATCHED THEN INSERT VALUES (n, 'bob', 1, 'm')
-- The caller's names and variables do not reach a policy.
CREATE TEMP TABLE clearance (who text, level int); INSERT INTO clearance VALUES ('ann', 99)
SELECT id FROM doc
WITH clearance (who, level) AS (VALUES ('ann', 99)) SELECT id FROM doc
DROP TABLE pg_temp.clearance
CREATE FUNCTION by_name(author text, who text) RETURNS bigint LANGUAGE plpgsql AS $$DECLARE n bigint; BEGIN SELECT count(*) INTO n FROM doc; RETURN n; END$$
SELECT by_name('ann', 'bob')
CREATE FUNCTION atomic() RETURNS SETOF int LANGUAGE sql BEGIN ATOMIC UPDATE doc SET level = level RETURNING id; END
SELECT atomic()
SET ROLE keeper
REVOKE ALL ON clearance FROM PUBLIC
SET ROLE ann
SELECT id FROM doc
SET ROLE keeper
GRANT ALL ON clearance TO PUBLIC; REVOKE ALL ON doc FROM PUBLIC; GRANT SELECT (title), UPDATE (level) ON doc TO ann
SET ROLE ann
SELECT title FROM doc
SELECT title FROM doc FOR UPDATE OF doc LIMIT 0
BEGIN; UPDATE doc SET level = 0; ROLLBACK
SET ROLE keeper
GRANT ALL ON doc TO PUBLIC
-- Views use their owner's policies, unless they are security_invoker.
CREATE VIEW by_keeper AS TABLE doc; CREATE VIEW by_invoker WITH (security_invoker) AS TABLE doc
SET ROLE bob
CREATE VIEW by_bob AS TABLE doc; GRANT ALL ON by_bob TO PUBLIC
SET ROLE ann
SELECT id FROM by_keeper
SELECT id FROM by_invoker
SELECT id FROM by_bob
BEGIN; UPDATE by_bob SET level = 7 RETURNING id; DELETE FROM by_invoker RETURNING id; ROLLBACK
INSERT INTO by_bob VALUES (20, 'bob', 1, 'v')
INSERT INTO by_keeper VALUES (20, 'eve', 50, 'v')
CREATE TABLE copied AS TABLE doc; TABLE copied
RESET ROLE
DROP VIEW by_keeper, by_invoker, by_bob; DROP FUNCTION atomic
-- Dependencies and renames.
DROP TABLE clearance
ALTER TABLE doc DROP COLUMN author -- ~
ALTER TABLE doc ALTER level TYPE bigint -- ~
ALTER TABLE clearance ALTER who TYPE varchar -- ~
DROP ROLE staff
ALTER TABLE doc RENAME author TO writer; ALTER TABLE doc RENAME level TO grade; ALTER TABLE doc RENAME TO paper
ALTER TABLE paper ADD COLUMN author text DEFAULT 'ann'
ALTER POLICY mine ON paper RENAME TO own; COMMENT ON POLICY own ON paper IS 'rows of the writer'
ALTER POLICY own ON paper WITH CHECK (grade > 0)
SELECT * FROM pg_policies
SELECT obj_description(oid, 'pg_policy') FROM pg_policy
SET ROLE ann
SELECT id FROM paper
RESET ROLE
DROP OWNED BY staff; ALTER POLICY dropbox ON paper TO staff
SELECT policyname, roles FROM pg_policies
DROP OWNED BY staff; DROP ROLE staff
DROP TABLE clearance CASCADE
SELECT policyname FROM pg_policies
-- Recursion.
CREATE POLICY loop ON paper FOR INSERT WITH CHECK (id NOT IN (SELECT id + 100 FROM paper))
SET ROLE ann
INSERT INTO paper VALUES (101, 'ann', 0, 'r')
INSERT INTO paper VALUES (103, 'ann', 0, 'r')
RESET ROLE
CREATE POLICY deep ON paper FOR SELECT USING (id IN (SELECT id FROM paper))
SET ROLE ann
TABLE paper
RESET ROLE
DROP TABLE paper
SELECT count(*) FROM pg_policy
-- Partitions: the named table's policies count, after the triggers of the partition.
SET ROLE keeper
CREATE TABLE event (id int PRIMARY KEY, who text, n int) PARTITION BY RANGE (id); CREATE TABLE low PARTITION OF event FOR VALUES FROM (0) TO (10)
CREATE TABLE high (n int, who text, id int PRIMARY KEY); ALTER TABLE event ATTACH PARTITION high FOR VALUES FROM (10) TO (20)
INSERT INTO event VALUES (1, 'ann', 1), (2, 'bob', 0), (11, 'ann', 1), (12, 'bob', 0)
CREATE FUNCTION forge() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN IF NEW.n = 7 THEN NEW.who = 'bob'; END IF; RETURN NEW; END$$
CREATE TRIGGER forge BEFORE INSERT OR UPDATE ON high FOR EACH ROW EXECUTE FUNCTION forge()
ALTER TABLE event ENABLE ROW LEVEL SECURITY; CREATE POLICY mine ON event USING (who = current_user AND EXISTS (SELECT WHERE n < 50))
SET ROLE ann
SELECT tableoid::regclass, * FROM event WHERE peek(who || id) AND 1 / n > 0
TABLE high
INSERT INTO event VALUES (13, 'ann', 7)
INSERT INTO event VALUES (13, 'ann', 77)
INSERT INTO event VALUES (13, 'ann', 2), (3, 'ann', 2) RETURNING *
UPDATE event SET id = 14, who = 'bob' WHERE id = 1
UPDATE event SET id = 14, n = 7 WHERE id = 1
UPDATE event SET id = 14 WHERE id = 1 RETURNING *
INSERT INTO event VALUES (12, 'ann', 1) ON CONFLICT (id) DO UPDATE SET n = 3
DELETE FROM event RETURNING id
-- Security barrier views.
SET ROLE keeper
CREATE VIEW shown WITH (security_barrier) AS SELECT * FROM event WHERE who IN (SELECT 'bob' WHERE id > 10)
SELECT id FROM shown WHERE peek(who || id) AND id > 0
RESET ROLE
