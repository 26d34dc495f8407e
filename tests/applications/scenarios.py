# SPDX-License-Identifier: Apache-2.0
"""What is done with each application. Libraries have a program in python/ or node/, which asserts its own results."""

import json
import os
import pathlib
import shutil
import subprocess
import types
from collections.abc import Callable

from sharded import expect, expect_equal, wire

HERE = pathlib.Path(__file__).resolve().parent
PACKAGES = HERE.parents[1] / "build" / "applications"
CMS_PACKAGES = PACKAGES.with_name("cms")
COMMAND_SECONDS_MAX = 900
NO_TELEMETRY = {"DO_NOT_TRACK": "1", "RUNTIME__DLTHUB_TELEMETRY": "false", "NO_UPDATE_NOTIFIER": "1"}


class Site:
    """A new database, its owner, and a working directory."""

    def __init__(self, name: str, address: tuple[str, int], directory: pathlib.Path) -> None:
        self.name, self.directory = f"app_{name}", directory
        self.server = types.SimpleNamespace(address=address)
        self.administer(f"CREATE ROLE {self.name} LOGIN")
        self.url = self.new_database(self.name)
        self.environment = {key: value for key, value in os.environ.items() if not key.startswith("PG")} | NO_TELEMETRY | {
            "DATABASE_URL": self.url, "PGHOST": address[0], "PGPORT": str(address[1]), "PGUSER": self.name, "PGDATABASE": self.name,
            "HOME": str(directory), "PYTHONPATH": str(directory), "LC_ALL": "C.UTF-8",
            "PATH": f"{PACKAGES}/python/bin:{PACKAGES}/node_modules/.bin:{os.environ['PATH']}"}

    def administer(self, text: str) -> None:
        with wire.Client(self.server) as client:
            client.rows(text)

    def new_database(self, name: str) -> str:
        self.administer(f"CREATE DATABASE {name} OWNER {self.name}")
        return "postgresql://{}@{}:{}/{}".format(self.name, *self.server.address, name)

    def url_for(self, scheme: str) -> str:
        return self.url.replace("postgresql", scheme, 1)

    def write(self, name: str, text: str) -> None:
        (self.directory / name).parent.mkdir(parents=True, exist_ok=True)
        (self.directory / name).write_text(text)

    def copy(self, source: str, name: str) -> None:
        self.write(name, (HERE / source).read_text())

    def run(self, *command: str) -> str:
        result = subprocess.run(command, cwd=self.directory, env=self.environment, stdin=subprocess.DEVNULL, capture_output=True,
                                text=True, timeout=COMMAND_SECONDS_MAX, check=False)
        expect(result.returncode == 0, f"{' '.join(command)}\n{result.stdout[-2000:]}{result.stderr[-3000:]}")
        return result.stdout

    def value(self, text: str) -> str:
        return self.run("psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-c", text).strip()

    def columns(self, table: str) -> str:
        return self.value(f"SELECT string_agg(column_name, ' ' ORDER BY ordinal_position) FROM information_schema.columns WHERE table_name = '{table}'")


SCENARIOS: dict[str, Callable[[Site], None]] = {}


def scenario(function: Callable[[Site], None]) -> Callable[[Site], None]:
    SCENARIOS[function.__name__] = function
    return function


def program(runner: str, path: pathlib.Path) -> Callable[[Site], None]:
    def run(site: Site) -> None:
        shutil.copy(path, site.directory)
        (site.directory / "node_modules").symlink_to(PACKAGES / "node_modules")
        site.run(runner, path.name)
    return run


for path in sorted(HERE.glob("*/use_*")):
    SCENARIOS[path.stem.removeprefix("use_")] = program(path.parent.name, path)

# The two steps that each migration tool applies. Each has its way back.
STEPS = (
    ("CREATE TYPE state AS ENUM ('open', 'done');\n"
     "CREATE TABLE tasks (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, title text NOT NULL, state state DEFAULT 'open');\n"
     "INSERT INTO tasks (title) VALUES ('a'), ('b');", "DROP TABLE tasks;\nDROP TYPE state;"),
    ("ALTER TABLE tasks ADD COLUMN tags jsonb NOT NULL DEFAULT '[]';\nCREATE INDEX tasks_tags ON tasks USING gin (tags);\n"
     "CREATE VIEW open_tasks AS SELECT id, tags FROM tasks WHERE state = 'open';", "DROP VIEW open_tasks;\nALTER TABLE tasks DROP COLUMN tags;"))


def migrate(site: Site, up: tuple[str, ...], one_down: tuple[str, ...]) -> None:
    site.run(*up)
    expect_equal(site.value("SELECT count(*) FROM open_tasks"), "2")
    site.run(*one_down)
    expect_equal(site.columns("tasks"), "id title state")
    site.run(*up)
    expect_equal(site.columns("tasks"), "id title state tags")


@scenario
def yoyo(site: Site) -> None:
    for number, (up, down) in enumerate(STEPS):
        site.write(f"steps/{number}.sql", up)
        site.write(f"steps/{number}.rollback.sql", down)
    flags = ("--batch", "--database", site.url_for("postgresql+psycopg"), "steps")
    migrate(site, ("yoyo", "apply", *flags), ("yoyo", "rollback", "--revision", "1", *flags))


@scenario
def dbmate(site: Site) -> None:
    for number, (up, down) in enumerate(STEPS):
        site.write(f"db/migrations/{number + 1}_step.sql", f"-- migrate:up\n{up}\n-- migrate:down\n{down}\n")
    command = ("dbmate", "--url", site.url + "?sslmode=disable")
    migrate(site, (*command, "up"), (*command, "rollback"))
    site.run(*command, "dump")
    expect("CREATE VIEW public.open_tasks" in (site.directory / "db/schema.sql").read_text(), "the dump lacks the view")


@scenario
def node_pg_migrate(site: Site) -> None:
    for number, (up, down) in enumerate(STEPS):
        site.write(f"migrations/170000000000{number}_step.sql", f"-- Up Migration\n{up}\n-- Down Migration\n{down}\n")
    migrate(site, ("node-pg-migrate", "up"), ("node-pg-migrate", "down"))


@scenario
def sqitch(site: Site) -> None:
    site.environment |= {"SQITCH_FULLNAME": "Test", "SQITCH_EMAIL": "test@example.org"}
    site.run("sqitch", "init", "tasks", "--engine", "pg", "--target", site.url_for("db:pg"))
    for number, (up, down) in enumerate(STEPS):
        site.run("sqitch", "add", f"step{number}", "--note", "A step")
        site.write(f"deploy/step{number}.sql", f"BEGIN;\n{up}\nCOMMIT;\n")
        site.write(f"revert/step{number}.sql", f"BEGIN;\n{down}\nCOMMIT;\n")
    migrate(site, ("sqitch", "deploy", "--verify"), ("sqitch", "revert", "-y", "--to", "step0"))
    expect("up-to-date" in site.run("sqitch", "status"), "changes are pending")
    expect_equal(site.run("sqitch", "log", "--no-headers", "--format", "format:%e").split(), ["deploy", "revert", "deploy", "deploy"])


@scenario
def graphile_migrate(site: Site) -> None:
    shadow = f"{site.name}_shadow"
    site.write(".gmrc", json.dumps({"shadowConnectionString": site.new_database(shadow),
                                    "rootConnectionString": "postgresql://postgres@{}:{}/postgres".format(*site.server.address)}))
    for up, _ in STEPS:
        site.write("migrations/current.sql", up)
        site.run("graphile-migrate", "commit")
    site.run("graphile-migrate", "status")
    site.run("graphile-migrate", "reset", "--erase")
    expect_equal(site.value("SELECT count(*) FROM open_tasks"), "2")


@scenario
def sqlacodegen(site: Site) -> None:
    site.value("".join(up for up, _ in STEPS) + "CREATE TABLE notes (id serial PRIMARY KEY, task bigint REFERENCES tasks ON DELETE CASCADE, "
               "words text[] CHECK (cardinality(words) < 9), UNIQUE (task, words)); COMMENT ON TABLE notes IS 'Remarks'")
    models = site.run("sqlacodegen", site.url_for("postgresql+psycopg"))
    for part in ("class Notes", "ondelete='CASCADE'", "ARRAY(Text", "Remarks", "t_open_tasks", "Identity(always=True", "cardinality(words) < 9"):
        expect(part in models, f"{part} is missing in {models}")


@scenario
def kysely_codegen(site: Site) -> None:
    site.value("".join(up for up, _ in STEPS) + "CREATE DOMAIN code AS varchar(3); CREATE TABLE codes (c code, at timestamptz[])")
    declarations = site.run("kysely-codegen", "--dialect", "postgres", "--print")
    for part in ('State = "done" | "open"', "id: Generated<Int8>", "c: string | null", "open_tasks: OpenTasks"):
        expect(part in declarations, f"{part} is missing in {declarations}")


PEOPLE = "id,name,born,height,active\n" + "".join(f"{i},name {i},2000-01-{i % 28 + 1:02},1.{i % 90 + 10},{i % 2 == 0}\n" for i in range(1, 2001))


@scenario
def csvkit(site: Site) -> None:
    url = site.url_for("postgresql+pg8000")
    site.write("people.csv", PEOPLE)
    site.run("csvsql", "--db", url, "--insert", "--unique-constraint", "id", "people.csv")
    site.run("csvsql", "--db", url, "--insert", "--overwrite", "people.csv")
    expect_equal(site.run("sql2csv", "--db", url, "--query", "SELECT count(*) AS n, max(born) AS last FROM people WHERE active").split(),
                 ["n,last", "1000,2000-01-27"])


@scenario
def pgloader(site: Site) -> None:
    site.write("make.py", "import sqlite3\nwith sqlite3.connect('old.db') as db:\n"
               "    db.executescript('CREATE TABLE teams (id integer PRIMARY KEY AUTOINCREMENT, name text UNIQUE);'\n"
               "        'CREATE TABLE people (id integer PRIMARY KEY, team integer REFERENCES teams (id), photo blob, score real);'\n"
               "        'CREATE INDEX by_team ON people (team); INSERT INTO teams (name) VALUES (1), (2)')\n"
               "    db.executemany('INSERT INTO people VALUES (?, ?, ?, ?)', [(i, i % 2 + 1, b'x', i / 2) for i in range(3000)])\n")
    site.run("python", "make.py")
    for _ in range(2):
        site.run("pgloader", "--on-error-stop", "--root-dir", str(site.directory), "old.db", site.url)
    expect_equal(site.value("SELECT count(*), max(score) FROM people JOIN teams ON teams.id = team"), "3000|1499.5")
    expect_equal(site.value("SELECT count(*) FROM pg_constraint WHERE conrelid = 'people'::regclass"), "2")
    expect_equal(site.value("INSERT INTO teams (name) VALUES ('new') RETURNING id"), "3")


@scenario
def pgtap(site: Site) -> None:
    site.run("psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", "/usr/share/postgresql/15/extension/pgtap--1.2.0.sql")
    site.value("".join(up for up, _ in STEPS))
    output = site.run("psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-f", str(HERE / "pgtap.sql"))
    expect("not ok" not in output and "Looks like" not in output and "ok 30" in output, output)


@scenario
def check_postgres(site: Site) -> None:
    site.value("".join(up for up, _ in STEPS) + "ANALYZE tasks")
    for action in ("connection", "backends", "locks", "sequence", "disabled_triggers", "txn_idle --warning 1h", "txn_time --warning 1h",
                   "query_time --warning 1h", "txn_wraparound", "prepared_txns", "timesync", "dbstats", "bloat",
                   "database_size --warning 1GB", "relation_size --warning 1GB", "last_analyze --include tasks", "commitratio --warning 1%", "autovac_freeze"):
        site.run("check_postgres", "--host", site.environment["PGHOST"], "--port", site.environment["PGPORT"], "--dbname", site.name,
                 "--dbuser", "postgres", "--action", *action.split())


@scenario
def aerich(site: Site) -> None:
    site.copy("python/tortoise_models.py", "models.py")
    site.run("aerich", "init", "-t", "models.CONFIG")
    site.run("aerich", "init-db")
    site.write("models.py", (site.directory / "models.py").read_text().replace("# Later: ", ""))
    for command in (("migrate",), ("upgrade",), ("downgrade", "--yes"), ("upgrade",)):
        site.run("aerich", *command)
    site.run("python", "models.py")
    expect("class Book" in site.run("aerich", "inspectdb", "--table", "book"), "inspectdb finds no table")


@scenario
def buildbot(site: Site) -> None:
    url = site.url_for("postgresql+psycopg2")
    site.run("buildbot", "create-master", "--db", url, "master")
    site.write("master/master.cfg", "from buildbot.plugins import schedulers, util, worker\n"
               f"BuildmasterConfig = dict(db=dict(db_url='{url}'), protocols=dict(pb=dict(port='unix:socket')), buildbotNetUsageData=None,\n"
               "    workers=[worker.Worker('w', 'test')], schedulers=[schedulers.ForceScheduler('f', ['b'])],\n"
               "    builders=[util.BuilderConfig('b', workernames=['w'], factory=util.BuildFactory())])\n")
    site.run("buildbot", "upgrade-master", "master")
    site.run("buildbot", "cleanupdb", "master")
    site.copy("python/buildbot_changes.py", "changes.py")
    site.run("python", "changes.py")
    expect_equal(site.value("SELECT count(*) FROM changes JOIN change_files USING (changeid)"), "6")


@scenario
def oscar(site: Site) -> None:
    site.copy("python/oscar_shop.py", "shop.py")
    site.run("python", "shop.py")


@scenario
def pghistory(site: Site) -> None:
    site.write("ledger/__init__.py", "")
    site.copy("python/pghistory_models.py", "ledger/models.py")
    site.copy("python/pghistory_ledger.py", "main.py")
    site.run("python", "main.py")


def prepare_cms(site: Site, *files: str) -> None:
    """The content management systems have packages and a Node of their own."""
    site.environment["PATH"] = f"{CMS_PACKAGES}/node/bin:{CMS_PACKAGES}/node_modules/.bin:{os.environ['PATH']}"
    (site.directory / "node_modules").symlink_to(CMS_PACKAGES / "node_modules")
    site.write("package.json", '{"type": "module"}')
    for name in files:
        site.copy(f"cms/{name}", name)
    # On PostgreSQL, only a superuser can create the extension.
    if "dbaspot" not in site.value("SELECT version()"):
        site.run("psql", "-Xq", "-U", "postgres", "-c", "CREATE EXTENSION postgis")


@scenario
def payload(site: Site) -> None:
    prepare_cms(site, "payload.config.mjs", "payload_places.mjs")
    site.environment |= {"PAYLOAD_CONFIG_PATH": str(site.directory / "payload.config.mjs"), "DISABLE_PAYLOAD_HMR": "true"}
    site.run("payload", "migrate:create", "places")
    site.run("payload", "migrate")
    expect_equal(site.columns("places"), "id name location updated_at created_at")
    site.run("node", "payload_places.mjs")
    # Payload also exits with 0 when a push asks for confirmation, so check that the program reached its end.
    expect_equal(site.value("SELECT ST_AsEWKT(location) FROM places WHERE location IS NOT NULL ORDER BY name").splitlines(),
                 ["SRID=4326;POINT(-77.04 -12.05)", "SRID=4326;POINT(12.5 41.9)"])


@scenario
def directus(site: Site) -> None:
    prepare_cms(site, "directus_places.mjs")
    site.environment |= {
        "DB_CLIENT": "pg", "DB_CONNECTION_STRING": site.url, "SECRET": "test", "UNIX_SOCKET_PATH": str(site.directory / "socket"),
        "ADMIN_EMAIL": "admin@example.org", "ADMIN_PASSWORD": "test", "ADMIN_TOKEN": "test", "LOG_LEVEL": "warn",
        "TELEMETRY": "false", "AI_ENABLED": "false", "SERVE_APP": "false", "PRESSURE_LIMITER_ENABLED": "false"}
    site.value("CREATE EXTENSION IF NOT EXISTS postgis")
    for folder in ("uploads", "extensions"):
        (site.directory / folder).mkdir()
    # The command `directus` runs this file after an update check that cannot be turned off.
    command = str(CMS_PACKAGES / "node_modules/@directus/api/dist/cli/run.js")
    site.run("node", command, "bootstrap")
    site.run("node", "directus_places.mjs", command)
    expect_equal(site.value("SELECT f_geometry_column, type, srid FROM geometry_columns ORDER BY 1").split(),
                 ["area|POLYGON|4326", "location|POINT|4326"])
