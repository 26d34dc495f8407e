// SPDX-License-Identifier: Apache-2.0
//
// ts_headline: the excerpts of a document with the most matches, which are highlighted. Excerpts
// grow from the covers of the query and avoid ending in short words. See search.h.
#include "func/search/search.h"
#include "types/json.h"

typedef struct Options {
    Str start, stop, delimiter;
    int32_t max_words, min_words, short_word, max_fragments;
    bool highlight_all;
} Options;

typedef struct Word {
    Str text;
    uint32_t position;
    bool weak; /* a poor end of an excerpt */
    bool hit;
    bool shown;
    bool opens; /* a fragment */
} Word;

/* Words, inclusive. */
typedef struct Excerpt {
    int64_t first, last;
    uint32_t hits;
} Excerpt;

typedef struct Headline {
    FuncCall *call;
    Analyzer *analyzer;
    TsNode *query;
    Options options;
    ARRAY(Word) words;
    ARRAY(Excerpt) covers;
} Headline;

static Status set_option(FuncCall *call, Str name, Str value, Options *o)
{
    const struct {
        const char *name;
        Oid type;
        void *field;
    } known[] = {
        {"StartSel", OID_TEXT, &o->start},
        {"StopSel", OID_TEXT, &o->stop},
        {"FragmentDelimiter", OID_TEXT, &o->delimiter},
        {"MaxWords", OID_INT4, &o->max_words},
        {"MinWords", OID_INT4, &o->min_words},
        {"ShortWord", OID_INT4, &o->short_word},
        {"MaxFragments", OID_INT4, &o->max_fragments},
        {"HighlightAll", OID_BOOL, &o->highlight_all},
    };
    Datum parsed;

    for (size_t i = 0; i < ARRAY_COUNT(known); i++) {
        if (!str_equal_nocase(name, str_from(known[i].name)))
            continue;
        Status st =
            type_input(call->ctx, call->scope, sql_type(known[i].type), value, NULL, &parsed);
        if (known[i].type == OID_TEXT)
            *(Str *)known[i].field = value;
        else
            memcpy(known[i].field, parsed.bytes, phys_size[type_phys(parsed.type)]);
        return st;
    }
    return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE,
                       "unrecognized headline parameter: \"%.*s\"", (int)name.len, name.ptr);
}

/* name = value pairs; a value may be in single or double quotes. */
static Status parse_options(FuncCall *call, const char *text, Options *o)
{
    Status st = OK;

    for (const char *at = text; *(at += strspn(at, ", \t\r\n"));) {
        Str name = str_make(at, strcspn(at, "="));
        StrBuf *value = kernel_buffer(call);
        at += name.len + (at[name.len] == '=');
        at += strspn(at, " \t\r\n");
        at += at[0] == 'E' && at[1] == '\'';
        char quote = *at == '"' || *at == '\'' ? *at++ : 0;
        for (; *at && (quote ? *at != quote || at[1] == quote : !strchr(", \t\r\n", *at)); at++) {
            at += *at == quote || (quote == '\'' && at[0] == '\\' && at[1] == '\\');
            strbuf_append_char(value, *at);
        }
        if (quote ? *at++ != quote : value->len == 0)
            FAIL(call->ctx, E_SYNTAX, "invalid parameter list format: \"%s\"", text);
        TRY(set_option(call, str_trim(name), str_from(strbuf_c(value)), o));
    }
    if (!o->highlight_all && (o->min_words >= o->max_words || o->min_words <= 0))
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE,
             "MinWords should be positive and less than MaxWords");
    if (!o->highlight_all && (o->short_word < 0 || o->max_fragments < 0))
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "ShortWord and MaxFragments should be >= 0");
done:
    return st;
}

static Status read_words(Headline *h, Str text, Datum *vector)
{
    Status st = OK;
    Tokenizer tokenizer = {.text = text};
    TsWords lexemes = {0};
    uint32_t position = 0;
    Token token;

    TRY(ts_analyze(h->call, h->analyzer, text, &position, &lexemes));
    TRY(scope_charge(h->call->ctx, h->call->scope, 4 * sizeof(Word) * position));
    for (position = 0; ts_next_token(&tokenizer, &token);) {
        Str lexeme;
        TRY(ts_lexeme(h->call, h->analyzer, &token, &lexeme));
        position += lexeme.ptr != NULL;
        if (lexeme.ptr && !token.compound)
            array_push(
                h->call->scope, &h->words,
                (Word){.text = token.text,
                       .position = position,
                       .weak = token.numeric || (int64_t)token.text.len <= h->options.short_word});
    }
    while (lexemes.count && array_last(&lexemes).position > TS_POSITION_MAX)
        lexemes.count--;
    TRY(tsvector_make(h->call->ctx, h->call->scope, &lexemes, vector));
done:
    return st;
}

static Status find_covers(Headline *h, Str vector)
{
    Status st = OK;
    Matcher m = {.call = h->call, .vector = vector};
    TsWords hits;

    TRY(ts_hits(&m, h->query, &hits));
    uint32_t *word_of = scope_new_array(h->call->scope, uint32_t, hits.count + 1);
    for (uint32_t i = 0, at = 0; i < hits.count; i++) {
        while (at + 1 < h->words.count && h->words.data[at].position < hits.data[i].position)
            at++;
        Word *word = &h->words.data[word_of[i] = at];
        word->hit |= word->position == hits.data[i].position;
        word->weak &= !word->hit;
    }
    for (uint32_t first = 0, last;; first++) {
        TRY(ts_next_cover(&m, h->query, &hits, &first, &last));
        if (first == hits.count)
            break;
        /* A long cover is split into pieces that start and end with a match. */
        for (uint32_t from = first, to = first; from <= last; from = ++to) {
            while (to < last && (int64_t)word_of[to + 1] - word_of[from] < h->options.max_words)
                to++;
            TRY(scope_charge(m.call->ctx, m.call->scope, 2 * sizeof(Excerpt)));
            array_push(m.call->scope, &h->covers,
                       (Excerpt){word_of[from], word_of[to], to - from + 1});
        }
    }
done:
    return st;
}

static int64_t length_of(Excerpt e)
{
    return e.last - e.first + 1;
}

static void show(Headline *h, Excerpt e)
{
    for (int64_t i = e.first; i <= e.last && i < h->words.count; i++) {
        h->words.data[i].shown = true;
        h->words.data[i].opens = i == e.first;
    }
}

/* Forwards to MinWords and a good end, then backwards if the document ended first. */
static Excerpt extend(const Headline *h, Excerpt e)
{
    const Options *o = &h->options;
    const Word *words = h->words.data;

    while (e.last + 1 < h->words.count && length_of(e) < o->max_words &&
           (length_of(e) < o->min_words || words[e.last].weak))
        e.hits += words[++e.last].hit;
    bool is_short = length_of(e) < o->min_words;
    while (is_short && e.first > 0 && length_of(e) < o->max_words &&
           (length_of(e) < o->min_words || words[e.first].weak))
        e.hits += words[--e.first].hit;
    return e;
}

/* Centres the cover in MaxWords, up to the fragments that are already shown. */
static Excerpt centre(const Headline *h, Excerpt cover)
{
    const Word *words = h->words.data;
    int64_t spare = (h->options.max_words - length_of(cover)) / 2;
    Excerpt e = cover;

    while (e.first > MAX(cover.first - spare, 0) && !words[e.first - 1].shown)
        e.first--;
    while (e.first < cover.first && words[e.first].weak)
        e.first++;
    while (e.last + 1 < h->words.count && length_of(e) < h->options.max_words &&
           !words[e.last + 1].shown)
        e.last++;
    while (e.last > cover.last && words[e.last].weak)
        e.last--;
    return e;
}

static Status choose(Headline *h)
{
    Status st = OK;
    bool fragments = h->options.max_fragments > 0, all = h->options.highlight_all && !fragments;

    if (all || h->covers.count == 0)
        show(h, (Excerpt){.last = all ? INT32_MAX : (int64_t)h->options.min_words - 1});
    for (int32_t n = 0; !all && n < MAX(h->options.max_fragments, 1); n++) {
        Excerpt best = {0};
        for (uint32_t i = 0; i < h->covers.count; i++) {
            Excerpt e = fragments ? h->covers.data[i] : extend(h, h->covers.data[i]);
            TRY(ctx_charge(h->call->ctx, (uint64_t)length_of(e)));
            if (!h->words.data[e.first].shown && !h->words.data[e.last].shown &&
                (e.hits > best.hits ||
                 (fragments && e.hits == best.hits && length_of(e) < length_of(best))))
                best = e;
        }
        if (best.hits == 0)
            break;
        show(h, fragments ? centre(h, best) : best);
    }
done:
    return st;
}

/* What lies between words; tags become blanks unless everything is highlighted. */
static void print_gap(const Headline *h, const char *from, const char *to, StrBuf *out)
{
    Tokenizer tokenizer = {.text = {from, (size_t)(to - from)}};
    Token token;

    while (ts_next_token(&tokenizer, &token)) {
        if (!token.compound)
            strbuf_append_str(
                out, token.kind == TOKEN_TAG && !h->options.highlight_all ? STR(" ") : token.text);
    }
}

static Status headline(Headline *h, Str text, StrBuf *out)
{
    Status st = OK;
    const Options *o = &h->options;
    const char *end = text.ptr;
    int64_t shown = 0, first_hit = -1;
    Datum vector;

    h->words.count = h->covers.count = 0;
    TRY(read_words(h, text, &vector));
    TRY(find_covers(h, datum_str(&vector)));
    TRY(choose(h));
    bool whole = o->highlight_all || ((o->max_fragments == 0 || h->covers.count == 0) &&
                                      (int64_t)h->words.count < o->min_words);
    for (uint32_t i = 0; i < h->words.count; i++) {
        const Word *word = &h->words.data[i];
        if (!word->shown)
            continue;
        if (word->opens && shown > 0)
            strbuf_append_str(out, o->delimiter);
        if (!word->opens || (i == 0 && (whole || h->covers.count == 0)))
            print_gap(h, end, word->text.ptr, out);
        if (word->hit || word->opens)
            TRY(scope_charge(h->call->ctx, h->call->scope,
                             o->start.len + o->stop.len + o->delimiter.len));
        strbuf_append_str(out, word->hit ? o->start : STR(""));
        strbuf_append_str(out, word->text);
        strbuf_append_str(out, word->hit ? o->stop : STR(""));
        end = word->text.ptr + word->text.len;
        first_hit = first_hit < 0 && word->hit ? i : first_hit;
        shown++;
    }
    /* An excerpt that ran into the end of the document keeps its last punctuation. */
    bool short_tail = h->words.count - first_hit < (int64_t)o->min_words;
    if (h->words.count == 0 ||
        (array_last(&h->words).shown &&
         (whole || (o->max_fragments == 0 && (short_tail || array_last(&h->words).weak)))))
        print_gap(h, end, text.ptr + text.len, out);
done:
    return st;
}

/* Replaces each string value of a JSON document. */
static Status json_headline(Headline *h, const Datum *document, StrBuf *out)
{
    Status st = OK;
    StrBuf *json = kernel_buffer(h->call), *plain = kernel_buffer(h->call),
           *marked = kernel_buffer(h->call);

    type_output_datum(json, document, NULL);
    for (Str rest = str_trim(strbuf_str(json)); rest.len;) {
        Str token = json_token(rest);
        rest = str_trim(str_make(token.ptr + token.len, rest.len - token.len));
        if (*token.ptr != '"' || (rest.len && *rest.ptr == ':')) {
            strbuf_append_str(out, token);
            continue;
        }
        plain->len = marked->len = 0;
        TRY(json_append_unquoted(h->call->ctx, plain, token));
        TRY(headline(h, str_from(strbuf_c(plain)), marked));
        json_append_string(out, str_from(strbuf_c(marked)));
    }
done:
    return st;
}

/* A raw document has no weights. */
static void clear_weights(TsNode *node)
{
    for (; node; node = node->left) {
        node->weights = 0;
        clear_weights(node->right);
    }
}

/* ([config,] document, query [, options]) */
DATUM_KERNEL(func_ts_headline)
{
    Status st = OK;
    const Datum *last = &arg[call->args_count - 1];
    Headline h = {.call = call,
                  .options = {STR("<b>"), STR("</b>"), STR(" ... "), .max_words = 35,
                              .min_words = 15, .short_word = 3}};
    StrBuf *text = kernel_buffer(call);

    TRY(ts_analyzer(call, &arg, &h.analyzer));
    TRY(tsquery_parse(call->ctx, call->scope, datum_str(&arg[1]), NULL, NULL, &h.query));
    clear_weights(h.query);
    if (last->type.oid != OID_TSQUERY)
        TRY(parse_options(call, str_to_c(call->scope, datum_str(last)), &h.options));
    TRY(out->type.oid == OID_TEXT ? headline(&h, datum_str(arg), text)
                                  : json_headline(&h, arg, text));
    TRY(type_input(call->ctx, call->scope, out->type, str_from(strbuf_c(text)), NULL, out));
done:
    return st;
}
