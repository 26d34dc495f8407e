#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A server whose S3 store fails, stalls and loses answers. A proxy makes the faults. Behind it is the model of S3 in
tests/backup/cloud.py, or with SEAWEEDFS=1 a delay of 30 ms and SeaweedFS.

    tests/bucket/faults_test.py PROGRAM [TEST...]"""

import concurrent.futures
import contextlib
import functools
import hashlib
import http.server
import itertools
import os
import random
import re
import signal
import subprocess
import sys
import threading
import time

import large_items
from stores import ROUNDS, SEED, TESTS, Client, Workload, case, equal, error, expect, kill, sql, status, stored, value, wait_for, wire

sys.path.append(str(TESTS / "shard"))

import cloud  # isort: skip
import s3_test  # isort: skip
import sharded  # isort: skip

PASS, REFUSE, DROP_REQUEST, DROP_ANSWER, IGNORE_CONDITION, OVERLAP, THROTTLE, FORBID = range(8)  # only the last is not retried
STATUSES = {REFUSE: 503, DROP_REQUEST: 503, OVERLAP: 409, THROTTLE: 429, FORBID: 403}
DELAY = 0.03 if os.environ.get("SEAWEEDFS") else 0


class Relay(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def forward(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        fault = self.server.choose(self)
        self.server.flows.wait()
        time.sleep(DELAY)
        status_code, etag, answer = (STATUSES[fault], None, b"") if fault in STATUSES else s3_test.request(
            self.server.target, self.command, self.path, body, dict(self.headers))
        if fault in (DROP_REQUEST, DROP_ANSWER):
            self.close_connection = True
            return
        self.send_response(200 if fault == IGNORE_CONDITION and status_code == 412 else status_code)
        self.send_header("Content-Length", str(len(answer)))
        self.send_header("ETag", etag or '"none"')
        self.end_headers()
        self.wfile.write(answer)

    def __getattr__(self, name):
        if name.startswith("do_"):
            return self.forward
        raise AttributeError(name)

    def log_message(self, *_):
        pass


class Proxy(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, target):
        super().__init__(("127.0.0.1", 0), Relay)
        self.target, self.flows, self.choose = target, threading.Event(), lambda request: PASS
        self.flows.set()

    def handle_error(self, request, client_address):
        pass  # a client has hung up


def behind_proxy(test):
    @case
    @functools.wraps(test)
    def run(site):
        with contextlib.ExitStack() as stack:
            model = stack.enter_context(cloud.running(site.root))
            if os.environ.get("SEAWEEDFS"):
                port, site.store = stack.enter_context(s3_test.seaweedfs(site.root / "weed"))["s3.port"], "s3://backups/a b"
                os.environ.update(AWS_ACCESS_KEY_ID=s3_test.KEY_ID, AWS_SECRET_ACCESS_KEY=s3_test.SECRET)
            else:
                port, site.store, model.page_keys = model.server_port, "s3://bucket/a b", 7
                os.environ.update(model.static_keys())
            proxy = stack.enter_context(Proxy(port))
            threading.Thread(target=proxy.serve_forever, args=(0.05,), daemon=True).start()
            stack.callback(proxy.shutdown)
            stack.callback(proxy.flows.set)
            os.environ["AWS_ENDPOINT_URL"] = f"http://127.0.0.1:{proxy.server_port}"
            proxy.model = model
            test(site, proxy)
            for server in site.servers:
                if server.process.returncode is None:
                    server.stop()
    return run


def open_past(site, proxy, name, *flags):
    """A server whose requests do not go through the proxy."""
    site.servers.append(wire.Server(site.program, "--object-store", site.store, *flags, directory=str(site.data(name).parent),
                                    before=("env", f"AWS_ENDPOINT_URL=http://127.0.0.1:{proxy.target}")))
    return site.servers[-1]


def make_flaky(proxy):
    """No request fails twice in a row, so retries hide every fault."""
    chance, failed = random.Random(SEED), set()

    def choose(request):
        name = request.command + request.path
        if name in failed or chance.randrange(12):
            failed.discard(name)
            return PASS
        failed.add(name)
        return chance.choice((REFUSE, DROP_REQUEST, DROP_ANSWER, DROP_ANSWER))
    proxy.choose = choose


@behind_proxy
def test_flaky_store(site, proxy):
    """A lost answer must not be taken for another owner."""
    make_flaky(proxy)
    flags = ("--commit-to", "store", "--object-store-cache-size", "1MB", "--force")
    server = site.open("a", *flags)
    work = Workload(server)
    for turn in range(2 * ROUNDS):
        work.load(server)
        for _ in range(4):
            work.step(server)
        sql(server, f"select dbaspot_create_branch('b{turn}')", "select dbaspot_forget_history()")
        kill(server)
        site.lose("a")
        server = site.open("a", *flags)
        equal(sql(server, work.QUERY), work.expected())
    server.stop()
    equal(site.export("plain", "--branch", f"b{turn}"), site.checksum("a"))


@behind_proxy
def test_shards_move_in_a_flaky_store(site, proxy):
    """Beside kills and constant collection. The table moves to and fro between sets of one replica and of three."""
    make_flaky(proxy)
    chance = random.Random(SEED)
    summary = "SELECT count(*), count(*) FILTER (WHERE v = md5(k::text)) FROM s"
    flags = ("--object-store", site.store, "--object-store-cache-size", "1MB", "--history-retention", "0", "--cluster-election-timeout", "2s",
             "--object-store-checkpoint-interval", "2s", "--object-store-collect-interval", "3s")
    with sharded.ShardedCluster(site.program, flags=flags) as cluster:
        cluster.leader().rows("CREATE TABLE s (k int PRIMARY KEY, v text) WITH (shards = 2, replicas = 1)")
        cluster.rows("INSERT INTO s SELECT g, md5(g::text) FROM generate_series(1, 30000) g ON CONFLICT DO NOTHING")
        cluster.rows("VACUUM s")
        turns = 4 if DELAY else ROUNDS
        for turn in range(1, turns + 1):
            replicas = 3 if turn % 2 else 1
            cluster.rows(f"ALTER TABLE s SET (replicas = {replicas})")
            cluster.rows(f"UPDATE s SET v = 'new' WHERE k = {turn}")
            time.sleep(chance.random())
            cluster.restart(chance.choice(cluster.nodes))
            cluster.await_shards(f"bool_and(cardinality(replicas) = {replicas})")
            equal(cluster.rows(summary), [["30000", str(30000 - turn)]])
        cluster.await_health()
        cluster.rows("SELECT dbaspot_create_branch('moved')")
    proxy.choose = lambda request: PASS
    server = site.open("a", "--branch", "moved")
    sql(server, "select dbaspot_collect_objects()", "select dbaspot_drop_branch('main')", "select dbaspot_collect_objects()")
    equal(sql(server, summary), [["30000", str(30000 - turns)]])


@behind_proxy
def test_a_set_drops_its_history_while_a_branch_reads_the_heads(site, proxy):
    """Only the command goes through the proxy, which holds back its first look at the set's head."""
    flags = ("--object-store", site.store, "--history-retention", "0", "--object-store-checkpoint-interval", "200ms")
    through_proxy, heads, may_go = os.environ["AWS_ENDPOINT_URL"], set(), threading.Event()

    def choose(request):
        if "/heads/" in request.path:
            heads.add(request.path)
        if len(heads) > 1:
            may_go.wait()
        return PASS
    os.environ["AWS_ENDPOINT_URL"] = f"http://127.0.0.1:{proxy.target}"
    with sharded.ShardedCluster(site.program, size=1, flags=flags) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        cluster.rows("CREATE TABLE s (k int PRIMARY KEY) WITH (shards = 1); INSERT INTO s VALUES (1)")
        cluster.rows("SELECT dbaspot_create_branch('early')")
        os.environ["AWS_ENDPOINT_URL"], proxy.choose = through_proxy, choose
        creation = pool.submit(site.branch, "create", "late")
        try:
            wait_for(lambda: len(heads) > 1, "the request")
            cluster.rows("INSERT INTO s VALUES (2)")
            cluster.rows("SELECT dbaspot_create_branch('between')")
            cluster.rows("CHECKPOINT; SELECT dbaspot_forget_history()")
        finally:
            may_go.set()
        creation.result()
    for branch, count in (("early", "1"), ("late", "2")):
        equal(sql(site.open(branch, "--branch", branch), "select count(*) from s"), [[count]])


@behind_proxy
def test_outage_with_commits_to_the_disk(site, proxy):
    server = site.open("a")
    work = Workload(server)
    work.load(server)
    sql(server, "create table hot (v int)")
    server.stop()
    server = site.open("b", "--commit-to", "disk")
    proxy.flows.clear()
    sql(server, "insert into hot values (1)")
    with Client(server) as client:
        client.rows("set statement_timeout = 300")
        equal(wire.error_of(client.run(work.QUERY)), "57014")
        equal(client.rows("table hot"), [["1"]])
    proxy.choose = lambda request: REFUSE
    proxy.flows.set()
    equal(error(server, work.QUERY), "58030")
    sql(server, "insert into hot values (2)")
    wait_for(lambda: status(server, "error"), "the view to show the error")
    proxy.choose = lambda request: PASS
    wait_for(lambda: error(server, work.QUERY) is None and not status(server, "error"), "the recovery")
    stored(server)
    kill(server)
    server = site.open("c", "--force")
    equal((sql(server, work.QUERY), value(server, "select sum(v) from hot")), (work.expected(), "3"))


@behind_proxy
def test_an_owner_that_is_cut_off_gives_way(site, proxy):
    old = site.open("a", "--commit-to", "store")
    sql(old, "create table t as select 1 as v")
    site.refuse("b", "--commit-to", "store", fails="another server")
    proxy.flows.clear()
    equal(error(old, "update t set v = 2"), "08007")
    equal(error(old, "table t"), "58030")
    new = open_past(site, proxy, "b", "--commit-to", "store")
    sql(new, "update t set v = v + 10")
    proxy.flows.set()
    equal(old.process.wait(timeout=60), 1)
    new.stop()
    equal(value(site.open("c"), "table t"), "11")


@behind_proxy
def test_an_overtaken_server_begins_no_iceberg_round(site, proxy):
    """It cannot read its head, so it does not learn of its successor. It has a row to publish, and a last round when it stops."""
    old, writes = site.open("a", "--commit-to", "store"), []
    sql(old, "create table t with (iceberg) as select 1 as v", "select dbaspot_iceberg_publish('t')")
    proxy.choose = lambda request: FORBID if "/iceberg/" in request.path else PASS
    sql(old, "insert into t values (2)")
    proxy.choose = lambda request: FORBID
    open_past(site, proxy, "b", "--force")
    wait_for(lambda: any("iceberg" in line and "has not confirmed" in line for line in old.text().splitlines()), "a refused round")

    def choose(request):
        if request.command != "GET" and "/iceberg/" in request.path:
            writes.append(request.path)
        if "/usage/" in request.path:  # that record follows the last round
            proxy.choose = lambda request: PASS
        return FORBID if "/heads/" in request.path else PASS
    proxy.choose = choose
    old.process.terminate()
    equal((old.process.wait(timeout=60), writes), (1, []))


def insert_some(server, keys, acknowledged):
    with contextlib.suppress(OSError, EOFError, wire.Refused), Client(server) as client:
        for statement in ("", "checkpoint", "select dbaspot_forget_history()"):
            client.run(statement)
            key = next(keys)
            if wire.error_of(client.run(f"insert into t values ({key})")) is None:
                acknowledged.add(key)


def overtake(site, proxy, step, keys, acknowledged):
    """Holds back one request of a server, while another takes the branch by force and commits. False: it makes no such request."""
    flags = ("--commit-to", "store", "--force")
    counter, is_held, may_go, rivals = itertools.count(), threading.Event(), threading.Event(), []

    def choose(_):
        if next(counter) == step:
            is_held.set()
            may_go.wait()
        return PASS

    def run_slow():
        with contextlib.suppress(wire.Failed):
            rivals.append(site.open(f"slow{step}", *flags))
            insert_some(rivals[-1], keys, acknowledged)
    proxy.choose = choose
    slow = threading.Thread(target=run_slow)
    slow.start()
    try:
        wait_for(lambda: is_held.is_set() or not slow.is_alive(), "the request")
        had_step, count = is_held.is_set(), len(acknowledged)
        with contextlib.suppress(wire.Failed):
            fast = open_past(site, proxy, f"fast{step}", *flags)
            insert_some(fast, keys, acknowledged)
            may_go.set()
            slow.join()
            insert_some(fast, keys, acknowledged)
        expect(len(acknowledged) > count, f"nobody could commit at step {step}")
    finally:
        may_go.set()
        slow.join()
        for server in site.servers:
            kill(server)
    return had_step


def kill_at(site, proxy, step, keys, acknowledged):
    """Kills a server during one request, which still arrives. It starts again with its disk, at every other step after a rival has
    taken the branch by force and committed. False: it makes no such request."""
    flags, pid_file, counter, is_killed = ("--commit-to", "store"), site.root / "pid", itertools.count(), threading.Event()

    def choose(_):
        if next(counter) == step:
            is_killed.set()
            os.kill(int(pid_file.read_text()), signal.SIGKILL)
        return PASS
    proxy.choose = choose
    with contextlib.suppress(wire.Failed):
        site.servers.append(wire.Server(site.program, "--object-store", site.store, *flags, "--force", directory=str(site.data(f"s{step}").parent),
                                        before=("sh", "-c", 'echo $$ >"$0"; exec "$@"', str(pid_file))))
        insert_some(site.servers[-1], keys, acknowledged)
    proxy.choose = lambda request: PASS
    kill(site.servers[-1])
    for name in (f"rival{step}", f"s{step}")[step % 2:]:
        server, count = open_past(site, proxy, name, *flags, "--force"), len(acknowledged)
        insert_some(server, keys, acknowledged)
        kill(server)
        expect(len(acknowledged) > count, f"{name} could not commit at step {step}")
    return is_killed.is_set()


def at_each_step(site, proxy, disturb, stride):
    """With SOAK=1 the stride is 1. Each step has a store of its own, since the requests of a start grow with the files."""
    keys, location, stride = itertools.count(), site.store, 1 if ROUNDS > 1 else stride
    for step in itertools.count(SEED % stride, stride):
        site.store, acknowledged = f"{location}/{step}", set()
        server = open_past(site, proxy, f"first{step}", "--commit-to", "store")
        sql(server, "create table t (k int primary key)")
        kill(server)
        had_step = disturb(site, proxy, step, keys, acknowledged)
        server = open_past(site, proxy, f"last{step}", "--force")
        equal((step, acknowledged - {int(row[0]) for row in sql(server, "table t")}), (step, set()))
        if not had_step:
            break
        kill(server)
    print(f"there is no request {step}")
    proxy.choose = lambda request: PASS
    server.stop()
    site.checksum(f"last{step}")


@behind_proxy
def test_owners_overtake_each_other_at_every_request(site, proxy):
    at_each_step(site, proxy, overtake, 11)


@behind_proxy
def test_an_owner_is_killed_at_every_request(site, proxy):
    at_each_step(site, proxy, kill_at, 23)


@behind_proxy
def test_of_competing_servers_one_wins(site, _):
    site.open("first").stop()
    rivals = [subprocess.Popen([site.program, "server", "--data", site.data(f"r{i}"), "--listen", "127.0.0.1:0", "--object-store", site.store],
                               stderr=subprocess.DEVNULL) for i in range(4)]
    try:
        wait_for(lambda: [rival.poll() for rival in rivals].count(1) == 3, "three to give up")
        wait_for(lambda: site.branches()["main"]["state"] == "open", "the winner")
        equal([rival.poll() for rival in rivals].count(None), 1)
    finally:
        for rival in rivals:
            rival.kill()
            rival.wait()


@behind_proxy
def test_loads_wait_for_a_slow_store(site, proxy):
    """The first file exceeds what may wait for an upload, and takes longer than a writer waits for a store that hangs."""
    load = "create table {} with (compression = none) as select repeat(md5(k::text), {}) from generate_series(1, 150000) k"
    server = site.open("a", "--object-store-cache-size", "1MB", "--row-group-rows", "61440", "--autovacuum=off")

    def choose(request):
        if request.command == "PUT" and "partNumber" in request.path:
            time.sleep(2.5)
        return PASS
    proxy.choose = choose
    sql(server, load.format("a", 11), load.format("b", 1))
    expect(int(status(server, "stored_bytes")) > 40000000, "the second load has not waited")
    proxy.choose = lambda request: PASS


@behind_proxy
def test_a_straggling_write_is_repeated(site, proxy):
    """One write of the head, and one of a segment, are held back until their commits have been acknowledged."""
    server, may_go = site.open("a"), threading.Event()
    sql(server, "create table t (v text)")
    try:
        for folder, count in (("/heads/", 1), ("/log/", 3000)):
            held = []

            def choose(request, folder=folder, held=held):
                if request.command == "PUT" and folder in request.path and not held:
                    held.append(request.path)
                    may_go.wait()
                return PASS
            proxy.choose = choose
            sql(server, f"insert into t select md5(random()::text) from generate_series(1, {count})")
            equal(len(held), 1)
    finally:
        may_go.set()
    kill(server)
    equal(value(site.open("b", "--force"), "select count(*) from t"), "3001")


@behind_proxy
def test_overlapping_requests_are_no_lost_race(site, proxy):
    server, conflicts = site.open("a"), []

    def choose(request):
        if request.command == "PUT" and "/states/" in request.path and len(conflicts) < 3:
            conflicts.append(request.path)
            return OVERLAP
        return PASS
    proxy.choose = choose
    sql(server, "create table t with (iceberg) as select 1 as v", "select dbaspot_iceberg_publish('t')")
    equal((len(conflicts), "another server" in server.text()), (3, False))


@behind_proxy
def test_a_store_that_takes_one_write_of_an_object_in_a_second(site, proxy):
    """After the first refusal the commits share writes, and none is refused again."""
    server, written, refusals = site.open("a"), [0], []
    sql(server, "create table t (k int)")

    def choose(request):
        if request.command != "PUT" or "/heads/" not in request.path:
            return PASS
        if time.monotonic() < written[0] + 1:
            refusals.append(request.path)
            return THROTTLE
        written[0] = time.monotonic()
        return PASS
    proxy.choose = choose
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda key: sql(server, f"insert into t values ({key})"), range(24)))
    equal((len(refusals), value(server, "select count(*) from t")), (1, "24"))
    proxy.choose = lambda request: PASS
    kill(server)


def ask_s3(site, query, body=""):
    """With a body it is a PUT."""
    options = ("--header", f"x-amz-content-sha256: {hashlib.sha256(body.encode()).hexdigest()}",
               *(("--request", "PUT", "--header", "content-type: application/xml", "--data", body) if body else ()))
    bucket, keys = site.store.split("/")[2], f"{os.environ['AWS_ACCESS_KEY_ID']}:{os.environ['AWS_SECRET_ACCESS_KEY']}"
    token = ("--header", f"x-amz-security-token: {os.environ['AWS_SESSION_TOKEN']}") if "AWS_SESSION_TOKEN" in os.environ else ()
    return subprocess.run(["curl", "--silent", "--show-error", "--fail-with-body", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", keys, *token,
                           *options, f"{os.environ['AWS_ENDPOINT_URL']}/{bucket}/{query}"], capture_output=True, check=True).stdout


def turn_versioning_on(site, proxy):
    os.environ["AWS_ENDPOINT_URL"], proxy.model.page_keys = f"http://127.0.0.1:{proxy.target}", 1000
    ask_s3(site, "?versioning=", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")


def old_versions(site):
    """The keys of the old versions and delete markers in the database's folders, apart from the running server's head."""
    listing = ask_s3(site, "?prefix=a&versions=").decode()
    return [key for kind, entry in re.findall("<(Version|DeleteMarker)>(.*?)</\\1>", listing, re.S)
            for key in re.findall("<Key>(.*?/(?:objects|log)/.*?)</Key>", entry) if kind == "DeleteMarker" or "<IsLatest>false" in entry]


@behind_proxy
def test_collection_deletes_old_versions(site, proxy):
    turn_versioning_on(site, proxy)
    server = site.open("a")
    sql(server, "create table t as select generate_series(1, 3) as k", "checkpoint", "delete from t where k = 1", "vacuum (erase)",
        "select dbaspot_forget_history()")
    equal((sql(server, "select name from dbaspot.erasure where not erased"), old_versions(site)), ([], []))
    server.stop()
    site.collect()
    listing = ask_s3(site, "?prefix=a&versions=").decode()
    equal(len(re.findall("<Key>[^<]*/heads/", listing)), 1)
    equal(value(site.open("b"), "select count(*) from t"), "2")


@behind_proxy
def test_an_erasure_lists_versions_that_cannot_be_deleted(site, proxy):
    if DELAY:
        return  # it needs the model's locks
    turn_versioning_on(site, proxy)
    model, pending = proxy.model, "select kind from dbaspot.erasure where not erased"
    model.page_keys = 3
    server = site.open("a")
    sql(server, "create table t with (compression = none) as select 'secret' || g as v from generate_series(1, 3) g", "checkpoint")
    locked = {key for key in model.objects if "/objects/" in key}
    model.revoked.update(locked)
    sql(server, "delete from t", "vacuum (erase)", "select dbaspot_forget_history()")
    equal(sql(server, pending), [["history"]])
    expect(locked - set(model.objects), "a locked version has taken the place of its delete marker")
    model.revoked.clear()
    sql(server, "select dbaspot_collect_objects()")
    equal(sql(server, pending), [])
    equal([key for key, versions in model.versions.items() if any(b"secret" in (data or b"") for _, _, data in versions)], [])


@behind_proxy
def test_a_store_without_conditions_is_refused(site, proxy):
    proxy.choose = lambda request: IGNORE_CONDITION
    site.refuse("a", fails="condition")


@behind_proxy
def test_an_interrupted_move_loses_nothing(site, proxy):
    server = site.start("a")
    work = Workload(server)
    work.load(server)
    server.stop()
    before, is_uploading = site.checksum("a"), threading.Event()

    def choose(request):
        if request.command == "PUT" and "/objects/" in request.path:
            is_uploading.set()
        return DROP_ANSWER if is_uploading.is_set() else PASS
    proxy.choose = choose
    with subprocess.Popen([site.program, "server", "--data", site.data("a"), "--listen", "127.0.0.1:0", "--object-store", site.store],
                          stderr=subprocess.DEVNULL) as mover:
        uploaded = is_uploading.wait(60)
        mover.kill()
    expect(uploaded, "nothing was uploaded")
    proxy.choose = lambda request: PASS
    site.open("a").stop()
    equal(site.export("b"), before)


def is_row_request(request):
    first, _, last = request.headers.get("Range", "bytes=0-0").removeprefix("bytes=").partition("-")
    return int(last) - int(first) == 4095


@behind_proxy
def test_lookups_over_a_network(site, proxy):
    large_items.items(site, *large_items.CACHED, "64MB").stop()
    # The index gets row groups that are too large for the columnar cache.
    server = site.open("a", "--cache-limit", "300kB", "--row-group-rows", "64000")
    sql(server, "CREATE INDEX ON item (owner)", "CHECKPOINT")

    def probe(owners):
        found = sql(server, "SET dbaspot.spot = off", ";".join(f"SELECT name, note FROM item WHERE owner = {n}" for n in owners))
        equal(len(found), 10 * len(owners))

    row_file_bytes = "SELECT row_file_bytes FROM dbaspot.storage"
    before = value(server, row_file_bytes)
    wait_for(lambda: probe(range(3, large_items.ROWS // 10, 64)) or value(server, row_file_bytes) != before, "the index's row file")
    server.stop()
    server = site.open("empty", *large_items.SMALL)
    large_items.expect_one_request_each(server)
    probe(range(2, large_items.ROWS // 10, 64))  # for the directories
    requests, _, _ = large_items.cost(server, lambda: probe(range(1, large_items.ROWS // 10, 64)))
    expect(requests <= 100 * 11 + large_items.OTHER_REQUESTS, f"{requests} requests for 100 times ten rows")

    # No request is answered before all ten have arrived. Another session is served meanwhile.
    together, answers = threading.Barrier(10, lambda: answers.append(value(server, "SELECT 1")), timeout=20), []
    arrivals = itertools.count()

    def hold(request):
        if is_row_request(request) and next(arrivals) < 10:
            together.wait()
        return PASS

    proxy.choose = hold
    equal(len(sql(server, f"SELECT name, note FROM item WHERE id IN ({', '.join(map(str, range(777, large_items.ROWS, 6400)))})")), 10)
    equal(answers, ["1"])

    # A store that fails has damaged nothing, and a wait for it can be cancelled.
    proxy.choose = lambda request: FORBID if is_row_request(request) else PASS
    equal(error(server, "SELECT * FROM item WHERE id = 4711"), "58030")
    proxy.choose = lambda request: PASS
    proxy.flows.clear()
    with Client(server) as client:
        client.rows("SET statement_timeout = '200ms'")
        for keys in "4711", "4711, 24711, 44711":
            equal(wire.error_of(client.run(f"SELECT * FROM item WHERE id IN ({keys})")), "57014")
    proxy.flows.set()
    expect("built again" not in server.text(), "a row file was given up")
    equal(large_items.lacks_row_files(server), 0)


if __name__ == "__main__":
    wire.main()
