// SPDX-License-Identifier: Apache-2.0
//
// Server-side code as catalog objects: functions, procedures and aggregates, and the operators,
// casts and triggers that call them. Plain immutable data; any thread.
#ifndef DBASPOT_CATALOG_ROUTINE_ROUTINE_H
#define DBASPOT_CATALOG_ROUTINE_ROUTINE_H

#include "catalog/class/class.h"

#define ROUTINE_PARAMS_MAX 100

/* The values of these enums are those of PostgreSQL's catalogs. */
typedef enum RoutineKind {
    ROUTINE_FUNCTION = 'f',
    ROUTINE_PROCEDURE = 'p',
    ROUTINE_AGGREGATE = 'a',
} RoutineKind;

typedef enum RoutineLanguage {
    LANGUAGE_INTERNAL = 12,
    LANGUAGE_C = 13, /* only the functions of extensions */
    LANGUAGE_SQL = 14,
    LANGUAGE_PLPGSQL = 13500,
} RoutineLanguage;

typedef enum ParamMode {
    PARAM_IN = 'i',
    PARAM_OUT = 'o',
    PARAM_INOUT = 'b',
    PARAM_VARIADIC = 'v',
    PARAM_TABLE = 't',
} ParamMode;

typedef struct RoutineParam {
    Str name; /* empty: none */
    Oid type; /* as declared: may be a domain or polymorphic */
    ParamMode mode;
    Str default_sql; /* resolved text; empty: none */
} RoutineParam;

typedef struct RoutineSetting {
    Str name, value;
} RoutineSetting;

typedef struct AggregateSpec {
    Oid transition, final, combine; /* routines or built-in functions; 0: none */
    Oid state_type;
    bool has_initial, final_extra;
    Str initial;
} AggregateSpec;

/* Its signature is the array of its input types. */
typedef struct Routine {
    ClassObject head;
    RoutineKind kind;
    RoutineLanguage language;
    uint32_t params_count;
    const RoutineParam *params;
    Oid result;
    bool returns_set, strict, security_definer, leakproof;
    Volatility volatility;
    char parallel; /* pg_proc.proparallel */
    float cost, rows;
    Str body;
    /* For a body in the standard's syntax (RETURN, BEGIN ATOMIC), the schemas in which its names
     * were found; else empty. */
    uint32_t body_path_count;
    const Oid *body_path;
    uint32_t settings_count;
    const RoutineSetting *settings;
    AggregateSpec aggregate;
} Routine;

static inline bool param_is_input(const RoutineParam *param)
{
    return param->mode != PARAM_OUT && param->mode != PARAM_TABLE;
}

static inline bool param_is_output(const RoutineParam *param)
{
    return param->mode != PARAM_IN && param->mode != PARAM_VARIADIC;
}

/* CALL also has an argument for each OUT parameter. */
static inline bool param_is_passed(const Routine *routine, const RoutineParam *param)
{
    return param_is_input(param) || routine->kind == ROUTINE_PROCEDURE;
}

uint32_t routine_outputs_count(const Routine *routine);
const char *routine_noun(const Routine *routine);
/* NULL if the oid is not a user-defined routine's. */
const Routine *catalog_routine(const Catalog *catalog, Oid oid);

typedef struct UserOperator {
    ClassObject head;
    Oid left, right; /* left 0: a prefix operator */
    Oid function, result;
    Str commutator, negator; /* operator names; empty: none */
    bool hashes, merges;
} UserOperator;

typedef struct UserCast {
    ClassObject head;
    Oid source, target;
    Oid function; /* 0: through text */
    char context; /* pg_cast.castcontext */
} UserCast;

Str cast_object_name(Scope *scope, Oid source, Oid target);
const UserCast *catalog_cast(const Catalog *catalog, Scope *scope, Oid source, Oid target);

/* The bits of pg_trigger.tgtype. A trigger without BEFORE and INSTEAD fires afterwards. */
enum {
    TRIGGER_ROW = 1 << 0,
    TRIGGER_BEFORE = 1 << 1,
    TRIGGER_INSERT = 1 << 2,
    TRIGGER_DELETE = 1 << 3,
    TRIGGER_UPDATE = 1 << 4,
    TRIGGER_TRUNCATE = 1 << 5,
    TRIGGER_INSTEAD = 1 << 6,
    TRIGGER_TIMING = TRIGGER_ROW | TRIGGER_BEFORE | TRIGGER_INSTEAD,
};

typedef enum TriggerMode {
    TRIGGER_ON_ORIGIN = 'O',
    TRIGGER_ON_REPLICA = 'R',
    TRIGGER_ALWAYS = 'A',
    TRIGGER_DISABLED = 'D',
} TriggerMode;

/* A part of its table or view. */
typedef struct Trigger {
    ClassObject head;
    Oid function;
    uint32_t type;
    TriggerMode mode;
    uint32_t columns_count;
    const uint32_t *columns; /* UPDATE OF: column ids */
    uint32_t args_count;
    const Str *args;
    Str when_sql;             /* resolved text; empty: none */
    Str old_table, new_table; /* transition tables; empty: none */
    Oid constraint;           /* of a constraint trigger: its oid in pg_constraint */
    Oid referenced;           /* FROM table */
    bool deferrable, initially_deferred;
    Oid inherited_from; /* the partitioned table's trigger that this one copies; 0: none */
} Trigger;

/* "INSERT" for TRIGGER_INSERT, and so on. */
const char *trigger_event_name(uint32_t event);
const char *trigger_timing_name(const Trigger *trigger);

#endif
