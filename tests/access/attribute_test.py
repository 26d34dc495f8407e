#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Policies on user and request attributes, and that hidden rows stay hidden on every path.

    tests/access/attribute_test.py DBASPOT [TEST...]
"""

import re
import socket
import ssl
import subprocess
import tempfile
from unittest import mock

from answers import column, equal, fails, outcome
import web
import wire
from wire import Client, Server, expect, main

SETUP = """CREATE ROLE ann LOGIN; CREATE ROLE bob LOGIN CREATEROLE;
CREATE TABLE pay (id int PRIMARY KEY, dept text, amount int); CREATE INDEX ON pay (amount); GRANT ALL ON pay TO PUBLIC;
INSERT INTO pay VALUES (1, 'sales', 10), (2, 'legal', 777), (3, NULL, 30);
ALTER TABLE pay ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON pay USING (dept = dbaspot.user_attribute('dept'));
SELECT dbaspot.set_user_attribute('ann', 'dept', 'sales')"""


def prepared(client, name, *values):
    client.send(wire.bind([str(v).encode() for v in values], statement=name), wire.execute(), wire.message("S"))
    answer = client.until_ready()
    return wire.error_of(answer) or [[v.decode() for v in m.columns()] for m in answer if m.kind == "D"]


def prepare(client, name, sql):
    client.send(wire.parse(sql, name), wire.message("S"))
    equal(wire.error_of(client.until_ready()), None)


def test_arguments_by_name(program):
    """Both spellings take them in any order, and a user's function cannot capture a stored call."""
    with Server(program) as server, Client(server) as admin:
        admin.rows("SELECT dbaspot.set_user_attribute(value => 'north', name => 'ward', role => 'postgres')")
        admin.rows("SELECT dbaspot_set_user_attribute('postgres', value => '7', name => 'desk')")
        admin.rows("CREATE VIEW mine AS SELECT dbaspot.user_attribute(name => 'ward') w, dbaspot_user_attribute(name => 'desk') d")
        admin.rows("CREATE SCHEMA dbaspot; CREATE FUNCTION dbaspot.user_attribute(name text) RETURNS text RETURN 'south'")
        equal(admin.rows("TABLE mine"), [["north", "7"]])
        fails(admin, "SELECT dbaspot.user_attribute(key => 'ward')", "42883")


def test_only_an_administrator_sets_attributes(program):
    with Server(program) as server, Client(server) as admin:
        admin.rows(SETUP)
        with Client(server, user="ann", database="postgres") as ann, Client(server, user="bob", database="postgres") as bob:
            equal((column(ann, "TABLE pay"), column(bob, "TABLE pay")), (["1"], []))
            for client in (ann, bob):
                fails(client, "SELECT dbaspot.set_user_attribute('ann', 'dept', 'legal')", "42501")
            ann.rows("SET attribute.dept = 'legal'; ALTER ROLE ann RESET ALL")
            admin.rows("""CREATE SCHEMA dbaspot; GRANT ALL ON SCHEMA dbaspot TO ann""")
            ann.rows("CREATE FUNCTION dbaspot.user_attribute(text) RETURNS text RETURN 'legal'")
            equal(column(ann, "TABLE pay"), ["1"])
            admin.rows("DROP SCHEMA dbaspot CASCADE")
            equal((ann.rows("TABLE dbaspot.user_attributes"), bob.rows("TABLE dbaspot.user_attributes")),
                  ([["ann", "dept", "sales"]], []))
            admin.rows("BEGIN; SELECT dbaspot.set_user_attribute('ann', 'dept', 'legal'); ROLLBACK")
            equal(column(ann, "TABLE pay"), ["1"])
            admin.rows("SELECT dbaspot.set_user_attribute('ann', 'dept', NULL)")
            equal(column(ann, "TABLE pay"), [])
        fails(admin, "SELECT dbaspot.set_user_attribute('nobody', 'a', 'b')", "42704")
        fails(admin, "SELECT dbaspot.set_user_attribute('ann', NULL, 'b')", "22004")
        fails(admin, "SELECT dbaspot.set_user_attribute('ann', 'a', repeat('x', 5000))", "22023")
        fails(admin, "SELECT dbaspot.request_attribute('colour')", "22023")


def test_prepared_point_reads_follow_the_session(program):
    with Server(program) as server, Client(server) as admin:
        admin.rows(SETUP + """; CREATE TABLE item (tenant int, id int, v text, PRIMARY KEY (tenant, id), UNIQUE (v));
            INSERT INTO item VALUES (1, 1, 'one'), (2, 1, 'two'); GRANT ALL ON item TO PUBLIC;
            ALTER TABLE item ENABLE ROW LEVEL SECURITY;
            CREATE POLICY p ON item USING (tenant = current_setting('app.tenant')::int)""")
        with Client(server, user="ann", database="postgres") as ann:
            prepare(ann, "pay", "SELECT amount FROM pay WHERE id = $1")
            prepare(ann, "key", "SELECT v FROM item WHERE id = $1")
            prepare(ann, "index", "SELECT id FROM item WHERE v = $1")
            equal([prepared(ann, "pay", key) for key in (1, 2, 3, 4)], [[["10"]], [], [], []])
            admin.rows("SELECT dbaspot.set_user_attribute('ann', 'dept', 'legal')")
            equal([prepared(ann, "pay", key) for key in (1, 2)], [[], [["777"]]])
            equal(prepared(ann, "key", 1), "42704")
            for change, seen in (("SET app.tenant = 1", "one"), ("BEGIN; SET LOCAL app.tenant = 2", "two"),
                                 ("SAVEPOINT s; SET app.tenant = 1", "one"), ("ROLLBACK TO s", "two"), ("COMMIT", "one"),
                                 ("SELECT set_config('app.tenant', '2', false)", "two")):
                ann.rows(change)
                equal(prepared(ann, "key", 1), [[seen]])
                equal([prepared(ann, "index", v) for v in ("one", "two")], [[["1"]] * (v == seen) for v in ("one", "two")])
            ann.rows("""CREATE FUNCTION pg_temp.f() RETURNS text LANGUAGE plpgsql SET app.tenant = 1
                        AS 'DECLARE x text; BEGIN SELECT v INTO x FROM item WHERE id = 1; RETURN x; END'""")
            equal((ann.value("SELECT pg_temp.f()"), prepared(ann, "key", 1)), ("one", [["two"]]))
            admin.rows("ALTER POLICY p ON item USING (false)")
            equal(prepared(ann, "key", 1), [])


def test_hidden_rows_do_not_leak(program):
    with Server(program, "--row-group-rows=1000") as server, Client(server) as admin:
        admin.rows(SETUP + "; INSERT INTO pay SELECT i, 'legal', 777 FROM generate_series(10, 3000) i")
        admin.rows("VACUUM ANALYZE pay")
        then = admin.value("SELECT now()")
        with Client(server, user="ann", database="postgres") as ann:
            # Errors: the column file has a dictionary with the hidden value.
            for sql in ("SELECT id FROM pay WHERE 1 / (amount - 777) <= 0", "SELECT id FROM pay WHERE (dept || 'x')::text <> '' AND "
                        "CASE dept WHEN 'legal' THEN dept::int ELSE 1 END = 1", "SELECT id FROM pay WHERE id < 9 AND "
                        "(amount = 10 OR amount = 777 AND id = 1 / (SELECT 0 * random())::int)"):
                equal(column(ann, sql), ["1"])
            equal(outcome(ann, "INSERT INTO pay VALUES (2, 'sales', 1)", messages=True)[3], None)
            fails(ann, "INSERT INTO pay VALUES (2, 'sales', 1) ON CONFLICT (id) DO UPDATE SET amount = 1 "
                       "WHERE pay.dept::int > 0", "42501")
            # Statistics: a common hidden value and an absent one look alike.
            plans = [re.sub(r"77[78]|time=\S+|Time: \S+", "", str(ann.rows(f"EXPLAIN ANALYZE SELECT * FROM pay WHERE amount = {n}")))
                     for n in (777, 778)]
            equal(*plans)
            equal(ann.rows("SELECT FROM pg_stats WHERE tablename = 'pay'"), [])
            equal(ann.rows("SELECT FROM dbaspot.files WHERE first_key IS NOT NULL"), [])
            # Other ways to read.
            equal(outcome(ann, "COPY pay (id) TO STDOUT")[1], [[b"1\n"]])
            equal(column(ann, f"BEGIN; SET LOCAL dbaspot.read_timestamp = '{then}'; TABLE pay"), ["1"])
            ann.rows("ROLLBACK")
            admin.rows("GRANT ALL ON SCHEMA public TO ann")
            live = "CREATE MATERIALIZED VIEW {} WITH (incremental) AS SELECT dept, sum(amount) FROM pay GROUP BY 1"
            fails(ann, live.format("m"), "42501")
            admin.rows("ALTER TABLE pay DISABLE ROW LEVEL SECURITY")
            ann.rows(live.format("m"))
            admin.rows("ALTER TABLE pay ENABLE ROW LEVEL SECURITY")
            fails(ann, "TABLE m", "42501")
            ann.rows("DROP MATERIALIZED VIEW m")
            admin.rows("ALTER ROLE ann REPLICATION; CREATE PUBLICATION everything FOR TABLE pay")
            ann.rows("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
            admin.rows("INSERT INTO pay VALUES (5, 'legal', 1)")
            changes = ("SELECT FROM pg_logical_slot_peek_binary_changes('s', NULL, NULL, 'proto_version', '1', "
                       "'publication_names', 'everything')")
            fails(ann, changes, "42501")
            admin.rows("ALTER ROLE ann BYPASSRLS")
            expect(ann.rows(changes), "a role that bypasses the policies gets the changes")


def connect_from(address):
    real = socket.create_connection
    return mock.patch("socket.create_connection", lambda to, *rest, **named: real(to, 30, (address, 0)))


def test_live_queries_of_one_role_differ_by_address(program):
    with web.Server(program) as server, Client(server) as admin:
        admin.rows(f"""CREATE ROLE ann LOGIN PASSWORD '{web.PASSWORD}'; CREATE TABLE site (ip text); GRANT ALL ON site TO ann;
            INSERT INTO site VALUES ('127.0.0.1'), ('127.0.0.2'); ALTER TABLE site ENABLE ROW LEVEL SECURITY;
            CREATE POLICY p ON site USING (true)""")
        sockets = {}
        for address in ("127.0.0.1", "127.0.0.2") * 2:  # two for each event loop
            with connect_from(address):
                api = web.Api(server, user="ann")
                client = web.Socket(server, api.token)
            client.send("live", id=1, sql="SELECT string_agg(ip, ',' ORDER BY ip) AS ips FROM site")
            expect("127.0.0.1,127.0.0.2" in str(client.expect("result")), "both rows")
            sockets[client] = address
        admin.rows("""ALTER POLICY p ON site USING (ip = dbaspot.request_attribute('address')
                                                    AND dbaspot.request_attribute('protocol') = 'http')""")
        for client, address in sockets.items():
            equal(re.findall(r"127[\d.]+", str(client.expect("result"))), [address])
            client.close()
        equal(server.rows("SET ROLE ann; TABLE site"), [])


def test_request_attributes_reach_the_leader(program):
    attributes = "SELECT " + ", ".join(f"dbaspot.request_attribute('{name}')" for name in ("protocol", "region", "address"))
    with web.Cluster(program, size=1, flags=("--region=eu",)) as cluster:
        follower = cluster.add("--region=us")
        leader = cluster.leader()
        expect(follower is not leader, "the new node follows")
        leader.rows(f"{SETUP}; ALTER ROLE ann PASSWORD '{web.PASSWORD}'")
        leader.rows("CREATE TABLE seen (protocol text, region text, address text); GRANT ALL ON seen TO ann")
        equal(web.Api(follower, user="ann").rows(f"INSERT INTO seen {attributes} RETURNING concat_ws(' ', protocol, region, address)"),
              [["http us 127.0.0.1"]])
        equal(follower.rows(f"INSERT INTO seen {attributes} RETURNING protocol, region"), [["postgresql", "us"]])
        equal(follower.rows("SELECT id FROM pay", user="ann", database="postgres"), [["1"]])


def test_the_tls_identity_is_the_verified_name(program):
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                        "/CN=till-7", "-keyout", "key", "-out", "crt"], cwd=folder, check=True, capture_output=True)
        flags = (f"--ssl-cert-file={folder}/crt", f"--ssl-key-file={folder}/key", f"--ssl-ca-file={folder}/crt")
        context = ssl.create_default_context(cafile=f"{folder}/crt")
        context.check_hostname = False
        with Server(program, *flags) as server:
            for wanted in (None, "till-7"):
                if wanted:
                    context.load_cert_chain(f"{folder}/crt", f"{folder}/key")
                with Client(server, tls=context) as client:
                    equal(client.value("SELECT dbaspot.request_attribute('tls_identity')"), wanted)
                    equal(client.value("SELECT dbaspot.request_attribute('time')::timestamptz = statement_timestamp()"), "t")


def test_one_call_grants_a_schema(program):
    attempts = ["TABLE {}", "INSERT INTO {} DEFAULT VALUES", "TRUNCATE {}", 'CREATE TABLE "a;b".new ()', "GRANT SELECT ON {} TO bob"]
    with Server(program) as server, Client(server) as admin:
        admin.rows('''CREATE ROLE "an""n"; CREATE ROLE bob; CREATE ROLE keeper; CREATE SCHEMA "a;b" AUTHORIZATION keeper;
                      SET ROLE keeper; CREATE TABLE "a;b".old (id serial); RESET ROLE''')
        for level, allowed in (("read", 1), ("admin", 5), ("write", 2), ("none", 0)):
            admin.rows(f"""SELECT dbaspot.grant_schema('a;b', 'an"n', '{level}');
                           SET ROLE keeper; CREATE TABLE "a;b".{level}_later (id serial); RESET ROLE""")
            for table in ("old", f"{level}_later"):
                for at, attempt in enumerate(attempts):
                    answer = admin.run('BEGIN; SET ROLE "an""n"; ' + attempt.format(f'"a;b".{table}'))
                    admin.rows("ROLLBACK")
                    expect(all(m.kind not in "EN" for m in answer) == (at < allowed), f"{level}: {attempt} on {table}")
        fails(admin, "SELECT dbaspot.grant_schema('a;b', 'bob', 'all')", "22023")
        admin.rows("ALTER ROLE ALL SET work_mem = '7MB'")
        equal(admin.rows("TABLE pg_db_role_setting"), [["0", "0", "{work_mem=7MB}"]])
        with Client(server) as later:
            equal(later.value("SHOW work_mem"), "7MB")


if __name__ == "__main__":
    main()
