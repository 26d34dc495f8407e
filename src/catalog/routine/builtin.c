// SPDX-License-Identifier: Apache-2.0
//
// Turns the rows of builtin.def into routines, once for the process.
// See builtin.h.
#include "catalog/routine/builtin.h"

#include "base/map.h"
#include "catalog/external/members.h"
#include "catalog/system_views.h"
#include "func/param_names.h"
#include "os/thread.h"

typedef struct Definition {
    Oid oid;
    const char *name, *inputs, *result, *outputs, *body;
    bool is_immutable, is_volatile;
    bool is_lax;     /* not strict */
    bool is_set;     /* although it has no outputs */
    bool is_one_row; /* although it has outputs */
    bool in_information_schema;
    bool is_internal; /* written in C; the body is its name */
    bool is_newer;    /* as in FuncInfo */
} Definition;

static const Definition definitions[] = {
#define BUILTIN(oid_, ...) {.oid = (oid_), __VA_ARGS__},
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
    Scope *scope; /* never closed */
    Routine *routines;
    StrMap *by_name; /* ClassObjects */
    U64Map *by_oid;
} built = {.once = ONCE_INIT};

typedef ARRAY(RoutineParam) Params;

static Oid type_named(Str name)
{
    const TypeInfo *info = type_by_name(name);

    return info ? info->oid : type_of_relation(system_view_find(STR("pg_catalog"), name)->oid);
}

static void add_params(Params *params, const char *list, ParamMode mode)
{
    while (*list) {
        size_t end = strcspn(list, " "), colon = strcspn(list, ":");
        size_t type = colon < end ? colon + 1 : 0;

        array_push(built.scope, params,
                   (RoutineParam){.name = str_copy(built.scope, (Str){list, type ? colon : 0}),
                                  .type = type_named((Str){list + type, end - type}),
                                  .mode = mode});
        list += end + (list[end] == ' ');
    }
}

static Routine routine_of(const Definition *row, const RoutineSetting *search_path)
{
    bool is_sql = strncmp(row->body, "SELECT", strlen("SELECT")) == 0;
    bool is_set = row->is_set || (*row->outputs && !row->is_one_row);
    Oid language = is_sql ? LANGUAGE_SQL : LANGUAGE_PLPGSQL;
    Params params = {0};

    add_params(&params, row->inputs, PARAM_IN);
    uint32_t inputs = params.count;
    Oid *signature = scope_new_array(built.scope, Oid, inputs + 1);
    for (uint32_t i = 0; i < inputs; i++)
        signature[i] = params.data[i].type;
    add_params(&params, row->outputs, PARAM_OUT);
    return (Routine){.head.object = {.kind = OBJECT_ROUTINE,
                                     .oid = row->oid,
                                     .schema = row->in_information_schema ? OID_SCHEMA_INFORMATION
                                                                          : OID_SCHEMA_PG_CATALOG,
                                     .owner = OID_ROLE_POSTGRES,
                                     .name = str_from(row->name)},
                     .head.signature = {(const char *)signature, inputs * sizeof(Oid)},
                     .kind = ROUTINE_FUNCTION,
                     .language = row->is_internal ? LANGUAGE_INTERNAL : language,
                     .params_count = params.count,
                     .params = params.data,
                     .result = type_named(str_from(row->result)),
                     .returns_set = is_set,
                     .strict = !row->is_lax,
                     .volatility = row->is_immutable  ? IMMUTABLE
                                   : row->is_volatile ? VOLATILE
                                                      : STABLE,
                     .parallel = 'u',
                     .cost = 100,
                     .rows = is_set ? 1000 : 0,
                     .body = str_from(row->body),
                     .settings_count = is_sql,
                     .settings = search_path};
}

static void build(void)
{
    built.scope = scope_open(NULL, "built-in routines");
    built.routines = scope_new_array(built.scope, Routine, ARRAY_COUNT(definitions));
    built.by_name = strmap_new(built.scope);
    built.by_oid = u64map_new(built.scope);
    RoutineSetting *search_path = scope_new(built.scope, RoutineSetting);
    *search_path = (RoutineSetting){STR("search_path"), STR("pg_catalog, pg_temp")};
    for (size_t i = 0; i < ARRAY_COUNT(definitions); i++) {
        built.routines[i] = routine_of(&definitions[i], search_path);
        ClassObject *routine = &built.routines[i].head;
        ClassObjects *named = strmap_get(built.by_name, routine->object.name);
        if (named == NULL) {
            named = scope_new(built.scope, ClassObjects);
            strmap_put(built.by_name, routine->object.name, named);
        }
        array_push(built.scope, named, routine);
        ASSERT(u64map_get(built.by_oid, routine->object.oid) == NULL);
        u64map_put(built.by_oid, routine->object.oid, routine);
    }
}

const Routine *builtin_routines(uint32_t *count)
{
    once_run(&built.once, build);
    *count = ARRAY_COUNT(definitions);
    return built.routines;
}

bool builtin_routine_is_newer(uint32_t at)
{
    return definitions[at].is_newer;
}

const Object *builtin_routine_by_oid(Oid oid)
{
    if (oid == OID_INVALID || oid >= OID_USER_MIN)
        return NULL;
    once_run(&built.once, build);
    return u64map_get(built.by_oid, oid);
}

void builtin_routines_named(Scope *scope, Str name, ClassObjects *out)
{
    once_run(&built.once, build);
    const ClassObjects *named = strmap_get(built.by_name, name);

    for (uint32_t i = 0; named && i < named->count; i++)
        array_push(scope, out, named->data[i]);
}

FuncInfo builtin_function_info(Oid oid)
{
    const AggInfo *aggregate = agg_by_oid(oid);
    Member member = member_find(MEMBER_FUNCTION, oid);
    FuncInfo info = {.name = member.name,
                     .result = member.result,
                     .args_count = (uint8_t)member_args_count(&member)};
    const Oid *args = member.args;
    uint32_t count;
    const WindowInfo *windows = window_rows(&count);

    if (func_by_oid(oid))
        return *func_by_oid(oid);
    if (aggregate) {
        info = (FuncInfo){.name = aggregate->name,
                          .result = aggregate->result,
                          .args_count = aggregate->args_count};
        args = aggregate->args;
    }
    for (const WindowInfo *w = windows; w < windows + count; w++) {
        if (w->oid == oid) {
            info = (FuncInfo){.name = w->name, .result = w->result, .args_count = w->args_count};
            args = w->args;
        }
    }
    memcpy(info.args, args, info.args_count * sizeof *args);
    return info;
}

const RoutineParam *builtin_function_params(Scope *scope, const FuncInfo *func, uint32_t *count)
{
    ParamNames names = func_param_names(str_from(func->name), func->oid);
    Params params = {0};

    for (uint32_t i = 0; i < func->args_count + (func->variadic ? 1u : 0u); i++) {
        bool is_tail = i == func->args_count;
        array_push(scope, &params,
                   (RoutineParam){.name = i < names.count ? names.names[i] : (Str){0},
                                  .type = is_tail ? func_variadic_array(func) : func->args[i],
                                  .mode = is_tail ? PARAM_VARIADIC : PARAM_IN});
        if (i < names.count && names.defaults[i].len)
            array_last(&params).default_sql = str_copy(scope, names.defaults[i]);
    }
    const char *list = func->column_names;
    for (uint32_t i = 0; list && *list; i++) {
        size_t length = strcspn(list, ",");
        array_push(scope, &params,
                   (RoutineParam){.name = {list, length},
                                  .type = func->columns ? func->columns[i] : func->result,
                                  .mode = PARAM_OUT});
        list += length + (list[length] == ',');
    }
    *count = params.count;
    return params.data;
}

bool builtin_is_left_out(Str name)
{
    for (size_t i = 0; i < ARRAY_COUNT(left_out); i++) {
        if (str_is((Str){name.ptr, MIN(name.len, strlen(left_out[i]))}, left_out[i]))
            return true;
    }
    return false;
}
