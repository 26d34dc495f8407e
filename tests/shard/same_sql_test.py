#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Statements on sharded tables that must behave as on one server, whichever nodes run them.

    tests/shard/same_sql_test.py PROGRAM [TEST...]"""

import concurrent.futures
import contextlib
import signal
import time

from sharded import BACKGROUND, ShardedServer, begin_locally, expect, expect_equal, expect_error, wait_for, wire
from visit_test import Table


def test_a_statement_that_moves_draws_the_same_random_values(server):
    table = Table(server, "drawn")
    home = table.nodes[table.home]
    home.rows("""CREATE TABLE unsharded (k int) WITH (reference = true);
        CREATE FUNCTION draw() RETURNS float8 LANGUAGE plpgsql AS $$
        DECLARE r float8 = random(); BEGIN INSERT INTO unsharded VALUES (1); RETURN r; END $$""")
    with home.connect() as client:
        client.rows("SELECT setseed(0.5)")
        wanted = [client.value("SELECT random()") for _ in range(2)]
    for node in table.nodes:
        for text in ("SELECT draw()", *(f"UPDATE drawn SET v = v {table.where(target)} RETURNING draw()" for target in table.nodes)):
            with table.visit(node, node) as client:
                client.rows("SELECT setseed(0.5)")
                expect_equal([client.value(text), client.value("SELECT random()")], wanted)


def test_a_routine_reads_its_literals_once_for_all_nodes(server):
    table = Table(server, "dated")
    home = table.nodes[table.home]
    body = "to_char('01/02/2027'::date, 'MM-DD ') || extract(epoch FROM '1970-01-02 00:00'::timestamptz)::int"
    home.rows(f"""CREATE FUNCTION procedural() RETURNS text LANGUAGE plpgsql AS $$
            BEGIN RETURN (SELECT {body} FROM dated LIMIT 1); END $$;
        CREATE FUNCTION plain() RETURNS text LANGUAGE sql AS $$ SELECT 1; SELECT {body} $$""")
    before, after = "01-02 86400", "02-01 82800"

    def call_on(client, node):
        def attempt():
            ran_on, *answers = client.rows(f"BEGIN; {table.touch(node)}; SELECT dbaspot_cluster_node(), procedural(), plain(); ROLLBACK")[-1]
            seen.add(tuple(answers))
            return ran_on == node
        seen = set()
        wait_for(attempt, f"a call on node {node}")
        return seen
    for first in table.nodes:
        with table.nodes[table.first].connect() as client:
            client.rows("SET DateStyle = 'ISO, MDY'; SET TimeZone = 'UTC'")
            expect_equal(call_on(client, first), {(before, before)})
            client.rows("SET DateStyle = 'ISO, DMY'; SET TimeZone = 'Europe/Paris'")
            for node in table.nodes:
                expect_equal(call_on(client, node), {(before, after)})
            home.rows(f"ALTER TABLE dated ADD c{first} int")
            for node in table.nodes:
                expect_equal(call_on(client, node), {(after, after)})


def test_rollback_to_releases_table_locks_on_a_follower(server):
    table = Table(server, "outer_locked")
    home, follower = table.nodes[table.home], table.nodes[table.first]
    home.rows("CREATE TABLE inner_locked (k int PRIMARY KEY, v int); INSERT INTO inner_locked VALUES (1, 0); CREATE SEQUENCE kept CACHE 10")

    def lock(name, options=""):
        with home.connect() as other:
            return wire.error_of(other.run(f"BEGIN; LOCK {name} {options}; ROLLBACK"))
    for case in ("leased", "recalled", "awaited", "moved", "caught"):
        with follower.connect() as client:
            begin_locally(follower, client, "outer_locked, inner_locked")
            client.rows("ROLLBACK")
            begin_locally(follower, client, "outer_locked")
            if case == "caught":
                client.rows("DO $$ BEGIN UPDATE inner_locked SET v = 1; RAISE 'undone'; EXCEPTION WHEN OTHERS THEN END $$; SAVEPOINT s")
            else:
                client.rows("SAVEPOINT s; UPDATE inner_locked SET v = nextval('kept')")
            if case == "recalled":
                expect_equal(lock("inner_locked", "NOWAIT"), "55P03")
            if case == "moved":
                client.rows("SELECT pg_advisory_xact_lock(1)")
            if case == "awaited":
                waiter = BACKGROUND.submit(lock, "inner_locked")
                wait_for(lambda: home.rows("SELECT FROM pg_locks WHERE NOT granted AND relation = 'inner_locked'::regclass"), "the waiter")
            client.rows("ROLLBACK TO s")
            if case == "awaited":
                expect_equal(waiter.result(60), None)
            expect_equal([case, lock("inner_locked", "NOWAIT"), lock("outer_locked", "NOWAIT")], [case, None, "55P03"])
            if case != "caught":
                with home.connect() as other:
                    expect_error(other, "SET lock_timeout = '200ms'; ALTER SEQUENCE kept CACHE 11", "55P03")
            expect_equal(client.value("UPDATE inner_locked SET v = v RETURNING v"), "0")
            expect_equal(lock("inner_locked", "NOWAIT"), "55P03")
            client.rows("COMMIT")


def test_rollback_to_leaves_the_queue_of_a_table_lock(server):
    table = Table(server, "queued")
    home, follower = table.nodes[table.home], table.nodes[table.first]
    home.rows("CREATE TABLE blocked (k int PRIMARY KEY)")
    with follower.connect() as client, home.connect() as holder:
        begin_locally(follower, client, "queued")
        holder.rows("BEGIN; LOCK blocked")
        expect_error(client, "SAVEPOINT s; SET LOCAL lock_timeout = '100ms'; TABLE blocked", "55P03")
        holder.rows("COMMIT; BEGIN; LOCK blocked NOWAIT; COMMIT")
        client.rows("ROLLBACK TO s; TABLE blocked; COMMIT")


def test_updates_miss_no_row_that_keeps_moving(server):
    nodes = server.cluster.roles()
    nodes[0].rows("""CREATE TABLE restless (k int PRIMARY KEY, name int UNIQUE, kind int, v int) WITH (shards = 6); CREATE INDEX ON restless (v);
        INSERT INTO restless SELECT i, i, i % 2, 0 FROM generate_series(1, 8) i""")

    def work(node, text, tag):
        done = 0
        with node.connect() as client:
            for turn in range(60):
                answer = client.run(text.format(name=turn % 8 + 1, kind=turn % 2))
                if wire.error_of(answer) != "40P01":
                    expect_equal([wire.error_of(answer), {m.body for m in answer if m.kind == "C"}], [None, {tag}])
                    done += 1
        return done
    move = "UPDATE restless SET k = k + 10 WHERE name + 0 = {name};" * 2
    movers = [BACKGROUND.submit(work, node, move, b"UPDATE 1\0") for node in nodes]
    adders = [BACKGROUND.submit(work, node, "UPDATE restless SET v = v + 1 WHERE kind = {kind}", b"UPDATE 4\0") for node in nodes]
    moved, added = (sum(future.result() for future in futures) for futures in (movers, adders))
    expect_equal(nodes[0].rows("SELECT count(*), sum(k), sum(v) FROM restless"), [["8", str(36 + 20 * moved), str(4 * added)]])
    expect_equal(nodes[0].rows("SET enable_seqscan = off; SELECT count(*), sum(v) FROM restless WHERE v >= 0"), [["8", str(4 * added)]])


def test_a_column_of_the_shard_key_can_be_dropped(server):
    with server.cluster.leader().connect() as client:
        for options, columns, key, left in (("shard_key = 'a, b', shards = 4", "a", ", PRIMARY KEY (a, b)", "{shards=4,shard_key=b}"),
                                            ("shard_key = 'a'", "a", ", PRIMARY KEY (b)", "{replicas=3}"),
                                            ("shards = 4, shard_key = 'a, b'", "a, DROP b", "", "{shards=4}"),
                                            ("shard_key = 'a', shards = 4", "a", ", PRIMARY KEY (a)", "{shards=4}")):
            client.rows(f"""CREATE TABLE narrowed (a int, b int, c int UNIQUE, d int {key}) WITH ({options}); CREATE INDEX ON narrowed (d);
                INSERT INTO narrowed SELECT i, -i, i, i % 10 FROM generate_series(1, 300) i; COMMIT;
                BEGIN; ALTER TABLE narrowed DROP {columns}; ROLLBACK; ALTER TABLE narrowed DROP {columns}""")
            expect_equal(client.value("SELECT reloptions FROM pg_class WHERE relname = 'narrowed'"), left)
            expect_equal(client.value("SELECT sum(rows) FROM dbaspot.shards WHERE table_name = 'narrowed'"), "300")
            expect_error(client, "UPDATE narrowed SET c = 1 WHERE c = 2", "23505")
            client.rows("SET enable_seqscan = off; DELETE FROM narrowed WHERE d = 3")
            expect_equal(client.rows("SELECT count(*), sum((SELECT d FROM narrowed WHERE c = i)) FROM generate_series(1, 300) i"), [["300", "1260"]])
            if "DROP" not in columns:
                expect_equal(client.value("SELECT count((SELECT c FROM narrowed WHERE b = -i)) FROM generate_series(1, 300) i"), "270")
            client.rows("DROP TABLE narrowed")


def test_sizes_are_current(server):
    nodes = server.cluster.roles()
    nodes[0].rows("CREATE TABLE sized (k int PRIMARY KEY, v text)")
    size = 0
    for turn, node in enumerate(nodes * 3):
        with node.connect() as client:
            client.rows(f"INSERT INTO sized SELECT i, md5(i::text) FROM generate_series({turn}001, {turn + 1}000) i")
            now = int(client.value("SELECT pg_total_relation_size('sized')"))
            expect(now > size, f"{now} bytes after {size}")
            size = now


def test_a_size_function_can_be_cancelled_while_a_set_is_silent(server):
    """An attempt can fail on a slow machine. All would if the function waited its 2 s for the set."""
    table = Table(server, "unmeasured")

    def attempt():
        node = server.cluster.leader_of(f"dbaspot.shards WHERE table_name = 'unmeasured' AND leader <> {table.home}")
        with table.nodes[table.home].connect() as client:
            client.rows("SET statement_timeout = 100")
            node.process.send_signal(signal.SIGSTOP)
            try:
                error = BACKGROUND.submit(lambda: wire.error_of(client.run("SELECT pg_table_size('unmeasured')")))
                has_ended = not concurrent.futures.wait([error], 0.6).not_done
            finally:
                node.process.send_signal(signal.SIGCONT)
            return error.result() == "57014" and has_ended
    wait_for(attempt, "a cancel before the set answers")


def test_a_cursor_raises_the_error_of_a_row_when_it_is_fetched(server):
    table = Table(server, "failing")
    queries = ("SELECT k FROM failing WHERE 1 / (k - 9) < 5", "SELECT sum(1 / (k - 9)) FROM failing", "SELECT 1 / v FROM failing ORDER BY 1 / (k - 9)")
    table.nodes[table.home].rows(f"""CREATE FUNCTION stage_of_error() RETURNS text LANGUAGE plpgsql AS $$
        DECLARE c CURSOR FOR {queries[0]}; stage text = 'open';
        BEGIN OPEN c; stage = 'fetch'; MOVE FORWARD ALL FROM c; RETURN 'none'; EXCEPTION WHEN division_by_zero THEN RETURN stage; END $$""")
    for node in (table.home, table.first):
        for query in queries:
            with local_clients(table, node, 1) as (client,):
                client.rows(f"DECLARE unread CURSOR FOR {query}; DECLARE c CURSOR FOR {query}; CLOSE unread; {table.touch(table.second)}")
                expect_error(client, "SAVEPOINT s; FETCH ALL c", "22012")
                expect_error(client, "ROLLBACK TO s; FETCH c", "55000")
                client.rows(f"ROLLBACK; BEGIN; DECLARE unread CURSOR FOR {query}; COMMIT; BEGIN; DECLARE held CURSOR WITH HOLD FOR {query}")
                expect_error(client, "COMMIT", "22012")
        with local_clients(table, node, 1) as (client,):
            expect_equal(client.value("SELECT stage_of_error()"), "fetch")
    with table.nodes[table.first].connect() as client:
        client.rows("SET dbaspot.consistency = eventual")
        client.rows("BEGIN READ ONLY")
        client.rows(f"DECLARE c CURSOR FOR {queries[0]}")
        expect_error(client, "FETCH ALL c", "22012")


def blockers(watcher, client):
    return set(watcher.value(f"SELECT array_to_string(pg_blocking_pids({client.pid}), ' ')").split())


@contextlib.contextmanager
def local_clients(table, node, count):
    """Each is in a transaction that the node coordinates."""
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(table.nodes[node].connect()) for _ in range(count)]
        for client in clients:
            client.rows("SET dbaspot.route_transactions = off")
            begin_locally(table.nodes[node], client, table.name)
        yield clients


def test_a_wait_behind_many_others_is_reported_before_its_timeout(server):
    """An attempt can fail on a slow machine. All would if further waits were reported only after a second."""
    table = Table(server, "crowded")
    with table.nodes[table.home].connect() as holder, local_clients(table, table.first, 6) as crowd:
        holder.rows(f"BEGIN; {table.touch(table.home)}")
        for client in crowd:
            client.send(wire.query(f"{table.touch(table.home)}; ROLLBACK"))
            wait_for(lambda client=client: str(holder.pid) in blockers(holder, client), "a waiter")

        def find_deadlock():
            with local_clients(table, table.first, 2) as pair:
                for client, node in zip(pair, (table.first, table.second), strict=True):
                    client.rows(f"SET LOCAL lock_timeout = '900ms'; {table.touch(node)}")
                older = BACKGROUND.submit(pair[0].run, table.touch(table.second))
                wait_for(lambda: older.done() or blockers(holder, pair[0]) == {str(pair[1].pid)}, "the older wait")
                errors = [wire.error_of(pair[1].run(f"{table.touch(table.first)}"))]
                pair[1].rows("ROLLBACK")
                return [*errors, wire.error_of(older.result())] == ["40P01", None]
        wait_for(find_deadlock, "a deadlock that is found within the lock timeout")
        holder.rows("ROLLBACK")
        expect_equal([wire.error_of(client.until_ready()) for client in crowd], [None] * len(crowd))


def test_a_waiter_keeps_its_place_and_its_snapshot(server):
    """The first waiter reads another set after its wait, which has had a commit meanwhile."""
    table = Table(server, "ordered")
    home, row, other = table.nodes[table.home], table.key[table.home], table.key[table.second]
    append = f"UPDATE ordered SET v = v * 10 + 1 WHERE k = {row} RETURNING (SELECT v FROM ordered o WHERE o.k = ordered.k + {other - row})"
    home.rows(f"CREATE FUNCTION append() RETURNS int LANGUAGE plpgsql AS $$ DECLARE r int; BEGIN {append} INTO r; RETURN r; END $$")
    for text in (append, "SELECT append()"):
        def attempt(delay, text=text):
            """False if the second statement has reached the row first."""
            home.rows("UPDATE ordered SET v = 0")
            with home.connect() as holder, local_clients(table, table.first, 1) as (first,), local_clients(table, table.home, 1) as (second,):
                holder.rows(f"BEGIN; UPDATE ordered SET v = 7 WHERE k IN ({row}, {other})")
                seen = BACKGROUND.submit(first.rows, f"{text}; COMMIT")
                time.sleep(delay)
                second.send(wire.query(f"UPDATE ordered SET v = v * 10 + 2 WHERE k = {row}; COMMIT"))
                wait_for(lambda: blockers(holder, first) and blockers(holder, second), "both waiters")
                is_ahead = str(first.pid) in blockers(holder, second)
                holder.rows("COMMIT")
                expect_equal([seen.result(), wire.error_of(second.until_ready())], [[["0"]], None])
            expect_equal(table.value(table.home), 712 if is_ahead else 721)
            return is_ahead
        # The second arrives before the first is reported, after 20 ms, unless the machine is too slow for that.
        expect(any(attempt(0.01 * 2 ** turn) for turn in range(11)), "the follower's statement is never at the head of the queue")


def test_a_waiter_keeps_its_snapshot_behind_a_statement_trigger(server):
    table = Table(server, "fired")
    home, row, other = table.nodes[table.home], table.key[table.home], table.key[table.second]
    home.rows(f"""CREATE FUNCTION other_v() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT v FROM fired WHERE k = {other}); END';
                  CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
                  CREATE TRIGGER pass BEFORE INSERT OR UPDATE ON fired EXECUTE FUNCTION pass()""")
    for text in (f"UPDATE fired SET v = v + other_v() WHERE k = {row} RETURNING v",
                 f"INSERT INTO fired VALUES ({row}) ON CONFLICT (k) DO UPDATE SET v = fired.v + other_v() RETURNING v"):
        home.rows("UPDATE fired SET v = 1")
        with home.connect() as holder, local_clients(table, table.first, 1) as (waiter,):
            holder.rows(f"BEGIN; UPDATE fired SET v = 10 WHERE k IN ({row}, {other})")
            seen = BACKGROUND.submit(waiter.rows, f"{text}; COMMIT")
            wait_for(lambda holder=holder, waiter=waiter: blockers(holder, waiter), "the waiter")
            holder.rows("COMMIT")
            expect_equal(seen.result(), [["11"]])


def test_a_first_statement_does_not_move_after_it_has_waited(server):
    """It runs again at the time of its wait, and could then go to the node of its first row."""
    table = Table(server, "stayed")
    home, row, other = table.nodes[table.home], table.key[table.home], table.key[table.second]
    home.rows(f"CREATE FUNCTION stayed_v() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT v FROM stayed WHERE k = {other}); END'")
    for node in (table.first, table.second) * 3:
        home.rows("UPDATE stayed SET v = 1")
        with home.connect() as holder, table.nodes[node].connect() as waiter:
            begin_locally(table.nodes[node], waiter, table.name)
            waiter.rows("COMMIT")
            holder.rows(f"BEGIN; UPDATE stayed SET v = 10 WHERE k IN ({row}, {other})")
            waiter.rows("BEGIN")
            seen = BACKGROUND.submit(waiter.rows, f"UPDATE stayed SET v = v + 1 WHERE k + 0 = {row} RETURNING v + stayed_v()")
            wait_for(lambda holder=holder, waiter=waiter: blockers(holder, waiter), "the waiter")
            holder.rows("COMMIT")
            expect_equal(seen.result(), [["12"]])
            waiter.rows("ROLLBACK")


def test_the_leader_lists_a_followers_table_locks(server):
    table = Table(server, "listed")
    home = table.nodes[table.home]
    with local_clients(table, table.first, 1) as (client,), home.connect() as other:
        def locks():
            return home.rows(f"SELECT locktype, relation::regclass, mode, granted FROM pg_locks WHERE pid = {client.pid} ORDER BY 1, 3")
        wanted = [["relation", "listed", "AccessShareLock", "t"], ["relation", "listed", "RowExclusiveLock", "t"],
                  ["transactionid", None, "ExclusiveLock", "t"]]
        client.rows(table.touch(table.first))
        expect_equal(locks(), wanted)
        expect_error(other, "BEGIN; LOCK listed NOWAIT", "55P03")  # now the leader holds them too
        expect_equal(locks(), wanted)
        client.rows("COMMIT")
        wait_for(lambda: not locks(), "the release")


def test_the_leader_counts_the_work_of_all_nodes(server):
    table = Table(server, "counted")
    home = table.nodes[table.home]
    home.rows("CREATE ROLE stranger LOGIN; CREATE FUNCTION twice(int) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN 2 * $1; END'")
    figures = """SELECT (SELECT sum(calls) || ' ' || sum(rows) || ' ' || count(*) FROM pg_stat_statements WHERE query LIKE 'UPDATE counted%'),
        (SELECT n_tup_upd FROM pg_stat_user_tables WHERE relname = 'counted'), pg_stat_get_function_calls('twice'::regproc)"""
    home.rows("SELECT pg_stat_statements_reset(), pg_stat_reset()")
    expect_equal(home.rows(figures), [[None, "0", None]])
    for node in table.nodes:
        with local_clients(table, node, 1) as (client,):
            expect_equal(client.value(table.touch(node)), node)
            client.rows("SET track_functions = 'all'; SELECT twice(v) FROM counted LIMIT 1; COMMIT")
    for node in table.nodes.values():
        expect_equal(node.rows(figures), [["3 3 1", "3", "3"]])
        expect_equal(node.local(figures), [["1 1 1", "1", "1"]])
    expect_equal(home.rows("SELECT count(*) FROM pg_stat_statements WHERE query LIKE 'UPDATE counted%'", user="stranger"), [["0"]])
    home.rows("SELECT pg_stat_statements_reset(), pg_stat_reset_single_table_counters('counted'::regclass)")
    expect_equal(home.rows(figures), [[None, "0", "3"]])


def test_nested_statements_and_plans_of_all_nodes_are_counted(server):
    table = Table(server, "tracked")
    home = table.nodes[table.home]
    home.rows("CREATE FUNCTION some_rows() RETURNS SETOF int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN QUERY SELECT v AS inside FROM tracked; END'")
    inside = "FROM pg_stat_statements WHERE query LIKE 'SELECT v AS inside%'"
    for node in table.nodes:
        with local_clients(table, node, 1) as (client,):
            expect_equal(client.value(table.touch(node)), node)
            client.rows("SET pg_stat_statements.track = 'all'; SET pg_stat_statements.track_planning = on; SELECT count(*) FROM some_rows(); COMMIT")
    expect_equal(home.rows(f"SELECT toplevel, calls, plans >= 3 {inside}"), [["f", "3", "t"]])
    home.rows(f"SELECT pg_stat_statements_reset(0, 0, queryid) {inside}")
    expect_equal(home.rows(f"SELECT count(*), (SELECT count(*) > 0 FROM pg_stat_statements) {inside}"), [["0", "t"]])


def test_tiers_and_files_describe_the_shards(server):
    nodes = server.cluster.roles()
    nodes[0].rows("""CREATE ROLE outsider LOGIN; CREATE TABLE filed (k int PRIMARY KEY, v text) WITH (shards = 4, tier = 'columns');
        CREATE INDEX ON filed (v); INSERT INTO filed SELECT i, md5(i::text) FROM generate_series(1, 3000) i""")
    server.cluster.await_shards()
    nodes[0].rows("VACUUM filed")
    files = "FROM dbaspot.files WHERE table_name = 'filed'"
    for node in nodes:
        count, size, rows = node.rows(f"SELECT count(*), sum(bytes), sum(rows) {files}")[0]
        expect_equal([int(count) >= 4, rows], [True, "3000"])
        expect_equal(node.rows("SELECT files, bytes, rows FROM dbaspot.tiers WHERE table_name = 'filed' AND tier = 'files'"), [[count, size, rows]])
    for path, size in nodes[0].rows(f"SELECT path, bytes {files}"):
        expect(any((node.data / path).exists() and (node.data / path).stat().st_size == int(size) for node in nodes), f"no node has {path}")
    expect_equal(nodes[0].rows(f"SELECT count(first_key) + count(end_key) {files}", user="outsider"), [["0"]])
    nodes[0].rows("CREATE TABLE recent (k int PRIMARY KEY) WITH (shards = 4); INSERT INTO recent SELECT generate_series(1, 50)")
    expect_equal(nodes[1].rows("SELECT rows FROM dbaspot.tiers WHERE table_name = 'recent' AND tier = 'memory'"), [["50"]])


def test_an_upsert_moves_a_row_whose_shard_key_changes(server):
    with wire.Client(server) as client:
        client.rows("""CREATE TABLE owner (id int PRIMARY KEY) WITH (shards = 3); INSERT INTO owner SELECT generate_series(0, 99);
            CREATE FUNCTION rekey() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.k = NEW.v; RETURN NEW; END $$""")
        for key, extra, assignment in (
                ("", "", "k = excluded.v"), ("GENERATED ALWAYS AS (v) STORED", "", "v = excluded.v"),
                ("", "CREATE TRIGGER rekey BEFORE UPDATE ON pet FOR EACH ROW EXECUTE FUNCTION rekey()", "v = excluded.v")):
            client.rows(f"""CREATE TABLE pet (id int PRIMARY KEY, v int, k int {key} REFERENCES owner ON DELETE CASCADE)
                    WITH (shard_key = 'k', shards = 6);
                CREATE INDEX pet_v ON pet (v); {extra}""")
            client.rows("INSERT INTO pet (id, v) SELECT i, i % 50 FROM generate_series(1, 90) i")
            upsert = f"INSERT INTO pet (id, v) {{}} ON CONFLICT (id) DO UPDATE SET {assignment}"
            client.rows(upsert.format("SELECT i, 77 FROM generate_series(1, 39) i"))
            client.rows(upsert.format("VALUES (40, 77)"))
            client.rows(upsert.format("VALUES (40, 77)"))
            for twice in "VALUES (50, 78), (50, 79)", "VALUES (51, 78), (50, 78), (52, 78), (50, 79)":
                expect_equal(wire.error_of(client.run(upsert.format(twice))), "21000")
            expect_equal(client.rows("SELECT k, count(*) FROM pet WHERE k + 0 = 77 GROUP BY k"), [["77", "40"]])
            expect_equal(client.value("SELECT count(*) FROM pet WHERE k = 77"), "40")
            expect_equal(client.value("SELECT k FROM pet WHERE id = 17"), "77")
            client.rows("DELETE FROM owner WHERE id = 77; INSERT INTO owner VALUES (77)")
            expect_equal(client.value("SELECT count(*) FROM pet"), "50")
            client.rows("REINDEX (VERIFY) INDEX pet_v")
            client.rows("DROP TABLE pet")


def test_casts_to_text_follow_the_output_settings(server):
    with wire.Client(server) as client:
        client.rows("CREATE TABLE shown (id int PRIMARY KEY, f float8, b bytea) WITH (shards = 4)")
        client.rows("INSERT INTO shown SELECT i, 1 / 3::float8, 'ab' FROM generate_series(1, 1500) i")
        client.rows("ANALYZE shown; SET bytea_output = escape; SET extra_float_digits = 0")
        third = "0." + "3" * 15
        for text, wanted in (("b::text", "ab"), ("f::varchar", third), ("f || ''", third), ("ARRAY[f]::text", f"{{{third}}}"),
                             ("(ARRAY[f]::text[])[1]", third), ("point(f, 0)::text", f"({third},0)")):
            expect_equal(client.value(f"SELECT max({text}) FROM shown"), wanted)
            expect_equal(client.value(f"SELECT count(*) FROM shown WHERE {text} = '{wanted}'"), "1500")


if __name__ == "__main__":
    wire.main(ShardedServer)
