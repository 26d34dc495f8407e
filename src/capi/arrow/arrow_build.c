// SPDX-License-Identifier: Apache-2.0
//
// Nested Arrow data from a layout written as text: each node gathers its buffers, and the whole
// leaves as a stream of one batch. See arrow_build.h.
#include "capi/arrow/arrow_build.h"

#include "base/memory.h"

// --- layouts ------------------------------------------------------------------------------------

static uint32_t parse_fields(Scope *scope, const char **at, ArrowNode **out);

static Str take_word(const char **at, const char *ends)
{
    size_t length = strcspn(*at, ends);
    Str word = {*at, length};

    *at += length;
    return word;
}

static bool has_offsets(const ArrowNode *node)
{
    return node->format[0] == 'u' || strcmp(node->format, "+l") == 0 ||
           strcmp(node->format, "+m") == 0;
}

static void parse_field(Scope *scope, const char **at, ArrowNode *out)
{
    static const int32_t zero = 0;
    Str name = take_word(at, ":");

    out->nullable = name.len == 0 || name.ptr[name.len - 1] != '!';
    out->name = scope_strndup(scope, name.ptr, name.len - !out->nullable);
    ++*at;
    out->format = str_to_c(scope, take_word(at, " ()"));
    strbuf_init_in(&out->valid, scope);
    strbuf_init_in(&out->values, scope);
    strbuf_init_in(&out->bytes, scope);
    if (has_offsets(out))
        strbuf_append(&out->values, &zero, sizeof zero);
    if (**at != '(')
        return;
    ++*at;
    out->children_count = parse_fields(scope, at, &out->children);
    ASSERT(**at == ')');
    ++*at;
}

static uint32_t parse_fields(Scope *scope, const char **at, ArrowNode **out)
{
    uint32_t count = 1;
    int depth = 0;

    for (const char *c = *at; *c && depth >= 0; c++) {
        depth += (*c == '(') - (*c == ')');
        count += *c == ' ' && depth == 0;
    }
    *out = scope_new_array(scope, ArrowNode, count);
    for (uint32_t i = 0; i < count; i++) {
        *at += **at == ' ';
        parse_field(scope, at, &(*out)[i]);
    }
    return count;
}

ArrowNode *arrow_node_new(Scope *scope, const char *layout)
{
    ArrowNode *root = scope_new(scope, ArrowNode);

    *root = (ArrowNode){.name = "", .format = "+s"};
    strbuf_init_in(&root->valid, scope);
    root->children_count = parse_fields(scope, &layout, &root->children);
    return root;
}

// --- values -------------------------------------------------------------------------------------

static size_t width_of(const ArrowNode *node)
{
    switch (node->format[0]) {
    case 'l': return 8;
    case 'i':
    case 'I': return 4;
    case 's': return 2;
    case 'b': return 1; /* until the end */
    default: ASSERT(!"a format that layouts use"); return 0;
    }
}

static void end_value(ArrowNode *node, bool valid)
{
    ASSERT(valid || node->nullable);
    if (has_offsets(node)) {
        int64_t end = node->format[0] == 'u' ? (int64_t)node->bytes.len : node->children[0].length;
        int32_t offset = (int32_t)end;
        strbuf_append(&node->values, &offset, sizeof offset);
    }
    strbuf_append_char(&node->valid, valid);
    node->length++;
}

void arrow_add_null(ArrowNode *node)
{
    static const char zeros[8];

    if (strcmp(node->format, "+s") == 0) {
        for (uint32_t i = 0; i < node->children_count; i++)
            arrow_add_null(&node->children[i]);
    } else if (!has_offsets(node)) {
        strbuf_append(&node->values, zeros, width_of(node));
    }
    end_value(node, false);
}

void arrow_add_text(ArrowNode *node, const char *text)
{
    if (text)
        strbuf_append_c(&node->bytes, text);
    end_value(node, text != NULL);
}

void arrow_add_integer(ArrowNode *node, int64_t value)
{
    strbuf_append(&node->values, &value, width_of(node)); /* little-endian */
    end_value(node, true);
}

void arrow_add_end(ArrowNode *node)
{
    end_value(node, true);
}

void arrow_add_union(ArrowNode *node, int8_t kind)
{
    int32_t at = (int32_t)node->children[kind].length - 1;

    strbuf_append(&node->values, &kind, sizeof kind);
    strbuf_append(&node->bytes, &at, sizeof at);
    node->length++;
}

// --- the result ---------------------------------------------------------------------------------

static void export_schema(const ArrowNode *node, struct ArrowSchema *out)
{
    arrow_make_schema(node->format, node->name, node->children_count, out);
    if (!node->nullable)
        out->flags = 0;
    for (uint32_t i = 0; i < node->children_count; i++)
        export_schema(&node->children[i], out->children[i]);
}

static const void *pack_bits(Scope *scope, const StrBuf *bytes)
{
    uint64_t *bits = scope_new_array(scope, uint64_t, bitmap_words((uint32_t)bytes->len) + 1);

    for (uint32_t i = 0; i < bytes->len; i++) {
        if (bytes->ptr[i])
            bitmap_set(bits, i);
    }
    return bits;
}

static void export_array(Scope *scope, ArrowOwner *owner, const ArrowNode *node,
                         struct ArrowArray *out)
{
    static const uint64_t nothing;
    const void *values = node->values.ptr ? node->values.ptr : (const void *)&nothing;
    const void *bytes = node->bytes.ptr ? node->bytes.ptr : (const void *)&nothing;
    bool is_union = strncmp(node->format, "+u", 2) == 0;
    bool is_struct = strcmp(node->format, "+s") == 0;

    arrow_make_array(owner, node->length,
                     is_struct                ? 1
                     : node->format[0] == 'u' ? 3
                                              : 2,
                     node->children_count, out);
    out->null_count = is_union ? 0 : -1;
    if (is_union) {
        out->buffers[0] = values;
        out->buffers[1] = bytes;
    } else {
        out->buffers[0] = pack_bits(scope, &node->valid);
        if (!is_struct)
            out->buffers[1] = node->format[0] == 'b' ? pack_bits(scope, &node->values) : values;
        if (node->format[0] == 'u')
            out->buffers[2] = bytes;
    }
    for (uint32_t i = 0; i < node->children_count; i++)
        export_array(scope, owner, &node->children[i], out->children[i]);
}

typedef struct NodeStream {
    char *layout;
    struct ArrowArray array; /* released: it was given */
} NodeStream;

static int give_schema(struct ArrowArrayStream *self, struct ArrowSchema *out)
{
    const NodeStream *stream = self->private_data;
    Scope *scope = scope_open(NULL, "layout");

    export_schema(arrow_node_new(scope, stream->layout), out);
    scope_close(scope);
    return 0;
}

static int give_array(struct ArrowArrayStream *self, struct ArrowArray *out)
{
    NodeStream *stream = self->private_data;

    *out = stream->array;
    stream->array.release = NULL;
    return 0;
}

static const char *give_error(struct ArrowArrayStream *self UNUSED)
{
    return NULL;
}

static void release_stream(struct ArrowArrayStream *self)
{
    NodeStream *stream = self->private_data;

    if (stream->array.release)
        stream->array.release(&stream->array);
    mem_free(stream->layout);
    mem_free(stream);
    self->release = NULL;
}

void arrow_node_stream(Scope *scope, ArrowNode *root, const char *layout,
                       struct ArrowArrayStream *out)
{
    NodeStream *stream = mem_alloc_zero(sizeof *stream);

    stream->layout = mem_strdup(layout);
    export_array(scope, arrow_owner_new(scope), root, &stream->array);
    *out = (struct ArrowArrayStream){
        .get_schema = give_schema,
        .get_next = give_array,
        .get_last_error = give_error,
        .release = release_stream,
        .private_data = stream,
    };
}
