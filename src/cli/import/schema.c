// SPDX-License-Identifier: Apache-2.0
//
// Compares the two sides' schema dumps entry by entry, so that no kind of object can be forgotten.
// Servers print one definition in different words. So where texts differ, the source's schema is
// restored into a scratch database of the target, which then prints both. See import.h.
#include "cli/import/import.h"

#include "base/hash.h"

typedef struct Entry {
    const char *name;
    uint128_t digest;
} Entry;

typedef struct Dump {
    Steps steps;
    ARRAY(Entry *) entries;
    StrMap *by_name;
} Dump;

/* The order of grants means nothing. */
static uint128_t digest_of(const ImportStep *step)
{
    uint128_t sum = 0;

    if (!import_starts_with(step->name, "ACL ") && !import_starts_with(step->name, "DEFAULT ACL "))
        return hash_xxh128(step->sql, strlen(step->sql), 0);
    for (const char *line = step->sql; *line; line += strspn(line, "\n")) {
        size_t length = strcspn(line, "\n");

        sum += hash_xxh128(line, length, 0);
        line += length;
    }
    return sum;
}

static Status read_dump(const Import *self, const Side *side, Dump *out)
{
    Status st = OK;

    *out = (Dump){.by_name = strmap_new(self->scope)};
    TRY(import_dump(self, side, (const char *[]){"--schema-only", NULL}, &out->steps));
    for (uint32_t i = 0; i < out->steps.count; i++) {
        const ImportStep *step = &out->steps.data[i];
        Entry *entry = strmap_get(out->by_name, str_from(step->name));

        if (step->kind == STEP_SETTINGS)
            continue;
        if (entry == NULL) {
            entry = scope_new(self->scope, Entry);
            entry->name = step->name;
            strmap_put(out->by_name, str_from(step->name), entry);
            array_push(self->scope, &out->entries, entry);
        }
        entry->digest += digest_of(step);
    }
done:
    return st;
}

static const Entry *find(const Dump *dump, const Entry *like)
{
    return dump->by_name ? strmap_get(dump->by_name, str_from(like->name)) : NULL;
}

static bool has_equal(const Dump *dump, const Entry *entry)
{
    const Entry *found = find(dump, entry);

    return found && found->digest == entry->digest;
}

/* Statements that fail are skipped. */
static Status restore(const Import *self, const char *url, const Steps *steps)
{
    Status st = OK;
    Scope *scope = scope_open(self->scope, "scratch database");
    PgClient *client;

    TRY(import_connect(self, scope, url, &client));
    TRY(pg_client_execute(self->ctx, client, "BEGIN"));
    for (uint32_t i = 0; i < steps->count; i++) {
        if (import_attempt(self, client, steps->data[i].sql) != OK)
            error_clear(self->ctx);
    }
    TRY(pg_client_execute(self->ctx, client, "COMMIT"));
done:
    scope_close(scope);
    return st;
}

/* *out stays empty if the target's role cannot create databases. */
static Status reprint_source(const Import *self, const Steps *steps, Dump *out)
{
    Status st = OK;

    TRY(RUN(self, target, "SELECT 'dbaspot_import_' || (extract(epoch FROM now()) * 1e6)::int8"));
    const char *name = import_value(self, self->target.client, 0, 0);
    Side scratch = {.url = import_url_of(self, self->target.url, name),
                    .skipped = self->target.skipped};

    if (RUN(self, target, "CREATE DATABASE %s TEMPLATE template0", name) != OK) {
        fprintf(stderr, "definitions are compared as text, without a scratch database: %s\n",
                self->ctx->error.message);
        error_clear(self->ctx);
        return OK;
    }
    st = restore(self, scratch.url, steps);
    if (st == OK)
        st = read_dump(self, &scratch, out);
    Status dropped = RUN(self, target, "DROP DATABASE %s (FORCE)", name);
    st = st == OK ? dropped : st;
done:
    return st;
}

/* The target has it for jobs that the source's server keeps in another database. */
static bool is_job_extension(const Entry *entry)
{
    return strcmp(entry->name, "EXTENSION pg_cron") == 0 ||
           strcmp(entry->name, "COMMENT EXTENSION pg_cron") == 0;
}

Status import_compare_schema(Import *self)
{
    Status st = OK;
    Dump source, target, reprinted = {0};
    bool is_same_text = true;

    TRY(read_dump(self, &self->source, &source));
    TRY(read_dump(self, &self->target, &target));
    for (uint32_t i = 0; i < target.entries.count; i++)
        is_same_text &= has_equal(&source, target.entries.data[i]);
    if (!is_same_text)
        TRY(reprint_source(self, &source.steps, &reprinted));
    for (uint32_t i = 0; i < source.entries.count; i++) {
        const Entry *original = source.entries.data[i], *copied = find(&target, original);

        if (copied == NULL)
            import_note(self, original->name, IMPORT_MISSING);
        else if (has_equal(&source, copied) || has_equal(&reprinted, copied))
            import_note(self, original->name, NULL);
        else
            import_note(self, original->name, IMPORT_DIFFERS);
    }
    for (uint32_t i = 0; i < target.entries.count; i++) {
        const Entry *copied = target.entries.data[i];

        if (!find(&source, copied) && !has_equal(&reprinted, copied) && !is_job_extension(copied))
            import_note(self, copied->name, IMPORT_EXTRA);
    }
done:
    return st;
}
