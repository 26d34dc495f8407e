// SPDX-License-Identifier: Apache-2.0
//
// Rows are held back until they fill a buffer, and are then written partition by partition, in
// their order. A file stays open for the next buffer while few are open and they hold little
// memory. Otherwise its partition gets another file. See copy_partitions.h.
#include "copy/copy_partitions.h"

#include "base/map.h"
#include "os/path.h"
#include "storage/parquet/partition.h"

#define OPEN_FILES_MAX   64
#define BUFFER_BYTES_MIN ((size_t)1 << 20)
#define BUFFER_BYTES_MAX ((size_t)128 << 20)
#define PATH_EXTRA_BYTES 128 /* what keeping a path costs beside its text */

/* The rows of one held batch that belong to one partition. */
typedef struct Piece {
    struct Piece *next;
    const Batch *batch;
    uint32_t count, filled;
    uint32_t *rows;
} Piece;

typedef struct Partition {
    Str directory; /* below the root: "/a=1/b=2" */
    uint32_t next_number;
    Piece *first, *last;
    Scope *scope; /* of its open file; NULL: it has none */
    CopyOut *out;
} Partition;

struct CopyPartitions {
    Scope *scope, *held, *files;
    CopyOut *whole;
    CopyDirectory root;
    size_t bytes_max; /* of the held rows, and of the open files */
    TypeIoContext io; /* for keys */
    uint32_t keys_count, written_count;
    uint32_t *key_at, *written_at;
    RowField *written;
    StrMap *partitions;
    ARRAY(Partition *) pending, open;
    ARRAY(const char *) created;
    StrBuf directory, value;
};

// --- files --------------------------------------------------------------------------------------

static Status create(Ctx *ctx, CopyPartitions *self, const char *path, bool is_directory,
                     bool *is_new)
{
    Status st = OK;

    TRY(ctx_check_cancel(ctx));
    TRY(self->root.check_path(self->root.arg, ctx, path));
    TRY(path_create(ctx, path, is_directory, is_new));
    if (*is_new) {
        array_push(self->scope, &self->created, scope_strdup(self->scope, path));
        TRY(scope_charge(ctx, self->scope, strlen(path) + PATH_EXTRA_BYTES));
    }
done:
    return st;
}

static void remove_created(void *arg)
{
    CopyPartitions *self = arg;

    while (self->created.count)
        path_remove(self->created.data[--self->created.count]);
}

static const char *file_suffix(Scope *scope, const CopyOptions *options)
{
    static const char *const formats[] = {
        [COPY_TEXT] = "txt", [COPY_CSV] = "csv", [COPY_PARQUET] = "parquet", [COPY_JSON] = "json"};

    if (options->format == COPY_PARQUET || options->compression == COMPRESSION_NONE)
        return formats[options->format];
    return scope_printf(scope, "%s.%s", formats[options->format],
                        options->compression == COMPRESSION_GZIP ? "gz" : "zst");
}

static void release_file(void *arg)
{
    CopyOut *out = arg;

    file_close(out->file);
    strbuf_free(&out->buffer);
}

static Status open_file(Ctx *ctx, CopyPartitions *self, Partition *partition)
{
    Status st = OK;
    Scope *scope = partition->scope = scope_open(self->files, "partition file");
    CopyOut *out = partition->out = scope_new(scope, CopyOut);
    const char *suffix = file_suffix(scope, &self->whole->options), *path = NULL;
    Str directory = partition->directory;
    bool is_new = false;

    *out = (CopyOut){.io = self->whole->io,
                     .options = self->whole->options,
                     .columns = self->written,
                     .columns_count = self->written_count};
    scope_defer(scope, release_file, out);
    for (size_t end = 1; end <= directory.len && partition->next_number == 0; end++) {
        if (end == directory.len || directory.ptr[end] == '/')
            TRY(create(ctx, self,
                       scope_printf(scope, "%s%.*s", self->root.path, (int)end, directory.ptr),
                       true, &is_new));
    }
    do {
        path = scope_printf(scope, "%s%s/data_%u.%s", self->root.path, directory.ptr,
                            partition->next_number++, suffix);
        TRY(create(ctx, self, path, false, &is_new));
    } while (!is_new);
    out->path = str_from(path);
    TRY(file_open(ctx, files_os(), path, FILE_WRITE | FILE_EXTERNAL, &out->file));
    TRY(copy_out_begin(ctx, scope, out));
    array_push(self->scope, &self->open, partition);
done:
    return st;
}

static Status close_file(Ctx *ctx, CopyPartitions *self, Partition *partition)
{
    Status st = copy_out_end(ctx, partition->out);
    uint32_t at = 0;

    while (self->open.data[at] != partition)
        at++;
    self->open.data[at] = self->open.data[--self->open.count];
    scope_close(partition->scope);
    partition->scope = NULL;
    return st;
}

static bool is_crowded(const CopyPartitions *self)
{
    return self->open.count >= OPEN_FILES_MAX || scope_data_bytes(self->files) > self->bytes_max;
}

static Status close_idle_files(Ctx *ctx, CopyPartitions *self)
{
    Status st = OK;

    for (uint32_t i = self->open.count; i-- > 0;) {
        if (self->open.data[i]->first == NULL)
            TRY(close_file(ctx, self, self->open.data[i]));
    }
done:
    return st;
}

static Status write_held(Ctx *ctx, CopyPartitions *self, bool is_last)
{
    Status st = OK;
    Scope *scratch = scope_open(self->held, "partition rows");
    Batch rows;

    for (uint32_t i = 0; i < self->pending.count; i++) {
        Partition *partition = self->pending.data[i];

        if (partition->scope == NULL)
            TRY(open_file(ctx, self, partition));
        for (const Piece *piece = partition->first; piece; piece = piece->next) {
            TRY(ctx_check_cancel(ctx));
            scope_reset(scratch);
            batch_slice(&rows, scratch, piece->batch, piece->rows, piece->count);
            TRY(copy_out_batch(partition->out, ctx, &rows));
        }
        if (is_crowded(self)) /* with sorted input, the idle ones are complete */
            TRY(close_idle_files(ctx, self));
        if (is_last || is_crowded(self))
            TRY(close_file(ctx, self, partition));
    }
    for (; self->pending.count; self->pending.count--)
        array_last(&self->pending)->first = array_last(&self->pending)->last = NULL;
    scope_reset(self->held);
done:
    return st;
}

// --- rows ---------------------------------------------------------------------------------------

static Status find_partition(Ctx *ctx, CopyPartitions *self, const Batch *batch, uint32_t row,
                             Partition **out)
{
    Status st = OK;

    strbuf_clear(&self->directory);
    for (uint32_t i = 0; i < self->keys_count; i++) {
        Datum key = datum_from_vector(&batch->columns[self->key_at[i]], row);

        strbuf_clear(&self->value);
        if (!key.is_null && key.type.oid == OID_BOOL)
            strbuf_append_c(&self->value, key.boolean ? "true" : "false");
        else if (!key.is_null)
            type_output_datum(&self->value, &key, &self->io);
        partition_append_directory(&self->directory, self->whole->columns[self->key_at[i]].name,
                                   key.is_null ? (Str){0} : str_from(strbuf_c(&self->value)));
    }
    *out = strmap_get(self->partitions, strbuf_str(&self->directory));
    if (*out)
        return OK;
    TRY(scope_charge(ctx, self->scope, sizeof(Partition) + self->directory.len + PATH_EXTRA_BYTES));
    *out = scope_new(self->scope, Partition);
    (*out)->directory = str_from(scope_strdup(self->scope, strbuf_c(&self->directory)));
    strmap_put(self->partitions, (*out)->directory, *out);
done:
    return st;
}

static Piece *piece_of(CopyPartitions *self, Partition *partition, const Batch *batch)
{
    if (partition->last && partition->last->batch == batch)
        return partition->last;
    Piece *piece = scope_new(self->held, Piece);

    piece->batch = batch;
    if (partition->last) {
        partition->last->next = piece;
    } else {
        partition->first = piece;
        array_push(self->scope, &self->pending, partition);
    }
    return partition->last = piece;
}

Status copy_partitions_add(Ctx *ctx, CopyPartitions *self, const Batch *batch)
{
    Status st = OK;
    uint32_t count = batch->rows_count;
    Batch *copy = scope_new(self->held, Batch);
    Piece **pieces = scope_new_array(self->held, Piece *, count + 1);
    uint32_t *rows = scope_new_array(self->held, uint32_t, count + 1);

    *copy = (Batch){count, self->written_count,
                    scope_new_array(self->held, Vector, self->written_count)};
    for (uint32_t i = 0; i < self->written_count; i++)
        TRY(vector_copy_flat(ctx, self->held, &batch->columns[self->written_at[i]], count, true,
                             &copy->columns[i]));
    for (uint32_t row = 0; row < count; row++) {
        Partition *partition;

        TRY(find_partition(ctx, self, batch, row, &partition));
        pieces[row] = piece_of(self, partition, copy);
        pieces[row]->count++;
    }
    for (uint32_t row = 0; row < count; row++) {
        Piece *piece = pieces[row];

        if (piece->rows == NULL) {
            piece->rows = rows;
            rows += piece->count;
        }
        piece->rows[piece->filled++] = row;
    }
    self->whole->rows += count;
    if (scope_held_bytes(self->held) > self->bytes_max)
        TRY(write_held(ctx, self, false));
done:
    return st;
}

// --- beginning and end --------------------------------------------------------------------------

static Status find_key(Ctx *ctx, const CopyPartitions *self, Str name, uint32_t *out)
{
    uint32_t found = 0;

    for (uint32_t i = 0; i < self->whole->columns_count; i++) {
        if (str_equal(self->whole->columns[i].name, name)) {
            *out = i;
            found++;
        }
    }
    if (found == 1)
        return OK;
    return error_raise(ctx, found ? E_AMBIGUOUS_COLUMN : E_UNDEFINED_COLUMN,
                       "PARTITION_BY column \"%.*s\" is %s", (int)name.len, name.ptr,
                       found ? "ambiguous" : "not among those that are copied");
}

static Status choose_columns(Ctx *ctx, CopyPartitions *self)
{
    Status st = OK;
    const CopyOut *whole = self->whole;
    const AstNames *keys = &whole->options.partition_by;
    bool *is_key = scope_new_array(self->scope, bool, whole->columns_count + 1);

    self->keys_count = keys->count;
    self->key_at = scope_new_array(self->scope, uint32_t, keys->count);
    for (uint32_t i = 0; i < keys->count; i++) {
        TRY(find_key(ctx, self, keys->items[i], &self->key_at[i]));
        if (is_key[self->key_at[i]])
            FAIL(ctx, E_DUPLICATE_COLUMN, "column \"%.*s\" specified more than once",
                 (int)keys->items[i].len, keys->items[i].ptr);
        is_key[self->key_at[i]] = true;
    }
    self->written_at = scope_new_array(self->scope, uint32_t, whole->columns_count);
    self->written = scope_new_array(self->scope, RowField, whole->columns_count);
    for (uint32_t i = 0; i < whole->columns_count; i++) {
        if (is_key[i] && !whole->options.writes_partition_columns)
            continue;
        self->written[self->written_count] = whole->columns[i];
        self->written_at[self->written_count++] = i;
    }
    if (self->written_count == 0) {
        st = error_raise(ctx, E_INVALID_PARAMETER_VALUE, "PARTITION_BY leaves no column to write");
        error_hint(ctx, "Add the option WRITE_PARTITION_COLUMNS.");
    }
done:
    return st;
}

static Status open_root(Ctx *ctx, CopyPartitions *self)
{
    Status st = OK;
    bool is_new;
    char **names;
    uint32_t count;

    TRY(create(ctx, self, self->root.path, true, &is_new));
    TRY(files_list(ctx, self->held, files_os(), self->root.path, &names, &count));
    if (count && !self->whole->options.appends) {
        st = error_raise(ctx, E_DUPLICATE_FILE, "directory \"%s\" is not empty", self->root.path);
        error_hint(ctx, "Use the option APPEND to add files to it.");
    }
done:
    return st;
}

Status copy_partitions_begin(Ctx *ctx, Scope *scope, CopyOut *whole, CopyDirectory directory,
                             CopyPartitions **out)
{
    Status st = OK;
    CopyPartitions *self = *out = scope_new(scope, CopyPartitions);

    *self = (CopyPartitions){
        .scope = scope,
        .held = scope_open(scope, "held rows"),
        .files = scope_open(scope, "partition files"),
        .whole = whole,
        .root = directory,
        .bytes_max = MIN(MAX(directory.work_mem / 2, BUFFER_BYTES_MIN), BUFFER_BYTES_MAX),
        .io = *whole->io,
        .partitions = strmap_new(scope)};
    self->io.date_style = DATE_STYLE_ISO;
    self->io.float_shorter = 0;
    strbuf_init_in(&self->directory, scope);
    strbuf_init_in(&self->value, scope);
    scope_defer(scope, remove_created, self);
    TRY(choose_columns(ctx, self));
    TRY(open_root(ctx, self));
done:
    return st;
}

Status copy_partitions_end(Ctx *ctx, CopyPartitions *self)
{
    Status st = OK;

    TRY(write_held(ctx, self, true));
    TRY(close_idle_files(ctx, self));
    self->created.count = 0;
done:
    return st;
}
