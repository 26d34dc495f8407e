// SPDX-License-Identifier: Apache-2.0
//
// Creates and drops models and their versions, and changes their privileges. PostgreSQL's grammar
// has no statements for them. See model_ddl.h.
#include "commands/model/model_ddl.h"

#include "base/settings.h"
#include "commands/acl/privilege.h"
#include "commands/class/class_ddl.h"
#include "commands/security/admin_call.h"
#include "func/model/runtime.h"
#include "os/crypto.h"
#include "sql/bind/model/bind_model.h"

static const char *describe_version(Ddl *d, const Object *object)
{
    const ClassObject *version = (const ClassObject *)object;

    return scope_printf(d->scope, "version %s of %s", object->name.ptr,
                        ddl_describe(d, catalog_by_oid(d->catalog, version->parent)));
}

const ClassCommands model_commands = {0};
const ClassCommands model_version_commands = {.describe = describe_version};

typedef struct Request {
    const AstAdminCall *ast;
    AstName name;
    int32_t version; /* written after the name, else 0 */
    const Model *model;
} Request;

/* Finds and locks a model that the current role owns. */
static Status open_model(Ddl *d, const Object *object, const Model **out)
{
    Status st = OK;

    TRY(ddl_check_owner(d, object));
    TRY(ddl_class_lock(d, &object));
    *out = (const Model *)object;
done:
    return st;
}

// --- versions -----------------------------------------------------------------------------------

static bool add_size(void *total, const Object *version)
{
    *(size_t *)total += ((const ModelVersion *)version)->content.len;
    return true;
}

static Status check_size(Ddl *d, size_t bytes)
{
    Status st = OK;
    int64_t limit = settings_int(d->bind->server_settings, SETTING_MODEL_STORAGE);

    if (bytes > MODEL_BYTES_MAX)
        FAIL(d->ctx, E_PROGRAM_LIMIT_EXCEEDED, "a model has at most %zu MB", MODEL_BYTES_MAX >> 20);
    catalog_each(d->catalog, OBJECT_MODEL_VERSION, add_size, &bytes);
    if (bytes > (uint64_t)limit) {
        st = error_raise(d->ctx, E_PROGRAM_LIMIT_EXCEEDED,
                         "the models of this database would exceed model_storage");
        error_hint(d->ctx, "Drop old versions with dbaspot.drop_model('name@version').");
    }
done:
    return st;
}

/* Views and defaults have stored the types that the model returns. */
static Status check_same_outputs(Ddl *d, const Model *model, const OnnxPorts *outputs)
{
    Status st = OK;
    OnnxSignature old;

    TRY(onnx_signature(d->ctx, d->scope, model_version(d->catalog, d->scope, model, 0)->content,
                       &old));
    bool same = old.outputs.count == outputs->count;
    for (uint32_t i = 0; same && i < outputs->count; i++) {
        const OnnxPort *a = &old.outputs.data[i], *b = &outputs->data[i];
        same = strcmp(a->name, b->name) == 0 && a->element == b->element &&
               onnx_port_type(a) == onnx_port_type(b);
    }
    if (same)
        return OK;
    st =
        error_raise(d->ctx, E_DATATYPE_MISMATCH,
                    "a new version cannot change the names or types of the outputs of model \"%s\"",
                    model->head.object.name.ptr);
    error_detail(d->ctx, "They are %s; the new version has %s.",
                 onnx_describe(d->scope, &old.outputs), onnx_describe(d->scope, outputs));
    error_hint(d->ctx, "Use another name, or drop the model first.");
done:
    return st;
}

static Status check_content(Ddl *d, const Model *existing, ModelCode *code)
{
    Status st = OK;
    uint8_t *digest = scope_alloc(d->scope, DIGEST_BYTES_MAX);

    TRY(check_size(d, code->content.len));
    TRY(onnx_check(d->ctx, d->scope, code->content));
    TRY(onnx_signature(d->ctx, d->scope, code->content, &code->signature));
    if (existing)
        TRY(check_same_outputs(d, existing, &code->signature.outputs));
    TRY(crypto_digest(d->ctx, DIGEST_SHA256, code->content, digest, &code->digest.len));
    code->digest.ptr = (const char *)digest;
    TRY(runtime_load(d->ctx, d->scope, code));
done:
    return st;
}

static Status create_model(Ddl *d, Request *r)
{
    Status st = OK;
    ModelCode code = {.name = r->name.name.ptr, .content = r->ast->args[1]};
    Model model = {.head.object = {.kind = OBJECT_MODEL, .name = r->name.name}};

    if (r->name.name.len > NAME_BYTES_MAX)
        FAIL(d->ctx, E_NAME_TOO_LONG, "a model's name has at most %d bytes", NAME_BYTES_MAX);
    TRY(ddl_creation_schema(d, &r->name, AST_PERMANENT, &model.head.object.schema));
    const ClassObject *existing = catalog_same_identity(d->catalog, d->scope, &model.head);
    if (existing)
        TRY(open_model(d, &existing->object, &r->model));
    const ModelVersion *same =
        r->model && r->version ? model_version(d->catalog, d->scope, r->model, r->version) : NULL;
    if (same && str_equal(same->content, code.content))
        return OK;
    if (same)
        FAIL(d->ctx, E_DUPLICATE_OBJECT, "model \"%s\" already has another version %d",
             r->name.name.ptr, r->version);
    TRY(check_content(d, r->model, &code));
    if (r->model)
        model = *r->model;
    else
        model.head.object = ddl_new_object(d, OBJECT_MODEL, model.head.object.schema, r->name.name);
    int32_t number = r->version ? r->version : model.latest + 1;
    /* The vectors of another version cannot be compared with those that are stored. */
    if (!r->model || code.signature.text.tokenizer.len == 0)
        model.current = number;
    model.latest = MAX(model.latest, number);
    ModelVersion version = {.number = number,
                            .created_us = d->bind->session->transaction_start_us,
                            .digest = code.digest,
                            .content = code.content};
    TRY(ddl_class_put(d, &model.head));
    version.head = ddl_class_new_part(d, OBJECT_MODEL_VERSION, &model.head.object,
                                      str_from(scope_printf(d->scope, "%d", version.number)));
    TRY(ddl_class_put(d, &version.head));
    *r->ast->result = version.number;
done:
    return st;
}

static Status set_current_model(Ddl *d, Request *r)
{
    Status st = OK;
    Model model = *r->model;
    const ModelVersion *version;

    if (r->version == 0)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "name a version, as in '%s@1'", r->name.name.ptr);
    TRY(model_find_version(d->ctx, d->scope, d->catalog, r->model, r->version, &version));
    model.current = version->number;
    TRY(ddl_class_put(d, &model.head));
done:
    return st;
}

static Status drop_model(Ddl *d, Request *r)
{
    Status st = OK;
    DropSet *set = ddl_drop_new(d, str_is(r->ast->args[1].ptr ? r->ast->args[1] : STR(""), "t"));
    const ModelVersion *version = NULL;

    if (r->version)
        TRY(model_find_version(d->ctx, d->scope, d->catalog, r->model, r->version, &version));
    if (r->version == r->model->current) {
        st = error_raise(d->ctx, E_OBJECT_IN_USE, "cannot drop the current version of model \"%s\"",
                         r->name.name.ptr);
        error_hint(d->ctx, "Choose another with dbaspot.set_current_model(), or drop the model.");
        goto done;
    }
    ddl_drop_add(set, version ? &version->head.object : &r->model->head.object);
    TRY(ddl_drop_run(set));
done:
    return st;
}

// --- privileges ---------------------------------------------------------------------------------

static Status change_grant(Ddl *d, Request *r)
{
    Str name = r->ast->args[1];
    AstRole role = {.kind = str_is(name, "public") ? AST_ROLE_PUBLIC : AST_ROLE_NAME, .name = name};
    /* A model has the privileges of a function. */
    AstGrant grant = {.grant = r->ast->call == &admin_call_grant_model,
                      .type = AST_OBJ_FUNCTION,
                      .grantees = {&(AstNode *){&role.node}, 1}};

    return ddl_grant_on(d, &grant, &r->model->head.object);
}

static Status set_model_owner(Ddl *d, Request *r)
{
    Status st = OK;
    const Role *owner;

    TRY(ddl_find_role(d, &(AstRole){.kind = AST_ROLE_NAME, .name = r->ast->args[1]}, &owner));
    TRY(ddl_check_new_owner(d, &r->model->head.object, owner));
    TRY(ddl_put_owner(d, &r->model->head.object, owner->object.oid));
done:
    return st;
}

// --- calls --------------------------------------------------------------------------------------

typedef struct ModelCall {
    Status (*run)(Ddl *d, Request *r);
    bool takes_version;
} ModelCall;

static Status run_call(Ddl *d, const AstAdminCall *ast)
{
    Status st = OK;
    const ModelCall *call = ast->call->data;
    Request r = {.ast = ast};

    TRY(model_parse_name(d->ctx, d->scope, ast->args[0], &r.name, &r.version));
    if (r.version && !call->takes_version)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "%s takes a model's name without a version",
             ast->function);
    if (call->run != create_model) {
        TRY(model_find(d->ctx, d->scope, d->bind, &r.name, &r.model));
        TRY(open_model(d, &r.model->head.object, &r.model));
    }
    TRY(call->run(d, &r));
done:
    return st;
}

const AdminCall admin_call_create_model = {run_call, 2, &(const ModelCall){create_model, false}};
const AdminCall admin_call_restore_model = {run_call, 2, &(const ModelCall){create_model, true}};
const AdminCall admin_call_set_current_model = {run_call, 1,
                                                &(const ModelCall){set_current_model, true}};
const AdminCall admin_call_drop_model = {run_call, 1, &(const ModelCall){drop_model, true}};
const AdminCall admin_call_grant_model = {run_call, 2, &(const ModelCall){change_grant, false}};
const AdminCall admin_call_revoke_model = {run_call, 2, &(const ModelCall){change_grant, false}};
const AdminCall admin_call_set_model_owner = {run_call, 2,
                                              &(const ModelCall){set_model_owner, false}};
