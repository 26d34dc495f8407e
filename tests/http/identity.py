# SPDX-License-Identifier: Apache-2.0
"""An OpenID Connect provider on loopback: discovery, keys, and the authorization code flow with PKCE."""

import base64
import hashlib
import http.server
import json
import secrets
import threading
import time
import urllib.parse

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa, utils

AUDIENCE = "notes"
CURVES = {"256": ("P-256", ec.SECP256R1()), "384": ("P-384", ec.SECP384R1()), "512": ("P-521", ec.SECP521R1())}


def encode(value):
    return base64.urlsafe_b64encode(value if isinstance(value, bytes) else json.dumps(value).encode()).decode().rstrip("=")


def number(value, bits=None):
    return value.to_bytes(((bits or value.bit_length()) + 7) // 8, "big")


class Key:
    def __init__(self, algorithm="ES256", bits=2048):
        self.algorithm, self.id = algorithm, secrets.token_hex(4)
        if algorithm == "EdDSA":
            self.private = ed25519.Ed25519PrivateKey.generate()
            members = {"kty": "OKP", "crv": "Ed25519", "x": encode(self.private.public_key().public_bytes_raw())}
        elif algorithm.startswith("ES"):
            name, curve = CURVES[algorithm[2:]]
            self.private = ec.generate_private_key(curve)
            point = self.private.public_key().public_numbers()
            members = {"kty": "EC", "crv": name, "x": encode(number(point.x, curve.key_size)),
                       "y": encode(number(point.y, curve.key_size))}
        else:
            self.private = rsa.generate_private_key(65537, bits)
            members = {"kty": "RSA", "e": "AQAB", "n": encode(number(self.private.public_key().public_numbers().n))}
        self.public = {**members, "kid": self.id, "use": "sig"}

    def sign(self, text, algorithm):
        if algorithm == "EdDSA":
            return self.private.sign(text)
        digest = getattr(hashes, "SHA" + algorithm[2:])()
        if algorithm.startswith("ES"):
            pair = utils.decode_dss_signature(self.private.sign(text, ec.ECDSA(digest)))
            return b"".join(number(half, self.private.key_size) for half in pair)
        pad = padding.PKCS1v15() if algorithm.startswith("RS") else padding.PSS(padding.MGF1(digest), digest.digest_size)
        return self.private.sign(text, pad, digest)


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def answer(self, status, body, **headers):
        content = (body if isinstance(body, str) else json.dumps(body)).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(content)))  # Python closes without TLS's alert, which looks like truncation
        for name, value in {"Content-Type": "application/json", "Access-Control-Allow-Origin": "*", **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    def do_GET(self):
        provider, url = self.server, urllib.parse.urlsplit(self.path)
        query = dict(urllib.parse.parse_qsl(url.query))
        if provider.is_down:
            self.answer(503, {})
        elif url.path == "/.well-known/openid-configuration":
            self.answer(200, provider.discovery)
        elif url.path == "/keys":
            provider.fetches += 1
            self.answer(200, {"keys": [key.public for key in provider.keys]})
        elif query.get("user") == "refused":
            self.answer(302, "", Location=f"{query['redirect_uri']}?error=access_denied&state={query['state']}")
        elif "user" not in query:
            fields = "".join(f'<input type="hidden" name="{name}" value="{value}">' for name, value in query.items())
            self.answer(200, f'<form>{fields}<input name="user" aria-label="User"><button>Continue</button></form>',
                        **{"Content-Type": "text/html"})
        else:
            code = secrets.token_hex()
            provider.codes[code] = query
            self.answer(302, "", Location=f"{query['redirect_uri']}?code={code}&state={query['state']}")

    def do_POST(self):
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        provider = self.server
        if form["grant_type"] == "refresh_token":
            request = provider.refresh_tokens.pop(form["refresh_token"], None)
        else:
            request = provider.codes.pop(form["code"], None)
            if request and encode(hashlib.sha256(form["code_verifier"].encode()).digest()) != request["code_challenge"]:
                request = None
        if request:
            self.answer(200, provider.grant(request))
        else:
            self.answer(400, {"error": "invalid_grant"})


class Provider(http.server.ThreadingHTTPServer):
    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.discovery = {"issuer": self.url, "jwks_uri": f"{self.url}/keys", "id_token_signing_alg_values_supported": ["ES256"],
                          "authorization_endpoint": f"{self.url}/authorize", "token_endpoint": f"{self.url}/token"}
        self.keys, self.codes, self.fetches, self.is_down = [Key()], {}, 0, False
        self.refresh_tokens = {}
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def flags(self, roles):
        return "--oidc-issuer", self.url, "--oidc-audience", AUDIENCE, "--oidc-roles", roles

    def grant(self, request):
        """The user is also a group. Words in the name choose the behaviour: a "brief" token lasts 4 seconds, a "renewable" one
        comes with a refresh token for one use, and an "opaque" one comes with an ID token."""
        user, now = request["user"], int(time.time())
        lifetime = 4 if "brief" in user else 600
        claims = {"sub": user, "groups": [user], "iat": now, "exp": now + lifetime, "jti": secrets.token_hex(4)}
        tokens = {"access_token": self.token(**claims), "token_type": "Bearer", "expires_in": lifetime}
        if "opaque" in user:
            tokens.update(access_token=secrets.token_hex(), id_token=self.token(**claims, aud=request["client_id"]))
        if "renewable" in user:
            tokens["refresh_token"] = secrets.token_hex()
            self.refresh_tokens[tokens["refresh_token"]] = request
        return tokens

    def token(self, key=None, header=(), **claims):
        """A claim of None is left out."""
        key = key or self.keys[0]
        header = {"alg": key.algorithm, "kid": key.id, **dict(header)}
        claims = {"iss": self.url, "aud": AUDIENCE, "sub": "ann", "exp": int(time.time()) + 600, **claims}
        text = ".".join(encode({name: value for name, value in part.items() if value is not None}) for part in (header, claims))
        return f"{text}.{encode(key.sign(text.encode(), header['alg']))}"
