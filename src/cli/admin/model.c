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
    "  --pooling HOW     mean, cls or last [as in 1_Pooling/config.json, or mean]\n"
    "  --max-tokens N    longer texts are cut [as in the source's configuration, or 512]\n"
    "  --no-normalize    leave vectors at their length, instead of 1\n\n"
    "HF_ENDPOINT names another hub, and HF_TOKEN gives access to private models.\n";

typedef struct Job {
    Admin *admin;
    ModelSource source;
    const char *name, *file, *revision, *pooling;
    int64_t tokens_max;
    bool keeps_length;
} Job;

static Status read_required(Job *job, const char *file, Str *out)
{
    Status st = hub_read(job->admin->ctx, job->admin->scope, &job->source, file, out);

    if (st != OK || out->len)
        return st;
    return error_raise(job->admin->ctx, E_UNDEFINED_FILE, "%s has no %s", job->source.name, file);
}

/* As jsonb; without an address if the file is missing. */
static Status read_config(Job *job, const char *file, Str *out)
{
    Status st = OK;
    Admin *admin = job->admin;
    JsonbBuilder *builder = jsonb_builder_new(admin->scope);
    StrView *value = scope_new(admin->scope, StrView);

    TRY(hub_read(admin->ctx, admin->scope, &job->source, file, out));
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
    return config.ptr ? jsonb_member(config, str_from(key), &(uint32_t){0}) : (Str){0};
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
        TRY(read_config(job, places[i][0], &config));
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

static Status find_pooling(Job *job)
{
    static const char *const modes[][3] = {{"mean", "mean", "pooling_mode_mean_tokens"},
                                           {"cls", "cls", "pooling_mode_cls_token"},
                                           {"last", "lasttoken", "pooling_mode_lasttoken"}};
    Status st = OK;
    Str config;

    TRY(read_config(job, "1_Pooling/config.json", &config));
    Str named = member(config, "pooling_mode");
    job->pooling = config.ptr ? NULL : "mean";
    for (size_t i = 0; i < ARRAY_COUNT(modes); i++) {
        Str flag = member(config, modes[i][2]);
        if ((flag.ptr && jsonb_kind(flag) == JSON_BOOL && jsonb_bool(flag)) ||
            (named.ptr && jsonb_kind(named) == JSON_STRING &&
             str_is(jsonb_string(named), modes[i][1])))
            job->pooling = modes[i][0];
    }
    if (!job->pooling)
        FAIL(job->admin->ctx, E_FEATURE_NOT_SUPPORTED,
             "the pooling of %s is not mean, cls or last; choose one with --pooling",
             job->source.name);
done:
    return st;
}

static Status assemble(Job *job, StrBuf *out)
{
    Status st = OK;
    Scope *scope = job->admin->scope;
    Str tokenizer, model = {0};

    TRY(read_required(job, "tokenizer.json", &tokenizer));
    TRY(find_tokens_max(job));
    if (!job->pooling)
        TRY(find_pooling(job));
    if (!job->file)
        TRY(hub_read(job->admin->ctx, scope, &job->source, "onnx/model.onnx", &model));
    if (model.len == 0)
        TRY(read_required(job, job->file ? job->file : "model.onnx", &model));
    strbuf_append_str(out, model);
    onnx_append_metadata(out, ONNX_KEY_TOKENIZER, tokenizer);
    onnx_append_metadata(out, ONNX_KEY_POOLING, str_from(job->pooling));
    onnx_append_metadata(out, ONNX_KEY_NORMALIZE, job->keeps_length ? STR("false") : STR("true"));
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
           pg_client_value(client, 0, 0), job.pooling, (long long)job.tokens_max);
done:
    return st;
}

int model_main(int argc UNUSED, char **argv)
{
    return admin_run(argv, usage, run);
}
