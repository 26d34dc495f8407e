// SPDX-License-Identifier: Apache-2.0
//
// See predefined_roles.h. What each role permits is decided where the privilege is checked.
// Any thread.
#include "catalog/predefined_roles.h"

#include "catalog/catalog.h"

#define ROLE(oid_, name_)                             \
    .object = {.kind = OBJECT_ROLE,                   \
               .oid = (oid_),                         \
               .owner = OID_ROLE_POSTGRES,            \
               .name = {(name_), sizeof(name_) - 1}}, \
    .inherit = true, .connection_limit = -1

static const Membership monitor[] = {
    {.role = ROLE_READ_ALL_SETTINGS, .grantor = OID_ROLE_POSTGRES},
    {.role = ROLE_READ_ALL_STATS, .grantor = OID_ROLE_POSTGRES},
    {.role = ROLE_STAT_SCAN_TABLES, .grantor = OID_ROLE_POSTGRES},
};

static const Role roles[] = {
    {ROLE(ROLE_MONITOR, "pg_monitor"), .memberships = monitor,
     .memberships_count = ARRAY_COUNT(monitor)},
    {ROLE(ROLE_READ_ALL_SETTINGS, "pg_read_all_settings")},
    {ROLE(ROLE_READ_ALL_STATS, "pg_read_all_stats")},
    {ROLE(ROLE_STAT_SCAN_TABLES, "pg_stat_scan_tables")},
    {ROLE(ROLE_SIGNAL_BACKEND, "pg_signal_backend")},
    {ROLE(ROLE_CHECKPOINT, "pg_checkpoint")},
    {ROLE(ROLE_READ_SERVER_FILES, "pg_read_server_files")},
    {ROLE(ROLE_WRITE_SERVER_FILES, "pg_write_server_files")},
    {ROLE(ROLE_EXECUTE_SERVER_PROGRAM, "pg_execute_server_program")},
    {ROLE(ROLE_DATABASE_OWNER, "pg_database_owner")},
    {ROLE(ROLE_READ_ALL_DATA, "pg_read_all_data")},
    {ROLE(ROLE_WRITE_ALL_DATA, "pg_write_all_data")},
    {ROLE(ROLE_MAINTAIN, "pg_maintain")},
};

const Object *predefined_role_at(uint32_t index)
{
    return index < ARRAY_COUNT(roles) ? &roles[index].object : NULL;
}

const Object *predefined_role_by_oid(Oid oid)
{
    for (size_t i = 0; i < ARRAY_COUNT(roles); i++) {
        if (roles[i].object.oid == oid)
            return &roles[i].object;
    }
    return NULL;
}

const Object *predefined_role_by_name(Str name)
{
    for (size_t i = 0; i < ARRAY_COUNT(roles); i++) {
        if (str_equal(roles[i].object.name, name))
            return &roles[i].object;
    }
    return NULL;
}
