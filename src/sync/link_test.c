// SPDX-License-Identifier: Apache-2.0
//
// Seeded histories of a centre and four edges, with the real link and site code over stores in
// memory. Which write superseded which, and which belong to one transaction, is tracked apart from
// the vector clocks. The centre adds columns and hides rows. SOAK=1 runs 50,000,
// from the seed after SEED_BASE on.
#include "sync/link.h"

#include "os/random.h"
#include "sync/site.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SITES = 5, KEYS = 6, WRITES_MAX = 64, HINTS_MAX = 512, DELAYED_MAX = 64, EVENTS = 150 };

static const char keys[] = "abcdef";

typedef struct Disk {
    Str records[KEYS], saved;
    struct {
        uint32_t key, commit;
        uint64_t tag;
        Str record;
    } hints[HINTS_MAX];
    uint32_t hints_count, trimmed, commit;
    uint32_t undone[KEYS]; /* commits */
} Disk;

typedef struct Site {
    SyncLink link;
    uint64_t id, skew_us;
    Disk disk, backup;
    char filter; /* a bit for each key */
    SyncTable table;
    uint32_t columns;
    char hidden; /* by a policy; a bit for each key */
    bool is_linked, is_cut_off, needs_repair;
} Site;

/* Sets of writes are bits. */
static struct World {
    Scope *scope;
    Ctx ctx;
    Random random;
    Site sites[SITES], *at;
    bool is_calm, is_rejecting;
    Dot dots[WRITES_MAX];
    uint64_t saw[WRITES_MAX], of_key[KEYS];
    uint64_t superseded, rejected, lost, conflicting, superseded_at_centre;
    uint64_t transactions[WRITES_MAX]; /* of each write of an edge */
    uint64_t accepted, accepted_at_begin, accepted_at_bracket;
    bool has_gaps;          /* restores and lost hints of edges leave transactions to repairs */
    bool is_in_transaction; /* of the centre, over several calls */
    Disk saved_disk, centre_disk;
    uint32_t writes_count, delayed_count;
    Str delayed[DELAYED_MAX];
} world;

static uint32_t below(uint32_t bound)
{
    return (uint32_t)random_below(&world.random, bound);
}

static bool by_chance(uint32_t one_in)
{
    return !world.is_calm && below(one_in) == 0;
}

static SyncRecord decode(Str bytes)
{
    SyncRecord record;

    assert_int_equal(sync_record_decode(&world.ctx, world.scope, bytes, &record), OK);
    return record;
}

/* A write's counter is its number plus one. */
static uint64_t writes_in(Str bytes)
{
    SyncRecord record = decode(bytes);
    uint64_t bits = 0;

    for (uint32_t i = 0; i < record.siblings.count; i++)
        bits |= UINT64_C(1) << (record.siblings.data[i].dot.counter - 1);
    return bits;
}

static uint64_t writes_held(void)
{
    uint64_t bits = 0;

    for (uint32_t i = 0; i < SITES * KEYS; i++)
        bits |= writes_in(world.sites[i / KEYS].disk.records[i % KEYS]);
    return bits;
}

/* `written`: at an edge, by its own transaction. */
static void store_record(Site *site, uint32_t key, Str record, uint64_t tag, bool written)
{
    Disk *disk = &site->disk;

    assert_true(disk->hints_count < HINTS_MAX);
    disk->records[key] = str_copy(world.scope, record);
    if (site != world.sites && !written)
        return;
    disk->hints[disk->hints_count].key = key;
    disk->hints[disk->hints_count].commit = disk->commit;
    disk->hints[disk->hints_count].record = site == world.sites ? STR("") : disk->records[key];
    disk->hints[disk->hints_count++].tag = tag;
}

/* After each commit of the centre. Its clocks may know a write only through a later one. */
static void check_centre(void)
{
    uint64_t known = 0;

    for (uint32_t key = 0; key < KEYS; key++) {
        Str bytes = world.sites->disk.records[key];
        SyncRecord record = decode(bytes);
        for (uint64_t bits = writes_in(bytes); bits; bits &= bits - 1)
            world.superseded_at_centre |= world.saw[__builtin_ctzll(bits)];
        assert_false(writes_in(bytes) & world.superseded_at_centre); /* nothing comes back */
        for (uint32_t i = 0; i < world.writes_count; i++)
            known |= (world.of_key[key] >> i & sync_record_knows(&record, world.dots[i])) << i;
    }
    for (uint64_t bits = world.accepted; bits && !world.has_gaps; bits &= bits - 1)
        assert_false(world.transactions[__builtin_ctzll(bits)] & ~known); /* SYNC-4 */
}

static void write_row(Site *site, bool fills)
{
    uint32_t key = below(KEYS), number = world.writes_count;
    SyncRecord old = decode(site->disk.records[key]);
    Sibling visible = sync_record_visible(world.scope, &old, true);
    SyncValue values[] = {
        {.text = {keys, below(2)}}, {.text = {keys, below(3)}}, {.text = {keys, 1}}};
    Sibling write = {
        {site->id, number + 1}, site->skew_us + number, below(3) ? site->columns : 0, values};

    if (number == WRITES_MAX || (fills && (visible.count != 2 || old.siblings.count > 1)))
        return;
    if (fills) {
        memcpy(values, visible.values, 2 * sizeof *values);
        write.count = 3;
    }
    write.count = write.count ? MAX(write.count, visible.count) : 0;
    world.dots[world.writes_count++] = write.dot;
    world.superseded |= world.saw[number] = writes_in(site->disk.records[key]);
    for (uint32_t i = 0; i < number; i++) /* also a site's own writes that it has evicted */
        world.superseded |= world.of_key[key] & (uint64_t)(world.dots[i].site == site->id) << i;
    world.of_key[key] |= UINT64_C(1) << number;
    SyncRules rules = {.by_column = true, .fill = fills ? FILL_IF_ONLY_UNSET : FILL_NEVER};
    SyncRecord record = sync_record_write(world.scope, &old, write, rules);
    assert_true(!fills || record.siblings.data->time_us == visible.time_us);
    store_record(site, key, sync_record_encode(world.scope, &record), 0, true);
}

static void write_transaction(Site *site, bool fills)
{
    uint32_t first = world.writes_count;
    uint64_t all = 0;

    if (site == world.sites && world.is_in_transaction)
        return;
    site->disk.commit++;
    for (uint32_t left = below(2) ? 1 : 2 + below(3); left > 0; left--)
        write_row(site, fills);
    for (uint32_t i = first; i < world.writes_count; i++)
        all |= UINT64_C(1) << i;
    for (uint32_t i = first; i < world.writes_count && site != world.sites; i++)
        world.transactions[i] = all;
    if (site == world.sites)
        check_centre();
}

// --- the store -----------------------------------------------------------------------------------

static uint32_t key_of(const SyncItem *item)
{
    return (uint32_t)(*item->key.ptr - keys[0]);
}

/* Of the hint at `at`; past the last, after all of them. */
static Str position_of(const Disk *disk, uint32_t at)
{
    uint64_t position[] = {
        __builtin_bswap64(at < disk->hints_count ? disk->hints[at].commit : disk->commit + 1),
        __builtin_bswap64(at < disk->hints_count ? at : 0)};

    return str_copy(world.scope, str_make((const char *)position, sizeof position));
}

static Status keep_hints(SyncStore *store UNUSED, Str position UNUSED)
{
    return OK; /* they are trimmed at random */
}

static Status scan_hints(SyncStore *store, Str position, SyncVisitor visit, void *arg)
{
    const Disk *disk = &world.at->disk;
    Status st = OK;

    for (uint32_t i = disk->trimmed; st == OK && i < disk->hints_count; i++) {
        SyncItem item = {.key = {&keys[disk->hints[i].key], 1}, .record = disk->hints[i].record};
        Str own = position_of(disk, i);
        item.is_undone = disk->hints[i].commit <= disk->undone[disk->hints[i].key];
        if (str_compare(own, position) >= 0)
            st = visit(arg, own, disk->hints[i].tag == store->request->tag ? NULL : &item);
    }
    return st;
}

static Status scan(SyncStore *store UNUSED, uint32_t table UNUSED, Str key, SyncVisitor visit,
                   void *arg)
{
    Status st = OK;

    for (uint32_t i = 0; st == OK && i < KEYS; i++) {
        SyncItem item = {.key = {&keys[i], 1}, .record = world.at->disk.records[i]};
        if (item.record.len && str_compare(item.key, key) >= 0)
            st = visit(arg, item.key, &item);
    }
    return st;
}

static Status get(SyncStore *store UNUSED, const SyncItem *item, Str *record)
{
    *record = world.at->disk.records[key_of(item)];
    return OK;
}

static Status passes_filter(SyncStore *store, const SyncItem *item, bool *out)
{
    char hidden = 0;

    for (const Site *site = world.sites; site < world.sites + SITES; site++)
        hidden = site->id == store->request->site ? site->hidden : hidden;
    *out = (*store->request->tables.data->filter.ptr & ~hidden) >> key_of(item) & 1;
    return OK;
}

static Status lock(SyncStore *store UNUSED, const SyncItem *item UNUSED, bool waits,
                   bool *is_granted)
{
    *is_granted = waits || !by_chance(4);
    return OK;
}

static void begin(SyncStore *store UNUSED)
{
    world.saved_disk = world.at->disk;
    world.accepted_at_begin = world.accepted;
}

static void end(SyncStore *store UNUSED, bool rolls_back)
{
    if (!rolls_back)
        return;
    world.at->disk = world.saved_disk;
    world.accepted = world.accepted_at_begin;
}

static Status change(SyncStore *store, const SyncChange *change)
{
    uint32_t key = key_of(&change->item);

    if (!store->is_edge && world.is_rejecting && by_chance(8))
        return error_raise(store->ctx, E_INSUFFICIENT_PRIVILEGE, "denied");
    if (store->request->call == SYNC_MERGE && store->is_edge && by_chance(20))
        return error_raise(store->ctx, E_CHECK_VIOLATION, "the edge's own check");
    if (!store->is_edge)
        world.accepted |= writes_in(change->item.record) & ~writes_in(world.at->disk.records[key]);
    store_record(world.at, key, change->item.record, change->tag, false);
    return OK;
}

static Status undo_hints(SyncStore *store UNUSED, const SyncItem *item)
{
    world.at->disk.undone[key_of(item)] = world.at->disk.commit;
    return OK;
}

static Status log_conflict(SyncStore *store UNUSED, const SyncItem *item)
{
    *(item->rejection.len ? &world.rejected : &world.conflicting) |= writes_in(item->record);
    return OK;
}

static Status save(SyncStore *store UNUSED, Str state)
{
    world.at->disk.saved = str_copy(world.scope, state);
    return OK;
}

// --- the network ---------------------------------------------------------------------------------

static void answer(Site *site, Scope *scope, const SyncMessage *request, SyncMessage *reply)
{
    static const SyncStoreOps ops = {keep_hints,    scan_hints, scan,         get,
                                     passes_filter, lock,       begin,        end,
                                     change,        undo_hints, log_conflict, save};
    SyncStore store = {.ops = &ops,
                       .ctx = &world.ctx,
                       .scope = scope,
                       .scratch = scope_open(scope, "item"),
                       .request = request,
                       .site = site->id,
                       .is_edge = site != world.sites,
                       .page_items = 1 + below(8),
                       .range_items = 1 + below(3),
                       .saved = site->disk.saved,
                       .end_position = position_of(&site->disk, site->disk.hints_count),
                       .trimmed_position = site->disk.trimmed
                                               ? position_of(&site->disk, site->disk.trimmed - 1)
                                               : STR("")};

    world.at = site;
    site->disk.commit += request->call == SYNC_MERGE;
    assert_int_equal(sync_answer(&store, reply), OK);
    if (site == world.sites && request->call == SYNC_MERGE && !world.is_in_transaction)
        check_centre();
}

static void deliver_delayed(void)
{
    SyncMessage request, reply;

    if (world.delayed_count == 0 || world.is_in_transaction)
        return;
    assert_int_equal(sync_message_decode(&world.ctx, world.scope,
                                         world.delayed[below(world.delayed_count)], &request),
                     OK);
    answer(world.sites, world.scope, &request, &reply);
}

/* A failure at the edge is a crash, before or after its commit. */
static Status call(SyncLink *link, SyncSide side, const SyncMessage *request, SyncMessage *reply)
{
    Site *site = (Site *)link;
    SyncMessage plain = *request;

    plain.is_compressed = false;
    if (side == SIDE_CENTRE && request->call == SYNC_MERGE && !world.is_in_transaction &&
        world.delayed_count < DELAYED_MAX)
        assert_int_equal(sync_message_encode(link->ctx, world.scope, &plain,
                                             &world.delayed[world.delayed_count++]),
                         OK);
    if (by_chance(20))
        write_transaction(below(2) ? site : world.sites, false);
    if (by_chance(20))
        deliver_delayed();
    if ((side == SIDE_CENTRE && site->is_cut_off) || by_chance(60))
        return E_CONNECTION_FAILURE;
    answer(side == SIDE_CENTRE ? world.sites : site, link->scope, request, reply);
    return by_chance(60) ? E_CONNECTION_FAILURE : OK;
}

static Status bracket(SyncLink *link UNUSED, SyncBracket what)
{
    bool is_lost = what == SYNC_COMMIT && by_chance(20);

    world.is_in_transaction = what == SYNC_BEGIN;
    if (what == SYNC_BEGIN) {
        world.centre_disk = world.sites->disk;
        world.accepted_at_bracket = world.accepted;
        return OK;
    }
    if (what == SYNC_ROLLBACK || (is_lost && below(2))) {
        world.sites->disk = world.centre_disk;
        world.accepted = world.accepted_at_bracket;
    }
    check_centre();
    return is_lost ? E_CONNECTION_FAILURE : OK;
}

static void note_table(SyncLink *link UNUSED, uint32_t table, Str error UNUSED)
{
    assert_int_equal(table, 0);
}

/* True if there was something to do. */
static bool step(Site *site)
{
    SyncLink *link = &site->link;

    if (!site->is_linked) {
        link->tag = random_u64(&world.random);
        site->is_linked = sync_link_start(link, (uint64_t)site->filter) == OK;
    }
    if (site->is_linked && (site->needs_repair || sync_link_is_stuck(link, 0)))
        sync_link_repair(link, 0);
    site->is_linked = site->is_linked && sync_link_step(link) == OK;
    site->needs_repair &= !site->is_linked;
    site->columns = site->is_linked ? world.sites->columns : site->columns;
    error_clear(&world.ctx);
    return !site->is_linked || link->has_more || link->records[SIDE_EDGE] ||
           link->records[SIDE_CENTRE];
}

// --- histories -----------------------------------------------------------------------------------

/* Writes that no other site has are gone with the disk. */
static void restore(Site *site)
{
    uint64_t before = writes_held();

    site->disk = site->backup;
    site->id = random_u64(&world.random);
    site->is_linked = false;
    world.lost |= before & ~writes_held();
    if (site == world.sites)
        world.superseded_at_centre = 0;
}

static void run_event(void)
{
    Site *site = &world.sites[below(SITES)], *edge = &world.sites[1 + below(SITES - 1)];
    uint32_t event = below(100);

    if (event < 22) {
        write_transaction(site, false);
    } else if (event < 28) {
        edge->is_cut_off = below(3) == 0;
    } else if (event < 31 && (site == world.sites || world.has_gaps)) {
        site->disk.trimmed = site->disk.hints_count;
    } else if (event < 35) {
        site->backup = site->disk;
    } else if (event < 37 && world.has_gaps) {
        restore(site);
    } else if (event < 41) {
        edge->filter = (char)((1 << KEYS) - 1 - below(4));
        edge->is_linked = false;
    } else if (event < 44) {
        site->skew_us = below(200);
    } else if (event < 46) {
        world.sites->columns = 3;
        write_transaction(world.sites, true);
    } else if (event < 48) {
        edge->hidden = (char)(below(4) << 2);
        edge->needs_repair = true;
    } else {
        step(edge);
    }
}

static void check_outcome(uint32_t seed)
{
    if (!world.is_rejecting && world.rejected)
        fail_msg("seed %u: a write is rejected without a reason", seed);
    for (uint32_t key = 0; key < KEYS; key++) {
        Str record = world.sites[0].disk.records[key];
        uint64_t held = writes_in(record);
        for (const Site *site = world.sites + 1; site < world.sites + SITES; site++) {
            if (!str_equal(site->disk.records[key],
                           (site->filter & ~site->hidden) >> key & 1 ? record : STR("")))
                fail_msg("seed %u: the sites differ", seed);
        }
        if (world.of_key[key] & ~(held | world.superseded | world.rejected | world.lost))
            fail_msg("seed %u: a write is lost", seed);
        if ((held & (held - 1)) && (held & ~world.conflicting))
            fail_msg("seed %u: a conflict is not recorded", seed);
    }
}

static void run_history(uint32_t seed)
{
    world = (struct World){
        .scope = scope_open(NULL, "history"), .is_rejecting = seed % 2, .has_gaps = seed % 4 < 2};
    ctx_init(&world.ctx);
    random_seed(&world.random, seed);
    for (Site *site = world.sites; site < world.sites + SITES; site++) {
        site->id = random_u64(&world.random);
        site->columns = 2;
        site->filter = (1 << KEYS) - 1;
        site->table.filter = str_make(&site->filter, 1);
        site->link = (SyncLink){.ctx = &world.ctx,
                                .scope = scope_open(world.scope, "link"),
                                .call = call,
                                .bracket = bracket,
                                .note_table = note_table,
                                .tables = {&site->table, 1, 1}};
    }
    for (int i = 0; i < EVENTS; i++)
        run_event();
    world.is_calm = true;
    for (uint32_t i = 0, idle = 0; idle < SITES; i++) {
        Site *edge = &world.sites[1 + i % (SITES - 1)];
        assert_true(i < 1000);
        edge->is_cut_off = false;
        idle = step(edge) ? 0 : idle + 1;
    }
    check_outcome(seed);
    for (int i = 0; i < SITES; i++)
        sync_link_free(&world.sites[i].link);
    scope_close(world.scope);
}

static void histories_converge(void **state UNUSED)
{
    const char *base = getenv("SEED_BASE");

    for (uint32_t seed = getenv("SOAK") ? 50000 : 500; seed > 0; seed--)
        run_history(seed + (base ? (uint32_t)strtoul(base, NULL, 10) : 0));
}

static SyncRecord add_to(const SyncRecord *old, uint64_t site, int64_t amount)
{
    Sibling visible = sync_record_visible(world.scope, old, false);
    int64_t cents = amount;

    if (visible.count)
        cents += llround(100 * strtod(str_to_c(world.scope, visible.values->text), NULL));
    SyncValue *value = scope_new(world.scope, SyncValue);
    value->text = str_from(scope_printf(world.scope, "%.2f", (double)cents / 100));
    SyncRecord record =
        sync_record_write(world.scope, old, (Sibling){{site, 0}, below(100), 1, value},
                          (SyncRules){.is_counter = &(bool){true}});
    return decode(sync_record_encode(world.scope, &record));
}

/* Whatever merges happen in between, and in whatever order, each change counts once. */
static void counters_add_up(void **state UNUSED)
{
    for (uint32_t seed = 1; seed <= 200; seed++) {
        SyncRecord records[SITES] = {0}, all = {0};
        int64_t total = 0;
        world = (struct World){.scope = scope_open(NULL, "counters")};
        random_seed(&world.random, seed);
        for (uint32_t i = 0; i < 40; i++) {
            uint32_t site = below(SITES);
            int64_t amount = (int64_t)below(401) - 200;
            records[site] = sync_record_merge(world.scope, &records[site],
                                              &records[below(2) ? site : below(SITES)]);
            records[site] = add_to(&records[site], site + 1, amount);
            total += amount;
        }
        for (uint32_t site = 0; site < SITES; site++)
            all = sync_record_merge(world.scope, &all, &records[site]);
        assert_string_equal(
            str_to_c(world.scope, sync_record_visible(world.scope, &all, seed % 2).values->text),
            scope_printf(world.scope, "%.2f", (double)total / 100));
        scope_close(world.scope);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(histories_converge),
                                       cmocka_unit_test(counters_add_up)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
