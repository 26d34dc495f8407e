// SPDX-License-Identifier: Apache-2.0
//
// See ctid.h. A tid is the integer of the key, split into a block and an offset. Clients such as
// DuckDB read the offset as a signed number, so it takes only 15 bits of the key, and its top bit
// comes from bit 47. Negative keys trade places with keys from 2^46 on, so that they too have a tid
// that these clients can read.
#include "sql/plan/ctid.h"

#include "func/datum_kernel.h"
#include "types/array.h"
#include "types/equal_bytes.h"

#define SWAPPED_AT    (INT64_C(1) << 46)
#define SWAPPED_COUNT (INT64_C(1) << 45)

#define OFFSET_BITS 15
#define BLOCK_BITS  32
#define OFFSET_SIGN (INT64_C(1) << OFFSET_BITS)
#define BLOCK_MASK  (((INT64_C(1) << BLOCK_BITS) - 1) << OFFSET_BITS) /* in a key */
#define KEY_BIT_47  (OFFSET_SIGN << BLOCK_BITS)
#define MOVED_BITS  (BLOCK_MASK | KEY_BIT_47)

static const char hex_digits[] = "0123456789abcdef";

/* It is its own inverse. */
static int64_t swap_negative(int64_t value)
{
    if (value < 0 && value >= -SWAPPED_COUNT)
        return value + SWAPPED_AT + SWAPPED_COUNT;
    if (value >= SWAPPED_AT && value < SWAPPED_AT + SWAPPED_COUNT)
        return value - SWAPPED_AT - SWAPPED_COUNT;
    return value;
}

static int64_t tid_from_integer(int64_t integer)
{
    int64_t key = swap_negative(integer);

    return (key & ~MOVED_BITS) | (key & BLOCK_MASK) << 1 | (key & KEY_BIT_47) >> BLOCK_BITS;
}

static int64_t tid_to_integer(int64_t tid)
{
    return swap_negative((tid & ~MOVED_BITS) | (tid >> 1 & BLOCK_MASK) |
                         (tid & OFFSET_SIGN) << BLOCK_BITS);
}

// --- from the key -------------------------------------------------------------------------------

/* The variant is the key's type. */
static Status tid_of(FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    KeyColumn column = {.type = sql_type((Oid)call->func->variant)};
    Str key = datum_str(arg);
    Datum id;

    TRY(key_decode(call->ctx, call->scope, &column, &key, &id));
    int64_t value = column.type.oid == OID_INT8 ? id.int64 : id.int32;
    out->int64 = tid_from_integer(column.type.oid == OID_INT2 ? id.int16 : value);
done:
    return st;
}

static Status key_to_tid(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out)
{
    return kernel_each_row(call, args, rows, tid_of, out);
}

static Status text_of(FuncCall *call, const Datum *arg, Datum *out)
{
    Str key = datum_str(arg);
    char *text = scope_alloc(call->scope, 2 * key.len + 1);

    for (size_t i = 0; i < key.len; i++) {
        text[2 * i] = hex_digits[(uint8_t)key.ptr[i] >> 4];
        text[2 * i + 1] = hex_digits[key.ptr[i] & 0xF];
    }
    return kernel_return((Str){text, 2 * key.len}, out);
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
        .name = "ctid", .args_count = 1, .args = {OID_BYTEA}, .result = (type),                   \
        .kernel = (function), .variant = (key_type), .strict = true, .leakproof = true, .cost = 2 \
    }
static const FuncInfo tid_funcs[] = {CTID_FUNC(OID_TID, key_to_tid, OID_INT2),
                                     CTID_FUNC(OID_TID, key_to_tid, OID_INT4),
                                     CTID_FUNC(OID_TID, key_to_tid, OID_INT8)};
static const FuncInfo text_func = CTID_FUNC(OID_TEXT, key_to_text, 0);
static const FuncInfo no_key_func = {
    .name = "ctid", .kernel = no_key_yet, .volatility = STABLE, .partial = true};

Expr *ctid_expr(Scope *scope, const Table *table, bool is_partitioned, Expr *key)
{
    const FuncInfo *info = &text_func;

    for (size_t i = 0; i < ARRAY_COUNT(tid_funcs); i++) {
        if (!is_partitioned && table->key_columns_count <= 1 &&
            key_part_column(table, NULL, 0)->type.oid == (Oid)tid_funcs[i].variant)
            info = &tid_funcs[i];
    }
    Expr *call = expr_new(scope, EXPR_FUNC, sql_type(info->result), key ? 1 : 0);
    call->func.info = key ? info : &no_key_func;
    if (key)
        call->args[0] = key;
    return call;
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

// --- back to the key ----------------------------------------------------------------------------

static Str bytes_of_hex(Scope *scope, Str text)
{
    char *bytes = scope_alloc(scope, text.len / 2 + 1);

    for (size_t i = 0; i < text.len; i++) {
        const char *digit = text.ptr[i] ? strchr(hex_digits, text.ptr[i]) : NULL;
        if (digit == NULL)
            return STR("");
        bytes[i / 2] = (char)((uint8_t)bytes[i / 2] << 4 | (digit - hex_digits));
    }
    return (Str){bytes, text.len / 2};
}

Str ctid_to_key(Scope *scope, const Table *table, bool is_partitioned, const Datum *ctid)
{
    const KeyColumn *column = key_part_column(table, NULL, 0);
    StrBuf key = {0};

    if (ctid->type.oid != OID_TID) {
        Str all = bytes_of_hex(scope, datum_str(ctid));
        size_t prefix = is_partitioned ? sizeof table->relation_id : 0;
        ASSERT(all.len > prefix && memcmp(all.ptr, &table->relation_id, prefix) == 0);
        return (Str){all.ptr + prefix, all.len - prefix};
    }
    key_append_datum(&key, column,
                     &(Datum){.type = column->type, .int64 = tid_to_integer(ctid->int64)});
    Str bytes = str_copy(scope, strbuf_str(&key));
    strbuf_free(&key);
    return bytes;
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
        return (Datum){.type = type, .int64 = tid_to_integer(ctid->int64)};
    Str all = bytes_of_hex(call->scope, datum_str(ctid));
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
    DatumList list = {0};

    if (!type_is_array(type_info(arg->type.oid))) {
        *out = part_of(call, arg, call->result_type);
        return OK;
    }
    TRY(kernel_elements(call, arg, &list));
    for (uint32_t i = 0; i < list.count; i++)
        list.data[i] = part_of(call, &list.data[i], array_element_type(call->result_type));
    TRY(kernel_return_array(call, &list, out));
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
