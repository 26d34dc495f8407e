// SPDX-License-Identifier: Apache-2.0
//
// Large objects in pg_largeobject, pg_largeobject_metadata and pg_description.
// See functions.h.
#include "catalog/acl.h"
#include "catalog/large/large_object.h"
#include "catalog/system_views.h"
#include "session/functions/functions.h"

#define POSTGRES_PAGE_BYTES 2048

static LargeStore store_of(Session *session, Ctx *ctx, Scope *scope)
{
    return (LargeStore){ctx, scope, session->txn, txn_statement_snapshot(session->txn),
                        catalog_database_oid(session->catalog)};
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

Status large_write_view(Session *session, Ctx *ctx, const char *name, void *writer)
{
    LargeStore store = store_of(session, ctx, writer_scope(writer));

    if (store.snapshot == NULL)
        return OK;
    if (strcmp(name, "pg_largeobject") != 0)
        return large_each(&store, strstr(name, "comments") ? write_comment : write_metadata,
                          writer);
    if (!acl_is_superuser(session->catalog, session->role))
        return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for table %s", name);
    return large_each(&store, write_pages, writer);
}

Status large_comment(Session *session, Ctx *ctx, Scope *scope, Oid oid, Str *out, bool *is_null)
{
    LargeStore store = store_of(session, ctx, scope);
    LargeObject *object = NULL;
    Status st = store.snapshot ? large_find(&store, oid, &object) : OK;

    *out = object ? object->head.object.comment : STR("");
    *is_null = out->len == 0;
    if (st != E_UNDEFINED_OBJECT)
        return st;
    error_clear(ctx);
    return OK;
}
