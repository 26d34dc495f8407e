# SPDX-License-Identifier: Apache-2.0
"""Tokens of an OpenID Connect provider: what is refused, roles and claims, key rotation, and a cluster."""

import datetime
import hmac
import ipaddress
import json
import pathlib
import ssl
import tempfile
import time

import web
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from identity import AUDIENCE, Key, Provider, encode
from web import Api, Socket, equal, wait_for

WHO = "SELECT current_user, dbaspot.request_attribute('claim.sub')"
SETUP = (web.ROOT / "examples/notes/setup.sql").read_text()


def status_of(server, token):
    return Api(server, token=token).call("POST /v1/sql", {"sql": "SELECT 1"})[0]


def test_signatures_and_claims(program):
    with Provider() as provider:
        rsa, weak, fixed = Key("RS256"), Key("RS256", 1024), Key("RS256")
        fixed.public["alg"] = "RS256"
        curves = [Key(name) for name in ("ES256", "ES384", "ES512", "EdDSA")]
        provider.keys = [rsa, weak, fixed, *curves]
        token, now = provider.token, int(time.time())
        with web.Server(program, *provider.flags("*=clerk")) as server:
            for good in (*(token(header={"alg": kind + bits}) for kind in ("RS", "PS") for bits in ("256", "384", "512")),
                         *map(token, curves), token(header={"kid": None}), token(aud=["x", AUDIENCE], exp=now + 99.5, nbf=now)):
                equal(Api(server, token=good).rows(WHO), [["clerk", "ann"]])
            header, claims, signature = token().split(".")
            shared = f"{encode({'alg': 'HS256', 'kid': rsa.id})}.{claims}"
            stranger = Key()
            for bad, reason in (
                    (token(iss=provider.url + "/"), "oidc_issuer"), (token(iss=None), "oidc_issuer"),
                    (token(aud="other"), "oidc_audience"), (token(aud=None), "oidc_audience"),
                    (token(exp=now - 1), "expired"), (token(exp=None), "no expiry"), (token(exp=str(now + 99)), "no expiry"),
                    (token(nbf=now + 99), "not valid yet"), (token(header={"crit": ["b64"]}), "critical"),
                    (f"{encode({'alg': 'none'})}.{claims}.", "algorithm"),
                    (f"{shared}.{encode(hmac.digest(json.dumps(rsa.public).encode(), shared.encode(), 'sha256'))}", "algorithm"),
                    (f"{header}.{token(sub='bob').split('.')[1]}.{signature}", "not signed"),
                    (token(stranger, {"kid": curves[0].id, "jwk": stranger.public}), "not signed"),
                    (token(curves[0], {"kid": rsa.id}), "not signed"), (token(fixed, {"alg": "PS256"}), "not signed"),
                    (token(weak), "not signed"), (f"{header}.{claims}.", "malformed"), ("a.b.c", "malformed")):
                message = Api(server, token=bad).sql_fails(401, "28P01")["message"]
                web.expect(reason in message, f"{message} is not about {reason}")
            socket = Socket(server, token(exp=int(time.time()) + 2))
            socket.expect("error", sqlstate="28P01")
        with web.Server(program) as server:
            equal(status_of(server, token()), 401)


def test_roles(program):
    with Provider() as provider, web.Server(program, *provider.flags("staff=clerk, guests = guest, x=absent"),
                                            "--oidc-role-claim", "realm.roles") as server:
        server.rows("CREATE ROLE guest LOGIN")
        guest = Api(server, token=provider.token(realm={"roles": "guests"}, n=5))
        equal(guest.rows(f"{WHO}, dbaspot.request_attribute('claim.realm')::jsonb, dbaspot.request_attribute('claim.n'), "
                         "dbaspot.request_attribute('claim.absent')"), [["guest", "ann", {"roles": "guests"}, "5", None]])
        equal(Api(server, token=provider.token(realm={"roles": ["guests", "staff"]})).rows(WHO), [["clerk", "ann"]])
        equal(Api(server, "clerk").rows(WHO), [["clerk", None]])
        for roles in (["postgres"], ["x"], None):
            Api(server, token=provider.token(realm={"roles": roles})).sql_fails(403, "28000")
        for statement in ("ALTER ROLE guest PASSWORD 'mine'", "ALTER ROLE guest SET statement_timeout = 1", "SET ROLE clerk"):
            guest.sql_fails(403, "42501", statement)
        guest.fails(400, "22023", "POST /v1/logout")
        transaction = guest.begin()
        equal(guest.ok(f"{transaction}/sql", {"sql": WHO})["rows"], [["guest", "ann"]])
        server.rows("ALTER ROLE guest NOLOGIN")
        guest.fails(403, "28000", f"{transaction}/sql", {"sql": WHO})


def test_omitted_groups_and_other_audience_claims(program):
    with Provider() as provider, web.Server(program, *provider.flags("Admin=postgres, guests=guest, *=clerk"),
                                            "--oidc-role-claim", "groups, roles", "--oidc-audience-claim", "client_id") as server:
        def api(**claims):
            return Api(server, token=provider.token(**{"aud": None, "client_id": AUDIENCE, **claims}))

        equal(api().rows(WHO), [["clerk", "ann"]])
        api(aud=AUDIENCE, client_id="other").sql_fails(401, "28P01")
        for overage in {"_claim_names": {"groups": "src1"}}, {"hasgroups": True}:
            web.expect("too many" in api(**overage).sql_fails(403, "28000")["message"], "the reason")
            equal(api(roles=["Admin"], **overage).rows(WHO), [["postgres", "ann"]])


def test_users_of_one_role_cannot_reach_each_other(program):
    """Both are members of one role, which in PostgreSQL would let each see and stop the other."""
    secret, hidden = "SELECT pg_backend_pid() AS private", [["<insufficient privilege>"]]
    with Provider() as provider, web.Server(program, *provider.flags("*=clerk")) as server:
        ann, bob = (Api(server, token=provider.token(sub=user)) for user in ("ann", "bob"))
        transaction = ann.begin()
        ((pid,),) = ann.ok(f"{transaction}/sql", {"sql": secret})["rows"]
        look = f"SELECT query FROM pg_stat_activity WHERE pid = {pid}"
        equal(bob.rows(look), hidden)
        own = "SELECT query FROM pg_stat_activity WHERE pid = pg_backend_pid()"
        equal(bob.rows(own), [[own]])
        equal(Api(server, "clerk").rows(look), [[secret]])
        for function in ("pg_cancel_backend", "pg_terminate_backend"):
            bob.sql_fails(403, "42501", f"SELECT {function}({pid})")
        socket = Socket(server, provider.token(sub="bob"))
        socket.send("live", id=1, sql=look)
        socket.expect("result", rows=hidden)
        socket.send("live", id=2, sql=f"SELECT pg_terminate_backend({pid})")
        equal(socket.expect("error")["error"]["sqlstate"], "42501")
        server.rows("GRANT pg_read_all_stats, pg_signal_backend TO clerk")
        equal(bob.rows(look), [[secret]])
        equal(bob.rows(f"SELECT pg_terminate_backend({pid})"), [[True]])


def test_key_rotation_and_outages(program):
    with Provider() as provider:
        provider.is_down = True
        with web.Server(program, *provider.flags("*=clerk")) as server:
            old = provider.token()
            equal(status_of(server, old), 503)
            provider.is_down = False
            socket = Socket(server, old)
            provider.keys = [Key()]
            equal(status_of(server, provider.token()), 200)
            equal(status_of(server, old), 401)
            socket.expect("error", sqlstate="28P01")
            fetches, strangers = provider.fetches, [Api(server, token=provider.token(Key())) for _ in range(40)]
            for api in strangers:
                api.send("POST /v1/sql", {"sql": "SELECT 1"})
            equal({api.receive()[0] for api in strangers}, {401})
            web.expect(provider.fetches - fetches < 10, "unknown keys flood the provider")
            provider.is_down = True
            equal((status_of(server, old), status_of(server, provider.token(sub="bob"))), (401, 200))
        provider.is_down = False
        with web.Server(program, *provider.flags("*=clerk"), "--oidc-keys-refresh", "1s") as server:
            old = provider.token()
            equal(status_of(server, old), 200)
            provider.keys = []
            wait_for(lambda: status_of(server, old) == 401, "the withdrawal of a key")


def test_transport_of_keys(program):
    key, name, now = Key().private, x509.Name.from_rfc4514_string("CN=provider"), datetime.datetime.now(datetime.UTC)
    certificate = x509.CertificateBuilder(name, name, key.public_key(), 1, now - datetime.timedelta(1), now + datetime.timedelta(1)) \
        .add_extension(x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address("127.0.0.1"))]), False) \
        .sign(key, hashes.SHA256())
    with tempfile.TemporaryDirectory() as home:
        pem, tls = pathlib.Path(home, "provider.pem"), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        pem.write_bytes(certificate.public_bytes(serialization.Encoding.PEM) + key.private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
        tls.load_cert_chain(pem)
        with Provider(tls) as provider:
            for flags, status in (((), 503), (("--oidc-ca-file", str(pem)), 200)):
                with web.Server(program, *provider.flags("*=clerk"), *flags) as server:
                    equal(status_of(server, provider.token()), status)
    with Provider() as provider:
        right = provider.discovery
        for change, reason in (({"issuer": "other"}, "another issuer"),
                               ({"jwks_uri": right["jwks_uri"].replace("//", "//localhost:1@")}, "neither HTTPS")):
            provider.discovery = {**right, **change}
            with web.Server(program, *provider.flags("*=clerk")) as server:
                equal(status_of(server, provider.token()), 503)
                wait_for(lambda server=server, reason=reason: reason in server.text(), reason)


def test_policies_on_every_node(program):
    with Provider() as provider, web.Cluster(program, flags=(*web.STEADY, *provider.flags("*=member"))) as cluster:
        nodes, users = cluster.roles(), ("ann", "bob")
        nodes[0].rows(SETUP)
        nodes[0].rows(SETUP.split(";", 1)[1].replace("note", "shard_note").replace(
            "\n);", "\n) WITH (shard_key = 'id', shards = 3);"))
        for table in ("note", "shard_note"):
            sockets = {user: Socket(nodes[2], provider.token(sub=user)) for user in users}
            for socket in sockets.values():
                socket.send("live", id=1, sql=f"SELECT DISTINCT owner FROM {table}")
                socket.expect("result", rows=[])
            for count, node in enumerate(nodes, 1):
                for user in users:
                    api = Api(node, token=provider.token(sub=user))
                    api.ok(f"POST /v1/tables/{table}/rows", {"body": "mine"})
                    api.fails(403, "42501", f"POST /v1/tables/{table}/rows", {"body": "forged", "owner": "eve"})
                    equal(api.ok(f"GET /v1/tables/{table}/rows?select=owner")["rows"], [[user]] * count)
            for user, socket in sockets.items():
                while not (rows := socket.expect("result")["rows"]):  # a query that stops being shared repeats its result
                    pass
                equal(rows, [[user]])


def test_what_the_dashboard_is_told(program):
    def policy(server):
        api = Api(server, token="")
        api.ok("GET /")
        return api.headers["Content-Security-Policy"].split("connect-src")[1].split()

    with Provider() as provider:
        flags = (*provider.flags("*=clerk"), "--oidc-keys-refresh", "1s")
        with web.Server(program, *flags) as server:
            equal((status_of(server, provider.token()), Api(server, token="").ok("GET /v1/oidc"), policy(server)), (200, {}, ["'self'"]))
        with web.Server(program, *flags, "--oidc-client-id", "board") as server:
            api = Api(server, token="")
            for endpoint, origins in ((f"{provider.url}/token", [provider.url]), ("http://id.example/token", []),
                                      ("https://tokens.example:444/a?b", ["https://tokens.example:444"]), ("https://a; img-src */", [])):
                provider.discovery = {**provider.discovery, "token_endpoint": endpoint}
                wait_for(lambda origins=origins: policy(server) == ["'self'", *origins], endpoint)
                if origins:
                    equal(api.ok("GET /v1/oidc"),
                          {"client_id": "board", "scope": "openid", "audience": AUDIENCE, "provider": provider.discovery})
                else:
                    api.fails(503, "57P03", "GET /v1/oidc")


web.wire.main()
