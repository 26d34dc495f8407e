#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A tenant's regions on standbys, backups, change streams, edges and servers that are in the wrong place.

    tests/access/residency_test.py DBASPOT [TEST...]
"""

import json
import subprocess
import tempfile
from contextlib import ExitStack

from answers import column, equal, fails, outcome
from sharded import ShardedCluster
from tenant_test import add_tenant, refusal
from wire import Client, Refused, Server, expect, files_with, main, query, wait_for

PLANTED = "resident-5be1d7"


def url(server, database="postgres"):
    return f"postgresql://postgres@127.0.0.1:{server.port}/{database}"


def pin(regions):
    return f"SELECT dbaspot.set_tenant_limit('acme', 'regions', nullif('{regions}', ''))"


def in_acme(server, *statements):
    with Client(server, user="postgres", database="acme") as client:
        return [client.rows(sql) for sql in statements][-1]


def holds(folder):
    return bool(files_with(folder, PLANTED.encode()))


def run(program, *arguments, says=None):
    done = subprocess.run([program, *map(str, arguments)], capture_output=True, text=True, check=False, timeout=120)
    expect(bool(done.returncode) == bool(says) and (says or "") in done.stderr, f"{arguments}: {done}")
    return done.stdout


def await_error(server, view, text):
    with Client(server) as client:
        wait_for(lambda: text in (client.value(f"SELECT max(last_error) FROM dbaspot.{view}") or ""), f"{text} in {view}")


def await_rows(server, count, database="acme"):
    def has_them():
        try:
            with Client(server, user="postgres", database=database) as client:
                return outcome(client, "SELECT count(*) FROM t")[1] == [[str(count).encode()]]
        except Refused:  # a standby that catches up applies each limit that the tenant has had
            return False
    wait_for(has_them, f"{count} rows")


def verdict(program, server):
    checks = json.loads(run(program, "security", "report", url(server), "--json"))["checks"]
    return next(check["verdict"] for check in checks if check["name"] == "residency")


def test_standbys_stay_in_the_regions(program):
    with Server(program, "--region=eu") as primary, Client(primary) as admin, tempfile.TemporaryDirectory() as folder:
        add_tenant(admin, "acme")
        in_acme(primary, "CREATE TABLE t (v text)", "INSERT INTO t VALUES ('early')")
        abroad = ("--region=us \\west", "--standby-of", url(primary) + "?options=-c%20work_mem%3D8MB")
        with Server(program, *abroad, directory=folder) as standby, Client(standby) as watcher:
            wait_for(lambda: watcher.value("SELECT state FROM dbaspot.standby") == "streaming", "the standby")
            found = outcome(admin, pin("eu"), messages=True)
            expect(found[1] == "55000" and 'standby is in region "us \\west"' in found[2], found)
            fails(admin, """SECURITY LABEL ON ROLE acme IS '{"limits": {"regions": "eu"}}'""", "55000")
            admin.rows("BEGIN")
            standby.stop()
        wait_for(lambda: column(admin, "SELECT count(active_pid) FROM dbaspot.replication_slots") == ["0"], "the disconnection")

        # The standby returns between the check of the limit and its commit.
        admin.rows(pin("eu, ch"))
        with Server(program, *abroad, directory=folder) as standby:
            in_acme(primary, "INSERT INTO t VALUES ('before the commit')")
            await_rows(standby, 2)
            admin.rows("COMMIT")
            in_acme(primary, f"INSERT INTO t VALUES ('{PLANTED}')")
            await_error(standby, "standby", 'tenant "acme" is pinned to regions (eu ch), but the receiver is in region "us')
        with Server(program, *abroad, directory=folder) as standby:
            await_error(standby, "standby", "is pinned")
            expect(not holds(folder), "the standby has a later row")
            equal(verdict(program, primary), "review")
            for flags, said in (((), "states no region"), (("--region=us",), 'is in region "us"')):
                run(program, "server", "--data", f"{folder}/new", "--listen=127.0.0.1:0", "--standby-of", url(primary), *flags, says=said)
            expect(not holds(folder), "a refused seeding has copied rows")
            with Server(program, "--region=ch", "--standby-of", url(primary)) as home:
                await_rows(home, 3)
                run(program, "server", "--data", f"{folder}/new", "--listen=127.0.0.1:0", "--standby-of", url(home), says="is pinned")
            admin.rows(pin(""))
            await_rows(standby, 3)


def test_a_misplaced_server_keeps_the_rows_but_serves_none(program):
    with Server(program, "--region=eu") as primary, Client(primary) as admin, tempfile.TemporaryDirectory() as folder:
        for name in ("acme", "zebra"):
            add_tenant(admin, name)
        admin.rows(pin("eu"))
        in_acme(primary, f"CREATE TABLE t AS SELECT '{PLANTED}' v")
        stated = url(primary) + "?options=-c%20replication.region%3D"
        run(program, "backup", stated + "us", "--to", f"{folder}/backup", says='is in region "us"')
        admin.rows("CREATE USER copier REPLICATION")
        copier = url(primary).replace("postgres@", "copier@")
        run(program, "backup", copier, "--to", f"{folder}/backup", says="states no region")
        run(program, "backup", copier, "--to", f"{folder}/backup", "--region", "any", says='is in region "any"')
        run(program, "backup", copier, "--to", f"{folder}/backup", "--region", "eu")
        for source in (stated + "eu", url(primary)):
            run(program, "backup", source, "--to", f"{folder}/backup")
        run(program, "restore", "--from", f"{folder}/backup", "--data", f"{folder}/data")
        run(program, "check", f"{folder}/data")
        run(program, "shell", f"{folder}/data", "-d", "acme", "-c", "TABLE t", says="this server states no region")
        with Server(program, "--region=eu", directory=folder) as copy:
            equal(in_acme(copy, "TABLE t"), [[PLANTED]])
        with Server(program, "--region=us", directory=folder) as copy, Client(copy) as operator:
            equal([refusal(copy, user=user, database=database)
                   for user, database in (("acme", "acme"), ("postgres", "acme"), ("zebra", "zebra"))], ["55000", "55000", None])
            equal(verdict(program, copy), "fail")
            operator.rows(pin("eu, us"))
            equal(in_acme(copy, "TABLE t"), [[PLANTED]])
            operator.rows("SELECT dbaspot.set_tenant_limit('zebra', 'regions', 'us')")
            equal(verdict(program, copy), "pass")


def test_change_streams_stay_in_the_regions(program):
    table = "CREATE TABLE t (id int PRIMARY KEY, v text)"
    with Server(program, "--region=eu") as source, Client(source) as admin, Server(program, "--region=us") as target, \
            Client(target) as subscriber, ExitStack() as stack:
        subscribe = f"CREATE SUBSCRIPTION {{}} CONNECTION '{url(source, 'acme')}' PUBLICATION p"
        add_tenant(admin, "acme")
        admin.rows(pin("eu, us"))
        feed = stack.enter_context(Client(source, user="postgres", database="acme"))
        in_acme(source, table, "CREATE PUBLICATION p FOR TABLE t", "INSERT INTO t VALUES (1, 'copied')",
                "SELECT pg_create_logical_replication_slot('polled', 'pgoutput')")
        subscriber.rows(table)
        subscriber.rows(subscribe.format("s"))
        await_rows(target, 1, "postgres")
        admin.rows(pin("eu"))
        feed.rows(f"INSERT INTO t VALUES (2, '{PLANTED}')")
        await_error(target, "subscriptions", 'the receiver is in region "us"')
        fails(subscriber, subscribe.format("second"), "42501")
        expect(not holds(target.directory), "the subscriber has a later row")

        peek = "SELECT count(*) FROM pg_logical_slot_peek_binary_changes('polled', NULL, NULL, 'proto_version', '1', 'publication_names', 'p')"
        start = "START_REPLICATION SLOT polled LOGICAL 0/0 (proto_version '1', publication_names 'p')"
        fails(feed, peek, "42501")
        feed.rows("SET replication.region = eu")
        equal(feed.value(peek), "4")  # begin, relation, insert, commit
        admin.rows("CREATE ROLE local LOGIN SUPERUSER; ALTER ROLE local SET replication.region = eu")
        with Client(source, user="postgres", database="acme", replication="database") as unknown:
            fails(unknown, start, "42501")
        with Client(source, user="local", database="acme", replication="database") as known:
            known.send(query(start))
            while PLANTED.encode() not in known.until("dE")[-1].body:
                pass
        with Client(source, user="postgres", database="postgres", replication="database") as other:
            other.rows("CREATE_REPLICATION_SLOT unpinned TEMPORARY LOGICAL pgoutput")
        admin.rows(pin("eu, us"))
        await_rows(target, 2, "postgres")


def test_edges_stay_in_the_regions(program):
    with Server(program, "--region=eu") as centre, Client(centre) as admin:
        add_tenant(admin, "acme")
        admin.rows(pin("eu, us"))
        in_acme(centre, "CREATE TABLE t (id int PRIMARY KEY, v text) WITH (multi_writer = last_writer)", "INSERT INTO t VALUES (1, 'a')")
        with Server(program, "--region=us", "--edge-interval=20ms", "--edge-of", url(centre, "acme")) as edge, Client(edge) as local:
            await_rows(edge, 1)
            admin.rows(pin("eu"))
            in_acme(centre, f"INSERT INTO t VALUES (2, '{PLANTED}')")
            await_error(edge, "edge", 'the receiver is in region "us"')
            equal(in_acme(edge, "SELECT id FROM t"), [["1"]])

            # The edge's own tenant does not allow the centre's region.
            local.rows(f"SELECT dbaspot.create_tenant('acme'); ALTER DATABASE acme OWNER TO acme; {pin('us')}")
            in_acme(edge, "INSERT INTO t VALUES (3, 'local')")
            admin.rows(pin("eu, us"))
            await_error(edge, "edge", 'the receiver is in region "eu"')
            equal(in_acme(centre, "SELECT count(*) FROM t"), [["2"]])
            local.rows(pin(""))
            for site in (centre, edge):
                await_rows(site, 3)


def test_a_cluster_checks_streams_and_restores(program):
    with ShardedCluster(program, size=1, flags=("--region=us",)) as cluster, ShardedCluster(program, size=0) as second:
        abroad, home = cluster.leader(), cluster.add("--region=eu")
        with abroad.connect() as admin:
            add_tenant(admin, "acme")
            admin.rows(pin("eu"))
        in_acme(abroad, "CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (1)")
        create = "CREATE_REPLICATION_SLOT s TEMPORARY LOGICAL pgoutput"
        relayed = dict(user="postgres", database="acme", replication="database")
        with home.connect(**relayed) as unknown, home.connect(**relayed, options="-c replication.region=eu") as known:
            fails(unknown, create, "42501")
            known.rows(create)
        founder = second.new("--region=us")
        run(program, "backup", abroad.url, "--to", cluster.directory / "backup", says='is in region "us"')
        run(program, "backup", abroad.url, "--to", cluster.directory / "backup", "--region", "any")
        run(program, "restore", "--from", cluster.directory / "backup", "--data", founder.data)
        equal(refusal(founder.start().ready(), user="acme", database="acme"), "55000")
        second.add("--region=eu")
        await_rows(founder, 1)  # once the table has moved to that node


def test_a_new_cluster_keeps_other_regions_waiting(program):
    """The rows are first in a single server's files, which every node that joins would receive."""
    with ShardedCluster(program, size=1, flags=("--region=eu",)) as cluster, ShardedCluster(program, size=0) as second:
        old = cluster.leader()
        with old.connect() as admin:
            add_tenant(admin, "acme")
            admin.rows(pin("eu"))
        in_acme(old, "CREATE TABLE t (id int PRIMARY KEY, v text) WITH (compression = none)",
                f"INSERT INTO t SELECT i, '{PLANTED}' || i FROM generate_series(1, 5000) i")
        founder, abroad = second.new("--region=eu"), second.new("--region=us")
        run(program, "backup", old.url, "--to", cluster.directory / "backup")
        run(program, "restore", "--from", cluster.directory / "backup", "--data", founder.data)
        abroad.start()
        founder.start(join=False).ready()
        await_rows(abroad.ready(), 5000)
        expect("must wait to join" in founder.text() and holds(founder.data), "the test proves nothing")
        expect(not holds(abroad.data), "the rows have left their region")


if __name__ == "__main__":
    main()
