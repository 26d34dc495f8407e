// SPDX-License-Identifier: Apache-2.0
//
// What hangs on what, and what is said of it: pg_depend, pg_rewrite, pg_description. A view's query
// is its rule "_RETURN", which has the view's oid. Stored expressions are read as text: they are
// printed by the deparser, so names stand as they are, or in double quotes.
#include "catalog/class/class.h"
#include "catalog/constraint/not_null.h"
#include "catalog/external/external.h"
#include "catalog/external/function_acl.h"
#include "catalog/external/members.h"
#include "catalog/external/membership.h"
#include "catalog/partition/inheritance.h"
#include "catalog/partition/key_class.h"
#include "catalog/partition/views.h"
#include "catalog/postgres18/shapes.h"
#include "catalog/property/origins.h"
#include "catalog/routine/routine.h"
#include "catalog/rule/rule.h"
#include "catalog/stream/publication.h"
#include "catalog/types/domain.h"
#include "catalog/types/operator_family.h"
#include "catalog/types/row_type.h"
#include "catalog/types/text_search.h"
#include "catalog/types/typed_table.h"
#include "catalog/view_int.h"
#include "catalog/view_keys.h"
#include "types/range/range.h"
#include "types/search/config.h"

#include <stdlib.h>

static Status walk(Ctx *ctx, RowWriter *writer, const Catalog *catalog, ObjectKind kind,
                   bool (*visit)(void *arg, const Object *))
{
    ViewWalk walk = {ctx, writer, catalog};

    view_each(writer, kind, visit, &walk);
    return ctx->error.status;
}

// --- names in texts -----------------------------------------------------------------------------

static bool is_word(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '$' || c < 0;
}

/* Cuts the next token off: a word, a string or name with its quotes, or one other character. */
static Str next_token(Str *text)
{
    const char *p = text->ptr, *end = p + text->len;

    if (*p == '\'' || *p == '"') {
        const char *close = memchr(p + 1, *p, (size_t)(end - p - 1));
        p = close ? close + 1 : end;
    } else if (is_word(*p)) {
        while (p < end && is_word(*p))
            p++;
    } else {
        p++;
    }
    Str token = {text->ptr, (size_t)(p - text->ptr)};
    *text = (Str){p, (size_t)(end - p)};
    return token;
}

static bool names_column(Str token, Str name)
{
    if (token.len > 2 && token.ptr[0] == '"')
        token = (Str){token.ptr + 1, token.len - 2};
    return str_equal(token, name);
}

static uint32_t add_once(int64_t *numbers, uint32_t count, int64_t number)
{
    for (uint32_t i = 0; i < count; i++) {
        if (numbers[i] == number)
            return count;
    }
    numbers[count] = number;
    return count + 1;
}

uint32_t view_text_columns(const Table *table, Str sql, int64_t *out)
{
    uint32_t count = 0;
    Str before = {0};

    while (sql.len) {
        Str token = next_token(&sql);
        bool is_call = sql.len && sql.ptr[0] == '(';
        bool is_type = before.len && before.ptr[0] == ':';
        for (uint32_t i = 0; i < table->columns_count && !is_call && !is_type; i++) {
            if (names_column(token, table->columns[i].name))
                count = add_once(out, count, view_attnum(table->columns[i].id));
        }
        before = token;
    }
    return count;
}

/* The next '123'::regclass, '123'::regtype or the like of a text; 0 at its end. */
static Oid next_oid_constant(Str *sql)
{
    while (sql->len) {
        Str token = next_token(sql);
        char *end;
        if (token.ptr[0] != '\'' || sql->len < 5 || memcmp(sql->ptr, "::reg", 5) != 0)
            continue;
        unsigned long oid = strtoul(token.ptr + 1, &end, 10);
        if (end == token.ptr + token.len - 1)
            return (Oid)oid;
    }
    return 0;
}

// --- pg_depend ----------------------------------------------------------------------------------

#define PG_LANGUAGE 2612

/* An object, or a column of it. */
typedef struct Part {
    Oid class;
    Oid oid;
    int column;
} Part;

static void write_depend(RowWriter *w, Part what, Part on, const char *type)
{
    writer_int(w, what.class);
    writer_int(w, what.oid);
    writer_int(w, what.column);
    writer_int(w, on.class);
    writer_int(w, on.oid);
    writer_int(w, on.column);
    writer_c(w, type);
    writer_end(w);
}

static void write_in_schema(RowWriter *w, const Object *object)
{
    write_depend(w, (Part){CLASS_RELATION, object->oid, 0}, (Part){CLASS_SCHEMA, object->schema, 0},
                 "n");
}

Table view_column_holder(const Object *relation)
{
    const View *view = (const View *)relation;

    if (relation->kind == OBJECT_TABLE)
        return *(const Table *)relation;
    return (Table){
        .object = *relation, .columns = view->columns, .columns_count = view->columns_count};
}

Oid view_default_oid(const Table *table, const Column *column)
{
    static_assert(COLUMNS_MAX < 1 << DEFAULT_OID_COLUMN_BITS, "a column's number fits");
    return table->object.oid << DEFAULT_OID_COLUMN_BITS |
           column->id % (1 << DEFAULT_OID_COLUMN_BITS);
}

static void write_edge(const ViewWalk *walk, Part self, Dependency edge);

/* On the objects that a stored expression names as "#oid" or in a constant. */
static void write_text_depends(const ViewWalk *walk, Part self, Str sql)
{
    Str rest = sql;

    for (Oid oid; (oid = next_oid_constant(&rest)) != 0;) {
        const Object *used = catalog_by_oid(walk->catalog, oid);
        if (used && used->kind != OBJECT_ROLE)
            write_edge(walk, self, (Dependency){.oid = oid});
    }
    while (sql.len) {
        Str token = next_token(&sql);
        if (token.len > 3 && token.ptr[0] == '"' && token.ptr[1] == '#' &&
            token.ptr[token.len - 1] == '"')
            write_edge(walk, self, (Dependency){.oid = (Oid)strtoul(token.ptr + 2, NULL, 10)});
    }
}

static void write_expression_depends(const ViewWalk *walk, const Table *table)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];
        if (!column_is_identity(column))
            write_text_depends(walk, (Part){CLASS_DEFAULT, view_default_oid(table, column), 0},
                               column->default_sql);
    }
    for (uint32_t i = 0; i < table->checks_count; i++)
        write_text_depends(walk, (Part){CLASS_CONSTRAINT, table->checks[i].oid, 0},
                           table->checks[i].expr_sql);
}

static void write_default_depends(RowWriter *w, const Table *table, const Column *column)
{
    Part self = {CLASS_DEFAULT, view_default_oid(table, column), 0};
    Str sql = column->default_sql;
    bool is_generated = column->generated == GENERATED_STORED;
    int64_t *used =
        is_generated ? scope_new_array(writer_scope(w), int64_t, table->columns_count) : NULL;

    write_depend(w, self, (Part){CLASS_RELATION, table->object.oid, view_attnum(column->id)},
                 is_generated ? "i" : "a");
    for (uint32_t i = 0, count = is_generated ? view_text_columns(table, sql, used) : 0; i < count;
         i++)
        write_depend(w, self, (Part){CLASS_RELATION, table->object.oid, (int)used[i]}, "n");
}

static void write_collation_depend(const ViewWalk *walk, Part self, Oid collation)
{
    if (collation >= OID_USER_MIN)
        write_edge(walk, self, (Dependency){.oid = collation});
}

/* An index, or the constraint that owns it. */
static Part index_part(const Index *index)
{
    return index->constraint ? (Part){CLASS_CONSTRAINT, index->constraint_oid, 0}
                             : (Part){CLASS_RELATION, index->object.oid, 0};
}

/* On each column that the expression names. */
static void write_column_depends(RowWriter *w, Part self, const Table *table, Str sql)
{
    int64_t *columns = scope_new_array(writer_scope(w), int64_t, table->columns_count + 1);
    uint32_t count = view_text_columns(table, sql, columns);

    for (uint32_t i = 0; i < count; i++)
        write_depend(w, self, (Part){CLASS_RELATION, table->object.oid, (int)columns[i]}, "a");
}

static void write_index_depends(const ViewWalk *walk, const Table *table, const Index *index)
{
    RowWriter *w = walk->writer;
    const Index *parent = (const Index *)view_partition_parent(w, &index->object);
    Part self = index_part(index), relation = {CLASS_RELATION, index->object.oid, 0};

    if (parent)
        write_depend(w, self, index_part(parent), "P");
    write_text_depends(walk, relation, index->predicate_sql);
    write_column_depends(w, relation, table, index->predicate_sql);
    if (index->constraint)
        write_depend(w, relation, self, "i");
    for (uint32_t i = 0; i < index->columns_count; i++) {
        uint32_t column = index->columns[i].column;
        int number = column == UINT32_MAX ? 0 : view_attnum(column);
        write_depend(w, self, (Part){CLASS_RELATION, index->table, number}, "a");
        write_text_depends(walk, relation, index->columns[i].expr_sql);
        write_column_depends(w, relation, table, index->columns[i].expr_sql);
        write_collation_depend(walk, relation, index->columns[i].collation);
    }
}

static void write_partition_depends(const ViewWalk *walk, const Object *table)
{
    RowWriter *w = walk->writer;
    const PartitionKey *key = catalog_partition_key(walk->catalog, writer_scope(w), table->oid);
    const Object *parent = view_partition_parent(w, table);
    Part self = {CLASS_RELATION, table->oid, 0};
    ClassObjects links = inheritance_links(walk->catalog, writer_scope(w), table->oid);

    for (uint32_t i = 0; i < links.count; i++)
        write_depend(w, self, (Part){CLASS_RELATION, links.data[i]->parent, 0}, "n");
    if (parent)
        write_depend(w, self, (Part){CLASS_RELATION, parent->oid, 0}, "a");
    for (uint32_t i = 0; key && i < key->columns_count; i++) {
        const Object *opclass = partition_key_user_class(walk->catalog, writer_scope(w), key, i);
        write_text_depends(walk, self, key->columns[i].sql);
        if (opclass)
            write_depend(w, self, (Part){user_opclass_class.catalog, opclass->oid, 0}, "n");
    }
}

static void write_key_depends(RowWriter *w, const Table *table, const ForeignKey *key)
{
    Part self = {CLASS_CONSTRAINT, key->oid, 0};

    write_depend(w, self, (Part){CLASS_RELATION, key->index, 0}, "n");
    for (uint32_t i = 0; i < key->columns_count; i++) {
        write_depend(w, self,
                     (Part){CLASS_RELATION, table->object.oid, view_attnum(key->columns[i])}, "a");
        write_depend(
            w, self,
            (Part){CLASS_RELATION, key->references, view_attnum(key->referenced_columns[i])}, "n");
    }
}

static bool write_table_depends(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const Table *table = (const Table *)object;

    write_in_schema(w, object);
    write_expression_depends(arg, table);
    write_partition_depends(arg, object);
    if (typed_table_type(object))
        write_depend(w, (Part){CLASS_RELATION, object->oid, 0},
                     (Part){CLASS_TYPE, typed_table_type(object), 0}, "n");
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].default_sql.len && !column_is_identity(&table->columns[i]))
            write_default_depends(w, table, &table->columns[i]);
    }
    for (uint32_t i = 0; i < table->indexes_count; i++)
        write_index_depends(arg, table, table->indexes[i]);
    for (uint32_t i = 0; i < table->foreign_keys_count; i++)
        write_key_depends(w, table, &table->foreign_keys[i]);
    for (uint32_t i = 0; i < table->checks_count; i++)
        write_column_depends(w, (Part){CLASS_CONSTRAINT, table->checks[i].oid, 0}, table,
                             table->checks[i].expr_sql);
    return true;
}

static bool write_sequence_depends(void *arg, const Object *object)
{
    const ViewWalk *walk = arg;
    const Sequence *s = (const Sequence *)object;
    const Table *table = (const Table *)catalog_by_oid(walk->catalog, s->owned_by_table);
    bool identity = false;

    write_in_schema(walk->writer, object);
    if (table == NULL)
        return true;
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].id == s->owned_by_column)
            identity = table->columns[i].generated != GENERATED_NONE;
    }
    write_depend(walk->writer, (Part){CLASS_RELATION, object->oid, 0},
                 (Part){CLASS_RELATION, s->owned_by_table, view_attnum(s->owned_by_column)},
                 identity ? "i" : "a");
    return true;
}

/* The query of a view or materialized view; NULL for a table. */
static const View *query_of(const Object *object)
{
    if (is_foreign_table(object))
        return NULL;
    return object->kind == OBJECT_VIEW ? (const View *)object : ((const Table *)object)->definition;
}

/* Memberships in publications are one class, but PostgreSQL lists them in two catalogs. */
static Oid membership_catalog(const PublicationMember *member)
{
    enum { PG_PUBLICATION_REL = 6106, PG_PUBLICATION_NAMESPACE = 6237 };

    return member->head.parent ? PG_PUBLICATION_REL : member->schema ? PG_PUBLICATION_NAMESPACE : 0;
}

static Part part_of(const Object *object)
{
    if (object->kind == OBJECT_PUBLICATION_MEMBER)
        return (Part){membership_catalog((const PublicationMember *)object), object->oid, 0};
    if (object->kind == OBJECT_FAMILY_MEMBER)
        return (Part){((const FamilyMember *)object)->is_operator ? CLASS_AMOP : CLASS_AMPROC,
                      object->oid, 0};
    if (object_class(object->kind))
        return (Part){object_class(object->kind)->catalog, object->oid, 0};
    if (object->kind == OBJECT_INDEX && ((const Index *)object)->primary)
        return (Part){CLASS_CONSTRAINT, ((const Index *)object)->constraint_oid, 0};
    return (Part){object->kind == OBJECT_TYPE     ? CLASS_TYPE
                  : object->kind == OBJECT_SCHEMA ? CLASS_SCHEMA
                                                  : CLASS_RELATION,
                  object->oid, 0};
}

static bool write_view_depends(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const View *view = query_of(object);
    Part rule = {CLASS_RULE, object->oid, 0};

    if (is_foreign_table(object)) {
        const Object *server = foreign_provider(((ViewWalk *)arg)->catalog, object);

        write_in_schema(w, object);
        write_depend(w, part_of(object), part_of(server), "n");
    }
    if (view == NULL)
        return true;
    if (object->kind == OBJECT_VIEW) {
        Table holder = view_column_holder(object);

        write_in_schema(w, object);
        write_expression_depends(arg, &holder);
        for (uint32_t i = 0; i < view->columns_count; i++) {
            if (view->columns[i].default_sql.len)
                write_default_depends(w, &holder, &view->columns[i]);
        }
    }
    write_depend(w, rule, (Part){CLASS_RELATION, object->oid, 0}, "i");
    for (uint32_t i = 0; i < view->depends_count; i++) {
        const Object *used = catalog_by_oid(((ViewWalk *)arg)->catalog, view->depends[i]);
        if (used)
            write_depend(w, rule, part_of(used), "n");
    }
    for (uint32_t i = 0; i < view->sources_count; i++) {
        const ViewSource *source = &view->sources[i];
        for (uint32_t k = 0; k < source->columns_count; k++) {
            if (source->column_used[k])
                write_depend(
                    w, rule,
                    (Part){CLASS_RELATION, source->oid, view_attnum(source->column_ids[k])}, "n");
        }
    }
    return true;
}

/* Of a table, a view or a composite type. */
static bool write_column_type_depends(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    Part self = {CLASS_TYPE, catalog_object_type(object), 0};
    Oid oid = catalog_object_type(object), relation = type_relation(oid);
    RowType row = catalog_row_type(((ViewWalk *)arg)->catalog, oid);

    if (object->kind != OBJECT_TYPE) {
        write_depend(w, self, (Part){CLASS_RELATION, relation, 0}, "i");
        write_depend(w, (Part){CLASS_TYPE, type_info(oid)->array, 0}, self, "i");
    } else if (type_is_composite(oid)) {
        write_depend(w, (Part){CLASS_RELATION, relation, 0}, self, "i");
    }
    for (uint32_t i = 0; i < row.count; i++) {
        const Column *column = &row.columns[i];
        Oid type = column->domain ? column->domain : column->type.oid;
        Part part = {CLASS_RELATION, relation,
                     view_attnum(object->kind == OBJECT_TABLE ? column->id : i)};
        if (type >= OID_USER_MIN)
            write_depend(w, part, (Part){CLASS_TYPE, type, 0}, "n");
        write_collation_depend(arg, part, column->collation);
    }
    return true;
}

static void write_extension_types(RowWriter *w, const Catalog *catalog)
{
    uint32_t count;
    const TypeInfo *types = type_rows(&count);

    for (uint32_t i = 0; i < count; i++) {
        const Object *extension = view_type_extension(catalog, &types[i]);
        if (extension)
            write_depend(w, (Part){CLASS_TYPE, types[i].oid, 0}, part_of(extension), "e");
    }
}

/* Membership keeps these out of dumps. */
static void write_member_depends(void *arg, const Member *member)
{
    const ViewWalk *walk = arg;
    const Object *extension = catalog_extension(walk->catalog, member->extension);

    if (extension)
        write_depend(walk->writer, (Part){member->class, member->oid, 0}, part_of(extension), "e");
}

static bool write_type_depends(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const UserType *type = (const UserType *)object;
    Part self = {CLASS_TYPE, object->oid, 0};
    Oid base = type->base_domain ? type->base_domain : type->base.oid;

    write_depend(w, self, (Part){CLASS_SCHEMA, object->schema, 0}, "n");
    if (!type->is_domain && type_is_multirange(object->oid))
        write_depend(w, self, (Part){CLASS_TYPE, base, 0}, "i");
    if (!type->is_domain)
        write_depend(w, (Part){CLASS_TYPE, type_info(object->oid)->array, 0}, self, "i");
    else if (base >= OID_USER_MIN)
        write_depend(w, self, (Part){CLASS_TYPE, base, 0}, "n");
    if (type->is_domain && domain_array_base(type).oid)
        write_depend(w, (Part){CLASS_TYPE, object->oid | DOMAIN_ARRAY_BIT, 0}, self, "i");
    write_collation_depend(arg, self, type->collation);
    write_text_depends(arg, self, type->default_sql);
    for (uint32_t i = 0; i < type->checks_count; i++) {
        Part check = {CLASS_CONSTRAINT, type->checks[i].oid, 0};
        write_depend(w, check, self, "a");
        write_text_depends(arg, check, type->checks[i].expr_sql);
    }
    if (type->not_null && writer_is_18(w))
        write_depend(w, (Part){CLASS_CONSTRAINT, domain_not_null_oid(type), 0}, self, "a");
    return true;
}

static void write_edge(const ViewWalk *walk, Part self, Dependency edge)
{
    const Object *used = catalog_by_oid(walk->catalog, edge.oid);

    if (used == NULL || self.class == 0)
        return;
    Part on = part_of(used);
    on.column = (int)edge.attnum;
    write_depend(walk->writer, self, on,
                 !edge.automatic                                                           ? "n"
                 : user_range_bound_type(used->oid) || used->kind == OBJECT_OPERATOR_CLASS ? "i"
                 : used->kind == OBJECT_EXTENSION                                          ? "e"
                                                                                           : "a");
}

/* As members of their extension, they stay out of dumps. */
static void write_own_views(RowWriter *w, Part extension)
{
    uint32_t count;
    const SystemView *views = system_view_rows(&count);

    write_depend(w, (Part){CLASS_SCHEMA, OID_SCHEMA_OWN_VIEWS, 0}, extension, "e");
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(views[i].schema, "dbaspot") == 0)
            write_depend(w, (Part){CLASS_RELATION, views[i].oid, 0}, extension, "e");
    }
}

static bool write_class_depends(void *arg, const Object *object)
{
    const ClassObject *member = (const ClassObject *)object;

    if (is_function_acl(object))
        return true;
    if (object->kind == OBJECT_EXTENSION_MEMBER) {
        const Object *owned = membership_member(((ViewWalk *)arg)->catalog, member);
        if (owned)
            write_edge(arg, part_of(owned), member->depends[1]);
        return true;
    }
    if (object->kind == OBJECT_EXTENSION && str_is(object->name, OWN_VIEWS_EXTENSION))
        write_own_views(((ViewWalk *)arg)->writer, part_of(object));
    write_edge(arg, part_of(object), (Dependency){.oid = object->schema});
    write_edge(arg, part_of(object), (Dependency){.oid = member->parent, .automatic = true});
    if (object->kind == OBJECT_ROUTINE && ((const Routine *)object)->language == LANGUAGE_PLPGSQL)
        write_depend(((ViewWalk *)arg)->writer, part_of(object),
                     (Part){PG_LANGUAGE, LANGUAGE_PLPGSQL, 0}, "n");
    for (uint32_t i = 0; i < member->depends_count; i++)
        write_edge(arg, part_of(object), member->depends[i]);
    return true;
}

Status view_pg_depend(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    Status st = OK;

    TRY(walk(ctx, writer, catalog, OBJECT_TABLE, write_table_depends));
    TRY(walk(ctx, writer, catalog, OBJECT_SEQUENCE, write_sequence_depends));
    TRY(walk(ctx, writer, catalog, OBJECT_VIEW, write_view_depends));
    TRY(walk(ctx, writer, catalog, OBJECT_TABLE, write_view_depends));
    TRY(walk(ctx, writer, catalog, OBJECT_TABLE, write_column_type_depends));
    TRY(walk(ctx, writer, catalog, OBJECT_TYPE, write_type_depends));
    write_extension_types(writer, catalog);
    member_each(write_member_depends, &(ViewWalk){ctx, writer, catalog});
    TRY(walk(ctx, writer, catalog, OBJECT_TYPE, write_column_type_depends));
    TRY(walk(ctx, writer, catalog, OBJECT_VIEW, write_column_type_depends));
    TRY(walk(ctx, writer, catalog, OBJECT_ANY_CLASS, write_class_depends));
done:
    return st;
}

static void write_table_rule(RowWriter *w, const Rule *rule)
{
    writer_int(w, rule->head.object.oid);
    writer_int(w, rule->head.parent);
    writer_text(writer_override(w, "rulename"), rule->head.object.name);
    writer_text(writer_override(w, "ev_type"), str_make(&rule->event, 1));
    writer_end(w);
}

static bool write_rule(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    ClassObjects rules =
        catalog_parts(writer_catalog(w), writer_scope(w), OBJECT_REWRITE_RULE, object->oid);

    for (uint32_t i = 0; i < rules.count; i++)
        write_table_rule(w, (const Rule *)rules.data[i]);
    if (query_of(object) == NULL)
        return true;
    const char *action =
        writer_wants(w, "ev_action")
            ? origins_node_tree(writer_scope(w), writer_catalog(w), query_of(object), object)
            : NULL;

    writer_int(w, object->oid);
    writer_int(w, object->oid);
    if (action)
        writer_c(writer_override(w, "ev_action"), action);
    writer_end(w);
    return true;
}

Status view_pg_rewrite(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    const SystemViewScan *scan = writer_scan(writer);
    const Object *wanted =
        scan->key && scan->key_at == 0 ? catalog_by_oid(catalog, (Oid)scan->key->int64) : NULL;

    if (wanted && wanted->kind == OBJECT_REWRITE_RULE) {
        write_table_rule(writer, (const Rule *)wanted);
        return OK;
    }
    Status st = walk(ctx, writer, catalog, OBJECT_VIEW, write_rule);

    return st == OK ? walk(ctx, writer, catalog, OBJECT_TABLE, write_rule) : st;
}

// --- pg_description -----------------------------------------------------------------------------

static void write_description(RowWriter *w, Part what, Str text)
{
    if (text.len == 0)
        return;
    writer_int(w, what.oid);
    writer_int(w, what.class);
    writer_int(w, what.column);
    writer_text(w, text);
    writer_end(w);
}

static void write_column_descriptions(RowWriter *w, Oid relation, const Column *columns,
                                      uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        write_description(w, (Part){CLASS_RELATION, relation, view_attnum(columns[i].id)},
                          columns[i].comment);
}

static void write_type_descriptions(RowWriter *w, const UserType *type)
{
    for (uint32_t i = 0; i < type->columns_count; i++)
        write_description(w,
                          (Part){CLASS_RELATION, type_relation(type->object.oid), view_attnum(i)},
                          type->columns[i].comment);
    for (uint32_t i = 0; i < type->checks_count; i++)
        write_description(w, (Part){CLASS_CONSTRAINT, type->checks[i].oid, 0},
                          type->checks[i].comment);
    if (writer_is_18(w))
        write_description(w, (Part){CLASS_CONSTRAINT, domain_not_null_oid(type), 0},
                          domain_not_null_comment(type));
}

static bool write_object_descriptions(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const Table *table = (const Table *)object;
    const View *view = (const View *)object;

    Oid class = object->kind == OBJECT_INDEX ? CLASS_RELATION : part_of(object).class;

    write_description(w, (Part){class, object->oid, 0}, object->comment);
    if (object->kind == OBJECT_VIEW)
        write_column_descriptions(w, object->oid, view->columns, view->columns_count);
    if (object->kind == OBJECT_TYPE)
        write_type_descriptions(w, (const UserType *)object);
    if (object->kind != OBJECT_TABLE)
        return true;
    write_column_descriptions(w, object->oid, table->columns, table->columns_count);
    for (uint32_t i = 0; i < table->columns_count; i++)
        write_description(
            w, (Part){CLASS_CONSTRAINT, not_null_oid(object->oid, &table->columns[i]), 0},
            table->columns[i].not_null_comment);
    for (uint32_t i = 0; i < table->checks_count; i++)
        write_description(w, (Part){CLASS_CONSTRAINT, table->checks[i].oid, 0},
                          table->checks[i].comment);
    for (uint32_t i = 0; i < table->indexes_count; i++)
        write_description(w, (Part){CLASS_CONSTRAINT, table->indexes[i]->constraint_oid, 0},
                          table->indexes[i]->constraint_comment);
    for (uint32_t i = 0; i < table->foreign_keys_count; i++)
        write_description(w, (Part){CLASS_CONSTRAINT, table->foreign_keys[i].oid, 0},
                          table->foreign_keys[i].comment);
    return true;
}

const char *text_search_comment(Scope *scope, Oid oid)
{
    uint32_t count;
    const TsConfig *configs = ts_configs(&count);

    for (uint32_t i = 0; i < count; i++) {
        bool is_simple = strcmp(configs[i].name, "simple") == 0;
        if (oid == configs[i].oid)
            return is_simple
                       ? "simple configuration"
                       : scope_printf(scope, "configuration for %s language", configs[i].name);
        if (oid == configs[i].dictionary_oid)
            return is_simple
                       ? "simple dictionary: just lower case and check for stopword"
                       : scope_printf(scope, "snowball stemmer for %s language", configs[i].name);
    }
    if (oid == TS_TEMPLATE_SIMPLE)
        return text_search_comment(scope, ts_config_by_oid(TS_CONFIG_SIMPLE)->dictionary_oid);
    return oid == OID_DEFAULT_PARSER     ? "default word parser"
           : oid == TS_TEMPLATE_SNOWBALL ? "snowball stemmer"
                                         : "";
}

static void write_search_description(RowWriter *w, Oid class, Oid oid)
{
    if (view_wants(w, oid, ""))
        write_description(w, (Part){.class = class, .oid = oid},
                          str_from(text_search_comment(writer_scope(w), oid)));
}

/* The built-in objects that psql lists by default. */
static void write_builtin_descriptions(RowWriter *w)
{
    enum {
        PG_EXTENSION = 3079,
        PG_TS_DICT = 3600,
        PG_TS_PARSER,
        PG_TS_CONFIG,
    };
    uint32_t count;
    const TsConfig *configs = ts_configs(&count);

    write_description(w, (Part){.class = PG_LANGUAGE, .oid = LANGUAGE_PLPGSQL},
                      STR("PL/pgSQL procedural language"));
    write_description(w, (Part){.class = PG_EXTENSION, .oid = OID_EXTENSION_PLPGSQL},
                      STR("PL/pgSQL procedural language"));
    write_search_description(w, MEMBER_TEMPLATE, TS_TEMPLATE_SIMPLE);
    write_search_description(w, MEMBER_TEMPLATE, TS_TEMPLATE_SNOWBALL);
    write_search_description(w, PG_TS_PARSER, OID_DEFAULT_PARSER);
    for (uint32_t i = 0; i < count; i++) {
        write_search_description(w, PG_TS_CONFIG, configs[i].oid);
        write_search_description(w, PG_TS_DICT, configs[i].dictionary_oid);
    }
}

Status view_pg_description(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    static const ObjectKind kinds[] = {OBJECT_SCHEMA,   OBJECT_TABLE, OBJECT_INDEX,
                                       OBJECT_SEQUENCE, OBJECT_VIEW,  OBJECT_TYPE,
                                       OBJECT_ANY_CLASS};
    Status st = OK;

    for (uint32_t i = 0; i < ARRAY_COUNT(kinds); i++)
        TRY(walk(ctx, writer, catalog, kinds[i], write_object_descriptions));
    write_builtin_descriptions(writer);
    TRY(view_pg_largeobject_comments(ctx, writer, catalog));
done:
    return st;
}

static bool write_shared_description(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;

    if (object->comment.len == 0)
        return true;
    writer_int(w, object->oid);
    writer_int(w, object->kind == OBJECT_DATABASE ? CLASS_DATABASE : CLASS_ROLE);
    writer_text(w, object->comment);
    writer_end(w);
    return true;
}

Status view_pg_shdescription(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    Status st = OK;

    TRY(walk(ctx, writer, catalog, OBJECT_DATABASE, write_shared_description));
    TRY(walk(ctx, writer, catalog, OBJECT_ROLE, write_shared_description));
done:
    return st;
}
