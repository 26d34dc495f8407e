// SPDX-License-Identifier: Apache-2.0
//
// The locale options of CREATE DATABASE. They become properties of the database, and never change
// afterwards. One thread.
#ifndef DBASPOT_COMMANDS_TYPES_DATABASE_LOCALE_H
#define DBASPOT_COMMANDS_TYPES_DATABASE_LOCALE_H

#include "commands/ddl_int.h"

bool ddl_is_locale_option(Str name);
/* What the options leave open comes from the template. Only template0 allows another locale. */
Status ddl_set_database_locale(Ddl *d, const AstList *options, const Database *template,
                               Database *database);

#endif
