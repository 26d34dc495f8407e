// SPDX-License-Identifier: Apache-2.0
//
// Each distinct term is encoded and sorted once. No head is a prefix of another, and a term's rows
// arrive in order, so a counting sort by term orders the entries. See lost_entries.h.
#include "exec/index/lost_entries.h"

#include "base/map.h"
#include "base/sort.h"
#include "exec/index/inverted.h"

/* About what a map takes for a key, beside its bytes. */
#define SLOT_BYTES      96
#define CHARGED_ENTRIES 256u

typedef struct Term {
    Str head;
    uint32_t last_row; /* that has kept or lost it, counted from 1 */
    uint32_t count;    /* of its entries; during the sort, where the next one goes */
} Term;

typedef struct Entry {
    Term *term;
    uint32_t row;
} Entry;

struct LostEntries {
    Ctx *ctx;
    Scope *scope;
    StrMap *by_head;
    StrMap **by_text; /* for each column */
    StrBuf head;
    ARRAY(Term *) lost_terms;
    ARRAY(Str) row_keys;
    ARRAY(Entry) entries;
    uint32_t charged_count; /* of entries */
    size_t key_bytes;       /* of all entries */
};

LostEntries *lost_entries_new(Ctx *ctx, Scope *scope, uint32_t columns_count)
{
    LostEntries *self = scope_new(scope, LostEntries);

    self->ctx = ctx;
    self->scope = scope;
    self->by_head = strmap_new(scope);
    self->by_text = scope_new_array(scope, StrMap *, columns_count);
    for (uint32_t i = 0; i < columns_count; i++)
        self->by_text[i] = strmap_new(scope);
    strbuf_init_in(&self->head, scope);
    return self;
}

void lost_entries_begin_row(LostEntries *entries, Str row_key)
{
    array_push(entries->scope, &entries->row_keys, row_key);
}

static Status find_by_head(LostEntries *self, Str head, Term **out)
{
    *out = strmap_get(self->by_head, head);
    if (*out)
        return OK;
    *out = scope_new(self->scope, Term);
    (*out)->head = str_copy(self->scope, head);
    strmap_put(self->by_head, (*out)->head, *out);
    return scope_charge(self->ctx, self->scope, sizeof(Term) + SLOT_BYTES + head.len);
}

static Status find_by_text(LostEntries *self, uint32_t column, Str text, Term **out)
{
    Status st = OK;

    *out = strmap_get(self->by_text[column], text);
    if (*out)
        return OK;
    strbuf_clear(&self->head);
    inverted_append_term(&self->head, str_make(&(char){(char)(column + 1)}, 1), text);
    TRY(find_by_head(self, strbuf_str(&self->head), out));
    TRY(scope_charge(self->ctx, self->scope, SLOT_BYTES + text.len));
    strmap_put(self->by_text[column], str_copy(self->scope, text), *out);
done:
    return st;
}

static void add_entry(LostEntries *self, Term *term)
{
    uint32_t row = self->row_keys.count;

    if (term->last_row == row)
        return;
    term->last_row = row;
    if (term->count++ == 0)
        array_push(self->scope, &self->lost_terms, term);
    array_push(self->scope, &self->entries, ((Entry){term, row - 1}));
    self->key_bytes += term->head.len + array_last(&self->row_keys).len;
}

/* Each charge updates all budgets above the scope, so entries are charged in advance. */
static Status reserve_entries(LostEntries *self, uint32_t more)
{
    if (self->entries.count + more <= self->charged_count)
        return OK;
    more = MAX(more, CHARGED_ENTRIES);
    self->charged_count += more;
    return scope_charge(self->ctx, self->scope, 2 * sizeof(Entry) * more);
}

Status lost_entries_keep_terms(LostEntries *entries, uint32_t column, const Terms *terms)
{
    Status st = OK;
    Term *term;

    for (uint32_t i = 0; i < terms->count; i++) {
        TRY(find_by_text(entries, column, terms->data[i], &term));
        term->last_row = entries->row_keys.count;
    }
done:
    return st;
}

Status lost_entries_add_terms(LostEntries *entries, uint32_t column, const Terms *terms)
{
    Status st = OK;
    Term *term;

    TRY(reserve_entries(entries, terms->count));
    for (uint32_t i = 0; i < terms->count; i++) {
        TRY(find_by_text(entries, column, terms->data[i], &term));
        add_entry(entries, term);
    }
done:
    return st;
}

Status lost_entries_add_head(LostEntries *entries, Str head)
{
    Status st = OK;
    Term *term;

    TRY(reserve_entries(entries, 1));
    TRY(find_by_head(entries, head, &term));
    add_entry(entries, term);
done:
    return st;
}

static int compare_terms(const void *a, const void *b)
{
    return str_compare((*(Term *const *)a)->head, (*(Term *const *)b)->head);
}

Status lost_entries_sort(LostEntries *entries, Str **out, uint32_t *count)
{
    Status st = OK;
    Term **terms = entries->lost_terms.data;
    void *memory;

    *count = entries->entries.count;
    TRY(sort_array(entries->ctx, terms, entries->lost_terms.count, sizeof(void *), compare_terms));
    for (uint32_t i = 0, start = 0; i < entries->lost_terms.count; i++) {
        uint32_t own = terms[i]->count;

        terms[i]->count = start;
        start += own;
    }
    TRY(scope_alloc_data(entries->ctx, entries->scope,
                         *count * sizeof(Str) + entries->key_bytes + 1, &memory));
    *out = memory;
    char *key = (char *)(*out + *count);
    for (uint32_t i = 0; i < *count; i++) {
        Term *term = entries->entries.data[i].term;
        Str row_key = entries->row_keys.data[entries->entries.data[i].row];

        memcpy(key, term->head.ptr, term->head.len);
        memcpy(key + term->head.len, row_key.ptr, row_key.len);
        (*out)[term->count++] = str_make(key, term->head.len + row_key.len);
        key += term->head.len + row_key.len;
    }
done:
    return st;
}
