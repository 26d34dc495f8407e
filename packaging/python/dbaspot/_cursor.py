# SPDX-License-Identifier: Apache-2.0
"""The driver manager's cursor, with placeholders, frames as tables, and converted results."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, Literal

import pyarrow as pa
from adbc_driver_manager import AdbcStatusCode, ProgrammingError, _lib, dbapi

from . import _frames, _scan, _sqltype, _values
from ._columns import Converter
from ._result import Frames, Result, Row, RowStream
from ._scan import quote

if TYPE_CHECKING:
    import pandas
    import polars

    from ._connection import Connection

IngestMode = Literal["append", "create", "replace", "create_append"]


def _is_arrow(parameters: object) -> bool:
    return (hasattr(parameters, "__arrow_c_array__") or hasattr(parameters, "__arrow_c_stream__")
            or type(parameters).__name__ == "PyCapsule")


def _batches(reader: Any, statement: _lib.AdbcStatement) -> Iterator[pa.RecordBatch]:
    while True:
        try:
            yield _lib._blocking_call(reader.read_next_batch, (), {}, statement.cancel)  # Ctrl-C cancels
        except StopIteration:
            return

# ADBC's own type object lacks decimals.
NUMBER = type(dbapi.NUMBER)({*dbapi.NUMBER, pa.decimal128(1).id})


class Cursor(dbapi.Cursor, Frames):
    """A cursor of PEP 249. A query runs as its rows are fetched, so a fetch can raise its error."""

    _conn: Connection
    _has_text_vectors = False

    def __init__(self, conn: Connection, adbc_stmt_kwargs: Mapping[str, Any] | None = None) -> None:
        self._rows: RowStream | None = None
        self._parameter_types: tuple[str, list[_sqltype.SqlType]] = ("", [])
        self._is_streaming = [False]  # shared with the readers of the current result
        super().__init__(conn, adbc_stmt_kwargs)

    def __del__(self) -> None:
        self.close()
        if hasattr(self, "_conn") and self._conn._is_collected:
            self._conn.__del__()

    def _clear(self) -> None:
        self._rows = None
        self._is_streaming[0] = False
        super()._clear()

    # --- running

    def _bound(self, sql: str, rows: list[Any]) -> list[tuple[str, pa.RecordBatch]]:
        sql, names = _scan.number_placeholders(sql)

        def types() -> list[_sqltype.SqlType]:
            if self._parameter_types[0] != sql or sql != self._last_query:
                with dbapi.Cursor(self._conn) as untyped:
                    fields = untyped.adbc_prepare(sql) or []
                self._parameter_types = sql, [_sqltype.of_field(self._conn._query, field) for field in fields]
            return self._parameter_types[1]

        return [(_scan.with_casts(sql, bound.casts), bound.rows) for bound in _values.bind(rows, names, types)]

    @contextlib.contextmanager
    def _frames_as_tables(self, frames: dict[str, Any]) -> Iterator[bool]:
        """Copies the caller's frames that the statement names to temporary tables. A real table wins."""
        query = self._conn._query
        frames = {name: frame for name, frame in frames.items()
                  if query("SELECT pg_catalog.to_regclass($1) IS NULL", quote(name))[0][0]}
        row_types, copied = _frames.RowTypes(query), []
        try:
            for name, frame in frames.items():
                self._ingest(name, _frames.reader_of(frame), "create", None, True, row_types)
                copied.append(name)
            yield bool(frames)
        finally:
            if frames and self._conn._state() != "E":  # else the rollback removes them
                for name in copied:
                    query(f"DROP TABLE pg_temp.{quote(name)}")
                row_types.drop_unused()

    def _execute_one(self, sql: str, parameters: Any) -> None:
        self._clear()
        named = _scan.read_tables(sql)
        with self._frames_as_tables(_frames.find(named) if named else {}) as has_frames:
            if not _is_arrow(parameters) and parameters is not None:
                sql, parameters = self._bound(sql, [parameters])[0] if len(parameters) else (sql, None)
            if parameters is not None and sql != self._last_query:  # the library prepares it for their types
                self._stmt.set_sql_query(sql)
                self._last_query = sql
            super().execute(sql, parameters)
            if has_frames:  # the rows must be read before the tables go
                raw, converter = self._stream().raw_table(), self._stream().converter
                self._clear()
                self._last_query = None
                self._rows = RowStream(raw.schema, iter(raw.to_batches()), converter)

    def execute(self, operation: bytes | str, parameters: Any = None) -> Cursor:
        """Runs statements, and keeps the result of the last one, which alone takes the parameters."""
        if isinstance(operation, bytes):
            return super().execute(operation, parameters)
        *earlier, last = _scan.statements(operation)
        for sql in earlier:
            self._execute_one(sql, None)
            self._stream().raw_table()
        self._execute_one(last, parameters)
        return self

    def executemany(self, operation: bytes | str, seq_of_parameters: Any) -> None:
        """Runs a statement for each row of parameters, in one transaction."""
        if not isinstance(operation, str) or _is_arrow(seq_of_parameters) or seq_of_parameters is None:
            super().executemany(operation, seq_of_parameters)
            return
        self._clear()
        rows, count = list(seq_of_parameters), 0
        batches = self._bound(operation, rows) if rows else []
        with self._conn._atomically() if len(batches) > 1 else contextlib.nullcontext():
            for sql, batch in batches:
                super().executemany(sql, batch)
                count = count + self._rowcount if self._rowcount >= 0 else -1
        self._rowcount = count

    def executescript(self, operation: str) -> None:
        if not self._conn.autocommit:
            self._conn.commit()
        self.execute(operation)._stream().raw_table()
        self._clear()

    # --- ingesting

    def _ingest(self, table: str, reader: pa.RecordBatchReader, mode: IngestMode, schema: str | None,
                temporary: bool, row_types: _frames.RowTypes) -> int:
        def load(data: Any, mode: IngestMode) -> int:
            with dbapi.Cursor(self._conn) as cursor:
                return cursor.adbc_ingest(table, data, mode, db_schema_name=schema, temporary=temporary)

        nested = [field for field in reader.schema if _frames.is_nested(field.type)]
        if not nested:
            return load(reader, mode)
        query = self._conn._query
        qualifier = schema or ("pg_temp" if temporary else None)
        name = f"{quote(qualifier)}.{quote(table)}" if qualifier else quote(table)
        with self._conn._atomically():
            exists = query("SELECT pg_catalog.to_regclass($1) IS NOT NULL", name)[0][0]
            if mode != "append" and not (exists and mode == "create_append"):
                load(_frames.text_schema(reader.schema).empty_table(), mode)
                for field in nested:
                    query(f"ALTER TABLE {name} ALTER {quote(field.name)} TYPE {row_types.sql_name(field.type)} USING NULL")
            targets = _sqltype.of_relation(query, query("SELECT $1::text::regclass::oid", name)[0][0])
            return load(_frames.nested_as_text(reader, dict(targets)), "append")

    def adbc_ingest(self, table_name: str, data: Any, mode: IngestMode = "create", *, catalog_name: str | None = None,
                    db_schema_name: str | None = None, temporary: bool = False) -> int:
        """Loads Arrow data into a table. Structs, maps and lists of lists get composite types."""
        if catalog_name is not None or not hasattr(data, "__arrow_c_stream__"):
            return super().adbc_ingest(table_name, data, mode, catalog_name=catalog_name,
                                       db_schema_name=db_schema_name, temporary=temporary)
        self._clear()
        return self._ingest(table_name, pa.RecordBatchReader.from_stream(data), mode, db_schema_name, temporary,
                            _frames.RowTypes(self._conn._query))

    # --- fetching

    def _stream(self) -> RowStream:
        if self._rows is not None:
            return self._rows
        if self._results is None:
            raise ProgrammingError("there is no result to fetch", status_code=AdbcStatusCode.INVALID_STATE)
        reader, is_open = self._results.reader, [True]

        def guarded(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
            while is_open[0]:
                batch = next(batches, None)
                if batch is None:
                    return
                yield batch
            raise ProgrammingError("the result has been closed", status_code=AdbcStatusCode.INVALID_STATE)

        self._is_streaming = is_open
        self._rows = RowStream(reader.schema, guarded(_batches(reader, self._stmt)),
                               Converter(reader.schema, self._conn._query, self._has_text_vectors))
        return self._rows

    def _has_result(self) -> bool:
        return self._rows is not None or self._results is not None

    @property
    def description(self) -> list[tuple[Any, ...]] | None:
        if not self._has_result():
            return None
        return [(field.name, field.type, None, None, None, None, None)
                for field in self._stream().converter.stream_schema()] or None

    @property
    def rownumber(self) -> int | None:
        return self._stream().rows_read if self._has_result() else None

    def fetchone(self) -> Row | None:
        return next(iter(self._stream().take(1)), None)

    def fetchmany(self, size: int | None = None) -> list[Row]:
        return self._stream().take(self.arraysize if size is None else size)

    def fetchall(self) -> list[Row]:
        return self._stream().take(None)

    def arrow(self) -> pa.Table:
        return self._stream().converter.table(self._stream().raw_table())

    def fetch_arrow_table(self) -> pa.Table:
        return self.arrow()

    def fetch_df(self) -> pandas.DataFrame:
        """pyarrow's conversion, which keeps Decimals and dates as objects. `df` gives them NumPy's types."""
        return self.arrow().to_pandas()

    def fetch_polars(self) -> polars.DataFrame:
        return self.pl()

    def fetch_record_batch(self) -> pa.RecordBatchReader:
        """Streams the rows, for as long as the cursor stays open and runs nothing else."""
        return self._stream().reader()

    def fetch_arrow(self) -> _lib.ArrowArrayStreamHandle:
        handle = _lib.ArrowArrayStreamHandle()
        self.fetch_record_batch()._export_to_c(handle.address)
        return handle

    def _schema_of(self, raw: pa.Schema) -> pa.Schema:
        return Converter(raw, self._conn._query).stream_schema()

    def adbc_execute_schema(self, operation: Any, parameters: Any = None) -> pa.Schema:
        return self._schema_of(super().adbc_execute_schema(operation, parameters))

    def _result(self) -> Result:
        return Result(self._stream().raw_table(), self._stream().converter)
