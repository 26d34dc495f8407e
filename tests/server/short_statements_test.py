#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Which statements are planned and run on the event loop, by how often the worker pool wakes.

    tests/server/short_statements_test.py DBASPOT [TEST...]
"""

import contextlib
import pathlib
import re
import sys

sys.dont_write_bytecode = True

from wire import Client, Server, expect, main  # noqa: E402

RUNS = 100


def pool_sleeps(server):
    count = 0
    for status in pathlib.Path(f"/proc/{server.process.pid}/task").glob("*/status"):
        with contextlib.suppress(OSError):  # it has just ended
            text = status.read_text()
            if "dbaspot-pool" in text:
                count += sum(map(int, re.findall(r"voluntary_ctxt_switches:\s+(\d+)", text)))
    return count


def check(server, client, text, rows, uses_pool):
    for _ in range(20):  # the first runs read files
        client.rows(text)
    before = pool_sleeps(server)
    for _ in range(RUNS):
        found = client.rows(text)
        expect(found == rows, f"{text}: {found}")
    sleeps = pool_sleeps(server) - before
    expect((sleeps >= RUNS / 2) == uses_pool, f"{text}: the pool woke {sleeps} times")


def test_a_view_counts_as_the_sources_inside_it(server):
    with Client(server) as c:
        c.rows("""CREATE TABLE link (id int PRIMARY KEY, next int); INSERT INTO link SELECT i, i + 1 FROM generate_series(0, 20) i;
            CREATE VIEW inner_view AS SELECT * FROM link; CREATE VIEW outer_view AS SELECT * FROM inner_view; ANALYZE link""")
        for count in (10, 11):
            joins = " ".join(f"JOIN outer_view v{i} ON v{i}.id = v{i - 1}.next" for i in range(1, count))
            check(server, c, f"SELECT v{count - 1}.next FROM outer_view v0 {joins} WHERE v0.id = 0", [[str(count)]], count > 10)


def test_a_search_for_an_extreme_moves_to_the_pool_only_if_it_fails(server):
    with Client(server) as c:
        c.rows("""CREATE TABLE event (id int PRIMARY KEY, kind int, at int); CREATE TABLE kind (id int PRIMARY KEY);
            INSERT INTO event SELECT i, CASE WHEN i < 3 THEN i + 20 ELSE i % 20 END, nullif(i, 1) FROM generate_series(1, 600000) i;
            INSERT INTO event VALUES (600001, 24, 600001);
            INSERT INTO kind SELECT generate_series(0, 29); CREATE INDEX ON event (at); ANALYZE event, kind""")
        c.rows("VACUUM event")
        latest = "SELECT (SELECT max(at) FROM event WHERE event.kind = kind.id) FROM kind WHERE id IN ({}) ORDER BY id"
        check(server, c, latest.format("1, 2"), [["599981"], ["599982"]], False)
        # The table is not searched for any row of a kind whose extreme has been found.
        plan = "\n".join(line for line, in c.rows("EXPLAIN (ANALYZE) " + latest.format("1, 24")))
        expect("First Within Budget" in plan and not re.search(r"Seq Scan on event.* rows=[1-9]\d* loops", plan), plan)
        # Kind 21 has only a NULL, kind 22 lies at the wrong end, and kind 23 has no rows.
        check(server, c, latest.format("1, 21, 22, 23"), [["599981"], [None], ["2"], [None]], True)


if __name__ == "__main__":
    main(Server)
