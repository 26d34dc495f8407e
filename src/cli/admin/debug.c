// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot debug bundle`: one JSON document with the results of bundle.def from every node that
// answers. A section that fails has its error instead, since a bundle is taken when things are
// broken. One thread.
#include "base/settings.h"
#include "cli/admin/admin.h"
#include "cli/workload/pg_client.h"
#include "cluster/net/link.h"
#include "os/file.h"

#include <stdio.h>

static const char usage[] =
    "Usage: dbaspot debug bundle [URL] [--to FILE]\n\n"
    "Collects the recent log, the settings and the monitoring views of every node into one JSON\n"
    "file for a bug report. It has addresses and the names of tables and roles, but no secrets,\n"
    "rows or statements. Works without a quorum. Needs the role pg_monitor.\n\n"
    "  URL, --url URL   any node " ADMIN_URL_HELP
    "  --to FILE        - is the standard output [dbaspot-bundle.json]\n";

typedef enum Extent { EACH_NODE, ONCE } Extent;

static const struct {
    const char *name;
    Extent extent;
    const char *sql;
} sections[] = {
#define SECTION(name, extent, sql) {name, extent, sql},
#include "cli/admin/bundle.def"
#undef SECTION
};

static void put_error(Admin *admin, StrBuf *out)
{
    strbuf_printf(out, "{\"error\": %s}", admin_json(admin, admin->ctx->error.message));
    error_clear(admin->ctx);
}

static void put_section(Admin *admin, PgClient *client, const char *name, const char *sql,
                        StrBuf *out)
{
    strbuf_printf(out, ",\n\"%s\": ", name);
    if (pg_client_execute(
            admin->ctx, client,
            scope_printf(admin->scope, "SELECT coalesce(json_agg(r), '[]') FROM (%s) r", sql)) ==
        OK)
        strbuf_append_c(out, pg_client_value(client, 0, 0));
    else
        put_error(admin, out);
}

static void put_sections(Admin *admin, PgClient *client, Extent extent, StrBuf *out)
{
    for (size_t i = 0; i < ARRAY_COUNT(sections); i++) {
        if (sections[i].extent == extent)
            put_section(admin, client, sections[i].name, sections[i].sql, out);
    }
}

/* Only the values of settings that this program knows to be harmless. */
static const char *settings_query(Scope *scope)
{
    StrBuf *sql = scope_new(scope, StrBuf);

    strbuf_init_in(sql, scope);
    strbuf_append_c(sql, "SELECT name, CASE WHEN setting = '' OR name IN (''");
    for (int id = 0; id < SETTINGS_COUNT; id++) {
        if (!setting_info((SettingId)id)->secret)
            strbuf_printf(sql, ", '%s'", setting_info((SettingId)id)->name);
    }
    strbuf_append_c(sql, ") THEN setting ELSE '(left out)' END AS setting, unit, source FROM "
                         "pg_settings WHERE source <> 'default'");
    return strbuf_c(sql);
}

static Status prepare_session(Ctx *ctx, PgClient *client)
{
    return pg_client_execute(ctx, client,
                             "SET dbaspot.consistency = eventual; SET statement_timeout = '3s'");
}

static void put_node(Admin *admin, PgClient *client, StrBuf *out)
{
    put_section(admin, client, "settings", settings_query(admin->scope), out);
    put_sections(admin, client, EACH_NODE, out);
}

static void put_other_node(Admin *admin, const char *address, StrBuf *out)
{
    Scope *scope = scope_open(admin->scope, "node");
    char *host, *port;
    PgClient *client;

    if (!link_split_address(scope_strdup(scope, address), &host, &port))
        error_raise(admin->ctx, E_CONNECTION_FAILURE, "it has no address for clients");
    else if (pg_client_open_at(admin->ctx, scope, admin->url, host, port, &client) == OK &&
             prepare_session(admin->ctx, client) == OK)
        put_node(admin, client, out);
    if (admin->ctx->error.status != OK) {
        strbuf_append_c(out, ",\n\"connection\": ");
        put_error(admin, out);
    }
    scope_close(scope);
}

static Status collect(Admin *admin, StrBuf *out)
{
    Status st = OK;
    PgClient *client;

    TRY(pg_client_open(admin->ctx, admin->scope, admin->url, &client));
    TRY(prepare_session(admin->ctx, client));
    strbuf_append_c(out, "{\"format\": 1");
    put_sections(admin, client, ONCE, out);
    TRY(pg_client_execute(admin->ctx, client,
                          "SELECT coalesce(max(id), 0) FROM dbaspot.nodes WHERE is_local"));
    strbuf_printf(out, ",\n\"nodes\": [{\"id\": %s", pg_client_value(client, 0, 0));
    put_node(admin, client, out);
    TRY(pg_client_execute(admin->ctx, client,
                          "SELECT id, address FROM dbaspot.nodes WHERE NOT is_local ORDER BY id"));
    for (int row = 0; row < pg_client_rows_count(client); row++) {
        strbuf_printf(out, "},\n{\"id\": %s", pg_client_value(client, row, 0));
        put_other_node(admin, pg_client_value(client, row, 1), out);
    }
    strbuf_append_c(out, "}]}\n");
done:
    return st;
}

static Status run(Admin *admin)
{
    Status st = OK;
    const char *to = "dbaspot-bundle.json";
    const Flag flags[] = {{"--url", .text = &admin->url}, {"--to", .text = &to}};
    StrBuf *bundle = scope_new(admin->scope, StrBuf);

    TRY(admin_parse(admin, flags, ARRAY_COUNT(flags), 2));
    if (!admin->words[0] || strcmp(admin->words[0], "bundle") != 0)
        return admin_misuse(admin, "the only action is bundle");
    admin->url = admin->words[1] ? admin->words[1] : admin->url;
    strbuf_init_in(bundle, admin->scope);
    TRY(collect(admin, bundle));
    if (strcmp(to, "-") == 0) {
        fputs(strbuf_c(bundle), stdout);
    } else {
        TRY(files_replace(admin->ctx, files_os(), files_absolute(admin->scope, to),
                          strbuf_str(bundle)));
        printf("wrote %s\n", to);
    }
done:
    return st;
}

int debug_main(int argc UNUSED, char **argv)
{
    return admin_run(argv, usage, run);
}
