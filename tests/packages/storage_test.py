# SPDX-License-Identifier: Apache-2.0
"""A data directory passes between the system's build and the archives, which have other builds of RocksDB and ICU."""

import contextlib
import sys

from installed import ARCHS, HOST, ROOT, equal, folder, output, program_for, unpack, web

ROWS = 3000
TABLES = """
    CREATE TABLE by_row (id int PRIMARY KEY, word text COLLATE "de-x-icu" UNIQUE, x float8, price numeric, doc jsonb) WITH (tier = rows);
    CREATE INDEX ON by_row (x);
    CREATE INDEX ON by_row USING gin (doc);
    CREATE TABLE by_column (LIKE by_row INCLUDING ALL) WITH (tier = columns, row_group_rows = 500)"""
INSERT = "INSERT INTO {} SELECT i, 'Ärger' || i, -i / 7.0::float8, i / 100.0, jsonb_build_object('é', i) FROM generate_series({}, {}) i"


@contextlib.contextmanager
def killed_at_the_end(server):
    try:
        yield server
    finally:
        server.process.kill()
        server.process.wait()


def take_turn(program, data, flags, turn):
    """Reads by each index what all earlier programs wrote, and adds rows. The last stay in the log."""
    count = turn * ROWS
    with killed_at_the_end(web.wire.Server(program, *flags, directory=data)) as server, web.wire.Client(server) as client:
        if turn == 0:
            client.rows(TABLES)
        for table in ("by_row", "by_column"):
            equal(client.rows(f"SELECT count(*), coalesce(sum(id), 0) FROM {table}"), [[str(count), str(count * (count + 1) // 2)]])
            for wanted in range(1, count + 1, ROWS // 2 - 1):
                for condition in (f"word = 'Ärger{wanted}'", f"x = -{wanted} / 7.0::float8", f"""doc @> '{{"é": {wanted}}}'"""):
                    equal(client.rows(f"SELECT id, price * 100 = id FROM {table} WHERE {condition}"), [[str(wanted), "t"]])
            client.rows(INSERT.format(table, count + 1, count + ROWS - 10))
        client.rows("CHECKPOINT")
        client.rows("VACUUM by_column")
        for table in ("by_row", "by_column"):
            client.rows(INSERT.format(table, count + ROWS - 9, count + ROWS))
    output(program, "check", data / "data", *flags)


def test_directories_pass_between_builds(program):
    with folder() as home:
        (home / "key").write_text("5a" * 32)
        programs = [program, *(program_for(home, arch) for arch in ARCHS), program]
        for name, flags in (("plain", ()), ("encrypted", ("--encryption-key", f"file:{home}/key"))):
            (home / name).mkdir()
            for turn, each in enumerate(programs):
                take_turn(each, home / name, flags, turn)


def test_releases_open(_):
    with folder() as home:
        prefix = unpack(home / HOST)
        (prefix / "lib/dbaspot").symlink_to(prefix / "bin/dbaspot")  # as in a build's folder
        output(sys.executable, ROOT / "tests/upgrade/upgrade_test.py", prefix / "lib")


web.wire.main()
