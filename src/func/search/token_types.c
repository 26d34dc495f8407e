// SPDX-License-Identifier: Apache-2.0
//
// ts_parse and ts_token_type: the tokenizer's output under PostgreSQL's token types. Indexing
// needs only four kinds of token, so the finer types are derived here.
#include "func/search/search.h"

#define DEFAULT_PARSER_OID 3722

typedef enum TokenType {
    TYPE_ASCIIWORD = 1,
    TYPE_WORD,
    TYPE_NUMWORD,
    TYPE_EMAIL,
    TYPE_URL,
    TYPE_HOST,
    TYPE_SFLOAT,
    TYPE_VERSION,
    TYPE_HWORD_NUMPART,
    TYPE_HWORD_PART,
    TYPE_HWORD_ASCIIPART,
    TYPE_BLANK,
    TYPE_TAG,
    TYPE_PROTOCOL,
    TYPE_NUMHWORD,
    TYPE_ASCIIHWORD,
    TYPE_HWORD,
    TYPE_URL_PATH,
    TYPE_FILE,
    TYPE_FLOAT,
    TYPE_INT,
    TYPE_UINT,
    TYPE_ENTITY
} TokenType;

static const struct {
    const char *alias, *description;
} token_types[] = {
    [TYPE_ASCIIWORD] = {"asciiword", "Word, all ASCII"},
    [TYPE_WORD] = {"word", "Word, all letters"},
    [TYPE_NUMWORD] = {"numword", "Word, letters and digits"},
    [TYPE_EMAIL] = {"email", "Email address"},
    [TYPE_URL] = {"url", "URL"},
    [TYPE_HOST] = {"host", "Host"},
    [TYPE_SFLOAT] = {"sfloat", "Scientific notation"},
    [TYPE_VERSION] = {"version", "Version number"},
    [TYPE_HWORD_NUMPART] = {"hword_numpart", "Hyphenated word part, letters and digits"},
    [TYPE_HWORD_PART] = {"hword_part", "Hyphenated word part, all letters"},
    [TYPE_HWORD_ASCIIPART] = {"hword_asciipart", "Hyphenated word part, all ASCII"},
    [TYPE_BLANK] = {"blank", "Space symbols"},
    [TYPE_TAG] = {"tag", "XML tag"},
    [TYPE_PROTOCOL] = {"protocol", "Protocol head"},
    [TYPE_NUMHWORD] = {"numhword", "Hyphenated word, letters and digits"},
    [TYPE_ASCIIHWORD] = {"asciihword", "Hyphenated word, all ASCII"},
    [TYPE_HWORD] = {"hword", "Hyphenated word, all letters"},
    [TYPE_URL_PATH] = {"url_path", "URL path"},
    [TYPE_FILE] = {"file", "File or path name"},
    [TYPE_FLOAT] = {"float", "Decimal notation"},
    [TYPE_INT] = {"int", "Signed integer"},
    [TYPE_UINT] = {"uint", "Unsigned integer"},
    [TYPE_ENTITY] = {"entity", "XML entity"},
};

static size_t count_of(Str text, const char *set)
{
    size_t count = 0;

    for (size_t i = 0; i < text.len; i++)
        count += strchr(set, text.ptr[i]) != NULL;
    return count;
}

static TokenType word_type(const Token *token, bool is_part)
{
    bool ascii = true;

    if (token->kind == TOKEN_SYMBOL)
        return is_part ? TYPE_HWORD_NUMPART : token->compound ? TYPE_NUMHWORD : TYPE_NUMWORD;
    for (size_t i = 0; i < token->text.len; i++)
        ascii &= (uint8_t)token->text.ptr[i] < 0x80;
    if (ascii)
        return is_part ? TYPE_HWORD_ASCIIPART : token->compound ? TYPE_ASCIIHWORD : TYPE_ASCIIWORD;
    return is_part ? TYPE_HWORD_PART : token->compound ? TYPE_HWORD : TYPE_WORD;
}

static TokenType type_of(const Token *token, bool is_part)
{
    Str text = token->text;
    size_t points = count_of(text, ".");

    if (token->kind == TOKEN_TAG)
        return TYPE_TAG;
    if (token->kind == TOKEN_BLANK && text.len > 1 && count_of(text, "&:"))
        return text.ptr[0] == '&' ? TYPE_ENTITY : TYPE_PROTOCOL;
    if (token->kind == TOKEN_BLANK)
        return TYPE_BLANK;
    if (token->numeric && count_of(text, "eE"))
        return TYPE_SFLOAT;
    if (token->numeric && points)
        return points > 1 ? TYPE_VERSION : TYPE_FLOAT;
    if (token->numeric)
        return count_of(text, "+-") ? TYPE_INT : TYPE_UINT;
    if (count_of(text, "/"))
        return is_part ? TYPE_URL_PATH : token->compound ? TYPE_URL : TYPE_FILE;
    if (points)
        return count_of(text, "@") ? TYPE_EMAIL : ts_is_host(text) ? TYPE_HOST : TYPE_FILE;
    return word_type(token, is_part);
}

static Status check_parser(FuncCall *call, const Datum *parser)
{
    return parser->int64 == DEFAULT_PARSER_OID
               ? OK
               : error_raise(call->ctx, E_UNDEFINED_OBJECT, "text search parser does not exist");
}

DATUM_SET(set_ts_token_type)
{
    Status st = OK;

    TRY(check_parser(call, arg));
    for (int32_t i = 1; i < (int32_t)ARRAY_COUNT(token_types); i++) {
        TRY(kernel_push(call, out, (Datum){.type = sql_type(OID_INT4), .int32 = i}));
        TRY(kernel_push(call, out, datum_string(OID_TEXT, str_from(token_types[i].alias))));
        TRY(kernel_push(call, out, datum_string(OID_TEXT, str_from(token_types[i].description))));
    }
done:
    return st;
}

DATUM_SET(set_ts_parse)
{
    Status st = OK;
    Tokenizer tokenizer = {.text = datum_str(&arg[1])};
    const char *blanks = NULL; /* the start of the previous token, if that was blank */
    Token token;

    TRY(check_parser(call, arg));
    for (bool is_part = false; ts_next_token(&tokenizer, &token);
         is_part = tokenizer.at < tokenizer.parts_end) {
        TokenType type = type_of(&token, is_part);

        TRY(ctx_check_cancel(call->ctx));
        /* A run of blanks is one token, up to a character that could have started another type. */
        if (type == TYPE_BLANK && blanks && !count_of(token.text, "<-+&/")) {
            token.text = (Str){blanks, (size_t)(token.text.ptr - blanks) + token.text.len};
            out->count -= 2;
        }
        blanks = type == TYPE_BLANK ? token.text.ptr : NULL;
        TRY(kernel_push(call, out, (Datum){.type = sql_type(OID_INT4), .int32 = (int32_t)type}));
        TRY(kernel_push(call, out, datum_string(OID_TEXT, token.text)));
    }
done:
    return st;
}
