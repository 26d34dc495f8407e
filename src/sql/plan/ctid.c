// SPDX-License-Identifier: Apache-2.0
//
// See ctid.h. The block of a tid is the row's key, and its offset comes from the row's stamp.
// Negative keys take the blocks from 2^31 on, so that every int4 has a block of 32 bits; larger
// keys move up to make room. A key that needs more than the 48 bits of a block is its own tid,
// without a version. Such a tid can look like that of a key from 2^31 on, so a look-up tries both.
#include "sql/plan/ctid.h"

#include "func/datum_kernel.h"
#include "types/array.h"
#include "types/equal_bytes.h"

#define OFFSET_BITS   16
#define OFFSET_MASK   ((1 << OFFSET_BITS) - 1)
#define NEGATIVE_KEYS (INT64_C(1) << 31)
#define BLOCKS        (INT64_C(1) << 48)
/* The bounds of page ranges have other offsets: those of PostgreSQL's rows (up to 291), or the
   largest signed or unsigned one. DuckDB reads the offset as a signed number. */
#define VERSION_FIRST 512
#define VERSION_END   INT16_MAX
/* Where all rows lie, to the bound of a page range. */
#define FIRST_ITEM    1

static const char hex_digits[] = "0123456789abcdef";
static const FuncInfo versioned_tid_func;

static bool has_room_for_version(int64_t key)
{
    return key >= -NEGATIVE_KEYS && key < BLOCKS - NEGATIVE_KEYS;
}

static int64_t tid_from_key(int64_t key, uint32_t stamp)
{
    if (!has_room_for_version(key))
        return key;
    uint64_t block = key < NEGATIVE_KEYS ? (uint32_t)key : (uint64_t)(key + NEGATIVE_KEYS);
    uint64_t offset = VERSION_FIRST + stamp % (VERSION_END - VERSION_FIRST);

    return (int64_t)(block << OFFSET_BITS | offset);
}

static int64_t key_of_block(int64_t tid)
{
    int64_t block = (int64_t)((uint64_t)tid >> OFFSET_BITS);

    return block <= UINT32_MAX ? (int32_t)(uint32_t)block : block - NEGATIVE_KEYS;
}

static bool is_page_bound(int64_t tid)
{
    int64_t offset = tid & OFFSET_MASK;

    return (uint64_t)tid >> OFFSET_BITS <= UINT32_MAX &&
           (offset < VERSION_FIRST || offset >= VERSION_END);
}

// --- from the key -------------------------------------------------------------------------------

static Status integer_of_key(FuncCall *call, const Datum *encoded, int64_t *out)
{
    Status st = OK;
    KeyColumn column = {.type = sql_type((Oid)call->func->variant)};
    Str key = datum_str(encoded);
    Datum id;

    TRY(key_decode(call->ctx, call->scope, &column, &key, &id));
    if (column.type.oid == OID_INT2)
        *out = id.int16;
    else
        *out = column.type.oid == OID_INT8 ? id.int64 : id.int32;
done:
    return st;
}

/* The variant is the key's type. */
static Status tid_of(FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    int64_t key;

    TRY(integer_of_key(call, &arg[0], &key));
    if (call->func == &versioned_tid_func && !has_room_for_version(key)) {
        st = error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED,
                         "the ctid of a row with such a large key cannot show that it has changed");
        error_hint(call->ctx, "Identify the row by its primary key, and its version by xmin.");
        goto done;
    }
    out->int64 = tid_from_key(key, (uint32_t)arg[1].int64);
done:
    return st;
}

static Status key_to_tid(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out)
{
    return kernel_each_row(call, args, rows, tid_of, out);
}

static void write_hex(char *out, const uint8_t *bytes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        out[2 * i] = hex_digits[bytes[i] >> 4];
        out[2 * i + 1] = hex_digits[bytes[i] & 0xF];
    }
}

static Status text_of(FuncCall *call, const Datum *arg, Datum *out)
{
    Str key = datum_str(&arg[0]);
    uint32_t stamp = (uint32_t)arg[1].int64;
    size_t length = 2 * (key.len + sizeof stamp);
    char *text = scope_alloc(call->scope, length);

    write_hex(text, (const uint8_t *)key.ptr, key.len);
    write_hex(text + 2 * key.len, (const uint8_t *)&stamp, sizeof stamp);
    return kernel_return((Str){text, length}, out);
}

static Status key_to_text(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out)
{
    return kernel_each_row(call, args, rows, text_of, out);
}

static Status no_key_yet(FuncCall *call, const Vector *const *args UNUSED, uint32_t rows UNUSED,
                         Vector *out UNUSED)
{
    return error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED,
                       "the ctid of a row that is being written is not supported");
}

#define CTID_FUNC(type, function, key_type)                                                       \
    {                                                                                             \
        .name = "ctid", .args_count = 2, .args = {OID_BYTEA, OID_XID}, .result = (type),          \
        .kernel = (function), .variant = (key_type), .strict = true, .leakproof = true, .cost = 2 \
    }
static const FuncInfo tid_funcs[] = {CTID_FUNC(OID_TID, key_to_tid, OID_INT2),
                                     CTID_FUNC(OID_TID, key_to_tid, OID_INT4),
                                     CTID_FUNC(OID_TID, key_to_tid, OID_INT8)};
static const FuncInfo versioned_tid_func = CTID_FUNC(OID_TID, key_to_tid, OID_INT8);
static const FuncInfo text_func = CTID_FUNC(OID_TEXT, key_to_text, 0);
static const FuncInfo no_key_func = {
    .name = "ctid", .kernel = no_key_yet, .volatility = STABLE, .partial = true};

Expr *ctid_expr(Scope *scope, const Table *table, bool is_partitioned, Expr *key, Expr *xmin)
{
    const FuncInfo *info = &text_func;

    for (size_t i = 0; i < ARRAY_COUNT(tid_funcs); i++) {
        if (!is_partitioned && table->key_columns_count <= 1 &&
            key_part_column(table, NULL, 0)->type.oid == (Oid)tid_funcs[i].variant)
            info = &tid_funcs[i];
    }
    Expr *call = expr_new(scope, EXPR_FUNC, sql_type(info->result), key ? 2 : 0);
    call->func.info = key ? info : &no_key_func;
    if (key) {
        call->args[0] = key;
        call->args[1] = xmin;
    }
    return call;
}

void ctid_require_version(Expr *call)
{
    if (call->func.info->variant == OID_INT8)
        call->func.info = &versioned_tid_func;
}

bool ctid_is_call(const Expr *expr)
{
    return expr->kind == EXPR_FUNC &&
           (expr->func.info->kernel == key_to_tid || expr->func.info->kernel == key_to_text);
}

bool ctid_is_text(const char *output, bool is_array)
{
    const char *between = is_array ? "{,}NUL" : "";
    size_t digits = 0;

    for (const char *at = output; *at; at++) {
        if (strchr(hex_digits, *at))
            digits++;
        else if (!strchr(between, *at))
            return false;
    }
    return digits > 0 && digits % 2 == 0;
}

/* Through its parent, a row's key is `relation || key`. */
static bool has_prefix(const Expr *call)
{
    const Expr *key = call->args[0];

    return key->kind == EXPR_FUNC && key->args_count == 2 && key->args[0]->kind == EXPR_CONST;
}

bool ctid_is_of_scan(const Expr *expr, const Plan *scan)
{
    if (!scan->scan.with_key || !ctid_is_call(expr))
        return false;
    const Expr *key = has_prefix(expr) ? expr->args[0]->args[1] : expr->args[0];
    return key->kind == EXPR_COLUMN && key->column.id == scan->columns[scan->columns_count - 1].id;
}

// --- order --------------------------------------------------------------------------------------

static Status refuse_pages(Ctx *ctx)
{
    error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                "selecting the rows to change by a range of pages is not supported");
    error_hint(ctx, "Use a range of the primary key, or ctid IN (SELECT ctid ... LIMIT n).");
    return E_FEATURE_NOT_SUPPORTED;
}

/* *out is the sign of the comparison of any row with the bound, if that is of a page range. */
static Status compare_with_pages(Ctx *ctx, const Datum *bound, bool changes_rows, int32_t *out,
                                 bool *is_of_pages)
{
    *is_of_pages = bound->type.oid == OID_TID && is_page_bound(bound->int64);
    if (!*is_of_pages)
        return OK;
    *out = (bound->int64 < FIRST_ITEM) - (bound->int64 > FIRST_ITEM);
    return changes_rows ? refuse_pages(ctx) : OK;
}

/* The variant is true in a statement that changes rows. */
static Status order_of(FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Datum bound = arg[1];
    bool is_of_pages;

    if (bound.type.oid == OID_TEXT && memchr(datum_str(&arg[1]).ptr, '(', datum_str(&arg[1]).len))
        TRY(type_input(call->ctx, call->scope, sql_type(OID_TID), datum_str(&arg[1]), call->io,
                       &bound));
    TRY(compare_with_pages(call->ctx, &bound, call->func->variant, &out->int32, &is_of_pages));
    if (is_of_pages)
        goto done;
    if (bound.type.oid != arg[0].type.oid)
        FAIL(call->ctx, E_FEATURE_NOT_SUPPORTED, "the ctid of this table is not a tid");
    if (bound.type.oid == OID_TID)
        out->int32 = (arg[0].int64 > bound.int64) - (arg[0].int64 < bound.int64);
    else
        out->int32 = str_compare(datum_str(&arg[0]), datum_str(&bound));
done:
    return st;
}

static Status to_order(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out)
{
    return kernel_each_row(call, args, rows, order_of, out);
}

#define ORDER_FUNC(changes_rows)                                                       \
    {                                                                                  \
        .name = "ctid_order", .args_count = 2, .result = OID_INT4, .kernel = to_order, \
        .variant = (changes_rows), .strict = true, .partial = true, .cost = 2          \
    }

Status ctid_order_expr(Ctx *ctx, Scope *scope, Expr *ctid, Expr *bound, bool changes_rows,
                       Expr **out)
{
    static const FuncInfo funcs[] = {ORDER_FUNC(false), ORDER_FUNC(true)};
    Status st = OK;
    Datum sign = {.type = sql_type(OID_INT4)};
    bool is_of_pages = false;

    /* A constant spares each range but the first its scan. */
    if (bound->kind == EXPR_CONST && !bound->constant.is_null)
        TRY(compare_with_pages(ctx, &bound->constant, changes_rows, &sign.int32, &is_of_pages));
    if (is_of_pages) {
        *out = expr_const(scope, &sign);
        goto done;
    }
    *out = expr_new(scope, EXPR_FUNC, sign.type, 2);
    (*out)->func.info = &funcs[changes_rows];
    (*out)->args[0] = ctid;
    (*out)->args[1] = bound;
done:
    return st;
}

// --- back to the key ----------------------------------------------------------------------------

/* Without the stamp. Empty if the text is no ctid. */
static Str key_of_text(Scope *scope, Str text)
{
    char *bytes = scope_alloc(scope, text.len / 2 + 1);

    for (size_t i = 0; i < text.len; i++) {
        const char *digit = text.ptr[i] ? strchr(hex_digits, text.ptr[i]) : NULL;
        if (digit == NULL)
            return STR("");
        bytes[i / 2] = (char)((uint8_t)bytes[i / 2] << 4 | (digit - hex_digits));
    }
    return (Str){bytes, MAX(text.len / 2, sizeof(uint32_t)) - sizeof(uint32_t)};
}

/* Row ids, which stand in for a missing primary key, count from 1. */
static bool may_lack_version(const Table *table)
{
    return table->key_columns_count == 1 && table->key_columns[0].type.oid == OID_INT8;
}

static Str encode_integer(Scope *scope, const Table *table, int64_t value)
{
    const KeyColumn *column = key_part_column(table, NULL, 0);
    StrBuf *key = scope_new(scope, StrBuf);

    strbuf_init_in(key, scope);
    key_append_datum(key, column, &(Datum){.type = column->type, .int64 = value});
    return strbuf_str(key);
}

uint32_t ctid_to_keys(Scope *scope, const Table *table, bool is_partitioned, const Datum *ctid,
                      Str out[CTID_KEYS_MAX])
{
    if (ctid->type.oid != OID_TID) {
        Str all = key_of_text(scope, datum_str(ctid));
        size_t prefix = is_partitioned ? sizeof table->relation_id : 0;
        ASSERT(all.len > prefix && memcmp(all.ptr, &table->relation_id, prefix) == 0);
        out[0] = (Str){all.ptr + prefix, all.len - prefix};
        return 1;
    }
    out[0] = encode_integer(scope, table, key_of_block(ctid->int64));
    if (!may_lack_version(table) || has_room_for_version(ctid->int64))
        return 1;
    out[1] = encode_integer(scope, table, ctid->int64);
    return 2;
}

typedef struct KeyReading {
    const Table *table;
    bool has_prefix;
    uint32_t part;
} KeyReading;

static uint32_t last_part(const Table *table, uint32_t part)
{
    return part == CTID_WHOLE_KEY ? MAX(table->key_columns_count, 1) - 1 : part;
}

/* A text that is no key of this table gives NULL, which bounds a scan to no row. */
static Datum part_of(FuncCall *call, const Datum *ctid, SqlType type)
{
    const KeyReading *reading = call->func->data;
    const Table *table = reading->table;
    size_t prefix = reading->has_prefix ? sizeof table->relation_id : 0;
    Datum value = datum_null(type);

    if (ctid->is_null)
        return value;
    if (ctid->type.oid == OID_TID)
        return (Datum){.type = type, .int64 = key_of_block(ctid->int64)};
    Str all = key_of_text(call->scope, datum_str(ctid));
    if (all.len <= prefix || memcmp(all.ptr, &table->relation_id, prefix) != 0)
        return value;
    Str key = {all.ptr + prefix, all.len - prefix}, rest = key;
    for (uint32_t i = 0; i <= last_part(table, reading->part); i++) {
        if (key_decode(call->ctx, call->scope, key_part_column(table, NULL, i), &rest, &value) !=
                OK ||
            value.is_null) {
            error_clear(call->ctx);
            return datum_null(type);
        }
    }
    if (reading->part == CTID_WHOLE_KEY)
        return rest.len ? datum_null(type) : datum_string(OID_BYTEA, key);
    value.type = type;
    return value;
}

static Status parts_of(FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    const KeyReading *reading = call->func->data;
    DatumList ctids = {0}, parts = {0};

    if (!type_is_array(type_info(call->result_type.oid))) {
        *out = part_of(call, arg, call->result_type);
        return OK;
    }
    SqlType type = array_element_type(call->result_type);

    if (type_is_array(type_info(arg->type.oid)))
        TRY(kernel_elements(call, arg, &ctids));
    else
        array_push(call->scope, &ctids, *arg);
    for (uint32_t i = 0; i < ctids.count; i++) {
        const Datum *ctid = &ctids.data[i];

        array_push(call->scope, &parts, part_of(call, ctid, type));
        if (ctid->type.oid == OID_TID && !ctid->is_null && may_lack_version(reading->table) &&
            !has_room_for_version(ctid->int64))
            array_push(call->scope, &parts, ((Datum){.type = type, .int64 = ctid->int64}));
    }
    TRY(kernel_return_array(call, &parts, out));
done:
    return st;
}

static Status to_part(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out)
{
    return kernel_each_row(call, args, rows, parts_of, out);
}

bool ctid_gives_whole_keys(const Expr *expr)
{
    return expr && expr->kind == EXPR_FUNC && expr->func.info->kernel == to_part &&
           ((const KeyReading *)expr->func.info->data)->part == CTID_WHOLE_KEY;
}

static bool is_decodable(const KeyColumn *column)
{
    Oid type = column->type.oid;

    return type_has_equal_bytes(column->type) && type != OID_NUMERIC &&
           !key_column_collation(column) && !type_is_user(type) && type_info(type)->array;
}

Expr *ctid_key_part(Scope *scope, const Table *table, const Expr *own, Expr *ctid, uint32_t part)
{
    bool is_array = type_is_array(type_info(ctid->type.oid));
    bool is_tid = (is_array ? array_element_type(ctid->type) : ctid->type).oid == OID_TID;
    Oid type = is_tid                   ? OID_INT8
               : part == CTID_WHOLE_KEY ? OID_BYTEA
                                        : key_part_column(table, NULL, part)->type.oid;
    FuncInfo *info = scope_new(scope, FuncInfo);
    KeyReading *reading = scope_new(scope, KeyReading);

    for (uint32_t i = 0; i <= last_part(table, part); i++) {
        if (!is_decodable(key_part_column(table, NULL, i)))
            return NULL;
    }
    is_array |= is_tid && may_lack_version(table);
    *reading = (KeyReading){table, has_prefix(own), part};
    *info = (FuncInfo){.name = "ctid_key",
                       .args_count = 1,
                       .result = is_array ? type_info(type)->array : type,
                       .kernel = to_part,
                       .volatility = STABLE,
                       .strict = true,
                       .cost = 2,
                       .data = reading};
    Expr *call = expr_new(scope, EXPR_FUNC, sql_type(info->result), 1);
    call->func.info = info;
    call->args[0] = ctid;
    return call;
}
