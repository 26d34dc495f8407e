// SPDX-License-Identifier: Apache-2.0
//
// No dependency on a cast is stored, so the definitions that may apply it are bound again: once to
// pin their conversions, and once to verify that none applies the cast. See cast_users.h.
#include "commands/routine/cast_users.h"

#include "catalog/property/property.h"
#include "catalog/routine/cast_marks.h"
#include "catalog/types/row_type.h"
#include "commands/class/class_ddl.h"
#include "commands/stored/used.h"
#include "sql/stored/casts.h"
#include "storage/format.h"

typedef struct Search {
    DefinitionVisitor visitor;
    const UserCast *cast;
    bool is_dropped;
    ARRAY(Str) broken; /* the texts that did not bind before the change */
    DefinitionOwners *users;
} Search;

static bool places_rows(const DefinitionOwner *owner, const StoredDefinition *definition)
{
    ObjectKind kind = owner->object->kind;

    return definition->table &&
           (kind == OBJECT_TABLE || kind == OBJECT_INDEX || kind == OBJECT_PARTITION_KEY);
}

static Status pin(DefinitionVisitor *visitor, const DefinitionOwner *owner, const BindEnv *env,
                  StoredDefinition *definition)
{
    Search *search = (Search *)visitor;
    StoredDefinition pinned = *definition;
    Ddl *d = visitor->d;

    if (stored_pin_conversions(d->ctx, d->scope, env, search->cast, &pinned) != OK) {
        error_clear(d->ctx);
        array_push(d->scope, &search->broken, definition->sql);
        return ctx_check_cancel(d->ctx);
    }
    if (pinned.is_edited && !places_rows(owner, definition))
        *definition = pinned;
    return OK;
}

static bool was_broken(const Search *search, Str sql)
{
    for (uint32_t i = 0; i < search->broken.count; i++) {
        if (str_equal(search->broken.data[i], sql))
            return true;
    }
    return false;
}

static Status verify(DefinitionVisitor *visitor, const DefinitionOwner *owner, const BindEnv *env,
                     StoredDefinition *definition)
{
    const Search *search = (const Search *)visitor;
    Ddl *d = visitor->d;
    CastUse use = stored_cast_use(d->scope, env, definition, search->cast->head.object.oid);
    bool changes;

    if (places_rows(owner, definition))
        changes = use.converts || use.renders;
    else
        changes = (use.converts || !use.binds) && !was_broken(search, definition->sql);
    if (!changes)
        return ctx_check_cancel(d->ctx);
    error_raise(d->ctx, E_DEPENDENT_OBJECTS,
                "cannot %s %s because it would change an expression of %s",
                search->is_dropped ? "drop" : "create", ddl_describe(d, &search->cast->head.object),
                ddl_describe(d, owner->object));
    error_hint(d->ctx, "Drop that definition first, and add it again afterwards.");
    return E_DEPENDENT_OBJECTS;
}

static bool is_unknown_to_others(const Ddl *d, Oid type)
{
    const Catalog *committed =
        catalog_open(catalog_manager(d->catalog), d->scope, d->bind->database, NULL);

    return type_is_user(type) && !catalog_type_object(committed, type);
}

/* Migrations that create a type together with its casts need not wait for each other. */
static Status exclude_definitions(Ddl *d, const UserCast *cast)
{
    return is_unknown_to_others(d, cast->source) || is_unknown_to_others(d, cast->target)
               ? OK
               : ddl_lock_meaning(d, d->bind->database, true);
}

/* The object that defines one of the cast's types; NULL if both are built in. */
static const Object *users_type(const Ddl *d, const UserCast *cast)
{
    const Object *type = catalog_type_object(d->catalog, cast->source);

    if (type == NULL || type->oid < OID_USER_MIN)
        type = catalog_type_object(d->catalog, cast->target);
    return type && type->oid >= OID_USER_MIN ? type : NULL;
}

/* The objects whose definitions may apply the cast. They have values of both its types. */
static OidList possible_users(Ddl *d, const UserCast *cast)
{
    const Object *type = users_type(d, cast);
    ObjectList users;

    if (type)
        users = catalog_possible_value_users(d->catalog, d->scope, type);
    else if (property_is_true(&cast->head.object, PROPERTY_TRACKED_CAST))
        users = catalog_possible_cast_users(d->catalog, d->scope);
    else
        return ddl_definition_owners(d);
    return ddl_definition_owners_among(d, &users);
}

Status ddl_introduce_cast(Ddl *d, const UserCast *cast)
{
    Status st = OK;
    Search search = {.visitor = {.d = d, .visit = pin}, .cast = cast};
    UserCast stored = *cast;

    TRY(exclude_definitions(d, cast));
    OidList owners = ddl_definition_owners(d);
    TRY(ddl_edit_definitions(&search.visitor, &owners));
    /* A text that does not bind is not pinned, and a leader of an earlier release marks nothing. */
    if (users_type(d, cast) == NULL && search.broken.count == 0 &&
        storage_has_current_format(catalog_storage(d->catalog)))
        property_set(d->scope, &stored.head.object, "", (Property){PROPERTY_TRACKED_CAST, "true"});
    TRY(ddl_class_put(d, &stored.head));
    search.visitor.visit = verify;
    TRY(ddl_visit_definitions(&search.visitor, &owners));
done:
    return st;
}

static bool is_among(const OidList *oids, const Object *object)
{
    for (uint32_t i = 0; object && i < oids->count; i++) {
        if (oids->data[i] == object->oid ||
            (object->kind == OBJECT_INDEX && oids->data[i] == ((const Index *)object)->table))
            return true;
    }
    return false;
}

Status ddl_release_cast(Ddl *d, const UserCast *cast, OidList dropped)
{
    Status st = OK;
    Search search = {.visitor = {.d = d, .visit = pin}, .cast = cast, .is_dropped = true};
    OidList owners = {0};

    /* With a type go the expressions that have values of it. */
    if (is_among(&dropped, catalog_type_object(d->catalog, cast->source)) ||
        is_among(&dropped, catalog_type_object(d->catalog, cast->target)))
        return OK;
    TRY(exclude_definitions(d, cast));
    OidList all = possible_users(d, cast);
    for (uint32_t i = 0; i < all.count; i++) {
        if (!is_among(&dropped, catalog_by_oid(d->catalog, all.data[i])))
            array_push(d->scope, &owners, all.data[i]);
    }
    TRY(ddl_edit_definitions(&search.visitor, &owners));
    search.visitor.visit = verify;
    TRY(ddl_visit_definitions(&search.visitor, &owners));
done:
    return st;
}

static Status collect(DefinitionVisitor *visitor, const DefinitionOwner *owner, const BindEnv *env,
                      StoredDefinition *definition)
{
    const Search *search = (const Search *)visitor;
    Ddl *d = visitor->d;

    if (stored_cast_use(d->scope, env, definition, search->cast->head.object.oid).converts)
        array_push(d->scope, search->users, *owner);
    return ctx_check_cancel(d->ctx);
}

Status ddl_find_cast_users(Ddl *d, const UserCast *cast, DefinitionOwners *out)
{
    Search search = {.visitor = {.d = d, .visit = collect}, .cast = cast, .users = out};
    OidList owners = possible_users(d, cast);

    return ddl_visit_definitions(&search.visitor, &owners);
}

// --- marks --------------------------------------------------------------------------------------

typedef struct Marker {
    DefinitionVisitor visitor;
    ObjectList casts;
    bool may_apply;
} Marker;

/* In the middle of a statement, a text may not bind yet. */
static Status find_use(DefinitionVisitor *visitor, const DefinitionOwner *owner UNUSED,
                       const BindEnv *env, StoredDefinition *definition)
{
    Marker *marker = (Marker *)visitor;

    for (uint32_t i = 0; !marker->may_apply && i < marker->casts.count; i++) {
        CastUse use =
            stored_cast_use(visitor->d->scope, env, definition, marker->casts.data[i]->oid);

        marker->may_apply = use.converts || use.renders || !use.binds;
    }
    return OK;
}

static RowType columns_of(const Object *object)
{
    const Table *table = (const Table *)object;
    const UserType *type = (const UserType *)object;

    if (object->kind == OBJECT_TABLE)
        return (RowType){.columns = table->columns, .count = table->columns_count};
    if (object->kind == OBJECT_TYPE)
        return (RowType){.columns = type->columns, .count = type->columns_count};
    return (RowType){0};
}

/* Then the texts of other objects can come to apply a cast, without being stored again. */
static bool retypes_column(const Object *before, const Object *after)
{
    RowType old = columns_of(before), new = columns_of(after);

    for (uint32_t i = 0; i < MIN(old.count, new.count); i++) {
        if (old.columns[i].type.oid != new.columns[i].type.oid)
            return true;
    }
    return false;
}

static bool may_apply_cast(const Ddl *d, const Object *before, const Object *after)
{
    Ddl own = *d;
    Ctx ctx;

    ctx_init(&ctx);
    own.ctx = &ctx;
    own.scope = scope_open(d->scope, "cast marks");
    Marker marker = {
        {.d = &own, .visit = find_use}, catalog_tracked_casts(d->catalog, own.scope), false};
    if (marker.casts.count)
        marker.may_apply = (before && retypes_column(before, after)) ||
                           ddl_visit_definitions_of(&marker.visitor, after) != OK ||
                           marker.may_apply;
    scope_close(own.scope);
    error_clear(&ctx);
    ctx_free(&ctx);
    return marker.may_apply;
}

static Object *copy_object(Ddl *d, const Object *object)
{
    if (object_class(object->kind))
        return &class_copy(d->scope, object)->object;
    return ddl_stored_exprs(d, d->scope, object).copy;
}

const Object *ddl_mark_cast_user(void *ddl, const Object *before, const Object *after)
{
    Ddl *d = ddl;

    if (!ddl_may_own_definitions(after) || after->database != d->bind->database ||
        property_is_true(after, PROPERTY_CAST_USER))
        return after;
    if (!(before && property_is_true(before, PROPERTY_CAST_USER)) &&
        !may_apply_cast(d, before, after))
        return after;
    Object *copy = copy_object(d, after);

    property_set(d->scope, copy, "", (Property){PROPERTY_CAST_USER, "true"});
    return copy;
}
