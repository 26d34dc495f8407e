// SPDX-License-Identifier: Apache-2.0
//
// Caches compiled bodies per session. The whole cache belongs to one version of the database's
// definitions; running calls keep an outdated one alive by reference.
#include "catalog/types/domain.h"
#include "session/routine/routine_int.h"
#include "sql/parse/parse.h"

typedef struct RoutineCache {
    uint32_t refs;
    Scope *scope;
    uint64_t catalog_version;
    StrMap *routines; /* Compiled */
    U64Map *domains;  /* NestedQuery */
} RoutineCache;

static struct {
    const Language *sql, *plpgsql;
} languages;

void routine_register_languages(const Language *sql, const Language *plpgsql)
{
    languages.sql = sql;
    languages.plpgsql = plpgsql;
}

const Language *routine_language(const Routine *routine)
{
    return routine->language == LANGUAGE_SQL ? languages.sql : languages.plpgsql;
}

static void release(void *arg)
{
    RoutineCache *cache = arg;

    if (cache && --cache->refs == 0)
        scope_close(cache->scope);
}

void routine_cache_close(Session *session)
{
    release(session->nested.cache);
    session->nested.cache = NULL;
}

static RoutineCache *hold(Session *session, Scope *holder)
{
    RoutineCache *cache = session->nested.cache;
    uint64_t version = catalog_database_version(session->catalog).definitions;

    if (cache == NULL || cache->catalog_version != version) {
        Scope *scope = scope_open(session->scope, "routines");
        release(cache);
        cache = session->nested.cache = scope_new(scope, RoutineCache);
        *cache = (RoutineCache){1, scope, version, strmap_new(scope), u64map_new(scope)};
        catalog_pin(session->catalog, scope);
    }
    cache->refs++;
    scope_defer(holder, release, cache);
    return cache;
}

Status routine_compiled(Invocation *invocation, Oid routine, Compiled **out)
{
    Status st = OK;
    Session *session = invocation->session;
    RoutineCache *cache = hold(session, invocation->scope);
    const RoutineCall *call = invocation->call;
    Oid words[2 * ROUTINE_PARAMS_MAX + 2];
    uint32_t count = 0;
    Scope *scope = NULL;

    words[count++] = call ? routine : invocation->trigger->trigger->head.object.oid;
    words[count++] = call ? call->collation : 0;
    for (uint32_t i = 0; call && i < call->routine->params_count; i++) {
        words[count++] = call->param_types[i].base.oid;
        words[count++] = (Oid)call->param_types[i].base.typmod;
    }
    Str key = {(const char *)words, count * sizeof *words};
    *out = strmap_get(cache->routines, key);
    if (*out)
        return OK;
    const Routine *current = catalog_routine(session->catalog, routine);
    if (current == NULL || (call && current->params_count != call->routine->params_count))
        FAIL(&session->ctx, E_UNDEFINED_FUNCTION,
             "function with OID %u was dropped or replaced concurrently", routine);
    scope = scope_open(cache->scope, "routine");
    Compiled *compiled = scope_new(scope, Compiled);
    compiled->language = routine_language(current);
    compiled->call = routine_plain_call(session->catalog, scope, current);
    TRY(compiled->language->compile(session, scope, current, &compiled->body));
    strmap_put(cache->routines, str_copy(scope, key), compiled);
    *out = compiled;
    return OK;
done:
    scope_close(scope);
    return st;
}

Status routine_domain_query(Session *session, Scope *scope, Oid domain, NestedQuery **out)
{
    Status st = OK;
    RoutineCache *cache = hold(session, scope);
    AstList parsed;

    *out = u64map_get(cache->domains, domain);
    if (*out)
        return OK;
    Str text =
        str_from(scope_printf(cache->scope, "SELECT $1::\"#%u\"%s", domain_without_array(domain),
                              domain_is_array(domain) ? "[]" : ""));
    TRY(sql_parse(&session->ctx, cache->scope, text, &parsed));
    *out = scope_new(cache->scope, NestedQuery);
    nested_query_init(*out, cache->scope, text, ((AstStatement *)parsed.items[0])->body);
    u64map_put(cache->domains, domain, *out);
done:
    return st;
}
