#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Security labels of roles: tenants, limits and attributes through PostgreSQL's pg_dumpall.

    tests/access/label_test.py DBASPOT [TEST...]
"""

import json
import random
import subprocess

from answers import column, equal, fails
from postgres import BIN
from tenant_test import add_tenant
from wire import Client, Server, expect, main

STATE = ("TABLE dbaspot.tenant_objects", "TABLE dbaspot.user_attributes",
         "SELECT name, connections, memory, storage, cpu_share, regions FROM dbaspot.tenants")


def state(client):
    return [sorted(client.rows(sql), key=repr) for sql in STATE]


def literal(text):
    return "'" + text.replace("'", "''") + "'"


def label(role, value):
    return f"SECURITY LABEL FOR dbaspot ON ROLE {role} IS {literal(json.dumps(value))}"


def labels(client):
    return {name: json.loads(text) for name, text in client.rows("SELECT objname, label FROM pg_seclabels")}


def tool(name, server, *arguments, script=None):
    done = subprocess.run([f"{BIN}/{name}", "-h", "127.0.0.1", "-p", str(server.port), "-U", "postgres", *arguments],
                          input=script, capture_output=True, check=False)
    expect(done.returncode == 0, done.stderr)
    return done


def test_pg_dumpall_carries_tenants_and_attributes(program):
    chance = random.Random(19)
    with Server(program, "--region=eu") as source, Client(source) as admin, Server(program, "--region=eu") as target, Client(target) as copy:
        for name in ("acme", "zebra"):
            add_tenant(admin, name)
        for limit, value in (("connections", "9"), ("memory", "1GB"), ("storage", "2 TB"), ("cpu_share", "7"), ("regions", "eu, ch")):
            admin.rows(f"SELECT dbaspot.set_tenant_limit('acme', '{limit}', '{value}')")
        # Members sort before and after their tenants.
        roles = {"Aard \"'vark": "zebra", "abe": "acme", "acme_app": "acme", "mole": "zebra", "zz": "acme", "plain": None}
        for role, tenant in roles.items():
            admin.rows('CREATE ROLE "{}" LOGIN'.format(role.replace('"', '""')))
            admin.rows(f"SELECT dbaspot.set_role_tenant({literal(role)}, {literal(tenant) if tenant else 'NULL'})")
        for role in (*roles, "acme", "postgres"):
            for _ in range(5):
                name, value = ("".join(chance.choices("a'\"\\\n\t;{}:,=é😀 ", k=chance.randint(low, 12))) for low in (1, 0))
                admin.rows(f"SELECT dbaspot.set_user_attribute({literal(role)}, {literal(name)}, {literal(value)})")
        admin.rows("SELECT dbaspot.set_user_attribute('acme_app', 'desk', '7'); GRANT abe TO zz")
        with Client(source, user="acme", database="acme") as acme:
            acme.rows("""CREATE TABLE t AS SELECT generate_series(1, 9) id; GRANT SELECT ON t TO acme_app;
                ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (id = dbaspot.user_attribute('desk')::int)""")
        restored = tool("psql", target, "-Xq", script=tool("pg_dumpall", source).stdout)
        equal(restored.stderr.decode().splitlines(), ['ERROR:  role "postgres" already exists'])
        equal(state(copy), state(admin))
        equal([len(rows) for rows in state(copy)][::2], [9, 2])
        with Client(target, user="acme_app", database="acme") as app:
            equal(column(app, "TABLE t"), ["7"])
        again = tool("psql", target, "-Xq", script=tool("pg_dumpall", source, "--roles-only").stdout)
        equal([line for line in again.stderr.decode().splitlines() if "already" not in line], [])
        equal(state(copy), state(admin))


def test_a_label_needs_the_privileges_of_the_functions(program):
    with Server(program) as server, Client(server) as admin:
        for name in ("acme", "zebra"):
            add_tenant(admin, name)
        admin.rows("CREATE ROLE manager LOGIN CREATEROLE; CREATE ROLE spare; CREATE ROLE a_b; CREATE ROLE boss SUPERUSER")
        admin.rows(label("acme", {"limits": {"connections": "5"}, "attributes": {"old": "x"}}))
        with Client(server, user="acme", database="acme") as acme, Client(server, user="manager", database="postgres") as manager:
            acme.rows("CREATE ROLE acme_app LOGIN;" + label("acme_app", {"attributes": {"desk": "7"}}))
            before = state(admin)
            for role, value in (("acme", {"limits": {}}), ("acme", {"limits": {"connections": "6"}}), ("acme_app", {"tenant": None}),
                                ("acme_app", {"tenant": "acme_app"}), ("acme", {"members": ["spare"]}), ("postgres", {})):
                fails(acme, label(role, value), "42501")
            fails(acme, label("zebra", {}), "42704")
            fails(acme, label("acme_app", {"limits": {}}), "42501")
            for value in ({}, {"tenant": "spare"}, {"tenant": "acme"}, {"attributes": {"a": "b"}}):
                fails(manager, label("spare", value), "42501")
            with Client(server, user="acme_app", database="acme") as app:
                fails(app, label("acme_app", {"attributes": {}}), "42501")
                equal(labels(app), {"acme": {"tenant": "acme", "limits": {"connections": "5"}},
                                    "acme_app": {"tenant": "acme", "attributes": {"desk": "7"}}})
            equal(labels(manager), {"acme": {"tenant": "acme"}, "acme_app": {"tenant": "acme"}, "zebra": {"tenant": "zebra"}})

        for value in ([], "x", {"colour": 1}, {"tenant": 1}, {"members": {}}, {"members": [1]}, {"limits": []}, {"attributes": {"a": 1}},
                      {"attributes": {"": "x"}}, {"attributes": {"a": "b"}, "extra": 1}, {"limits": {"memory": "much"}}):
            fails(admin, label("acme", value), "22023")
        for sql, sqlstate in ((label("a_b", {"tenant": "a_b"}), "42602"), (label("boss", {"tenant": "boss"}), "42P17"),
                              (label("spare", {"tenant": "yak"}), "42704"), (label("spare", {"limits": {"storage": "1GB"}}), "42704"),
                              (label("acme", {"attributes": {str(i): "" for i in range(257)}}), "54000"),
                              ("SECURITY LABEL ON ROLE acme IS '{'", "22P02"), ("SECURITY LABEL FOR selinux ON ROLE acme IS '{}'", "22023"),
                              ("SECURITY LABEL ON ROLE acme IS NULL", "42809"), ("SECURITY LABEL ON DATABASE acme IS '{}'", "0A000")):
            fails(admin, sql, sqlstate)
        admin.rows(f"BEGIN; {label('acme', {'limits': {}})}; ROLLBACK")
        equal(state(admin), before)
        admin.rows(label("acme", {"attributes": {"new": "y"}}) + "; SECURITY LABEL ON ROLE acme_app IS NULL")
        equal(labels(admin), {"acme": {"tenant": "acme", "limits": {"connections": "5"}, "attributes": {"new": "y"}},
                              "zebra": {"tenant": "zebra"}})


if __name__ == "__main__":
    main()
