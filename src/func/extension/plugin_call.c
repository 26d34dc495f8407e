// SPDX-License-Identifier: Apache-2.0
//
// The kernels of plugin functions. They convert one row at a time to the public structures, and
// check and copy what comes back.
#include "func/datum_kernel.h"
#include "func/extension/plugin_int.h"

typedef struct Invocation {
    dbaspot_call call; /* first */
    const PluginFunction *function;
    Ctx *ctx;
    Scope *scope;                /* of results */
    Scope *scratch;              /* of `allocate`; opened on first use */
    Datum values[FUNC_ARGS_MAX]; /* short strings lie in here */
    dbaspot_datum args[FUNC_ARGS_MAX];
} Invocation;

static void *allocate(dbaspot_call *call, size_t bytes)
{
    Invocation *self = (Invocation *)call;
    void *memory = NULL;

    if (self->scratch == NULL)
        self->scratch = scope_open(self->scope, "plugin call");
    return bytes <= TEXT_BYTES_MAX &&
                   scope_alloc_data(self->ctx, self->scratch, bytes + 1, &memory) == OK
               ? memory
               : NULL;
}

static int is_canceled(dbaspot_call *call)
{
    return ctx_check_cancel(((Invocation *)call)->ctx) != OK;
}

static const dbaspot_function *begin(Invocation *self, Ctx *ctx, Scope *scope, const void *info)
{
    self->function = info;
    self->call = (dbaspot_call){self->function->definition->data, NULL, allocate, is_canceled};
    self->ctx = ctx;
    self->scope = scope;
    self->scratch = NULL;
    return self->function->definition;
}

/* Converts `values`; false if the row is to be skipped. */
static bool export_arguments(Invocation *self)
{
    bool any_null = false;

    for (uint32_t i = 0; i < self->function->args_count; i++) {
        const Datum *value = &self->values[i];
        dbaspot_datum *arg = &self->args[i];
        *arg = (dbaspot_datum){.is_null = value->is_null};
        any_null |= value->is_null;
        switch (value->is_null ? OID_INVALID : self->function->args[i]) {
        case OID_INVALID: break;
        case OID_BOOL: arg->integer = value->boolean; break;
        case OID_INT4: arg->integer = value->int32; break;
        case OID_INT8: arg->integer = value->int64; break;
        case OID_FLOAT8: arg->real = value->float64; break;
        default: arg->bytes = strview_bytes(&value->string); arg->length = value->string.len;
        }
    }
    return !any_null || (self->function->definition->flags & DBASPOT_TAKES_NULLS);
}

static bool export_row(Invocation *self, const Vector *const *args, uint32_t row)
{
    for (uint32_t i = 0; i < self->function->args_count; i++)
        self->values[i] = datum_from_vector(args[i], row);
    return export_arguments(self);
}

static Status import_value(Invocation *self, const dbaspot_datum *from, Datum *out)
{
    Status st = OK;

    switch (from->is_null ? OID_INVALID : out->type.oid) {
    case OID_INVALID: out->is_null = true; break;
    case OID_BOOL: out->boolean = from->integer != 0; break;
    case OID_INT8: out->int64 = from->integer; break;
    case OID_FLOAT8: out->float64 = from->real; break;
    case OID_INT4:
        if (__builtin_add_overflow(from->integer, 0, &out->int32))
            FAIL(self->ctx, E_NUMERIC_OUT_OF_RANGE, "integer out of range");
        break;
    default:
        if (from->length > TEXT_BYTES_MAX || (from->length && from->bytes == NULL))
            FAIL(self->ctx, E_EXTERNAL_ROUTINE, "%s returned an invalid string",
                 self->function->definition->name);
        if (out->type.oid == OID_TEXT && from->length)
            TRY(type_check_utf8(self->ctx, str_make(from->bytes, from->length)));
        out->string = strview_make(from->bytes, from->length);
        TRY(value_own(self->ctx, self->scope, PHYS_STRING, &out->string));
    }
done:
    return st;
}

/* After each callback. `results`, unless NULL, become a row of vectors with room for `rows`. */
static Status end(Invocation *self, int failed, const dbaspot_datum *results, Vector *columns,
                  uint32_t row, uint32_t rows)
{
    Status st = OK;

    TRY(self->ctx->error.status);
    TRY(ctx_check_cancel(self->ctx));
    if (failed)
        FAIL(self->ctx, E_EXTERNAL_ROUTINE, "%s: %s", self->function->definition->name,
             self->call.error ? self->call.error : "failed");
    for (uint32_t i = 0; results && i < self->function->columns_count; i++) {
        Datum value = {.type = columns[i].type};
        TRY(import_value(self, &results[i], &value));
        vector_put_datum(&columns[i], self->scope, row, rows, &value);
    }
done:
    scope_close(self->scratch);
    self->scratch = NULL;
    return st;
}

static Status scalar(KERNEL_PARAMS)
{
    Invocation self;
    const dbaspot_function *f = begin(&self, call->ctx, call->scope, call->func);
    Status st =
        ctx_charge(call->ctx, UINT32_MAX); /* of unknown cost: never folded on an event loop */

    for (uint32_t row = 0; row < rows && st == OK; row++) {
        dbaspot_datum result = {0};
        if (export_row(&self, args, row))
            st = end(&self, f->scalar(&self.call, self.args, &result), &result, out, row, rows);
    }
    return st;
}

static Status table(FuncCall *call, const Datum *args, uint32_t args_count, Batch *out, bool *done)
{
    Status st = OK;
    Invocation self;
    const dbaspot_function *f = begin(&self, call->ctx, call->scope, call->func);

    if (call->state == NULL) {
        call->state = scope_alloc(call->state_scope, f->state_bytes + 1);
        if (f->release)
            scope_defer(call->state_scope, f->release, call->state);
    }
    for (uint32_t i = 0; i < args_count; i++)
        self.values[i] = args[i];
    for (*done = !export_arguments(&self); st == OK && !*done && out->rows_count < BATCH_ROWS_MAX;
         out->rows_count += !*done) {
        dbaspot_datum row[PLUGIN_COLUMNS_MAX];
        memset(row, 0, self.function->columns_count * sizeof *row);
        int answer = f->next(&self.call, call->state, self.args, row);
        *done = answer == DBASPOT_DONE;
        st = end(&self, !*done && answer != DBASPOT_ROW, *done ? NULL : row, out->columns,
                 out->rows_count, BATCH_ROWS_MAX);
    }
    return st;
}

static Status update(AggCall *call, const Vector *const *args, uint32_t rows, void *const *states)
{
    Status st = OK;
    Invocation self;
    const dbaspot_function *f = begin(&self, call->ctx, call->scope, call->agg);

    for (uint32_t row = 0; row < rows && st == OK; row++) {
        if (export_row(&self, args, row))
            st = end(&self, f->step(&self.call, states[row], self.args), NULL, NULL, 0, 0);
    }
    return st;
}

static Status combine(AggCall *call, void *into, const void *from)
{
    Invocation self;
    const dbaspot_function *f = begin(&self, call->ctx, call->scope, call->agg);

    return end(&self, f->merge(&self.call, into, from), NULL, NULL, 0, 0);
}

static Status finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    Status st = OK;
    Invocation self;
    const dbaspot_function *f = begin(&self, call->ctx, call->scope, call->agg);

    for (uint32_t i = 0; i < count && st == OK; i++) {
        dbaspot_datum result = {0};
        st = end(&self, f->finish(&self.call, states[i], &result), &result, out, i, count);
    }
    return st;
}

/* AggInfo.state_bytes does not get the aggregate, so there are two size classes. */
static uint32_t small_state(const SqlType *args UNUSED)
{
    return 64;
}

static uint32_t large_state(const SqlType *args UNUSED)
{
    return DBASPOT_PLUGIN_STATE_MAX;
}

void plugin_function_link(PluginFunction *self, const char *extension)
{
    const dbaspot_function *f = self->definition;
    bool is_wide = self->columns_count > 1;

    if (f->step) {
        self->agg = (AggInfo){.name = f->name,
                              .args_count = (uint8_t)self->args_count,
                              .result = self->columns[0],
                              .state_bytes =
                                  f->state_bytes <= small_state(NULL) ? small_state : large_state,
                              .update = update,
                              .combine = combine,
                              .finish = finish,
                              .ordered = true,
                              .extension = extension};
        memcpy(self->agg.args, self->args, sizeof self->agg.args);
        return;
    }
    self->func = (FuncInfo){.name = f->name,
                            .args_count = (uint8_t)self->args_count,
                            .result = is_wide ? OID_RECORD : self->columns[0],
                            .kernel = f->scalar ? scalar : NULL,
                            .set = f->next ? table : NULL,
                            .volatility = f->flags & DBASPOT_IMMUTABLE ? IMMUTABLE : VOLATILE,
                            .touches = TOUCHES_NOTHING, /* it is written to take batches */
                            .growth = GROWTH_UNBOUNDED,
                            .strict = !(f->flags & DBASPOT_TAKES_NULLS),
                            .partial = true,
                            .cost = 100,
                            .column_names = self->column_names,
                            .columns = is_wide ? self->columns : NULL,
                            .extension = extension};
    memcpy(self->func.args, self->args, sizeof self->func.args);
}
