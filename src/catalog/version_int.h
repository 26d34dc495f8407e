// SPDX-License-Identifier: Apache-2.0
//
// Immutable, reference-counted catalog versions and their objects. Local commits (catalog.c) and
// replicated ones (replica.c) build the next version from these. Any thread.
#ifndef DBASPOT_CATALOG_VERSION_INT_H
#define DBASPOT_CATALOG_VERSION_INT_H

#include "base/array.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/memory.h"
#include "catalog/class/class.h"
#include "catalog/codec.h"
#include "catalog/database_version.h"
#include "catalog/lookup.h"
#include "catalog/manager_int.h"
#include "catalog/summary_int.h"

/* One decoded object. */
typedef struct Entry {
    _Atomic uint32_t refs;
    Scope *scope;
    const Object *object;
    ARRAY(uint64_t) keys; /* for the look-ups of lookup.h: see reference_key and below */
    /* Of a table: see former_table.c. */
    ARRAY(struct Entry *) former;
    Timestamp relation_ts; /* when it got its relation; 0: before the node was opened */
} Entry;

/* Databases that share a slot only have their plans made more often. A prime, since the oids of
   databases with equal schemas lie equally far apart. */
#define DATABASE_SLOTS 251u

struct CatalogVersion {
    _Atomic uint32_t refs;
    uint64_t id;
    Timestamp commit_ts; /* that made it; 0: loaded at the start */
    Scope *scope;
    /* With a base, the maps hold only what differs from it. A base has no base itself. */
    CatalogVersion *base;
    uint32_t objects_count;
    U64Map *by_oid;  /* Entry; one without an object hides the base's */
    StrMap *by_name; /* Entry; keys lie in the entries' scopes (name_key) */
    U64Map *groups;  /* for version_collect */
    uint64_t kinds;  /* a filter: the kinds in `groups`, by kind_bit */
    DatabaseVersion databases[DATABASE_SLOTS]; /* ids of versions */
    Summaries summaries;
};

static inline Entry *entry_ref(Entry *entry)
{
    atomic_fetch_add_explicit(&entry->refs, 1, memory_order_relaxed);
    return entry;
}

static inline void entry_unref(void *arg)
{
    Entry *entry = arg;

    if (atomic_fetch_sub_explicit(&entry->refs, 1, memory_order_acq_rel) == 1)
        scope_close(entry->scope);
}

/* Tables, indexes, sequences and views share a namespace per schema; types have another. */
static inline char name_space(ObjectKind kind)
{
    switch (kind) {
    case OBJECT_DATABASE: return 'D';
    case OBJECT_ROLE: return 'U';
    case OBJECT_SCHEMA: return 'S';
    case OBJECT_TYPE: return 'T';
    default: return kind > OBJECT_ANY_CLASS ? (char)(0x80 | kind) : 'R';
    }
}

static inline Str name_key(Scope *scope, ObjectKind kind, Oid database, Oid schema, Str name)
{
    char space = name_space(kind);
    char *bytes = scope_alloc(scope, 1 + 2 * sizeof(Oid) + name.len);

    bytes[0] = space;
    memcpy(bytes + 1, &database, sizeof database);
    memcpy(bytes + 1 + sizeof(Oid), &schema, sizeof schema);
    if (name.len)
        memcpy(bytes + 1 + 2 * sizeof(Oid), name.ptr, name.len);
    return (Str){bytes, 1 + 2 * sizeof(Oid) + name.len};
}

static inline Str object_key(Scope *scope, const Object *object)
{
    Oid schema = object->kind == OBJECT_SCHEMA ? 0 : object->schema;
    Str name = object->name;

    if (object->kind > OBJECT_ANY_CLASS) {
        const ClassObject *member = (const ClassObject *)object;
        char *bytes = scope_alloc(scope, name.len + 1 + member->signature.len);
        if (name.len)
            memcpy(bytes, name.ptr, name.len);
        if (member->signature.len)
            memcpy(bytes + name.len + 1, member->signature.ptr, member->signature.len);
        name = (Str){bytes, name.len + 1 + member->signature.len};
        schema = member->parent ? member->parent : schema;
    }
    return name_key(scope, object->kind, object->database, schema, name);
}

/* Of the objects that refer to `oid`. Never 0. */
static inline uint64_t reference_key(Oid oid)
{
    return hash_u64(~(uint64_t)oid) | 1;
}

/* Of the objects that have such a constraint. Never 0. */
static inline uint64_t constraint_key(Oid schema, Str name)
{
    return hash_combine(hash_u64(schema), hash_str(name)) | 1;
}

/* Of the table and the indexes whose rows are stored in this relation. Never 0. */
static inline uint64_t relation_id_key(RelationId relation)
{
    return hash_u64(relation) | 1;
}

/* Of the objects whose texts may select a field. The keys above are odd. */
#define FIELD_READER_KEY   UINT64_C(2)
/* Of the objects that may use an extension's types or operator classes, which are built in. */
#define EXTENSION_USER_KEY UINT64_C(4)
/* Of the routines with a RETURN or BEGIN ATOMIC body. */
#define STANDARD_BODY_KEY  UINT64_C(6)
/* Of the casts and of the objects that catalog/routine/cast_marks.h describes. */
#define TRACKED_CAST_KEY   UINT64_C(8)
#define CAST_USER_KEY      UINT64_C(10)

/* Fills in entry->keys. */
void entry_find_keys(Entry *entry);

/* Decodes into a fresh entry with one reference. CAT-2: nobody changes it after it is published. */
static inline Status entry_decode(Ctx *ctx, Str bytes, uint64_t version, Entry **out)
{
    Scope *scope = scope_open(NULL, "catalog object");
    Object *object;
    Status st = catalog_decode(ctx, scope, bytes, &object);

    if (st != OK) {
        scope_close(scope);
        return st;
    }
    object->version = version;
    Entry *entry = scope_new(scope, Entry);
    atomic_init(&entry->refs, 1);
    entry->scope = scope;
    entry->object = object;
    entry_find_keys(entry);
    *out = entry;
    return OK;
}

CatalogVersion *version_new(uint64_t id);
/* A version with the same objects, to be changed until it is published. */
CatalogVersion *version_copy(CatalogVersion *from, uint64_t id);
void version_unref(void *arg);
/* Keeps the version alive until `scope` ends. */
void version_pin(CatalogVersion *version, Scope *scope);
/* Takes over the caller's reference. REQUIRES: the version has no object with that oid. */
void version_add(CatalogVersion *version, Entry *entry);
/* Removes the object, and notes the change for its database. The caller then adds `next`, unless it
   is NULL. */
void version_remove(CatalogVersion *version, Oid oid, const Entry *next);

/* Before `next` replaces `old` in a version. Either may be NULL. */
void entry_inherit_history(Storage *storage, const Entry *old, Entry *next, Timestamp commit_ts);
/* In the handle's version, without the transaction's changes; NULL if there is none. */
const Entry *catalog_committed_entry(const Catalog *catalog, Oid oid);

/* NULL: there is none. */
static inline Entry *version_find(const CatalogVersion *version, Oid oid)
{
    Entry *entry = u64map_get(version->by_oid, oid);

    if (entry)
        return entry->object ? entry : NULL;
    return version->base ? u64map_get(version->base->by_oid, oid) : NULL;
}

/* By a name_key. */
const Entry *version_find_named(const CatalogVersion *version, Str key);

/* As a parent: all objects of the kind. */
#define GROUP_ALL UINT32_MAX

/* The objects of a kind in one database, with the shared ones. Class objects can also be selected
   by their parent or their name. */
typedef struct ObjectGroup {
    ObjectKind kind;
    Oid database; /* 0: every database */
    Oid parent;   /* 0: by name */
    Str name;
    uint64_t key; /* unless 0, it alone selects: the objects that have it in Entry.keys */
} ObjectGroup;

/* Appends the group's objects, at a cost that other databases do not raise. Some may be repeated,
   or have another parent or name by now. */
void version_collect(const CatalogVersion *version, ObjectGroup group, Scope *scope,
                     ObjectList *out);

/* 0 unless the object is a part of another. */
static inline Oid object_parent(const Object *object)
{
    return object->kind > OBJECT_ANY_CLASS ? ((const ClassObject *)object)->parent : OID_INVALID;
}

static inline bool object_is_kind(const Object *object, ObjectKind kind)
{
    return kind == OBJECT_ANY_CLASS ? object->kind > kind : object->kind == kind;
}

/* Walks a version's objects in no order; starts as {version}. */
typedef struct VersionWalk {
    const CatalogVersion *version;
    uint32_t at, base_at;
} VersionWalk;

/* NULL at the end. */
Entry *version_next(VersionWalk *walk);

static inline CatalogVersion *current_ref(CatalogManager *manager)
{
    mutex_lock(&manager->mutex);
    CatalogVersion *version = manager->current;
    atomic_fetch_add_explicit(&version->refs, 1, memory_order_relaxed);
    mutex_unlock(&manager->mutex);
    return version;
}

static inline void set_current(CatalogManager *manager, CatalogVersion *version,
                               Timestamp commit_ts)
{
    CatalogVersion *old = manager->current;

    version->commit_ts = commit_ts;
    mutex_lock(&manager->mutex);
    manager->current = version;
    atomic_store_explicit(&manager->current_id, version->id, memory_order_release);
    mutex_unlock(&manager->mutex);
    version_unref(old);
}

#endif
