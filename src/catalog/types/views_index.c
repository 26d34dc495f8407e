// SPDX-License-Identifier: Apache-2.0
//
// pg_am, pg_opclass and pg_opfamily, from the tables of func/index/opclass.h and the catalog.
// Columns in the order of system_views.def. Also what pg_constraint shows of an index.
#include "catalog/types/views_index.h"

#include "catalog/external/external.h"
#include "catalog/external/members.h"
#include "catalog/postgres18/shapes.h"
#include "catalog/types/index_method.h"
#include "catalog/types/operator_family.h"
#include "catalog/view_int.h"
#include "catalog/view_keys.h"
#include "func/func.h"

static void write_method(RowWriter *writer, const IndexMethodInfo *method, const char *type)
{
    writer_int(writer, method->oid);
    writer_c(writer, method->name);
    writer_int(writer, method->handler);
    writer_c(writer, type);
    writer_end(writer);
}

Status view_pg_am(Ctx *ctx UNUSED, RowWriter *writer, const Catalog *catalog)
{
    write_method(writer, &(IndexMethodInfo){.name = "heap", .oid = 2, .handler = 3}, "t");
    for (int i = 0; i < METHODS_COUNT; i++) {
        if (!index_methods[i].extension || catalog_extension(catalog, index_methods[i].extension))
            write_method(writer, &index_methods[i], "i");
    }
    return OK;
}

static bool write_user_row(void *w, const Object *object)
{
    bool is_family = object->kind == OBJECT_OPERATOR_FAMILY;

    writer_int(w, object->oid);
    writer_int(w, index_methods[opfamily_method(object)].oid);
    writer_text(w, object->name);
    writer_int(writer_override(w, is_family ? "opfnamespace" : "opcnamespace"), object->schema);
    writer_int(writer_override(w, is_family ? "opfowner" : "opcowner"), object->owner);
    if (!is_family) {
        const UserOpClass *opclass = (const UserOpClass *)object;
        writer_int(w, opclass->family);
        writer_int(w, opclass->type);
        writer_bool(w, opclass->is_default);
        writer_int(writer_override(w, "opckeytype"), opclass->storage);
    }
    writer_end(w);
    return true;
}

/* The classes of a family are adjacent. */
static Status write_classes(RowWriter *writer, const Catalog *catalog, bool families)
{
    uint32_t count;
    const OpClass *classes = opclass_rows(&count);

    for (const OpClass *c = classes; c < classes + count; c++) {
        if ((c->extension && !catalog_extension(catalog, c->extension)) ||
            (families && c > classes && c[-1].family == c->family))
            continue;
        writer_int(writer, families ? c->family : c->oid);
        writer_int(writer, index_methods[c->method].oid);
        writer_c(writer, families ? c->family_name : c->name);
        writer_extension(writer, c->extension, families ? "opfnamespace" : "opcnamespace",
                         families ? "opfowner" : "opcowner");
        if (!families) {
            writer_int(writer, c->family);
            writer_int(writer, c->type);
            writer_bool(writer, c->is_default);
            writer_int(writer_override(writer, "opckeytype"), opclass_storage(c));
        }
        writer_end(writer);
    }
    view_each(writer, families ? OBJECT_OPERATOR_FAMILY : OBJECT_OPERATOR_CLASS, write_user_row,
              writer);
    return OK;
}

Status view_pg_opclass(Ctx *ctx UNUSED, RowWriter *writer, const Catalog *catalog)
{
    return write_classes(writer, catalog, false);
}

Status view_pg_opfamily(Ctx *ctx UNUSED, RowWriter *writer, const Catalog *catalog)
{
    return write_classes(writer, catalog, true);
}

/* pg_dump 15 takes the definition of an exclusion constraint from the server, while it would put a
   key together without WITHOUT OVERLAPS. */
char index_constraint_type(RowWriter *writer, const Index *index)
{
    if (index->exclusion && !(index->is_temporal && writer_is_18(writer)))
        return 'x';
    return index->primary ? 'p' : 'u';
}

/* The operator is that of the class's type, which may be polymorphic, as for ranges. */
const OperatorInfo *index_exclusion_operator(const Index *index, uint32_t column)
{
    const char *name = index->columns[column].excludes.ptr;
    const OpClass *opclass = index_opclass(index, column);
    Oid type = index->columns[column].key.type.oid;
    const OperatorInfo *found = opclass ? operator_exact(name, opclass->type, opclass->type) : NULL;

    return found ? found : operator_exact(name, type, type);
}

static Oid exclusion_operator(const Index *index, uint32_t column)
{
    const OperatorInfo *found = index_exclusion_operator(index, column);

    return found ? found->oid : OID_INVALID;
}

void index_write_exclusion_operators(RowWriter *writer, const Index *index)
{
    if (!index->exclusion)
        return;
    int64_t *operators = scope_new_array(writer_scope(writer), int64_t, index->columns_count);

    for (uint32_t i = 0; i < index->columns_count; i++)
        operators[i] = exclusion_operator(index, i);
    writer_oids(writer_override(writer, "conexclop"), OID_OID, operators, index->columns_count);
}
