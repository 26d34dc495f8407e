# SPDX-License-Identifier: Apache-2.0
"""Converts the library's Arrow columns to the types that a user expects.

Numerics without a precision, vectors and composite values arrive as text, and arrays arrive flat with a column of
shapes (src/capi/arrow/arrow_describe.c). Other columns pass through without a copy."""

import contextlib
import datetime
import decimal
import enum
import itertools
import re
from collections.abc import Iterator
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc
from adbc_driver_manager import AdbcStatusCode, DataError, NotSupportedError

from . import _sqltype
from ._sqltype import SqlType

DAY_US = 86_400_000_000

_EPOCH_ORDINAL = datetime.date(1970, 1, 1).toordinal()
_PYTHON_DAYS = range(1 - _EPOCH_ORDINAL, datetime.date.max.toordinal() + 1 - _EPOCH_ORDINAL)  # since the epoch
_BULK_ROWS_MIN = 32  # fewer values do not repay the calls of Arrow's kernels

_ARRAY_ITEM = re.compile(r'"((?:[^"\\]|\\.)*)"|([^{},]+)|([{}])', re.DOTALL)
_RECORD_FIELD = re.compile(r'[(,](?:"((?:[^"\\]|\\.|"")*)"|([^,()]*))', re.DOTALL)
_ESCAPE = re.compile(r'\\(.)|"(")', re.DOTALL)
_INTERVAL = re.compile(r"(?:([-+]?\d+) years? ?)?(?:([-+]?\d+) mons? ?)?(?:([-+]?\d+) days? ?)?"
                       r"(?:([-+]?)(\d+):(\d+):(\d+)\.?(\d*))?")


def _interval(text: str) -> pa.MonthDayNano:
    match = _INTERVAL.fullmatch(text)
    if match is None:
        raise _unsupported(f'the interval "{text}" in a composite value is not finite, or IntervalStyle is not postgres')
    years, months, days, hours, minutes, seconds = (int(match[at] or 0) for at in (1, 2, 3, 5, 6, 7))
    nanoseconds = ((hours * 60 + minutes) * 60 + seconds) * 10**9 + int((match[8] or "").ljust(9, "0"))
    return pa.MonthDayNano([years * 12 + months, days, -nanoseconds if match[4] == "-" else nanoseconds])


def _bytes(text: str) -> bytes:
    return bytes.fromhex(text[2:]) if text.startswith("\\x") else text.encode().decode("unicode_escape").encode("latin-1")


# The attributes of composite values that Arrow can read from text.
_CASTS = {"int2": pa.int16(), "int4": pa.int32(), "int8": pa.int64(), "oid": pa.int64(), "float4": pa.float32(),
          "float8": pa.float64(), "date": pa.date32(), "timestamp": pa.timestamp("us"),
          "timestamptz": pa.timestamp("us", "UTC")}
_PARSERS: dict[str, tuple[Any, pa.DataType]] = {
    "bool": (lambda text: text == "t", pa.bool_()),
    "bytea": (_bytes, pa.binary()),
    "interval": (_interval, pa.month_day_nano_interval()),
    "uuid": (lambda text: bytes.fromhex(text.replace("-", "")), pa.binary(16)),
    "time": (lambda text: datetime.datetime.strptime(text, "%H:%M:%S.%f" if "." in text else "%H:%M:%S").time(),
             pa.time64("us")),
}
STREAM_NUMERIC = pa.decimal128(38, 20)  # avg() gives up to 20 decimal places
_DECIMAL_NAN = pa.scalar((2**63 - 1).to_bytes(8, "little") * 2, pa.binary(16))  # SCALED_NAN of the library
_NO_NAN = "Arrow's decimals have no NaN; use fetchall()"
_FITS_STREAM = r"^-?\d{1,18}(\.\d{1,20}0*)?$"


class Numerics(enum.Enum):
    """What a numeric without a precision becomes."""

    TEXT = enum.auto()  # for rows, which get exact Decimals
    FIXED = enum.auto()  # for a stream, whose schema precedes its values
    INFERRED = enum.auto()  # the narrowest type that holds all values


def _unsupported(message: str) -> NotSupportedError:
    return NotSupportedError(message, sqlstate="0A000")


def _unescape(text: str) -> str:
    return _ESCAPE.sub(lambda match: match[1] or match[2], text)


def _split_array(text: str) -> tuple[list[str | None], list[int] | None]:
    """The elements of an array literal, and its shape if it has several dimensions."""
    elements: list[str | None] = []
    counts: list[int] = []
    shape: dict[int, int] = {}
    for match in _ARRAY_ITEM.finditer(text, text.index("{")):
        if match[3] == "}":
            shape[len(counts)] = counts[-1]
            counts.pop()
            continue
        if counts:
            counts[-1] += 1
        if match[3]:
            counts.append(0)
        else:
            elements.append(_unescape(match[1]) if match[2] is None else None if match[2] == "NULL" else match[2])
    return elements, [shape[depth] for depth in sorted(shape)] if len(shape) > 1 else None


def _split_record(text: str) -> list[str | None]:
    return [match[2] or None if match[1] is None else _unescape(match[1]) for match in _RECORD_FIELD.finditer(text)]


def _inferred_numbers(texts: pa.Array) -> pa.Array:
    if texts.null_count == len(texts):
        return texts.cast(STREAM_NUMERIC)
    if pc.all(pc.match_substring_regex(texts, r"^-?\d{1,18}$")).as_py():
        return texts.cast(pa.int64())
    if pc.all(pc.match_substring_regex(texts, r"^-?\d")).as_py():  # no NaN or infinity
        whole = pc.max(pc.utf8_length(pc.replace_substring_regex(texts, r"^-?0*|\..*", ""))).as_py()
        scale = pc.max(pc.utf8_length(pc.replace_substring_regex(texts, r"^[^.]*\.?", ""))).as_py()
        for digits, kind in ((38, pa.decimal128), (76, pa.decimal256)):
            if whole + scale <= digits:
                return texts.cast(kind(digits, scale))
    if all(text in (None, "NaN") or decimal.Decimal(repr(float(text))) == decimal.Decimal(text) for text in texts.to_pylist()):
        return texts.cast(pa.float64())
    raise _unsupported("no Arrow type holds these numerics exactly; cast them to float8 or numeric(p,s), or use fetchall()")


def _numbers(texts: pa.Array, sql_type: SqlType, numerics: Numerics) -> pa.Array:
    if numerics is Numerics.TEXT:
        return texts
    if sql_type.decimal:
        if pc.any(pc.equal(texts, "NaN")).as_py():
            raise _unsupported(_NO_NAN)
        return texts.cast(sql_type.decimal)
    if numerics is Numerics.INFERRED:
        return _inferred_numbers(texts)
    if not pc.all(pc.match_substring_regex(texts, _FITS_STREAM), min_count=0).as_py():
        raise _unsupported(f"a numeric does not fit a stream's {STREAM_NUMERIC}; cast it to float8 or numeric(p,s), or use arrow()")
    return pc.replace_substring_regex(texts, r"(\.\d{20})0+$", r"\1").cast(STREAM_NUMERIC)


def _decimals(column: pa.Array, numerics: Numerics) -> pa.Array:
    """Becomes text if it has a NaN."""
    is_nan = pc.equal(column.view(_DECIMAL_NAN.type), _DECIMAL_NAN)
    if not pc.any(is_nan).as_py():
        return column
    if numerics is not Numerics.TEXT:
        raise _unsupported(_NO_NAN)
    return pc.if_else(is_nan, "NaN", pc.if_else(is_nan, None, column).cast(pa.string()))


def _from_text(texts: list[str | None], sql_type: SqlType, numerics: Numerics) -> pa.Array:
    """An attribute of composite values."""
    if not sql_type.is_array:
        return _convert(_read_scalars(texts, sql_type), sql_type, numerics)
    split = [(None, None) if text is None else _split_array(text) for text in texts]
    lists = pa.array([elements for elements, _ in split], pa.list_(pa.string()))
    items = _read_scalars(lists.values.to_pylist(), sql_type)
    lists = pa.ListArray.from_arrays(lists.offsets, items, mask=lists.is_null())
    return _reshape(_convert(lists, sql_type, numerics), [shape for _, shape in split])


def _read_scalars(texts: list[str | None], sql_type: SqlType) -> pa.Array:
    """Gives the values the form that a column of their type has."""
    try:
        if sql_type.name in _PARSERS:
            parse, arrow_type = _PARSERS[sql_type.name]
            return pa.array([None if text is None else parse(text) for text in texts], arrow_type)
        return pa.array(texts, pa.string()).cast(_CASTS.get(sql_type.name, pa.string()))
    except ValueError as error:
        raise _unsupported(f"a {sql_type.name} in a composite value cannot be read; select the attribute itself") from error


def _records(texts: pa.Array, sql_type: SqlType, numerics: Numerics) -> pa.Array:
    attributes = sql_type.attributes or ()
    rows = [[None] * len(attributes) if text is None else _split_record(text) for text in texts.to_pylist()]
    children = [_from_text([row[at] for row in rows], child, numerics) for at, (_, child) in enumerate(attributes)]
    if sql_type.is_list_wrapper:
        return children[0]
    return pa.StructArray.from_arrays(children, names=sql_type.attribute_names, mask=texts.is_null())


def _convert(column: pa.Array, sql_type: SqlType, numerics: Numerics) -> pa.Array:
    if sql_type.is_array:
        values = column.values
        items = _convert(values, sql_type.element, numerics)
        if sql_type.is_map and not items.null_count and not items.field(0).null_count:
            return pa.MapArray.from_arrays(column.offsets, items.field(0), items.field(1), mask=column.is_null())
        return column if items is values else pa.ListArray.from_arrays(column.offsets, items, mask=column.is_null())
    if sql_type.attributes:
        return _records(column, sql_type, numerics)
    if sql_type.name == "uuid":
        return pa.ExtensionArray.from_storage(pa.uuid(), column)
    if sql_type.name == "numeric" and pa.types.is_string(column.type):
        return _numbers(column, sql_type, numerics)
    if pa.types.is_decimal128(column.type):
        return _decimals(column, numerics)
    if sql_type.name in _sqltype.VECTORS:
        return pc.split_pattern(pc.utf8_slice_codeunits(column, 1, -1), ",").cast(pa.list_(pa.float32()))
    if column.type == pa.time64("us") and pc.any(pc.equal(column.cast(pa.int64()), DAY_US)).as_py():
        raise DataError("neither Python nor Arrow has the time 24:00; cast the value to text or interval",
                        status_code=AdbcStatusCode.INVALID_DATA, sqlstate="22008")
    return column


def _nest(items: list[Any], shape: list[int]) -> list[Any]:
    for length in reversed(shape[1:]):
        items = [items[at:at + length] for at in range(0, len(items), length)]
    return items


def _reshape(lists: pa.Array, shapes: list[list[int] | None]) -> pa.Array:
    """Arrow needs one number of dimensions for a whole column."""
    depth = max((len(shape) for shape in shapes if shape), default=1)
    if depth == 1:
        return lists
    lengths = pc.list_value_length(lists).to_pylist()
    if any(length and len(shape or [length]) != depth for length, shape in zip(lengths, shapes, strict=True)):
        raise _unsupported("the arrays of a column differ in their number of dimensions; use fetchall()")
    full = [shape or [0] * depth for shape in shapes]
    nested = lists.flatten()
    for level in reversed(range(depth)):
        offsets = [0]
        for shape in full:
            count = 1
            for length in shape[:level]:
                count *= length
            offsets += [offsets[-1] + shape[level] * (at + 1) for at in range(count)]
        nested = pa.ListArray.from_arrays(offsets, nested, mask=None if level else lists.is_null())
    return nested


def _has_text_numerics(sql_type: SqlType) -> bool:
    return sql_type.name == "numeric" or any(_has_text_numerics(child) for _, child in sql_type.attributes or ())


def _with_decimals(value: Any, sql_type: SqlType) -> Any:
    """Finishes a Python value whose numerics are still text."""
    if value is None or not _has_text_numerics(sql_type):
        return value
    attributes = dict(sql_type.attributes or ())
    if sql_type.is_list_wrapper:
        return _with_decimals(value, *attributes.values())
    if isinstance(value, list):
        return [_with_decimals(item, sql_type.element) for item in value]
    if sql_type.is_map:
        key_type, item_type = attributes.values()
        return {_with_decimals(key, key_type): _with_decimals(item, item_type) for key, item in value.items()}
    if isinstance(value, dict):
        return {name: _with_decimals(item, attributes[name]) for name, item in value.items()}
    return decimal.Decimal(value)


def _has_days(kind: pa.DataType) -> bool:
    return bool(pa.types.is_date32(kind) or pa.types.is_timestamp(kind))


def without_infinities(column: Any) -> Any:
    """Infinite dates and timestamps become Python's first and last ones, as in DuckDB and psycopg2."""
    kind = column.type
    if pa.types.is_list(kind) and _has_days(kind.value_type) and isinstance(column, pa.Array):
        return pa.ListArray.from_arrays(column.offsets, without_infinities(column.values), mask=column.is_null())
    if not _has_days(kind):
        return column
    python_type = datetime.date if pa.types.is_date32(kind) else datetime.datetime
    numbers, largest = column.cast(pa.int32() if kind.bit_width == 32 else pa.int64()), 2 ** (kind.bit_width - 1) - 1
    column = pc.if_else(pc.equal(numbers, largest), pa.scalar(python_type.max, kind), column)
    return pc.if_else(pc.less_equal(numbers, -largest), pa.scalar(python_type.min, kind), column)


def _bulk_values(column: pa.Array) -> Iterator[Any] | None:
    """Dates, timestamps and decimals without NULLs, several times faster than `to_pylist`. None if Python lacks a day."""
    kind = column.type
    if pa.types.is_decimal(kind):
        return map(decimal.Decimal, column.cast(pa.string()).to_pylist())
    is_date = pa.types.is_date32(kind)
    numbers = column.cast(pa.int32() if is_date else pa.int64())
    if any(bound // (1 if is_date else DAY_US) not in _PYTHON_DAYS for bound in pc.min_max(numbers).as_py().values()):
        return None
    if is_date:
        return map(datetime.date.fromordinal, pc.add(numbers, _EPOCH_ORDINAL).to_pylist())
    if kind.tz is None:
        return map(datetime.datetime.fromisoformat, column.cast(pa.string()).to_pylist())
    epoch, zeros = pa.scalar(0, kind).as_py(), itertools.repeat(0)
    return map(epoch.__add__, map(datetime.timedelta, zeros, zeros, numbers.to_pylist()))


def _has_bulk_values(column: pa.Array) -> bool:
    kind = column.type
    return len(column) - column.null_count >= _BULK_ROWS_MIN and bool(
        pa.types.is_decimal(kind) or kind in (pa.date32(), pa.timestamp("us"), pa.timestamp("us", "UTC")))


def _python_values(column: pa.Array, sql_type: SqlType) -> list[Any]:
    if sql_type.attributes:
        return list(column.to_pylist(maps_as_pydicts="lossy"))
    if _has_bulk_values(column) and (values := _bulk_values(column.drop_null())):
        if not column.null_count:
            return list(values)
        return [next(values) if is_valid else None for is_valid in column.is_valid().to_pylist()]
    with contextlib.suppress(OverflowError):
        return list(column.to_pylist())
    try:
        return list(without_infinities(column).to_pylist())
    except OverflowError as error:
        raise DataError("Python has no dates outside the years 1 to 9999; cast the value to text",
                        status_code=AdbcStatusCode.INVALID_DATA, sqlstate="22008") from error


class Converter:
    """Converts the batches of one result."""

    def __init__(self, schema: pa.Schema, query: _sqltype.Query, has_text_vectors: bool = False) -> None:
        self._shape_columns = {int(field.metadata[b"dbaspot.shape_of"]): at for at, field in enumerate(schema)
                               if b"dbaspot.shape_of" in (field.metadata or {})}
        self._fields = list(schema)[:len(schema) - len(self._shape_columns)]
        self.names: list[str] = [field.name for field in self._fields]
        self._types = [_sqltype.of_field(query, field) for field in self._fields]
        if has_text_vectors:
            self._types = [SqlType("text", kind.is_array) if kind.name in _sqltype.VECTORS else kind for kind in self._types]

    def stream_schema(self) -> pa.Schema:
        return pa.schema([(field.name, _convert(pa.array([], field.type), sql_type, Numerics.FIXED).type)
                          for field, sql_type in zip(self._fields, self._types, strict=True)])

    def _shapes(self, rows: pa.RecordBatch | pa.Table, at: int) -> list[list[int] | None]:
        """Empty if no array has several dimensions."""
        column = rows.column(self._shape_columns[at]) if at in self._shape_columns else None
        return [] if column is None or column.null_count == len(column) else list(column.to_pylist())

    def batch(self, raw: pa.RecordBatch) -> pa.RecordBatch:
        if any(self._shapes(raw, at) for at in self._shape_columns):
            raise _unsupported("a stream cannot hold arrays of several dimensions; use arrow() or fetchall()")
        columns = [_convert(raw.column(at), sql_type, Numerics.FIXED) for at, sql_type in enumerate(self._types)]
        return pa.RecordBatch.from_arrays(columns, self.names) if columns else raw

    def table(self, raw: pa.Table) -> pa.Table:
        columns = []
        for at, sql_type in enumerate(self._types):
            column, shapes = raw.column(at), self._shapes(raw, at)
            if shapes or _has_text_numerics(sql_type) or not column.num_chunks:  # the values decide the type
                column = _reshape(_convert(column.combine_chunks(), sql_type, Numerics.INFERRED), shapes)
            else:
                column = pa.chunked_array([_convert(chunk, sql_type, Numerics.INFERRED) for chunk in column.chunks])
            columns.append(column)
        return pa.Table.from_arrays(columns, self.names) if columns else raw

    def rows(self, raw: pa.RecordBatch) -> list[tuple[Any, ...]]:
        columns = []
        for at, sql_type in enumerate(self._types):
            column = _convert(raw.column(at), sql_type, Numerics.TEXT)
            values = _python_values(column, sql_type)
            if sql_type.name == "numeric" and not sql_type.is_array:
                if pa.types.is_string(column.type):
                    values = [None if value is None else decimal.Decimal(value) for value in values]
            elif _has_text_numerics(sql_type):
                values = [_with_decimals(value, sql_type) for value in values]
            if shapes := self._shapes(raw, at):
                values = [_nest(value, shape) if shape else value for value, shape in zip(values, shapes, strict=True)]
            columns.append(values)
        return list(zip(*columns, strict=True)) if columns else [()] * raw.num_rows
