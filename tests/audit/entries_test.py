#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What the audit log records on each path, and what keeps it from being changed or bypassed."""

import json
import re
import subprocess
import urllib.error
import urllib.request

from audited import (Client, case, code, entries, expect, having, holding, kill, one, same, sql, start, texts, url,
                     value, wait_for, wire)


def accesses(entry):
    return [(a["decision"], a["role"], a.get("access"), a.get("object")) for s in entry["statements"] for a in s["access"]]


def refusal(server, **parameters):
    try:
        Client(server, **parameters).close()
    except wire.Refused as refused:
        return refused.fields
    return None


@case
def test_internal_statements_list_their_tables(site):
    server = start(site)
    sql(server, "create role ann", "create table p (id int primary key)", "insert into p values (1), (2)",
        "create table c (id int references p on delete cascade)", "alter table c owner to ann", "insert into c values (1)",
        "create table copied as table p", "create materialized view m as table p", "refresh materialized view m",
        "copy p to stdout", "delete from p where id = 1", "alter table copied alter id type int8")
    server.stop()
    found = entries(site)
    for piece in ("table copied as", "view m as", "refresh", "copy p"):
        same((piece, accesses(one(found, piece))), (piece, [("allowed", "postgres", "read", "public.p")]))
    expect(("allowed", "ann", "write", "public.c") in accesses(one(found, "delete from p")), one(found, "delete from p"))
    same(accesses(one(found, "alter id type")), [])


@case
def test_padding_hides_nothing(site):
    server = start(site)
    padded = "select /* token */ 'x' as password, length('" + "é" * 1_100_000 + "'), 7654321"
    comment = "comment on schema public is '" + "é" * 600_000 + "7654321'"
    sql(server, padded, "do $$ begin execute format('comment on schema public is %L', repeat('é', 600000) || 7654321); end $$")
    server.stop()
    statements = [statement for entry in entries(site) for statement in entry.get("statements", ())]
    first = next(at for at, statement in enumerate(statements) if statement.get("text", "").startswith("select 'x' as password"))
    pieces = [statement for statement in statements[first:] if "text" in statement][:3]
    same([piece.get("continued") for piece in pieces], [None, True, True])
    expect("".join(piece["text"] for piece in pieces) == padded.replace("/* token */ ", ""), "the text differs")
    expect("".join(a["object"] for s in statements for a in s["access"] if a["access"] == "run") == comment, "the nested text differs")


@case
def test_transactions(site):
    server = start(site)
    sql(server, "create table t (id int primary key, n int)", "create role ann login", "grant select on t to ann",
        "create procedure twice() language plpgsql as $$ begin insert into t values (7); commit; "
        "insert into t values (8); end $$",
        "create function peek() returns int8 security definer language plpgsql as "
        "$$ begin return (select count(*) from t); end $$")
    with Client(server, application_name="teller") as client:
        for text in ("begin", "insert into t values (1), (2)", "savepoint s", "update t set n = 1/0", "rollback to s",
                     "commit", "begin; delete from t where id = 1; rollback", "insert into t values (2, 22)",
                     "set work_mem = '5MB'", "selec 'typo'", "call twice()", "explain analyze delete from t where id = 8",
                     "do $$ begin execute 'create table made (a int)'; end $$",
                     "begin; insert into t values (3); prepare transaction 'p'", "commit prepared 'p'",
                     "begin; insert into t values (4); prepare transaction 'q'", "rollback prepared 'q'"):
            code(client, text)
        client.send(wire.parse("insert into t values ($1, 50)"), wire.bind([b"5"]), wire.execute(), wire.bind([b"6"]),
                    wire.execute(), wire.SYNC, wire.query("copy t from stdin"), wire.message("d", b"9\t9\n"), wire.message("c"))
        client.until_ready()
        client.until_ready()
        client.rows("begin; insert into t values (99)")
    with Client(server, user="ann") as client:
        same(code(client, "delete from t -- ann"), "42501")
        client.rows("select peek()")
        client.rows("select n from t where id = 2")
        client.rows("do $$ begin update t set n = 0; exception when others then null; end $$")
        client.send(wire.parse("update t set n = $1"), wire.SYNC)
        client.until_ready()
    server.stop()
    found = entries(site)
    block = one(found, "values (1), (2)")
    same([(s["text"], s.get("rows"), s.get("sqlstate")) for s in block["statements"]],
         [("begin", None, None), ("insert into t values (1), (2)", 2, None), ("savepoint s", None, None),
          ("update t set n = 1/0", None, "22012"), ("rollback to s", None, None), ("commit", None, None)])
    same([block[key] for key in ("outcome", "user", "database", "client", "protocol", "application")],
         ["committed", "postgres", "postgres", "127.0.0.1", "postgresql", "teller"])
    expect(block["commit"] and block["transaction"], block)
    for piece, outcome in (("where id = 1", "rolled_back"), ("(2, 22)", "failed"), ("typo", "failed"), ("(99)", "rolled_back"),
                           ("transaction 'p'", "prepared"), ("commit prepared", "committed"), ("copy t", "committed"),
                           ("rollback prepared", "rolled_back"), ("($1, 50)", "committed"), ("set n = $1", "failed")):
        same((piece, one(found, piece)["outcome"]), (piece, outcome))
    one(found, "set work_mem")
    same(len(texts(one(found, "($1, 50)"))), 2)
    same(one(found, "commit prepared")["transaction"], one(found, "transaction 'p'")["transaction"])
    same([entry["outcome"] for entry in having(found, "call twice")], ["committed", "committed"])
    for piece in ("copy t", "explain analyze"):
        same(accesses(one(found, piece)), [("allowed", "postgres", "write", "public.t")])
    same(accesses(one(found, "execute 'create")), [("allowed", "postgres", "run", "create table made (a int)")])
    same(accesses(one(found, "select peek()")), [("allowed", "postgres", "read", "public.t")])
    same(accesses(one(found, "select n from t")), [("allowed", "ann", "read", "public.t")])
    for piece in ("-- ann", "when others", "set n = $1"):
        same(accesses(one(found, piece)), [("denied", "ann", None, None)])
    same([found[0]["event"], found[-1]["event"]], ["start", "stop"])


@case
def test_long_transactions(site):
    server = start(site)
    sql(server, "create table t (id int, note text)")
    with Client(server) as client:
        client.rows("begin")
        for i in range(12):
            client.rows(f"insert into t values ({i}, '{'x' * 60000}')")
        client.rows("commit")
        client.rows("begin; select 'still open' from t")
        wait_for(lambda: any("still open" in str(texts(e)) for e in entries(site)), "the open transaction")
        kill(server)
    start(site).stop()
    found = entries(site)
    number = one(found, "values (11,")["transaction"]
    parts = " ".join(text for entry in found if entry.get("transaction") == number for text in texts(entry))
    same({int(i) for i in re.findall(r"values \((\d+),", parts)}, set(range(12)))
    same([entry["event"] for entry in found if entry["event"] in ("start", "stop")], ["start", "start", "stop"])


@case
def test_logins_http_and_secrets(site):
    site.encrypt()
    server = start(site, "a", "--http-listen", "127.0.0.1:0")
    wait_for(lambda: "serving http" in server.text(), "the HTTP port")
    port = re.search(r"serving http://127\.0\.0\.1:(\d+)", server.text()).group(1)
    sql(server, "create table t (note text)", "insert into t values ('planted-plaintext')",
        "create role ann login password 'hunter2'", "do $$ begin alter role ann password 'hunter2'; end $$",
        "alter role postgres password 'hunter2'")

    def post(path, body, token=None):
        request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", json.dumps(body).encode(), {
            "Content-Type": "application/json", **({"Authorization": f"Bearer {token}"} if token else {})})
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            return error.code
    same(post("/v1/login", {"user": "ann", "password": "wrong", "database": "postgres"}), 401)
    token = post("/v1/login", {"user": "ann", "password": "hunter2", "database": "postgres"})["token"]
    post("/v1/sql", {"sql": "select 'over http'"}, token)
    with Client(server, password="hunter2") as client:
        same(code(client, "alter role ann password 'hunter2' nonsense"), "42601")
    with Client(server, start=False) as client:
        client.send(client.startup(user="mallory\n{}"))
        try:
            wire.Scram("guess", None).run(client)
        except wire.Failed:
            pass
    server.stop()
    found = entries(site)
    logins = [(e["user"], e["protocol"], e["outcome"], e.get("sqlstate")) for e in found if e["event"] == "login"]
    for login in (("ann", "http", "failed", "28P01"), ("ann", "http", "succeeded", None),
                  ("postgres", "postgresql", "succeeded", None), ("mallory\n{}", "postgresql", "failed", "28P01")):
        expect(login in logins, f"{login} is not in {logins}")
    same([one(found, "over http")[key] for key in ("user", "protocol")], ["ann", "http"])
    one(found, "planted-plaintext")
    same(len(having(found, "password '***'")), 4)
    expect("hunter2" not in json.dumps(found) and token not in json.dumps(found), "a secret was recorded")
    for needle in (b"planted-plaintext", b"\x5a" * 32, b"5a" * 32, b"postgres"):
        same(holding(site.root / "a-audit", needle), [])
    same(holding(site.data("a"), b"planted-plaintext"), [])
    site.run("audit", "show", site.root / "a-audit", fails="needs its master key")
    (site.root / "new").write_text("6b" * 32)
    site.run("audit", "rewrap", site.root / "a-audit", *site.key, "--new-key", f"file:{site.root}/new")
    site.run("audit", "show", site.root / "a-audit", *site.key, fails="key")
    expect("over http" in site.run("audit", "show", site.root / "a-audit", "--audit-key", f"file:{site.root}/new"), "rewrap")


@case
def test_unlisted_columns_are_redacted(site):
    server = start(site)
    with Client(server) as client:
        sql(server, "create schema s", "create table s.u (id int, note text, password text)", "create table u (id int, a text, b text)",
            "create view v as table s.u")
        for text in ("insert into s.u values (1, 'shown1', 'hidden')", "insert into u values (1, '', 'shown2')",
                     "insert into v select 1, 'shown3', 'hidden'", "do $$begin insert into s.u values (1, 'shown4', 'hidden'); end$$",
                     "merge into s.u using v on false when not matched then insert values (1, 'shown5', 'hidden')",
                     "set search_path = s", "insert into u values (1, 'shown6', 'hidden')"):
            client.rows(text)
    server.stop()
    found = str(entries(site))
    same(([number for number in range(1, 7) if f"shown{number}" not in found], "hidden" in found), ([], False))


@case
def test_sql_cannot_change_it(site):
    server, directory = start(site), site.root / "a-audit"
    (site.root / "link").symlink_to(directory)
    sql(server, "create role ann login")
    with Client(server) as client:
        for text in ("set audit_dir = 'off'", "select set_config('audit_literals', 'off', false)",
                     "alter role ann set audit_dir = 'off'"):
            same(code(client, text), "55P02")
        expect(code(client, "alter system set audit_dir = 'off'"), "ALTER SYSTEM")
        for path in (next(directory.glob("*.audit")), directory / "new", site.root / "link/keys", f"{site.root}/a/../a-audit/x"):
            same(code(client, f"copy (select 1) to '{path}'"), "42501")
        same(code(client, f"copy (select 1 a, 2) to '{directory}/export' (partition_by a)"), "42501")
        same(code(client, f"copy (select 1) to '{directory}.csv'"), None)
        same(client.rows("select enabled, healthy, directory, keys_protected, checkpoint like 'dbaspot-audit-1:%' "
                         "from dbaspot.audit"), [["t", "t", str(directory), "f", "t"]])
    with Client(server, user="ann") as client:
        same(client.rows("select enabled, directory, checkpoint from dbaspot.audit"), [["t", None, None]])
    site.refuse_start("b", "--audit-dir", directory, fails="in use")
    site.refuse_start("b", "--audit-dir", site.data("b") / "audit", fails="outside the data directory")
    server.stop()
    same(len(having(entries(site), "copy (select 1)")), 5)
    server = site.start("a")
    expect("audit_dir is not set" in refusal(server)["M"], "a session without a log")
    server.stop()
    site.start("a", "--audit-dir", "off").stop()
    same(value(site.start("a"), "select enabled from dbaspot.audit"), "f")


@case
def test_user_command_is_audited(site):
    start(site).stop()
    command = ("user", "add", "ann", "--no-password", "--data", site.data("a"))
    site.run(*command, fails="audit_dir is not set")
    site.run(*command, "--audit-dir", site.root / "a-audit")
    same(one(entries(site), "CREATE ROLE ann")["outcome"], "committed")


@case
def test_cached_traversals(site):
    server = start(site)
    walk = "select * from cypher('g', $$ match (a)-[*]->(b) return count(*) $$) as (n int) -- "
    sql(server, "select create_graph('g')", "select * from cypher('g', $$ create ()-[:E]->() $$) as (n int)",
        walk + "loads", walk + "cached")
    server.stop()
    for turn in ("loads", "cached"):
        read = [name for _, _, access, name in accesses(one(entries(site), walk + turn)) if access == "read"]
        expect(any("_ag_label_edge" in name for name in read), f"{turn}: {read}")


@case
def test_work_stops_without_the_log(site):
    server, directory = start(site), site.root / "a-audit"
    with Client(server) as client, Client(server) as writer:
        client.rows("create table t (id int)")
        writer.rows("begin; insert into t values (1)")
        directory.rename(site.root / "away")
        wait_for(lambda: code(client, "insert into t values (2)") == "58030", "the refusal")
        same([code(client, "select 1"), code(writer, "commit"), code(writer, "rollback")], ["58030", "58030", None])
        same(refusal(server)["C"], "58030")
        (site.root / "away").rename(directory)
        wait_for(lambda: code(client, "select 1") is None, "the resumption")
        (ones, twos), = client.rows("select count(*) filter (where id = 1), count(*) filter (where id = 2) from t")
        same(client.rows("select healthy, failures from dbaspot.audit"), [["t", "1"]])
    server.stop()
    found = entries(site)
    same((ones, twos), ("0", str(sum(entry["outcome"] == "committed" for entry in having(found, "values (2)")))))
    expect(any(entry["event"] == "resume" for entry in found), "no entry of the outage")


@case
def test_embedded(site):
    environment = {"DBASPOT_AUDIT_DIR": str(site.root / "a-audit")}
    site.refuse_start("a", "--audit-dir", site.root / "a-audit", fails="needs a master key")
    environment["DBASPOT_AUDIT_KEY"] = "unprotected"
    result = subprocess.run([site.program, "shell", site.data("a"), "-c", "create table t as select 12345 as embedded"],
                            env=environment, capture_output=True, check=False)
    same(result.returncode, 0)
    found = entries(site)
    same([one(found, "as embedded")[key] for key in ("protocol", "outcome")], ["embedded", "committed"])
    expect("12345" not in texts(one(found, "as embedded"))[0], "a constant is kept by default")
    same([entry["protocol"] for entry in found if entry["event"] == "login"], ["embedded"])
    site.run("shell", site.data("a"), "-c", "table t", fails="audit_dir is not set", code=2)


@case
def test_standby_and_subscription(site):
    primary = start(site)
    sql(primary, "create table t (id int primary key)", "create publication p for table t")
    standby, subscriber = start(site, "b", "--standby-of", url(primary)), start(site, "c")
    sql(subscriber, "create table t (id int primary key)", f"create subscription s connection '{url(primary)}' publication p")
    sql(primary, "insert into t values (1)")
    for server in (standby, subscriber):
        wait_for(lambda server=server: value(server, "select count(*) from t as copy") == "1", "the row")
    subscriber.stop()
    (site.root / "a-audit").rename(site.root / "away")  # the next entry stays in the database
    with Client(standby) as reader, Client(primary) as client:
        if code(client, "insert into t values (2)") is None:
            wait_for(lambda: reader.rows("select count(*) from t") == [["2"]], "the second row")
    kill(primary)
    (site.root / "away").rename(site.root / "a-audit")
    site.run("promote", url(standby))
    rows = int(value(standby, "select count(*) from t"))
    standby.stop()
    expect(having(entries(site, "b"), "as copy"), "the standby's reads")
    commits = {e["commit"] for name in "ab" for e in having(entries(site, name), "insert into t") if "commit" in e}
    same(len(commits), rows)
    expect(any(e.get("protocol") == "replication" for e in entries(site)), "replication logins")
    expect(any(e.get("protocol") == "background" and "commit" in e and ("allowed", "postgres", "write", "public.t")
               in accesses(e) for e in entries(site, "c")), "the subscription's writes")


if __name__ == "__main__":
    wire.main()
