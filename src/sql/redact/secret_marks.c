// SPDX-License-Identifier: Apache-2.0
//
// Parses a part of a text, applies the rules to its nodes, and attaches what they find to the
// part's string tokens. See secrets.h.
#include "sql/redact/secret_rules.h"

#include "sql/ast_walk.h"
#include "sql/parse/parse.h"

static Mark secret = {.kind = MARK_SECRET};

Token marks_next_token(Lexer *lexer)
{
    Token token = lexer_next(lexer);
    Lexer ahead = *lexer;

    if (!token_is(token, "u") || lexer->text.len - lexer->at < 2 ||
        memcmp(lexer->text.ptr + lexer->at, "&'", 2) != 0)
        return token;
    lexer->at++;
    token.kind = lexer_next(lexer).kind;
    ahead = *lexer;
    if (token_is(lexer_next(&ahead), "uescape") && lexer_next(&ahead).kind == TOKEN_STRING)
        *lexer = ahead;
    token.text.len = (size_t)(lexer->text.ptr + lexer->at - token.text.ptr);
    return token;
}

static uint64_t offset_of(const Marks *marks, Token token)
{
    return (uint64_t)(token.text.ptr - marks->text.ptr);
}

const Mark *marks_find(const Marks *marks, Token string)
{
    return u64map_get(marks->by_offset, offset_of(marks, string));
}

void marks_add_unparsed(Marks *marks, Str part)
{
    Lexer lexer = {.text = part};
    bool is_sensitive = secret_columns_are_implied(marks->options, part);
    Token token;

    while (!is_sensitive && (token = marks_next_token(&lexer)).kind != TOKEN_END)
        is_sensitive = secret_is_suggested(token.text);
    lexer = (Lexer){.text = part};
    for (Token previous = {0}; is_sensitive && (token = marks_next_token(&lexer)).kind != TOKEN_END;
         previous = token) {
        if (token.kind == TOKEN_STRING || token.kind == TOKEN_INVALID ||
            (token.kind == TOKEN_QUOTED && token_is(previous, "password")))
            u64map_put(marks->by_offset, offset_of(marks, token), &secret);
    }
}

/* A string that cannot be decoded counts as a secret. */
static const Mark *find_by_value(Marks *marks, const SecretRules *rules, Token string)
{
    AstNode *node;

    if (sql_parse_expr(marks->ctx, rules->scope, string.text, &node) == OK && ast_is_string(node))
        return strmap_get(rules->by_value, ((const AstConst *)node)->text);
    error_clear(marks->ctx);
    return &secret;
}

/* The part begins at `start` of the text that was parsed. */
static void attach(Marks *marks, const SecretRules *rules, Str part, size_t start)
{
    Lexer lexer = {.text = part};

    for (Token token; (token = marks_next_token(&lexer)).kind != TOKEN_END;) {
        if (token.kind != TOKEN_STRING)
            continue;
        const Mark *found =
            u64map_get(rules->by_location, start + (size_t)(token.text.ptr - part.ptr));
        if (found == NULL && strmap_count(rules->by_value))
            found = find_by_value(marks, rules, token);
        if (found == NULL)
            continue;
        Mark *kept = found->kind == MARK_SECRET ? &secret : scope_new(marks->scope, Mark);
        if (kept != &secret)
            *kept = (Mark){found->kind, str_copy(marks->scope, found->code)};
        u64map_put(marks->by_offset, offset_of(marks, token), kept);
    }
}

bool marks_add_sql(Marks *marks, Str part, Str sql, ResultUse use)
{
    Scope *scope = scope_open(marks->scope, "tree");
    SecretRules rules = secret_rules_new(scope, marks->options);
    SqlNodes nodes;
    bool is_parsed = sql_parse_nodes(marks->ctx, scope, sql, &nodes) == OK;

    error_clear(marks->ctx);
    for (uint32_t i = 0; is_parsed && i < nodes.count; i++) {
        AstNode *node = nodes.data[i];
        is_parsed = node->kind != AST_UNSUPPORTED;
        secret_rules_apply(&rules, node);
        if (node->kind == AST_STATEMENT)
            secret_rules_use_result(&rules, ((AstStatement *)node)->body, use);
    }
    if (is_parsed)
        attach(marks, &rules, part, sql.len - part.len);
    scope_close(scope);
    return is_parsed;
}
