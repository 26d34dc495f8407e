// SPDX-License-Identifier: Apache-2.0
//
// Downloads as huggingface_hub does, with its variables HF_ENDPOINT and HF_TOKEN. The hub redirects
// large files to other hosts, which never get the token. See hub.h.
#include "cli/admin/hub.h"

#include "catalog/model/model.h"
#include "os/file.h"
#include "os/web/url.h"

#include <stdlib.h>

#define ENDPOINT_DEFAULT "https://huggingface.co"
#define REDIRECTS_MAX    8
#define ATTEMPTS_MAX     3
#define NAME_CHARACTERS  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/"

static const char *variable(const char *name, const char *otherwise)
{
    const char *value = getenv(name);

    return value && *value ? value : otherwise;
}

/* It can stand in a URL's path as it is. */
static bool is_plain(const char *name)
{
    return *name && *name != '/' && *name != '.' && !strstr(name, "..") &&
           name[strspn(name, NAME_CHARACTERS)] == '\0';
}

bool hub_is_name(const char *name)
{
    const char *slash = strchr(name, '/');

    return is_plain(name) && slash && slash[1] && !strchr(slash + 1, '/');
}

Status hub_open(Ctx *ctx, Scope *scope, const char *name, const char *revision, ModelSource *out)
{
    Status st = OK;
    bool exists;

    *out = (ModelSource){.name = name, .revision = revision};
    TRY(files_exists(ctx, files_os(), name, &exists));
    if (exists)
        return OK;
    if (!hub_is_name(name))
        FAIL(ctx, E_UNDEFINED_FILE, "\"%s\" is neither a folder nor a name such as OWNER/MODEL",
             name);
    TRY(http_open(ctx, scope, &out->http));
done:
    return st;
}

static Status get(Ctx *ctx, Scope *scope, HttpClient *http, const char *url, HttpReply *out)
{
    Status st = OK;
    const char *token = variable("HF_TOKEN", NULL);
    HttpCall call = {.method = "GET",
                     .url = url,
                     .ca_file = variable("SSL_CERT_FILE", NULL),
                     .reply_bytes_max = MODEL_BYTES_MAX};
    WebUrl hub = web_url_split(scope, variable("HF_ENDPOINT", ENDPOINT_DEFAULT));

    if (token && strcmp(web_url_split(scope, url).origin, hub.origin) == 0) {
        http_call_add_header(&call, scope_printf(scope, "Authorization: Bearer %s", token));
        call.is_secret = true;
    }
    for (int attempt = 1;; attempt++) {
        TRY(http_send(ctx, http, &call, out));
        if (strtoull(http_reply_header(http, "Content-Length"), NULL, 10) > MODEL_BYTES_MAX) {
            st = error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED, "a model has at most %zu MB",
                             MODEL_BYTES_MAX >> 20);
            error_hint(ctx, "Choose a quantized variant, as in --file onnx/model_quantized.onnx.");
            break;
        }
        if (attempt == ATTEMPTS_MAX || !http_is_transient(out))
            break;
        TRY(http_back_off(ctx, attempt));
    }
done:
    return st;
}

static Status download(Ctx *ctx, Scope *scope, const ModelSource *source, const char *file,
                       Str *out)
{
    Status st = OK;
    const char *endpoint = variable("HF_ENDPOINT", ENDPOINT_DEFAULT);
    const char *url = scope_printf(scope, "%s%s%s/resolve/%s/%s", endpoint,
                                   endpoint[strlen(endpoint) - 1] == '/' ? "" : "/", source->name,
                                   source->revision, file);
    HttpReply reply;

    if (!is_plain(file) || !is_plain(source->revision))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "invalid name of a file or revision");
    for (int redirects = 0;; redirects++) {
        TRY(get(ctx, scope, source->http, url, &reply));
        const char *location = http_reply_header(source->http, "Location");
        if (reply.status / 100 != 3 || !*location || redirects == REDIRECTS_MAX)
            break;
        bool was_secure = strncmp(url, "https:", 6) == 0;
        url = web_url_resolve(scope, url, location);
        if (was_secure && strncmp(url, "https:", 6) != 0)
            FAIL(ctx, E_IO, "the download of %s was redirected away from HTTPS", file);
    }
    if (reply.failure)
        FAIL(ctx, E_IO, "could not download %s of %s: %s", file, source->name, reply.failure);
    if (reply.status == 200) {
        *out = str_copy(scope, reply.body);
    } else if (reply.status != 404) {
        st = error_raise(ctx, E_IO, "could not download %s of %s: HTTP status %ld", file,
                         source->name, reply.status);
        if (reply.status == 401 || reply.status == 403)
            error_hint(ctx, "Check the name. A private or gated model needs HF_TOKEN.");
    }
done:
    return st;
}

Status hub_read(Ctx *ctx, Scope *scope, const ModelSource *source, const char *file, Str *out)
{
    Status st = OK;
    const char *path = scope_printf(scope, "%s/%s", source->name, file);
    bool exists;

    *out = (Str){0};
    if (source->http)
        return download(ctx, scope, source, file, out);
    TRY(files_exists(ctx, files_os(), path, &exists));
    if (exists)
        TRY(files_read_all(ctx, scope, files_os(), path, out));
done:
    return st;
}
