// SPDX-License-Identifier: Apache-2.0
//
// Who may connect from where, and how they prove who they are: rules with pg_hba.conf's syntax
// (PostgreSQL 15, chapter 21.1), the first that matches counts. A set of rules is immutable.
#ifndef DBASPOT_SERVER_HBA_H
#define DBASPOT_SERVER_HBA_H

#include "catalog/system_views.h"

#include <uv.h>

typedef enum HbaMethod {
    HBA_NONE, /* no rule matches */
    HBA_TRUST,
    HBA_REJECT,
    HBA_SCRAM,
    HBA_MD5, /* HBA_SCRAM, unless the role has an MD5 verifier */
    HBA_LDAP,
    HBA_CERT,
    HBA_PEER,  /* Unix sockets: the system's user of the same name */
    HBA_OWNER, /* the server's own account, for a role without a password; otherwise HBA_SCRAM */
} HbaMethod;

typedef struct Hba Hba;

/* Who asks. */
typedef struct HbaClient {
    const struct sockaddr *address; /* NULL: a Unix socket */
    bool encrypted;
    bool replication; /* the keyword of that name matches, besides the database */
    Str database;
    Str user;
    /* The user is a member of the role, directly or through others. */
    bool (*is_member)(void *arg, Str role);
    void *arg;
} HbaClient;

typedef struct HbaRule {
    HbaMethod method;
    bool client_cert; /* clientcert=verify-full, or cert: the certificate's name is the user's */
    bool verify_ca;   /* clientcert=verify-ca: any certificate of ours */
    const struct LdapOptions
        *ldap; /* of HBA_LDAP (os/ldap/ldap.h); it lives as long as the rules */
} HbaRule;

/* E_CONFIG_FILE with the line. In `scope`. */
Status hba_parse(Ctx *ctx, Scope *scope, Str text, Hba **out);
/* False if no client can log in for SQL, whatever its role, database and address. */
bool hba_admits_anybody(const Hba *hba);
HbaRule hba_find(const Hba *hba, const HbaClient *client);
/* The rows of dbaspot.authentication_rules. A `trust` rule shows the method `trusted`. */
void hba_write_rules(const Hba *hba, HbaMethod trusted, const char *source, RowWriter *writer);
const char *hba_method_name(HbaMethod method);

#endif
