// SPDX-License-Identifier: Apache-2.0
//
// Optional named values of any catalog object, stored as terminated names and values in turn. A
// name's prefix says which list it belongs to. Any thread.
#ifndef DBASPOT_CATALOG_PROPERTY_PROPERTY_H
#define DBASPOT_CATALOG_PROPERTY_PROPERTY_H

#include "catalog/system_views.h"

#define PROPERTY_UNLOGGED       "unlogged"
#define PROPERTY_TEMPLATE       "is_template" /* these two are of a database */
#define PROPERTY_NO_CONNECTIONS "no_connections"
#define PROPERTY_LC_COLLATE     "lc_collate" /* these three are a database's locale */
#define PROPERTY_LC_CTYPE       "lc_ctype"
#define PROPERTY_ICU_LOCALE     "icu_locale"
#define PROPERTY_FILLED_AT      "filled_at" /* these three: catalog/fill_time.h */
#define PROPERTY_ROWS_FROM      "rows_from"
#define PROPERTY_COPIED_UP_TO   "copied_up_to"
#define PROPERTY_DETACH_PENDING "detach_pending" /* of a Partition */
#define PROPERTY_OPTION         "option." /* of a view, foreign server, foreign table or mapping */
#define PROPERTY_REVOKED        "revoke." /* of a role: the id of an HTTP token follows */
#define PROPERTY_SETTING        "set.%u." /* of a role in the database with this oid; else 0 */
#define PROPERTY_OWN_SETTING    "set.0."  /* the same for 0 */
/* Its settings are those of ALTER ROLE ALL SET: no session can connect to it. */
#define GLOBAL_SETTINGS_HOLDER  OID_DATABASE_TEMPLATE0

/* These two are of that object too. The second is set when a superuser's password goes away. */
#define PROPERTY_AUTHENTICATION_RULES "authentication_rules"
#define PROPERTY_PASSWORDS_REQUIRED   "passwords_required"

typedef struct Property {
    const char *name, *value;
} Property;

/* Recorded for psql and dumps, without effect. */
#define PROPERTY_COLUMN           "column.%u.%s"     /* column id, name in pg_attribute */
#define PROPERTY_REPLICA_IDENTITY "replica_identity" /* a table's letter; true for its index */
#define PROPERTY_WRITTEN          "written."   /* a view's options, in their order and spelling */
#define PROPERTY_CLUSTER_ON       "cluster_on" /* of an index */

/* Consumes *rest up to the next property with the prefix, which `out` omits. */
bool property_next(Str *rest, const char *prefix, Property *out);
/* NULL if absent. */
const char *property_get(const Object *object, const char *name);
bool property_is_true(const Object *object, const char *name);
/* A NULL value removes it. */
void property_set(Scope *scope, Object *object, const char *prefix, Property property);
/* A text[] of name=value; NULL if there is none. */
void writer_properties(RowWriter *writer, const Object *object, const char *prefix);
/* pg_class.relpersistence. Indexes and owned sequences follow their table. */
const char *relation_persistence(const Catalog *catalog, const Object *relation);
bool database_is_template(const Object *database);
bool database_allows_connections(const Object *database);

#endif
