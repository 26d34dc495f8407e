# SPDX-License-Identifier: Apache-2.0
"""Python values as parameters. What Arrow cannot carry to the library travels in SQL's text form."""

import datetime
import decimal
import json
import math
import uuid
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import pyarrow as pa
from adbc_driver_manager import AdbcStatusCode, ProgrammingError

from . import _sqltype
from ._sqltype import SqlType

Parameters = Sequence[Any] | Mapping[str, Any]

_SCALARS = (str, int, float, decimal.Decimal, datetime.date, datetime.time, uuid.UUID)


def misuse(message: str) -> ProgrammingError:
    return ProgrammingError(message, status_code=AdbcStatusCode.INVALID_ARGUMENT)


def _plain(value: Any) -> Any:
    """NumPy's arrays become lists, its dates and times Python's, and the missing values of pandas None."""
    if getattr(value, "ndim", 0):
        has_times = getattr(getattr(value, "dtype", None), "kind", None) in ("m", "M")
        return list(map(_plain, value)) if has_times else value.tolist()
    kind = type(value).__name__
    if kind in ("NAType", "NaTType"):
        return None
    if kind in ("datetime64", "timedelta64"):  # item() gives a plain number for nanoseconds
        return value.astype(value.dtype.name.replace("[ns]", "[us]")).item()
    return value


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
        return "{" + ", ".join(f"{json.dumps(_scalar_text(key))}: {_json(item)}" for key, item in value.items()) + "}"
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
            if not pa.types.is_nested(column.type):
                return column
            # A flat list keeps the type of its items, unless the statement knows better what its strings are.
            item = column.type.value_type if pa.types.is_list(column.type) else column.type
            if not pa.types.is_nested(item) and (pa.types.is_primitive(item) or not sql_type.is_array):
                return column
    except (pa.ArrowException, OverflowError):
        pass  # such as a mix of types, or an integer of more than 64 bits
    return pa.array([to_text(value, sql_type) for value in values], pa.string())


def bind(rows: Sequence[Parameters], names: Sequence[str], types: Callable[[], list[SqlType]]) -> pa.RecordBatch:
    """The rows of parameters as a batch. `types` is called only if a value is a collection."""
    ordered: list[Sequence[Any]] = []
    for row in rows:
        if isinstance(row, Mapping):
            if missing := [name for name in names if name not in row]:
                raise misuse(f"there is no value for the parameter ${missing[0]}")
            row = [row[name] for name in names]
        ordered.append(row)
    if len(set(map(len, ordered))) > 1:
        raise misuse("the rows of parameters differ in length")
    columns = [_column([_plain(value) for value in values], lambda at=at: (*types()[at:], SqlType(""))[0])  # type: ignore[misc]
               for at, values in enumerate(zip(*ordered, strict=True))]
    return pa.RecordBatch.from_arrays(columns, [str(at) for at in range(len(columns))])
