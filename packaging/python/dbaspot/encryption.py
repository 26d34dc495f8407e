# SPDX-License-Identifier: Apache-2.0
"""Client-side column encryption, for the embedded database and for any PostgreSQL driver.

docs/encryption.md specifies the format, which the JavaScript driver shares. Needs the package `cryptography`."""

import os
from collections.abc import Sequence
from typing import Literal, overload

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.hmac import HMAC
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

__all__ = ["ColumnCipher", "DecryptionError"]

_VERSION = 1
_KEY_BYTES = 32
_KEY_ID_BYTES = 8
_HEADER_BYTES = 2 + _KEY_ID_BYTES
_NONCE_BYTES = 12
_TAG_BYTES = 16
_MODES = ("randomized", "deterministic")
_TYPE_BYTES, _TYPE_TEXT = b"\0", b"\1"

Bytes = bytes | bytearray | memoryview


class DecryptionError(ValueError):
    """The value was altered, or was not encrypted with these keys for this column."""


class _ColumnKey:
    def __init__(self, secret: bytes, column: str) -> None:
        def derive(purpose: str, length: int = _KEY_BYTES) -> bytes:
            return HKDF(SHA256(), length, None, f"dbaspot column v1\0{purpose}\0{column}".encode()).derive(secret)

        self.id = derive("id", _KEY_ID_BYTES)
        self.by_mode = [AESGCM(derive(mode)) for mode in _MODES]
        self.nonces = HMAC(derive("nonce"), SHA256())


class ColumnCipher:
    """Encrypts the values of one bytea column. None stays None.

    `column` is any name, such as "patient.ssn"; values decrypt only under the name that encrypted them. `keys` have 32
    random bytes each: the first encrypts, and all decrypt. Deterministic values can be compared for equality, also by
    the server."""

    def __init__(self, column: str, keys: Sequence[Bytes],
                 mode: Literal["randomized", "deterministic"] = "randomized") -> None:
        if not isinstance(column, str) or not 0 < len(column.encode()) <= 255:
            raise ValueError("column must be a name of 1 to 255 bytes")
        if mode not in _MODES:
            raise ValueError(f"mode must be {' or '.join(_MODES)}")
        if not keys or not all(isinstance(key, Bytes) and len(bytes(key)) == _KEY_BYTES for key in keys):
            raise ValueError(f"keys must be a list of {_KEY_BYTES}-byte keys")
        self._keys = [_ColumnKey(bytes(key), column) for key in keys]
        self._mode = mode

    @overload
    def encrypt(self, value: str | Bytes) -> bytes: ...
    @overload
    def encrypt(self, value: None) -> None: ...

    def encrypt(self, value: str | Bytes | None) -> bytes | None:
        return None if value is None else self._encrypt_with(self._keys[0], value)

    def search_values(self, value: str | Bytes) -> list[bytes]:
        """The value under each key, for `WHERE column = ANY(...)` while keys are being rotated."""
        if self._mode != "deterministic":
            raise ValueError("only a deterministic column can be searched")
        return [self._encrypt_with(key, value) for key in self._keys]

    def decrypt(self, stored: Bytes | None) -> str | bytes | None:
        """Returns the type that was encrypted. Accepts both modes."""
        if stored is None:
            return None
        if not isinstance(stored, Bytes):
            raise TypeError("an encrypted value is bytes")
        data = bytes(stored)
        body = _HEADER_BYTES + _NONCE_BYTES
        if len(data) <= body + _TAG_BYTES or data[0] != _VERSION or data[1] >= len(_MODES):
            raise DecryptionError("the value is not encrypted in a known format")
        key = next((key for key in self._keys if key.id == data[2:_HEADER_BYTES]), None)
        if key is None:
            raise DecryptionError("the value was encrypted with another key, or for another column")
        try:
            typed = key.by_mode[data[1]].decrypt(data[_HEADER_BYTES:body], data[body:], data[:_HEADER_BYTES])
            if typed[:1] == _TYPE_TEXT:
                return typed[1:].decode()
        except (InvalidTag, UnicodeDecodeError):
            raise DecryptionError("the value was altered") from None
        if typed[:1] != _TYPE_BYTES:
            raise DecryptionError("the value has an unknown type")
        return typed[1:]

    def _encrypt_with(self, key: _ColumnKey, value: str | Bytes) -> bytes:
        if not isinstance(value, str | Bytes):
            raise TypeError("only str and bytes can be encrypted")
        typed = _TYPE_TEXT + value.encode() if isinstance(value, str) else _TYPE_BYTES + bytes(value)
        mode = _MODES.index(self._mode)
        header = bytes([_VERSION, mode]) + key.id
        if self._mode == "deterministic":
            digest = key.nonces.copy()
            digest.update(typed)
            nonce = digest.finalize()[:_NONCE_BYTES]
        else:
            nonce = os.urandom(_NONCE_BYTES)
        return header + nonce + key.by_mode[mode].encrypt(nonce, typed, header)
