// SPDX-License-Identifier: Apache-2.0
//
// The ClientHello is that of RFC 8446, section 4.1.2, with the extension of RFC 6066, section 3. It
// may span records. Nothing else of TLS is understood here. See hello.h.
#include "gateway/hello.h"

#include "base/bytes.h"
#include "base/settings.h"
#include "server/startup_options.h"
#include "server/wire.h"

#define CLIENT_HELLO          1
#define RANDOM_BYTES          32
#define EXTENSION_SERVER_NAME 0
#define HOST_NAME             0

static size_t take_number(ByteReader *reader, size_t width)
{
    Str bytes = bytes_take(reader, width);
    size_t value = 0;

    for (size_t i = 0; i < bytes.len; i++)
        value = value << 8 | (uint8_t)bytes.ptr[i];
    return value;
}

/* Its length comes first, in so many bytes. */
static ByteReader take_vector(ByteReader *reader, size_t width)
{
    Str bytes = bytes_take(reader, take_number(reader, width));

    return (ByteReader){bytes, reader->bad};
}

static HelloResult read_hello(Scope *scope, ByteReader hello, Str *name)
{
    (void)bytes_take(&hello, 2 + RANDOM_BYTES);
    (void)take_vector(&hello, 1); /* the session */
    (void)take_vector(&hello, 2); /* cipher suites */
    (void)take_vector(&hello, 1); /* compression methods */
    ByteReader extensions = hello.rest.len ? take_vector(&hello, 2) : hello;
    while (extensions.rest.len && !extensions.bad) {
        size_t type = take_number(&extensions, 2);
        ByteReader data = take_vector(&extensions, 2);

        if (type != EXTENSION_SERVER_NAME)
            continue;
        ByteReader names = take_vector(&data, 2);
        bool is_host = take_number(&names, 1) == HOST_NAME;
        Str host = take_vector(&names, 2).rest;
        if (names.bad || !is_host)
            return HELLO_MALFORMED;
        char *lower = str_to_c(scope, host);
        for (size_t i = 0; i < host.len; i++)
            lower[i] = (char)(lower[i] >= 'A' && lower[i] <= 'Z' ? lower[i] - 'A' + 'a' : lower[i]);
        *name = str_make(lower, host.len);
        break;
    }
    return extensions.bad ? HELLO_MALFORMED : HELLO_READ;
}

HelloResult hello_server_name(Scope *scope, Str records, Str *name)
{
    HelloResult result = HELLO_INCOMPLETE;
    StrBuf handshake = {0};

    *name = STR("");
    for (ByteReader reader = {.rest = records}; reader.rest.len && result == HELLO_INCOMPLETE;) {
        bool is_handshake = take_number(&reader, 1) == TLS_HANDSHAKE;
        (void)take_number(&reader, 2);
        ByteReader record = take_vector(&reader, 2);

        if (!is_handshake)
            result = HELLO_MALFORMED;
        if (!is_handshake || reader.bad)
            break;
        strbuf_append_str(&handshake, record.rest);
        ByteReader message = {.rest = strbuf_str(&handshake)};
        size_t type = take_number(&message, 1);
        ByteReader hello = take_vector(&message, 3);
        if (!message.bad)
            result = type == CLIENT_HELLO ? read_hello(scope, hello, name) : HELLO_MALFORMED;
    }
    strbuf_free(&handshake);
    return result;
}

typedef struct Search {
    Scope *scope;
    HelloWishes wishes;
} Search;

static Status note_parameter(Ctx *ctx, void *arg, Str name, Str value)
{
    Search *search = arg;
    SettingId id = setting_find(name);

    if (id == SETTING_BRANCH)
        search->wishes.branch = str_to_c(search->scope, value);
    if (id != SETTING_DEFAULT_TRANSACTION_READ_ONLY)
        return OK;
    Settings *settings = settings_new();
    Status st = settings_set(ctx, settings, id, value);
    search->wishes.is_read_only = settings_bool(settings, id);
    settings_free(settings);
    return st;
}

HelloWishes hello_startup_wishes(Scope *scope, Str parameters)
{
    Search search = {.scope = scope};
    Ctx ctx = {0};

    for (WireReader reader = {.rest = parameters}; reader.rest.len > 1 && !reader.bad;) {
        Str name = wire_read_string(&reader);
        Str value = wire_read_string(&reader);
        Status st = str_is(name, "options")
                        ? startup_options_each(&ctx, scope, value, note_parameter, &search)
                        : note_parameter(&ctx, &search, name, value);

        if (st != OK)
            error_clear(&ctx); /* the server tells the client */
    }
    return search.wishes;
}
