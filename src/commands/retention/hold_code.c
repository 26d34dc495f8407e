// SPDX-License-Identifier: Apache-2.0
//
// Searches from the condition's dependencies through operators, casts and routines. See
// hold_code.h.
#include "commands/retention/hold_code.h"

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
    Oid routine;
    Str name;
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

static void reach_callees(CallSearch *self, const Routine *routine)
{
    Lexer lexer = {.text = routine->body};

    for (Token name = {0}, token; (token = lexer_next(&lexer)).kind > TOKEN_INVALID; name = token) {
        if (!token_is(token, "(") || (name.kind != TOKEN_WORD && name.kind != TOKEN_QUOTED))
            continue;
        Str callee = token_name(self->d->scope, name);
        ClassObjects named =
            catalog_named(self->d->catalog, self->d->scope, OBJECT_ROUTINE, callee);
        self->is_found |= str_equal(callee, self->name);
        for (uint32_t i = 0; i < named.count; i++)
            reach(self, &named.data[i]->object);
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

bool hold_may_call(Ddl *d, const Trigger *hold, Oid routine, Str name)
{
    CallSearch search = {.d = d, .hold = hold, .routine = routine, .name = name};

    reach_dependencies(&search, &hold->head);
    catalog_each(d->catalog, OBJECT_CAST, reach_cast, &search);
    for (uint32_t i = 0; i < search.reached.count && !search.is_found; i++) {
        const Object *object = search.reached.data[i];
        reach_dependencies(&search, (const ClassObject *)object);
        if (object->kind == OBJECT_ROUTINE)
            reach_callees(&search, (const Routine *)object);
    }
    return search.is_found;
}
