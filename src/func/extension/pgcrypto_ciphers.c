// SPDX-License-Identifier: Apache-2.0
//
// pgcrypto's raw ciphers, and its PGP functions (func/pgp/). A row's variant has the bits of
// CipherVariant.
#include "func/datum_kernel.h"
#include "func/pgp/pgp.h"
#include "os/primitives/primitives.h"

/* As contrib.def has them. */
typedef enum CipherVariant { VARIANT_DECRYPTS = 1, VARIANT_HAS_KEY = 2 } CipherVariant;

// --- raw ciphers --------------------------------------------------------------------------------

/* Removes `word` from the start of *text, if it is there. */
static bool take_word(Str *text, const char *word)
{
    size_t length = strlen(word);

    if (text->len < length || !str_equal_nocase(str_make(text->ptr, length), str_from(word)))
        return false;
    *text = str_make(text->ptr + length, text->len - length);
    return true;
}

/* "algorithm[-mode][/pad:padding]" */
static Status read_cipher(Ctx *ctx, Str text, BlockCipher *out)
{
    static const struct {
        const char *name;
        BlockAlgorithm algorithm;
    } names[] = {{"aes", BLOCK_AES},           {"rijndael", BLOCK_AES}, {"bf", BLOCK_BLOWFISH},
                 {"blowfish", BLOCK_BLOWFISH}, {"cast5", BLOCK_CAST5},  {"3des", BLOCK_DES3},
                 {"des3", BLOCK_DES3},         {"des", BLOCK_DES}};
    Str rest = text;
    size_t at = 0;

    while (at < ARRAY_COUNT(names) && !take_word(&rest, names[at].name))
        at++;
    if (take_word(&rest, "-ecb"))
        out->mode = BLOCK_ECB;
    else if (take_word(&rest, "-cfb"))
        out->mode = BLOCK_CFB;
    else
        take_word(&rest, "-cbc");
    out->pads = take_word(&rest, "/pad:pkcs") || !take_word(&rest, "/pad:none");
    if (at == ARRAY_COUNT(names) || rest.len)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "Cannot use \"%.*s\": No such cipher algorithm", (int)text.len,
                           text.ptr);
    out->algorithm = names[at].algorithm;
    return OK;
}

/* (data, key, [iv], type) */
DATUM_KERNEL(func_raw_cipher)
{
    Status st = OK;
    BlockCipher cipher = {.mode = BLOCK_CBC,
                          .key = datum_str(&arg[1]),
                          .iv = call->args_count == 4 ? datum_str(&arg[2]) : (Str){0},
                          .decrypts = call->func->variant & VARIANT_DECRYPTS};
    Str result;

    TRY(read_cipher(call->ctx, datum_str(&arg[call->args_count - 1]), &cipher));
    TRY(primitive_cipher(call->ctx, call->scope, &cipher, datum_str(&arg[0]), &result));
    TRY(kernel_return(result, out));
done:
    return st;
}

// --- PGP ----------------------------------------------------------------------------------------

/* (data, password or key, [the secret key's password], [options]) */
DATUM_KERNEL(func_pgp_cipher)
{
    Status st = OK;
    const FuncInfo *func = call->func;
    bool decrypts = func->variant & VARIANT_DECRYPTS, has_key = func->variant & VARIANT_HAS_KEY;
    uint32_t options_at = decrypts && has_key ? 3 : 2;
    Pgp pgp = {call->ctx, call->scope,
               .is_text = (decrypts ? func->result : func->args[0]) == OID_TEXT};
    Str result;

    if (has_key)
        pgp.key = datum_str(&arg[1]);
    if (!has_key || (decrypts && call->args_count > 2))
        pgp.password = datum_str(&arg[options_at - 1]);
    TRY(pgp_read_options(&pgp,
                         call->args_count > options_at ? datum_str(&arg[options_at]) : STR("")));
    TRY((decrypts ? pgp_decrypt : pgp_encrypt)(&pgp, datum_str(&arg[0]), &result));
    if (func->result == OID_TEXT)
        TRY(type_check_utf8(call->ctx, result));
    TRY(kernel_return(result, out));
done:
    return st;
}

DATUM_KERNEL(func_pgp_key_id)
{
    Str id;
    Status st = pgp_key_id(&(Pgp){.ctx = call->ctx, .scope = call->scope}, datum_str(&arg[0]), &id);

    return st == OK ? kernel_return(id, out) : st;
}

static Status check_header(FuncCall *call, Str text, bool is_name)
{
    const char *part = is_name ? "key" : "value";

    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] & 0x80)
            return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE,
                               "header %s must not contain non-ASCII characters", part);
        if (text.ptr[i] == '\n')
            return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE,
                               "header %s must not contain newlines", part);
        if (is_name && i > 0 && memcmp(text.ptr + i - 1, ": ", 2) == 0)
            return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE,
                               "header key must not contain \": \"");
    }
    return OK;
}

/* (data, [keys, values]) */
DATUM_KERNEL(func_armor)
{
    Status st = OK;
    DatumList lists[2] = {0};
    PgpHeaders headers = {0};
    Str text;

    for (uint32_t i = 1; i < call->args_count; i++)
        TRY(kernel_plain_elements(call, &arg[i], &lists[i - 1]));
    if (lists[0].count != lists[1].count)
        FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "mismatched array dimensions");
    for (uint32_t i = 0; i < 2 * lists[0].count; i++) {
        array_push(call->scope, &headers, datum_str(&lists[i % 2].data[i / 2]));
        TRY(check_header(call, headers.data[i], i % 2 == 0));
    }
    TRY(pgp_armor(&(Pgp){.ctx = call->ctx, .scope = call->scope}, datum_str(&arg[0]), &headers,
                  &text));
    TRY(kernel_return(text, out));
done:
    return st;
}

DATUM_KERNEL(func_dearmor)
{
    Str data;
    Status st = pgp_dearmor(&(Pgp){.ctx = call->ctx, .scope = call->scope}, datum_str(&arg[0]),
                            &(PgpHeaders){0}, &data);

    return st == OK ? kernel_return(data, out) : st;
}

DATUM_SET(set_pgp_armor_headers)
{
    Status st = OK;
    PgpHeaders headers = {0};

    TRY(pgp_dearmor(&(Pgp){.ctx = call->ctx, .scope = call->scope}, datum_str(&arg[0]), &headers,
                    NULL));
    for (uint32_t i = 0; i < headers.count; i++)
        TRY(kernel_push(call, out, datum_string(OID_TEXT, str_copy(call->scope, headers.data[i]))));
done:
    return st;
}
