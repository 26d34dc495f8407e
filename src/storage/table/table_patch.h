// SPDX-License-Identifier: Apache-2.0
//
// Patches: the values in which updated rows differ from their row group. A scan reads an updated
// row from the file like any other and overwrites those values. It pays nothing in the columns that
// no update has changed, and the cache holds a few bytes for each changed value instead of a row.
// Private to this folder. A patch is immutable; its maker belongs to one thread.
#ifndef DBASPOT_STORAGE_TABLE_PATCH_H
#define DBASPOT_STORAGE_TABLE_PATCH_H

#include "storage/table/table_int.h"

/* Of one column in one row group. */
typedef struct Patch {
    uint32_t count;
    const uint32_t *rows; /* of the group, ascending */
    Chunk values;         /* one for each of them; not set if there are none */
} Patch;

/* The first of the patch's entries whose row is not below `row`, or their count. */
uint32_t patch_find(const Patch *patch, uint32_t row);
/* Whether one of its values lies in the zone. */
bool patch_meets_zone(const Patch *patch, const ScanZone *zone);

typedef struct PatchSpec {
    RosFile *file;
    uint32_t group;
    const Relation *relation;
    const uint32_t *columns; /* positions in its schema */
    uint32_t columns_count;
} PatchSpec;

typedef struct UpdatedRows {
    uint32_t count;
    const uint32_t *rows;    /* of the group */
    const Str *versions;     /* the newest */
    const Str *old_versions; /* what the file has; NULL: the caller has not read it */
} UpdatedRows;

typedef struct PatchMaker PatchMaker;

/* The changed values are charged to `scope`. The spec is copied, but not what it points to. */
PatchMaker *patch_maker_new(Scope *scope, const PatchSpec *spec);
/* The rows ascend, also from call to call, and a call takes at most BATCH_ROWS_MAX. */
Status patch_maker_add(Ctx *ctx, PatchMaker *self, const UpdatedRows *updated);
/* The patch of the spec's column `at`, in `scope`. Rows that were not added keep their values from
   `older`, which may be NULL. */
Status patch_maker_finish(Ctx *ctx, Scope *scope, const PatchMaker *self, uint32_t at,
                          const Patch *older, Patch *out);

#endif
