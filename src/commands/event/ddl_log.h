// SPDX-License-Identifier: Apache-2.0
//
// What one DDL statement has made, changed and dropped, as event triggers read it. It is kept only
// if a trigger fires after the statement. One thread.
#ifndef DBASPOT_COMMANDS_EVENT_DDL_LOG_H
#define DBASPOT_COMMANDS_EVENT_DDL_LOG_H

#include "base/array.h"
#include "commands/ddl.h"

/* An object as pg_identify_object and pg_identify_object_as_address name it. Texts may be NULL. */
typedef struct LoggedObject {
    Oid class, oid; /* 0 for GRANT and its like */
    int32_t column;
    const char *tag; /* of a command */
    const char *type, *schema, *name, *identity;
    ARRAY(Str) names, args;
    bool is_temporary;
    bool is_original; /* of a drop: the statement has named it */
    bool is_normal;   /* it went by CASCADE */
} LoggedObject;
typedef ARRAY(LoggedObject) LoggedObjects;

/* Bits, as pg_event_trigger_table_rewrite_reason() gives them. */
typedef enum RewriteReason { REWRITE_NEW_COLUMN = 2, REWRITE_NEW_TYPE = 4 } RewriteReason;

/* Starts zeroed, but for its callback. */
typedef struct DdlLog {
    /* Called while the table has its old definition and rows. */
    Status (*before_rewrite)(struct DdlLog *log, Oid table, int32_t reasons);
    LoggedObjects commands, dropped;
    ARRAY(Oid) created;
    Oid changed; /* what an ALTER or the like is about */
} DdlLog;

struct Ddl;

/* Each of these does nothing unless DdlEnv.log is set. */
void ddl_log_start(struct Ddl *d);
/* Before a change of the catalog. */
void ddl_log_change(struct Ddl *d, const Object *before, const Object *after);
/* Before any of the objects that go together is removed. */
void ddl_log_drop(struct Ddl *d, const Object *object, bool is_original, bool is_normal);
void ddl_log_finish(struct Ddl *d);

#endif
