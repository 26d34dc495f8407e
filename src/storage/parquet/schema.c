// SPDX-License-Identifier: Apache-2.0
//
// Types of columns: what the file's physical and logical types mean in SQL, how an SQL type is
// written, and which nodes of the schema make a column of ours: single values, and lists of them.
// Called when a file is opened or begun.
#include "storage/parquet/nested.h"
#include "storage/parquet/parquet_int.h"
#include "types/contrib/embedding.h"
#include "types/ops.h"
#include "types/spatial/geometry.h"
#include "types/xml/xml.h"

static const uint32_t widths[] = {
    [PHYSICAL_BOOLEAN] = 1, [PHYSICAL_INT32] = 4,  [PHYSICAL_INT64] = 8, [PHYSICAL_INT96] = 12,
    [PHYSICAL_FLOAT] = 4,   [PHYSICAL_DOUBLE] = 8, [PHYSICAL_BYTES] = 0, [PHYSICAL_GROUP] = 0,
};

static bool refuse(Leaf *leaf, const char *reason)
{
    leaf->reason = reason;
    leaf->type = sql_type(OID_INVALID);
    return false;
}

static bool accept(Leaf *leaf, Oid type, ValueForm form)
{
    leaf->type = sql_type(type);
    leaf->form = (uint8_t)form;
    return true;
}

static bool read_decimal(Leaf *leaf, ValueForm form)
{
    if (leaf->precision < 1 || leaf->scale < 0 || leaf->scale > leaf->precision)
        return refuse(leaf, "a decimal whose precision and scale make no sense");
    if (leaf->precision > (form == FORM_DECIMAL ? 1000 : NUMERIC_PRECISION_MAX))
        return refuse(leaf, "a decimal of too many digits");
    if (leaf->physical == PHYSICAL_INT64 && leaf->precision > 18)
        return refuse(leaf, "a decimal that cannot lie in its integers");
    leaf->type = type_numeric(leaf->precision, leaf->scale);
    leaf->form = (uint8_t)form;
    return true;
}

static bool read_int32(Leaf *leaf)
{
    switch (leaf->logical) {
    case LOGICAL_DATE: return accept(leaf, OID_DATE, FORM_DATE);
    case LOGICAL_TIME: return accept(leaf, OID_TIME, FORM_TIME);
    case LOGICAL_DECIMAL:
        if (leaf->precision > 9)
            return refuse(leaf, "a decimal that cannot lie in its integers");
        return read_decimal(leaf, FORM_INT64);
    case LOGICAL_INTEGER:
        if (leaf->bits == 8 || (leaf->bits == 16 && leaf->is_signed))
            return accept(leaf, OID_INT2, FORM_INT16);
        if (leaf->bits == 32 && !leaf->is_signed)
            return accept(leaf, OID_INT8, FORM_UINT32);
        return accept(leaf, OID_INT4, FORM_SAME);
    default: return accept(leaf, OID_INT4, FORM_SAME);
    }
}

static bool read_int64(Leaf *leaf)
{
    switch (leaf->logical) {
    case LOGICAL_TIME: return accept(leaf, OID_TIME, FORM_TIME);
    case LOGICAL_TIMESTAMP:
        return accept(leaf, leaf->utc ? OID_TIMESTAMPTZ : OID_TIMESTAMP, FORM_TIMESTAMP);
    case LOGICAL_DECIMAL: return read_decimal(leaf, FORM_SAME);
    case LOGICAL_INTEGER:
        if (leaf->is_signed)
            return accept(leaf, OID_INT8, FORM_SAME);
        leaf->type = type_numeric(20, 0);
        leaf->form = FORM_UINT64;
        return true;
    default: return accept(leaf, OID_INT8, FORM_SAME);
    }
}

static bool read_bytes(Leaf *leaf)
{
    switch (leaf->logical) {
    case LOGICAL_STRING:
    case LOGICAL_ENUM: return accept(leaf, OID_TEXT, FORM_SAME);
    case LOGICAL_JSON: return accept(leaf, OID_JSON, FORM_TEXT);
    case LOGICAL_DECIMAL: return read_decimal(leaf, FORM_DECIMAL);
    default: return accept(leaf, OID_BYTEA, FORM_SAME);
    }
}

static bool read_fixed(Leaf *leaf)
{
    if (leaf->width == 0)
        return refuse(leaf, "of values without a length");
    switch (leaf->logical) {
    case LOGICAL_DECIMAL:
        if (leaf->width > VALUE_BYTES_MAX)
            return refuse(leaf, "a decimal of too many bytes");
        return read_decimal(leaf, FORM_DECIMAL);
    case LOGICAL_UUID:
        if (leaf->width == sizeof(Uuid))
            return accept(leaf, OID_UUID, FORM_SAME);
        break;
    case LOGICAL_INTERVAL:
        if (leaf->width == 12)
            return accept(leaf, OID_INTERVAL, FORM_INTERVAL);
        break;
    case LOGICAL_FLOAT16:
        if (leaf->width == 2)
            return accept(leaf, OID_FLOAT4, FORM_FLOAT16);
        break;
    default: break;
    }
    return accept(leaf, OID_BYTEA, FORM_FIXED);
}

bool leaf_from_schema(Leaf *leaf)
{
    if (leaf->physical != PHYSICAL_FIXED)
        leaf->width = widths[leaf->physical];
    switch (leaf->physical) {
    case PHYSICAL_BOOLEAN: return accept(leaf, OID_BOOL, FORM_SAME);
    case PHYSICAL_INT32: return read_int32(leaf);
    case PHYSICAL_INT64: return read_int64(leaf);
    case PHYSICAL_INT96: return accept(leaf, OID_TIMESTAMP, FORM_INT96);
    case PHYSICAL_FLOAT: return accept(leaf, OID_FLOAT4, FORM_SAME);
    case PHYSICAL_DOUBLE: return accept(leaf, OID_FLOAT8, FORM_SAME);
    case PHYSICAL_BYTES: return read_bytes(leaf);
    case PHYSICAL_FIXED: return read_fixed(leaf);
    default: return refuse(leaf, "a structure");
    }
}

/* ---- writing ---- */

static void write_numeric(SqlType type, Leaf *out)
{
    bool narrow = type_phys(type) == PHYS_INT64;
    int scale = type.typmod < 0 ? -1 : type_numeric_scale(type);
    int precision = type.typmod < 0 ? 0 : MAX(type_numeric_precision(type), scale);

    /* A numeric without a scale, or with one that a decimal of this size cannot have, is text. */
    if (scale < 0 || precision > (narrow ? 18 : NUMERIC_PRECISION_MAX)) {
        *out = (Leaf){.physical = PHYSICAL_BYTES, .logical = LOGICAL_STRING, .form = FORM_TEXT};
        return;
    }
    *out = (Leaf){.logical = LOGICAL_DECIMAL, .precision = precision, .scale = scale};
    if (!narrow) {
        out->physical = PHYSICAL_FIXED;
        out->width = sizeof(int128_t);
        out->form = FORM_DECIMAL;
    } else if (precision <= 9) {
        out->physical = PHYSICAL_INT32;
        out->form = FORM_INT64;
    } else {
        out->physical = PHYSICAL_INT64;
    }
}

static void write_int64(SqlType type, Leaf *out)
{
    *out = (Leaf){.physical = PHYSICAL_INT64, .unit = UNIT_MICROS};
    if (type.oid == OID_TIME) {
        out->logical = LOGICAL_TIME;
        out->form = FORM_TIME;
    } else if (type.oid == OID_TIMESTAMP || type.oid == OID_TIMESTAMPTZ) {
        out->logical = LOGICAL_TIMESTAMP;
        out->utc = type.oid == OID_TIMESTAMPTZ;
        out->form = FORM_TIMESTAMP;
    }
}

static void write_string(SqlType type, Leaf *out)
{
    const TypeInfo *info = type_info(type.oid);

    *out = (Leaf){.physical = PHYSICAL_BYTES, .logical = LOGICAL_STRING};
    if (info->element || (info->ops && info->ops->check)) {
        out->logical = LOGICAL_NONE;
        out->form = FORM_ARRAY;
    } else if (type.oid == OID_BYTEA) {
        out->logical = LOGICAL_NONE;
    } else if (type.oid == OID_XML) { /* it is stored as text, and its output drops a declaration */
        out->form = FORM_SAME;
    } else if (info->ops ||
               (info->category != 'S' && type.oid != OID_UNKNOWN && type.oid != OID_CHAR)) {
        out->form = FORM_TEXT;
    }
}

static void write_interval(bool lossless, Leaf *out)
{
    /* Parquet's own has no signs and no microseconds. */
    if (lossless)
        *out = (Leaf){.physical = PHYSICAL_BYTES, .logical = LOGICAL_STRING, .form = FORM_TEXT};
    else
        *out = (Leaf){.physical = PHYSICAL_FIXED,
                      .logical = LOGICAL_INTERVAL,
                      .form = FORM_INTERVAL,
                      .width = 12};
}

void leaf_from_type(SqlType type, bool lossless, Leaf *out)
{
    Oid element = type_info(type.oid)->element;

    *out = (Leaf){0};
    if (element && !lossless) {
        leaf_from_type(sql_type(element), false, out);
        out->is_list = true;
        return;
    }
    switch (type.oid == OID_NUMERIC ? PHYS_NUMERIC : type_phys(type)) {
    case PHYS_NUMERIC: write_numeric(type, out); break;
    case PHYS_BOOL: out->physical = PHYSICAL_BOOLEAN; break;
    case PHYS_INT16:
        *out = (Leaf){.physical = PHYSICAL_INT32,
                      .logical = LOGICAL_INTEGER,
                      .form = FORM_INT16,
                      .bits = 16,
                      .is_signed = true};
        break;
    case PHYS_INT32:
        out->physical = PHYSICAL_INT32;
        out->logical = type.oid == OID_DATE ? LOGICAL_DATE : LOGICAL_NONE;
        out->form = type.oid == OID_DATE ? FORM_DATE : FORM_SAME;
        break;
    case PHYS_INT64: write_int64(type, out); break;
    case PHYS_FLOAT32: out->physical = PHYSICAL_FLOAT; break;
    case PHYS_FLOAT64: out->physical = PHYSICAL_DOUBLE; break;
    case PHYS_UUID:
        *out = (Leaf){.physical = PHYSICAL_FIXED, .logical = LOGICAL_UUID, .width = 16};
        break;
    case PHYS_INTERVAL: write_interval(lossless, out); break;
    default: write_string(type, out);
    }
    if (out->physical != PHYSICAL_FIXED)
        out->width = widths[out->physical];
    out->type = type;
}

/* ---- columns ---- */

typedef struct Walk {
    const SchemaNode *nodes;
    uint32_t count;
    uint32_t at;
    uint32_t leaves;
} Walk;

/* Steps over a node and all below it. */
static bool skip_node(Walk *walk)
{
    for (uint64_t pending = 1; pending; pending--) {
        if (walk->at == walk->count)
            return false;
        const SchemaNode *node = &walk->nodes[walk->at++];
        if (node->leaf.physical == PHYSICAL_GROUP)
            pending += (uint32_t)node->children;
        else
            walk->leaves++;
    }
    return true;
}

/* The element of a list: the repeated node below `list` or its only child. Older writers left out
   one of the levels; Source: LogicalTypes.md of the format, "Backward-compatibility rules". */
static const SchemaNode *list_element(const Walk *walk, const SchemaNode *list, Leaf *levels)
{
    const SchemaNode *end = walk->nodes + walk->count;
    const SchemaNode *repeated = list + 1;

    if (list->repetition == REPETITION_REPEATED || list->children != 1 || repeated >= end ||
        repeated->repetition != REPETITION_REPEATED)
        return NULL;
    levels->list_level = list->repetition == REPETITION_OPTIONAL;
    levels->value_level = levels->list_level + 1;
    levels->is_list = true;
    if (repeated->leaf.physical != PHYSICAL_GROUP)
        return repeated;
    const SchemaNode *element = repeated + 1;
    if (repeated->children != 1 || element >= end || element->leaf.physical == PHYSICAL_GROUP ||
        element->repetition == REPETITION_REPEATED)
        return NULL;
    levels->value_level += element->repetition == REPETITION_OPTIONAL;
    return element;
}

static Leaf read_column(Scope *scope, uint32_t chunk, const Walk *walk, const SchemaNode *node)
{
    Leaf levels = {0};
    Leaf leaf = node->leaf;

    if (leaf.physical == PHYSICAL_GROUP) {
        const SchemaNode *element =
            leaf.logical == LOGICAL_LIST ? list_element(walk, node, &levels) : NULL;
        if (element == NULL) {
            leaf.nested = nested_schema_describe(scope, node, chunk, &leaf.reason);
            accept(&leaf, leaf.nested ? OID_JSONB : OID_INVALID, FORM_TEXT);
            return leaf;
        }
        leaf = element->leaf;
    } else {
        levels.is_list = node->repetition == REPETITION_REPEATED;
        levels.value_level = node->repetition != REPETITION_REQUIRED;
        levels.list_level = 0;
    }
    leaf.is_list = levels.is_list;
    leaf.repeat_level = levels.is_list;
    leaf.value_level = levels.value_level;
    leaf.list_level = levels.list_level;
    if (leaf_from_schema(&leaf) && leaf.is_list && type_info(leaf.type.oid)->array == 0)
        refuse(&leaf, "a list of a type without arrays");
    return leaf;
}

Status schema_read_columns(Ctx *ctx, Scope *scope, ParquetFile *file, const SchemaNode *nodes,
                           uint32_t nodes_count)
{
    Status st = OK;
    Walk walk = {.nodes = nodes, .count = nodes_count, .at = 1};
    void *columns, *leaves;

    if (nodes_count == 0 || nodes[0].leaf.physical != PHYSICAL_GROUP ||
        (uint32_t)nodes[0].children >= nodes_count)
        return parquet_corrupted(ctx, file->file, file->bytes, "the schema has no root");
    uint32_t count = (uint32_t)nodes[0].children;
    TRY(scope_alloc_data(ctx, scope, count * sizeof(ParquetColumn), &columns));
    TRY(scope_alloc_data(ctx, scope, count * sizeof(Leaf), &leaves));
    file->info.columns = columns;
    file->info.columns_count = count;
    file->leaves = leaves;
    for (uint32_t i = 0; i < count; i++) {
        const SchemaNode *node = &nodes[walk.at];
        uint32_t chunk = walk.leaves;
        if (!skip_node(&walk))
            return parquet_corrupted(ctx, file->file, file->bytes, "the schema ends too early");
        if (!file->trusted && !str_utf8_valid(node->name, NULL))
            return parquet_corrupted(ctx, file->file, file->bytes, "a column name is not UTF-8");
        Leaf leaf = read_column(scope, chunk, &walk, node);
        leaf.chunk = chunk;
        file->leaves[i] = leaf;
        SqlType type = leaf.type;
        if (leaf.is_list && type.oid)
            type = sql_type(type_info(type.oid)->array);
        ((ParquetColumn *)columns)[i] =
            (ParquetColumn){.name = node->name,
                            .type = type,
                            .field_id = node->field_id,
                            .untyped = node->leaf.logical == LOGICAL_NULL && !leaf.is_list,
                            .not_null = node->repetition != REPETITION_OPTIONAL};
    }
    file->leaves_count = walk.leaves;
done:
    return st;
}

/* Two numbers a column; false at anything else. */
static bool next_number(Str *text, int64_t *out)
{
    bool negative = text->len && *text->ptr == '-';
    size_t at = negative;

    *out = 0;
    for (; at < text->len && text->ptr[at] >= '0' && text->ptr[at] <= '9' && at < 12; at++)
        *out = *out * 10 + (text->ptr[at] - '0');
    if (at == negative)
        return false;
    *out = negative ? -*out : *out;
    at += at < text->len && text->ptr[at] == ' ';
    *text = str_make(text->ptr + at, text->len - at);
    return true;
}

/* PARQUET-1: a modifier that SQL could not have made would pass the bounds of what uses it. */
static bool typmod_holds(SqlType type)
{
    Ctx ctx;
    int32_t made;

    if (type.typmod == -1)
        return true;
    if (type_info(type.oid)->element)
        return typmod_holds((SqlType){type_info(type.oid)->element, type.typmod});
    switch (type.oid) {
    case OID_NUMERIC: {
        int32_t mods[2] = {type_numeric_precision(type), type_numeric_scale(type)};
        ctx_init(&ctx);
        bool holds = type_make_typmod(&ctx, type.oid, mods, 2, &made) == OK && made == type.typmod;
        ctx_free(&ctx);
        return holds;
    }
    case OID_BPCHAR:
    case OID_VARCHAR: return type.typmod > 4 && type.typmod <= TYPE_LENGTH_MAX + 4;
    case OID_TIME:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: return type.typmod >= 0 && type.typmod <= 6;
    case OID_BIT:
    case OID_VECTOR:
    case OID_HALFVEC:
    case OID_VARBIT: return type.typmod > 0;
    case OID_GEOMETRY:
    case OID_GEOGRAPHY: return type.typmod >= 0;
    default: return type.oid == OID_INTERVAL;
    }
}

/* True if a column of this type would be written as this one is. */
static bool written_as(SqlType type, const Leaf *leaf, Leaf *out)
{
    bool same = false;

    for (int lossless = 0; lossless < 2 && !same; lossless++) {
        leaf_from_type(type, lossless, out);
        same = !out->is_list && out->physical == leaf->physical && out->logical == leaf->logical &&
               out->width == leaf->width && out->precision == leaf->precision &&
               out->scale == leaf->scale && out->utc == leaf->utc;
    }
    return same;
}

static void apply_type(ParquetFile *file, uint32_t column, SqlType type, bool rewritten)
{
    ParquetColumn *columns = (ParquetColumn *)(uintptr_t)file->info.columns;
    Leaf *leaf = &file->leaves[column];
    Leaf own;

    if (rewritten && type_is_user(type.oid))
        return;
    /* Values may have been edited, so lengths and precisions must be checked on assignment. */
    if (rewritten && type.oid != OID_NUMERIC)
        type.typmod = -1;
    if (leaf->is_list || leaf->reason || type_info(type.oid) == NULL || !typmod_holds(type) ||
        !written_as(type, leaf, &own))
        return;
    leaf->type = columns[column].type = type;
    leaf->form = own.form;
}

/* The column that the next entry of PARQUET_NAMES_KEY names; columns_count if there is none. */
static uint32_t next_named_column(const ParquetInfo *info, Str *names)
{
    int64_t length;
    uint32_t at = 0;

    if (!next_number(names, &length) || (uint64_t)length > names->len)
        return info->columns_count;
    Str name = str_make(names->ptr, (size_t)length);
    *names = str_make(name.ptr + name.len, names->len - name.len);
    while (at < info->columns_count && !str_equal(info->columns[at].name, name))
        at++;
    return at;
}

void schema_apply_types(ParquetFile *file)
{
    const Str *types_value = parquet_value(file, STR(PARQUET_TYPES_KEY));
    const Str *names_value = parquet_value(file, STR(PARQUET_NAMES_KEY));
    Str types = types_value ? *types_value : STR("");
    Str names = names_value ? *names_value : STR("");
    Str creator = str_make(file->creator.ptr, MIN(file->creator.len, strlen(PARQUET_CREATOR)));
    bool rewritten = !file->trusted && !str_is(creator, PARQUET_CREATOR);
    int64_t oid, typmod;

    for (uint32_t i = 0; next_number(&types, &oid) && next_number(&types, &typmod); i++) {
        uint32_t column = rewritten ? next_named_column(&file->info, &names) : i;
        if (column < file->info.columns_count)
            apply_type(file, column, (SqlType){(Oid)oid, (int32_t)typmod}, rewritten);
    }
}
