// SPDX-License-Identifier: Apache-2.0
//
// ts_parse and ts_token_type: the tokenizer's output under PostgreSQL's token types. The built-in
// configurations need only four kinds of token, so the finer types are derived here.
#include "func/search/search.h"

#define DEFAULT_PARSER_OID 3722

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

static TokenType word_type(const Token *token)
{
    bool ascii = true, is_part = token->is_part;

    if (token->kind == TOKEN_SYMBOL)
        return is_part ? TYPE_HWORD_NUMPART : token->compound ? TYPE_NUMHWORD : TYPE_NUMWORD;
    for (size_t i = 0; i < token->text.len; i++)
        ascii &= (uint8_t)token->text.ptr[i] < 0x80;
    if (ascii)
        return is_part ? TYPE_HWORD_ASCIIPART : token->compound ? TYPE_ASCIIHWORD : TYPE_ASCIIWORD;
    return is_part ? TYPE_HWORD_PART : token->compound ? TYPE_HWORD : TYPE_WORD;
}

TokenType ts_token_type(const Token *token)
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
    if (count_of(text, "/") || text.ptr[0] == '~')
        return token->is_part ? TYPE_URL_PATH : token->compound ? TYPE_URL : TYPE_FILE;
    if (points)
        return count_of(text, "@") ? TYPE_EMAIL : ts_is_host(text) ? TYPE_HOST : TYPE_FILE;
    return word_type(token);
}

const char *ts_token_alias(uint32_t type)
{
    return type < ARRAY_COUNT(token_types) ? token_types[type].alias : NULL;
}

Oid ts_built_in_mapping(const TsConfig *config, TokenType type)
{
    switch (type) {
    case TYPE_BLANK:
    case TYPE_TAG:
    case TYPE_PROTOCOL:
    case TYPE_ENTITY: return OID_INVALID;
    case TYPE_ASCIIWORD:
    case TYPE_ASCIIHWORD:
    case TYPE_HWORD_ASCIIPART: return config->ascii_dictionary_oid;
    case TYPE_WORD:
    case TYPE_HWORD:
    case TYPE_HWORD_PART: return config->dictionary_oid;
    default: return TS_DICTIONARY_SIMPLE;
    }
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
    while (ts_next_token(&tokenizer, &token)) {
        TokenType type = ts_token_type(&token);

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
