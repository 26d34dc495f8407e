// SPDX-License-Identifier: Apache-2.0
//
// Well-known text: ISO's form, and PostGIS's extended one (EWKT), which can carry an SRID. The
// other text forms share its numbers. Any thread.
#ifndef DBASPOT_TYPES_SPATIAL_WKT_H
#define DBASPOT_TYPES_SPATIAL_WKT_H

#include "types/spatial/geometry.h"

#define ORDINATE_DIGITS_DEFAULT 15

/* Tokens with optional blanks before them. Each function consumes its token if that is next. */
bool wkt_accept(Str *rest, char c);
Str wkt_word(Str *rest);
bool wkt_number(Str *rest, double *out);

/* The shortest digits that identify the value, rounded to at most `digits` behind the point. */
void ordinate_print(StrBuf *out, double value, int digits);

/* Either form, hexadecimal WKB or GeoJSON. 22P02 if it is none of them. */
Status geometry_parse(Ctx *ctx, Scope *scope, Str text, Geometry *out);
void wkt_print(StrBuf *out, const Geometry *geometry, bool is_extended, int digits);

#endif
