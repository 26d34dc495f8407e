// SPDX-License-Identifier: Apache-2.0
//
// System views: all of PostgreSQL 15's pg_catalog and information_schema, each a row of
// system_views.def or of the declarations of a layer above. A view has a function, which writes its
// rows from the catalog version that the statement sees, or a query over other views, which the
// binder puts in its place. The table is immutable after the first look-up; any thread.
#ifndef DBASPOT_CATALOG_SYSTEM_VIEWS_H
#define DBASPOT_CATALOG_SYSTEM_VIEWS_H

#include "catalog/catalog.h"
#include "types/array.h"

typedef struct SystemViewColumn {
    const char *name;
    Oid type;
    bool fixed; /* the same in every row */
    Oid domain; /* of information_schema; 0: none */
    Datum value;
} SystemViewColumn;

typedef struct RowWriter RowWriter;

/* How a value of a key column leads to catalog objects (view_keys.h). */
typedef enum ViewKeyKind {
    VIEW_KEY_NONE,
    VIEW_KEY_OID,   /* of the object, or of a composite type's relation */
    VIEW_KEY_PART,  /* of the object, or of some part of one, such as a constraint */
    VIEW_KEY_TYPE,  /* the object's type, or the array of it */
    VIEW_KEY_TABLE, /* of an index, trigger or other part */
    VIEW_KEY_NAME,
} ViewKeyKind;

typedef struct ViewKey {
    const char *column;
    ViewKeyKind kind;
    uint8_t rows; /* that one value has, roughly; 0: one */
} ViewKey;

#define VIEW_KEYS(...)        \
    .keys = (const ViewKey[]) \
    {                         \
        __VA_ARGS__,          \
        {                     \
            0                 \
        }                     \
    }

typedef struct SystemView {
    const char *schema;
    const char *name;
    Oid oid;
    const char *columns_text; /* as system_views.def describes it */
    /* One of these three gives the rows. */
    Status (*write)(Ctx *ctx, RowWriter *writer, const Catalog *catalog);
    Status (*handler)(Session *session, Ctx *ctx, RowWriter *writer);
    const char *query_text;
    const char *query_text_18; /* reads the catalogs as version 18 has them; NULL: query_text */
    Placement placement;
    Privilege privilege;
    bool is_empty_if_denied; /* a role without the privilege gets no rows instead of an error */
    /* Of a view in the schema dbaspot: it shows only the current database, or filters its rows. The
       others are empty for tenants. */
    bool for_tenants;
    bool is_table;  /* in PostgreSQL, although its oid is that of a view */
    bool is_shared; /* pg_class.relisshared */
    bool is_18;     /* as PostgreSQL 18 has it: postgres18/shapes.h */
    /* For the planner: its rows in an empty database, and how many each catalog object adds. */
    float rows, rows_per_object;
    const char *extension; /* pg_class lists it only if that is installed */
    const ViewKey *keys;   /* ends with a zeroed element; may be NULL */
    const char *help;      /* one sentence, which obj_description() shows; may be NULL */
    /* Derived from the texts above. The query has tableoid as one more column. */
    uint32_t columns_count;
    const SystemViewColumn *columns;
    const View *query;
    const View *row_type;              /* NULL for the views that PostgreSQL lacks */
    const struct SystemView *shape_18; /* NULL: the same */
} SystemView;

/* Adds a view of a layer above. REQUIRES: no other thread uses the table yet. */
void system_view_register(const SystemView *row);
/* False if the role gets an error when it reads the view. */
bool system_view_allows(const SystemView *view, const Catalog *catalog, Oid role);

/* NULL if there is none. */
const SystemView *system_view_find(Str schema, Str name);
/* A view of pg_catalog that version 15 lacks. */
const SystemView *system_view_find_18(Str name);
/* AGE's catalogs exist only in the schema of the installed extension, and pg_class omits them. */
#define GRAPH_VIEWS_SCHEMA "ag_catalog"
const SystemView *system_view_of_graphs(const Catalog *catalog, Oid schema, Str name);
const SystemView *system_view_by_oid(Oid oid);
/* All of them; pg_class shows them too. */
const SystemView *system_view_rows(uint32_t *count);
/* A table in PostgreSQL, not a view. */
static inline bool system_view_is_table(const SystemView *view)
{
    return view->oid < 12000 || view->is_table;
}

/* The positions of two system columns. A row's xmin follows the version of its object. */
#define SYSTEM_VIEW_TABLEOID UINT32_MAX
#define SYSTEM_VIEW_XMIN     (UINT32_MAX - 1)

/* The oid of a row of pg_attrdef is its table's, followed by this many bits of the column's id. */
#define DEFAULT_OID_COLUMN_BITS 11

/* The columns of a view to read, by their positions. */
typedef struct SystemViewScan {
    const SystemView *view;
    const uint32_t *column_at;
    uint32_t columns_count;
    /* Rows in which column `key_at` has another value may be left out. NULL: none. */
    const Datum *key;
    uint32_t key_at;
} SystemViewScan;

/* Not NULL if the view finds its rows by this column without going through the whole catalog. */
const ViewKey *system_view_key(const SystemView *view, uint32_t column);
double system_view_estimate(const SystemView *view, const Catalog *catalog);

/* All rows of a view with a function, in batches that lie in `scope`. */
Status system_view_batches(Ctx *ctx, Scope *scope, const Catalog *catalog,
                           const SystemViewScan *scan, Batch **batches, uint32_t *count);

/* What a view's function calls: the values of one row in the order of its columns, those that are
   fixed in system_views.def left out, then writer_end. */
void writer_bool(RowWriter *writer, bool value);
void writer_int(RowWriter *writer, int64_t value); /* any integer or oid column */
void writer_real(RowWriter *writer, double value);
void writer_interval(RowWriter *writer, Interval value);
void writer_text(RowWriter *writer, Str text); /* text, name, "char", arrays already packed */
void writer_c(RowWriter *writer, const char *text);
void writer_null(RowWriter *writer);
/* These two write NULL for 0. */
void writer_lsn(RowWriter *writer, uint64_t lsn);
void writer_nonzero(RowWriter *writer, int64_t value);
void writer_oids(RowWriter *writer, Oid element, const int64_t *values, uint32_t count);
void writer_array(RowWriter *writer, Oid element, const Datum *items, uint32_t count);
/* The object's list of privileges (aclitem[]); NULL if it has the defaults. */
void writer_acl(RowWriter *writer, const Object *object);
/* After a row's first value: the next value goes to this fixed column instead. Returns `writer`. */
RowWriter *writer_override(RowWriter *writer, const char *column);
void writer_column_acl(RowWriter *writer, Oid table, int attnum);
void writer_end(RowWriter *writer);
/* The object that the following rows describe; NULL: they are built in. */
void writer_set_object(RowWriter *writer, const Object *object);
/* Whether the scan reads the column. */
bool writer_wants(const RowWriter *writer, const char *column);
const SystemViewScan *writer_scan(const RowWriter *writer);
Scope *writer_scope(RowWriter *writer);
const Catalog *writer_catalog(RowWriter *writer);

#endif
