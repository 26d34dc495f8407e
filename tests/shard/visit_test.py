#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Transactions that run on the node that leads their rows, whichever node the client is connected to.

    tests/shard/visit_test.py PROGRAM [TEST...]"""

import contextlib
import itertools
import pathlib
import signal
import subprocess
import time

from sharded import BACKGROUND, ShardedServer, begin_locally, expect, expect_equal, expect_error, keys_by_leader, wait_for, wire

LEVELS = ("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE")


class Table:
    """A new table with rows on every node. `key[node]` is a key that the node leads."""

    def __init__(self, server, name):
        self.name = name
        self.nodes = {node.id(): node for node in server.cluster.roles()}
        self.home, self.first, self.second = self.nodes
        with self.nodes[self.home].connect() as client:
            client.rows(f"CREATE TABLE {name} (k int PRIMARY KEY, v int DEFAULT 0) WITH (shards = 3)")
            server.cluster.await_shards()
            wait_for(lambda: client.value("SELECT count(DISTINCT leader) FROM dbaspot.shards "
                                          f"WHERE table_name = '{name}'") == "3", "a shard on every node")
            self.key = {node: keys[0] for node, keys in keys_by_leader(client, name, 16).items()}
        for node, target in itertools.product(self.nodes, repeat=2):
            with self.visit(node, target):
                pass

    def where(self, node):
        return f"WHERE k = {self.key[node]}"

    def touch(self, node):
        return f"UPDATE {self.name} SET v = v + 1 {self.where(node)} RETURNING dbaspot_cluster_node()"

    def value(self, node):
        return int(self.nodes[self.home].rows(f"SELECT v FROM {self.name} {self.where(node)}")[0][0])

    @contextlib.contextmanager
    def visit(self, node, target, level=LEVELS[0], setup="SELECT"):
        """A client of `node` in a transaction that has updated a row of `target`, and runs there."""
        with self.nodes[node].connect() as client:
            client.rows(setup)

            def attempt():
                client.rows(f"BEGIN ISOLATION LEVEL {level}")
                return client.value(self.touch(target)) == target or client.rows("ROLLBACK")
            wait_for(attempt, f"a visit of node {node} to node {target}")
            yield client
            client.rows("ROLLBACK")


def extended(client, text, *values, name=""):
    client.send(wire.parse(text, name), wire.bind([str(v).encode() for v in values], statement=name),
                wire.describe("P"), wire.execute(), wire.SYNC)
    return client.until_ready()


def first_value(answer):
    return next(m for m in answer if m.kind == "D").columns()[0].decode()


def test_a_lone_insert_stays_with_its_client(server):
    table = Table(server, "appended")
    with table.nodes[table.first].connect() as client:
        keys = itertools.count(1000)
        wait_for(lambda: {client.value(f"INSERT INTO appended VALUES ({next(keys)}) RETURNING dbaspot_cluster_node()")
                          for _ in range(20)} == {table.first}, "twenty inserts on the client's node")


def test_every_node_reads_a_prepared_literal_alike(server):
    table = Table(server, "dated")
    with table.nodes[table.first].connect() as client:
        client.rows("SET DateStyle = 'ISO, MDY'; SET TimeZone = 'Asia/Tokyo'")
        client.send(wire.parse("UPDATE dated SET v = 1 WHERE k = $1 RETURNING concat(date '01/02/2020', ' ', "
                               "timestamptz '2020-01-01 12:00')", "s"), wire.SYNC)
        client.until_ready()
        client.rows("SET DateStyle = 'ISO, DMY'; SET TimeZone = UTC")
        for key in table.key.values():
            client.send(wire.bind([b"%d" % key], statement="s"), wire.execute(), wire.SYNC)
            expect_equal(first_value(client.until_ready()), "2020-01-02 2020-01-01 03:00:00+00")
            answer = extended(client, "UPDATE dated SET v = 2 WHERE k = $1 RETURNING 'now' = now() AND $2 = now()", key, "now")
            expect_equal(first_value(answer), "t")


def test_a_transaction_runs_where_its_first_row_is(server):
    table = Table(server, "visited")
    update = "UPDATE visited SET v = v + 1 WHERE k = $1 RETURNING dbaspot_cluster_node()"
    for (node, target), level in itertools.product(itertools.product(table.nodes, repeat=2), LEVELS):
        before = table.value(target)
        with table.visit(node, target, level) as client:
            for other in table.nodes:
                expect_equal(client.value(table.touch(other)), target)
            client.rows(f"ROLLBACK; BEGIN ISOLATION LEVEL {level}")
            answer = extended(client, update, table.key[target], name="s")
            expect_equal((wire.kinds(answer), first_value(answer)), ("12TDCZ", target))
            client.rows("COMMIT")
            client.send(*[wire.bind([b"%d" % table.key[target]], statement="s"), wire.execute()] * 2, wire.SYNC)
            expect_equal(wire.kinds(client.until_ready()), "2DC2DCZ")
        expect_equal(table.value(target), before + 3)
    with table.nodes[table.first].connect() as client:
        client.rows("SET dbaspot.route_transactions = off; BEGIN")
        expect_equal(client.value(table.touch(table.second)), table.first)


def test_scattered_transactions_stay_once_clients_are_spread(server):
    table = Table(server, "scattered")

    def run(client, *nodes):
        client.rows("BEGIN")
        ran_on = [client.value(table.touch(node)) for node in nodes]
        client.rows("COMMIT")
        return ran_on[0]

    with contextlib.ExitStack() as stack:
        for _ in range(4):  # their twins outnumber the clients of the first node
            other = stack.enter_context(table.nodes[table.second].connect())
            wait_for(lambda other=other: run(other, table.first) == table.first, "a twin on the first node")
        client = stack.enter_context(table.nodes[table.first].connect())
        compact = (table.second, table.second, table.second, table.home)
        wait_for(lambda: all(run(client, *compact) == table.second for _ in range(6)), "six visits in a row")
        scattered = (table.second, table.first, table.home)
        wait_for(lambda: all(run(client, *scattered) == table.first for _ in range(20)), "twenty stays in a row")
        wait_for(lambda: any(run(client, *compact) == table.second for _ in range(70)), "a new visit")


def test_the_session_goes_along(server):
    table = Table(server, "carried")
    table.nodes[table.home].rows("CREATE ROLE guest; GRANT SELECT, UPDATE ON carried TO guest;"
                                 "ALTER TABLE carried ENABLE ROW LEVEL SECURITY;"
                                 "CREATE POLICY own ON carried USING (k = current_setting('app.k')::int)")
    setup = f"SET ROLE guest; SET app.k = {table.key[table.second]}; PREPARE p AS SELECT count(*) FROM carried"
    for node in (table.home, table.first):
        with table.visit(node, table.second, setup=setup) as client:
            expect_equal(client.rows("SELECT current_user, pg_backend_pid()"), [["guest", str(client.pid)]])
            client.rows("SET app.kept = 1; SET LOCAL app.dropped = 1; COMMIT")
            expect_equal(client.rows("SELECT current_setting('app.kept'), current_setting('app.dropped')"), [["1", ""]])
            expect_equal(client.value("EXECUTE p"), "1")
            expect_equal(client.rows(table.touch(table.first)), [])
            expect_error(client, f"DELETE FROM carried {table.where(table.second)}", "42501")


def test_the_settings_of_the_login_go_along(server):
    table = Table(server, "greeted")
    home = table.nodes[table.home]
    home.rows("CREATE ROLE greeter LOGIN SUPERUSER; ALTER ROLE greeter SET app.own = 'role'; ALTER ROLE greeter SET app.twice = 'role'")
    shown = "current_setting('app.own'), current_setting('app.twice'), current_setting('app.later', true), current_schemas(false)"
    for node in table.nodes.values():
        wait_for(lambda n=node: n.rows("SELECT count(*) FROM pg_roles WHERE rolname = 'greeter'") == [["1"]], "the role")
        with wire.Client(node, user="greeter", search_path="pg_catalog, public", **{"app.twice": "client"}) as client:
            home.rows("ALTER ROLE greeter SET app.later = 'role'")
            for target in table.nodes:
                def attempt(target=target):
                    row, = client.rows(f"RESET ALL; {table.touch(target)}, {shown}")
                    expect_equal(row[1:], ["role", "client", None, "{pg_catalog,public}"])
                    row, = client.rows(f"{table.touch(target)}, {shown}")
                    expect_equal(row[1:], ["role", "client", None, "{pg_catalog,public}"])
                    return row[0] == target
                wait_for(attempt, "a visit")
        home.rows("ALTER ROLE greeter RESET app.later")


def test_routines_triggers_and_savepoints_stay(server):
    table = Table(server, "routine")
    table.nodes[table.home].rows("""
        CREATE TABLE journal (k int, id serial, node int, PRIMARY KEY (k, id)) WITH (shard_key = 'k', shards = 3);
        CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS
          'BEGIN INSERT INTO journal (k, node) VALUES (NEW.k, dbaspot_cluster_node()); RETURN NEW; END';
        CREATE TRIGGER note AFTER UPDATE ON routine FOR EACH ROW EXECUTE FUNCTION note();
        CREATE FUNCTION bump(key int) RETURNS int LANGUAGE plpgsql AS $$
          BEGIN
            UPDATE routine SET v = v + 1 WHERE k = key;
            BEGIN
              UPDATE routine SET v = v + 100 WHERE k = key;
              INSERT INTO routine VALUES (key);
            EXCEPTION WHEN unique_violation THEN NULL;
            END;
            RETURN dbaspot_cluster_node();
          END $$""")
    for node, target, level in itertools.product(table.nodes, (table.first, table.second), LEVELS):
        before = table.value(target)
        with table.visit(node, target, level) as client:
            client.rows(f"SAVEPOINT s; DELETE FROM routine {table.where(target)}")
            expect_error(client, "SELECT 1 / 0", "22012")
            client.rows("ROLLBACK TO s")
            expect_equal(client.value(f"SELECT bump({table.key[target]})"), target)
            client.rows("COMMIT")
            expect_equal(client.value(f"SELECT bump({table.key[target]})"), target)
            expect_equal(client.rows(f"DELETE FROM journal {table.where(target)} RETURNING node"), [[target]] * 3)
        expect_equal(table.value(target), before + 3)


def test_savepoints_are_answered_without_the_visited_node(server):
    table = Table(server, "shortcut")
    visited, touch = table.nodes[table.second], table.touch(table.second)

    def prepared(client, name):
        client.send(wire.bind(statement=name), wire.describe("P"), wire.execute(), wire.SYNC)
        return client.until_ready()

    for tail in ("", "SELECT FROM pg_cursors"):
        before = table.value(table.second)
        with table.visit(table.first, table.second) as client:
            client.send(wire.parse("SAVEPOINT b", "set"), wire.parse("RELEASE b", "free"), wire.SYNC)
            client.until_ready()
            visited.pause()
            answers = [client.run('SAVEPOINT "A"'), prepared(client, "set"), prepared(client, "free")]
            visited.process.send_signal(signal.SIGCONT)
            expect_equal([[(m.kind, m.body) for m in answer] for answer in answers],
                         [[("C", b"SAVEPOINT\0"), ("Z", b"T")], *([("2", b""), ("n", b""), ("C", tag), ("Z", b"T")] for tag in (b"SAVEPOINT\0", b"RELEASE\0"))])
            client.rows(f"{touch}; {tail}")
            for text, error in (*[("SAVEPOINT c", None)] * 20, (touch, None), ("RELEASE c", None), ("RELEASE a", "3B001"), ("SAVEPOINT d", "25P02"),
                                ("ROLLBACK TO b", "3B001"), ('ROLLBACK TO "A"', None), ("RELEASE c", "3B001"), ('ROLLBACK TO "A"', None),
                                ('RELEASE "A"', None), ("COMMIT", None), ("SAVEPOINT e", "25P01")):
                expect_error(client, text, error)
        expect_equal(table.value(table.second), before + 1)


def test_a_visit_continues_on_the_leader(server):
    table = Table(server, "returned")
    table.nodes[table.home].rows("""
        SET dbaspot.shard_new_tables = off; CREATE TABLE plain (k int);
        CREATE FUNCTION halfway(key int) RETURNS void LANGUAGE plpgsql AS
          'BEGIN UPDATE returned SET v = v + 1 WHERE k = key; RAISE NOTICE ''once''; INSERT INTO plain VALUES (1); END'""")
    target = table.second
    for node, level, run in itertools.product(table.nodes, LEVELS, (wire.Client.run, extended)):
        before, other = table.value(target), table.value(table.first)
        with table.visit(node, target, level) as client:
            client.rows(f"SAVEPOINT s; SET LOCAL work_mem = '77MB'; {table.touch(target)}; SAVEPOINT t")
            table.nodes[table.first].rows(table.touch(table.first))
            answer = run(client, f"SELECT halfway({table.key[target]})")
            expect_equal([m.kind for m in answer if m.kind in "2DEN"], [*"2" * (run is extended), "N", "D"])
            expect_equal(client.rows(f"SELECT v, dbaspot_cluster_node() FROM returned {table.where(target)}"),
                         [[str(before + 3), table.home]])
            expect_equal(client.value(f"SELECT v FROM returned {table.where(table.first)}"),
                         str(other + (level == "READ COMMITTED")))
            expect_equal(client.value("ROLLBACK TO t; SHOW work_mem"), "77MB")
            expect(client.value("ROLLBACK TO s; SHOW work_mem") != "77MB", "the setting outlives its savepoint")
            expect_equal(client.value(f"SELECT xmin = pg_current_xact_id()::xid FROM returned {table.where(target)}"), "t")
            client.rows("INSERT INTO plain VALUES (2); COMMIT")
        expect_equal(table.value(target), before + 1)
    expect_equal(table.nodes[table.home].rows("SELECT k, count(*) FROM plain GROUP BY k"), [["2", "18"]])


def test_notices_wait_for_the_end_of_their_statement(server):
    table = Table(server, "noticed")
    table.nodes[table.home].rows("""
        CREATE PROCEDURE tell(key int, times int, pause float, fails bool) LANGUAGE plpgsql AS $$ BEGIN
          UPDATE noticed SET v = v + 1 WHERE k = key;
          FOR i IN 1..times LOOP RAISE NOTICE '%', i USING HINT = ''; PERFORM pg_sleep(pause); END LOOP;
          IF fails THEN RAISE 'failed'; END IF;
        END $$;
        CREATE FUNCTION told(key int, times int, pause float, fails bool) RETURNS void LANGUAGE plpgsql AS
          'BEGIN CALL tell(key, times, pause, fails); END'""")
    cases = ((3, 0, False, table.second), (3, 0, True, table.second), (5000, 0, False, table.home), (2, 0.25, False, table.home))
    for (times, pause, fails, node), command, level in itertools.product(cases, ("CALL tell", "SELECT told"), LEVELS[:2]):
        before = table.value(table.first)
        with table.visit(table.first, table.second, level) as client:
            client.rows("SAVEPOINT s")
            answer = client.run(f"{command}({table.key[table.first]}, {times}, {pause}, {fails})")
            expect_equal([m.fields()["M"] for m in answer if m.kind in "NE"], [*map(str, range(1, times + 1)), *["failed"] * fails])
            client.rows("ROLLBACK TO s" if fails else "RELEASE s")
            expect_equal(client.rows(f"SELECT v, dbaspot_cluster_node() FROM noticed {table.where(table.first)}"),
                         [[str(before + (not fails)), node]])


def test_a_past_that_the_leader_lacks_fails_only_the_transaction(server):
    table = Table(server, "bygone")
    home = table.nodes[table.home]
    then = f"SET dbaspot.read_timestamp = '{home.rows('SELECT clock_timestamp()')[0][0]}'"

    def is_gone():
        with home.connect() as other:
            other.rows("UPDATE bygone SET v = v + 1")
            other.rows("VACUUM")
            return wire.error_of(other.run(then) + other.run("TABLE bygone")) == "72000"
    wait_for(is_gone, "the end of that history")
    with table.nodes[table.first].connect() as client:
        client.rows(then)
        if not wire.error_of(client.run("BEGIN; SAVEPOINT s")):  # the follower may still have it
            for _ in range(2):
                expect_error(client, "DECLARE c CURSOR WITH HOLD FOR TABLE bygone", "72000")
                client.rows("ROLLBACK TO s")
        client.rows("ROLLBACK")
        client.rows("RESET dbaspot.read_timestamp")
        expect_equal(client.value("SELECT count(*) FROM bygone"), "16")


def test_an_undone_statement_leaves_currval_alone(server):
    table = Table(server, "drawn")
    table.nodes[table.home].rows("""
        CREATE SEQUENCE steps CACHE 10; CREATE SEQUENCE others CACHE 10;
        CREATE PROCEDURE step(INOUT seen bigint[]) LANGUAGE plpgsql AS $$ BEGIN
          seen = ARRAY[lastval(), currval('steps')];
          PERFORM nextval('steps'), nextval('others') FROM drawn WHERE k = 1;
          PERFORM FROM pg_cursors; -- which moves it
        END $$;
        CREATE FUNCTION stepped() RETURNS bigint[] LANGUAGE plpgsql AS $$ DECLARE seen bigint[]; BEGIN
          CALL step(seen); RETURN seen; END $$""")
    for node, text in itertools.product(table.nodes, ("CALL step(NULL)", "SELECT stepped()")):
        with table.visit(node, table.second) as client:
            value = client.value("SELECT nextval('steps')")
            expect_equal(client.value(text), f"{{{value},{value}}}")


def test_many_values_move_a_statement_only_without_a_cache(server):
    table = Table(server, "numbered")
    table.nodes[table.home].rows("CREATE SEQUENCE cached CACHE 1000; CREATE SEQUENCE uncached")
    for sequence, rows, node in (("cached", 3000, table.second), ("uncached", 10, table.second), ("uncached", 3000, table.home)):
        with table.visit(table.first, table.second) as client:
            values = [int(v) for v, in client.rows(f"SELECT nextval('{sequence}') FROM generate_series(1, {rows})")]
            expect_equal((values, client.value("SELECT dbaspot_cluster_node()")), (list(range(values[0], values[0] + rows)), node))


def test_a_snapshot_spans_the_sets(server):
    table = Table(server, "repeated")
    for node, target in itertools.product(table.nodes, repeat=2):
        others = [other for other in table.nodes if other != target]
        before = [[str(table.value(other))] for other in others]
        with table.visit(node, target, "REPEATABLE READ") as client:
            for other in others:
                table.nodes[other].rows(table.touch(other))
            expect_equal(client.rows(";".join(f"SELECT v FROM repeated {table.where(o)}" for o in others)), before)
            expect_error(client, table.touch(others[0]), "40001")


def test_write_skew_is_refused_wherever_the_transactions_run(server):
    table = Table(server, "skewed")
    table.nodes[table.home].rows("SET dbaspot.shard_new_tables = off; CREATE TABLE unsharded ()")
    # With the tail, the first one takes its reads to the leader.
    for (one, other), tail in itertools.product(itertools.permutations(table.nodes, 2), ("", "TABLE unsharded")):
        with table.visit(table.first, one, "SERIALIZABLE") as first, table.visit(table.second, other, "SERIALIZABLE") as second:
            first.rows(f"SELECT v FROM skewed {table.where(other)}; {tail}")
            second.rows(f"SELECT v FROM skewed {table.where(one)}; COMMIT")
            expect_error(first, "COMMIT", "40001")
    for one, other in itertools.permutations(table.nodes, 2):  # a phantom, and no conflict with other keys
        with table.visit(one, one, "SERIALIZABLE") as first, table.visit(other, other, "SERIALIZABLE") as second:
            first.rows("SELECT count(*) FROM skewed WHERE k BETWEEN 100 AND 199")
            second.rows("INSERT INTO skewed VALUES (200); COMMIT")
            first.rows("COMMIT")
        with table.visit(one, one, "SERIALIZABLE") as first, table.visit(other, other, "SERIALIZABLE") as second:
            first.rows("SELECT count(*) FROM skewed WHERE k BETWEEN 100 AND 199")
            second.rows("UPDATE skewed SET k = 150 WHERE k = 200; COMMIT")
            expect_error(first, "COMMIT", "40001")
            first.rows("DELETE FROM skewed WHERE k = 150")


def test_a_serializable_read_of_a_reference_table_is_validated(server):
    table = Table(server, "priced")
    table.nodes[table.home].rows("CREATE TABLE prices (p int) WITH (reference); INSERT INTO prices VALUES (1)")
    for changes in (False, True):
        def read_locally():
            with table.visit(table.first, table.first, "SERIALIZABLE") as client:
                return client.value("SELECT dbaspot_cluster_node() FROM prices") == table.first
        wait_for(read_locally, "a delegation that covers the table")
        with table.visit(table.first, table.first, "SERIALIZABLE") as client:
            client.rows("TABLE prices")
            if changes:
                table.nodes[table.home].rows("BEGIN ISOLATION LEVEL SERIALIZABLE; UPDATE prices SET p = p + 1; COMMIT")
            expect_error(client, "COMMIT", "40001" if changes else None)


def test_copy_stays_unless_it_may_need_the_leader(server):
    table = Table(server, "loaded")
    table.nodes[table.home].rows("CREATE TABLE child (k int REFERENCES loaded, n serial, id uuid DEFAULT gen_random_uuid()) WITH (shards = 3);"
                                 "CREATE TABLE ordered (k int, n serial) WITH (shards = 3); ALTER SEQUENCE ordered_n_seq CACHE 1;"
                                 "SET dbaspot.shard_new_tables = off; CREATE TABLE at_home (k int)")

    def copy(client, target, lines):
        client.send(wire.query(f"COPY {target} FROM STDIN"), wire.message("d", "".join(f"{line}\n" for line in lines).encode()), wire.message("c"))
        return wire.error_of(client.until_ready())

    for level in LEVELS:
        for target, lines, node in (("child (k, n)", ["1\t1", "2\t2"], table.second), ("child (k)", [1, 2], table.second),
                                    ("ordered (k)", [1, 2], table.home), ("at_home", [1, 2], table.home)):
            with table.visit(table.first, table.second, level) as client:
                expect_equal((copy(client, target, lines), client.value("SELECT dbaspot_cluster_node()")), (None, node))
                expect_equal(client.value(f"SELECT sum(k) FROM {target.split()[0]}"), "3")
    with table.nodes[table.first].connect() as client:
        expect_equal(copy(client, "child (k, n)", ["1\t1", "9999\t2"]), "23503")
        expect_equal(copy(client, "loaded (k)", [*range(100, 5000), 1]), "23505")
        expect_equal((copy(client, "loaded (k)", range(100, 5000)), copy(client, "at_home", [1])), (None, None))
        expect_equal(client.rows("SELECT count(*), (SELECT count(*) FROM child), (TABLE at_home) FROM loaded"), [["4916", "0", "1"]])


def test_a_stable_function_stays_when_its_set_is_ahead(server):
    """Another set commits between the statement's snapshot and the function's read."""
    table = Table(server, "overtaken")
    table.nodes[table.home].rows(f"""CREATE FUNCTION late_read() RETURNS int STABLE LANGUAGE plpgsql AS
        'BEGIN PERFORM pg_sleep(0.3); RETURN (SELECT v FROM overtaken {table.where(table.second)}); END'""")
    with table.visit(table.first, table.first) as client, table.nodes[table.second].connect() as writer:
        answer = BACKGROUND.submit(client.rows, "SELECT late_read() = late_read(), dbaspot_cluster_node()")
        while not answer.done():
            writer.rows(table.touch(table.second))
        expect_equal(answer.result(), [["t", table.first]])


def test_copy_with_routines_stays_until_they_need_the_leader(server):
    table = Table(server, "stamped")
    table.nodes[table.home].rows("""CREATE TABLE lines (k int PRIMARY KEY, t text, n serial, node int) WITH (shards = 3);
        SET dbaspot.shard_new_tables = off; CREATE TABLE alarms (k int);
        CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            IF NEW.t = TG_WHEN THEN INSERT INTO alarms VALUES (NEW.k); END IF;
            IF NEW.t = 'hang' THEN PERFORM pg_sleep(600); END IF;
            IF NEW.t = 'say' AND TG_WHEN = 'BEFORE' THEN RAISE NOTICE 'said'; UPDATE stamped SET v = v + 10; END IF;
            NEW.node = dbaspot_cluster_node(); RETURN NEW; END $$;
        CREATE TRIGGER early BEFORE INSERT ON lines FOR EACH ROW EXECUTE FUNCTION stamp();
        CREATE TRIGGER late AFTER INSERT ON lines FOR EACH ROW EXECUTE FUNCTION stamp();
        CREATE FUNCTION is_odd(k int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN k % 2 = 1; END';
        CREATE DOMAIN odd AS int CHECK (is_odd(VALUE))""")
    statement, wide = "COPY lines (k, t) FROM STDIN", "x" * 300000

    def copy(client, texts, is_extended, text=statement, end=None):
        sync = [wire.SYNC] * is_extended
        client.send(*([wire.parse(text), wire.bind(), wire.execute(), wire.SYNC] if is_extended else [wire.query(text)]))
        client.until("G")
        client.send(*(wire.message("d", f"{k}\t{t}\n".encode()) for k, t in enumerate(texts, 100)), end or wire.message("c"), *sync)
        return client.until_ready()

    def check(client, texts, is_extended, node):
        before = int(client.value("SELECT sum(v) FROM stamped"))
        answer = copy(client, texts, is_extended)
        expect_equal(([m.kind for m in answer], answer[1].body), (["N", "C", "Z"], f"COPY {len(texts)}\0".encode()))
        expect_equal(client.rows("SELECT count(*), sum(length(t)), min(node), max(node), (SELECT sum(v) FROM stamped) FROM lines"),
                     [[str(len(texts)), str(sum(map(len, texts))), node, node, str(before + 160)]])
        expect_equal(client.value("SELECT count(*) FROM alarms"), str(sum(t.isupper() for t in texts)))

    for (texts, node), origin, is_extended in itertools.product((
            (["say", wide, "b"], table.second), (["say", wide, "BEFORE", wide, "b"], table.home), (["say", "AFTER"], table.home),
            (["say", *[wide] * 20], table.home)), table.nodes, (False, True)):
        with table.visit(origin, table.second, LEVELS[is_extended]) as client:
            check(client, texts, is_extended, node)
    for where, node in (("k > 100", table.second), ("is_odd(k)", table.second), ("pg_input_is_valid(k::text, 'odd')", table.second),
                        ("k > 100 AND pg_try_advisory_xact_lock(k)", table.home)):
        with table.visit(table.first, table.second) as client:
            expect_equal(wire.kinds(copy(client, [0, 7], False, f"COPY stamped FROM STDIN WHERE {where}")), "CZ")
            expect_equal(client.rows("SELECT k, v, dbaspot_cluster_node() FROM stamped WHERE k >= 100"), [["101", "7", node]])
    with table.visit(table.first, table.second) as client:
        client.rows("SAVEPOINT s")
        expect_equal(wire.error_of(copy(client, ["a"], False, end=wire.message("f", "no"))), "57014")
        expect_equal(client.value("ROLLBACK TO s; SELECT dbaspot_cluster_node()"), table.second)
        client.rows("SET LOCAL statement_timeout = 200")
        client.send(wire.query(statement), wire.message("d", b"1\thang\n"))
        time.sleep(0.5)  # so the time usually runs out between two pieces of input
        client.send(wire.message("c"))
        expect_equal(wire.error_of(client.until_ready()), "57014")
        client.rows("ROLLBACK TO s")
        check(client, ["say", "AFTER"], False, table.home)
    with table.nodes[table.first].connect() as client:
        client.send(wire.query(f"{statement}; {statement}"), wire.message("d", b"1\ta\n"), wire.message("c"),
                    wire.message("d", b"2\tBEFORE\n"), wire.message("c"))
        expect_equal(wire.kinds(client.until_ready()), "GCGCZ")
        expect_equal(client.rows("SELECT k, node FROM lines ORDER BY k"), [["1", table.first], ["2", table.home]])


def test_copy_to_the_client_stays_too(server):
    table = Table(server, "exported")
    table.nodes[table.home].rows("SET dbaspot.shard_new_tables = off; CREATE TABLE kept AS SELECT 7 AS k")
    keys = [f"{k}\n" for k in range(1, 17)]

    def copy(client, source):
        return sorted((m.body.decode() for m in client.run(f"COPY {source} TO STDOUT") if m.kind in "dE"), key=int)

    for level, (source, lines, node) in itertools.product(LEVELS, (
            ("exported (k)", keys, table.second), ("(SELECT max(v) FROM exported)", ["1\n"], table.second),
            ("(SELECT k FROM exported FOR SHARE)", keys, table.home), ("kept", ["7\n"], table.home))):
        with table.visit(table.first, table.second, level) as client:
            expect_equal((copy(client, source), client.value("SELECT dbaspot_cluster_node()")), (lines, node))
    with table.nodes[table.first].connect() as client:
        expect_equal(copy(client, "(SELECT dbaspot_cluster_node() FROM exported)"), [f"{table.first}\n"] * 16)
        for value in range(1, 20):
            table.nodes[table.second].rows(f"UPDATE exported SET v = {value}")
            expect_equal(copy(client, "exported (v)"), [f"{value}\n"] * 16)


def test_cursors_stay_and_go_along(server):
    table = Table(server, "browsed")
    table.nodes[table.home].rows("""CREATE TYPE mood AS ENUM ('calm', 'wild');
        CREATE TABLE pages (k int PRIMARY KEY, m mood, t text) WITH (shards = 3);
        CREATE FUNCTION negate(n int) RETURNS void LANGUAGE plpgsql AS 'BEGIN UPDATE pages SET k = -k WHERE k = n; END';
        INSERT INTO pages SELECT g, 'wild', repeat('x', 20) || g FROM generate_series(1, 5000) g""")
    where, leave = "SELECT dbaspot_cluster_node()", "SELECT count(*) FROM pg_cursors"

    def page(k):
        return [[str(k), "wild", f"{'x' * 20}{k}"]]

    for node, level, moves in itertools.product(table.nodes, LEVELS, (False, True)):
        with table.visit(node, table.second, level) as client:
            client.rows("DECLARE a SCROLL CURSOR FOR SELECT * FROM pages ORDER BY k; SAVEPOINT s; SAVEPOINT t")
            expect_equal(wire.error_of(extended(client, "DECLARE b CURSOR FOR SELECT k * 2 FROM pages WHERE k = $1", 7)), None)
            client.rows("RELEASE t; SAVEPOINT u; DECLARE gone CURSOR FOR TABLE pages; CLOSE gone; UPDATE pages SET t = '' WHERE k = 4001")
            expect_equal(client.rows("MOVE 3999 IN a; FETCH a"), page(4000))
            expect_equal(client.value(where), table.second)
            if moves:
                expect_equal((client.value(leave), client.value(where)), ("2", table.home))
            expect_equal((client.rows("FETCH a"), client.rows("FETCH ABSOLUTE 2 FROM a")), (page(4001), page(2)))
            client.rows("ROLLBACK TO u")
            expect_equal(first_value(extended(client, "FETCH b")), "14")
            client.rows("ROLLBACK TO s")
            expect_equal(client.rows("FETCH a"), page(3))
            expect_error(client, "FETCH b", "34000")

    for change in ("UPDATE pages SET k = -9 WHERE k = 9", "SELECT negate(9)"):
        with table.visit(table.first, table.second) as client:
            client.rows(f"SELECT negate(8); DECLARE c CURSOR FOR SELECT k FROM pages WHERE k = 9; MOVE c; {change}; {leave}")
            expect_equal(client.rows("DELETE FROM pages WHERE CURRENT OF c RETURNING k"), [["-9"]])
    for query, first in (("SELECT k, repeat(t, 100) FROM pages ORDER BY k", "1"), ("SELECT 10 / (5000 - k) FROM (TABLE pages ORDER BY k OFFSET 0) s", "0"),
                         ("SELECT k FROM pages ORDER BY k FOR UPDATE", "1")):
        with table.visit(table.first, table.second) as client:
            expect_equal((client.rows(f"DECLARE d CURSOR FOR {query}; FETCH d")[0][0], client.value(where)), (first, table.home))
    with table.nodes[table.first].connect() as client:
        client.rows("BEGIN; DECLARE e CURSOR FOR SELECT k FROM pages ORDER BY k")
        expect_equal([client.value(text) for text in ("FETCH e", where, leave, "FETCH e", where)], ["1", table.first, "1", "2", table.home])


def test_named_portals_stay_and_go_along(server):
    table = Table(server, "paged")
    where, leave = "SELECT dbaspot_cluster_node()", "SELECT count(*) FROM pg_locks"
    ordered = "SELECT k FROM paged WHERE k > $1 ORDER BY k"

    def bind(client, portal, text, *rest):
        client.send(wire.parse(text), wire.bind([b"10"], portal, results=[1]), *rest, wire.SYNC)
        return wire.kinds(client.until_ready())

    def fetch(client, portal, count):
        client.send(wire.describe("P", portal), wire.execute(portal, count), wire.SYNC)
        answer = client.until_ready()
        expect_equal(answer[0].body[-2:], wire.int16(1))
        return [int.from_bytes(m.columns()[0], "big") for m in answer if m.kind == "D"], answer[-2].body or answer[-2].kind

    for node, level, moves in itertools.product(table.nodes, LEVELS, (False, True)):
        with table.visit(node, table.second, level) as client:
            expect_equal([bind(client, "begun", ordered, wire.execute("begun", 2)), bind(client, "ended", ordered, wire.execute("ended")),
                          bind(client, "bound", ordered)], ["12DDsZ", "12DDDDDDCZ", "12Z"])
            client.rows("SAVEPOINT s")
            bind(client, "inner", ordered)
            expect_equal(client.value("INSERT INTO paged VALUES (17) RETURNING dbaspot_cluster_node()"), table.second)
            if moves:
                client.rows(leave)
            expect_equal(client.value(where), table.home if moves else table.second)
            expect_equal([fetch(client, *request) for request in (("begun", 4), ("begun", 1), ("ended", 0), ("inner", 1), ("bound", 0))],
                         [([13, 14, 15, 16], "s"), ([], b"SELECT 0\0"), ([], b"SELECT 0\0"), ([11], "s"), ([*range(11, 17)], b"SELECT 6\0")])
            client.rows("ROLLBACK TO s")
            client.send(wire.execute("inner"), wire.SYNC)
            expect_equal(wire.error_of(client.until_ready()), "34000")

    large = "SELECT k, repeat(k::text, 1000000) FROM paged WHERE k > $1 ORDER BY k"
    for node, text, executes in itertools.product((table.first, table.second), (large, f"{ordered} FOR UPDATE"), (False, True)):
        with table.visit(node, table.second) as client:
            expect_equal(bind(client, "p", text, *[wire.execute("p", 1)] * executes), "12DsZ" if executes else "12Z")
            client.rows("DELETE FROM paged WHERE k = 12 AND " + str(text == large))
            expect_equal((fetch(client, "p", 1), client.value(where)), (([11 + executes], "s"), table.home))
    with table.visit(table.first, table.second) as client:
        client.send(wire.parse(ordered), wire.bind([b"15"]), wire.bind([b"14"], "p"), wire.execute(), wire.execute("p"), wire.SYNC)
        expect_equal(wire.kinds(client.until_ready()), "122DCDDCZ")
    with table.visit(table.first, table.second, setup=f"PREPARE locks AS {leave}") as client:
        expect_equal(bind(client, "p", ordered, wire.describe("S", "locks"), wire.execute("p", 1)), "12tTDsZ")
        expect_equal((fetch(client, "p", 1), client.value(where)), (([12], "s"), table.home))
    with table.nodes[table.first].connect() as client:
        client.rows("BEGIN")
        expect_equal((bind(client, "p", ordered), client.value(where), fetch(client, "p", 1)), ("12Z", table.first, ([11], "s")))


def test_cursors_of_a_routine_stay_if_they_end_with_it(server):
    table = Table(server, "walked")
    table.nodes[table.home].rows("""CREATE FUNCTION walk(closes bool, leaves bool) RETURNS text LANGUAGE plpgsql AS $$
        DECLARE c CURSOR FOR SELECT k FROM walked ORDER BY k; d CURSOR FOR SELECT k FROM walked; total int; BEGIN
            OPEN c; MOVE 2 IN c; FETCH c INTO total;
            UPDATE walked SET v = 1000 WHERE CURRENT OF c;
            FOR r IN d LOOP total = total + r.k; END LOOP;
            IF leaves THEN PERFORM FROM pg_locks; END IF;
            IF closes THEN CLOSE c; END IF;
            RETURN total || ' ' || dbaspot_cluster_node(); END $$;
        CREATE FUNCTION advance(c refcursor) RETURNS int LANGUAGE plpgsql AS 'DECLARE k int; BEGIN FETCH c INTO k; PERFORM FROM pg_locks; RETURN k; END';
        CREATE FUNCTION next_k(c refcursor) RETURNS int LANGUAGE plpgsql AS 'DECLARE k int; BEGIN FETCH c INTO k; RETURN k; END';
        CREATE FUNCTION lend() RETURNS int[] LANGUAGE plpgsql AS $$
        DECLARE c CURSOR FOR SELECT k FROM walked ORDER BY k; keys int[]; BEGIN OPEN c;
            FOR i IN 1 .. 8 LOOP keys = keys || (SELECT max(k) FROM walked WHERE k + 0 = (SELECT next_k(c))); END LOOP;
            CLOSE c; RETURN keys; END $$;
        CREATE FUNCTION endless() RETURNS bigint LANGUAGE plpgsql AS $$
        DECLARE c CURSOR FOR SELECT generate_series(1, 1e15::bigint); n bigint; BEGIN OPEN c; FETCH c INTO n; CLOSE c; RETURN n; END $$""")

    for level, closes, leaves in itertools.product(LEVELS, (True, False), (False, True)):
        with table.visit(table.first, table.second, level) as client:
            expect_equal(client.value(f"SELECT walk({closes}, {leaves})"), f"139 {table.second if closes and not leaves else table.home}")
            expect_equal(client.rows("SELECT k FROM walked WHERE v = 1000"), [["3"]])
            if closes:
                expect_error(client, "FETCH c", "34000")
            else:
                expect_equal(client.value("FETCH c"), "4")
    with table.visit(table.first, table.second) as client:
        expect_equal(client.value("DECLARE c CURSOR FOR SELECT k FROM walked ORDER BY k; SELECT advance('c')"), "1")
    for call, result in (("endless()", "1"), ("lend()", "{1,2,3,4,5,6,7,8}")):
        with table.visit(table.first, table.second) as client:
            client.rows("SET LOCAL dbaspot.fragment_rows = 0")
            expect_equal((client.value(f"SELECT {call}"), client.value("SELECT dbaspot_cluster_node()")), (result, table.home))


def test_unnamed_cursors_are_numbered_as_on_one_server(server):
    table = Table(server, "opened")
    table.nodes[table.home].rows("""CREATE FUNCTION unnamed(key int, closes bool) RETURNS text LANGUAGE plpgsql AS $$
        DECLARE c refcursor; BEGIN
            OPEN c FOR SELECT v FROM opened WHERE k = key;
            IF closes THEN CLOSE c; END IF;
            RETURN c; END $$""")

    for node, target in itertools.product(table.nodes, repeat=2):
        with table.nodes[node].connect() as client:
            names = []
            for ends in ((False, True), (True, True, False, False), (True,)):
                client.rows("BEGIN")
                names += [client.value(f"SELECT unnamed({table.key[target]}, {closes})") for closes in ends]
                client.rows("COMMIT")
            expect_equal(names, [f"<unnamed portal {number}>" for number in range(1, 8)])
            client.rows('BEGIN; DECLARE "<unnamed portal 8>" CURSOR FOR SELECT k FROM opened')  # PostgreSQL skips a name in use
            expect_equal(client.value(f"SELECT unnamed({table.key[target]}, true)"), "<unnamed portal 9>")


def test_new_statistics_move_no_transaction(server):
    table = Table(server, "analyzed")
    for node, level in itertools.product(table.nodes, LEVELS):
        before = table.value(table.second)
        with table.visit(node, table.second, level) as client:
            table.nodes[table.home].rows("ANALYZE analyzed")
            expect_equal(client.value(table.touch(table.second)), table.second)
            client.rows("COMMIT")
        expect_equal(table.value(table.second), before + 2)
    with table.visit(table.first, table.second, LEVELS[1]) as client:
        table.nodes[table.home].rows("ANALYZE analyzed; CREATE VIEW defined AS SELECT 1")
        expect_equal(client.value(table.touch(table.second)), table.home)


def test_changes_in_another_database_move_no_transaction(server):
    table = Table(server, "undisturbed")
    home = table.nodes[table.home]
    home.rows("CREATE DATABASE neighbour")
    with home.connect(database="neighbour") as other, table.nodes[table.first].connect(database="neighbour") as rival:
        other.rows("CREATE TABLE t (k int PRIMARY KEY) WITH (shards = 3); CREATE SEQUENCE s CACHE 100")
        numbers = itertools.count()

        def where_it_goes_on(change):
            """The same follower has a lease for the neighbour, which the change ends."""
            number = next(numbers)
            with table.visit(table.first, table.second, LEVELS[1]) as client:
                begin_locally(table.nodes[table.first], rival, "t")
                rival.rows("COMMIT")
                other.rows(change.format(number))
                return client.value(table.touch(table.second))

        for change in ("CREATE TABLE u{0} (k int) WITH (shards = 3); DROP TABLE u{0}", "ALTER TABLE t ADD c{0} int",
                       "CREATE INDEX ON t (k)", "TRUNCATE t", "BEGIN; LOCK t NOWAIT; COMMIT", "SELECT setval('s', 7)"):
            wait_for(lambda change=change: where_it_goes_on(change) == table.second, f"a transaction that outlasts {change}", 20)
        expect_equal(where_it_goes_on("CREATE ROLE shared{0}"), table.home)
    home.rows("DROP DATABASE neighbour WITH (FORCE)")


def test_a_stall_of_the_leader_moves_no_transaction(server):
    table = Table(server, "stalled")
    leader = table.nodes[table.home]

    def stays():
        with table.visit(table.first, table.first, "REPEATABLE READ") as client:
            leader.pause()
            time.sleep(0.85)  # the delegation runs out
            client.send(wire.query(table.touch(table.first)))
            time.sleep(0.05)
            leader.process.send_signal(signal.SIGCONT)
            return first_value(client.until_ready()) == table.first
    wait_for(stays, "a transaction that waits for the next renewal")  # on busy cores a stall can last too long


def test_a_burst_shares_sequence_values_and_hides_no_deadlock(server):
    table = Table(server, "crowded")
    node = table.nodes[table.first]
    node.rows("CREATE SEQUENCE tickets CACHE 1000")
    with contextlib.ExitStack() as stack:
        one = stack.enter_context(table.visit(table.first, table.first))
        other = stack.enter_context(table.visit(table.first, table.second))
        crowd = [stack.enter_context(node.connect()) for _ in range(24)]
        tickets = []
        for _ in range(10):
            for client in crowd:
                client.send(wire.query(f"SELECT nextval('tickets') FROM crowded {table.where(table.first)}"))
            tickets += [int(first_value(client.until_ready())) for client in crowd]
        expect_equal(len(set(tickets)), 240)
        expect(max(tickets) <= 3 * 240, f"values up to {max(tickets)} were drawn")

        for client in crowd:
            client.send(wire.query(table.touch(table.first)))
        time.sleep(0.2)  # so that the next waits are not among the node's first
        ends = [BACKGROUND.submit(client.run, f"{table.touch(target)}; ROLLBACK")
                for client, target in ((one, table.second), (other, table.first))]
        expect("40P01" in [wire.error_of(end.result()) for end in ends], "no deadlock was found")
        for client in crowd:
            expect(wire.error_of(client.until_ready()) in (None, "40P01"), "a waiting update has failed")


def test_open_branches_need_no_threads_or_connections(server):
    table = Table(server, "shared")
    node, count = table.nodes[table.second], 60

    def usage():
        process = pathlib.Path(f"/proc/{node.process.pid}")
        links = []
        for path in process.glob("fd/*"):
            with contextlib.suppress(OSError):
                links.append(str(path.readlink()))
        return len(list(process.glob("task/*"))), sum(link.startswith("socket") for link in links)

    before = usage()
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(table.nodes[table.first].connect()) for _ in range(count)]
        for client in clients:
            client.rows(f"SET dbaspot.route_transactions = off; BEGIN; SELECT FROM shared {table.where(table.second)} FOR SHARE")
        expect(all(now < earlier + count / 3 for now, earlier in zip(usage(), before, strict=True)), f"threads and sockets: {usage()} after {before}")
        # Long messages of different transactions are cut into pieces, which take turns on one line.
        table.nodes[table.home].rows("CREATE TABLE wide (k int PRIMARY KEY, t text) WITH (shards = 3)")
        for key, client in enumerate(clients[:12]):
            client.send(wire.query(f"INSERT INTO wide VALUES ({key}, repeat('{key:02}', 400000)); SELECT t FROM wide WHERE k = {key}"))
        for key, client in enumerate(clients[:12]):
            expect(first_value(client.until_ready()) == f"{key:02}" * 400000, "another row has come back")
    table.nodes[table.home].rows(table.touch(table.second))  # the locks have gone with the clients


def test_a_slow_client_delays_nobody(server):
    table = Table(server, "streamed")
    count, width = 3000, 10000
    with table.visit(table.first, table.second) as slow, contextlib.ExitStack() as stack:
        slow.send(wire.query(f"SELECT repeat('x', {width}), dbaspot_cluster_node() FROM generate_series(1, {count})"))
        others = [stack.enter_context(table.nodes[table.first].connect()) for _ in range(8)]  # on every event loop
        for client in others * 3:
            expect_equal(client.value(f"SELECT k FROM streamed {table.where(table.second)}"), str(table.key[table.second]))
            client.rows("SELECT FROM dbaspot.shards")
        expect_equal(table.nodes[table.home].rows(f"SELECT state FROM pg_stat_activity WHERE pid = {slow.pid}"), [["active"]])
        expect_equal([m.columns() for m in slow.until_ready() if m.kind == "D"], [[b"x" * width, table.second.encode()]] * count)


def test_a_database_is_in_use_on_any_node(server):
    home, *followers = server.cluster.roles()
    home.rows("CREATE DATABASE used")
    for node in followers:
        wait_for(lambda n=node: n.local("SELECT FROM pg_database WHERE datname = 'used'"), "the database")
    with wire.Client(followers[0], database="used") as first:
        with wire.Client(followers[1], database="used") as second, home.connect() as dropper, followers[0].connect() as renamer:
            expect_error(second, "CREATE DATABASE copied TEMPLATE used", "55006")
            for client, text in ((dropper, "DROP DATABASE used"), (renamer, "ALTER DATABASE used RENAME TO renamed")):
                client.rows("SET statement_timeout = '300ms'")
                expect_error(client, text, "57014")
        home.rows("DROP DATABASE used WITH (FORCE)")
        expect_equal(wire.error_of(first.until_closed()), "57P01")


def test_a_session_outlasts_its_right_to_log_in(server):
    home, follower, _ = server.cluster.roles()
    home.rows("CREATE DATABASE closing")
    home.rows("CREATE ROLE late LOGIN")
    wait_for(lambda: follower.local("SELECT FROM pg_roles WHERE rolname = 'late'"), "the role")
    with wire.Client(follower, user="late", database="closing") as client:
        home.rows("ALTER ROLE late NOLOGIN; REVOKE CONNECT ON DATABASE closing FROM PUBLIC; ALTER DATABASE closing ALLOW_CONNECTIONS false;"
                  "ALTER ROLE late RENAME TO later")
        wait_for(lambda: follower.local("SELECT FROM pg_roles WHERE rolname = 'later'"), "the new name")
        expect_equal(client.rows("SELECT current_user, dbaspot_cluster_node(), pg_advisory_xact_lock(1)"), [["later", home.id(), ""]])


def test_a_visit_can_be_ended(server):
    table = Table(server, "ended")
    lock = f"SELECT FROM ended {table.where(table.second)} FOR UPDATE"
    for node in (table.home, table.first):
        with table.visit(node, table.second) as holder, table.nodes[node].connect() as waiter:
            waiting = BACKGROUND.submit(waiter.run, lock)
            wait_for(lambda h=holder, w=waiter: table.nodes[table.home].rows(f"SELECT pg_blocking_pids({w.pid})")
                     == [[f"{{{h.pid}}}"]], "the wait")
            wire.cancel(table.nodes[node], waiter)
            expect_equal(wire.error_of(waiting.result()), "57014")
        with contextlib.suppress(OSError), table.visit(node, table.second) as client:
            client.close()
        table.nodes[table.home].rows(lock)


def login_error(node, **parameters):
    try:
        node.connect(**parameters).close()
    except wire.Refused as refusal:
        return refusal.fields["C"]
    return None


def psql(nodes, connect_to, *statements, user="postgres"):
    hosts, ports = (",".join(str(node.address[i]) for node in nodes) for i in (0, 1))
    target = f"host={hosts} port={ports} user={user} password=secret dbname=postgres options='-c dbaspot.connect_to={connect_to}'"
    done = subprocess.run(["psql", "-XAtq", target, *(f"-c{text}" for text in statements)], capture_output=True, text=True, timeout=60, check=False)
    expect_equal(done.stderr, "")
    return done.stdout.split()


def test_shard_node_names_the_node_that_runs_a_key(server):
    table = Table(server, "located")
    with table.nodes[table.home].connect() as client:
        client.rows("""CREATE TABLE pairs (n bigint, name text, v int, PRIMARY KEY (n, name)) WITH (shard_key = 'name, n', shards = 6);
            CREATE TABLE by_day (id int PRIMARY KEY, day date) WITH (shard_key = 'day', shards = 6);
            CREATE TABLE parted (k int, at int) PARTITION BY LIST (at) WITH (shard_key = 'k', shards = 3);
            CREATE TABLE parted_1 PARTITION OF parted FOR VALUES IN (1);
            CREATE TABLE keyless (k int) WITH (shards = 3); CREATE TABLE lookup (k int PRIMARY KEY) WITH (reference = true);
            INSERT INTO pairs SELECT i, 'a,' || i FROM generate_series(1, 200) i;
            INSERT INTO by_day SELECT i, date '2027-01-01' + nullif(i % 50, 0) FROM generate_series(1, 200) i;
            INSERT INTO parted SELECT i, 1 FROM generate_series(1, 200) i""")
        server.cluster.await_shards()
        for name, stored, key in (("pairs", "pairs", "name, n::int2"), ("by_day", "by_day", "day"), ("by_day", "by_day", "day::text"),
                                  ("parted", "parted_1", "k::numeric")):
            expect_equal(client.rows(f"SELECT dbaspot_shard_node('{name}', {key}), count(*) FROM {name} GROUP BY 1 ORDER BY 1"),
                         client.rows(f"SELECT leader, sum(rows) FROM dbaspot.shards WHERE table_name = '{stored}' "
                                     "GROUP BY 1 HAVING sum(rows) > 0 ORDER BY 1"))
        expect_equal(client.rows("SELECT dbaspot_shard_node('lookup', 1), dbaspot_shard_node(NULL, 1)"), [[table.home, None]])
        for arguments, sqlstate in (("'pairs', 1", "22023"), ("'keyless', 1", "22023"), ("'located', 'x'", "22P02"),
                                    ("'located', now()", "42804"), ("'located_pkey', 1", "42809"), ("1, 1", "42P01")):
            expect_error(client, f"SELECT dbaspot_shard_node({arguments})", sqlstate)
        owner = client.value("SELECT dbaspot_shard_node('pairs', 'x', 7)")
    for number, node in table.nodes.items():
        for target, key in table.key.items():
            expect_equal(node.rows(f"SELECT dbaspot_shard_node('located', {key})"), [[target]])
        expect_equal(login_error(node, **{"dbaspot.connect_to": "public.pairs:x,7"}), None if number == owner else "57P03")


def test_a_client_that_finds_its_node_is_never_relayed(server):
    table = Table(server, "found")
    nodes = list(table.nodes.values())
    for target, key in table.key.items():
        work = [text for level in LEVELS for text in (f"BEGIN ISOLATION LEVEL {level}", table.touch(target), "COMMIT")]
        for first in range(3):
            # The process id tells the client's node, wherever the statement runs.
            answers = psql(nodes[first:] + nodes[:first], f"found:{key}", "SELECT pg_backend_pid() / 10000000 + 1", *work * 5)
            expect_equal(answers, [target] * 16)


def test_connect_to_needs_a_login_and_a_privilege(server):
    table = Table(server, "guarded")
    home, key = table.nodes[table.home], table.key[table.second]
    home.rows("""CREATE ROLE seeker LOGIN PASSWORD 'secret'; CREATE SCHEMA closed; CREATE TABLE closed.t (k int PRIMARY KEY);
        GRANT SELECT ON closed.t TO seeker; ALTER TABLE guarded ENABLE ROW LEVEL SECURITY""")
    home.rows("SELECT dbaspot.set_authentication_rules(E'host all seeker all scram-sha-256\\nhost all all all trust')")

    def attempt(node, value, password="secret"):
        return login_error(node, user="seeker", database="postgres", password=password, **{"dbaspot.connect_to": value})

    def answer_to_a_guess(node, value):
        with wire.Client(node, start=False) as client:
            client.send(client.startup(user="seeker", database="postgres", **{"dbaspot.connect_to": value}))
            return client.receive().body
    try:
        for node in table.nodes.values():
            wait_for(lambda n=node: b"SCRAM" in answer_to_a_guess(n, ""), "the new rules")
            for value in (f"guarded:{key}", "missing:1", "no colon"):
                expect(b"SCRAM" in answer_to_a_guess(node, value), "the option was looked at before the password")
            expect_equal([attempt(node, value) for value in (f"guarded:{key}", "closed.t:1", "missing:1", "guarded", ":1")],
                         ["42501", "42501", "42P01", "22023", "22023"])
        with home.connect(user="seeker", database="postgres", password="secret") as client:
            expect_error(client, f"SELECT dbaspot_shard_node('guarded', {key})", "42501")
            home.rows("GRANT UPDATE (v) ON guarded TO seeker")
            expect_equal(client.value(f"SELECT dbaspot_shard_node('guarded', {key})"), table.second)
        expect_equal(attempt(home, "guarded:x"), "22P02")
        expect_equal(psql(list(table.nodes.values()), f"guarded:{key}", "SELECT pg_backend_pid() / 10000000 + 1", user="seeker"), [table.second])
    finally:
        home.rows("SELECT dbaspot.set_authentication_rules(NULL)")


def test_connect_to_outlasts_the_node_of_its_key(server):
    table = Table(server, "orphaned")
    lost, key = table.nodes[table.second], table.key[table.second]
    lost.kill()
    try:
        wait_for(lambda: any(login_error(table.nodes[node], **{"dbaspot.connect_to": f"orphaned:{key}"}) is None
                             for node in (table.home, table.first)), "another node that accepts")
    finally:
        lost.start().ready()


def test_a_visited_node_fails(server):
    table = Table(server, "lost")
    before = table.value(table.second)
    with table.visit(table.first, table.second, setup="SET app.kept = 1") as client:
        client.rows("SAVEPOINT unsent")
        server.cluster.restart(table.nodes[table.second])
        expect_error(client, "COMMIT", "40001")
        client.rows(table.touch(table.second))
        expect_equal(client.value("SHOW app.kept"), "1")
    expect_equal(table.value(table.second), before + 1)


if __name__ == "__main__":
    wire.main(ShardedServer)
