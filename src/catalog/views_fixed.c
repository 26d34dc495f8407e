// SPDX-License-Identifier: Apache-2.0
//
// The catalogs whose rows no statement can change: pg_conversion, pg_tablespace and pg_ts_parser.
// See view_int.h.
#include "catalog/view_int.h"

#include "types/encoding.h"

#include <ctype.h>

enum { ENCODING_UTF8 = 6, ENCODINGS_END = 42, FIRST_CONVERSION_OID = 4400 };

static void write_conversion(RowWriter *writer, Oid oid, const Encoding *from, const Encoding *to)
{
    char *name = scope_printf(writer_scope(writer), "%s_to_%s", from->name, to->name);

    for (char *at = name; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    writer_int(writer, oid);
    writer_c(writer, name);
    writer_int(writer, from->number);
    writer_int(writer, to->number);
    writer_end(writer);
}

Status view_pg_conversion(Ctx *ctx UNUSED, RowWriter *writer, const Catalog *catalog UNUSED)
{
    const Encoding *utf8 = encoding_by_number(ENCODING_UTF8);

    for (int32_t number = 1; number < ENCODINGS_END; number++) {
        const Encoding *other = encoding_by_number(number);
        Oid oid = FIRST_CONVERSION_OID + 2 * (Oid)number;

        if (other == NULL || other == utf8)
            continue;
        write_conversion(writer, oid, other, utf8);
        write_conversion(writer, oid + 1, utf8, other);
    }
    return OK;
}

static void write_named(RowWriter *writer, Oid oid, const char *name)
{
    writer_int(writer, oid);
    writer_c(writer, name);
    writer_end(writer);
}

Status view_pg_tablespace(Ctx *ctx UNUSED, RowWriter *writer, const Catalog *catalog UNUSED)
{
    write_named(writer, 1663, "pg_default");
    write_named(writer, 1664, "pg_global");
    return OK;
}

Status view_pg_ts_parser(Ctx *ctx UNUSED, RowWriter *writer, const Catalog *catalog UNUSED)
{
    write_named(writer, 3722, "default");
    return OK;
}
