// SPDX-License-Identifier: Apache-2.0
//
// The users of a cast are found among the users of its types, but those of built-in types are not
// listed. So while a database has a cast between such types, each definition that is stored is
// marked if it may apply one (commands/routine/cast_users.h). One thread a handle.
#ifndef DBASPOT_CATALOG_ROUTINE_CAST_MARKS_H
#define DBASPOT_CATALOG_ROUTINE_CAST_MARKS_H

#include "catalog/lookup.h"

/* Of a cast: all its users are marked. The casts of release 0.2.0 lack it. */
#define PROPERTY_TRACKED_CAST "tracked_cast"
/* The mark. It stays when the definition changes or the cast goes. */
#define PROPERTY_CAST_USER    "cast_user"

ObjectList catalog_tracked_casts(const Catalog *catalog, Scope *scope);
/* The marked objects, the possible users of their values, and the session's temporary objects,
   which may be older than another session's cast. In oid order. */
ObjectList catalog_possible_cast_users(const Catalog *catalog, Scope *scope);

#endif
