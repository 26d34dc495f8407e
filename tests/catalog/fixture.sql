-- One object of each kind, for enumerate_test.py. Every name contains "fx", or stands in that schema.
CREATE ROLE fx_user;
CREATE SCHEMA fx;
CREATE TYPE fx.fx_pair AS (n numeric(7,2), s varchar(3));
CREATE TYPE fx.fx_mood AS ENUM ('sad', 'ok');
CREATE DOMAIN fx.fx_code AS varchar(5) CONSTRAINT fx_filled CHECK (VALUE <> '');
CREATE SEQUENCE fx.fx_sequence AS int START 5 CYCLE;
CREATE FUNCTION fx.fx_next(n int) RETURNS int IMMUTABLE RETURN n + 1;
CREATE TABLE fx.fx_table (id int PRIMARY KEY, code fx.fx_code UNIQUE, price numeric(9,2) DEFAULT 1 CHECK (fx.fx_next(id) > 0),
    twice int GENERATED ALWAYS AS (id * 2) STORED, span interval day to second(3), at timestamp(2), flags bit(4), label char(7),
    body jsonb, page xml, tags text[], mood fx.fx_mood, named information_schema.sql_identifier);
CREATE INDEX fx_gin ON fx.fx_table USING gin (body);
CREATE TABLE fx.fx_child (n bigint GENERATED ALWAYS AS IDENTITY, parent int NOT NULL REFERENCES fx.fx_table ON DELETE CASCADE);
CREATE VIEW fx.fx_view AS SELECT id, fx.fx_next(id) AS next FROM fx.fx_table;
CREATE FUNCTION fx.fx_total() RETURNS bigint RETURN (SELECT sum(fx.fx_next(id)) + nextval('fx.fx_sequence') AS total FROM fx.fx_table);
CREATE FUNCTION fx.fx_pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE FUNCTION fx.fx_name_of(c pg_class) RETURNS name LANGUAGE sql AS 'SELECT c.relname';
CREATE TRIGGER fx_trigger BEFORE UPDATE OF price ON fx.fx_table FOR EACH ROW EXECUTE FUNCTION fx.fx_pass();
CREATE POLICY fx_policy ON fx.fx_child USING (parent > 0);
GRANT SELECT, UPDATE (price) ON fx.fx_table TO fx_user;
REVOKE ALL ON FUNCTION fx.fx_total FROM PUBLIC;
GRANT EXECUTE ON FUNCTION fx.fx_total TO fx_user WITH GRANT OPTION;
GRANT USAGE ON TYPE fx.fx_pair, fx.fx_code TO fx_user;
CREATE EXTENSION postgres_fdw;
CREATE SERVER fx_server FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '1');
CREATE USER MAPPING FOR fx_user SERVER fx_server OPTIONS (user 'fx');
CREATE FOREIGN TABLE fx.fx_remote (a int) SERVER fx_server OPTIONS (table_name 't');
CREATE TABLE fx.counted AS SELECT 1 AS n FROM generate_series(1, 500);
ANALYZE fx.counted;
-- PostgreSQL would publish the inserted rows only if a second had passed since its last report.
SELECT pg_stat_force_next_flush();
CREATE STATISTICS fx.fx_statistics ON id, price FROM fx.fx_table;
CREATE TEXT SEARCH DICTIONARY fx.fx_dictionary (TEMPLATE = simple);
CREATE TEXT SEARCH CONFIGURATION fx.fx_configuration (COPY = english);
CREATE FUNCTION fx.fx_watch() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
CREATE EVENT TRIGGER fx_watch ON sql_drop EXECUTE FUNCTION fx.fx_watch();
