#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the manual's blocks of kind `sh`, which show no output: none may fail.

    tests/docs/commands_test.py DBASPOT

A page's blocks run in one bash and a new directory, after what its text presupposes, and with its placeholders replaced.
A block that cannot run here follows one of these comments, and only its syntax and flags are checked:

    <!-- not run: REASON -->
    <!-- run by tests/FILE -->      that test reads the page; "from here on," before "run" covers the later blocks too
"""

import contextlib
import os
import pathlib
import re
import shlex
import signal
import subprocess
import tempfile
from dataclasses import dataclass, field

from check import free_port

from wire import expect, main  # isort: skip

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGES = [ROOT / "README.md", *sorted(ROOT.glob("docs/*.md"))]
SECONDS_MAX = 120
BLOCK = re.compile(r"^(?:<!-- ([^\n]*) -->\n)?```sh\n(.*?)^```", re.MULTILINE | re.DOTALL)
EXCUSE = re.compile(r"not run: \S+ \S.*|(?P<onwards>from here on, )?run by (?P<test>tests/\S+)")

# A server goes to the background, listens on the next of the ports, and is awaited. `stop` fails if one ends badly.
PRELUDE = """
set -e -o pipefail
ports=($PORT1 $PORT2) servers=()
dbaspot() {
    [ "$1" = server ] || { command dbaspot "$@"; return; }
    local port=${ports[${#servers[@]}]}
    "$(type -P dbaspot)" "$@" --listen 127.0.0.1:$port 2>server.$port.log &
    servers+=($!)
    until grep -qs 'listening on' server.$port.log; do kill -0 $! || { cat server.$port.log; exit 1; }; sleep 0.05; done
}
sql() { command dbaspot shell "$DBASPOT_URL" -qAt -v ON_ERROR_STOP=1 "${@/#/--command=}"; }
stop() { for server in "${servers[@]}"; do kill $server; wait $server; done; rm -f server.*.log; servers=(); }
openssl rand -hex 32 >secret
chmod 600 secret
"""


@dataclass
class Scene:
    before: str = ""
    values: dict[str, str] = field(default_factory=dict)
    after: str = ""


SCENES = {
    "audit.md": Scene("""dbaspot server --data bank --audit-dir audit --audit-key file:secret; sql 'CREATE ROLE ann'; stop
                         cp audit/public.pem trusted.pem""",
                      {"/srv/audit": "audit", "/etc/dbaspot/audit.key": "secret", "ssh archive": "sh -c"},
                      "grep -q 'CREATE ROLE ann' audit.cef"),
    "backup.md": Scene("""dbaspot server --data shop --archive backups; dbaspot backup $DBASPOT_URL --to backups
                          sql 'CREATE TABLE t AS SELECT 1' 'DROP TABLE t'; stop
                          number=$(dbaspot backup log backups | awk '/drop/ { print $1 }')""",
                       {"/backups/shop": "backups", "NUMBER": "$number"}, "dbaspot shell shop2 -c 'TABLE t'"),
    "edge.md": Scene("""dbaspot server --data centre; sql 'CREATE DATABASE shop' '\\c shop' "CREATE USER store3 PASSWORD 'secret'" \\
                        'CREATE TABLE stock (store int PRIMARY KEY) WITH (multi_writer = columns)' \\
                        'INSERT INTO stock VALUES (2), (3)' 'GRANT ALL ON stock TO store3'""",
                     {"@centre/": "@127.0.0.1:'$PORT1'/"},
                     """until [ "$(dbaspot shell -p $PORT2 -h 127.0.0.1 -U postgres shop -Atc 'TABLE stock')" = 3 ]; do sleep 0.1; done"""),
    "encryption.md": Scene("dbaspot shell plain -c 'CREATE TABLE t ()'", {"DIR": "plain", "URI": "file:secret"}, "test -e plain/key"),
    "extensions.md": Scene(after="""sql 'CREATE EXTENSION wordplay' "SELECT rot13(word) FROM words('hello world')" | grep -x uryyb"""),
    "http.md": Scene(values={"127.0.0.1:8080": "127.0.0.1:$PORT3", "https://id.example": "http://127.0.0.1:$PORT3"}),
    "migrations.md": Scene("""dbaspot server --data old; sql 'CREATE DATABASE shop' '\\c shop' 'CREATE ROLE app LOGIN' \\
                              'CREATE TABLE t AS SELECT 1' 'ALTER TABLE t OWNER TO app'
                              dbaspot server --data new; DBASPOT_URL=${DBASPOT_URL/$PORT1/$PORT2} sql 'CREATE ROLE app'""",
                           {"old-host": "127.0.0.1:$PORT1", ":5433": ":$PORT2"}),
    "object-storage.md": Scene(values={"s3://data/shop": "bucket", "a:7432": "127.0.0.1:$PORT3", "b:7432": "127.0.0.1:$PORT4"},
                               after="""until [ "$(sql 'SELECT count(*) FROM dbaspot.nodes')" = 2 ]; do sleep 0.1; done"""),
    "security.md": Scene("dbaspot server --data shop; sql 'CREATE ROLE auditor LOGIN IN ROLE pg_monitor'",
                         {"db.example.com": "127.0.0.1:$PORT1", "--strict": "--strict || [ $? = 3 ]"}),
    "server.md": Scene("dbaspot shell closed -c SELECT; dbaspot server --data open",
                       {"--data DIR": "--data closed <secret", "--url URL": "--url $DBASPOT_URL <secret"}),
    "shell.md": Scene("dbaspot server --data shop; sql 'CREATE ROLE me LOGIN' 'CREATE DATABASE mydb'",
                      {"@host:": "@127.0.0.1:", "-h host": "-h 127.0.0.1", "5432": "$PORT1"}),
}


def blocks_of(page):
    """Each with the comment that excuses it, or None."""
    standing = None
    for comment, block in BLOCK.findall(page.read_text()):
        excuse = EXCUSE.fullmatch(comment) if comment else standing
        expect(excuse or not comment, f"{page.name}: the comment '{comment}' gives no reason")
        standing = excuse if excuse and excuse["onwards"] else standing
        yield excuse, block


def run_scene(program, scene, text):
    for placeholder, value in scene.values.items():
        expect(placeholder in text, f"no block has {placeholder}")
        text = text.replace(placeholder, value)
    ports = {f"PORT{number}": free_port() for number in range(1, 5)}
    with tempfile.TemporaryDirectory(prefix="dbaspot-commands-") as directory, tempfile.TemporaryFile("w+") as log:
        for folder in ("examples", "include"):
            os.symlink(ROOT / folder, f"{directory}/{folder}")
        environment = {**{name: value for name, value in os.environ.items() if not name.startswith(("PG", "DBASPOT"))}, **ports,
                       "PATH": f"{os.path.dirname(program)}:{os.environ['PATH']}", "HOME": directory, "PGHOST": "127.0.0.1",
                       "PGPORT": ports["PORT1"], "DBASPOT_URL": f"postgresql://postgres@127.0.0.1:{ports['PORT1']}/postgres"}
        script = "\n".join([PRELUDE, scene.before, text, scene.after, "stop"])
        with subprocess.Popen(["bash", "-c", script], cwd=directory, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                              start_new_session=True) as bash:
            try:
                bash.wait(SECONDS_MAX)
            except subprocess.TimeoutExpired:
                log.write("it did not end")
            with contextlib.suppress(ProcessLookupError):  # after a failure, its servers still run
                os.killpg(bash.pid, signal.SIGKILL)
        log.seek(0)
        expect(bash.returncode == 0, f"exit code {bash.returncode} from\n{text}{log.read()}")


def test_blocks_run(program):
    texts = {page.name: "".join(block for excuse, block in blocks_of(page) if not excuse) for page in PAGES}
    wanted = {name for name, text in texts.items() if text}
    expect(wanted == set(SCENES), f"{wanted ^ set(SCENES)}: a block needs a scene that keeps it on loopback, or a comment")
    for name, scene in SCENES.items():
        run_scene(program, scene, texts[name])


def test_the_other_blocks_have_real_commands_and_flags(program):
    helps = {}
    for page in PAGES:
        for excuse, block in blocks_of(page):
            if not excuse:
                continue
            expect(not excuse["test"] or page.name in (ROOT / excuse["test"]).read_text(), f"{excuse['test']} does not read {page.name}")
            subprocess.run(["bash", "-n", "-c", block], check=True)
            for command, rest in re.findall(r"(?:^|sudo -u \w+ )dbaspot (\w+)(.*)", block.replace("\\\n", ""), re.MULTILINE):
                if command not in helps:
                    helps[command] = subprocess.check_output([program, command, "--help"], text=True)
                flags = {word for word in shlex.split(rest, comments=True) if word.startswith("--")}
                unknown = flags - set(re.findall(r"--[\w.-]*\w", helps[command]))
                expect(not unknown, f"{page.name}: dbaspot {command} has no {unknown}")


def test_no_command_hides_in_an_indented_block(_):
    """Only benchmarks and tests are shown in that way, and they must exist."""
    for page in PAGES:
        prose = re.sub(r"^```.*?^```$", "", page.read_text(), flags=re.MULTILINE | re.DOTALL)
        for word in re.findall(r"\n\n    (?:\w+=\S* )*([a-z]\S*)", prose):
            expect(word.startswith(("bench/", "tests/")) and (ROOT / word).is_file(), f"{page.name}: put {word} into a block of kind sh")


if __name__ == "__main__":
    main()
