// SPDX-License-Identifier: Apache-2.0
//
// Evaluates WHEN conditions and fires triggers through the session. Changed rows are kept in one
// columnar store per relation and event, which also is the transition table.
#include "exec/trigger/trigger.h"

#include "base/scratch.h"
#include "catalog/retention/policy.h"
#include "catalog/routine/builtin.h"
#include "exec/eval/scalar.h"
#include "exec/row_store.h"
#include "types/compare.h"

typedef struct TriggerTarget {
    struct TriggerTarget *next;
    Triggers *statement; /* whose statement triggers fire; NULL: none */
    Oid relation;
    uint32_t event;
    RowStore rows[2];
    uint64_t rows_count;
    struct {
        uint32_t batch;
        uint64_t first_row;
    } read[2]; /* events come in the order of their rows */
} TriggerTarget;

typedef struct AfterEvent {
    struct AfterEvent *next;
    Triggers *triggers;
    const Trigger *trigger;
    TriggerTarget *target;
    uint64_t row;
} AfterEvent;

struct Triggers {
    const TriggerSet *set;
    const Catalog *catalog;
    TriggerQueue *queue;
    ScalarEnv env;       /* its scope lasts for one row */
    Scalar **conditions; /* by trigger */
    HoldTest *holds;     /* by trigger */
    Scalar **generated;  /* by column */
    bool has_generated;
    bool is_changed_by_parent; /* the last row that was inserted */
};

static bool has_side(uint32_t event, int side)
{
    return event == TRIGGER_UPDATE ||
           event == (side == TRIGGER_NEW_ROW ? TRIGGER_INSERT : TRIGGER_DELETE);
}

static Batch side_of(const Triggers *self, uint32_t event, int side, const Batch *rows)
{
    uint32_t count = self->set->shape.count;

    return (Batch){rows->rows_count, count,
                   rows->columns +
                       (event == TRIGGER_UPDATE && side == TRIGGER_OLD_ROW ? count : 0)};
}

static Datum *read_row(const Triggers *self, const Batch *rows, uint32_t row)
{
    const RowShape *shape = &self->set->shape;
    Datum *values = scope_new_array(self->env.scope, Datum, shape->count + 1);

    for (uint32_t i = 0; i < shape->count; i++) {
        values[i] = datum_from_vector(&rows->columns[i], row);
        values[i].type = shape->columns[i].type;
    }
    return values;
}

/* Releases the memory of the previous firing. `rows` may be NULL. */
static TriggerFiring new_firing(const Triggers *self, uint32_t event, const Batch *rows,
                                uint32_t row)
{
    TriggerFiring firing = {
        .relation = self->set->relation, .shape = &self->set->shape, .event = event};

    scope_reset(self->env.scope);
    for (int side = 0; rows && side < 2; side++) {
        Batch part = side_of(self, event, side, rows);
        firing.rows[side] = has_side(event, side) ? read_row(self, &part, row) : NULL;
    }
    return firing;
}

static bool is_due(const Triggers *self, uint32_t at, uint32_t event, uint32_t timing)
{
    const BoundTrigger *bound = &self->set->triggers.data[at];
    const SessionInfo *session = self->env.session;

    return (bound->events & event) && (bound->trigger->type & TRIGGER_TIMING) == timing &&
           session->routines->is_enabled(session->session, bound->trigger);
}

Status trigger_test_condition(ScalarEnv env, Scalar *condition, const VariableRefs *refs,
                              const TriggerFiring *firing, bool *out)
{
    Status st = OK;
    const Datum **params = scope_new_array(env.scope, const Datum *, refs->count + 1);
    Datum whole[2], result;

    for (uint32_t i = 0; i < refs->count; i++) {
        const VariableRef *ref = &refs->data[i];
        if (ref->field.len == 0)
            TRY(row_shape_pack(env.ctx, env.scope, firing->shape, firing->rows[ref->slot],
                               &whole[ref->slot]));
        params[i] = ref->field.len ? &firing->rows[ref->slot][ref->field_at] : &whole[ref->slot];
    }
    env.params = params;
    env.params_count = refs->count;
    TRY(scalar_run(&env, condition, &result));
    *out = !result.is_null && result.boolean;
done:
    return st;
}

static Status condition_holds(const Triggers *self, uint32_t at, const TriggerFiring *firing,
                              bool *out)
{
    const BoundTrigger *bound = &self->set->triggers.data[at];
    const SessionInfo *session = self->env.session;
    TriggerFiring as_parent;
    RowShape parent;

    *out = true;
    if (!self->conditions[at])
        return OK;
    if (bound->trigger->head.parent != self->set->relation->oid) { /* an inherited legal hold */
        parent = row_shape_of_relation(catalog_by_oid(self->catalog, bound->trigger->head.parent));
        as_parent = (TriggerFiring){.shape = &parent};
        as_parent.rows[TRIGGER_OLD_ROW] =
            retention_held_row(self->catalog, self->env.scope, bound->trigger, firing->shape,
                               firing->rows[TRIGGER_OLD_ROW]);
        firing = &as_parent;
    }
    if (bound->reads_settings)
        return session->routines->is_held(session->session, &self->holds[at],
                                          firing->rows[TRIGGER_OLD_ROW], out);
    return trigger_test_condition(self->env, self->conditions[at], &bound->refs, firing, out);
}

static Status fire(const Triggers *self, const Trigger *trigger, const TriggerTarget *target,
                   TriggerFiring *firing)
{
    const SessionInfo *session = self->env.session;

    firing->trigger = trigger;
    if (trigger->function < OID_USER_MIN && !builtin_routine_by_oid(trigger->function))
        return trigger_fire_built_in(&self->env, firing);
    for (int side = 0; target && side < 2; side++)
        firing->tables[side] = &target->rows[side];
    return session->routines->fire(session->session, self->env.scope, firing);
}

static Status fire_statement(const TriggerTarget *target, uint32_t timing)
{
    Status st = OK;
    const Triggers *self = target->statement;
    bool holds;

    for (uint32_t i = 0; self && i < self->set->triggers.count; i++) {
        if (!is_due(self, i, target->event, timing))
            continue;
        TriggerFiring firing = new_firing(self, target->event, NULL, 0);
        TRY(condition_holds(self, i, &firing, &holds));
        if (holds)
            TRY(fire(self, self->set->triggers.data[i].trigger, target, &firing));
    }
done:
    return st;
}

static TriggerTarget *target_of(const Triggers *self, uint32_t event)
{
    TriggerQueue *queue = self->queue;
    const RowShape *shape = &self->set->shape;

    for (TriggerTarget *target = queue->targets; target; target = target->next) {
        if (target->relation == self->set->relation->oid && target->event == event)
            return target;
    }
    TriggerTarget *target = scope_new(queue->scope, TriggerTarget);
    SqlType *types = scope_new_array(queue->scope, SqlType, shape->count + 1);
    *target = (TriggerTarget){
        .next = queue->targets, .relation = self->set->relation->oid, .event = event};
    for (uint32_t i = 0; i < shape->count; i++)
        types[i] = shape->columns[i].type;
    for (int side = 0; side < 2; side++)
        row_store_init(&target->rows[side], queue->scope, types, shape->count);
    queue->targets = target;
    return target;
}

Status triggers_open(Ctx *ctx, const ExecEnv *env, const TriggerSet *set, bool rows_only,
                     Triggers **out)
{
    Status st = OK;
    static const uint32_t events[] = {TRIGGER_INSERT, TRIGGER_UPDATE, TRIGGER_DELETE,
                                      TRIGGER_TRUNCATE};
    Scope *scope = env->triggers->scope;
    Triggers *self = *out = scope_new(scope, Triggers);

    *self = (Triggers){.set = set,
                       .catalog = env->catalog,
                       .queue = env->triggers,
                       .env = {.ctx = ctx,
                               .scope = scope_open(scope, "trigger"),
                               .io = env->io,
                               .session = env->session},
                       .conditions = scope_new_array(scope, Scalar *, set->triggers.count + 1),
                       .holds = scope_new_array(scope, HoldTest, set->triggers.count + 1),
                       .generated = scope_new_array(scope, Scalar *, set->shape.count + 1)};
    for (uint32_t i = 0; i < set->triggers.count; i++) {
        if (set->triggers.data[i].when)
            self->conditions[i] = scalar_compile(scope, set->triggers.data[i].when);
        self->holds[i] = (HoldTest){.scope = scope, .hold = set->triggers.data[i].trigger};
    }
    for (uint32_t i = 0; set->generated && i < set->shape.count; i++) {
        if (set->generated[i])
            self->generated[i] = scalar_compile(scope, set->generated[i]);
        self->has_generated |= set->generated[i] != NULL;
    }
    for (size_t i = 0; !rows_only && i < ARRAY_COUNT(events); i++) {
        TriggerTarget *target = set->events & events[i] ? target_of(self, events[i]) : NULL;
        if (target == NULL || target->statement)
            continue;
        target->statement = self;
        TRY(fire_statement(target, TRIGGER_BEFORE));
    }
done:
    return st;
}

Status triggers_fire_early(Ctx *ctx, const ExecEnv *env, const ModifyPlan *plan)
{
    Status st = OK;
    Triggers *opened;

    for (uint32_t i = 0; plan->triggers && i < plan->triggers->triggers.count; i++) {
        if ((plan->triggers->triggers.data[i].trigger->type & TRIGGER_TIMING) == TRIGGER_BEFORE)
            return triggers_open(ctx, env, plan->triggers, false, &opened);
    }
    for (ModifyKind kind = MODIFY_INSERT; kind < MODIFY_MERGE; kind++) {
        for (uint32_t i = 0; i < plan->actions_count; i++) {
            if (plan->actions[i].modify && plan->actions[i].modify->kind == kind)
                TRY(triggers_fire_early(ctx, env, plan->actions[i].modify));
        }
    }
done:
    return st;
}

void trigger_queue_rewind(TriggerQueue *queue, const TriggerQueue *before)
{
    *queue = *before;
    for (TriggerTarget *target = queue->targets; target; target = target->next) {
        target->rows_count = 0;
        for (int side = 0; side < 2; side++) {
            RowStore *rows = &target->rows[side];
            row_store_init(rows, queue->scope, rows->types, rows->columns_count);
        }
    }
}

/* Of one row. Most columns come back from a trigger as they were. */
static bool is_in_vector(const Datum *value, const Vector *column)
{
    uint32_t at = vector_index(column, 0);
    size_t bytes = phys_size[column->phys];
    bool is_null = column->validity && !bitmap_get(column->validity, at);

    return type_equal(value->type, column->type) && value->is_null == is_null &&
           (is_null || memcmp(value->bytes, (const char *)column->values + at * bytes, bytes) == 0);
}

static Status replace_values(const Triggers *self, Scope *scope, const Datum *values, Batch *row)
{
    Status st = OK;
    uint32_t count = self->set->shape.count;
    const Datum **params = scope_new_scratch(scope, const Datum *, count + 1);
    ScalarEnv env = self->env;

    row->columns = memcpy(scope_new_scratch(scope, Vector, row->columns_count + 1), row->columns,
                          row->columns_count * sizeof(Vector));
    env.params = params;
    env.params_count = count;
    for (uint32_t i = 0; i < count; i++)
        params[i] = &values[i];
    for (uint32_t i = 0; i < count; i++) {
        if (!self->generated[i] && is_in_vector(&values[i], &row->columns[i]))
            continue;
        Datum value = values[i];
        if (self->generated[i])
            TRY(scalar_run(&env, self->generated[i], &value));
        value = datum_copy(scope, &value);
        datum_to_vector(&value, scope, &row->columns[i]);
    }
done:
    return st;
}

/* Generated columns are computed after the last BEFORE trigger, and are NULL until then. */
static const Datum *without_generated(const Triggers *self, const Datum *row)
{
    const RowShape *shape = &self->set->shape;
    Datum *copy = NULL;

    for (uint32_t i = 0; row && i < shape->count; i++) {
        if (self->generated[i] == NULL)
            continue;
        if (copy == NULL)
            copy = memcpy(scope_new_array(self->env.scope, Datum, shape->count), row,
                          shape->count * sizeof *row);
        copy[i] = datum_null(shape->columns[i].type);
    }
    return copy ? copy : row;
}

static bool has_changed_row(const TriggerFiring *firing)
{
    for (uint32_t i = 0; i < firing->shape->count; i++) {
        if (!datum_is_identical(&firing->result[i], &firing->rows[TRIGGER_NEW_ROW][i]))
            return true;
    }
    return false;
}

bool triggers_parent_changed_row(const Triggers *triggers)
{
    return triggers->is_changed_by_parent;
}

static bool changes_held_column(const Triggers *self, const Trigger *hold,
                                const TriggerFiring *firing)
{
    for (uint32_t i = 0; i < firing->shape->count; i++) {
        if (!self->generated[i] &&
            !datum_is_identical(&firing->rows[TRIGGER_NEW_ROW][i],
                                &firing->rows[TRIGGER_OLD_ROW][i]) &&
            retention_holds_column(self->catalog, hold, firing->shape->columns[i].name))
            return true;
    }
    return false;
}

/* Fires the legal holds whose UPDATE OF columns the BEFORE triggers have changed. */
static Status guard_held_columns(const Triggers *self, TriggerFiring firing)
{
    Status st = OK;
    bool holds;

    for (uint32_t i = 0; i < self->set->triggers.count; i++) {
        const BoundTrigger *bound = &self->set->triggers.data[i];
        if (!bound->guards_columns || !changes_held_column(self, bound->trigger, &firing))
            continue;
        TRY(condition_holds(self, i, &firing, &holds));
        if (holds)
            TRY(fire(self, bound->trigger, NULL, &firing));
    }
done:
    return st;
}

Status triggers_before_row(Triggers *triggers, Scope *scope, uint32_t event, Batch *row)
{
    Status st = OK;
    const TriggerSet *set = triggers->set;
    uint32_t timing =
        TRIGGER_ROW | (set->relation->kind == OBJECT_VIEW ? TRIGGER_INSTEAD : TRIGGER_BEFORE);
    TriggerFiring firing = new_firing(triggers, event, row, 0);
    bool holds;

    triggers->is_changed_by_parent = false;
    for (uint32_t i = 0; i < set->triggers.count; i++) {
        if (!is_due(triggers, i, event, timing))
            continue;
        TRY(condition_holds(triggers, i, &firing, &holds));
        if (!holds)
            continue;
        firing.rows[TRIGGER_NEW_ROW] = without_generated(triggers, firing.rows[TRIGGER_NEW_ROW]);
        TRY(fire(triggers, set->triggers.data[i].trigger, NULL, &firing));
        if (firing.result == NULL) {
            row->rows_count = 0;
            return OK;
        }
        if (event == TRIGGER_INSERT && set->triggers.data[i].trigger->inherited_from)
            triggers->is_changed_by_parent |= has_changed_row(&firing);
        if (event != TRIGGER_DELETE)
            firing.rows[TRIGGER_NEW_ROW] = firing.result;
    }
    if (event == TRIGGER_UPDATE && firing.result)
        TRY(guard_held_columns(triggers, firing));
    if (event != TRIGGER_DELETE && (firing.result || triggers->has_generated))
        TRY(replace_values(triggers, scope, firing.rows[TRIGGER_NEW_ROW], row));
done:
    return st;
}

/* In PostgreSQL, foreign keys are triggers too, and triggers fire in the order of their names. */
static bool precedes_foreign_keys(const Trigger *trigger)
{
    return str_compare(trigger->head.object.name, STR("RI_ConstraintTrigger_a")) < 0;
}

static Status queue_row(Triggers *self, TriggerTarget *target, const Batch *rows, uint32_t row)
{
    Status st = OK;
    TriggerQueue *queue = self->queue;
    void *memory;

    for (uint32_t i = 0; i < self->set->triggers.count; i++) {
        bool due = is_due(self, i, target->event, TRIGGER_ROW);
        if (due && self->conditions[i]) {
            TriggerFiring firing = new_firing(self, target->event, rows, row);
            TRY(condition_holds(self, i, &firing, &due));
        }
        if (!due)
            continue;
        TRY(scope_alloc_data(self->env.ctx, queue->scope, sizeof(AfterEvent), &memory));
        *(queue->last ? &queue->last->next : &queue->first) = memory;
        queue->last = memory;
        *queue->last = (AfterEvent){NULL, self, self->set->triggers.data[i].trigger, target,
                                    target->rows_count + row};
        queue->has_early |= precedes_foreign_keys(queue->last->trigger);
    }
done:
    return st;
}

Status triggers_after_rows(Triggers *triggers, uint32_t event, const Batch *rows)
{
    Status st = OK;
    TriggerTarget *target = target_of(triggers, event);
    const AfterEvent *last = triggers->queue->last;

    for (uint32_t row = 0; row < rows->rows_count; row++)
        TRY(queue_row(triggers, target, rows, row));
    bool needed = last != triggers->queue->last;
    for (uint32_t i = 0; i < triggers->set->triggers.count; i++) {
        const Trigger *trigger = triggers->set->triggers.data[i].trigger;
        needed |= (trigger->type & event) && (trigger->new_table.len || trigger->old_table.len);
    }
    for (int side = 0; needed && side < 2; side++) {
        Batch part = side_of(triggers, event, side, rows);
        if (has_side(event, side))
            TRY(row_store_append(triggers->env.ctx, &target->rows[side], &part));
    }
    target->rows_count += needed ? rows->rows_count : 0;
done:
    return st;
}

Status triggers_after_lost_rows(Triggers *triggers, const Batch *rows)
{
    Batch old = side_of(triggers, TRIGGER_UPDATE, TRIGGER_OLD_ROW, rows);

    return row_store_append(triggers->env.ctx,
                            &target_of(triggers, TRIGGER_UPDATE)->rows[TRIGGER_OLD_ROW], &old);
}

static Datum *stored_row(const AfterEvent *event, int side)
{
    TriggerTarget *target = event->target;
    const Batch *batch = &target->rows[side].batches.data[target->read[side].batch];

    for (; event->row >= target->read[side].first_row + batch->rows_count; batch++) {
        target->read[side].first_row += batch->rows_count;
        target->read[side].batch++;
    }
    return read_row(event->triggers, batch, (uint32_t)(event->row - target->read[side].first_row));
}

static Status fire_after_row(const AfterEvent *event)
{
    const TriggerTarget *target = event->target;
    TriggerFiring firing = new_firing(event->triggers, target->event, NULL, 0);

    for (int side = 0; side < 2; side++) {
        if (has_side(target->event, side))
            firing.rows[side] = stored_row(event, side);
    }
    return fire(event->triggers, event->trigger, target, &firing);
}

Status trigger_queue_run_early(TriggerQueue *queue)
{
    Status st = OK;

    if (queue == NULL || !queue->has_early)
        return OK;
    queue->has_early = false;
    queue->last = NULL;
    for (AfterEvent **link = &queue->first, *event; (event = *link) != NULL;) {
        if (precedes_foreign_keys(event->trigger)) {
            *link = event->next;
            TRY(fire_after_row(event));
        } else {
            queue->last = event;
            link = &event->next;
        }
    }
    for (TriggerTarget *target = queue->targets; target; target = target->next)
        memset(target->read, 0, sizeof target->read);
done:
    return st;
}

Status trigger_queue_run(TriggerQueue *queue)
{
    Status st = OK;

    for (const AfterEvent *event = queue->first; event; event = event->next)
        TRY(fire_after_row(event));
    for (const TriggerTarget *target = queue->targets; target; target = target->next)
        TRY(fire_statement(target, 0));
    *queue = (TriggerQueue){.scope = queue->scope};
done:
    return st;
}
