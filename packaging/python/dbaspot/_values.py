# SPDX-License-Identifier: Apache-2.0
"""Python values as parameters. What Arrow cannot carry to the library travels in SQL's text form."""

import datetime
import decimal
import enum
import itertools
import json
import math
import uuid
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

import pyarrow as pa
from adbc_driver_manager import AdbcStatusCode, ProgrammingError

from . import _sqltype
from ._sqltype import SqlType

Parameters = Sequence[Any] | Mapping[str, Any]

_SCALARS = (str, int, float, decimal.Decimal, datetime.date, datetime.time, uuid.UUID)


class Bound(NamedTuple):
    rows: pa.RecordBatch
    casts: dict[int, str]  # by the number of a placeholder


def misuse(message: str) -> ProgrammingError:
    return ProgrammingError(message, status_code=AdbcStatusCode.INVALID_ARGUMENT)


def _numpy_time(value: Any) -> Any:
    """item() gives a plain number for a unit or a year that Python lacks."""
    item = value.item()
    if isinstance(item, int) and value.dtype.name.endswith("s]"):
        item = value.astype(f"{value.dtype.kind}8[us]").item()
    return str(value) if isinstance(item, int) else item


def _plain(value: Any) -> Any:
    """NumPy's arrays become lists, its dates and times Python's, missing values None, and members of enums their values."""
    if getattr(value, "ndim", 0):
        has_times = getattr(getattr(value, "dtype", None), "kind", None) in ("m", "M")
        return list(map(_plain, value)) if has_times else value.tolist()
    kind = type(value).__name__
    if kind in ("NAType", "NaTType", "MaskedConstant"):
        return None
    if kind in ("datetime64", "timedelta64"):
        return _numpy_time(value)
    if kind == "ndarray":  # of no dimensions
        return _plain(value[()])
    if kind == "Series":  # of Polars
        return value.to_list()
    return value.value if isinstance(value, enum.Enum) and isinstance(value, _SCALARS) else value


def _quoted(text: str) -> str:
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'


def _scalar_text(value: Any) -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, bytes | bytearray | memoryview):
        return "\\x" + value.hex()
    if isinstance(value, datetime.timedelta):
        return f"{value.days} days {value.seconds} seconds {value.microseconds} microseconds"
    if isinstance(value, _SCALARS):
        return str(value)
    if hasattr(value, "dtype"):
        return _scalar_text(value.item())
    raise misuse(f"a value of type {type(value).__name__} cannot be given to SQL")


def _json(value: Any) -> str:
    value = _plain(value)
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{json.dumps(_scalar_text(_plain(key)))}: {_json(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list | tuple):
        return "[" + ", ".join(map(_json, value)) + "]"
    if hasattr(value, "dtype"):
        return _json(value.item())
    if value is None:
        return "null"
    is_literal = isinstance(value, int) or (isinstance(value, float | decimal.Decimal) and math.isfinite(value))
    return _scalar_text(value) if is_literal else json.dumps(_scalar_text(value))


def _array(items: Sequence[Any], element: SqlType) -> str:
    has_list_elements = element.attributes or element.name in _sqltype.VECTORS | _sqltype.JSONS
    texts = []
    for item in map(_plain, items):
        if isinstance(item, list | tuple) and not has_list_elements:
            texts.append(_array(item, element))
        else:
            text = to_text(item, element)
            texts.append("NULL" if text is None else _quoted(text))
    return "{" + ",".join(texts) + "}"


def _record(value: Any, sql_type: SqlType) -> str:
    names = sql_type.attribute_names
    if sql_type.is_list_wrapper:
        value = [value]
    elif isinstance(value, Mapping):
        if unknown := value.keys() - set(names):
            raise misuse(f"type {sql_type.name} has no attribute {min(map(repr, unknown))}")
        value = [value.get(name) for name in names]
    if len(value) != len(names):
        raise misuse(f"type {sql_type.name} has {len(names)} attributes, not {len(value)}")
    texts = [to_text(item, child) for item, (_, child) in zip(value, sql_type.attributes or (), strict=True)]
    return "(" + ",".join("" if text is None else _quoted(text) for text in texts) + ")"


def to_text(value: Any, sql_type: SqlType) -> str | None:
    """A collection becomes an array, a composite value or a vector if the type is one, and otherwise JSON."""
    value = _plain(value)
    if value is None:
        return None
    if not isinstance(value, Mapping | list | tuple):
        return _scalar_text(value)
    if sql_type.is_map and isinstance(value, Mapping):
        value = list(value.items())
    if sql_type.is_array and not isinstance(value, Mapping):
        return _array(value, sql_type.element)
    return _record(value, sql_type) if sql_type.attributes else _json(value)


def _kind(value: Any) -> object:
    """Values of one kind can share an Arrow type without being changed."""
    if isinstance(value, datetime.datetime | datetime.time):
        return isinstance(value, datetime.time), value.utcoffset() is None
    if isinstance(value, decimal.Decimal):
        return decimal.Decimal, value.as_tuple().exponent
    return type(value)


def _may_alter(kind: pa.DataType) -> bool:
    return bool(pa.types.is_temporal(kind) or pa.types.is_binary(kind)
                or any(_may_alter(kind.field(at).type) for at in range(kind.num_fields)))


def is_altered(kind: pa.DataType, values: Iterable[Any]) -> bool:
    """Arrow converts all dates and times to the type of the first, drops the offset of a time of day, and turns
    strings beside bytes into bytes. `kind` is the type that it has inferred for the values."""
    if not _may_alter(kind):
        return False
    present = [value for value in map(_plain, values) if value is not None]
    if pa.types.is_struct(kind):
        return any(is_altered(field.type, (value.get(field.name) for value in present if isinstance(value, Mapping)))
                   for field in kind)
    if pa.types.is_list(kind):
        return is_altered(kind.value_type, itertools.chain.from_iterable(value for value in present if isinstance(value, Iterable)))
    if pa.types.is_binary(kind):
        return any(isinstance(value, str) for value in present)
    return len(set(map(_kind, present))) > 1 or any(isinstance(value, datetime.time) and value.tzinfo for value in present)


def object_text(value: Any) -> str:
    """For a frame's column of mixed types. A collection is written as JSON, since str() shortens a long NumPy array."""
    value = _plain(value)
    return _json(value) if isinstance(value, Mapping | list | tuple) else str(value)


def _with_days(value: Any) -> Any:
    """A day of a timedelta is a day of the calendar, as in psycopg. Arrow's durations have only seconds."""
    if isinstance(value, list):
        return list(map(_with_days, value))
    if not isinstance(value, datetime.timedelta):
        return value
    return pa.MonthDayNano([0, value.days, (value.seconds * 10**6 + value.microseconds) * 1000])


def _column(values: list[Any], type_of: Callable[[], SqlType]) -> pa.Array:
    present = [value for value in values if value is not None]
    sql_type = SqlType("")
    if present and all(isinstance(value, uuid.UUID) for value in present):
        return pa.array([None if value is None else value.bytes for value in values], pa.binary(16))
    if any(isinstance(value, Mapping | list | tuple) for value in present):
        sql_type = type_of()
    try:
        if not sql_type.attributes and sql_type.name not in _sqltype.VECTORS | _sqltype.JSONS:
            column = pa.array(values)
            is_list = pa.types.is_list(column.type)
            item = column.type.value_type if is_list else column.type
            # A flat list keeps the type of its items, unless the statement knows better what its strings are.
            keeps_type = not is_list or pa.types.is_primitive(item) or not sql_type.is_array
            is_readable = not pa.types.is_nested(item) and not pa.types.is_decimal256(item)
            if keeps_type and is_readable and not is_altered(column.type, present):
                return pa.array(_with_days(values)) if pa.types.is_duration(item) else column
    except (pa.ArrowException, OverflowError, TypeError):
        pass  # such as a mix of types, an integer of more than 64 bits, or an infinite Decimal
    return pa.array([to_text(value, sql_type) for value in values], pa.string())


def _runs(rows: list[list[Any]]) -> list[list[list[Any]]]:
    """Splits the rows wherever a parameter changes its kind. None goes with any kind."""
    runs: list[list[list[Any]]] = [[]]
    known: dict[int, object] = {}
    for row in rows:
        kinds = {at: _kind(value) for at, value in enumerate(row) if value is not None}
        if not kinds.items() <= known.items():
            if any(known.get(at, kind) != kind for at, kind in kinds.items()):
                runs.append([])
                known = {}
            known |= kinds
        runs[-1].append(row)
    return runs


def _cast_of_text(values: Iterable[Any]) -> str | None:
    """The type of scalars that travel as text. Without it, `? > ?` would compare them as strings."""
    value = next((value for value in values if value is not None), None)
    if isinstance(value, int | decimal.Decimal):
        return "numeric"
    return "timetz" if isinstance(value, datetime.time) else None


def _batch(rows: list[list[Any]], types: Callable[[], list[SqlType]]) -> Bound:
    given = list(zip(*rows, strict=True))
    columns = [_column(list(values), lambda at=at: (*types()[at:], SqlType(""))[0])  # type: ignore[misc]
               for at, values in enumerate(given)]
    casts = {at + 1: cast for at, column in enumerate(columns) if pa.types.is_string(column.type) and (cast := _cast_of_text(given[at]))}
    return Bound(pa.RecordBatch.from_arrays(columns, [str(at) for at in range(len(columns))]), casts)


def bind(rows: Sequence[Parameters], names: Sequence[str], types: Callable[[], list[SqlType]]) -> list[Bound]:
    """The rows of parameters, with the types that each would have alone. `types` is called only if a value is a collection."""
    ordered = []
    for row in rows:
        if isinstance(row, Mapping):
            if missing := [name for name in names if name not in row]:
                raise misuse(f"there is no value for the parameter ${missing[0]}")
            row = [row[name] for name in names]
        ordered.append([_plain(value) for value in row])
    if len(set(map(len, ordered))) > 1:
        raise misuse("the rows of parameters differ in length")
    return [_batch(run, types) for run in _runs(ordered)]
