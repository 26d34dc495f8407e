#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks and actions of constraints in transactions that run on a follower. The outcomes are PostgreSQL's.

    tests/shard/constraints_test.py PROGRAM [TEST...]"""

import itertools

from sharded import BACKGROUND, ShardedServer, expect_equal, expect_error, wait_for, wire
from visit_test import LEVELS, Table

WHERE = "SELECT dbaspot_cluster_node()"
LEAVE = "SELECT FROM pg_cursors"
RECALL = "CREATE VIEW recalling AS SELECT; DROP VIEW recalling"


def family(server, name, clause, options="shards = 3"):
    """Parents 1 to 16 in NAME, and their children in NAME_child, which is not colocated with them."""
    table = Table(server, name)
    table.nodes[table.home].rows(f"SET dbaspot.shard_new_tables = off; CREATE TABLE {name}_child "
                                 f"(id int PRIMARY KEY, k int DEFAULT 16 REFERENCES {name} {clause}) {options and f'WITH ({options})'}")
    server.cluster.await_shards()
    return table, table.nodes[table.home]


def after_wait(table, holder, waiter, text):
    """Runs the text, which must wait until the holder has committed."""
    waiting = BACKGROUND.submit(waiter.run, text)
    wait_for(lambda: table.nodes[table.home].rows(f"SELECT pg_blocking_pids({waiter.pid})") == [[f"{{{holder.pid}}}"]], "the wait")
    holder.rows("COMMIT")
    return wire.error_of(waiting.result())


def test_sorted_upserts_do_not_deadlock(server):
    """A batch that meets a lock gives back its own, and takes them again in the order of its rows."""
    table = Table(server, "upserted")
    upsert = f"INSERT INTO {table.name} (k) SELECT generate_series({{}}, 140) ON CONFLICT DO NOTHING"
    for number, node in enumerate(table.nodes.values()):
        with table.nodes[table.home].connect() as holder, node.connect() as waiter:
            holder.rows(f"DELETE FROM {table.name} WHERE k > 100")
            holder.rows(f"BEGIN; INSERT INTO {table.name} (k) VALUES ({110 + number})")
            waiting = BACKGROUND.submit(waiter.rows, upsert.format(101) + " RETURNING k")
            wait_for(lambda: table.nodes[table.home].rows(f"SELECT pg_blocking_pids({waiter.pid})") == [[f"{{{holder.pid}}}"]], "the wait")
            holder.rows(upsert.format(120) + "; COMMIT")
            expect_equal([int(k) for (k,) in waiting.result()], [k for k in range(101, 120) if k != 110 + number])


def test_actions_stay_on_the_node(server):
    actions = (("CASCADE", "DELETE FROM {}", []), ("SET NULL", "DELETE FROM {}", [None]), ("SET DEFAULT", "DELETE FROM {}", ["16"]),
               ("CASCADE", "UPDATE {} SET k = 99", ["99"]))
    for number, (action, change, left) in enumerate(actions):
        table, home = family(server, f"acted{number}", f"ON DELETE {action} ON UPDATE {action}")
        home.rows(f"INSERT INTO {table.name}_child SELECT g, {table.key[table.second]} FROM generate_series(1, 30) g")
        for level in LEVELS:
            with table.visit(table.first, table.second, level) as client:
                client.rows(f"{change.format(table.name)} {table.where(table.second)}")
                expect_equal((client.rows(f"SELECT k FROM {table.name}_child"), client.value(WHERE)), ([left] * 30 * len(left), table.second))


def test_what_only_the_leader_has_moves_the_statement(server):
    homely, home = family(server, "homely", "ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED", "")
    fired, _ = family(server, "fired", "ON DELETE CASCADE")
    after, _ = family(server, "afterwards", "ON DELETE CASCADE")
    home.rows("""CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE NOTICE ''gone''; RETURN OLD; END';
                 CREATE TRIGGER tell BEFORE DELETE ON fired_child FOR EACH ROW EXECUTE FUNCTION tell();
                 CREATE TRIGGER tell AFTER DELETE ON afterwards_child FOR EACH ROW EXECUTE FUNCTION tell()""")
    changes = ("DELETE FROM {0} WHERE k + 0 = {1} RETURNING k", "DELETE FROM {0} WHERE k = {1} RETURNING k",
               "DELETE FROM {0} WHERE k BETWEEN {1} AND {1} RETURNING k",
               "WITH gone AS (DELETE FROM {0} WHERE k = {1} RETURNING k) SELECT count(*) FROM gone")
    for table, kinds in ((homely, "D"), (fired, "ND"), (after, "ND")):
        home.rows(f"INSERT INTO {table.name}_child VALUES (1, {table.key[table.second]})")
        for change, level in itertools.product(changes, LEVELS):
            with table.visit(table.first, table.second, level) as client:
                answer = client.run(change.format(table.name, table.key[table.second]))
                expect_equal(sorted(m.kind for m in answer if m.kind in "NDE"), sorted(kinds))
                expect_equal((client.rows(f"TABLE {table.name}_child"), client.value(WHERE)), ([], table.home))


def test_a_delete_finds_the_children_that_it_waited_for(server):
    outcomes = {"NO ACTION": ("23503",) * 3, "RESTRICT": ("23503",) * 3, "CASCADE": (None, "40001", "40001")}
    for number, (action, errors) in enumerate(outcomes.items()):
        table, home = family(server, f"raced{number}", f"ON DELETE {action}")
        home.rows(f"INSERT INTO {table.name} VALUES (50)")
        for (level, error), child in itertools.product(zip(LEVELS, errors, strict=True), range(3)):
            with table.visit(table.first, table.first) as holder, table.visit(table.first, table.second, level) as waiter:
                holder.rows(f"INSERT INTO {table.name}_child VALUES ({child}, 50)")
                expect_equal(after_wait(table, holder, waiter, f"DELETE FROM {table.name} WHERE k = 50"), error)
                if not error:
                    expect_equal((waiter.rows(f"TABLE {table.name}_child"), waiter.value(WHERE)), ([], table.second))
            home.rows(f"DELETE FROM {table.name}_child")


def test_deferred_checks_run_at_the_commit_wherever_it_is(server):
    table, home = family(server, "put_off", "DEFERRABLE INITIALLY DEFERRED")
    home.rows("CREATE TABLE places (k int PRIMARY KEY, n int UNIQUE DEFERRABLE INITIALLY DEFERRED) WITH (shards = 3);"
              "INSERT INTO places VALUES (1, 1), (2, 2); INSERT INTO put_off_child VALUES (0, 15)")
    cases = (("INSERT INTO put_off_child VALUES (1, 70)", "INSERT INTO put_off VALUES (70)", "23503"),
             ("DELETE FROM put_off WHERE k = 15", "INSERT INTO put_off VALUES (15)", "23503"),
             ("UPDATE places SET n = 3 - n WHERE k = 1", "UPDATE places SET n = 3 - n WHERE k = 2", "23505"))
    for (breaking, mending, error), level, between, mends in itertools.product(cases, LEVELS, ("", LEAVE, RECALL), (False, True)):
        with table.visit(table.first, table.second, level) as client:
            client.rows(f"{breaking}; SAVEPOINT s; {mending}; ROLLBACK TO s; {mending * mends}")
            expect_equal(client.value(WHERE), table.second)
            (home if between == RECALL else client).rows(between)
            expect_error(client, "COMMIT", None if mends else error)
            expect_error(client, "SAVEPOINT s", "25P01")
        home.rows("DELETE FROM put_off_child WHERE id > 0; DELETE FROM put_off WHERE k = 70")
        expect_equal(home.rows("SELECT count(DISTINCT n), (SELECT count(*) FROM put_off) FROM places"), [["2", "16"]])


def test_a_rollback_after_a_move_forgets_the_later_checks(server):
    table, _ = family(server, "undone", "DEFERRABLE INITIALLY DEFERRED")
    with table.visit(table.first, table.second) as client:
        client.rows("SAVEPOINT empty; INSERT INTO undone_child VALUES (1, 70); SAVEPOINT pending")
        expect_equal(client.value(WHERE), table.second)
        for savepoint, error in (("pending", "55006"), ("empty", None)):
            expect_error(client, f"{LEAVE}; ROLLBACK TO {savepoint}; TRUNCATE undone_child", error)
            client.rows(f"ROLLBACK TO {savepoint}")


def with_deferred_trigger(server, name):
    """A table whose new rows are logged in NAME_log at the commit. A `v` of 1 needs the leader then, and one of 2 fails."""
    table = Table(server, name)
    table.nodes[table.home].rows(f"""
        CREATE TYPE {name}_pair AS (a text, b int[]);
        ALTER TABLE {name} ADD gone int, ADD pair {name}_pair, ADD doc jsonb, ADD amount numeric; ALTER TABLE {name} DROP gone;
        CREATE TABLE {name}_log (k int PRIMARY KEY, seen text, node int) WITH (shards = 3);
        CREATE FUNCTION {name}_note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
          RAISE NOTICE '%', NEW.k;
          INSERT INTO {name}_log VALUES (NEW.k, NEW::text, dbaspot_cluster_node());
          IF NEW.v = 1 THEN PERFORM FROM pg_cursors; ELSIF NEW.v = 2 THEN RAISE check_violation; END IF;
          RETURN NULL;
        END $$;
        CREATE CONSTRAINT TRIGGER {name}_late AFTER INSERT ON {name} DEFERRABLE INITIALLY DEFERRED
          FOR EACH ROW EXECUTE FUNCTION {name}_note()""")
    server.cluster.await_shards()
    return table, table.nodes[table.home]


def notices(answer):
    return [m.fields()["M"] for m in answer if m.kind == "N"]


def test_deferred_triggers_fire_once_wherever_the_commit_is(server):
    table, home = with_deferred_trigger(server, "put_by")
    values = """(repeat('x', 99), '{1,NULL}')::put_by_pair, '{"a": [1]}', 1e40"""
    endings = ("COMMIT", "PREPARE TRANSACTION 'p'")
    for v, middle, ending, level in itertools.product(range(3), ("", LEAVE), endings, LEVELS):
        with table.visit(table.first, table.second, level) as client:
            client.rows(f"INSERT INTO put_by VALUES (101, 0, {values}); SAVEPOINT a; INSERT INTO put_by VALUES (102); ROLLBACK TO a;"
                        "INSERT INTO put_by VALUES (103); SAVEPOINT b; INSERT INTO put_by VALUES (104)")
            expect_equal(client.value(WHERE), table.second)
            client.rows(f"{middle}; ROLLBACK TO b; INSERT INTO put_by VALUES (105, {v})")
            answer = client.run(ending)
            expect_equal((notices(answer), wire.error_of(answer)), (["101", "103", "105"], "23514" if v == 2 else None))
        if v < 2 and ending != "COMMIT":
            home.rows("COMMIT PREPARED 'p'")
        node = table.home if v or middle or ending != "COMMIT" else table.second
        expect_equal(home.rows("SELECT l.k, seen = p::text, node FROM put_by_log l LEFT JOIN put_by p USING (k) ORDER BY 1"),
                     [[k, "t", node] for k in ("101", "103", "105") if v < 2])
        home.rows("DELETE FROM put_by WHERE k > 100; DELETE FROM put_by_log")


def test_a_call_that_moves_queues_its_triggers_once(server):
    table, home = with_deferred_trigger(server, "called")
    home.rows("CREATE PROCEDURE add_one() LANGUAGE plpgsql AS 'BEGIN INSERT INTO called VALUES (101); PERFORM FROM pg_cursors; END'")
    with table.visit(table.first, table.second) as client:
        expect_equal(notices(client.run("CALL add_one(); COMMIT")), ["101"])
    with table.nodes[table.first].connect() as client:
        expect_equal(notices(client.run("INSERT INTO called VALUES (102, 1) RETURNING k")), ["102"])


def test_set_constraints_goes_along(server):
    table, _ = family(server, "moded", "DEFERRABLE")
    for node, middle in itertools.product(table.nodes, ("", LEAVE)):
        with table.nodes[node].connect() as client:
            begin = f"BEGIN; SET CONSTRAINTS ALL DEFERRED; {table.touch(table.second)}"
            wait_for(lambda client=client, begin=begin: client.value(begin) == table.second or client.rows("ROLLBACK"), "a visit")
            client.rows(f"INSERT INTO moded_child VALUES (1, 77); {middle}; INSERT INTO moded_child VALUES (2, 77)")
            client.rows("INSERT INTO moded VALUES (77); SET CONSTRAINTS moded_child_k_fkey IMMEDIATE")
            expect_equal(client.value(WHERE), table.home if middle else table.second)
            client.rows(LEAVE)
            expect_error(client, "INSERT INTO moded_child VALUES (3, 78)", "23503")
    with table.visit(table.first, table.second) as client:
        client.rows("SET CONSTRAINTS ALL DEFERRED; INSERT INTO moded_child VALUES (1, 77)")
        expect_error(client, "SET CONSTRAINTS ALL IMMEDIATE", "23503")
    for undone in ("SAVEPOINT s; SET CONSTRAINTS ALL DEFERRED; ROLLBACK TO s",
                   "DO 'BEGIN SET CONSTRAINTS ALL DEFERRED; RAISE division_by_zero; EXCEPTION WHEN division_by_zero THEN END'"):
        with table.visit(table.first, table.second) as client:
            client.rows(undone)
            expect_error(client, "INSERT INTO moded_child VALUES (1, 77)", "23503")


def test_set_constraints_fires_triggers_once(server):
    table, _ = with_deferred_trigger(server, "hurried")
    for v, name in itertools.product(range(2), ("ALL", "hurried_late")):
        with table.visit(table.first, table.second) as client:
            client.rows(f"INSERT INTO hurried VALUES (101, 0), (102, {v})")
            expect_equal(notices(client.run(f"SET CONSTRAINTS {name} IMMEDIATE")), ["101", "102"])
            expect_equal(client.value(WHERE), table.home if v else table.second)
            expect_equal(notices(client.run(f"{LEAVE}; INSERT INTO hurried VALUES (103)")), ["103"])
            expect_equal(notices(client.run("SET CONSTRAINTS ALL IMMEDIATE")), [])


def test_deferred_checks_run_at_a_sync(server):
    table, home = family(server, "synced", "DEFERRABLE INITIALLY DEFERRED")
    for (parent, error), recalls in itertools.product(((1, None), (70, "23503")), (False, True)):
        with table.visit(table.first, table.second) as client:
            client.rows("ROLLBACK")
            insert = f"INSERT INTO synced_child VALUES (1, {parent}) RETURNING dbaspot_cluster_node()"
            client.send(wire.parse(insert), wire.bind(), wire.execute(), wire.message("H"))
            expect_equal([m.columns() for m in client.until("C") if m.kind == "D"], [[table.first.encode()]])
            if recalls:
                home.rows(RECALL)
            client.send(wire.SYNC)
            expect_equal(wire.error_of(client.until_ready()), error)
        expect_equal(home.rows("DELETE FROM synced_child RETURNING k"), [] if error else [["1"]])


def test_a_parent_that_is_rewritten_meanwhile_is_found(server):
    """The statement has begun, but locks the parent only after its wait for the row."""
    for number, (timing, head) in enumerate(itertools.product(("", "DEFERRABLE INITIALLY DEFERRED"), ("", LEAVE))):
        table, home = family(server, f"rewritten{number}", timing)
        other = Table(server, f"aside{number}")
        home.rows(f"INSERT INTO {table.name}_child VALUES (1, 1)")
        with other.visit(other.first, other.first) as holder, other.visit(other.first, other.second) as waiter:
            holder.rows(f"SELECT FROM {table.name}_child WHERE id = 1 FOR UPDATE")
            waiting = BACKGROUND.submit(waiter.run, f"{head}; UPDATE {table.name}_child SET k = 2 WHERE id = 1; COMMIT")
            wait_for(lambda h=holder, w=waiter, n=home: n.rows(f"SELECT pg_blocking_pids({w.pid})") == [[f"{{{h.pid}}}"]], "the wait")
            home.rows(f"ALTER TABLE {table.name} ADD noise float DEFAULT random()")
            holder.rows("COMMIT")
            expect_equal(wire.error_of(waiting.result()), None)
        with other.visit(other.first, other.second) as client:
            client.rows(f"{head}; INSERT INTO {table.name}_child VALUES (2, 2); {'' if timing else 'COMMIT; BEGIN'}")
            home.rows(f"ALTER TABLE {table.name} ALTER v TYPE bigint")
            client.rows("COMMIT")
        expect_equal(home.rows(f"SELECT k FROM {table.name}_child"), [["2"]] * 2)


def test_a_deferred_check_waits_for_a_delete(server):
    table, home = family(server, "late", "DEFERRABLE INITIALLY DEFERRED")
    for level, error in zip(LEVELS, ("23503", "40001", "40001"), strict=True):
        home.rows("INSERT INTO late VALUES (50)")
        with table.visit(table.first, table.first) as holder, table.visit(table.first, table.second, level) as waiter:
            waiter.rows("INSERT INTO late_child VALUES (1, 50)")
            holder.rows("DELETE FROM late WHERE k = 50")
            expect_equal(after_wait(table, holder, waiter, "COMMIT"), error)


def test_an_exclusion_constraint_sees_the_row_that_it_waited_for(server):
    table = Table(server, "booked")
    home = table.nodes[table.home]
    home.rows("CREATE TABLE bookings (id int PRIMARY KEY, during int4range, EXCLUDE USING gist (during WITH &&)) WITH (shards = 3)")
    for level, (during, error) in itertools.product(LEVELS, (("[5,15)", "23P01"), ("[10,15)", None))):
        with table.visit(table.first, table.first) as holder, table.visit(table.first, table.second, level) as waiter:
            expect_equal(holder.value("INSERT INTO bookings VALUES (1, '[0,10)') RETURNING dbaspot_cluster_node()"), table.first)
            expect_equal(after_wait(table, holder, waiter, f"INSERT INTO bookings VALUES (2, '{during}')"), error)
            if not error:
                expect_equal(waiter.value(WHERE), table.second)
        home.rows("DELETE FROM bookings")


if __name__ == "__main__":
    wire.main(ShardedServer)
