// SPDX-License-Identifier: Apache-2.0
//
// The system catalogs of publications and subscriptions. Columns are in the order of
// system_views.def.
#include "catalog/acl.h"
#include "catalog/postgres18/shapes.h"
#include "catalog/stream/origin.h"
#include "catalog/stream/publication.h"
#include "catalog/stream/subscription.h"
#include "catalog/view_int.h"
#include "catalog/view_keys.h"
#include "types/scalar/lsn.h"

static Status walk(Ctx *ctx, RowWriter *writer, const Catalog *catalog, ObjectKind kind,
                   bool (*write)(void *, const Object *))
{
    view_each(writer, kind, write, &(ViewWalk){ctx, writer, catalog});
    return ctx->error.status;
}

static void write_optional(RowWriter *w, Str text)
{
    if (text.len)
        writer_text(w, text);
    else
        writer_null(w);
}

void writer_lsn(RowWriter *writer, uint64_t lsn)
{
    StrView value = lsn_value(lsn);

    write_optional(writer, lsn ? strview_str(&value) : STR(""));
}

void writer_nonzero(RowWriter *writer, int64_t value)
{
    if (value)
        writer_int(writer, value);
    else
        writer_null(writer);
}

static bool write_publication(void *arg, const Object *object)
{
    const Publication *publication = (const Publication *)object;
    RowWriter *w = ((ViewWalk *)arg)->writer;

    if (publication_is_for_slots(publication))
        return true;
    writer_int(w, object->oid);
    writer_text(w, object->name);
    writer_int(w, object->owner);
    writer_bool(w, publication->all_tables);
    for (int kind = CHANGE_INSERT; kind <= CHANGE_TRUNCATE; kind *= 2)
        writer_bool(w, publication->kinds & kind);
    writer_bool(w, publication->via_root);
    writer_end(w);
    return true;
}

Status view_pg_publication(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk(ctx, writer, catalog, OBJECT_PUBLICATION, write_publication);
}

static void end_with_restrictions(RowWriter *w, const PublicationMember *member)
{
    uint32_t count = member ? member->columns_count : 0;
    int64_t *numbers = scope_new_array(writer_scope(w), int64_t, count + 1);

    write_optional(w, member ? member->filter_sql : STR(""));
    for (uint32_t i = 0; i < count; i++)
        numbers[i] = view_attnum(member->columns[i]);
    if (count)
        writer_oids(w, OID_INT2, numbers, count);
    else
        writer_null(w);
    writer_end(w);
}

static bool begin_member(RowWriter *w, const PublicationMember *member, Oid published)
{
    if (published) {
        writer_int(w, member->head.object.oid);
        writer_int(w, member->publication);
        writer_int(w, published);
    }
    return published != 0;
}

static bool write_table_member(void *arg, const Object *object)
{
    const PublicationMember *member = (const PublicationMember *)object;

    if (begin_member(((ViewWalk *)arg)->writer, member, member->head.parent))
        end_with_restrictions(((ViewWalk *)arg)->writer, member);
    return true;
}

Status view_pg_publication_rel(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk(ctx, writer, catalog, OBJECT_PUBLICATION_MEMBER, write_table_member);
}

static bool write_schema_member(void *arg, const Object *object)
{
    const PublicationMember *member = (const PublicationMember *)object;

    if (begin_member(((ViewWalk *)arg)->writer, member, member->schema))
        writer_end(((ViewWalk *)arg)->writer);
    return true;
}

Status view_pg_publication_namespace(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk(ctx, writer, catalog, OBJECT_PUBLICATION_MEMBER, write_schema_member);
}

static bool write_memberships(void *arg, const Object *object)
{
    RowWriter *w = ((ViewWalk *)arg)->writer;
    PublishedIn list = table_memberships(writer_catalog(w), writer_scope(w), (const Table *)object);

    for (uint32_t i = 0; i < list.count; i++) {
        if (list.data[i].depth || publication_is_for_slots(list.data[i].publication))
            continue;
        writer_text(w, list.data[i].publication->head.object.name);
        writer_int(w, object->oid);
        end_with_restrictions(w, list.data[i].member);
    }
    return true;
}

Status view_dbaspot_published_tables(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk(ctx, writer, catalog, OBJECT_TABLE, write_memberships);
}

/* Only superusers see the connection string, which may have a password. */
static bool write_subscription(void *arg, const Object *object)
{
    const Subscription *subscription = (const Subscription *)object;
    const ViewWalk *view = arg;
    RowWriter *w = view->writer;
    const SessionInfo *session = catalog_session(view->catalog);
    const Role *role = session ? catalog_role(view->catalog, session->user) : NULL;
    Datum *names = scope_new_array(writer_scope(w), Datum, subscription->publications_count + 1);
    uint64_t applied_lsn;

    if (progress_get(view->ctx, view->catalog, object->oid, &applied_lsn) != OK)
        return false;
    StrView skip_lsn = lsn_value(subscription->skip_lsn < applied_lsn ? 0 : subscription->skip_lsn);
    writer_int(w, object->oid);
    writer_int(w, object->database);
    writer_text(w, strview_str(&skip_lsn));
    writer_text(w, object->name);
    writer_int(w, object->owner);
    writer_bool(w, subscription->is_enabled);
    writer_bool(w, subscription->binary);
    if (writer_is_18(w))
        writer_c(w, subscription->streaming ? "t" : "f");
    else
        writer_bool(w, subscription->streaming);
    writer_c(w, "d");
    writer_bool(w, subscription->disables_on_error);
    write_optional(w, role && role->superuser ? subscription->connection : STR(""));
    write_optional(w, subscription->slot);
    writer_text(w, subscription->synchronous_commit);
    for (uint32_t i = 0; i < subscription->publications_count; i++)
        names[i] = (Datum){.type = sql_type(OID_TEXT),
                           .string = strview_make(subscription->publications[i].ptr,
                                                  subscription->publications[i].len)};
    writer_array(w, OID_TEXT, names, subscription->publications_count);
    if (writer_is_18(w) && origin_choice(subscription) == ORIGIN_NONE)
        writer_c(writer_override(w, "suborigin"), "none");
    writer_end(w);
    return true;
}

Status view_pg_subscription(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk(ctx, writer, catalog, OBJECT_SUBSCRIPTION, write_subscription);
}

static bool write_subscribed_table(void *arg, const Object *object)
{
    const SubscribedTable *table = (const SubscribedTable *)object;
    const ViewWalk *view = arg;
    uint64_t copied_lsn;

    if (progress_get_visible(view->ctx, view->catalog, object->oid, &copied_lsn) != OK)
        return false;
    writer_int(view->writer, table->subscription);
    writer_int(view->writer, table->head.parent);
    writer_c(view->writer, table->copies_data && !copied_lsn ? "i" : "r");
    writer_lsn(view->writer, copied_lsn);
    writer_end(view->writer);
    return true;
}

Status view_pg_subscription_rel(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return walk(ctx, writer, catalog, OBJECT_SUBSCRIBED_TABLE, write_subscribed_table);
}
