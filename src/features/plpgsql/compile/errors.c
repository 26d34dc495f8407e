// SPDX-License-Identifier: Apache-2.0
//
// Parses the statements that raise and inspect errors, and maps condition names to SQLSTATEs. See
// parser.h for the error handling.
#include "features/plpgsql/compile/parser.h"

static const struct {
    const char *option, *diagnostic;
} item_names[PL_ITEMS_COUNT] = {
    [PL_ITEM_SQLSTATE] = {"ERRCODE", "RETURNED_SQLSTATE"},
    [PL_ITEM_MESSAGE] = {"MESSAGE", "MESSAGE_TEXT"},
    [PL_ITEM_DETAIL] = {"DETAIL", "PG_EXCEPTION_DETAIL"},
    [PL_ITEM_HINT] = {"HINT", "PG_EXCEPTION_HINT"},
    [PL_ITEM_COLUMN] = {"COLUMN", "COLUMN_NAME"},
    [PL_ITEM_CONSTRAINT] = {"CONSTRAINT", "CONSTRAINT_NAME"},
    [PL_ITEM_DATATYPE] = {"DATATYPE", "PG_DATATYPE_NAME"},
    [PL_ITEM_TABLE] = {"TABLE", "TABLE_NAME"},
    [PL_ITEM_SCHEMA] = {"SCHEMA", "SCHEMA_NAME"},
    [PL_ITEM_ERROR_CONTEXT] = {"", "PG_EXCEPTION_CONTEXT"},
    [PL_ITEM_ROW_COUNT] = {"", "ROW_COUNT"},
    [PL_ITEM_CONTEXT] = {"", "PG_CONTEXT"},
};

static const struct {
    const char *sqlstate, *name;
} conditions[] = {
#define CONDITION(sqlstate, name) {sqlstate, name},
#include "features/plpgsql/conditions.def"
#undef CONDITION
};

bool pl_is_sqlstate(Str text)
{
    for (size_t i = 0; i < text.len; i++) {
        char c = text.ptr[i];
        if (!(c >= '0' && c <= '9') && !(c >= 'A' && c <= 'Z'))
            return false;
    }
    return text.len == 5;
}

const char *pl_option_name(PlItem item)
{
    return item_names[item].option;
}

Status pl_condition_sqlstate(Ctx *ctx, Str name, Str *out)
{
    *out = pl_is_sqlstate(name) ? name : (Str){0};
    for (int status = OK + 1; !out->len && status < STATUS_LOCK_WAIT; status++) {
        if (str_is(name, error_condition((Status)status)))
            *out = str_from(error_sqlstate((Status)status));
    }
    for (size_t i = 0; !out->len && i < ARRAY_COUNT(conditions); i++) {
        if (str_is(name, conditions[i].name))
            *out = str_from(conditions[i].sqlstate);
    }
    return out->len ? OK
                    : error_raise(ctx, E_UNDEFINED_OBJECT,
                                  "unrecognized exception condition \"%.*s\"", STR_ARGS(name));
}

Str pl_parse_condition(PlParser *p)
{
    bool is_code = pl_accept(p, "sqlstate");
    Str condition = is_code ? pl_string(p) : pl_name(p);

    if (is_code && !pl_is_sqlstate(condition))
        pl_fail(p, E_SYNTAX, "invalid SQLSTATE code at or near \"'%.*s'\"", STR_ARGS(condition));
    pl_check(p, pl_condition_sqlstate(p->ctx, condition, &(Str){0}));
    return condition;
}

static PlItem parse_item(PlParser *p, bool of_raise)
{
    for (int i = 0; i < PL_ITEMS_COUNT; i++) {
        if (pl_accept(p, of_raise ? item_names[i].option : item_names[i].diagnostic))
            return (PlItem)i;
    }
    pl_fail(p, E_SYNTAX, "unrecognized %s at or near \"%.*s\"",
            of_raise ? "RAISE statement option" : "GET DIAGNOSTICS item", STR_ARGS(p->token.text));
    return PL_ITEM_MESSAGE;
}

static void parse_format(PlParser *p, PlStatement *s)
{
    Str format = pl_string(p);
    uint32_t placeholders = 0;

    while (pl_accept(p, ","))
        array_push(p->scope, &s->args, pl_expr_until(p, ", ; using"));
    for (size_t i = 0; i < format.len; i++) {
        if (format.ptr[i] == '%' && i + 1 < format.len && format.ptr[i + 1] == '%')
            i++;
        else
            placeholders += format.ptr[i] == '%';
    }
    if (placeholders != s->args.count)
        pl_fail(p, E_SYNTAX, "too %s parameters specified for RAISE",
                placeholders > s->args.count ? "few" : "many");
    s->raise.format = format;
}

void pl_parse_raise(PlParser *p, PlStatement *s)
{
    static const char *const levels[] = {[NOTICE_DEBUG] = "debug",
                                         [NOTICE_LOG] = "log",
                                         [NOTICE_INFO] = "info",
                                         [NOTICE_NOTICE] = "notice",
                                         [NOTICE_WARNING] = "warning"};

    s->raise.is_error = true;
    if (pl_at(p, ";"))
        return;
    for (size_t i = 0; i < ARRAY_COUNT(levels) && s->raise.is_error; i++) {
        s->raise.is_error = !pl_accept(p, levels[i]);
        s->raise.level = (NoticeLevel)i;
    }
    if (s->raise.is_error)
        pl_accept(p, "exception");
    if (p->token.kind == TOKEN_STRING)
        parse_format(p, s);
    else if (!pl_at(p, "using"))
        s->raise.condition = pl_parse_condition(p);
    while (pl_accept(p, s->options.count ? "," : "using")) {
        PlOption option = {.item = parse_item(p, true)};
        pl_expect(p, "= :=");
        option.value = pl_expr_until(p, ", ;");
        array_push(p->scope, &s->options, option);
    }
}

void pl_parse_assert(PlParser *p, PlStatement *s)
{
    array_push(p->scope, &s->args, pl_expr_until(p, ", ;"));
    if (pl_accept(p, ","))
        array_push(p->scope, &s->args, pl_expr_until(p, ";"));
}

void pl_parse_diagnostics(PlParser *p, PlStatement *s)
{
    s->stacked = pl_at(p, "stacked");
    if (s->stacked)
        s->words = "GET STACKED DIAGNOSTICS";
    pl_accept(p, "current stacked");
    pl_expect(p, "diagnostics");
    do {
        PlOption option = {.target = pl_parse_target(p)};
        pl_expect(p, "= :=");
        option.item = parse_item(p, false);
        if (option.item != PL_ITEM_CONTEXT && s->stacked == (option.item == PL_ITEM_ROW_COUNT))
            pl_fail(p, E_SYNTAX, "diagnostics item %s is not allowed in GET %s DIAGNOSTICS",
                    item_names[option.item].diagnostic, s->stacked ? "STACKED" : "CURRENT");
        array_push(p->scope, &s->options, option);
    } while (pl_accept(p, ","));
}
