// SPDX-License-Identifier: Apache-2.0
//
// What the parts of `dbaspot import` share: its two sides, its options, and the findings of the
// comparison. One thread.
#ifndef DBASPOT_CLI_ADMIN_IMPORT_H
#define DBASPOT_CLI_ADMIN_IMPORT_H

#include "base/array.h"
#include "cli/admin/admin.h"

/* Of an object, as opposed to a table's rows. */
typedef struct Difference {
    const char *object, *result;
} Difference;

typedef struct Import {
    Admin *admin;
    PgClient *source, *target;
    const char *snapshot; /* that the source has exported; NULL before that */
    bool drops_privileges, drops_settings;
    uint32_t objects_count; /* that have been compared */
    ARRAY(Difference) differences;
} Import;

#define IMPORT_MISSING "missing"
#define IMPORT_DIFFERS "definition differs"
#define IMPORT_EXTRA   "only in the target"

/* Counts an object. `problem` is NULL if it is equal. */
static inline void import_note(Import *self, const char *object, const char *problem)
{
    self->objects_count++;
    if (problem)
        array_push(self->admin->scope, &self->differences, (Difference){object, problem});
}

/* import.c. The text of `pg_dump --schema-only`; `snapshot` may be NULL. */
Status import_dump_schema(const Import *self, const char *url, const char *snapshot, Str *out);
/* Creates the source's objects, without rows, in another database. Failed statements are skipped.
 */
Status import_restore_schema(const Import *self, const char *url);

/* import_schema.c: everything that pg_dump writes of a schema. */
Status import_compare_schema(Import *self);

/* import_globals.c: what a dump of the schema lacks. These are SQL for the target. */
typedef struct ImportScripts {
    const char *roles;     /* runs before the dump */
    const char *passwords; /* of those roles; a rehearsal would print them if it failed */
    const char *database;  /* its owner, privileges and settings; runs after the dump */
    const char *report;    /* for the operator, once they have been committed */
} ImportScripts;

Status import_make_scripts(Import *self, ImportScripts *out);
/* Roles, memberships, the database's owner, privileges and settings, and large objects. */
Status import_compare_globals(Import *self);
/* Makes the target's large objects equal to the source's, in one transaction. */
Status import_copy_large_objects(Import *self);

#endif
