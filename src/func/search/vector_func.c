// SPDX-License-Identifier: Apache-2.0
//
// Makes tsvectors from text and JSON, and edits them.
// See search.h.
#include "func/search/search.h"
#include "types/jsonb.h"

typedef struct Document {
    FuncCall *call;
    Analyzer *analyzer;
    TsWords words;
    uint32_t position;
    unsigned kinds; /* a bit for each JsonKind that is indexed; JSON_OBJECT stands for keys */
    StrBuf *text;
} Document;

/* A gap follows each value, so that phrases do not span two. */
static Status add_text(Document *d)
{
    uint32_t before = d->words.count;
    Status st = ts_analyze(d->call, d->analyzer, strbuf_str(d->text), &d->position, &d->words);

    d->position += d->words.count > before;
    return st;
}

static Status add_json(Document *d, JsonValue value, uint32_t depth)
{
    Status st = OK;
    JsonKind kind = json_kind(value);
    JsonWalk walk;
    bool more;

    if (depth > JSONB_DEPTH_MAX)
        FAIL(d->call->ctx, E_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
    if (kind < JSON_ARRAY) {
        strbuf_clear(d->text);
        TRY(json_print_plain(d->call->ctx, d->text, value));
        return d->kinds >> kind & 1 ? add_text(d) : OK;
    }
    for (json_walk(&walk, value);;) {
        strbuf_clear(d->text);
        TRY(json_next(d->call->ctx, &walk, d->text, &value, &more));
        if (!more)
            break;
        if (d->kinds >> kind & 1)
            TRY(add_text(d));
        TRY(add_json(d, value, depth + 1));
    }
done:
    return st;
}

static Status parse_kinds(Ctx *ctx, Str filter, unsigned *out)
{
    static const char *const names[] = {[JSON_STRING] = "string",
                                        [JSON_NUMBER] = "numeric",
                                        [JSON_BOOL] = "boolean",
                                        [JSON_OBJECT] = "key"};
    bool is_list = jsonb_kind(filter) == JSON_ARRAY;

    *out = 0;
    for (uint32_t i = 0; i < (is_list ? jsonb_count(filter) : 1); i++) {
        Str flag = is_list ? jsonb_at(filter, i) : filter;
        unsigned kinds = 0;
        for (unsigned k = 0; jsonb_kind(flag) == JSON_STRING && k < ARRAY_COUNT(names); k++) {
            if (names[k] && (str_equal_nocase(jsonb_string(flag), str_from(names[k])) ||
                             str_equal_nocase(jsonb_string(flag), STR("all"))))
                kinds |= 1u << k;
        }
        if (kinds == 0)
            return error_raise(
                ctx, E_INVALID_PARAMETER_VALUE,
                "flags must be \"string\", \"numeric\", \"boolean\", \"key\" or \"all\"");
        *out |= kinds;
    }
    return OK;
}

/* ([config,] text or JSON [, filter]) */
DATUM_KERNEL(func_to_tsvector)
{
    Status st = OK;
    const Datum *last = &arg[call->args_count - 1];
    Document d = {.call = call, .kinds = 1 << JSON_STRING, .text = kernel_buffer(call)};

    TRY(ts_analyzer(call, &arg, &d.analyzer));
    if (arg != last)
        TRY(parse_kinds(call->ctx, datum_str(last), &d.kinds));
    if (arg->type.oid == OID_JSON || arg->type.oid == OID_JSONB)
        TRY(add_json(&d, json_value(datum_str(arg), arg->type.oid == OID_JSONB), 0));
    else
        TRY(ts_analyze(call, d.analyzer, datum_str(arg), &d.position, &d.words));
    TRY(tsvector_make(call->ctx, call->scope, &d.words, out));
done:
    return st;
}

KERNEL_ROWS(func_tsvector_length, KERNEL_RESULT(int32_t) = (int32_t)tsvector_count(KERNEL_STR(0));)

DATUM_KERNEL(func_tsvector_strip)
{
    TsWords words = {0};
    Status st = tsvector_words(call->ctx, call->scope, datum_str(arg), &words);

    for (uint32_t i = 0; i < words.count; i++)
        words.data[i].position = 0;
    return st == OK ? tsvector_make(call->ctx, call->scope, &words, out) : st;
}

DATUM_KERNEL(func_tsvector_concat)
{
    Status st = OK;
    TsWords words = {0};
    uint32_t shift = 0, at = 0;

    TRY(tsvector_words(call->ctx, call->scope, datum_str(&arg[0]), &words));
    for (; at < words.count; at++)
        shift = MAX(shift, words.data[at].position);
    TRY(tsvector_words(call->ctx, call->scope, datum_str(&arg[1]), &words));
    for (; at < words.count; at++)
        words.data[at].position += words.data[at].position ? shift : 0;
    TRY(tsvector_make(call->ctx, call->scope, &words, out));
done:
    return st;
}

static Status read_weight(Ctx *ctx, const Datum *letter, uint8_t *out)
{
    int weight = !letter->is_null && letter->string.len ? ts_weight(*datum_str(letter).ptr) : -1;

    *out = (uint8_t)MAX(weight, 0);
    return weight >= 0
               ? OK
               : error_raise(ctx,
                             letter->is_null ? E_NULL_VALUE_NOT_ALLOWED : E_INVALID_PARAMETER_VALUE,
                             "unrecognized weight");
}

/* `list` is a text or a text array. */
static bool is_listed(const Datum *list, Str lexeme)
{
    ArrayView view;

    if (type_info(list->type.oid)->element == 0)
        return str_equal(datum_str(list), lexeme);
    array_view(datum_str(list), &view);
    for (uint32_t i = 0; i < view.count; i++) {
        Datum element = array_get(&view, i);
        if (!element.is_null && str_equal(datum_str(&element), lexeme))
            return true;
    }
    return false;
}

DATUM_KERNEL(func_tsvector_setweight)
{
    Status st = OK;
    TsWords words = {0};
    uint8_t weight;

    TRY(read_weight(call->ctx, &arg[1], &weight));
    TRY(tsvector_words(call->ctx, call->scope, datum_str(arg), &words));
    for (uint32_t i = 0; i < words.count; i++) {
        TRY(ctx_charge(call->ctx, arg[call->args_count - 1].string.len));
        if (call->args_count == 2 || is_listed(&arg[2], words.data[i].lexeme))
            words.data[i].weight = weight;
    }
    TRY(tsvector_make(call->ctx, call->scope, &words, out));
done:
    return st;
}

/* ts_delete by lexemes, ts_filter by weights. */
DATUM_KERNEL(func_tsvector_select)
{
    Status st = OK;
    bool by_weight = arg[1].type.oid == OID_CHAR_ARRAY, wanted[4] = {0};
    DatumList letters = {0};
    TsWords words = {0};
    uint32_t kept = 0;
    uint8_t weight;

    if (by_weight)
        TRY(kernel_elements(call, &arg[1], &letters));
    for (uint32_t i = 0; i < letters.count; i++) {
        TRY(read_weight(call->ctx, &letters.data[i], &weight));
        wanted[weight] = true;
    }
    TRY(tsvector_words(call->ctx, call->scope, datum_str(arg), &words));
    for (uint32_t i = 0; i < words.count; i++) {
        TsWord word = words.data[i];
        TRY(ctx_charge(call->ctx, arg[1].string.len));
        if (by_weight ? word.position && wanted[word.weight] : !is_listed(&arg[1], word.lexeme))
            words.data[kept++] = word;
    }
    words.count = kept;
    TRY(tsvector_make(call->ctx, call->scope, &words, out));
done:
    return st;
}

DATUM_KERNEL(func_tsvector_to_array)
{
    Status st = OK;
    DatumList lexemes = {0};

    for (uint32_t i = 0; i < tsvector_count(datum_str(arg)) && st == OK; i++)
        st = kernel_push(call, &lexemes,
                         datum_string(OID_TEXT, tsvector_entry(datum_str(arg), i).lexeme));
    return st == OK ? kernel_return_array(call, &lexemes, out) : st;
}

DATUM_KERNEL(func_array_to_tsvector)
{
    Status st = OK;
    DatumList lexemes;
    TsWords words = {0};

    TRY(kernel_elements(call, arg, &lexemes));
    for (uint32_t i = 0; i < lexemes.count; i++) {
        if (lexemes.data[i].is_null)
            FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "lexeme array may not contain nulls");
        TRY(ts_words_add(call->ctx, call->scope, &words,
                         (TsWord){.lexeme = datum_str(&lexemes.data[i])}));
    }
    TRY(tsvector_make(call->ctx, call->scope, &words, out));
done:
    return st;
}

DATUM_SET(set_tsvector_unnest)
{
    Status st = OK;
    DatumList lists[2] = {0};

    for (uint32_t i = 0; i < tsvector_count(datum_str(arg)); i++) {
        TsEntry entry = tsvector_entry(datum_str(arg), i);
        lists[0].count = lists[1].count = 0;
        for (uint32_t k = 0; k < entry.positions_count; k++) {
            uint16_t position = ts_entry_position(&entry, k);
            TRY(kernel_push(
                call, &lists[0],
                (Datum){.type = sql_type(OID_INT2), .int16 = position & TS_POSITION_MAX}));
            TRY(kernel_push(
                call, &lists[1],
                datum_string(OID_TEXT, str_make(&"DCBA"[position >> TS_WEIGHT_SHIFT], 1))));
        }
        TRY(kernel_push(call, out, datum_string(OID_TEXT, entry.lexeme)));
        for (int k = 0; k < 2; k++) {
            Datum array = {.type = sql_type(call->func->columns[k + 1]),
                           .is_null = entry.positions_count == 0};
            TRY(kernel_return_array(call, &lists[k], &array));
            TRY(kernel_push(call, out, array));
        }
    }
done:
    return st;
}
