#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Master keys in Vault (a real development server), SoftHSM and moto's AWS KMS, all on loopback and with test credentials.
`tools/setup integration` installs them."""

import base64
import contextlib
import json
import os
import re
import socket
import ssl
import struct
import subprocess
import sys
import urllib.request
from pathlib import Path

import support
from support import Cluster, Recorder, Workload, archived, case, expect, kill, sql, value, wait_for, wire

VAULT = support.ROOT / "build/kms/vault/bin/vault"
SOFTHSM = "/usr/lib/softhsm/libsofthsm2.so"
TOKEN = "test-token-" + os.urandom(8).hex()

for name in [name for name in os.environ if name.startswith(("AWS_", "VAULT_")) or name.lower().endswith("_proxy")]:
    del os.environ[name]
os.environ.update(AWS_ACCESS_KEY_ID="test", AWS_SECRET_ACCESS_KEY="test", AWS_EC2_METADATA_DISABLED="true",
                  AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull, CHECKPOINT_DISABLE="1")


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return probe.getsockname()[1]


def post(url, body, headers, tls=None):
    request = urllib.request.Request(url, json.dumps(body).encode(), headers)
    with urllib.request.urlopen(request, timeout=60, context=tls) as response:
        return json.loads(response.read() or "{}")


@contextlib.contextmanager
def service(site, command, is_ready):
    with open(site.root / "service.log", "wb") as log:
        process = subprocess.Popen(command, stdout=log, stderr=log, env={**os.environ, "HOME": str(site.root)})

    def answers():
        expect(process.poll() is None, (site.root / "service.log").read_text())
        with contextlib.suppress(OSError):
            return is_ready() is not None
    try:
        wait_for(answers, command[0])
        yield
    finally:
        process.kill()
        process.wait()


class Vault:
    """Reached over TLS, through a proxy that can be taken down."""

    def __init__(self, site, stack):
        self.port, self.ca, self.token = free_port(), site.root / "vault-ca.pem", site.root / "token"
        self.token.write_text(TOKEN + "\n")
        stack.enter_context(service(
            site, [VAULT, "server", "-dev", "-dev-tls", f"-dev-tls-cert-dir={site.root}", "-dev-no-store-token",
                   f"-dev-listen-address=127.0.0.1:{self.port}", f"-dev-root-token-id={TOKEN}"],
            lambda: self.call("sys/mounts/transit", {"type": "transit"})))
        self.proxy = stack.enter_context(Recorder(("127.0.0.1", self.port)))

    def call(self, path, body):
        return post(f"https://127.0.0.1:{self.port}/v1/{path}", body, {"X-Vault-Token": TOKEN},
                    ssl.create_default_context(cafile=self.ca))

    def new_key(self, name):
        self.call(f"transit/keys/{name}", {})
        return f"vault:https://127.0.0.1:{self.proxy.port}/transit/{name}?token-file={self.token}&ca-file={self.ca}"

    def set_down(self, is_down):
        self.proxy.is_down = is_down


class Aws:
    def __init__(self, site, stack):
        self.port = free_port()
        stack.enter_context(service(site, [Path(sys.executable).with_name("moto_server"), "-H", "127.0.0.1", "-p", str(self.port)],
                                    lambda: self.call("ListKeys", {})))
        self.proxy = stack.enter_context(Recorder(("127.0.0.1", self.port)))

    def call(self, action, body):
        return post(f"http://127.0.0.1:{self.port}/", body, {
            "X-Amz-Target": f"TrentService.{action}", "Content-Type": "application/x-amz-json-1.1",
            "Authorization": "AWS4-HMAC-SHA256 Credential=test/20200101/eu-west-1/kms/aws4_request, Signature=0"})

    def new_key(self, _):
        return f"awskms:{self.call('CreateKey', {})['KeyMetadata']['Arn']}?endpoint=http://127.0.0.1:{self.proxy.port}/"

    def set_down(self, is_down):
        self.proxy.is_down = is_down


class Hsm:
    def __init__(self, site, _):
        self.tokens, self.pin = site.root / "tokens", site.root / "pin"
        self.tokens.mkdir()
        self.pin.write_text("123456\n")
        os.environ["SOFTHSM2_CONF"] = str(site.root / "softhsm2.conf")
        (site.root / "softhsm2.conf").write_text(f"directories.tokendir = {self.tokens}\nlog.level = ERROR\n")
        subprocess.run(["softhsm2-util", "--init-token", "--free", "--label", "my token", "--pin", "123456", "--so-pin", "654321"],
                       check=True, capture_output=True)

    def new_key(self, name):
        subprocess.run(["pkcs11-tool", "--module", SOFTHSM, "--token-label", "my token", "--login", "--pin", "123456",
                        "--keygen", "--key-type", "AES:32", "--sensitive", "--label", name,
                        "--id", "0001" + name.encode().hex()], check=True, capture_output=True)
        return f"pkcs11:token=my%20token;object={name}?module-path={SOFTHSM}&pin-source={self.pin}"

    def set_down(self, is_down):
        away = self.tokens.with_name("away")
        if is_down:
            self.tokens.rename(away).with_name("tokens").mkdir()
        else:
            away.replace(self.tokens)


def life_cycle(site, kms):
    """From a key file to the service, through an outage, to another of its keys."""
    masters, first, second = site.root / "masters", kms.new_key("first"), kms.new_key("second")
    site.encrypt()
    server = site.start("primary")
    work = Workload(server)
    work.insert(server, 2000)
    kill(server)
    site.refuse_start("primary", "--encryption-key", first, fails='of type "file"')
    site.run("encrypt", site.data("primary"), "--encryption-key", first, *site.key)
    masters.write_text(first)
    site.key = ("--encryption-key", f"list:{masters}")
    server = site.start("primary", "--archive", site.dest)
    expect(value(server, "SELECT provider FROM dbaspot.encryption_keys") == first.split(":")[0], "another provider")
    site.backup(server)

    kms.set_down(True)
    for _ in range(4):
        work.step(server)
    expect(value(server, "SELECT dbaspot_rotate_data_key()") == "t", "no rotation during the outage")
    archived(server)
    with support.Client(server) as client:
        client.send(wire.query("SELECT dbaspot_rotate_master_key()"))
        expect(wire.error_of(client.until_ready()) == "58030", "a master key was rotated without its service")
    expect(sql(server, work.QUERY) == work.expected(), "rows are missing")
    kill(server)
    before = support.files_below(site.data("primary"))
    site.refuse_start("primary", *site.key, fails="is unavailable")
    site.refuse_start("new", *site.key, fails="is unavailable")
    expect(support.files_below(site.data("primary")) == before, "a refused start has changed the directory")
    kms.set_down(False)

    server = site.start("primary", "--archive", site.dest)
    masters.write_text(f"{second}\n{first}\n")
    sql(server, "SELECT dbaspot_rotate_master_key()")
    work.insert(server, 10)
    archived(server)
    expect(site.restored(work.QUERY) == work.expected(), "the backup from before the rotation")
    masters.write_text(second)
    standby = site.start("standby", "--standby-of", support.url(server))
    wait_for(lambda: sql(standby, work.QUERY) == work.expected(), "the standby")
    standby.stop()
    server.stop()
    expect(site.checksum("primary") == site.checksum("standby"), "the standby differs")
    expect(support.embedded(site, "primary", "SELECT count(*) FROM t") == str(len(work.rows)), "the embedded database differs")
    return first, second


@case
def test_vault(site):
    with contextlib.ExitStack() as stack:
        vault = Vault(site, stack)
        first, second = life_cycle(site, vault)
        site.refuse_start("primary", "--encryption-key", first, fails="refused the request")
        site.refuse_start("primary", "--encryption-key", second.split("&")[0], fails="certificate")

        server = site.start("primary")
        vault.call("transit/keys/second/rotate", {})
        sql(server, "SELECT dbaspot_rotate_master_key()")
        vault.call("transit/keys/second/config", {"min_decryption_version": 2})
        kill(server)
        site.checksum("primary")
        site.refuse_start("standby", *site.key, fails="too old")

        (wrapped,) = support.wrapped_keys(site.data("primary") / "key")
        ciphertext = wrapped[18:18 + struct.unpack_from("<I", wrapped, 14)[0]].decode()
        wrapping = base64.b64decode(vault.call("transit/decrypt/second", {"ciphertext": ciphertext})["data"]["plaintext"])
        everything = {**support.files_below(site.root / "primary"), **support.files_below(site.dest), **vault.proxy.streams()}
        expect(not support.find_secrets(everything, [wrapping, support.unwrap(wrapping, wrapped), TOKEN.encode()]), "a key leaks")

        vault.call("sys/policies/acl/encrypt", {"policy": 'path "transit/encrypt/*" { capabilities = ["update"] }'})
        vault.token.write_text(vault.call("auth/token/create", {"policies": ["encrypt"]})["auth"]["client_token"])
        site.refuse_start("new", *site.key, fails="permission denied")
        expect(not (site.data("new") / "key").exists(), "a key was stored that cannot be unwrapped")


@case
def test_pkcs11(site):
    hsm = Hsm(site, None)
    first, second = life_cycle(site, hsm)
    for uri, said in ((first, "could not unwrap"), (second.replace("second", "third"), "no secret key"),
                      (second.replace(SOFTHSM, str(site.root / "none.so")), "could not load")):
        site.refuse_start("primary", "--encryption-key", uri, fails=said)
    slots = subprocess.check_output(["softhsm2-util", "--show-slots"], text=True)
    serial, options = re.search(r"Serial number: +(\w+)", slots)[1], second.split("?")[1]
    printed = f"pkcs11:model=SoftHSM%20v2;manufacturer=SoftHSM%20project;serial={serial};id=%00%01second;type=secret-key?{options}"
    site.run("check", site.data("primary"), "--encryption-key", printed)
    for uri, said in ((printed.replace("%20v2", "%20v3"), "no slot has it"), (printed.replace(serial, "0"), "no slot has it"),
                      (printed.replace("%01", "%02"), "no secret key"), (printed.replace("id=", "object=first;id="), "no secret key")):
        site.refuse_start("primary", "--encryption-key", uri, fails=said)
    hsm.pin.write_text("000000")
    site.refuse_start("primary", *site.key, fails="refused the PIN")


@case
def test_aws(site):
    with contextlib.ExitStack() as stack:
        aws = Aws(site, stack)
        life_cycle(site, aws)
        expect(any(b"/eu-west-1/kms/aws4_request" in stream for stream in aws.proxy.streams().values()), "not signed for KMS")
        requests = len(aws.proxy.recorded)
        del os.environ["AWS_ACCESS_KEY_ID"]
        try:
            site.refuse_start("primary", *site.key, fails="needs AWS_ACCESS_KEY_ID")
        finally:
            os.environ["AWS_ACCESS_KEY_ID"] = "test"
        expect(len(aws.proxy.recorded) == requests, "a request without credentials")


@case
def test_a_cluster_outlives_an_outage(site):
    with contextlib.ExitStack() as stack:
        vault = Vault(site, stack)
        key, other = vault.new_key("cluster"), vault.new_key("other")
        with Cluster(site.program, 0, ("--encryption-key", key, "--cluster-timeout", "30s")) as cluster:
            founder = cluster.new()
            for _ in range(2):  # these make their wrapping keys before the founder does
                early = cluster.new().start()
                wait_for(lambda early=early: "waiting to join" in early.text(), "an attempt to join")
            founder.start(join=False)
            cluster.settle()
            stranger = cluster.new("--encryption-key", other, member=False).start()
            expect(stranger.exit_code() == 1 and "same encryption key" in stranger.text(), "another master key is admitted")
            for node in cluster.nodes:
                node.ready()
            vault.set_down(True)
            leader, follower, _ = cluster.roles()
            # This creates sets, with keys of their own.
            leader.rows("CREATE TABLE t (id int PRIMARY KEY) WITH (shard_key = 'id', shards = 3)")
            leader.rows("INSERT INTO t SELECT generate_series(1, 100)")
            leader.admin("transfer-leader", follower.id())  # which reopens the database
            for node in cluster.nodes:
                wait_for(lambda node=node: node.local("SELECT count(*) > 2 FROM dbaspot.encryption_keys") == [["t"]], "the sets")
                expect(node.rows("SELECT count(*) FROM t") == [["100"]], "rows are missing")
            vault.set_down(False)
            cluster.await_logs()
            vault.call("transit/keys/cluster/rotate", {})
            for node in cluster.nodes:
                def rotated(node=node):
                    with contextlib.suppress(wire.Failed):  # a replica of a set is being reopened
                        return node.rows("SELECT dbaspot_rotate_master_key()")
                wait_for(rotated, f"the rotation of {node}")
            vault.call("transit/keys/cluster/config", {"min_decryption_version": 2})
            cluster.add()
            for node in cluster.nodes:
                node.kill()
                expect(node.start().ready().rows("SELECT count(*) FROM t") == [["100"]], "rows are missing")


support.wire.main()
