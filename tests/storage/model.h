// SPDX-License-Identifier: Apache-2.0
//
// The state and the steps that the parts of the storage model test share.
#ifndef DBASPOT_TESTS_STORAGE_MODEL_H
#define DBASPOT_TESTS_STORAGE_MODEL_H

#include "os/clock.h"
#include "os/random.h"
#include "os/sim_disk.h"
#include "storage/spot/spot_int.h"
#include "storage/storage_core.h"
#include "storage/table/table.h"
#include "storage/write/load.h"
#include "storage/write/writeset_int.h"

#include <errno.h>
#include <setjmp.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { KEYS = 2500, VERSIONS_MAX = 200, SNAPSHOTS = 6, RELATION = 1001, ROW_BYTES_MAX = 8000 };

typedef struct ModelVersion {
    Timestamp ts;
    uint32_t value; /* 0: deleted */
} ModelVersion;

typedef struct ModelKey {
    ModelVersion versions[VERSIONS_MAX]; /* oldest first */
    uint32_t count;
} ModelKey;

typedef struct OpenSnapshot {
    StorageView *view; /* NULL: none */
    Timestamp read_ts;
} OpenSnapshot;

typedef struct Model {
    uint64_t seed;
    Random random;
    Storage *storage;
    ModelKey keys[KEYS];
    OpenSnapshot snapshots[SNAPSHOTS];
    uint32_t next_value;
    Timestamp acknowledged;
    Timestamp complete_from; /* older versions may be forgotten */
    SimDisk *disk;           /* NULL: the real one */
    bool failing;            /* the disk does, now and then */
    uint64_t moves;
} Model;

enum { COLUMNS = 4 };

/* model.c */
extern Ctx ctx;
extern char dir[300];
extern Model model;
extern _Atomic Timestamp horizon;
extern uint64_t refusals;
extern uint64_t loads;
extern uint64_t gathers;
extern const RowColumn columns[COLUMNS];
extern const Relation relation;
void set_horizon(void);
uint32_t below(uint32_t bound);
void check(Status st);
bool went_well(Status st);
bool describe(void *arg, Scope *scope, RelationId id, StorageTable *out);
void datums_of(uint32_t value, char *body, Datum *out);
Status try_open(bool read_only);
Str key_of(uint32_t number, char *bytes);
Str row_of(uint32_t value, char *bytes);
uint32_t model_get(uint32_t key, Timestamp ts);
void model_put(uint32_t key, Timestamp ts, uint32_t value);

/* commits.c */
void commit(void);
void commit_in_vain(void);

/* loads.c */
bool delete_keys(const uint32_t *keys, uint32_t count);
void load(void);

/* reads.c */
void toggle_snapshot(void);
void close_snapshots(void);
void expect_row(uint32_t key, uint32_t value, Str row);
const uint32_t *sorted_keys(void);
void read_something(void);
/* Enough of them to make filters of the keys in tier 3. */
void read_many_keys(void);
void ask_newest(void);
void ask_newer(void);
void expect_everything(void);

/* faults.c */
void heal_disk(void);
void restart(bool crash);
/* After `skip` changes of the disk. True if that was enough to open it. */
bool lose_power_while_opening(uint32_t skip);
void fail_disk(void);
void end_failures(void);

#endif
