// SPDX-License-Identifier: Apache-2.0
//
// The index of the time zone directory; see tzdata.h. Names from SQL are only compared with the
// index and never become paths. Index and zones are published by compare-and-swap, so readers take
// no lock.
#include "types/tz/tzdata.h"

#include "base/memory.h"
#include "os/bundle.h"
#include "os/file.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#ifndef DBASPOT_TZDATA_DIR
#define DBASPOT_TZDATA_DIR "/usr/share/zoneinfo"
#endif
#define DEPTH_MAX      4
#define NAME_BYTES_MAX 56

typedef struct Entry {
    char name[NAME_BYTES_MAX];
    _Atomic(TimeZone *) zone;
} Entry;

typedef struct Index {
    char directory[PATH_MAX];
    uint32_t count;
    Entry entries[]; /* sorted by name, ignoring case */
} Index;

static _Atomic(Index *) published;

static int fold_case(char c)
{
    return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : (uint8_t)c;
}

static int compare_entries(const void *left, const void *right)
{
    const char *a = ((const Entry *)left)->name, *b = ((const Entry *)right)->name;

    for (; *a && fold_case(*a) == fold_case(*b); a++)
        b++;
    return fold_case(*a) - fold_case(*b);
}

/* Appends an Entry for each file below `prefix`; false if that is not a directory. */
static bool list_directory(Scope *scope, const char *root, const char *prefix, int depth,
                           StrBuf *out)
{
    Ctx ctx;
    char **names;
    uint32_t count;

    ctx_init(&ctx);
    Status st = files_list(&ctx, scope, files_os(), scope_printf(scope, "%s/%s", root, prefix),
                           &names, &count);
    ctx_free(&ctx);
    for (uint32_t i = 0; st == OK && depth < DEPTH_MAX && i < count; i++) {
        const char *name = scope_printf(scope, "%s%s", prefix, names[i]);
        Entry entry = {0};
        /* Tables have a suffix; the zones of right/ count leap seconds. */
        if (strchr(name, '.') || strcmp(name, "right") == 0 || strlen(name) >= NAME_BYTES_MAX ||
            list_directory(scope, root, scope_printf(scope, "%s/", name), depth + 1, out))
            continue;
        memcpy(entry.name, name, strlen(name) + 1);
        strbuf_append(out, &entry, sizeof entry);
    }
    return st == OK;
}

/* The system's zones come first, because the system updates them. */
static const char *choose_directory(Scope *scope)
{
    const char *bundled = bundle_path(scope, "zoneinfo");
    bool has_own = false;
    Ctx ctx;

    if (bundled == NULL)
        return DBASPOT_TZDATA_DIR;
    ctx_init(&ctx);
    Status st = files_exists(&ctx, files_os(), DBASPOT_TZDATA_DIR "/UTC", &has_own);
    ctx_free(&ctx);
    return st == OK && has_own ? DBASPOT_TZDATA_DIR : bundled;
}

/* A failed listing is not remembered: the process may only be short of file descriptors. */
static Index *get_index(void)
{
    static Index empty;
    Index *index = atomic_load(&published);

    if (index)
        return index;
    Scope *scope = scope_open(NULL, "tzdata");
    StrBuf entries;
    strbuf_init_in(&entries, scope);
    const char *root = choose_directory(scope);
    if (list_directory(scope, root, "", 0, &entries) && entries.len > 0) {
        Index *made = mem_alloc(sizeof *made + entries.len);
        (void)snprintf(made->directory, sizeof made->directory, "%s", root);
        made->count = (uint32_t)(entries.len / sizeof(Entry));
        memcpy(made->entries, entries.ptr, entries.len);
        qsort(made->entries, made->count, sizeof(Entry), compare_entries);
        if (atomic_compare_exchange_strong(&published, &index, made))
            index = made;
        else
            mem_free(made);
    }
    scope_close(scope);
    return index ? index : &empty;
}

static const TimeZone *load(Entry *entry)
{
    TimeZone *known = atomic_load(&entry->zone);
    Ctx ctx;
    Str bytes;

    if (known)
        return known;
    Scope *scope = scope_open(NULL, "tzdata");
    ctx_init(&ctx);
    Status st =
        files_read_all(&ctx, scope, files_os(),
                       scope_printf(scope, "%s/%s", get_index()->directory, entry->name), &bytes);
    TimeZone *zone = st == OK ? tzif_parse(bytes) : NULL;
    ctx_free(&ctx);
    scope_close(scope);
    if (zone == NULL)
        return NULL;
    zone->name = entry->name;
    if (atomic_compare_exchange_strong(&entry->zone, &known, zone))
        return zone;
    mem_free(zone);
    return known;
}

const TimeZone *tzdata_find(Str name)
{
    Entry key = {0};

    if (name.len == 0 || name.len >= NAME_BYTES_MAX)
        return NULL;
    memcpy(key.name, name.ptr, name.len);
    Index *index = get_index();
    Entry *entry = bsearch(&key, index->entries, index->count, sizeof key, compare_entries);
    return entry ? load(entry) : NULL;
}

uint32_t tzdata_count(void)
{
    return get_index()->count;
}

const TimeZone *tzdata_zone(uint32_t index)
{
    return load(&get_index()->entries[index]);
}
