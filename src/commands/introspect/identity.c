// SPDX-License-Identifier: Apache-2.0
//
// Each class of objects is a row of a table: where its catalog has an object's oid, name and
// container, and how these make its identity. A search by names takes the objects with the right
// name or container, and compares their identities. See identity.h.
#include "commands/introspect/identity.h"

#include "catalog/external/own_schema.h"
#include "catalog/large/large_object.h"
#include "catalog/lookup.h"
#include "catalog/routine/routine.h"
#include "commands/ddl_int.h"
#include "func/quote.h"
#include "sql/deparse.h"
#include "types/public_oid.h"

enum { CLASS_RELATION = 1259, CLASS_DEFAULT = 2604, CLASS_CONSTRAINT = 2606, CLASS_LARGE = 2613 };

/* The positions in a class's columns. */
enum { AT_OID, AT_NAME, AT_CONTAINER, AT_OTHER, AT_LAST };

/* How the names of an address lead to the rows of a class. */
typedef enum Search {
    BY_LAST_NAME,
    BY_FIRST_ARGUMENT,
    BY_RELATION,        /* the container, whose name is the second one */
    BY_TYPE,            /* the only name is the object's, as a type */
    BY_CONTAINING_TYPE, /* or the container's */
} Search;

typedef struct IdentityClass {
    Oid oid;
    const char *kinds[8]; /* the first, unless `identify` sets another */
    Status (*identify)(const Identifier *self, const Datum *row, Identity *out);
    Search search;
    CatalogColumns columns;
} IdentityClass;

static const CatalogColumns attributes = {"pg_attribute",
                                          {"attrelid", "attname", "attnum", "attisdropped"}};
static const CatalogColumns methods = {"pg_am", {"oid", "amname"}};
static const CatalogColumns publications = {"pg_publication", {"oid", "pubname"}};

static Oid oid_of(const Datum *value)
{
    return (Oid)value->int64;
}

static Status find_row(const Identifier *self, const CatalogColumns *columns, Oid oid,
                       const Datum **out)
{
    CatalogRows rows;
    Status st = catalog_rows_by_oid(self->ctx, self->reader, columns, AT_OID, oid, &rows);

    *out = st == OK && rows.count ? rows.data[0] : NULL;
    return st;
}

// --- texts --------------------------------------------------------------------------------------

static Str joined(const Identifier *self, Str first, const char *between, Str second)
{
    size_t length = strlen(between);
    char *text = scope_alloc(self->scope, first.len + length + second.len + 1);

    memcpy(text, first.ptr, first.len);
    memcpy(text + first.len, between, length + 1);
    memcpy(text + first.len + length, second.ptr, second.len);
    return str_make(text, first.len + length + second.len);
}

Str identity_quote(Scope *scope, Str name)
{
    StrBuf text = {0};

    if (quote_is_plain(name))
        return name;
    sql_quote_identifier(&text, name);
    Str copy = str_copy(scope, strbuf_str(&text));
    strbuf_free(&text);
    return copy;
}

Str identity_of_type(Scope *scope, const BindEnv *env, Oid type)
{
    static const char *const standard[] = {"integer", "smallint", "bigint",    "boolean",
                                           "real",    "double",   "numeric",   "character",
                                           "bit",     "time",     "timestamp", "interval"};
    BindEnv without_path = *env;

    without_path.search_path_count = 0;
    const char *name = sql_type_format(&without_path, scope, sql_type(type_own_oid(type)));
    Str word = {name, strcspn(name, " [")};

    for (size_t i = 0; i < ARRAY_COUNT(standard); i++) {
        if (str_is(word, standard[i]))
            return str_from(name);
    }
    return str_from(strchr(name, '.') ? name : scope_printf(scope, "pg_catalog.%s", name));
}

static Str type_text(const Identifier *self, const Datum *type)
{
    return identity_of_type(self->scope, self->env, oid_of(type));
}

/* Appends a further part of a qualified name. */
static void add_name(const Identifier *self, Str name, Identity *out)
{
    Str quoted = identity_quote(self->scope, name);

    out->text = out->text.ptr ? joined(self, out->text, ".", quoted) : quoted;
    array_push(self->scope, &out->names, name);
}

static Str schema_name(const Identifier *self, const Datum *oid)
{
    const Object *schema = catalog_described_object(self->env->catalog, oid_of(oid));

    return schema ? schema->name : STR("");
}

// --- classes ------------------------------------------------------------------------------------

static Status identify_global(const Identifier *self, const Datum *row, Identity *out)
{
    out->name = datum_str(&row[AT_NAME]);
    add_name(self, out->name, out);
    return OK;
}

static Status identify_in_schema(const Identifier *self, const Datum *row, Identity *out)
{
    out->schema = schema_name(self, &row[AT_CONTAINER]);
    add_name(self, out->schema, out);
    return identify_global(self, row, out);
}

static Status identify_relation(const Identifier *self, const Datum *row, Identity *out)
{
    switch (datum_str(&row[AT_OTHER]).ptr[0]) {
    case 'i':
    case 'I': out->kind = "index"; break;
    case 'S': out->kind = "sequence"; break;
    case 'v': out->kind = "view"; break;
    case 'm': out->kind = "materialized view"; break;
    case 'c': out->kind = "composite type"; break;
    case 'f': out->kind = "foreign table"; break;
    default: out->kind = "table"; break;
    }
    return identify_in_schema(self, row, out);
}

/* Makes the identity of a relation that of its column. */
static Status add_column(const Identifier *self, Oid relation, int32_t column, Identity *out)
{
    Status st = OK;
    CatalogRows rows;

    TRY(catalog_rows_by_oid(self->ctx, self->reader, &attributes, AT_OID, relation, &rows));
    for (uint32_t i = 0; out->kind && i < rows.count; i++) {
        if (rows.data[i][AT_CONTAINER].int16 != column || rows.data[i][AT_OTHER].boolean)
            continue;
        out->kind = joined(self, str_from(out->kind), " column", STR("")).ptr;
        add_name(self, datum_str(&rows.data[i][AT_NAME]), out);
        return OK;
    }
    *out = (Identity){0};
done:
    return st;
}

/* Gives `out` the names and text of its container, a relation or one of its columns. */
static Status start_with_relation(const Identifier *self, const Datum *row, int32_t column,
                                  Identity *out)
{
    Identity relation;
    Status st = identity_of_object(
        self, (ObjectAddress){CLASS_RELATION, oid_of(&row[AT_CONTAINER]), column}, &relation);

    *out = (Identity){.kind = relation.kind ? out->kind : NULL,
                      .text = relation.kind ? relation.text : STR(""),
                      .names = relation.names};
    return st;
}

static Status identify_part(const Identifier *self, const Datum *row, Identity *out)
{
    Str name = datum_str(&row[AT_NAME]);
    Status st = start_with_relation(self, row, 0, out);

    out->text = joined(self, identity_quote(self->scope, name), " on ", out->text);
    array_push(self->scope, &out->names, name);
    return st;
}

static Status identify_table_constraint(const Identifier *self, const Datum *row, Identity *out)
{
    Status st = identify_part(self, row, out);

    out->schema = out->names.data[0];
    return st;
}

static Status identify_domain_constraint(const Identifier *self, const Datum *row, Identity *out)
{
    Str name = datum_str(&row[AT_NAME]), domain = type_text(self, &row[AT_OTHER]);

    if (oid_of(&row[AT_OTHER]) == OID_INVALID)
        out->kind = NULL;
    out->schema = schema_name(self, &row[AT_CONTAINER]);
    out->text = joined(self, identity_quote(self->scope, name), " on ", domain);
    array_push(self->scope, &out->names, domain);
    array_push(self->scope, &out->args, name);
    return OK;
}

static Status identify_default(const Identifier *self, const Datum *row, Identity *out)
{
    Status st = start_with_relation(self, row, row[AT_OTHER].int16, out);

    out->text = joined(self, STR("for"), " ", out->text);
    return st;
}

static Status identify_published(const Identifier *self, const Datum *row, Identity *out)
{
    Status st = OK;
    const Datum *publication;

    TRY(start_with_relation(self, row, 0, out));
    TRY(find_row(self, &publications, oid_of(&row[AT_OTHER]), &publication));
    Str name = publication ? datum_str(&publication[AT_NAME]) : STR("");
    out->text = joined(self, out->text, " in publication ", name);
    array_push(self->scope, &out->args, name);
done:
    return st;
}

static Status identify_type(const Identifier *self, const Datum *row, Identity *out)
{
    out->schema = schema_name(self, &row[AT_CONTAINER]);
    out->name = datum_str(&row[AT_NAME]);
    out->text = type_text(self, &row[AT_OID]);
    array_push(self->scope, &out->names, out->text);
    return OK;
}

static Status identify_routine(const Identifier *self, const Datum *row, Identity *out)
{
    Status st = OK;
    char kind = datum_str(&row[AT_OTHER]).ptr[0];
    ArrayView types;

    if (kind == 'a' || kind == 'p')
        out->kind = kind == 'a' ? "aggregate" : "procedure";
    TRY(identify_in_schema(self, row, out));
    array_view(datum_str(&row[AT_LAST]), &types);
    out->name = (Str){0};
    out->text = joined(self, out->text, "(", STR(""));
    for (uint32_t i = 0; i < types.count; i++) {
        Datum type = array_get(&types, i);

        array_push(self->scope, &out->args, type_text(self, &type));
        out->text = joined(self, out->text, i ? "," : "", array_last(&out->args));
    }
    out->text = joined(self, out->text, ")", STR(""));
done:
    return st;
}

static Status identify_operator(const Identifier *self, const Datum *row, Identity *out)
{
    Str name = datum_str(&row[AT_NAME]), left = STR("NONE");

    out->schema = schema_name(self, &row[AT_CONTAINER]);
    add_name(self, out->schema, out);
    array_push(self->scope, &out->names, name);
    if (oid_of(&row[AT_OTHER])) {
        left = type_text(self, &row[AT_OTHER]);
        array_push(self->scope, &out->args, left);
    }
    array_push(self->scope, &out->args, type_text(self, &row[AT_LAST]));
    out->text =
        str_from(scope_printf(self->scope, "%.*s.%.*s(%.*s,%.*s)", STR_ARGS(out->text),
                              STR_ARGS(name), STR_ARGS(left), STR_ARGS(array_last(&out->args))));
    return OK;
}

static Status identify_cast(const Identifier *self, const Datum *row, Identity *out)
{
    Str source = type_text(self, &row[AT_CONTAINER]), target = type_text(self, &row[AT_OTHER]);

    out->text =
        str_from(scope_printf(self->scope, "(%.*s AS %.*s)", STR_ARGS(source), STR_ARGS(target)));
    array_push(self->scope, &out->names, source);
    array_push(self->scope, &out->args, target);
    return OK;
}

static Status identify_mapping(const Identifier *self, const Datum *row, Identity *out)
{
    add_name(self, datum_str(&row[AT_NAME]), out);
    out->text = joined(self, out->text, " on server ", datum_str(&row[AT_OTHER]));
    array_push(self->scope, &out->args, datum_str(&row[AT_OTHER]));
    return OK;
}

/* An operator class or family. */
static Status identify_by_method(const Identifier *self, const Datum *row, Identity *out)
{
    Status st = OK;
    const Datum *method;

    TRY(find_row(self, &methods, oid_of(&row[AT_OTHER]), &method));
    if (method == NULL) {
        out->kind = NULL;
        return OK;
    }
    array_push(self->scope, &out->names, datum_str(&method[AT_NAME]));
    TRY(identify_in_schema(self, row, out));
    out->text = joined(self, out->text, " USING ", out->names.data[0]);
done:
    return st;
}

static const IdentityClass classes[] = {
#define CLASS(oid, kinds, identify, search, relation, ...) \
    {(oid), {KINDS kinds}, (identify), (search), {(relation), {__VA_ARGS__}}},
#define KINDS(...) __VA_ARGS__
#include "commands/introspect/identity.def"
#undef KINDS
#undef CLASS
};

// --- from an address to its names ---------------------------------------------------------------

/* The relation that probably has this default or constraint, whose catalogs have no key by oid. */
static Oid likely_container(const Identifier *self, ObjectAddress address)
{
    if (address.class == CLASS_DEFAULT)
        return address.oid >> DEFAULT_OID_COLUMN_BITS;
    if (address.class != CLASS_CONSTRAINT || address.oid < OID_USER_MIN)
        return OID_INVALID;
    ObjectList users = catalog_possible_users(self->env->catalog, self->scope, address.oid);

    return users.count && users.data[0]->kind == OBJECT_TABLE ? users.data[0]->oid : OID_INVALID;
}

static Status find_object(const Identifier *self, const IdentityClass *class, ObjectAddress address,
                          const Datum **out)
{
    Status st = OK;
    Oid container = class->search == BY_RELATION ? likely_container(self, address) : OID_INVALID;
    CatalogRows rows = {0};

    if (container)
        TRY(catalog_rows_by_oid(self->ctx, self->reader, &class->columns, AT_CONTAINER, container,
                                &rows));
    for (uint32_t i = 0; i < rows.count; i++) {
        *out = rows.data[i];
        if (oid_of(&rows.data[i][AT_OID]) == address.oid)
            return OK;
    }
    TRY(find_row(self, &class->columns, address.oid, out));
done:
    return st;
}

static Status identify_row(const Identifier *self, const IdentityClass *class, const Datum *row,
                           Identity *out)
{
    *out = (Identity){.kind = class->kinds[0]};
    Status st = class->identify(self, row, out);

    if (out->kind == NULL)
        *out = (Identity){0};
    return st;
}

/* Large objects are rows of a table, so they can change while the catalog stays. */
static Status identify_large_object(const Identifier *self, Oid oid, Identity *out)
{
    bool exists;
    Status st = large_exists(self->ctx, self->scope, self->env->catalog, oid, &exists);

    if (st != OK || !exists)
        return st;
    *out =
        (Identity){.kind = "large object", .text = str_from(scope_printf(self->scope, "%u", oid))};
    array_push(self->scope, &out->names, out->text);
    return OK;
}

Status identity_of_object(const Identifier *self, ObjectAddress address, Identity *out)
{
    Status st = OK;
    const Datum *row;

    *out = (Identity){0};
    if (address.column && address.class != CLASS_RELATION)
        return OK;
    if (address.class == CLASS_LARGE)
        return identify_large_object(self, address.oid, out);
    for (const IdentityClass *at = classes; at < classes + ARRAY_COUNT(classes) && !out->kind;
         at++) {
        if (at->oid != address.class)
            continue;
        TRY(find_object(self, at, address, &row));
        if (row)
            TRY(identify_row(self, at, row, out));
    }
    if (address.column)
        TRY(add_column(self, address.oid, address.column, out));
done:
    return st;
}

// --- from names to an address -------------------------------------------------------------------

static const IdentityClass *class_of_kind(Str kind)
{
    for (const IdentityClass *at = classes; at < classes + ARRAY_COUNT(classes); at++) {
        for (const char *const *name = at->kinds; *name; name++) {
            if (str_is(kind, *name))
                return at;
        }
    }
    return NULL;
}

static bool lists_equal(const NameList *a, const NameList *b)
{
    bool are_equal = a->count == b->count;

    for (uint32_t i = 0; are_equal && i < a->count; i++)
        are_equal = str_equal(a->data[i], b->data[i]);
    return are_equal;
}

/* Any kind of relation that the first two names mean; 0: none. */
static Status find_relation(const Identifier *self, const NameList *names, Oid *out)
{
    Status st = OK;
    CatalogRows rows = {0};

    *out = OID_INVALID;
    if (names->count >= 2)
        TRY(catalog_rows_by_name(self->ctx, self->reader, &class_of_kind(STR("table"))->columns,
                                 AT_NAME, names->data[1], &rows));
    for (uint32_t i = 0; i < rows.count; i++) {
        if (str_equal(schema_name(self, &rows.data[i][AT_CONTAINER]), names->data[0]))
            *out = oid_of(&rows.data[i][AT_OID]);
    }
done:
    return st;
}

static Status find_candidates(const Identifier *self, const IdentityClass *class,
                              const Identity *wanted, CatalogRows *out)
{
    Status st = OK;
    const TypeIoContext *io = self->env->io;
    const CatalogColumns *columns = &class->columns;
    int64_t type;
    Oid relation;

    switch (class->search) {
    case BY_LAST_NAME:
        return catalog_rows_by_name(self->ctx, self->reader, columns, AT_NAME,
                                    array_last(&wanted->names), out);
    case BY_FIRST_ARGUMENT:
        return catalog_rows_by_name(self->ctx, self->reader, columns, AT_NAME, wanted->args.data[0],
                                    out);
    case BY_RELATION:
        TRY(find_relation(self, &wanted->names, &relation));
        *out = (CatalogRows){0};
        if (relation)
            TRY(catalog_rows_by_oid(self->ctx, self->reader, columns, AT_CONTAINER, relation, out));
        break;
    case BY_TYPE:
    case BY_CONTAINING_TYPE:
        TRY(io->reg_input(io->reg_arg, self->ctx, OID_REGTYPE, wanted->names.data[0], &type));
        TRY(catalog_rows_by_oid(self->ctx, self->reader, columns,
                                class->search == BY_TYPE ? AT_OID : AT_CONTAINER, (Oid)type, out));
        break;
    }
done:
    return st;
}

static Status find_column(const Identifier *self, const Identity *wanted, ObjectAddress *out)
{
    Status st = OK;
    ObjectAddress address = {.class = CLASS_RELATION};
    CatalogRows rows = {0};
    Identity found;

    TRY(find_relation(self, &wanted->names, &address.oid));
    if (address.oid && wanted->names.count == 3)
        TRY(catalog_rows_by_oid(self->ctx, self->reader, &attributes, AT_OID, address.oid, &rows));
    for (uint32_t i = 0; i < rows.count; i++) {
        if (!str_equal(datum_str(&rows.data[i][AT_NAME]), wanted->names.data[2]))
            continue;
        address.column = rows.data[i][AT_CONTAINER].int16;
        TRY(identity_of_object(self, address, &found));
        if (found.kind && strcmp(found.kind, wanted->kind) == 0)
            *out = address;
    }
done:
    return st;
}

static Status find_large_object(const Identifier *self, Str name, ObjectAddress *out)
{
    Status st = OK;
    Identity found = {0};
    Datum oid;

    TRY(type_input(self->ctx, self->scope, sql_type(OID_OID), name, self->env->io, &oid));
    TRY(identify_large_object(self, oid_of(&oid), &found));
    if (found.kind)
        *out = (ObjectAddress){CLASS_LARGE, oid_of(&oid), 0};
done:
    return st;
}

Status identity_find(const Identifier *self, const Identity *wanted, ObjectAddress *out)
{
    Status st = OK;
    const IdentityClass *class = class_of_kind(str_from(wanted->kind));
    CatalogRows rows = {0};
    Identity found;

    *out = (ObjectAddress){0};
    if (strstr(wanted->kind, " column"))
        return find_column(self, wanted, out);
    if (strcmp(wanted->kind, "large object") == 0)
        return find_large_object(self, wanted->names.data[0], out);
    if (class)
        TRY(find_candidates(self, class, wanted, &rows));
    for (uint32_t i = 0; i < rows.count && !out->class; i++) {
        TRY(identify_row(self, class, rows.data[i], &found));
        if (found.kind && strcmp(found.kind, wanted->kind) == 0 &&
            lists_equal(&found.names, &wanted->names) && lists_equal(&found.args, &wanted->args))
            *out = (ObjectAddress){class->oid, oid_of(&rows.data[i][AT_OID]), 0};
    }
done:
    return st;
}
