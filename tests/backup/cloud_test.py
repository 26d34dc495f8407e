#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""S3, key services and AWS credentials, against the stand-in of cloud.py. s3_test.py has a real S3 server.

    tests/backup/cloud_test.py DBASPOT [TEST...]
"""

import functools
import itertools
import json
import os
import threading
import time
from unittest import mock

import cloud as mocks
from cloud import Refusal
from fixture import Client, Workload, archived, case, expect, sql, value, wait_for, wire

READ = "select sum(n) from read_csv('s3://bucket/numbers.csv') t(n)"


def cloud_case(test):
    @case
    @functools.wraps(test)
    def run(site):
        with mocks.running(site.root) as cloud:
            site.dest = "s3://bucket/shop one/a+b"
            cloud.objects["numbers.csv"] = b"n\n1\n2\n"
            test(site, cloud)
    return run


def failure(server, statement):
    with Client(server) as client:
        client.send(wire.query(statement))
        return "".join(message.fields()["M"] for message in client.until_ready() if message.kind == "E")


def refuse_first(cloud, matches, *refusals):
    """Returns those that are still to come."""
    pending = list(refusals)

    def before(request):
        if pending and matches(request):
            raise pending.pop(0)
    cloud.before = before
    return pending


def expect_overlap(cloud, method, action):
    """Requests for segments are held until four are there."""
    together, counter = threading.Barrier(4, timeout=60), itertools.count()

    def before(request):
        if request.command == method and "/log/" in request.resource and next(counter) < 4:
            together.wait()
    cloud.before = before
    action()
    expect(next(counter) >= 4 and not together.broken, f"{method} requests do not overlap")


@cloud_case
def test_an_archive_in_a_strict_bucket(site, cloud):
    os.environ.update(cloud.static_keys())
    cloud.page_keys, cloud.region = 7, "eu-west-3"
    server = site.start("a", "--archive", site.dest)
    work = Workload(server)
    site.backup(server)
    for _ in range(40):
        work.insert(server, 1)
        archived(server)
    pending = refuse_first(cloud, lambda request: request.command == "POST" and "uploadId" in request.query,
                           Refusal(400, "RequestTimeout"), Refusal(200, "InternalError"), Refusal(503, "SlowDown"))
    blobs = ", ".join(f"('\\x{work.random.randbytes(1 << 20).hex()}')" for _ in range(18))
    sql(server, "create table blobs (b bytea)", f"insert into blobs values {blobs}")
    archived(server)
    expect(not pending and value(server, "select failures from dbaspot.archive") == "0", "a transient error was final")
    expect([len(sizes) for sizes in cloud.part_sizes] == [3], cloud.part_sizes)
    server.stop()
    expect_overlap(cloud, "GET", lambda: site.restore("b"))
    expect(site.checksum("a") == site.checksum("b"), "the contents differ")
    expect_overlap(cloud, "GET", lambda: site.run("backup", "verify", site.dest))
    segment = sorted(key for key in cloud.objects if "/log/" in key)[20]
    cloud.objects[segment] = cloud.objects[segment][:-1]
    site.restore("b", fails=f"{segment}\" is damaged")

    server = site.start("a", "--archive", site.dest)
    work.insert(server, 1)
    archived(server)
    site.backup(server)
    expect_overlap(cloud, "DELETE", lambda: site.run("backup", "prune", site.dest, "--keep", "1"))
    expect(segment not in cloud.objects, "an old segment is left")
    server.stop()
    site.run("backup", "verify", site.dest)

    refuse_first(cloud, bool, *(Refusal(301, "PermanentRedirect", {"x-amz-bucket-region": "ap-east-1"}) for _ in "12"))
    site.run("backup", "list", site.dest, fails="the bucket is in region ap-east-1")
    pending = refuse_first(cloud, bool, Refusal(403, "AccessDenied"), Refusal(403, "AccessDenied"))
    site.run("backup", "list", site.dest, fails="403 AccessDenied")
    expect(len(pending) == 1, "a final error was retried")


@cloud_case
def test_an_object_that_is_replaced_during_a_scan(site, cloud):
    def replace(request):
        if not request.headers.get("Range", "bytes=0-").startswith("bytes=0-"):
            cloud.objects["numbers.csv"] = b"n\n" + b"2000000\n" * 400000

    os.environ.update(cloud.static_keys())
    cloud.objects["numbers.csv"] = b"n\n" + b"1000000\n" * 300000
    server = site.start("a")
    cloud.before = replace
    expect("has changed" in failure(server, READ), "two versions were mixed")
    expect(value(server, READ) == str(2000000 * 400000), "the new version")


def write_profile(site, name, text):
    (site.root / ".aws").mkdir(exist_ok=True)
    (site.root / ".aws" / name).write_text(text)


def key_lines(keys):
    return (f"aws_access_key_id = {keys['AccessKeyId']}\naws_secret_access_key = {keys['SecretAccessKey']}\n"
            f"aws_session_token = {keys['SessionToken']}\n")


@cloud_case
def test_every_source_of_credentials_is_asked_again(site, cloud):
    token, answer = site.root / "token", site.root / "process answer"

    def rotate():
        cloud.revoked.update(cloud.keys)
        cloud.token = os.urandom(8).hex() + "+/="
        token.write_text(cloud.token + "\n")
        answer.write_text(json.dumps({"Version": 1, **cloud.issue("process")}))
        write_profile(site, "credentials", f"[keys]\n{key_lines(cloud.issue('file'))}")

    write_profile(site, "config", f"[profile process]\ncredential_process = cat '{answer}'\n"
                                  "[profile chained]\nrole_arn = arn:role/b\nsource_profile = process\nexternal_id = x y\n"
                                  f"[profile web]\nrole_arn = arn:role/c\nweb_identity_token_file = {token}\n")
    key = ("--encryption-key", "awskms:first?region=us-east-1")
    for source, variables in (
            ("role", {"AWS_WEB_IDENTITY_TOKEN_FILE": str(token), "AWS_ROLE_ARN": "arn:role/a"}),
            ("container", {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{cloud.url}/container",
                           "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(token)}),
            ("instance", {"AWS_EC2_METADATA_DISABLED": "false"}), ("file", {"AWS_PROFILE": "keys"}),
            ("process", {"AWS_PROFILE": "process"}), ("role", {"AWS_PROFILE": "chained"}), ("role", {"AWS_PROFILE": "web"})):
        rotate()
        with mock.patch.dict(os.environ, variables):
            server = site.start("a", *key)
        issued = len(cloud.keys)
        expect(value(server, READ) == "3" and len(cloud.keys) == issued, f"{variables}: not cached")
        for statement in (READ, "select dbaspot_rotate_master_key()"):
            rotate()
            sql(server, statement)
            expect(cloud.used[-1].startswith(source) and cloud.used[-1] not in cloud.revoked, (variables, cloud.used[-1]))
        server.stop()
    expect({(form["RoleArn"], form.get("ExternalId"), form.get("signer", "")[:7]) for form in cloud.role_requests} ==
           {("arn:role/a", None, ""), ("arn:role/b", "x y", "process"), ("arn:role/c", None, "")}, cloud.role_requests)


@cloud_case
def test_credentials_are_renewed_before_they_are_refused(site, cloud):
    os.environ.update(AWS_CONTAINER_CREDENTIALS_FULL_URI=f"{cloud.url}/container", AWS_CONTAINER_AUTHORIZATION_TOKEN=cloud.token)
    cloud.lifetime = 3
    server = site.start("a")
    sql(server, READ)
    first, cloud.lifetime = cloud.used[-1], 3600
    cloud.keys[first]["Expiration"] = "2999-01-01T00:00:00+00:00"  # so no refusal prompts the renewal
    wait_for(lambda: sql(server, READ) and cloud.used[-1] != first, "the renewal")

    cloud.revoked.update(cloud.keys)
    pending = refuse_first(cloud, lambda request: request.resource == "/container", *[Refusal(503, "Down")] * 3)
    expect("could not get AWS credentials" in failure(server, READ) and not pending, "an outage is not reported")
    expect(value(server, READ) == "3", "no recovery")


@cloud_case
def test_instance_metadata_that_is_slow_or_down(site, cloud):
    os.environ["AWS_EC2_METADATA_DISABLED"] = "false"
    may_go, tokens = threading.Event(), []

    def hold_tokens(count):
        def before(request):
            if request.resource == "/latest/api/token":
                tokens.append(request)
                if len(tokens) <= count:
                    may_go.wait()
        tokens.clear()
        cloud.before = before
    try:
        hold_tokens(1)
        server = site.start("a")
        expect(value(server, READ) == "3" and len(tokens) == 2, "a stall is not retried")
        cloud.revoked.update(cloud.keys)
        hold_tokens(99)
        expect("could not get AWS credentials" in failure(server, READ), "an outage is taken for a lack of credentials")
        cloud.allows_version_1 = True  # as for a container beyond the hop limit
        expect(value(server, READ) == "3", "version 1 is not tried")
    finally:
        may_go.set()
    server.stop()
    cloud.lifetime, issued = -60, len(cloud.keys)

    def extend(_):  # AWS goes on accepting them
        for keys in cloud.keys.values():
            keys["Expiration"] = "2999-01-01T00:00:00+00:00"
    cloud.before = extend
    server = site.start("a")
    expect([value(server, READ) for _ in range(3)] == ["3"] * 3 and len(cloud.keys) == issued + 1, "overdue credentials are not kept")


@cloud_case
def test_endpoints_in_a_profile(site, cloud):
    """The order is that of AWS's SDKs. Each address that must not be used has a path on the same server."""
    os.environ.update(cloud.static_keys())
    del os.environ["AWS_ENDPOINT_URL"]
    write_profile(site, "config", f"[default]\nendpoint_url = {cloud.url}/default\n[profile plain]\nendpoint_url = {cloud.url}/\n"
                                  f"[profile split]\nendpoint_url = {cloud.url}/general\nservices = own\n"
                                  f"[services own]\nsts =\n  endpoint_url = {cloud.url}/sts\ns3 =\n  endpoint_url = {cloud.url}\n")
    cloud.objects.clear()
    for variables in ({"AWS_PROFILE": "plain"}, {"AWS_PROFILE": "split"}, {"AWS_ENDPOINT_URL": cloud.url},
                      {"AWS_ENDPOINT_URL": f"{cloud.url}/general", "AWS_ENDPOINT_URL_S3": cloud.url}):
        paths = []
        cloud.before = lambda request, paths=paths: paths.append(request.resource)
        with mock.patch.dict(os.environ, variables):
            site.run("branch", "list", "--object-store", "s3://bucket", fails="holds no database")
        expect(paths == ["/bucket/root", "/bucket/"], (variables, paths))


@cloud_case
def test_bad_credentials_are_explained(site, cloud):
    requests = []
    cloud.before = lambda request: requests.append(request.resource)
    site.run("backup", "list", site.dest, fails="needs AWS_ACCESS_KEY_ID")
    expect(not requests, "AWS_EC2_METADATA_DISABLED is ignored")
    (site.root / "token").write_text("wrong")
    write_profile(site, "config", "[profile fails]\ncredential_process = echo hidden; exit 3\n"
                                  "[profile babbles]\ncredential_process = echo hidden\n[profile floods]\ncredential_process = yes\n"
                                  "[profile loop]\nrole_arn = a\nsource_profile = loop\n[profile sso]\nsso_session = a\n")
    os.environ["AWS_EC2_METADATA_DISABLED"] = "false"
    for variables, said in (({"AWS_ACCESS_KEY_ID": "a"}, "only one is set"), ({"AWS_PROFILE": "absent"}, "is missing"),
                            ({"AWS_PROFILE": "fails"}, "exit status 3"), ({"AWS_PROFILE": "babbles"}, "no valid AWS credentials"),
                            ({"AWS_PROFILE": "floods"}, "wrote too much"), ({"AWS_PROFILE": "loop"}, "cycle"),
                            ({"AWS_PROFILE": "sso"}, "single sign-on"),
                            ({"AWS_WEB_IDENTITY_TOKEN_FILE": str(site.root / "token"), "AWS_ROLE_ARN": "a"}, "InvalidIdentityToken"),
                            ({"AWS_WEB_IDENTITY_TOKEN_FILE": str(site.root / "none"), "AWS_ROLE_ARN": "a"}, "could not read the token"),
                            ({"AWS_CONTAINER_CREDENTIALS_FULL_URI": cloud.url.replace("http", "ftp")}, "must be https")):
        with mock.patch.dict(os.environ, variables):
            expect("hidden" not in site.run("backup", "list", site.dest, fails=said), "the process's output is shown")
    expect(requests == ["/"], f"another source was asked: {requests}")

    write_profile(site, "config", "[default]\ncredential_process = sleep 100\n")
    server = site.start("a")
    started = time.monotonic()
    expect("timeout" in failure(server, f"set statement_timeout = 200; {READ}") and time.monotonic() - started < 50, "not cancelled")


@cloud_case
def test_a_kms_alias_that_moves(site, cloud):
    def key(*names):
        return ("--encryption-key", " ".join(f"awskms:{name}?region=us-east-1" for name in names))

    os.environ.update(cloud.static_keys())
    cloud.aliases = {"alias/shop": "first", "alias/other": "third"}
    site.key, site.dest = key("alias/shop"), site.root / "repository"
    pending = refuse_first(cloud, bool, Refusal(400, "ThrottlingException"), Refusal(500, "KMSInternalException"))
    server = site.start("a")
    expect(not pending, "the refusals were not used")
    sql(server, "create table t as select 7 as n")
    site.backup(server)
    server.stop()
    cloud.aliases["alias/shop"] = "second"
    expect(site.restored("table t") == [["7"]], "the backup")
    site.refuse_start("a", *key("second"), fails="IncorrectKeyException")
    server = site.start("a")
    sql(server, "select dbaspot_rotate_master_key()")
    server.stop()
    cloud.revoked.add("first")
    site.checksum("a")
    site.run("encrypt", site.data("a"), *key("alias/other", "alias/shop"))
    cloud.revoked.add("second")
    site.key = key("third")
    site.checksum("a")


@cloud_case
def test_a_vault_standby(site, cloud):
    os.environ["VAULT_TOKEN"] = cloud.token
    site.key = ("--encryption-key", f"vault:{cloud.url}/transit/key")
    pending = refuse_first(cloud, bool, Refusal(412, ""), Refusal(429, ""))
    site.start("a").stop()
    expect(not pending, "the refusals were not used")
    refuse_first(cloud, bool, *[Refusal(412, "")] * 5)
    site.refuse_start("a", *site.key, fails="is unavailable: HTTP 412")
    refuse_first(cloud, bool, Refusal(307, "", {"Location": f"http://user@127.0.0.1:{cloud.server_port}/v1/transit/decrypt/key?active"}))
    site.refuse_start("a", *site.key, fails="HTTP 307")


if __name__ == "__main__":
    wire.main()
