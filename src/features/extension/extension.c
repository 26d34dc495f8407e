// SPDX-License-Identifier: Apache-2.0
//
// Lists the built-in extensions, the plugins and the packages of this node.
// See extension.h.
#include "features/extension/extension.h"

#include "catalog/external/external.h"
#include "commands/external/script.h"

#define DECLARATIONS "features/extension/extension.def"
#include "catalog/declare/prototypes.def"

static Str directory_of(const Session *session)
{
    return settings_string(node_settings(session_node(session)), SETTING_EXTENSION_DIRECTORY);
}

static void write_optional(RowWriter *writer, const char *text)
{
    if (text)
        writer_c(writer, text);
    else
        writer_null(writer);
}

/* NULL if it is not installed. */
static const char *installed_version(RowWriter *writer, const char *name)
{
    const ExtensionInfo *info = extension_find(str_from(name));
    const Object *installed = catalog_extension(writer_catalog(writer), name);

    if (info && info->preinstalled)
        return info->version;
    return installed ? property_get(installed, PROPERTY_VERSION) : NULL;
}

static Status each_package(const Session *session, Ctx *ctx, RowWriter *writer,
                           Status (*visit)(Ctx *, RowWriter *, const Package *))
{
    Status st = OK;
    Scope *scope = writer_scope(writer);
    NameList names;

    TRY(package_list(ctx, scope, directory_of(session), &names));
    for (uint32_t i = 0; i < names.count; i++) {
        Package *package;

        TRY(ctx_check_cancel(ctx));
        TRY(package_open(ctx, scope, directory_of(session), str_from(names.data[i]), &package));
        if (package)
            TRY(visit(ctx, writer, package));
    }
done:
    return st;
}

static void write_available(RowWriter *writer, const char *name, const Control *control)
{
    writer_c(writer, name);
    write_optional(writer, control->default_version);
    write_optional(writer, installed_version(writer, name));
    write_optional(writer, control->comment);
    writer_end(writer);
}

static Status write_available_package(Ctx *ctx UNUSED, RowWriter *writer, const Package *package)
{
    write_available(writer, package->name, &package->control);
    return OK;
}

static Control control_of(Scope *scope, const ExtensionInfo *info)
{
    Control control = {.default_version = info->version,
                       .comment = info->comment,
                       .schema = info->schema,
                       .superuser = true,
                       .trusted = info->trusted,
                       .relocatable = !info->preinstalled && !info->script};

    if (info->requires)
        array_push(scope, &control.requires, info->requires);
    return control;
}

Status extension_write_available(Session *session, Ctx *ctx, RowWriter *writer)
{
    const ExtensionInfo *info;

    for (uint32_t i = 0; (info = extension_at(i)); i++) {
        Control control = control_of(writer_scope(writer), info);

        write_available(writer, info->name, &control);
    }
    return each_package(session, ctx, writer, write_available_package);
}

static void write_version(RowWriter *writer, const char *name, const char *version,
                          const Control *control)
{
    const char *installed = installed_version(writer, name);
    Datum *required = scope_new_array(writer_scope(writer), Datum, control->requires.count + 1);

    writer_c(writer, name);
    writer_c(writer, version);
    writer_bool(writer, installed && strcmp(installed, version) == 0);
    writer_bool(writer, control->superuser);
    writer_bool(writer, control->trusted);
    writer_bool(writer, control->relocatable);
    write_optional(writer, control->schema);
    for (uint32_t i = 0; i < control->requires.count; i++)
        required[i] = datum_string(OID_NAME, str_from(control->requires.data[i]));
    if (control->requires.count)
        writer_array(writer, OID_NAME, required, control->requires.count);
    else
        writer_null(writer);
    write_optional(writer, control->comment);
    writer_end(writer);
}

static Status write_package_versions(Ctx *ctx, RowWriter *writer, const Package *package)
{
    Status st = OK;

    for (uint32_t i = 0; i < package->versions.count; i++) {
        const char *version = package->versions.data[i]->name;
        Control control;

        if (package_install_path(package, version).count == 0)
            continue;
        TRY(package_control(ctx, package, version, &control));
        write_version(writer, package->name, version, &control);
    }
done:
    return st;
}

Status extension_write_versions(Session *session, Ctx *ctx, RowWriter *writer)
{
    const ExtensionInfo *info;

    for (uint32_t i = 0; (info = extension_at(i)); i++) {
        Control control = control_of(writer_scope(writer), info);

        write_version(writer, info->name, info->version, &control);
    }
    return each_package(session, ctx, writer, write_package_versions);
}

static Datum path_value(Scope *scope, NameList path)
{
    StrBuf text = {0};

    if (path.count == 0)
        return datum_null(sql_type(OID_TEXT));
    for (uint32_t i = 0; i < path.count; i++)
        strbuf_printf(&text, "%s%s", i ? "--" : "", path.data[i]);
    Datum value = datum_string(OID_TEXT, str_copy(scope, strbuf_str(&text)));

    strbuf_free(&text);
    return value;
}

Status extension_update_paths(Session *session, FuncCall *call, const Datum *arg, FuncRows *out)
{
    enum { COLUMNS = 3 };
    Status st = OK;
    Scope *scope = call->state_scope;
    Str name = datum_str(&arg[0]);
    Package *package;

    if (extension_find(name)) /* it has one version */
        return OK;
    TRY(package_open(call->ctx, scope, directory_of(session), name, &package));
    if (package == NULL)
        FAIL(call->ctx, E_FEATURE_NOT_SUPPORTED, "extension \"%.*s\" is not available",
             STR_ARGS(name));
    size_t count = package->versions.count;

    out->values = scope_new_array(scope, Datum, count * count * COLUMNS + 1);
    for (size_t i = 0; i < count * count; i++) {
        const char *from = package->versions.data[i / count]->name;
        const char *to = package->versions.data[i % count]->name;

        if (from == to)
            continue;
        TRY(ctx_check_cancel(call->ctx));
        Datum *row = out->values + (size_t)out->count++ * COLUMNS;

        row[0] = datum_string(OID_TEXT, str_from(from));
        row[1] = datum_string(OID_TEXT, str_from(to));
        row[2] = path_value(scope, package_update_path(package, from, to));
    }
done:
    return st;
}

Status extension_dump_table(Session *session, FuncCall *call, const Datum *arg, Datum *out UNUSED)
{
    return script_dump_table(call->ctx, session_catalog(session), (Oid)arg[0].int64,
                             datum_str(&arg[1]));
}

static const Declaration declarations[] = {
#define DECLARATIONS "features/extension/extension.def"
#include "catalog/declare/rows.def"
};

Feature extension_feature = {.declarations = declarations};
