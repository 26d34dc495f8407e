// SPDX-License-Identifier: Apache-2.0
//
// Fuzzes the types that have a TypeOps. The first byte chooses the type; the rest is read as its
// text and as its binary form. An accepted value must survive both round trips. Paths are also run,
// and the text goes through the text search functions.
#include "func/datum_kernel.h"
#include "types/compare.h"
#include "types/contrib/ltree.h"
#include "types/spatial/geometry.h"

#define WORK_MAX         200000
#define MEMORY_BYTES_MAX (64 << 20)

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

/* By the letter that chooses them, from 'a'. */
static const char *const types[] = {
    "jsonpath", "tsquery",  "tsvector", "nummultirange", "int4range", "inet",
    "cidr",     "macaddr8", "money",    "timetz",        "text",      "hstore",
    "vector",   "ltree",    "lquery",   "ltxtquery",     "query_int", "box",
    "path",     "polygon",  "line",     "circle",        "cube",      "geometry"};

static Datum constant(FuncCall *call, Oid type, const char *text)
{
    Datum value;
    Status st = type_input(call->ctx, call->scope, sql_type(type), str_from(text), NULL, &value);

    ASSERT(st == OK);
    return value;
}

/* The first function of that name supplies the kernel and its variant. */
static void run(const FuncCall *outer, const char *name, const Datum *args, uint32_t count)
{
    FuncCall call = *outer;
    uint32_t overloads;

    call.func = func_overloads(str_from(name), &overloads)[0];
    call.ctx->work_left = WORK_MAX;
    Status st = kernel_apply(&call, call.func->kernel, args, count,
                             &(Datum){.type = sql_type(call.func->result)});
    ASSERT(st == call.ctx->error.status);
    error_clear(call.ctx);
    call.ctx->work_left = 0;
}

static void use(FuncCall *call, Datum value)
{
    if (value.type.oid == OID_JSONPATH) {
        Datum document = constant(
            call, OID_JSONB,
            "{\"a\": [1, -2.5, [\"x\", null]], \"b\": {\"a\": \"2024-01-31 10:00:00+02\"}}");
        run(call, "jsonb_path_query_array_tz", (Datum[]){document, value, document}, 3);
    } else if (value.type.oid == OID_TSQUERY) {
        Datum vector = constant(call, OID_TSVECTOR, "a:1,4A ab:2 b:3B c");
        run(call, "ts_rank_cd", (Datum[]){vector, value}, 2);
        run(call, "ts_rank", (Datum[]){vector, value}, 2);
        run(call, "ts_rewrite", (Datum[]){value, constant(call, OID_TSQUERY, "a & b"), value}, 3);
    } else if (value.type.oid == OID_LQUERY || value.type.oid == OID_LTXTQUERY) {
        run(call, "ltq_regex", (Datum[]){constant(call, OID_LTREE, "a.B_c.ab.a"), value}, 2);
    } else if (value.type.oid == OID_GEOMETRY) {
        static const char *const names[] = {"st_astext",   "st_asgeojson", "st_asgml",
                                            "st_assvg",    "st_geohash",   "st_length",
                                            "st_isclosed", "st_envelope"};
        Datum point = constant(call, OID_GEOMETRY, "POINT(1 1)");

        for (size_t i = 0; i < ARRAY_COUNT(names); i++)
            run(call, names[i], &value, 1);
        run(call, "st_distance", (Datum[]){value, point}, 2);
        run(call, "st_simplify", (Datum[]){value, constant(call, OID_FLOAT8, "1")}, 2);
    } else if (value.type.oid == OID_TEXT) {
        run(call, "metaphone", (Datum[]){value, constant(call, OID_INT4, "255")}, 2);
        run(call, "websearch_to_tsquery", &value, 1);
        run(call, "to_tsquery", &value, 1);
        for (uint32_t count = 2; count <= 3; count++)
            run(call, "ts_headline",
                (Datum[]){value, constant(call, OID_TSQUERY, "b | c:*"), value}, count);
        run(call, "parse_ident", &value, 1);
    }
}

static void round_trip(FuncCall *call, const Datum *value, bool binary)
{
    StrBuf *form = kernel_buffer(call);
    Vector vector;
    Datum back;

    datum_to_vector(value, call->scope, &vector);
    (binary ? type_send : type_output)(form, value->type, &vector, 0, NULL);
    Status st = (binary ? type_receive : type_input)(
        call->ctx, call->scope, value->type, str_make(strbuf_c(form), form->len), NULL, &back);
    ASSERT(st == E_OUT_OF_MEMORY ||
           (st == OK && datum_equal(value, &back) && datum_hash(value) == datum_hash(&back)));
    error_clear(call->ctx);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    Datum value;
    Ctx ctx;

    if (count == 0)
        return 0;
    SqlType type = sql_type(
        type_by_name(str_from(types[(uint8_t)(bytes[0] - 'a') % ARRAY_COUNT(types)]))->oid);
    Str input = {(const char *)bytes + 1, count - 1};
    for (int binary = !str_utf8_valid(input, NULL); binary < 2; binary++) {
        Scope *scope = scope_open(NULL, "fuzz");
        FuncCall call = {.ctx = &ctx, .scope = scope, .state_scope = scope};
        ctx_init(&ctx);
        scope_set_budget(scope, MEMORY_BYTES_MAX);
        if ((binary ? type_receive : type_input)(&ctx, scope, type, input, NULL, &value) == OK) {
            use(&call, value);
            round_trip(&call, &value, false);
            round_trip(&call, &value, true);
        }
        ctx_free(&ctx);
        scope_close(scope);
    }
    return 0;
}
