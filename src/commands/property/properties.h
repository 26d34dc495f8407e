// SPDX-License-Identifier: Apache-2.0
//
// Statements that edit the properties of objects (catalog/property/property.h): view options,
// UNLOGGED, and the default settings of roles and databases. One thread.
#ifndef DBASPOT_COMMANDS_PROPERTY_PROPERTIES_H
#define DBASPOT_COMMANDS_PROPERTY_PROPERTIES_H

#include "commands/ddl_int.h"

/* WITH (...) or SET (...) of a view; with `reset`, RESET (...). */
Status ddl_view_options(Ddl *d, const AstList *options, bool reset, View *view);
void ddl_set_persistence(Ddl *d, AstPersistence persistence, Object *object);
/* Whether ddl_alter_property runs this action of ALTER TABLE, VIEW or SEQUENCE. */
bool ddl_alters_property(const Object *object, const AstAlterCommand *command);
Status ddl_alter_property(Ddl *d, const Object *object, const AstAlterCommand *command);
/* ALTER ROLE ... SET; without a role, ALTER DATABASE ... SET. */
Status ddl_alter_defaults(Ddl *d, const AstRole *role, Str database, const AstSet *set);

/* Ends a login token of the HTTP API. The caller checks the privilege. */
Status ddl_revoke_token(Ddl *d, const Object *role, Str id);

/* Records the shape of the system views that a new view's query was written for. */
void ddl_note_postgres_version(Ddl *d, Object *view);

#endif
