// SPDX-License-Identifier: Apache-2.0
//
// Keeps a stored definition (stored.h) in step with an attribute of a row type. Its text names
// attributes in field selections and as the columns of functions in FROM. It counts them in row
// constructors, literals and column alias lists. Any thread.
#ifndef DBASPOT_SQL_STORED_ATTRIBUTE_H
#define DBASPOT_SQL_STORED_ATTRIBUTE_H

#include "sql/stored/definition.h"

typedef enum AttributeAction {
    ATTRIBUTE_ADD,
    ATTRIBUTE_DROP,
    ATTRIBUTE_RENAME,
    ATTRIBUTE_RETYPE,
} AttributeAction;

/* A change that the catalog does not have yet. */
typedef struct AttributeChange {
    AttributeAction action;
    Oid type;     /* a composite type, or the row type of a table or view */
    uint32_t at;  /* the attribute's position; of a new one, the number of the others */
    Oid added;    /* the new attribute's type */
    Str new_name; /* for ATTRIBUTE_RENAME */
} AttributeChange;

/* Rewrites the definition for the time after the change. *is_used tells whether it reads the
   attribute, in which case it cannot outlast a drop or a new type. */
Status stored_follow_attribute(Ctx *ctx, Scope *scope, const BindEnv *env,
                               const AttributeChange *change, StoredDefinition *definition,
                               bool *is_used);
/* A call that gives `value` after an attribute has been added or dropped, at any depth. */
AstNode *stored_reshape_call(Scope *scope, const AttributeChange *change, AstNode *value);

#endif
