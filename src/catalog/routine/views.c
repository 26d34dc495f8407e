// SPDX-License-Identifier: Apache-2.0
//
// Writes routines, operators, casts and triggers into the system views. Columns that are fixed for
// built-in objects are overridden by name.
#include "catalog/routine/views.h"

#include "catalog/external/function_acl.h"
#include "catalog/postgres18/shapes.h"
#include "catalog/routine/builtin.h"
#include "catalog/routine/shape.h"
#include "catalog/view_keys.h"
#include "types/range/range.h"

static Status walk(ViewWalk state, ObjectKind kind, bool (*visit)(void *, const Object *))
{
    view_each(state.writer, kind, visit, &state);
    return state.ctx->error.status;
}

static void write_char(RowWriter *w, int value)
{
    writer_text(w, (Str){&(char){(char)value}, 1});
}

static void write_optional(RowWriter *w, Str text)
{
    if (text.len)
        writer_text(w, text);
    else
        writer_null(w);
}

void view_write_params(RowWriter *w, const RoutineParam *params, uint32_t count)
{
    int64_t types[ROUTINE_PARAMS_MAX];
    Datum modes[ROUTINE_PARAMS_MAX], names[ROUTINE_PARAMS_MAX];
    bool has_modes = false, has_names = false;
    const char *defaults = "";

    for (uint32_t i = 0; i < count; i++) {
        const RoutineParam *param = &params[i];
        types[i] = param->type;
        modes[i] = datum_string(OID_CHAR, (Str){&(char){(char)param->mode}, 1});
        names[i] = datum_string(OID_TEXT, param->name);
        has_modes |= param->mode != PARAM_IN;
        has_names |= param->name.len > 0;
        if (param->default_sql.len)
            defaults = scope_printf(writer_scope(w), "%s%s%s", defaults, *defaults ? ", " : "",
                                    param->default_sql.ptr);
    }
    if (has_modes) {
        writer_oids(writer_override(w, "proallargtypes"), OID_OID, types, count);
        writer_array(writer_override(w, "proargmodes"), OID_CHAR, modes, count);
    }
    if (has_names)
        writer_array(writer_override(w, "proargnames"), OID_TEXT, names, count);
    write_optional(writer_override(w, "proargdefaults"), str_from(defaults));
}

/* The constructors of a range type are written in SQL, but shown as PostgreSQL's internal
   functions, so that tools do not try to create them. NULL for any other routine. */
static const char *constructor_name(Scope *scope, const Routine *routine)
{
    bool belongs_to_range = false;

    for (uint32_t i = 0; i < routine->head.depends_count; i++) {
        Dependency edge = routine->head.depends[i];
        belongs_to_range |= edge.automatic && user_range_bound_type(edge.oid);
    }
    if (!belongs_to_range)
        return NULL;
    if (!type_is_multirange(routine->result))
        return scope_printf(scope, "range_constructor%u", routine->params_count);
    if (routine->params_count && routine->params[0].mode == PARAM_VARIADIC)
        return "multirange_constructor2";
    return scope_printf(scope, "multirange_constructor%u", routine->params_count);
}

static void write_body(RowWriter *w, const Routine *routine)
{
    const char *internal = constructor_name(writer_scope(w), routine);

    if (internal) {
        writer_c(w, internal);
    } else if (routine->body_path_count) {
        writer_c(w, "");
        writer_text(writer_override(w, "prosqlbody"), routine->body);
    } else {
        writer_text(w, routine->body);
    }
    writer_int(writer_override(w, "prolang"), internal ? LANGUAGE_INTERNAL : routine->language);
}

static void write_attributes(RowWriter *w, const Routine *routine)
{
    const Object *object = &routine->head.object;
    Datum *settings = scope_new_array(writer_scope(w), Datum, routine->settings_count + 1);

    writer_int(writer_override(w, "pronamespace"), object->schema);
    writer_int(writer_override(w, "proowner"), object->owner);
    writer_bool(writer_override(w, "prosecdef"), routine->security_definer);
    writer_bool(writer_override(w, "proleakproof"), routine->leakproof);
    write_char(writer_override(w, "proparallel"), routine->parallel);
    writer_acl(writer_override(w, "proacl"), object);
    for (uint32_t i = 0; i < routine->settings_count; i++) {
        const RoutineSetting *s = &routine->settings[i];
        settings[i] =
            datum_string(OID_TEXT, str_from(scope_printf(writer_scope(w), "%s=%.*s", s->name.ptr,
                                                         (int)s->value.len, s->value.ptr)));
    }
    if (routine->settings_count)
        writer_array(writer_override(w, "proconfig"), OID_TEXT, settings, routine->settings_count);
}

static bool write_routine(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const Routine *routine = (const Routine *)object;
    int64_t inputs[ROUTINE_PARAMS_MAX];
    uint32_t count = 0, defaults = 0;
    Oid variadic = OID_INVALID;

    if (is_function_acl(object))
        return true;
    for (uint32_t i = 0; i < routine->params_count; i++) {
        const RoutineParam *param = &routine->params[i];
        if (param_is_input(param))
            inputs[count++] = param->type;
        if (param->mode == PARAM_VARIADIC)
            variadic = routine_variadic_element(param->type);
        defaults += param->default_sql.len > 0;
    }
    writer_int(w, object->oid);
    writer_text(w, object->name);
    writer_real(w, routine->cost);
    writer_real(w, routine->rows);
    writer_int(w, variadic);
    write_char(w, routine->kind);
    writer_bool(w, routine->strict);
    writer_bool(w, routine->returns_set);
    write_char(w, "isv"[routine->volatility]);
    writer_int(w, count);
    writer_int(w, defaults);
    writer_int(w, routine->result);
    writer_oids(w, OID_OID, inputs, count);
    write_body(w, routine);
    view_write_params(w, routine->params, routine->params_count);
    write_attributes(w, routine);
    writer_end(w);
    return true;
}

Status view_user_routines(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    uint32_t count;
    const Routine *builtin = builtin_routines(&count);

    if (!view_wants_built_in(writer))
        count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const Object *object = &builtin[i].head.object;
        if (view_wants(writer, object->oid, object->name.ptr) &&
            (!builtin_routine_is_newer(i) || writer_is_18(writer)))
            write_routine(&(ViewWalk){ctx, writer, catalog}, object);
    }
    return walk((ViewWalk){ctx, writer, catalog}, OBJECT_ROUTINE, write_routine);
}

static bool write_aggregate(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const AggregateSpec *spec = &((const Routine *)object)->aggregate;

    if (spec->transition == 0)
        return true;
    writer_int(w, object->oid);
    writer_c(w, "n");
    writer_int(w, 0);
    writer_int(writer_override(w, "aggtransfn"), spec->transition);
    writer_int(writer_override(w, "aggfinalfn"), spec->final);
    writer_int(writer_override(w, "aggcombinefn"), spec->combine);
    writer_bool(writer_override(w, "aggfinalextra"), spec->final_extra);
    writer_int(writer_override(w, "aggtranstype"), spec->state_type);
    if (spec->has_initial)
        writer_text(writer_override(w, "agginitval"), spec->initial);
    writer_end(w);
    return true;
}

Status view_user_aggregates(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk((ViewWalk){ctx, writer, catalog}, OBJECT_ROUTINE, write_aggregate);
}

static Oid related_operator(const ViewWalk *state, const UserOperator *op, Str name, Oid left,
                            Oid right)
{
    Oid types[] = {left, right};
    ClassObject like = op->head;

    like.object.name = name;
    like.signature = (Str){(const char *)types, sizeof types};
    const ClassObject *found =
        name.len ? catalog_same_identity(state->catalog, writer_scope(state->writer), &like) : NULL;
    return found ? found->object.oid : 0;
}

static bool write_operator(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const UserOperator *op = (const UserOperator *)object;

    writer_int(w, object->oid);
    writer_text(w, object->name);
    writer_c(w, op->left ? "b" : "l");
    writer_bool(w, op->merges);
    writer_bool(w, op->hashes);
    writer_int(w, op->left);
    writer_int(w, op->right);
    writer_int(w, op->result);
    writer_int(w, related_operator(arg, op, op->commutator, op->right, op->left));
    writer_int(w, related_operator(arg, op, op->negator, op->left, op->right));
    writer_int(w, op->function);
    writer_int(writer_override(w, "oprnamespace"), object->schema);
    writer_int(writer_override(w, "oprowner"), object->owner);
    writer_end(w);
    return true;
}

Status view_user_operators(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk((ViewWalk){ctx, writer, catalog}, OBJECT_OPERATOR, write_operator);
}

static bool write_cast(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const UserCast *cast = (const UserCast *)object;

    writer_int(w, object->oid);
    writer_int(w, cast->source);
    writer_int(w, cast->target);
    write_char(w, cast->context);
    writer_c(w, cast->function ? "f" : "i");
    writer_int(writer_override(w, "castfunc"), cast->function);
    writer_end(w);
    return true;
}

Status view_user_casts(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk((ViewWalk){ctx, writer, catalog}, OBJECT_CAST, write_cast);
}

static bool write_trigger(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    const Trigger *trigger = (const Trigger *)object;
    int64_t *columns = scope_new_array(writer_scope(w), int64_t, trigger->columns_count + 1);
    StrBuf args = {0};

    for (uint32_t i = 0; i < trigger->columns_count; i++)
        columns[i] = view_attnum(trigger->columns[i]);
    for (uint32_t i = 0; i < trigger->args_count; i++) {
        strbuf_append_str(&args, trigger->args[i]);
        strbuf_append_char(&args, '\0');
    }
    writer_int(w, object->oid);
    writer_int(w, trigger->head.parent);
    writer_int(w, trigger->inherited_from);
    writer_text(w, object->name);
    writer_int(w, trigger->function);
    writer_int(w, trigger->type);
    write_char(w, trigger->mode);
    writer_bool(w, false);
    writer_int(w, trigger->referenced);
    writer_int(w, 0);
    writer_int(w, trigger->constraint);
    writer_bool(w, trigger->deferrable);
    writer_bool(w, trigger->initially_deferred);
    writer_int(w, trigger->args_count);
    writer_oids(w, OID_INT2, columns, trigger->columns_count);
    writer_text(w, str_copy(writer_scope(w), strbuf_str(&args)));
    write_optional(w, trigger->when_sql);
    write_optional(w, trigger->old_table);
    write_optional(w, trigger->new_table);
    writer_end(w);
    strbuf_free(&args);
    return true;
}

Status view_pg_trigger(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk((ViewWalk){ctx, writer, catalog}, OBJECT_TRIGGER, write_trigger);
}

static bool write_constraint(void *arg, const Object *object)
{
    const ViewWalk *state = arg;
    RowWriter *w = state->writer;
    const Trigger *trigger = (const Trigger *)object;

    if (trigger->constraint == 0)
        return true;
    writer_int(w, trigger->constraint);
    writer_text(w, object->name);
    writer_int(w, catalog_by_oid(state->catalog, trigger->head.parent)->schema);
    writer_c(w, "t");
    writer_bool(w, trigger->deferrable);
    writer_bool(w, trigger->initially_deferred);
    writer_bool(w, true);
    writer_int(w, trigger->head.parent);
    for (int i = 0; i < 3; i++) /* contypid, conindid, confrelid */
        writer_int(w, 0);
    for (int i = 0; i < 3; i++) /* the actions and match type of a foreign key */
        writer_c(w, " ");
    writer_bool(w, true);
    view_nulls(w, 4);
    writer_end(w);
    return true;
}

Status view_trigger_constraints(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    ViewWalk state = {ctx, writer, catalog};

    view_each_part(writer, OBJECT_TRIGGER, write_constraint, &state);
    return ctx->error.status;
}
