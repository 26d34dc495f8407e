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

_TYPE = """SELECT t.typname::text, t.typtype::text, t.typbasetype, t.typtypmod, t.typrelid,
                  CASE WHEN t.typcategory = 'A' THEN t.typelem::int8 ELSE 0 END
           FROM pg_catalog.pg_type t WHERE t.oid = $1::int8::oid"""
_ATTRIBUTES = """SELECT attname::text, atttypid, atttypmod FROM pg_catalog.pg_attribute
                 WHERE attrelid = $1::int8::oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum"""


@dataclass(frozen=True)
class SqlType:
    name: str  # as in pg_type; of the elements, for an array
    is_array: bool = False
    attributes: tuple[tuple[str, "SqlType"], ...] | None = None  # of a composite type
    modifier: int = -1  # as in pg_attribute; known only for attributes

    @property
    def element(self) -> "SqlType":
        return replace(self, is_array=False)

    @property
    def attribute_names(self) -> tuple[str, ...]:
        return tuple(name for name, _ in self.attributes or ())

    @property
    def decimal(self) -> pa.DataType | None:
        """The Arrow type of a numeric(p,s), if decimal128 can hold it."""
        precision, scale = divmod(self.modifier - 4, 1 << 16)
        return pa.decimal128(precision, scale) if self.name == "numeric" and scale <= precision <= 38 else None

    @property
    def is_map(self) -> bool:
        return self.is_array and self.attribute_names == MAP_ENTRY

    @property
    def is_list_wrapper(self) -> bool:
        return not self.is_array and self.attribute_names == LIST_WRAPPER


def of_relation(query: Query, oid: int) -> tuple[tuple[str, SqlType], ...]:
    return tuple((name, of_oid(query, type_oid, modifier)) for name, type_oid, modifier in query(_ATTRIBUTES, oid))


def of_oid(query: Query, oid: int, modifier: int = -1) -> SqlType:
    ((name, kind, base, base_modifier, relation, element),) = query(_TYPE, oid)
    if kind == "d":
        return of_oid(query, base, base_modifier)
    if element:
        return replace(of_oid(query, element, modifier), is_array=True)
    return SqlType(name, attributes=of_relation(query, relation) if kind == "c" else None, modifier=modifier)


def of_field(query: Query, field: pa.Field) -> SqlType:
    """A field without the library's metadata gets a type that needs no conversion."""
    metadata = field.metadata or {}
    is_array = pa.types.is_list(field.type)
    if b"dbaspot.row_type" in metadata:
        return replace(of_oid(query, int(metadata[b"dbaspot.row_type"])), is_array=is_array)
    return SqlType(metadata.get(b"dbaspot.type", b"").decode(), is_array)
