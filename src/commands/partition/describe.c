// SPDX-License-Identifier: Apache-2.0
//
// Prints partition keys and bounds as PostgreSQL does, and lists hierarchies. Any thread that may
// read the catalog handle.
#include "catalog/partition/key_class.h"
#include "commands/partition/partition_ddl.h"
#include "commands/stored/stored.h"
#include "sql/deparse.h"
#include "sql/lex/lexer.h"

/* The value in "dbaspot_partition_hash(value, …)". */
static Str hashed_value(Str call)
{
    Lexer lexer = {.text = call};
    const char *start = NULL;
    Token token;

    for (int depth = 0; (token = lexer_next(&lexer)).kind > TOKEN_INVALID;) {
        if (depth == 1 && token_is(token, ","))
            return (Str){start, (size_t)(token.text.ptr - start)};
        depth += token_is(token, "(") + token_is(token, "[") - token_is(token, ")") -
                 token_is(token, "]");
        if (start == NULL && depth == 1)
            start = token.text.ptr + 1;
    }
    return call;
}

static void append_user_hash(DefinitionRequest *r, Str call, const Object *opclass)
{
    Str value = hashed_value(call);
    Lexer lexer = {.text = value};
    bool is_column = lexer_next(&lexer).text.len == value.len;

    strbuf_printf(r->out, is_column ? "%.*s " : "(%.*s) ", STR_ARGS(value));
    ddl_append_name(r->out, r->env, opclass);
}

static void append_key(DefinitionRequest *r, const PartitionKey *key)
{
    strbuf_append_c(r->out, key->strategy == PARTITION_RANGE  ? "RANGE"
                            : key->strategy == PARTITION_LIST ? "LIST"
                                                              : "HASH");
    for (uint32_t i = 0; i < key->columns_count; i++) {
        Str text = ddl_display_unambiguous(r->env, r->scope, key->head.parent, key->columns[i].sql);
        const Object *opclass = partition_key_user_class(r->env->catalog, r->scope, key, i);
        if (opclass) {
            strbuf_append_c(r->out, i ? ", " : " (");
            append_user_hash(r, text, opclass);
            continue;
        }
        if (key->columns[i].attnum && text.ptr[0] == '(') /* (c COLLATE x) */
            text = (Str){text.ptr + 1, text.len - 2};
        strbuf_printf(r->out,
                      key->columns[i].attnum ||
                              (text.ptr[0] != '(' && text.ptr[text.len - 1] == ')')
                          ? "%s%.*s"
                          : "%s(%.*s)",
                      i ? ", " : " (", STR_ARGS(text));
        if (partition_key_class_oid(r->scope, key, i))
            strbuf_printf(r->out, " %s", partition_key_opclass(r->scope, key, i)->name);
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

    strbuf_append_str(request->out,
                      ddl_display_unambiguous(request->env, request->scope,
                                              (Oid)request->args[0].int64, condition));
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

static const Table *table_of(const Catalog *catalog, const Object *relation)
{
    return (const Table *)(relation->kind == OBJECT_INDEX
                               ? catalog_by_oid(catalog, ((const Index *)relation)->table)
                               : relation);
}

/* The table itself or, if `relation` is an index, the table's index that corresponds to it. */
static const Object *counterpart(const Catalog *catalog, const Object *relation, const Table *table)
{
    if (relation->kind != OBJECT_INDEX)
        return (const Object *)table;
    return (const Object *)partition_matching_index(table_of(catalog, relation),
                                                    (const Index *)relation, table);
}

static const Object *parent_of(const Catalog *catalog, Scope *scope, const Object *relation)
{
    Oid table = table_of(catalog, relation)->object.oid;

    return counterpart(catalog, relation, catalog_partition_parent(catalog, scope, table));
}

static bool is_partitioned(const Catalog *catalog, Scope *scope, const Object *relation)
{
    return catalog_partition_key(catalog, scope, table_of(catalog, relation)->object.oid) != NULL;
}

typedef struct TreeMember {
    const Object *relation;
    int32_t level;
} TreeMember;

Datum *partition_tree_rows(const Catalog *catalog, Scope *scope, Oid root, bool ancestors,
                           uint32_t *count)
{
    const Object *first = catalog_by_oid(catalog, root);
    ARRAY(Datum) rows = {0};
    ARRAY(TreeMember) members = {0};

    if (first && (parent_of(catalog, scope, first) || is_partitioned(catalog, scope, first)))
        array_push(scope, &members, (TreeMember){first, 0});
    for (uint32_t i = 0; i < members.count; i++) {
        TreeMember member = members.data[i];
        const Partition *link =
            catalog_partition(catalog, scope, table_of(catalog, member.relation)->object.oid);
        const Object *parent =
            link && partition_is_pending(link) ? NULL : parent_of(catalog, scope, member.relation);
        ClassObjects below =
            catalog_partitions(catalog, scope, table_of(catalog, member.relation)->object.oid);

        array_push(scope, &rows, (Datum){.int64 = member.relation->oid});
        if (ancestors && parent)
            array_push(scope, &members, (TreeMember){parent, 0});
        if (ancestors)
            continue;
        array_push(scope, &rows, (Datum){.is_null = !parent, .int64 = parent ? parent->oid : 0});
        array_push(scope, &rows,
                   (Datum){.boolean = !is_partitioned(catalog, scope, member.relation)});
        array_push(scope, &rows, (Datum){.int32 = member.level});
        for (uint32_t k = 0; k < below.count; k++) {
            const Object *table =
                catalog_by_oid(catalog, ((const Partition *)below.data[k])->table);
            const Object *part = counterpart(catalog, member.relation, (const Table *)table);

            if (part)
                array_push(scope, &members, (TreeMember){part, member.level + 1});
        }
    }
    *count = members.count;
    return rows.data;
}
