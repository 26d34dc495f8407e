// SPDX-License-Identifier: Apache-2.0
//
// The process's credentials. One thread at a time asks their source, some minutes before they
// expire. The other threads go on with the old ones meanwhile, and so do all if the source is down.
// See aws.h.
#include "os/aws/aws_int.h"

#include "os/clock.h"
#include "os/host.h"
#include "os/thread.h"
#include "os/web/json.h"
#include "os/web/xml.h"

#include <stdlib.h>
#include <time.h>

#define EARLY_SECONDS   300 /* before the expiry */
#define REREAD_SECONDS  300 /* if the expiry is unknown */
#define RETRY_SECONDS   10
#define OVERDUE_SECONDS 60 /* if the source has only expired ones */
#define WAIT_NS         INT64_C(5000000)

static Mutex mutex = MUTEX_INIT;
static struct {
    Scope *scope;         /* of the texts; NULL: the cache is empty */
    const char *identity; /* an embedding program may change the environment */
    AwsCredentials credentials;
    int64_t renewal_s;
    bool is_renewing;
} cache;

/* --- parsing --------------------------------------------------------------------------------- */

/* An RFC 3339 time, in seconds since 1970; 0 if it is invalid. */
static int64_t parse_time(const char *text)
{
    struct tm fields = {0}, zone = {0};
    const char *rest = strptime(text, "%Y-%m-%d", &fields);

    rest = rest && *rest ? strptime(rest + 1, "%H:%M:%S", &fields) : NULL;
    if (!rest)
        return 0;
    rest += strspn(rest, ".0123456789");
    if ((*rest == '+' || *rest == '-') && !strptime(rest, "%z", &zone))
        return 0;
    return timegm(&fields) - zone.tm_gmtoff;
}

static const char *field(Scope *scope, Str reply, const char *name)
{
    StrBuf value = {0};
    const char *text = web_json_string(reply, name, &value)
                           ? scope_strdup(scope, strbuf_c(&value))
                           : str_to_c(scope, str_trim(web_xml_element(scope, reply, name)));

    strbuf_free(&value);
    return *text ? text : NULL;
}

Status aws_credentials_parse(Ctx *ctx, Scope *scope, const char *source, Str reply,
                             AwsCredentials *out)
{
    const char *expiry = field(scope, reply, "Expiration");

    *out = (AwsCredentials){.key_id = field(scope, reply, "AccessKeyId"),
                            .secret = field(scope, reply, "SecretAccessKey"),
                            .token = field(scope, reply, "SessionToken"),
                            .expiry_s = expiry ? parse_time(expiry) : 0};
    if (!out->token)
        out->token = field(scope, reply, "Token");
    if (!out->key_id || !out->secret || (expiry && out->expiry_s <= 0))
        return error_raise(ctx, E_IO, "%s gave no valid AWS credentials", source);
    return OK;
}

/* --- the cache ------------------------------------------------------------------------------- */

static AwsCredentials copy(Scope *scope, const AwsCredentials *from)
{
    return (AwsCredentials){scope_strdup(scope, from->key_id), scope_strdup(scope, from->secret),
                            from->token ? scope_strdup(scope, from->token) : NULL, from->expiry_s,
                            from->may_be_overdue};
}

static bool is_usable_locked(const char *identity, const AwsCredentials *refused, int64_t now_s)
{
    const AwsCredentials *cached = &cache.credentials;

    if (!cache.scope || strcmp(cache.identity, identity) != 0 ||
        (cached->expiry_s && now_s >= cached->expiry_s && !cached->may_be_overdue))
        return false;
    return !refused || strcmp(refused->secret, cached->secret) != 0 ||
           !str_equal(str_from(refused->token), str_from(cached->token));
}

static void store_locked(const char *identity, const AwsCredentials *fresh, int64_t now_s)
{
    scope_close(cache.scope);
    cache.scope = scope_open(NULL, "AWS credentials");
    cache.identity = scope_strdup(cache.scope, identity);
    cache.credentials = copy(cache.scope, fresh);
    cache.renewal_s = fresh->expiry_s
                          ? fresh->expiry_s - MIN(EARLY_SECONDS, (fresh->expiry_s - now_s) / 2)
                          : now_s + REREAD_SECONDS;
    if (fresh->may_be_overdue && fresh->expiry_s && now_s >= fresh->expiry_s)
        cache.renewal_s = now_s + OVERDUE_SECONDS;
}

static Status fetch(Ctx *ctx, Scope *scope, AwsCredentials *out)
{
    Status st = aws_source_fetch(ctx, scope, out);

    if (st == OK && (strpbrk(out->key_id, "\r\n") || (out->token && strpbrk(out->token, "\r\n"))))
        return error_raise(ctx, E_CONFIG_FILE, "the AWS credentials contain a line break");
    return st;
}

Status aws_credentials(Ctx *ctx, Scope *scope, const AwsCredentials *refused, AwsCredentials *out)
{
    Status st = OK;
    const char *identity = aws_source_identity(scope);

    /* Every exchange with AWS starts here. */
    TRY(http_require_library(ctx));
    TRY(web_xml_require_library(ctx));
    TRY(web_json_require_library(ctx));
    for (bool renews = false; !renews;) {
        int64_t now_s = clock_wall_us() / 1000000;

        mutex_lock(&mutex);
        bool is_usable = is_usable_locked(identity, refused, now_s);
        renews = !cache.is_renewing && (!is_usable || now_s >= cache.renewal_s);
        cache.is_renewing |= renews;
        if (is_usable)
            *out = copy(scope, &cache.credentials);
        mutex_unlock(&mutex);
        if (is_usable && !renews)
            return OK;
        if (!renews)
            TRY(host_sleep_until(ctx, clock_mono_ns() + WAIT_NS));
    }
    st = fetch(ctx, scope, out);
    int64_t now_s = clock_wall_us() / 1000000;
    mutex_lock(&mutex);
    if (st == OK) {
        store_locked(identity, out, now_s);
    } else if (st != E_QUERY_CANCELED && is_usable_locked(identity, refused, now_s)) {
        cache.renewal_s = now_s + RETRY_SECONDS;
        *out = copy(scope, &cache.credentials);
        error_clear(ctx);
        st = OK;
    }
    cache.is_renewing = false;
    mutex_unlock(&mutex);
done:
    return st;
}
