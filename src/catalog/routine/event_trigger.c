// SPDX-License-Identifier: Apache-2.0
//
// The class of event triggers, and pg_event_trigger.
// See event_trigger.h.
#include "catalog/routine/event_trigger.h"

#include "catalog/view_int.h"
#include "catalog/view_keys.h"

#include <stdlib.h>

static const ClassField fields[] = {
    CLASS_NUMBER(EventTrigger, event),
    CLASS_FIELD(EventTrigger, function),
    CLASS_NUMBER(EventTrigger, mode),
    CLASS_ARRAY(EventTrigger, tags, class_str_element),
    {0},
};

const ObjectClass event_trigger_class = {
    .noun = "event trigger", .catalog = 3466, .bytes = sizeof(EventTrigger), .fields = fields};

const char *ddl_event_name(DdlEvent event)
{
    static const char *const names[DDL_EVENTS_COUNT] = {"ddl_command_start", "ddl_command_end",
                                                        "sql_drop", "table_rewrite"};

    ASSERT(event < DDL_EVENTS_COUNT);
    return names[event];
}

typedef struct Search {
    Scope *scope;
    DdlEvent event;
    const char *tag;
    ClassObjects found;
} Search;

static bool add_matching(void *arg, const Object *object)
{
    Search *search = arg;
    const EventTrigger *trigger = (const EventTrigger *)object;
    bool has_tag = trigger->tags_count == 0;

    for (uint32_t i = 0; i < trigger->tags_count; i++)
        has_tag |= str_is(trigger->tags[i], search->tag);
    if (has_tag && trigger->event == search->event)
        array_push(search->scope, &search->found, &trigger->head);
    return true;
}

static int compare_names(const void *a, const void *b)
{
    return str_compare((*(const ClassObject *const *)a)->object.name,
                       (*(const ClassObject *const *)b)->object.name);
}

ClassObjects catalog_event_triggers(const Catalog *catalog, Scope *scope, DdlEvent event,
                                    const char *tag)
{
    Search search = {scope, event, tag, {0}};

    catalog_each(catalog, OBJECT_EVENT_TRIGGER, add_matching, &search);
    if (search.found.count > 1)
        qsort((void *)search.found.data, search.found.count, sizeof(const ClassObject *),
              compare_names);
    return search.found;
}

static bool write_trigger(void *w, const Object *object)
{
    const EventTrigger *trigger = (const EventTrigger *)object;
    Datum *tags = scope_new_array(writer_scope(w), Datum, trigger->tags_count + 1);

    for (uint32_t i = 0; i < trigger->tags_count; i++)
        tags[i] = datum_string(OID_TEXT, trigger->tags[i]);
    writer_int(w, object->oid);
    writer_text(w, object->name);
    writer_c(w, ddl_event_name(trigger->event));
    writer_int(w, object->owner);
    writer_int(w, trigger->function);
    writer_text(w, (Str){&(char){(char)trigger->mode}, 1});
    if (trigger->tags_count)
        writer_array(w, OID_TEXT, tags, trigger->tags_count);
    else
        writer_null(w);
    writer_end(w);
    return true;
}

Status view_pg_event_trigger(Ctx *ctx, RowWriter *writer, const Catalog *catalog UNUSED)
{
    view_each(writer, OBJECT_EVENT_TRIGGER, write_trigger, writer);
    return ctx->error.status;
}
