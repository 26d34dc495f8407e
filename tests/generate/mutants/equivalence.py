# SPDX-License-Identifier: Apache-2.0
"""Other ways to run a statement, and changes to its tables, that should leave its result as it is.

In a template, {0} is the statement, {columns} names its result's columns, {table} is one of its tables and {column} one of that
table's columns. A template need not suit every statement: PostgreSQL decides where it does."""

SHAPE = "CREATE TABLE same_shape {columns} AS {0} WITH NO DATA; "
FUNCTION = SHAPE + "CREATE FUNCTION same() RETURNS SETOF same_shape "
CALL = "; SELECT * FROM same()"
VIEW = "CREATE VIEW same {columns} AS {0}; "
SHOWN = "; DO $same$ BEGIN EXECUTE pg_get_functiondef('same'::regproc); END $same$"
# The binder looks for these words to decide whether a scan needs system columns.
ANY_STATEMENT = ("{0} /* ctid tableoid xmin xmax */", "PREPARE same AS {0}; EXECUTE same")
QUERIES = (
    *ANY_STATEMENT,
    VIEW + "TABLE same",
    VIEW + "ALTER VIEW same SET (security_barrier); TABLE same",
    VIEW + "DO $same$ BEGIN EXECUTE 'CREATE VIEW shown AS ' || pg_get_viewdef('same'); END $same$; TABLE shown",
    VIEW + "ALTER TABLE {table} RENAME {column} TO moved; ALTER TABLE {table} RENAME TO moved; TABLE same",
    "CREATE TABLE same {columns} AS {0}; TABLE same",
    "CREATE MATERIALIZED VIEW same {columns} AS {0} WITH NO DATA; REFRESH MATERIALIZED VIEW same; TABLE same",
    SHAPE + "INSERT INTO same_shape ({0}) RETURNING *",
    "WITH same AS MATERIALIZED ({0}) TABLE same",
    "({0}) INTERSECT ALL ({0})",
    "SELECT same.* FROM (VALUES (0), (1)) o (same_n), LATERAL (SELECT * FROM ({0}) i LIMIT same_n * 100000) same",
    VIEW + "SELECT * FROM unnest(ARRAY(SELECT same FROM same))",
    "DECLARE same SCROLL CURSOR FOR {0}; MOVE ALL same; FETCH BACKWARD ALL same",
    "{0} FOR UPDATE",
    FUNCTION + "STABLE LANGUAGE sql AS $same$ {0} $same$" + CALL,
    FUNCTION + "BEGIN ATOMIC {0}; END" + SHOWN + CALL,
    FUNCTION + "LANGUAGE plpgsql AS $same$ BEGIN RETURN QUERY {0}; END $same$" + CALL,
    FUNCTION + "LANGUAGE plpgsql AS $same$ DECLARE same_row record; BEGIN FOR same_row IN {0} LOOP RETURN NEXT same_row; END LOOP; END $same$" + CALL,
)
WRITES = (
    *ANY_STATEMENT,
    "WITH same AS ({0}) SELECT WHERE false",
    "WITH same AS ({0} RETURNING *) SELECT FROM same WHERE same::text = ''",
    "CREATE PROCEDURE same() BEGIN ATOMIC {0}; END" + SHOWN + "; CALL same()",
    "DO $same$ BEGIN {0}; EXCEPTION WHEN assert_failure THEN END $same$",
)
RETURNING_WRITES = (*ANY_STATEMENT, "WITH same AS ({0}) TABLE same")

TRIGGER = ("CREATE FUNCTION same_trigger() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN coalesce(NEW, OLD); END'; "
           "CREATE TRIGGER same %s EXECUTE FUNCTION same_trigger()")
REPLACED = "ALTER TABLE {table} RENAME TO replaced; "
LIKE = REPLACED + "CREATE TABLE {table} (LIKE replaced INCLUDING ALL)"
TABLE_CHANGES = (
    "CREATE TABLE same_child (same_column int) INHERITS ({table})",
    "CREATE INDEX ON {table} ({column})",
    "CREATE INDEX ON {table} ({column} DESC NULLS LAST); SET LOCAL enable_seqscan = off",
    "ALTER TABLE {table} ADD same_column float8 DEFAULT random(); ALTER TABLE {table} DROP same_column",
    "ALTER TABLE {table} REPLICA IDENTITY FULL; CREATE PUBLICATION same FOR TABLE {table}",
    "ALTER TABLE {table} ENABLE ROW LEVEL SECURITY; CREATE POLICY same ON {table} USING (num_nulls({column}) < (SELECT 2)); "
    "CREATE ROLE same IN ROLE pg_read_all_data, pg_write_all_data; SET LOCAL ROLE same",
    TRIGGER % "BEFORE INSERT OR UPDATE OR DELETE ON {table} FOR EACH ROW",
    TRIGGER % "AFTER INSERT OR UPDATE OR DELETE ON {table} FOR EACH ROW",
    TRIGGER % "AFTER UPDATE ON {table} REFERENCING OLD TABLE o NEW TABLE n",
    REPLACED + "CREATE VIEW {table} AS TABLE replaced",
    REPLACED + "CREATE VIEW {table} WITH (security_barrier) AS SELECT * FROM replaced WHERE num_nulls({column}) < 2 WITH CHECK OPTION",
    LIKE + "; ALTER TABLE replaced INHERIT {table}",
    REPLACED + "CREATE TABLE same_parent (LIKE replaced); ALTER TABLE replaced INHERIT same_parent; "
    "CREATE VIEW {table} AS SELECT * FROM same_parent WHERE tableoid = 'replaced'::regclass",
    LIKE + " PARTITION BY RANGE ({column}); ALTER TABLE {table} ATTACH PARTITION replaced DEFAULT",
    LIKE + " PARTITION BY HASH ({column}); CREATE TABLE same_0 PARTITION OF {table} FOR VALUES WITH (MODULUS 2, REMAINDER 0); "
    "CREATE TABLE same_1 PARTITION OF {table} FOR VALUES WITH (MODULUS 2, REMAINDER 1); INSERT INTO {table} TABLE replaced",
)
