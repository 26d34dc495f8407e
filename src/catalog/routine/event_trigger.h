// SPDX-License-Identifier: Apache-2.0
//
// Event triggers: functions that run before and after the DDL statements of a database.
// Plain immutable data; any thread.
#ifndef DBASPOT_CATALOG_ROUTINE_EVENT_TRIGGER_H
#define DBASPOT_CATALOG_ROUTINE_EVENT_TRIGGER_H

#include "catalog/routine/routine.h"

/* The numbers are stored. */
typedef enum DdlEvent {
    DDL_COMMAND_START,
    DDL_COMMAND_END,
    DDL_SQL_DROP,
    DDL_TABLE_REWRITE,
    DDL_EVENTS_COUNT
} DdlEvent;

typedef struct EventTrigger {
    ClassObject head;
    DdlEvent event;
    Oid function;
    TriggerMode mode;
    uint32_t tags_count; /* 0: it fires for every command */
    const Str *tags;     /* in upper case */
} EventTrigger;

/* What the function of an event trigger is called for. */
typedef struct EventFiring {
    DdlEvent event;
    const char *tag;
    const struct DdlLog *log; /* commands/event/ddl_log.h */
    Oid table;                /* for DDL_TABLE_REWRITE, with its RewriteReason bits */
    int32_t reasons;
} EventFiring;

const char *ddl_event_name(DdlEvent event);
/* Those of the database that name the event and the command, enabled or not, ordered by name. */
ClassObjects catalog_event_triggers(const Catalog *catalog, Scope *scope, DdlEvent event,
                                    const char *tag);

#endif
