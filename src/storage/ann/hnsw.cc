// SPDX-License-Identifier: Apache-2.0
//
// USearch's index_gt behind a C interface. It stores only links, with each member's row as its key.
// See hnsw.h.
#include "storage/ann/hnsw.h"

#include <usearch/index.hpp>

#include <atomic>
#include <cstring>
#include <new>

namespace {

namespace us = unum::usearch;

struct Links {
    char *bytes = nullptr;
    size_t room = 0;
    std::atomic<size_t> used{0};
};

// Hands out the caller's memory, which is charged to a budget and freed as a whole.
struct LinksAllocator {
    using value_type = us::byte_t;
    Links *links = nullptr;

    us::byte_t *allocate(size_t bytes) const
    {
        size_t at = links->used.fetch_add(bytes, std::memory_order_relaxed);
        return at + bytes <= links->room ? links->bytes + at : nullptr;
    }
    void deallocate(us::byte_t *, size_t) const
    {
    }
};

using Index = us::index_gt<float, uint32_t, uint32_t, std::allocator<us::byte_t>, LinksAllocator>;

struct Code {
    const void *bytes;
};

struct Metric {
    const HnswSpace &space;

    const void *code(Code value) const
    {
        return value.bytes;
    }
    template <typename Member> const void *code(const Member &member) const
    {
        return space.codes + get_slot(member) * space.code_bytes;
    }
    template <typename A, typename B> float operator()(const A &a, const B &b) const
    {
        return space.distance(code(a), code(b), space.code_bytes);
    }
};

struct Prefetch {
    const HnswSpace &space;

    template <typename Iterator> void operator()(Iterator at, Iterator end) const
    {
        for (; at != end; ++at)
            hnsw_prefetch_code(space.codes + get_slot(at) * space.code_bytes, space.code_bytes);
    }
};

} // namespace

struct Hnsw {
    HnswSpace space;
    Links links;
    Index index;

    Hnsw(const HnswSpace &given, uint32_t m)
        : space(given), index(us::index_config_t(m, 2 * size_t{m}), {}, LinksAllocator{&links})
    {
    }
};

// A member has 1 / (m - 1) upper levels on average. The bound allows for twice as many, and more.
size_t hnsw_links_bytes(uint32_t members, uint32_t m)
{
    size_t upper_levels = 2 * size_t{members} / (m - 1) + 256;

    return members * (16 + 8 * size_t{m}) + upper_levels * (4 + 4 * size_t{m});
}

Hnsw *hnsw_new(const HnswSpace *space, uint32_t members_max, uint32_t m, char *links)
{
    auto *self = new (std::nothrow) Hnsw(*space, m);

    if (!self || !self->index.try_reserve(us::index_limits_t(members_max, space->contexts_count))) {
        delete self;
        return nullptr;
    }
    self->links.bytes = links;
    self->links.room = hnsw_links_bytes(members_max, m);
    return self;
}

bool hnsw_add(Hnsw *self, uint32_t context, uint32_t row, const void *code, uint32_t breadth)
{
    const HnswSpace &space = self->space;
    auto store = [&](const auto &member) {
        std::memcpy(space.codes + get_slot(member) * space.code_bytes, code, space.code_bytes);
    };
    auto result =
        self->index.add(row, Code{code}, Metric{space}, us::index_update_config_t{breadth, context},
                        store, Prefetch{space});

    return result.error.release() == nullptr;
}

uint32_t hnsw_members_count(const Hnsw *self)
{
    return static_cast<uint32_t>(self->index.size());
}

uint32_t hnsw_row(const Hnsw *self, uint32_t slot)
{
    return self->index.at(slot).key;
}

size_t hnsw_save(const Hnsw *self, char *out, size_t room)
{
    size_t used = 0;
    auto result = self->index.save_to_stream([&](const void *bytes, size_t count) {
        if (count > room - used)
            return false;
        std::memcpy(out + used, bytes, count);
        used += count;
        return true;
    });

    return result.error.release() ? 0 : used;
}

Hnsw *hnsw_view(const HnswSpace *space, const char *saved, size_t bytes)
{
    auto *self = new (std::nothrow) Hnsw(*space, 2);

    if (!self || !self->index.try_reserve(us::index_limits_t(0, space->contexts_count)) ||
        self->index.view(us::memory_mapped_file_t(const_cast<char *>(saved), bytes))
            .error.release()) {
        delete self;
        return nullptr;
    }
    return self;
}

bool hnsw_search(const Hnsw *self, uint32_t context, const void *code, uint32_t *count,
                 uint32_t *out)
{
    auto result = self->index.search(Code{code}, *count, Metric{self->space},
                                     us::index_search_config_t{*count, context, false},
                                     us::dummy_predicate_t{}, Prefetch{self->space});

    if (result.error.release())
        return false;
    *count = static_cast<uint32_t>(result.size());
    for (uint32_t i = 0; i < *count; i++)
        out[i] = static_cast<uint32_t>(get_slot(result[i].member));
    return true;
}

void hnsw_free(Hnsw *self)
{
    delete self;
}
