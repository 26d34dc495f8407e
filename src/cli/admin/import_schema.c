// SPDX-License-Identifier: Apache-2.0
//
// Compares the two sides' schema dumps entry by entry, so that no kind of object can be forgotten.
// Servers print one definition in different words. So where texts differ, the source's schema is
// restored into a scratch database of the target, which then prints both. See import.h.
#include "cli/admin/import.h"

#include "base/hash.h"
#include "base/map.h"

#include <stdio.h>

#define ENTRY_START "\n--\n-- Name: "
#define DUMP_END    "\n--\n-- PostgreSQL database dump complete"

typedef struct Entry {
    const char *name;
    uint128_t digest;
} Entry;

typedef struct Dump {
    ARRAY(Entry *) entries;
    StrMap *by_name;
} Dump;

static Str before(Str text, const char *mark)
{
    const char *at = memmem(text.ptr, text.len, mark, strlen(mark));

    return at ? str_make(text.ptr, (size_t)(at - text.ptr)) : text;
}

static Str after(Str text, const char *mark)
{
    size_t skipped = MIN(before(text, mark).len + strlen(mark), text.len);

    return str_make(text.ptr + skipped, text.len - skipped);
}

/* "t own; Type: POLICY; Schema: public; Owner: ann" becomes "POLICY t own in schema public". */
static const char *name_of(Scope *scope, Str header)
{
    Str name = before(header, "; Type: "), type = before(after(header, "; Type: "), "; Schema: ");
    Str schema = before(after(header, "; Schema: "), "; Owner: ");

    if (str_is(schema, "-"))
        return scope_printf(scope, "%.*s %.*s", (int)type.len, type.ptr, (int)name.len, name.ptr);
    return scope_printf(scope, "%.*s %.*s in schema %.*s", (int)type.len, type.ptr, (int)name.len,
                        name.ptr, (int)schema.len, schema.ptr);
}

/* The order of grants means nothing. */
static uint128_t digest_of(Str header, Str body)
{
    uint128_t sum = 0;

    body = str_trim(before(body, "\n\n\nSET default_table")); /* it prepares the next entry */
    if (before(header, "ACL; Schema: ").len == header.len)
        return hash_xxh128(body.ptr, body.len, 0);
    for (; body.len; body = after(body, "\n"))
        sum += hash_xxh128(body.ptr, before(body, "\n").len, 0);
    return sum;
}

static Status read_dump(const Import *self, const char *url, const char *snapshot, Dump *out)
{
    Status st = OK;
    Scope *scope = self->admin->scope;
    Str rest;

    *out = (Dump){.by_name = strmap_new(scope)};
    TRY(import_dump_schema(self, url, snapshot, &rest));
    for (rest = after(rest, ENTRY_START); rest.len; rest = after(rest, ENTRY_START)) {
        Str text = before(rest, ENTRY_START), header = before(text, "\n");
        const char *name = name_of(scope, header);
        Entry *entry = strmap_get(out->by_name, str_from(name));

        if (text.len == rest.len)
            text = before(text, DUMP_END);
        if (entry == NULL) {
            entry = scope_new(scope, Entry);
            entry->name = name;
            strmap_put(out->by_name, str_from(name), entry);
            array_push(scope, &out->entries, entry);
        }
        entry->digest += digest_of(header, after(text, "\n"));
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

/* Of several values of a parameter, libpq takes the last. */
static const char *url_with_database(Scope *scope, const char *url, const char *name)
{
    if (strncmp(url, "postgresql://", 13) == 0 || strncmp(url, "postgres://", 11) == 0)
        return scope_printf(scope, "%s%cdbname=%s", url, strchr(url, '?') ? '&' : '?', name);
    return scope_printf(scope, "%s dbname=%s", strchr(url, '=') ? url : "", name);
}

/* *out stays empty if the target's role cannot create databases. */
static Status reprint_source(const Import *self, Dump *out)
{
    Status st = OK;
    Admin *admin = self->admin;
    Ctx *ctx = admin->ctx;

    TRY(pg_client_execute(ctx, self->target,
                          "SELECT 'dbaspot_import_' || (extract(epoch FROM now()) * 1e6)::int8"));
    const char *name = scope_strdup(admin->scope, pg_client_value(self->target, 0, 0));
    const char *url = url_with_database(admin->scope, admin->url, name);
    if (pg_client_execute(
            ctx, self->target,
            scope_printf(admin->scope, "CREATE DATABASE %s TEMPLATE template0", name)) != OK) {
        fprintf(stderr, "definitions are compared as text, without a scratch database: %s\n",
                ctx->error.message);
        error_clear(ctx);
        return OK;
    }
    st = import_restore_schema(self, url);
    if (st == OK)
        st = read_dump(self, url, NULL, out);
    Status dropped = pg_client_execute(
        ctx, self->target, scope_printf(admin->scope, "DROP DATABASE %s (FORCE)", name));
    st = st == OK ? dropped : st;
done:
    return st;
}

Status import_compare_schema(Import *self)
{
    Status st = OK;
    Dump source, target, reprinted = {0};
    bool is_same_text = true;

    TRY(read_dump(self, self->admin->words[0], self->snapshot, &source));
    TRY(read_dump(self, self->admin->url, NULL, &target));
    for (uint32_t i = 0; i < target.entries.count; i++)
        is_same_text &= has_equal(&source, target.entries.data[i]);
    if (!is_same_text)
        TRY(reprint_source(self, &reprinted));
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

        if (!find(&source, copied) && !has_equal(&reprinted, copied))
            import_note(self, copied->name, IMPORT_EXTRA);
    }
done:
    return st;
}
