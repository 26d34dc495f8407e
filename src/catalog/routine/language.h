// SPDX-License-Identifier: Apache-2.0
//
// The languages of routines. They are built in; a database stores one only to hold its privileges,
// once GRANT or REVOKE has changed them. Any thread.
#ifndef DBASPOT_CATALOG_ROUTINE_LANGUAGE_H
#define DBASPOT_CATALOG_ROUTINE_LANGUAGE_H

#include "catalog/routine/routine.h"

typedef struct LanguageInfo {
    RoutineLanguage oid;
    const char *name;
    bool is_trusted;
    Oid call_handler, inline_handler, validator;
} LanguageInfo;

/* Each returns NULL if there is none. */
const LanguageInfo *language_by_name(Str name);
const LanguageInfo *language_by_oid(Oid oid);
/* The object with its privileges. Its oid is 0 unless it is stored. */
ClassObject language_privileges(const Catalog *catalog, const LanguageInfo *language);
/* 42501 unless the role may write routines in it. */
Status language_check_usage(Ctx *ctx, const Catalog *catalog, Oid role, RoutineLanguage oid);

#endif
