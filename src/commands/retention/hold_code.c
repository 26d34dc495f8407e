// SPDX-License-Identifier: Apache-2.0
//
// Searches from the condition's dependencies through operators, casts and routines. See
// hold_code.h.
#include "commands/retention/hold_code.h"

#include "base/find.h"
#include "catalog/types/row_type.h"
#include "sql/bind/routine/routine.h"
#include "sql/lex/lexer.h"

bool hold_reads_type(Ddl *d, const Trigger *hold, Oid type)
{
    const Object *table = catalog_by_oid(d->catalog, hold->head.parent);
    RowShape shape = row_shape_of_relation(table);
    BoundTrigger bound = {.trigger = hold};
    Ctx ctx;

    if (!catalog_type_contains(d->catalog, catalog_object_type(table), type))
        return false;
    ctx_init(&ctx);
    bool reads =
        hold->when_sql.len && trigger_bind_condition(&ctx, d->scope, d->bind, &bound, NULL) != OK;
    ctx_free(&ctx);
    for (const VariableRef *ref = bound.refs.data; ref < bound.refs.data + bound.refs.count; ref++)
        reads |= ref->field.len == 0 ||
                 catalog_type_contains(d->catalog, shape.columns[ref->field_at].type.oid, type);
    return reads;
}

typedef struct CallSearch {
    Ddl *d;
    const Trigger *hold;
    Oid routine;         /* that is looked for; or */
    const Object *named; /* whose name is */
    Str body;            /* that is being read */
    ARRAY(const Object *) reached;
    bool is_found;
} CallSearch;

static void reach(CallSearch *self, const Object *object)
{
    if (!object || (object->kind != OBJECT_ROUTINE && object->kind != OBJECT_OPERATOR &&
                    object->kind != OBJECT_CAST))
        return;
    for (uint32_t i = 0; i < self->reached.count; i++) {
        if (self->reached.data[i]->oid == object->oid)
            return;
    }
    self->is_found |= object->oid == self->routine;
    array_push(self->d->scope, &self->reached, object);
}

static void reach_dependencies(CallSearch *self, const ClassObject *object)
{
    for (uint32_t i = 0; i < object->depends_count; i++)
        reach(self, catalog_by_oid(self->d->catalog, object->depends[i].oid));
}

/* An unqualified name finds the object through its schema's place in a search path. */
static void reach_by_name(CallSearch *self, const Object *object)
{
    self->is_found |= self->named && self->named->oid == object->schema;
    reach(self, object);
}

static bool reach_operator(void *arg, const Object *object)
{
    CallSearch *self = arg;

    if (str_find(self->body, object->name))
        reach_by_name(self, object);
    return true;
}

static void reach_callees(CallSearch *self, const Routine *routine)
{
    const Object *named = self->named;
    Lexer lexer = {.text = routine->body};

    self->body = routine->body;
    self->is_found |= named && named->kind == OBJECT_OPERATOR && str_find(self->body, named->name);
    catalog_each(self->d->catalog, OBJECT_OPERATOR, reach_operator, self);
    for (Token word = {0}, next = {.kind = TOKEN_SYMBOL}; next.kind > TOKEN_INVALID; word = next) {
        next = lexer_next(&lexer);
        if (word.kind != TOKEN_WORD && word.kind != TOKEN_QUOTED)
            continue;
        Str name = token_name(self->d->scope, word);
        bool is_call = token_is(next, "(");
        if (named && str_equal(name, named->name))
            self->is_found |= named->kind == OBJECT_ROUTINE  ? is_call
                              : named->kind == OBJECT_SCHEMA ? token_is(next, ".")
                                                             : true;
        if (named && named->kind == OBJECT_SCHEMA)
            self->is_found |= catalog_relation(self->d->catalog, named->oid, name) ||
                              catalog_type(self->d->catalog, named->oid, name);
        ClassObjects callees = {0};
        if (is_call)
            callees = catalog_named(self->d->catalog, self->d->scope, OBJECT_ROUTINE, name);
        for (uint32_t i = 0; i < callees.count; i++)
            reach_by_name(self, &callees.data[i]->object);
    }
}

/* A stored condition does not depend on its casts. */
static bool reach_cast(void *arg, const Object *object)
{
    CallSearch *self = arg;
    const UserCast *cast = (const UserCast *)object;

    if (hold_reads_type(self->d, self->hold, cast->source))
        reach(self, object);
    return true;
}

static bool search_code(CallSearch *self)
{
    reach_dependencies(self, &self->hold->head);
    catalog_each(self->d->catalog, OBJECT_CAST, reach_cast, self);
    for (uint32_t i = 0; i < self->reached.count && !self->is_found; i++) {
        const Object *object = self->reached.data[i];
        reach_dependencies(self, (const ClassObject *)object);
        if (object->kind == OBJECT_ROUTINE)
            reach_callees(self, (const Routine *)object);
    }
    return self->is_found;
}

bool hold_may_call(Ddl *d, const Trigger *hold, Oid routine)
{
    return search_code(&(CallSearch){.d = d, .hold = hold, .routine = routine});
}

bool hold_may_name(Ddl *d, const Trigger *hold, const Object *object)
{
    return search_code(&(CallSearch){.d = d, .hold = hold, .named = object});
}

static bool searches_text(Scope *scope, Str sql)
{
    static const char *const signs[] = {"to_tsvector", "to_tsquery",   "ts_headline",
                                        "ts_lexize",   "ts_debug",     "ts_match",
                                        "regconfig",   "regdictionary"};
    Lexer lexer = {.text = sql};
    bool found = sql.len && str_find(sql, STR("@@"));

    for (Token token; sql.len && !found && (token = lexer_next(&lexer)).kind > TOKEN_INVALID;) {
        Str name = token.kind == TOKEN_WORD || token.kind == TOKEN_QUOTED ? token_name(scope, token)
                                                                          : (Str){0};
        for (size_t i = 0; name.len && i < ARRAY_COUNT(signs); i++)
            found |= str_find(name, str_from(signs[i])) != NULL;
    }
    return found;
}

bool hold_may_search_text(Ddl *d, const Trigger *hold)
{
    CallSearch search = {.d = d, .hold = hold};
    bool found = searches_text(d->scope, hold->when_sql);

    search_code(&search);
    for (uint32_t i = 0; !found && i < search.reached.count; i++) {
        const Object *object = search.reached.data[i];
        found = object->kind == OBJECT_ROUTINE &&
                searches_text(d->scope, ((const Routine *)object)->body);
    }
    return found;
}
