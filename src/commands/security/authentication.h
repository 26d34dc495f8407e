// SPDX-License-Identifier: Apache-2.0
//
// What the catalog records about logins as a whole, so that it reaches every copy of the database.
// The thread that runs the statement.
#ifndef DBASPOT_COMMANDS_SECURITY_AUTHENTICATION_H
#define DBASPOT_COMMANDS_SECURITY_AUTHENTICATION_H

#include "commands/ddl_int.h"

/* Before a role is changed, or dropped if `after` is NULL. Once a superuser has had a password,
   every client needs one, also when that password is gone. */
Status ddl_keep_passwords_required(Ddl *d, const Role *before, const Role *after);

#endif
