#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tenants: what they see, what they may change, their quotas and their regions.

    tests/access/tenant_test.py DBASPOT [TEST...]
"""

import subprocess
from contextlib import ExitStack
from pathlib import Path

from answers import column, equal, fails, outcome
from sharded import ShardedCluster
from wire import Client, Refused, Server, expect, files_with, main, query, wait_for


def add_tenant(admin, name):
    admin.rows(f"SELECT dbaspot.create_tenant('{name}'); ALTER ROLE {name} LOGIN")
    admin.rows(f"CREATE DATABASE {name} OWNER {name}")


def refusal(server, **parameters):
    try:
        Client(server, **parameters).close()
    except Refused as refused:
        return refused.fields["C"]
    return None


def test_a_tenant_sees_nothing_of_another(program):
    with Server(program) as server, ExitStack() as stack:
        admin = stack.enter_context(Client(server))
        for name in ("acme", "zebra"):
            add_tenant(admin, name)
        admin.rows("CREATE ROLE operator LOGIN; GRANT pg_read_all_stats, pg_read_all_data, pg_signal_backend TO acme")
        acme, zebra = (stack.enter_context(Client(server, user=name, database=name)) for name in ("acme", "zebra"))
        zebra.rows("""CREATE ROLE zebra_clerk LOGIN; COMMENT ON ROLE zebra_clerk IS 'zebra'; CREATE TABLE zebra_t (zebra int);
            ALTER ROLE zebra_clerk SET application_name = 'zebra'; ALTER DATABASE zebra SET search_path = 'zebra';
            GRANT ALL ON zebra_t TO zebra_clerk; INSERT INTO zebra_t VALUES (1); ANALYZE zebra_t;
            SELECT dbaspot.set_user_attribute('zebra_clerk', 'zebra', 'zebra')""")
        zebra.rows("BEGIN; INSERT INTO zebra_t VALUES (2); PREPARE TRANSACTION 'zebra'")
        zebra.rows("BEGIN; UPDATE zebra_t SET zebra = 3; SELECT pg_advisory_lock(1)")
        pid, role, database = zebra.rows("SELECT pg_backend_pid(), 'zebra'::regrole::oid, oid FROM pg_database WHERE datname = 'zebra'")[0]

        admin.rows("CREATE EXTENSION dbaspot")
        views = column(admin, "SELECT nspname || '.' || relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace")
        expect(len(views) > 200 and "dbaspot.tenants" in views, f"{len(views)} system views")
        for view in views:
            found = outcome(acme, f"TABLE {view}")
            values = [value.decode() for row in found[1] for value in row if value] if found[0] != "error" else []
            expect(not [v for v in values if "zebra" in v or v in (role, database)], f"{view} shows the other tenant")
        equal(acme.rows(f"SELECT FROM pg_locks WHERE pid = {pid} UNION ALL SELECT FROM pg_stat_activity WHERE pid = {pid}"), [])
        equal(acme.rows(f"SELECT pg_terminate_backend({pid}), pg_database_size({database}::oid), {role}::regrole::text"),
              [["f", None, role]])
        equal(column(acme, "SELECT datname FROM pg_database"), ["acme", "template0", "template1"])
        equal(column(acme, "SELECT rolname FROM pg_roles WHERE rolname NOT LIKE 'pg\\_%'"), ["acme", "postgres"])
        equal((column(acme, "TABLE dbaspot.tenants"), acme.rows("TABLE dbaspot.storage")), (["acme"], []))

        # An existing name and an unused one give the same answer.
        for template in ("CREATE ROLE {}", "CREATE DATABASE {}", "DROP ROLE {}", "ALTER ROLE {} NOLOGIN", "GRANT {} TO acme",
                         "GRANT acme TO {}", "DROP DATABASE {}", "CREATE DATABASE acme_2 TEMPLATE {}", "SET ROLE {}",
                         "ALTER DATABASE acme RENAME TO {}", "SELECT has_database_privilege('{}', 'connect')",
                         "SELECT dbaspot.set_user_attribute('{}', 'a', 'b')"):
            found, unused = outcome(acme, template.format("zebra")), outcome(acme, template.format("yak"))
            expect(found == unused and found[0] == "error", f"{template}: {found} and {unused}")
        admin.rows("REVOKE CONNECT ON DATABASE postgres FROM PUBLIC")
        for other in ("zebra", "postgres", "yak"):
            equal(refusal(server, user="acme", database=other), "3D000")
        for user, other in (("acme", "template1"), ("operator", "acme")):
            equal(refusal(server, user=user, database=other), "42501")
        zebra.rows("ROLLBACK")
        zebra.rows("ROLLBACK PREPARED 'zebra'")


def test_a_tenant_administers_only_itself(program):
    with Server(program) as server, Client(server) as admin:
        add_tenant(admin, "acme")
        admin.rows("CREATE ROLE legacy LOGIN; CREATE ROLE team; GRANT team TO legacy")
        with Client(server, user="acme", database="acme") as acme:
            acme.rows("CREATE ROLE acme_app LOGIN; GRANT pg_read_all_data TO acme_app; GRANT acme_app TO acme")
            acme.rows("CREATE DATABASE acme_shop OWNER acme_app")
            for view in ("pg_authid", "pg_shadow", "pg_user_mapping"):
                fails(acme, f"SELECT count(*) FROM {view}", "42501")
            for sql, sqlstate in (("GRANT pg_read_server_files TO acme_app", "42501"), ("GRANT pg_monitor TO acme", "42501"),
                                  ("ALTER ROLE postgres PASSWORD 'x'", "42501"), ("CREATE ROLE app", "42602"),
                                  ("ALTER ROLE acme_app RENAME TO acmeapp", "42602"), ("CREATE DATABASE shop", "42602"),
                                  ("SELECT dbaspot.set_tenant_limit('acme', 'memory', NULL)", "42501"),
                                  ("SELECT dbaspot.set_role_tenant('acme_app', NULL)", "42501"),
                                  ("SELECT pg_tablespace_size('pg_default')", "42501")):
                fails(acme, sql, sqlstate)
        for sql, sqlstate in (("GRANT acme_app TO legacy", "42501"), ("ALTER ROLE acme_app SUPERUSER", "42P17"),
                              ("SELECT dbaspot.set_role_tenant('legacy', 'acme')", "42501"),
                              ("SELECT dbaspot.set_role_tenant('team', 'acme')", "2BP01"),
                              ("SELECT dbaspot.create_tenant('a_b')", "42602"), ("ALTER ROLE acme RENAME TO x", "42501"),
                              ("SELECT dbaspot.set_tenant_limit('acme', 'memory', '9999999999TB')", "22023"),
                              ("SELECT dbaspot.set_tenant_limit('acme', 'colour', '1')", "42704"),
                              ("SELECT dbaspot.set_tenant_limit('legacy', 'memory', '1GB')", "42704")):
            fails(admin, sql, sqlstate)
        admin.rows("REVOKE team FROM legacy; SELECT dbaspot.set_role_tenant('legacy', 'acme')")
        equal(column(admin, "SELECT name FROM dbaspot.tenant_objects"), ["acme", "acme", "acme_app", "acme_shop", "legacy"])
        equal(refusal(server, user="legacy", database="acme_shop"), None)
        for database in ("acme", "acme_shop"):
            admin.rows(f"DROP DATABASE {database}")
        fails(admin, "DROP ROLE acme", "2BP01")
        admin.rows("DROP ROLE acme_app, legacy, acme")
        equal(admin.rows("TABLE dbaspot.tenants"), [])


def test_outsiders_cannot_manage_a_tenant(program):
    with Server(program) as server, Client(server) as admin:
        add_tenant(admin, "acme")
        admin.rows("CREATE ROLE helpdesk LOGIN CREATEROLE CREATEDB; CREATE ROLE plain")
        with Client(server, user="acme", database="acme") as acme:
            acme.rows("CREATE ROLE acme_app; CREATE ROLE acme_team ROLE acme_app; GRANT pg_read_all_data TO acme_app, acme")
        state = "SELECT a::text, shobj_description(oid, 'pg_authid') FROM pg_authid a UNION ALL SELECT m::text, '' FROM pg_auth_members m " \
                "UNION ALL SELECT s::text, '' FROM pg_db_role_setting s UNION ALL SELECT l::text, '' FROM pg_shseclabel l ORDER BY 1"
        before = admin.rows(state)
        with Client(server, user="helpdesk") as helpdesk:
            for role in ("acme", "acme_app"):
                for template in ("ALTER ROLE {} PASSWORD 'mine'", "ALTER ROLE {} NOLOGIN", "ALTER ROLE {} RENAME TO acme_x", "DROP OWNED BY {}",
                                 "ALTER ROLE {} SET search_path = x", "ALTER ROLE {} IN DATABASE acme SET search_path = x",
                                 "COMMENT ON ROLE {} IS 'x'", "SECURITY LABEL FOR dbaspot ON ROLE {} IS NULL",
                                 "GRANT {} TO helpdesk", "GRANT plain TO {}", "GRANT pg_write_all_data TO {}", "CREATE ROLE x IN ROLE {}",
                                 "REVOKE pg_read_all_data FROM {}", "CREATE DATABASE x OWNER {}", "REASSIGN OWNED BY {} TO helpdesk",
                                 "SELECT dbaspot.set_user_attribute('{}', 'a', 'b')", "SELECT dbaspot.set_role_tenant('{}', NULL)"):
                    fails(helpdesk, template.format(role), "42501")
            for sql in ("DROP ROLE acme_app", "DROP ROLE acme_team", "GRANT acme_team TO acme", "ALTER GROUP acme_team DROP USER acme_app"):
                fails(helpdesk, sql, "42501")
            equal(admin.rows(state), before)
            helpdesk.rows("ALTER ROLE plain PASSWORD 'new'; DROP ROLE plain")


def test_a_database_stays_in_its_tenant(program):
    with Server(program) as server, Client(server) as admin:
        add_tenant(admin, "acme")
        admin.rows("CREATE ROLE helpdesk LOGIN CREATEDB")
        with Client(server, user="acme", database="acme") as acme:
            acme.rows("GRANT pg_read_all_data TO acme; CREATE ROLE acme_app CREATEDB ROLE acme")
            acme.rows("CREATE DATABASE acme_model IS_TEMPLATE true")
            for sql in ("ALTER DATABASE acme OWNER TO pg_database_owner", "ALTER DATABASE acme_model OWNER TO pg_read_all_data",
                        "CREATE DATABASE acme_free OWNER pg_read_all_data", "REASSIGN OWNED BY acme TO pg_read_all_data"):
                fails(acme, sql, "42501")
            acme.rows("SET ROLE acme_app")
            acme.rows("CREATE DATABASE acme_copy TEMPLATE acme_model")
            acme.rows("RESET ROLE; ALTER DATABASE acme_model OWNER TO acme_app")
        with Client(server, user="helpdesk") as helpdesk:
            fails(helpdesk, "CREATE DATABASE taken TEMPLATE acme_model", "42501")
        admin.rows("CREATE DATABASE kept TEMPLATE acme_model")
        admin.rows("ALTER DATABASE acme_copy OWNER TO helpdesk")


def test_quotas_hold_and_survive_a_backup(program):
    with Server(program) as server, Client(server) as admin:
        for name in ("acme", "zebra"):
            add_tenant(admin, name)
        for limit, value in (("connections", "2"), ("memory", "16MB"), ("storage", "1 MB")):
            admin.rows(f"SELECT dbaspot.set_tenant_limit('acme', '{limit}', '{value}')")
        with Client(server, user="acme", database="acme") as acme, Client(server, user="zebra", database="zebra") as zebra:
            acme.rows("CREATE ROLE acme_app LOGIN; CREATE TABLE t (id int PRIMARY KEY, v text)")
            with Client(server, user="acme_app", database="acme"):
                equal(refusal(server, user="acme_app", database="acme"), "53300")
            large = "SELECT length(string_agg(repeat(i::text, 1000), '')) FROM generate_series(10000, 16000) i"
            fails(acme, large, "53200")
            equal(zebra.value(large), str(6001 * 5000))
            equal(acme.value("SELECT count(*) FROM (SELECT repeat(i::text, 100) FROM generate_series(1, 60000) i ORDER BY 1 OFFSET 1) s"),
                  "59999")  # spills instead
            acme.rows("DECLARE held CURSOR WITH HOLD FOR SELECT i, repeat(i::text, 200) FROM generate_series(1, 30000) i")
            equal(acme.rows("MOVE 29999 IN held; FETCH held; CLOSE held"), [["30000", "30000" * 200]])
            rows = "SELECT i, md5(i::text) || md5(i || 'x') FROM generate_series({}, {}) i"
            for sql in ("INSERT INTO t " + rows.format(1, 20000), "CREATE TABLE u AS " + rows.format(1, 20000)):
                fails(acme, sql, "53100")
            batches = [outcome(acme, "INSERT INTO t " + rows.format(i, i + 1999))[0] for i in range(0, 60000, 2000)]
            expect(batches[0] != "error" and batches[-1] == "error", "small transactions add up")
            fails(acme, "SELECT lo_create(0)", "0A000")
            acme.rows("DELETE FROM t WHERE id < 10; TRUNCATE t")
            wait_for(lambda: outcome(acme, "INSERT INTO t " + rows.format(1, 2000))[0] != "error", "room after TRUNCATE")
            admin.rows("SELECT dbaspot.set_user_attribute('acme_app', 'desk', '7')")
            acme.rows("ALTER TABLE t ENABLE ROW LEVEL SECURITY; GRANT ALL ON t TO acme_app;"
                      "CREATE POLICY p ON t USING (id = dbaspot.user_attribute('desk')::int)")
        folder = Path(server.directory)
        (folder / "copy").mkdir()
        subprocess.run([program, "backup", f"postgresql://postgres@127.0.0.1:{server.port}/postgres", "--to", folder / "backup"], check=True, capture_output=True)
        subprocess.run([program, "restore", "--from", folder / "backup", "--data", folder / "copy/data"], check=True, capture_output=True)
        with Server(program, directory=str(folder / "copy")) as copy, Client(copy, user="acme_app", database="acme") as app:
            equal(app.rows("SELECT connections, memory, storage, connections_used FROM dbaspot.tenants"), [["2", "16777216", "1048576", "1"]])
            equal(column(app, "TABLE t"), ["7"])


def test_the_storage_quota_covers_derived_data(program):
    wide = "repeat(md5(id::text), 50)"
    with Server(program) as server, Client(server) as admin:
        add_tenant(admin, "acme")
        admin.rows("SELECT dbaspot.set_tenant_limit('acme', 'storage', '1MB')")
        with Client(server, user="acme", database="acme") as acme:
            acme.rows("CREATE TABLE t AS SELECT generate_series(1, 1000) id")
            for sql in (f"CREATE INDEX ON t ({wide})", f"CREATE INDEX CONCURRENTLY ON t ({wide})", f"CREATE MATERIALIZED VIEW v AS SELECT {wide} FROM t",
                        f"CREATE MATERIALIZED VIEW v WITH (incremental = on) AS SELECT {wide} FROM t",
                        f"ALTER TABLE t ADD s text GENERATED ALWAYS AS ({wide}) STORED", f"ALTER TABLE t ALTER id TYPE text USING {wide}"):
                fails(acme, sql, "53100")
            acme.rows("CREATE INDEX ON t (id); CREATE MATERIALIZED VIEW v WITH (incremental = on) AS SELECT count(*) FROM t")


def test_waiting_for_the_processor_can_be_cancelled(program):
    with Server(program, "--threads=1") as server, ExitStack() as stack:
        admin = stack.enter_context(Client(server))
        clients = []
        for name in ("acme", "zebra"):
            add_tenant(admin, name)
            clients.append(stack.enter_context(Client(server, user=name, database=name)))
        admin.rows("SELECT dbaspot.set_tenant_limit('acme', 'cpu_share', '1')")
        for client in clients:
            client.send(query("DO $$BEGIN LOOP END LOOP; END$$"))
        used = "SELECT cpu_seconds FROM dbaspot.tenants ORDER BY name"
        wait_for(lambda: (lambda acme, zebra: float(zebra[0]) > 2 * float(acme[0]) > 0)(*admin.rows(used)), "the larger share to lead")
        admin.rows("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE usename IN ('acme', 'zebra')")
        for client in clients:
            equal([m.fields()["C"] for m in client.until_ready() if m.kind == "E"], ["57014"])


def test_rows_stay_in_the_tenants_regions(program):
    planted = "resident-0f3a9c"
    with ShardedCluster(program, size=1, flags=("--region=us",)) as cluster:
        abroad, home = cluster.leader(), cluster.add("--region=eu")
        with abroad.connect() as admin:
            add_tenant(admin, "acme")
            with home.connect(user="acme", database="acme") as acme:
                acme.rows("CREATE TABLE early (id int)")
                fails(admin, "SELECT dbaspot.set_tenant_limit('acme', 'regions', 'eu')", "42P16")
                acme.rows("DROP TABLE early")
                admin.rows("SELECT dbaspot.set_tenant_limit('acme', 'regions', 'eu')")
                acme.rows(f"""CREATE TABLE t (id int PRIMARY KEY, v text UNIQUE); INSERT INTO t VALUES (1, '{planted}');
                    CREATE TABLE p (id int, v text) PARTITION BY LIST (id); CREATE TABLE p1 PARTITION OF p DEFAULT;
                    INSERT INTO p TABLE t; CREATE TABLE c AS TABLE t; CREATE MATERIALIZED VIEW m AS TABLE t; ANALYZE""")
                for sql in ("CREATE TABLE x (id int) WITH (regions = 'us')", "CREATE TABLE x (id int) WITH (reference)",
                            "ALTER TABLE t SET (regions = 'eu, us')"):
                    fails(acme, sql, "42P16")
                acme.rows("ALTER TABLE t RESET (regions)")
                equal(acme.value("SELECT reloptions FROM pg_class WHERE relname = 't'"), "{regions=eu}")
                equal(acme.value("SELECT count(*) FROM t, p, c, m"), "1")
                equal(acme.rows("SELECT DISTINCT replicas FROM dbaspot.shards"), [[f"{{{home.id()}}}"]])
        for node, wanted in ((home, True), (abroad, False)):
            holders = files_with(node.disk, planted.encode())
            expect(bool(holders) == wanted, f"{node} has the value in {holders}")


if __name__ == "__main__":
    main()
