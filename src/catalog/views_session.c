// SPDX-License-Identifier: Apache-2.0
//
// Views about the session itself, which writes their rows through its hooks: the statement's thread
// is the session's. See view_int.h.
#include "catalog/view_int.h"

static Status ask(Ctx *ctx, RowWriter *writer, const Catalog *catalog, const char *name)
{
    const SessionInfo *session = catalog_session(catalog);

    if (session == NULL || session->hooks == NULL)
        return OK;
    return session->hooks->write_view(session->session, ctx, name, writer);
}

Status view_pg_largeobject(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "pg_largeobject");
}

Status view_pg_largeobject_metadata(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "pg_largeobject_metadata");
}

Status view_pg_largeobject_comments(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "pg_largeobject_comments");
}

Status view_pg_settings(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "pg_settings");
}

Status view_pg_prepared_statements(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "pg_prepared_statements");
}

Status view_pg_cursors(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "pg_cursors");
}

Status view_dbaspot_nodes(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "nodes");
}

Status view_dbaspot_running(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "running");
}

Status view_pg_stat_statements(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "pg_stat_statements");
}

Status view_dbaspot_audit(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "audit");
}

Status view_dbaspot_erasure(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "erasure");
}

Status view_dbaspot_retention_policies(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "retention_policies");
}

Status view_dbaspot_archive(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "archive");
}

Status view_dbaspot_encryption_keys(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "encryption_keys");
}

Status view_dbaspot_authentication_rules(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "authentication_rules");
}

Status view_dbaspot_devices(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "devices");
}

Status view_dbaspot_tls(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "tls");
}

Status view_dbaspot_standby(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "standby");
}

Status view_dbaspot_replication_slots(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "replication_slots");
}

Status view_dbaspot_usage(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "usage");
}

Status view_dbaspot_shards(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "shards");
}

Status view_dbaspot_index_shards(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "index_shards");
}

Status view_dbaspot_logical_slots(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "logical_slots");
}

Status view_dbaspot_subscriptions(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "subscriptions");
}

Status view_dbaspot_conflicts(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "conflicts");
}

Status view_dbaspot_edge(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "edge");
}

Status view_dbaspot_sites(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    return ask(ctx, writer, catalog, "sites");
}
