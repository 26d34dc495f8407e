// SPDX-License-Identifier: Apache-2.0
//
// The class of statistics objects, pg_statistic_ext and pg_statistic_ext_data.
// See statistics_object.h.
#include "catalog/extended/statistics_object.h"

#include "catalog/acl.h"
#include "catalog/property/property.h"
#include "catalog/security/policy.h"
#include "catalog/statistics.h"
#include "catalog/view_int.h"
#include "catalog/view_keys.h"

#define PROPERTY_EXPRESSION "expr." /* its position follows */

static const ClassField column_id_element[] = {{FIELD_PLAIN, 0, sizeof(uint32_t), 0, NULL}, {0}};

static const ClassField fields[] = {
    CLASS_ARRAY(StatisticsObject, columns, column_id_element),
    CLASS_FIELD(StatisticsObject, kinds),
    CLASS_FIELD(StatisticsObject, target),
    {0},
};

const ObjectClass statistics_class = {.noun = "statistics object",
                                      .catalog = 3381,
                                      .bytes = sizeof(StatisticsObject),
                                      .fields = fields,
                                      .in_schema = true};

const char *statistics_kind_name(uint32_t at)
{
    static const char *const names[sizeof STATISTICS_KINDS - 1] = {"ndistinct", "dependencies",
                                                                   "mcv"};

    ASSERT(at < ARRAY_COUNT(names));
    return names[at];
}

StatisticsExprs statistics_object_exprs(const Object *object)
{
    StatisticsExprs exprs = {0};
    Property found;

    for (Str rest = object->properties; property_next(&rest, PROPERTY_EXPRESSION, &found);) {
        uint32_t at = (uint32_t)(found.name[0] - '0');

        ASSERT(at < STATISTICS_COLUMNS_MAX);
        exprs.texts[at] = str_from(found.value);
        exprs.count++;
    }
    return exprs;
}

void statistics_object_set_exprs(Scope *scope, Object *object, const StatisticsExprs *exprs)
{
    for (uint32_t i = 0; i < exprs->count; i++)
        property_set(scope, object, PROPERTY_EXPRESSION,
                     (Property){scope_printf(scope, "%u", i), str_to_c(scope, exprs->texts[i])});
}

ColumnGroups statistics_object_groups(Scope *scope, const StatisticsObject *object)
{
    ColumnGroups groups = {0};
    uint32_t count = object->columns_count;

    if (object->target == 0 || !memchr(object->kinds.ptr, STATISTICS_DISTINCT, object->kinds.len))
        return groups;
    /* The highest bit is the first column, so that groups of one size come in lexical order. */
    for (uint32_t size = 2; size <= count; size++) {
        for (uint32_t set = (1u << count) - 1; set > 0; set--) {
            ColumnGroup group = {0};
            for (uint32_t i = 0; i < count; i++) {
                if (set >> (count - 1 - i) & 1) {
                    group.columns[group.count++] = object->columns[i];
                    group.id = statistics_group_id(group.id, object->columns[i]);
                }
            }
            if (group.count == size)
                array_push(scope, &groups, group);
        }
    }
    return groups;
}

static bool write_object(void *w, const Object *object)
{
    const StatisticsObject *self = (const StatisticsObject *)object;
    int64_t numbers[STATISTICS_COLUMNS_MAX];
    Datum kinds[sizeof STATISTICS_KINDS];

    for (uint32_t i = 0; i < self->columns_count; i++)
        numbers[i] = view_attnum(self->columns[i]);
    for (uint32_t i = 0; i < self->kinds.len; i++)
        kinds[i] = datum_string(OID_CHAR, (Str){self->kinds.ptr + i, 1});
    kinds[self->kinds.len] = datum_string(OID_CHAR, (Str){&(char){STATISTICS_EXPRESSIONS}, 1});
    writer_int(w, object->oid);
    writer_int(w, statistics_object_table(self));
    writer_text(w, object->name);
    writer_int(w, object->schema);
    writer_int(w, object->owner);
    writer_int(w, self->target);
    writer_oids(w, OID_INT2, numbers, self->columns_count);
    writer_array(w, OID_CHAR, kinds,
                 (uint32_t)self->kinds.len + (statistics_object_exprs(object).count > 0));
    writer_end(w);
    return true;
}

Status view_pg_statistic_ext(Ctx *ctx, RowWriter *writer, const Catalog *catalog UNUSED)
{
    view_each(writer, OBJECT_STATISTICS, write_object, writer);
    return ctx->error.status;
}

/* Only for tables that the session owns and reads whole. */
static bool write_data(void *w, const Object *object)
{
    const Catalog *catalog = writer_catalog(w);
    const StatisticsObject *self = (const StatisticsObject *)object;
    const Table *table = (const Table *)catalog_by_oid(catalog, statistics_object_table(self));
    ColumnGroups groups = statistics_object_groups(writer_scope(w), self);
    StrBuf *text = scope_new(writer_scope(w), StrBuf);

    if (groups.count == 0 || row_security_binds_session(catalog, &table->object) ||
        !acl_has_role(catalog, catalog_session(catalog)->role, table->object.owner))
        return true;
    strbuf_init_in(text, writer_scope(w));
    for (const ColumnGroup *group = groups.data; group < groups.data + groups.count; group++) {
        const ColumnStatistics *counted = statistics_column(table->statistics, group->id);
        if (counted == NULL)
            return true;
        strbuf_append_c(text, text->len ? ", \"" : "{\"");
        for (uint32_t i = 0; i < group->count; i++)
            strbuf_printf(text, "%s%d", i ? ", " : "", view_attnum(group->columns[i]));
        strbuf_printf(text, "\": %.0f", counted->distinct);
    }
    strbuf_append_char(text, '}');
    writer_int(w, object->oid);
    writer_text(w, strbuf_str(text));
    writer_end(w);
    return true;
}

Status view_pg_statistic_ext_data(Ctx *ctx, RowWriter *writer, const Catalog *catalog UNUSED)
{
    view_each(writer, OBJECT_STATISTICS, write_data, writer);
    return ctx->error.status;
}
