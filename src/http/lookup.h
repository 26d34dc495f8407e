// SPDX-License-Identifier: Apache-2.0
//
// What tokens and row routes need from the catalog. Functions of a node may be called on any
// thread, those of a session between its requests.
#ifndef DBASPOT_HTTP_LOOKUP_H
#define DBASPOT_HTTP_LOOKUP_H

#include "session/session.h"

typedef struct TokenRole {
    Str verifier;        /* empty: no such role, no LOGIN, no password, or the token is revoked */
    int64_t valid_until; /* seconds since 1970 */
    bool may_log_in;     /* also without a password */
} TokenRole;

TokenRole node_token_role(Node *node, Scope *scope, Str user, Str token_id);
/* Changes with every committed DDL statement. */
uint64_t node_catalog_version(Node *node);
/* Some commits do not pass through this node's storage. */
bool node_has_shards(Node *node);

typedef struct PrimaryKey {
    Str *names; /* of its columns */
    uint32_t count;
    bool has_children; /* whose rows it does not cover */
} PrimaryKey;

/* `count` is 0 if there is none. False: no such relation is known. */
bool session_primary_key(Session *session, Scope *scope, Str schema, Str name, PrimaryKey *out);
/* The name of the schema in which the session finds the relation; empty if it finds none. */
Str session_relation_schema(Session *session, Scope *scope, Str schema, Str name);

#endif
