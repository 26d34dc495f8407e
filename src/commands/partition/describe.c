// SPDX-License-Identifier: Apache-2.0
//
// Prints partition keys and bounds as PostgreSQL does, and lists hierarchies. Any thread that may
// read the catalog handle.
#include "commands/partition/partition_ddl.h"
#include "sql/deparse.h"

static void append_key(DefinitionRequest *r, const PartitionKey *key)
{
    strbuf_append_c(r->out, key->strategy == PARTITION_RANGE  ? "RANGE"
                            : key->strategy == PARTITION_LIST ? "LIST"
                                                              : "HASH");
    for (uint32_t i = 0; i < key->columns_count; i++) {
        Str text = ddl_display_expr(r->env, r->scope, key->columns[i].sql);
        strbuf_printf(r->out,
                      key->columns[i].attnum ||
                              (text.ptr[0] != '(' && text.ptr[text.len - 1] == ')')
                          ? "%s%.*s"
                          : "%s(%.*s)",
                      i ? ", " : " (", STR_ARGS(text));
    }
    strbuf_append_char(r->out, ')');
}

static void append_value(DefinitionRequest *r, BoundKind kind, const Datum *value)
{
    static const char *const words[] = {
        [BOUND_MINVALUE] = "MINVALUE", [BOUND_MAXVALUE] = "MAXVALUE", [BOUND_NULL] = "NULL"};
    StrBuf text = {0};

    if (kind != BOUND_VALUE || value->type.oid == OID_BOOL) {
        strbuf_append_c(r->out, kind != BOUND_VALUE ? words[kind]
                                : value->boolean    ? "true"
                                                    : "false");
        return;
    }
    type_output_datum(&text, value, r->env->io);
    (value->type.oid == OID_INT4 && value->int32 >= 0 ? strbuf_append_str : sql_quote_literal)(
        r->out, strbuf_str(&text));
    strbuf_free(&text);
}

static void append_bound(DefinitionRequest *r, const Partition *partition)
{
    const PartitionKey *key =
        catalog_partition_key(r->env->catalog, r->scope, partition->head.parent);
    bool is_range = key->strategy == PARTITION_RANGE;

    if (partition->modulus)
        strbuf_printf(r->out, "FOR VALUES WITH (modulus %u, remainder %u", partition->modulus,
                      partition->remainder);
    for (uint32_t i = 0; i < partition->values_count; i++) {
        Datum value = partition_bound_datum(key, partition, i);
        if (i == 0)
            strbuf_append_c(r->out, is_range ? "FOR VALUES FROM (" : "FOR VALUES IN (");
        else
            strbuf_append_c(r->out, is_range && i == key->columns_count ? ") TO (" : ", ");
        append_value(r, partition->values[i].kind, &value);
    }
    strbuf_append_c(r->out, partition->is_default ? "DEFAULT" : ")");
}

void partition_describe_key(DefinitionRequest *request)
{
    const PartitionKey *key =
        catalog_partition_key(request->env->catalog, request->scope, (Oid)request->args[0].int64);

    if (key)
        append_key(request, key);
}

void partition_describe_constraint(DefinitionRequest *request)
{
    Str condition =
        partition_constraint(request->env->catalog, request->scope, (Oid)request->args[0].int64);

    strbuf_append_str(request->out, ddl_display_expr(request->env, request->scope, condition));
}

void partition_describe_bound(DefinitionRequest *request)
{
    if (!str_is(datum_str(&request->args[0]), PARTITION_BOUND_NODE))
        return;
    const Partition *partition =
        catalog_partition(request->env->catalog, request->scope, (Oid)request->args[1].int64);
    if (partition)
        append_bound(request, partition);
}

Datum *partition_tree_rows(const Catalog *catalog, Scope *scope, Oid table, bool ancestors,
                           uint32_t *count)
{
    ARRAY(Datum) rows = {0};
    OidList tables = {0}, levels = {0};

    if (catalog_partition(catalog, scope, table) || catalog_partition_key(catalog, scope, table))
        array_push(scope, &tables, table);
    array_push(scope, &levels, 0);
    for (uint32_t i = 0; i < tables.count; i++) {
        const Partition *own = catalog_partition(catalog, scope, tables.data[i]);
        ClassObjects below = catalog_partitions(catalog, scope, tables.data[i]);
        uint32_t level = levels.data[ancestors ? 0 : i];
        array_push(scope, &rows, (Datum){.int64 = tables.data[i]});
        if (ancestors && own)
            array_push(scope, &tables, own->head.parent);
        if (ancestors)
            continue;
        array_push(scope, &rows, (Datum){.is_null = !own, .int64 = own ? own->head.parent : 0});
        array_push(scope, &rows,
                   (Datum){.boolean = !catalog_partition_key(catalog, scope, tables.data[i])});
        array_push(scope, &rows, (Datum){.int32 = (int32_t)level});
        for (uint32_t k = 0; k < below.count; k++) {
            array_push(scope, &tables, ((const Partition *)below.data[k])->table);
            array_push(scope, &levels, level + 1);
        }
    }
    *count = tables.count;
    return rows.data;
}
