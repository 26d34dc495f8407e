// SPDX-License-Identifier: Apache-2.0
//
// Prints foreign keys, NOT NULL constraints and exclusions in the syntax that adds them to a table.
// See constraint_text.h.
#include "commands/introspect/constraint_text.h"

#include "catalog/types/views_index.h"
#include "commands/ddl_int.h"
#include "exec/referential/foreign_key_sql.h"
#include "sql/deparse.h"

void constraint_append_exclusion(StrBuf *out, const BindEnv *env, const Index *index,
                                 uint32_t column)
{
    const OperatorInfo *op = index_exclusion_operator(index, column);
    StrBuf schema = {0};

    sql_append_extension_schema(&schema, env, op ? op->func->extension : NULL);
    strbuf_printf(out, " WITH %s%s%.*s%s", schema.len ? "OPERATOR(" : "", strbuf_c(&schema),
                  STR_ARGS(index->columns[column].excludes), schema.len ? ")" : "");
    strbuf_free(&schema);
}

const char *constraint_state(bool not_enforced, bool not_valid)
{
    if (not_enforced)
        return " NOT ENFORCED";
    return not_valid ? " NOT VALID" : "";
}

void constraint_append_not_null(StrBuf *out, const Column *column)
{
    strbuf_append_c(out, "NOT NULL ");
    sql_quote_identifier(out, column->name);
    strbuf_append_c(out, constraint_state(false, !column->not_null));
}

static void append_columns(StrBuf *out, const Table *table, const uint32_t *ids,
                           const ForeignKey *key)
{
    for (uint32_t i = 0; i < key->columns_count; i++) {
        strbuf_append_c(out, i ? ", " : "(");
        if (key->has_period && i == key->columns_count - 1)
            strbuf_append_c(out, "PERIOD ");
        sql_quote_identifier(out, foreign_key_column(table, ids[i])->name);
    }
    strbuf_append_char(out, ')');
}

static void append_action(StrBuf *out, const char *event, uint8_t action)
{
    switch ((ForeignKeyAction)action) {
    case FOREIGN_KEY_NO_ACTION: break;
    case FOREIGN_KEY_RESTRICT: strbuf_printf(out, " ON %s RESTRICT", event); break;
    case FOREIGN_KEY_CASCADE: strbuf_printf(out, " ON %s CASCADE", event); break;
    case FOREIGN_KEY_SET_NULL: strbuf_printf(out, " ON %s SET NULL", event); break;
    case FOREIGN_KEY_SET_DEFAULT: strbuf_printf(out, " ON %s SET DEFAULT", event); break;
    }
}

void constraint_append_foreign_key(StrBuf *out, const BindEnv *env, const Table *table,
                                   const ForeignKey *key)
{
    const Table *referenced = (const Table *)catalog_by_oid(env->catalog, key->references);

    strbuf_append_c(out, "FOREIGN KEY ");
    append_columns(out, table, key->columns, key);
    strbuf_append_c(out, " REFERENCES ");
    ddl_append_name(out, env, &referenced->object);
    append_columns(out, referenced, key->referenced_columns, key);
    if (key->match_full)
        strbuf_append_c(out, " MATCH FULL");
    append_action(out, "UPDATE", key->on_update);
    append_action(out, "DELETE", key->on_delete);
    if (key->delete_columns_count) {
        strbuf_append_char(out, ' ');
        foreign_key_names(out, table, key->delete_columns, key->delete_columns_count);
    }
    if (key->deferrable)
        strbuf_printf(out, " DEFERRABLE%s", key->initially_deferred ? " INITIALLY DEFERRED" : "");
    strbuf_append_c(out, constraint_state(key->not_enforced, key->not_valid));
}
