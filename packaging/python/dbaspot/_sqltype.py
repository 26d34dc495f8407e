# SPDX-License-Identifier: Apache-2.0
"""SQL types as the conversions need them, read from a field's metadata or from the catalog."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

import pyarrow as pa

Query = Callable[..., list[tuple[Any, ...]]]

# SQL has neither maps nor ragged arrays. A map is an array of a composite type with the first attributes,
# and a list in a list is wrapped in a composite type with the second.
MAP_ENTRY = ("map_key", "map_value")
LIST_WRAPPER = ("list_items",)

VECTORS = frozenset({"vector", "halfvec"})
JSONS = frozenset({"json", "jsonb"})

_TYPE = """SELECT t.typname::text, t.typtype::text, t.typbasetype, t.typrelid,
                  CASE WHEN t.typcategory = 'A' THEN t.typelem::int8 ELSE 0 END
           FROM pg_catalog.pg_type t WHERE t.oid = $1::int8::oid"""
_ATTRIBUTES = """SELECT attname::text, atttypid FROM pg_catalog.pg_attribute
                 WHERE attrelid = $1::int8::oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum"""


@dataclass(frozen=True)
class SqlType:
    name: str  # as in pg_type; of the elements, for an array
    is_array: bool = False
    attributes: tuple[tuple[str, "SqlType"], ...] | None = None  # of a composite type

    @property
    def element(self) -> "SqlType":
        return replace(self, is_array=False)

    @property
    def attribute_names(self) -> tuple[str, ...]:
        return tuple(name for name, _ in self.attributes or ())

    @property
    def is_map(self) -> bool:
        return self.is_array and self.attribute_names == MAP_ENTRY

    @property
    def is_list_wrapper(self) -> bool:
        return not self.is_array and self.attribute_names == LIST_WRAPPER


def of_relation(query: Query, oid: int) -> tuple[tuple[str, SqlType], ...]:
    return tuple((name, of_oid(query, type_oid)) for name, type_oid in query(_ATTRIBUTES, oid))


def of_oid(query: Query, oid: int) -> SqlType:
    ((name, kind, base, relation, element),) = query(_TYPE, oid)
    if kind == "d":
        return of_oid(query, base)
    if element:
        return replace(of_oid(query, element), is_array=True)
    return SqlType(name, attributes=of_relation(query, relation) if kind == "c" else None)


def of_field(query: Query, field: pa.Field) -> SqlType:
    """A field without the library's metadata gets a type that needs no conversion."""
    metadata = field.metadata or {}
    is_array = pa.types.is_list(field.type)
    if b"dbaspot.row_type" in metadata:
        return replace(of_oid(query, int(metadata[b"dbaspot.row_type"])), is_array=is_array)
    return SqlType(metadata.get(b"dbaspot.type", b"").decode(), is_array)
