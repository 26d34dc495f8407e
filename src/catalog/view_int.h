// SPDX-License-Identifier: Apache-2.0
//
// The functions behind the rows of system_views.def. Private to this room.
// Any thread, unless a declaration says otherwise.
#ifndef DBASPOT_CATALOG_VIEW_INT_H
#define DBASPOT_CATALOG_VIEW_INT_H

#include "catalog/system_views.h"

#define VIEW(schema, name, oid, function, ...) \
    Status function(Ctx *ctx, RowWriter *writer, const Catalog *catalog);
#define QUERY(...)
#include "catalog/system_views.def"
#undef VIEW
#undef QUERY

/* What a view's visitor carries. */
typedef struct ViewWalk {
    Ctx *ctx;
    RowWriter *writer;
    const Catalog *catalog;
} ViewWalk;

/* The classes of pg_depend and pg_description. */
enum {
    CLASS_RELATION = 1259,
    CLASS_TYPE = 1247,
    CLASS_ROLE = 1260,
    CLASS_DATABASE = 1262,
    CLASS_DEFAULT = 2604,
    CLASS_CONSTRAINT = 2606,
    CLASS_RULE = 2618,
    CLASS_SCHEMA = 2615,
};

/* What pg_type and pg_attribute say of a type's form in a row. */
bool view_type_by_value(const TypeInfo *type);
const char *view_type_alignment(const TypeInfo *type);
const char *view_type_storage(const TypeInfo *type);
Oid view_type_collation(const TypeInfo *type);
/* A row of pg_type; `user`: the object that defines a user's type, of which it may be the array
 * type. */
typedef struct TypeRow {
    Oid oid;
    Str name;
    const TypeInfo *info; /* of a domain: what it rests on */
    const Object *user;
} TypeRow;

void view_write_type(RowWriter *w, const TypeRow *row);
/* Enums and domains, for pg_type. */
Status view_user_types(Ctx *ctx, RowWriter *writer, const Catalog *catalog);
/* Conditions of domains, for pg_constraint. */
Status view_domain_checks(Ctx *ctx, RowWriter *writer, const Catalog *catalog);
/* The installed extension that provides a type or its element type; NULL if there is none. */
const Object *view_type_extension(const Catalog *catalog, const TypeInfo *type);

/* The numbers of the columns that a stored expression names, each once, into `out`, which has room
   for all; returns how many. */
uint32_t view_text_columns(const Table *table, Str sql, int64_t *out);
/* A column's default is a row of pg_attrdef, but no object of its own: its oid is made of the
   table's and the column's number. */
Oid view_default_oid(const Table *table, const Column *column);
/* A table as it is, or a view's columns in the form of a table. */
Table view_column_holder(const Object *relation);

/* 1-based position of a column id in its table; 0 if dropped. attnum itself is id + 1. */
int view_attnum(uint32_t column_id);
/* NULLs for the next `count` columns. */
void view_nulls(RowWriter *writer, uint32_t count);
/* The rows that large objects add to pg_description. */
Status view_pg_largeobject_comments(Ctx *ctx, RowWriter *writer, const Catalog *catalog);

#endif
