// SPDX-License-Identifier: Apache-2.0
//
// Lists of privileges, options and columns, as the system views show them: an aclitem is the text
// "grantee=letters/grantor", a letter with '*' may be granted on. Names of roles are read and
// written as regrole does it. See func.h.
#include "func/elements.h"
#include "func/rows.h"
#include "func/session_info.h"

#include <stdlib.h>

static const struct {
    char letter;
    const char *name;
} privileges[] = {
    {'a', "INSERT"},   {'r', "SELECT"},       {'w', "UPDATE"},    {'d', "DELETE"},
    {'D', "TRUNCATE"}, {'x', "REFERENCES"},   {'t', "TRIGGER"},   {'X', "EXECUTE"},
    {'U', "USAGE"},    {'C', "CREATE"},       {'T', "TEMPORARY"}, {'c', "CONNECT"},
    {'s', "SET"},      {'A', "ALTER SYSTEM"}, {'m', "MAINTAIN"},
};

/* What everybody and the owner may do with an object of a kind that has no list of its own. */
static const struct {
    char kind;
    const char *everybody;
    const char *owner;
} defaults[] = {
    {'c', NULL, NULL}, {'r', NULL, "arwdDxt"}, {'s', NULL, "rwU"}, {'d', "Tc", "CTc"},
    {'f', "X", "X"},   {'l', "U", "U"},        {'L', NULL, "rw"},  {'n', NULL, "UC"},
    {'p', NULL, "sA"}, {'t', NULL, "C"},       {'F', NULL, "U"},   {'S', NULL, "U"},
    {'T', "U", "U"},
};

static Datum make_item(FuncCall *call, const char *grantee, const char *letters, const char *owner)
{
    char *text = scope_printf(call->scope, "%s=%s/%s", grantee, letters, owner);

    return (Datum){.type = sql_type(OID_ACLITEM), .string = strview_make(text, strlen(text))};
}

KERNEL_TRY_ROWS(func_acldefault, {
    Datum role = {.type = sql_type(OID_REGROLE), .int64 = KERNEL_ARG(int64_t, 1)};
    Datum items[2];
    uint32_t count = 0;
    uint32_t at = 0;
    Str kind = KERNEL_STR(0);
    StrBuf owner;
    while (at < ARRAY_COUNT(defaults) && (kind.len != 1 || defaults[at].kind != kind.ptr[0]))
        at++;
    if (at == ARRAY_COUNT(defaults))
        FAIL(call->ctx, E_INTERNAL, "unrecognized object type abbreviation: %.*s", (int)kind.len,
             kind.ptr);
    strbuf_init(&owner);
    type_output_datum(&owner, &role, kernel_io(call));
    if (defaults[at].everybody)
        items[count++] = make_item(call, "", defaults[at].everybody, strbuf_c(&owner));
    if (defaults[at].kind == 'r' && call->session && call->session->is_postgres_18)
        items[count++] = make_item(call, strbuf_c(&owner), "arwdDxtm", strbuf_c(&owner));
    else if (defaults[at].owner)
        items[count++] = make_item(call, strbuf_c(&owner), defaults[at].owner, strbuf_c(&owner));
    strbuf_free(&owner);
    TRY(array_make_1d(call->ctx, call->scope, sql_type(OID_ACLITEM), items, count,
                      &KERNEL_RESULT(StrView)));
})

/* The text up to `end` outside of double quotes, cut off with it. */
static Str cut_at(Str *text, char end)
{
    bool quoted = false;
    size_t length = 0;

    while (length < text->len && (quoted || text->ptr[length] != end))
        quoted ^= text->ptr[length++] == '"';
    Str part = {text->ptr, length};
    length += length < text->len;
    *text = (Str){text->ptr + length, text->len - length};
    return part;
}

static Status role_oid(FuncCall *call, Str name, int64_t *out)
{
    Status st = OK;
    Datum role = {0};

    if (name.len)
        TRY(type_input(call->ctx, call->scope, sql_type(OID_REGROLE), name, kernel_io(call),
                       &role));
    *out = role.int64;
done:
    return st;
}

/* Where a set over an array stands: the element, and the letter in it. */
typedef struct ListCursor {
    uint32_t item;
    uint32_t letter;
} ListCursor;

static ListCursor *cursor_of(FuncCall *call)
{
    if (call->state == NULL)
        call->state = scope_new(call->state_scope, ListCursor);
    return call->state;
}

static void put_privilege(Batch *out, char letter, bool grantable)
{
    uint32_t row = out->rows_count++;
    const char *name = "";

    for (uint32_t i = 0; i < ARRAY_COUNT(privileges); i++) {
        if (privileges[i].letter == letter)
            name = privileges[i].name;
    }
    vector_flat(&out->columns[2], StrView)[row] = strview_make(name, strlen(name));
    vector_flat(&out->columns[3], uint8_t)[row] = grantable;
}

Status set_aclexplode(FuncCall *call, const Datum *args, UNUSED uint32_t args_count, Batch *out,
                      bool *done)
{
    Status st = OK;
    ListCursor *at = cursor_of(call);
    ArrayView view;
    int64_t grantee, grantor;

    array_view(strview_str(&args[0].string), &view);
    for (; at->item < view.count; at->item++, at->letter = 0) {
        Datum item = array_get(&view, at->item);
        Str rest = strview_str(&item.string);
        TRY(role_oid(call, cut_at(&rest, '='), &grantee));
        Str letters = cut_at(&rest, '/');
        TRY(role_oid(call, rest, &grantor));
        for (; at->letter < letters.len; at->letter++) {
            if (letters.ptr[at->letter] == '*')
                continue;
            if (out->rows_count == BATCH_ROWS_MAX)
                goto done;
            vector_flat(&out->columns[0], int64_t)[out->rows_count] = grantor;
            vector_flat(&out->columns[1], int64_t)[out->rows_count] = grantee;
            put_privilege(out, letters.ptr[at->letter],
                          at->letter + 1 < letters.len && letters.ptr[at->letter + 1] == '*');
        }
    }
    *done = true;
done:
    return st;
}

Status set_options_to_table(FuncCall *call, const Datum *args, UNUSED uint32_t args_count,
                            Batch *out, bool *done)
{
    ListCursor *at = cursor_of(call);
    ArrayView view;

    array_view(strview_str(&args[0].string), &view);
    for (; at->item < view.count && out->rows_count < BATCH_ROWS_MAX; at->item++) {
        Datum item = array_get(&view, at->item);
        Str value = str_copy(call->scope, strview_str(&item.string));
        Str name = cut_at(&value, '=');
        vector_flat(&out->columns[0], StrView)[out->rows_count] = strview_make(name.ptr, name.len);
        vector_flat(&out->columns[1], StrView)[out->rows_count++] =
            strview_make(value.ptr, value.len);
    }
    *done = at->item == view.count;
    return OK;
}

#define NAME_LETTERS 64

/* name[i], counted from 0. */
KERNEL_ROWS(func_name_letter, {
    Str name = KERNEL_STR(0);
    int32_t at = KERNEL_ARG(int32_t, 1);
    if (at < 0 || at >= NAME_LETTERS)
        KERNEL_NULL(i);
    else
        kernel_share_text(out, i, (size_t)at < name.len ? (Str){name.ptr + at, 1} : STR(""));
})
