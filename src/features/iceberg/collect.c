// SPDX-License-Identifier: Apache-2.0
//
// A file is identified by a digest of what it is made from, so an unchanged one is neither encoded
// nor uploaded again (ICEBERG-3). Many newer rows are cut into files at keys that their hash
// chooses, so that a change to one row leaves the other files as they are. See collect.h.
#include "features/iceberg/collect.h"

#include "base/hash.h"
#include "base/map.h"
#include "catalog/row_stamp.h"
#include "features/iceberg/format/metadata.h"
#include "os/crypto.h"

/* A file of newer rows ends, on average, after twice so many rows, or at this size. */
#define FILE_ROWS      16384u
#define FILE_BYTES_MAX ((size_t)16 << 20)

typedef struct Collector {
    Ctx *ctx;
    const CollectSpec *spec;
    StrMap *unused; /* the known files by kind and id, until they are used */
    PublishedFiles *files;
    const SourceLeaf *leaf;
    StrBuf shape; /* how the leaf's columns become fields */
    StrBuf rows;  /* the shape, then the keys and rows of the next file */
    uint32_t rows_count;
} Collector;

static Str identity(const FileName *name)
{
    static_assert(offsetof(FileName, id) == 1, "the id follows the kind");
    return str_make((const char *)name, 1 + sizeof name->id);
}

/* True: it is known, and *file is complete. Otherwise it has only its name and snapshot. */
static bool find_known(Collector *self, PublishedFile *file)
{
    const PublishedFile *known = strmap_remove(self->unused, identity(&file->name));

    file->name.version = self->spec->version;
    file->snapshot_id = self->spec->snapshot_id;
    if (known)
        *file = *known;
    return known != NULL;
}

static Status name_by_digest(Ctx *ctx, FileKind kind, Str inputs, FileName *out)
{
    uint8_t digest[DIGEST_BYTES_MAX] = {0};
    size_t bytes;
    Status st = crypto_digest(ctx, DIGEST_SHA256, inputs, digest, &bytes);

    out->kind = (uint8_t)kind;
    memcpy(out->id, digest, sizeof out->id);
    return st;
}

// --- column files -------------------------------------------------------------------------------

static bool has_only_admitted_values(const Source *source, const ParquetFile *parquet, uint32_t at)
{
    const ParquetInfo *info = parquet_info(parquet);
    SqlType type = info->columns[at].type;

    for (uint32_t group = 0; draft_checks_type(type) && group < info->groups_count; group++) {
        const ParquetStats *stats = parquet_stats(parquet, group, at);
        if (stats->nulls_count != info->groups[group].rows_count &&
            !(stats->has_bounds && draft_admits(source, &stats->min) &&
              draft_admits(source, &stats->max)))
            return false;
    }
    return true;
}

/* Readers match columns by id and give NULL for an absent one. The file must have no other column
   than its key and xmin (ICEBERG-7). */
static bool reads_in_place(const Collector *self, Scope *scope, const RosFile *file,
                           const ParquetFile *parquet)
{
    const Source *source = self->spec->target->source;
    uint32_t used_count = 1 + (ros_file_column(file, ROW_STAMP_COLUMN_ID) != UINT32_MAX);

    for (uint32_t i = 0; i < source->schema.fields.count; i++) {
        const PublishedField *field = &source->schema.fields.data[i];
        const RowColumn *column = source_column(self->leaf, i);
        uint32_t at = ros_file_column(file, column->column_id);
        if (ros_file_column(file, field->id) != at ||
            (at == UINT32_MAX && !column->missing.is_null))
            return false;
        if (at == UINT32_MAX)
            continue;
        const RowColumn *stored = &file->schema.columns[at - 1];
        if (source_is_printed(stored) ||
            !str_is(field->type, metadata_type_name(scope, stored->type)) ||
            !parquet_column_suits_iceberg(parquet, at) ||
            !has_only_admitted_values(source, parquet, at))
            return false;
        used_count++;
    }
    return used_count == parquet_info(parquet)->columns_count;
}

static Status add_data_file(Collector *self, Scope *scope, const LiveFile *live, PublishedFile *out)
{
    Status st = OK;
    RosFile *file = live->file;
    Ctx *ctx = self->ctx;
    const DraftTarget *target = self->spec->target;
    StrBuf inputs = {0};
    ParquetFile *parquet = NULL;
    ObjectId object;

    TRY(bucket_share_file(ctx, target->scope, self->spec->bucket,
                          ros_file_path(scope, file->store, file->relation, file->id), &object));
    if (target->source->shares_files)
        TRY(ros_file_parquet(ctx, file, &parquet));
    if (parquet && reads_in_place(self, scope, file, parquet)) {
        *out = (PublishedFile){
            .name.kind = KIND_COLUMNS, .rows = file->rows_count, .bytes = file->bytes};
        memcpy(out->name.id, &object, sizeof object);
        if (!find_known(self, out))
            out->bounds = draft_bounds(target, parquet);
    } else {
        strbuf_append_str(&inputs, strbuf_str(&self->shape));
        object_id_put(&inputs, object);
        TRY(name_by_digest(ctx, KIND_REWRITTEN, strbuf_str(&inputs), &out->name));
        if (!find_known(self, out))
            TRY(draft_rewrite(ctx, target, self->leaf, live, out));
    }
    array_push(target->scope, self->files, *out);
done:
    strbuf_free(&inputs);
    return st;
}

static Status add_file(void *arg, const LiveFile *file)
{
    Status st = OK;
    Collector *self = arg;
    const DraftTarget *target = self->spec->target;
    Scope *scope = scope_open(NULL, "published file");
    PublishedFile data = {0}, deletes = {0};
    StrBuf inputs = {0};

    TRY(add_data_file(self, scope, file, &data));
    if (file->dead_count == 0)
        goto done;
    Str uri = place_uri(scope, target->place, place_file_key(scope, target->place, &data.name));
    bytes_put_str(&inputs, uri);
    strbuf_append(&inputs, file->dead, bitmap_words(file->file->rows_count) * sizeof *file->dead);
    TRY(name_by_digest(self->ctx, KIND_DELETES, strbuf_str(&inputs), &deletes.name));
    if (!find_known(self, &deletes))
        TRY(draft_deletes(self->ctx, target, uri, file, &deletes));
    ASSERT(deletes.name.version >= data.name.version); /* or readers would ignore it */
    array_push(target->scope, self->files, deletes);
done:
    strbuf_free(&inputs);
    scope_close(scope);
    return st;
}

// --- newer rows ---------------------------------------------------------------------------------

static Status end_rows(Collector *self)
{
    Status st = OK;
    const DraftTarget *target = self->spec->target;
    PublishedFile file = {0};

    if (self->rows_count == 0)
        return OK;
    Str rows = str_make(self->rows.ptr + self->shape.len, self->rows.len - self->shape.len);
    TRY(name_by_digest(self->ctx, KIND_ROWS, strbuf_str(&self->rows), &file.name));
    if (!find_known(self, &file))
        TRY(draft_rows(self->ctx, target, self->leaf, rows, &file));
    array_push(target->scope, self->files, file);
    self->rows.len = self->shape.len;
    self->rows_count = 0;
done:
    return st;
}

static Status add_row(void *arg, Str key, Str row)
{
    Collector *self = arg;

    bytes_put_str(&self->rows, key);
    bytes_put_str(&self->rows, row);
    self->rows_count++;
    if (self->rows.len >= FILE_BYTES_MAX ||
        (self->rows_count >= FILE_ROWS && hash_xxh64(key.ptr, key.len) % FILE_ROWS == 0))
        return end_rows(self);
    return OK;
}

// --- tables -------------------------------------------------------------------------------------

static void begin_leaf(Collector *self, const SourceLeaf *leaf)
{
    const Source *source = self->spec->target->source;
    const PublishedSchema *schema = &source->schema;

    self->leaf = leaf;
    strbuf_clear(&self->shape);
    bytes_put_u64(&self->shape, source->types_hash);
    bytes_put_u8(&self->shape, source->clamps_infinity);
    bytes_put_u32(&self->shape, leaf->table->relation_id);
    bytes_put_u32(&self->shape, schema->fields.count);
    for (uint32_t i = 0; i < schema->fields.count; i++) {
        const RowColumn *column = source_column(self->leaf, i);
        bytes_put_u32(&self->shape, schema->fields.data[i].id);
        bytes_put_str(&self->shape, schema->fields.data[i].type);
        bytes_put_u32(&self->shape, column->column_id);
        bytes_put_u32(&self->shape, column->type.oid);
        bytes_put_u8(&self->shape, column->missing.is_null);
        if (!column->missing.is_null)
            bytes_put_str(&self->shape, datum_flat_bytes(&column->missing));
    }
    strbuf_clear(&self->rows);
    strbuf_append_str(&self->rows, strbuf_str(&self->shape));
}

Status collect_files(Ctx *ctx, const CollectSpec *spec, PublishedFiles *files,
                     PublishedFiles *removed)
{
    Status st = OK;
    Scope *scope = spec->target->scope;
    Collector self = {.ctx = ctx, .spec = spec, .unused = strmap_new(scope), .files = files};
    PublishedFile *known = spec->known->data;

    *files = *removed = (PublishedFiles){0};
    for (uint32_t i = 0; i < spec->known->count; i++)
        strmap_put(self.unused, identity(&known[i].name), &known[i]);
    for (uint32_t i = 0; i < spec->target->source->leaves.count; i++) {
        begin_leaf(&self, &spec->target->source->leaves.data[i]);
        TRY(table_files_visit(ctx, spec->snapshot, self.leaf->table->relation_id,
                              &(FileVisitor){&self, add_file, add_row}));
        TRY(end_rows(&self));
    }
    for (uint32_t i = 0; i < spec->known->count; i++) {
        if (strmap_get(self.unused, identity(&known[i].name)))
            array_push(scope, removed, known[i]);
    }
done:
    strbuf_free(&self.shape);
    strbuf_free(&self.rows);
    return st;
}
