// SPDX-License-Identifier: Apache-2.0
//
// Seeded histories of a centre and four edges, with the real link and site code over stores in
// memory. Which write superseded which is tracked apart from the vector clocks. SOAK=1 runs
// 100,000.
#include "sync/link.h"

#include "os/random.h"
#include "sync/site.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SITES = 5, KEYS = 6, WRITES_MAX = 64, HINTS_MAX = 512, DELAYED_MAX = 64, EVENTS = 150 };

static const char keys[] = "abcdef";

typedef struct Disk {
    Str records[KEYS], saved;
    struct {
        uint32_t key;
        uint64_t tag;
    } hints[HINTS_MAX];
    uint32_t hints_count, trimmed;
} Disk;

typedef struct Site {
    SyncLink link;
    uint64_t id, skew_us;
    Disk disk, backup;
    char filter; /* a bit for each key */
    SyncTable table;
    bool is_linked, is_cut_off;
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

static void store_record(Site *site, uint32_t key, Str record, uint64_t tag)
{
    Disk *disk = &site->disk;

    assert_true(disk->hints_count < HINTS_MAX);
    disk->records[key] = str_copy(world.scope, record);
    disk->hints[disk->hints_count].key = key;
    disk->hints[disk->hints_count++].tag = tag;
    if (site != world.sites)
        return;
    for (uint64_t bits = writes_in(record); bits; bits &= bits - 1)
        world.superseded_at_centre |= world.saw[__builtin_ctzll(bits)];
    assert_false(writes_in(record) & world.superseded_at_centre); /* nothing comes back */
}

static void write_row(Site *site)
{
    uint32_t key = below(KEYS), number = world.writes_count;
    SyncValue values[] = {{.text = {keys, below(2)}}, {.text = {keys, below(3)}}};
    Sibling write = {{site->id, number + 1}, site->skew_us + number, below(3), values};
    SyncRecord old = decode(site->disk.records[key]);

    if (number == WRITES_MAX)
        return;
    world.dots[world.writes_count++] = write.dot;
    world.superseded |= world.saw[number] = writes_in(site->disk.records[key]);
    for (uint32_t i = 0; i < number; i++) /* also a site's own writes that it has evicted */
        world.superseded |= world.of_key[key] & (uint64_t)(world.dots[i].site == site->id) << i;
    world.of_key[key] |= UINT64_C(1) << number;
    SyncRecord record = sync_record_write(world.scope, &old, write, true);
    store_record(site, key, sync_record_encode(world.scope, &record), 0);
}

// --- the store -----------------------------------------------------------------------------------

static uint32_t key_of(const SyncItem *item)
{
    return (uint32_t)(*item->key.ptr - keys[0]);
}

static Str position_of(uint32_t count)
{
    return str_copy(world.scope, str_make((const char[]){(char)(count >> 8), (char)count}, 2));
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
        SyncItem item = {.key = {&keys[disk->hints[i].key], 1}};
        Str own = position_of(i + 1);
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
    *out = *store->request->tables.data->filter.ptr >> key_of(item) & 1;
    return OK;
}

static Status lock(SyncStore *store UNUSED, const SyncItem *item UNUSED, bool waits,
                   bool *is_granted)
{
    *is_granted = waits || !by_chance(4);
    return OK;
}

static Status change(SyncStore *store, const SyncChange *change)
{
    if (!store->is_edge && world.is_rejecting && by_chance(4))
        return error_raise(store->ctx, E_INSUFFICIENT_PRIVILEGE, "denied");
    store_record(world.at, key_of(&change->item), change->item.record, change->tag);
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
    static const SyncStoreOps ops = {keep_hints, scan_hints, scan,         get, passes_filter,
                                     lock,       change,     log_conflict, save};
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
                       .end_position = position_of(site->disk.hints_count + 1),
                       .trimmed_position = position_of(site->disk.trimmed)};

    world.at = site;
    assert_int_equal(sync_answer(&store, reply), OK);
}

static void deliver_delayed(void)
{
    SyncMessage request, reply;

    if (world.delayed_count == 0)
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
    if (side == SIDE_CENTRE && request->call == SYNC_MERGE && world.delayed_count < DELAYED_MAX)
        assert_int_equal(sync_message_encode(link->ctx, world.scope, &plain,
                                             &world.delayed[world.delayed_count++]),
                         OK);
    if (by_chance(20))
        write_row(below(2) ? site : world.sites);
    if (by_chance(20))
        deliver_delayed();
    if ((side == SIDE_CENTRE && site->is_cut_off) || by_chance(60))
        return E_CONNECTION_FAILURE;
    answer(side == SIDE_CENTRE ? world.sites : site, link->scope, request, reply);
    return by_chance(60) ? E_CONNECTION_FAILURE : OK;
}

/* True if there was something to do. */
static bool step(Site *site)
{
    SyncLink *link = &site->link;

    if (!site->is_linked) {
        link->tag = random_u64(&world.random);
        site->is_linked = sync_link_start(link, (uint64_t)site->filter) == OK;
    }
    site->is_linked = site->is_linked && sync_link_step(link) == OK;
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
        write_row(site);
    } else if (event < 28) {
        edge->is_cut_off = below(3) == 0;
    } else if (event < 31) {
        site->disk.trimmed = site->disk.hints_count;
    } else if (event < 35) {
        site->backup = site->disk;
    } else if (event < 37) {
        restore(site);
    } else if (event < 41) {
        edge->filter = (char)((1 << KEYS) - 1 - below(4));
        edge->is_linked = false;
    } else if (event < 44) {
        site->skew_us = below(200);
    } else {
        step(edge);
    }
}

static void check_outcome(uint32_t seed)
{
    for (uint32_t key = 0; key < KEYS; key++) {
        Str record = world.sites[0].disk.records[key];
        uint64_t held = writes_in(record);
        for (const Site *site = world.sites + 1; site < world.sites + SITES; site++) {
            if (!str_equal(site->disk.records[key], site->filter >> key & 1 ? record : STR("")))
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
    world = (struct World){.scope = scope_open(NULL, "history"), .is_rejecting = seed % 2};
    ctx_init(&world.ctx);
    random_seed(&world.random, seed);
    for (Site *site = world.sites; site < world.sites + SITES; site++) {
        site->id = random_u64(&world.random);
        site->filter = (1 << KEYS) - 1;
        site->table.filter = str_make(&site->filter, 1);
        site->link = (SyncLink){.ctx = &world.ctx,
                                .scope = scope_open(world.scope, "link"),
                                .call = call,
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
    for (uint32_t seed = getenv("SOAK") ? 100000 : 500; seed > 0; seed--)
        run_history(seed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(histories_converge)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
