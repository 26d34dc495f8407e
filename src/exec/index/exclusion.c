// SPDX-License-Identifier: Apache-2.0
//
// Notes and checks the claims of exclusion constraints and deferrable keys.
// See exclusion.h.
#include "exec/index/exclusion.h"

#include "catalog/acl.h"
#include "exec/index/prefetch.h"
#include "exec/referential/foreign_key_sql.h"
#include "txn/delegated.h"
#include "txn/rows/claim.h"
#include "txn/rows/row_lock.h"
#include "types/cast.h"
#include "types/compare.h"
#include "types/range/range.h"
#include "types/record.h"

/* In place of a column's number, above all of them. */
#define CLAIM_MARK       '\xff'
#define ENTRIES_PER_READ 16

typedef struct Claim {
    Str record;
    Datum *values; /* by index column */
    Str row_key;
    Str equal;       /* the key of the equality columns */
    uint32_t probed; /* the column whose term follows it; columns_count: none */
    Str key;         /* of its entry */
} Claim;

typedef struct Check {
    FuncCall call;
    const ExecEnv *env;
    const Index *index;
    const Table *table;
    const Snapshot *snapshot;
    bool building;
    bool is_probe;
    bool is_stale;   /* a conflicting row has changed since the snapshot */
    StrBuf *met_row; /* gets the key of the conflicting row; may be NULL */
    Scope *scope;    /* of the whole check; that of `call` is one claim's */
    StrBuf locked;   /* the equality key of the last claim that was locked, if has_locked */
    bool has_locked;
    Prefetch prefetch;
    Str unwanted; /* the claims from the next one on that may be fetched ahead */
} Check;

static bool is_equality(const IndexColumn *column)
{
    return column->excludes.len == 0 || str_is(column->excludes, "=");
}

/* Empty if a NULL exempts the row. */
static Status make_record(FuncCall *call, const IndexWriter *writer, Str row_key, uint32_t row,
                          StrView *out)
{
    uint32_t count = writer->index->columns_count;
    Datum *fields = scope_new_array(call->scope, Datum, count + 1);

    *out = (StrView){0};
    for (uint32_t i = 0; i < count; i++) {
        fields[i] = datum_from_vector(writer->values[i], row);
        if (fields[i].is_null && !writer->index->nulls_not_distinct)
            return OK;
    }
    fields[count] = datum_string(OID_BYTEA, row_key);
    return record_make(call->ctx, call->scope, fields, count + 1, (Str){0}, out);
}

static Status read_claim(FuncCall *call, const Index *index, Str record, Claim *out)
{
    Status st = OK;
    uint32_t count;
    Terms terms = {0};
    StrBuf *key = scope_new(call->scope, StrBuf);

    *out = (Claim){.record = record,
                   .values = record_fields(call->scope, record, &count),
                   .probed = index->columns_count};
    out->row_key = datum_str(&out->values[index->columns_count]);
    strbuf_init_in(key, call->scope);
    if (index_is_inverted(index))
        strbuf_append_char(key, CLAIM_MARK);
    for (uint32_t i = 0; i < index->columns_count; i++) {
        const IndexColumn *column = &index->columns[i];
        Datum value = out->values[i];
        if (value.type.oid == OID_NUMERIC) /* a record does not hold it scaled */
            TRY(cast_datum(call->ctx, call->scope, &out->values[i], column->key.type, false, NULL,
                           &value));
        if (is_equality(column))
            key_append_datum(key, &column->key, &value);
        else if (terms.count == 0 && !str_is(column->excludes, "<>")) {
            out->probed = i;
            TRY(index_opclass(index, i)->terms->extract(call, &value, &terms));
        }
    }
    out->equal = str_copy(call->scope, strbuf_str(key));
    if (index_is_inverted(index)) {
        strbuf_clear(key);
        inverted_append_term(key, out->equal, terms.count ? terms.data[0] : STR(""));
    }
    strbuf_append_str(key, out->row_key);
    out->key = strbuf_str(key);
done:
    return st;
}

Status exclusion_append_entry(FuncCall *call, IndexWriter *index, Str row_key, uint32_t row)
{
    Status st = OK;
    StrView record;
    Claim claim;

    TRY(make_record(call, index, row_key, row, &record));
    if (record.len == 0)
        return OK;
    TRY(read_claim(call, index->index, strview_str(&record), &claim));
    packed_append(&index->keys.bytes, claim.key);
    packed_append(&index->keys.bytes, claim.record);
done:
    return st;
}

/* An empty range overlaps nothing, so the key could repeat. */
static Status check_period(RowWriter *writer, const IndexWriter *index, uint32_t row)
{
    uint32_t last = index->index->columns_count - 1;
    Datum period = datum_from_vector(index->values[last], row);
    RangeSpan span;

    if (period.is_null || range_extent(datum_str(&period), &span))
        return OK;
    const Column *column = foreign_key_column(writer->table, index->index->columns[last].column);

    return error_raise(writer->worker->ctx, E_CHECK_VIOLATION,
                       "empty WITHOUT OVERLAPS value found in column \"%s\" in relation \"%s\"",
                       column->name.ptr, writer->table->object.name.ptr);
}

Status exclusion_note(RowWriter *writer, IndexWriter *index, Str row_key, uint32_t row)
{
    FuncCall call = {.ctx = writer->worker->ctx, .scope = writer->worker->batch};
    StrView record;
    Status st = index->index->is_temporal ? check_period(writer, index, row) : OK;

    if (st == OK)
        st = make_record(&call, index, row_key, row, &record);
    if (st == OK && record.len)
        packed_append(&index->claims, strview_str(&record));
    return st;
}

// --- checking ---

static const char *key_text(Check *c, RowWriter *writer, const Datum *values)
{
    Scope *scope = c->call.scope;
    const Vector **vectors = scope_new_array(scope, const Vector *, c->index->columns_count);
    StrBuf *text = scope_new(scope, StrBuf);

    for (uint32_t i = 0; i < c->index->columns_count; i++) {
        Vector *vector = scope_new(scope, Vector);
        datum_to_vector(&values[i], scope, vector);
        vectors[i] = vector;
    }
    strbuf_init_in(text, scope);
    index_key_text(writer, c->index, vectors, 0, text);
    return strbuf_c(text);
}

static Status violation(Check *c, const Datum *own, const Datum *other)
{
    static const char *const messages[2][2] = {
        {"duplicate key value violates unique constraint", "could not create unique index"},
        {"conflicting key value violates exclusion constraint",
         "could not create exclusion constraint"}};
    Ctx *ctx = c->call.ctx;
    RowWriter writer = {.worker = query_new(ctx, c->call.scope, c->env, NULL, NULL)->caller,
                        .table = c->table};
    const char *name = str_to_c(c->call.scope, c->index->object.name);
    Status st = error_raise(ctx, c->index->exclusion ? E_EXCLUSION_VIOLATION : E_UNIQUE_VIOLATION,
                            "%s \"%s\"", messages[c->index->exclusion][c->building], name);

    row_writer_error_object(&writer, NULL, name);
    if (!acl_session_may_read(c->env->catalog, &c->table->object))
        return st;
    if (c->index->exclusion)
        error_detail(ctx, "Key %s conflicts with %skey %s.", key_text(c, &writer, own),
                     c->building ? "" : "existing ", key_text(c, &writer, other));
    else
        error_detail(ctx, "Key %s %s.", key_text(c, &writer, own),
                     c->building ? "is duplicated" : "already exists");
    return st;
}

/* REQUIRES: their equality columns are equal. */
static Status values_conflict(Check *c, const Datum *own, const Datum *other, bool *out)
{
    Status st = OK;

    *out = true;
    for (uint32_t i = 0; i < c->index->columns_count && *out; i++) {
        const IndexColumn *column = &c->index->columns[i];
        if (str_is(column->excludes, "<>")) {
            *out = !datum_equal(&own[i], &other[i]);
        } else if (!is_equality(column)) {
            Oid type = index_opclass(c->index, i)->type;
            TRY(operator_holds(&c->call, operator_exact(column->excludes.ptr, type, type), &own[i],
                               &other[i], out));
        }
    }
done:
    return st;
}

/* `entry` is the value of another row's entry with the same equality columns. */
static Status check_entry(Check *c, const Claim *claim, Str entry)
{
    Status st = OK;
    uint32_t count;
    bool inverted = index_is_inverted(c->index), conflicts;
    const Datum *other = inverted ? record_fields(c->call.scope, entry, &count) : claim->values;
    KeyPlace row = {c->table->relation_id,
                    inverted ? datum_str(&other[c->index->columns_count]) : entry};
    TxnVerdict verdict = TXN_GRANTED;

    TRY(values_conflict(c, claim->values, other, &conflicts));
    if (!conflicts)
        return OK;
    if (!c->building)
        TRY(txn_await_writers(c->call.ctx, c->env->txn, &row, &verdict));
    c->is_stale = verdict == TXN_RETRY;
    TRY(verdict_status(verdict));
    if (!c->building && !c->is_probe)
        TRY(txn_check_late_writes(c->call.ctx, c->env->txn));
    if (c->met_row)
        strbuf_append_str(c->met_row, row.key);
    st = violation(c, claim->values, other);
done:
    return st;
}

static Status check_range(Check *c, const Claim *claim, KeyRange range)
{
    Status st = OK;
    Str keys[ENTRIES_PER_READ], values[ENTRIES_PER_READ];
    uint32_t count;
    RawScan *scan;

    TRY(table_raw_scan_open(c->call.ctx, c->call.scope,
                            prefetch_snapshot(&c->prefetch, c->snapshot), c->index->relation_id,
                            range, false, &scan));
    do {
        TRY(ctx_check_cancel(c->call.ctx));
        TRY(table_raw_scan_next(c->call.ctx, scan, keys, values, ENTRIES_PER_READ, &count));
        for (uint32_t i = 0; i < count; i++) {
            if (!str_equal(keys[i], claim->key))
                TRY(check_entry(c, claim, values[i]));
        }
    } while (count);
done:
    return st;
}

typedef ARRAY(KeyRange) RangeList;

/* Where the entries lie that may conflict with the claim. */
static Status find_ranges(Check *c, const Claim *claim, RangeList *out)
{
    Status st = OK;
    Scope *scope = c->call.scope;
    TermSearch search = {0};

    *out = (RangeList){0};
    if (!index_is_inverted(c->index)) {
        StrBuf end = {(char *)str_copy(scope, claim->equal).ptr, claim->equal.len, 0};
        key_successor(&end);
        array_push(scope, out,
                   ((KeyRange){.low = claim->equal, .high = strbuf_str(&end), .has_high = true}));
        return OK;
    }
    if (claim->probed == c->index->columns_count)
        search_add_range(&c->call, &search, STR(""), STR(""));
    else
        TRY(index_opclass(c->index, claim->probed)
                ->terms->search(&c->call, c->index->columns[claim->probed].excludes.ptr,
                                &claim->values[claim->probed], &search));
    for (uint32_t i = 0; i < search.parts.count; i++)
        array_push(scope, out, inverted_key_range(scope, claim->equal, search.parts.data[i]));
done:
    return st;
}

static Status check_claim(Check *c, const Claim *claim)
{
    Status st = OK;
    RangeList ranges;
    bool found;
    Str stored;

    /* The row may have been changed, deleted or rolled back since. */
    TRY(table_get(c->call.ctx, c->call.scope, prefetch_snapshot(&c->prefetch, c->snapshot),
                  c->index->relation_id, claim->key, &stored, &found));
    if (!found || (index_is_inverted(c->index) && !str_equal(stored, claim->record)))
        return OK;
    TRY(find_ranges(c, claim, &ranges));
    for (uint32_t i = 0; i < ranges.count; i++)
        TRY(check_range(c, claim, ranges.data[i]));
done:
    return st;
}

/* It is called for consecutive claims. */
static Status want_claim(void *arg, uint32_t at UNUSED, ReadAhead *cache)
{
    Status st = OK;
    Check *c = arg;
    RangeList ranges;
    Claim claim;

    TRY(read_claim(&c->call, c->index, packed_next(&c->unwanted), &claim));
    TRY(find_ranges(c, &claim, &ranges));
    read_ahead_want_key(cache, c->index->relation_id, claim.key);
    for (uint32_t i = 0; i < ranges.count; i++)
        read_ahead_want_scan(cache, c->index->relation_id, ranges.data[i], false);
done:
    scope_reset(c->call.scope);
    return st;
}

typedef struct Claimant {
    Check *check;
    const Claim *claim;
} Claimant;

static Status claims_conflict(void *arg, Str record, bool *out)
{
    const Claimant *self = arg;
    Check *c = self->check;
    Claim other;
    Status st = read_claim(&c->call, c->index, record, &other);

    *out = false;
    if (st != OK || !str_equal(self->claim->equal, other.equal))
        return st;
    return values_conflict(c, self->claim->values, other.values, out);
}

static Status lock_claim(Check *c, const Claim *claim)
{
    TxnVerdict verdict;
    EntryClaim entry = {.group = {c->index->relation_id, claim->equal},
                        .entry = index_is_inverted(c->index) ? claim->record : (Str){0},
                        .conflicts = claims_conflict,
                        .arg = &(Claimant){c, claim}};

    if (relation_is_sharded(entry.group.relation)) { /* there a claim locks its whole group */
        if (c->has_locked && str_equal(strbuf_str(&c->locked), claim->equal))
            return OK;
        strbuf_clear(&c->locked);
        strbuf_append_str(&c->locked, claim->equal);
        c->has_locked = true;
    }
    Status st = txn_claim_entry(c->call.ctx, c->call.scope, c->env->txn, &entry, &verdict);

    return st == OK ? verdict_status(verdict) : st;
}

static Status lock_each(Check *c, Str claims)
{
    Status st = OK;
    Claim claim;

    for (; claims.len; scope_reset(c->call.scope)) {
        TRY(read_claim(&c->call, c->index, packed_next(&claims), &claim));
        TRY(lock_claim(c, &claim));
    }
done:
    return st;
}

static Status check_each(Check *c, Str claims)
{
    Status st = OK;
    ReadSeries series = {.scope = c->scope,
                         .env = c->env,
                         .snapshot = c->snapshot,
                         .table = c->index->relation_id,
                         .want = want_claim,
                         .arg = c};
    Claim claim;

    for (Str rest = claims; rest.len; packed_next(&rest))
        series.count++;
    for (uint32_t at = 0; at < series.count; at++, scope_reset(c->call.scope)) {
        c->unwanted = claims;
        TRY(prefetch_prepare(c->call.ctx, &c->prefetch, &series, at));
        TRY(read_claim(&c->call, c->index, packed_next(&claims), &claim));
        TRY(check_claim(c, &claim));
    }
done:
    prefetch_end(&c->prefetch);
    return st;
}

static Status with_new_snapshot(Check *c, Str claims, Status (*step)(Check *c, Str claims))
{
    Snapshot outer;
    Status st = txn_exact_consequence_begin(c->call.ctx, c->env->txn, true, &outer, &c->snapshot);

    if (st != OK)
        return st;
    st = step(c, claims);
    scope_reset(c->call.scope);
    txn_consequence_end(c->env->txn, &outer);
    return st;
}

static Status check_claims(Ctx *ctx, Scope *scope, Check *c, Str claims)
{
    c->scope = scope_open(scope, "exclusion");
    c->call = inverted_call(ctx, scope_open(c->scope, "claim"), c->env);
    strbuf_init_in(&c->locked, c->scope);
    c->table = (const Table *)catalog_by_oid(c->env->catalog, c->index->table);
    Status st = c->building ? OK : with_new_snapshot(c, claims, lock_each);

    /* Each round has a snapshot that is newer than the locks. */
    for (bool again = st == OK; again; again = c->is_stale) {
        c->is_stale = false;
        st = with_new_snapshot(c, claims, check_each);
    }
    scope_close(c->scope);
    return st;
}

Status exclusion_check(Ctx *ctx, Scope *scope, const ExecEnv *env, const Index *index, Str claims,
                       bool building)
{
    return check_claims(ctx, scope, &(Check){.env = env, .index = index, .building = building},
                        claims);
}

Status exclusion_finish(RowWriter *writer, IndexWriter *index, bool is_probe)
{
    Worker *worker = writer->worker;
    Check check = {.env = worker->query->env,
                   .index = index->index,
                   .is_probe = is_probe,
                   .met_row = &index->met_row};
    Str claims = strbuf_str(&index->claims);

    strbuf_clear(&index->claims);
    strbuf_clear(&index->met_row);
    if (claims.len == 0 || deferred_keys_take_claims(check.env->deferred, index->index, claims))
        return OK;
    return check_claims(worker->ctx, worker->scope, &check, claims);
}
