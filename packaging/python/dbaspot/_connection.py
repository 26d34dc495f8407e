# SPDX-License-Identifier: Apache-2.0
"""Connections, and the databases that they share within a process."""

from __future__ import annotations

import contextlib
import os
import pathlib
import threading
import weakref
from collections.abc import Iterator, Mapping
from types import TracebackType
from typing import Any

import pyarrow as pa
from adbc_driver_manager import AdbcConnection, AdbcDatabase, dbapi

from . import _frames, _sqltype, _values
from ._columns import Converter
from ._cursor import Cursor
from ._result import Frames, Result, Row
from ._scan import quote

LIBRARY = str(pathlib.Path(__file__).with_name("libdbaspot.so"))
_MEMORY = ":memory:"

_lock = threading.RLock()  # a collected connection may close on a thread that holds it
_connections: weakref.WeakSet[Connection] = weakref.WeakSet()


class Connection(dbapi.Connection, Frames):
    """A connection of PEP 249, for one thread at a time. Its fetch methods read the result of its last `execute`."""

    def __init__(self, database: Any, key: str | None, settings: dict[str, str], *, autocommit: bool,
                 raw_types: bool) -> None:
        self._closed, self._is_collected = True, False
        self._key, self._settings, self._raw_types = key, settings, raw_types
        self._last: Cursor | None = None
        self._registered: dict[str, _frames.RowTypes] = {}
        self._copies: set[int] = set()  # the oids of registered frames; they stay, since a rollback can bring one back
        options = {} if raw_types else {"dbaspot.describe_types": "true"}
        handle = database if isinstance(database, AdbcDatabase) else database._db
        super().__init__(database, AdbcConnection(handle, **options), options, autocommit=autocommit)
        _connections.add(self)

    def __del__(self) -> None:
        """Cursors that are collected along with it have left `_cursors` while still open. The last of them closes it."""
        self._is_collected = True
        with contextlib.suppress(RuntimeError):
            self.close()

    def __exit__(self, exc_type: type[BaseException] | None, exc_val: BaseException | None,
                 exc_tb: TracebackType | None) -> None:
        """Commits unless there is an exception, and closes."""
        try:
            if exc_type is None and not self._closed:
                for cursor in list(self._cursors):
                    cursor.close()  # or the commit would wait for rows that nobody reads
                self.commit()
        finally:
            self.close()

    def close(self) -> None:
        """Rolls back an open transaction."""
        with _lock:
            super().close()

    def adbc_clone(self) -> Connection:
        """Another connection to the same database, without autocommit."""
        with _lock:
            return Connection(self._db, self._key, self._settings, autocommit=False, raw_types=self._raw_types)

    def interrupt(self) -> None:
        """Cancels the running statement, from any thread."""
        self.adbc_cancel()

    def _query(self, sql: str, *parameters: Any) -> list[Row]:
        """For the package's own statements, whose results need no conversion."""
        with dbapi.Cursor(self) as cursor:
            return cursor.execute(sql, parameters).fetchall()

    # --- transactions

    def _state(self) -> str:
        """I: no transaction, T: in one, E: in one that has failed."""
        return str(self.adbc_connection.get_option("dbaspot.transaction_state"))

    @property
    def autocommit(self) -> bool:
        """Turning it on commits an open transaction."""
        return bool(self._autocommit)

    @autocommit.setter
    def autocommit(self, value: bool) -> None:
        self.adbc_connection.set_autocommit(value)
        self._autocommit, self._commit_supported = value, not value

    def begin(self) -> Connection:
        """Starts a transaction, which `commit` or `rollback` ends, also with autocommit."""
        if self._state() == "I":
            self._query("BEGIN" if self.autocommit else "SELECT")
        return self

    def commit(self) -> None:
        if self.autocommit and self._state() != "I":
            self._query("COMMIT")
        super().commit()

    def rollback(self) -> None:
        if self.autocommit and self._state() != "I":
            self._query("ROLLBACK")
        super().rollback()

    @contextlib.contextmanager
    def _atomically(self) -> Iterator[None]:
        if not self.autocommit or self._state() != "I":
            yield
            return
        self.begin()
        try:
            yield
        except BaseException:
            self.rollback()
            raise
        self.commit()

    # --- statements

    def cursor(self, *, adbc_stmt_kwargs: Mapping[str, Any] | None = None) -> Cursor:
        cursor = Cursor(self, adbc_stmt_kwargs)
        self._cursors.add(cursor)
        return cursor

    def execute(self, operation: bytes | str, parameters: Any = None, *,
                adbc_stmt_kwargs: Mapping[str, Any] | None = None) -> Cursor:
        """`Cursor.execute` on a new cursor, which it returns."""
        self._last = None
        self._last = self.cursor(adbc_stmt_kwargs=adbc_stmt_kwargs).execute(operation, parameters)
        return self._last

    def executemany(self, operation: str, seq_of_parameters: Any) -> Cursor:
        self._last = self.cursor()
        self._last.executemany(operation, seq_of_parameters)
        return self._last

    def sql(self, query: str, params: _values.Parameters | None = None) -> Result:
        """Runs statements now, and returns all rows of the last one."""
        with self.cursor() as cursor:
            return cursor.execute(query, params)._result()

    query = sql

    def _oid(self, quoted_name: str) -> int:
        """0 if there is no such table."""
        return int(self._query("SELECT pg_catalog.to_regclass($1)::oid", quoted_name)[0][0] or 0)

    def register(self, name: str, frame: Any) -> Connection:
        """Copies a frame to a temporary table, which replaces an earlier frame of that name."""
        reader = _frames.reader_of(frame)
        with self._atomically(), self.cursor() as cursor:
            self.unregister(name)
            self._registered[name] = _frames.RowTypes(self._query)
            cursor._ingest(name, reader, "create", None, True, self._registered[name])
            self._copies.add(self._oid(f"pg_temp.{quote(name)}"))
        return self

    def unregister(self, name: str) -> Connection:
        """Drops the copy of a registered frame. Any other table of that name stays."""
        if self._oid(f"pg_temp.{quote(name)}") in self._copies:
            self._query(f"DROP TABLE pg_temp.{quote(name)}")
        if name in self._registered:
            self._registered.pop(name).drop_unused()
        return self

    def append(self, table: str, frame: Any, *, schema: str | None = None) -> Connection:
        """Inserts the rows of a frame, matching columns by name."""
        name = quote(table) if schema is None else f"{quote(schema)}.{quote(table)}"

        def targets() -> dict[str, _sqltype.SqlType]:
            oid = self._oid(name)
            return dict(_sqltype.of_relation(self._query, oid)) if oid else {}

        if self._copies and self._oid(name) in self._copies:
            raise _values.misuse(f"{table} is a registered frame, not a table")
        with self.cursor() as cursor:
            cursor.adbc_ingest(table, _frames.reader_of(_frames.with_documents(frame, targets)), "append", db_schema_name=schema)
        return self

    def adbc_get_table_schema(self, table_name: str, *, catalog_filter: str | None = None,
                              db_schema_filter: str | None = None) -> pa.Schema:
        raw = super().adbc_get_table_schema(table_name, catalog_filter=catalog_filter, db_schema_filter=db_schema_filter)
        return Converter(raw, self._query).stream_schema()

    # --- the last result

    def _last_cursor(self) -> Cursor:
        if self._last is None:
            raise _values.misuse("there is no result to fetch")
        return self._last

    @property
    def description(self) -> list[tuple[Any, ...]] | None:
        return self._last.description if self._last else None

    def fetchone(self) -> Row | None:
        return self._last_cursor().fetchone()

    def fetchmany(self, size: int = 1) -> list[Row]:
        return self._last_cursor().fetchmany(size)

    def fetchall(self) -> list[Row]:
        return self._last_cursor().fetchall()

    def arrow(self) -> pa.Table:
        return self._last_cursor().arrow()


def connect(path: str | os.PathLike[str] = _MEMORY, *, autocommit: bool = False, raw_types: bool = False,
            **settings: object) -> Connection:
    """Opens or creates a data directory. Keywords are settings, such as memory_limit="1GB".

    Connections to the same directory, or to the same ":memory:NAME", share the database. With `raw_types`, results
    keep the Arrow types of the C API."""
    path = os.fspath(path)
    options = {name: str(value) for name, value in settings.items()}
    in_memory = path.startswith(_MEMORY)
    key = None if path == _MEMORY else path if in_memory else os.path.realpath(path.removeprefix("file://"))
    with _lock:
        for other in list(_connections):
            if key is not None and other._key == key and not other._closed:
                if options and options != other._settings:
                    raise _values.misuse(f"{path} is open already, with other settings")
                return Connection(other._db, key, other._settings, autocommit=autocommit, raw_types=raw_types)
        database = AdbcDatabase(driver=LIBRARY, entrypoint="dbaspot_adbc_init",
                                **{**options, "uri": _MEMORY if in_memory else path})
        try:
            return Connection(database, key, options, autocommit=autocommit, raw_types=raw_types)
        except BaseException:
            database.close()
            raise
