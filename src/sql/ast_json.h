// SPDX-License-Identifier: Apache-2.0
//
// The syntax tree's SQL/JSON constructs. Each is an AstFuncCall with the construct's name, whose
// `json` has the clauses. Conventions as in ast_node.h. Included through ast.h.
#ifndef DBASPOT_SQL_AST_JSON_H
#define DBASPOT_SQL_AST_JSON_H

#include "sql/ast_node.h"

/* The comments give the call's arguments. A value may be an AstJsonFormat. */
typedef enum AstJsonKind {
    AST_JSON_PARSE,       /* value */
    AST_JSON_SCALAR,      /* expression */
    AST_JSON_SERIALIZE,   /* value */
    AST_JSON_OBJECT,      /* keys and values in turn */
    AST_JSON_ARRAY,       /* values */
    AST_JSON_ARRAY_QUERY, /* a scalar AstSublink */
    AST_JSON_OBJECTAGG,   /* key, value */
    AST_JSON_ARRAYAGG,    /* value */
    AST_JSON_IS,          /* expression */
    /* The document, the path, and an AstNamedArg for each PASSING value. The first three are also
       the kinds of JSON_TABLE's columns. */
    AST_JSON_EXISTS,
    AST_JSON_VALUE,
    AST_JSON_QUERY,
    AST_JSON_TABLE, /* the document and the PASSING values */
    /* Only in `columns`. */
    AST_JSON_ORDINALITY,
    AST_JSON_NESTED
} AstJsonKind;

typedef enum AstJsonEncoding {
    AST_JSON_UNFORMATTED,
    AST_JSON_FORMATTED, /* FORMAT JSON */
    AST_JSON_UTF8       /* FORMAT JSON ENCODING UTF8 */
} AstJsonEncoding;

typedef enum AstJsonItem {
    AST_JSON_ANY_ITEM,
    AST_JSON_OBJECT_ITEM,
    AST_JSON_ARRAY_ITEM,
    AST_JSON_SCALAR_ITEM
} AstJsonItem;

typedef enum AstJsonWrapper {
    AST_JSON_WRAPPER_UNSAID,
    AST_JSON_WITHOUT_WRAPPER,
    AST_JSON_CONDITIONAL_WRAPPER,
    AST_JSON_WITH_WRAPPER
} AstJsonWrapper;

typedef enum AstJsonQuotes {
    AST_JSON_QUOTES_UNSAID,
    AST_JSON_KEEP_QUOTES,
    AST_JSON_OMIT_QUOTES
} AstJsonQuotes;

typedef enum AstJsonAction {
    AST_JSON_ON_UNSAID,
    AST_JSON_ON_NULL,
    AST_JSON_ON_ERROR,
    AST_JSON_ON_TRUE,
    AST_JSON_ON_FALSE,
    AST_JSON_ON_UNKNOWN,
    AST_JSON_ON_EMPTY_ARRAY,
    AST_JSON_ON_EMPTY_OBJECT,
    AST_JSON_ON_DEFAULT
} AstJsonAction;

/* ON EMPTY or ON ERROR. */
typedef struct AstJsonBehavior {
    AstJsonAction action;
    AstNode *value; /* of DEFAULT */
} AstJsonBehavior;

typedef struct AstJson {
    AstNode node;
    AstJsonKind kind;
    bool is_plain; /* without clauses: in PostgreSQL 15 it calls the user's function of that name */
    /* NULL::type for RETURNING or a column's type, so that stored definitions follow it as they
       follow any cast. */
    AstNode *returning;
    AstJsonEncoding format; /* of the result */
    bool absent_on_null;
    bool unique_keys;
    AstJsonItem item; /* IS JSON */
    AstJsonWrapper wrapper;
    AstJsonQuotes quotes;
    AstJsonBehavior on_empty, on_error;
    /* JSON_TABLE and its columns. */
    Str name; /* of the column or the path */
    Str path;
    AstList columns; /* AstJson */
} AstJson;

/* value FORMAT JSON */
typedef struct AstJsonFormat {
    AstNode node;
    AstNode *value;
    AstJsonEncoding encoding;
} AstJsonFormat;

#endif
