// SPDX-License-Identifier: Apache-2.0
//
// Keeps the collations of keys in a list that only grows, and that readers walk without a lock.
// See key_collation.h.
#include "types/collation/key_collation.h"

#include <stdatomic.h>

typedef struct Entry {
    KeyCollation collation;
    Scope *scope;
    const struct Entry *next;
} Entry;

static const Entry *_Atomic entries;

static const KeyCollation *find(const Entry *entry, Str locale, Str version)
{
    for (; entry; entry = entry->next) {
        const KeyCollation *collation = &entry->collation;
        if (str_equal(collation->locale, locale) &&
            (version.len ? str_equal(collation->version, version) : collation->is_current))
            return collation;
    }
    return NULL;
}

static Entry *open_entry(Str locale, Str version)
{
    Scope *scope = scope_open(NULL, "key collation");
    Entry *entry = scope_new(scope, Entry);
    Collator *collator;
    Ctx ctx;

    locale = str_copy(scope, locale);
    ctx_init(&ctx);
    Status st = collator_open(&ctx, scope, locale.ptr, &collator);
    ctx_free(&ctx);
    if (st != OK) {
        scope_close(scope);
        return NULL;
    }
    Str current = str_from(collator_version(scope, collator));
    version = version.len ? str_copy(scope, version) : current;
    entry->collation = (KeyCollation){locale, version, str_equal(version, current), collator};
    entry->scope = scope;
    return entry;
}

const KeyCollation *key_collation_get(Str locale, Str version)
{
    const Entry *head = atomic_load(&entries);
    const KeyCollation *found = find(head, locale, version);
    Entry *entry = found ? NULL : open_entry(locale, version);

    while (entry && !found) {
        entry->next = head;
        if (atomic_compare_exchange_strong(&entries, &head, entry))
            return &entry->collation;
        found = find(head, locale, version);
    }
    if (entry)
        scope_close(entry->scope);
    return found;
}
