// SPDX-License-Identifier: Apache-2.0
//
// An index that could be affected gets a property when it is built, so one without it is older.
// See index_words.h.
#include "commands/table/index_words.h"

#include "catalog/property/property.h"
#include "sql/lex/lexer.h"
#include "types/search/config.h"

#include <stdlib.h>

#define PROPERTY_STOP_WORDS "stop_words"

/* `rest` follows the name of a function that takes a configuration first. */
static bool names_unchanged_config(Lexer rest)
{
    Token token = lexer_next(&rest);

    while (token_is(token, "("))
        token = lexer_next(&rest);
    if (token.kind != TOKEN_STRING)
        return false;
    Str name = str_make(token.text.ptr + 1, token.text.len - 2);
    const TsConfig *config = ts_config_by_oid(strtol(name.ptr, NULL, 10));

    name = config ? str_from(config->name) : name;
    return str_is(name, "english") || str_is(name, "simple");
}

static bool ends_with(Str word, const char *end)
{
    return word.len >= strlen(end) &&
           str_is(str_make(word.ptr + word.len - strlen(end), strlen(end)), end);
}

/* A user's function that returns a tsvector may use any configuration. */
static bool analyzes_text(Str sql, bool gives_tsvector)
{
    Lexer lexer = {.text = sql};

    for (Token token; sql.len && (token = lexer_next(&lexer)).kind > TOKEN_INVALID;) {
        if (gives_tsvector && token.kind == TOKEN_QUOTED && token.text.ptr[1] == '#')
            return true;
        if (token.kind == TOKEN_WORD &&
            (ends_with(token.text, "to_tsvector") || ends_with(token.text, "to_tsquery")) &&
            !names_unchanged_config(lexer))
            return true;
    }
    return false;
}

bool index_may_have_stop_words(const Index *index)
{
    bool found = analyzes_text(index->predicate_sql, false);

    for (uint32_t i = 0; i < index->columns_count; i++)
        found |= analyzes_text(index->columns[i].expr_sql,
                               index->columns[i].key.type.oid == OID_TSVECTOR);
    return found && !property_is_true(&index->object, PROPERTY_STOP_WORDS);
}

bool index_settle_stop_words(Scope *scope, Index *index)
{
    if (!index_may_have_stop_words(index))
        return false;
    property_set(scope, &index->object, "", (Property){PROPERTY_STOP_WORDS, "true"});
    return true;
}
