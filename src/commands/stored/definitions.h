// SPDX-License-Identifier: Apache-2.0
//
// Visits the stored definitions of the database: expressions of tables, indexes and domains, views,
// policies, trigger conditions, partition keys, statistics objects, defaults of parameters and
// resolved bodies. One thread.
#ifndef DBASPOT_COMMANDS_STORED_DEFINITIONS_H
#define DBASPOT_COMMANDS_STORED_DEFINITIONS_H

#include "catalog/lookup.h"
#include "commands/stored/stored.h"
#include "sql/stored/definition.h"

typedef struct DefinitionOwner {
    const Object *object;
    StoredExpr expr; /* of a table, view, index or domain; else zero */
} DefinitionOwner;
typedef ARRAY(DefinitionOwner) DefinitionOwners;

/* Leads the visitor's own state. */
typedef struct DefinitionVisitor DefinitionVisitor;
struct DefinitionVisitor {
    Ddl *d;
    /* A cheap test of a text, before it is parsed. NULL: all are visited. */
    bool (*wants)(const DefinitionVisitor *self, Str sql);
    /* May edit the definition, which binds in `env`. */
    Status (*visit)(DefinitionVisitor *self, const DefinitionOwner *owner, const BindEnv *env,
                    StoredDefinition *definition);
};

/* The objects that can have definitions. */
OidList ddl_definition_owners(Ddl *d);
OidList ddl_definition_owners_among(Ddl *d, const ObjectList *objects);
bool ddl_may_own_definitions(const Object *object);
/* Discards the visitor's edits. */
Status ddl_visit_definitions(DefinitionVisitor *visitor, const OidList *owners);
/* The same for one object, which need not be in the catalog yet. */
Status ddl_visit_definitions_of(DefinitionVisitor *visitor, const Object *object);
/* Stores the edits, whoever owns the objects: they must not change a meaning. An edited definition
   is visited again once it is locked. */
Status ddl_edit_definitions(DefinitionVisitor *visitor, const OidList *owners);

#endif
