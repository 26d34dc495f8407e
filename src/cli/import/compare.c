// SPDX-License-Identifier: Apache-2.0
//
// Compares the two sides at the source's snapshot, and prints the result as text or JSON.
// See import.h.
#include "cli/import/import.h"

#include <stdlib.h>

/* The columns, and the numbers of indexes and constraints. Foreign keys to tables that are left out
   do not count. */
static const char describe_table[] =
    "SELECT (SELECT string_agg(concat_ws(' ', attname, format_type(atttypid, atttypmod), "
    "attnotnull), ',' ORDER BY attnum) FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND "
    "NOT attisdropped), concat_ws(';', (SELECT count(*) FROM pg_index WHERE indrelid = c.oid AND "
    "indisvalid), (SELECT count(*) FROM pg_constraint WHERE conrelid = c.oid AND contype IN ('c', "
    "'f') AND conparentid = 0 AND NOT c.relispartition AND confrelid <> ALL ('%s'::oid[]))) "
    "FROM pg_class c WHERE c.oid = to_regclass(%s)";

static bool has_same(const Import *self, int column)
{
    return strcmp(pg_client_value(self->source.client, 0, column),
                  pg_client_value(self->target.client, 0, column)) == 0;
}

/* `problem` is NULL if the definitions are equal. An extension's own table may differ by version.
 */
static Status compare_definition(const Import *self, const ImportTable *table, const char **problem)
{
    Status st = OK;
    const char *name = import_literal(self, table->name);
    bool has_counts = self->filters.excluded_objects.count == 0;

    *problem = NULL;
    TRY(RUN(self, source, describe_table, self->source.excluded, name));
    TRY(RUN(self, target, describe_table, self->target.excluded, name));
    if (!pg_client_rows_count(self->source.client) || !pg_client_rows_count(self->target.client))
        *problem = IMPORT_MISSING;
    else if (!table->is_member && (!has_same(self, 0) || (has_counts && !has_same(self, 1))))
        *problem = IMPORT_DIFFERS;
done:
    return st;
}

static Status compare_table(const Import *self, const ImportTable *table, RowComparison *rows,
                            const char **problem)
{
    Status st = OK;

    TRY(compare_definition(self, table, problem));
    if (*problem == NULL) {
        TRY(import_compare_rows(self, table, true, rows));
        *problem = rows->is_equal ? NULL : "rows differ";
        return OK;
    }
    TRY(RUN(self, source, "SELECT count(*) FROM ONLY %s", table->name));
    rows->source_rows = strtoull(pg_client_value(self->source.client, 0, 0), NULL, 10);
done:
    return st;
}

static void print_table(const Import *self, const char *name, const RowComparison *rows,
                        const char *result, StrBuf *json)
{
    Admin *admin = self->admin;
    unsigned long long count = rows->source_rows;

    if (json)
        strbuf_printf(json, "%s{\"table\": %s, \"rows\": %llu, \"result\": \"%s\"",
                      json->len ? ", " : "", admin_json(admin, name), count, result);
    else
        printf("%-40s %12llu rows  %s\n", admin_printable(self->scope, name), count, result);
    for (uint32_t i = 0; i < rows->examples.count; i++) {
        const RowDifference *found = &rows->examples.data[i];

        if (json)
            strbuf_printf(json, "%s{\"key\": %s, \"column\": %s, \"result\": \"%s\"}",
                          i ? ", " : ", \"examples\": [", admin_json(admin, found->key),
                          admin_json(admin, found->column), found->result);
        else
            printf("  row %s%s%s: %s\n", admin_printable(self->scope, found->key),
                   found->column ? ", column " : "",
                   admin_printable(self->scope, found->column ? found->column : ""), found->result);
    }
    if (json)
        strbuf_append_c(json, rows->examples.count ? "]}" : "}");
}

void import_print_findings(const Import *self, FILE *out, StrBuf *json)
{
    for (uint32_t i = 0; i < self->findings.count; i++) {
        const Finding *found = &self->findings.data[i];

        if (json)
            strbuf_printf(json, "%s{\"object\": %s, \"result\": %s}", json->len ? ", " : "",
                          admin_json(self->admin, found->object),
                          admin_json(self->admin, found->result));
        else
            fprintf(out, "%-58s  %s\n", admin_printable(self->scope, found->object),
                    admin_printable(self->scope, found->result));
    }
}

Status import_compare(Import *self, bool ignores_schema, bool json)
{
    Status st = OK;
    StrBuf *report = json ? import_new_text(self) : NULL;
    uint32_t count = self->source.tables.count, different = 0;

    self->objects_count = 0;
    TRY(import_survey(self, &self->target));
    if (!ignores_schema) {
        TRY(import_compare_schema(self));
        TRY(import_compare_globals(self));
    }
    for (uint32_t i = 0; i < count; i++) {
        const ImportTable *table = &self->source.tables.data[i];
        RowComparison rows = {0};
        const char *problem;

        TRY(compare_table(self, table, &rows, &problem));
        different += problem != NULL;
        print_table(self, table->name, &rows, problem ? problem : "equal", report);
    }
    if (!json)
        printf("%u of %u tables are equal\n", count - different, count);
    import_print_findings(self, stdout, report);
    if (json)
        printf("[%s]\n", strbuf_c(report));
    else if (self->findings.count)
        printf("the schema differs in %u of %u objects\n", self->findings.count,
               self->objects_count);
    else if (self->objects_count)
        puts("the schema and the large objects are equal");
    self->admin->exit_code = different || self->findings.count ? EXIT_DIFFERENT : 0;
done:
    return st;
}
