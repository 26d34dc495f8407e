// SPDX-License-Identifier: Apache-2.0
//
// pg_seclabel. Like dbaspot.model_content(), it shows a model only to its owners.
// commands/model/model_restore.c reads the labels back. See model_label.h.
#include "catalog/model/model_label.h"

#include "catalog/acl.h"
#include "catalog/model/model.h"
#include "catalog/security/tenant.h"
#include "catalog/view_int.h"
#include "os/crypto.h"
#include "types/json.h"

static void append_role(StrBuf *out, const Catalog *catalog, Oid oid)
{
    const Object *role = catalog_by_oid(catalog, oid);

    json_append_string(out, oid == 0 ? STR("public") : role ? role->name : STR("?"));
}

/* Up to the content's opening quote. */
static void append_head(StrBuf *out, const Catalog *catalog, const Model *model, int32_t version)
{
    const Object *head = &model->head.object;
    const char *separator = "";

    strbuf_printf(out, "{\"" MODEL_LABEL_NAME "\": ");
    json_append_string(out, head->name);
    strbuf_printf(out, ", \"" MODEL_LABEL_VERSION "\": %d", version);
    strbuf_printf(out, ", \"" MODEL_LABEL_CURRENT "\": %d", model->current);
    strbuf_printf(out, ", \"" MODEL_LABEL_OWNER "\": ");
    append_role(out, catalog, head->owner);
    strbuf_printf(out, ", \"" MODEL_LABEL_GRANTEES "\": [");
    for (uint32_t i = 0; i < head->acl_count; i++) {
        if (head->acl[i].grantee == head->owner || !(head->acl[i].privileges & ACL_EXECUTE))
            continue;
        strbuf_printf(out, "%s", separator);
        append_role(out, catalog, head->acl[i].grantee);
        separator = ", ";
    }
    strbuf_printf(out, "], \"" MODEL_LABEL_CONTENT "\": \"");
}

static bool write_label(void *arg, const Object *object)
{
    const ViewWalk *walk = arg;
    const ModelVersion *version = (const ModelVersion *)object;
    const Model *model = (const Model *)catalog_by_oid(walk->catalog, version->head.parent);
    StrBuf label = {0};
    void *copy;

    if (!acl_has_role(walk->catalog, catalog_session(walk->catalog)->role,
                      model->head.object.owner))
        return true;
    append_head(&label, walk->catalog, model, version->number);
    crypto_base64_append(&label, version->content);
    strbuf_printf(&label, "\"}");
    Status st = scope_alloc_data(walk->ctx, writer_scope(walk->writer), label.len, &copy);
    if (st == OK) {
        writer_int(walk->writer, model->head.object.schema);
        writer_int(walk->writer, CLASS_SCHEMA);
        writer_int(walk->writer, 0);
        writer_c(walk->writer, LABEL_PROVIDER);
        writer_text(walk->writer, str_make(memcpy(copy, label.ptr, label.len), label.len));
        writer_end(walk->writer);
    }
    strbuf_free(&label);
    return st == OK && ctx_check_cancel(walk->ctx) == OK;
}

Status view_pg_seclabel(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    catalog_each(catalog, OBJECT_MODEL_VERSION, write_label, &(ViewWalk){ctx, writer, catalog});
    return ctx->error.status;
}
