// SPDX-License-Identifier: Apache-2.0
//
// Replaces oids in catalog objects and in their resolved text. Constraints and enum labels keep
// their oids, which only need to be unique in a database.
#include "catalog/extended/statistics_object.h"
#include "catalog/partition/inheritance.h"

#include "catalog/external/external.h"
#include "catalog/incremental/incremental.h"
#include "catalog/routine/routine.h"
#include "catalog/types/domain.h"
#include "catalog/types/typed_table.h"
#include "commands/template/template.h"
#include "sql/lex/lexer.h"
#include "types/range/range.h"

#include <stdlib.h>

static Oid number_of(Oid oid)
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
    u64map_put(r->oids, number_of(old), value);
}

/* `field` holds an oid, perhaps unaligned. */
static void renumber(const Renumbering *r, const void *field)
{
    Oid oid;

    memcpy(&oid, field, sizeof oid);
    const Oid *number = number_of(oid) ? u64map_get(r->oids, number_of(oid)) : NULL;
    if (number == NULL)
        return;
    if (user_range_bound_type(oid))
        oid = *number + (oid - number_of(oid));
    else if (type_is_user(oid))
        oid += 2 * (*number - number_of(oid));
    else
        oid = *number | (oid & DOMAIN_ARRAY_BIT);
    memcpy((void *)field, &oid, sizeof oid);
}

static bool casts_to_reg_type(Lexer rest)
{
    const TypeInfo *type =
        token_is(lexer_next(&rest), "::") ? type_by_name(lexer_next(&rest).text) : NULL;

    return type && type->is_oid_alias;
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
        bool is_name = token.kind == TOKEN_QUOTED && token.text.ptr[1] == '#';

        if (!is_name && !(token.kind == TOKEN_STRING && casts_to_reg_type(lexer)))
            continue;
        const char *digits = token.text.ptr + 1 + is_name;
        bool is_array = !is_name && *digits == '{';
        do {
            char *end;
            digits += is_array;
            Oid old = (Oid)strtoul(digits, &end, 10), oid = old;

            renumber(r, &oid);
            if (oid != old) {
                strbuf_printf(&out, "%.*s%u", (int)(digits - copied), copied, oid);
                copied = end;
            }
            digits = is_array ? end + strcspn(end, "{,'") : end;
        } while (is_array && *digits != '\'');
    }
    strbuf_append(&out, copied, (size_t)(text->ptr + text->len - copied));
    *(Str *)text = str_copy(r->scope, strbuf_str(&out));
    strbuf_free(&out);
}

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
