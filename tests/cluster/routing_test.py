#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Sessions on a cluster: relaying, consistency levels, and what survives a change of leader.

    tests/cluster/routing_test.py PROGRAM [TEST...]"""

import concurrent.futures
import contextlib
import signal
import subprocess
import threading
import time

from nodes import CLIENT_PORT, EVENTUAL, Cluster, Failed, expect, wait_for, wire

# No election but those that a test causes, however busy the machine is.
STEADY = ("--cluster-election-timeout", "4s", "--cluster-timeout", "40s")
WHERE = "SELECT role FROM dbaspot.nodes WHERE is_local"


def same(got, wanted):
    expect(got == wanted, f"got {got!r}, wanted {wanted!r}")


def error(client, text):
    return wire.error_of(client.run(text))


def exchange(client, *messages):
    client.send(*messages, wire.SYNC)
    return client.until_ready()


def call(client, statement, *values):
    """The first value, or the SQLSTATE, of a prepared statement."""
    answer = exchange(client, wire.bind(values, statement=statement), wire.execute())
    return wire.error_of(answer) or next((m.columns()[0].decode() for m in answer if m.kind == "D"), None)


def function_calls_are_relayed(node):
    lo_from_bytea = wire.message("F", wire.int32(3457), *map(wire.int16, (1, 1, 2)), wire.int32(4), wire.int32(0),
                                 wire.int32(1), b"a", wire.int16(0))
    with node.connect() as client:
        for before in ("", "BEGIN"):
            client.run(before)
            client.send(lo_from_bytea)
            answer = client.until_ready()
            same(wire.kinds(answer), "VZ")
            same(client.rows(f"SELECT lo_get({answer[0].body[4:].decode()}), inet_server_port()"),
                 [["\\x61", str(CLIENT_PORT)]])


def where_statements_run(follower, replica):
    function_calls_are_relayed(follower)
    function_calls_are_relayed(replica)
    eventual = "SET LOCAL dbaspot.consistency = eventual"
    for node, steps, role in (
            (follower, [], "leader"),
            (follower, ["SET dbaspot.consistency = eventual"], "follower"),
            (follower, ["SET dbaspot.consistency = linearizable"], "leader"),
            (follower, ["BEGIN", eventual], "follower"),
            (follower, ["BEGIN", eventual, "COMMIT"], "leader"),
            (follower, ["BEGIN", eventual, "TABLE t", "INSERT INTO t VALUES (0)"], "leader"),
            (replica, [], "learner"),
            (replica, ["SET dbaspot.consistency = linearizable"], "learner"),
            (replica, ["BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", "SAVEPOINT s"], "learner"),
            (replica, ["BEGIN ISOLATION LEVEL REPEATABLE READ"], "leader"),
            (replica, ["BEGIN", "SELECT nextval('s')"], "leader"),
            (replica, ["BEGIN", "SELECT FROM t FOR UPDATE"], "leader"),
            (replica, ["SELECT pg_advisory_lock(1)"], "leader"),
            (replica, ["CREATE TEMP TABLE own (a int)"], "leader")):
        for texts in ([*steps, WHERE], ["; ".join([*steps, WHERE])]):
            with node.connect() as client:
                same((texts, [client.rows(text) for text in texts][-1][-1]), (texts, [role]))


def reads_are_fresh(leader, follower, replica):
    with leader.connect() as writer, replica.connect() as reader, \
            follower.connect(options=EVENTUAL) as own:
        for i in range(1, 60, 2):
            writer.rows(f"INSERT INTO t VALUES ({i})")
            same(reader.value("SELECT max(a) FROM t"), str(i))
            own.rows(f"INSERT INTO t VALUES ({i + 1})")
            same(own.value("SELECT max(a) FROM t"), str(i + 1))
        writer.rows("CREATE ROLE low LOGIN")
    same(replica.rows("SELECT current_user", user="low"), [["low"]])


def logins_follow_asynchronous_commits(leader, *others):
    def refusal(node, **parameters):
        try:
            node.connect(**parameters).close()
        except wire.Refused as refused:
            return refused.fields["C"]
        return None

    with leader.connect() as writer:
        writer.rows("SET synchronous_commit = off")
        for node in others * 10:
            for text, parameters, outcome in (("CREATE DATABASE fresh", {"database": "fresh"}, None),
                                              ("CREATE ROLE fresh LOGIN", {"user": "fresh"}, None),
                                              ("DROP ROLE fresh", {"user": "fresh"}, "28000"),
                                              ("DROP DATABASE fresh WITH (FORCE)", {"database": "fresh"}, "3D000")):
                writer.rows(text)
                same((text, refusal(node, **parameters)), (text, outcome))


def ddl_does_not_disturb_replica_readers(leader, replica):
    leader.rows("CREATE TABLE d (k int PRIMARY KEY); INSERT INTO d SELECT generate_series(1, 100)")
    with replica.connect() as reader:
        reader.rows("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT 1")
        leader.rows("ALTER TABLE d ALTER k TYPE bigint; DROP TABLE d")
        wait_for(lambda: replica.rows("SELECT to_regclass('d')") == [[None]], "the drop")
        same(reader.value("SELECT sum(k) FROM d"), "5050")


def privileges_follow_the_session(follower):
    with follower.connect(options=EVENTUAL) as client:
        client.rows("SET ROLE low")
        for text in ("TABLE t", "DELETE FROM t", *(f"SELECT dbaspot_cluster_{name}(2)" for name in (
                "drain", "resume", "remove", "transfer_leader"))):
            same(error(client, text), "42501")
    for kind in "oyxg":  # the nodes' own message types
        with follower.connect(user="low") as client:
            client.rows("BEGIN; SELECT 1")
            client.send(wire.message(kind, b"\1"))
            same(wire.error_of(client.until_closed()), "08P01")


def protocol_is_relayed(leader, follower):
    with follower.connect() as client:
        same(wire.kinds(exchange(client, wire.parse("SELECT $1::int + 1", "next"))), "1Z")
        client.send(*(wire.bind([b"%d" % i], statement="next") + wire.execute() + wire.SYNC for i in range(20)))
        same([client.until_ready()[1].columns() for _ in range(20)], [[b"%d" % i] for i in range(1, 21)])
        client.rows("CREATE TABLE c (a text)")
        copy = wire.parse("COPY c FROM STDIN") + wire.bind() + wire.execute()
        data = wire.message("d", b"x" * 99999 + b"\n") * 60 + wire.message("c")
        client.send(copy, wire.SYNC)
        client.until("G")
        same(wire.kinds(exchange(client, data)), "CZ")
        same(wire.kinds(exchange(client, copy, data)), "12GCZ")
        same(len(client.rows("TABLE c")), 120)
        exchange(client, wire.parse("SELECT * FROM c LIMIT 0", "shape"))
        client.rows("ALTER TABLE c ADD b int; SET dbaspot.consistency = eventual")
        same(call(client, "shape"), "0A000")
        client.rows("RESET ALL")
        client.send(wire.query("SELECT pg_sleep(600)"))
        wait_for(lambda: leader.rows(
            f"SELECT FROM pg_stat_activity WHERE pid = {client.pid} AND state = 'active'"), "the sleep")
        wire.cancel(follower, client)
        same(wire.error_of(client.until_ready()), "57014")
        leader.rows(f"SELECT pg_terminate_backend({client.pid})")
        same(wire.error_of(client.until_closed()), "57P01")


def state_moves_along(leader, follower, replica):
    begin = "BEGIN ISOLATION LEVEL REPEATABLE READ"
    for node in (follower, replica):
        for mode in ("READ ONLY", "READ WRITE"):
            with node.connect() as exporter:
                name = exporter.value(f"{begin} {mode}; SELECT pg_export_snapshot()")
                leader.rows("INSERT INTO t VALUES (0)")
                same(node.rows(f"{begin} {mode}; SET TRANSACTION SNAPSHOT '{name}'; SELECT count(*) FROM t"),
                     exporter.rows("SELECT count(*) FROM t"))
    with replica.connect() as client:
        client.rows("SELECT setseed(0.5)")
        same(client.value("SELECT random()"), leader.rows("SELECT setseed(0.5); SELECT random()")[-1][0])
        client.rows("SET transaction_timeout = 600")
        same(error(client, "BEGIN; SELECT pg_sleep(0.4); SELECT nextval('s'), pg_sleep(0.4); COMMIT"), "25P04")


def libpq_chooses_by_role(leader, follower):
    for attribute, hosts, wanted in (("read-write", (follower, leader), leader),
                                     ("primary", (follower, leader), leader),
                                     ("standby", (leader, follower), follower)):
        url = (f"postgresql://postgres@{','.join(f'{n.host}:{CLIENT_PORT}' for n in hosts)}"
               f"/postgres?target_session_attrs={attribute}")
        same(subprocess.check_output(["psql", "-X", url, "-c", r"\echo :HOST"], text=True).strip(), wanted.host)


def routines_and_notifications(leader, follower, replica):
    leader.rows(f"""CREATE TABLE calls (n int);
        CREATE FUNCTION writes() RETURNS text LANGUAGE sql AS 'INSERT INTO calls VALUES (1); {WHERE}';
        CREATE FUNCTION reads() RETURNS text LANGUAGE sql STABLE AS '{WHERE}';
        CREATE VIEW hidden AS SELECT writes()""")
    for text, role in (("SELECT reads()", "learner"), ("SELECT writes()", "leader"),
                       ("TABLE hidden", "leader")):
        with replica.connect() as client:
            client.rows("SET dbaspot.consistency = linearizable")
            same(client.value(text), role)
    replica.rows("DO 'BEGIN PERFORM writes(); COMMIT; PERFORM writes(); ROLLBACK; END'")
    same(leader.rows("SELECT count(*) FROM calls"), [["3"]])
    for listening, sending in ((follower, replica), (replica, leader), (leader, follower)):
        with listening.connect() as client:
            client.rows("LISTEN jobs")
            client.rows("SELECT 1")
            sending.rows("SELECT pg_notify('jobs', 'x')")
            same(client.receive().body[4:], b"jobs\0x\0")


def test_every_node_serves(program):
    with Cluster(program, flags=STEADY) as cluster:
        leader, follower, _ = cluster.roles()
        replica = cluster.add("--replica", "read-only")
        follower.rows("CREATE TABLE t (a int); CREATE SEQUENCE s")
        where_statements_run(follower, replica)
        reads_are_fresh(leader, follower, replica)
        logins_follow_asynchronous_commits(leader, follower, replica)
        ddl_does_not_disturb_replica_readers(leader, replica)
        privileges_follow_the_session(follower)
        protocol_is_relayed(leader, follower)
        state_moves_along(leader, follower, replica)
        routines_and_notifications(leader, follower, replica)
        libpq_chooses_by_role(leader, follower)


def open_sessions(node):
    idle, block, bound = (node.connect() for _ in range(3))
    idle.rows("SET app.tenant = 7; SET ROLE low; PREPARE q AS SELECT current_user")
    block.rows("BEGIN; SET app.tenant = 8; INSERT INTO t VALUES (-1)")
    for client in (idle, block):
        exchange(client, wire.parse("SELECT coalesce(current_setting('app.tenant', true), '') || $1", "p"))
    bound.rows("SELECT pg_advisory_lock_shared(1)")
    return idle, block, bound


def extended(*texts):
    return b"".join(wire.parse(text) + wire.bind() + wire.execute() for text in texts) + wire.SYNC


SLEEP = "SELECT pg_sleep(600)"
# What ran before; the request during which the leader is killed; its error, and the transaction status after it.
IN_FLIGHT = (
    ("BEGIN", wire.query(f"INSERT INTO t SELECT -1 FROM ({SLEEP}) s"), ("40001", b"E")),
    ("BEGIN; INSERT INTO t VALUES (-1)", extended(SLEEP), ("40001", b"E")),
    ("BEGIN", wire.query(f"{SLEEP}; COMMIT"), ("08007", None)),
    ("BEGIN", extended(SLEEP, "END"), ("08007", None)),
    ("BEGIN; INSERT INTO t VALUES (-1); SAVEPOINT s", extended(SLEEP, "ROLLBACK TO s"), ("40001", b"E")),
    ("BEGIN; INSERT INTO t VALUES (-1)", wire.query(f"{SLEEP}; ROLLBACK"), ("40001", b"E")),
    ("BEGIN", wire.query(f"{SLEEP}; ROLLBACK; INSERT INTO t VALUES (-1)"), ("08007", None)),
    ("BEGIN", extended(SLEEP, "ROLLBACK", "INSERT INTO t VALUES (-1)"), ("08007", None)),
    ("", wire.query(f"WITH w AS (INSERT INTO t VALUES (-1)) {SLEEP}"), ("08007", b"I")),
    ("", extended(SLEEP, "INSERT INTO t VALUES (-1)"), ("08007", b"I")),
    ("", wire.query(SLEEP), ("40001", b"I")),
)


def start_request(follower, leader, before, request):
    client = follower.connect()
    client.run(before)
    client.send(request)
    wait_for(lambda: leader.rows(f"SELECT FROM pg_stat_activity WHERE pid = {client.pid} AND query ~ 'sleep'"), "the sleep")
    return client


def check_sessions(idle, block, bound):
    same(wire.error_of(bound.until_closed()), "57P01")
    same((call(idle, "p", b"!"), idle.value("EXECUTE q")), ("7!", "low"))
    same(error(block, "COMMIT"), "40001")
    same((call(block, "p", b"!"), block.value("SELECT count(*) FROM t WHERE a = -1")), ("!", "0"))


def test_alter_system_changes_only_the_clients_node(program):
    with Cluster(program, 2, STEADY) as cluster:
        leader = cluster.leader()
        follower, = (node for node in cluster.nodes if node is not leader)
        with follower.connect() as client:
            client.rows("ALTER SYSTEM SET lock_timeout = '55s'")
            client.rows("LISTEN a")  # the session now stays on the leader
            expect(wire.error_of(client.run("ALTER SYSTEM SET lock_timeout = '56s'")) == "55000", "it was accepted")
        expect("55" in (follower.data / "dbaspot.auto.conf").read_text(), "the follower lacks the setting")
        expect(not (leader.data / "dbaspot.auto.conf").exists(), "the leader has the setting")


def test_sessions_survive_leader_changes(program):
    with Cluster(program, flags=STEADY) as cluster:
        leader, second, third = cluster.roles()
        leader.rows("CREATE TABLE t (a int); CREATE ROLE low; CREATE SEQUENCE s")
        sessions = [open_sessions(node) for node in (leader, second, third)]
        third.admin("transfer-leader", second.id())
        for opened in sessions:
            check_sessions(*opened)
        sessions = [open_sessions(node) for node in (leader, third)]
        third.rows("BEGIN; INSERT INTO t VALUES (5); PREPARE TRANSACTION 'x'")
        taken = int(third.rows("SELECT nextval('s')")[0][0])
        lost = [(start_request(third, second, *request), outcome) for *request, outcome in IN_FLIGHT]
        second.kill()
        for running, (code, status) in lost:
            answer = running.until_ready()
            same((wire.error_of(answer), answer[-1].body if answer[-1].kind == "Z" else None), (code, status))
        for opened in sessions:
            check_sessions(*opened)
        running.rows("INSERT INTO t VALUES (6)")
        running.rows("COMMIT PREPARED 'x'")
        same(running.value("SELECT sum(a) FROM t"), "11")
        expect(int(running.value("SELECT nextval('s')")) > taken, "a sequence value was repeated")


def test_a_rollback_in_flight_is_not_in_doubt(program):
    requests = {wire.query("ROLLBACK"): (None, b"I"), extended("ROLLBACK"): (None, b"I"), wire.query("ROLLBACK TO s"): ("40001", b"E")}
    with Cluster(program, flags=STEADY) as cluster:
        leader, follower, _ = cluster.roles()
        leader.rows("CREATE TABLE t (a int)")
        clients = {request: follower.connect() for request in requests}
        for client in clients.values():
            client.rows("BEGIN; INSERT INTO t VALUES (1); SAVEPOINT s")
        leader.pause()
        for request, client in clients.items():
            client.send(request)
        follower.local("SELECT pg_sleep(0.2)")  # by then it has forwarded them
        leader.kill()
        for request, client in clients.items():
            answer = client.until_ready()
            same((wire.error_of(answer), answer[-1].body), requests[request])


def test_a_lost_savepoint_asks_for_a_retry(program):
    """A client that rolls back to a savepoint after any error reports the error of that rollback."""
    with Cluster(program, flags=STEADY) as cluster:
        leader, follower, _ = cluster.roles()
        leader.rows("CREATE TABLE t (a int)")
        idle, failed = follower.connect(), follower.connect()
        for client in (idle, failed):
            client.rows("BEGIN; INSERT INTO t VALUES (1); SAVEPOINT s")
        same(error(failed, "SELECT 1 / 0"), "22012")
        running = start_request(follower, leader, "BEGIN; SAVEPOINT s", wire.query(SLEEP))
        leader.kill()
        same((wire.error_of(running.until_ready()), error(idle, "INSERT INTO t VALUES (2)")), ("40001", "40001"))
        for client in (idle, failed, running):
            same([error(client, text) for text in ("ROLLBACK TO s", "ROLLBACK TO s", "SELECT 1", "ROLLBACK")],
                 ["40001", "40001", "25P02", None])
            same([error(client, text) for text in ("BEGIN; SELECT 1 / 0", "ROLLBACK TO s", "ROLLBACK")], ["22012", "3B001", None])
            same(client.value("SELECT count(*) FROM t"), "0")


def test_a_lone_statement_outlasts_a_transfer(program):
    """A lock keeps each statement running until the leader has changed. Its holder is prepared, so it outlasts the change too."""
    with Cluster(program, flags=STEADY) as cluster:
        cluster.leader().rows("""CREATE TABLE plain (k int PRIMARY KEY, v int);
                                 CREATE TABLE spread (k int PRIMARY KEY, v int) WITH (shard_key = 'k', shards = 3);
                                 INSERT INTO plain VALUES (1, 0); INSERT INTO spread VALUES (1, 0)""")
        leader, successor, _ = cluster.roles()
        tables = ("plain", "spread")
        leader.rows("BEGIN; LOCK plain, spread; PREPARE TRANSACTION 'holder'")
        texts = [text.format(table) for table in tables for text in ("SELECT count(*) FROM {}", "UPDATE {} SET v = v + 1")]
        requests = [(node, wire.query(text)) for node in cluster.nodes for text in texts]
        requests += [(leader, extended(text)) for text in texts]
        clients = [node.connect() for node, _ in requests]
        for client, (_, request) in zip(clients, requests, strict=True):
            client.send(request)
        waiting = "SELECT count(*) FROM pg_locks WHERE NOT granted"
        wait_for(lambda: leader.rows(waiting) == [[str(len(clients))]], "the waits")
        leader.admin("transfer-leader", successor.id())
        wait_for(lambda: successor.local(WHERE) == [["leader"]], "the new leader")
        successor.rows("ROLLBACK PREPARED 'holder'")
        for client, (_, request) in zip(clients, requests, strict=True):
            answer = client.until_ready()
            same((request, wire.error_of(answer)), (request, None))
            wanted = ("DCZ" if b"count" in request else "CZ")
            same(wire.kinds(answer).replace("S", ""), ("12" if request[:1] == b"P" else "T" if b"count" in request else "") + wanted)
        for table in tables:
            same(successor.rows(f"SELECT v FROM {table}"), [["4"]])


def test_a_restarted_node_can_lead_at_once(program):
    with Cluster(program, flags=STEADY) as cluster:
        for _ in range(2):
            leader, follower, _ = cluster.roles()
            number = follower.id()
            follower.stop()
            follower.start().ready()
            cluster.settle()
            leader.admin("transfer-leader", number)
            wait_for(lambda follower=follower: follower.local(WHERE) == [["leader"]], "the new leader")


def test_planned_changes_fail_no_statement(program):
    with Cluster(program, flags=STEADY) as cluster:
        gateway = cluster.add("--replica", "read-only")
        gateway.rows("CREATE TABLE t (a serial PRIMARY KEY)")
        written, failures = [], []

        def write(node, stop):
            try:
                with node.connect() as client:
                    while not stop.wait(0.005):
                        client.rows("BEGIN")
                        written.append(client.value("INSERT INTO t DEFAULT VALUES RETURNING a"))
                        client.rows("COMMIT")
            except (Failed, OSError, EOFError) as failure:
                failures.append((node, failure))

        def transfer(_):
            gateway.admin("transfer-leader")

        def restart(node):
            node.stop()
            node.start().ready()

        for change, through in ((transfer, cluster.nodes), (restart, [gateway] * 2)):
            stop = threading.Event()
            threads = [threading.Thread(target=write, args=(node, stop), daemon=True) for node in through]
            for thread in threads:
                thread.start()
            for _ in range(3):
                change(cluster.leader())
                goal = len(written) + 20
                wait_for(lambda goal=goal: failures or len(written) > goal, "writes")
                cluster.settle(lag=50)
            stop.set()
            for thread in threads:
                thread.join()
        same(failures, [])
        same(sorted(row[0] for row in gateway.rows("TABLE t")), sorted(written))


def test_a_first_statement_follows_the_successor(program):
    """The former leader closes its connection without a goodbye, when another node leads already."""
    with Cluster(program) as cluster:
        cluster.leader().rows("CREATE TABLE t (a int)")

        def follows():  # unless the node has given up the former leader before it ends
            cluster.settle()
            leader, node, _ = cluster.roles()
            with node.connect() as client, concurrent.futures.ThreadPoolExecutor(1) as pool:
                client.rows("DELETE FROM t")
                client.rows("BEGIN")
                elections = node.text().count("is the leader")
                leader.pause()
                outcome = pool.submit(error, client, "INSERT INTO t VALUES (1)")
                wait_for(lambda: node.text().count("is the leader") > elections, "a successor")
                leader.kill()
                expect(outcome.result() in (None, "40001"), outcome.result())
                client.rows("COMMIT")
            leader.start().ready()
            return not outcome.result()
        wait_for(follows, "a statement that runs again")
        same(cluster.leader().rows("TABLE t"), [["1"]])


def test_without_a_quorum(program):
    with Cluster(program, flags=("--cluster-timeout", "3s")) as cluster:
        leader, *followers = cluster.roles()
        with leader.connect() as client:
            client.rows("CREATE TABLE t AS SELECT 1 AS a")
            client.rows("BEGIN; INSERT INTO t VALUES (2)")
            for node in followers:
                node.pause()
            outcome = error(client, "COMMIT")
            expect(outcome in ("08007", "40001"), f"a commit without a quorum gave {outcome}")
            same(error(client, "INSERT INTO t VALUES (4)"), "57P03")
            same(error(client, "SET statement_timeout = 300; TABLE t"), "57014")
            same(client.rows("SET dbaspot.consistency = eventual; TABLE t"), [["1"]])
        same(leader.local("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE t"), [["1"]])
        wait_for(lambda: sum(row["live"] for row in leader.admin("status").values()) == 1, "gossip")
        for node in followers:
            node.process.send_signal(signal.SIGCONT)
        cluster.settle()
        same(leader.rows("SELECT count(*) FROM t WHERE a = 4"), [["0"]])


def test_the_lease_has_no_gaps_between_slow_ticks(program):
    """Ticks are a second apart, so leases from them alone would cover a quarter of the time."""
    with Cluster(program, flags=("--cluster-election-timeout", "10s")) as cluster:
        leader, *followers = cluster.roles()
        with leader.connect() as client:
            client.rows("CREATE TABLE t (a int); SET statement_timeout = 300")

            def reads_without_a_quorum():
                time.sleep(0.43)  # the lease of the last read's own round is over
                for node in followers:
                    node.process.send_signal(signal.SIGSTOP)
                outcome = error(client, "TABLE t")
                for node in followers:
                    node.process.send_signal(signal.SIGCONT)
                return outcome is None

            wait_for(lambda: all(reads_without_a_quorum() for _ in range(5)), "five reads in a row")


def test_the_lease_ends_although_the_boot_clock_stands_still(program):
    with Cluster(program, size=0, flags=STEADY) as cluster:
        for _ in range(3):
            cluster.new().with_own_clock().start().ready()
        cluster.settle()
        leader, *followers = cluster.roles()
        with leader.connect() as client:
            client.rows("CREATE TABLE t (a int); TABLE t; SET statement_timeout = 300")
            leader.freeze_boot_clock()
            for node in followers:
                node.pause()
            leader.shift_clock(60)
            same(error(client, "TABLE t"), "57014")


def test_reconnecting_clients_do_not_delay_a_stop(program):
    with Cluster(program, size=1, flags=STEADY) as cluster:
        node = cluster.leader()
        clients = [node.connect() for _ in range(2)]
        for client in clients:  # they do not read, so the stop takes a while
            client.send(wire.query("SELECT repeat('x', 20000000)"))
            client.receive()
        node.process.terminate()

        def has_stopped():
            with contextlib.suppress(OSError):
                clients.append(node.connect(start=False))
                clients[-1].send(wire.Client.startup(user="postgres")[:len(clients) % 3 * 100])
            time.sleep(0.2)
            return not node.is_running()

        wait_for(has_stopped, "the stop")
        same(node.exit_code(), 0)


if __name__ == "__main__":
    wire.main()
