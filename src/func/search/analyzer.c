// SPDX-License-Identifier: Apache-2.0
//
// Turns tokens into lexemes: lower case, stop words, stemming. The adapter of libstemmer, whose
// stemmers hold state and so belong to one expression of one thread. See search.h.
#include "base/map.h"
#include "func/extension/unaccent.h"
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

typedef struct Dictionary {
    struct Dictionary *next;
    Oid oid, template;
    struct sb_stemmer *stemmer; /* NULL unless the template is snowball */
    const char *stop_words;     /* NULL: none */
    bool passes_on;
    void *unaccent;
    StrMap *lexemes;
    uint32_t cached;
    StrBuf word;
} Dictionary;

struct Analyzer {
    struct Analyzer *next;
    Oid oid;
    ARRAY(Dictionary *) chains[TOKEN_TYPES_END];
    bool is_built_in; /* it tells only words in ASCII, other words and symbols apart */
};

/* What one expression has opened. */
typedef struct Opened {
    Analyzer *analyzers;
    Dictionary *dictionaries;
} Opened;

static Opened *opened_by(FuncCall *call)
{
    if (call->state == NULL)
        call->state = scope_new(call->state_scope, Opened);
    return call->state;
}

static const TsDefinition *user_definition(const FuncCall *call, Oid oid)
{
    const TypeIoContext *io = call->io;

    return io && io->search_definition ? io->search_definition(io->reg_arg, oid) : NULL;
}

// --- dictionaries -------------------------------------------------------------------------------

static const char *stop_words_of(Str language)
{
    for (size_t i = 0; i < ARRAY_COUNT(stop_words); i++) {
        if (str_is(language, stop_words[i].language))
            return stop_words[i].words;
    }
    return NULL;
}

bool ts_has_stop_words(Str language)
{
    return stop_words_of(language) != NULL;
}

static void close_stemmer(void *stemmer)
{
    sb_stemmer_delete(stemmer);
}

/* Its template is 0 if there is no such dictionary. */
static TsDefinition dictionary_definition(const FuncCall *call, Oid oid)
{
    const TsConfig *config = ts_config_by_oid(oid);

    if (oid == TS_DICTIONARY_SIMPLE)
        return (TsDefinition){.template = TS_TEMPLATE_SIMPLE};
    if (oid == TS_DICTIONARY_UNACCENT)
        return (TsDefinition){.template = TS_TEMPLATE_UNACCENT};
    if (config && config->dictionary_oid == oid)
        return (TsDefinition){.template = TS_TEMPLATE_SNOWBALL,
                              .language = str_from(config->name),
                              .stop_words = str_from(config->name)};
    const TsDefinition *user = user_definition(call, oid);

    return user ? *user : (TsDefinition){0};
}

static Status open_dictionary(FuncCall *call, Oid oid, Dictionary **out)
{
    Opened *opened = opened_by(call);

    for (*out = opened->dictionaries; *out; *out = (*out)->next) {
        if ((*out)->oid == oid)
            return OK;
    }
    TsDefinition definition = dictionary_definition(call, oid);
    Dictionary *self = *out = scope_new(call->state_scope, Dictionary);

    if (definition.template == OID_INVALID)
        return error_raise(call->ctx, E_UNDEFINED_OBJECT,
                           "text search dictionary %u does not exist", oid);
    *self = (Dictionary){.next = opened->dictionaries,
                         .oid = oid,
                         .template = definition.template,
                         .stop_words = stop_words_of(definition.stop_words),
                         .passes_on = definition.passes_on};
    strbuf_init_in(&self->word, call->state_scope);
    if (definition.template == TS_TEMPLATE_SNOWBALL) {
        const char *language = str_to_c(call->scope, definition.language);
        self->lexemes = strmap_new(call->state_scope);
        self->stemmer = sb_stemmer_new(language, "UTF_8");
        if (self->stemmer == NULL)
            return error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED,
                               "libstemmer has no stemmer for %s", language);
        scope_defer(call->state_scope, close_stemmer, self->stemmer);
    }
    opened->dictionaries = self;
    return OK;
}

static Status remove_accents(FuncCall *call, Dictionary *self, Str text, Str *out)
{
    strbuf_clear(&self->word);
    Status st = unaccent_append(call, &self->unaccent, text, &self->word);

    if (st == OK && !str_equal(text, strbuf_str(&self->word)))
        *out = str_copy(call->scope, strbuf_str(&self->word));
    return st;
}

/* *out is a NULL text if the dictionary does not know the word. */
static Status look_up(FuncCall *call, Dictionary *self, Str text, Str *out)
{
    bool stemmed = self->stemmer && text.len <= STEMMED_BYTES_MAX;
    const char *known = stemmed ? strmap_get(self->lexemes, text) : NULL;

    *out = known ? str_from(known) : (Str){0};
    if (known)
        return OK;
    if (self->template == TS_TEMPLATE_UNACCENT)
        return remove_accents(call, self, text, out);
    strbuf_clear(&self->word);
    strbuf_append_char(&self->word, ' ');
    unicode_append_lower(&self->word, text);
    strbuf_append_char(&self->word, ' ');
    Str word = str_make(strbuf_c(&self->word) + 1, self->word.len - 2);
    if (self->stop_words && strstr(self->stop_words, self->word.ptr)) {
        word.len = 0;
    } else if (self->passes_on) {
        return OK;
    } else if (stemmed) {
        const sb_symbol *stem =
            sb_stemmer_stem(self->stemmer, (const sb_symbol *)word.ptr, (int)word.len);
        if (stem == NULL)
            return error_raise(call->ctx, E_OUT_OF_MEMORY, "out of memory");
        word = str_make((const char *)stem, (size_t)sb_stemmer_length(self->stemmer));
    }
    bool keep = stemmed && text.len < 32 && self->cached < CACHED_WORDS_MAX;
    *out = str_copy(keep ? call->state_scope : call->scope, word);
    if (keep)
        strmap_put(self->lexemes, str_copy(call->state_scope, text), (void *)out->ptr);
    self->cached += keep;
    return OK;
}

// --- configurations -----------------------------------------------------------------------------

static Status default_config(FuncCall *call, Datum *out)
{
    Str name;
    Status st = kernel_setting(call, "default_text_search_config", "english", &name);

    return st == OK
               ? type_input(call->ctx, call->scope, sql_type(OID_REGCONFIG), name, call->io, out)
               : st;
}

static Status add_mapping(FuncCall *call, Analyzer *analyzer, TsMapping mapping)
{
    Dictionary *dictionary;
    Status st = open_dictionary(call, mapping.dictionary, &dictionary);

    ASSERT(mapping.token < TOKEN_TYPES_END);
    if (st == OK)
        array_push(call->state_scope, &analyzer->chains[mapping.token], dictionary);
    return st;
}

static Status open_analyzer(FuncCall *call, Analyzer *analyzer)
{
    static const TokenType told_apart[] = {TYPE_ASCIIWORD, TYPE_WORD, TYPE_NUMWORD};
    Status st = OK;
    const TsConfig *config = ts_config_by_oid(analyzer->oid);
    const TsDefinition *user = config ? NULL : user_definition(call, analyzer->oid);

    if (config == NULL && (user == NULL || user->template))
        FAIL(call->ctx, E_UNDEFINED_OBJECT, "text search configuration %u does not exist",
             analyzer->oid);
    analyzer->is_built_in = config != NULL;
    for (size_t i = 0; config && i < ARRAY_COUNT(told_apart); i++)
        TRY(add_mapping(
            call, analyzer,
            (TsMapping){(uint8_t)told_apart[i], ts_built_in_mapping(config, told_apart[i])}));
    for (uint32_t i = 0; user && i < user->mappings_count; i++)
        TRY(add_mapping(call, analyzer, user->mappings[i]));
done:
    return st;
}

Status ts_analyzer(FuncCall *call, const Datum **arg, Analyzer **out)
{
    Status st = OK;
    Opened *opened = opened_by(call);
    Datum chosen = **arg;

    *out = NULL;
    if (chosen.type.oid == OID_REGCONFIG)
        ++*arg;
    else
        TRY(default_config(call, &chosen));
    for (*out = opened->analyzers; *out; *out = (*out)->next) {
        if ((*out)->oid == chosen.int64)
            return OK;
    }
    *out = scope_new(call->state_scope, Analyzer);
    **out = (Analyzer){.next = opened->analyzers, .oid = (Oid)chosen.int64};
    TRY(open_analyzer(call, *out));
    opened->analyzers = *out;
done:
    return st;
}

static TokenType rough_type(const Token *token)
{
    if (token->kind != TOKEN_WORD)
        return token->kind == TOKEN_SYMBOL ? TYPE_NUMWORD : TYPE_BLANK;
    return str_utf8_length(token->text) == token->text.len ? TYPE_ASCIIWORD : TYPE_WORD;
}

Status ts_lexeme(FuncCall *call, Analyzer *analyzer, const Token *token, Str *out)
{
    Status st = OK;
    TokenType type = analyzer->is_built_in ? rough_type(token) : ts_token_type(token);
    Str text = token->text;

    *out = (Str){0};
    for (uint32_t i = 0;
         i < analyzer->chains[type].count && text.len <= TS_LEXEME_BYTES_MAX && !out->ptr; i++) {
        Dictionary *dictionary = analyzer->chains[type].data[i];
        TRY(look_up(call, dictionary, text, out));
        if (out->ptr && dictionary->template == TS_TEMPLATE_UNACCENT) { /* a filter for the next */
            text = *out;
            *out = (Str){0};
        }
    }
done:
    return st;
}

Status ts_analyze(FuncCall *call, Analyzer *analyzer, Str text, uint32_t *position, TsWords *out)
{
    Status st = OK;
    Tokenizer tokenizer = {.text = text};
    Token token;

    while (ts_next_token(&tokenizer, &token)) {
        TsWord word = {0};
        TRY(ctx_charge(call->ctx, token.text.len));
        TRY(ts_lexeme(call, analyzer, &token, &word.lexeme));
        *position += word.lexeme.ptr != NULL;
        word.position = *position;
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
    Dictionary *dictionary;
    Str lexeme;

    TRY(open_dictionary(call, (Oid)arg[0].int64, &dictionary));
    TRY(look_up(call, dictionary, datum_str(&arg[1]), &lexeme));
    if (lexeme.ptr == NULL)
        return kernel_return_null(out);
    Datum element = datum_string(OID_TEXT, lexeme);
    TRY(kernel_return_array(call, &(DatumList){&element, lexeme.len > 0, 1}, out));
done:
    return st;
}
