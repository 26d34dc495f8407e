#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The gateway: waking and suspending, choosing a branch, several gateways, launchers and metering.

    tests/bucket/gateway_test.py PROGRAM [TEST...]"""

import concurrent.futures
import contextlib
import datetime
import os
import random
import re
import signal
import socket
import ssl
import struct
import subprocess
import time

from stores import ROUNDS, SEED, Client, case, equal, error, expect, kill, sql, value, wait_for, wire

# isort: split
import login_test


class Gateway:
    def __init__(self, site, name, *flags, has_rivals=False):
        self.has_rivals = has_rivals
        self.directory = site.root / name
        self.log = site.root / f"{name}.log"
        place = () if "--launcher" in flags else ("--data", self.directory)
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [site.program, "gateway", "--object-store", site.store, "--listen", "127.0.0.1:0", *place, *map(str, flags)], stderr=log)
        site.servers.append(self)
        wait_for(lambda: "gateway listening" in self.text() or self.process.poll() is not None, "the gateway")
        self.port = int(re.search(r"gateway listening on 127.0.0.1:(\d+)", self.text())[1])

    def text(self):
        return self.log.read_text()

    def stop(self):
        """A server may fail only because another gateway's was first."""
        self.process.terminate()
        expect(self.process.wait(timeout=60) == 0 and "Sanitizer" not in self.text(), self.text())
        expect(self.has_rivals or "has failed" not in self.text(), self.text())


def on(gateway, branch, statement, **parameters):
    with Client(gateway, options=f"-c branch={branch}", **parameters) as client:
        return client.rows(statement)


def refusal(gateway, **parameters):
    try:
        Client(gateway, **parameters).close()
    except wire.Refused as refused:
        return refused.fields["C"]
    return None


def await_sleep(site, branch="main"):
    wait_for(lambda: site.branches()[branch]["state"] == "released", f"{branch} to sleep")


@case
def test_wake_and_suspend(site):
    gateway = Gateway(site, "g", "--suspend-after", "2s", "--branch", "main")
    sql(gateway, "create table t as select 1 as v", "select dbaspot_create_branch('dev')")
    on(gateway, "dev", "update t set v = 2")
    with Client(gateway) as idle, Client(gateway, options="-c branch=dev") as busy:
        busy.rows("select pg_advisory_lock(1)")
        equal(wire.error_of(idle.until_closed()), "57P01")
        await_sleep(site)
        wait_for(lambda: 'branch "main" is asleep' in gateway.text(), "the server's exit")
        busy.rows("begin; update t set v = 3; select pg_advisory_unlock(1)")
        time.sleep(3)
        busy.rows("commit")
    await_sleep(site, "dev")
    equal((sql(gateway, "table t"), on(gateway, "dev", "table t")), ([["1"]], [["3"]]))
    equal(refusal(gateway, options="-c branch=absent"), "42704")
    equal(refusal(gateway, options="-c branch=../x"), "42704")


@case
def test_no_commit_is_lost_at_a_suspension(site):
    """Clients of two gateways come just when the server goes to sleep."""
    first = site.open("first")
    sql(first, "create table t (k int)")
    first.stop()
    gateways = [Gateway(site, name, "--suspend-after", "100ms", "--wakes-per-second", "1000", has_rivals=True) for name in "gh"]

    def insert(number):
        chance, acknowledged = random.Random(SEED + number), []
        for key in range(number, 30 * ROUNDS, 3):
            time.sleep(chance.uniform(0, 0.6))
            with contextlib.suppress(EOFError, ConnectionError, wire.Refused), Client(chance.choice(gateways)) as client:
                state = wire.error_of(client.run(f"insert into t values ({key})"))
                expect(state in (None, "57P01"), state)
                acknowledged += [] if state else [key]
        return acknowledged
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        acknowledged = [key for keys in pool.map(insert, range(3)) for key in keys]
    for gateway in gateways:
        gateway.stop()
    expect(acknowledged, "no commit")
    equal(set(acknowledged) - {int(row[0]) for row in sql(site.open("last"), "table t")}, set())


def make_certificate(site):
    folder = site.root / "certificates"
    site.run("cert", "ca", folder)
    site.run("cert", "server", folder, "db.test", "dev.db.test", "main.db.test", "dev--ro.db.test")
    return folder / "server.db.test.crt", folder / "server.db.test.key"


def psql(gateway, host, options="", statement="show branch"):
    """Its output and its errors."""
    result = subprocess.run(["psql", "-XAtc", statement, f"hostaddr=127.0.0.1 host={host} port={gateway.port} user=postgres {options}"],
                            capture_output=True, text=True, check=False)
    return result.stdout.strip(), result.stderr


def expect_refusal(result, reason):
    expect(result[0] == "" and reason in result[1] and "alert" not in result[1], result)


@case
def test_tls_names_the_branch(site):
    certificate, key = make_certificate(site)
    gateway = Gateway(site, "g", "--domain", "db.test", "--branch", "main", "--", "--ssl-cert-file", certificate, "--ssl-key-file", key)
    equal(psql(gateway, "db.test", statement="select dbaspot_create_branch('dev')")[1], "")
    expect_refusal(psql(gateway, "absent.db.test", "sslmode=prefer"), 'branch "absent" does not exist')
    expect_refusal(psql(gateway, "x.dev.db.test", "sslmode=require"), "invalid branch name")
    expect_refusal(psql(gateway, "db.test", "sslmode=prefer options='-c branch=dev'"), "Put the branch in the host name")
    equal(refusal(gateway, options="-c branch=dev"), "28000")
    context = ssl.create_default_context(cafile=certificate.with_name("ca.crt"))

    def connect(host, **parameters):
        client = Client(gateway, start=False)
        client.send(wire.int32(8) + wire.int32(80877103))
        equal(client.socket.recv(1), b"S")
        client.socket = context.wrap_socket(client.socket, server_hostname=host)
        client.send(client.startup(**parameters))
        return client, wire.error_of(client.until_ready())
    for host, branch in (("dev.db.test", "dev"), ("dev--ro.db.test", "dev"), ("main.db.test", "main"), ("db.test", "main")):
        with connect(host)[0] as client:
            equal(client.rows("select branch, ssl, host(inet_client_addr()) from dbaspot.object_store, pg_stat_ssl where pid = pg_backend_pid()"),
                  [[branch, "t", "127.0.0.1"]])
    client, state = connect("main.db.test", options="-c branch=dev")
    client.close()
    expect(state, "the client has reached another branch than it asked for")


@case
def test_a_client_that_names_no_branch(site):
    """It may have meant any: without TLS its host name is not sent, and Java omits some under TLS too."""
    gateway = Gateway(site, "g")
    equal(value(gateway, "show branch"), "main")
    site.branch("create", "dev")
    equal(refusal(gateway), "28000")
    site.branch("reset", "dev")
    site.branch("drop", "dev")
    equal(value(gateway, "show branch"), "main")
    gateway.stop()
    certificate, key = make_certificate(site)
    gateway = Gateway(site, "g", "--domain", "db.test", "--", "--ssl-cert-file", certificate, "--ssl-key-file", key)
    equal(psql(gateway, "db.test"), ("main", ""))
    expect_refusal(psql(gateway, "dev.db.test", "sslsni=0"), "names no host")
    site.branch("create", "dev")
    expect_refusal(psql(gateway, "db.test"), "must name one of the branches")
    equal(psql(gateway, "dev.db.test"), ("dev", ""))


@case
def test_a_failed_wake_is_explained_under_tls(site):
    certificate, key = make_certificate(site)
    gateway = Gateway(site, "g", "--domain", "db.test", "--launcher", "false", "--tls-cert", certificate, "--tls-key", key, "--allow-plaintext")
    for options in ("sslmode=prefer", f"sslmode=verify-full sslrootcert={certificate.with_name('ca.crt')}", "sslmode=disable options='-c branch=main'"):
        expect_refusal(psql(gateway, "main.db.test", options), 'could not wake branch "main"')
    expect_refusal(psql(gateway, "main.db.test", "sslmode=disable"), "must name its branch")


@case
def test_cancel_and_authentication(site):
    rules = site.root / "hba"
    rules.write_text("local all all trust\nhost all postgres 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n")
    gateway = Gateway(site, "g", "--branch", "main", "--", "--hba-file", rules)
    sql(gateway, "create role clerk login password 'secret'", "select dbaspot_create_branch('dev')")
    equal(on(gateway, "dev", "select current_user", user="clerk", password="secret"), [["clerk"]])
    with Client(gateway, start=False) as client:
        client.send(client.startup(user="clerk"))
        equal(client.receive().body[:4], wire.int32(10))
    with Client(gateway, options="-c branch=dev") as client:
        client.send(wire.query("select pg_sleep(100)"))
        wait_for(lambda: on(gateway, "dev", "select count(*) from pg_stat_activity where query like 'select pg_sleep%'") == [["1"]], "the query")
        wire.cancel(gateway, client)
        equal(wire.error_of(client.until_ready()), "57014")


@case
def test_a_gateway_does_not_lend_its_account(site):
    gateway = Gateway(site, "g")
    equal(login_test.request(gateway), login_test.ADMITS)
    if os.geteuid() == 0:  # only root can take another account
        equal(login_test.request(gateway, login_test.OTHER_ACCOUNT), login_test.ASKS_PASSWORD)


@case
def test_each_branch_has_its_own_audit_log_and_archive(site):
    gateway = Gateway(site, "g", "--", "--audit-dir", site.root / "audit", "--audit-key", "unprotected", "--archive", site.root / "archives")
    sql(gateway, "select dbaspot_create_branch('dev')")
    equal(on(gateway, "dev", "show branch"), [["dev"]])
    gateway.stop()
    audits, archives = (sorted(os.listdir(site.root / name)) for name in ("audit", "archives"))
    first = int(audits[-1].removeprefix("main."))  # the store's first group
    equal([audits, archives], [[f"dev.{first + 1}", f"main.{first}"], ["dev", "main"]])


@case
def test_limits_and_garbage(site):
    gateway = Gateway(site, "g", "--max-servers", "1", "--branch", "main")
    sql(gateway, "select dbaspot_create_branch('dev')")
    equal(refusal(gateway, options="-c branch=dev"), "53300")
    chance = random.Random(SEED)
    for opening in (b"", b"\0", wire.int32(-1) * 4, wire.int32(1 << 30) * 4, b"GET / HTTP/1.1\r\n\r\n", b"\x16\x03\x01\xff\xff" + chance.randbytes(99),
                    *(wire.int32(40) + wire.int32(196608) + chance.randbytes(32) for _ in range(20))):
        with Client(gateway, start=False) as client:
            client.send(opening)
    equal(value(gateway, "select 1"), "1")


def crash_server(gateway):
    children = subprocess.run(["pgrep", "-P", str(gateway.process.pid)], capture_output=True, text=True, check=True).stdout.split()
    equal(len(children), 1)
    os.kill(int(children[0]), signal.SIGKILL)
    wait_for(lambda: "has failed" in gateway.text(), "the gateway to notice")


@case
def test_a_crashed_server_is_started_again(site):
    gateway = Gateway(site, "g")
    sql(gateway, "create table t as select 1 as v")
    crash_server(gateway)
    equal(value(gateway, "table t"), "1")
    gateway.log.write_text("")


@case
def test_a_crashed_server_needs_no_client_to_upload_and_sleep(site):
    gateway = Gateway(site, "g", "--suspend-after", "1s", "--look-interval", "50ms", has_rivals=True)
    with Client(gateway) as client:
        client.rows("listen keeps_it_awake")
        site.branch("create", "witness")  # by now the head has the server's address
        client.rows("create table t as select 1 as v")
        crash_server(gateway)
    wait_for(lambda: 'branch "main" is asleep' in gateway.text(), "its sleep")
    gateway.stop()
    equal(gateway.text().count('woke branch "main"'), 2)
    equal(value(site.open("a"), "table t"), "1")


def receive(connection, count):
    return connection.recv(count, socket.MSG_WAITALL)


def receive_packet(connection):
    length = receive(connection, 4)
    return length + receive(connection, int.from_bytes(length, "big") - 4)


@case
def test_a_greeting_holds_for_one_connection(site):
    """The server advertises a relay, which sees what the network would."""
    with socket.create_server(("127.0.0.1", 0)) as relay, contextlib.ExitStack() as stack:
        relay.settimeout(30)
        server = site.open("a", "--behind-gateway", "--advertise", f"127.0.0.1:{relay.getsockname()[1]}")
        gateway = Gateway(site, "g", "--launcher", "/bin/true")

        def connect(port):
            return stack.enter_context(socket.create_connection(("127.0.0.1", port), timeout=30))

        def ask(request):
            connection = connect(server.port)
            connection.sendall(request)
            return connection, receive(connection, 33)

        def answer(connection, greeting):
            connection.sendall(greeting)
            return receive(connection, 1)

        def relay_greeting():
            connect(gateway.port).sendall(struct.pack("!ii", 23, 3 << 16) + b"user\0postgres\0\0")
            near = stack.enter_context(relay.accept()[0])
            request = receive_packet(near)
            equal(len(request), 12)  # a length, a code and the branch's group
            far, challenge = ask(request)
            near.sendall(challenge)
            greeting = receive_packet(near)
            near.sendall(b"G")
            return far, request, greeting

        far, request, greeting = relay_greeting()
        equal(answer(ask(request)[0], greeting), b"E")
        equal(answer(connect(server.port), greeting), b"E")
        equal(answer(far, greeting), b"G")
        far, _, greeting = relay_greeting()
        equal(answer(far, greeting[:-2] + bytes([greeting[-2] ^ 1]) + greeting[-1:]), b"E")


@case
def test_launcher(site):
    launcher = site.root / "launch"
    launcher.write_text(f"#!/bin/sh\npod=$(mktemp -d {site.root}/pod.XXXXXX)\n({site.program} server --data $pod/data --branch $1"
                        f" --object-store {site.store} --commit-to store --behind-gateway --suspend-after 2s --listen 127.0.0.1:0"
                        f" && rm -r $pod) >>{site.root}/pods.log 2>&1 &\n")
    launcher.chmod(0o700)
    gateway = Gateway(site, "g", "--launcher", launcher)
    for count in "12":
        equal(value(gateway, "create table if not exists t (); insert into t default values; select count(*) from t"), count)
        wait_for(lambda: not list(site.root.glob("pod.*")), "the server to end, and its disk to go")


@case
def test_expiry_wakes_a_branch(site):
    gateway = Gateway(site, "g", "--suspend-after", "2s", "--look-interval", "200ms", "--", "--retention-interval", "80ms")
    sql(gateway, "create table t (at timestamptz) with (expire_column = at, expire_after = '4 seconds'); insert into t values (now())")
    wait_for(lambda: gateway.text().count('branch "main" is asleep') >= 2, "a second sleep")
    gateway.stop()
    equal(value(site.open("a", "--retention-interval", "1d"), "select count(*) from t"), "0")


@case
def test_a_scheduled_job_wakes_a_branch(site):
    gateway = Gateway(site, "g", "--suspend-after", "1s", "--look-interval", "200ms")
    sql(gateway, "create table t (); create extension pg_cron; select cron.schedule('6 seconds', 'insert into t default values')")
    wait_for(lambda: gateway.text().count('branch "main" is asleep') >= 2, "a second sleep")
    gateway.stop()
    equal(value(site.open("a", "--cron-launch-active-jobs=off"), "select count(*) > 0 from t"), "t")


@case
def test_usage(site):
    server = site.open("a")
    sql(server, "select dbaspot.create_tenant('acme'), dbaspot.create_tenant('other')", "alter role acme login", "create database acme owner acme")
    with Client(server, user="acme", database="acme") as client:
        client.rows("create table t as select g, md5(g::text) from generate_series(1, 20000) g; table t")
    server.stop()
    server = site.open("b")
    with Client(server, user="acme", database="acme") as client:
        equal(client.rows("select tenant, sum(sent_bytes) > 640000, sum(cpu_seconds) > 0 from dbaspot.metering group by 1"), [["acme", "t", "t"]])
    equal(value(server, "select sum(sent_bytes) > 640000 and sum(awake_seconds) > 0 from dbaspot.metering where tenant is null"), "t")
    sql(server, "create role clerk login")
    equal(error(server, "table dbaspot.object_store", user="clerk"), "42501")
    with Client(server, user="clerk") as client:
        equal(client.rows("table dbaspot.metering"), [])


@case
def test_usage_counts_rows_that_are_only_in_the_log(site):
    """20,000 hashes cannot be compressed below 16 bytes each."""
    load = "insert into t select md5(random()::text) from generate_series(1, 20000)"
    server = site.open("a")
    sql(server, "create table t (v text)", load)
    size = "select stored_bytes from dbaspot.metering where tenant is null order by day desc limit 1"
    wait_for(lambda: int(value(server, size)) > 320000, "the size of the log")
    sql(server, "checkpoint")
    expect(320000 < int(value(server, size)) <= site.collect()["branches"][0]["live_bytes"], "the log is counted beside its files")


@case
def test_usage_begins_anew_with_a_branch(site):
    """All three tenants get the same oid."""
    site.open("a").stop()
    for tenant, commands in (("acme", ["create"]), ("beta", ["reset"]), ("gamma", ["drop", "create"])):
        for command in commands:
            site.branch(command, "dev")
        server = site.open(tenant, "--branch", "dev")
        sql(server, f"select dbaspot.create_tenant('{tenant}')", f"alter role {tenant} login", f"create database {tenant} owner {tenant}")
        with Client(server, user=tenant, database=tenant) as client:
            equal(client.rows("select tenant, sum(sent_bytes) < 500000 from dbaspot.metering group by 1"), [[tenant, "t"]])
            client.rows("select repeat('x', 1000000)")
        server.stop()


def add_tenant(server, name):
    sql(server, f"select dbaspot.create_tenant('{name}')", f"alter role {name} login", f"create database {name} owner {name}")
    return value(server, f"select '{name}'::regrole::oid")


def use_a_megabyte(server, tenant):
    """Returns what the tenant was shown before."""
    with Client(server, user=tenant, database=tenant) as client:
        shown = client.rows("select tenant, round(sum(sent_bytes) / 1e6) from dbaspot.metering group by 1")
        client.rows("select repeat('x', 1000000)")
    return shown


@case
def test_usage_outlasts_a_rewind(site):
    """One tenant stays. The other is lost, and its successor gets its name and its oid."""
    server = site.open("a")
    add_tenant(server, "acme")
    server.stop()
    server, oids = site.open("a"), set()
    for turn in range(3):
        moment = value(server, "select clock_timestamp()")
        oids.add(add_tenant(server, "beta"))
        equal([use_a_megabyte(server, tenant) for tenant in ("acme", "beta")], [[["acme", str(turn)]], [["beta", "0"]]])
        server.stop()
        for _ in range(1 + turn):  # no server opens the states in between
            site.branch("reset", "main", "--from", "main", "--at", moment)
        server = site.open("a")
    equal(len(oids), 1)
    equal(sql(server, "select left(tenant, 7), round(sum(sent_bytes) / 1e6) from dbaspot.metering group by tenant order by 1"),
          [["acme", "3"], *[["unknown", "1"]] * 3, [None, "6"]])


@case
def test_waiting_is_not_metered_as_cpu_time(site):
    """Expiry runs outside the pool of query threads. Its trigger sleeps for longer than the server computes for the tenant."""
    server = site.open("a", "--retention-interval", "100ms")
    sql(server, "select dbaspot.create_tenant('acme')", "alter role acme login", "create database acme owner acme")
    with Client(server, user="acme", database="acme") as client:
        client.rows("create table t (at date) with (expire_column = at, expire_after = '1 day');"
                    "create function nap() returns trigger language plpgsql as $$begin perform pg_sleep(2); return old; end$$;"
                    "create trigger nap before delete on t for each row execute function nap(); insert into t values ('2000-01-01')")
        client.rows("select pg_sleep(2)")
        wait_for(lambda: client.rows("table t") == [], "the expiry")
    equal(value(server, "select sum(cpu_seconds) < 1.5 from dbaspot.metering where tenant = 'acme'"), "t")


@case
def test_expiry_wakes_a_branch_that_nobody_has_opened(site):
    server = site.open("a", "--retention-interval", "10ms")
    sql(server, "create table t (at timestamptz) with (expire_column = at, expire_after = '1 day')", "select dbaspot_create_branch('by-sql')")
    server.stop()
    site.branch("create", "by-command")
    gateway = Gateway(site, "g", "--suspend-after", "2s", "--look-interval", "200ms")
    wait_for(lambda: all(branch["state"] != "new" for branch in site.branches().values()), "the wakes")
    gateway.stop()


@case
def test_a_server_that_is_stopped_while_it_starts_has_not_failed(site):
    site.open("a").stop()
    rules = site.root / "rules"
    os.mkfifo(rules)  # the server waits to open it
    gateway = Gateway(site, "g", "--wake-timeout", "3s", "--", "--hba-file", rules)
    with contextlib.suppress(wire.Refused):
        on(gateway, "main", "select 1")
    gateway.stop()
    expect("is asleep" in gateway.text() and "woke branch" not in gateway.text(), gateway.text())


@case
def test_a_branch_is_woken_for_the_expiry_of_its_own_time(site):
    server = site.open("a", "--retention-interval", "10ms")
    sql(server, "create table t (at timestamptz) with (expire_column = at, expire_after = '1 day')")
    moment = value(server, "select clock_timestamp()")
    server.stop()
    server = site.open("a")
    sql(server, "alter table t reset (expire_column, expire_after)")
    server.stop()
    site.branch("create", "now", "--at", f"{datetime.datetime.now(datetime.UTC):%F %T.%f}")
    site.branch("create", "then", "--at", moment)
    gateway = Gateway(site, "g", "--look-interval", "100ms")
    wait_for(lambda: 'woke branch "then"' in gateway.text(), "the wake")
    gateway.stop()
    equal([site.branches()["now"]["state"], gateway.text().count("woke branch")], ["new", 1])


READING = "-c default_transaction_read_only=on"
TO_DISK = ("--commit-to", "disk")


def node_of(client):
    return client.rows("select dbaspot_cluster_node()")[0][0]


def await_reader(gateway, other_than="1"):
    found = []

    def look():
        client = Client(gateway, options=READING)
        if node_of(client) not in other_than:
            found.append(client)
        else:
            client.close()
        return found
    wait_for(look, "a reader")
    return found[0]


@case
def test_readers_come_and_go_with_the_load(site):
    site.run("gateway", "--object-store", site.store, "--data", site.root / "g", "--max-readers", 2, fails="--commit-to disk")
    gateway = Gateway(site, "g", "--max-readers", 2, "--quiet-after", "2s", "--suspend-after", "5s", "--", "--threads", 1, *TO_DISK)
    sql(gateway, "create table t as select 0 as v")
    spin = wire.query("select count(*) from t, generate_series(1, 10000000000000)")
    with Client(gateway) as writer, Client(gateway, options=READING) as first:
        writer.rows("listen keeps_it_awake")
        equal(node_of(first), "1")
        first.send(spin)
        with await_reader(gateway) as second:
            for turn in range(1, 30):
                writer.rows("update t set v = v + 1")
                equal(second.rows("select v, dbaspot_cluster_node() from t"), [[str(turn), "2"]])
            second.send(spin)
            with await_reader(gateway, "12") as third:
                equal(third.rows("table t"), [["29"]])
            for client in (first, second):
                wire.cancel(gateway, client)
                equal(wire.error_of(client.until_ready()), "57014")
        first.close()
        wait_for(lambda: writer.rows("select count(*) from dbaspot.nodes") == [["1"]], "the readers' end")
    await_sleep(site)
    wait_for(lambda: not any((gateway.directory / "readers").iterdir()), "the removal of their directories")
    equal(sql(gateway, "update t set v = v + 1 returning v"), [["30"]])
    gateway.stop()
    equal(value(site.open("alone"), "table t"), "30")


@case
def test_the_load_of_writers_starts_no_reader(site):
    gateway = Gateway(site, "g", "--max-readers", 1, "--", "--threads", 1, *TO_DISK)
    with Client(gateway) as writer:
        Client(gateway, options=READING).close()
        time.sleep(2)  # the gateway looks once a second
        before = gateway.text().count("starting reader")
        equal(wire.error_of(writer.run("set statement_timeout = '4s'; select count(*) from generate_series(1, 10000000000000)")), "57014")
    equal(gateway.text().count("starting reader"), before)


@case
def test_a_server_with_readers_survives_a_crash_and_a_reset(site):
    gateway = Gateway(site, "g", "--min-readers", 1, "--max-readers", 1, "--branch", "main", "--", *TO_DISK, has_rivals=True)
    sql(gateway, "create table t as select 1 as v", "select dbaspot_create_branch('before')", "update t set v = 2")
    await_reader(gateway).close()
    children = []
    for task in os.listdir(f"/proc/{gateway.process.pid}/task"):
        with contextlib.suppress(OSError), open(f"/proc/{gateway.process.pid}/task/{task}/children") as more:
            children += more.read().split()
    for pid in set(children):
        os.kill(int(pid), signal.SIGKILL)
    wait_for(lambda: gateway.text().count("has failed") == 2, "the crash")
    with await_reader(gateway) as reader:
        equal(reader.rows("table t"), [["2"]])
    site.branch("reset", "main", "--from", "before")
    equal(value(gateway, "table t"), "1")
    with await_reader(gateway) as reader:
        equal(reader.rows("table t"), [["1"]])


@case
def test_a_reader_is_sent_to_where_a_restarted_server_is(site):
    """The launcher only notes where a reader should join, so the first one is still awaited when the server crashes."""
    launcher, joins, secret = site.root / "launch", site.root / "joins", site.root / "secret"
    secret.write_text("ab" * 32)
    secret.chmod(0o600)
    joins.touch()
    launcher.write_text(f'#!/bin/sh\necho "$2" >>{joins}\n')
    launcher.chmod(0o700)
    flags = ("--behind-gateway", "--cluster-listen", "127.0.0.1:0", "--cluster-secret-file", secret)
    gateway = Gateway(site, "g", "--launcher", launcher, "--min-readers", 1, "--max-readers", 1)
    addresses = []
    for _ in range(2):
        server = site.open("a", *flags)
        wait_for(lambda server=server: "accepting cluster nodes" in server.text(), "the server's address")
        addresses.append(re.findall(r"accepting cluster nodes on (\S+)", server.text())[-1])
        started = time.monotonic()
        with Client(gateway, options=READING):
            wait_for(lambda: addresses[-1] in joins.read_text().split(), "a reader's launch")
        expect(time.monotonic() - started < 20, "the gateway has waited for the earlier reader")
        kill(server)
    equal(joins.read_text().split()[:2], addresses)


if __name__ == "__main__":
    wire.main()
