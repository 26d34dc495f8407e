# SPDX-License-Identifier: Apache-2.0
"""Data frames on their way in: finding them by name, and giving their nested columns SQL types."""

import contextlib
import decimal
import hashlib
import inspect
import sys
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import pyarrow as pa
import pyarrow.dataset

from . import _sqltype, _values
from ._scan import quote

_SQL_NAMES = (
    (pa.types.is_boolean, "boolean"),
    (lambda kind: pa.types.is_signed_integer(kind) and kind.bit_width <= 32, "integer"),
    (pa.types.is_uint64, "numeric(20)"),
    (pa.types.is_integer, "bigint"),
    (pa.types.is_float64, "double precision"),
    (pa.types.is_floating, "real"),
    (pa.types.is_decimal, "numeric"),
    (pa.types.is_date, "date"),
    (pa.types.is_time, "time"),
    (lambda kind: pa.types.is_timestamp(kind) and kind.tz, "timestamptz"),
    (pa.types.is_timestamp, "timestamp"),
    (pa.types.is_duration, "interval"),
    (lambda kind: kind == pa.uuid(), "uuid"),
    (lambda kind: kind in (pa.binary(), pa.large_binary(), pa.binary_view()) or pa.types.is_fixed_size_binary(kind),
     "bytea"),
)


def _is_instance(value: object, module: str, name: str) -> bool:
    """Without importing the module."""
    return isinstance(value, getattr(sys.modules.get(module), name, ()))


def is_frame(value: object) -> bool:
    return (hasattr(type(value), "__arrow_c_stream__") or _is_instance(value, "pandas", "DataFrame")
            or _is_instance(value, "polars", "LazyFrame")
            or isinstance(value, pyarrow.dataset.Dataset | pyarrow.dataset.Scanner))


def find(names: Iterable[tuple[str, str]]) -> dict[str, Any]:
    """The frames among the variables of the first caller outside this package, by their names in SQL."""
    caller = inspect.currentframe()
    while caller and caller.f_globals.get("__package__") == __package__:
        caller = caller.f_back
    if caller is None:
        return {}
    variables, found = caller.f_locals, {}
    for spelled, folded in names:
        value = variables.get(spelled, caller.f_globals.get(spelled))
        if is_frame(value):
            found[folded] = value
    return found


def _is_unreadable(kind: pa.DataType) -> bool:
    return bool(kind == pa.struct([]) or pa.types.is_decimal256(kind)
                or any(_is_unreadable(kind.field(at).type) for at in range(kind.num_fields)))


def _exact_column(series: Any) -> Any:
    """None if Arrow would change a value."""
    if _is_instance(series.dtype, "pandas", "SparseDtype"):
        series = series.sparse.to_dense()
    try:
        column = pa.array(series, from_pandas=True)
    except OverflowError:
        if not all(isinstance(value, int) for value in series.dropna()):
            return None
        return pa.array([decimal.Decimal(value) if isinstance(value, int) else None for value in series])
    if series.dtype.name != "object":
        return column
    if pa.types.is_floating(column.type) and any(type(value).__name__ == "bool" for value in series):  # also NumPy's
        return None
    return None if _is_unreadable(column.type) or _values.is_altered(column.type, series.dropna()) else column


def _column_of_series(series: Any) -> Any:
    """Periods, the intervals of `pandas.cut` and objects of mixed types become text."""
    categories = getattr(series.dtype, "categories", series)
    if not any(_is_instance(categories.dtype, "pandas", name) for name in ("PeriodDtype", "IntervalDtype")):
        with contextlib.suppress(pa.ArrowInvalid, TypeError):
            if (column := _exact_column(series)) is not None:
                return column
    if series.dtype.name == "object":
        return pa.array([None if is_missing else _values.object_text(value)
                         for value, is_missing in zip(series, series.isna(), strict=True)], pa.string())
    texts = series.astype(str) if categories is series else series.cat.rename_categories(str)
    return pa.array(texts.to_numpy(object), pa.string(), mask=series.isna().to_numpy())


def with_documents(frame: Any, targets: Callable[[], dict[str, _sqltype.SqlType]]) -> Any:
    """Writes the objects of a pandas frame that go to JSON columns as text. Arrow would give them all one shape."""
    if not _is_instance(frame, "pandas", "DataFrame") or all(dtype.name != "object" for dtype in frame.dtypes):
        return frame
    frame, types = frame.copy(deep=False), targets()
    for at, (name, series) in enumerate(list(frame.items())):
        target = types.get(str(name))
        if target and target.name in _sqltype.JSONS and series.dtype.name == "object":
            frame.isetitem(at, [None if is_missing else _values.to_text(value, target)
                                for value, is_missing in zip(series, series.isna(), strict=True)])
    return frame


def _with_names(reader: pa.RecordBatchReader) -> pa.RecordBatchReader:
    """SQL has no empty name, so such a column is named after its position."""
    if all(reader.schema.names):
        return reader
    schema = pa.schema([field.with_name(field.name or f"column{at + 1}") for at, field in enumerate(reader.schema)])
    return pa.RecordBatchReader.from_batches(schema, (batch.rename_columns(schema.names) for batch in reader))


def reader_of(frame: Any) -> pa.RecordBatchReader:
    return _with_names(_read(frame))


def _table_of_polars(frame: Any) -> pa.Table:
    """Arrow has no integers of 128 bits, and would get the addresses of Python objects."""
    polars = sys.modules["polars"]
    for name, kind in frame.schema.items():
        if kind == polars.Object:
            raise _values.misuse(f'column "{name}" holds Python objects, which SQL cannot read')
        if str(kind).endswith("Int128"):
            frame = frame.with_columns(frame.get_column(name).cast(polars.Decimal(38, 0)))
    return frame.to_arrow()


def _read(frame: Any) -> pa.RecordBatchReader:
    """The index of a pandas frame is not a column."""
    if _is_instance(frame, "pandas", "DataFrame"):
        frame = pa.Table.from_arrays([_column_of_series(series) for _, series in frame.items()],
                                     [str(name) for name in frame.columns])
    elif _is_instance(frame, "polars", "LazyFrame"):
        frame = frame.collect()
    elif isinstance(frame, pyarrow.dataset.Dataset | pyarrow.dataset.Scanner):
        return (frame.scanner() if isinstance(frame, pyarrow.dataset.Dataset) else frame).to_reader()
    if _is_instance(frame, "polars", "DataFrame"):
        frame = _table_of_polars(frame)
    if not is_frame(frame):
        raise _values.misuse(f"a {type(frame).__name__} is not a pandas, Polars or Arrow table")
    return pa.RecordBatchReader.from_stream(frame)


def _is_list(kind: pa.DataType) -> bool:
    return bool(pa.types.is_list(kind) or pa.types.is_large_list(kind) or pa.types.is_fixed_size_list(kind))


def is_nested(kind: pa.DataType) -> bool:
    """The library reads flat lists itself."""
    inner = kind.value_type if _is_list(kind) else kind
    return bool(pa.types.is_struct(inner) or pa.types.is_map(inner) or _is_list(inner))


class RowTypes:
    """Creates the composite types for nested columns. Equal shapes share a type, which is named by a digest."""

    def __init__(self, query: _sqltype.Query) -> None:
        self._query = query
        self.created: list[str] = []

    def _composite(self, names: Iterable[str], kinds: Iterable[pa.DataType]) -> str:
        body = ", ".join(f"{quote(name)} {self.sql_name(kind)}" for name, kind in zip(names, kinds, strict=True))
        name = "arrow_" + hashlib.sha256(body.encode()).hexdigest()[:16]
        if self._query("SELECT pg_catalog.to_regtype($1) IS NULL", name)[0][0]:
            self._query(f"CREATE TYPE {name} AS ({body})")
            self.created.append(name)
        return name

    def sql_name(self, kind: pa.DataType) -> str:
        if pa.types.is_dictionary(kind):
            return self.sql_name(kind.value_type)
        if pa.types.is_map(kind):
            return self._composite(_sqltype.MAP_ENTRY, (kind.key_type, kind.item_type)) + "[]"
        if pa.types.is_struct(kind):
            return self._composite((field.name for field in kind), (field.type for field in kind))
        if pa.types.is_decimal(kind) and 0 <= kind.scale <= kind.precision:
            return f"numeric({kind.precision},{kind.scale})"
        if not _is_list(kind):
            return next((name for matches, name in _SQL_NAMES if matches(kind)), "text")
        if _is_list(kind.value_type) or pa.types.is_map(kind.value_type):
            return self._composite(_sqltype.LIST_WRAPPER, [kind.value_type]) + "[]"
        return self.sql_name(kind.value_type) + "[]"

    def drop_unused(self) -> None:
        for name in reversed(self.created):
            if not self._query("""SELECT 1 FROM pg_catalog.pg_attribute a, pg_catalog.pg_type t
                                  WHERE t.oid = pg_catalog.to_regtype($1) AND a.atttypid IN (t.oid, t.typarray)
                                    AND NOT a.attisdropped""", name):
                self._query(f"DROP TYPE {name}")


def text_schema(schema: pa.Schema) -> pa.Schema:
    return pa.schema([(field.name, pa.string() if is_nested(field.type) else field.type) for field in schema])


def nested_as_text(reader: pa.RecordBatchReader, targets: dict[str, _sqltype.SqlType]) -> pa.RecordBatchReader:
    """Writes the nested columns in the text form of the table's columns."""
    schema = text_schema(reader.schema)

    def texts(name: str, column: pa.Array) -> pa.Array:
        target = targets.get(name, _sqltype.SqlType(""))
        return pa.array([_values.to_text(value, target) for value in column.to_pylist(maps_as_pydicts="lossy")],
                        pa.string())

    def batches() -> Iterator[pa.RecordBatch]:
        for batch in reader:
            yield pa.RecordBatch.from_arrays([texts(name, column) if is_nested(column.type) else column
                                              for name, column in zip(schema.names, batch.columns, strict=True)],
                                             schema=schema)

    return pa.RecordBatchReader.from_batches(schema, batches())
