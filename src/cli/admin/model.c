// SPDX-License-Identifier: Apache-2.0
//
// dbaspot model add: joins an ONNX file, its tokenizer and the settings of sentence-transformers
// into one ONNX file, and stores that with create_model(). The server downloads nothing.
#include "cli/admin/admin.h"
#include "cli/admin/hub.h"
#include "func/model/onnx.h"
#include "types/jsonb.h"

#include <ctype.h>
#include <stdio.h>

#define TOKENS_DEFAULT 512

static const char usage[] =
    "Usage: dbaspot model add SOURCE [OPTIONS]\n\n"
    "Stores a text embedding model for embed(). SOURCE is a folder, or a name on the Hugging Face\n"
    "Hub such as Xenova/all-MiniLM-L6-v2. It must have tokenizer.json and an ONNX file.\n\n"
    "  --url URL         the server " ADMIN_URL_HELP
    "  --name NAME       its name in SQL [the source's last part, as in all_minilm_l6_v2]\n"
    "  --file PATH       the ONNX file [onnx/model.onnx, or model.onnx]\n"
    "  --revision NAME   a branch, tag or commit on the hub [main]\n"
    "  --pooling HOW     mean, cls or last [as in the configuration of sentence-transformers]\n"
    "  --max-tokens N    the longest text [as in the source's configuration, or 512]\n"
    "  --truncate        cut longer texts, instead of failing\n"
    "  --normalize       scale vectors to length 1 [as in modules.json, or yes]\n"
    "  --no-normalize    leave vectors at their length\n\n"
    "HF_ENDPOINT names another hub, and HF_TOKEN gives access to private models.\n";

typedef struct Job {
    Admin *admin;
    ModelSource source;
    ModelSource
        pipeline; /* has the configuration: the source, or the model that it was made from */
    const char *name, *file, *revision, *pooling;
    int64_t tokens_max;
    bool normalizes, keeps_length, truncates;
    bool is_pooled; /* the ONNX file has the whole pipeline */
} Job;

static Status read_required(Job *job, const char *file, Str *out)
{
    Status st = hub_read(job->admin->ctx, job->admin->scope, &job->source, file, out);

    if (st != OK || out->len)
        return st;
    return error_raise(job->admin->ctx, E_UNDEFINED_FILE, "%s has no %s", job->source.name, file);
}

/* As jsonb; without an address if the file is missing. */
static Status read_config(Job *job, const ModelSource *source, const char *file, Str *out)
{
    Status st = OK;
    Admin *admin = job->admin;
    JsonbBuilder *builder = jsonb_builder_new(admin->scope);
    StrView *value = scope_new(admin->scope, StrView);

    TRY(hub_read(admin->ctx, admin->scope, source, file, out));
    if (out->ptr == NULL)
        return OK;
    st = jsonb_put_text(admin->ctx, builder, *out);
    if (st != OK)
        error_hint(admin->ctx, "This is the file %s.", file);
    TRY(st);
    TRY(jsonb_take(admin->ctx, builder, admin->scope, value));
    *out = strview_str(value);
done:
    return st;
}

static Str member(Str config, const char *key)
{
    return config.ptr && jsonb_kind(config) == JSON_OBJECT
               ? jsonb_member(config, str_from(key), &(uint32_t){0})
               : (Str){0};
}

/* A tokenizer without a limit has a huge number there. */
static Status find_tokens_max(Job *job)
{
    static const char *const places[][2] = {{"sentence_bert_config.json", "max_seq_length"},
                                            {"tokenizer_config.json", "model_max_length"}};
    Status st = OK;

    for (size_t i = 0; job->tokens_max == 0 && i < ARRAY_COUNT(places); i++) {
        int64_t number;
        Str config;
        TRY(read_config(job, i ? &job->source : &job->pipeline, places[i][0], &config));
        Str value = member(config, places[i][1]);
        if (value.ptr && jsonb_integer(value, &number) && number >= ONNX_TOKENS_MIN &&
            number <= ONNX_TOKENS_MAX)
            job->tokens_max = number;
    }
    if (job->tokens_max == 0)
        job->tokens_max = TOKENS_DEFAULT;
done:
    return st;
}

static const char *text_member(Scope *scope, Str config, const char *key)
{
    Str value = member(config, key);

    return value.ptr && jsonb_kind(value) == JSON_STRING ? str_to_c(scope, jsonb_string(value))
                                                         : "";
}

/* Several modes would be concatenated. */
static Status read_pooling(Job *job, const char *folder)
{
    static const char *const modes[][3] = {
        {"mean", "mean", "pooling_mode_mean_tokens"},
        {"cls", "cls", "pooling_mode_cls_token"},
        {"last", "lasttoken", "pooling_mode_lasttoken"},
        {NULL, "max", "pooling_mode_max_tokens"},
        {NULL, "mean_sqrt_len_tokens", "pooling_mode_mean_sqrt_len_tokens"},
        {NULL, "weightedmean", "pooling_mode_weightedmean_tokens"}};
    Status st = OK;
    Scope *scope = job->admin->scope;
    uint32_t count = 0;
    Str config;

    TRY(read_config(job, &job->pipeline, scope_printf(scope, "%s/config.json", folder), &config));
    for (size_t i = 0; i < ARRAY_COUNT(modes); i++) {
        Str flag = member(config, modes[i][2]);
        if ((flag.ptr && jsonb_kind(flag) == JSON_BOOL && jsonb_bool(flag)) ||
            strcmp(text_member(scope, config, "pooling_mode"), modes[i][1]) == 0) {
            job->pooling = modes[i][0];
            count++;
        }
    }
    if (!config.ptr)
        FAIL(job->admin->ctx, E_UNDEFINED_FILE,
             "%s does not say how it pools its tokens; choose with --pooling", job->source.name);
    if (count != 1 || !job->pooling)
        FAIL(job->admin->ctx, E_FEATURE_NOT_SUPPORTED,
             "the pooling of %s is not one of mean, cls or last", job->source.name);
done:
    return st;
}

/* A conversion to ONNX on the hub often lacks modules.json, but names the model that has it. */
static Status find_modules(Job *job, Str *out)
{
    Status st = OK;
    Admin *admin = job->admin;
    Str config;

    job->pipeline = job->source;
    TRY(read_config(job, &job->source, "modules.json", out));
    if (out->ptr || !job->source.http || job->pooling || job->is_pooled)
        goto done;
    TRY(read_config(job, &job->source, "config.json", &config));
    const char *base = text_member(admin->scope, config, "_name_or_path");
    if (!hub_is_name(base))
        goto done;
    ModelSource original = {.name = base, .revision = "main", .http = job->source.http};
    TRY(read_config(job, &original, "modules.json", out));
    if (out->ptr)
        job->pipeline = original;
done:
    return st;
}

/* The ONNX file has only the transformer, so each later stage is applied by embed() or refused. */
static Status follow_modules(Job *job)
{
    Status st = OK;
    Scope *scope = job->admin->scope;
    const char *pooling_folder = "1_Pooling";
    bool normalizes = false;
    Str modules;

    TRY(find_modules(job, &modules));
    if (modules.ptr && jsonb_kind(modules) != JSON_ARRAY)
        FAIL(job->admin->ctx, E_INVALID_PARAMETER_VALUE, "modules.json is not a list");
    for (uint32_t i = 0; modules.ptr && i < jsonb_count(modules); i++) {
        Str module = jsonb_at(modules, i);
        const char *type = text_member(scope, module, "type"), *dot = strrchr(type, '.');
        Str stage = str_from(dot ? dot + 1 : type);

        if (str_is(stage, "Pooling"))
            pooling_folder = text_member(scope, module, "path");
        else if (str_is(stage, "Normalize"))
            normalizes = true;
        else if (!str_is(stage, "Transformer") && !job->is_pooled)
            FAIL(job->admin->ctx, E_FEATURE_NOT_SUPPORTED,
                 "%s has the stage %s; export it with the output sentence_embedding",
                 job->source.name, type);
    }
    job->normalizes |= !job->keeps_length && (normalizes || !modules.ptr);
    if (!job->pooling && !job->is_pooled)
        TRY(read_pooling(job, pooling_folder));
done:
    return st;
}

static Status assemble(Job *job, StrBuf *out)
{
    Status st = OK;
    Scope *scope = job->admin->scope;
    Str tokenizer, model = {0};
    OnnxSignature signature;

    TRY(read_required(job, "tokenizer.json", &tokenizer));
    if (!job->file)
        TRY(hub_read(job->admin->ctx, scope, &job->source, "onnx/model.onnx", &model));
    if (model.len == 0)
        TRY(read_required(job, job->file ? job->file : "model.onnx", &model));
    TRY(onnx_signature(job->admin->ctx, scope, model, &signature));
    for (uint32_t i = 0; i < signature.outputs.count; i++)
        job->is_pooled |= strcmp(signature.outputs.data[i].name, "sentence_embedding") == 0;
    TRY(follow_modules(job));
    TRY(find_tokens_max(job));
    strbuf_append_str(out, model);
    onnx_append_metadata(out, ONNX_KEY_TOKENIZER, tokenizer);
    if (job->pooling)
        onnx_append_metadata(out, ONNX_KEY_POOLING, str_from(job->pooling));
    onnx_append_metadata(out, ONNX_KEY_NORMALIZE, job->normalizes ? STR("true") : STR("false"));
    onnx_append_metadata(out, ONNX_KEY_TRUNCATE, job->truncates ? STR("true") : STR("false"));
    onnx_append_metadata(out, ONNX_KEY_MAX_TOKENS,
                         str_from(scope_printf(scope, "%lld", (long long)job->tokens_max)));
done:
    return st;
}

/* An identifier that needs no quotes. */
static const char *default_name(Scope *scope, const char *source)
{
    char *name = scope_strdup(scope, source);

    for (size_t end = strlen(name); end > 1 && name[end - 1] == '/';)
        name[--end] = '\0';
    if (strrchr(name, '/'))
        name = strrchr(name, '/') + 1;
    for (char *at = name; *at; at++)
        *at = isalnum((unsigned char)*at) ? (char)tolower((unsigned char)*at) : '_';
    return isdigit((unsigned char)*name) ? scope_printf(scope, "_%s", name) : name;
}

static Status run(Admin *admin)
{
    Status st = OK;
    Job job = {.admin = admin, .revision = "main"};
    const Flag flags[] = {{"--url", .text = &admin->url},
                          {"--name", .text = &job.name},
                          {"--file", .text = &job.file},
                          {"--revision", .text = &job.revision},
                          {"--pooling", .text = &job.pooling},
                          {"--max-tokens", .number = &job.tokens_max, .low = ONNX_TOKENS_MIN,
                           .high = ONNX_TOKENS_MAX},
                          {"--truncate", .is_given = &job.truncates},
                          {"--normalize", .is_given = &job.normalizes},
                          {"--no-normalize", .is_given = &job.keeps_length}};
    StrBuf *content = scope_new(admin->scope, StrBuf);
    PgClient *client;

    TRY(admin_parse(admin, flags, ARRAY_COUNT(flags), 2));
    if (!admin->words[1] || strcmp(admin->words[0], "add") != 0)
        return admin_misuse(admin, "expected add and a folder or a name");
    if (!job.name)
        job.name = default_name(admin->scope, admin->words[1]);
    TRY(hub_open(admin->ctx, admin->scope, admin->words[1], job.revision, &job.source));
    TRY(pg_client_open(admin->ctx, admin->scope, admin->url, &client));
    strbuf_init_in(content, admin->scope);
    TRY(assemble(&job, content));
    TRY(pg_client_run_with_bytes(admin->ctx, client, "SELECT dbaspot.create_model($1, $2)",
                                 job.name, strbuf_str(content)));
    printf("added %s, version %s: %s pooling, up to %lld tokens\n", job.name,
           pg_client_value(client, 0, 0), job.is_pooled ? "its own" : job.pooling,
           (long long)job.tokens_max);
    if (strcmp(pg_client_value(client, 0, 0), "1") != 0)
        printf("to use it by default, run: SELECT dbaspot.set_current_model('%s@%s')\n", job.name,
               pg_client_value(client, 0, 0));
done:
    return st;
}

int model_main(int argc UNUSED, char **argv)
{
    return admin_run(argv, usage, run);
}
