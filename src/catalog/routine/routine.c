// SPDX-License-Identifier: Apache-2.0
//
// The stored fields of routines, operators, casts and triggers, and look-ups by oid or type. See
// routine.h.
#include "catalog/routine/routine.h"

#include "catalog/acl.h"
#include "types/numeric.h"

static const ClassField param_fields[] = {
    CLASS_FIELD(RoutineParam, name),
    CLASS_FIELD(RoutineParam, type),
    CLASS_FIELD(RoutineParam, mode),
    CLASS_FIELD(RoutineParam, default_sql),
    {0},
};

static const ClassField setting_fields[] = {
    CLASS_FIELD(RoutineSetting, name),
    CLASS_FIELD(RoutineSetting, value),
    {0},
};
#define FIELD(member) CLASS_FIELD(Routine, member)
static const ClassField routine_fields[] = {
    FIELD(kind),
    FIELD(language),
    CLASS_ARRAY(Routine, params, param_fields),
    FIELD(result),
    FIELD(returns_set),
    FIELD(strict),
    FIELD(security_definer),
    FIELD(leakproof),
    FIELD(volatility),
    FIELD(parallel),
    FIELD(cost),
    FIELD(rows),
    FIELD(body),
    CLASS_ARRAY(Routine, body_path, class_uint32_element),
    CLASS_ARRAY(Routine, settings, setting_fields),
    FIELD(aggregate.transition),
    FIELD(aggregate.final),
    FIELD(aggregate.combine),
    FIELD(aggregate.state_type),
    FIELD(aggregate.has_initial),
    FIELD(aggregate.final_extra),
    FIELD(aggregate.initial),
    {0},
};
#undef FIELD

#define FIELD(member) CLASS_FIELD(UserOperator, member)
static const ClassField operator_fields[] = {
    FIELD(left),    FIELD(right),  FIELD(function), FIELD(result), FIELD(commutator),
    FIELD(negator), FIELD(hashes), FIELD(merges),   {0},
};
#undef FIELD

static const ClassField cast_fields[] = {
    CLASS_FIELD(UserCast, source),
    CLASS_FIELD(UserCast, target),
    CLASS_FIELD(UserCast, function),
    CLASS_FIELD(UserCast, context),
    {0},
};

#define FIELD(member) CLASS_FIELD(Trigger, member)
static const ClassField trigger_fields[] = {
    FIELD(function),
    FIELD(type),
    FIELD(mode),
    CLASS_ARRAY(Trigger, columns, class_uint32_element),
    CLASS_ARRAY(Trigger, args, class_str_element),
    FIELD(when_sql),
    FIELD(old_table),
    FIELD(new_table),
    FIELD(constraint),
    FIELD(referenced),
    FIELD(deferrable),
    FIELD(initially_deferred),
    FIELD(inherited_from),
    {0},
};
#undef FIELD

const ObjectClass routine_class = {
    .noun = "function",
    .catalog = 1255,
    .bytes = sizeof(Routine),
    .fields = routine_fields,
    .in_schema = true,
    .privileges = ACL_EXECUTE,
    .public_privileges = ACL_EXECUTE,
};

const ObjectClass operator_class = {
    .noun = "operator",
    .catalog = 2617,
    .bytes = sizeof(UserOperator),
    .fields = operator_fields,
    .in_schema = true,
};

const ObjectClass cast_class = {
    .noun = "cast",
    .catalog = 2605,
    .bytes = sizeof(UserCast),
    .fields = cast_fields,
};

const ObjectClass trigger_class = {
    .noun = "trigger",
    .catalog = 2620,
    .bytes = sizeof(Trigger),
    .fields = trigger_fields,
};

/* A marker: DISABLE TRIGGER ALL has turned off its table's foreign-key checks and actions. */
const ObjectClass key_bypass_class = {
    .noun = "foreign-key bypass",
    .bytes = sizeof(ClassObject),
    .fields = (const ClassField[]){{0}},
};

uint32_t routine_outputs_count(const Routine *routine)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < routine->params_count; i++)
        count += param_is_output(&routine->params[i]);
    return count;
}

const char *routine_noun(const Routine *routine)
{
    return routine->kind == ROUTINE_PROCEDURE   ? "procedure"
           : routine->kind == ROUTINE_AGGREGATE ? "aggregate"
                                                : "function";
}

const Routine *catalog_routine(const Catalog *catalog, Oid oid)
{
    const Object *object = catalog_by_oid(catalog, oid);

    return object && object->kind == OBJECT_ROUTINE ? (const Routine *)object : NULL;
}

Str cast_object_name(Scope *scope, Oid source, Oid target)
{
    char text[48]; /* not printed: the binder asks for every cast */
    size_t length = int64_format(text, source);

    text[length++] = ':';
    length += int64_format(text + length, target);
    return str_copy(scope, str_make(text, length));
}

const UserCast *catalog_cast(const Catalog *catalog, Scope *scope, Oid source, Oid target)
{
    ClassObjects found =
        catalog_named(catalog, scope, OBJECT_CAST, cast_object_name(scope, source, target));

    return found.count ? (const UserCast *)found.data[0] : NULL;
}

const char *trigger_event_name(uint32_t event)
{
    switch (event) {
    case TRIGGER_INSERT: return "INSERT";
    case TRIGGER_DELETE: return "DELETE";
    case TRIGGER_UPDATE: return "UPDATE";
    default: return "TRUNCATE";
    }
}

const char *trigger_timing_name(const Trigger *trigger)
{
    return trigger->type & TRIGGER_BEFORE    ? "BEFORE"
           : trigger->type & TRIGGER_INSTEAD ? "INSTEAD OF"
                                             : "AFTER";
}
