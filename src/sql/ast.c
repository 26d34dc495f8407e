// SPDX-License-Identifier: Apache-2.0
//
// Helpers of the syntax tree: allocation, names of kinds and command tags, reading of options, the
// names of unnamed columns. Callable from any thread; trees are only read.
#include "sql/ast.h"

#include "sql/ast_partition.h"
#include "sql/ast_routine.h"
#include "sql/deparse.h"
#include "sql/parse/call_syntax.h"
#include "sql/statement.h"
#include "types/datetime.h"

#include <errno.h>
#include <stdlib.h>

static const char *const kind_names[AST_KIND_COUNT] = {
    [AST_NONE] = "none",
#define AST_DEF(kind, structure) [kind] = #structure,
#include "sql/ast.def"
#undef AST_DEF
};

static const char *const object_words[AST_OBJ_COUNT] = {
#define AST_OBJ(type, words) [type] = words,
    AST_OBJECT_TYPES
#undef AST_OBJ
};

static const char *const drop_tags[AST_OBJ_COUNT] = {
#define AST_OBJ(type, words) [type] = "DROP " words,
    AST_OBJECT_TYPES
#undef AST_OBJ
};

static const char *const alter_tags[AST_OBJ_COUNT] = {
#define AST_OBJ(type, words) [type] = "ALTER " words,
    AST_OBJECT_TYPES
#undef AST_OBJ
};

const char *ast_kind_name(AstKind kind)
{
    ASSERT(kind < AST_KIND_COUNT);
    return kind_names[kind];
}

const char *ast_object_words(AstObjectType type)
{
    ASSERT(type < AST_OBJ_COUNT);
    return object_words[type];
}

AstNode *ast_alloc(Scope *scope, AstKind kind, int32_t location, size_t bytes)
{
    AstNode *node = scope_alloc(scope, bytes);

    node->kind = kind;
    node->location = location;
    return node;
}

AstList ast_list(Scope *scope, AstNode *const *items, uint32_t count)
{
    AstList list = {.count = count};

    if (count > 0) {
        list.items = scope_new_array(scope, AstNode *, count);
        memcpy(list.items, items, count * sizeof(AstNode *));
    }
    return list;
}

// --- options -----------------------------------------------------------------------------------

const AstOption *ast_option_find(const AstList *options, const char *name)
{
    for (uint32_t i = 0; i < options->count; i++) {
        const AstOption *option = (const AstOption *)options->items[i];
        if (str_is(option->name, name))
            return option;
    }
    return NULL;
}

static Str names_joined(Scope *scope, const AstNames *names)
{
    StrBuf buf;

    strbuf_init(&buf);
    for (uint32_t i = 0; i < names->count; i++) {
        if (i > 0)
            strbuf_append_char(&buf, '.');
        strbuf_append_str(&buf, names->items[i]);
    }
    Str joined = str_copy(scope, strbuf_str(&buf));
    strbuf_free(&buf);
    return joined;
}

static Str const_text(Scope *scope, const AstConst *value)
{
    switch (value->kind) {
    case AST_CONST_BOOL: return value->boolean ? STR("true") : STR("false");
    case AST_CONST_INT: return str_from(scope_printf(scope, "%d", value->integer));
    default: return value->text;
    }
}

Status ast_option_string(Ctx *ctx, Scope *scope, const AstOption *option, Str *out)
{
    Status st = OK;
    const AstNode *value = option->value;

    if (value == NULL)
        FAIL(ctx, E_SYNTAX, "%.*s requires a parameter", (int)option->name.len, option->name.ptr);
    switch (value->kind) {
    case AST_CONST: *out = const_text(scope, (const AstConst *)value); break;
    case AST_NAME_LIST: *out = names_joined(scope, &((const AstNameList *)value)->names); break;
    case AST_TYPE_NAME: *out = ((const AstTypeName *)value)->name.name; break;
    case AST_STAR: *out = STR("*"); break;
    default:
        FAIL(ctx, E_SYNTAX, "%.*s requires a parameter", (int)option->name.len, option->name.ptr);
    }
done:
    return st;
}

/* 1 or 0 for a word that says so, -1 for any other. */
static int word_switch(Str word)
{
    if (str_equal_nocase(word, STR("true")) || str_equal_nocase(word, STR("on")))
        return 1;
    if (str_equal_nocase(word, STR("false")) || str_equal_nocase(word, STR("off")))
        return 0;
    return -1;
}

static int const_switch(const AstConst *value)
{
    switch (value->kind) {
    case AST_CONST_BOOL: return value->boolean;
    case AST_CONST_INT: return value->integer == 0 || value->integer == 1 ? value->integer : -1;
    case AST_CONST_STRING: return word_switch(value->text);
    default: return -1;
    }
}

Status ast_option_bool(Ctx *ctx, const AstOption *option, bool *out)
{
    const AstNode *value = option->value;
    int found = -1;

    if (value == NULL)
        found = 1;
    else if (value->kind == AST_CONST)
        found = const_switch((const AstConst *)value);
    else if (value->kind == AST_TYPE_NAME)
        found = word_switch(((const AstTypeName *)value)->name.name);
    if (found < 0)
        return error_raise(ctx, E_SYNTAX, "%.*s requires a Boolean value", (int)option->name.len,
                           option->name.ptr);
    *out = found == 1;
    return OK;
}

Status ast_option_int64(Ctx *ctx, const AstOption *option, int64_t *out)
{
    Status st = OK;
    const AstConst *value = (const AstConst *)option->value;
    char digits[32];
    char *end;

    if (!ast_is(option->value, AST_CONST) ||
        (value->kind != AST_CONST_INT && value->kind != AST_CONST_FLOAT))
        FAIL(ctx, E_SYNTAX, "%.*s requires a numeric value", (int)option->name.len,
             option->name.ptr);
    if (value->kind == AST_CONST_INT) {
        *out = value->integer;
        goto done;
    }
    size_t kept = MIN(value->text.len, sizeof digits - 1);
    memcpy(digits, value->text.ptr, kept);
    digits[kept] = '\0';
    errno = 0;
    *out = strtoll(digits, &end, 10);
    if (*end != '\0')
        FAIL(ctx, E_INVALID_TEXT, "invalid input syntax for type bigint: \"%.*s\"",
             (int)value->text.len, value->text.ptr);
    if (errno == ERANGE || kept < value->text.len)
        FAIL(ctx, E_NUMERIC_OUT_OF_RANGE, "value \"%.*s\" is out of range for type bigint",
             (int)value->text.len, value->text.ptr);
done:
    return st;
}

// --- SET ---------------------------------------------------------------------------------------

/* INTERVAL '2' HOUR means two hours. An invalid text is passed on, for the setting to refuse. */
static void append_zone_interval(StrBuf *buf, const AstCast *cast)
{
    Str text = ((const AstConst *)cast->arg)->text;
    const AstList *mods = &cast->type->typmods;
    int32_t typmod;
    Interval offset;
    Ctx ctx;

    ctx_init(&ctx);
    strbuf_append_c(buf, "INTERVAL ");
    if (mods->count > 0 &&
        type_make_typmod(&ctx, OID_INTERVAL, &((const AstConst *)mods->items[0])->integer, 1,
                         &typmod) == OK &&
        interval_parse(&ctx, text, typmod, NULL, &offset) == OK) {
        strbuf_append_char(buf, '\'');
        interval_print(buf, offset, NULL);
        strbuf_append_char(buf, '\'');
    } else {
        sql_quote_literal(buf, text);
    }
    ctx_free(&ctx);
}

static void append_set_value(Scope *scope, StrBuf *buf, const AstNode *value, AstSetForm form)
{
    if (value->kind == AST_CAST) {
        append_zone_interval(buf, (const AstCast *)value);
        return;
    }
    ASSERT(value->kind == AST_CONST);
    Str text = const_text(scope, (const AstConst *)value);
    if (form == AST_SET_IDENTIFIERS && ((const AstConst *)value)->kind == AST_CONST_STRING)
        sql_quote_identifier(buf, text);
    else
        strbuf_append_str(buf, text);
}

Status ast_set_text(Ctx *ctx, Scope *scope, const AstSet *set, AstSetForm form, Str *out)
{
    Status st = OK;
    StrBuf buf;

    strbuf_init(&buf);
    if (set->values.count > 1 && form == AST_SET_SCALAR)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "SET %.*s takes only one argument", (int)set->name.len,
             set->name.ptr);
    for (uint32_t i = 0; i < set->values.count; i++) {
        if (i > 0)
            strbuf_append_c(&buf, ", ");
        append_set_value(scope, &buf, set->values.items[i], form);
    }
    *out = str_copy(scope, strbuf_str(&buf));
done:
    strbuf_free(&buf);
    return st;
}

// --- command tags ------------------------------------------------------------------------------

static const char *transaction_tag(AstTransactionKind kind)
{
    static const char *const tags[] = {
        [AST_TX_BEGIN] = "BEGIN",
        [AST_TX_START] = "START TRANSACTION",
        [AST_TX_COMMIT] = "COMMIT",
        [AST_TX_ROLLBACK] = "ROLLBACK",
        [AST_TX_SAVEPOINT] = "SAVEPOINT",
        [AST_TX_RELEASE] = "RELEASE",
        [AST_TX_ROLLBACK_TO] = "ROLLBACK",
        [AST_TX_PREPARE] = "PREPARE TRANSACTION",
        [AST_TX_COMMIT_PREPARED] = "COMMIT PREPARED",
        [AST_TX_ROLLBACK_PREPARED] = "ROLLBACK PREPARED",
    };
    return tags[kind];
}

static const char *create_table_as_tag(const AstCreateTableAs *create)
{
    if (create->select_into)
        return "SELECT INTO";
    return create->materialized_view ? "CREATE MATERIALIZED VIEW" : "CREATE TABLE AS";
}

static const char *discard_tag(AstDiscardTarget target)
{
    static const char *const tags[] = {
        [AST_DISCARD_ALL] = "DISCARD ALL",
        [AST_DISCARD_PLANS] = "DISCARD PLANS",
        [AST_DISCARD_SEQUENCES] = "DISCARD SEQUENCES",
        [AST_DISCARD_TEMP] = "DISCARD TEMP",
    };
    return tags[target];
}

static const char *rename_tag(const AstRename *rename)
{
    bool member = rename->type == AST_OBJ_COLUMN || rename->type == AST_OBJ_TABLE_CONSTRAINT;
    return alter_tags[member ? rename->relation_type : rename->type];
}

static const char *notify_tag(AstNotifyKind kind)
{
    static const char *const tags[] = {
        [AST_NOTIFY_NOTIFY] = "NOTIFY",
        [AST_NOTIFY_LISTEN] = "LISTEN",
        [AST_NOTIFY_UNLISTEN] = "UNLISTEN",
    };
    return tags[kind];
}

static const char *set_tag(AstSetKind kind)
{
    return kind == AST_SET_RESET || kind == AST_SET_RESET_ALL ? "RESET" : "SET";
}

const char *ast_command_tag(const AstNode *statement)
{
    switch (statement->kind) {
#define PLANNED(kind, structure, tag, ...) STATEMENT_CASE(kind, structure, tag)
#define DDL                                PLANNED
#define UTILITY                            PLANNED
#define PROTOCOL                           PLANNED
#include "sql/statements.def"
    default: ASSERT(statement->kind == AST_STATEMENT);
    }
    return ast_command_tag(((const AstStatement *)statement)->body);
}

// --- names of columns --------------------------------------------------------------------------

/* How sure a found name is: a cast's type yields to a column's name, any function's name stays. */
typedef enum NameStrength { NAME_NONE, NAME_WEAK, NAME_STRONG } NameStrength;

static NameStrength figure_name(const AstNode *node, Str *name);

static NameStrength strong(Str found, Str *name)
{
    *name = found;
    return NAME_STRONG;
}

static Str query_first_name(const AstSelect *query)
{
    while (query->setop != AST_SETOP_NONE)
        query = (const AstSelect *)query->args.items[0];
    if (query->values.count > 0)
        return STR("column1");
    if (query->targets.count == 0)
        return STR("?column?");
    return ast_target_name((const AstTarget *)query->targets.items[0]);
}

static NameStrength figure_sublink(const AstSublink *sublink, Str *name)
{
    switch (sublink->kind) {
    case AST_SUBLINK_EXISTS: return strong(STR("exists"), name);
    case AST_SUBLINK_ARRAY: return strong(STR("array"), name);
    case AST_SUBLINK_SCALAR:
        return strong(query_first_name((const AstSelect *)sublink->query), name);
    default: return NAME_NONE;
    }
}

static NameStrength figure_indirection(const AstIndirection *indirection, Str *name)
{
    for (uint32_t i = indirection->steps.count; i > 0; i--) {
        const AstField *field = (const AstField *)indirection->steps.items[i - 1];
        if (field->node.kind == AST_FIELD && !field->star)
            return strong(field->name, name);
    }
    return figure_name(indirection->arg, name);
}

static NameStrength figure_sql_value(AstSqlValueKind kind, Str *name)
{
    static const char *const names[] = {
        [AST_CURRENT_DATE] = "current_date",           [AST_CURRENT_TIME] = "current_time",
        [AST_CURRENT_TIMESTAMP] = "current_timestamp", [AST_LOCALTIME] = "localtime",
        [AST_LOCALTIMESTAMP] = "localtimestamp",       [AST_CURRENT_ROLE] = "current_role",
        [AST_CURRENT_USER] = "current_user",           [AST_USER] = "user",
        [AST_SESSION_USER] = "session_user",           [AST_CURRENT_CATALOG] = "current_catalog",
        [AST_CURRENT_SCHEMA] = "current_schema",
    };
    return strong(str_from(names[kind]), name);
}

/* The weak name is taken where the argument has no strong one. */
static NameStrength figure_or_weak(const AstNode *arg, Str weak, Str *name)
{
    NameStrength strength = arg ? figure_name(arg, name) : NAME_NONE;

    if (strength == NAME_STRONG)
        return strength;
    *name = weak;
    return NAME_WEAK;
}

static NameStrength figure_name(const AstNode *node, Str *name)
{
    switch (node->kind) {
    case AST_COLUMN_REF: {
        const AstNames *path = &((const AstColumnRef *)node)->path;
        return path->count > 0 ? strong(path->items[path->count - 1], name) : NAME_NONE;
    }
    case AST_INDIRECTION: return figure_indirection((const AstIndirection *)node, name);
    case AST_FUNC_CALL: {
        const AstFuncCall *call = (const AstFuncCall *)node;
        bool is_test = call->json
                           ? call->json->kind == AST_JSON_IS
                           : call->name.schema.ptr && call_syntax(call) == CALL_SYNTAX_IS_DOCUMENT;

        return is_test ? NAME_NONE : strong(call->name.name, name);
    }
    case AST_NULLIF: return strong(STR("nullif"), name);
    case AST_CAST: {
        const AstCast *cast = (const AstCast *)node;
        return figure_or_weak(cast->arg, cast->type->name.name, name);
    }
    case AST_TRY_CAST: {
        const AstTryCast *cast = (const AstTryCast *)node;
        return figure_or_weak(cast->arg, ((const AstCast *)cast->fallback)->type->name.name, name);
    }
    case AST_COLLATE: return figure_name(((const AstCollate *)node)->arg, name);
    case AST_GROUPING: return strong(STR("grouping"), name);
    case AST_SUBLINK: return figure_sublink((const AstSublink *)node, name);
    case AST_CASE: return figure_or_weak(((const AstCase *)node)->otherwise, STR("case"), name);
    case AST_ARRAY: return strong(STR("array"), name);
    case AST_ROW: return strong(STR("row"), name);
    case AST_COALESCE: return strong(STR("coalesce"), name);
    case AST_MIN_MAX:
        return strong(((const AstMinMax *)node)->least ? STR("least") : STR("greatest"), name);
    case AST_SQL_VALUE: return figure_sql_value(((const AstSqlValue *)node)->kind, name);
    default: return NAME_NONE;
    }
}

Str ast_target_name(const AstTarget *target)
{
    Str name = STR("?column?");

    if (target->name.ptr != NULL)
        return target->name;
    if (target->value->kind == AST_COLUMN_REF && ((const AstColumnRef *)target->value)->star)
        return (Str){NULL, 0};
    (void)figure_name(target->value, &name);
    return name;
}

const AstSublink *ast_naming_sublink(const AstNode *value)
{
    while (value && value->kind != AST_SUBLINK) {
        switch (value->kind) {
        case AST_INDIRECTION: value = ((const AstIndirection *)value)->arg; break;
        case AST_CAST: value = ((const AstCast *)value)->arg; break;
        case AST_TRY_CAST: value = ((const AstTryCast *)value)->arg; break;
        case AST_COLLATE: value = ((const AstCollate *)value)->arg; break;
        case AST_CASE: value = ((const AstCase *)value)->otherwise; break;
        default: return NULL;
        }
    }
    return (const AstSublink *)value;
}
