// SPDX-License-Identifier: Apache-2.0
//
// See session_usage.h. The view has a row for each database, and for each table and index of the
// current one.
#include "session/monitor/session_usage.h"

#include "catalog/system_views.h"
#include "catalog/view_keys.h"
#include "session/session_int.h"

void session_usage_flush(SessionUsage *usage)
{
    usage_add(&usage->counters, usage->index, USAGE_INDEX_SCANS, usage->reads);
    usage_add(&usage->counters, usage->index, USAGE_INDEX_ROWS, usage->rows);
    usage->reads = usage->rows = 0;
}

void session_usage_end(SessionUsage *usage, bool committed)
{
    usage_end_transaction(&usage->counters, committed, usage->index, usage->reads, usage->rows);
    usage->reads = usage->rows = 0;
}

typedef struct UsageWalk {
    UsageStats *stats;
    RowWriter *writer;
} UsageWalk;

static bool write_object(void *arg, const Object *object)
{
    const UsageWalk *walk = arg;
    uint64_t counters[USAGE_COUNTERS];

    usage_read(walk->stats, object->oid, counters);
    writer_int(walk->writer, object->oid);
    for (UsageCounter counter = 0; counter < USAGE_COUNTERS; counter++) {
        if (counter >= USAGE_LAST_VACUUM && counters[counter] == 0)
            writer_null(walk->writer);
        else
            writer_int(walk->writer, (int64_t)counters[counter]);
    }
    writer_end(walk->writer);
    return true;
}

Status session_usage_write(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    UsageWalk walk = {session->node->usage, writer};

    view_each(writer, OBJECT_DATABASE, write_object, &walk);
    view_each(writer, OBJECT_TABLE, write_object, &walk);
    view_each(writer, OBJECT_INDEX, write_object, &walk);
    return OK;
}
