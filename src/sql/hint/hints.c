// SPDX-License-Identifier: Apache-2.0
//
// Finds and parses a statement's hints. As with pg_hint_plan, a mistake in them never fails the
// statement. See hints.h.
#include "sql/hint/hints.h"

#include "catalog/external/external.h"
#include "sql/text_hash.h"

#define NAMES_MAX 64 /* of one hint */
#define HINTS_MAX 256
#define BLANKS    " \t\r\n\f"

const MethodSetting method_settings[] = {{PLANNER_SEQ_SCAN, SETTING_ENABLE_SEQSCAN},
                                         {PLANNER_INDEX_SCAN, SETTING_ENABLE_INDEXSCAN},
                                         {PLANNER_HASH_JOIN, SETTING_ENABLE_HASHJOIN},
                                         {PLANNER_NESTED_LOOP, SETTING_ENABLE_NESTLOOP},
                                         {PLANNER_PRUNING, SETTING_ENABLE_PARTITION_PRUNING},
                                         {PLANNER_HINTS, SETTING_ENABLE_HINT},
                                         {0}};

/* A hint for a method disables its rival. */
static const struct {
    const char *name;
    HintKind kind;
    uint32_t disabled;
} known_hints[] = {
    {"SeqScan", HINT_SCAN, PLANNER_INDEX_SCAN},   {"NoIndexScan", HINT_SCAN, PLANNER_INDEX_SCAN},
    {"IndexScan", HINT_SCAN, PLANNER_SEQ_SCAN},   {"IndexOnlyScan", HINT_SCAN, PLANNER_SEQ_SCAN},
    {"BitmapScan", HINT_SCAN, PLANNER_SEQ_SCAN},  {"NoSeqScan", HINT_SCAN, PLANNER_SEQ_SCAN},
    {"HashJoin", HINT_JOIN, PLANNER_NESTED_LOOP}, {"NoNestLoop", HINT_JOIN, PLANNER_NESTED_LOOP},
    {"NestLoop", HINT_JOIN, PLANNER_HASH_JOIN},   {"NoHashJoin", HINT_JOIN, PLANNER_HASH_JOIN}};

typedef struct Parser {
    Scope *scope;
    Str rest;
    Hints *hints;
    ARRAY(Str) names;   /* of the hint at hand */
    ARRAY(Hint) groups; /* its inner parentheses */
} Parser;

// --- parsing ------------------------------------------------------------------------------------

static bool starts_with_any(Str text, const char *characters)
{
    return text.len && text.ptr[0] && strchr(characters, text.ptr[0]);
}

static void skip(Str *text, size_t bytes)
{
    *text = str_make(text->ptr + bytes, text->len - bytes);
}

static void skip_blanks(Str *text)
{
    while (starts_with_any(*text, BLANKS))
        skip(text, 1);
}

static bool take_mark(Str *text, const char *mark)
{
    skip_blanks(text);
    if (!starts_with_any(*text, mark))
        return false;
    skip(text, 1);
    return true;
}

static Str take_word(Str *text)
{
    skip_blanks(text);
    Str start = *text;

    while (text->len && !starts_with_any(*text, BLANKS "()\""))
        skip(text, 1);
    return str_make(start.ptr, start.len - text->len);
}

/* Names keep their case, with or without quotes. Empty if there is none. */
static Str take_name(Parser *p)
{
    if (!take_mark(&p->rest, "\""))
        return take_word(&p->rest);
    char *name = scope_alloc(p->scope, NAME_BYTES_MAX);

    for (size_t length = 0; p->rest.len; skip(&p->rest, 1)) {
        if (p->rest.ptr[0] == '"') {
            skip(&p->rest, 1);
            if (!starts_with_any(p->rest, "\""))
                return str_make(name, length);
        }
        if (length < NAME_BYTES_MAX)
            name[length++] = p->rest.ptr[0];
    }
    return STR("");
}

/* Up to the parenthesis that closes the list. */
static bool take_names(Parser *p, uint32_t depth)
{
    while (!take_mark(&p->rest, ")")) {
        uint32_t first = p->names.count;

        if (first == NAMES_MAX || depth == NAMES_MAX || p->groups.count > NAMES_MAX)
            return false;
        if (!take_mark(&p->rest, "(")) {
            Str name = take_name(p);

            if (name.len == 0)
                return false;
            array_push(p->scope, &p->names, name);
            continue;
        }
        if (!take_names(p, depth + 1) || p->names.count == first)
            return false;
        array_push(p->scope, &p->groups,
                   (Hint){HINT_FIRST, 0, p->names.data + first, p->names.count - first});
    }
    return true;
}

static void add_setting(const Parser *p)
{
    static const SettingInfo truth = {.choices = "off|on|false|true|no|yes|0|1"};
    int value = setting_find_choice(&truth, p->names.data[1]);

    for (const MethodSetting *row = method_settings; row->method && value >= 0; row++) {
        if (row->setting != setting_find(p->names.data[0]))
            continue;
        if (value % 2)
            p->hints->enabled |= row->method;
        else
            p->hints->disabled |= row->method;
    }
}

/* Leading(a b c) joins in that order, and Leading(((a b) (c d))) as its parentheses say. */
static void add_order(Parser *p)
{
    for (uint32_t i = 0; i < p->groups.count; i++)
        array_push(p->scope, &p->hints->list, p->groups.data[i]);
    for (uint32_t count = 2; p->groups.count == 0 && count <= p->names.count; count++)
        array_push(p->scope, &p->hints->list, (Hint){HINT_FIRST, 0, p->names.data, count});
}

static void add_hint(Parser *p, Str keyword)
{
    if (str_equal_nocase(keyword, STR("Leading")))
        add_order(p);
    if (str_equal_nocase(keyword, STR("Set")) && p->names.count == 2)
        add_setting(p);
    for (size_t i = 0; i < ARRAY_COUNT(known_hints) && p->names.count; i++) {
        if (str_equal_nocase(keyword, str_from(known_hints[i].name)))
            array_push(p->scope, &p->hints->list,
                       (Hint){known_hints[i].kind, known_hints[i].disabled, p->names.data,
                              p->names.count});
    }
}

const Hints *hints_parse(Scope *scope, Str text)
{
    Hints *hints = scope_new(scope, Hints);

    for (uint32_t count = 0; skip_blanks(&text), text.len; count++) {
        Str keyword = take_word(&text);
        Parser p = {.scope = scope, .rest = text, .hints = hints};

        if (count == HINTS_MAX || !keyword.len || !take_mark(&p.rest, "(") || !take_names(&p, 0))
            return NULL;
        add_hint(&p, keyword);
        text = p.rest;
    }
    return hints;
}

// --- finding ------------------------------------------------------------------------------------

/* The first comment, if it begins with a plus and only words precede it. */
static Str comment_of(Str text)
{
    while (text.len &&
           (starts_with_any(text, BLANKS "_,()") || (text.ptr[0] >= '0' && text.ptr[0] <= '9') ||
            ((text.ptr[0] | 0x20) >= 'a' && (text.ptr[0] | 0x20) <= 'z')))
        skip(&text, 1);
    if (text.len < 3 || memcmp(text.ptr, "/*+", 3) != 0)
        return (Str){0};
    skip(&text, 3);
    for (size_t i = 0; i + 1 < text.len; i++) {
        if (memcmp(text.ptr + i, "*/", 2) == 0)
            return str_make(text.ptr, i);
    }
    return (Str){0};
}

/* A statement of a script starts at its first word. Extends it by a comment right before that. */
static Str with_leading_comment(Str script, Str statement)
{
    Str before = str_trim(str_make(script.ptr, (size_t)(statement.ptr - script.ptr)));
    size_t at = before.len - 2;

    if (before.len < 4 || memcmp(before.ptr + at, "*/", 2) != 0)
        return statement;
    while (at > 0 && memcmp(before.ptr + at, "/*", 2) != 0)
        at--;
    return str_make(before.ptr + at, (size_t)(statement.ptr + statement.len - before.ptr) - at);
}

static bool take_keyword(Str *text, const char *keyword)
{
    Str rest = *text;

    if (!str_equal_nocase(take_word(&rest), str_from(keyword)))
        return false;
    *text = rest;
    return true;
}

/* EXPLAIN shows the plan that its statement would get. */
static Str without_explain(Str text)
{
    if (!take_keyword(&text, "explain"))
        return text;
    if (take_mark(&text, "(")) {
        while (text.len && !take_mark(&text, ")"))
            skip(&text, MIN(text.len, (size_t)1));
        return text;
    }
    take_keyword(&text, "analyze");
    take_keyword(&text, "verbose");
    return text;
}

static Str attached_hints(Ctx *ctx, Scope *scope, const SessionInfo *session, Str statement)
{
    unsigned long long id = sql_text_hash(without_explain(statement));
    Str name = str_from(scope_printf(scope, HINT_SETTING_PREFIX "%llx", id)), value;
    bool found;
    Status st =
        session->hooks->setting_get(session->session, ctx, scope, name, true, &value, &found);

    ASSERT(st == OK); /* anybody may read a custom setting */
    return found ? value : (Str){0};
}

const BindEnv *hints_apply(Ctx *ctx, Scope *scope, const BindEnv *env)
{
    if ((env->planner.disabled & PLANNER_HINTS) || !env->session || !env->session->hooks ||
        env->text.len == 0 || !catalog_extension(env->catalog, "pg_hint_plan"))
        return env;
    uintptr_t offset = (uintptr_t)env->running.ptr - (uintptr_t)env->text.ptr;
    Str statement = offset < env->text.len ? env->running : env->text;
    Str text = attached_hints(ctx, scope, env->session, statement);

    if (text.len == 0)
        text = comment_of(with_leading_comment(env->text, statement));
    if (text.len == 0)
        text = comment_of(statement);
    const Hints *hints = hints_parse(scope, text);

    if (hints == NULL || (!hints->list.count && !hints->enabled && !hints->disabled))
        return env;
    BindEnv *hinted = scope_new(scope, BindEnv);

    *hinted = *env;
    hinted->planner.hints = hints;
    hinted->planner.disabled = (env->planner.disabled & ~hints->enabled) | hints->disabled;
    return hinted;
}
