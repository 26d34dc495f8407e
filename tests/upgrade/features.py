# SPDX-License-Identifier: Apache-2.0
"""A deployment with what PostgreSQL 15 cannot answer for, and its dump. See deployments.py."""

import contextlib
import http.server
import json
import re
import subprocess
import sys
import threading
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

from deployments import expect, expect_equal, expect_error, succeed, wait_for  # noqa: E402
from inference.models import create, linear, runtime_flag  # noqa: E402

STATEMENTS = (
    "CREATE EXTENSION vector",
    "CREATE TABLE near (id int PRIMARY KEY, v vector(2), h halfvec(2)) WITH (tier = columns)",
    "INSERT INTO near SELECT i, ARRAY[i % 50, i / 50]::vector, ARRAY[i % 50, i / 50]::halfvec FROM generate_series(0, 1999) i",
    "CREATE INDEX ON near USING hnsw (v vector_l2_ops) WITH (m = 4)",
    "CREATE INDEX ON near USING ivfflat (h halfvec_l2_ops) WITH (lists = 20)",
    "CREATE TABLE lease (room int4range, during int4range, rent int CONSTRAINT has_rent NOT NULL,"
    " twice int GENERATED ALWAYS AS (rent * 2) VIRTUAL, CHECK (rent < 5) NOT ENFORCED, PRIMARY KEY (room, during WITHOUT OVERLAPS))",
    "INSERT INTO lease VALUES ('[1,2)', '[1,5)', 7)",
    "CREATE ROLE staff; CREATE ROLE ann; GRANT staff TO ann WITH INHERIT TRUE, SET FALSE",
    "SELECT dbaspot.create_tenant('acme')",
    "SELECT create_graph('social')",
    "SELECT * FROM cypher('social', $$ CREATE (:Person {name: 'Ann'})-[:KNOWS {since: 1.5}]->(:Person {name: 'Bob'}) $$) AS (a agtype)",
    create("weigh", linear(1, 2)),
    create("weigh", linear(10, 20)),
)
NEAREST = "SELECT id FROM near ORDER BY {} <-> '[7.1,3.1]' LIMIT 1"
ANSWERS = (
    (NEAREST.format("v"), ["157"]),
    (NEAREST.format("h"), ["157"]),
    ("SELECT v, h, (SELECT count(*) FROM near) FROM near WHERE id = 157", ["[7,3]", "[7,3]", "2000"]),
    ("SELECT twice FROM lease", ["14"]),
    ("SELECT count(*) FROM dbaspot.tenants WHERE name = 'acme'", ["1"]),
    ("SELECT * FROM cypher('social', $$ MATCH (a)-[k:KNOWS]->(b) RETURN a.name, k.since, b.name $$) AS (a text, since float8, b text)",
     ["Ann", "1.5", "Bob"]),
    ("SELECT predict('weigh', 1, 2)", ["50"]),
)


class Transit(http.server.BaseHTTPRequestHandler):
    """Vault's transit engine, except that a ciphertext is the plaintext with a prefix."""

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if "plaintext" in request:
            data = {"ciphertext": f"vault:v1:{request['plaintext']}"}
        else:
            data = {"plaintext": request["ciphertext"].removeprefix("vault:v1:")}
        body = json.dumps({"data": data}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *arguments):
        pass


@contextlib.contextmanager
def encrypted(node):
    """Starts the node with a master key in a key service."""
    with http.server.HTTPServer(("127.0.0.1", 0), Transit) as service:
        threading.Thread(target=service.serve_forever, daemon=True).start()
        node.environment["VAULT_TOKEN"] = "test"
        try:
            yield node.launch("--log-segment-size", "1MB", runtime_flag(),
                              "--encryption-key", f"vault:http://127.0.0.1:{service.server_port}/transit/test").ready()
            node.stop()
        finally:
            service.shutdown()


def run_psql(node, script):
    result = subprocess.run(["psql", "-Xq", "-f", script, node.url], capture_output=True, text=True, check=True)
    return [line for line in result.stderr.splitlines() if "ERROR" in line]


def expect_answers(node):
    for query, row in ANSWERS:
        expect_equal(node.rows(query), [row])
    with node.connect() as client:
        expect_error(client, "INSERT INTO lease VALUES ('[1,2)', '[4,6)', 1)", "23P01")
        expect_error(client, "INSERT INTO lease VALUES ('[2,3)', '[4,6)', NULL)", "23502")
        client.rows("INSERT INTO lease VALUES ('[1,2)', '[5,6)', 9)")


class Features:
    """Vectors and their graphs, PostgreSQL 18's constraints, tenants, a graph, models, an erasure and a rotated key."""

    nodes = 1

    @staticmethod
    def graphs(node):
        return {path.name: path.read_bytes() for path in node.data.glob("ros/*.hnsw")}

    @staticmethod
    def write(cluster):
        with encrypted(cluster.nodes[0]) as node:
            node.rows("SELECT dbaspot_rotate_data_key()")
            succeed(cluster, "backup", node.url, "--to", cluster.directory / "backup")
            node.rows("CREATE TABLE secret AS SELECT 'erase me' AS note; DELETE FROM secret")
            node.rows("VACUUM (ERASE)")
            for statement in STATEMENTS:
                node.rows(statement)
            subprocess.run(["pg_dumpall", "-d", node.url, "-f", cluster.directory / "dump.sql"], check=True)

    @classmethod
    def go_on(cls, cluster):
        expect(cls.graphs(cluster.nodes[0]), "the fixture has no vector graph")
        with encrypted(cluster.nodes[0]) as node:
            expect_answers(node)
            expect_equal(node.rows("SELECT pg_has_role('ann', 'staff', 'USAGE'), pg_has_role('ann', 'staff', 'SET')"), [["t", "f"]])

            def uses_graph():
                plan = node.rows(f"EXPLAIN (ANALYZE, FORMAT JSON) {NEAREST.format('v')}")[0][0]
                return ": 2000" not in plan.replace('"Plan Rows": 2000', "")

            wait_for(uses_graph, "a graph")  # one of format 1 is built again, because of the zero vector
            expect_equal(node.rows(NEAREST.format("v")), [["157"]])
            expect_equal(node.rows("SELECT kind, erased FROM dbaspot.erasure ORDER BY kind"), [["backup", "f"], ["node", "t"]])
            node.rows("SELECT dbaspot_rotate_master_key(), dbaspot_rotate_data_key()")
            node.rows("VACUUM (ERASE)")
            wait_for(lambda: node.rows("SELECT count(*) FROM dbaspot.erasure WHERE kind = 'backup'") == [["1"]], "the backup's time")
        restored = cluster.new(member=False).launch(runtime_flag()).ready()
        errors = run_psql(restored, cluster.directory / "dump.sql")
        expect_equal([error for error in errors if 'role "postgres" already exists' not in error], [])
        expect_answers(restored)


class Definitions:
    """Stored text that release 0.2.0 accepted, and that is refused in new statements."""

    nodes = 1
    BEFORE, AFTER = (Path(__file__).parent / "0.2.0" / "definitions.sql").read_text(encoding="utf-8").split("-- PART 2")

    @staticmethod
    def run(cluster, script):
        node = cluster.nodes[0].launch("--log-segment-size", "1MB").ready()
        result = subprocess.run(["psql", "-XqAt", "-v", "ON_ERROR_STOP=1", node.url], input=script, capture_output=True, text=True,
                                check=False)
        expect(result.returncode == 0, result.stderr)
        return result.stdout.splitlines()

    @classmethod
    def write(cls, cluster):
        cls.run(cluster, cls.BEFORE)

    @classmethod
    def go_on(cls, cluster):
        expect_equal(cls.run(cluster, cls.AFTER), re.findall(r"^-- => (.*)", cls.AFTER, re.M))


class Corrected(Definitions):
    """Indexes on functions whose results have been corrected since release 0.2.0."""

    BEFORE, AFTER = (Path(__file__).parent / "0.2.0" / "corrected.sql").read_text(encoding="utf-8").split("-- PART 2")
