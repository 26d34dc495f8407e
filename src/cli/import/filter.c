// SPDX-License-Identifier: Apache-2.0
//
// Turns the patterns of the command line into exclusions: options of pg_dump, and the names of
// entries to skip. pg_dump's own options for inclusion would also leave out extensions, casts and
// event triggers. See import.h.
#include "cli/import/import.h"

#define USER_SCHEMA "nspname !~ '^(pg_|information_schema$)'"
#define MEMBERS     "pg_depend d JOIN pg_extension e ON e.oid = refobjid AND deptype = 'e'"

static const char list_schemas[] =
    "SELECT nspname, quote_ident(nspname) FROM pg_namespace WHERE " USER_SCHEMA;

/* The parent is that of a partition, or the table that owns a sequence. */
static const char list_relations[] =
    "SELECT c.oid, nspname, relname, format('%I.%I', nspname, relname), relkind, "
    "coalesce(inhparent, owner, 0), coalesce(extname, '') FROM pg_class c "
    "JOIN pg_namespace n ON n.oid = relnamespace "
    "LEFT JOIN pg_inherits ON inhrelid = c.oid AND relispartition "
    "LEFT JOIN (SELECT objid, min(refobjid::int8)::oid AS owner FROM pg_depend "
    "WHERE classid = 'pg_class'::regclass AND refclassid = classid AND deptype IN ('a', 'i') "
    "GROUP BY objid) AS o ON o.objid = c.oid AND relkind = 'S' "
    "LEFT JOIN (SELECT objid, extname FROM " MEMBERS " WHERE classid = 'pg_class'::regclass) AS m "
    "ON m.objid = c.oid WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND " USER_SCHEMA;

/* The entries of a dump that are about an extension or the privileges on its members. */
static const char list_extension_entries[] =
    "SELECT extname, 'EXTENSION ' || extname FROM pg_extension "
    "UNION ALL SELECT extname, 'COMMENT EXTENSION ' || quote_ident(extname) FROM pg_extension "
    "UNION ALL SELECT extname, format('ACL %s %I(%s) in schema %s', CASE prokind WHEN 'p' THEN "
    "'PROCEDURE' ELSE 'FUNCTION' END, proname, pg_get_function_identity_arguments(p.oid), nspname) "
    "FROM " MEMBERS " JOIN pg_proc p ON p.oid = objid JOIN pg_namespace n ON n.oid = pronamespace "
    "WHERE classid = 'pg_proc'::regclass "
    "UNION ALL SELECT extname, format('ACL TYPE %I in schema %s', typname, nspname) FROM " MEMBERS
    " JOIN pg_type t ON t.oid = objid JOIN pg_namespace n ON n.oid = typnamespace "
    "WHERE classid = 'pg_type'::regclass "
    "UNION ALL SELECT extname, format('ACL SCHEMA %I', nspname) FROM " MEMBERS
    " JOIN pg_namespace n ON n.oid = objid WHERE classid = 'pg_namespace'::regclass";

static const char list_broken_keys[] =
    "SELECT format('FK CONSTRAINT %%s %%s in schema %%s', relname, conname, nspname) "
    "FROM pg_constraint JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace n ON n.oid = "
    "relnamespace WHERE contype = 'f' AND confrelid = ANY ('%s'::oid[])";

typedef struct Relation {
    const char *oid, *schema, *name, *quoted, *parent, *extension;
    char kind;
} Relation;

typedef struct Relations {
    ARRAY(Relation) all;
    StrMap *by_oid;
} Relations;

/* Only * and ? are special, since names of objects have brackets, dots and slashes. */
static bool matches(const char *pattern, const char *name)
{
    const char *after_star = NULL, *retry = NULL;

    while (*name) {
        if (*pattern == '*') {
            after_star = ++pattern;
            retry = name;
        } else if (*pattern == '?' || *pattern == *name) {
            bool is_any = *pattern++ == '?';

            for (name++; is_any && (*name & 0xC0) == 0x80;) /* the rest of a UTF-8 character */
                name++;
        } else if (after_star) {
            pattern = after_star;
            name = ++retry;
        } else {
            return false;
        }
    }
    return pattern[strspn(pattern, "*")] == '\0';
}

bool import_matches(const FlagList *patterns, const char *name)
{
    for (uint32_t i = 0; i < patterns->count; i++) {
        if (matches(patterns->data[i], name))
            return true;
    }
    return false;
}

static bool excludes_schema(const Filters *filters, const char *name)
{
    return import_matches(&filters->excluded_schemas, name) || strcmp(name, IMPORT_SCHEMA) == 0 ||
           (filters->schemas.count && !import_matches(&filters->schemas, name));
}

static const char *dotted(const Import *self, const Relation *relation)
{
    return scope_printf(self->scope, "%s.%s", relation->schema, relation->name);
}

static bool names_relation(const Import *self, const FlagList *patterns, const Relation *relation)
{
    return patterns->count && (import_matches(patterns, relation->name) ||
                               import_matches(patterns, dotted(self, relation)));
}

static bool is_named_as_object(const Import *self, const Relation *relation)
{
    const FlagList *patterns = &self->filters.excluded_objects;

    return patterns->count && strchr("rp", relation->kind) &&
           import_matches(patterns, scope_printf(self->scope, "TABLE %s in schema %s",
                                                 relation->name, relation->schema));
}

/* Partitions and owned sequences follow their tables. */
static bool excludes_relation(const Import *self, const Relations *relations, const Relation *at)
{
    const Filters *filters = &self->filters;
    bool is_selected = filters->tables.count == 0;

    for (; at; at = strmap_get(relations->by_oid, str_from(at->parent))) {
        if (excludes_schema(filters, at->schema) || is_named_as_object(self, at) ||
            names_relation(self, &filters->excluded_tables, at) ||
            (*at->extension && import_matches(&filters->excluded_extensions, at->extension)))
            return true;
        is_selected |= names_relation(self, &filters->tables, at) || *at->extension ||
                       (at->kind == 'S' && strcmp(at->parent, "0") == 0);
    }
    return !is_selected;
}

static Status read_relations(const Import *self, PgClient *client, Relations *out)
{
    Status st = pg_client_execute(self->ctx, client, list_relations);

    *out = (Relations){.by_oid = strmap_new(self->scope)};
    for (int row = 0; st == OK && row < pg_client_rows_count(client); row++) {
        Relation relation = {.oid = import_value(self, client, row, 0),
                             .schema = import_value(self, client, row, 1),
                             .name = import_value(self, client, row, 2),
                             .quoted = import_value(self, client, row, 3),
                             .kind = *pg_client_value(client, row, 4),
                             .parent = import_value(self, client, row, 5),
                             .extension = import_value(self, client, row, 6)};

        array_push(self->scope, &out->all, relation);
    }
    for (uint32_t i = 0; i < out->all.count; i++)
        strmap_put(out->by_oid, str_from(out->all.data[i].oid), &out->all.data[i]);
    return st;
}

static void skip(Side *side, const char *entry)
{
    strmap_put(side->skipped, str_from(entry), side);
}

static void add_option(const Import *self, Side *side, const char *option, const char *value)
{
    array_push(self->scope, &side->dump_options, scope_printf(self->scope, "%s=%s", option, value));
}

static Status exclude_relations(const Import *self, Side *side)
{
    Status st = OK;
    StrBuf *oids = import_new_text(self);
    Relations relations;

    TRY(read_relations(self, side->client, &relations));
    for (uint32_t i = 0; i < relations.all.count; i++) {
        const Relation *relation = &relations.all.data[i];

        if (!excludes_relation(self, &relations, relation))
            continue;
        strbuf_printf(oids, "%s%s", oids->len ? "," : "", relation->oid);
        if (!excludes_schema(&self->filters, relation->schema))
            add_option(self, side, "--exclude-table", relation->quoted);
        /* pg_dump writes the privileges on an extension's members in any case. */
        skip(side, scope_printf(self->scope, "ACL %s %s in schema %s",
                                relation->kind == 'S' ? "SEQUENCE" : "TABLE", relation->name,
                                relation->schema));
    }
    side->excluded = scope_printf(self->scope, "{%s}", strbuf_c(oids));
    if (oids->len == 0)
        return OK;
    TRY(pg_client_execute(self->ctx, side->client,
                          scope_printf(self->scope, list_broken_keys, side->excluded)));
    for (int row = 0; row < pg_client_rows_count(side->client); row++)
        skip(side, import_value(self, side->client, row, 0));
done:
    return st;
}

Status import_survey(Import *self, Side *side)
{
    Status st = OK;
    PgClient *client = side->client;

    side->dump_options = (Texts){0};
    side->skipped = strmap_new(self->scope);
    /* Each implementation of pg_cron has one internal function that the other lacks. */
    skip(side, "ACL FUNCTION job_cache_invalidate() in schema cron");
    skip(side, "ACL FUNCTION check_job(caller text, database text, username text) in schema cron");
    TRY(pg_client_execute(self->ctx, client, list_schemas));
    for (int row = 0; row < pg_client_rows_count(client); row++) {
        if (excludes_schema(&self->filters, pg_client_value(client, row, 0)))
            add_option(self, side, "--exclude-schema", pg_client_value(client, row, 1));
    }
    TRY(exclude_relations(self, side));
    if (self->filters.excluded_extensions.count) {
        TRY(pg_client_execute(self->ctx, client, list_extension_entries));
        for (int row = 0; row < pg_client_rows_count(client); row++) {
            if (import_matches(&self->filters.excluded_extensions, pg_client_value(client, row, 0)))
                skip(side, import_value(self, client, row, 1));
        }
    }
    TRY(import_list_tables(self, side));
done:
    return st;
}

/* `query` gives the names that the patterns are about. */
static Status check_patterns(const Import *self, const char *flag, const FlagList *patterns,
                             const char *query)
{
    Status st = OK;
    PgClient *client = self->source.client;

    if (patterns->count)
        TRY(pg_client_execute(self->ctx, client, query));
    for (uint32_t i = 0; i < patterns->count; i++) {
        FlagList one = {.data = &patterns->data[i], .count = 1};
        bool is_found = false;

        for (int row = 0; row < pg_client_rows_count(client) && !is_found; row++)
            is_found = import_matches(&one, pg_client_value(client, row, 0));
        if (!is_found)
            FAIL(self->ctx, E_INVALID_PARAMETER_VALUE, "%s \"%s\" matches nothing in the source",
                 flag, patterns->data[i]);
    }
done:
    return st;
}

Status import_check_filters(Import *self)
{
    static const char relations[] =
        "SELECT unnest(ARRAY[relname::text, nspname || '.' || relname]) FROM pg_class "
        "JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind NOT IN ('i', 'I') "
        "AND " USER_SCHEMA;
    /* Another database may hold the source's jobs. */
    static const char extensions[] = "SELECT extname FROM pg_extension UNION SELECT 'pg_cron'";
    Status st = OK;
    const Filters *filters = &self->filters;

    TRY(check_patterns(self, "--schema", &filters->schemas, list_schemas));
    TRY(check_patterns(self, "--exclude-schema", &filters->excluded_schemas, list_schemas));
    TRY(check_patterns(self, "--table", &filters->tables, relations));
    TRY(check_patterns(self, "--exclude-table", &filters->excluded_tables, relations));
    TRY(check_patterns(self, "--exclude-extension", &filters->excluded_extensions, extensions));
done:
    return st;
}
