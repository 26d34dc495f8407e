// SPDX-License-Identifier: Apache-2.0
//
// What the publications make of a shape is worked out once and cached. Row filters of several
// publications are combined with OR, as in PostgreSQL. See pgoutput.h.
#include "features/stream/pgoutput.h"

#include "base/map.h"
#include "base/network_bytes.h"
#include "catalog/external/external.h"
#include "catalog/security/policy.h"
#include "catalog/stream/origin.h"
#include "features/stream/message.h"
#include "foreign/foreign.h"
#include "monitor/activity.h"
#include "sql/ident.h"
#include "types/public_oid.h"

#define SHAPES_MAX 4096u

/* A shape as this output publishes it. */
typedef struct Target {
    Shape shape;
    const ShapeMembership *as;
    uint8_t kinds, unfiltered_kinds;
    ARRAY(uint8_t) filter_kinds; /* for each filter of the shape, the kinds that it selects */
    uint32_t columns_count;
} Target;

struct Output {
    Scope *cache;
    StrMap *publications, *targets;
    U64Map *described; /* table oid -> the Target of its last Relation message */
    StrBuf *out;
    size_t start;     /* of the message that is being written */
    Timestamp ts;     /* of the transaction whose Begin was sent; 0: none */
    uint64_t lsn;     /* of the change at hand */
    StrBuf truncated; /* the oids of a Truncate message that may still grow */
    char truncate_options;
    uint64_t avoided_lsn;
    const Catalog *catalog; /* of the present step */
    Oid role;
    TableFilter selects; /* may be NULL */
    const void *selects_arg;
    OriginChoice origins;
    bool sends_origins; /* the option dbaspot_origins */
    Str origin;         /* of the entry at hand */
    StrBuf sent_origin; /* the last one in the open transaction */
};

static void clear_cache(Output *self)
{
    scope_reset(self->cache);
    self->targets = strmap_new(self->cache);
    self->described = u64map_new(self->cache);
}

Status pgoutput_open(Ctx *ctx, Scope *scope, const Catalog *catalog,
                     const AstSenderCommand *options, StrBuf *messages, Output **out)
{
    Status st = OK;
    Output *self = *out = scope_new(scope, Output);
    Str version = STR(""), list = STR(""), name;

    *self = (Output){
        .cache = scope_open(scope, "shapes"), .publications = strmap_new(scope), .out = messages};
    strbuf_init_in(&self->truncated, scope);
    strbuf_init_in(&self->sent_origin, scope);
    clear_cache(self);
    for (uint32_t i = 0; i < options->options_count; i++) {
        AstSenderOption option = options->options[i];
        if (str_is(option.name, "proto_version"))
            version = option.value;
        else if (str_is(option.name, "publication_names"))
            list = option.value;
        else if (str_is(option.name, "origin"))
            TRY(origin_parse_choice(ctx, option.value, &self->origins));
        else if (str_is(option.name, "dbaspot_origins"))
            self->sends_origins = str_is(option.value, "on");
        else if (str_is(option.name, "two_phase") && !str_is(option.value, "off") &&
                 !str_is(option.value, "false"))
            FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "two-phase decoding is not supported");
        else if (!foreign_lists_option("binary, messages, streaming, two_phase",
                                       str_to_c(scope, option.name)))
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "unrecognized pgoutput option: %s",
                 str_to_c(scope, option.name));
    }
    if (version.len != 1 || *version.ptr < '1' || *version.ptr > '3')
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "proto_version must be 1, 2 or 3");
    while (ident_next(scope, &list, &name)) {
        if (catalog && !catalog_global(catalog, OBJECT_PUBLICATION, name))
            FAIL(ctx, E_UNDEFINED_OBJECT, "publication \"%s\" does not exist",
                 str_to_c(scope, name));
        strmap_put(self->publications, str_copy(scope, name), self);
    }
    if (strmap_count(self->publications) == 0)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "publication_names parameter missing");
done:
    return st;
}

void pgoutput_set_reader(Output *self, const Catalog *catalog, Oid role)
{
    self->catalog = catalog;
    self->role = role;
}

void pgoutput_filter(Output *self, TableFilter selects, const void *arg)
{
    self->selects = selects;
    self->selects_arg = arg;
}

void pgoutput_avoid(Output *self, uint64_t lsn)
{
    self->avoided_lsn = lsn;
}

static Status damaged(Ctx *ctx)
{
    error_raise(ctx, E_DATA_CORRUPTED, "an entry of the change journal cannot be read");
    return E_DATA_CORRUPTED;
}

static bool has_column(const Target *target, uint32_t at)
{
    return target->as->columns.len == 0 || target->as->columns.ptr[at] == '1';
}

/* The topmost ancestor that any of the publications uses is the table's name. */
static Status add_target(Ctx *ctx, Output *self, Str shape, Target **out)
{
    Status st = OK;

    if (strmap_count(self->targets) == SHAPES_MAX)
        clear_cache(self);
    Target *target = *out = scope_new(self->cache, Target);
    shape = str_copy(self->cache, shape);
    if (!shape_decode(self->cache, shape, &target->shape))
        return damaged(ctx);
    for (uint32_t i = 0; i < target->shape.memberships.count; i++) {
        const ShapeMembership *membership = &target->shape.memberships.data[i];
        if (strmap_get(self->publications, membership->publication) &&
            (!target->as || membership->depth > target->as->depth))
            target->as = membership;
    }
    if (target->as && self->selects &&
        !self->selects(self->selects_arg, target->as->schema, target->as->name))
        target->as = NULL;
    for (uint32_t i = 0; target->as && i < target->shape.memberships.count; i++) {
        const ShapeMembership *membership = &target->shape.memberships.data[i];
        uint8_t kinds = strmap_get(self->publications, membership->publication) &&
                                membership->depth == target->as->depth
                            ? membership->kinds
                            : 0;
        if (kinds && !str_equal(membership->columns, target->as->columns))
            FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
                 "cannot use different column lists for table \"%s.%s\" in different publications",
                 membership->schema.ptr, membership->name.ptr);
        target->kinds |= membership->depth ? kinds & ~CHANGE_TRUNCATE : kinds;
        if (membership->has_filter)
            array_push(self->cache, &target->filter_kinds, kinds);
        else
            target->unfiltered_kinds |= kinds;
    }
    for (uint32_t i = 0; target->as && i < target->shape.columns.count; i++)
        target->columns_count += has_column(target, i);
    strmap_put(self->targets, shape, target);
done:
    return st;
}

// --- messages -----------------------------------------------------------------------------------

static void begin_message(Output *self, char type)
{
    stream_message_put(self->out,
                       (StreamMessage){.lsn = self->lsn - (self->lsn <= self->avoided_lsn),
                                       .xid = pgoutput_xid(self->ts),
                                       .is_last = type == 'C'});
    self->start = self->out->len;
    strbuf_append_char(self->out, type);
}

static void end_message(const Output *self)
{
    uint32_t length = (uint32_t)(self->out->len - self->start);

    memcpy(self->out->ptr + self->start - sizeof length, &length, sizeof length);
}

static void put_commit_time(const Output *self)
{
    network_put_uint(self->out, (self->ts >> TIMESTAMP_COUNTER_BITS) - EPOCH_2000_US, 8);
}

static void begin_named(Output *self, char type, Oid oid, Str schema, Str name)
{
    begin_message(self, type);
    network_put_uint(self->out, oid, 4);
    network_put_text(self->out, schema);
    network_put_text(self->out, name);
}

static void describe(Output *self, Target *target)
{
    const ShapeColumn *columns = target->shape.columns.data;

    for (uint32_t i = 0; i < target->shape.columns.count; i++) {
        if (!has_column(target, i) || columns[i].type_name.len == 0)
            continue;
        begin_named(self, 'Y', columns[i].type.oid, columns[i].type_schema, columns[i].type_name);
        end_message(self);
    }
    begin_named(self, 'R', target->as->table, target->as->schema, target->as->name);
    strbuf_append_char(self->out, target->shape.identity);
    network_put_uint(self->out, target->columns_count, 2);
    for (uint32_t i = 0; i < target->shape.columns.count; i++) {
        if (!has_column(target, i))
            continue;
        bytes_put_u8(self->out, columns[i].is_identity);
        network_put_text(self->out, columns[i].name);
        network_put_uint(self->out, type_public_oid(columns[i].type.oid), 4);
        network_put_uint(self->out, (uint32_t)columns[i].type.typmod, 4);
    }
    end_message(self);
    u64map_put(self->described, target->as->table, target);
}

/* Unlike PostgreSQL's Origin message, this one can come before any change of a transaction. */
static void put_origin(Output *self)
{
    if (!self->sends_origins || str_equal(self->origin, strbuf_str(&self->sent_origin)))
        return;
    begin_message(self, 'O');
    network_put_uint(self->out, 0, 8);
    network_put_text(self->out, self->origin);
    end_message(self);
    strbuf_clear(&self->sent_origin);
    strbuf_append_str(&self->sent_origin, self->origin);
}

/* What must precede a change. */
static void introduce(Output *self, Target *target, Timestamp ts)
{
    if (self->ts == 0) {
        self->ts = ts;
        strbuf_clear(&self->sent_origin);
        begin_message(self, 'B');
        network_put_uint(self->out, ts - 1, 8);
        put_commit_time(self);
        network_put_uint(self->out, pgoutput_xid(ts), 4);
        end_message(self);
    }
    ASSERT(self->ts == ts);
    put_origin(self);
    if (u64map_get(self->described, target->as->table) != target)
        describe(self, target);
}

static void put_tuple(const Output *self, const Target *target, char type, Str tuple)
{
    ByteReader reader = {.rest = tuple};

    if (tuple.len)
        strbuf_append_char(self->out, type);
    if (tuple.len == 0 || target->as->columns.len == 0) {
        strbuf_append_str(self->out, tuple);
        return;
    }
    bytes_take(&reader, 2);
    network_put_uint(self->out, target->columns_count, 2);
    for (uint32_t i = 0; i < target->shape.columns.count; i++) {
        Str before = reader.rest;
        if (bytes_take_u8(&reader) == 't')
            bytes_take(&reader, network_take_uint(&reader, 4));
        if (has_column(target, i))
            strbuf_append(self->out, before.ptr, before.len - reader.rest.len);
    }
}

/* An update that enters or leaves the filter becomes an insert or a delete. */
static void put_row(Output *self, Target *target, ChangeKind kind, ByteReader *rows, Timestamp ts)
{
    int passes = target->unfiltered_kinds & kind ? FILTER_PASSES_NEW | FILTER_PASSES_OLD : 0;

    for (uint32_t i = 0; i < target->filter_kinds.count; i++) {
        uint8_t bits = bytes_take_u8(rows);
        passes |= target->filter_kinds.data[i] & kind ? bits : 0;
    }
    Str old = bytes_take_str(rows), new = bytes_take_str(rows);
    bool removes = kind != CHANGE_INSERT && (passes & FILTER_PASSES_OLD);
    bool adds = kind != CHANGE_DELETE && (passes & FILTER_PASSES_NEW);
    if (rows->bad || !(removes || adds))
        return;
    introduce(self, target, ts);
    begin_message(self, (char)(!removes ? 'I' : adds ? 'U' : 'D'));
    network_put_uint(self->out, target->as->table, 4);
    put_tuple(self, target, target->shape.identity == 'f' ? 'O' : 'K', removes ? old : STR(""));
    put_tuple(self, target, 'N', adds ? new : STR(""));
    end_message(self);
}

/* Tables with foreign keys between them must be truncated by one message. */
static void flush_truncate(Output *self)
{
    if (self->truncated.len == 0)
        return;
    begin_message(self, 'T');
    network_put_uint(self->out, self->truncated.len / sizeof(Oid), 4);
    strbuf_append_char(self->out, self->truncate_options);
    strbuf_append_str(self->out, strbuf_str(&self->truncated));
    end_message(self);
    strbuf_clear(&self->truncated);
}

static void add_truncated(Output *self, Oid table)
{
    for (ByteReader list = {.rest = strbuf_str(&self->truncated)}; list.rest.len;) {
        if (network_take_uint(&list, 4) == table)
            return;
    }
    network_put_uint(&self->truncated, table, 4);
}

Status pgoutput_entry(Ctx *ctx, Output *self, const ChangeEntry *entry, Timestamp ts,
                      uint64_t rows_after)
{
    Status st = OK;
    Target *target = strmap_get(self->targets, entry->shape);
    ByteReader rows = {.rest = entry->rows};
    bool truncates = entry->kind == CHANGE_TRUNCATE;
    char options = (char)(truncates ? bytes_take_u8(&rows) : 0);

    if (entry->origin.len && self->origins == ORIGIN_NONE)
        return OK;
    if (!target)
        TRY(add_target(ctx, self, entry->shape, &target));
    if (!(target->kinds & entry->kind))
        return OK;
    const Object *table = self->catalog ? catalog_by_oid(self->catalog, target->as->table) : NULL;
    if (table)
        TRY(row_security_refuse(ctx, self->catalog, self->role, table, "a change stream"));
    if (!truncates || options != self->truncate_options ||
        (self->sends_origins && !str_equal(entry->origin, strbuf_str(&self->sent_origin))))
        flush_truncate(self);
    self->origin = entry->origin;
    self->lsn = ts - 1 - rows_after - entry->rows_count;
    if (truncates) {
        introduce(self, target, ts);
        add_truncated(self, target->as->table);
        self->truncate_options = options;
    }
    for (uint32_t i = 0; !truncates && i < entry->rows_count; i++, self->lsn++)
        put_row(self, target, entry->kind, &rows, ts);
    if (rows.bad || rows.rest.len)
        return damaged(ctx);
done:
    return st;
}

void pgoutput_commit(Output *self)
{
    if (self->ts == 0)
        return;
    flush_truncate(self);
    self->lsn = self->ts;
    begin_message(self, 'C');
    bytes_put_u8(self->out, 0);
    network_put_uint(self->out, self->ts - 1, 8);
    network_put_uint(self->out, self->ts, 8);
    put_commit_time(self);
    end_message(self);
    self->ts = 0;
}
