// SPDX-License-Identifier: Apache-2.0
//
// Turns the rows of builtin.def into routines, once for the process.
// See builtin.h.
#include "catalog/routine/builtin.h"

#include "os/thread.h"

enum { PARAMS_MAX = 17 };

typedef struct Definition {
    Oid oid, result;
    const char *name, *inputs, *outputs, *body;
} Definition;

static const Definition definitions[] = {
#define BUILTIN(oid, name, inputs, result, outputs, body) \
    {oid, result, name, inputs, outputs, body},
#define LEFT_OUT(prefix)
#include "catalog/routine/builtin.def"
#undef BUILTIN
#undef LEFT_OUT
};

static const char *const left_out[] = {
#define BUILTIN(...)
#define LEFT_OUT(prefix) prefix,
#include "catalog/routine/builtin.def"
#undef BUILTIN
#undef LEFT_OUT
};

static struct {
    Once once;
    RoutineSetting search_path;
    Routine routines[ARRAY_COUNT(definitions)];
    RoutineParam params[ARRAY_COUNT(definitions)][PARAMS_MAX];
    Oid signatures[ARRAY_COUNT(definitions)][PARAMS_MAX];
} built = {.once = ONCE_INIT};

static uint32_t add_params(RoutineParam *params, uint32_t count, const char *list, ParamMode mode)
{
    while (*list) {
        size_t end = strcspn(list, " "), colon = strcspn(list, ":");
        size_t type = colon < end ? colon + 1 : 0;

        ASSERT(count < PARAMS_MAX);
        params[count++] = (RoutineParam){.name = {list, type ? colon : 0},
                                         .type = type_by_name((Str){list + type, end - type})->oid,
                                         .mode = mode};
        list += end + (list[end] == ' ');
    }
    return count;
}

static void build(void)
{
    built.search_path = (RoutineSetting){STR("search_path"), STR("pg_catalog, pg_temp")};
    for (size_t i = 0; i < ARRAY_COUNT(definitions); i++) {
        const Definition *row = &definitions[i];
        uint32_t inputs = add_params(built.params[i], 0, row->inputs, PARAM_IN);
        bool is_sql = strncmp(row->body, "SELECT", strlen("SELECT")) == 0;

        for (uint32_t k = 0; k < inputs; k++)
            built.signatures[i][k] = built.params[i][k].type;
        built.routines[i] =
            (Routine){.head.object = {.kind = OBJECT_ROUTINE,
                                      .oid = row->oid,
                                      .schema = OID_SCHEMA_PG_CATALOG,
                                      .owner = OID_ROLE_POSTGRES,
                                      .name = str_from(row->name)},
                      .head.signature = {(const char *)built.signatures[i], inputs * sizeof(Oid)},
                      .kind = ROUTINE_FUNCTION,
                      .language = is_sql ? LANGUAGE_SQL : LANGUAGE_PLPGSQL,
                      .params_count = add_params(built.params[i], inputs, row->outputs, PARAM_OUT),
                      .params = built.params[i],
                      .result = row->result,
                      .returns_set = *row->outputs,
                      .strict = true,
                      .volatility = STABLE,
                      .parallel = 'u',
                      .cost = 100,
                      .rows = *row->outputs ? 1000 : 0,
                      .body = str_from(row->body),
                      .settings_count = is_sql,
                      .settings = &built.search_path};
    }
}

const Routine *builtin_routines(uint32_t *count)
{
    once_run(&built.once, build);
    *count = ARRAY_COUNT(definitions);
    return built.routines;
}

const Object *builtin_routine_by_oid(Oid oid)
{
    for (size_t i = 0; oid && oid < OID_USER_MIN && i < ARRAY_COUNT(definitions); i++) {
        if (definitions[i].oid == oid)
            return &builtin_routines(&(uint32_t){0})[i].head.object;
    }
    return NULL;
}

bool builtin_is_left_out(Str name)
{
    for (size_t i = 0; i < ARRAY_COUNT(left_out); i++) {
        if (str_is((Str){name.ptr, MIN(name.len, strlen(left_out[i]))}, left_out[i]))
            return true;
    }
    return false;
}
