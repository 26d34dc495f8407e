// SPDX-License-Identifier: Apache-2.0
//
// CREATE, ALTER and DROP SUBSCRIPTION, all for superusers. The publisher's slot is created or
// dropped last, since that cannot be undone. A worker (stream/) stops when its subscription
// is locked.
#include "base/map.h"
#include "catalog/property/property.h"
#include "catalog/stream/origin.h"
#include "catalog/stream/subscription.h"
#include "commands/acl/privilege.h"
#include "commands/class/class_ddl.h"
#include "commands/stream/stream_ddl.h"
#include "foreign/connection.h"
#include "foreign/foreign.h"
#include "storage/export/attachment.h"
#include "storage/format.h"
#include "types/scalar/lsn.h"

#define CHANGEABLE "slot_name, synchronous_commit, binary, streaming, disable_on_error, origin"

static Status forget_progress(Ddl *d, const Object *object)
{
    if (object->kind != OBJECT_SUBSCRIPTION || ((const Subscription *)object)->slot.len == 0)
        return progress_put(d->ctx, d->txn, object->oid, 0);
    return error_raise(d->ctx, E_OBJECT_IN_USE,
                       "subscription \"%s\" has a replication slot; use DROP SUBSCRIPTION first",
                       object->name.ptr);
}

const ClassCommands subscription_commands = {.types = AST_OBJ_BIT(AST_OBJ_SUBSCRIPTION),
                                             .on_drop = forget_progress};
const ClassCommands subscribed_table_commands = {.on_drop = forget_progress};

static bool note_first(void *arg, const Object *object)
{
    *(const Object **)arg = object;
    return false;
}

Status ddl_check_unsubscribed(Ddl *d, const Object *database)
{
    const Object *found = NULL;
    Oid own = catalog_look_at(d->catalog, database->oid);

    catalog_each(d->catalog, OBJECT_SUBSCRIPTION, note_first, (void *)&found);
    catalog_look_at(d->catalog, own);
    if (!found)
        return OK;
    return error_raise(d->ctx, E_OBJECT_IN_USE,
                       "database \"%s\" is being used by subscription \"%s\"", database->name.ptr,
                       found->name.ptr);
}

/* The statement's own options. */
typedef struct Steps {
    bool connects, creates_slot, copies_data;
    bool has_copy_option;
} Steps;

static Status text_parameter(Ddl *d, const AstList *options, const char *name, Str *value)
{
    const AstOption *option = ast_option_find(options, name);

    return option ? ast_option_string(d->ctx, d->scope, option, value) : OK;
}

static Status apply_origin(Ddl *d, const AstList *options, Subscription *subscription)
{
    Status st = OK;
    Str text = {0};
    OriginChoice choice;

    if (!ast_option_find(options, "origin"))
        return OK;
    TRY(text_parameter(d, options, "origin", &text));
    TRY(origin_parse_choice(d->ctx, text, &choice));
    if (choice == ORIGIN_NONE && !storage_has_current_format(catalog_storage(d->catalog))) {
        st = error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                         "origin = none cannot be set during an upgrade");
        error_hint(d->ctx, "Finalize the upgrade.");
        goto done;
    }
    property_set(d->scope, &subscription->head.object, "",
                 (Property){PROPERTY_ORIGIN, choice == ORIGIN_NONE ? "none" : "any"});
done:
    return st;
}

static Status apply_options(Ddl *d, const AstList *options, Subscription *subscription)
{
    Status st = OK;
    Str lsn = {0};
    bool two_phase = false;

    TRY(ddl_bool_parameter(d, options, "enabled", &subscription->is_enabled));
    TRY(ddl_bool_parameter(d, options, "binary", &subscription->binary));
    TRY(ddl_bool_parameter(d, options, "streaming", &subscription->streaming));
    TRY(ddl_bool_parameter(d, options, "disable_on_error", &subscription->disables_on_error));
    TRY(ddl_bool_parameter(d, options, "two_phase", &two_phase));
    TRY(text_parameter(d, options, "slot_name", &subscription->slot));
    TRY(text_parameter(d, options, "synchronous_commit", &subscription->synchronous_commit));
    TRY(text_parameter(d, options, "lsn", &lsn));
    TRY(apply_origin(d, options, subscription));
    if (two_phase)
        return ddl_unsupported(d, -1, "two_phase is", NULL);
    if (!foreign_lists_option("on, off, local, remote_write, remote_apply",
                              str_to_c(d->scope, subscription->synchronous_commit)))
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE,
             "invalid value for parameter \"synchronous_commit\"");
    if (str_is(subscription->slot, "none"))
        subscription->slot = STR("");
    else if (subscription->slot.len)
        TRY(slot_check_name(d->ctx, subscription->slot));
    if (lsn.ptr)
        TRY(lsn_parse(d->ctx, d->scope, str_is(lsn, "none") ? STR("0/0") : lsn,
                      &subscription->skip_lsn));
done:
    return st;
}

static Status change_publications(Ddl *d, const AstReplication *ast, Subscription *subscription)
{
    Status st = OK;
    StrList names = {0};

    for (uint32_t i = 0; ast->change != AST_LIST_SET && i < subscription->publications_count; i++)
        array_push(d->scope, &names, subscription->publications[i]);
    for (uint32_t i = 0; i < ast->publications.count; i++) {
        Str name = ast->publications.items[i];
        uint32_t at = 0;
        for (uint32_t k = 0; k < i; k++) {
            if (str_equal(ast->publications.items[k], name))
                FAIL(d->ctx, E_DUPLICATE_OBJECT, "publication name \"%s\" used more than once",
                     name.ptr);
        }
        while (at < names.count && !str_equal(names.data[at], name))
            at++;
        if (at == names.count && ast->change == AST_LIST_DROP)
            FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
                 "publication \"%s\" is not in the subscription", name.ptr);
        if (at < names.count && ast->change != AST_LIST_DROP)
            FAIL(d->ctx, E_DUPLICATE_OBJECT, "publication \"%s\" is already in the subscription",
                 name.ptr);
        if (at == names.count)
            array_push(d->scope, &names, name);
        else
            names.data[at] = names.data[--names.count];
    }
    if (names.count == 0)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "cannot drop all the publications from a subscription");
    subscription->publications = names.data;
    subscription->publications_count = names.count;
done:
    return st;
}

// --- at the publisher ---------------------------------------------------------------------------

static Status check_no_block(Ddl *d, const AstReplication *ast)
{
    return d->env->txns ? OK
                        : error_raise(d->ctx, E_ACTIVE_SQL_TRANSACTION,
                                      "%s cannot create or drop a slot inside a transaction block",
                                      ast->tag);
}

static Status subscribe(Ddl *d, Oid subscription, const Object *table, bool copies_data)
{
    SubscribedTable part = {
        ddl_class_new_part(d, OBJECT_SUBSCRIBED_TABLE, table,
                           str_from(scope_printf(d->scope, "%u", subscription))),
        subscription, copies_data};

    class_depend(d->scope, &part.head, (Dependency){.oid = subscription, .automatic = true});
    return catalog_put(d->ctx, d->catalog, &part.head.object);
}

/* A copy cannot tell the publisher's own rows from those that it got from this database. */
static Status check_copy(Ddl *d, const Object *table, bool is_subscribed_there)
{
    if (!is_subscribed_there || !origin_is_republished(d->catalog, d->scope, (const Table *)table))
        return OK;
    error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                "copying table \"%s\" could bring back this database's own rows", table->name.ptr);
    error_detail(d->ctx, "The table is published here, and subscribed at the publisher.");
    error_hint(d->ctx, "Use copy_data = false, or copy_data = true if the rows are others.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

/* The published tables, and whether a subscription at the publisher writes to them. */
#define TABLES                                                                                   \
    "SELECT DISTINCT schemaname, tablename, c.oid IN (SELECT srrelid FROM pg_subscription_rel) " \
    "OR coalesce(pg_partition_root(c.oid), c.oid) IN (SELECT pg_partition_root(srrelid) FROM "   \
    "pg_subscription_rel) "                                                                      \
    "FROM pg_publication_tables JOIN pg_namespace n ON nspname = schemaname "                    \
    "JOIN pg_class c ON relnamespace = n.oid AND relname = tablename WHERE pubname IN (%s)"

static Status refresh_tables(Ddl *d, Connection *publisher, const Subscription *subscription,
                             Steps steps)
{
    Status st = OK;
    Oid oid = subscription->head.object.oid;
    const char *names = subscription_publications_sql(d->scope, subscription);
    U64Map *published = u64map_new(d->scope);
    const Object *table;

    TRY(connection_execute(
        d->ctx, publisher,
        scope_printf(d->scope,
                     "SELECT unnest(ARRAY[%s]) EXCEPT SELECT pubname::text FROM pg_publication",
                     names)));
    for (uint32_t i = 0; i < connection_rows(publisher); i++)
        ddl_notice(d, "01000", "publication \"%s\" does not exist on the publisher",
                   connection_value(publisher, i, 0));
    TRY(connection_execute(d->ctx, publisher, scope_printf(d->scope, TABLES, names)));
    for (uint32_t i = 0; i < connection_rows(publisher); i++) {
        AstName name = {.schema = str_from(connection_value(publisher, i, 0)),
                        .name = str_from(connection_value(publisher, i, 1))};
        TRY(ddl_open(d, &name, (OpenSpec){.kind = OBJECT_TABLE, .lock = TABLE_ACCESS_SHARE},
                     &table));
        u64map_put(published, table->oid, published);
        if (subscribed_table(d->catalog, d->scope, oid, table->oid))
            continue;
        if (steps.copies_data && !steps.has_copy_option)
            TRY(check_copy(d, table, *connection_value(publisher, i, 2) == 't'));
        TRY(subscribe(d, oid, table, steps.copies_data));
    }
    ClassObjects parts = class_dependents(d->catalog, d->scope, OBJECT_SUBSCRIBED_TABLE, oid);
    for (uint32_t i = 0; i < parts.count; i++) {
        if (!u64map_get(published, parts.data[i]->parent))
            TRY(ddl_remove(d, &parts.data[i]->object));
    }
done:
    return st;
}

static Status store(Ddl *d, Subscription *subscription, Steps steps)
{
    Status st = OK;
    Connection *publisher;

    subscription->version++;
    TRY(ddl_class_put(d, &subscription->head));
    if (!steps.connects)
        return OK;
    TRY(attachment_require(d->ctx, d->env->storage, "connect to a publisher"));
    TRY(subscription_connect(d->ctx, d->scope, subscription, d->bind->session,
                             d->bind->server_settings, &publisher));
    TRY(refresh_tables(d, publisher, subscription, steps));
    if (!steps.creates_slot)
        return OK;
    TRY(connection_execute(
        d->ctx, publisher,
        scope_printf(d->scope,
                     "CREATE_REPLICATION_SLOT \"%.*s\" LOGICAL pgoutput NOEXPORT_SNAPSHOT",
                     STR_ARGS(subscription->slot))));
    ddl_notice(d, "00000", "created replication slot \"%.*s\" on publisher",
               STR_ARGS(subscription->slot));
done:
    return st;
}

// --- the statements -----------------------------------------------------------------------------

static Status create(Ddl *d, const AstReplication *ast)
{
    Status st = OK;
    Subscription subscription = {.head.object =
                                     ddl_new_object(d, OBJECT_SUBSCRIPTION, 0, ast->name),
                                 .connection = ast->connection,
                                 .slot = ast->name,
                                 .synchronous_commit = STR("off")};
    Steps steps = {.connects = true};

    TRY(ddl_check_parameters(d, &ast->options, "subscription",
                             "connect, enabled, create_slot, copy_data, two_phase, " CHANGEABLE));
    TRY(ddl_bool_parameter(d, &ast->options, "connect", &steps.connects));
    subscription.is_enabled = steps.creates_slot = steps.copies_data = steps.connects;
    TRY(ddl_bool_parameter(d, &ast->options, "create_slot", &steps.creates_slot));
    TRY(ddl_bool_parameter(d, &ast->options, "copy_data", &steps.copies_data));
    steps.has_copy_option = ast_option_find(&ast->options, "copy_data") != NULL;
    TRY(apply_options(d, &ast->options, &subscription));
    if (!steps.connects && (subscription.is_enabled || steps.creates_slot || steps.copies_data))
        FAIL(d->ctx, E_SYNTAX, "connect = false excludes enabled, create_slot and copy_data");
    if ((subscription.is_enabled || steps.creates_slot) && subscription.slot.len == 0)
        FAIL(d->ctx, E_SYNTAX, "subscription with slot_name = NONE must also set %s = false",
             subscription.is_enabled ? "enabled" : "create_slot");
    if (steps.creates_slot)
        TRY(check_no_block(d, ast));
    if (steps.connects) /* a dump may have a string that was never checked */
        TRY(connection_check_info(d->ctx, d->scope, ast->connection));
    TRY(change_publications(d, ast, &subscription));
    TRY(store(d, &subscription, steps));
    if (!steps.connects)
        ddl_notice(d, "01000",
                   "tables were not subscribed; run ALTER SUBSCRIPTION ... REFRESH PUBLICATION");
done:
    return st;
}

static Status alter(Ddl *d, const AstReplication *ast, Subscription subscription)
{
    static const char *const parameters[] = {[AST_ALTER_SUBSCRIPTION] = CHANGEABLE,
                                             [AST_ENABLE_SUBSCRIPTION] = "enabled",
                                             [AST_CHANGE_PUBLICATIONS] = "refresh, copy_data",
                                             [AST_REFRESH_SUBSCRIPTION] = "copy_data",
                                             [AST_SKIP_TRANSACTION] = "lsn"};
    Status st = OK;
    Steps steps = {.connects = ast->action == AST_CHANGE_PUBLICATIONS ||
                               ast->action == AST_REFRESH_SUBSCRIPTION,
                   .copies_data = true};

    TRY(ddl_check_parameters(d, &ast->options, "subscription", parameters[ast->action]));
    TRY(ddl_bool_parameter(d, &ast->options, "refresh", &steps.connects));
    TRY(ddl_bool_parameter(d, &ast->options, "copy_data", &steps.copies_data));
    steps.has_copy_option = ast_option_find(&ast->options, "copy_data") != NULL;
    TRY(apply_options(d, &ast->options, &subscription));
    if (subscription.is_enabled && subscription.slot.len == 0)
        FAIL(d->ctx, E_NOT_IN_PREREQUISITE_STATE, "an enabled subscription needs a slot name");
    if (ast_option_find(&ast->options, "slot_name")) /* it goes on where that slot is */
        TRY(progress_put(d->ctx, d->txn, subscription.head.object.oid, 0));
    if (ast->connection.ptr) {
        TRY(connection_check_info(d->ctx, d->scope, ast->connection));
        subscription.connection = ast->connection;
    }
    if (ast->action == AST_CHANGE_PUBLICATIONS)
        TRY(change_publications(d, ast, &subscription));
    TRY(store(d, &subscription, steps));
done:
    return st;
}

static Status drop(Ddl *d, const AstReplication *ast, Subscription subscription)
{
    Status st = OK;
    Str slot = str_copy(d->scope, subscription.slot);
    DropSet *set = ddl_drop_new(d, false);
    Connection *publisher;
    bool is_detached = false;

    subscription.slot = STR("");
    TRY(ddl_class_put(d, &subscription.head));
    ddl_drop_add(set, catalog_by_oid(d->catalog, subscription.head.object.oid));
    TRY(ddl_drop_run(set));
    if (slot.len == 0)
        return OK;
    TRY(attachment_is_detached(d->ctx, d->env->storage, &is_detached));
    if (is_detached) {
        ddl_notice(d, "00000", "a detached copy leaves replication slot \"%.*s\" on the publisher",
                   STR_ARGS(slot));
        return OK;
    }
    TRY(check_no_block(d, ast));
    st = subscription_connect(d->ctx, d->scope, &subscription, d->bind->session,
                              d->bind->server_settings, &publisher);
    if (st == OK)
        st = connection_execute(
            d->ctx, publisher,
            scope_printf(d->scope, "DROP_REPLICATION_SLOT \"%.*s\" WAIT", STR_ARGS(slot)));
    if (st == OK)
        ddl_notice(d, "00000", "dropped replication slot \"%.*s\" on publisher", STR_ARGS(slot));
    else
        error_hint(d->ctx, "To leave the slot, use ALTER SUBSCRIPTION ... DISABLE and SET "
                           "(slot_name = NONE) first.");
done:
    return st;
}

Status ddl_subscription(Ddl *d, const AstReplication *ast)
{
    Status st = OK;
    const Object *found;

    if (!ddl_current_role(d)->superuser)
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE,
             "must be superuser to create or change subscriptions");
    if (ast->action == AST_CREATE_SUBSCRIPTION)
        return create(d, ast);
    TRY(ddl_class_find(d, AST_OBJ_SUBSCRIPTION, &(AstObject){.name.name = ast->name},
                       ast->if_exists, &found));
    if (!found)
        return OK;
    TRY(ddl_class_lock(d, &found));
    catalog_pin(d->catalog, d->scope);
    TRY((ast->action == AST_DROP_SUBSCRIPTION ? drop : alter)(d, ast,
                                                              *(const Subscription *)found));
done:
    return st;
}
