// SPDX-License-Identifier: Apache-2.0
//
// Reads and writes the rows and pages of large objects.
// See large_object.h.
#include "catalog/large/large_object.h"

#include "catalog/acl.h"
#include "catalog/codec.h"

#include <endian.h>

#define SCAN_ROWS 32

static const ClassField fields[] = {
    CLASS_FIELD(LargeObject, size), CLASS_FIELD(LargeObject, writer), {0}};
const ObjectClass large_object_class = {.noun = "large object",
                                        .catalog = 2613,
                                        .bytes = sizeof(LargeObject),
                                        .fields = fields,
                                        .privileges = ACL_SELECT | ACL_UPDATE};

static Str page_key(Scope *scope, Oid database, Oid oid, int64_t page)
{
    uint32_t words[] = {htobe32(database), htobe32(oid), htobe32((uint32_t)page)};

    return str_copy(scope, (Str){(const char *)words, sizeof words});
}

static Str key_of_page(const LargeStore *store, const LargeObject *object, int64_t page)
{
    return page_key(store->scope, object->head.object.database, object->head.object.oid, page);
}

static Str object_key(const LargeStore *store, Oid oid)
{
    return (Str){page_key(store->scope, store->database, oid, 0).ptr, 2 * sizeof(Oid)};
}

Str large_first_key(Scope *scope, Oid database)
{
    return (Str){page_key(scope, database, 0, 0).ptr, sizeof(Oid)};
}

Oid large_key_database(Str key)
{
    uint32_t word = 0;

    memcpy(&word, key.ptr, MIN(key.len, sizeof word));
    return be32toh(word);
}

static Status status_of(TxnVerdict verdict)
{
    return verdict == TXN_GRANTED ? OK : verdict == TXN_WAIT ? STATUS_LOCK_WAIT : STATUS_RETRY;
}

typedef Status (*RowVisitor)(const LargeStore *store, Str key, Str row, void *arg);

static Status scan(const LargeStore *store, RelationId relation, KeyRange range, RowVisitor visit,
                   void *arg)
{
    Status st = OK;
    Scope *scope = scope_open(store->scope, "large object scan");
    LargeStore inner = *store;
    Str keys[SCAN_ROWS], rows[SCAN_ROWS];
    uint32_t count = 0;
    RawScan *raw;

    TRY(table_raw_scan_open(store->ctx, scope, store->snapshot, relation, range, false, &raw));
    do {
        TRY(ctx_check_cancel(store->ctx));
        TRY(table_raw_scan_next(store->ctx, raw, keys, rows, SCAN_ROWS, &count));
        inner.scope = scope_open(scope, "rows");
        for (uint32_t i = 0; i < count; i++)
            TRY(visit(&inner, keys[i], rows[i], arg));
        scope_close(inner.scope);
    } while (count);
done:
    scope_close(scope);
    return st;
}

// --- objects ------------------------------------------------------------------------------------

static Status decode(const LargeStore *store, Str row, LargeObject **out)
{
    Status st = OK;
    Object *object;

    TRY(catalog_decode(store->ctx, store->scope, row, &object));
    if (object->kind != OBJECT_LARGE)
        FAIL(store->ctx, E_DATA_CORRUPTED, "invalid row of a large object");
    *out = (LargeObject *)object;
done:
    return st;
}

static Str encode(const LargeStore *store, const LargeObject *object)
{
    StrBuf bytes = {0};

    catalog_encode(&bytes, &object->head.object);
    Str row = str_copy(store->scope, strbuf_str(&bytes));
    strbuf_free(&bytes);
    return row;
}

Status large_find(const LargeStore *store, Oid oid, LargeObject **out)
{
    Status st = OK;
    bool found;
    Str row;

    TRY(table_get(store->ctx, store->scope, store->snapshot, RELATION_LARGE_OBJECTS,
                  object_key(store, oid), &row, &found));
    if (!found)
        FAIL(store->ctx, E_UNDEFINED_OBJECT, "large object %u does not exist", oid);
    TRY(decode(store, row, out));
done:
    return st;
}

Status large_create(const LargeStore *store, Oid oid, Oid owner, bool *exists)
{
    LargeObject object = {.head.object = {.kind = OBJECT_LARGE,
                                          .oid = oid,
                                          .database = store->database,
                                          .owner = owner,
                                          .name = str_from(scope_printf(store->scope, "%u", oid))},
                          .writer = txn_id(store->txn)};
    TxnVerdict verdict;
    Status st = txn_insert(store->ctx, store->txn, RELATION_LARGE_OBJECTS, object_key(store, oid),
                           encode(store, &object), exists, &verdict);

    return st == OK ? status_of(verdict) : st;
}

Status large_put(const LargeStore *store, const LargeObject *object)
{
    TxnVerdict verdict;
    Status st = txn_update(store->ctx, store->txn, RELATION_LARGE_OBJECTS,
                           object_key(store, object->head.object.oid), encode(store, object),
                           ROW_NO_KEY_UPDATE, &verdict);

    return st == OK ? status_of(verdict) : st;
}

typedef struct Visit {
    LargeVisitor object;
    LargePageVisitor page;
    void *arg;
} Visit;

static Status visit_object(const LargeStore *store, Str key UNUSED, Str row, void *arg)
{
    const Visit *visit = arg;
    LargeObject *object = NULL;
    Status st = decode(store, row, &object);

    return st == OK ? visit->object(store, object, visit->arg) : st;
}

Status large_each(const LargeStore *store, LargeVisitor visit, void *arg)
{
    KeyRange range = {object_key(store, 0), page_key(store->scope, store->database, UINT32_MAX, 0),
                      store->database != 0};

    return scan(store, RELATION_LARGE_OBJECTS, range, visit_object,
                &(Visit){.object = visit, .arg = arg});
}

// --- pages --------------------------------------------------------------------------------------

static KeyRange pages_from(const LargeStore *store, const LargeObject *object, int64_t page)
{
    return (KeyRange){key_of_page(store, object, page), key_of_page(store, object, UINT32_MAX),
                      true};
}

static Status visit_page(const LargeStore *store, Str key, Str row, void *arg)
{
    const Visit *visit = arg;
    uint32_t words[3];

    if (key.len != sizeof words)
        return error_raise(store->ctx, E_DATA_CORRUPTED, "invalid page of a large object");
    memcpy(words, key.ptr, sizeof words);
    return visit->page((int64_t)be32toh(words[2]) * LARGE_PAGE_BYTES, row, visit->arg);
}

Status large_each_page(const LargeStore *store, const LargeObject *object, LargePageVisitor visit,
                       void *arg)
{
    return scan(store, RELATION_LARGE_PAGES, pages_from(store, object, 0), visit_page,
                &(Visit){.page = visit, .arg = arg});
}

static Status delete_page(const LargeStore *store, Str key, Str row UNUSED, void *arg UNUSED)
{
    return txn_delete_unlocked(store->ctx, store->txn, RELATION_LARGE_PAGES, key);
}

Status large_remove(const LargeStore *store, const LargeObject *object)
{
    Status st = OK;
    TxnVerdict verdict;

    TRY(txn_delete(store->ctx, store->txn, RELATION_LARGE_OBJECTS,
                   object_key(store, object->head.object.oid), &verdict));
    TRY(status_of(verdict));
    TRY(scan(store, RELATION_LARGE_PAGES, pages_from(store, object, 0), delete_page, NULL));
done:
    return st;
}

static Status copy_page(const LargeStore *store, Str key, Str row, void *arg UNUSED)
{
    char *moved = str_to_c(store->scope, key);

    memcpy(moved, object_key(store, 0).ptr, sizeof store->database);
    return txn_put_unlocked(store->ctx, store->txn, RELATION_LARGE_PAGES, (Str){moved, key.len},
                            row);
}

Status large_copy(const LargeStore *store, const LargeObject *object, Oid database)
{
    Status st = OK;
    LargeStore target = *store;
    LargeObject copy = *object;

    target.database = copy.head.object.database = database;
    TRY(txn_put_unlocked(store->ctx, store->txn, RELATION_LARGE_OBJECTS,
                         object_key(&target, copy.head.object.oid), encode(store, &copy)));
    TRY(scan(&target, RELATION_LARGE_PAGES, pages_from(store, object, 0), copy_page, NULL));
done:
    return st;
}

typedef struct Page {
    size_t length;
    char bytes[LARGE_PAGE_BYTES]; /* zeros after `length` */
} Page;

/* The page that holds the byte at `offset`. */
static Status read_page(const LargeStore *store, const LargeObject *object, int64_t offset,
                        Page *out)
{
    Status st = OK;
    Scope *scope = scope_open(store->scope, "page");
    bool found = false;
    Str row;

    *out = (Page){0};
    if (offset - offset % LARGE_PAGE_BYTES < object->size)
        TRY(table_get(store->ctx, scope, store->snapshot, RELATION_LARGE_PAGES,
                      key_of_page(store, object, offset / LARGE_PAGE_BYTES), &row, &found));
    if (found) {
        out->length = MIN(row.len, sizeof out->bytes);
        memcpy(out->bytes, row.ptr, out->length);
    }
done:
    scope_close(scope);
    return st;
}

static Status write_page(const LargeStore *store, const LargeObject *object, int64_t offset,
                         const Page *page)
{
    return txn_put_unlocked(store->ctx, store->txn, RELATION_LARGE_PAGES,
                            key_of_page(store, object, offset / LARGE_PAGE_BYTES),
                            (Str){page->bytes, page->length});
}

Status large_read(const LargeStore *store, const LargeObject *object, int64_t offset,
                  int64_t length, Str *out)
{
    Status st = OK;
    size_t total = (size_t)MAX(MIN(length, object->size - offset), 0);
    void *bytes;
    Page page;

    if (total >= (size_t)1 << 30)
        FAIL(store->ctx, E_PROGRAM_LIMIT_EXCEEDED, "large object read request is too large");
    TRY(scope_alloc_data(store->ctx, store->scope, total + 1, &bytes));
    for (size_t at = 0; at < total;) {
        size_t skip = ((size_t)offset + at) % LARGE_PAGE_BYTES;
        size_t count = MIN(total - at, LARGE_PAGE_BYTES - skip);
        TRY(ctx_check_cancel(store->ctx));
        TRY(read_page(store, object, offset + (int64_t)at, &page));
        memcpy((char *)bytes + at, page.bytes + skip, count);
        at += count;
    }
    *out = (Str){bytes, total};
done:
    return st;
}

static Status resize(const LargeStore *store, LargeObject *object, int64_t size)
{
    if (size < 0 || size > LARGE_OBJECT_BYTES_MAX)
        return error_raise(store->ctx, E_INVALID_PARAMETER_VALUE, "invalid large object size: %lld",
                           (long long)size);
    object->size = size;
    object->writer = txn_id(store->txn);
    return large_put(store, object);
}

Status large_write(const LargeStore *store, LargeObject *object, int64_t offset, Str data)
{
    Status st = OK;
    LargeObject before = *object;
    Page page;

    if (data.len)
        TRY(resize(store, object, MAX(object->size, offset + (int64_t)data.len)));
    for (size_t at = 0; at < data.len;) {
        size_t skip = ((size_t)offset + at) % LARGE_PAGE_BYTES;
        size_t count = MIN(data.len - at, LARGE_PAGE_BYTES - skip);
        TRY(ctx_check_cancel(store->ctx));
        TRY(read_page(store, &before, offset + (int64_t)at, &page));
        memcpy(page.bytes + skip, data.ptr + at, count);
        page.length = MAX(page.length, skip + count);
        TRY(write_page(store, object, offset + (int64_t)at, &page));
        at += count;
    }
done:
    return st;
}

Status large_truncate(const LargeStore *store, LargeObject *object, int64_t size)
{
    Status st = OK;
    Page page;

    TRY(resize(store, object, size));
    TRY(scan(store, RELATION_LARGE_PAGES,
             pages_from(store, object, (size + LARGE_PAGE_BYTES - 1) / LARGE_PAGE_BYTES),
             delete_page, NULL));
    TRY(read_page(store, object, size, &page));
    page.length = (size_t)(size % LARGE_PAGE_BYTES);
    if (page.length)
        TRY(write_page(store, object, size, &page));
done:
    return st;
}
