// SPDX-License-Identifier: Apache-2.0
//
// Resolves and checks access methods and operator classes; see index_method.h.
// Storage parameters are checked and recorded; only those of vector indexes have an effect.
#include "commands/table/index_method.h"

#include "catalog/external/external.h"
#include "commands/options.h"
#include "commands/table/vector_index.h"
#include "commands/types/family_ddl.h"

Status ddl_index_method(Ddl *d, Str name, const AstList *options, IndexSpec *spec)
{
    Status st = OK;
    const char *text = "";

    if (name.ptr && str_is(name, "rtree")) {
        ddl_notice(d, "00000", "substituting access method \"gist\" for obsolete method \"rtree\"");
        name = STR("gist");
    }
    while (name.ptr && spec->method < METHODS_COUNT &&
           !str_is(name, index_methods[spec->method].name))
        spec->method++;
    const char *extension =
        spec->method < METHODS_COUNT ? index_methods[spec->method].extension : NULL;
    if (spec->method == METHODS_COUNT || (extension && !catalog_extension(d->catalog, extension)))
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "access method \"%.*s\" does not exist", STR_ARGS(name));
    TRY(options_check(d->ctx, d->scope, options,
                      spec->method == METHOD_HNSW      ? OPTION_HNSW
                      : spec->method == METHOD_IVFFLAT ? OPTION_IVFFLAT
                                                       : OPTION_INDEX));
    for (uint32_t i = 0; i < options->count; i++) {
        const AstOption *option = (const AstOption *)options->items[i];
        Str value = STR("true");
        if (option->value)
            TRY(ast_option_string(d->ctx, d->scope, option, &value));
        if (str_is(option->name, "buffering") && !str_is(value, "auto") &&
            type_input(d->ctx, d->scope, sql_type(OID_BOOL), value, NULL, &(Datum){0}) != OK) {
            error_clear(d->ctx);
            FAIL(d->ctx, E_INVALID_PARAMETER_VALUE,
                 "invalid value for enum option \"buffering\": %.*s", STR_ARGS(value));
        }
        text = scope_printf(d->scope, "%s%s%.*s=%.*s", text, i ? "," : "", STR_ARGS(option->name),
                            STR_ARGS(value));
    }
    spec->options = str_from(text);
done:
    return st;
}

static Status unable(Ddl *d, IndexMethod method, const char *what)
{
    return error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED, "access method \"%s\" does not support %s",
                       index_methods[method].name, what);
}

static bool is_installed(Ddl *d, const OpClass *opclass)
{
    return opclass &&
           (opclass->extension == NULL || catalog_extension(d->catalog, opclass->extension));
}

/* Conflicts are found by one term of each value, or by the key. */
static bool can_exclude(const OpClass *opclass, const char *name)
{
    const TermOps *terms = opclass ? opclass->terms : NULL;

    if (strcmp(name, "=") == 0 || strcmp(name, "<>") == 0)
        return terms ? opclass_searches(opclass, "=") : *name == '=';
    const OperatorInfo *op = terms == &interval_terms || terms == &point_terms
                                 ? operator_exact(name, opclass->type, opclass->type)
                                 : NULL;
    return op && op->commutator && strcmp(op->commutator, name) == 0 &&
           opclass_searches(opclass, name);
}

Status ddl_check_index_column(Ddl *d, IndexMethod method, const IndexColumn *column)
{
    Status st = OK;
    SqlType type = sql_type(column->key.type.oid);
    const OpClass *opclass = opclass_of(method, column->opclass, type.oid);

    if (method == METHOD_BTREE)
        TRY(ddl_check_key_type(d, type));
    else if (column->opclass && opclass == NULL)
        FAIL(d->ctx, E_DATATYPE_MISMATCH, "the index's operator class does not accept data type %s",
             ddl_type_name(d, type));
    else if (!is_installed(d, opclass)) {
        error_raise(d->ctx, E_UNDEFINED_OBJECT,
                    "data type %s has no default operator class for access method \"%s\"",
                    ddl_type_name(d, type), index_methods[method].name);
        error_hint(
            d->ctx, "%s",
            opclass ? scope_printf(d->scope, "The extension %s provides one.", opclass->extension)
                    : "You must specify an operator class for the index.");
        return E_UNDEFINED_OBJECT;
    }
    if (index_methods[method].nearest && column->key.type.typmod < 0)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "column does not have dimensions");
    if (column->excludes.len && !can_exclude(opclass, str_to_c(d->scope, column->excludes)))
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE,
             "operator %.*s is not a commutative member of the operator class for %s",
             STR_ARGS(column->excludes), ddl_type_name(d, type));
done:
    return st;
}

static Status find_opclass(Ddl *d, IndexMethod method, Str name, IndexColumn *column)
{
    uint32_t count;
    const OpClass *classes = opclass_rows(&count);
    Oid type = column->key.type.oid;

    for (const OpClass *c = classes; c < classes + count; c++) {
        if (c->method != method || !str_is(name, c->name) || !is_installed(d, c))
            continue;
        bool accepts = opclass_accepts(c, type);
        column->opclass = accepts && c != opclass_of(method, 0, type) ? c->oid : 0;
        /* The first release took any btree class of the type's category. */
        if (accepts ||
            (method == METHOD_BTREE && type_info(c->type)->category == type_info(type)->category))
            return OK;
        return error_raise(d->ctx, E_DATATYPE_MISMATCH,
                           "operator class \"%s\" does not accept data type %s", c->name,
                           ddl_type_name(d, column->key.type));
    }
    return error_raise(d->ctx, E_UNDEFINED_OBJECT,
                       "operator class \"%.*s\" does not exist for access method \"%s\"",
                       STR_ARGS(name), index_methods[method].name);
}

/* They size PostgreSQL's signatures and summaries, which have no counterpart here. */
static Status check_opclass_options(Ddl *d, IndexMethod method, const AstList *options)
{
    static const struct {
        const char *name;
        IndexMethod method;
        double low, high;
    } known[] = {{"siglen", METHOD_GIST, 1, 2024},
                 {"numranges", METHOD_GIST, 1, 252},
                 {"n_distinct_per_range", METHOD_BRIN, -1, INT32_MAX},
                 {"false_positive_rate", METHOD_BRIN, 0.0001, 0.25},
                 {"values_per_range", METHOD_BRIN, 8, 256}};
    Status st = OK;

    for (uint32_t i = 0; i < options->count; i++) {
        const AstOption *option = (const AstOption *)options->items[i];
        size_t k = 0;
        Datum value;
        Str text;

        while (k < ARRAY_COUNT(known) &&
               (known[k].method != method || !str_is(option->name, known[k].name)))
            k++;
        if (k == ARRAY_COUNT(known))
            FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "unrecognized parameter \"%s\"",
                 option->name.ptr);
        TRY(ast_option_string(d->ctx, d->scope, option, &text));
        TRY(type_input(d->ctx, d->scope, sql_type(OID_FLOAT8), text, NULL, &value));
        if (!(value.float64 >= known[k].low && value.float64 <= known[k].high))
            FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "value %.*s out of bounds for option \"%s\"",
                 STR_ARGS(text), known[k].name);
    }
done:
    return st;
}

Status ddl_index_opclass(Ddl *d, IndexMethod method, const AstIndexKey *key, IndexColumn *column)
{
    if (method != METHOD_BTREE &&
        (key->order != AST_SORT_DEFAULT || key->nulls != AST_NULLS_DEFAULT))
        return unable(d, method, "ASC/DESC and NULLS FIRST/LAST options");
    if (key->opclass.name.ptr &&
        ddl_find_by_method(d, OBJECT_OPERATOR_CLASS, method, &key->opclass))
        return ddl_unsupported(d, -1, "a user's operator class outside a hash partition key is",
                               NULL);
    Status st = key->opclass.name.ptr ? find_opclass(d, method, key->opclass.name, column) : OK;

    return st == OK ? check_opclass_options(d, method, &key->opclass_options) : st;
}

Status ddl_check_index_spec(Ddl *d, const IndexSpec *spec)
{
    Status st = OK;
    const IndexMethodInfo *method = &index_methods[spec->method];

    if (spec->unique && spec->method != METHOD_BTREE)
        return unable(d, spec->method, "unique indexes");
    if (spec->included_count && !method->includes)
        return unable(d, spec->method, "included columns");
    if (spec->columns_count > 1 && !method->multicolumn)
        return unable(d, spec->method, "multicolumn indexes");
    if (spec->exclusion && !method->excludes)
        return unable(d, spec->method, "exclusion constraints");
    if (spec->method == METHOD_HNSW)
        st = vector_index_check_options(d->ctx, spec->options);
    for (uint32_t i = 0; i < spec->columns_count && st == OK; i++)
        st = ddl_check_index_column(d, spec->method, &spec->columns[i]);
    return st;
}
