#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Client-side column encryption in the Python package and the JavaScript driver. The vectors were computed from the
format's description in docs/encryption.md with Node's HMAC and AES-GCM, by neither client."""

import json
import os
import random
import re
import secrets
import subprocess
import sys
from pathlib import Path

import support
from support import Client, Recorder, case, expect, find_secrets, sql, wire

sys.path.insert(0, str(support.ROOT / "packaging/python"))
from dbaspot.encryption import ColumnCipher, DecryptionError

VECTORS = json.loads(Path(__file__).with_name("column_vectors.json").read_text())


def raises(kind, function, *arguments):
    try:
        function(*arguments)
    except kind:
        return
    raise wire.Failed(f"{arguments} did not raise {kind}")


def cipher_of(vector):
    return ColumnCipher(vector["column"], [bytes.fromhex(vector["key"])], vector.get("mode", "randomized"))


def test_shared_vectors(_):
    for vector in VECTORS["valid"]:
        cipher, stored = cipher_of(vector), bytes.fromhex(vector["stored"])
        plain = vector["text"] if "text" in vector else bytes.fromhex(vector["bytes"])
        expect(cipher.decrypt(memoryview(stored)) == plain, vector)
        expect((cipher.encrypt(plain) == stored) == (vector["mode"] == "deterministic"), vector)
    for vector in VECTORS["invalid"]:
        raises(DecryptionError, cipher_of(vector).decrypt, bytes.fromhex(vector["stored"]))


def test_random_values_and_changes(_):
    chance = random.Random(1)
    for mode in ("randomized", "deterministic") * 20:
        key, plain = chance.randbytes(32), chance.randbytes(chance.randrange(70))
        cipher = ColumnCipher("c", [key], mode)
        stored = cipher.encrypt(plain)
        expect(cipher.decrypt(stored) == plain and len(stored) == len(plain) + 39, "no round trip")
        for at in range(len(stored)):
            changed = bytearray(stored)
            changed[at] ^= 1 << chance.randrange(8)
            raises(DecryptionError, cipher.decrypt, changed)
            raises(DecryptionError, cipher.decrypt, stored[:at])
        raises(DecryptionError, ColumnCipher("d", [key], mode).decrypt, stored)


def test_bad_arguments(_):
    key = bytes(32)
    for arguments in (("", [key]), ("c", []), ("c", key), ("c", ["k" * 32]), ("c", [key[:16]]), ("c", [key], "x")):
        raises(ValueError, ColumnCipher, *arguments)
    cipher = ColumnCipher("c", [key])
    raises(TypeError, cipher.encrypt, 5)
    raises(TypeError, cipher.decrypt, 50)
    raises(ValueError, cipher.search_values, "a")
    expect(cipher.decrypt(cipher.encrypt(None)) is None, "NULL has changed")


@case
def test_clients_share_rows_that_the_server_cannot_read(site):
    word, old, new = secrets.token_hex(12), os.urandom(32), os.urandom(32)
    server = site.start("plain", "--http-listen", "127.0.0.1:0", "--log-min-duration-statement", "0")
    wire.wait_for(lambda: "http://" in server.text(), "the HTTP port")
    http_port = int(re.search(r"http://127.0.0.1:(\d+)", server.text()).group(1))
    subprocess.run([support.ROOT / "node_modules/.bin/tsc", "-p", support.ROOT / "drivers/js", "--outDir", site.root / "js"],
                   check=True)
    (site.root / "js/package.json").write_text('{"type": "module"}')
    with Recorder(("127.0.0.1", server.port)) as wire_port, Recorder(("127.0.0.1", http_port)) as web_port:
        ssn = ColumnCipher("patient.ssn", [old], "deterministic").encrypt(word)
        note = ColumnCipher("patient.note", [old]).encrypt(f"Python {word}")
        sql(wire_port, "CREATE TABLE patient (ssn bytea PRIMARY KEY, note bytea)",
            f"INSERT INTO patient VALUES ('\\x{ssn.hex()}', '\\x{note.hex()}')", "ALTER ROLE postgres PASSWORD 'brass'")
        facts = {"driver": str(site.root / "js/index.js"), "url": f"http://127.0.0.1:{web_port.port}", "password": "brass",
                 "keys": [new.hex(), old.hex()], "word": word}
        subprocess.run(["node", Path(__file__).with_name("column.test.mjs")], check=True, timeout=120,
                       env={**os.environ, "FACTS": json.dumps(facts)})
        wanted = ", ".join(f"'\\x{each.hex()}'" for each in
                           ColumnCipher("patient.ssn", [new, old], "deterministic").search_values(word))
        with Client(wire_port, password="brass") as client:
            rows = client.rows(f"SELECT note FROM patient WHERE ssn IN ({wanted})")
    notes = {ColumnCipher("patient.note", [new, old]).decrypt(bytes.fromhex(row[0][2:])) for row in rows}
    expect(notes == {f"Python {word}", f"JavaScript {word}"}, notes)
    server.stop()
    seen = {**support.files_below(site.root / "plain"), **wire_port.streams(), **web_port.streams()}
    expect(len(find_secrets(seen, [note])) >= 3, "the ciphertext should be in the files and on both ports")
    expect(not find_secrets(seen, [word.encode(), old, new]), "the server saw a secret")


support.wire.main()
