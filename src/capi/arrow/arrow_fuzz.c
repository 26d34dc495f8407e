// SPDX-License-Identifier: Apache-2.0
//
// Arrow streams of any types and values into a table. Buffers are as large as an array's own length
// says, as the interface demands of a producer; all else may lie: formats, lengths of children,
// offsets that go backwards, counts of NULLs, indexes into dictionaries, views.
#include "dbaspot.h"
#include "dbaspot_arrow.h"

#include "base/memory.h"
#include "base/scope.h"

#define DEPTH_MAX   3
#define COLUMNS_MAX 3
#define DATA_BYTES  512

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

typedef struct Input {
    const uint8_t *at, *end;
    Scope *scope;
} Input;

static uint8_t take(Input *in)
{
    return in->at < in->end ? *in->at++ : 0;
}

/* Exactly that many bytes, so that reading beyond them is found out. */
static void *take_buffer(Input *in, size_t count)
{
    uint8_t *buffer = mem_alloc(count);

    scope_defer(in->scope, mem_free, buffer);
    for (size_t i = 0; i < count; i++)
        buffer[i] = take(in);
    return buffer;
}

static void release_schema(struct ArrowSchema *schema)
{
    schema->release = NULL;
}

static void release_array(struct ArrowArray *array)
{
    array->release = NULL;
}

/* Formats with the bytes that a value takes in the second buffer; 0: bits, -4 and -8: offsets. */
static const struct {
    const char *format;
    int bytes;
} formats[] = {
    {"n", 1},        {"b", 0},       {"c", 1},       {"C", 1},        {"s", 2},
    {"S", 2},        {"i", 4},       {"I", 4},       {"l", 8},        {"L", 8},
    {"e", 2},        {"f", 4},       {"g", 8},       {"z", -4},       {"Z", -8},
    {"vz", 16},      {"u", -4},      {"U", -8},      {"vu", 16},      {"tdD", 4},
    {"tdm", 8},      {"tts", 4},     {"ttm", 4},     {"ttu", 8},      {"ttn", 8},
    {"tDs", 8},      {"tDm", 8},     {"tDu", 8},     {"tDn", 8},      {"tiM", 4},
    {"tiD", 8},      {"tin", 16},    {"+l", -4},     {"+L", -8},      {"tss:", 8},
    {"tsm:UTC", 8},  {"tsu:", 8},    {"tsn:UTC", 8}, {"d:9,2,32", 4}, {"d:18,0,64", 8},
    {"d:38,10", 16}, {"d:5,-2", 16}, {"d:3,7", 16},  {"d:38,38", 16}, {"w:16", 16},
    {"w:3", 3},      {"w:0", 0},     {"+w:2", 0},    {"+w:0", 0},     {"+s", 1},
    {"", 1},         {"w:-1", 1},    {"d:0,0", 16},  {"d:99,0", 16},  {"+w:2147483647", 0},
};

/* Offsets within the data, mostly ascending. */
static void *take_offsets(Input *in, int64_t rows, int width)
{
    char *buffer = take_buffer(in, (size_t)(rows + 1) * (size_t)width);
    int64_t last = 0;

    for (int64_t i = 0; i <= rows; i++) {
        last = (last + (int8_t)buffer[i * width] % 16 + 4) & (DATA_BYTES - 1);
        memcpy(buffer + i * width, &last, (size_t)width);
    }
    return buffer;
}

static void make_column(Input *in, int depth, struct ArrowSchema *field, struct ArrowArray *array);

static void make_child(Input *in, int depth, struct ArrowSchema *field, struct ArrowArray *array)
{
    field->children = scope_new_array(in->scope, struct ArrowSchema *, 1);
    array->children = scope_new_array(in->scope, struct ArrowArray *, 1);
    field->children[0] = scope_new(in->scope, struct ArrowSchema);
    array->children[0] = scope_new(in->scope, struct ArrowArray);
    field->n_children = array->n_children = 1;
    make_column(in, depth + 1, field->children[0], array->children[0]);
}

static void fill_buffers(Input *in, int bytes, struct ArrowArray *array)
{
    int64_t rows = array->length + array->offset;
    const void **buffers = scope_new_array(in->scope, const void *, 4);
    int64_t *sizes = take_buffer(in, sizeof *sizes);

    *sizes = DATA_BYTES;
    array->buffers = buffers;
    array->n_buffers = 4;
    buffers[0] = array->null_count ? take_buffer(in, (size_t)rows / 8 + 1) : NULL;
    buffers[1] = bytes < 0 ? take_offsets(in, rows, -bytes)
                           : take_buffer(in, (size_t)(bytes ? rows * bytes : rows / 8 + 1));
    buffers[2] = take_buffer(in, DATA_BYTES);
    buffers[3] = sizes;
}

static void make_column(Input *in, int depth, struct ArrowSchema *field, struct ArrowArray *array)
{
    uint8_t kind = take(in), flags = take(in);
    size_t at = kind % ARRAY_COUNT(formats);

    *field = (struct ArrowSchema){.format = formats[at].format, .release = release_schema};
    *array = (struct ArrowArray){.release = release_array};
    field->name = "a";
    array->length = take(in) % 40;
    array->offset = flags & 1 ? take(in) % 10 : 0;
    array->null_count = flags & 2 ? (int8_t)take(in) : 0;
    fill_buffers(in, formats[at].bytes, array);
    if (depth < DEPTH_MAX && formats[at].format[0] == '+')
        make_child(in, depth, field, array);
    if (depth < DEPTH_MAX && flags & 4) {
        field->dictionary = scope_new(in->scope, struct ArrowSchema);
        array->dictionary = scope_new(in->scope, struct ArrowArray);
        make_column(in, depth + 1, field->dictionary, array->dictionary);
    }
}

typedef struct Stream {
    struct ArrowSchema schema;
    struct ArrowArray array;
} Stream;

static int get_schema(struct ArrowArrayStream *self, struct ArrowSchema *out)
{
    *out = ((Stream *)self->private_data)->schema;
    return 0;
}

/* One batch, then the end. */
static int get_next(struct ArrowArrayStream *self, struct ArrowArray *out)
{
    Stream *stream = self->private_data;

    *out = stream->array;
    stream->array.release = NULL;
    return 0;
}

static const char *get_last_error(struct ArrowArrayStream *self UNUSED)
{
    return NULL;
}

static void release_stream(struct ArrowArrayStream *self)
{
    self->release = NULL;
}

static void make_stream(Input *in, Stream *out)
{
    static const char *const names[COLUMNS_MAX] = {"a", "b", "c"};
    int64_t columns = 1 + take(in) % COLUMNS_MAX;

    out->schema = (struct ArrowSchema){.format = "+s", .release = release_schema};
    out->array = (struct ArrowArray){.release = release_array, .length = take(in) % 40};
    out->schema.n_children = out->array.n_children = columns;
    out->schema.children = scope_new_array(in->scope, struct ArrowSchema *, columns);
    out->array.children = scope_new_array(in->scope, struct ArrowArray *, columns);
    for (int64_t i = 0; i < columns; i++) {
        out->schema.children[i] = scope_new(in->scope, struct ArrowSchema);
        out->array.children[i] = scope_new(in->scope, struct ArrowArray);
        make_column(in, 0, out->schema.children[i], out->array.children[i]);
        out->schema.children[i]->name = take(in) == 255 ? NULL : names[i];
    }
}

static void run(dbaspot_conn *conn, const char *sql)
{
    int code = dbaspot_query(conn, sql, NULL);
    ASSERT(code == DBASPOT_OK && "the connection does not go on");
}

static dbaspot_conn *open_database(void)
{
    static const dbaspot_setting settings[] = {{"threads", "1"}, {"memory_limit", "256MB"}};
    dbaspot_db *db;
    dbaspot_conn *conn;
    int code = dbaspot_open_with(":memory:", settings, ARRAY_COUNT(settings), &db);

    ASSERT(code == DBASPOT_OK);
    code = dbaspot_connect(db, &conn);
    ASSERT(code == DBASPOT_OK);
    run(conn, "CREATE TABLE strings (a text, b text, c text);"
              "CREATE TABLE numbers (a numeric, b int, c float8)");
    return conn;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    static dbaspot_conn *conn;
    Input in = {bytes, bytes + count, scope_open(NULL, "fuzz")};
    Stream stream;
    struct ArrowArrayStream face = {.get_schema = get_schema,
                                    .get_next = get_next,
                                    .get_last_error = get_last_error,
                                    .release = release_stream,
                                    .private_data = &stream};
    uint64_t rows;

    if (conn == NULL)
        conn = open_database();
    const char *table = take(&in) & 1 ? "numbers" : "strings";
    make_stream(&in, &stream);
    int64_t length = stream.array.length;
    run(conn, "BEGIN");
    if (dbaspot_ingest(conn, NULL, table, &face, &rows) == DBASPOT_OK) {
        ASSERT(rows == (uint64_t)length);
        run(conn, "SELECT * FROM strings; SELECT * FROM numbers");
    }
    run(conn, "ROLLBACK");
    scope_close(in.scope);
    return 0;
}
