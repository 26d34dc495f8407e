// SPDX-License-Identifier: Apache-2.0
//
// A walk over protobuf fields, with the field numbers of onnx.proto. Protobuf merges repeated
// occurrences of a message, so the check visits them all. See onnx.h.
#include "func/model/onnx.h"

#include "base/map.h"
#include "types/vector.h"

#define DEPTH_MAX           100 /* protobuf's own limit */
#define NAME_LENGTH_MAX     1024
/* The runtime expands sparse tensors while it loads a model. */
#define SPARSE_ELEMENTS_MAX (UINT64_C(1) << 25)

static const OnnxElementInfo elements[] = {
    [ONNX_FLOAT] = {"float", OID_FLOAT4, 4, 0, 0},
    [ONNX_UINT8] = {"uint8", OID_INT8, 1, 0, UINT8_MAX},
    [ONNX_INT8] = {"int8", OID_INT8, 1, INT8_MIN, INT8_MAX},
    [ONNX_UINT16] = {"uint16", OID_INT8, 2, 0, UINT16_MAX},
    [ONNX_INT16] = {"int16", OID_INT8, 2, INT16_MIN, INT16_MAX},
    [ONNX_INT32] = {"int32", OID_INT8, 4, INT32_MIN, INT32_MAX},
    [ONNX_INT64] = {"int64", OID_INT8, 8, INT64_MIN, INT64_MAX},
    [ONNX_STRING] = {"string", OID_TEXT, 0, 0, 0},
    [ONNX_BOOL] = {"bool", OID_BOOL, 1, 0, 0},
    [ONNX_DOUBLE] = {"double", OID_FLOAT8, 8, 0, 0},
    [ONNX_UINT32] = {"uint32", OID_INT8, 4, 0, UINT32_MAX},
};

const OnnxElementInfo *onnx_element(uint64_t element)
{
    return element < ARRAY_COUNT(elements) && elements[element].name ? &elements[element] : NULL;
}

// --- protobuf -----------------------------------------------------------------------------------

enum { WIRE_VARINT = 0, WIRE_FIXED64 = 1, WIRE_BYTES = 2, WIRE_FIXED32 = 5 };

enum { ENTRY_KEY = 1, ENTRY_VALUE = 2 };
enum { MODEL_GRAPH = 7, MODEL_METADATA = 14, MODEL_FUNCTION = 25, FUNCTION_DOMAIN = 10 };
enum { GRAPH_NODE = 1, GRAPH_INITIALIZER = 5, GRAPH_INPUT = 11, GRAPH_OUTPUT = 12 };
enum { NODE_OP_TYPE = 4, NODE_DOMAIN = 7 };
enum { TENSOR_NAME = 8, TENSOR_EXTERNAL_DATA = 13, TENSOR_DATA_LOCATION = 14, SPARSE_DIMS = 3 };
enum { VALUE_NAME = 1, VALUE_TYPE = 2, TYPE_TENSOR = 1, TYPE_SEQUENCE = 4, TYPE_MAP = 5 };
enum { SEQUENCE_ELEMENT = 1, MAP_VALUE = 2, TENSOR_TYPE_ELEMENT = 1, TENSOR_TYPE_SHAPE = 2 };
enum { SHAPE_DIM = 1, DIM_VALUE = 1 };

typedef struct Field {
    uint32_t number, wire;
    uint64_t value;
    Str bytes;
} Field;

typedef struct Reader {
    Ctx *ctx;
    Scope *scope;
    bool is_malformed;
    StrMap *function_domains;
    uint64_t sparse_elements;
} Reader;

static uint64_t take_varint(Reader *r, Str *rest)
{
    uint64_t value = 0;

    for (uint32_t shift = 0; shift < 64 && rest->len; shift += 7) {
        uint8_t byte = (uint8_t)*rest->ptr;
        *rest = str_make(rest->ptr + 1, rest->len - 1);
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return value;
    }
    r->is_malformed = true;
    return 0;
}

/* False at the end of the message, and once anything is malformed. */
static bool next_field(Reader *r, Str *rest, Field *out)
{
    if (rest->len == 0 || r->is_malformed)
        return false;
    uint64_t tag = take_varint(r, rest), length = 0;

    *out = (Field){.number = (uint32_t)(tag >> 3), .wire = tag & 7};
    switch (out->wire) {
    case WIRE_VARINT: out->value = take_varint(r, rest); break;
    case WIRE_FIXED64: length = 8; break;
    case WIRE_FIXED32: length = 4; break;
    case WIRE_BYTES: length = take_varint(r, rest); break;
    default: r->is_malformed = true;
    }
    r->is_malformed |= tag > UINT32_MAX || out->number == 0 || length > rest->len;
    if (r->is_malformed)
        return false;
    out->bytes = str_make(rest->ptr, length);
    *rest = str_make(rest->ptr + length, rest->len - length);
    return true;
}

/* The next string or message of that number. */
static bool next_bytes(Reader *r, Str *rest, uint32_t number, Str *out)
{
    Field field;

    while (next_field(r, rest, &field)) {
        if (field.number == number && field.wire == WIRE_BYTES) {
            *out = field.bytes;
            return true;
        }
    }
    return false;
}

/* The last occurrence counts. Without an address if there is none. */
static Str last_bytes(Reader *r, Str message, uint32_t number)
{
    Str found = {0};

    while (next_bytes(r, &message, number, &found))
        continue;
    return found;
}

static uint64_t last_number(Reader *r, Str message, uint32_t number)
{
    uint64_t found = 0;

    for (Field field; next_field(r, &message, &field);) {
        if (field.number == number && field.wire == WIRE_VARINT)
            found = field.value;
    }
    return found;
}

static Status malformed(const Reader *r)
{
    return error_raise(r->ctx, E_INVALID_PARAMETER_VALUE, "invalid ONNX model: malformed protobuf");
}

/* For messages. */
static const char *printable(const Reader *r, Str name)
{
    size_t bad;

    if (name.len == 0)
        return "";
    return name.len <= NAME_LENGTH_MAX && str_utf8_valid(name, &bad) ? str_to_c(r->scope, name)
                                                                     : "?";
}

// --- the check ----------------------------------------------------------------------------------

typedef enum Message { MODEL, TRAINING, FUNCTION, GRAPH, NODE, ATTRIBUTE, SPARSE, TENSOR } Message;

/* Every field of onnx.proto through which a node or a tensor can be reached. */
static const struct {
    Message parent;
    uint32_t number;
    Message child;
} children[] = {
    {MODEL, 7, GRAPH},         {MODEL, 20, TRAINING},   {MODEL, 25, FUNCTION},
    {TRAINING, 1, GRAPH},      {TRAINING, 2, GRAPH},    {FUNCTION, 7, NODE},
    {FUNCTION, 11, ATTRIBUTE}, {GRAPH, 1, NODE},        {GRAPH, 5, TENSOR},
    {GRAPH, 15, SPARSE},       {NODE, 5, ATTRIBUTE},    {ATTRIBUTE, 5, TENSOR},
    {ATTRIBUTE, 6, GRAPH},     {ATTRIBUTE, 10, TENSOR}, {ATTRIBUTE, 11, GRAPH},
    {ATTRIBUTE, 22, SPARSE},   {ATTRIBUTE, 23, SPARSE}, {SPARSE, 1, TENSOR},
    {SPARSE, 2, TENSOR},
};

/* Operators of com.microsoft that exporters emit and that only compute. Others, such as EPContext,
   can name files. */
static const char *const contrib_operators[] = {"Attention",
                                                "BiasGelu",
                                                "CDist",
                                                "DynamicQuantizeMatMul",
                                                "EmbedLayerNormalization",
                                                "FastGelu",
                                                "FusedConv",
                                                "FusedGemm",
                                                "FusedMatMul",
                                                "Gelu",
                                                "MatMulIntegerToFloat",
                                                "MultiHeadAttention",
                                                "MurmurHash3",
                                                "QAttention",
                                                "QuickGelu",
                                                "SkipLayerNormalization",
                                                "Tokenizer"};

static bool starts_with(Str text, Str prefix)
{
    return text.len >= prefix.len && memcmp(text.ptr, prefix.ptr, prefix.len) == 0;
}

static Status check_operator(Reader *r, Str node)
{
    Str domain = last_bytes(r, node, NODE_DOMAIN), name = last_bytes(r, node, NODE_OP_TYPE);

    if (domain.len == 0 || str_is(domain, "ai.onnx") || str_is(domain, "ai.onnx.ml"))
        return OK;
    for (size_t i = 0; str_is(domain, "com.microsoft") && i < ARRAY_COUNT(contrib_operators); i++) {
        if (name.len && str_is(name, contrib_operators[i]))
            return OK;
    }
    if (!starts_with(domain, STR("com.microsoft")) && !starts_with(domain, STR("com.ms.")) &&
        strmap_get(r->function_domains, domain))
        return OK;
    error_raise(r->ctx, E_FEATURE_NOT_SUPPORTED, "ONNX operator %s.%s is not supported",
                printable(r, domain), printable(r, name));
    error_hint(r->ctx, "Custom operator libraries are never loaded.");
    return E_FEATURE_NOT_SUPPORTED;
}

static Status check_tensor(Reader *r, Str tensor)
{
    Str rest = tensor;

    for (Field field; next_field(r, &rest, &field);) {
        if (field.number != TENSOR_EXTERNAL_DATA &&
            (field.number != TENSOR_DATA_LOCATION || field.value == 0))
            continue;
        error_raise(r->ctx, E_FEATURE_NOT_SUPPORTED,
                    "ONNX model refers to an outside file for tensor \"%s\"",
                    printable(r, last_bytes(r, tensor, TENSOR_NAME)));
        error_hint(r->ctx, "Save the model as one file, without external data.");
        return E_FEATURE_NOT_SUPPORTED;
    }
    return OK;
}

/* Saturates above both limits of elements. */
static uint64_t bounded_product(uint64_t a, uint64_t b)
{
    return MIN(MIN(a, UINT32_MAX) * MIN(b, UINT32_MAX), UINT32_MAX);
}

/* Multiplies *count by the dimensions, which may be packed. */
static void count_sparse(Reader *r, Str sparse, uint64_t *count)
{
    for (Field field; next_field(r, &sparse, &field);) {
        if (field.number == SPARSE_DIMS && field.wire == WIRE_VARINT)
            *count = bounded_product(*count, field.value);
        while (field.number == SPARSE_DIMS && field.wire == WIRE_BYTES && field.bytes.len)
            *count = bounded_product(*count, take_varint(r, &field.bytes));
    }
}

/* An attribute's sparse_tensor is singular: its occurrences merge, and their dimensions multiply.
 */
static Status check_sparse(Reader *r, Str sparse, uint64_t *count)
{
    count_sparse(r, sparse, count);
    r->sparse_elements += *count;
    if (r->sparse_elements <= SPARSE_ELEMENTS_MAX)
        return OK;
    return error_raise(r->ctx, E_PROGRAM_LIMIT_EXCEEDED,
                       "the sparse tensors of an ONNX model may expand to at most %llu elements",
                       (unsigned long long)SPARSE_ELEMENTS_MAX);
}

static Status check_message(Reader *r, Message kind, Str message, uint32_t depth)
{
    Status st = OK;
    uint64_t merged = 1;

    if (depth > DEPTH_MAX)
        FAIL(r->ctx, E_INVALID_PARAMETER_VALUE, "invalid ONNX model: nested too deeply");
    if (kind == TENSOR)
        return check_tensor(r, message);
    if (kind == NODE)
        TRY(check_operator(r, message));
    TRY(ctx_check_cancel(r->ctx));
    for (Field field; next_field(r, &message, &field);) {
        for (size_t i = 0; field.wire == WIRE_BYTES && i < ARRAY_COUNT(children); i++) {
            if (children[i].parent != kind || children[i].number != field.number)
                continue;
            if (children[i].child == SPARSE)
                TRY(check_sparse(r, field.bytes, field.number == 22 ? &merged : &(uint64_t){1}));
            TRY(check_message(r, children[i].child, field.bytes, depth + 1));
        }
    }
done:
    return st;
}

Status onnx_check(Ctx *ctx, Scope *scope, Str model)
{
    Reader r = {.ctx = ctx, .scope = scope, .function_domains = strmap_new(scope)};
    Str function;

    for (Str rest = model; next_bytes(&r, &rest, MODEL_FUNCTION, &function);) {
        Str domain = last_bytes(&r, function, FUNCTION_DOMAIN);
        if (domain.len)
            strmap_put(r.function_domains, domain, r.function_domains);
    }
    Status st = check_message(&r, MODEL, model, 0);
    return st == OK && r.is_malformed ? malformed(&r) : st;
}

// --- inputs and outputs -------------------------------------------------------------------------

static void read_tensor_type(Reader *r, Str type, OnnxPort *port)
{
    uint64_t element = last_number(r, type, TENSOR_TYPE_ELEMENT);
    Str shape = last_bytes(r, type, TENSOR_TYPE_SHAPE), dimension;

    port->element = onnx_element(element) ? (OnnxElement)element : 0;
    if (shape.ptr == NULL) { /* undeclared: taken as a matrix */
        port->rank = 2;
        port->shape[0] = port->shape[1] = -1;
    }
    while (next_bytes(r, &shape, SHAPE_DIM, &dimension)) {
        int64_t length = (int64_t)last_number(r, dimension, DIM_VALUE);
        if (port->rank == ONNX_RANK_MAX)
            port->element = 0;
        else
            port->shape[port->rank++] = length > 0 ? length : -1;
    }
}

static Status add_port(Reader *r, Str value, OnnxPorts *ports)
{
    Str name = last_bytes(r, value, VALUE_NAME), type = last_bytes(r, value, VALUE_TYPE);
    Str item = last_bytes(r, last_bytes(r, type, TYPE_SEQUENCE), SEQUENCE_ELEMENT);
    Str map = last_bytes(r, item, TYPE_MAP);
    OnnxPort port = {.name = printable(r, name), .is_map = map.ptr != NULL};

    if (name.len == 0 || !str_is(name, port.name))
        return error_raise(r->ctx, E_INVALID_PARAMETER_VALUE,
                           "invalid ONNX model: an input or output has no valid name");
    if (ports->count == ONNX_PORTS_MAX)
        return error_raise(r->ctx, E_PROGRAM_LIMIT_EXCEEDED,
                           "a model has at most %d inputs and as many outputs", ONNX_PORTS_MAX);
    read_tensor_type(
        r, last_bytes(r, port.is_map ? last_bytes(r, map, MAP_VALUE) : type, TYPE_TENSOR), &port);
    array_push(r->scope, ports, port);
    return OK;
}

int64_t onnx_port_width(const OnnxPort *port, bool *is_open)
{
    uint64_t width = 1;

    *is_open = false;
    for (uint32_t i = 1; i < port->rank; i++) {
        *is_open |= port->shape[i] < 0;
        width = bounded_product(width, port->shape[i] < 0 ? 1 : (uint64_t)port->shape[i]);
    }
    return (int64_t)width;
}

static Status check_input(Reader *r, const OnnxPort *port, OnnxSignature *signature)
{
    const char *problem = NULL;
    uint32_t open = 0;
    bool is_open;

    for (uint32_t i = 1; i < port->rank; i++)
        open += port->shape[i] < 0;
    if (port->element == 0 || port->is_map)
        problem = "it is not a tensor of floats, doubles, integers, booleans or strings";
    else if (port->rank == 0)
        problem = "it has no first dimension for the rows";
    else if (open > 1)
        problem = "more than one dimension after the first is not fixed";
    else if (onnx_port_width(port, &is_open) > ONNX_WIDTH_MAX || port->shape[0] > BATCH_ROWS_MAX)
        problem = "it is too large";
    else if (port->shape[0] > 0 && signature->batch_rows && signature->batch_rows != port->shape[0])
        problem = "its first dimension differs from that of another input";
    if (problem)
        return error_raise(r->ctx, E_FEATURE_NOT_SUPPORTED,
                           "model input \"%s\" is not supported: %s", port->name, problem);
    if (port->shape[0] > 0)
        signature->batch_rows = (uint32_t)port->shape[0];
    return OK;
}

// --- text models --------------------------------------------------------------------------------

static size_t varint_bytes(uint64_t value)
{
    return value < 0x80 ? 1 : 1 + varint_bytes(value >> 7);
}

static void put_head(StrBuf *out, uint32_t number, size_t length)
{
    strbuf_append_char(out, (char)(number << 3 | WIRE_BYTES));
    for (; length >= 0x80; length >>= 7)
        strbuf_append_char(out, (char)(length | 0x80));
    strbuf_append_char(out, (char)length);
}

void onnx_append_metadata(StrBuf *model, const char *key, Str value)
{
    size_t length = strlen(key);

    put_head(model, MODEL_METADATA,
             2 + varint_bytes(length) + length + varint_bytes(value.len) + value.len);
    put_head(model, ENTRY_KEY, length);
    strbuf_append_c(model, key);
    put_head(model, ENTRY_VALUE, value.len);
    strbuf_append_str(model, value);
}

static Str metadata(Reader *r, Str model, const char *key, const char *otherwise)
{
    Str found = str_from(otherwise), entry;

    while (next_bytes(r, &model, MODEL_METADATA, &entry)) {
        if (str_is(last_bytes(r, entry, ENTRY_KEY), key))
            found = last_bytes(r, entry, ENTRY_VALUE);
    }
    return found;
}

/* The position of the name; `count` if it is none of them. */
static uint32_t choice(Str name, const char *const *names, uint32_t count)
{
    uint32_t at = 0;

    while (at < count && !str_is(name, names[at]))
        at++;
    return at;
}

static Status bad_text_model(const Reader *r, const char *problem)
{
    return error_raise(r->ctx, E_INVALID_PARAMETER_VALUE, "invalid text model: %s", problem);
}

static Status read_text_ports(Reader *r, OnnxSignature *signature)
{
    static const char *const names[] = {"input_ids", "attention_mask", "token_type_ids"};
    OnnxText *text = &signature->text;
    uint32_t seen = 0;

    for (uint32_t i = 0; i < signature->inputs.count; i++) {
        const OnnxPort *port = &signature->inputs.data[i];
        uint32_t role = choice(str_from(port->name), names, TEXT_INPUTS_MAX);
        if (role == TEXT_INPUTS_MAX || seen >> role & 1)
            return bad_text_model(r, "its inputs must be input_ids, and optionally attention_mask "
                                     "and token_type_ids");
        if (port->element != ONNX_INT64 || port->rank != 2 || port->shape[0] > 0 ||
            port->shape[1] > 0)
            return bad_text_model(r, "its inputs must be int64 matrices of any size");
        text->inputs[i] = role;
        seen |= 1u << role;
    }
    for (uint32_t i = 0; i < signature->outputs.count; i++) {
        if (strcmp(signature->outputs.data[i].name, "sentence_embedding") == 0)
            text->output = i;
    }
    const OnnxPort *port = &signature->outputs.data[text->output];
    if (!(seen >> TEXT_IDS & 1) || port->element != ONNX_FLOAT || port->is_map || port->rank < 2 ||
        port->rank > 3)
        return bad_text_model(r, "it must turn input_ids into floats for each token or text");
    return OK;
}

static Status read_text(Reader *r, Str model, OnnxSignature *signature)
{
    static const char *const poolings[] = {"mean", "cls", "last"};
    OnnxText *text = &signature->text;
    Str limit = metadata(r, model, ONNX_KEY_MAX_TOKENS, "512");
    Str normalize = metadata(r, model, ONNX_KEY_NORMALIZE, "true");
    Str truncate = metadata(r, model, ONNX_KEY_TRUNCATE, "false");

    text->tokenizer = metadata(r, model, ONNX_KEY_TOKENIZER, "");
    if (text->tokenizer.len == 0)
        return OK;
    text->pooling =
        choice(metadata(r, model, ONNX_KEY_POOLING, "mean"), poolings, ARRAY_COUNT(poolings));
    if (text->pooling > POOLING_LAST)
        return bad_text_model(r, "the pooling must be mean, cls or last");
    text->normalizes = str_is(normalize, "true");
    if (!text->normalizes && !str_is(normalize, "false"))
        return bad_text_model(r, ONNX_KEY_NORMALIZE " must be true or false");
    text->truncates = str_is(truncate, "true");
    if (!text->truncates && !str_is(truncate, "false"))
        return bad_text_model(r, ONNX_KEY_TRUNCATE " must be true or false");
    for (size_t i = 0; i < limit.len && text->tokens_max <= ONNX_TOKENS_MAX; i++) {
        bool is_digit = limit.ptr[i] >= '0' && limit.ptr[i] <= '9';
        text->tokens_max =
            is_digit ? text->tokens_max * 10 + (uint32_t)(limit.ptr[i] - '0') : UINT32_MAX;
    }
    if (text->tokens_max < ONNX_TOKENS_MIN || text->tokens_max > ONNX_TOKENS_MAX)
        return bad_text_model(r, "the limit of tokens must be from 8 to 32768");
    return read_text_ports(r, signature);
}

// --- the signature ------------------------------------------------------------------------------

/* Dynamic quantization takes its scale from all rows of a run. */
static bool mixes_rows(Reader *r, Str graph)
{
    static const char *const mixing[] = {"DynamicQuantizeLinear", "DynamicQuantizeLSTM",
                                         "DynamicQuantizeMatMul"};

    for (Str node; next_bytes(r, &graph, GRAPH_NODE, &node);) {
        Str op = last_bytes(r, node, NODE_OP_TYPE);

        for (size_t i = 0; i < ARRAY_COUNT(mixing); i++) {
            if (str_is(op, mixing[i]))
                return true;
        }
    }
    return false;
}

Status onnx_signature(Ctx *ctx, Scope *scope, Str model, OnnxSignature *out)
{
    Status st = OK;
    Reader r = {.ctx = ctx, .scope = scope};
    Str graph = last_bytes(&r, model, MODEL_GRAPH), item;
    StrMap *constants = strmap_new(scope); /* older models list their initializers as inputs */

    *out = (OnnxSignature){0};
    for (Str rest = graph; next_bytes(&r, &rest, GRAPH_INITIALIZER, &item);) {
        Str name = last_bytes(&r, item, TENSOR_NAME);
        if (name.len)
            strmap_put(constants, name, constants);
    }
    for (Str rest = graph; next_bytes(&r, &rest, GRAPH_INPUT, &item);) {
        Str name = last_bytes(&r, item, VALUE_NAME);
        if (name.len && strmap_get(constants, name))
            continue;
        TRY(add_port(&r, item, &out->inputs));
        TRY(check_input(&r, &array_last(&out->inputs), out));
    }
    for (Str rest = graph; next_bytes(&r, &rest, GRAPH_OUTPUT, &item);)
        TRY(add_port(&r, item, &out->outputs));
    if (out->batch_rows == 0 && mixes_rows(&r, graph))
        out->batch_rows = 1;
    if (r.is_malformed)
        return malformed(&r);
    if (out->inputs.count == 0 || out->outputs.count == 0)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "invalid ONNX model: it has no inputs or no outputs");
    TRY(read_text(&r, model, out));
done:
    return st;
}

Oid onnx_port_type(const OnnxPort *port)
{
    bool is_open;

    if (port->element == 0)
        return OID_INVALID;
    if (port->is_map)
        return OID_JSONB;
    Oid element = onnx_element(port->element)->sql_type;
    return onnx_port_width(port, &is_open) > 1 || is_open ? type_info(element)->array : element;
}

const char *onnx_describe(Scope *scope, const OnnxPorts *ports)
{
    StrBuf *text = scope_new(scope, StrBuf);

    strbuf_init_in(text, scope);
    for (const OnnxPort *port = ports->data; port < ports->data + ports->count; port++) {
        strbuf_printf(text, "%s%s %s", text->len ? ", " : "", port->name,
                      port->element == 0 ? "unsupported"
                      : port->is_map     ? "map"
                                         : onnx_element(port->element)->name);
        for (uint32_t i = 0; port->element && !port->is_map && i < port->rank; i++) {
            strbuf_append_char(text, i ? ',' : '[');
            if (port->shape[i] < 0)
                strbuf_append_char(text, '?');
            else
                strbuf_printf(text, "%lld", (long long)port->shape[i]);
            strbuf_append_c(text, i + 1 == port->rank ? "]" : "");
        }
    }
    return strbuf_c(text);
}
