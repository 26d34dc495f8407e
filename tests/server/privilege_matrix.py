# SPDX-License-Identifier: Apache-2.0
"""The objects, roles and statements of privilege_matrix_test.py."""

# grantee has every privilege and reader only SELECT and USAGE. stranger may only look into the
# schema; outsider has every privilege except that one. heir inherits from owner.
ROLES = ["owner", "heir", "grantee", "reader", "stranger", "outsider", "manager", "analyst"]

DATABASE = "CREATE DATABASE db OWNER owner"
SETUP = [
    *(f"CREATE ROLE {role} LOGIN" for role in ROLES),
    DATABASE,
    """CREATE ROLE team; CREATE ROLE spare; CREATE ROLE boss SUPERUSER; CREATE ROLE typist;
    ALTER ROLE manager CREATEROLE CREATEDB; GRANT owner TO heir;
    GRANT pg_read_all_data, pg_monitor TO analyst;
    GRANT team TO owner WITH ADMIN OPTION; GRANT team TO grantee;
    GRANT CREATE ON DATABASE matrix TO owner, grantee; GRANT ALL ON DATABASE db TO grantee;
    CREATE SCHEMA s AUTHORIZATION owner; CREATE SCHEMA closed; CREATE SCHEMA open;
    GRANT ALL ON SCHEMA open TO PUBLIC;
    CREATE EXTENSION file_fdw; CREATE EXTENSION postgres_fdw; GRANT USAGE ON FOREIGN DATA WRAPPER postgres_fdw TO owner;
    CREATE SERVER files FOREIGN DATA WRAPPER file_fdw; CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw;
    ALTER SERVER far OWNER TO owner; GRANT USAGE ON FOREIGN SERVER far, files TO grantee;
    CREATE USER MAPPING FOR PUBLIC SERVER far OPTIONS (password 'p');
    CREATE FOREIGN TABLE open.file (a int) SERVER files OPTIONS (filename '/dev/null', format 'csv');
    ALTER FOREIGN TABLE open.file OWNER TO owner; GRANT SELECT ON open.file TO reader;
    CREATE TYPE open.owned AS ENUM (); ALTER TYPE open.owned OWNER TO typist;
    CREATE FUNCTION open.watch() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
    CREATE EVENT TRIGGER watch ON sql_drop WHEN TAG IN ('DROP CAST') EXECUTE FUNCTION open.watch();
    CREATE OPERATOR FAMILY open.family USING hash; ALTER OPERATOR FAMILY open.family USING hash OWNER TO owner;
    SET ROLE owner;
    CREATE TABLE s.t (id int PRIMARY KEY, n int, x int CONSTRAINT c CHECK (x > 0));
    INSERT INTO s.t VALUES (1, 1, 1); CREATE INDEX i ON s.t (n);
    CREATE TABLE s.serial (id serial); CREATE TABLE s.identity (id int GENERATED ALWAYS AS IDENTITY);
    CREATE VIEW s.v AS SELECT id, n FROM s.t; CREATE MATERIALIZED VIEW s.m AS SELECT id FROM s.t;
    CREATE VIEW s.vm AS TABLE s.m; CREATE SEQUENCE s.q;
    CREATE TYPE s.pair AS (a int, b int); CREATE PUBLICATION pub;
    CREATE TYPE s.e AS ENUM ('a'); CREATE DOMAIN s.d AS int CONSTRAINT c CHECK (VALUE > 0);
    GRANT ALL ON SCHEMA s TO grantee, team; GRANT USAGE ON SCHEMA s TO reader, stranger;
    GRANT ALL ON ALL TABLES IN SCHEMA s TO grantee, outsider; GRANT ALL ON s.q TO grantee, outsider;
    GRANT SELECT ON ALL TABLES IN SCHEMA s TO reader; GRANT SELECT ON s.q TO reader;
    GRANT UPDATE ON s.t TO team WITH GRANT OPTION;
    CREATE TABLE s.blind (id int PRIMARY KEY, n int);
    GRANT INSERT, UPDATE, DELETE ON s.blind TO grantee; GRANT INSERT ON s.blind TO reader;
    CREATE FUNCTION s.f(int, int) RETURNS int LANGUAGE sql AS 'SELECT $1 + $2';
    CREATE FUNCTION s.definer() RETURNS int LANGUAGE sql SECURITY DEFINER AS 'SELECT n FROM s.t';
    CREATE FUNCTION s.invoker() RETURNS int LANGUAGE sql AS 'SELECT n FROM s.t';
    CREATE FUNCTION s.fire() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
    CREATE PROCEDURE s.p() LANGUAGE sql AS 'SELECT 1';
    REVOKE ALL ON ROUTINE s.f, s.p FROM PUBLIC; GRANT ALL ON ROUTINE s.f, s.p TO grantee, outsider;
    CREATE TABLE s.whole (id int) PARTITION BY LIST (id); GRANT ALL ON s.whole TO grantee;
    CREATE TABLE s.part PARTITION OF s.whole FOR VALUES IN (2);
    CREATE TRIGGER g BEFORE INSERT ON s.whole FOR EACH ROW EXECUTE FUNCTION s.fire();
    CREATE TABLE s.guarded (id int); INSERT INTO s.guarded VALUES (1), (2); GRANT ALL ON s.guarded TO grantee, reader;
    ALTER TABLE s.guarded ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON s.guarded TO team USING (id = 1);
    CREATE TABLE s.c (a int UNIQUE, b int UNIQUE); CREATE VIEW s.cv AS TABLE s.c; INSERT INTO s.c VALUES (1, 1);
    GRANT ALL (a) ON s.c, s.cv TO grantee; GRANT SELECT (a, b), INSERT (a, b) ON s.c, s.cv TO reader;
    CREATE STATISTICS s.st ON a, b FROM s.c; CREATE TEXT SEARCH CONFIGURATION s.words (COPY = english);
    CREATE TEXT SEARCH DICTIONARY s.plain (TEMPLATE = simple);
    RESET ROLE""",
]

RELATIONS = ["s.t", "s.v", "s.m", "s.vm", "s.blind", "s.whole", "s.part"]
MOVABLE = ["FUNCTION s.f", "PROCEDURE s.p",
           "TABLE s.t", "VIEW s.v", "MATERIALIZED VIEW s.m", "SEQUENCE s.q", "TYPE s.e", "DOMAIN s.d"]
OBJECTS = [*MOVABLE, "INDEX s.i", "SCHEMA s"]
GRANTABLE = ["s.t", "s.v", "s.m", "SEQUENCE s.q", "SCHEMA s", "DATABASE db", "LANGUAGE sql", "TYPE s.e"]


def each(template, *values):
    """The template once for each value."""
    return [template.replace("{}", value) for value in values]


# By statement kind of src/sql/ast.def. A string runs in a transaction that is rolled back. A tuple
# is a statement that runs outside one, followed by those with which a superuser undoes it.
STATEMENTS = {
    "SELECT": [
        *each("SELECT count(*) FROM {}", *RELATIONS, "s.q"),
        "SELECT id FROM s.t FOR UPDATE",
        *each("SELECT FROM {} WHERE false", "s.t", "pg_authid", "pg_shadow"),
        *each("SELECT {} IS NULL", "nextval('s.q')", "setval('s.q', 5)", "'s.t'::regclass",
              "pg_sequence_last_value('s.q')", "'a'::s.e", "1::s.d", "(SELECT n FROM s.t)",
              "pg_reload_conf()", "pg_stat_reset()", "current_setting('data_directory')",
              "to_regclass('s.t')", "'s.e'::regtype", "pg_get_serial_sequence('s.serial', 'id')"),
        *each("SELECT has_table_privilege('s.t', '{}')", "SELECT", "UPDATE WITH GRANT OPTION"),
        "SELECT has_schema_privilege('s', 'CREATE'), has_database_privilege('db', 'CREATE')",
        "SELECT last_value IS NULL FROM pg_sequences WHERE sequencename = 'q'",
        "SELECT count(view_definition) FROM information_schema.views WHERE table_schema = 's'",
        *each("SELECT count(*) FROM information_schema.{} WHERE table_schema = 's'",
              "tables", "columns"),
        "WITH d AS (DELETE FROM s.t) SELECT 1",
        "SELECT count(*) FROM ts_stat('SELECT to_tsvector(n::text) FROM s.t')",
    ],
    "NOTIFY": ["LISTEN channel", "NOTIFY channel"],
    "DO": ["DO 'BEGIN DELETE FROM s.t; END'", "DO 'BEGIN IF s.f(1, 2) = 3 THEN END IF; END'"],
    "CALL": ["CALL s.p()", *each("SELECT s.{}", "f(1, 2)", "definer()", "invoker()")],
    "CREATE_ROUTINE": each("CREATE OR REPLACE FUNCTION s.{}(int, int) RETURNS int RETURN 1", "f", "new"),
    "ALTER_ROUTINE": each("ALTER FUNCTION s.f {}", "SECURITY DEFINER", "LEAKPROOF",
                          "SET session_replication_role = replica"),
    "CREATE_AGGREGATE": each("CREATE AGGREGATE {}.new(int) (sfunc = s.f, stype = int)", "s", "open"),
    "CREATE_OPERATOR": each("CREATE OPERATOR {}.<+> (leftarg = int, rightarg = int, function = s.f)",
                            "s", "open"),
    "CREATE_CAST": each("CREATE CAST ({} AS date) WITH INOUT", "s.e", "int"),
    "CREATE_TRIGGER": ["CREATE TRIGGER new AFTER INSERT ON s.t EXECUTE FUNCTION s.fire()",
                       "DROP TRIGGER g ON s.whole", "ALTER TABLE s.whole DISABLE TRIGGER g"],
    "RULE": ["CREATE RULE new AS ON DELETE TO s.t DO INSTEAD NOTHING"],
    "ALTER_SYSTEM": [("ALTER SYSTEM RESET work_mem",)],
    "POLICY": ["CREATE POLICY new ON s.t USING (true)", "CREATE POLICY new ON s.v USING (true)",
               "ALTER POLICY p ON s.guarded USING (false)", "ALTER POLICY p ON s.guarded RENAME TO new",
               "DROP POLICY p ON s.guarded", "COMMENT ON POLICY p ON s.guarded IS 'x'",
               *each("ALTER TABLE s.guarded {} ROW LEVEL SECURITY", "DISABLE", "FORCE"), "TABLE s.guarded",
               "INSERT INTO s.guarded VALUES (3)", "SET LOCAL row_security = off; TABLE s.guarded",
               *each("SELECT {} FROM s.cv", "a", "b", "count(*)", "cv"), "UPDATE s.cv SET a = 1 WHERE a = 2",
               "UPDATE s.cv SET b = 1", "UPDATE s.cv SET a = b", "INSERT INTO s.cv (a) VALUES (5)",
               "SELECT a FROM s.c FOR UPDATE", "SELECT a FROM s.cv FOR UPDATE", "INSERT INTO s.c VALUES (1, 1)",
               *each("INSERT INTO s.c (a) VALUES (1) ON CONFLICT {}", "(a) DO UPDATE SET a = 2", "(b) DO NOTHING",
                     "(a) DO UPDATE SET b = 2", "(a) DO UPDATE SET a = c.b"),
               *each("MERGE INTO s.c USING (VALUES (1)) v (n) ON a = n WHEN {}", "MATCHED THEN UPDATE SET a = 2",
                     "MATCHED THEN UPDATE SET b = 2", "NOT MATCHED THEN INSERT (a) VALUES (1)", "MATCHED THEN DELETE"),
               *each("CREATE TABLE open.new (n int REFERENCES s.c ({}))", "a", "b"),
               "ALTER ROLE ALL SET work_mem = '8MB'"],
    "ADMIN_CALL": ["SELECT 'has no syntax: see OWN_STATEMENTS'"],
    "INSERT": [
        *each("INSERT INTO {} VALUES (2)", *RELATIONS),
        *each("INSERT INTO s.v VALUES (2) ON CONFLICT (id) DO {}", "NOTHING", "UPDATE SET n = 1"),
        *each("INSERT INTO {} DEFAULT VALUES", "s.serial", "s.identity"),
        *each("INSERT INTO s.blind VALUES (1) {}", "RETURNING n", "RETURNING 1",
              "ON CONFLICT DO NOTHING", "ON CONFLICT (id) DO NOTHING",
              "ON CONFLICT (id) DO UPDATE SET n = 1"),
    ],
    "UPDATE": [*each("UPDATE {} SET id = 3", *RELATIONS),
               *each("UPDATE s.blind SET n = {}", "n + 1", "1 WHERE id = 1", "1 RETURNING blind")],
    "DELETE": [*each("DELETE FROM {}", *RELATIONS, "s.blind WHERE id = 1", "s.t USING s.blind")],
    "MERGE": each("MERGE INTO s.blind b USING s.t ON {}", "true WHEN MATCHED THEN DELETE",
                  "b.id = t.id WHEN MATCHED THEN UPDATE SET n = 1",
                  "false WHEN NOT MATCHED THEN INSERT VALUES (1)"),
    "TRUNCATE": each("TRUNCATE {}", "s.t", "s.blind", "s.serial RESTART IDENTITY"),
    "CREATE_TABLE": [
        "CREATE TABLE open.new PARTITION OF s.whole DEFAULT",
        "CREATE TABLE open.new () INHERITS (s.t)",
        "CREATE TABLE open.new OF s.pair",
        "CREATE TABLE open.new (id int) PARTITION BY LIST (id);"
        " ALTER TABLE open.new ATTACH PARTITION s.serial DEFAULT",
    ] + each("CREATE TABLE {}", "s.new ()", "public.new ()", "pg_catalog.new ()",
                         "pg_temp.new ()", "open.new (LIKE s.t)", "open.new (a s.e)",
                         "open.new (a int REFERENCES s.t)"),
    "CREATE_TABLE_AS": [sql for kind in ("TABLE", "MATERIALIZED VIEW") for sql in each(
        f"CREATE {kind} {{}}", "s.new AS SELECT 1", "open.new AS TABLE s.t",
        "open.new AS TABLE s.t WITH NO DATA")],
    "CREATE_INDEX": each("CREATE INDEX ON {} (id)", "s.t", "s.m"),
    "CREATE_VIEW": ["CREATE VIEW s.new AS SELECT 1", "CREATE VIEW open.new AS TABLE s.t",
                    "CREATE VIEW open.new AS TABLE s.t; TABLE open.new",
                    "CREATE VIEW open.new AS TABLE s.t; DELETE FROM open.new",
                    "CREATE OR REPLACE VIEW s.v AS SELECT 1 AS id, 2 AS n"],
    "REFRESH": each("REFRESH MATERIALIZED VIEW s.m {}", "", "WITH NO DATA"),
    "CREATE_SEQUENCE": each("CREATE SEQUENCE s.new {}", "", "OWNED BY s.t.n"),
    "ALTER_SEQUENCE": each("ALTER SEQUENCE s.q {}", "RESTART", "OWNED BY s.t.n"),
    "CREATE_ENUM": ["CREATE TYPE s.new AS ENUM ()"],
    "CREATE_COLLATION": ['CREATE COLLATION s.new FROM "C"'],
    "STATISTICS": ["CREATE STATISTICS open.new ON id, n FROM s.t", "ALTER STATISTICS s.st SET STATISTICS 5", "DROP STATISTICS s.st"],
    "OPERATOR_FAMILY": ["CREATE OPERATOR FAMILY open.new USING hash", "CREATE OPERATOR CLASS open.new FOR TYPE int USING hash AS OPERATOR 1 =",
                        "ALTER OPERATOR FAMILY open.family USING hash ADD OPERATOR 1 = (int, int)", "DROP OPERATOR FAMILY open.family USING hash"],
    "TEXT_SEARCH": ["CREATE TEXT SEARCH CONFIGURATION s.new (COPY = english)", "CREATE TEXT SEARCH DICTIONARY s.new (TEMPLATE = simple)",
                    "CREATE TEXT SEARCH CONFIGURATION open.new (COPY = s.words)", "ALTER TEXT SEARCH CONFIGURATION s.words DROP MAPPING FOR word",
                    "ALTER TEXT SEARCH DICTIONARY s.plain (accept = false)", "DROP TEXT SEARCH DICTIONARY s.plain"],
    "EVENT_TRIGGER": ["CREATE EVENT TRIGGER new ON sql_drop EXECUTE FUNCTION open.watch()", "ALTER EVENT TRIGGER watch DISABLE",
                      "DROP EVENT TRIGGER watch"],
    "CREATE_RANGE": each("CREATE TYPE {}.new AS RANGE (subtype = float8)", "s", "open"),
    "CREATE_COMPOSITE": ["CREATE TYPE s.new AS (a int)"],
    "ALTER_ENUM": each("ALTER TYPE s.e {}", "ADD VALUE 'b'", "RENAME VALUE 'a' TO 'b'"),
    "CREATE_DOMAIN": ["CREATE DOMAIN s.new AS int", "CREATE DOMAIN open.new AS s.d"],
    "ALTER_DOMAIN": each("ALTER DOMAIN s.d {}", "SET DEFAULT 1", "SET NOT NULL", "DROP CONSTRAINT c",
                         "VALIDATE CONSTRAINT c"),
    "CREATE_SCHEMA": each("CREATE SCHEMA new {}", "", "AUTHORIZATION team", "AUTHORIZATION boss"),
    "CREATE_DATABASE": [(f"CREATE DATABASE new {options}", "DROP DATABASE new")
                        for options in ("", "OWNER boss")],
    "ALTER_DATABASE": ["ALTER DATABASE db CONNECTION LIMIT 3"],
    "DROP_DATABASE": [("DROP DATABASE db", DATABASE, "GRANT ALL ON DATABASE db TO grantee")],
    "CREATE_ROLE": each("CREATE ROLE new {}", "", "SUPERUSER", "REPLICATION", "BYPASSRLS",
                        "IN ROLE boss", "IN ROLE team"),
    "ALTER_ROLE": each("ALTER ROLE {}", "owner PASSWORD NULL", "owner CREATEDB", "owner SUPERUSER",
                       "owner REPLICATION", "owner BYPASSRLS", "owner VALID UNTIL 'infinity'",
                       "owner CONNECTION LIMIT 5", "boss PASSWORD NULL", "pg_monitor LOGIN"),
    "DROP_ROLE": each("DROP ROLE {}", "spare", "boss", "typist", "reader", "pg_monitor"),
    "DROP": each("DROP {} CASCADE", *OBJECTS),
    "ALTER_TABLE": [
        "COMMENT ON COLUMN s.pair.a IS 'x'", "COMMENT ON CONSTRAINT c ON DOMAIN s.d IS 'x'",
        "ALTER DOMAIN s.d RENAME CONSTRAINT c TO z",
        *each("ALTER TYPE s.pair {}", "ADD ATTRIBUTE c int", "DROP ATTRIBUTE b", "RENAME ATTRIBUTE a TO z"),
        *each("ALTER TABLE s.t {}", "REPLICA IDENTITY FULL", "ALTER x SET STATISTICS 5"),
        *each("ALTER TABLE s.t {}", "ADD y int", "DROP x", "ALTER x TYPE bigint", "DROP CONSTRAINT c",
              "ALTER x SET DEFAULT 1", "ALTER x SET STATISTICS 5", "SET (fillfactor = 50)",
              "ADD UNIQUE (x)", "VALIDATE CONSTRAINT c"),
        "CREATE TABLE open.new (a int); ALTER TABLE open.new ADD FOREIGN KEY (a) REFERENCES s.t",
    ],
    "RENAME": [*each("ALTER {} RENAME TO new", *OBJECTS, "DATABASE db", "ROLE spare", "ROLE boss"),
               *each("ALTER TABLE s.t RENAME {} TO new", "x", "CONSTRAINT c")],
    "SET_SCHEMA": [*each("ALTER {} SET SCHEMA open", *MOVABLE),
                   *each("ALTER {} SET SCHEMA closed", *MOVABLE)],
    "SET_OWNER": [sql for role in ("team", "boss", "CURRENT_USER") for sql in each(
        f"ALTER {{}} OWNER TO {role}", *MOVABLE, "SCHEMA s", "DATABASE db")],
    "COMMENT": each("COMMENT ON {} IS 'x'", *OBJECTS, "COLUMN s.t.n", "CONSTRAINT c ON s.t",
                    "DATABASE db", "ROLE spare", "ROLE boss"),
    "GRANT": [*each("GRANT ALL ON {} TO spare", *GRANTABLE),
              *each("REVOKE ALL ON {} FROM reader", *GRANTABLE),
              *each("GRANT {} ON s.t TO spare; SELECT relacl FROM pg_class WHERE relname = 't'",
                    "SELECT", "UPDATE", "SELECT, UPDATE")],
    "GRANT_ROLE": [*each("GRANT {} TO spare", "team", "owner", "boss", "pg_monitor"),
                   "REVOKE team FROM grantee"],
    "COPY": each("COPY {}", "s.t TO STDOUT", "(TABLE s.v) TO STDOUT", "s.t FROM STDIN",
                 "(DELETE FROM s.t RETURNING id) TO STDOUT", "s.t TO '/dev/null'",
                 "s.t FROM '/dev/null'"),
    "EXPLAIN": each("EXPLAIN {}; SELECT 1", "TABLE s.t", "DELETE FROM s.t", "ANALYZE DELETE FROM s.t"),
    "PREPARE": ["DEALLOCATE ALL; PREPARE p AS DELETE FROM s.t"],
    "EXECUTE": each("DEALLOCATE ALL; PREPARE p AS {} WHERE id = 1; EXECUTE p",
                    "SELECT n FROM s.t", "DELETE FROM s.t"),
    "DEALLOCATE": ["DEALLOCATE ALL"],
    "SET": each("SET {}", "ROLE team", "ROLE boss", "SESSION AUTHORIZATION owner",
                "work_mem = '8MB'"),
    "SHOW": each("SHOW {}; SELECT 1", "work_mem", "data_directory", "hba_file"),
    "TRANSACTION": ["SAVEPOINT a; SET ROLE team; ROLLBACK TO a; SELECT current_user"],
    "LOCK": [sql for mode in ("ACCESS SHARE", "ROW EXCLUSIVE", "ACCESS EXCLUSIVE")
             for sql in each(f"LOCK {{}} IN {mode} MODE", "s.t", "s.v", "s.blind")],
    "VACUUM": [("VACUUM s.t",), "ANALYZE s.t"],
    "REINDEX": ["REINDEX TABLE s.t", "REINDEX INDEX s.i", ("REINDEX SCHEMA s",),
                ("REINDEX DATABASE matrix",)],
    "CLUSTER": ["CLUSTER s.t USING i", ("CLUSTER",)],
    "CHECKPOINT": ["CHECKPOINT"],
    "LOAD": ["LOAD 'auto_explain'"],
    "DISCARD": [("DISCARD ALL",), "DISCARD TEMP"],
    "DECLARE_CURSOR": each("DECLARE c CURSOR {} FOR TABLE s.t", "", "WITH HOLD"),
    "FETCH": ["DECLARE c CURSOR FOR TABLE s.v; FETCH c"],
    "CLOSE": ["CLOSE ALL"],
    "CREATE_EXTENSION": [*each("CREATE EXTENSION {}", "IF NOT EXISTS plpgsql", "pgcrypto", "pg_stat_statements"),
                         "DROP EXTENSION file_fdw CASCADE"],
    "EXTERNAL": [
        "DROP OWNED BY typist", "DROP OWNED BY spare, team", "REASSIGN OWNED BY team TO owner",
        "CREATE FOREIGN DATA WRAPPER new", "ALTER FOREIGN TABLE open.file ADD b int",
        "ALTER EXTENSION file_fdw ADD TABLE s.t", "ALTER EXTENSION file_fdw DROP TABLE s.t",
        "ALTER EXTENSION file_fdw UPDATE", "CREATE SERVER new FOREIGN DATA WRAPPER postgres_fdw",
        "ALTER SERVER far OPTIONS (dbname 'x')", "DROP SERVER far CASCADE", "GRANT USAGE ON FOREIGN SERVER far TO spare",
        *each("CREATE USER MAPPING FOR {}", "CURRENT_USER SERVER far", "spare SERVER far",
              "CURRENT_USER SERVER far OPTIONS (password_required 'false')"),
        "ALTER USER MAPPING FOR PUBLIC SERVER far OPTIONS (user 'x')", "DROP USER MAPPING FOR PUBLIC SERVER far",
        "SELECT umoptions FROM pg_user_mappings", "SELECT count(*) FROM pg_user_mapping",
        *each("CREATE FOREIGN TABLE open.new (a int) SERVER {}", "far", "files OPTIONS (filename 'x', format 'csv')"),
        "TABLE open.file", "ALTER FOREIGN TABLE open.file OPTIONS (SET filename 'x')", "DROP FOREIGN TABLE open.file",
    ],
    "DEFAULT_PRIVILEGES": each("ALTER DEFAULT PRIVILEGES {} GRANT SELECT ON TABLES TO spare", "IN SCHEMA s", "FOR ROLE owner"),
    "ALTER_DATABASE_SET": ["ALTER DATABASE db SET work_mem = '8MB'"],
    "ALTER_ROLE_SET": each("ALTER ROLE {}", "owner SET work_mem = '8MB'", "boss RESET ALL", "owner SET app.x = 1"),
    "REPLICATION": [
        *each("CREATE PUBLICATION new {}", "", "FOR TABLE s.t", "FOR ALL TABLES", "FOR TABLES IN SCHEMA s"),
        *each("ALTER PUBLICATION pub {}", "ADD TABLE s.t", "SET (publish = 'insert')", "RENAME TO new", "OWNER TO team"),
        "DROP PUBLICATION pub", "CREATE SUBSCRIPTION new CONNECTION '' PUBLICATION p WITH (connect = false)",
        "SELECT pg_create_logical_replication_slot('new', 'pgoutput')", "SELECT pg_replication_slot_advance('x', '0/1')",
        *each("SELECT pg_logical_slot_{}_binary_changes('x', NULL, NULL, 'proto_version', '1')", "get", "peek"),
    ],
    "SET_CONSTRAINTS": ["SET CONSTRAINTS ALL DEFERRED"],
}

# These must be refused for every role. Implementing one means moving it to STATEMENTS.
UNSUPPORTED = {
    "DROP": ["DROP OPERATOR FAMILY integer_ops USING btree"],
}

# What PostgreSQL lacks, as statement: the roles that may run it and get a row from it. The others
# get 42501 or no row. "read-only" is the owner in a read-only transaction.
INCREMENTAL = "CREATE MATERIALIZED VIEW {} WITH (incremental = on) AS SELECT n, count(*) FROM s.t GROUP BY n"
OWN_SETUP = ["CREATE TABLE open.aging (at date) WITH (expire_column = at, expire_after = '1 day'); CREATE TRIGGER h BEFORE "
             "DELETE ON open.aging FOR EACH ROW EXECUTE FUNCTION dbaspot_legal_hold(); ALTER TABLE open.aging OWNER TO owner",
             "VACUUM (ERASE)",
             "CREATE ROLE reports", "SELECT dbaspot.set_resource_limit('reports', 'cpu_share', '10')",
             "SELECT dbaspot.create_tenant('acme'), dbaspot.set_user_attribute('owner', 'desk', '7')",
             "SET ROLE owner", INCREMENTAL.format("s.live"), "GRANT ALL ON s.live TO grantee, outsider",
             "GRANT SELECT ON s.live TO reader; RESET ROLE",
             "INSERT INTO s.t SELECT generate_series(10, 2000)", "VACUUM s.t", "SELECT * FROM s.t WHERE id = 1"]
OWN_SETUP += ["SELECT create_graph('net'), declare_graph('map'); ALTER SCHEMA net OWNER TO owner; "
              "ALTER SCHEMA map OWNER TO owner; ALTER VIEW map._ag_graph_v1 OWNER TO owner; "
              "SELECT FROM cypher('net', 'CREATE ()-[:T]->()') AS (a agtype); "
              "ALTER TABLE net._ag_label_vertex OWNER TO owner; ALTER TABLE net._ag_label_edge OWNER TO owner"]
OWNERS = {"owner", "heir"}
READERS = OWNERS | {"grantee", "reader", "analyst", "read-only"}
OWN_STATEMENTS = {
    **dict.fromkeys(each("SELECT * FROM cypher('net', '{} RETURN 1') AS (a int)", "MATCH ()", "MATCH ()-[*]->()"),
                    OWNERS | {"analyst", "read-only"}),
    **dict.fromkeys(each("SELECT * FROM cypher('net', 'MATCH (a) {} RETURN 1') AS (a int)", "CREATE ()", "MERGE (:New)",
                         "SET a.n = 1", "DETACH DELETE a"), OWNERS),
    **dict.fromkeys(each("SELECT {}", "drop_graph('net', true)", "add_vertex_table('map', 'T', 's.t')"), OWNERS),
    "SELECT FROM ag_label WHERE name = 'T'": OWNERS | {"analyst", "read-only"},
    "SELECT age_prepare_cypher('net', 'MATCH (a) RETURN a')": {*ROLES, "read-only"},
    "TABLE ag_graph": {*ROLES, "read-only"},
    "TABLE s.live": READERS,
    "SELECT dbaspot_clear_conflicts('s.t', now())": OWNERS,
    "ALTER TABLE s.blind SET (multi_writer = columns); SELECT": OWNERS,
    "SELECT dbaspot_metrics(1) WHERE current_setting('transaction_read_only') = 'off'": {"analyst"},
    "TABLE dbaspot.retention_policies": {*ROLES, "read-only"},
    # Publishing needs an object store, so tests/iceberg/publish_test.py checks the options and functions.
    "TABLE dbaspot.iceberg_tables": set(),
    # A session sees only its own rows, which tests/parquet/dirty_files_test.py checks.
    "TABLE dbaspot.reject_errors": set(),
    "TABLE dbaspot.health": {*ROLES, "read-only"},
    "TABLE dbaspot.table_sizes": {*ROLES, "read-only"},
    "SELECT (SELECT count(*) FROM dbaspot.backups) WHERE current_setting('transaction_read_only') = 'off'": {"analyst"},
    "TABLE dbaspot.legal_holds": {*ROLES, "read-only"},
    # Creating a model needs ONNX Runtime, so tests/inference/model_test.py checks the functions.
    "TABLE dbaspot.models": set(),
    "ALTER TABLE open.aging SET (expire_after = '2 days'); SELECT": OWNERS,
    "SELECT (SELECT count(*) FROM dbaspot.erasure) WHERE current_setting('transaction_read_only') = 'off'": {"analyst"},
    "TABLE dbaspot.audit": {*ROLES, "read-only"},
    **dict.fromkeys(each("SELECT dbaspot_{}()", "rotate_master_key", "rotate_data_key", "reencrypt"), set()),
    "SELECT FROM dbaspot.tls": {"analyst"},
    "TABLE dbaspot.authentication_rules": {"analyst"},
    "SELECT dbaspot.set_authentication_rules(NULL)": set(),
    "SELECT FROM dbaspot.devices LIMIT 1": {"analyst"},
    "SELECT dbaspot_cluster_node()": {*ROLES, "read-only"},
    "SELECT dbaspot_shard_node(NULL, 1)": {*ROLES, "read-only"},
    **dict.fromkeys(each("SELECT count(*) FROM dbaspot.{}", "sets", "problems"), {*ROLES, "read-only"}),
    **dict.fromkeys(each("SELECT count(*) FROM dbaspot.{}", "events", "set_contents", "server_log"), {"analyst"}),
    "SELECT dbaspot_cluster_repair(1, 'declare-lost', '')": set(),
    "SELECT dbaspot_cluster_backup_reach(1, '')": set(),
    "REINDEX (REPAIR) TABLE s.t; SELECT": OWNERS,
    "SELECT count(*) FROM dbaspot_check()": set(),
    "TABLE dbaspot.scrub": {"analyst"},
    INCREMENTAL.format("open.new") + "; TABLE open.new": OWNERS | {"grantee"},
    "INSERT INTO s.t VALUES (2, 2); SELECT FROM s.live WHERE n = 2": OWNERS | {"grantee"},
    **dict.fromkeys(each("{}; SELECT", "REFRESH MATERIALIZED VIEW s.live", "DROP MATERIALIZED VIEW s.live",
                         "REFRESH MATERIALIZED VIEW CONCURRENTLY s.live", "CREATE INDEX ON s.live (n)",
                         "ALTER MATERIALIZED VIEW s.live RENAME TO new"), OWNERS),
    "SELECT FROM dbaspot.spot WHERE table_name = 't'": READERS | {"outsider"},
    "TABLE dbaspot.identity_columns": {*ROLES, "read-only"},  # public, like pg_sequence
    **dict.fromkeys(each("SELECT dbaspot.{}", "create_tenant('new')", "set_tenant_limit('acme', 'memory', '1GB')",
                         "set_resource_limit('spare', 'memory', '1GB')",
                         "set_role_tenant('spare', 'acme')", "set_user_attribute('spare', 'a', 'b')"), set()),
    """SECURITY LABEL FOR dbaspot ON ROLE spare IS '{"attributes": {"a": "b"}}'""": set(),
    "SELECT FROM pg_shseclabel WHERE label LIKE '%desk%'": OWNERS | {"read-only"},
    "SELECT dbaspot.grant_schema('s', 'spare', 'read')": OWNERS,
    "SELECT dbaspot.user_attribute('desk'), dbaspot.request_attribute('protocol')": {*ROLES, "read-only"},
    "TABLE dbaspot.user_attributes": OWNERS | {"read-only"},
    "TABLE dbaspot.tenants": {"analyst"},
    "TABLE dbaspot.resource_groups": {"analyst"},
    "SELECT dbaspot.resource_group('spare')": {*ROLES, "read-only"},  # public, like pg_auth_members
    "TABLE dbaspot.tenant_objects": {*ROLES, "read-only"},  # public, like pg_roles
}

# Known differences, as statement: (dbaspot's error, the roles that get it). An entry can only
# record a refusal, so none can hide access that PostgreSQL denies.
NON_WRITERS = ["reader", "stranger", "analyst"]
DIFFERENCES = {
    # No library can be loaded, by anybody.
    "LOAD 'auto_explain'": ("0A000", [*ROLES, "read-only"]),
    # Both refuse, but check in a different order.
    **dict.fromkeys(["INSERT INTO s.m VALUES (2)", "UPDATE s.m SET id = 3", "DELETE FROM s.m"],
                    ("42809", [*NON_WRITERS, "read-only"])),
    "CREATE SEQUENCE s.new OWNED BY s.t.n": ("42501", ["grantee"]),
    "ALTER ROLE pg_monitor LOGIN": ("42501", set(ROLES) - {"manager"}),
    # Privileges are checked during planning; PostgreSQL waits until execution.
    "DEALLOCATE ALL; PREPARE p AS DELETE FROM s.t": ("42501", NON_WRITERS),
    # Maintenance commands count as writes.
    **dict.fromkeys(["ANALYZE s.t", "REINDEX TABLE s.t", "REINDEX INDEX s.i", "CLUSTER s.t USING i"],
                    ("25006", ["read-only"])),
}
