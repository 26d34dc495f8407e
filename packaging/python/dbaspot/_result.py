# SPDX-License-Identifier: Apache-2.0
"""Results as rows, Arrow tables and data frames."""

from __future__ import annotations

import abc
import collections
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

import pyarrow as pa
import pyarrow.compute
from adbc_driver_manager import NotSupportedError

from ._columns import DAY_US, Converter, without_infinities

if TYPE_CHECKING:
    import pandas
    import polars

Row = tuple[Any, ...]

_SHOWN_ROWS = 20
_SHOWN_CHARACTERS = 40


def _has_intervals(kind: pa.DataType) -> bool:
    return bool(pa.types.is_interval(kind)) or any(_has_intervals(kind.field(at).type) for at in range(kind.num_fields))


def _durations(column: pa.Array) -> pa.Array:
    """Neither pandas nor Polars has calendar intervals. A month counts as 30 days, as in SQL's comparisons."""
    kind = column.type
    if not _has_intervals(kind):
        return column
    if pa.types.is_struct(kind):
        return pa.StructArray.from_arrays([_durations(child) for child in column.flatten()], kind.names, mask=column.is_null())
    if pa.types.is_map(kind):
        return pa.MapArray.from_arrays(column.offsets, _durations(column.keys), _durations(column.items), mask=column.is_null())
    if pa.types.is_list(kind):
        return pa.ListArray.from_arrays(column.offsets, _durations(column.values), mask=column.is_null())
    return pa.array([None if value is None else (value.months * 30 + value.days) * DAY_US + value.nanoseconds // 1000
                     for value in column.to_pylist()], pa.duration("us"))


def _unique_names(names: list[str]) -> list[str]:
    """A repeated name gets a suffix: id, id_1."""
    unique: list[str] = []
    for name in names:
        candidate, number = name, 0
        while candidate in unique or (number and candidate in names):
            number += 1
            candidate = f"{name}_{number}"
        unique.append(candidate)
    return unique


def _frame_columns(table: pa.Table) -> dict[str, Any]:
    return {name: _durations(column.combine_chunks()) if _has_intervals(column.type) else without_infinities(column)
            for name, column in zip(_unique_names(table.column_names), table.columns, strict=True)}


def _integers(values: pa.Array) -> Any:
    """NULLs are masked, since NaN would take floats, which round large integers."""
    import numpy

    data = values.fill_null(0).to_numpy()
    return numpy.ma.masked_array(data, values.is_null().to_numpy(zero_copy_only=False)) if values.null_count else data


def _numpy_array(series: Any) -> Any:
    import numpy
    import pandas

    if not isinstance(series.array, pandas.arrays.IntegerArray | pandas.arrays.BooleanArray):
        return series.to_numpy()
    return numpy.ma.masked_array(series.to_numpy(series.dtype.numpy_dtype, na_value=0), series.isna().to_numpy())


def _series(column: Any) -> Any:
    import pandas

    kind = column.type
    if pa.types.is_decimal(kind) and kind.scale == 0 and kind.precision <= 18:
        return _series(column.cast(pa.int64()))
    if pa.types.is_decimal(kind):
        column = column.cast(pa.string()).cast(pa.float64())  # the direct cast does not round correctly
    elif pa.types.is_date(kind):
        column = column.cast(pa.timestamp("us"))
    elif column.null_count and pa.types.is_integer(kind):
        return column.to_pandas(types_mapper=lambda _: pandas.api.types.pandas_dtype(f"Int{kind.bit_width}"))
    elif column.null_count and pa.types.is_boolean(kind):
        return column.to_pandas(types_mapper=lambda _: pandas.BooleanDtype())
    elif pa.types.is_list(kind) and pa.types.is_integer(kind.value_type) and pyarrow.compute.list_flatten(column).null_count:
        return pandas.Series([_integers(row.values) if row.is_valid else None for row in column], dtype=object)
    elif pa.types.is_list(kind) and pa.types.is_primitive(kind.value_type):
        return column.to_pandas()
    elif pa.types.is_nested(kind) or kind == pa.uuid():
        return pandas.Series(column.to_pylist(maps_as_pydicts="lossy"), dtype=object)
    return column.to_pandas()


class Frames(abc.ABC):
    """The conversions that connections, cursors and results share."""

    @abc.abstractmethod
    def arrow(self) -> pa.Table:
        """The rows as an Arrow table."""

    def df(self) -> pandas.DataFrame:
        """The rows as a pandas frame."""
        import pandas

        return pandas.DataFrame({name: _series(column) for name, column in _frame_columns(self.arrow()).items()})

    def pl(self) -> polars.DataFrame:
        """The rows as a Polars frame. Polars has no type for uuids, so they are strings."""
        import polars

        columns = _frame_columns(self.arrow())
        for name, column in columns.items():
            if pa.types.is_decimal256(column.type):
                raise NotSupportedError(f"column {name!r} has more digits than Polars' decimals; cast it to float8 or numeric(p,s)",
                                        sqlstate="0A000")
            if column.type == pa.uuid():
                columns[name] = pa.array([value and str(value) for value in column.to_pylist()], pa.string())
        return polars.DataFrame(pa.table(columns))

    def fetchnumpy(self) -> dict[str, Any]:
        """A NumPy array for each column. Integers and booleans with NULLs are masked arrays."""
        return {name: _numpy_array(series) for name, series in self.df().items()}

    def fetchdf(self) -> pandas.DataFrame:
        """The same as `df`."""
        return self.df()

    def to_arrow_table(self) -> pa.Table:
        """The same as `arrow`."""
        return self.arrow()


class RowStream:
    """Reads raw batches once, as rows or as Arrow data."""

    def __init__(self, schema: pa.Schema, batches: Iterator[pa.RecordBatch], converter: Converter) -> None:
        self.converter = converter
        self.rows_read = 0
        self._schema, self._batches = schema, batches
        self._batch: pa.RecordBatch = None
        self._pending: collections.deque[Row] = collections.deque()  # the last rows of `_batch`

    def take(self, count: int | None) -> list[Row]:
        rows: list[Row] = []
        while count is None or len(rows) < count:
            if not self._pending:
                self._batch = next(self._batches, None)
                if self._batch is None:
                    break
                self._pending.extend(self.converter.rows(self._batch))
            elif count is None:
                rows += self._pending
                self._pending.clear()
            else:
                rows.append(self._pending.popleft())
        self.rows_read += len(rows)
        return rows

    def _rest(self) -> Iterator[pa.RecordBatch]:
        if self._pending:
            first = self._batch.num_rows - len(self._pending)
            self._pending.clear()
            yield self._batch.take(list(range(first, self._batch.num_rows)))
        yield from self._batches

    def raw_table(self) -> pa.Table:
        return pa.Table.from_batches(list(self._rest()), self._schema)

    def reader(self) -> pa.RecordBatchReader:
        return pa.RecordBatchReader.from_batches(self.converter.stream_schema(), map(self.converter.batch, self._rest()))


class Result(Frames):
    """The rows of `Connection.sql`, in memory. It converts any number of times, and a query can read it by name."""

    def __init__(self, raw: pa.Table, converter: Converter) -> None:
        self._raw, self._converter = raw, converter
        self._position = self._stream()

    def _stream(self) -> RowStream:
        return RowStream(self._raw.schema, iter(self._raw.to_batches()), self._converter)

    @property
    def columns(self) -> list[str]:
        return list(self._converter.names)

    @property
    def shape(self) -> tuple[int, int]:
        return len(self), len(self.columns)

    def __len__(self) -> int:
        return int(self._raw.num_rows)

    def arrow(self) -> pa.Table:
        return self._converter.table(self._raw)

    def __arrow_c_stream__(self, requested_schema: object = None) -> object:
        return self.arrow().__arrow_c_stream__(requested_schema)

    def fetchone(self) -> Row | None:
        return next(iter(self._position.take(1)), None)

    def fetchmany(self, size: int = 1) -> list[Row]:
        return self._position.take(size)

    def fetchall(self) -> list[Row]:
        """The rows that have not been fetched. The next fetch starts again at the first row."""
        position, self._position = self._position, self._stream()
        return position.take(None)

    def __iter__(self) -> Iterator[Row]:
        return iter(self._stream().take(None))

    def __repr__(self) -> str:
        if self.columns == ["QUERY PLAN"]:
            return "\n".join(str(line) for (line,) in self)

        def cell(value: object) -> str:
            text = "NULL" if value is None else str(value).replace("\n", "\\n")
            return text if len(text) <= _SHOWN_CHARACTERS else text[:_SHOWN_CHARACTERS - 1] + "…"

        cells = [[cell(value) for value in row] for row in (self.columns, *self._stream().take(_SHOWN_ROWS))]
        widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
        lines = [" | ".join(map(str.ljust, row, widths)).rstrip() for row in cells]
        lines.insert(1, "-+-".join("-" * width for width in widths))
        shown = f", {_SHOWN_ROWS} shown" if len(self) > _SHOWN_ROWS else ""
        return "\n".join([*lines, f"({len(self)} row{'' if len(self) == 1 else 's'}{shown})"])

    def show(self) -> None:
        print(self)
