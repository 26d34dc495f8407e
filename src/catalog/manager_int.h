// SPDX-License-Identifier: Apache-2.0
//
// What the files of this room share: the manager, its counters, the first objects of an empty
// database directory.
#ifndef DBASPOT_CATALOG_MANAGER_INT_H
#define DBASPOT_CATALOG_MANAGER_INT_H

#include "base/array.h"
#include "base/map.h"
#include "catalog/sequence.h"
#include "os/thread.h"

typedef struct CatalogVersion CatalogVersion;
typedef struct SequenceTable SequenceTable;

struct CatalogManager {
    TxnManager *txns;
    Storage *storage;
    Scope *scope;
    Mutex mutex; /* guards `current` */
    CatalogVersion *current;
    _Atomic uint64_t current_id;
    _Atomic uint64_t next_overlay;
    SequenceTable *sequences;
    Mutex temps_mutex;  /* guards `temps`, and what other threads use of each */
    TempCatalog *temps; /* those with a version */
};

/* What happens to a temporary table when a transaction commits. */
typedef struct CommitAction {
    Oid table;
    bool drop; /* else its rows go */
} CommitAction;

struct TempCatalog {
    CatalogManager *manager;
    Scope *scope;
    CatalogVersion *current; /* NULL: nothing was made yet */
    Oid schema;
    ARRAY(CommitAction) actions;
    TempCatalog *next, **link; /* in the manager's list; link NULL: it is not there */
    Scope *shared;             /* for `disowned` */
    U64Map *disowned;          /* (role, object) pairs of temp_disown */
};

/* Takes the reference to `version`. The session's thread. */
void temp_set_current(TempCatalog *temp, CatalogVersion *version);
/* Lets the sessions' catalogs outlive the manager. */
void temp_close_list(CatalogManager *manager);

/* Ids that never come back are kept as rows of RELATION_SEQUENCES below every real oid. */
typedef enum Counter { COUNTER_OID = 1, COUNTER_RELATION = 2 } Counter;

void counters_open(CatalogManager *manager);
void counters_close(CatalogManager *manager);
/* The next id, reserved ahead in the log. If that fails, so does the commit of `txn`. */
int64_t counter_next(CatalogManager *manager, Txn *txn, Counter counter);

/* Databases, schemas and the superuser of an empty storage, in one transaction. */
Status catalog_bootstrap(Ctx *ctx, CatalogManager *manager);

#endif
