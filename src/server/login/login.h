// SPDX-License-Identifier: Apache-2.0
//
// Roles as authentication sees them, before there is a session. Each call reads the newest
// committed catalog.
#ifndef DBASPOT_SERVER_LOGIN_LOGIN_H
#define DBASPOT_SERVER_LOGIN_LOGIN_H

#include "session/session.h"

/* What a server asks about a role that a client wants to be. Any thread. */
typedef struct Login {
    bool exists;
    bool expired; /* VALID UNTIL is over */
    Str password; /* a verifier (catalog/password.h); empty: none */
} Login;
void node_find_login(Node *node, Scope *scope, Str user, Login *out);
/* Directly or through others; false for names that do not exist. */
bool node_is_member(Node *node, Str user, Str role);
/* A superuser has a password, or once had one. */
bool node_requires_passwords(Node *node);
/* The authentication rules in the catalog; a NULL pointer if it has none. */
Str node_stored_rules(Node *node, Scope *scope);

#endif
