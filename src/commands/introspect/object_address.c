// SPDX-License-Identifier: Apache-2.0
//
// Checks the arguments, and turns identities into records. All calls of one transaction share a
// reader of the catalogs. See object_address.h.
#include "commands/introspect/object_address.h"

#include "base/map.h"
#include "commands/ddl_int.h"
#include "commands/introspect/identity.h"
#include "func/datum_kernel.h"
#include "sql/plan/routine_call.h"
#include "types/record.h"

/* What pg_get_object_address expects for a kind of object. */
enum {
    ONE_NAME = 1 << 0, /* without a schema */
    TYPE_NAME = 1 << 1,
    METHOD_FIRST = 1 << 2, /* before the schema */
    ONE_ARGUMENT = 1 << 3,
    TYPE_ARGUMENTS = 1 << 4,
};

typedef struct AddressKind {
    const char *name;
    uint32_t form;
    Status if_missing; /* 0: E_UNDEFINED_OBJECT */
} AddressKind;

static const AddressKind kinds[] = {
    {"table", 0, E_UNDEFINED_TABLE},
    {"index", 0, E_UNDEFINED_TABLE},
    {"sequence", 0, E_UNDEFINED_TABLE},
    {"view", 0, E_UNDEFINED_TABLE},
    {"materialized view", 0, E_UNDEFINED_TABLE},
    {"foreign table", 0, E_UNDEFINED_TABLE},
    {"table column", 0, E_UNDEFINED_COLUMN},
    {"foreign table column", 0, E_UNDEFINED_COLUMN},
    {"function", TYPE_ARGUMENTS, E_UNDEFINED_FUNCTION},
    {"procedure", TYPE_ARGUMENTS, E_UNDEFINED_FUNCTION},
    {"aggregate", TYPE_ARGUMENTS, E_UNDEFINED_FUNCTION},
    {"operator", TYPE_ARGUMENTS, E_UNDEFINED_FUNCTION},
    {"schema", ONE_NAME, E_INVALID_SCHEMA_NAME},
    {"database", ONE_NAME, E_INVALID_CATALOG_NAME},
    {"type", ONE_NAME | TYPE_NAME, 0},
    {"cast", ONE_NAME | TYPE_NAME | ONE_ARGUMENT | TYPE_ARGUMENTS, 0},
    {"domain constraint", ONE_NAME | TYPE_NAME | ONE_ARGUMENT, 0},
    {"user mapping", ONE_NAME | ONE_ARGUMENT, 0},
    {"publication relation", ONE_ARGUMENT, 0},
    {"operator class", METHOD_FIRST, 0},
    {"operator family", METHOD_FIRST, 0},
    {"role", ONE_NAME, 0},
    {"tablespace", ONE_NAME, 0},
    {"language", ONE_NAME, 0},
    {"access method", ONE_NAME, 0},
    {"extension", ONE_NAME, 0},
    {"event trigger", ONE_NAME, 0},
    {"foreign-data wrapper", ONE_NAME, 0},
    {"server", ONE_NAME, 0},
    {"publication", ONE_NAME, 0},
    {"subscription", ONE_NAME, 0},
    {"large object", ONE_NAME, 0},
    {"parameter ACL", ONE_NAME, 0},
    {"publication namespace", ONE_NAME, 0},
    {"transform", ONE_NAME, 0},
    {"table constraint", 0, 0},
    {"default value", 0, 0},
    {"trigger", 0, 0},
    {"policy", 0, 0},
    {"rule", 0, 0},
    {"collation", 0, 0},
    {"conversion", 0, 0},
    {"statistics object", 0, 0},
    {"default acl", 0, 0},
    {"operator of access method", 0, 0},
    {"function of access method", 0, 0},
    {"text search parser", 0, 0},
    {"text search dictionary", 0, 0},
    {"text search template", 0, 0},
    {"text search configuration", 0, 0},
};

struct ObjectAddresses {
    Scope *scope;
    CatalogReader *reader;
    U64Map *field_names; /* a Datum by the routine's oid, as record_make takes them */
};

/* FuncCall.state during one call of the kernel. */
typedef struct AddressState {
    BindEnv env;
    CatalogReader *reader;
    Str field_names;
} AddressState;

static Identifier identifier_of(const FuncCall *call)
{
    const AddressState *state = call->state;

    return (Identifier){call->ctx, call->scope, &state->env, state->reader};
}

static Status give_record(const FuncCall *call, const Datum *fields, uint32_t count, Datum *out)
{
    const AddressState *state = call->state;

    return record_make(call->ctx, call->scope, fields, count, state->field_names, &out->string);
}

// --- from an address to its names ---------------------------------------------------------------

static Status identify(const FuncCall *call, const Datum *arg, Identity *out)
{
    Identifier identifier = identifier_of(call);

    return identity_of_object(
        &identifier, (ObjectAddress){(Oid)arg[0].int64, (Oid)arg[1].int64, arg[2].int32}, out);
}

static Datum text_or_null(Str text)
{
    return text.ptr ? datum_string(OID_TEXT, text) : datum_null(sql_type(OID_TEXT));
}

static Datum quoted_or_null(Scope *scope, Str name)
{
    return text_or_null(name.ptr ? identity_quote(scope, name) : name);
}

static Datum kind_or_null(const Identity *identity)
{
    return text_or_null(identity->kind ? str_from(identity->kind) : (Str){0});
}

static Status identify_object(FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Identity identity;

    TRY(identify(call, arg, &identity));
    Datum fields[] = {kind_or_null(&identity), quoted_or_null(call->scope, identity.schema),
                      quoted_or_null(call->scope, identity.name), text_or_null(identity.text)};
    TRY(give_record(call, fields, ARRAY_COUNT(fields), out));
done:
    return st;
}

static Status text_array(Ctx *ctx, Scope *scope, const NameList *names, Datum *out)
{
    Datum *elements = scope_new_array(scope, Datum, names->count + 1);

    for (uint32_t i = 0; i < names->count; i++)
        elements[i] = datum_string(OID_TEXT, names->data[i]);
    *out = (Datum){.type = sql_type(OID_TEXT_ARRAY)};
    return array_make_1d(ctx, scope, sql_type(OID_TEXT), elements, names->count, &out->string);
}

static Status identify_as_address(FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Identity identity;

    TRY(identify(call, arg, &identity));
    Datum none = datum_null(sql_type(OID_TEXT_ARRAY));
    Datum fields[] = {kind_or_null(&identity), none, none};
    if (identity.kind) {
        TRY(text_array(call->ctx, call->scope, &identity.names, &fields[1]));
        TRY(text_array(call->ctx, call->scope, &identity.args, &fields[2]));
    }
    TRY(give_record(call, fields, ARRAY_COUNT(fields), out));
done:
    return st;
}

// --- from names to an address -------------------------------------------------------------------

static Status read_names(FuncCall *call, const Datum *array, NameList *out)
{
    Status st = OK;
    DatumList elements = {0};

    TRY(kernel_elements(call, array, &elements));
    for (uint32_t i = 0; i < elements.count; i++) {
        if (elements.data[i].is_null)
            FAIL(call->ctx, E_INVALID_PARAMETER_VALUE,
                 "name or argument lists may not contain nulls");
        array_push(call->scope, out, datum_str(&elements.data[i]));
    }
done:
    return st;
}

/* Spells the names of types as identities do. */
static Status respell_types(const Identifier *identifier, const NameList *names)
{
    Status st = OK;
    const TypeIoContext *io = identifier->env->io;
    int64_t type;

    for (uint32_t i = 0; i < names->count; i++) {
        TRY(io->reg_input(io->reg_arg, identifier->ctx, OID_REGTYPE, names->data[i], &type));
        names->data[i] = identity_of_type(identifier->scope, identifier->env, (Oid)type);
    }
done:
    return st;
}

static Status read_wanted(FuncCall *call, const Datum *arg, const AddressKind *kind, Identity *out)
{
    Status st = OK;
    Identifier identifier = identifier_of(call);

    *out = (Identity){.kind = kind->name};
    TRY(read_names(call, &arg[1], &out->names));
    TRY(read_names(call, &arg[2], &out->args));
    if ((kind->form & ONE_NAME) && out->names.count != 1)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "name list length must be exactly 1");
    if (out->names.count == 0)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "name list length must be at least 1");
    if ((kind->form & ONE_ARGUMENT) && out->args.count != 1)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "argument list length must be exactly 1");
    if (!(kind->form & (ONE_ARGUMENT | TYPE_ARGUMENTS)))
        out->args.count = 0;
    if (kind->form & TYPE_NAME)
        TRY(respell_types(&identifier, &out->names));
    if (kind->form & TYPE_ARGUMENTS)
        TRY(respell_types(&identifier, &out->args));
done:
    return st;
}

static Identity with_schema(Scope *scope, const Identity *wanted, uint32_t at, Str schema)
{
    Identity qualified = *wanted;

    qualified.names = (NameList){0};
    for (uint32_t i = 0; i < wanted->names.count; i++) {
        if (i == at)
            array_push(scope, &qualified.names, schema);
        array_push(scope, &qualified.names, wanted->names.data[i]);
    }
    return qualified;
}

/* Tries the names as they are, and then in each schema of the search path. */
static Status find_address(const FuncCall *call, const AddressKind *kind, const Identity *wanted,
                           ObjectAddress *out)
{
    Status st = OK;
    Identifier identifier = identifier_of(call);
    const BindEnv *env = identifier.env;

    TRY(identity_find(&identifier, wanted, out));
    for (uint32_t i = 0; !(kind->form & ONE_NAME) && !out->class && i < env->search_path_count;
         i++) {
        const Object *schema = catalog_by_oid(env->catalog, env->search_path[i]);

        if (schema == NULL)
            continue;
        Identity qualified =
            with_schema(call->scope, wanted, kind->form & METHOD_FIRST ? 1 : 0, schema->name);
        TRY(identity_find(&identifier, &qualified, out));
    }
done:
    return st;
}

static Status raise_missing(FuncCall *call, const AddressKind *kind, const NameList *names)
{
    StrBuf *text = kernel_buffer(call);

    for (uint32_t i = 0; i < names->count; i++)
        strbuf_printf(text, "%s%.*s", i ? "." : "", STR_ARGS(names->data[i]));
    return error_raise(call->ctx, kind->if_missing ? kind->if_missing : E_UNDEFINED_OBJECT,
                       "%s \"%s\" does not exist", kind->name, strbuf_c(text));
}

static Status get_object_address(FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    const AddressKind *kind = kinds;
    ObjectAddress address;
    Identity wanted;

    while (kind < kinds + ARRAY_COUNT(kinds) && !str_is(datum_str(&arg[0]), kind->name))
        kind++;
    if (kind == kinds + ARRAY_COUNT(kinds))
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "unrecognized object type \"%.*s\"",
             STR_ARGS(datum_str(&arg[0])));
    TRY(read_wanted(call, arg, kind, &wanted));
    TRY(find_address(call, kind, &wanted, &address));
    if (!address.class)
        return raise_missing(call, kind, &wanted.names);
    Datum fields[] = {{.type = sql_type(OID_OID), .int64 = address.class},
                      {.type = sql_type(OID_OID), .int64 = address.oid},
                      {.type = sql_type(OID_INT4), .int32 = address.column}};
    TRY(give_record(call, fields, ARRAY_COUNT(fields), out));
done:
    return st;
}

// --- calls --------------------------------------------------------------------------------------

ObjectAddresses *object_addresses_new(Scope *scope)
{
    ObjectAddresses *self = scope_new(scope, ObjectAddresses);

    *self = (ObjectAddresses){scope, catalog_reader_new(scope), u64map_new(scope)};
    return self;
}

static Status find_field_names(ObjectAddresses *self, const FuncCall *call, const Routine *routine,
                               Str *out)
{
    Status st = OK;
    Datum *array = u64map_get(self->field_names, routine->head.object.oid);
    NameList names = {0};

    if (array == NULL) {
        for (uint32_t i = 0; i < routine->params_count; i++) {
            if (param_is_output(&routine->params[i]))
                array_push(call->scope, &names, routine->params[i].name);
        }
        array = scope_new(self->scope, Datum);
        TRY(text_array(call->ctx, self->scope, &names, array));
        u64map_put(self->field_names, routine->head.object.oid, array);
    }
    *out = datum_str(array);
done:
    return st;
}

Status object_address_call(ObjectAddresses *self, FuncCall *call, const Vector *const *args,
                           uint32_t rows, Vector *out)
{
    Status st = OK;
    const Routine *routine = ((const RoutineCall *)call->func)->routine;
    DatumFunc function = get_object_address;
    AddressState state = {.reader = self->reader};
    FuncCall own = *call;

    if (str_is(routine->body, "pg_identify_object"))
        function = identify_object;
    else if (str_is(routine->body, "pg_identify_object_as_address"))
        function = identify_as_address;
    TRY(find_field_names(self, call, routine, &state.field_names));
    call->session->hooks->bind_env(call->session->session, &state.env);
    catalog_reader_refresh(self->reader, state.env.catalog, state.env.role);
    own.state = &state;
    TRY(kernel_each_row(&own, args, rows, function, out));
done:
    return st;
}
