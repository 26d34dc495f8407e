// SPDX-License-Identifier: Apache-2.0
//
// Replaces oids in catalog objects and in their resolved text. Constraints and enum labels keep
// their oids, which only need to be unique in a database. A value contains oids if it has the type
// oid, a reg* type or a user-defined one; it is converted through its resolved text.
#include "catalog/extended/statistics_object.h"
#include "catalog/partition/inheritance.h"

#include "catalog/external/external.h"
#include "catalog/incremental/incremental.h"
#include "catalog/routine/routine.h"
#include "catalog/types/domain.h"
#include "catalog/types/row_type.h"
#include "catalog/types/typed_table.h"
#include "commands/template/template.h"
#include "sql/ast_walk.h"
#include "sql/deparse.h"
#include "sql/lex/lexer.h"
#include "sql/parse/parse.h"
#include "sql/stored/stored.h"
#include "types/range/range.h"

#include <stdlib.h>

Oid renumbering_number_of(Oid oid)
{
    if (user_range_bound_type(oid))
        return oid & ~3u;
    return !type_is_user(oid)
               ? domain_without_array(oid)
               : (oid - (oid >= OID_ROW_TYPE_MIN ? OID_ROW_TYPE_MIN : OID_USER_TYPE_MIN)) / 2;
}

void renumbering_add(Renumbering *r, Oid old, Oid number)
{
    Oid *value = scope_new(r->scope, Oid);

    *value = number;
    u64map_put(r->oids, renumbering_number_of(old), value);
}

/* `field` holds an oid, perhaps unaligned. */
static void renumber(const Renumbering *r, const void *field)
{
    Oid oid;

    memcpy(&oid, field, sizeof oid);
    const Oid *number =
        renumbering_number_of(oid) ? u64map_get(r->oids, renumbering_number_of(oid)) : NULL;
    if (number == NULL)
        return;
    if (user_range_bound_type(oid))
        oid = *number + (oid - renumbering_number_of(oid));
    else if (type_is_user(oid))
        oid += 2 * (*number - renumbering_number_of(oid));
    else
        oid = *number | (oid & DOMAIN_ARRAY_BIT);
    memcpy((void *)field, &oid, sizeof oid);
}

// --- values -------------------------------------------------------------------------------------

bool renumbering_names_objects(const Catalog *catalog, Oid type)
{
    const TypeInfo *info = type_info(type);

    if (info->element)
        return renumbering_names_objects(catalog, info->element);
    RowType row = catalog_row_type(catalog, type);

    for (uint32_t i = 0; i < row.count; i++) {
        if (renumbering_names_objects(catalog, row.columns[i].type.oid))
            return true;
    }
    return info->is_oid_alias || type == OID_OID;
}

bool renumbering_affects(const Catalog *catalog, Oid type)
{
    return type_is_user(type) || renumbering_names_objects(catalog, type);
}

static bool output_renumbered(void *arg, Oid type, int64_t value, StrBuf *out)
{
    const Renumbering *r = arg;
    TypeIoContext stored = stored_io(r->catalog);
    Oid oid = (Oid)value;

    if (type_is_user(type))
        return stored.reg_output(stored.reg_arg, type, value, out);
    renumber(r, &oid);
    if (oid == (Oid)value)
        return false;
    strbuf_printf(out, "%u", oid);
    return true;
}

static Oid renumbered_oid(void *arg, Oid oid)
{
    const Renumbering *r = arg;

    if (u64map_get(r->large_objects, oid) == NULL)
        renumber(r, &oid);
    return oid;
}

static bool row_field(void *arg, Oid type, uint32_t at, RowField *out)
{
    return catalog_row_field((void *)((const Renumbering *)arg)->catalog, type, at, out);
}

static Str renumbered_text(Scope *scope, const Renumbering *r, const Datum *value)
{
    TypeIoContext io = {.reg_output = output_renumbered,
                        .oid_output = renumbered_oid,
                        .row_field = row_field,
                        .reg_arg = (void *)r};
    StrBuf text = {0};

    type_output_datum(&text, value, &io);
    Str copy = str_copy(scope, strbuf_str(&text));

    strbuf_free(&text);
    return copy;
}

Status renumber_value(Ctx *ctx, Scope *scope, const Renumbering *r, SqlType type, Datum *value)
{
    TypeIoContext io = stored_io(r->catalog);

    if (value->is_null) {
        *value = datum_null(type);
        return OK;
    }
    return type_input(ctx, scope, type, renumbered_text(scope, r, value), &io, value);
}

// --- resolved text ------------------------------------------------------------------------------

/* The type of a resolved literal, of which `rest` follows the string; 0 if it cannot be one that
   names objects. */
static Oid literal_type(const Renumbering *r, Lexer rest)
{
    if (!token_is(lexer_next(&rest), "::"))
        return OID_INVALID;
    Str name = token_name(r->scope, lexer_next(&rest));
    Token next = lexer_next(&rest);

    if (str_is(name, "pg_catalog") && token_is(next, ".")) {
        name = token_name(r->scope, lexer_next(&rest));
        next = lexer_next(&rest);
    }
    Oid user = stored_type_oid(&(AstName){.name = name});
    const TypeInfo *type = NULL;

    if (user == OID_INVALID)
        type = type_by_name(name);
    else if (name.ptr[name.len - 1] == '=' && catalog_by_oid(r->catalog, user))
        type = type_info(catalog_object_type(catalog_by_oid(r->catalog, user)));
    if (type == NULL || !renumbering_names_objects(r->catalog, type->oid))
        return OID_INVALID;
    return token_is(next, "[") && type->array ? type->array : type->oid;
}

/* The literal for the copy; empty if it stays, as one does that has names instead of oids. */
static Str renumbered_literal(const Renumbering *r, Str literal, Oid type)
{
    TypeIoContext io = stored_io(r->catalog);
    StrBuf *out = scope_new(r->scope, StrBuf);
    StrBuf before = {0};
    AstNode *parsed;
    Datum value;
    Ctx ctx;

    strbuf_init_in(out, r->scope);
    ctx_init(&ctx);
    if (sql_parse_expr(&ctx, r->scope, str_copy(r->scope, literal), &parsed) == OK &&
        ast_is_string(parsed) &&
        type_input(&ctx, r->scope, sql_type(type), ((AstConst *)parsed)->text, &io, &value) == OK) {
        Str after = renumbered_text(r->scope, r, &value);

        type_output_datum(&before, &value, &io);
        if (!str_equal(strbuf_str(&before), after))
            sql_quote_literal(out, after);
    }
    strbuf_free(&before);
    error_clear(&ctx);
    ctx_free(&ctx);
    return strbuf_str(out);
}

/* "#oid" or "#oid=" for the copy; empty if it stays. */
static Str renumbered_name(const Renumbering *r, Str quoted)
{
    char *end;
    Oid old = (Oid)strtoul(quoted.ptr + 2, &end, 10), oid = old;

    renumber(r, &oid);
    if (oid == old)
        return STR("");
    return str_from(
        scope_printf(r->scope, "\"#%u%.*s", oid, (int)(quoted.ptr + quoted.len - end), end));
}

/* See sql/stored/stored.h for the places of oids. */
static void renumber_text(const Renumbering *r, const Str *text)
{
    Lexer lexer = {.text = *text};
    const char *copied = text->ptr;
    StrBuf out = {0};

    if (text->len == 0)
        return;
    for (Token token = lexer_next(&lexer); token.kind > TOKEN_INVALID; token = lexer_next(&lexer)) {
        Oid type = token.kind == TOKEN_STRING ? literal_type(r, lexer) : OID_INVALID;
        Str replacement = {0};

        if (type)
            replacement = renumbered_literal(r, token.text, type);
        else if (token.kind == TOKEN_QUOTED && token.text.ptr[1] == '#')
            replacement = renumbered_name(r, token.text);
        if (replacement.len == 0)
            continue;
        strbuf_append(&out, copied, (size_t)(token.text.ptr - copied));
        strbuf_append_str(&out, replacement);
        copied = token.text.ptr + token.text.len;
    }
    strbuf_append(&out, copied, (size_t)(text->ptr + text->len - copied));
    *(Str *)text = str_copy(r->scope, strbuf_str(&out));
    strbuf_free(&out);
}

// --- objects ------------------------------------------------------------------------------------

static void renumber_columns(const Renumbering *r, const Column *columns, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        renumber(r, &columns[i].type.oid);
        renumber(r, &columns[i].missing.type.oid);
        renumber(r, &columns[i].sequence);
        renumber(r, &columns[i].domain);
        renumber(r, &columns[i].collation);
        renumber_text(r, &columns[i].default_sql);
    }
}

static void renumber_table(const Renumbering *r, const Table *table)
{
    renumber_columns(r, table->columns, table->columns_count);
    for (uint32_t i = 0; i < table->checks_count; i++)
        renumber_text(r, &table->checks[i].expr_sql);
    for (uint32_t i = 0; i < table->foreign_keys_count; i++) {
        renumber(r, &table->foreign_keys[i].references);
        renumber(r, &table->foreign_keys[i].index);
    }
    for (uint32_t i = 0; i < table->referrers_count; i++)
        renumber(r, &table->referrers[i]);
    Oid type = typed_table_type(&table->object);
    renumber(r, &type);
    if (type)
        typed_table_set(r->scope, (Object *)&table->object, type);
    Oid view;
    for (Str rest = table->object.properties; incremental_next_view(&rest, &view);) {
        incremental_subscribe(r->scope, (Object *)&table->object, view, false);
        renumber(r, &view);
        incremental_subscribe(r->scope, (Object *)&table->object, view, true);
    }
    for (uint32_t i = 0; i < table->indexes_count; i++)
        renumber_object(r, (Object *)&table->indexes[i]->object);
    if (table->definition)
        renumber_object(r, (Object *)&table->definition->object);
}

static void renumber_index(const Renumbering *r, const Index *index)
{
    renumber(r, &index->table);
    renumber_text(r, &index->predicate_sql);
    for (uint32_t i = 0; i < index->columns_count; i++) {
        renumber(r, &index->columns[i].key.type.oid);
        renumber(r, &index->columns[i].collation);
        renumber_text(r, &index->columns[i].expr_sql);
    }
}

static void renumber_view(const Renumbering *r, const View *view)
{
    renumber_text(r, &view->query_sql);
    renumber_columns(r, view->columns, view->columns_count);
    for (uint32_t i = 0; i < view->depends_count; i++)
        renumber(r, &view->depends[i]);
    for (uint32_t i = 0; i < view->sources_count; i++)
        renumber(r, &view->sources[i].oid);
}

static void renumber_type(const Renumbering *r, const UserType *type)
{
    renumber(r, &type->base.oid);
    renumber(r, &type->base_domain);
    renumber(r, &type->collation);
    renumber_text(r, &type->default_sql);
    renumber_columns(r, type->columns, type->columns_count);
    for (uint32_t i = 0; i < type->checks_count; i++)
        renumber_text(r, &type->checks[i].expr_sql);
}

static void renumber_fields(const Renumbering *r, const ClassField *field, const char *object)
{
    for (; field->bytes; field++) {
        const void *member = object + field->offset;
        if (field->kind == FIELD_OID)
            renumber(r, member);
        else if (field->kind == FIELD_STR)
            renumber_text(r, member);
        for (uint32_t i = 0; field->kind == FIELD_ARRAY &&
                             i < *(const uint32_t *)(const void *)(object + field->count_offset);
             i++)
            renumber_fields(r, field->element, *(const char *const *)member + i * field->bytes);
    }
}

static void renumber_class_object(const Renumbering *r, ClassObject *object)
{
    renumber(r, &object->parent);
    for (uint32_t i = 0; i < object->depends_count; i++)
        renumber(r, &object->depends[i].oid);
    for (size_t at = 0; at + sizeof(Oid) <= object->signature.len; at += sizeof(Oid))
        renumber(r, object->signature.ptr + at);
    renumber_fields(r, object_class(object->object.kind)->fields, (const char *)object);
    if (object->object.kind == OBJECT_STATISTICS) {
        StatisticsExprs exprs = statistics_object_exprs(&object->object);
        for (uint32_t i = 0; i < exprs.count; i++)
            renumber_text(r, &exprs.texts[i]);
        statistics_object_set_exprs(r->scope, &object->object, &exprs);
    }
    if (object->object.kind == OBJECT_MAPPING)
        object->object.name =
            user_mapping_name(r->scope, object->depends[0].oid,
                              (Oid)strtoul(strchr(object->object.name.ptr, ':') + 1, NULL, 10));
    if (object->object.kind == OBJECT_CAST)
        object->object.name =
            cast_object_name(r->scope, ((UserCast *)object)->source, ((UserCast *)object)->target);
    if (object->object.kind == OBJECT_PARTITION)
        object->object.name = partition_object_name(r->scope, ((Partition *)object)->table);
    if (object->object.kind == OBJECT_CHILD_TABLE)
        object->object.name = partition_object_name(r->scope, ((ChildTable *)object)->table);
}

void renumber_object(const Renumbering *r, Object *object)
{
    renumber(r, &object->oid);
    renumber(r, &object->schema);
    object->database = r->database;
    switch (object->kind) {
    case OBJECT_SCHEMA: break;
    case OBJECT_TABLE: renumber_table(r, (Table *)object); break;
    case OBJECT_INDEX: renumber_index(r, (Index *)object); break;
    case OBJECT_VIEW: renumber_view(r, (View *)object); break;
    case OBJECT_TYPE: renumber_type(r, (UserType *)object); break;
    case OBJECT_SEQUENCE: renumber(r, &((Sequence *)object)->owned_by_table); break;
    default: renumber_class_object(r, (ClassObject *)object);
    }
}
