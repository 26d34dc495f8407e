// SPDX-License-Identifier: Apache-2.0
//
// Checks a password against a directory server, through OpenLDAP's libldap, which is loaded on
// first use. A check blocks, for at most LDAP_TIMEOUT_SECONDS in each step. Any thread.
#ifndef DBASPOT_OS_LDAP_LDAP_H
#define DBASPOT_OS_LDAP_LDAP_H

#include "base/str.h"

#define LDAP_TIMEOUT_SECONDS 10

/* The options of a rule in pg_hba.conf, without their prefix "ldap". NULL: it is not given. */
typedef struct LdapOptions {
    const char *server, *port, *scheme, *tls;
    const char *prefix, *suffix;                   /* around the user's name, to bind directly */
    const char *base_dn, *bind_dn, *bind_password; /* to search for the user first */
    const char *search_attribute, *search_filter;
} LdapOptions;

/* Takes "name=value". False if LDAP has no option of that name. */
bool ldap_options_set(Scope *scope, LdapOptions *options, Str option);
/* What is wrong with the options as a whole; NULL if nothing is. */
const char *ldap_options_fault(const LdapOptions *options);
/* E_INVALID_PASSWORD, with a message for the server's log, unless the directory accepts the
   password. */
Status ldap_check_password(Ctx *ctx, const LdapOptions *options, Str user, Str password);

#endif
