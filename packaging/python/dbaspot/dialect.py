# SPDX-License-Identifier: Apache-2.0
"""The SQLAlchemy dialect of the embedded database: `dbaspot:///PATH?SETTING=VALUE`, or `dbaspot://` in memory.

It is PostgreSQL's dialect over this package. A server needs none: use `postgresql+psycopg://`."""

import datetime
import decimal
import re
import uuid
from collections.abc import Callable
from typing import Any, cast

import pyarrow as pa
from sqlalchemy import types
from sqlalchemy.dialects.postgresql import ARRAY, INTERVAL, ranges
from sqlalchemy.dialects.postgresql.base import PGDialect, PGExecutionContext

import dbaspot


class _Cursor(dbaspot.Cursor):
    _has_text_vectors = True  # as from PostgreSQL's drivers, which the types of the package pgvector expect


class _ExecutionContext(PGExecutionContext):
    def create_default_cursor(self) -> _Cursor:
        connection = self._dbapi_connection.dbapi_connection
        cursor = _Cursor(connection)
        connection._cursors.add(cursor)
        return cursor


class _String(types.String):
    render_bind_cast = True


class _JsonPosition(types.JSON.JSONIntIndexType):
    """Without a cast of their own, both kinds of subscripts would be cast like strings."""

    __visit_name__ = "json_int_index"
    render_bind_cast = True


class _JsonKey(types.JSON.JSONStrIndexType):
    __visit_name__ = "json_str_index"
    render_bind_cast = True


# A range in SQL's text form; its bounds are numbers, dates or quoted timestamps.
_RANGE = re.compile(r'empty|([\[(])"?([^",]*)"?,"?([^"\])]*)"?([\])])')
_BOUND_PARSERS: dict[str, Callable[[str], Any]] = {
    "INT4": int, "INT8": int, "NUM": decimal.Decimal, "DATE": datetime.date.fromisoformat,
    "TS": datetime.datetime.fromisoformat, "TSTZ": datetime.datetime.fromisoformat}


def _read_ranges(text: str, type_name: str) -> list[ranges.Range[Any]]:
    parse = _BOUND_PARSERS[type_name.removesuffix("RANGE").removesuffix("MULTI")]

    def bound(part: str) -> Any:
        return None if part in ("", "infinity", "-infinity") else parse(part)

    return [ranges.Range(bound(match[2]), bound(match[3]), bounds=cast(Any, match[1] + match[4])) if match[1]
            else ranges.Range(empty=True) for match in _RANGE.finditer(text)]


class _Range(ranges.AbstractSingleRangeImpl[Any]):
    def bind_processor(self, dialect: Any) -> Any:
        return lambda value: None if value is None else str(value)

    def result_processor(self, dialect: Any, coltype: Any) -> Any:
        return lambda text: None if text is None else _read_ranges(text, self.__visit_name__)[0]


class _MultiRange(ranges.AbstractMultiRangeImpl[Any]):
    def bind_processor(self, dialect: Any) -> Any:
        return lambda value: value if value is None or isinstance(value, str) else "{" + ",".join(map(str, value)) + "}"

    def result_processor(self, dialect: Any, coltype: Any) -> Any:
        return lambda text: None if text is None else ranges.MultiRange(_read_ranges(text, self.__visit_name__))


def _with_timedeltas(value: Any) -> Any:
    if isinstance(value, pa.MonthDayNano):
        return datetime.timedelta(days=value.months * 30 + value.days, microseconds=value.nanoseconds // 1000)
    return list(map(_with_timedeltas, value)) if isinstance(value, list) else value


class _Array(ARRAY[Any]):
    render_bind_cast = True

    def result_processor(self, dialect: Any, coltype: Any) -> Any:
        """Arrow's intervals are tuples, which SQLAlchemy would take for another dimension."""
        process: Any = super().result_processor(dialect, coltype)
        has_intervals = isinstance(self.item_type, types.Interval | INTERVAL)
        return (lambda value: process(_with_timedeltas(value))) if has_intervals else process


class _Time(types.Time):
    def result_processor(self, dialect: Any, coltype: Any) -> Any:
        """A time with an offset arrives as text."""
        return lambda value: datetime.time.fromisoformat(value) if isinstance(value, str) else value


class _Interval(INTERVAL):
    def result_processor(self, dialect: Any, coltype: Any) -> Any:
        return _with_timedeltas

    @classmethod
    def adapt_emulated_to_native(cls, interval: Any, **options: Any) -> "_Interval":
        return cls(precision=interval.second_precision)


class DbaspotDialect(PGDialect):
    driver = "dbaspot"
    default_paramstyle = "numeric_dollar"
    execution_ctx_cls = _ExecutionContext
    colspecs = {**PGDialect.colspecs, types.String: _String, types.Interval: _Interval, INTERVAL: _Interval,
                types.ARRAY: _Array, types.Time: _Time,
                types.JSON.JSONIntIndexType: _JsonPosition, types.JSON.JSONStrIndexType: _JsonKey,
                ranges.AbstractSingleRange: _Range, ranges.AbstractMultiRange: _MultiRange}
    supports_statement_cache = True
    supports_native_decimal = True
    supports_sane_rowcount_returning = False

    def __init__(self, **options: Any) -> None:
        super().__init__(**{"paramstyle": self.default_paramstyle, **options})

    @classmethod
    def import_dbapi(cls) -> Any:
        return dbaspot

    def create_connect_args(self, url: Any) -> tuple[list[str], dict[str, str]]:
        in_memory = url.database in (None, "", ":memory:")  # a name lets the pool's connections share it
        return [f":memory:{uuid.uuid4()}" if in_memory else url.database], dict(url.query)

    def get_isolation_level_values(self, dbapi_connection: Any) -> list[str]:
        return [*super().get_isolation_level_values(dbapi_connection), "AUTOCOMMIT"]

    def set_isolation_level(self, dbapi_connection: Any, level: str) -> None:
        dbapi_connection.autocommit = level == "AUTOCOMMIT"
        if level != "AUTOCOMMIT":
            super().set_isolation_level(dbapi_connection, level)
