// SPDX-License-Identifier: Apache-2.0
//
// Accessors of the state that the sessions of a node share. node/ creates and destroys that
// state. Thread-safe while the node is open.
#include "session/node_state.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/sysinfo.h"
#include "txn/replica.h"

size_t node_memory_limit(const Settings *settings)
{
    int64_t limit = settings_int(settings, SETTING_MEMORY_LIMIT);
    return limit ? (size_t)limit : (size_t)(sysinfo_memory_bytes() / 2);
}

WorkerPool *node_pool(Node *node)
{
    return node->pool;
}

Storage *node_storage(Node *node)
{
    return node->storage;
}

CatalogManager *node_catalog(Node *node)
{
    return node->catalogs;
}

const Settings *node_settings(const Node *node)
{
    return node->settings;
}

static void free_settings(void *settings)
{
    settings_free(settings);
}

static bool has_changes(const Settings *settings, const Settings *before)
{
    Scope *scope = scope_open(NULL, "settings");
    bool differs = false;
    Str name, value;

    for (SettingId id = 0; id < SETTINGS_COUNT && !differs; id++) {
        if (setting_info(id)->kind == SETTING_STRING)
            differs = !str_equal(settings_string(settings, id), settings_string(before, id));
        else
            differs =
                !str_equal(settings_show(settings, scope, id), settings_show(before, scope, id));
    }
    for (uint32_t i = 0; !differs && settings_custom_at(settings, i, &name, &value); i++)
        differs =
            !settings_custom(before, name).ptr || !str_equal(settings_custom(before, name), value);
    for (uint32_t i = 0; !differs && settings_custom_at(before, i, &name, &value); i++)
        differs = !settings_custom(settings, name).ptr;
    scope_close(scope);
    return differs;
}

void node_set_settings(Node *node, const Settings *settings)
{
    mutex_lock(&node->settings_mutex);
    if (has_changes(settings, node->settings)) {
        scope_defer(node->replaced_settings, free_settings, node->settings);
        node->settings = settings_copy(settings);
    }
    node->configured_us = clock_wall_us() - EPOCH_2000_US;
    mutex_unlock(&node->settings_mutex);
}

void node_set_control(Node *node, const NodeControl *control)
{
    node->control = *control;
    node->is_served = true;
}

void node_warn(const Node *node, const char *message)
{
    if (node->is_served && node->control.warn)
        node->control.warn(node->control.arg, message);
}

bool node_is_replica(const Node *node)
{
    return txn_manager_is_replica(atomic_load(&node->txns));
}

int64_t node_setting(Node *node, SettingId id)
{
    mutex_lock(&node->settings_mutex);
    int64_t value = setting_info(id)->kind == SETTING_BOOL ? settings_bool(node->settings, id)
                                                           : settings_int(node->settings, id);
    mutex_unlock(&node->settings_mutex);
    return value;
}

/* The Raft log gets its files after the state file exists. So a directory that has lost that file
   is a damaged member, rather than a single server that may found a cluster. */
Status node_is_cluster_member(Ctx *ctx, const char *dir, bool *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "membership");
    const char *log = scope_printf(scope, "%s/" NODE_RAFT_DIR "/log", dir);
    bool has_log = false;
    uint32_t count = 0;
    char **names;

    TRY(files_exists(ctx, files_os(), scope_printf(scope, "%s/" NODE_RAFT_STATE, dir), out));
    if (!*out)
        TRY(files_exists(ctx, files_os(), log, &has_log));
    if (has_log)
        TRY(files_list(ctx, scope, files_os(), log, &names, &count));
    *out |= count > 0;
done:
    scope_close(scope);
    return st;
}
