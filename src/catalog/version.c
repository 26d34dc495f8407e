// SPDX-License-Identifier: Apache-2.0
//
// A version of a large catalog is a shared base and the changes since. A commit copies only those
// changes, until they are so many that a new base is cheaper. That takes the square root of the
// catalog's size on average. See version_int.h.
#include "catalog/version_int.h"

#include "catalog/fill_time.h"
#include "catalog/statistics.h"

/* A smaller catalog is copied whole, which spares each look-up a second map. Test builds have
   few objects, and should reach both forms. */
#ifdef NDEBUG
#define SHARED_OBJECTS_MIN 256
#else
#define SHARED_OBJECTS_MIN 16
#endif
/* A new base is made when the square of the changes' number is this multiple of the objects'. */
#define CHANGES_FACTOR 4

/* A group has a list for each database, one for shared objects, and one under this for all. */
#define EVERY_DATABASE UINT32_MAX

/* It stays listed when its object changes, until the version is copied. */
typedef struct GroupMember {
    Oid oid;
    struct GroupMember *next;
} GroupMember;

static Entry removed;

static void note_change_in_all(CatalogVersion *version)
{
    for (uint32_t i = 0; i < DATABASE_SLOTS; i++)
        version->databases[i] = (DatabaseVersion){version->id, version->id};
}

CatalogVersion *version_new(uint64_t id)
{
    CatalogVersion *version = mem_alloc_zero(sizeof *version);

    atomic_init(&version->refs, 1);
    summaries_init(&version->summaries);
    version->id = id;
    note_change_in_all(version);
    version->scope = scope_open(NULL, "catalog version");
    version->by_oid = u64map_new(version->scope);
    version->by_name = strmap_new(version->scope);
    version->groups = u64map_new(version->scope);
    return version;
}

void version_unref(void *arg)
{
    CatalogVersion *version = arg;
    uint32_t at = 0;
    uint64_t oid;
    void *entry;

    if (atomic_fetch_sub_explicit(&version->refs, 1, memory_order_acq_rel) != 1)
        return;
    while (u64map_next(version->by_oid, &at, &oid, &entry)) {
        if (entry != &removed)
            entry_unref(entry);
    }
    if (version->base)
        version_unref(version->base);
    summaries_free(&version->summaries);
    scope_close(version->scope);
    mem_free(version);
}

void version_pin(CatalogVersion *version, Scope *scope)
{
    atomic_fetch_add_explicit(&version->refs, 1, memory_order_relaxed);
    scope_defer(scope, version_unref, version);
}

/* A parent already implies the database. */
static bool is_listed_by_database(ObjectGroup group)
{
    return group.parent == 0 || group.parent == GROUP_ALL;
}

static uint64_t list_key(ObjectGroup group, Oid database)
{
    uint64_t key = group.parent ? group.parent : hash_xxh64(group.name.ptr, group.name.len);

    return hash_u64(key ^ (uint64_t)database << 32) ^ group.kind;
}

static void list_add(CatalogVersion *version, uint64_t key, Oid oid)
{
    GroupMember *head = u64map_get(version->groups, key);

    if (head && head->oid == oid)
        return;
    GroupMember *member = scope_new(version->scope, GroupMember);

    *member = (GroupMember){oid, head};
    u64map_put(version->groups, key, member);
}

/* Keeps a list short while one object is made and dropped again and again. */
static void list_remove_newest(CatalogVersion *version, uint64_t key, Oid oid)
{
    const GroupMember *head = u64map_get(version->groups, key);

    if (head == NULL || head->oid != oid)
        return;
    if (head->next)
        u64map_put(version->groups, key, head->next);
    else
        u64map_remove(version->groups, key);
}

static uint64_t kind_bit(ObjectKind kind)
{
    return UINT64_C(1) << (kind % 64);
}

static void group_add(CatalogVersion *version, const Object *object, ObjectKind kind, Oid parent)
{
    ObjectGroup group = {.kind = kind, .parent = parent, .name = object->name};

    version->kinds |= kind_bit(kind);
    list_add(version, list_key(group, EVERY_DATABASE), object->oid);
    if (is_listed_by_database(group))
        list_add(version, list_key(group, object->database), object->oid);
}

void version_add(CatalogVersion *version, Entry *entry)
{
    const Object *object = entry->object;

    version->objects_count++;
    summaries_forget(&version->summaries, object_parent(object));
    u64map_put(version->by_oid, object->oid, entry);
    strmap_put(version->by_name, object_key(version->scope, object), entry);
    for (uint32_t i = 0; i < entry->keys.count; i++)
        list_add(version, entry->keys.data[i], object->oid);
    group_add(version, object, object->kind, GROUP_ALL);
    if (object->kind > OBJECT_ANY_CLASS) {
        Oid parent = ((const ClassObject *)object)->parent;

        group_add(version, object, OBJECT_ANY_CLASS, GROUP_ALL);
        group_add(version, object, object->kind, 0);
        if (parent)
            group_add(version, object, object->kind, parent);
    }
}

static void collect_list(const CatalogVersion *version, ObjectGroup group, Oid database,
                         Scope *scope, ObjectList *out)
{
    uint64_t key = group.key ? group.key : list_key(group, database);

    for (const CatalogVersion *part = version; part; part = part->base) {
        const GroupMember *member = u64map_get(part->groups, key);

        for (; member; member = member->next) {
            const Entry *entry = version_find(version, member->oid);

            if (entry && (group.key || object_is_kind(entry->object, group.kind)))
                array_push(scope, out, entry->object);
        }
    }
}

void version_collect(const CatalogVersion *version, ObjectGroup group, Scope *scope,
                     ObjectList *out)
{
    if (group.key) {
        collect_list(version, group, EVERY_DATABASE, scope, out);
        return;
    }
    /* Most catalogs have no partitions, policies or publications, but every statement asks. */
    if (!((version->kinds | (version->base ? version->base->kinds : 0)) & kind_bit(group.kind)))
        return;
    if (group.database && is_listed_by_database(group)) {
        collect_list(version, group, group.database, scope, out);
        collect_list(version, group, 0, scope, out);
    } else {
        collect_list(version, group, EVERY_DATABASE, scope, out);
    }
}

/* ANALYZE records when the table's definition last changed, and any other change clears that. */
static bool is_only_analysed(const Object *old, const Object *next)
{
    const TableStatistics *statistics =
        next->kind == OBJECT_TABLE ? ((const Table *)next)->statistics : NULL;

    return statistics && statistics->since && statistics->since == object_changed_at(old);
}

/* Either may be NULL. */
static void note_change(CatalogVersion *version, const Entry *old, const Entry *next)
{
    if (!old && !next)
        return;
    Oid database = (old ? old : next)->object->database;
    DatabaseVersion *slot = &version->databases[database % DATABASE_SLOTS];

    if (database == 0)
        note_change_in_all(version);
    else if (old && next && is_only_analysed(old->object, next->object))
        slot->statistics = version->id;
    else
        *slot = (DatabaseVersion){version->id, version->id};
}

void version_remove(CatalogVersion *version, Oid oid, const Entry *next)
{
    const Entry *old = version_find(version, oid);

    note_change(version, old, next);
    if (old == NULL)
        return;
    Entry *entry = u64map_remove(version->by_oid, oid);

    version->objects_count--;
    summaries_forget(&version->summaries, object_parent(old->object));
    if (version->base && u64map_get(version->base->by_oid, oid))
        u64map_put(version->by_oid, oid, &removed);
    if (entry == NULL)
        return;
    Str key = object_key(version->scope, entry->object);
    if (strmap_get(version->by_name, key) == entry)
        strmap_remove(version->by_name, key);
    for (uint32_t i = 0; i < entry->keys.count; i++)
        list_remove_newest(version, entry->keys.data[i], oid);
    entry_unref(entry);
}

static bool is_hidden(const CatalogVersion *version, const Entry *of_base)
{
    return u64map_get(version->by_oid, of_base->object->oid) != NULL;
}

const Entry *version_find_named(const CatalogVersion *version, Str key)
{
    const Entry *entry = strmap_get(version->by_name, key);

    if (entry || version->base == NULL)
        return entry;
    entry = strmap_get(version->base->by_name, key);
    return entry && !is_hidden(version, entry) ? entry : NULL;
}

Entry *version_next(VersionWalk *walk)
{
    const CatalogVersion *version = walk->version;
    uint64_t oid;
    void *entry;

    while (u64map_next(version->by_oid, &walk->at, &oid, &entry)) {
        if (entry != &removed)
            return entry;
    }
    while (version->base && u64map_next(version->base->by_oid, &walk->base_at, &oid, &entry)) {
        if (u64map_get(version->by_oid, oid) == NULL)
            return entry;
    }
    return NULL;
}

static void copy_changes(CatalogVersion *version, const CatalogVersion *from)
{
    uint64_t oid;
    void *entry;

    for (uint32_t at = 0; u64map_next(from->by_oid, &at, &oid, &entry);) {
        if (entry == &removed)
            u64map_put(version->by_oid, oid, entry);
        else
            version_add(version, entry_ref(entry));
    }
}

CatalogVersion *version_copy(CatalogVersion *from, uint64_t id)
{
    CatalogVersion *version = version_new(id);
    uint64_t changes = from->base ? u64map_count(from->by_oid) : 0;
    VersionWalk walk = {.version = from};

    memcpy(version->databases, from->databases, sizeof version->databases);
    if (from->objects_count < SHARED_OBJECTS_MIN ||
        changes * changes > (uint64_t)CHANGES_FACTOR * from->objects_count) {
        for (Entry *entry; (entry = version_next(&walk));)
            version_add(version, entry_ref(entry));
        ASSERT(version->objects_count == from->objects_count);
    } else {
        version->base = from->base ? from->base : from;
        atomic_fetch_add_explicit(&version->base->refs, 1, memory_order_relaxed);
        if (from->base)
            copy_changes(version, from);
        version->objects_count = from->objects_count;
    }
    summaries_inherit(&version->summaries, &from->summaries);
    return version;
}
