// SPDX-License-Identifier: Apache-2.0
//
// ctid as a function of a row's key and version, and the way back, which lets a condition on it
// bound a scan. A key that is one integer gives a tid. No other key fits into one, so it gives its
// bytes as text. Any thread.
#ifndef DBASPOT_SQL_PLAN_CTID_H
#define DBASPOT_SQL_PLAN_CTID_H

#include "sql/plan/plan.h"

enum { OID_TID_ARRAY = 1010 };

/* `key` is the column with the row's key. NULL: the row is not stored yet, and the result fails if
   it is evaluated. */
Expr *ctid_expr(Scope *scope, const Table *table, bool is_partitioned, Expr *key, Expr *xmin);
/* Makes a row's ctid fail with 0A000 where its key leaves no room for its version. */
void ctid_require_version(Expr *call);
/* An int4 with the sign of `ctid - bound`; `bound` is a tid or text. Tools split a table at page
   bounds, such as (1000,0), and rely on each row being in exactly one range. Rows have no pages, so
   to such a bound they all lie at (0,1). That would make a batch of changes take the whole table,
   so with `changes_rows` such a bound raises 0A000. */
Status ctid_order_expr(Ctx *ctx, Scope *scope, Expr *ctid, Expr *bound, bool changes_rows,
                       Expr **out);
/* Whether the expression is a row's ctid. */
bool ctid_is_call(const Expr *expr);
/* The type that stands for tid or tid[] where a ctid is text; 0 for any other type. */
static inline Oid ctid_text_type(Oid type)
{
    return type == OID_TID ? OID_TEXT : type == OID_TID_ARRAY ? OID_TEXT_ARRAY : OID_INVALID;
}
/* Whether this is the output of a ctid that is text, or of an array with at least one. */
bool ctid_is_text(const char *output, bool is_array);
/* Whether the expression is the ctid of the rows of this scan. */
bool ctid_is_of_scan(const Expr *expr, const Plan *scan);
/* The keys that a row of this table itself with this ctid may have; returns how many. If the table
   has partitions or children, a ctid begins with the relation. */
#define CTID_KEYS_MAX 2
uint32_t ctid_to_keys(Scope *scope, const Table *table, bool is_partitioned, const Datum *ctid,
                      Str out[CTID_KEYS_MAX]);
/* The value that a part of the table's key has in the row with this ctid; for an array of ctids, or
   if there may be two values, an array of values. `own` is the ctid of the table's scan. NULL if
   the part cannot be read from a key. */
Expr *ctid_key_part(Scope *scope, const Table *table, const Expr *own, Expr *ctid, uint32_t part);
/* As the part of a text ctid: the encoded key, as bytea. */
#define CTID_WHOLE_KEY UINT32_MAX
/* `expr` may be NULL. */
bool ctid_gives_whole_keys(const Expr *expr);

#endif
