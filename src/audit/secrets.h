// SPDX-License-Identifier: Apache-2.0
//
// Decides which string constants of a statement are secrets, by where they stand in it. A word
// elsewhere, such as in a comment, an alias or another constant, hides nothing. One thread.
#ifndef DBASPOT_AUDIT_SECRETS_H
#define DBASPOT_AUDIT_SECRETS_H

#include "base/str.h"

/* Deeper than the grammar goes. */
#define SECRET_LEVELS_MAX 16384

typedef enum SecretState {
    SECRET_NONE,
    SECRET_NAMED,   /* after a secret's name: a string or a parenthesis is its value */
    SECRET_OPERAND, /* the name is part of an operand: what that is compared with is its value */
    SECRET_VALUE,   /* until the expression ends */
} SecretState;

typedef enum WritePhase {
    WRITE_NONE,
    WRITE_TARGET,      /* the table and columns of an INSERT or UPDATE */
    WRITE_ROWS,        /* after VALUES */
    WRITE_SELECT_LIST, /* of INSERT ... SELECT */
    WRITE_ASSIGNMENTS, /* after SET */
} WritePhase;

/* The statement itself, or what is between parentheses, brackets, or CASE and END. */
typedef struct SecretLevel {
    SecretState state;
    WritePhase phase;
    uint32_t item;           /* the position in its list */
    uint64_t named_items;    /* a bit for each item that has a secret's name */
    uint64_t secret_items;   /* and for each that is a secret */
    uint64_t secret_columns; /* of the write's target */
    bool is_case, is_query;
    bool has_pairs; /* a string may name the item after it */
} SecretLevel;

/* Zeros begin a text; secret_finder_free ends it. */
typedef struct SecretFinder {
    SecretLevel level; /* the innermost */
    StrBuf outer;      /* the others, outermost first */
    uint32_t depth;    /* may exceed the levels; all is secret there */
    Str previous;
} SecretFinder;

/* Whether the text has a word that suggests a secret. Without one it has no secrets. */
bool secret_is_suggested(Str text);
/* Takes the next token other than a string. `rest` follows it, from its next token on. */
void secret_finder_pass(SecretFinder *self, Str token, Str rest);
/* Takes a string constant, without its quotes. True: it is a secret. */
bool secret_finder_take_string(SecretFinder *self, Str contents, Str rest);

void secret_finder_free(SecretFinder *self);

#endif
