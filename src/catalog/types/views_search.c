// SPDX-License-Identifier: Apache-2.0
//
// pg_ts_config and pg_ts_dict, from the table of built-in text search configurations.
// Columns in the order of system_views.def.
#include "catalog/view_int.h"
#include "types/search/config.h"

static Status write_configs(RowWriter *writer, bool dictionaries)
{
    uint32_t count;
    const TsConfig *configs = ts_configs(&count);

    for (uint32_t i = 0; i < count; i++) {
        writer_int(writer, dictionaries ? configs[i].dictionary_oid : configs[i].oid);
        writer_c(writer, dictionaries ? configs[i].dictionary : configs[i].name);
        writer_end(writer);
    }
    return OK;
}

Status view_pg_ts_config(Ctx *ctx UNUSED, RowWriter *writer, const Catalog *catalog UNUSED)
{
    return write_configs(writer, false);
}

Status view_pg_ts_dict(Ctx *ctx UNUSED, RowWriter *writer, const Catalog *catalog UNUSED)
{
    return write_configs(writer, true);
}
