// SPDX-License-Identifier: Apache-2.0
//
// The adapter to Jansson, which is loaded on first use. Replies hold keys, so the parser's memory
// is erased when it is freed. Jansson has one allocator per process; its other users, such as
// libavro or an embedding program, are passed on to the allocator that they had. See json.h.
#include "os/web/json.h"

#include "base/memory.h"
#include "os/cipher.h"
#include "os/host.h"
#include "os/thread.h"

#include <jansson.h>
#include <stddef.h>

#define LIBRARY "libjansson.so.4"

// clang-format off
#define JSON_FUNCTIONS(X)                                                                \
    X(loadb) X(delete) X(object_getn) X(array_get) X(string_value) X(get_alloc_funcs)    \
    X(set_alloc_funcs)
// clang-format on

static struct {
#define DECLARE(name) __typeof__(json_##name) *(name);
    JSON_FUNCTIONS(DECLARE)
#undef DECLARE
    json_malloc_t others_allocate;
    json_free_t others_release;
    bool is_loaded;
} jansson;

static _Thread_local bool is_parsing_reply;

/* It precedes each of our allocations. */
typedef union Header {
    size_t bytes;
    max_align_t alignment;
} Header;

static void *allocate(size_t bytes)
{
    if (!is_parsing_reply)
        return jansson.others_allocate(bytes);
    Header *header = mem_alloc(sizeof *header + bytes);
    header->bytes = bytes;
    return header + 1;
}

static void release(void *memory)
{
    if (!is_parsing_reply) {
        jansson.others_release(memory);
    } else if (memory) {
        Header *header = (Header *)memory - 1;

        cipher_forget(memory, header->bytes);
        mem_free(header);
    }
}

static void load_library(void)
{
    bool found = true;

#define LOAD(name) found = found && host_load_function(LIBRARY, "json_" #name, &jansson.name);
    JSON_FUNCTIONS(LOAD)
#undef LOAD
    if (found) {
        jansson.get_alloc_funcs(&jansson.others_allocate, &jansson.others_release);
        jansson.set_alloc_funcs(allocate, release);
    }
    jansson.is_loaded = found;
}

static bool has_library(void)
{
    static Once once = ONCE_INIT;

    once_run(&once, load_library);
    return jansson.is_loaded;
}

Status web_json_require_library(Ctx *ctx)
{
    if (has_library())
        return OK;
    return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                       "S3 and key services need " LIBRARY
                       " 2.14 or later, which could not be loaded");
}

static const char *find_string(const json_t *value, const char *path)
{
    while (value && *path) {
        size_t length = strcspn(path, ".");

        value = jansson.object_getn(value, path, length);
        path += length + (path[length] == '.');
    }
    return jansson.string_value(json_is_array(value) ? jansson.array_get(value, 0) : value);
}

bool web_json_string(Str json, const char *path, StrBuf *out)
{
    bool is_loaded = has_library();

    ASSERT(is_loaded);
    is_parsing_reply = true;
    json_t *root = jansson.loadb(json.ptr, json.len, 0, NULL);
    const char *text = find_string(root, path);
    bool is_found = text != NULL;
    for (const char *at = text; at && *at; at++)
        strbuf_append_char(out, (char)(*at >= ' ' && *at <= '~' ? *at : '?'));
    jansson.delete(root);
    is_parsing_reply = false;
    return is_found;
}
