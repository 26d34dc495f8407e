#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Extensions in plain SQL, from extension_directory.

    tests/server/extension_test.py DBASPOT [TEST...]
"""

import contextlib
import pathlib
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True

from wire import Client, Server, error_of, expect, main  # noqa: E402

FILES = {
    "shop.control": "# a comment\ncomment = 'the shop''s tables'\ndefault_version = '1.2'\nrelocatable = false\n",
    "shop--1.0.sql": """\\echo Use CREATE EXTENSION \\quit
        CREATE TYPE size AS ENUM ('S', 'L');
        CREATE TABLE rate (id serial PRIMARY KEY, name text, is_standard bool DEFAULT false, size size);
        CREATE INDEX ON rate (name);
        INSERT INTO rate (name, is_standard) VALUES ('full', true);
        SELECT pg_extension_config_dump('rate', 'WHERE NOT is_standard'), pg_extension_config_dump('rate_id_seq', '');
        CREATE TABLE cache (n int);
        GRANT SELECT ON rate, cache TO PUBLIC;
        CREATE VIEW names AS SELECT name FROM rate;
        CREATE FUNCTION rates() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM @extschema@.rate';
        CREATE FUNCTION old() RETURNS int LANGUAGE sql AS 'SELECT 0';
        DO $$ BEGIN EXECUTE 'CREATE SEQUENCE made_by_code'; END $$""",
    "shop--1.0--1.1.sql": """DROP FUNCTION old(); ALTER TABLE rate ADD note text;
        CREATE OR REPLACE FUNCTION rates() RETURNS bigint LANGUAGE sql AS 'SELECT -count(*) FROM @extschema@.rate'""",
    "shop--1.1--1.2.sql": "CREATE TABLE IF NOT EXISTS cache (n int); CREATE FUNCTION newest() RETURNS text RETURN current_schema",
    "shop--1.2--bad.sql": "CREATE TABLE half (n int);\n\nSELECT 1 / 0",
    "tools.control": "default_version = 1\nrelocatable = true\nsuperuser = false",
    "tools--1.sql": "CREATE TABLE tool (id serial PRIMARY KEY); CREATE FUNCTION twice(int) RETURNS int RETURN 2 * $1",
    "safe.control": "default_version = '1'\ntrusted = true\nschema = haven\nrequires = 'tools, plpgsql'",
    "safe--1.sql": """CREATE TABLE IF NOT EXISTS who AS SELECT current_user::text AS role, '@extowner@' AS owner, twice(2);
        GRANT SELECT ON who TO PUBLIC; CREATE OR REPLACE FUNCTION guard() RETURNS int RETURN 1""",
    "hen.control": "default_version = '1'\nrequires = egg", "hen--1.sql": "",
    "egg.control": "default_version = '1'\nrequires = hen", "egg--1.sql": "",
    "wild.control": "default_version = 'commit'", "wild--commit.sql": "COMMIT", "wild--nested.sql": "CREATE EXTENSION tools",
}
MEMBERS = ("SELECT pg_describe_object(classid, objid, 0) FROM pg_depend JOIN pg_extension e ON e.oid = refobjid "
           "WHERE deptype = 'e' AND extname = '{}' ORDER BY 1")


class Site(Server):
    def __init__(self, program):
        self.packages = tempfile.TemporaryDirectory()
        for name, text in FILES.items():
            pathlib.Path(self.packages.name, name).write_text(text)
        super().__init__(program, "--extension-directory", self.packages.name)

    def clean(self):
        self.packages.cleanup()
        super().clean()

    def run(self, program, database, *arguments, text=None):
        return subprocess.run([program, f"host=127.0.0.1 port={self.port} user=postgres dbname={database}", *arguments],
                              input=text, stdout=subprocess.PIPE, text=True, check=True).stdout


@contextlib.contextmanager
def database(site, name, options=""):
    with Client(site) as client:
        client.rows(f"CREATE DATABASE {name} {options}")
    with Client(site, database=name) as client:
        yield client


def equal(found, wanted):
    expect(found == wanted, f"{found} is not {wanted}")


def column(client, query):
    return [row[0] for row in client.rows(query)]


def refuses(client, *cases):
    for statement, state in cases:
        equal((statement, error_of(client.run(statement))), (statement, state))


def test_versions_and_updates(site):
    with database(site, "versions") as c:
        equal(c.rows("SELECT * FROM pg_available_extensions WHERE name = 'shop'"), [["shop", "1.2", None, "the shop's tables"]])
        equal(c.value("SELECT path FROM pg_extension_update_paths('shop') WHERE (source, target) = ('1.0', '1.2')"), "1.0--1.1--1.2")
        c.rows("CREATE SCHEMA \"My app\"; CREATE EXTENSION shop SCHEMA \"My app\" VERSION '1.0'")
        equal(c.rows("SELECT \"My app\".rates(), current_schema, current_setting('check_function_bodies')"), [["1", "public", "on"]])
        c.rows("ALTER EXTENSION shop UPDATE; SET search_path = \"My app\"")
        equal(c.rows("SELECT rates(), newest(), to_regproc('old')"), [["-1", "My app", None]])
        equal(c.rows("SELECT version, installed FROM pg_available_extension_versions WHERE name = 'shop' ORDER BY 1"),
              [["1.0", "f"], ["1.1", "f"], ["1.2", "t"], ["bad", "f"]])
        failure = next(m.fields() for m in c.run("ALTER EXTENSION shop UPDATE TO 'bad'") if m.kind == "E")
        expect(failure["C"] == "22012" and "line 3" in failure["W"], failure)
        equal(c.rows("SELECT extversion, extrelocatable, to_regclass('half'), extconfig::regclass[], extcondition FROM pg_extension "
                     "WHERE extname = 'shop'"), [["1.2", "f", None, "{rate_id_seq,rate}", '{"","WHERE NOT is_standard"}']])
        refuses(c, ("ALTER EXTENSION shop UPDATE TO '1.0'", "22023"), ("ALTER EXTENSION shop SET SCHEMA public", "0A000"),
                ("CREATE EXTENSION shop", "42710"), ('CREATE EXTENSION "../shop"', "22023"), ("CREATE EXTENSION absent", "0A000"),
                ("CREATE EXTENSION tools VERSION '../1'", "22023"), ("CREATE EXTENSION tools VERSION '9'", "22023"),
                ("CREATE EXTENSION hen CASCADE", "42P19"), ("CREATE EXTENSION wild", "0A000"),
                ("CREATE EXTENSION wild VERSION nested", "0A000"), ("SELECT pg_extension_config_dump('rate', '')", "0A000"))


def test_members(site):
    with database(site, "members") as c:
        refuses(c, ("CREATE SCHEMA \"a'b\"; CREATE EXTENSION shop SCHEMA \"a'b\"", "22P02"))
        c.rows("CREATE EXTENSION shop; CREATE TABLE mine (size size); CREATE VIEW over AS TABLE names")
        equal(column(c, MEMBERS.format("shop")), ["function newest()", "function rates()", "sequence made_by_code", "sequence rate_id_seq",
                                                  "table cache", "table rate", "type size", "view names"])
        refuses(c, ("DROP TABLE cache", "2BP01"), ("DROP FUNCTION rates CASCADE", "2BP01"), ("DROP EXTENSION shop", "2BP01"),
                ("ALTER EXTENSION shop ADD TABLE cache", "55000"), ("ALTER EXTENSION shop DROP TABLE mine", "55000"),
                ("ALTER EXTENSION shop ADD SCHEMA public", "55000"), ("ALTER EXTENSION shop ADD ROLE postgres", "42809"))
        c.rows("ALTER EXTENSION shop DROP TABLE cache; ALTER EXTENSION shop ADD TABLE mine; ALTER TABLE mine RENAME TO adopted")
        c.rows("ALTER TABLE adopted ALTER size TYPE text")
    with database(site, "copied", "TEMPLATE members") as c:
        refuses(c, ("DROP TABLE adopted", "2BP01"))
        c.rows("DROP EXTENSION shop CASCADE")
        equal(column(c, "SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace"), ["cache"])
        c.rows("CREATE SCHEMA s; CREATE EXTENSION tools; INSERT INTO tool DEFAULT VALUES; ALTER EXTENSION tools SET SCHEMA s")
        equal(c.value("INSERT INTO s.tool DEFAULT VALUES RETURNING s.twice(id)"), "4")
        c.rows("CREATE DOMAIN outside AS int; CREATE FUNCTION s.uses(outside) RETURNS int RETURN 1;"
               "ALTER EXTENSION tools ADD FUNCTION s.uses; DROP DOMAIN outside CASCADE")
        equal(c.rows("SELECT to_regclass('s.tool'), count(*) FROM pg_extension WHERE extname = 'tools'"), [[None, "0"]])
        c.rows("CREATE EXTENSION tools SCHEMA s; DROP SCHEMA s CASCADE; CREATE EXTENSION tools")


def test_privileges(site):
    with database(site, "rights") as admin:
        admin.rows("CREATE ROLE dev LOGIN; GRANT CREATE ON SCHEMA public TO dev")
        with Client(site, database="rights", user="dev") as dev:
            refuses(dev, ("CREATE EXTENSION shop", "42501"), ("CREATE EXTENSION safe CASCADE", "42501"))
            admin.rows("GRANT CREATE ON DATABASE rights TO dev")
            refuses(dev, ("CREATE EXTENSION shop", "42501"), ("CREATE EXTENSION safe", "42704"),
                    ("CREATE EXTENSION safe SCHEMA public", "0A000"),
                    ("CREATE SCHEMA haven; CREATE TABLE haven.who (); CREATE EXTENSION safe CASCADE", "55000"),
                    ("CREATE SCHEMA haven; CREATE FUNCTION haven.guard() RETURNS int RETURN 0; CREATE EXTENSION safe CASCADE", "55000"))
            dev.rows("CREATE EXTENSION safe CASCADE")
            equal(dev.rows("SELECT *, current_user FROM haven.who"), [["postgres", "dev", "4", "dev"]])
            equal(dev.rows("SELECT relowner::regrole FROM pg_class WHERE relname IN ('tool', 'who') ORDER BY relname"), [["dev"], ["postgres"]])
            admin.rows("CREATE EXTENSION shop VERSION '1.0'")
            refuses(dev, ("ALTER EXTENSION shop UPDATE", "42501"), ("DROP EXTENSION shop", "42501"), ("DROP EXTENSION tools", "2BP01"),
                    ("ALTER EXTENSION shop ADD TABLE tool", "42501"), ("ALTER EXTENSION tools DROP TABLE cache", "42501"),
                    ("ALTER EXTENSION safe DROP TABLE haven.who", "42501"))
            dev.rows("DROP EXTENSION safe")
        admin.rows("DROP OWNED BY dev; DROP ROLE dev")
        equal(admin.rows("SELECT to_regclass('tool'), to_regclass('haven.who')"), [[None, None]])


def test_tenants(site):
    with Client(site) as admin:
        admin.rows("SELECT dbaspot.create_tenant('acme'); ALTER ROLE acme LOGIN")
        admin.rows("CREATE DATABASE acme OWNER acme")
    with Client(site, user="acme", database="acme") as tenant:
        refuses(tenant, ("CREATE EXTENSION shop", "42501"), ("CREATE EXTENSION pg_cron", "42501"))
        tenant.rows("CREATE EXTENSION safe CASCADE")
        equal(tenant.rows("TABLE haven.who"), [["postgres", "acme", "4"]])
        tenant.rows("DROP EXTENSION safe, tools")


def test_dumps(site):
    with database(site, "dumped") as c, database(site, "restored") as restored:
        c.rows("CREATE EXTENSION shop; INSERT INTO rate (name) VALUES ('half'); INSERT INTO cache VALUES (1);"
               "REVOKE SELECT ON cache FROM PUBLIC")
        text = site.run("pg_dump", "dumped")
        expect("CREATE TABLE" not in text and "CREATE FUNCTION" not in text and "ON TABLE public.rate" not in text, text)
        site.run("psql", "restored", "-Xq", "-v", "ON_ERROR_STOP=1", text=text)
        equal(restored.rows("SELECT id, name FROM rate ORDER BY id"), [["1", "full"], ["2", "half"]])
        equal(restored.rows("SELECT nextval('rate_id_seq'), count(*), has_table_privilege('public', 'cache', 'SELECT') FROM cache"),
              [["3", "0", "f"]])


def test_import(site):
    """Only the user's rows of a configuration table are copied and compared."""
    with database(site, "exported") as c, database(site, "imported") as imported:
        c.rows("CREATE EXTENSION shop; INSERT INTO rate (name) VALUES ('half'); INSERT INTO cache VALUES (1)")
        imported.rows("CREATE EXTENSION shop; INSERT INTO rate VALUES (9, 'of a newer version')")
        url = f"postgresql://postgres@127.0.0.1:{site.port}"
        subprocess.run([site.program, "import", f"{url}/exported", "--to", f"{url}/imported"], stdout=subprocess.DEVNULL, check=True)
        equal(imported.rows("SELECT array_agg(id ORDER BY id), nextval('rate_id_seq'), (TABLE cache) FROM rate"), [["{1,2,9}", "3", None]])


def test_bad_control_files(site):
    broken = pathlib.Path(site.packages.name, "broken.control")
    with Client(site) as c:
        for text, state in (("colour = red", "42601"), ("comment = 'open", "42601"), ("trusted = maybe", "22023"), ("", "22023"),
                            ("schema = s\nrelocatable = true", "42601"), ("requires = 'a,'", "22023")):
            broken.write_text(text)
            equal((text, error_of(c.run("CREATE EXTENSION broken"))), (text, state))
    broken.unlink()


main(Site)
