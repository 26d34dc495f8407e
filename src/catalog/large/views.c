// SPDX-License-Identifier: Apache-2.0
//
// Large objects in pg_largeobject, pg_largeobject_metadata and pg_description.
// They are read at the running statement's snapshot, on any of its threads.
#include "catalog/large/large_object.h"
#include "catalog/system_views.h"
#include "catalog/view_int.h"
#include "txn/frame.h"

#define POSTGRES_PAGE_BYTES 2048

/* Its snapshot is NULL outside a statement. */
static LargeStore store_of(const Catalog *catalog, Ctx *ctx, Scope *scope)
{
    const SessionInfo *session = catalog_session(catalog);
    Txn *txn = session && session->hooks ? session->hooks->txn(session->session) : NULL;

    return (LargeStore){ctx, scope, txn, txn ? txn_statement_snapshot(txn) : NULL,
                        catalog_database_oid(catalog)};
}

static Status write_metadata(const LargeStore *store UNUSED, const LargeObject *object,
                             void *writer)
{
    writer_int(writer, object->head.object.oid);
    writer_int(writer, object->head.object.owner);
    writer_acl(writer, &object->head.object);
    writer_end(writer);
    return OK;
}

static Status write_comment(const LargeStore *store UNUSED, const LargeObject *object, void *writer)
{
    if (object->head.object.comment.len == 0)
        return OK;
    writer_int(writer, object->head.object.oid);
    writer_int(writer, large_object_class.catalog);
    writer_int(writer, 0);
    writer_text(writer, str_copy(writer_scope(writer), object->head.object.comment));
    writer_end(writer);
    return OK;
}

typedef struct PageRows {
    Ctx *ctx;
    RowWriter *writer;
    Oid oid;
} PageRows;

static Status write_page(int64_t offset, Str data, void *arg)
{
    Status st = OK;
    const PageRows *rows = arg;
    void *copy;

    TRY(scope_alloc_data(rows->ctx, writer_scope(rows->writer), data.len, &copy));
    memcpy(copy, data.ptr, data.len);
    for (size_t at = 0; at < data.len; at += POSTGRES_PAGE_BYTES) {
        writer_int(rows->writer, rows->oid);
        writer_int(rows->writer, (offset + (int64_t)at) / POSTGRES_PAGE_BYTES);
        writer_text(rows->writer,
                    (Str){(char *)copy + at, MIN(data.len - at, POSTGRES_PAGE_BYTES)});
        writer_end(rows->writer);
    }
done:
    return st;
}

static Status write_pages(const LargeStore *store, const LargeObject *object, void *writer)
{
    return large_each_page(store, object, write_page,
                           &(PageRows){store->ctx, writer, object->head.object.oid});
}

Status view_pg_largeobject(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    LargeStore store = store_of(catalog, ctx, writer_scope(writer));

    return store.snapshot ? large_each(&store, write_pages, writer) : OK;
}

Status view_pg_largeobject_metadata(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    LargeStore store = store_of(catalog, ctx, writer_scope(writer));

    return store.snapshot ? large_each(&store, write_metadata, writer) : OK;
}

Status view_pg_largeobject_comments(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    LargeStore store = store_of(catalog, ctx, writer_scope(writer));

    return store.snapshot ? large_each(&store, write_comment, writer) : OK;
}

/* *out is NULL if there is none. */
static Status find_object(Ctx *ctx, Scope *scope, const Catalog *catalog, Oid oid,
                          LargeObject **out)
{
    LargeStore store = store_of(catalog, ctx, scope);

    *out = NULL;
    Status st = store.snapshot ? large_find(&store, oid, out) : OK;
    if (st != E_UNDEFINED_OBJECT)
        return st;
    error_clear(ctx);
    *out = NULL;
    return OK;
}

Status large_comment(Ctx *ctx, Scope *scope, const Catalog *catalog, Oid oid, Str *out)
{
    LargeObject *object;
    Status st = find_object(ctx, scope, catalog, oid, &object);

    *out = object ? object->head.object.comment : STR("");
    return st;
}

Status large_exists(Ctx *ctx, Scope *scope, const Catalog *catalog, Oid oid, bool *out)
{
    LargeObject *object;
    Status st = find_object(ctx, scope, catalog, oid, &object);

    *out = object != NULL;
    return st;
}
