#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Publishers that change during the initial copy, and hosts that do not answer.

    tests/stream/publisher_test.py PROGRAM [--version-18] [TEST...]

--version-18 uses the PostgreSQL that `tools/setup integration` installs."""

import contextlib
import socket
import sys
import threading
import time

from streams import expect, expect_equal, expect_error, lone_node, postgres, wait_for, wire

IS_18 = "--version-18" in sys.argv
TABLES = ("CREATE TABLE a (k int PRIMARY KEY); CREATE TABLE b (k int PRIMARY KEY, v int);"
          "CREATE TABLE c (k int PRIMARY KEY, v int) PARTITION BY RANGE (k); CREATE TABLE c1 PARTITION OF c DEFAULT")
FILL = ("INSERT INTO a VALUES (1); INSERT INTO b SELECT g, g FROM generate_series(1, 100) g; INSERT INTO c TABLE b;"
        "CREATE PUBLICATION p FOR TABLE a, b, c WITH (publish_via_partition_root)")


def peer():
    return (postgres.version_18 if IS_18 else postgres.Postgres)("-c wal_level=logical")


def await_copies(subscriber):
    wait_for(lambda: subscriber.value("SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel") == "t", "the copies")


def rewrite_while_the_copy_waits(publisher, url, subscriber):
    """The subscriber's own lock on a table holds its copy up."""
    with wire.Client(publisher) as source, subscriber.connect() as target, subscriber.connect() as holder:
        source.rows(f"{TABLES}; {FILL}")
        target.rows(TABLES)
        target.rows(f"CREATE SUBSCRIPTION s CONNECTION '{url}' PUBLICATION p WITH (enabled = false)")
        holder.rows("BEGIN; LOCK a IN SHARE MODE")
        target.rows("ALTER SUBSCRIPTION s ENABLE")
        wait_for(lambda: target.value("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1", "the copy of a")
        source.rows("ALTER TABLE b ALTER v TYPE bigint; ALTER TABLE c ALTER v TYPE bigint; INSERT INTO b VALUES (0, 0)")
        holder.rows("COMMIT")
        await_copies(target)
        wait_for(lambda: target.rows("SELECT (SELECT count(*) FROM b), count(*) FROM c") == [["101", "100"]], "all rows")
        wait_for(lambda: source.value("SELECT count(*) FROM pg_replication_slots") == "1", "the end of the temporary slots")


def test_tables_rewritten_while_they_wait_are_copied_whole(program):
    with peer() as publisher, lone_node(program) as subscriber:
        rewrite_while_the_copy_waits(publisher, publisher.url, subscriber)
    with lone_node(program) as publisher, lone_node(program) as subscriber:
        rewrite_while_the_copy_waits(publisher, publisher.url, subscriber)


@contextlib.contextmanager
def relay(server, before_sending):
    """A port that leads to the server, and shows the client's bytes to a function first."""
    def pump(source, sink, look):
        with contextlib.suppress(OSError):
            for data in iter(lambda: source.recv(65536), b""):
                look(data)
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def serve():
        with contextlib.suppress(OSError):
            while True:
                client = stack.enter_context(listener.accept()[0])
                upstream = stack.enter_context(socket.socket(socket.AF_UNIX if isinstance(server.address, str) else socket.AF_INET))
                upstream.connect(server.address)
                threading.Thread(target=pump, args=(client, upstream, before_sending), daemon=True).start()
                threading.Thread(target=pump, args=(upstream, client, len), daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener, contextlib.ExitStack() as stack:
        threading.Thread(target=serve, daemon=True).start()
        yield listener.getsockname()[1]


def rewrite_between_snapshot_and_lock(publisher, subscriber):
    changes = {b"tablename = E'a'": "ALTER TABLE a RENAME TO old; CREATE TABLE a (k int PRIMARY KEY); INSERT INTO a TABLE old;"
                                    "ALTER PUBLICATION p ADD TABLE a; DROP TABLE old",
               b"tablename = E'b'": "ALTER TABLE b ALTER v TYPE bigint", b"tablename = E'c'": "ALTER TABLE c ALTER v TYPE bigint"}

    def change(data):
        for mark in [mark for mark in changes if mark in data]:
            source.rows(changes.pop(mark))

    with wire.Client(publisher) as source, subscriber.connect() as target, relay(publisher, change) as port:
        source.rows(f"{TABLES}; {FILL}")
        target.rows(TABLES)
        target.rows(f"CREATE SUBSCRIPTION s CONNECTION 'host=127.0.0.1 port={port} user=postgres' PUBLICATION p")
        await_copies(target)
        expect(not changes, changes)
        expect_equal(target.rows("SELECT (SELECT count(*) FROM a), (SELECT count(*) FROM b), count(*) FROM c"), [["1", "100", "100"]])
        target.rows("DROP SUBSCRIPTION s")


def test_tables_rewritten_just_after_their_snapshot_are_copied_whole(program):
    with peer() as publisher, lone_node(program) as subscriber:
        rewrite_between_snapshot_and_lock(publisher, subscriber)
    with lone_node(program) as publisher, lone_node(program) as subscriber:
        rewrite_between_snapshot_and_lock(publisher, subscriber)


def test_generated_columns_are_copied_if_they_are_streamed(program):
    publications = {"plain": ("", None)}
    if IS_18:
        publications |= {"stored": ("WITH (publish_generated_columns = stored)", 2), "listed": ("(k, g)", 2)}
    with peer() as publisher, wire.Client(publisher) as source, lone_node(program) as node, node.connect() as target:
        for name, (clause, _) in publications.items():
            source.rows(f"CREATE TABLE {name} (k int PRIMARY KEY, g int GENERATED ALWAYS AS (k * 2) STORED);"
                        f"INSERT INTO {name} VALUES (1); CREATE PUBLICATION {name} FOR TABLE {name} {clause}")
            target.rows(f"CREATE TABLE {name} (k int PRIMARY KEY, g int)")
        target.rows(f"CREATE SUBSCRIPTION s CONNECTION '{publisher.url}' PUBLICATION {', '.join(publications)}")
        await_copies(target)
        for name, (_, factor) in publications.items():
            source.rows(f"INSERT INTO {name} VALUES (2)")
            wait_for(lambda name=name: target.value(f"SELECT count(*) FROM {name}") == "2", "the streamed row")
            expect_equal(target.rows(f"SELECT g FROM {name} ORDER BY k"), [[factor and str(factor * k)] for k in (1, 2)])


def test_silent_hosts_are_passed_over(program):
    """One port drops SYNs, because its backlog is full. The other accepts connections and says nothing."""
    with wire.Server(program) as server, wire.Client(server) as client, \
            socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_connection(full.getsockname()), \
            socket.create_server(("127.0.0.1", 0)) as mute:
        def query(*ports):
            return (f"SELECT k FROM read_postgres('host={','.join(['127.0.0.1'] * len(ports))} user=postgres "
                    f"port={','.join(map(str, ports))} connect_timeout=2', table_name => 't')")

        dropping, silent = full.getsockname()[1], mute.getsockname()[1]
        client.rows("CREATE TABLE t AS SELECT 7 AS k")
        expect_equal(client.value(query(dropping, silent, server.port)), "7")
        started = time.monotonic()
        for ports in ([dropping], [silent]):
            expect_error(client, query(*ports), "08006")
        expect(time.monotonic() - started < 29, "connect_timeout is ignored")


if __name__ == "__main__":
    sys.argv = [word for word in sys.argv if word != "--version-18"]
    wire.main()
