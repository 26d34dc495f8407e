// SPDX-License-Identifier: Apache-2.0
//
// Version 1 has one object for a transaction, with an array for each property of the columns.
// Version 2 has one object for each change, with an object for each column. The messages come from
// pgoutput.c, but their tuples come from the journal unchecked. See wal2json.h.
#include "features/stream/wal2json.h"

#include "base/map.h"
#include "base/network_bytes.h"
#include "catalog/stream/publication.h"
#include "features/stream/message.h"
#include "features/stream/wal2json_options.h"
#include "func/quote.h"
#include "types/datetime.h"
#include "types/json.h"
#include "types/public_oid.h"
#include "types/scalar/lsn.h"

#define MESSAGE_BYTES_MAX ((size_t)1 << 30)

typedef struct Field {
    Str name;
    SqlType type; /* with its public oid */
    const char *type_name;
    bool is_identity, is_optional, in_primary_key;
    Str value; /* of the tuple that was read last; no pointer: NULL */
} Field;

typedef struct Described {
    Scope *scope;
    Str schema, name;
    bool has_identity, has_primary_key;
    uint32_t count;
    Field *fields;
} Described;

typedef enum Subset { SUBSET_ALL, SUBSET_IDENTITY, SUBSET_PRIMARY_KEY } Subset;
typedef enum Property {
    PROPERTY_NAME,
    PROPERTY_TYPE,
    PROPERTY_OID,
    PROPERTY_VALUE,
    PROPERTY_OPTIONAL
} Property;

struct Wal2json {
    Scope *scope, *scratch;
    JsonOptions options;
    U64Map *tables; /* oid -> Described */
    const Catalog *catalog;
    StreamMessage source; /* that is being translated */
    int64_t commit_us;
    uint64_t end_lsn;
    bool has_changes;
    StrBuf text, out;
    size_t charged_bytes;
};

Status wal2json_open(Ctx *ctx, Scope *scope, const AstSenderCommand *options, Wal2json **out)
{
    Wal2json *self = *out = scope_new(scope, Wal2json);

    *self = (Wal2json){
        .scope = scope, .scratch = scope_open(scope, "change"), .tables = u64map_new(scope)};
    strbuf_init_in(&self->text, scope);
    strbuf_init_in(&self->out, scope);
    return json_options_read(ctx, scope, options, &self->options);
}

// --- tables -------------------------------------------------------------------------------------

bool wal2json_selects(const void *self, Str schema, Str name)
{
    return json_options_select(&((const Wal2json *)self)->options, schema, name);
}

static const char *name_of_type(const Wal2json *self, Scope *scope, SqlType type)
{
    const Object *own = type.oid >= OID_USER_MIN ? catalog_by_oid(self->catalog, type.oid) : NULL;
    const TypeInfo *info = type_info(type.oid = type_own_oid(type.oid));

    if (own == NULL && info && !self->options.has_typmod && !self->options.is_version_2)
        return info->name;
    if (own == NULL)
        return type_format(scope, type);
    if (!self->options.has_typmod && !self->options.is_version_2)
        return str_to_c(scope, own->name);
    StrBuf name = {0};

    if (own->schema != OID_SCHEMA_PUBLIC) {
        sql_quote_identifier(&name, catalog_by_oid(self->catalog, own->schema)->name);
        strbuf_append_char(&name, '.');
    }
    sql_quote_identifier(&name, own->name);
    const char *result = str_to_c(scope, strbuf_str(&name));

    strbuf_free(&name);
    return result;
}

/* The journal has no constraints, so these are the present ones. `table` may be NULL. */
static void add_constraints(const Table *table, Field *field)
{
    field->is_optional = true;
    for (uint32_t i = 0; table && i < table->columns_count; i++) {
        if (!str_equal(table->columns[i].name, field->name))
            continue;
        field->is_optional = !table->columns[i].not_null;
        for (uint32_t k = 0; k < table->indexes_count; k++) {
            const Index *index = table->indexes[k];
            for (uint32_t c = 0; index->primary && c < index->columns_count; c++)
                field->in_primary_key |= index->columns[c].column == table->columns[i].id;
        }
    }
}

static void describe(Wal2json *self, ByteReader *in)
{
    Oid oid = (Oid)network_take_uint(in, 4);
    const Object *object = catalog_by_oid(self->catalog, oid);
    const Described *old = u64map_get(self->tables, oid);
    Scope *scope = scope_open(self->scope, "table");
    Described *table = scope_new(scope, Described);

    if (old)
        scope_close(old->scope);
    table->scope = scope;
    table->schema = str_copy(scope, network_take_text(in));
    table->name = str_copy(scope, network_take_text(in));
    table->has_identity = bytes_take_u8(in) == 'f';
    table->count = (uint32_t)network_take_uint(in, 2);
    table->fields = scope_new_array(scope, Field, table->count + 1);
    for (Field *field = table->fields; field < table->fields + table->count; field++) {
        field->is_identity = bytes_take_u8(in);
        field->name = str_copy(scope, network_take_text(in));
        field->type.oid = (Oid)network_take_uint(in, 4);
        field->type.typmod = (int32_t)network_take_uint(in, 4);
        field->type_name = name_of_type(self, scope, field->type);
        add_constraints(object && object->kind == OBJECT_TABLE ? (const Table *)object : NULL,
                        field);
        table->has_identity |= field->is_identity;
        table->has_primary_key |= field->in_primary_key;
    }
    u64map_put(self->tables, oid, table);
}

/* Reads the tuple of that type, if it comes next. */
static bool take_tuple(ByteReader *in, const char *types, const Described *table)
{
    if (in->rest.len == 0 || *in->rest.ptr == '\0' || !strchr(types, *in->rest.ptr))
        return false;
    bytes_take_u8(in);
    in->bad |= network_take_uint(in, 2) != table->count;
    for (uint32_t i = 0; i < table->count; i++)
        table->fields[i].value =
            bytes_take_u8(in) == 't' ? bytes_take(in, network_take_uint(in, 4)) : (Str){0};
    return true;
}

// --- JSON ---------------------------------------------------------------------------------------

static void put_separator(StrBuf *out)
{
    if (out->len && out->ptr[out->len - 1] != '{' && out->ptr[out->len - 1] != '[')
        strbuf_append_char(out, ',');
}

static StrBuf *put_key(Wal2json *self, const char *prefix, const char *key)
{
    put_separator(&self->text);
    strbuf_printf(&self->text, "\"%s%s\":", prefix, key);
    return &self->text;
}

static void put_value(Wal2json *self, const Field *field)
{
    Oid type = field->type.oid;
    Str value = field->value;
    bool is_number = !self->options.quotes_numbers &&
                     (type == OID_INT2 || type == OID_INT4 || type == OID_INT8 || type == OID_OID ||
                      type == OID_FLOAT4 || type == OID_FLOAT8 || type == OID_NUMERIC);

    if (value.ptr == NULL || (is_number && (str_is(value, "NaN") || str_is(value, "Infinity") ||
                                            str_is(value, "-Infinity"))))
        strbuf_append_c(&self->text, "null");
    else if (is_number)
        strbuf_append_str(&self->text, value);
    else if (type == OID_BOOL)
        strbuf_append_c(&self->text, str_is(value, "t") ? "true" : "false");
    else if (type == OID_BYTEA && value.len >= 2) /* without its prefix */
        json_append_string(&self->text, str_make(value.ptr + 2, value.len - 2));
    else
        json_append_string(&self->text, value);
}

static void put_property(Wal2json *self, const Field *field, Property property)
{
    switch (property) {
    case PROPERTY_NAME: json_append_string(&self->text, field->name); break;
    case PROPERTY_TYPE: json_append_string(&self->text, str_from(field->type_name)); break;
    case PROPERTY_OID: strbuf_printf(&self->text, "%u", field->type.oid); break;
    case PROPERTY_VALUE: put_value(self, field); break;
    case PROPERTY_OPTIONAL: strbuf_append_c(&self->text, field->is_optional ? "true" : "false");
    }
}

static bool has_property(const JsonOptions *options, Subset subset, Property property)
{
    switch (property) {
    case PROPERTY_TYPE: return options->has_types;
    case PROPERTY_OID:
        return options->has_type_oids && (options->is_version_2 || subset != SUBSET_PRIMARY_KEY);
    case PROPERTY_VALUE: return subset != SUBSET_PRIMARY_KEY;
    case PROPERTY_OPTIONAL: return options->has_not_null && subset == SUBSET_ALL;
    default: return true;
    }
}

static bool is_in(const Wal2json *self, const Field *field, Subset subset)
{
    if (subset == SUBSET_IDENTITY)
        return field->is_identity && (field->value.ptr || self->options.is_version_2);
    return subset == SUBSET_ALL || field->in_primary_key;
}

static void put_arrays(Wal2json *self, const Described *table, Subset subset)
{
    static const char *const objects[] = {NULL, "oldkeys", "pk"}, *const prefixes[] = {"column",
                                                                                       "key", "pk"};
    static const char *const keys[] = {"names", "types", "typeoids", "values", "optionals"};

    if (objects[subset])
        strbuf_append_char(put_key(self, "", objects[subset]), '{');
    for (Property property = PROPERTY_NAME; property <= PROPERTY_OPTIONAL; property++) {
        if (!has_property(&self->options, subset, property))
            continue;
        strbuf_append_char(put_key(self, prefixes[subset], keys[property]), '[');
        for (const Field *field = table->fields; field < table->fields + table->count; field++) {
            if (!is_in(self, field, subset))
                continue;
            put_separator(&self->text);
            put_property(self, field, property);
        }
        strbuf_append_char(&self->text, ']');
    }
    if (objects[subset])
        strbuf_append_char(&self->text, '}');
}

static void put_objects(Wal2json *self, const Described *table, Subset subset)
{
    static const char *const arrays[] = {"columns", "identity", "pk"};
    static const char *const keys[] = {"name", "type", "typeoid", "value", "optional"};

    strbuf_append_char(put_key(self, "", arrays[subset]), '[');
    for (const Field *field = table->fields; field < table->fields + table->count; field++) {
        if (!is_in(self, field, subset))
            continue;
        put_separator(&self->text);
        strbuf_append_char(&self->text, '{');
        for (Property property = PROPERTY_NAME; property <= PROPERTY_OPTIONAL; property++) {
            if (!has_property(&self->options, subset, property))
                continue;
            put_key(self, "", keys[property]);
            put_property(self, field, property);
        }
        strbuf_append_char(&self->text, '}');
    }
    strbuf_append_char(&self->text, ']');
}

static void put_columns(Wal2json *self, const Described *table, Subset subset)
{
    (self->options.is_version_2 ? put_objects : put_arrays)(self, table, subset);
}

// --- messages -----------------------------------------------------------------------------------

static void send(Wal2json *self)
{
    StreamMessage message = self->source;

    message.bytes = strbuf_str(&self->text);
    stream_message_put(&self->out, message);
    strbuf_clear(&self->text);
}

static void put_lsn(Wal2json *self, const char *key, uint64_t lsn)
{
    if (self->options.has_lsn)
        strbuf_printf(put_key(self, "", key), "\"%s\"", lsn_text(self->scratch, lsn));
}

static void put_transaction(Wal2json *self)
{
    if (self->options.has_xids)
        strbuf_printf(put_key(self, "", "xid"), "%u", self->source.xid);
    if (!self->options.has_timestamp)
        return;
    strbuf_append_char(put_key(self, "", "timestamp"), '"');
    timestamptz_print(&self->text, self->commit_us, &(TypeIoContext){0});
    strbuf_append_char(&self->text, '"');
}

static void begin_action(Wal2json *self, char action, uint64_t lsn)
{
    strbuf_printf(&self->text, "{\"action\":\"%c\"", action);
    put_transaction(self);
    put_lsn(self, "lsn", lsn);
}

/* `action` is B or C. */
static void put_boundary(Wal2json *self, char action)
{
    if (!self->options.is_version_2 && action == 'B') {
        strbuf_append_char(&self->text, '{');
        put_transaction(self);
        put_lsn(self, "nextlsn", self->end_lsn);
        strbuf_append_char(put_key(self, "", "change"), '[');
        self->has_changes = false;
        if (!self->options.in_chunks)
            return;
    } else if (!self->options.is_version_2) {
        strbuf_append_c(&self->text, "]}");
    } else if (self->options.has_transaction) {
        begin_action(self, action, self->end_lsn - 1);
        put_lsn(self, "nextlsn", self->end_lsn);
        strbuf_append_char(&self->text, '}');
    }
    send(self);
}

static void begin_change(Wal2json *self, char action, const Described *table)
{
    if (self->options.is_version_2)
        begin_action(self, action, self->source.lsn);
    else
        strbuf_printf(&self->text, "%s{\"kind\":\"%s\"", self->has_changes ? "," : "",
                      action == 'I'   ? "insert"
                      : action == 'U' ? "update"
                                      : "delete");
    self->has_changes = true;
    if (self->options.has_schemas)
        json_append_string(put_key(self, "", "schema"), table->schema);
    json_append_string(put_key(self, "", "table"), table->name);
}

static void end_change(Wal2json *self)
{
    strbuf_append_char(&self->text, '}');
    if (self->options.is_version_2 || self->options.in_chunks)
        send(self);
}

/* An update that keeps its identity has no old tuple. Rows without an identity cannot be named. */
static void put_row(Wal2json *self, char action, ByteReader *in)
{
    const Described *table = u64map_get(self->tables, network_take_uint(in, 4));
    ChangeKind kind = action == 'I' ? CHANGE_INSERT : action == 'U' ? CHANGE_UPDATE : CHANGE_DELETE;
    ByteReader old = *in;

    ASSERT(table);
    if (!(self->options.kinds & kind) || (action != 'I' && !table->has_identity))
        return;
    begin_change(self, action, table);
    take_tuple(in, "KO", table);
    if (take_tuple(in, "N", table))
        put_columns(self, table, SUBSET_ALL);
    take_tuple(&old, "KO", table);
    if (action != 'I')
        put_columns(self, table, SUBSET_IDENTITY);
    if (self->options.has_primary_key && (table->has_primary_key || self->options.is_version_2))
        put_columns(self, table, SUBSET_PRIMARY_KEY);
    end_change(self);
}

static void put_truncate(Wal2json *self, ByteReader *in)
{
    uint64_t count = network_take_uint(in, 4);

    for (bytes_take_u8(in); count > 0 && (self->options.kinds & CHANGE_TRUNCATE); count--) {
        const Described *table = u64map_get(self->tables, network_take_uint(in, 4));

        ASSERT(table);
        begin_change(self, 'T', table);
        end_change(self);
    }
}

static Status translate(Ctx *ctx, Wal2json *self)
{
    ByteReader in = {.rest = self->source.bytes};
    char type = (char)bytes_take_u8(&in);

    if (type == 'B') {
        self->end_lsn = network_take_uint(&in, 8) + 1;
        self->commit_us = (int64_t)network_take_uint(&in, 8);
    }
    switch (type) {
    case 'B':
    case 'C': put_boundary(self, type); break;
    case 'R': describe(self, &in); break;
    case 'T': put_truncate(self, &in); break;
    case 'Y': break;
    default: put_row(self, type, &in);
    }
    if (in.bad)
        return error_raise(ctx, E_DATA_CORRUPTED, "an entry of the change journal cannot be read");
    if (self->text.len > MESSAGE_BYTES_MAX) {
        error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED,
                    "a transaction takes more than 1 GB as one JSON object");
        error_hint(ctx, "Use the option write-in-chunks, or format-version 2.");
        return E_PROGRAM_LIMIT_EXCEEDED;
    }
    return OK;
}

Status wal2json_translate(Ctx *ctx, Wal2json *self, const Catalog *catalog, StrBuf *messages)
{
    Status st = OK;

    self->catalog = catalog;
    strbuf_clear(&self->out);
    for (ByteReader in = {.rest = strbuf_str(messages)}; in.rest.len; scope_reset(self->scratch)) {
        self->source = stream_message_take(&in);
        TRY(translate(ctx, self));
    }
    size_t bytes = 3 * self->text.cap; /* it is copied twice */

    if (bytes > self->charged_bytes) {
        TRY(scope_charge(ctx, self->scope, bytes - self->charged_bytes));
        self->charged_bytes = bytes;
    }
    strbuf_clear(messages);
    strbuf_append_str(messages, strbuf_str(&self->out));
done:
    return st;
}
