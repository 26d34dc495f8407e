// SPDX-License-Identifier: Apache-2.0
//
// The gather on the coordinator. When its turn comes it computes the fragment's constants and
// inputs, starts it in every set, and reads each set's output as a morsel. It runs the fragment
// itself, on fetched rows, if its tables are not colocated at the snapshot, if an input is too
// large, or if a constant fails that might never be needed.
//
// A start copies the transaction's writes to the fragment's tables. One that reads far less is only
// tried, which needs no copy. If that fails it runs here, on rows that the shards have filtered.
//
// Partitions with different layouts share the inputs, but each layout has a fragment of its own, a
// leg. Partitions that are not colocated in spite of one layout get a gather each.
//
// For a cursor, the reading is a step of its own, which can pause.
//
// An input from other shards is a gather too, which runs first and to its end. It leaves its rows
// in outboxes on the data nodes, so only their addresses pass through the coordinator.
#include "exec/demand/producer.h"
#include "exec/eval/eval.h"
#include "exec/eval/own_error.h"
#include "exec/fragment/fragment_int.h"
#include "exec/index/key_cursor.h"
#include "exec/limit.h"
#include "exec/scan.h"
#include "exec/temp_file.h"
#include "os/clock.h"
#include "sql/plan/counters.h"
#include "storage/sharded/remote_table.h"
#include "storage/sharded/shard_key.h"

/* A set copies about so many of the transaction's writes in the time that fetching a row takes. */
#define COPIES_OF_FETCH 10
/* The rows that a scan below a LIMIT is taken to read at most. */
#define LIMITED_ROWS    100.0
/* Of each partition, in a fragment that only saves round trips. */
#define FEW_ROWS        10.0

/* A fragment whose tables have one layout. */
typedef struct Leg {
    Plan *fragment;
    FragmentParts parts;
    FragmentShards shards;
    uint32_t first_shard, end_shard;
    StrBuf common; /* the start of every request */
    FragmentTask *tasks;
    uint32_t tasks_count;
} Leg;

typedef struct Gather {
    Source source;
    const Plan *plan;
    Plan *fragment; /* its child without pruned partitions; NULL: it reads nothing */
    Stage *to;
    Step *step;
    const FragmentOps *ops;
    ExecCounter *counter; /* NULL: not counted */
    Leg *legs;            /* the first stands for all where inputs are concerned */
    uint32_t legs_count;
    Routes routes; /* of one that is an input */
    InputRows *inputs;
    ARRAY(FragmentTask *) tasks; /* of all legs */
    bool is_colocated;           /* each leg's tables are */
    bool is_tried;               /* see FragmentOps.try_at_once */
    bool exchanges;
    bool may_end_early;
} Gather;

typedef struct GatherState {
    FragmentTask *task;
    ByteReader unread;
    bool is_last;
} GatherState;

// --- reading ------------------------------------------------------------------------------------

static Status gather_prepare(Query *query UNUSED, Source *source, uint32_t *morsels)
{
    *morsels = ((Gather *)source)->tasks.count;
    return OK;
}

static Status gather_begin(Worker *worker, Source *source, uint32_t morsel, void **state)
{
    GatherState *own = *state = scope_new(worker->scope, GatherState);

    own->task = ((Gather *)source)->tasks.data[morsel];
    return OK;
}

static void take_counter(const ExecCounters *counters, ByteReader *reader)
{
    uint32_t id = bytes_take_u32(reader);

    reader->bad |= !counters || id >= counters->count;
    if (reader->bad)
        return;
    ExecCounter *counter = &counters->nodes[id];
    uint8_t device = bytes_take_u8(reader), was_run = bytes_take_u8(reader);
    counter->device = device ? device : counter->device;
    counter->loops |= was_run;
    counter->rows += bytes_take_u64(reader);
    counter->spilled_bytes += bytes_take_u64(reader);
    uint64_t ns = bytes_take_u64(reader), slowest = counter->remote_ns;
    counter->remote_ns = MAX(slowest, ns);
    for (int i = 0; i < TIER_COUNTS; i++)
        counter->tiers[i] += bytes_take_u64(reader);
}

static Status gather_next(Worker *worker, Source *source, void *arg, Batch *out)
{
    Status st = OK;
    Gather *self = (Gather *)source;
    GatherState *state = arg;

    out->rows_count = 0;
    while (out->rows_count == 0 && (state->unread.rest.len || !state->is_last) &&
           !pipeline_stops(worker->pipeline)) {
        TRY(fragment_check(worker->ctx, &state->unread));
        if (state->unread.rest.len == 0) {
            TRY(ctx_check_cancel(worker->ctx));
            TRY(self->ops->fetch(worker->ctx, state->task, &state->unread.rest, &state->is_last));
            if (self->counter)
                self->counter->received_bytes += state->unread.rest.len;
        } else if (bytes_take_u8(&state->unread) == OUTPUT_BATCH) {
            TRY(batch_decode(worker->ctx, worker->batch, &state->unread, out));
        } else {
            take_counter(worker->query->env->counters, &state->unread);
        }
    }
done:
    return st;
}

// --- starting -----------------------------------------------------------------------------------

/* Runs the steps that were added since the last call. */
static Status run_added(Query *query)
{
    Status st = query_execute(query);

    query->steps = NULL;
    query->steps_end = &query->steps;
    return st;
}

static Status prune(Query *query, const Gather *self, Leg *leg)
{
    Status st = OK;
    const ExprList *exprs = &self->plan->exchange.keys;
    Batch keys = {1, exprs->count, scope_new_array(query->scope, Vector, exprs->count + 1)};
    Datum value;
    Eval *eval;

    leg->end_shard = leg->shards.count;
    if (exprs->count == 0)
        goto done;
    for (uint32_t i = 0; i < exprs->count; i++) {
        TRY(eval_compile(query->caller, exprs->data[i], NULL, &eval));
        TRY(eval_datum(query->caller, eval, &value));
        datum_to_vector(&value, query->scope, &keys.columns[i]);
    }
    Routes routes = routes_of_input(self->plan, &leg->shards);
    routes_find(query->scope, &routes, &keys, &leg->first_shard);
    leg->end_shard = leg->first_shard + 1;
done:
    return st;
}

static Status encode_common(Query *query, const Gather *self, Leg *leg)
{
    const ExecEnv *env = query->env;
    StrBuf *out = &leg->common;

    strbuf_init_in(out, query->scope);
    bytes_put_u8(out, FRAGMENT_FORMAT);
    bytes_put_u64(out, env->work_mem);
    bytes_put_u64(out,
                  (uint64_t)(env->temp_space ? env->temp_space->bytes_max : TEMP_SPACE_UNLIMITED));
    bytes_put_u32(out, env->counters ? env->counters->count : 0);
    bytes_put_u8(out, env->gpu);
    bytes_put_u8(out, env->gpu_hash);
    bytes_put_u32(out, self->plan->exchange.keys.count ? 1 : leg->shards.count);
    Status st = fragment_encode_plan(query->caller, leg->fragment, out);
    filters_encode(query, &leg->parts, out);
    return st == OK ? routes_encode(query->caller, &self->routes, out) : st;
}

/* Without a scan, the fragment needs only a part of the ring in each set. */
static void merge_shards(FragmentShards *shards)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < shards->count; i++) {
        uint32_t at = 0;

        while (at < count && shards->sets[at] != shards->sets[i])
            at++;
        if (at < count)
            continue;
        shards->sets[count] = shards->sets[i];
        shards->pieces[count++] = shards->pieces[i];
    }
    shards->count = count;
    shards->writes_count = 0;
    for (uint32_t i = 0; i < count; i++)
        shards->end_slots[i] = (i + 1) * SHARD_SLOTS / count;
}

/* Estimates do not know the transaction's own rows, which a full scan reads too. */
static double rows_to_fetch(const Leg *leg, const Plan *plan, bool may_end_early)
{
    if (plan == NULL || plan->kind == PLAN_EXCHANGE)
        return 0;
    if (plan->kind == PLAN_SCAN) {
        bool is_full = plan->scan.method == SCAN_FULL;
        double rows = plan->scan.rows_read + (is_full ? (double)leg->shards.writes_count : 0);

        return may_end_early ? MIN(rows, LIMITED_ROWS) : rows;
    }
    may_end_early |= plan->kind == PLAN_LIMIT;
    may_end_early &= plan->kind != PLAN_AGGREGATE && plan->kind != PLAN_SORT;
    return rows_to_fetch(leg, plan->children[0], may_end_early) +
           rows_to_fetch(leg, plan->children[1], may_end_early);
}

/* Each start of a fragment copies all writes to its tables. */
static bool copies_too_much(const Gather *self)
{
    double writes = 0, rows = 0;

    for (const Leg *leg = self->legs; leg < self->legs + self->legs_count; leg++) {
        writes += (double)leg->shards.writes_count;
        rows += rows_to_fetch(leg, leg->fragment, self->may_end_early);
    }
    return writes > COPIES_OF_FETCH * rows;
}

/* A try gives all rows at once, which a LIMIT above may not need. */
static bool is_worth_trying(const Gather *self)
{
    const Plan *top = self->fragment;

    while (top->kind == PLAN_PROJECT)
        top = top->children[0];
    if (self->exchanges)
        return false;
    return !self->may_end_early || top->kind == PLAN_LIMIT || top->kind == PLAN_SORT ||
           top->kind == PLAN_AGGREGATE;
}

/* Whether the coordinator can tell which ranges of its tables' keys the plan reads. */
static bool has_known_ranges(const Plan *plan)
{
    if (plan == NULL || plan->kind == PLAN_EXCHANGE)
        return true;
    if (plan->kind == PLAN_SCAN)
        return !scan_uses_index(&plan->scan) && !plan->scan.terms && !plan->scan.branches.count;
    if (plan->kind == PLAN_JOIN && plan->join.method == JOIN_INDEX)
        return false;
    return has_known_ranges(plan->children[0]) && has_known_ranges(plan->children[1]);
}

/* Any other fragment counts as a read of its whole tables, where fetching notes just the keys. */
static bool widens_reads(const Query *query, const Gather *self)
{
    uint32_t scans_count = 0;
    double rows = 0;

    if (!query->env->snapshot->observer || has_known_ranges(self->fragment))
        return false;
    if (self->is_tried)
        return true;
    for (const Leg *leg = self->legs; leg < self->legs + self->legs_count; leg++) {
        scans_count += leg->parts.scans.count;
        rows += rows_to_fetch(leg, leg->fragment, false);
    }
    return self->plan->exchange.keys.count || (scans_count > 1 && rows < FEW_ROWS * scans_count &&
                                               self->legs->parts.inputs.count == 0);
}

static Status locate_leg(Query *query, const Gather *self, Leg *leg)
{
    Status st = OK;
    FragmentParts *parts = &leg->parts;

    fragment_find_parts(query->scope, leg->fragment, parts);
    if (parts->scans.count == 0)
        array_push(query->scope, &parts->relations, self->plan->exchange.table->relation_id);
    TRY(self->ops->locate(query->ctx, query->scope, query->env->snapshot, parts->relations.data,
                          parts->relations.count, &leg->shards));
done:
    return st;
}

static Status locate(Query *query, Gather *self)
{
    Status st = OK;

    TRY(fragment_prune(query, self->plan->children[0], &self->fragment));
    if (!self->fragment)
        return OK;
    FragmentList fragments = fragment_split_by_layout(query->scope, self->fragment);
    self->legs = scope_new_array(query->scope, Leg, fragments.count);
    self->legs_count = fragments.count;
    self->is_colocated = true;
    for (uint32_t i = 0; i < self->legs_count && self->is_colocated; i++) {
        self->legs[i].fragment = fragments.data[i];
        TRY(locate_leg(query, self, &self->legs[i]));
        self->is_colocated = self->legs[i].shards.count > 0;
    }
done:
    return st;
}

/* A small fragment may be one of many, as in a function. */
static Status has_copies(Query *query, const Gather *self, bool *out)
{
    Status st = OK;
    const Snapshot *snapshot = query->env->snapshot;
    double rows = 0;

    for (const Leg *leg = self->legs; leg < self->legs + self->legs_count; leg++)
        rows += rows_to_fetch(leg, leg->fragment, self->may_end_early);
    *out = false;
    if (rows > COPIED_PLAN_ROWS_MAX || self->exchanges || self->legs->parts.scans.count == 0)
        return OK;
    *out = true;
    for (const Leg *leg = self->legs; leg < self->legs + self->legs_count; leg++) {
        CopyQuestion question = {.snapshot = snapshot,
                                 .relations = leg->parts.relations.data,
                                 .relations_count = leg->parts.relations.count,
                                 .first_shard = leg->first_shard,
                                 .end_shard = leg->end_shard,
                                 .replaces_plan = true};
        bool is_copied;

        TRY(snapshot->remote->ops->has_copies(query->ctx, &question, &is_copied));
        *out &= is_copied;
    }
done:
    return st;
}

/* Chooses the legs' shards and encodes their plans, unless the coordinator should run them. */
static Status prepare_legs(Query *query, Gather *self, bool *is_remote)
{
    Status st = OK;
    Leg *first = self->legs;
    bool is_near = false;

    if (self->plan->exchange.is_whole && first->shards.count > 1)
        return OK;
    if (first->parts.scans.count == 0)
        merge_shards(&first->shards);
    self->is_tried = copies_too_much(self);
    if (self->is_tried && !is_worth_trying(self))
        return OK;
    for (uint32_t i = 0; st == OK && i < self->legs_count; i++)
        st = prune(query, self, &self->legs[i]);
    if (st == OK && self->legs_count == 1 && first->end_shard == first->first_shard + 1)
        TRY(self->ops->steer(query->ctx, query->env->snapshot,
                             first->shards.sets[first->first_shard], &is_near));
    if (st == OK && !is_near)
        TRY(has_copies(query, self, &is_near));
    if (is_near || widens_reads(query, self))
        goto done;
    for (uint32_t i = 0; st == OK && i < self->legs_count; i++)
        st = encode_common(query, self, &self->legs[i]);
    if (eval_is_own_error(st)) {
        error_clear(query->ctx);
        return OK;
    }
    *is_remote = st == OK;
done:
    return st;
}

static Status produce(Query *query, Scope *scope, Gather *consumer, uint32_t at, bool *is_done);

/* The outboxes of its inputs last until `scope` ends. */
static Status prepare(Query *query, Scope *scope, Gather *self, bool *is_remote)
{
    Status st = OK;

    TRY(locate(query, self));
    if (!self->is_colocated)
        goto done;
    TRY(prepare_legs(query, self, is_remote));
    const FragmentParts *parts = &self->legs->parts;
    const FragmentShards *shards = &self->legs->shards;
    self->inputs = scope_new_array(query->scope, InputRows, parts->inputs.count + 1);
    for (uint32_t i = 0; *is_remote && i < parts->inputs.count; i++) {
        bool is_done = false;

        if (shards->can_exchange && !self->is_tried && exchange_is_direct(parts->inputs.data[i]))
            TRY(produce(query, scope, self, i, &is_done));
        if (is_done)
            continue;
        TRY(input_build(query, parts->inputs.data[i], shards, &self->inputs[i]));
        TRY(run_added(query));
        *is_remote = !self->inputs[i].is_too_large;
    }
done:
    return st;
}

static void put_inputs(const Gather *self, ExchangeKind kind, uint32_t list, StrBuf *out)
{
    const FragmentParts *parts = &self->legs->parts;

    for (uint32_t i = 0; i < parts->inputs.count; i++) {
        if (parts->inputs.data[i]->exchange.kind == kind)
            bytes_put_str(out, strbuf_str(&self->inputs[i].lists[list]));
    }
}

static void add_shard(Scope *scope, const Gather *self, Leg *leg, uint32_t shard)
{
    size_t relations = leg->parts.relations.count;
    FragmentTask *task = leg->tasks;

    while (task->set && task->set != leg->shards.sets[shard])
        task++;
    if (!task->set) {
        leg->tasks_count++;
        task->set = leg->shards.sets[shard];
        strbuf_init_in(&task->pieces, scope);
        strbuf_init_in(&task->request, scope);
        strbuf_append_str(&task->request, strbuf_str(&leg->common));
        put_inputs(self, EXCHANGE_BROADCAST, 0, &task->request);
    }
    strbuf_append(&task->pieces, &leg->shards.pieces[shard * relations],
                  relations * sizeof(RelationId));
    put_inputs(self, EXCHANGE_SHUFFLE, shard, &task->request);
}

static void count_tasks(const Gather *self)
{
    FragmentTask *const *tasks = self->tasks.data;

    self->counter->shards = 0;
    for (uint32_t i = 0; i < self->legs_count; i++)
        self->counter->shards += self->legs[i].end_shard - self->legs[i].first_shard;
    self->counter->nodes = 0;
    for (uint32_t i = 0; i < self->tasks.count; i++) {
        uint32_t first = 0;
        while (tasks[first]->node != tasks[i]->node)
            first++;
        self->counter->nodes += first == i;
        self->counter->sent_bytes += tasks[i]->request.len;
    }
}

static Status note_ranges(Query *query, ReadObserver *observer, const Plan *plan)
{
    const ScanPlan *scan = &plan->scan;
    KeyCursor *cursor;
    uint32_t count;
    Status st = scan_seek(query, plan, &cursor);

    if (st != OK)
        return st;
    const KeyRange *ranges = key_cursor_ranges(cursor, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (scan->bounds.is_point || scan->unique_match)
            observer->note(observer, scan->table->relation_id, NULL, &ranges[i].low);
        else
            observer->note(observer, scan->table->relation_id, &ranges[i], NULL);
    }
    return OK;
}

/* Tells a SERIALIZABLE transaction what the leg reads. */
static Status note_reads(Query *query, const Leg *leg)
{
    Status st = OK;
    ReadObserver *observer = query->env->snapshot->observer;
    const FragmentParts *parts = &leg->parts;

    if (!observer)
        return OK;
    if (!has_known_ranges(leg->fragment)) {
        for (uint32_t i = 0; i < parts->relations.count; i++)
            observer->note(observer, parts->relations.data[i], &(KeyRange){0}, NULL);
        return OK;
    }
    for (uint32_t i = 0; i < parts->scans.count; i++) {
        const Plan *scan = parts->scans.data[i];

        if (scan->scan.method == SCAN_FULL)
            observer->note(observer, scan->scan.table->relation_id, &(KeyRange){0}, NULL);
        else
            TRY(note_ranges(query, observer, scan));
    }
done:
    return st;
}

static Status start_leg(Query *query, Scope *scope, Gather *self, Leg *leg, bool *is_remote)
{
    Status st = OK;
    const Snapshot *snapshot = query->env->snapshot;

    leg->tasks = scope_new_array(scope, FragmentTask, leg->shards.count);
    for (uint32_t i = 0; i < leg->shards.count; i++)
        leg->tasks[i] = (FragmentTask){.wants_device = query->env->gpu != GPU_OFF,
                                       .exchanges = self->exchanges,
                                       .reads_writes = leg->shards.writes_count > 0};
    for (uint32_t shard = leg->first_shard; shard < leg->end_shard; shard++)
        add_shard(scope, self, leg, shard);
    TRY(note_reads(query, leg));
    if (self->is_tried)
        TRY(self->ops->try_at_once(query->ctx, scope, snapshot, leg->tasks, leg->tasks_count,
                                   is_remote));
    else
        TRY(self->ops->start(query->ctx, scope, snapshot, leg->tasks, leg->tasks_count));
    for (uint32_t i = 0; i < leg->tasks_count; i++)
        array_push(scope, &self->tasks, &leg->tasks[i]);
    for (uint32_t i = 0; *is_remote && i < leg->parts.scans.count; i++)
        scan_count_usage(query, &leg->parts.scans.data[i]->scan, 1, 0);
done:
    return st;
}

/* Clears *is_remote if a try fails. */
static Status start(Query *query, Scope *scope, Gather *self, bool *is_remote)
{
    Status st = OK;

    for (uint32_t i = 0; *is_remote && i < self->legs_count; i++)
        TRY(start_leg(query, scope, self, &self->legs[i], is_remote));
    if (*is_remote && self->counter)
        count_tasks(self);
done:
    return st;
}

static Gather *gather_new(Query *query, const Plan *plan, ExecCounter *counter)
{
    static const SourceOps ops = {
        .name = "gather", .prepare = gather_prepare, .begin = gather_begin, .next = gather_next};
    Gather *self = scope_new(query->scope, Gather);

    *self = (Gather){.source = {.ops = &ops, .cheap = true},
                     .plan = plan,
                     .ops = query->env->snapshot->remote->ops->fragments,
                     .counter = counter};
    return self;
}

// --- inputs from other shards -------------------------------------------------------------------

static ExecCounter *counter_of(const Query *query, const Plan *plan)
{
    const ExecCounters *counters = query->env->counters;

    return counters && plan->node_id < counters->count ? &counters->nodes[plan->node_id] : NULL;
}

static void take_outbox(const Gather *self, uint32_t node, ByteReader *reader, InputRows *out)
{
    uint64_t id = bytes_take_u64(reader), rows = bytes_take_u64(reader),
             bytes = bytes_take_u64(reader);

    for (uint32_t list = 0; list < self->routes.lists_count; list++) {
        bytes_put_u32(&out->lists[list], node);
        bytes_put_u64(&out->lists[list], id);
        bytes_put_u32(&out->lists[list], list);
        bytes_put_u32(&out->lists[list], bytes_take_u32(reader));
    }
    if (self->counter) {
        self->counter->rows += rows;
        self->counter->exchanged_bytes += bytes;
    }
}

static Status await_outbox(Query *query, const Gather *self, FragmentTask *task, InputRows *out)
{
    Status st = OK;

    for (bool is_last = false; !is_last;) {
        ByteReader reader = {0};

        TRY(ctx_check_cancel(query->ctx));
        TRY(self->ops->fetch(query->ctx, task, &reader.rest, &is_last));
        if (self->counter)
            self->counter->received_bytes += reader.rest.len;
        while (reader.rest.len && !reader.bad) {
            if (bytes_take_u8(&reader) == OUTPUT_OUTBOX)
                take_outbox(self, task->node, &reader, out);
            else
                take_counter(query->env->counters, &reader);
        }
        TRY(fragment_check(query->ctx, &reader));
    }
done:
    return st;
}

/* *is_done stays false if the input's fragment must run on the coordinator. */
static Status produce(Query *query, Scope *scope, Gather *consumer, uint32_t at, bool *is_done)
{
    Status st = OK;
    const Plan *input = consumer->legs->parts.inputs.data[at];
    Gather *self = gather_new(query, input->children[0], counter_of(query, input->children[0]));
    ExecCounter *counter = counter_of(query, input);
    Scope *consumed = scope_open(scope, "inputs");
    int64_t begin_ns = clock_mono_ns();

    self->routes = routes_of_input(input, &consumer->legs->shards);
    self->exchanges = true;
    TRY(prepare(query, consumed, self, is_done));
    if (!*is_done)
        goto done;
    consumer->exchanges = true;
    input_rows_init(query->scope, INPUT_OUTBOXES, self->routes.lists_count, &consumer->inputs[at]);
    TRY(start(query, scope, self, is_done));
    for (uint32_t i = 0; i < self->tasks.count; i++)
        TRY(await_outbox(query, self, self->tasks.data[i], &consumer->inputs[at]));
    if (counter) {
        counter->loops++;
        counter->remote_ns += (uint64_t)(clock_mono_ns() - begin_ns);
        counter->rows = self->counter->rows;
    }
done:
    scope_close(consumed);
    return st;
}

// --- the step -----------------------------------------------------------------------------------

static Status close_scope(Query *query UNUSED, void *scope)
{
    scope_close(scope);
    return OK;
}

/* Puts the steps that were added behind the gather's own, so that a producer can pause in them. The
   fragments pause too, once their queues are full. */
static void run_added_later(Query *query, const Gather *self, Scope *scope)
{
    query_add_step(query, close_scope, scope);
    *query->steps_end = self->step->next;
    self->step->next = query->steps;
}

/* The query's list of steps is lent to those that are built now. */
static Status gather_run(Query *query, void *arg)
{
    Status st = OK;
    Gather *self = arg;

    if (limit_is_reached(self->to)) /* by an earlier arm of a union */
        return OK;
    Scope *scope = scope_open(query->scope, "fragment");
    Step *steps = query->steps, **steps_end = query->steps_end;
    ExecCounter *counted = query->counted;
    bool is_remote = false;

    query->steps = NULL;
    query->steps_end = &query->steps;
    query->counted = self->counter;
    TRY(prepare(query, scope, self, &is_remote));
    if (is_remote)
        TRY(start(query, scope, self, &is_remote));
    if (is_remote) {
        pipeline_add(query, &self->source, self->to);
    } else if (self->fragment && (!self->is_colocated || self->legs_count > 1)) {
        TRY(build_plan(query, fragment_gather_partitions(query->scope, self->fragment), self->to));
    } else {
        TRY(build_plan(query, self->plan->children[0], self->to));
    }
    if (query->producer && producer_rows_wanted(self->to)) {
        run_added_later(query, self, scope);
        scope = NULL;
    } else {
        TRY(run_added(query));
    }
done:
    query->steps = steps;
    query->steps_end = steps_end;
    query->counted = counted;
    scope_close(scope);
    return st;
}

Status build_exchange(Query *query, const Plan *plan, Stage *to)
{
    if (!plan->children[0])
        return input_build_received(query, plan, to);
    if (plan->exchange.kind != EXCHANGE_GATHER || !query->env->snapshot->remote)
        return build_plan(query, plan->children[0], to);
    Gather *self = gather_new(query, plan, query->counted);
    self->to = to;
    self->may_end_early = query->below_limit;
    Step **link = query->steps_end;
    query_add_step(query, gather_run, self);
    self->step = *link;
    return OK;
}
