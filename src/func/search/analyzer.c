// SPDX-License-Identifier: Apache-2.0
//
// Turns tokens into lexemes: lower case, stop words, stemming. The adapter of libstemmer, whose
// stemmers hold state and so belong to one expression of one thread. See search.h.
#include "base/map.h"
#include "func/search/search.h"
#include "types/unicode.h"

#include <libstemmer.h>

/* Longer words are not stemmed, as in PostgreSQL. */
#define STEMMED_BYTES_MAX 1000
/* Words whose lexemes are remembered: natural text repeats few. */
#define CACHED_WORDS_MAX  20000

static const struct {
    const char *language, *words;
} stop_words[] = {
#define STOP_WORDS(language, words) {language, " " words " "},
#include "func/search/stop_words.def"
#undef STOP_WORDS
};

struct Analyzer {
    struct Analyzer *next;
    const TsConfig *config;
    struct sb_stemmer *stemmer; /* NULL: `simple` */
    const char *stop_words;
    struct Analyzer *for_ascii; /* another language stems the ASCII words */
    StrMap *lexemes;
    uint32_t cached;
    StrBuf word;
};

static void close_stemmer(void *stemmer)
{
    sb_stemmer_delete(stemmer);
}

/* `language` NULL: no stemming. */
static Status open_analyzer(FuncCall *call, const char *language, Analyzer **out)
{
    Analyzer *a = *out = scope_new(call->state_scope, Analyzer);

    strbuf_init_in(&a->word, call->state_scope);
    if (language == NULL)
        return OK;
    a->lexemes = strmap_new(call->state_scope);
    a->stop_words = "";
    for (size_t i = 0; i < ARRAY_COUNT(stop_words); i++) {
        if (strcmp(stop_words[i].language, language) == 0)
            a->stop_words = stop_words[i].words;
    }
    a->stemmer = sb_stemmer_new(language, "UTF_8");
    if (a->stemmer == NULL)
        return error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED, "libstemmer has no stemmer for %s",
                           language);
    scope_defer(call->state_scope, close_stemmer, a->stemmer);
    return strcmp(language, "russian") == 0 || strcmp(language, "hindi") == 0
               ? open_analyzer(call, "english", &a->for_ascii)
               : OK;
}

static Status default_config(FuncCall *call, Datum *out)
{
    Str name;
    Status st = kernel_setting(call, "default_text_search_config", "english", &name);

    return st == OK ? type_input(call->ctx, call->scope, sql_type(OID_REGCONFIG), name, NULL, out)
                    : st;
}

Status ts_analyzer(FuncCall *call, const Datum **arg, Analyzer **out)
{
    Status st = OK;
    Datum chosen = **arg;

    *out = NULL;
    if (type_ops(chosen.type.oid) == &regconfig_ops)
        ++*arg;
    else
        TRY(default_config(call, &chosen));
    const TsConfig *config = ts_config_by_oid(chosen.int64);
    if (config == NULL)
        FAIL(call->ctx, E_UNDEFINED_OBJECT, "text search configuration %u does not exist",
             (Oid)chosen.int64);
    for (*out = call->state; *out; *out = (*out)->next) {
        if ((*out)->config == config)
            return OK;
    }
    TRY(open_analyzer(call, config->oid == TS_CONFIG_SIMPLE ? NULL : config->name, out));
    (*out)->config = config;
    (*out)->next = call->state;
    call->state = *out;
done:
    return st;
}

bool ts_is_indexed(const Token *token)
{
    return token->kind >= TOKEN_WORD && token->text.len <= TS_LEXEME_BYTES_MAX;
}

Status ts_lexeme(FuncCall *call, Analyzer *analyzer, const Token *token, Str *out)
{
    Analyzer *a = analyzer->for_ascii && str_utf8_length(token->text) == token->text.len
                      ? analyzer->for_ascii
                      : analyzer;
    bool stemmed = a->stemmer && token->kind == TOKEN_WORD && token->text.len <= STEMMED_BYTES_MAX;
    const char *known = stemmed ? strmap_get(a->lexemes, token->text) : NULL;

    *out = str_from(known);
    if (known)
        return OK;
    strbuf_clear(&a->word);
    strbuf_append_char(&a->word, ' ');
    unicode_append_lower(&a->word, token->text);
    strbuf_append_char(&a->word, ' ');
    Str word = str_make(strbuf_c(&a->word) + 1, a->word.len - 2);
    if (stemmed && strstr(a->stop_words, a->word.ptr)) {
        word.len = 0;
    } else if (stemmed) {
        const sb_symbol *stem =
            sb_stemmer_stem(a->stemmer, (const sb_symbol *)word.ptr, (int)word.len);
        if (stem == NULL)
            return error_raise(call->ctx, E_OUT_OF_MEMORY, "out of memory");
        word = str_make((const char *)stem, (size_t)sb_stemmer_length(a->stemmer));
    }
    bool keep = stemmed && token->text.len < 32 && a->cached < CACHED_WORDS_MAX;
    *out = str_copy(keep ? call->state_scope : call->scope, word);
    if (keep)
        strmap_put(a->lexemes, str_copy(call->state_scope, token->text), (void *)out->ptr);
    a->cached += keep;
    return OK;
}

Status ts_analyze(FuncCall *call, Analyzer *analyzer, Str text, uint32_t *position, TsWords *out)
{
    Status st = OK;
    Tokenizer tokenizer = {.text = text};
    Token token;

    while (ts_next_token(&tokenizer, &token)) {
        TRY(ctx_charge(call->ctx, token.text.len));
        if (!ts_is_indexed(&token))
            continue;
        TsWord word = {.position = ++*position};
        TRY(ts_lexeme(call, analyzer, &token, &word.lexeme));
        if (word.lexeme.len)
            TRY(ts_words_add(call->ctx, call->scope, out, word));
    }
done:
    return st;
}

DATUM_KERNEL(func_get_current_ts_config)
{
    return default_config(call, out);
}

DATUM_KERNEL(func_ts_lexize)
{
    Status st = OK;
    Analyzer *analyzer;
    Str lexeme;

    TRY(ts_analyzer(call, &arg, &analyzer));
    TRY(ts_lexeme(call, analyzer, &(Token){.kind = TOKEN_WORD, .text = datum_str(arg)}, &lexeme));
    Datum element = datum_string(OID_TEXT, lexeme);
    TRY(kernel_return_array(call, &(DatumList){&element, lexeme.len > 0, 1}, out));
done:
    return st;
}
