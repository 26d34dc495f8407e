// SPDX-License-Identifier: Apache-2.0
//
// Users' text search configurations and dictionaries, and the comments of the built-in ones.
// Any thread.
#ifndef DBASPOT_CATALOG_TYPES_TEXT_SEARCH_H
#define DBASPOT_CATALOG_TYPES_TEXT_SEARCH_H

#include "catalog/class/class.h"
#include "types/search/config.h"

#define OID_DEFAULT_PARSER 3722

/* A dictionary's options are its properties, as they were written. */
typedef struct SearchObject {
    ClassObject head;
    TsDefinition definition;
} SearchObject;

/* NULL unless the oid is a user's configuration or dictionary. */
const TsDefinition *catalog_search_definition(const Catalog *catalog, Oid oid);

/* Empty for any other oid. */
const char *text_search_comment(Scope *scope, Oid oid);

#endif
