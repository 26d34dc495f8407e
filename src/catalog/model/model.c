// SPDX-License-Identifier: Apache-2.0
//
// The classes of models and their versions, and the view dbaspot.models.
// See model.h.
#include "catalog/model/model.h"

#include "catalog/acl.h"
#include "catalog/view_int.h"
#include "func/model/runtime.h"

const ObjectClass model_class = {
    .noun = "model",
    .bytes = sizeof(Model),
    .fields = (const ClassField[]){CLASS_FIELD(Model, current), CLASS_FIELD(Model, latest), {0}},
    .in_schema = true,
    .privileges = ACL_EXECUTE};

const ObjectClass model_version_class = {
    .noun = "model version",
    .bytes = sizeof(ModelVersion),
    .fields = (const ClassField[]){CLASS_FIELD(ModelVersion, number),
                                   CLASS_FIELD(ModelVersion, created_us),
                                   CLASS_FIELD(ModelVersion, digest),
                                   CLASS_FIELD(ModelVersion, content),
                                   {0}}};

const ModelVersion *model_version(const Catalog *catalog, Scope *scope, const Model *model,
                                  int32_t number)
{
    ClassObjects all = catalog_parts(catalog, scope, OBJECT_MODEL_VERSION, model->head.object.oid);

    for (uint32_t i = 0; i < all.count; i++) {
        const ModelVersion *version = (const ModelVersion *)all.data[i];
        if (version->number == (number ? number : model->current))
            return version;
    }
    return NULL;
}

Status model_find_version(Ctx *ctx, Scope *scope, const Catalog *catalog, const Model *model,
                          int32_t number, const ModelVersion **out)
{
    *out = model_version(catalog, scope, model, number);
    if (*out)
        return OK;
    error_raise(ctx, E_UNDEFINED_OBJECT, "model \"%s\" has no version %d",
                model->head.object.name.ptr, number);
    return E_UNDEFINED_OBJECT;
}

// --- dbaspot.models -----------------------------------------------------------------------------

typedef struct Listing {
    Ctx *ctx;
    RowWriter *writer;
} Listing;

static void write_name(RowWriter *writer, Oid oid)
{
    const Object *object = catalog_by_oid(writer_catalog(writer), oid);

    if (object)
        writer_text(writer, object->name);
    else
        writer_null(writer);
}

/* A role sees the models that it may run or change. */
static bool write_version(void *arg, const Object *object)
{
    const Listing *listing = arg;
    RowWriter *writer = listing->writer;
    const Catalog *catalog = writer_catalog(writer);
    const ModelVersion *version = (const ModelVersion *)object;
    const Model *model = (const Model *)catalog_by_oid(catalog, version->head.parent);
    const Object *head = &model->head.object;
    Oid role = catalog_session(catalog)->role;
    Scope *scope = writer_scope(writer);
    const char *provider = runtime_provider(version->digest);
    OnnxSignature signature;

    if (!acl_privileges(catalog, role, head) && !acl_has_role(catalog, role, head->owner))
        return true;
    if (onnx_signature(listing->ctx, scope, version->content, &signature) != OK)
        return false;
    write_name(writer, head->schema);
    writer_text(writer, head->name);
    writer_int(writer, version->number);
    writer_bool(writer, version->number == model->current);
    write_name(writer, head->owner);
    writer_acl(writer, head);
    writer_int(writer, version->created_us);
    writer_int(writer, (int64_t)version->content.len);
    writer_text(writer, version->digest);
    writer_c(writer, onnx_describe(scope, &signature.inputs));
    writer_c(writer, onnx_describe(scope, &signature.outputs));
    if (provider)
        writer_c(writer, provider);
    else
        writer_null(writer);
    writer_end(writer);
    return true;
}

Status view_dbaspot_models(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    catalog_each(catalog, OBJECT_MODEL_VERSION, write_version, &(Listing){ctx, writer});
    return ctx->error.status;
}
