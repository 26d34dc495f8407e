// SPDX-License-Identifier: Apache-2.0
//
// An event trigger runs in the statements of every role, so only superusers create and own them.
// See event_ddl.h.
#include "commands/event/event_ddl.h"

#include "catalog/routine/event_trigger.h"
#include "commands/acl/privilege.h"
#include "commands/routine/routine_ddl.h"

#include <ctype.h>

const ClassCommands event_trigger_commands = {.types = AST_OBJ_BIT(AST_OBJ_EVENT_TRIGGER)};

typedef enum TagUse { TAG_UNKNOWN, TAG_SILENT, TAG_FIRES } TagUse;

static bool is_watched(AstObjectType type)
{
    return type != AST_OBJ_DATABASE && type != AST_OBJ_ROLE && type != AST_OBJ_TABLESPACE &&
           type != AST_OBJ_EVENT_TRIGGER;
}

/* `list` has a bar before and after each entry. */
static bool is_listed(const char *list, const char *entry)
{
    size_t length = strlen(entry);

    for (const char *at = list; length && (at = strstr(at + 1, entry));) {
        if (at[-1] == '|' && at[length] == '|')
            return true;
    }
    return false;
}

static TagUse use_of_tag(const char *tag)
{
    static const char *const verbs[] = {"CREATE ", "ALTER ", "DROP "};

    if (is_listed("|COMMENT|GRANT|REVOKE|SECURITY LABEL|SELECT INTO|CREATE TABLE AS|DROP OWNED|"
                  "REFRESH MATERIALIZED VIEW|IMPORT FOREIGN SCHEMA|ALTER DEFAULT PRIVILEGES|",
                  tag))
        return TAG_FIRES;
    for (size_t i = 0; i < ARRAY_COUNT(verbs); i++) {
        if (strncmp(tag, verbs[i], strlen(verbs[i])) != 0)
            continue;
        const char *noun = tag + strlen(verbs[i]);
        if (is_listed("|USER MAPPING|TRANSFORM|", noun))
            return TAG_FIRES;
        for (AstObjectType type = 0; type < AST_OBJ_COUNT; type++) {
            if (strcmp(noun, ast_object_words(type)) == 0)
                return is_watched(type) ? TAG_FIRES : TAG_SILENT;
        }
    }
    return TAG_UNKNOWN;
}

bool ddl_fires_events(const AstNode *statement)
{
    if (statement->kind == AST_GRANT)
        return is_watched(((const AstGrant *)statement)->type);
    if (statement->kind == AST_COMMENT)
        return is_watched(((const AstComment *)statement)->type);
    return use_of_tag(ast_command_tag(statement)) == TAG_FIRES;
}

static Status set_tags(Ddl *d, const AstNames *names, EventTrigger *trigger)
{
    Status st = OK;
    Str *tags = scope_new_array(d->scope, Str, names->count + 1);

    for (uint32_t i = 0; i < names->count; i++) {
        char *tag = str_to_c(d->scope, names->items[i]);
        for (char *at = tag; *at; at++)
            *at = (char)toupper((unsigned char)*at);
        TagUse use = use_of_tag(tag);
        if (use == TAG_UNKNOWN)
            FAIL(d->ctx, E_SYNTAX,
                 "filter value \"%.*s\" not recognized for filter variable \"tag\"",
                 STR_ARGS(names->items[i]));
        if (use == TAG_SILENT ||
            (trigger->event == DDL_TABLE_REWRITE &&
             !is_listed("|ALTER TABLE|ALTER TYPE|ALTER MATERIALIZED VIEW|", tag)))
            FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "event triggers are not supported for %s", tag);
        tags[i] = str_from(tag);
    }
    trigger->tags = tags;
    trigger->tags_count = names->count;
done:
    return st;
}

static Status create(Ddl *d, const AstEventTrigger *ast)
{
    Status st = OK;
    EventTrigger trigger = {.mode = TRIGGER_ON_ORIGIN};
    SupportFunction function;

    if (!ddl_current_role(d)->superuser)
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied to create event trigger \"%.*s\"",
             STR_ARGS(ast->name));
    while (trigger.event < DDL_EVENTS_COUNT && !str_is(ast->event, ddl_event_name(trigger.event)))
        trigger.event++;
    if (str_is(ast->event, "login"))
        return ddl_unsupported(d, -1, scope_printf(d->scope, "the event %s is", ast->event.ptr),
                               NULL);
    if (trigger.event == DDL_EVENTS_COUNT)
        FAIL(d->ctx, E_SYNTAX, "unrecognized event name \"%.*s\"", STR_ARGS(ast->event));
    TRY(set_tags(d, &ast->tags, &trigger));
    trigger.head.object = ddl_new_object(d, OBJECT_EVENT_TRIGGER, 0, ast->name);
    TRY(ddl_find_support(d, &ast->function, &(OidList){0}, &trigger.head, &function));
    if (function.result != OID_EVENT_TRIGGER)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "function %s must return type event_trigger",
             ddl_written_name(d, &ast->function));
    trigger.function = function.oid;
    TRY(ddl_class_put(d, &trigger.head));
done:
    return st;
}

Status ddl_event_trigger(Ddl *d, const AstEventTrigger *ast)
{
    Status st = OK;
    const Object *old;

    if (ast->mode == 0)
        return create(d, ast);
    TRY(ddl_class_open(d, AST_OBJ_EVENT_TRIGGER, &(AstObject){.name.name = ast->name}, &old));
    EventTrigger trigger = *(const EventTrigger *)old;
    trigger.mode = (TriggerMode)ast->mode;
    TRY(ddl_class_put(d, &trigger.head));
done:
    return st;
}
