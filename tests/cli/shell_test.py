#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The shell through pipes and files: what psql has no word on, and what must not break it.

    tests/cli/shell_test.py DBASPOT [TEST...]
"""

import html.parser
import json
import os
import random
import resource
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))),
                                "server"))
sys.dont_write_bytecode = True

from wire import Server, expect, main  # noqa: E402


def run(program, *flags, source=b"", code=0, home="/proc/absent", cwd=None, settings=()):
    """Runs the shell; returns what it writes on standard output and standard error."""
    if isinstance(source, str):
        source = source.encode()
    result = subprocess.run([program, "shell", *flags], input=source, capture_output=True,
                            timeout=300, check=False, cwd=cwd, env={**os.environ, "HOME": home, **dict(settings)})
    out, err = (text.decode(errors="replace") for text in (result.stdout, result.stderr))
    expect(result.returncode == code, f"{flags}: code {result.returncode}: {out[-500:]}{err[-500:]}")
    return out, err


def test_directory(program):
    """A directory is made, kept, and locked while it is open."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-") as directory:
        path = os.path.join(directory, "mydb")
        run(program, path, "-c", "create table t(a int)", "-c", "insert into t values (1), (2)")
        out, _ = run(program, path, "-Atc", "select sum(a) from t")
        expect(out == "3\n", out)
        with subprocess.Popen([program, "shell", "-X", path], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as first:
            first.stdin.write(b"\\t\nselect 'open';\n")
            first.stdin.flush()
            while b"open" not in first.stdout.readline():
                pass
            _, err = run(program, path, "-c", "select 1", code=2)
            expect("in use" in err, err)
            first.communicate()
        run(program, path, "-c", "select 1")


def test_timeouts_without_a_server(program):
    for setting, text, message in (
            ("statement_timeout", "select count(*) from generate_series(1, 1000000000000)", "statement timeout"),
            ("statement_timeout", "select pg_sleep(100)", "statement timeout"),
            ("transaction_timeout", "begin; select pg_sleep(100)", "transaction timeout")):
        out, err = run(program, ":memory:", "-qAt", source=f"set {setting} = 200; {text}; rollback; reset all; select 7;")
        expect(message in err and out.endswith("7\n"), out + err)


def test_wrong_use(program):
    """Flags that are none, places that are none."""
    expect("there is no flag --nope" in run(program, "--nope", code=1)[1], "--nope")
    expect("there is no flag -Y" in run(program, "-AYt", code=1)[1], "-Y")
    expect("needs a value" in run(program, "-c", code=1)[1], "-c")
    expect("unexpected" in run(program, ":memory:", "b", "c", code=1)[1], "arguments")
    run(program, "postgresql://postgres@127.0.0.1:1/x", code=2)
    run(program, "/proc/nope/db", code=2)


def test_json(program):
    """JSON that a parser reads back, whatever is in the values."""
    sql = r"""select 1 as a, null as b, true as c, E'q"\\\n\t\u0001é' as "na""me", 1.50 as d,
        'NaN'::float8 as e, -0.5 as f union all
        select 2, null, false, '', 0, 1e30, 0 order by 1"""
    expected = [
        {"a": 1, "b": None, "c": True, 'na"me': 'q"\\\n\t\x01é', "d": 1.5, "e": "NaN", "f": -0.5},
        {"a": 2, "b": None, "c": False, 'na"me': "", "d": 0, "e": 1e30, "f": 0},
    ]
    out, _ = run(program, ":memory:", "--json", "-c", sql)
    expect(json.loads(out) == expected, out)
    out, _ = run(program, ":memory:", "-P", "format=jsonlines", "-c", sql)
    expect([json.loads(line) for line in out.splitlines()] == expected, out)
    out, _ = run(program, ":memory:", "--json", "-c", "select 1 where false")
    expect(json.loads(out) == [], out)


def test_other_formats(program):
    """markdown, line; wrapped and truncated keep to a width."""
    out, _ = run(program, ":memory:", "-P", "format=markdown", "-c", "select 1 as n, 'a|b' as t")
    expect(out == "| n | t |\n|---:|---|\n| 1 | a\\|b |\n", out)
    out, _ = run(program, ":memory:", "-P", "format=line", "-c", "select 1 as n, 'x' as text")
    expect(out == "   n = 1\ntext = x\n", out)
    sql = "select 1 as a, repeat('0123456789', 10) as b, 'x' as c"
    for layout in ("wrapped", "truncated"):
        out, _ = run(program, ":memory:", "-P", f"format={layout}", "-P", "columns=40", "-c", sql)
        lines = out.splitlines()
        expect(max(map(len, lines)) <= 40, out)
        text = "".join(line.split("|")[1].strip(" .") for line in lines if line.count("|") == 2)
        text = text.removeprefix("b")
        expect(text == "0123456789" * 10 if layout == "wrapped" else len(text) < 40, out)


def test_scripts_include_scripts(program):
    r"""\i looks from the working directory, \ir from the script; \q leaves one script."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-") as directory:
        os.mkdir(os.path.join(directory, "sub"))
        for name, text in (("a.sql", "\\ir sub/b.sql\n\\echo back\n\\i loop.sql\n"),
                           ("sub/b.sql", "\\ir c.sql\n\\i a_note.sql\n\\q\n\\echo not here\n"),
                           ("sub/c.sql", "select 'c';\n"), ("a_note.sql", "\\echo note\n"),
                           ("loop.sql", "\\i loop.sql\n")):
            with open(os.path.join(directory, name), "w", encoding="utf-8") as file:
                file.write(text)
        out, err = run(program, "-At", ":memory:", "-f", "a.sql", cwd=directory)
        expect(out == "c\nnote\nback\n", out)
        expect(err.count("without end") == 1, err[-500:])


def test_start_file(program):
    """~/.dbaspotrc runs first, unless -X says no."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-") as directory:
        with open(os.path.join(directory, ".dbaspotrc"), "w", encoding="utf-8") as file:
            file.write("\\pset null ~\n\\set greeting hello\n")
        out, _ = run(program, "-qAt", ":memory:", source="select null, :'greeting';", home=directory)
        expect(out == "~|hello\n", out)
        out, _ = run(program, "-qAtX", ":memory:", source="select null;", home=directory)
        expect(out == "\n", out)


def test_full_disk(program):
    """What could not be written is an error, and the shell goes on."""
    _, err = run(program, ":memory:", "-c", "select 1", "-o", "/dev/full", code=1)
    expect("No space left" in err, err)
    script = "\\o /dev/full\nselect 1;\n\\o\nselect 2;\nselect 3 \\g /dev/full\nselect 4;\n"
    out, err = run(program, "-At", ":memory:", source=script)
    expect(out == "2\n4\n" and err.count("No space left") == 2, out + err)
    script = "create table t(a int);\n\\copy (select 1) to /dev/full\n\\echo :ERROR\n"
    _, err = run(program, "-q", ":memory:", source=script)
    expect("No space left" in err, err)


def test_junk(program):
    """Random bytes are errors, not a crash; a zero byte does not cut a statement short."""
    chance = random.Random(7)
    junk = chance.randbytes(300_000).replace(b"\\", b"/").replace(b"`", b"'")
    run(program, "-X", ":memory:", source=junk)
    with Server(program) as server:
        url = f"postgresql://postgres@127.0.0.1:{server.port}/postgres"
        for where in (":memory:", url):
            out, err = run(program, "-At", where, source=b"select 1\0, 2;\nselect 3;\n")
            expect(out == "3\n" and "0x00" in err, out + err)


def test_long_lines(program):
    """A statement, a value and a line of COPY data of 20 MB."""
    size = 20_000_000
    text = "x" * size
    out, _ = run(program, "-At", ":memory:", source=f"select length('{text}');\n")
    expect(out == f"{size}\n", out[:100])
    script = f"create table t(a text);\ncopy t from stdin;\n{text}\n\\.\nselect length(a) from t;\n"
    out, _ = run(program, "-qAt", ":memory:", source=script)
    expect(out == f"{size}\n", out[:100])
    out, _ = run(program, "-At", ":memory:", "-c", f"select repeat('x', {size})")
    expect(len(out) == size + 1, str(len(out)))
    _, err = run(program, ":memory:", source=f"select '{text}', nope;\n")
    expect(len(err) < 500 and "^" in err, err[:500])


def peak_kib(program, rows):
    """The most memory that a result of so many rows takes."""
    reader, writer = os.pipe()
    child = os.fork()
    if child == 0:
        os.dup2(os.open("/dev/null", os.O_WRONLY), 1)
        os.close(reader)
        # A sanitizer keeps what is freed for a while; that is not ours.
        status = subprocess.run([program, "shell", "-X", ":memory:", "-c",
                                 f"select g, repeat('x', 50) from generate_series(1, {rows}) g"],
                                env={**os.environ, "ASAN_OPTIONS": "quarantine_size_mb=1"},
                                check=False).returncode
        peak = resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss
        os.write(writer, str(peak if status == 0 else -1).encode())
        os._exit(0)
    os.close(writer)
    with os.fdopen(reader) as answer:
        peak = int(answer.read())
    os.waitpid(child, 0)
    return peak


def test_memory_is_bounded(program):
    """Five times the rows, no more memory."""
    small, large = peak_kib(program, 300_000), peak_kib(program, 1_500_000)
    expect(0 < large < small * 1.3, f"{small} and {large} KiB")


def test_copy_there_and_back(program):
    r"""What \copy writes, \copy reads, in every format."""
    script = r"""
create table a(i int, t text, f float8);
insert into a select g, case when g % 3 = 0 then null else E'a,"\\\n' || g end, g / 7.0 from generate_series(1, 50000) g;
create table b(like a);
\copy a to 'file' FORMAT
\copy b from 'file' FORMAT
select count(*), count(t) from b;
select count(*) from (select * from a except select * from b) d;
"""
    for layout in ("", "csv header", "(format csv, delimiter ';', null '~')"):
        with tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-") as directory:
            out, err = run(program, "-qAt", ":memory:", source=script.replace("FORMAT", layout),
                           cwd=directory)
            expect(out == "50000|33334\n0\n" and err == "", layout + out + err)


PLANNED = "SELECT t.b, count(*) FROM t JOIN t u USING (a) WHERE t.c < 'x&y' GROUP BY t.b"
PLAN_TABLES = "CREATE TABLE t AS SELECT i AS a, i % 7 AS b, 'x' AS c FROM generate_series(1, 9999) i;"


class PageRows(html.parser.HTMLParser):
    """The text of a table's rows; fails where elements are not closed in order."""

    def __init__(self):
        super().__init__()
        self.open, self.rows = [], []

    def handle_starttag(self, tag, attrs):
        if tag != "meta":
            self.open.append(tag)
        if tag == "tr":
            self.rows.append("")

    def handle_endtag(self, tag):
        expect(self.open.pop() == tag, f"</{tag}>")

    def handle_data(self, data):
        if self.rows:
            self.rows[-1] += data


def test_plan_as_a_page(program):
    r"""\explain-html writes a page that is well-formed and shows each node of the plan."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-") as directory:
        out, err = run(program, "-q", ":memory:", source=PLAN_TABLES + PLANNED + r" \explain-html p.html",
                       cwd=directory)
        expect(err == "" and "p.html" in out, out + err)
        with open(os.path.join(directory, "p.html"), encoding="utf-8") as file:
            page = PageRows()
            page.feed(file.read())
    expect(page.open == [], page.open)
    steps = page.rows[1:]
    expect("HashAggregate" in steps[0] and "7 · estimated" in steps[0], steps)
    expect("Hash Join" in steps[1] and len(steps) == 5, steps)
    expect(sum("(c < 'x&y'" in step or "(t.c < 'x&y'" in step for step in steps) == 1, steps)


def test_plan_for_tools(program):
    """EXPLAIN as JSON and as a graph; a node's time has that of the nodes below in it."""
    explained = run(program, "-qAt", ":memory:", "-c", PLAN_TABLES,
                    "-c", "EXPLAIN (ANALYZE, FORMAT json) " + PLANNED)[0]
    document = json.loads(explained)[0]

    def check(node):
        below = node.get("Plans", [])
        expect(node["Actual Total Time"] + 0.002 >= sum(map(check, below)), explained)
        return node["Actual Total Time"]

    expect(0 < check(document["Plan"]) <= document["Execution Time"], explained)
    planned = run(program, "-qAt", ":memory:", "-c", PLAN_TABLES,
                  "-c", "EXPLAIN (SUMMARY, FORMAT json) " + PLANNED)[0]
    expect("Planning Time" in planned and "Execution Time" not in planned, planned)
    graph = run(program, "-qAt", ":memory:", "-c", PLAN_TABLES, "-c", "EXPLAIN (FORMAT dot) " + PLANNED)[0]
    expect(graph.count(" -> ") == 4 and graph.count("Seq Scan") == 2, graph)


def test_storage_figures_move(program):
    """Every column of dbaspot.storage shows what was done since."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-") as directory:
        def change(script, *columns):
            figures = "SELECT * FROM dbaspot.storage \\gx\n"
            out, err = run(program, "-qAt", directory + "/db", source=f"{figures}{script}\n{figures}")
            expect(err == "", err)
            pairs = [line.split("|") for line in out.splitlines() if "|" in line]
            half = len(pairs) // 2
            before, after = ({name: int(value) for name, value in part}
                             for part in (pairs[:half], pairs[half:]))
            for column in columns:
                expect(after[column] > before[column], f"{column}: {before} {after}")
            return set(before) - set(columns)

        table = "CREATE TABLE t (a int PRIMARY KEY, b text) WITH (tier = 'columns');"
        left = change(table + "INSERT INTO t SELECT i, md5(i::text) FROM generate_series(1, 3000) i;",
                      "memory_bytes", "commits", "syncs")
        left &= change("VACUUM; INSERT INTO t VALUES (0, 'a'); CHECKPOINT;",
                       "files", "file_bytes", "row_store_bytes", "flushes", "moves", "generations")
        left &= change("SELECT count(b) FROM t; SELECT count(b) FROM t;",
                       "cache_bytes", "cache_hits", "cache_misses", "cache_loads")
        left &= change("INSERT INTO t SELECT i, repeat(md5(i::text), 999) FROM generate_series(-999, -1) i;",
                       "log_bytes")
        # These need a table that is larger than the cache, as in server/large_table.
        expect(left == {"cache_evictions", "page_reads", "row_file_bytes", "row_file_reads", "row_file_read_bytes"}, left)


def test_rows_by_tier(program):
    """dbaspot.tiers and EXPLAIN ANALYZE say in which tier rows lie, and are read."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-") as directory:
        def read(script, **settings):
            out, err = run(program, "-qAt", directory + "/db", settings=settings, source=script + """
                SELECT tier, rows, sign(bytes), generations, files FROM dbaspot.tiers;
                EXPLAIN ANALYZE SELECT sum(b) FROM t WHERE b >= 150;""")
            expect(err == "", err)
            return [line.strip() for line in out.splitlines() if "|" in line or "Row" in line]

        new = read("""CREATE TABLE t (a int PRIMARY KEY, b int) WITH (tier = 'columns', row_group_rows = 1000);
                      INSERT INTO t SELECT i, i / 10 FROM generate_series(1, 3000) i; VACUUM;
                      INSERT INTO t VALUES (0, 999), (-1, 0);""")
        expect(new == ["memory|2|1|1|", "files|3000|1||1", "Rows from Memory: 2",
                       "Rows from Files: 2000", "Row Groups Skipped: 1"], new)
        stored = read("CHECKPOINT;", DBASPOT_CACHE_LIMIT="1kB")
        expect(stored[0].startswith("row store|") and "Rows from Row Store: 2" in stored, stored)
        cached = read("SELECT sum(b) FROM t; SELECT sum(b) FROM t;")
        expect("Rows from Cache: 2" in cached, cached)


def test_an_empty_join_reads_no_more(program):
    """The other side of a hash join is read only if its rows could be in the result."""
    tables = """CREATE TABLE large AS SELECT i FROM generate_series(1, 5000) i;
                CREATE TABLE small AS SELECT i FROM generate_series(1, 30) i; ANALYZE;"""
    none = "(SELECT i FROM small WHERE i % 7 = 9) s"
    for query, count in ((f"large JOIN {none} USING (i)", 0), (f"large WHERE i IN (SELECT i FROM {none})", 0),
                         (f"(SELECT i FROM large ORDER BY 1 LIMIT 4000) l JOIN {none} USING (i)", 0),
                         (f"large LEFT JOIN {none} USING (i)", 5000), (f"large WHERE i NOT IN (SELECT i FROM {none})", 5000)):
        out, err = run(program, "-qAt", source=f"{tables} SELECT count(*) FROM {query}; EXPLAIN ANALYZE SELECT * FROM {query};")
        expect(err == "" and out.startswith(f"{count}\n") and "Hash" in out, out + err)
        expect(("Rows from Memory: 5000" in out) == bool(count), out)


def test_another_directory(program):
    r"""A database that was named from here stays the same one after \cd."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-") as directory:
        fill = ("INSERT INTO t SELECT i + (SELECT count(*) FROM t) FROM generate_series(1, 40000) i;"
                "VACUUM; CHECKPOINT;\n")
        run(program, "-q", "./db", source="CREATE TABLE t (a bigint PRIMARY KEY);" + fill, cwd=directory)
        out, err = run(program, "-qAt", "./db", cwd=directory,
                       source=f"\\cd /\n{fill}SELECT count(a) FROM t;")
        expect(out == "80000\n" and err == "", out + err)


def test_help_names_everything(program):
    r"""\?, --help and the manual come from the tables that the shell works by."""
    manual = subprocess.run([program, "help", "--man"], capture_output=True, text=True, check=True)
    out, _ = run(program, ":memory:", "-c", r"\?")
    for word in (r"\copy", r"\gset", r"\dt", r"\watch"):
        expect(word in out, word)
        expect(word.replace("\\", "\\e") in manual.stdout, word)
    for word in ("work_mem", "ON_ERROR_STOP", "linestyle", "single\\-transaction"):
        expect(word in manual.stdout, word)
    out, _ = run(program, ":memory:", "-c", r"\h insert")
    expect("INSERT INTO" in out, out)


if __name__ == "__main__":
    main()
