// SPDX-License-Identifier: Apache-2.0
//
// Stored rules reach other machines and networks, and outlive the file that they came from. So
// their `trust` grants only what the setting `auth` does (SERVER-7). See rules.h.
#include "server/login/rules.h"

#include "server/login/login.h"
#include "server/loop.h"

static const char implied_rules[] = "local all all trust\n"
                                    "host all all 127.0.0.0/8 trust\n"
                                    "host all all ::1/128 trust\n"
                                    "host all all all scram-sha-256";

static bool is_local(const struct sockaddr *address)
{
    if (address == NULL)
        return true;
    if (address->sa_family == AF_INET)
        return ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr) >> 24 == 127;
    const struct in6_addr *v6 = &((const struct sockaddr_in6 *)address)->sin6_addr;
    return IN6_IS_ADDR_LOOPBACK(v6) || (IN6_IS_ADDR_V4MAPPED(v6) && v6->s6_addr[12] == 127);
}

static HbaMethod local_method(const Config *config, Node *node)
{
    enum { AUTO, TRUST, SCRAM } auth = settings_int(config->settings, SETTING_AUTH);

    if (auth == TRUST)
        return HBA_TRUST;
    return auth == AUTO && !node_requires_passwords(node) ? HBA_OWNER : HBA_SCRAM;
}

Status rules_find(Ctx *ctx, Scope *scope, const Config *config, Node *node, const HbaClient *client,
                  HbaRule *out)
{
    Status st = OK;
    Hba *stored;

    if (config->hba) {
        *out = hba_find(config->hba, client);
        return OK;
    }
    Str text = node_stored_rules(node, scope);
    HbaRule rule = {.method = HBA_TRUST};
    if (text.ptr) {
        TRY(hba_parse(ctx, scope, text, &stored));
        rule = hba_find(stored, client);
    }
    if (rule.method == HBA_TRUST)
        rule.method = is_local(client->address) ? local_method(config, node) : HBA_SCRAM;
    *out = rule;
done:
    return st;
}

void rules_write_view(void *arg, RowWriter *writer)
{
    Server *server = arg;
    Config *config = server_config(server);
    Scope *scope = writer_scope(writer);
    Str stored = node_stored_rules(server->node, scope);
    Hba *hba;
    Ctx ctx;

    ctx_init(&ctx);
    if (config->hba)
        hba_write_rules(config->hba, HBA_TRUST, "file", writer);
    else if (hba_parse(&ctx, scope, stored.ptr ? stored : str_from(implied_rules), &hba) == OK)
        hba_write_rules(hba, local_method(config, server->node), stored.ptr ? "database" : "auth",
                        writer);
    ctx_free(&ctx);
    config_unref(config);
}

/* A file's comments may be in any encoding, but the catalog stores UTF-8. */
static Str copy_as_text(Scope *scope, Str bytes)
{
    char *text = scope_alloc(scope, bytes.len + 1);
    size_t at = 0, bad_at;

    for (size_t i = 0; i < bytes.len; i++)
        text[i] = (char)(bytes.ptr[i] ? bytes.ptr[i] : '?');
    while (!str_utf8_valid(str_make(text + at, bytes.len - at), &bad_at)) {
        at += bad_at;
        text[at] = '?';
    }
    return str_make(text, bytes.len);
}

Str rules_file_text(void *arg, Scope *scope)
{
    Config *config = server_config(arg);
    Str text = config->hba ? copy_as_text(scope, config->hba_text) : (Str){0};

    config_unref(config);
    return text;
}

Status rules_check(Ctx *ctx, Str text)
{
    Scope *scope = scope_open(NULL, "authentication rules");
    Hba *hba;
    Status st = hba_parse(ctx, scope, text, &hba);

    if (st == OK && !hba_admits_anybody(hba)) {
        st = error_raise(ctx, E_INVALID_PARAMETER_VALUE, "these authentication rules admit nobody");
        error_hint(ctx, "The first matching rule applies. To remove the stored rules, pass NULL.");
    }
    scope_close(scope);
    return st;
}
