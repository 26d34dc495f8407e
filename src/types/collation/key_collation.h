// SPDX-License-Identifier: Apache-2.0
//
// The ICU collations that order the keys of indexes and partitions. Each exists once in a process
// and is never freed, so catalog objects can point to it and compare it by address. Any thread.
#ifndef DBASPOT_TYPES_COLLATION_KEY_COLLATION_H
#define DBASPOT_TYPES_COLLATION_KEY_COLLATION_H

#include "types/collation/icu.h"

typedef struct KeyCollation {
    Str locale;
    Str version;     /* of the collator that wrote the keys */
    bool is_current; /* this process makes the same keys */
    const Collator *collator;
} KeyCollation;

/* An empty `version` stands for the current one. NULL if ICU rejects the locale. */
const KeyCollation *key_collation_get(Str locale, Str version);

#endif
