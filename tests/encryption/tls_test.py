#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Mutual TLS with the certificates of `dbaspot cert`: the SQL, HTTP and cluster ports, standbys and edges, and reloads."""

import contextlib
import datetime
import http.client
import re
import secrets
import signal
import socket
import ssl

import support
from cryptography import x509
from nodes import CLUSTER_PORT
from support import Client, Cluster, Recorder, case, expect, find_secrets, sql, wait_for, wire

PORTS = "SELECT port, min_version, required, peer_authentication, subject FROM dbaspot.tls"


def make_certificates(site, name="pki"):
    pki = site.root / name
    site.run("cert", "ca", pki)
    site.run("cert", "server", pki, "localhost", "127.0.0.1")
    site.run("cert", "client", pki, "postgres")
    site.run("cert", "node", pki, "one")
    return pki


def mutual(pki):
    return ("--ssl-mutual=on", "--ssl-ca-file", pki / "ca.crt", "--ssl-cert-file", pki / "server.localhost.crt",
            "--ssl-key-file", pki / "server.localhost.key")


def context(trusted, identity=None, version=ssl.TLSVersion.TLSv1_3):
    made = ssl.create_default_context(cafile=trusted)
    made.verify_flags |= ssl.VERIFY_X509_STRICT
    made.maximum_version = version
    if identity:
        made.load_cert_chain(f"{identity}.crt", f"{identity}.key")
    return made


def secure_sql(server, pki, *statements):
    with Client(server, tls=context(pki / "ca.crt", pki / "client.postgres")) as client:
        return [client.rows(statement) for statement in statements][-1]


def succeeds(action, *arguments):
    try:
        action(*arguments)
    except (OSError, EOFError, wire.Failed, http.client.HTTPException):
        return False
    return True


def reload(server, outcome="settings reloaded"):
    before = server.text().count(outcome)
    server.process.send_signal(signal.SIGHUP)
    wait_for(lambda: server.text().count(outcome) > before, outcome)


@case
def test_the_cert_command(site):
    pki = make_certificates(site)
    before = support.files_below(pki)
    for arguments, said in ((("ca", pki, "--force"), "already has"), (("client", pki, "postgres"), "--force"),
                            (("client", pki, "../up"), "slash"), (("client", pki, "x" * 65), "1 to 64"),
                            (("server", pki, "a,DNS:b"), "no host name"), (("client", site.root, "a"), "could not load")):
        site.run("cert", *arguments, fails=said)
    for arguments in ((), ("server", pki), ("other", pki, "a"), ("client", pki, "a", "--days", "0")):
        site.run("cert", *arguments, fails="Usage", code=2)
    expect(support.files_below(pki) == before, "a refused command has changed a file")
    expect(all(path.stat().st_mode & 0o77 == 0 for path in pki.glob("*.key")), "others can read a key")
    site.run("cert", "client", pki, "müller, CN=root", "--days", "2")
    site.run("cert", "client", pki, "late", "--days", "9999")
    authority, short, late = (x509.load_pem_x509_certificate((pki / name).read_bytes())
                              for name in ("ca.crt", "client.müller, CN=root.crt", "client.late.crt"))
    short.verify_directly_issued_by(authority)
    expect([each.value for each in short.subject] == ["müller, CN=root"], short.subject)
    expect((short.not_valid_after_utc - datetime.datetime.now(datetime.UTC)).days == 1, short.not_valid_after_utc)
    expect(late.not_valid_after_utc == authority.not_valid_after_utc, "a certificate outlives its authority")


@case
def test_sql_and_http_need_a_certificate(site):
    pki, other = make_certificates(site), make_certificates(site, "other")
    site.refuse_start("server", "--ssl-mutual=on", fails="needs ssl_ca_file")
    site.refuse_start("server", *mutual(pki), "--http-listen", "127.0.0.1:0", "--http-tls", "off", fails="http_tls")
    server = site.start("server", *mutual(pki), "--http-listen", "127.0.0.1:0", "--ssl-min-protocol-version", "TLSv1.2")
    wait_for(lambda: "https://" in server.text(), "the HTTP port")
    http_port = int(re.search(r"https://127.0.0.1:(\d+)", server.text()).group(1))

    def query(tls):
        with Client(server, tls=tls) as client:
            client.rows("SELECT 1")

    def fetch(tls):
        connection = (http.client.HTTPSConnection("localhost", http_port, context=tls, timeout=60) if tls else
                      http.client.HTTPConnection("127.0.0.1", http_port, timeout=60))
        connection.request("GET", "/")
        expect(connection.getresponse().status == 200, "no page")
        connection.close()

    ca, good = pki / "ca.crt", pki / "client.postgres"
    for action in (query, fetch):
        expect(succeeds(action, context(ca, good)), f"{action.__name__} fails with a certificate")
        for at, bad in enumerate((None, context(ca), context(ca, other / "client.postgres"), context(ca, pki / "node.one"),
                                  context(ca, good, ssl.TLSVersion.TLSv1_2))):
            expect(not succeeds(action, bad), f"{action.__name__} succeeds in case {at}")
    expect(secure_sql(server, pki, PORTS) == [[port, "TLSv1.3", "t", "certificate", "/CN=localhost"] for port in ("sql", "http")],
           secure_sql(server, pki, PORTS))
    with Client(server, tls=context(ca, good)) as earlier:
        old = context(ca, good)
        for name in ("ca.crt", "server.localhost.crt", "server.localhost.key"):
            (other / name).replace(pki / name)
        reload(server)
        for action in (query, fetch):
            expect(succeeds(action, context(ca, other / "client.postgres")) and not succeeds(action, old), "not reloaded")
        expect(earlier.value("SELECT 1") == "1", "a reload has ended a session")


@case
def test_standbys_and_edges_use_their_certificates(site):
    pki, word = make_certificates(site), secrets.token_hex(12)
    for name, flags, run in (("plain", (), sql), ("mutual", mutual(pki), lambda server, *text: secure_sql(server, pki, *text))):
        primary = site.start(name, *flags)
        run(primary, "CREATE TABLE t (k int PRIMARY KEY, a text) WITH (multi_writer = last_writer)")
        for role in ("standby", "edge"):
            with Recorder(("127.0.0.1", primary.port)) as recorder:
                follower = site.start(name + role, *flags, "--edge-interval", "20ms",
                                      f"--{role}-of", support.url(recorder) + "?sslmode=disable")
                run(primary, f"INSERT INTO t VALUES ({len(role)}, '{word}')")
                wait_for(lambda run=run, follower=follower, role=role: succeeds(lambda: expect(
                    run(follower, f"SELECT a FROM t WHERE k = {len(role)}") == [[word]], "")), f"the {role}")
                follower.stop()
            # An edge's rows travel compressed, but the startup message does not.
            expect(bool(find_secrets(recorder.streams(), [word.encode(), b"user\0postgres"])) == (name == "plain"), f"{name} {role}")
    site.refuse_start("misled", *mutual(make_certificates(site, "other")), "--standby-of", support.url(primary),
                      fails="certificate verify failed")


@case
def test_subscriptions_are_verified_and_bring_their_own_certificate(site):
    pki = make_certificates(site)
    plain, publisher, subscriber = site.start("plain"), site.start("publisher", *mutual(pki)), site.start("own", *mutual(pki))
    table = "CREATE TABLE t (k int PRIMARY KEY)"
    sql(plain, table, "CREATE PUBLICATION p FOR TABLE t")
    secure_sql(publisher, pki, table, "CREATE PUBLICATION p FOR TABLE t", "INSERT INTO t VALUES (1)")
    secure_sql(subscriber, pki, table)

    def subscribe(server, options):
        secure_sql(subscriber, pki, f"CREATE SUBSCRIPTION s CONNECTION '{support.url(server)}?sslmode=disable{options}' PUBLICATION p")

    identity = f"&sslcert={pki}/client.postgres.crt&sslkey={pki}/client.postgres.key"
    expect(not succeeds(subscribe, plain, identity), "a subscription without TLS")
    expect(not succeeds(subscribe, publisher, ""), "a subscription with the server's certificate")
    subscribe(publisher, identity)
    wait_for(lambda: secure_sql(subscriber, pki, "TABLE t") == [["1"]], "the subscription")


@case
def test_cluster_certificates_are_reloaded(site):
    pki = make_certificates(site)

    def served(node):
        site.run("cert", "node", pki, "probe", "--force")
        tls = context(pki / "cluster-ca.crt", pki / "node.probe")
        tls.check_hostname = False
        with tls.wrap_socket(socket.create_connection((node.host, CLUSTER_PORT), 60)) as connection:
            return connection.getpeercert()["serialNumber"]

    with Cluster(site.program, 0) as cluster:
        cluster.flags = ("--cluster-ca-file", pki / "cluster-ca.crt", "--cluster-cert-file", pki / "node.one.crt",
                         "--cluster-key-file", pki / "node.one.key")
        first = cluster.add()
        serial = served(first)
        (pki / "node.one.crt").write_text("broken")
        reload(first, "settings were not changed")
        expect(served(first) == serial, "a broken file has changed the certificate")
        for name in ("cluster-ca.crt", "cluster-ca.key"):
            (pki / name).unlink()
        site.run("cert", "ca", pki)
        site.run("cert", "node", pki, "one", "--force", "--days", "3")
        reload(first)
        expect(served(first) != serial, "the old certificate is served")
        expect(cluster.add().rows("SELECT count(*) FROM dbaspot.nodes") == [["2"]], "a node of the new authority is refused")
        expect(first.rows(PORTS + " WHERE expires_at < now() + '4 days'")
               == [["cluster", "TLSv1.3", "t", "certificate", "/CN=one"]], first.rows(PORTS))
        client = cluster.new("--cluster-cert-file", pki / "client.postgres.crt", "--cluster-key-file",
                             pki / "client.postgres.key").start()
        expect(client.exit_code() == 1, "a client's certificate joins the cluster")


def certificate(stem):
    return x509.load_pem_x509_certificate(stem.with_name(stem.name + ".crt").read_bytes())


@case
def test_the_revoke_command(site):
    pki, other = make_certificates(site), make_certificates(site, "other")

    def listed(authority):
        found = x509.load_pem_x509_crl((pki / f"{authority}.crl").read_bytes())
        issuer = certificate(pki / authority)
        expect(found.is_signature_valid(issuer.public_key()) and found.next_update_utc == issuer.not_valid_after_utc, authority)
        return found.extensions.get_extension_for_class(x509.CRLNumber).value.crl_number, {each.serial_number for each in found}, len(found)

    site.run("cert", "revoke", pki)
    expect(listed("ca") == listed("cluster-ca") == (1, set(), 0), "the empty lists")
    before = support.files_below(pki)
    for file, said in ((other / "client.postgres.crt", "was not issued"), (pki / "ca.crt", "is an authority"),
                       (pki / "node.one.key", "not a PEM certificate"), (pki / "missing", "No such file")):
        site.run("cert", "revoke", pki, pki / "client.postgres.crt", file, fails=said)
    expect(support.files_below(pki) == before, "a refused command has changed a file")
    client, server, node = (certificate(pki / name).serial_number for name in ("client.postgres", "server.localhost", "node.one"))
    site.run("cert", "revoke", pki, pki / "client.postgres.crt", pki / "node.one.crt")
    site.run("cert", "revoke", pki, pki / "server.localhost.crt", pki / "client.postgres.crt", pki / "server.localhost.crt")
    expect((listed("ca"), listed("cluster-ca")) == ((3, {client, server}, 2), (3, {node}, 1)), listed("ca"))
    (pki / "cluster-ca.crl").replace(pki / "ca.crl")
    site.run("cert", "revoke", pki, fails="is not a revocation list of its authority")


@case
def test_revoked_certificates_are_refused(site):
    pki = make_certificates(site)
    site.run("cert", "client", pki, "thief")
    site.run("cert", "revoke", pki)
    flags = (*mutual(pki), "--ssl-crl-file", pki / "ca.crl")
    site.refuse_start("server", "--ssl-crl-file", pki / "ca.crl", fails="needs ssl_ca_file")
    site.refuse_start("server", *mutual(pki), "--ssl-crl-file", pki / "ca.crt", fails="could not load SSL certificate revocation list")
    for flag in ("--ssl-crl-file", "--ssl-cert-file", "--ssl-ca-file"):
        site.refuse_start("server", *flags, flag, pki / "missing", fails="No such file")
    site.refuse_start("server", *flags, "--ssl-crl-file", pki / "ca.crt", fails="not valid PEM")
    server = site.start("server", *flags, "--http-listen", "127.0.0.1:0")
    wait_for(lambda: "https://" in server.text(), "the HTTP port")
    http_port = int(re.search(r"https://127.0.0.1:(\d+)", server.text()).group(1))

    def fetch(tls):
        with contextlib.closing(http.client.HTTPSConnection("localhost", http_port, context=tls, timeout=60)) as connection:
            connection.request("GET", "/")
            connection.getresponse()

    def admits(name):
        tls = context(pki / "ca.crt", pki / name)
        return [succeeds(lambda: Client(server, tls=tls).close()), succeeds(fetch, tls)]

    expect(admits("client.thief") == [True, True], "an empty list refuses a client")
    site.run("cert", "revoke", pki, pki / "client.thief.crt")
    reload(server)
    found = admits("client.thief") + admits("client.postgres")
    expect(found == [False, False, True, True], found)
    wait_for(lambda: server.text().count("certificate revoked") == 2, "the reason in the log, for each port")
    good = (pki / "ca.crl").read_bytes()
    (pki / "ca.crl").write_bytes(good[:200])
    reload(server, "settings were not changed")
    expect(admits("client.thief") + admits("client.postgres") == [False, False, True, True], "after a broken list")
    (pki / "ca.crl").write_bytes(good)
    site.start("standby", *flags, "--standby-of", support.url(server)).stop()
    site.run("cert", "revoke", pki, pki / "server.localhost.crt")  # the primary has not reloaded: the standby refuses
    site.refuse_start("wary", *flags, "--standby-of", support.url(server), fails="certificate verify failed")


@case
def test_pg_stat_ssl_shows_the_client_certificate(site):
    pki, name = make_certificates(site), "a,b" + "é" * 40
    site.run("cert", "client", pki, name)
    server = site.start("server", *mutual(pki)[1:])
    columns = "SELECT bits, client_dn, client_serial, issuer_dn FROM pg_stat_ssl WHERE pid = "
    sql(server, "CREATE ROLE clerk LOGIN; CREATE ROLE watcher LOGIN IN ROLE pg_read_all_stats")
    with Client(server, tls=context(pki / "ca.crt", pki / f"client.{name}")) as known, Client(server, tls=context(pki / "ca.crt")) as anonymous:
        pid = known.value("SELECT pg_backend_pid()")
        # PostgreSQL escapes as in RFC 2253, and keeps 63 bytes.
        wanted = [["256", "/CN=a\\,b" + "é" * 27, str(certificate(pki / f"client.{name}").serial_number), "/CN=dbaspot CA"]]
        expect(known.rows(columns + pid) == wanted, known.rows(columns + pid))
        expect(anonymous.rows(columns + "pg_backend_pid()") == [["256", None, None, None]], "without a certificate")
        for user, rows in (("watcher", wanted), ("clerk", [])):
            with Client(server, user=user, database="postgres") as other:
                expect(other.rows(columns + pid) == rows, user)
                expect(other.rows(columns + "pg_backend_pid()") == [[None] * 4], "without TLS")
                expect(other.value(f"SELECT count(ssl_client_dn) FROM pg_stat_get_activity({pid})") == str(len(rows)), user)


@case
def test_a_cluster_refuses_revoked_nodes_and_shows_clients(site):
    pki = make_certificates(site)
    site.run("cert", "node", pki, "lost")
    site.run("cert", "revoke", pki)
    with Cluster(site.program, 0) as cluster:
        cluster.flags = ("--cluster-ca-file", pki / "cluster-ca.crt", "--cluster-cert-file", pki / "node.one.crt", "--cluster-key-file",
                         pki / "node.one.key", "--cluster-crl-file", pki / "cluster-ca.crl", *mutual(pki)[1:])
        first = cluster.add()
        site.run("cert", "revoke", pki, pki / "node.lost.crt")
        reload(first)
        lost = cluster.new("--cluster-cert-file", pki / "node.lost.crt", "--cluster-key-file", pki / "node.lost.key").start()
        expect(lost.exit_code() == 1, "a revoked certificate joins the cluster")
        with cluster.add().connect(tls=context(pki / "ca.crt", pki / "client.postgres")) as client:
            wanted = [[str(certificate(pki / "client.postgres").serial_number)]]
            serials = "SELECT client_serial FROM pg_stat_ssl WHERE client_dn = '/CN=postgres'"
            client.rows("BEGIN; CREATE TABLE t (k int)")  # moves the session to the leader
            expect(client.rows(serials) == first.rows(serials) == wanted, client.rows(serials))


support.wire.main()
