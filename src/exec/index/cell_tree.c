// SPDX-License-Identifier: Apache-2.0
//
// The tree is built level by level, with its own array as the queue. A second pass in reverse gives
// each node the bounds of its entries. See cell_tree.h.
#include "exec/index/cell_tree.h"

#include "base/array.h"

#include <math.h>

#define LEAF_ENTRIES     8u
/* A row group gets its tree after so many searches. */
#define SEARCHES_OF_TREE 32u
/* A key starts with a byte for NOT NULL and the column's number. */
#define COLUMN_BYTES     2u

/* In a key, a zero byte is followed by 0xff. REQUIRES: 16 bytes can be read at *at. */
static ALWAYS_INLINE uint64_t take_escaped_word(const char **at)
{
    const uint64_t ones = UINT64_MAX / 0xff;
    const char *from = *at;
    uint64_t word;

    memcpy(&word, from, sizeof word);
    if (((word - ones) & ~word & ones << 7) == 0) {
        *at = from + sizeof word;
        return __builtin_bswap64(word);
    }
    for (size_t i = 0; i < sizeof word; i++) {
        word = word << 8 | (uint8_t)*from;
        from += 1 + (*from == 0);
    }
    *at = from;
    return word;
}

/* The escaped term ends with two zero bytes. */
bool cell_of_entry(Str entry, Cell *out)
{
    static const char term_start[] = {0, '\xff', 0, '\xff'};
    char padded[COLUMN_BYTES + 2 * CELL_TERM_BYTES + 2] = {0};
    const char *at = padded + COLUMN_BYTES;

    memcpy(padded, entry.ptr, MIN(entry.len, sizeof padded));
    if (memcmp(at, term_start, sizeof term_start) != 0)
        return false;
    at += sizeof term_start;
    out->size_class = (uint8_t)*at;
    at += 1 + (*at == 0);
    uint64_t high = take_escaped_word(&at), low = take_escaped_word(&at);

    out->position = (unsigned __int128)high << 64 | low;
    out->bits = CELL_BITS;
    return (size_t)(at - padded) + 2 <= entry.len && !at[0] && !at[1];
}

static size_t shared_bytes(Str a, Str b)
{
    size_t at = 0, end = MIN(a.len, b.len);

    for (uint64_t left, right; at + sizeof left <= end; at += sizeof left) {
        memcpy(&left, a.ptr + at, sizeof left);
        memcpy(&right, b.ptr + at, sizeof right);
        if (left != right)
            return at + (size_t)__builtin_ctzll(left ^ right) / 8;
    }
    while (at < end && a.ptr[at] == b.ptr[at])
        at++;
    return at;
}

uint32_t cell_run_middle(const Chunk *keys, uint32_t low, uint32_t high)
{
    Str first = chunk_string(keys, low), last = chunk_string(keys, high - 1);
    size_t at = shared_bytes(first, last);

    if (at == MIN(first.len, last.len))
        return low + 1;
    uint32_t bit = 1u << (31 - __builtin_clz((uint8_t)(first.ptr[at] ^ last.ptr[at])));

    for (low++, high--; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        Str key = chunk_string(keys, middle);

        if (at < key.len && (uint8_t)key.ptr[at] & bit)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

/* Sets the node's cell. Returns whether it is worth splitting. */
static bool describe_node(const Chunk *keys, CellNode *node)
{
    Str first = chunk_string(keys, node->low), last = chunk_string(keys, node->high - 1);
    Cell from, to;
    bool starts_with_cell = cell_of_entry(first, &from), ends_with_cell = cell_of_entry(last, &to);
    bool is_one_column = shared_bytes(first, last) >= COLUMN_BYTES;

    node->has_cell =
        starts_with_cell && ends_with_cell && is_one_column && from.size_class == to.size_class;
    if (node->has_cell) {
        Cell cell = cell_around(from, to);

        node->position = cell.position;
        node->size_class = cell.size_class;
        node->bits = cell.bits;
    }
    return node->high - node->low > LEAF_ENTRIES &&
           (starts_with_cell || ends_with_cell || !is_one_column);
}

static CellBounds both(CellBounds a, CellBounds b)
{
    return (CellBounds){.low = {MIN(a.low.x, b.low.x), MIN(a.low.y, b.low.y)},
                        .high = {MAX(a.high.x, b.high.x), MAX(a.high.y, b.high.y)}};
}

/* The whole plane for a leaf with other terms. */
static CellBounds bounds_of_leaf(const Chunk *keys, const CellNode *leaf)
{
    CellBounds bounds = {.low = {INFINITY, INFINITY}, .high = {-INFINITY, -INFINITY}};
    Cell cell;

    for (uint32_t row = leaf->low; row < leaf->high; row++) {
        if (!cell_of_entry(chunk_string(keys, row), &cell))
            return cell_bounds((Cell){0});
        bounds = both(bounds, cell_bounds(cell));
    }
    return bounds;
}

static Status build_tree(Ctx *ctx, void *arg, Scope *scope, Chunk *out)
{
    Status st = OK;
    const Chunk *keys = arg;
    Scope *growing = scope_open(NULL, "cell tree");
    ARRAY(CellNode) nodes = {0};
    void *memory;

    array_push(growing, &nodes, (CellNode){.high = keys->rows_count});
    for (uint32_t i = 0; i < nodes.count; i++) {
        if (!describe_node(keys, &nodes.data[i]))
            continue;
        uint32_t low = nodes.data[i].low, high = nodes.data[i].high;
        uint32_t middle = cell_run_middle(keys, low, high);

        nodes.data[i].halves = nodes.count;
        array_push(growing, &nodes, (CellNode){.low = low, .high = middle});
        array_push(growing, &nodes, (CellNode){.low = middle, .high = high});
    }
    for (uint32_t i = nodes.count; i-- > 0;) { /* halves lie behind their whole */
        CellNode *node = &nodes.data[i];
        const CellNode *halves = &nodes.data[node->halves];

        node->bounds =
            node->halves ? both(halves[0].bounds, halves[1].bounds) : bounds_of_leaf(keys, node);
    }
    TRY(scope_alloc_data(ctx, scope, nodes.count * sizeof(CellNode), &memory));
    *out = (Chunk){.values = memcpy(memory, nodes.data, nodes.count * sizeof(CellNode))};
done:
    scope_close(growing);
    return st;
}

Status cell_tree_pin(Ctx *ctx, Scope *scope, const EntryRun *run, const CellNode **out)
{
    EntrySummary tree = {.load = build_tree,
                         .uses_min = SEARCHES_OF_TREE,
                         .bytes = run->keys->rows_count * sizeof(CellNode) * 3 / LEAF_ENTRIES};
    const Chunk *chunk;
    Status st = entry_run_pin_summary(ctx, scope, run, &tree, &chunk);

    *out = st == OK && chunk ? chunk->values : NULL;
    return st;
}
