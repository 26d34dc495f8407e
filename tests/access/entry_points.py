# SPDX-License-Identifier: Apache-2.0
"""Requests for sweep_test.py, made from the server's own tables: statements, HTTP routes, WebSocket messages and replication commands.

Each function yields a description of a request and the bytes of its answer.
"""

import contextlib
import itertools
import json
import re

import privilege_matrix
import web
from wire import Refused, message, query

SOURCES = web.ROOT / "src"
NUMBERS = itertools.count()


def source(path):
    return (SOURCES / path).read_text()


def found(pattern, text, least):
    rows = re.findall(pattern, text, re.MULTILINE)
    web.expect(len(rows) >= least, f"only {len(rows)} rows match {pattern}")
    return rows


def answers(client, texts):
    """CopyDone ends a COPY from the client, and is otherwise ignored."""
    for first in range(0, len(texts), 50):
        client.send(*(query(text) + (message("c") if "STDIN" in text else b"") for text in texts[first:first + 50]))
        for text in texts[first:first + 50]:
            yield text, b"".join(reply.body for reply in client.until_ready())


def matrix_objects():
    """The objects of the privilege matrix for the tenant acme, whose role acme_app may only look into their schema."""
    text = privilege_matrix.SETUP[-1].split("SET ROLE owner;")[1].replace("CREATE PUBLICATION pub;", "")
    return ("CREATE SCHEMA s; CREATE SCHEMA closed; CREATE SCHEMA open; GRANT ALL ON SCHEMA open TO PUBLIC; "
            "CREATE ROLE acme_other; CREATE ROLE acme_app LOGIN PASSWORD 'x';"
            + re.sub(r"\b(grantee|team|reader|outsider)\b", "acme_other", text).replace("stranger", "acme_app")
            + "; REVOKE ALL ON FUNCTION s.definer FROM PUBLIC")


def statements(role, database):
    """Those of the privilege matrix, which has some of each kind, aimed at a role and a database. What they create gets a new name."""
    rows = [row for rows in privilege_matrix.STATEMENTS.values() for row in rows] + list(privilege_matrix.OWN_STATEMENTS)
    for row in rows:
        text = re.sub(r"\bnew\b", f"acme_new{next(NUMBERS)}", row if isinstance(row, str) else row[0]).replace("'acme'", f"'{role}'")
        yield re.sub(r"\b(owner|spare|boss|team|typist|reader|grantee)\b", role, re.sub(r"\bdb\b", database, text))


def routes(server, login, names, texts, transaction):
    """Each route with each name in its path, and with each body, in the role's own database and in zebra's."""
    bodies = [None, {}, {"s": "x"}, {"user": "zebra", "password": "wrong"}, *({"sql": text} for text in texts),
              *({"script": text} for text in texts), {"statements": [{"sql": text} for text in texts]}]
    api = web.Api(server, token="")
    for method, path in found(r'^    \{"(\w+)", "([^"]+)",', source("http/router.c"), 16):
        api.token = None
        api.token = api.ok("POST /v1/login", login)["token"]  # the last route may have ended it
        own = api.begin().rpartition("/")[2]
        paths = dict.fromkeys(path.replace("iceberg/*", "iceberg/{}").replace("namespaces/*", "namespaces/public").replace("*", name)
                              for name in (*names, transaction, own))
        for target, database in itertools.product(paths, ("", "zebra")):
            target = target.replace("{}", database or login["database"])
            for body in bodies if method in ("POST", "PATCH") else [None]:
                if body and "password" in body and "login" not in path:
                    continue
                parameters = f"?id=gt.0&database={database or login['database']}" if "tables" in path else ""
                body = {**body, "database": database} if database and body is not None and not parameters else body
                yield f"{method} {target}{parameters} {body}", json.dumps(api.call(f"{method} {target}{parameters}", body)).encode()
        api.call(f"POST /v1/transactions/{own}/rollback")
    api.connection.close()


def socket_messages(server, login, texts, notify):
    """Each message with the members that it needs. `notify` sends on the channel in zebra's database."""
    token = web.Api(server, token="").ok("POST /v1/login", login)["token"]
    kinds = found(r'^    \{"(\w+)", ([^,]+),', source("http/socket/operation.c"), 6)
    for database in (login["database"], "zebra"):
        with contextlib.closing(web.Socket(server)) as socket:
            socket.send("hello", token=token, database=database)
            yield f"hello {database}", json.dumps(greeting := socket.receive()).encode()
            for (kind, members), text in itertools.product(kinds[1:] if greeting["type"] == "ready" else (), texts):
                values = {"id": next(NUMBERS), "sql": text, "channel": "channel"}
                socket.send(kind, **{name.lower(): values[name.lower()] for name in re.findall(r"WITH\((\w+)\)", members)})
                notify()
                # A query follows, because not every message has an answer.
                socket.send("query", id=(last := next(NUMBERS)), sql="SELECT")
                awaited = {last} | ({values["id"]} if "SQL" in members else set())
                while awaited:
                    reply = socket.receive()
                    yield f"{kind} {text}", json.dumps(reply).encode()
                    awaited -= {reply.get("id")} if reply["type"] in ("complete", "error", "result") else set()


def replication_commands(protocol):
    """PostgreSQL's commands name zebra's slot. Those of backups and standbys fetch the first chunks."""
    if protocol == "database":
        parser = source("features/stream/command.c").split("Status stream_parse_command")[1]
        tails = ("", " zebra", " acme_slot TEMPORARY LOGICAL pgoutput", " SLOT zebra LOGICAL 0/0 (proto_version '1', publication_names 'zebra')")
        return [word + tail for word in found(r'accept\(&s, "(\w+_\w+)"\)', parser, 7) for tail in tails]
    words = dict(found(r'^#define (COMMAND_\w+) +"(\w+)"', source("server/replication/protocol.h"), 10))
    return [" ".join((words[name], *map(str, (chunk, 0, 200, 0)[:int(count)])))
            for name, count in found(r"\{(COMMAND_\w+), (\d)", source("server/replication/sender.c"), len(words)) for chunk in range(2)]


def replication(connect, marker, protocols=(), after_login=lambda: None):
    """A stream that starts counts as an answer with the marker. `after_login` runs once a backup's connection is open."""
    for protocol in protocols or ("database", found(r'REPLICATION_PROTOCOL "(.*)"', source("server/replication/protocol.h"), 1)[0]):
        try:
            with connect(replication=protocol) as client:
                if protocol != "database":
                    after_login()
                for text in replication_commands(protocol):
                    client.send(query(text))
                    replies = client.until("ZWH")
                    yield text, b"".join(reply.body for reply in replies) if replies[-1].kind == "Z" else marker.encode()
                    if replies[-1].kind == "W":
                        break
                    if replies[-1].kind == "H":
                        client.until_ready()
        except Refused as refusal:
            yield protocol, str(refusal.fields).encode()
        except (EOFError, ConnectionError):
            pass  # a refusal may end the connection
