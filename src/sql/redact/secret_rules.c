// SPDX-License-Identifier: Apache-2.0
//
// Each rule pairs a sensitive name with the expression that gives or tests its value, and marks the
// strings of that expression. Names are taken as written. See secret_rules.h.
#include "sql/redact/secret_rules.h"

#include "sql/ast_routine.h"
#include "sql/ast_walk.h"

#define ALL_COLUMNS  UINT32_MAX
#define UNLISTED_MAX 64

typedef enum ArgumentRule {
    ARGUMENTS_PAIRS,  /* a key names the argument after it */
    ARGUMENTS_JOINED, /* they are concatenated */
    ARGUMENTS_FORMAT, /* the first has a specifier for each of the others */
    ARGUMENTS_CYPHER, /* the second is a query */
} ArgumentRule;

static const struct {
    const char *function;
    ArgumentRule rule;
} argument_rules[] = {
    {"set_config", ARGUMENTS_PAIRS},        {"hstore", ARGUMENTS_PAIRS},
    {"jsonb_set", ARGUMENTS_PAIRS},         {"jsonb_insert", ARGUMENTS_PAIRS},
    {"json_build_object", ARGUMENTS_PAIRS}, {"jsonb_build_object", ARGUMENTS_PAIRS},
    {"concat", ARGUMENTS_JOINED},           {"concat_ws", ARGUMENTS_JOINED},
    {"format", ARGUMENTS_FORMAT},           {"cypher", ARGUMENTS_CYPHER},
};

SecretRules secret_rules_new(Scope *scope, const RedactOptions *options)
{
    return (SecretRules){
        scope, options, u64map_new(scope), strmap_new(scope), u64map_new(scope), u64map_new(scope)};
}

// --- marking ------------------------------------------------------------------------------------

/* Empty unless the node is a string, with or without a cast. */
static Str string_of(const AstNode *node)
{
    if (ast_is(node, AST_CAST))
        node = ((const AstCast *)node)->arg;
    else if (ast_is(node, AST_TRY_CAST))
        node = ((const AstTryCast *)node)->arg;
    return ast_is_string(node) ? ((const AstConst *)node)->text : (Str){0};
}

static void mark(SecretRules *self, int32_t location, Str value, MarkKind kind)
{
    Mark *found = location < 0 ? strmap_get(self->by_value, value)
                               : u64map_get(self->by_location, (uint64_t)location);

    if (found && found->kind == MARK_SECRET)
        return;
    found = scope_new(self->scope, Mark);
    *found = (Mark){kind, value};
    if (location < 0)
        strmap_put(self->by_value, value, found);
    else
        u64map_put(self->by_location, (uint64_t)location, found);
}

static void mark_code(SecretRules *self, const AstNode *node, MarkKind kind)
{
    if (ast_is_string(node))
        mark(self, node->location, string_of(node), kind);
}

static bool hide_node(void *arg, AstNode **node)
{
    SecretRules *self = arg;

    if (u64map_get(self->hidden, (uintptr_t)*node))
        return false;
    u64map_put(self->hidden, (uintptr_t)*node, *node);
    if (ast_is_string(*node))
        mark(self, (*node)->location, string_of(*node), MARK_SECRET);
    return true;
}

static void hide(SecretRules *self, AstNode *node)
{
    ast_walk(&node, hide_node, self);
}

static void hide_list(SecretRules *self, const AstList *list)
{
    for (uint32_t i = 0; i < list->count; i++)
        hide(self, list->items[i]);
}

static void hide_item(SecretRules *self, const AstList *list, uint32_t column)
{
    if (column == ALL_COLUMNS)
        hide_list(self, list);
    else if (column < list->count)
        hide(self, list->items[column]);
}

static bool has_star(const AstList *targets)
{
    for (uint32_t i = 0; i < targets->count; i++) {
        const AstNode *value = ((const AstTarget *)targets->items[i])->value;
        if (ast_is(value, AST_COLUMN_REF) && ((const AstColumnRef *)value)->star)
            return true;
    }
    return false;
}

/* Hides what a query or a row gives for one of its columns. Its conditions stay. */
static void hide_column(SecretRules *self, AstNode *source, uint32_t column)
{
    if (ast_is(source, AST_SUBLINK)) {
        hide_column(self, ((AstSublink *)source)->query, column);
    } else if (ast_is(source, AST_SUBSELECT)) {
        hide_column(self, ((AstSubselect *)source)->query, column);
    } else if (ast_is(source, AST_ROW)) {
        hide_item(self, &((AstRow *)source)->args, column);
    } else if (ast_is(source, AST_VALUES_ROW)) {
        hide_item(self, &((AstValuesRow *)source)->values, column);
    } else if (ast_is(source, AST_SELECT)) {
        const AstSelect *select = (const AstSelect *)source;
        const AstList *parts = select->args.count           ? &select->args
                               : has_star(&select->targets) ? &select->from
                                                            : &select->values;
        hide_item(self, &select->targets, column);
        for (uint32_t i = 0; i < parts->count; i++)
            hide_column(self, parts->items[i], column);
    }
}

// --- comparisons --------------------------------------------------------------------------------

static bool is_comparison(Str op)
{
    return str_is(op, "<>") || str_is(op, "@>") || str_is(op, "<@") ||
           (op.len > 0 && (op.ptr[0] == '=' || op.ptr[0] == '~' || op.ptr[0] == '!'));
}

static bool has_sensitive_step(const AstList *steps)
{
    for (uint32_t i = 0; i < steps->count; i++) {
        const AstNode *step = steps->items[i];
        if (secret_is_suggested(ast_is(step, AST_FIELD)
                                    ? ((const AstField *)step)->name
                                    : string_of(((const AstSubscript *)step)->upper)))
            return true;
    }
    return false;
}

/* Whether the value is computed from a sensitive column, variable, key or setting. */
static bool is_sensitive(const AstNode *node)
{
    switch (node ? node->kind : AST_NONE) {
    case AST_COLUMN_REF: {
        const AstColumnRef *column = (const AstColumnRef *)node;
        return !column->star && secret_is_suggested(column->path.items[column->path.count - 1]);
    }
    case AST_INDIRECTION: {
        const AstIndirection *part = (const AstIndirection *)node;
        return has_sensitive_step(&part->steps) ||
               (ast_is(part->steps.items[0], AST_SUBSCRIPT) && is_sensitive(part->arg));
    }
    case AST_CAST: return is_sensitive(((const AstCast *)node)->arg);
    case AST_TRY_CAST: return is_sensitive(((const AstTryCast *)node)->arg);
    case AST_COLLATE: return is_sensitive(((const AstCollate *)node)->arg);
    case AST_COALESCE: return is_sensitive(((const AstCoalesce *)node)->args.items[0]);
    case AST_OP: {
        const AstOp *op = (const AstOp *)node;
        bool takes_key = op->op.name.len > 1 && op->op.name.ptr[1] == '>'; /* ->, ->>, #>, #>> */
        return !is_comparison(op->op.name) &&
               (is_sensitive(op->left) || (takes_key && secret_is_suggested(string_of(op->right))));
    }
    case AST_FUNC_CALL: {
        const AstFuncCall *call = (const AstFuncCall *)node;
        return secret_is_suggested(call->name.name) ||
               (call->args.count && (is_sensitive(call->args.items[0]) ||
                                     secret_is_suggested(string_of(call->args.items[0]))));
    }
    default: return false;
    }
}

static void compare(SecretRules *self, AstNode *left, AstNode *right)
{
    if (ast_is(left, AST_ROW)) {
        const AstList *fields = &((const AstRow *)left)->args;
        for (uint32_t i = 0; i < fields->count; i++) {
            if (is_sensitive(fields->items[i]))
                hide_column(self, right, i);
        }
    } else if (is_sensitive(left) && ast_is(right, AST_SELECT)) {
        hide_column(self, right, 0);
    } else if (is_sensitive(left)) {
        hide(self, right);
    } else if (is_sensitive(right)) {
        hide(self, left);
    }
}

static void compare_with_each(SecretRules *self, AstNode *left, const AstList *items)
{
    for (uint32_t i = 0; left && i < items->count; i++) {
        AstNode *item = items->items[i];
        compare(self, left, ast_is(item, AST_CASE_WHEN) ? ((AstCaseWhen *)item)->condition : item);
    }
}

// --- functions and concatenation ----------------------------------------------------------------

/* Whether the string, or one of those that are concatenated, ends where a secret begins. */
static bool is_open_ended(SecretRules *self, const AstNode *node)
{
    static bool answers[] = {false, true};
    const AstOp *op = (const AstOp *)node;

    if (!ast_is(node, AST_OP) || !str_is(op->op.name, "||"))
        return secret_may_follow(string_of(node));
    bool *known = u64map_get(self->open_ended, (uintptr_t)node);
    if (known == NULL) {
        known = &answers[is_open_ended(self, op->left) || is_open_ended(self, op->right)];
        u64map_put(self->open_ended, (uintptr_t)node, known);
    }
    return *known;
}

static void apply_operator(SecretRules *self, const AstOp *op)
{
    if (is_comparison(op->op.name))
        compare(self, op->left, op->right);
    else if (str_is(op->op.name, "||") && is_open_ended(self, op->left))
        hide(self, op->right);
}

static void hide_pairs(SecretRules *self, const AstList *items)
{
    for (uint32_t i = 0; i + 1 < items->count; i++) {
        Str key = string_of(items->items[i]);
        if (secret_is_suggested(key) && !memchr(key.ptr, ' ', key.len))
            hide(self, items->items[i + 1]);
    }
}

/* Hides the arguments whose specifiers follow a sensitive word. */
static void hide_formatted(SecretRules *self, const AstList *args)
{
    Str format = string_of(args->items[0]);
    uint32_t argument = 0;

    for (size_t at = 0, start = 0; at < format.len; at++) {
        if (format.ptr[at] != '%')
            continue;
        Str before = str_make(format.ptr + start, at - start);
        uint32_t position = 0;
        for (at++; at < format.len && format.ptr[at] >= '0' && format.ptr[at] <= '9'; at++)
            position = MIN(position * 10 + (uint32_t)(format.ptr[at] - '0'), UINT16_MAX);
        start = at + 1;
        if (at == format.len || format.ptr[at] == '%')
            continue;
        argument = format.ptr[at] == '$' ? position : argument + 1;
        if (secret_may_follow(before))
            hide_item(self, args, argument);
    }
}

static void apply_arguments(SecretRules *self, const AstList *args, ArgumentRule rule)
{
    bool is_open = false;

    switch (rule) {
    case ARGUMENTS_PAIRS: hide_pairs(self, args); break;
    case ARGUMENTS_FORMAT: hide_formatted(self, args); break;
    case ARGUMENTS_CYPHER: mark_code(self, args->items[1], MARK_CYPHER); break;
    case ARGUMENTS_JOINED:
        for (uint32_t i = 0; i < args->count; i++) {
            if (is_open)
                hide(self, args->items[i]);
            is_open = is_open || is_open_ended(self, args->items[i]);
        }
    }
}

static void apply_call(SecretRules *self, const AstFuncCall *call)
{
    if (secret_is_suggested(call->name.name))
        hide_list(self, &call->args);
    for (size_t i = 0; i < ARRAY_COUNT(argument_rules) && call->args.count > 1; i++) {
        if (str_is(call->name.name, argument_rules[i].function))
            apply_arguments(self, &call->args, argument_rules[i].rule);
    }
}

// --- writes -------------------------------------------------------------------------------------

static bool is_sensitive_target(const AstTableRef *table, const AstTarget *target)
{
    return secret_is_suggested(table->name.name) || secret_is_suggested(target->name) ||
           has_sensitive_step(&target->indirection);
}

static void assign(SecretRules *self, const AstTableRef *table, const AstList *targets)
{
    for (uint32_t i = 0; i < targets->count; i++) {
        const AstTarget *target = (const AstTarget *)targets->items[i];
        const AstMultiAssign *part = (const AstMultiAssign *)target->value;

        if (!is_sensitive_target(table, target))
            continue;
        if (ast_is(target->value, AST_MULTI_ASSIGN))
            hide_column(self, part->source, part->column - 1);
        else
            hide(self, target->value);
    }
}

static void insert(SecretRules *self, const AstTableRef *table, const AstList *columns,
                   AstNode *source)
{
    if (secret_is_suggested(table->name.name)) {
        hide_column(self, source, ALL_COLUMNS);
        return;
    }
    uint32_t unlisted[UNLISTED_MAX];
    uint32_t count =
        columns->count ? 0 : secret_columns(self->options, &table->name, unlisted, UNLISTED_MAX);
    for (uint32_t i = 0; i < count; i++)
        hide_column(self, source, count == UNLISTED_MAX ? ALL_COLUMNS : unlisted[i]);
    for (uint32_t i = 0; i < columns->count; i++) {
        if (is_sensitive_target(table, (const AstTarget *)columns->items[i]))
            hide_column(self, source, i);
    }
}

static void apply_insert(SecretRules *self, const AstInsert *statement)
{
    insert(self, statement->table, &statement->columns, statement->source);
    if (statement->on_conflict)
        assign(self, statement->table, &statement->on_conflict->set);
}

static void apply_merge(SecretRules *self, const AstMerge *merge)
{
    for (uint32_t i = 0; i < merge->when.count; i++) {
        const AstMergeWhen *when = (const AstMergeWhen *)merge->when.items[i];
        if (when->action == AST_MERGE_INSERT)
            insert(self, merge->table, &when->targets, (AstNode *)when->values);
        else
            assign(self, merge->table, &when->targets);
    }
}

/* A row of two values may be a setting's key and its value. */
static void apply_row(SecretRules *self, const AstValuesRow *row)
{
    if (row->values.count == 2)
        hide_pairs(self, &row->values);
}

// --- definitions --------------------------------------------------------------------------------

static void hide_if_named(SecretRules *self, Str name, AstNode *value)
{
    if (secret_is_suggested(name))
        hide(self, value);
}

static void apply_column(SecretRules *self, const AstColumnDef *column)
{
    for (uint32_t i = 0; i < column->constraints.count; i++)
        hide_if_named(self, column->name, ((AstConstraint *)column->constraints.items[i])->expr);
}

static void mark_body(SecretRules *self, Str body, Str language)
{
    if (str_equal_nocase(language, STR("sql")))
        mark(self, -1, body, MARK_SQL);
    else if (str_equal_nocase(language, STR("plpgsql")))
        mark(self, -1, body, MARK_PLPGSQL);
}

static void apply_routine(SecretRules *self, const AstCreateRoutine *routine)
{
    const AstOption *as = ast_option_find(&routine->options, "as");
    const AstOption *language = ast_option_find(&routine->options, "language");

    if (as && language && ast_is(as->value, AST_NAME_LIST))
        mark_body(self, ((const AstNameList *)as->value)->names.items[0],
                  string_of(language->value));
}

// --- the rules ----------------------------------------------------------------------------------

#define AS(T) ((T *)node)

void secret_rules_apply(SecretRules *self, AstNode *node)
{
    switch (node->kind) {
    case AST_OP: apply_operator(self, AS(AstOp)); break;
    case AST_OP_ANY: compare(self, AS(AstOpAny)->left, AS(AstOpAny)->right); break;
    case AST_NULLIF: compare(self, AS(AstNullIf)->left, AS(AstNullIf)->right); break;
    case AST_DISTINCT_FROM:
        compare(self, AS(AstDistinctFrom)->left, AS(AstDistinctFrom)->right);
        break;
    case AST_LIKE: compare(self, AS(AstLike)->arg, AS(AstLike)->pattern); break;
    case AST_SUBLINK: compare(self, AS(AstSublink)->test, AS(AstSublink)->query); break;
    case AST_IN_LIST: compare_with_each(self, AS(AstInList)->arg, &AS(AstInList)->items); break;
    case AST_PIVOT_KEY:
        compare_with_each(self, AS(AstPivotKey)->key, &AS(AstPivotKey)->values);
        break;
    case AST_CASE: compare_with_each(self, AS(AstCase)->arg, &AS(AstCase)->whens); break;
    case AST_FUNC_CALL: apply_call(self, AS(AstFuncCall)); break;
    case AST_NAMED_ARG: hide_if_named(self, AS(AstNamedArg)->name, AS(AstNamedArg)->arg); break;
    case AST_VALUES_ROW: apply_row(self, AS(AstValuesRow)); break;
    case AST_INSERT: apply_insert(self, AS(AstInsert)); break;
    case AST_UPDATE: assign(self, AS(AstUpdate)->table, &AS(AstUpdate)->set); break;
    case AST_MERGE: apply_merge(self, AS(AstMerge)); break;
    case AST_OPTION: hide_if_named(self, AS(AstOption)->name, AS(AstOption)->value); break;
    case AST_COLUMN_DEF: apply_column(self, AS(AstColumnDef)); break;
    case AST_ALTER_COMMAND:
        hide_if_named(self, AS(AstAlterCommand)->name, AS(AstAlterCommand)->expr);
        break;
    case AST_ROUTINE_PARAM:
        hide_if_named(self, AS(AstRoutineParam)->name, AS(AstRoutineParam)->default_value);
        break;
    case AST_SET:
        if (secret_is_suggested(AS(AstSet)->name))
            hide_list(self, &AS(AstSet)->values);
        break;
    case AST_REPLICATION:
        if (AS(AstReplication)->connection.len)
            mark(self, -1, AS(AstReplication)->connection, MARK_SECRET);
        break;
    case AST_CREATE_ROUTINE: apply_routine(self, AS(AstCreateRoutine)); break;
    case AST_DO:
        mark_body(self, AS(AstDo)->body,
                  AS(AstDo)->language.ptr ? AS(AstDo)->language : STR("plpgsql"));
        break;
    default: break;
    }
}

void secret_rules_use_result(SecretRules *self, AstNode *statement, ResultUse use)
{
    const AstSelect *select = (const AstSelect *)statement;

    if (use == RESULT_SECRET)
        hide_column(self, statement, ALL_COLUMNS);
    else if (use == RESULT_EXECUTED && ast_is(statement, AST_SELECT) && select->targets.count)
        mark_code(self, ((const AstTarget *)select->targets.items[0])->value, MARK_SQL);
}
