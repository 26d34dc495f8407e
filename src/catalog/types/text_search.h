// SPDX-License-Identifier: Apache-2.0
//
// The comments of the built-in text search objects, for pg_description and obj_description.
// Any thread.
#ifndef DBASPOT_CATALOG_TYPES_TEXT_SEARCH_H
#define DBASPOT_CATALOG_TYPES_TEXT_SEARCH_H

#include "catalog/catalog.h"

#define OID_DEFAULT_PARSER    3722
#define OID_TEMPLATE_SIMPLE   3727
#define OID_TEMPLATE_SNOWBALL 9740
#define OID_TEMPLATE_UNACCENT 9741

/* Empty for any other oid. */
const char *text_search_comment(Scope *scope, Oid oid);

#endif
