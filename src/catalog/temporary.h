// SPDX-License-Identifier: Apache-2.0
//
// Temporary tables after a crash: their objects are gone with the session, their rows are not. A
// row of RELATION_TEMPORARY (key: relation id) per relation says so to the next start. One thread.
#ifndef DBASPOT_CATALOG_TEMPORARY_H
#define DBASPOT_CATALOG_TEMPORARY_H

#include "catalog/catalog.h"

/* Of a routine that takes or returns a temporary type: whatever its schema, only its session sees
 * it. */
#define PROPERTY_TEMPORARY "temporary"

/* What a temporary object's change does to the notes; `before` or `after` may be NULL. */
Status temp_note_relations(Ctx *ctx, Txn *txn, const Object *before, const Object *after);
/* Adds or removes the note of any relation that a crash would leave behind. */
Status temp_note_relation(Ctx *ctx, Txn *txn, RelationId relation, bool noted);
/* Drops what sessions of an earlier run have left. */
Status temp_drop_leftovers(Ctx *ctx, CatalogManager *manager);

/* The session has committed temporary objects. */
bool catalog_has_temp_objects(const Catalog *catalog);
/* How many committed temporary objects the role owns or is named by, in any session but this one.
 */
uint32_t temp_count_uses(const Catalog *catalog, Oid role);
/* For DROP OWNED and REASSIGN OWNED, which cannot change those objects: the ones in this
 * database no longer count as uses, whatever becomes of the transaction. */
void temp_disown(const Catalog *catalog, Oid database, Oid role);

#endif
