// SPDX-License-Identifier: Apache-2.0
//
// In a Cypher query, a secret is the value of a sensitive key of a map, or what a sensitive
// property is set to or compared with. Cypher's tree has no positions, so this reads tokens. See
// secrets.h.
#include "sql/redact/secrets.h"

#include "sql/cypher/scan.h"

#define NO_SECRET (-1)

static bool is_one_of(Str token, const char *symbols)
{
    return token.len == 1 && token.ptr[0] && strchr(symbols, token.ptr[0]);
}

static Str first_token(Str text)
{
    CypherScanKind kind = CYPHER_SCAN_SPACE;
    Str token = {0};

    while (text.len && kind == CYPHER_SCAN_SPACE)
        token = cypher_scan(&text, &kind);
    return token;
}

/* A name that is neither a function nor part of a property is the keyword of what comes next. */
static bool ends_value(Str token, CypherScanKind kind, Str previous, Str rest)
{
    if (kind != CYPHER_SCAN_NAME)
        return is_one_of(token, ",");
    return !is_one_of(previous, ".$:=+") && !is_one_of(first_token(rest), ".") &&
           !str_equal_nocase(token, STR("in"));
}

void secret_redact_cypher(Str query, StrBuf *out)
{
    int depth = 0, secret_depth = NO_SECRET; /* of the value that is a secret */
    Str previous = {0};

    while (query.len) {
        CypherScanKind kind;
        Str token = cypher_scan(&query, &kind);

        if (kind == CYPHER_SCAN_SPACE) {
            strbuf_append_str(out, token.len == 1 ? token : STR(" "));
            continue;
        }
        depth = MAX(depth + is_one_of(token, "([{") - is_one_of(token, ")]}"), 0);
        if (depth < secret_depth ||
            (depth == secret_depth && ends_value(token, kind, previous, query)))
            secret_depth = NO_SECRET;
        if (secret_depth == NO_SECRET && kind == CYPHER_SCAN_NAME && secret_is_suggested(token) &&
            (is_one_of(previous, ".") ||
             (is_one_of(previous, "{,") && is_one_of(first_token(query), ":"))))
            secret_depth = depth;
        bool is_secret =
            kind == CYPHER_SCAN_STRING &&
            (secret_depth != NO_SECRET || secret_is_held(str_make(token.ptr, token.len - 1)));
        strbuf_append_str(out, is_secret ? STR("'***'") : token);
        previous = token;
    }
}
