// SPDX-License-Identifier: Apache-2.0
//
// Versions, handles and their changes; see catalog.h. An object is decoded once into a scope of its
// own and shared by reference count among versions, handles and pins. A handle's changes are an
// overlay with an undo record per change, driven by the transaction's end hooks.
#include "catalog/catalog.h"

#include "base/array.h"
#include "base/map.h"
#include "base/memory.h"
#include "catalog/acl.h"
#include "catalog/codec.h"
#include "catalog/fill_time.h"
#include "catalog/handle_int.h"
#include "catalog/manager_int.h"
#include "catalog/predefined_roles.h"
#include "catalog/prepared.h"
#include "catalog/property/property.h"
#include "catalog/replica.h"
#include "catalog/routine/builtin.h"
#include "catalog/security/tenant.h"
#include "catalog/statistics.h"
#include "catalog/temporary.h"
#include "catalog/types/standard_domains.h"
#include "catalog/version_int.h"
#include "storage/replica/replica.h"
#include "txn/delegated.h"
#include "txn/replica.h"

#include <stdio.h>

/* What a change replaced in the overlay. */
typedef struct Undo {
    Catalog *catalog;
    Oid oid;
    bool was_there;
    Change before;
    uint64_t overlay_before;
} Undo;

static Status load(Ctx *ctx, CatalogManager *manager, Scope *scope, CatalogVersion *version)
{
    Status st = OK;
    Snapshot snapshot = {.read_ts = storage_installed_ts(manager->storage),
                         .view = storage_view_pin(manager->storage)};
    Str keys[64];
    Str values[64];
    uint32_t count;
    RawScan *scan;

    TRY(table_raw_scan_open(ctx, scope, &snapshot, RELATION_CATALOG, (KeyRange){0}, false, &scan));
    do {
        TRY(table_raw_scan_next(ctx, scan, keys, values, ARRAY_COUNT(keys), &count));
        for (uint32_t i = 0; i < count; i++) {
            Entry *entry;
            Timestamp made_at;
            bool live;
            TRY(storage_newest(ctx, manager->storage, RELATION_CATALOG, keys[i], &made_at, &live));
            TRY(entry_decode(ctx, values[i], made_at, &entry));
            version_add(version, entry);
        }
    } while (count);
done:
    scope_close(scope);
    storage_view_unpin(snapshot.view);
    return st;
}

Status catalog_manager_promote(Ctx *ctx, CatalogManager *manager)
{
    if (manager->current->objects_count == 0)
        return catalog_bootstrap(ctx, manager);
    return temp_drop_leftovers(ctx, manager);
}

Status catalog_manager_open(Ctx *ctx, TxnManager *txns, Storage *storage, CatalogManager **out)
{
    Status st = OK;
    CatalogManager *manager = mem_alloc_zero(sizeof *manager);

    mutex_init(&manager->mutex);
    mutex_init(&manager->temps_mutex);
    manager->txns = txns;
    manager->storage = storage;
    manager->scope = scope_open(NULL, "catalog");
    counters_open(manager);
    manager->current = version_new(1);
    TRY(load(ctx, manager, scope_open(manager->scope, "load"), manager->current));
    if (!storage_is_replica(storage))
        TRY(catalog_manager_promote(ctx, manager));
    *out = manager;
done:
    if (st != OK)
        catalog_manager_close(manager);
    return st;
}

void catalog_manager_close(CatalogManager *manager)
{
    if (manager == NULL)
        return;
    version_unref(manager->current);
    counters_close(manager);
    scope_close(manager->scope);
    temp_close_list(manager);
    mutex_free(&manager->mutex);
    mem_free(manager);
}

static void release_handle(void *arg)
{
    Catalog *catalog = arg;

    if (catalog->overlay)
        version_unref(catalog->overlay);
    version_unref(catalog->base);
    if (catalog->local)
        version_unref(catalog->local);
}

Catalog *catalog_open(CatalogManager *manager, Scope *scope, Oid database, Txn *txn)
{
    Catalog *catalog = scope_new(scope, Catalog);

    catalog->manager = manager;
    catalog->scope = scope;
    catalog->database = database;
    catalog->txn = txn;
    catalog->base = current_ref(manager);
    scope_defer(scope, release_handle, catalog);
    return catalog;
}

static void see_current(Catalog *catalog)
{
    CatalogVersion *old = catalog->base;

    if (atomic_load_explicit(&catalog->manager->current_id, memory_order_acquire) == old->id)
        return;
    catalog->base = current_ref(catalog->manager);
    version_unref(old);
}

Timestamp catalog_commit_ts(const Catalog *catalog)
{
    return catalog->base->commit_ts;
}

void catalog_refresh(Catalog *catalog)
{
    if (!catalog->txn || !txn_is_pinned(catalog->txn))
        see_current(catalog);
}

void catalog_begin_statement(Catalog *catalog)
{
    Timestamp read_ts;

    /* A version is published just before its commit is installed (CAT-1), so it is never older than
     * the snapshot, and newer only for a moment. */
    while (txn_pin_snapshot(catalog->txn, &read_ts)) {
        see_current(catalog);
        if (catalog->base->commit_ts <= read_ts)
            return;
        thread_yield();
    }
    catalog_refresh(catalog);
}

/* Looks at the session's own objects as they are now. */
static void see_local(Catalog *catalog)
{
    CatalogVersion *old = catalog->local;

    catalog->local = catalog->temp->current;
    if (catalog->local)
        atomic_fetch_add_explicit(&catalog->local->refs, 1, memory_order_relaxed);
    if (old)
        version_unref(old);
}

void catalog_set_temp(Catalog *catalog, TempCatalog *temp)
{
    catalog->temp = temp;
    see_local(catalog);
}

void catalog_set_session(Catalog *catalog, const SessionInfo *session)
{
    catalog->session = session;
}

const SessionInfo *catalog_session(const Catalog *catalog)
{
    return catalog->session;
}

CatalogManager *catalog_manager(const Catalog *catalog)
{
    return catalog->manager;
}

Oid catalog_look_at(Catalog *catalog, Oid database)
{
    Oid before = catalog->database;

    catalog->database = database;
    return before;
}

static uint64_t own_version(const Catalog *catalog)
{
    if (catalog->overlay_id)
        return (catalog->overlay_id << 32) ^ (1ULL << 63);
    return catalog->local ? (catalog->local->id << 32) ^ (1ULL << 62) : 0;
}

uint64_t catalog_version(const Catalog *catalog)
{
    return own_version(catalog) ^ catalog->base->id;
}

DatabaseVersion catalog_database_version(const Catalog *catalog)
{
    const CatalogVersion *base = catalog->base;
    DatabaseVersion shared = catalog->database ? base->databases[catalog->database % DATABASE_SLOTS]
                                               : (DatabaseVersion){base->id, base->id};
    uint64_t own = own_version(catalog);

    return (DatabaseVersion){own ^ shared.definitions, own ^ shared.statistics};
}

uint32_t catalog_objects_count(const Catalog *catalog)
{
    return catalog->base->objects_count;
}

Oid catalog_database_oid(const Catalog *catalog)
{
    return catalog->database;
}

void catalog_pin(const Catalog *catalog, Scope *scope)
{
    version_pin(catalog->base, scope);
    if (catalog->local)
        version_pin(catalog->local, scope);
    if (catalog->overlay)
        version_pin(catalog->overlay, scope);
}

/* CAT-3 */
static bool suits_tenant(const Catalog *catalog, const Object *shared)
{
    if (LIKELY(catalog->session == NULL || catalog->session->tenant == 0) ||
        (shared->kind != OBJECT_ROLE && shared->kind != OBJECT_DATABASE))
        return true;
    return tenant_sees(catalog->session->tenant, shared,
                       shared->kind == OBJECT_ROLE ? shared
                                                   : catalog_by_oid(catalog, shared->owner));
}

bool handle_sees(const Catalog *catalog, const Object *object)
{
    if (object->database == 0)
        return suits_tenant(catalog, object);
    return object->database == catalog->database || catalog->database == 0;
}

const Object *catalog_by_oid(const Catalog *catalog, Oid oid)
{
    const Change *change = handle_find_change(catalog, oid);
    const Entry *entry = change ? change->entry : NULL;

    if (change == NULL && catalog->local)
        entry = version_find(catalog->local, oid);
    if (change == NULL && entry == NULL)
        entry = version_find(catalog->base, oid);
    if (entry && handle_sees(catalog, entry->object))
        return entry->object;
    const Object *fixed = predefined_role_by_oid(oid);

    fixed = fixed ? fixed : standard_domain_by_oid(oid);
    return fixed ? fixed : builtin_routine_by_oid(oid);
}

const Entry *catalog_committed_entry(const Catalog *catalog, Oid oid)
{
    return version_find(catalog->base, oid);
}

/* `kind` OBJECT_TABLE stands for all relations. */
static const Object *find_named(const Catalog *catalog, ObjectKind kind, Oid database, Oid schema,
                                Str name)
{
    char space[256];
    Str key;
    Scope *scope = NULL;

    if (name.len + 9 <= sizeof space) {
        space[0] = name_space(kind);
        memcpy(space + 1, &database, sizeof database);
        memcpy(space + 5, &schema, sizeof schema);
        if (name.len)
            memcpy(space + 9, name.ptr, name.len);
        key = (Str){space, name.len + 9};
    } else {
        scope = scope_open(NULL, "name");
        key = name_key(scope, kind, database, schema, name);
    }
    const Entry *own = catalog->overlay ? version_find_named(catalog->overlay, key) : NULL;
    const Entry *entry = catalog->local ? version_find_named(catalog->local, key) : NULL;
    if (entry == NULL)
        entry = version_find_named(catalog->base, key);
    scope_close(scope);
    if (own)
        return own->object;
    if (entry == NULL || handle_find_change(catalog, entry->object->oid))
        return NULL; /* absent, or removed or renamed by this transaction */
    return entry->object;
}

const Object *catalog_relation(const Catalog *catalog, Oid schema, Str name)
{
    return find_named(catalog, OBJECT_TABLE, catalog->database, schema, name);
}

const UserType *catalog_type(const Catalog *catalog, Oid schema, Str name)
{
    if (schema == OID_SCHEMA_INFORMATION && standard_domain_by_name(name))
        return standard_domain_by_name(name);
    return (const UserType *)find_named(catalog, OBJECT_TYPE, catalog->database, schema, name);
}

const Schema *catalog_schema(const Catalog *catalog, Str name)
{
    const Object *object;

    if (str_is(name, "pg_temp"))
        return catalog->local
                   ? (const Schema *)catalog_by_oid(catalog, catalog_temp_schema(catalog))
                   : NULL;
    object = find_named(catalog, OBJECT_SCHEMA, catalog->database, 0, name);
    if (object == NULL)
        object = find_named(catalog, OBJECT_SCHEMA, 0, 0, name);
    return (const Schema *)object;
}

const Database *catalog_database(const Catalog *catalog, Str name)
{
    const Object *database = find_named(catalog, OBJECT_DATABASE, 0, 0, name);

    return database && suits_tenant(catalog, database) ? (const Database *)database : NULL;
}

const Role *catalog_role(const Catalog *catalog, Str name)
{
    const Object *role = find_named(catalog, OBJECT_ROLE, 0, 0, name);

    return (const Role *)(role && suits_tenant(catalog, role) ? role
                                                              : predefined_role_by_name(name));
}

// --- temporary objects --------------------------------------------------------------------------

Oid catalog_temp_schema(const Catalog *catalog)
{
    return catalog->temp ? catalog->temp->schema : 0;
}

bool catalog_has_temp_objects(const Catalog *catalog)
{
    return catalog_temp_schema(catalog) && catalog->temp->current->objects_count > 1;
}

/* The schema is outside transactions: it costs nobody anything, and stays. */
Status catalog_make_temp_schema(Ctx *ctx, Catalog *catalog, Oid *out)
{
    Status st = OK;
    TempCatalog *temp = catalog->temp;
    char name[32];
    Entry *entry;
    StrBuf row;
    AclItem everybody = {.grantor = OID_ROLE_POSTGRES, .privileges = ACL_USAGE | ACL_CREATE};

    strbuf_init(&row);
    if (temp == NULL)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "there is no session to hold temporary objects");
    *out = temp->schema;
    if (temp->schema)
        goto done;
    Oid oid = catalog_new_oid(catalog);
    snprintf(name, sizeof name, "pg_temp_%u", oid);
    Schema schema = {.object = {.kind = OBJECT_SCHEMA,
                                .oid = oid,
                                .database = catalog->database,
                                .owner = OID_ROLE_POSTGRES,
                                .name = str_from(name),
                                .acl = &everybody,
                                .acl_count = 1}};
    catalog_encode(&row, &schema.object);
    TRY(entry_decode(ctx, strbuf_str(&row), 0, &entry));
    CatalogVersion *first = version_new(atomic_fetch_add(&catalog->manager->next_overlay, 1));

    version_add(first, entry);
    temp_set_current(temp, first);
    temp->schema = *out = oid;
    see_local(catalog);
done:
    strbuf_free(&row);
    return st;
}

void catalog_at_commit(Catalog *catalog, Oid table, bool drop)
{
    array_push(catalog->temp->scope, &catalog->temp->actions, (CommitAction){table, drop});
}

const Table *catalog_next_at_commit(const Catalog *catalog, uint32_t *at, bool *drop)
{
    const TempCatalog *temp = catalog->temp;

    while (temp && *at < temp->actions.count) {
        const CommitAction *action = &temp->actions.data[(*at)++];
        const Object *table = catalog_by_oid(catalog, action->table);
        *drop = action->drop;
        if (table)
            return (const Table *)table;
    }
    return NULL;
}

void catalog_forget_at_commit(Catalog *catalog)
{
    TempCatalog *temp = catalog->temp;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < temp->actions.count; i++) {
        if (temp->current && version_find(temp->current, temp->actions.data[i].table))
            temp->actions.data[kept++] = temp->actions.data[i];
    }
    temp->actions.count = kept;
}

// --- changes ------------------------------------------------------------------------------------

static bool is_local(const Catalog *catalog, const Change *change)
{
    if (catalog->temp == NULL || catalog->temp->schema == 0)
        return false;
    return change->entry ? catalog_is_temp(catalog, change->entry->object)
                         : version_find(catalog->temp->current, change->oid) != NULL;
}

bool catalog_changes_temp_objects(const Catalog *catalog)
{
    for (uint32_t i = 0; i < catalog->changes.count; i++) {
        if (is_local(catalog, &catalog->changes.data[i]))
            return true;
    }
    return false;
}

bool catalog_changes_shared_objects(const Catalog *catalog)
{
    for (uint32_t i = 0; i < catalog->changes.count; i++) {
        const Change *change = &catalog->changes.data[i];
        const Entry *entry =
            change->entry ? change->entry : version_find(catalog->base, change->oid);

        if (entry && entry->object->database == 0)
            return true;
    }
    return false;
}

/* The version after `old` with the changes of the session's own objects, or with all others; NULL:
   there are none. */
static CatalogVersion *next_version(Catalog *catalog, CatalogVersion *old, bool local, uint64_t id,
                                    Timestamp commit_ts)
{
    CatalogVersion *version = NULL;

    for (uint32_t i = 0; i < catalog->changes.count; i++) {
        const Change *change = &catalog->changes.data[i];
        if (is_local(catalog, change) != local)
            continue;
        if (version == NULL)
            version = version_copy(old, id);
        entry_inherit_history(catalog->manager->storage, version_find(old, change->oid),
                              change->entry, commit_ts);
        version_remove(version, change->oid, change->entry);
    }
    for (uint32_t i = 0; version && i < catalog->changes.count; i++) {
        Entry *entry = catalog->changes.data[i].entry;
        if (entry && is_local(catalog, &catalog->changes.data[i]) == local) {
            ((Object *)entry->object)->version = commit_ts;
            version_add(version, entry_ref(entry));
        }
    }
    return version;
}

static void publish_local(Catalog *catalog, Timestamp commit_ts)
{
    TempCatalog *temp = catalog->temp;
    CatalogVersion *version;

    if (temp == NULL || temp->current == NULL)
        return;
    version = next_version(catalog, temp->current, true,
                           atomic_fetch_add(&catalog->manager->next_overlay, 1), commit_ts);
    if (version)
        temp_set_current(temp, version);
}

/* CAT-1: inside the commit's critical section, so the new version is visible with the commit. */
static void publish(Catalog *catalog, Timestamp commit_ts)
{
    CatalogManager *manager = catalog->manager;
    CatalogVersion *old = manager->current; /* only commits change it, one at a time */
    CatalogVersion *version = next_version(catalog, old, false, old->id + 1, commit_ts);

    publish_local(catalog, commit_ts);
    if (version == NULL)
        return;
    /* Statements planned with it must not read at an older durable snapshot. */
    txn_acknowledge_early(manager->txns, commit_ts);
    set_current(manager, version, commit_ts);
}

/* Puts `entry` in the place of the change's own. */
static void set_change(Catalog *catalog, Change *change, Entry *entry)
{
    if (change->entry)
        version_remove(catalog->overlay, change->oid, entry);
    if (entry)
        version_add(catalog->overlay, entry_ref(entry));
    change->entry = entry;
}

static void note_position(Catalog *catalog, const Change *change)
{
    u64map_put(catalog->change_at, change->oid,
               (void *)(uintptr_t)(change - catalog->changes.data + 1));
}

static void end_change(void *arg, Timestamp commit_ts)
{
    Undo *undo = arg;
    Catalog *catalog = undo->catalog;

    if (commit_ts) {
        if (!catalog->published)
            publish(catalog, commit_ts);
        catalog->published = true;
        return;
    }
    Change *change = handle_find_change(catalog, undo->oid);

    if (change)
        set_change(catalog, change, undo->before.entry);
    if (change && !undo->was_there) {
        *change = catalog->changes.data[--catalog->changes.count];
        note_position(catalog, change);
        u64map_remove(catalog->change_at, undo->oid);
    }
    catalog->overlay_id =
        catalog->changes.count ? atomic_fetch_add(&catalog->manager->next_overlay, 1) : 0;
}

/* `object` may be NULL. */
static void note_changed_part(Catalog *catalog, const Object *object)
{
    if (object && object_parent(object))
        u64map_put(catalog->changed_parents, object_parent(object), catalog);
}

/* Takes over the reference; NULL removes. */
static void change_object(Catalog *catalog, Oid oid, Entry *entry)
{
    Undo *undo = scope_new(catalog->scope, Undo);
    Change *change = handle_find_change(catalog, oid);

    if (catalog->overlay == NULL) {
        catalog->overlay = version_new(0);
        catalog->change_at = u64map_new(catalog->scope);
        catalog->changed_parents = u64map_new(catalog->scope);
    }
    note_changed_part(catalog, catalog_by_oid(catalog, oid));
    if (entry) {
        note_changed_part(catalog, entry->object);
        scope_defer(catalog->overlay->scope, entry_unref, entry);
    }
    undo->catalog = catalog;
    undo->oid = oid;
    if (change) {
        undo->was_there = true;
        undo->before = *change;
    } else {
        array_push(catalog->scope, &catalog->changes, (Change){oid, NULL});
        change = &array_last(&catalog->changes);
        note_position(catalog, change);
    }
    set_change(catalog, change, entry);
    catalog->overlay_id = atomic_fetch_add(&catalog->manager->next_overlay, 1);
    txn_on_end(catalog->txn, end_change, undo);
}

static Str row_key(Oid oid, char bytes[4])
{
    bytes[0] = (char)(oid >> 24);
    bytes[1] = (char)(oid >> 16);
    bytes[2] = (char)(oid >> 8);
    bytes[3] = (char)oid;
    return (Str){bytes, 4};
}

static Status duplicate_name(Ctx *ctx, const Object *object)
{
    int length = (int)object->name.len;
    const char *name = object->name.ptr;

    if (object_class(object->kind))
        return error_raise(ctx, E_DUPLICATE_OBJECT, "%s \"%.*s\" already exists",
                           object_class(object->kind)->noun, length, name);
    switch (object->kind) {
    case OBJECT_DATABASE:
        return error_raise(ctx, E_DUPLICATE_DATABASE, "database \"%.*s\" already exists", length,
                           name);
    case OBJECT_ROLE:
        return error_raise(ctx, E_DUPLICATE_OBJECT, "role \"%.*s\" already exists", length, name);
    case OBJECT_SCHEMA:
        return error_raise(ctx, E_DUPLICATE_SCHEMA, "schema \"%.*s\" already exists", length, name);
    case OBJECT_TYPE:
        return error_raise(ctx, E_DUPLICATE_OBJECT, "type \"%.*s\" already exists", length, name);
    default:
        return error_raise(ctx, E_DUPLICATE_TABLE, "relation \"%.*s\" already exists", length,
                           name);
    }
}

static Status verdict_status(TxnVerdict verdict)
{
    return verdict == TXN_GRANTED ? OK : verdict == TXN_WAIT ? STATUS_LOCK_WAIT : STATUS_RETRY;
}

/* Names are unique under concurrency too: each is a key of RELATION_CATALOG_NAMES. */
static Status claim_name(Ctx *ctx, Catalog *catalog, const Object *object)
{
    Status st = OK;
    const Object *old = catalog_by_oid(catalog, object->oid);
    Scope *scope = scope_open(NULL, "name");
    Str key = object_key(scope, object);
    TxnVerdict verdict = TXN_GRANTED;
    bool exists = false;

    if (old) {
        Str old_key = object_key(scope, old);
        if (str_equal(old_key, key))
            goto done;
        TRY(txn_delete(ctx, catalog->txn, RELATION_CATALOG_NAMES, old_key, &verdict));
        TRY(verdict_status(verdict));
    }
    TRY(txn_insert(ctx, catalog->txn, RELATION_CATALOG_NAMES, key,
                   (Str){(const char *)&object->oid, sizeof object->oid}, &exists, &verdict));
    TRY(verdict_status(verdict));
    if (exists)
        st = duplicate_name(ctx, object);
done:
    scope_close(scope);
    return st;
}

/* The same for an object that only this session sees; its rows are noted, to go with a crash. */
static Status claim_local(Ctx *ctx, Catalog *catalog, const Object *object)
{
    const Object *other =
        find_named(catalog, object->kind == OBJECT_TYPE ? OBJECT_TYPE : OBJECT_TABLE,
                   object->database, object->schema, object->name);

    if (object_class(object->kind))
        other = (const Object *)catalog_same_identity(catalog, catalog->scope,
                                                      (const ClassObject *)object);
    if (other && other->oid != object->oid)
        return duplicate_name(ctx, object);
    return temp_note_relations(ctx, catalog->txn, catalog_by_oid(catalog, object->oid), object);
}

static Status put_row(Ctx *ctx, Catalog *catalog, const Object *object, CatalogChange change)
{
    Status st = OK;
    Entry *entry = NULL;
    TxnVerdict verdict;
    char key[4];
    StrBuf row;
    bool local = catalog_is_temp(catalog, object);

    ASSERT(catalog->txn != NULL);
    strbuf_init(&row);
    if (local)
        TRY(claim_local(ctx, catalog, object));
    else
        TRY(claim_name(ctx, catalog, object));
    catalog_encode(&row, object);
    TRY(entry_decode(ctx, strbuf_str(&row), UINT64_MAX, &entry));
    /* Objects are guarded by table locks; two writers of one row meet here all the same. */
    if (!local) {
        txn_note_catalog_change(catalog->txn, change, object->database);
        TRY(txn_update(ctx, catalog->txn, RELATION_CATALOG, row_key(object->oid, key),
                       strbuf_str(&row), ROW_UPDATE, &verdict));
        TRY(verdict_status(verdict));
    }
    change_object(catalog, object->oid, entry);
    entry = NULL;
done:
    if (entry)
        entry_unref(entry);
    strbuf_free(&row);
    return st;
}

static Status put_changed(Ctx *ctx, Catalog *catalog, const Object *object)
{
    if (object->kind != OBJECT_TABLE)
        return put_row(ctx, catalog, object, CHANGE_OF_DEFINITIONS);
    Table copy = *(const Table *)object;
    TableStatistics statistics;

    if (copy.statistics) {
        statistics = *copy.statistics;
        statistics.since = 0;
        copy.statistics = &statistics;
    }
    table_keep_fill_time(catalog->scope, (const Table *)catalog_by_oid(catalog, object->oid),
                         &copy);
    return put_row(ctx, catalog, &copy.object, CHANGE_OF_DEFINITIONS);
}

/* The table's copy with `index` added or replaced (NULL: the one of that oid removed). */
static Status put_table_index(Ctx *ctx, Catalog *catalog, Oid table_oid, Oid index_oid,
                              const Index *index)
{
    const Table *table = (const Table *)catalog_by_oid(catalog, table_oid);

    if (table == NULL)
        return OK; /* dropped with its indexes */
    Table copy = *table;
    const Index **indexes =
        scope_new_array(catalog->scope, const Index *, table->indexes_count + 1);
    copy.indexes = indexes;
    copy.indexes_count = 0;
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (table->indexes[i]->object.oid != index_oid)
            indexes[copy.indexes_count++] = table->indexes[i];
        else if (index) {
            indexes[copy.indexes_count++] = index;
            index = NULL;
        }
    }
    if (index)
        indexes[copy.indexes_count++] = index;
    return put_changed(ctx, catalog, &copy.object);
}

void *catalog_guard_arg(const Catalog *catalog)
{
    return catalog->guard_arg;
}

void catalog_set_amender(Catalog *catalog, CatalogAmender amender)
{
    catalog->amender = amender;
}

void catalog_set_guard(Catalog *catalog, CatalogGuard guard, void *arg)
{
    catalog->guard = guard;
    catalog->guard_arg = arg;
}

Status catalog_put(Ctx *ctx, Catalog *catalog, const Object *object)
{
    Status st = OK;

    if (catalog->guard && catalog->amender)
        object = catalog->amender(catalog->guard_arg, catalog_by_oid(catalog, object->oid), object);
    if (catalog->guard)
        TRY(catalog->guard(catalog->guard_arg, catalog_by_oid(catalog, object->oid), object));
    TRY(tenant_charge_definition(ctx, catalog->txn, catalog_by_oid(catalog, object->oid), object));
    TRY(put_changed(ctx, catalog, object));
    if (object->kind == OBJECT_INDEX) {
        const Index *index = (const Index *)object;
        TRY(put_table_index(ctx, catalog, index->table, object->oid, index));
    }
done:
    return st;
}

Status catalog_put_statistics(Ctx *ctx, Catalog *catalog, const Table *table,
                              const TableStatistics *statistics)
{
    Table copy = *table;
    TableStatistics dated = *statistics;
    uint64_t since = table->statistics ? table->statistics->since : 0;

    dated.since = since ? since : table->object.version;
    if (dated.since == UINT64_MAX) /* of this transaction */
        dated.since = 0;
    copy.statistics = &dated;
    copy.rows_estimate = dated.rows;
    return put_row(ctx, catalog, &copy.object, CHANGE_OF_STATISTICS);
}

Status catalog_remove(Ctx *ctx, Catalog *catalog, Oid oid)
{
    Status st = OK;
    TxnVerdict verdict;
    char key[4];
    const Object *object = catalog_by_oid(catalog, oid);

    ASSERT(object != NULL);
    if (catalog->guard)
        TRY(catalog->guard(catalog->guard_arg, object, NULL));
    if (object->kind == OBJECT_INDEX)
        TRY(put_table_index(ctx, catalog, ((const Index *)object)->table, oid, NULL));
    if (catalog_is_temp(catalog, object)) {
        TRY(temp_note_relations(ctx, catalog->txn, object, NULL));
        change_object(catalog, oid, NULL);
        return OK;
    }
    txn_note_catalog_change(catalog->txn, CHANGE_OF_DEFINITIONS, object->database);
    TRY(txn_delete(ctx, catalog->txn, RELATION_CATALOG, row_key(oid, key), &verdict));
    TRY(verdict_status(verdict));
    Scope *scope = scope_open(NULL, "name");
    st = txn_delete(ctx, catalog->txn, RELATION_CATALOG_NAMES, object_key(scope, object), &verdict);
    scope_close(scope);
    TRY(st);
    TRY(verdict_status(verdict));
    change_object(catalog, oid, NULL);
done:
    return st;
}

Oid catalog_new_oid(Catalog *catalog)
{
    return (Oid)counter_next(catalog->manager, catalog->txn, COUNTER_OID);
}

Oid catalog_new_type_oid(Catalog *catalog)
{
    return OID_USER_TYPE_MIN + 2 * catalog_new_oid(catalog);
}

Storage *catalog_storage(const Catalog *catalog)
{
    return catalog->manager->storage;
}

RelationId catalog_new_relation_id(Catalog *catalog)
{
    return (RelationId)counter_next(catalog->manager, catalog->txn, COUNTER_RELATION);
}
