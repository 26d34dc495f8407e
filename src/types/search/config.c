// SPDX-License-Identifier: Apache-2.0
//
// The table of text search configurations, and the types regconfig and regdictionary.
// See config.h.
#include "types/search/config.h"

#include "types/io_int.h"

// clang-format off
/* The oids are stored in regconfig columns: they never change. */
#define STEMMING(number, name, ascii) {9300 + (number), #name, 9350 + (number), \
                                       #name "_stem", 9350 + (ascii)}
#define SNOWBALL(number, name)        STEMMING(number, name, number)
#define WITH_ENGLISH(number, name)    STEMMING(number, name, 6)
static const TsConfig configs[] = {
    {TS_CONFIG_SIMPLE, "simple", TS_DICTIONARY_SIMPLE, "simple", TS_DICTIONARY_SIMPLE},
    SNOWBALL(0, arabic), SNOWBALL(1, armenian), SNOWBALL(2, basque), SNOWBALL(3, catalan),
    SNOWBALL(4, danish), SNOWBALL(5, dutch), SNOWBALL(6, english), SNOWBALL(7, finnish),
    SNOWBALL(8, french), SNOWBALL(9, german), SNOWBALL(10, greek), WITH_ENGLISH(11, hindi),
    SNOWBALL(12, hungarian), SNOWBALL(13, indonesian), SNOWBALL(14, irish), SNOWBALL(15, italian),
    SNOWBALL(16, lithuanian), SNOWBALL(17, nepali), SNOWBALL(18, norwegian),
    SNOWBALL(19, portuguese), SNOWBALL(20, romanian), WITH_ENGLISH(21, russian),
    SNOWBALL(22, serbian),
    SNOWBALL(23, spanish), SNOWBALL(24, swedish), SNOWBALL(25, tamil), SNOWBALL(26, turkish),
    SNOWBALL(27, yiddish),
};
// clang-format on

const TsConfig *ts_configs(uint32_t *count)
{
    *count = ARRAY_COUNT(configs);
    return configs;
}

const TsConfig *ts_config_by_oid(int64_t oid)
{
    for (size_t i = 0; i < ARRAY_COUNT(configs); i++) {
        if (configs[i].oid == oid || configs[i].dictionary_oid == oid)
            return &configs[i];
    }
    return NULL;
}

static Status config_input(TYPE_READ_PARAMS)
{
    const Str schema = STR("pg_catalog.");
    bool is_config = type.oid == OID_REGCONFIG;
    Str name = str_trim(text);

    if (name.len && name.ptr[0] >= '0' && name.ptr[0] <= '9')
        return io_number_find(OID_OID)->input(ctx, scope, type, text, io, out);
    if (name.len > schema.len && str_equal_nocase(str_make(name.ptr, schema.len), schema))
        name = str_make(name.ptr + schema.len, name.len - schema.len);
    if (name.len > 2 && name.ptr[0] == '"' && name.ptr[name.len - 1] == '"')
        name = str_make(name.ptr + 1, name.len - 2);
    for (size_t i = 0; i < ARRAY_COUNT(configs); i++) {
        out->int64 = is_config ? configs[i].oid : configs[i].dictionary_oid;
        if (str_equal_nocase(name, str_from(is_config ? configs[i].name : configs[i].dictionary)))
            return OK;
    }
    if (io && io->reg_input) {
        Status st = io->reg_input(io->reg_arg, ctx, type.oid, text, &out->int64);
        if (st != E_UNDEFINED_OBJECT && st != E_INVALID_TEXT)
            return st;
        error_clear(ctx);
    }
    const char *dot = memrchr(name.ptr, '.', name.len), *base = dot ? dot + 1 : name.ptr;
    out->int64 = TS_DICTIONARY_UNACCENT;
    if (!is_config && str_is(str_make(base, name.len - (size_t)(base - name.ptr)), "unaccent"))
        return OK;
    return error_raise(ctx, E_UNDEFINED_OBJECT, "text search %s \"%.*s\" does not exist",
                       is_config ? "configuration" : "dictionary", (int)text.len, text.ptr);
}

static void config_output(TYPE_WRITE_PARAMS)
{
    int64_t oid = vector_at(v, int64_t, row);
    const TsConfig *config = ts_config_by_oid(oid);

    if (config && (config->oid == oid) == (type.oid == OID_REGCONFIG))
        strbuf_append_c(out, config->oid == oid ? config->name : config->dictionary);
    else if (io && io->reg_output && io->reg_output(io->reg_arg, type.oid, oid, out))
        return;
    else if (oid == TS_DICTIONARY_UNACCENT && type.oid != OID_REGCONFIG)
        strbuf_append_c(out, "unaccent");
    else
        strbuf_printf(out, "%u", (Oid)oid);
}

static Status config_receive(TYPE_READ_PARAMS)
{
    return io_number_find(OID_OID)->receive(ctx, scope, type, text, io, out);
}

static void config_send(TYPE_WRITE_PARAMS)
{
    io_put_be(out, (uint64_t)vector_at(v, int64_t, row), 4);
}

const TypeOps regconfig_ops = {.io = {config_input, config_output, config_receive, config_send}};
