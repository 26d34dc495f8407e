// SPDX-License-Identifier: Apache-2.0
//
// The registry of plugins: a list that only grows, and is read without a lock. A definition is
// validated in full before it is published.
#include "base/array.h"
#include "base/map.h"
#include "func/extension/plugin_int.h"
#include "os/host.h"

typedef ARRAY(const void *) Overloads;

typedef struct Plugin {
    struct Plugin *next;
    Scope *scope;
    const dbaspot_plugin *definition;
    ExtensionInfo info;
    StrMap *by_name[2]; /* Overloads of functions, and of aggregates */
} Plugin;

static _Atomic(Plugin *) plugins;

const ExtensionInfo *plugin_at(uint32_t at)
{
    const Plugin *plugin = plugins;

    for (; plugin && at > 0; at--)
        plugin = plugin->next;
    return plugin ? &plugin->info : NULL;
}

const void *const *plugin_overloads(Str name, bool aggregates, uint32_t *count)
{
    const Overloads *found = NULL;

    for (const Plugin *plugin = plugins; plugin && !found; plugin = plugin->next)
        found = strmap_get(plugin->by_name[aggregates], name);
    *count = found ? found->count : 0;
    return found ? found->data : NULL;
}

static Str take_until(Str *list, char separator)
{
    const char *end = memchr(list->ptr, separator, list->len);
    Str item = {list->ptr, end ? (size_t)(end - list->ptr) : list->len};

    *list = str_trim(
        str_make(item.ptr + item.len + (end != NULL), list->len - item.len - (end != NULL)));
    return str_trim(item);
}

/* Reads "type, type", or with `names` "name type, name type". */
static bool parse_types(const char *text, uint32_t max, StrBuf *names, Oid *out, uint32_t *count)
{
    for (Str list = str_from(text); list.len;) {
        Str item = take_until(&list, ',');
        if (names) {
            strbuf_append_c(names, *count ? "," : "");
            strbuf_append_str(names, take_until(&item, ' '));
        }
        Oid oid = type_by_name(item) ? type_by_name(item)->oid : OID_INVALID;
        if (*count == max || (oid != OID_BOOL && oid != OID_INT4 && oid != OID_INT8 &&
                              oid != OID_FLOAT8 && oid != OID_TEXT && oid != OID_BYTEA))
            return false;
        out[(*count)++] = oid;
    }
    return true;
}

/* Returns what is wrong with it, or NULL. */
static const char *add_function(Plugin *plugin, const dbaspot_function *f)
{
    PluginFunction *self = scope_new(plugin->scope, PluginFunction);
    StrBuf *names = scope_new(plugin->scope, StrBuf);
    bool is_aggregate = f->step != NULL;
    Str name = str_from(f->name);
    uint32_t count;

    strbuf_init_in(names, plugin->scope);
    if (name.len == 0 || func_overloads(name, &count) || agg_overloads(name, &count) ||
        window_overloads(name, &count) || strmap_get(plugin->by_name[!is_aggregate], name))
        return "its name is missing or taken";
    if ((f->scalar != NULL) + is_aggregate + (f->next != NULL) != 1 ||
        (is_aggregate && !(f->merge && f->finish)))
        return "it needs scalar, or step, merge and finish, or next";
    if (f->state_bytes > DBASPOT_PLUGIN_STATE_MAX)
        return "its state is too large";
    if (!parse_types(f->arguments, is_aggregate ? ARRAY_COUNT(self->agg.args) : FUNC_ARGS_MAX, NULL,
                     self->args, &self->args_count))
        return "it has too many arguments, or one of an unsupported type";
    if (!parse_types(f->result, f->next ? PLUGIN_COLUMNS_MAX : 1, f->next ? names : NULL,
                     self->columns, &self->columns_count) ||
        self->columns_count == 0)
        return "its result is malformed, or of an unsupported type";
    self->definition = f;
    self->column_names = f->next ? strbuf_c(names) : NULL;
    plugin_function_link(self, plugin->info.name);
    Overloads *overloads = strmap_get(plugin->by_name[is_aggregate], name);
    if (overloads == NULL)
        strmap_put(plugin->by_name[is_aggregate], name,
                   overloads = scope_new(plugin->scope, Overloads));
    array_push(plugin->scope, overloads, self);
    return NULL;
}

static Status build(Ctx *ctx, Plugin *plugin)
{
    Status st = OK;
    const dbaspot_plugin *p = plugin->definition;

    if (p == NULL || p->abi != DBASPOT_PLUGIN_ABI)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "the plugin has ABI version %d, but this release supports %d", p ? p->abi : 0,
             DBASPOT_PLUGIN_ABI);
    if (p->name == NULL || p->version == NULL || (p->functions_count && p->functions == NULL))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "a plugin needs a name, a version and its functions");
    if (extension_find(str_from(p->name)))
        FAIL(ctx, E_DUPLICATE_OBJECT, "another extension is named \"%s\"", p->name);
    plugin->info = (ExtensionInfo){
        .name = p->name, .version = p->version, .comment = p->comment ? p->comment : ""};
    for (size_t i = 0; i < p->functions_count; i++) {
        const char *problem = add_function(plugin, &p->functions[i]);
        if (problem)
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "function %zu of plugin \"%s\": %s", i + 1,
                 p->name, problem);
    }
done:
    return st;
}

Status plugin_register(Ctx *ctx, const dbaspot_plugin *definition)
{
    for (;;) { /* again if another thread has registered one meanwhile */
        Plugin *head = plugins;
        for (const Plugin *other = head; other; other = other->next) {
            if (other->definition == definition)
                return OK;
        }
        Scope *scope = scope_open(NULL, "plugin");
        Plugin *plugin = scope_new(scope, Plugin);
        *plugin = (Plugin){.next = head,
                           .scope = scope,
                           .definition = definition,
                           .by_name = {strmap_new(scope), strmap_new(scope)}};
        Status st = build(ctx, plugin);
        if (st == OK && atomic_compare_exchange_strong(&plugins, &head, plugin))
            return OK;
        scope_close(scope);
        if (st != OK && head == plugins)
            return st;
        error_clear(ctx);
    }
}

Status plugins_load(Ctx *ctx, Str paths)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "plugin paths");
    const dbaspot_plugin *(*entry)(void);

    while (paths.len) {
        const char *path = str_to_c(scope, take_until(&paths, ','));
        if (!host_load_function(path, "dbaspot_plugin_entry", &entry))
            FAIL(ctx, E_CONFIG_FILE, "could not load plugin \"%s\": %s", path, host_load_error());
        TRY(plugin_register(ctx, entry()));
    }
done:
    scope_close(scope);
    return st;
}
