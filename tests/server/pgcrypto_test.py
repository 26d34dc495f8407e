#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""pgcrypto's ciphers and PGP functions, against PostgreSQL's. GnuPG made the keys in pgp_keys/ for this test.

    tests/server/pgcrypto_test.py DBASPOT [TEST...]
"""

import itertools
import random
import sys
from pathlib import Path

sys.dont_write_bytecode = True

from checks import fails, same  # noqa: E402
from postgres import Postgres  # noqa: E402
from wire import Client, Server, error_of, expect, main  # noqa: E402

OPTIONS = ["", "cipher-algo=aes256, sess-key=1, s2k-cipher-algo=aes192", "cipher-algo=3des, s2k-mode=0", "compress-algo=1",
           "compress-algo=2, compress-level=9, s2k-mode=1", "disable-mdc=1", "s2k-digest-algo=md5, s2k-count=2000, cipher-algo=aes256",
           "convert-crlf=1, unicode-mode=1"]
TEXTS = ["''", "E'Köln\\nline'", "repeat('0123456789', 9000)"]


def key(name):
    return "dearmor('" + (Path(__file__).parent / "pgp_keys" / f"{name}.asc").read_text() + "')"


def outcome(client, text):
    messages = client.run(text)
    return error_of(messages) or [m.body for m in messages if m.kind == "D"]


def compare_raw_ciphers(ours, theirs):
    for algorithm, mode, padding in itertools.product(("aes", "3des"), ("", "-ecb"), ("", "/pad:none")):
        for data, secret in (("", "k"), ("0123456789abcdef", "k" * 20), ("seven b", "k" * 40)):
            kind = f"'{algorithm}{mode}{padding}'"
            text = (f"SELECT e, decrypt(e, '{secret}', {kind}), v, decrypt_iv(v, '{secret}', 'iv', {kind}) "
                    f"FROM encrypt('{data}', '{secret}', {kind}) e, encrypt_iv('{data}', '{secret}', 'iv', {kind}) v")
            same((text, outcome(ours, text)), (text, outcome(theirs, text)))
    for text in ("SELECT encrypt('a', 'k', 'rot13')", "SELECT decrypt('short', 'k', 'aes')", "SELECT dearmor('-----BEGIN')",
                 "SELECT armor(''), armor(repeat('x', 114)::bytea, '{Version,Comment}', '{1,\"a: b\"}')",
                 "SELECT * FROM pgp_armor_headers(armor('x', '{Version,Comment}', '{1,\"a: b\"}'))",
                 "SELECT armor('x', '{a}', '{}')", "SELECT pgp_sym_encrypt('x', 'k', 'nothing=1')",
                 "SELECT pgp_sym_decrypt(pgp_sym_encrypt('x', 'k'), 'other')",
                 "SELECT pgp_sym_decrypt(pgp_sym_encrypt_bytea('x', 'k'), 'k')", "SELECT pgp_key_id(pgp_sym_encrypt('x', 'k'))"):
        same((text, outcome(ours, text)), (text, outcome(theirs, text)))


def exchange_messages(writer, reader):
    for options, text in itertools.product(OPTIONS, TEXTS):
        sent = writer.value(f"SELECT armor(pgp_sym_encrypt({text}, 'pass', '{options}'))")
        same((options, reader.value(f"SELECT pgp_sym_decrypt(dearmor('{sent}'), 'pass', '{options}') = {text}")), (options, "t"))
    for name, password in (("rsa", ""), ("elgamal", ", 'sesame'")):
        public, secret = key(name + ".public"), key(name + ".secret")
        sent = writer.value(f"SELECT pgp_pub_encrypt_bytea('\\x00ff', {public}, 'compress-algo=2')")
        same(reader.value(f"SELECT pgp_pub_decrypt_bytea('{sent}', {secret}{password})"), "\\x00ff")
        same(reader.value(f"SELECT pgp_key_id('{sent}')"), writer.value(f"SELECT pgp_key_id({secret})"))
    for wrong in (f"{secret}", f"{secret}, 'wrong'", public, key("rsa.secret")):
        fails(reader, f"SELECT pgp_pub_decrypt_bytea('{sent}', {wrong})", "39000")


def test_against_postgres(program):
    with Server(program) as server, Postgres() as peer, Client(server) as ours, Client(peer) as theirs:
        for client in (ours, theirs):
            client.rows("CREATE EXTENSION pgcrypto")
        compare_raw_ciphers(ours, theirs)
        exchange_messages(ours, theirs)
        exchange_messages(theirs, ours)


def test_old_ciphers_and_damage(program):
    with Server(program) as server, Client(server) as c:
        c.rows("CREATE EXTENSION pgcrypto")
        # Eric Young's first vector for Blowfish, and that of RFC 2144 for CAST5.
        zeros = "'\\x0000000000000000'"
        same(c.value(f"SELECT encrypt({zeros}, {zeros}, 'bf-ecb/pad:none')"), "\\x4ef997456198dd78")
        same(c.value("SELECT encrypt('\\x0123456789abcdef', '\\x0123456712345678234567893456789a', 'cast5-ecb/pad:none')"),
             "\\x238b4fe5847e44b2")
        sent = bytes.fromhex(c.value("SELECT pgp_sym_encrypt('account 42', 'k', 'cipher-algo=bf, s2k-mode=1')")[2:])
        same(c.value(f"SELECT pgp_sym_decrypt('\\x{sent.hex()}', 'k')"), "account 42")
        chance = random.Random(1)
        for at in range(len(sent)):
            flipped = sent[:at] + bytes([sent[at] ^ 1 << chance.randrange(8)]) + sent[at + 1:]
            for damaged in (sent[:at], flipped):
                said = outcome(c, f"SELECT pgp_sym_decrypt('\\x{damaged.hex()}', 'k') = 'account 42'")
                expect(said in ("39000", [b"\0\1\0\0\0\1t"]), f"{damaged.hex()}: {said}")


if __name__ == "__main__":
    sys.exit(main())
