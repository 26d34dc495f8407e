// SPDX-License-Identifier: Apache-2.0
//
// The model: every version of every key, and the rows that its values stand for.
#include "model.h"

#include "base/hash.h"

Ctx ctx;
char dir[300];
Model model;
_Atomic Timestamp horizon;
uint64_t refusals; /* in all histories */
uint64_t loads;    /* that were committed */
uint64_t gathers;  /* of news, for scans */

static Timestamp get_horizon(void *arg)
{
    (void)arg;
    return atomic_load(&horizon);
}

/* The oldest timestamp that a snapshot is open at; published before what it lets go can be read. */
void set_horizon(void)
{
    Timestamp oldest = TIMESTAMP_MAX;

    for (int i = 0; i < SNAPSHOTS; i++) {
        if (model.snapshots[i].view)
            oldest = MIN(oldest, model.snapshots[i].read_ts);
    }
    atomic_store(&horizon, oldest);
}

uint32_t below(uint32_t bound)
{
    return (uint32_t)random_below(&model.random, bound);
}

void check(Status st)
{
    if (st != OK)
        fail_msg("seed %llu: %s", (unsigned long long)model.seed, ctx.error.message);
}

/* While the disk fails, what needs it may be refused; false then. */
bool went_well(Status st)
{
    if (st != OK && model.failing && (st == E_IO || st == E_DISK_FULL)) {
        error_clear(&ctx);
        refusals++;
        return false;
    }
    check(st);
    return true;
}

/* --- rows ----------------------------------------------------------------------------------- */

static const char *const words[] = {"", "a word", "another word, too long for a view", "b", "c"};

const RowColumn columns[COLUMNS] = {
    {.column_id = 7, .type = {OID_INT8, -1}, .missing = {.type = {OID_INT8, -1}, .is_null = true}},
    {.column_id = 2, .type = {OID_BYTEA, -1}},
    {.column_id = 3, .type = {OID_INT4, -1}},
    {.column_id = 9, .type = {OID_TEXT, -1}},
};
static const RowSchema schema = {3, COLUMNS, columns};
static const RowSchema *const schemas[] = {&schema};
const Relation relation = {RELATION, schemas, 1};

bool describe(void *arg, Scope *scope, RelationId id, StorageTable *out)
{
    static const Str names[COLUMNS] = {STR("value"), STR("body"), STR("rest"), STR("word")};

    (void)arg, (void)scope;
    *out = (StorageTable){.relation = &relation, .names = names, .compression = COMPRESSION_LZ4};
    return id == RELATION;
}

/* A row's values, which all follow from one number; `body` has room for ROW_BYTES_MAX. */
void datums_of(uint32_t value, char *body, Datum *out)
{
    size_t len = 8 + value * 7919u % (ROW_BYTES_MAX - 8);
    const char *word = words[value % ARRAY_COUNT(words)];

    memset(body, (char)value, len);
    /* Tier 3 packs a row with noise of its own. One whose base has the same noise becomes a diff.
     */
    for (size_t i = 8; value % 2 == 0 && i < len / 2; i++)
        body[i] = (char)hash_u64(value % 8 ? i : value + i);
    out[0] = (Datum){.type = columns[0].type, .int64 = (int64_t)value * value};
    out[1] = (Datum){.type = columns[1].type, .string = strview_make(body, len)};
    out[2] = (Datum){.type = columns[2].type, .is_null = value % 7 == 0, .int32 = (int)value % 100};
    out[3] = (Datum){.type = columns[3].type, .string = strview_make(word, strlen(word))};
}

/* A provider that hides nothing: what it keeps is encrypted all the same. */
static Status wrap_key(Ctx *unused, const void *arg, const uint8_t key[CIPHER_KEY_BYTES],
                       StrBuf *out)
{
    (void)unused, (void)arg;
    strbuf_append(out, key, CIPHER_KEY_BYTES);
    return OK;
}

static Status unwrap_key(Ctx *unused, const void *arg, Str wrapped, uint8_t key[CIPHER_KEY_BYTES])
{
    (void)unused, (void)arg;
    memcpy(key, wrapped.ptr, CIPHER_KEY_BYTES);
    return OK;
}

enum { RETENTION_US = 200000 };

Status try_open(bool read_only)
{
    StorageOptions options = {.dir = dir,
                              .memory_limit = (size_t)8 << 20,
                              .generation_bytes = (size_t)1 << 18,
                              .segment_bytes = (size_t)1 << 20,
                              .horizon = get_horizon,
                              .describe = describe,
                              .group_rows = 64,
                              .row_file_limit = -1,
                              .cache_limit = model.seed % 3 == 2 ? (size_t)64 << 10 : 0,
                              .retention_us = model.seed % 3 ? 0 : RETENTION_US,
                              .read_only = read_only};
    if (model.seed / 2 % 2)
        options.keys = (KeyProvider){.wrap = wrap_key, .unwrap = unwrap_key};
    Files *files = model.disk ? sim_disk_files(model.disk) : files_os();

    atomic_store(&horizon, 0);
    Status st = storage_open_on(&ctx, &options, files, &model.storage);
    if (st == OK) /* a flush that is replayed may meet its versions in the other form */
        atomic_store(&model.storage->has_current_format, model.next_value % 3 != 1);
    return st;
}

/* --- the model ---------------------------------------------------------------------------- */

Str key_of(uint32_t number, char *bytes)
{
    /* Keys that are prefixes of each other, with zeros and ones in them. */
    static const char tails[] = {0, 1, (char)0xff, 'k'};
    size_t len = 0;

    bytes[len++] = (char)(number / 60);
    for (uint32_t rest = number % 60; rest > 0; rest /= 4)
        bytes[len++] = tails[rest % 4];
    bytes[len++] = (char)(number % 60);
    return str_make(bytes, len);
}

Str row_of(uint32_t value, char *bytes)
{
    Scope *scope = scope_open(NULL, "row");
    Datum datums[COLUMNS];
    Vector vectors[COLUMNS];
    Batch batch = {1, COLUMNS, vectors};
    static char body[ROW_BYTES_MAX];
    StrBuf row;
    size_t end;

    strbuf_init_in(&row, scope);
    datums_of(value, body, datums);
    for (uint32_t i = 0; i < COLUMNS; i++)
        datum_to_vector(&datums[i], scope, &vectors[i]);
    check(row_encode_batch(&ctx, &relation, &batch, 0, 1, &row, &end));
    memcpy(bytes, row.ptr, row.len);
    scope_close(scope);
    return str_make(bytes, end);
}

uint32_t model_get(uint32_t key, Timestamp ts)
{
    const ModelKey *versions = &model.keys[key];
    uint32_t at = versions->count;

    while (at > 0 && versions->versions[at - 1].ts > ts)
        at--;
    return at ? versions->versions[at - 1].value : 0;
}

void model_put(uint32_t key, Timestamp ts, uint32_t value)
{
    ModelKey *versions = &model.keys[key];

    if (versions->count == VERSIONS_MAX) {
        model.complete_from = MAX(model.complete_from, versions->versions[VERSIONS_MAX / 2].ts);
        memmove(versions->versions, versions->versions + VERSIONS_MAX / 2,
                VERSIONS_MAX / 2 * sizeof *versions->versions);
        versions->count = VERSIONS_MAX / 2;
    }
    versions->versions[versions->count++] = (ModelVersion){ts, value};
}
