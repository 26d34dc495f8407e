# SPDX-License-Identifier: Apache-2.0
"""What the encryption tests share: a search for secrets, and a reader of keyrings."""

import base64
import os
import struct
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/backup"))
sys.dont_write_bytecode = True

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from fixture import Client, Cluster, Workload, archived, case, expect, kill, sql, url, value, wait_for, wire
from recorder import Recorder

__all__ = ["Client", "Cluster", "Recorder", "Workload", "archived", "case", "expect", "kill", "sql", "url", "value", "wait_for", "wire"]


def key_file(path):
    """Writes a new master key; its URI."""
    path.write_text(os.urandom(32).hex() + "\n")
    path.chmod(0o600)
    return f"file:{path}"


def embedded(site, name, statement):
    """What the shell prints, which opens the directory through the library."""
    return subprocess.run([site.program, "shell", site.data(name), "-At", "-c", statement], check=True, timeout=120, text=True,
                          stdout=subprocess.PIPE, env={**os.environ, "DBASPOT_ENCRYPTION_KEY": site.key[1]}).stdout.strip()


def files_below(root):
    return {str(path): content for path, content in wire.read_files(root)}


def find_secrets(contents, secrets):
    """The names of the contents that have one of the secrets: raw, in hexadecimal or in Base64."""
    forms = [form for secret in secrets
             for form in (secret, secret.hex().encode(), secret.hex().upper().encode(), base64.b64encode(secret)[:-4])]
    return sorted(name for name, content in contents.items() if any(form in content for form in forms))


def derive(key, salt):
    """The key of one file, as src/os/cipher.c describes it."""
    return Cipher(algorithms.AES(key), modes.ECB()).encryptor().update(salt + salt[:-1] + bytes([salt[-1] ^ 1]))


def wrapped_keys(path):
    """The wrapped keys in a keyring of format 2."""
    data = Path(path).read_bytes()
    expect(data[:12] == b"dbaspotK\2\0\0\0", f"{path} is no keyring")
    at = 20 + struct.unpack_from("<I", data, 16)[0] + 12
    while at < len(data):
        size = struct.unpack_from("<I", data, at + 12)[0]
        yield data[at + 16:at + 16 + size]
        at += 16 + size


def unwrap(key, wrapped):
    """What precedes the last 64 bytes is associated data."""
    return AESGCM(derive(key, wrapped[-64:-48])).decrypt(bytes(12), wrapped[-48:], wrapped[:-64])


def data_keys(root, master_file):
    """The plain keys of all keyrings below a directory."""
    master = bytes.fromhex(master_file.read_text())
    return {unwrap(master, wrapped) for path in wire.list_files(root) if path.name == "key" for wrapped in wrapped_keys(path)}
