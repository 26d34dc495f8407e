// SPDX-License-Identifier: Apache-2.0
//
// SECURITY LABEL ON SCHEMA, which restores a version of a model from a dump (see
// catalog/model/model_label.h). It works through the calls behind the model functions, and so with
// their checks. See model_ddl.h.
#include "commands/model/model_ddl.h"

#include "catalog/acl.h"
#include "catalog/model/model_label.h"
#include "commands/security/admin_call.h"
#include "commands/security/security_ddl.h"
#include "os/crypto.h"
#include "sql/bind/model/bind_model.h"
#include "sql/ident.h"
#include "types/jsonb.h"

/* Leaves room for the numbers of later versions. */
#define VERSION_MAX (INT32_MAX / 2)

typedef struct Dumped {
    AstName name;
    Str quoted; /* the same, as the functions take it */
    int32_t version, current;
    Str owner, grantees, content;
} Dumped;

static bool take(Str label, const char *key, JsonKind kind, Str *out)
{
    *out = jsonb_member(label, str_from(key), &(uint32_t){0});
    return out->ptr && jsonb_kind(*out) == kind;
}

static bool take_version(Str label, const char *key, int32_t *out)
{
    int64_t number;
    Str value;

    if (!take(label, key, JSON_NUMBER, &value) || !jsonb_integer(value, &number))
        return false;
    *out = (int32_t)number;
    return number > 0 && number <= VERSION_MAX;
}

static bool read_label(Scope *scope, Str label, Dumped *out)
{
    Str name, owner, content;

    if (jsonb_kind(label) != JSON_OBJECT || jsonb_count(label) != MODEL_LABEL_KEYS ||
        !take(label, MODEL_LABEL_NAME, JSON_STRING, &name) ||
        !take(label, MODEL_LABEL_OWNER, JSON_STRING, &owner) ||
        !take(label, MODEL_LABEL_CONTENT, JSON_STRING, &content) ||
        !take(label, MODEL_LABEL_GRANTEES, JSON_ARRAY, &out->grantees) ||
        !take_version(label, MODEL_LABEL_VERSION, &out->version) ||
        !take_version(label, MODEL_LABEL_CURRENT, &out->current))
        return false;
    for (uint32_t i = 0; i < jsonb_count(out->grantees); i++) {
        if (jsonb_kind(jsonb_at(out->grantees, i)) != JSON_STRING)
            return false;
    }
    out->name.name = str_copy(scope, jsonb_string(name));
    out->owner = str_copy(scope, jsonb_string(owner));
    return out->name.name.len > 0 && out->name.name.len <= NAME_BYTES_MAX &&
           crypto_base64_decode(scope, jsonb_string(content), &out->content);
}

static Str quote_name(Scope *scope, const AstName *name)
{
    StrBuf *text = scope_new(scope, StrBuf);

    strbuf_init_in(text, scope);
    sql_quote_identifier(text, name->schema);
    strbuf_append_char(text, '.');
    sql_quote_identifier(text, name->name);
    return strbuf_str(text);
}

static Status call(Ddl *d, const AdminCall *function, const Dumped *dumped, int32_t version,
                   Str second)
{
    Str name = version
                   ? str_from(scope_printf(d->scope, "%.*s@%d", STR_ARGS(dumped->quoted), version))
                   : dumped->quoted;

    return ddl_admin_call(d, &(AstAdminCall){.function = AST_SECURITY_LABEL,
                                             .call = function,
                                             .args = {name, second},
                                             .result = &(int32_t){0}});
}

/* The content matters more than its privileges, and pg_dump's --no-owner does not reach a label. So
   a role that is missing here, or that the restoring role cannot give objects to, is skipped. */
static Status restore_privileges(Ddl *d, const Dumped *dumped)
{
    Status st = OK;
    const Role *owner = catalog_role(d->catalog, dumped->owner);

    for (uint32_t i = 0; i < jsonb_count(dumped->grantees); i++) {
        Str name = str_copy(d->scope, jsonb_string(jsonb_at(dumped->grantees, i)));
        TRY(ctx_check_cancel(d->ctx));
        if (str_is(name, "public") || catalog_role(d->catalog, name))
            TRY(call(d, &admin_call_grant_model, dumped, 0, name));
        else
            ddl_notice(d, "01000", "role \"%s\" does not exist, skipping its grant on model \"%s\"",
                       name.ptr, dumped->name.name.ptr);
    }
    if (owner && acl_has_role(d->catalog, d->bind->role, owner->object.oid))
        TRY(call(d, &admin_call_set_model_owner, dumped, 0, dumped->owner));
    else
        ddl_notice(d, "01000", "cannot make \"%s\" the owner of model \"%s\", skipping",
                   dumped->owner.ptr, dumped->name.name.ptr);
done:
    return st;
}

Status ddl_restore_model(Ddl *d, Str schema, Str label)
{
    Status st = OK;
    Dumped dumped = {.name.schema = schema};
    const Model *model;

    if (!read_label(d->scope, label, &dumped)) {
        st = error_raise(d->ctx, E_INVALID_PARAMETER_VALUE, "invalid security label");
        error_hint(d->ctx, "A schema's label is a version of a model, as pg_seclabel shows it.");
        goto done;
    }
    dumped.quoted = quote_name(d->scope, &dumped.name);
    TRY(call(d, &admin_call_restore_model, &dumped, dumped.version, dumped.content));
    TRY(model_find(d->ctx, d->scope, d->bind, &dumped.name, &model));
    if (model_version(d->catalog, d->scope, model, dumped.current))
        TRY(call(d, &admin_call_set_current_model, &dumped, dumped.current, (Str){0}));
    TRY(restore_privileges(d, &dumped));
done:
    return st;
}
