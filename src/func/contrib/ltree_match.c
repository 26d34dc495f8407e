// SPDX-License-Identifier: Apache-2.0
//
// The boolean operators of ltree: ancestors, lquery and ltxtquery, on paths and on arrays of them;
// and the terms by which a GiST index finds their rows. See datum_kernel.h and index/opclass.h.
#include "func/datum_kernel.h"
#include "func/index/opclass.h"
#include "types/array.h"
#include "types/contrib/ltree.h"
#include "types/unicode.h"

// --- labels -------------------------------------------------------------------------------------

typedef struct Word {
    Str text;
    bool in_words, any_case, is_prefix;
} Word;

static bool drop_last(Str *text, char c)
{
    bool found = text->ptr[text->len - 1] == c;

    text->len -= found;
    return found;
}

static Word read_modifiers(Str text)
{
    Word word = {.text = text};

    word.is_prefix = drop_last(&word.text, '*');
    word.any_case = drop_last(&word.text, '@');
    word.in_words = drop_last(&word.text, '%');
    return word;
}

static bool text_matches(const Word *word, Str wanted, Str text)
{
    size_t at = 0;

    for (size_t i = 0; i < wanted.len;) {
        if (at == text.len)
            return false;
        uint32_t a = unicode_next(wanted, &i), b = unicode_next(text, &at);

        if (a != b && !(word->any_case && unicode_lower(a) == unicode_lower(b)))
            return false;
    }
    return at == text.len || word->is_prefix;
}

/* Takes the next part between underscores. */
static bool next_part(Str *text, Str *out)
{
    size_t start = 0, end;

    while (start < text->len && text->ptr[start] == '_')
        start++;
    for (end = start; end < text->len && text->ptr[end] != '_';)
        end++;
    *out = str_make(text->ptr + start, end - start);
    *text = str_make(text->ptr + end, text->len - end);
    return out->len > 0;
}

static bool label_matches(Str pattern, Str label)
{
    Word word = read_modifiers(pattern);
    bool found = true;

    if (!word.in_words)
        return text_matches(&word, word.text, label);
    for (Str parts = word.text, wanted; found && next_part(&parts, &wanted);) {
        found = false;
        for (Str rest = label, part; !found && next_part(&rest, &part);)
            found = text_matches(&word, wanted, part);
    }
    return found;
}

// --- patterns -----------------------------------------------------------------------------------

static Status level_matches(Ctx *ctx, const LqueryLevel *level, Str label, bool *out)
{
    Status st = OK;
    bool found = level->words.count == 0;

    for (uint32_t i = 0; !found && i < level->words.count; i++) {
        TRY(ctx_charge(ctx, level->words.data[i].len + label.len));
        found = label_matches(level->words.data[i], label);
    }
    *out = found != level->negated;
done:
    return st;
}

/* before[i]: the earlier levels can take exactly i labels. after[i]: likewise with this one. */
static Status advance(Ctx *ctx, const LqueryLevel *level, Str path, const bool *before, bool *after)
{
    Status st = OK;
    int64_t start = -1; /* the last position that leaves the level its least number of labels */
    int64_t run = 0;    /* the first label of those that match up to the position */
    bool matches;
    Str label;

    TRY(ctx_charge(ctx, path.len + 1));
    for (int64_t at = 0;; at++) {
        if (at >= level->low && before[at - level->low])
            start = at - level->low;
        after[at] = start >= run && at - start <= level->high;
        if (!ltree_next_label(&path, &label))
            break;
        TRY(level_matches(ctx, level, label, &matches));
        run = matches ? run : at + 1;
    }
done:
    return st;
}

static Status lquery_matches(FuncCall *call, const Lquery *query, Str path, bool *out)
{
    Status st = OK;
    uint32_t count = ltree_levels(path);
    bool *reached[] = {scope_new_array(call->scope, bool, count + 1),
                       scope_new_array(call->scope, bool, count + 1)};

    reached[0][0] = true;
    for (uint32_t i = 0; i < query->count; i++)
        TRY(advance(call->ctx, &query->data[i], path, reached[i % 2], reached[(i + 1) % 2]));
    *out = reached[query->count % 2][count];
done:
    return st;
}

static bool has_label(const void *whole, Str word)
{
    for (Str path = *(const Str *)whole, label; ltree_next_label(&path, &label);) {
        if (label_matches(word, label))
            return true;
    }
    return false;
}

static Status compile_lquery(Ctx *ctx, Scope *scope, Str text, void **out)
{
    *out = scope_new(scope, Lquery);
    return lquery_parse(ctx, scope, text, *out);
}

static Status compile_ltxtquery(Ctx *ctx, Scope *scope, Str text, void **out)
{
    WordQuery *query = NULL;
    Status st = word_query_parse(ctx, scope, text, ltree_read_word, &query);

    *out = query;
    return st;
}

// --- operators ----------------------------------------------------------------------------------

/* Between two paths, the variant says whether the left one is the ancestor. */
static Status pair_matches(FuncCall *call, const Datum *left, const Datum *right, bool *out)
{
    Status st = OK;
    const Datum *other = left->type.oid == OID_LTREE ? right : left;
    Str path = datum_str(other == right ? left : right), pattern = datum_str(other);
    void *query;

    TRY(ctx_charge(call->ctx,
                   other->type.oid == OID_LTXTQUERY ? path.len * pattern.len : path.len + 1));
    if (other->type.oid == OID_LQUERY) {
        TRY(kernel_compiled(call, pattern, compile_lquery, &query));
        TRY(lquery_matches(call, query, path, out));
    } else if (other->type.oid == OID_LTXTQUERY) {
        TRY(kernel_compiled(call, pattern, compile_ltxtquery, &query));
        *out = word_query_holds(query, has_label, &path);
    } else {
        *out = call->func->variant ? ltree_starts_with(pattern, path)
                                   : ltree_starts_with(path, pattern);
    }
done:
    return st;
}

/* The elements of an array, or the value alone. */
static Status values_of(FuncCall *call, const Datum *value, DatumList *out)
{
    if (type_info(value->type.oid)->element)
        return kernel_plain_elements(call, value, out);
    *out = (DatumList){0};
    return kernel_push(call, out, *value);
}

/* Whether any pair of the operands' values matches; or, if the result is a path, the first one on
   the left that does. */
DATUM_KERNEL(func_ltree_match)
{
    Status st = OK;
    DatumList left, right;
    bool found = false;
    uint32_t at = 0;

    TRY(values_of(call, &arg[0], &left));
    TRY(values_of(call, &arg[1], &right));
    for (; !found && at < left.count; at++) {
        for (uint32_t k = 0; !found && k < right.count; k++)
            TRY(pair_matches(call, &left.data[at], &right.data[k], &found));
    }
    if (out->type.oid == OID_BOOL)
        out->boolean = found;
    else
        *out = found ? left.data[at - 1] : datum_null(out->type);
done:
    return st;
}

// --- index terms --------------------------------------------------------------------------------

/* The term of a path is its sort key, so those of its descendants follow it. */
static Str term_of(FuncCall *call, Str path, const char *suffix)
{
    StrBuf *term = kernel_buffer(call);

    ltree_ops.sort_key(term, str_make(path.ptr, MIN(path.len, TERM_BYTES_MAX)));
    ltree_ops.sort_key(term, str_from(suffix));
    return strbuf_str(term);
}

static Status ltree_extract(FuncCall *call, const Datum *value, Terms *out)
{
    Status st = OK;
    DatumList paths;

    TRY(values_of(call, value, &paths));
    for (uint32_t i = 0; i < paths.count; i++)
        TRY(terms_add(call, out, term_of(call, datum_str(&paths.data[i]), "")));
done:
    return st;
}

static void search_subtree(FuncCall *call, Str root, TermSearch *out)
{
    if (root.len == 0)
        return;
    search_add_range(call, out, term_of(call, root, ""),
                     term_prefix_end(call, term_of(call, root, ".")));
    out->needed = 1;
}

static void search_ancestors(FuncCall *call, Str path, TermSearch *out)
{
    size_t last = MIN(path.len, TERM_BYTES_MAX);

    for (size_t end = 0; end <= last; end++) {
        if (end > 0 && end < last && path.ptr[end] != '.')
            continue;
        Str term = term_of(call, str_make(path.ptr, end), "");

        search_add_range(call, out, term, term);
    }
    out->needed = 1;
}

/* The plain labels with which a printed lquery starts. */
static Str fixed_start(Str pattern)
{
    size_t length = 0;

    for (Str rest = pattern, level; ltree_next_label(&rest, &level);) {
        for (size_t i = 0; i < level.len; i++) {
            if (strchr("*!|%@{", level.ptr[i]))
                return str_make(pattern.ptr, length);
        }
        length += level.len + (length > 0);
    }
    return pattern;
}

/* The operator refuses an array with a NULL, so that one must find every row. */
static Status search_any_pattern(FuncCall *call, const Datum *patterns, TermSearch *out)
{
    Status st = OK;
    ArrayView array;

    array_view(datum_str(patterns), &array);
    out->needed = array.dimensions <= 1;
    for (uint32_t i = 0; i < array.count; i++) {
        Datum pattern = array_get(&array, i);
        TermSearch *part = search_add(call, out, false);

        TRY(ctx_check_cancel(call->ctx));
        if (!pattern.is_null)
            search_subtree(call, fixed_start(datum_str(&pattern)), part);
    }
done:
    return st;
}

static Status ltree_search(FuncCall *call, const char *op, const Datum *operand, TermSearch *out)
{
    Str text = datum_str(operand);

    if (operand->type.oid == OID_LQUERY_ARRAY)
        return search_any_pattern(call, operand, out);
    if (operand->type.oid == OID_LQUERY)
        search_subtree(call, fixed_start(text), out);
    if (operand->type.oid != OID_LTREE)
        return OK;
    if (strcmp(op, "<@") == 0) {
        search_subtree(call, text, out);
    } else if (strcmp(op, "@>") == 0) {
        search_ancestors(call, text, out);
    } else {
        Str term = term_of(call, text, "");

        search_add_range(call, out, *op == '<' ? STR("") : term,
                         *op == '>' ? term_prefix_end(call, STR("")) : term);
        out->needed = 1;
    }
    return OK;
}

const TermOps ltree_terms = {" = < <= > >= @> <@ ~ ? ", ltree_extract, ltree_search};
