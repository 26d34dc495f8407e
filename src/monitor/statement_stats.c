// SPDX-License-Identifier: Apache-2.0
//
// See statement_stats.h. Statements lie in chains by their hash, a group of chains under one mutex,
// so that sessions seldom meet. The text is made presentable once, when a statement is new.
#include "monitor/statement_stats.h"

#include "base/hash.h"
#include "base/memory.h"
#include "catalog/acl.h"
#include "catalog/security/tenant.h"
#include "monitor/activity_row.h"
#include "monitor/statement_merge.h"
#include "os/clock.h"
#include "sql/parse/parse.h"
#include "types/datetime.h"

#include <math.h>

#define GROUPS        16u
#define CHAINS        64u /* of a group */
/* Longer texts are shown by their beginning. */
#define NORMALISE_MAX ((size_t)16 << 10)
#define SHOWN_MAX     256u
#define BLOCK_BYTES   8192u /* PostgreSQL's */

typedef struct Counted {
    struct Counted *next;
    StatementTally tally;
    StatementTally plans; /* only its calls and times are used */
    size_t text_bytes;
    char text[];
} Counted;

typedef struct Group {
    Mutex mutex;
    uint32_t count;
    Counted *chains[CHAINS];
} Group;

struct StatementStats {
    uint32_t group_max;
    _Atomic uint64_t evicted; /* statements, since the last reset of all */
    _Atomic int64_t reset_us;
    Group groups[GROUPS];
};

StatementStats *statement_stats_new(uint32_t statements_max)
{
    StatementStats *stats = mem_alloc_zero(sizeof *stats);

    stats->group_max = MAX(statements_max / GROUPS, 1u);
    atomic_init(&stats->reset_us, clock_wall_us() - EPOCH_2000_US);
    for (uint32_t i = 0; i < GROUPS; i++)
        mutex_init(&stats->groups[i].mutex);
    return stats;
}

static bool matches(const StatementTally *tally, StatementFilter filter)
{
    return (!filter.role || filter.role == tally->role) &&
           (!filter.database || filter.database == tally->database) &&
           (!filter.hash || filter.hash == tally->hash);
}

static void clear_locked(Group *group, StatementFilter filter)
{
    for (uint32_t i = 0; i < CHAINS; i++) {
        for (Counted **at = &group->chains[i], *counted; (counted = *at);) {
            if (!matches(&counted->tally, filter)) {
                at = &counted->next;
                continue;
            }
            *at = counted->next;
            mem_free(counted);
            group->count--;
        }
    }
}

void statement_stats_free(StatementStats *stats)
{
    if (stats == NULL)
        return;
    for (uint32_t i = 0; i < GROUPS; i++) {
        clear_locked(&stats->groups[i], (StatementFilter){0});
        mutex_free(&stats->groups[i].mutex);
    }
    mem_free(stats);
}

// --- counting ----------------------------------------------------------------------------------

static void drop_least_used_locked(Group *group)
{
    Counted **least = NULL;

    for (uint32_t i = 0; i < CHAINS; i++) {
        for (Counted **at = &group->chains[i]; *at; at = &(*at)->next) {
            if (least == NULL || (*at)->tally.calls < (*least)->tally.calls)
                least = at;
        }
    }
    Counted *gone = *least;
    *least = gone->next;
    mem_free(gone);
    group->count--;
}

/* At most `bytes_max` bytes, and not up to the middle of a character. */
static Str text_beginning(Str text, size_t bytes_max)
{
    size_t len = MIN(text.len, bytes_max);

    while (len < text.len && len && (text.ptr[len] & 0xC0) == 0x80)
        len--;
    return str_make(text.ptr, len);
}

static Counted *counted_as_shown(Str shown)
{
    Counted *counted = mem_alloc_zero(sizeof *counted + shown.len);

    memcpy(counted->text, shown.ptr, shown.len);
    counted->text_bytes = shown.len;
    return counted;
}

/* The statement's text with its constants replaced. */
static Counted *counted_new(Str text)
{
    Scope *scope = scope_open(NULL, "statement text");
    Str shown = text_beginning(text, SHOWN_MAX);
    Ctx ctx;

    ctx_init(&ctx);
    if (text.len <= NORMALISE_MAX && sql_normalize(&ctx, scope, text, &shown) != OK)
        error_clear(&ctx);
    Counted *counted = counted_as_shown(shown);
    ctx_free(&ctx);
    scope_close(scope);
    return counted;
}

static bool is_same(const StatementTally *a, const StatementTally *b)
{
    return a->hash == b->hash && a->role == b->role && a->database == b->database &&
           a->is_nested == b->is_nested;
}

static StatementTally empty_like(const StatementTally *run)
{
    return (StatementTally){.hash = run->hash,
                            .role = run->role,
                            .database = run->database,
                            .is_nested = run->is_nested};
}

static Counted *find_locked(const Group *group, uint32_t chain, const StatementTally *like)
{
    Counted *at = group->chains[chain];

    while (at && !is_same(&at->tally, like))
        at = at->next;
    return at;
}

/* Two sets of runs as one: Chan, Golub and LeVeque's way to add up squares. */
static void add(StatementTally *to, const StatementTally *more)
{
    double calls = (double)(to->calls + more->calls), apart = more->mean_ms - to->mean_ms;

    to->least_ms = to->calls ? MIN(to->least_ms, more->least_ms) : more->least_ms;
    to->most_ms = MAX(to->most_ms, more->most_ms);
    to->squares +=
        more->squares + apart * apart * (double)to->calls * ((double)more->calls / calls);
    to->mean_ms += apart * ((double)more->calls / calls);
    to->total_ms += more->total_ms;
    to->calls += more->calls;
    to->rows += more->rows;
    to->temp_read_bytes += more->temp_read_bytes;
    to->temp_written_bytes += more->temp_written_bytes;
}

static Group *group_of(StatementStats *stats, const StatementTally *tally, uint32_t *chain)
{
    uint64_t place =
        hash_u64(hash_combine(tally->hash, ((uint64_t)tally->role << 32) + tally->database));

    *chain = (uint32_t)(place / GROUPS % CHAINS);
    return &stats->groups[place % GROUPS];
}

/* Adds a run to a statement that may be new. */
static void count(StatementStats *stats, const StatementTally *run, bool is_plan, Str text,
                  Counted *(*make)(Str text))
{
    uint32_t chain;
    Group *group = group_of(stats, run, &chain);

    mutex_lock(&group->mutex);
    Counted *counted = find_locked(group, chain, run);
    if (counted == NULL) {
        mutex_unlock(&group->mutex);
        Counted *made = make(text);
        mutex_lock(&group->mutex);
        counted = find_locked(group, chain, run); /* another session may have been faster */
        if (counted == NULL) {
            if (group->count >= stats->group_max) {
                drop_least_used_locked(group);
                atomic_fetch_add(&stats->evicted, 1);
            }
            made->tally = empty_like(run);
            made->next = group->chains[chain];
            group->chains[chain] = counted = made;
            group->count++;
        } else {
            mem_free(made);
        }
    }
    add(is_plan ? &counted->plans : &counted->tally, run);
    mutex_unlock(&group->mutex);
}

void statement_stats_add(StatementStats *stats, const StatementTally *run, bool is_plan, Str text)
{
    count(stats, run, is_plan, text, counted_new);
}

void statement_stats_note(StatementStats *stats, StatementTally *tally, const StatementTally *run,
                          Str text)
{
    if (is_same(tally, run)) {
        add(tally, run);
        return;
    }
    statement_stats_tell(stats, tally);
    count(stats, run, false, text, counted_new);
    *tally = empty_like(run);
}

void statement_stats_tell(StatementStats *stats, StatementTally *tally)
{
    if (tally->calls) {
        uint32_t chain;
        Group *group = group_of(stats, tally, &chain);

        mutex_lock(&group->mutex);
        Counted *counted = find_locked(group, chain, tally);
        if (counted) /* else all were forgotten meanwhile */
            add(&counted->tally, tally);
        mutex_unlock(&group->mutex);
    }
    tally->role = 0; /* nobody has it */
    tally->calls = 0;
}

// --- of several nodes --------------------------------------------------------------------------

static void put_real(StrBuf *out, double value)
{
    uint64_t bits;

    memcpy(&bits, &value, sizeof bits);
    bytes_put_u64(out, bits);
}

static double take_real(ByteReader *reader)
{
    uint64_t bits = bytes_take_u64(reader);
    double value;

    memcpy(&value, &bits, sizeof value);
    return value;
}

/* A record without calls is a wrapper, which nodes of earlier releases skip. Its number of rows has
   these flags, and its text is the record that they describe. */
enum { RECORD_NESTED = 1, RECORD_PLANS = 2 };

static void put_record(StrBuf *out, const StatementTally *tally, Str text)
{
    bytes_put_u64(out, tally->hash);
    bytes_put_u32(out, tally->role);
    bytes_put_u32(out, tally->database);
    bytes_put_u64(out, tally->calls);
    bytes_put_u64(out, tally->rows);
    bytes_put_u64(out, tally->temp_read_bytes);
    bytes_put_u64(out, tally->temp_written_bytes);
    put_real(out, tally->total_ms);
    put_real(out, tally->least_ms);
    put_real(out, tally->most_ms);
    put_real(out, tally->mean_ms);
    put_real(out, tally->squares);
    bytes_put_str(out, text);
}

static void put_tally(StrBuf *out, const StatementTally *tally, uint64_t flags, Str text)
{
    StrBuf inner = {0};

    if (tally->calls == 0)
        return;
    put_record(flags ? &inner : out, tally, text);
    if (flags)
        put_record(out, &(StatementTally){.rows = flags}, strbuf_str(&inner));
    strbuf_free(&inner);
}

static void put_counted(StrBuf *out, const Counted *counted, size_t text_bytes_max)
{
    Str text = text_beginning(str_make(counted->text, counted->text_bytes), text_bytes_max);
    uint64_t flags = counted->tally.is_nested ? RECORD_NESTED : 0;
    StatementTally plans = empty_like(&counted->tally);

    put_tally(out, &counted->tally, flags, text);
    if (counted->plans.calls)
        add(&plans, &counted->plans);
    put_tally(out, &plans, flags | RECORD_PLANS, text);
}

void statement_stats_encode(StatementStats *stats, size_t bytes_max, StrBuf *out)
{
    for (Group *group = stats->groups; group < stats->groups + GROUPS; group++) {
        mutex_lock(&group->mutex);
        for (uint32_t i = 0; i < CHAINS; i++) {
            for (const Counted *at = group->chains[i]; at; at = at->next)
                put_counted(out, at, out->len < bytes_max ? SIZE_MAX : SHOWN_MAX);
        }
        mutex_unlock(&group->mutex);
    }
}

static StatementTally take_record(ByteReader *encoded, Str *text)
{
    StatementTally tally = {.hash = bytes_take_u64(encoded)};

    tally.role = bytes_take_u32(encoded);
    tally.database = bytes_take_u32(encoded);
    tally.calls = bytes_take_u64(encoded);
    tally.rows = bytes_take_u64(encoded);
    tally.temp_read_bytes = bytes_take_u64(encoded);
    tally.temp_written_bytes = bytes_take_u64(encoded);
    tally.total_ms = take_real(encoded);
    tally.least_ms = take_real(encoded);
    tally.most_ms = take_real(encoded);
    tally.mean_ms = take_real(encoded);
    tally.squares = take_real(encoded);
    *text = bytes_take_str(encoded);
    return tally;
}

void statement_stats_merge(StatementStats *stats, ByteReader *encoded)
{
    while (encoded->rest.len && !encoded->bad) {
        Str text;
        StatementTally tally = take_record(encoded, &text);
        uint64_t flags = tally.calls ? 0 : tally.rows;

        if (flags) {
            ByteReader inner = {.rest = text};

            tally = take_record(&inner, &text);
            tally.is_nested = flags & RECORD_NESTED;
            encoded->bad |= inner.bad;
        }
        if (tally.calls && !encoded->bad)
            count(stats, &tally, flags & RECORD_PLANS, text, counted_as_shown);
    }
}

// --- asking ------------------------------------------------------------------------------------

static void write_times(RowWriter *writer, const StatementTally *tally)
{
    writer_int(writer, (int64_t)tally->calls);
    writer_real(writer, tally->total_ms);
    writer_real(writer, tally->least_ms);
    writer_real(writer, tally->most_ms);
    writer_real(writer, tally->mean_ms);
    writer_real(writer, tally->calls > 1 ? sqrt(tally->squares / (double)tally->calls) : 0);
}

static void write_row(RowWriter *writer, const Counted *counted, bool allowed)
{
    const StatementTally *tally = &counted->tally;

    writer_int(writer, tally->role);
    writer_int(writer, tally->database);
    writer_bool(writer, !tally->is_nested);
    if (allowed) {
        writer_int(writer, (int64_t)tally->hash);
        writer_text(writer,
                    str_copy(writer_scope(writer), str_make(counted->text, counted->text_bytes)));
    } else {
        writer_null(writer);
        writer_c(writer, "<insufficient privilege>");
    }
    write_times(writer, &counted->plans);
    write_times(writer, tally);
    writer_int(writer, (int64_t)tally->rows);
    writer_int(writer, (int64_t)((tally->temp_read_bytes + BLOCK_BYTES - 1) / BLOCK_BYTES));
    writer_int(writer, (int64_t)((tally->temp_written_bytes + BLOCK_BYTES - 1) / BLOCK_BYTES));
    writer_end(writer);
}

void statement_stats_write_info(StatementStats *stats, RowWriter *writer)
{
    writer_int(writer, (int64_t)atomic_load(&stats->evicted));
    writer_int(writer, atomic_load(&stats->reset_us));
    writer_end(writer);
}

Status statement_stats_write(Ctx *ctx, StatementStats *stats, const Observer *asks,
                             RowWriter *writer)
{
    Status st = OK;

    TRY(activity_check_origin(ctx, asks));
    for (uint32_t i = 0; i < GROUPS; i++) {
        Group *group = &stats->groups[i];
        mutex_lock(&group->mutex);
        for (uint32_t k = 0; k < CHAINS; k++) {
            for (const Counted *at = group->chains[k]; at; at = at->next) {
                if (catalog_shows_database(asks->catalog, at->tally.database))
                    write_row(writer, at, activity_is_visible(asks, at->tally.role));
            }
        }
        mutex_unlock(&group->mutex);
    }
done:
    return st;
}

void statement_stats_reset(StatementStats *stats, StatementFilter filter)
{
    if (!filter.role && !filter.database && !filter.hash) {
        atomic_store(&stats->evicted, 0);
        atomic_store(&stats->reset_us, clock_wall_us() - EPOCH_2000_US);
    }
    for (uint32_t i = 0; i < GROUPS; i++) {
        mutex_lock(&stats->groups[i].mutex);
        clear_locked(&stats->groups[i], filter);
        mutex_unlock(&stats->groups[i].mutex);
    }
}
