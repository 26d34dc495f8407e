// SPDX-License-Identifier: Apache-2.0
//
// Position deletes and deletion vectors become a bitmap for each data file. Equality deletes become
// hash tables for each partition, which workers probe a row group at a time. Each delete file is
// read once, and only if it can apply. Source: the specification's "Scan Planning". See table.h.
#include "foreign/iceberg/table.h"
#include "os/store/external.h"
#include "types/cast.h"
#include "types/key.h"

#define MAP_ENTRY_BYTES 96 /* with the tables that a growing map leaves behind */

/* The deletes of one partition that compare the same fields. */
typedef struct EqualitySet {
    struct EqualitySet *next;
    uint32_t fields_count;
    const IcebergField **fields;
    StrMap *keys; /* -> the int64_t sequence number of its newest delete */
    int64_t sequence_max;
} EqualitySet;

typedef struct Partition {
    int64_t sequence_min; /* of its data files */
    EqualitySet *equalities;
} Partition;

/* A file may have been added to a table several times. */
typedef struct PathEntry {
    struct PathEntry *next;
    IcebergFile *file;
} PathEntry;

struct Deletes {
    Scope *scope;
    const IcebergFiles *files;
    StrMap *paths;      /* -> PathEntry */
    StrMap *partitions; /* by key */
    Partition all;
};

static const IcebergField position_fields[] = {
    {.id = 2147483546, .name = {"file_path", sizeof "file_path" - 1}, .type = {OID_TEXT, -1}},
    {.id = 2147483545, .name = {"pos", sizeof "pos" - 1}, .type = {OID_INT8, -1}},
};

// --- reading some fields of a row group ---------------------------------------------------------

typedef struct FieldReader {
    const IcebergFile *file;
    const ParquetFile *parquet;
    uint32_t count;
    const IcebergField *const *fields;
    bool needs_stored; /* a field that the file lacks is an error */
    /* Gets each batch. `first` is its first row in the group. */
    Status (*visit)(Ctx *ctx, struct FieldReader *self, const Batch *rows, uint32_t first);
    void *arg;
} FieldReader;

static Status read_field(Ctx *ctx, Scope *scope, const ParquetSource *source, ParquetCursor *cursor,
                         uint32_t rows, Vector *out)
{
    Status st = OK;
    SqlType type = source->constant.type;
    Vector stored;

    if (source->kind == PARQUET_CONSTANT) {
        datum_to_vector(&source->constant, scope, out);
        return OK;
    }
    TRY(parquet_cursor_read(ctx, cursor, rows, &stored));
    *out = stored;
    if (source->kind == PARQUET_WIDENED)
        TRY(cast_vector(ctx, scope, &stored, rows, type, false, NULL, out));
    out->type = type;
done:
    return st;
}

static Status read_group(Ctx *ctx, Scope *parent, FieldReader *self, uint32_t group)
{
    Status st = OK;
    Scope *scope = scope_open(parent, "Iceberg fields"), *scratch = scope_open(scope, "batch");
    ParquetSource *sources = scope_new_array(scope, ParquetSource, self->count);
    ParquetCursor **cursors = scope_new_array(scope, ParquetCursor *, self->count);
    Batch batch = {0, self->count, scope_new_array(scope, Vector, self->count)};
    uint32_t rows = parquet_info(self->parquet)->groups[group].rows_count;

    for (uint32_t i = 0; i < self->count; i++) {
        TRY(iceberg_field_source(ctx, scope, self->file, self->parquet, self->fields[i],
                                 &sources[i]));
        if (sources[i].kind != PARQUET_CONSTANT)
            TRY(parquet_cursor_open(ctx, scope, self->parquet, group, sources[i].column,
                                    &cursors[i]));
        else if (self->needs_stored && sources[i].column == UINT32_MAX)
            FAIL(ctx, E_DATA_CORRUPTED, "Iceberg delete file \"%s\" lacks column \"%s\"",
                 self->file->match.path, self->fields[i]->name.ptr);
    }
    for (uint32_t first = 0; first < rows; first += batch.rows_count) {
        TRY(ctx_check_cancel(ctx));
        scope_reset(scratch);
        batch.rows_count = MIN(rows - first, (uint32_t)BATCH_ROWS_MAX);
        for (uint32_t i = 0; i < self->count; i++)
            TRY(read_field(ctx, scratch, &sources[i], cursors[i], batch.rows_count,
                           &batch.columns[i]));
        TRY(self->visit(ctx, self, &batch, first));
    }
done:
    scope_close(scope);
    return st;
}

static Status read_delete_file(Ctx *ctx, Scope *parent, FieldReader *self)
{
    Status st = OK;
    Scope *scope = scope_open(parent, "Iceberg delete file");
    ParquetFile *parquet;
    File *from = NULL;

    TRY(external_open(ctx, &self->file->match, &from));
    TRY(parquet_open(ctx, scope, from, 0, &parquet));
    TRY(iceberg_check_file(ctx, self->file, parquet));
    self->parquet = parquet;
    self->needs_stored = true;
    for (uint32_t group = 0; group < parquet_info(parquet)->groups_count; group++)
        TRY(read_group(ctx, scope, self, group));
done:
    scope_close(scope);
    file_close(from);
    return st;
}

static Str row_key(StrBuf *key, const Batch *rows, uint32_t row)
{
    strbuf_clear(key);
    for (uint32_t i = 0; i < rows->columns_count; i++)
        key_append(key, &(KeyColumn){.type = rows->columns[i].type}, &rows->columns[i], row);
    return strbuf_str(key);
}

// --- loading ------------------------------------------------------------------------------------

Deletes *iceberg_deletes_new(Scope *scope, const IcebergFiles *files)
{
    Deletes *self = scope_new(scope, Deletes);

    *self =
        (Deletes){scope, files, strmap_new(scope), strmap_new(scope), {.sequence_min = INT64_MAX}};
    for (uint32_t i = 0; i < files->count; i++) {
        IcebergFile *file = files->data[i];
        PathEntry *entry = scope_new(scope, PathEntry);
        Partition *partition = strmap_get(self->partitions, file->partition_key);

        *entry = (PathEntry){strmap_get(self->paths, file->listed_path), file};
        strmap_put(self->paths, file->listed_path, entry);
        if (partition == NULL) {
            partition = scope_new(scope, Partition);
            partition->sequence_min = INT64_MAX;
            strmap_put(self->partitions, file->partition_key, partition);
        }
        partition->sequence_min = MIN(partition->sequence_min, file->sequence);
        self->all.sequence_min = MIN(self->all.sequence_min, file->sequence);
    }
    return self;
}

static Status make_bitmap(Ctx *ctx, Deletes *self, IcebergFile *file)
{
    size_t bytes = (file->rows_count / 64 + 1) * sizeof(uint64_t);

    if (file->deleted)
        return OK;
    Status st = scope_alloc_data(ctx, self->scope, bytes, (void **)&file->deleted);
    if (st == OK)
        memset(file->deleted, 0, bytes);
    return st;
}

/* FOREIGN-3: a position delete applies also to the data files of its own commit. */
static Status mark_positions(Ctx *ctx, FieldReader *reader, const Batch *rows,
                             uint32_t first UNUSED)
{
    Status st = OK;
    Deletes *self = reader->arg;
    const Vector *paths = &rows->columns[0], *positions = &rows->columns[1];
    const PathEntry *entries = NULL;
    Str last = {0};

    for (uint32_t row = 0; row < rows->rows_count; row++) {
        if (vector_is_null(paths, row) || vector_is_null(positions, row))
            FAIL(ctx, E_DATA_CORRUPTED, "an Iceberg position delete has a NULL");
        Str path = strview_str(&vector_at(paths, StrView, row));
        uint64_t position = (uint64_t)vector_at(positions, int64_t, row);
        if (!str_equal(path, last))
            entries = strmap_get(self->paths, path);
        last = path;
        for (const PathEntry *entry = entries; entry; entry = entry->next) {
            IcebergFile *file = entry->file;
            if (file->sequence > reader->file->sequence || position >= file->rows_count)
                continue;
            TRY(make_bitmap(ctx, self, file));
            file->deleted[position / 64] |= UINT64_C(1) << (position % 64);
        }
    }
done:
    return st;
}

static Status load_vector(Ctx *ctx, Deletes *self, const DeleteFile *from)
{
    Status st = OK;
    Scope *scope = scope_open(self->scope, "deletion vector");
    Str blob;

    TRY(iceberg_read_file(ctx, scope, &from->file.match, (uint64_t)from->offset, from->bytes,
                          &blob));
    for (PathEntry *entry = strmap_get(self->paths, from->referenced); entry; entry = entry->next) {
        if (entry->file->sequence > from->file.sequence)
            continue;
        TRY(make_bitmap(ctx, self, entry->file));
        TRY(iceberg_read_vector(ctx, blob, entry->file->rows_count, entry->file->deleted));
    }
done:
    scope_close(scope);
    return st;
}

typedef struct KeyLoad {
    Scope *scope;
    EqualitySet *set;
    int64_t *sequence;
    StrBuf key;
} KeyLoad;

static Status add_keys(Ctx *ctx, FieldReader *reader, const Batch *rows, uint32_t first UNUSED)
{
    Status st = OK;
    KeyLoad *load = reader->arg;

    for (uint32_t row = 0; row < rows->rows_count; row++) {
        Str key = row_key(&load->key, rows, row);
        const int64_t *known = strmap_get(load->set->keys, key);

        if (known && *known >= *load->sequence)
            continue;
        TRY(scope_charge(ctx, load->scope, key.len + (known ? 0 : MAP_ENTRY_BYTES)));
        strmap_put(load->set->keys, str_copy(load->scope, key), load->sequence);
    }
done:
    return st;
}

static Status load_equalities(Ctx *ctx, Deletes *self, Partition *partition, const DeleteFile *from)
{
    size_t fields_bytes = from->fields_count * sizeof(const IcebergField *);
    EqualitySet *set = partition->equalities;

    while (set && (set->fields_count != from->fields_count ||
                   memcmp(set->fields, from->fields, fields_bytes) != 0))
        set = set->next;
    if (set == NULL) {
        set = scope_new(self->scope, EqualitySet);
        *set = (EqualitySet){
            .next = partition->equalities,
            .fields_count = from->fields_count,
            .fields = memcpy(scope_alloc(self->scope, fields_bytes), from->fields, fields_bytes),
            .keys = strmap_new(self->scope)};
        partition->equalities = set;
    }
    set->sequence_max = MAX(set->sequence_max, from->file.sequence);
    KeyLoad load = {.scope = self->scope, .set = set, .sequence = scope_new(self->scope, int64_t)};
    *load.sequence = from->file.sequence;
    Status st = read_delete_file(ctx, self->scope,
                                 &(FieldReader){.file = &from->file,
                                                .count = set->fields_count,
                                                .fields = set->fields,
                                                .visit = add_keys,
                                                .arg = &load});
    strbuf_free(&load.key);
    return st;
}

Status iceberg_deletes_load(Ctx *ctx, Deletes *self, const DeleteFile *from)
{
    const IcebergFile *file = &from->file;
    Partition *partition = file->spec->is_unpartitioned
                               ? &self->all
                               : strmap_get(self->partitions, file->partition_key);

    if (from->kind == DELETE_EQUALITY)
        return partition && partition->sequence_min < file->sequence
                   ? load_equalities(ctx, self, partition, from)
                   : OK;
    if (from->referenced.len ? !strmap_get(self->paths, from->referenced)
                             : !partition || partition->sequence_min > file->sequence)
        return OK;
    if (from->kind == DELETE_VECTOR)
        return load_vector(ctx, self, from);
    const IcebergField *fields[] = {&position_fields[0], &position_fields[1]};
    return read_delete_file(ctx, self->scope,
                            &(FieldReader){.file = file,
                                           .count = ARRAY_COUNT(fields),
                                           .fields = fields,
                                           .visit = mark_positions,
                                           .arg = self});
}

void iceberg_deletes_finish(Deletes *self)
{
    for (uint32_t i = 0; i < self->files->count; i++) {
        IcebergFile *file = self->files->data[i];
        const Partition *partition = strmap_get(self->partitions, file->partition_key);

        file->equalities[0] = partition->equalities;
        file->equalities[1] = self->all.equalities;
    }
}

// --- applying -----------------------------------------------------------------------------------

typedef struct KeyProbe {
    const EqualitySet *set;
    uint64_t *deleted;
    StrBuf key;
} KeyProbe;

/* FOREIGN-3: an equality delete applies only to older data files. */
static Status probe_keys(Ctx *ctx UNUSED, FieldReader *reader, const Batch *rows, uint32_t first)
{
    KeyProbe *probe = reader->arg;

    for (uint32_t row = 0; row < rows->rows_count; row++) {
        const int64_t *sequence = strmap_get(probe->set->keys, row_key(&probe->key, rows, row));
        if (sequence && *sequence > reader->file->sequence)
            bitmap_set(probe->deleted, first + row);
    }
    return OK;
}

Status iceberg_find_deleted(Ctx *ctx, Scope *scope, const IcebergFile *file,
                            const ParquetFile *parquet, uint32_t group, const uint64_t **out)
{
    Status st = OK;
    ParquetGroup rows = parquet_info(parquet)->groups[group];
    size_t bytes = (rows.rows_count / 64 + 1) * sizeof(uint64_t);
    KeyProbe probe = {0};

    ASSERT(rows.first_row + rows.rows_count <= file->rows_count);
    TRY(scope_alloc_data(ctx, scope, bytes, (void **)&probe.deleted));
    *out = memset(probe.deleted, 0, bytes);
    for (uint32_t row = 0; file->deleted && row < rows.rows_count; row++) {
        uint64_t position = rows.first_row + row;
        if (file->deleted[position / 64] >> (position % 64) & 1)
            bitmap_set(probe.deleted, row);
    }
    for (size_t i = 0; i < ARRAY_COUNT(file->equalities); i++) {
        for (probe.set = file->equalities[i]; probe.set; probe.set = probe.set->next) {
            FieldReader reader = {.file = file,
                                  .parquet = parquet,
                                  .count = probe.set->fields_count,
                                  .fields = probe.set->fields,
                                  .visit = probe_keys,
                                  .arg = &probe};
            if (probe.set->sequence_max > file->sequence)
                TRY(read_group(ctx, scope, &reader, group));
        }
    }
done:
    strbuf_free(&probe.key);
    return st;
}
