// SPDX-License-Identifier: Apache-2.0
//
// The adapter for llhttp. Its callbacks collect the pieces of a request and enforce the size
// limits before anything is stored. See request.h.
#include "http/request.h"

#include "base/memory.h"
#include "http/text.h"

#include <llhttp.h>

static_assert(LLHTTP_VERSION_MAJOR * 10000 + LLHTTP_VERSION_MINOR * 100 + LLHTTP_VERSION_PATCH >=
                  90201,
              "older versions allow request smuggling");

#define HEAD_BYTES_MAX ((size_t)32 << 10)

typedef struct Parser {
    HttpRequest request;
    llhttp_t state;
    StrBuf piece; /* of the URL, or of a header's name or value */
    HttpHeader header;
    uint32_t hosts_count;
    Str authority; /* of an absolute target; else empty */
    size_t head_bytes, body_bytes_max;
} Parser;

static int refuse(Parser *parser, int status, const char *reason)
{
    parser->request.refusal = status;
    parser->request.reason = reason;
    return -1;
}

static int check_body_size(Parser *parser, uint64_t bytes)
{
    return bytes > parser->body_bytes_max
               ? refuse(parser, 413, "the request body is larger than http_max_body_size")
               : 0;
}

static int on_piece(llhttp_t *state, const char *at, size_t length)
{
    Parser *parser = state->data;

    parser->head_bytes += length;
    if (parser->head_bytes > HEAD_BYTES_MAX)
        return refuse(parser, 431, "the URL and headers are larger than 32 KiB");
    strbuf_append(&parser->piece, at, length);
    return 0;
}

/* Takes the scheme and the authority off an absolute target (RFC 9112, section 3.2.2). */
static Str take_authority(Str *path)
{
    Str rest = *path, scheme = http_split(&rest, ':');

    if (!(str_equal_nocase(scheme, STR("http")) || str_equal_nocase(scheme, STR("https"))) ||
        !http_skip(&rest, "//"))
        return (Str){0};
    const char *slash = memchr(rest.ptr, '/', rest.len);
    Str authority = str_make(rest.ptr, slash ? (size_t)(slash - rest.ptr) : rest.len);
    *path = slash ? str_make(slash, rest.len - authority.len) : STR("/");
    return authority;
}

static bool is_authority(Str text)
{
    for (size_t i = 0; i < text.len; i++) {
        if ((unsigned char)text.ptr[i] <= ' ' || strchr("\"#/<>?@\\^`{|}", text.ptr[i]))
            return false;
    }
    return true;
}

static int check_host(Parser *parser)
{
    Str *host = &parser->request.headers[HEADER_HOST];

    if (parser->hosts_count > 1 || (parser->hosts_count == 0 && parser->request.allows_chunks) ||
        !is_authority(*host) || !is_authority(parser->authority))
        return refuse(parser, 400, "the request needs exactly one valid Host header");
    if (parser->authority.len)
        *host = parser->authority;
    return 0;
}

static int on_url(llhttp_t *state)
{
    Parser *parser = state->data;
    HttpRequest *request = &parser->request;

    request->query = str_copy(request->scope, strbuf_str(&parser->piece));
    request->path = http_split(&request->query, '?');
    parser->authority = take_authority(&request->path);
    strbuf_clear(&parser->piece);
    return 0;
}

static int on_name(llhttp_t *state)
{
#define HEADER_NAME(id, name) {name, sizeof(name) - 1},
    static const Str names[] = {HTTP_HEADERS(HEADER_NAME)};
    Parser *parser = state->data;

    parser->header = parser->request.has_headers ? HEADERS_COUNT : 0; /* trailers are ignored */
    while (parser->header < HEADERS_COUNT &&
           !str_equal_nocase(names[parser->header], strbuf_str(&parser->piece)))
        parser->header++;
    parser->hosts_count += parser->header == HEADER_HOST;
    strbuf_clear(&parser->piece);
    return 0;
}

static int on_value(llhttp_t *state)
{
    Parser *parser = state->data;

    if (parser->header < HEADERS_COUNT)
        parser->request.headers[parser->header] =
            str_copy(parser->request.scope, str_trim(strbuf_str(&parser->piece)));
    strbuf_clear(&parser->piece);
    return 0;
}

static int on_headers(llhttp_t *state)
{
    Parser *parser = state->data;

    parser->request.has_headers = true;
    parser->request.method = llhttp_method_name((llhttp_method_t)state->method);
    parser->request.allows_chunks = state->http_major == 1 && state->http_minor == 1;
    parser->request.keeps_alive = parser->request.allows_chunks && llhttp_should_keep_alive(state);
    state->upgrade = 0; /* the route decides; other offers, such as h2c, are ignored */
    return check_host(parser) != 0 ? -1 : check_body_size(parser, state->content_length);
}

static int on_body(llhttp_t *state, const char *at, size_t length)
{
    Parser *parser = state->data;

    if (check_body_size(parser, parser->request.body.len + length) != 0)
        return -1;
    strbuf_append(&parser->request.body, at, length);
    return 0;
}

static int on_complete(llhttp_t *state)
{
    ((Parser *)state->data)->request.is_complete = true;
    return HPE_PAUSED;
}

static const llhttp_settings_t callbacks = {
    .on_url = on_piece,
    .on_url_complete = on_url,
    .on_header_field = on_piece,
    .on_header_field_complete = on_name,
    .on_header_value = on_piece,
    .on_header_value_complete = on_value,
    .on_headers_complete = on_headers,
    .on_body = on_body,
    .on_message_complete = on_complete,
};

void http_request_reset(HttpRequest *request)
{
    Parser *parser = (Parser *)request;

    scope_reset(request->scope);
    strbuf_free(&request->body);
    *request = (HttpRequest){.scope = request->scope, .method = ""};
    strbuf_clear(&parser->piece);
    parser->head_bytes = 0;
    parser->hosts_count = 0;
    llhttp_init(&parser->state, HTTP_REQUEST, &callbacks);
    parser->state.data = parser;
}

HttpRequest *http_request_new(void)
{
    Parser *parser = mem_alloc_zero(sizeof *parser);

    parser->request.scope = scope_open(NULL, "HTTP request");
    http_request_reset(&parser->request);
    return &parser->request;
}

void http_request_free(HttpRequest *request)
{
    scope_close(request->scope);
    strbuf_free(&request->body);
    strbuf_free(&((Parser *)request)->piece);
    mem_free(request);
}

size_t http_request_parse(HttpRequest *request, Str input, size_t body_bytes_max)
{
    Parser *parser = (Parser *)request;

    parser->body_bytes_max = body_bytes_max;
    llhttp_errno_t result = llhttp_execute(&parser->state, input.ptr, input.len);
    if (request->is_complete)
        return (size_t)(llhttp_get_error_pos(&parser->state) - input.ptr);
    if (result != HPE_OK && request->refusal == 0)
        refuse(parser, 400, "malformed HTTP request");
    return input.len;
}
