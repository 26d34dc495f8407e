// SPDX-License-Identifier: Apache-2.0
//
// The functions that the binder puts around collated text (sql/bind/types/bind_collation.h). A
// collation key is text too: ICU's sort key in hexadecimal, a blank, and the original, which breaks
// ties and can be taken back out.
#include "func/datum_kernel.h"
#include "types/collation/icu.h"

static Status open_collator(Ctx *ctx, Scope *scope, Str locale, void **out)
{
    return collator_open(ctx, scope, locale.ptr, (Collator **)out);
}

/* (value, collation): only marks an explicit COLLATE. */
DATUM_KERNEL(func_collate)
{
    *out = arg[0];
    return OK;
}

/* (text, locale) */
DATUM_KERNEL(func_collation_key)
{
    Status st = OK;
    StrBuf *key = kernel_buffer(call), *text = kernel_buffer(call);
    void *collator;

    TRY(scope_charge(call->ctx, call->scope, 8 * (size_t)arg->string.len));
    TRY(kernel_compiled(call, datum_str(&arg[1]), open_collator, &collator));
    TRY(collator_sort_key(call->ctx, collator, datum_str(arg), key));
    char *digits = strbuf_reserve(text, 2 * key->len + 1);
    for (; text->len < 2 * key->len; text->len++)
        digits[text->len] =
            "0123456789abcdef"[(uint8_t)key->ptr[text->len / 2] >> (text->len % 2 ? 0 : 4) & 15];
    strbuf_append_char(text, ' ');
    strbuf_append_str(text, datum_str(arg));
    TRY(type_keep_bytes(call->ctx, call->scope, strbuf_str(text), out));
done:
    return st;
}

KERNEL_ROWS(func_collation_text, {
    Str key = KERNEL_STR(0);
    const char *blank = memchr(key.ptr, ' ', key.len);
    size_t skipped = blank ? (size_t)(blank - key.ptr) + 1 : 0;
    kernel_share_text(out, i, str_make(key.ptr + skipped, key.len - skipped));
})

/* (text, locale); the variant is true for upper. */
KERNEL_TEXT_ROWS(func_collation_case, {
    void *collator;
    TRY(kernel_compiled(call, KERNEL_STR(1), open_collator, &collator));
    TRY(collator_map_case(call->ctx, collator, KERNEL_STR(0), call->func->variant, &buf));
})

/* The binder replaces the call where the collation is another one. */
DATUM_KERNEL(func_collation_for)
{
    const TypeInfo *type = type_info(arg->type.oid);

    if (type->oid == OID_UNKNOWN)
        return kernel_return_null(out);
    if (!type_is_collatable(type->oid))
        return error_raise(call->ctx, E_DATATYPE_MISMATCH,
                           "collations are not supported by type %s", type->sql_name);
    return kernel_return(type->oid == OID_NAME ? STR("\"C\"") : STR("\"default\""), out);
}
