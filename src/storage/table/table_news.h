// SPDX-License-Identifier: Apache-2.0
//
// The news below a walk: what the tiers above tier 5 have for a range of keys, in key order. What
// belongs to a row group that is scanned again and again is gathered: merged, looked up in the
// group and made columns once, and kept in the columnar cache; from then on only what is newer is
// merged. For readers of columns, the gathered versions that replace rows of the group are patches
// (table_patch.h), and not among the news. Private to this room; one thread a reader.
#ifndef DBASPOT_STORAGE_TABLE_NEWS_H
#define DBASPOT_STORAGE_TABLE_NEWS_H

#include "storage/table/table_patch.h"

/* Positions in the relation's schema. */
typedef struct WantedColumns {
    const Relation *relation;
    const uint32_t *columns;
    uint32_t count;
    bool has_stubs; /* other columns may, if their values can be large */
} WantedColumns;

typedef struct NewsSpec {
    RelationId relation;
    KeyRange range;
    bool descending;
    const RosTable *table; /* NULL: tier 5 has nothing of it, so deletions do not matter */
    uint32_t segment;      /* of the table; the range lies in it */
    bool skips_wos;        /* as in TableMergeSpec */
    /* The row group that the range lies in, if its news may be gathered, and all keys that belong
       to it. NULL: they may not. */
    RosFile *file;
    uint32_t group;
    KeyRange whole;
    /* The columns that are wanted, if rows may come as columns; NULL: as bytes only. */
    const WantedColumns *wanted;
    const ScanZone *excluding; /* no row that the file has for the group lies in it; or NULL */
} NewsSpec;

/* Where a key stands in a row group: at a row, or before it. */
typedef uint32_t NewsPlace;
#define NEWS_PLACE_UNKNOWN UINT32_MAX

static inline NewsPlace news_place(uint32_t row, bool exact)
{
    return 2 * row + exact;
}

/* A column of gathered rows, by their numbers. */
typedef struct NewsColumn {
    uint32_t column_id;
    Patch patch;
    /* A rollback frees the id of an added column, so there is a chunk only if the file has it. */
    bool has_chunk;
    bool codes_of_file; /* those of the row group's chunk, as far as they go */
    Chunk chunk;
} NewsColumn;

/* All news of a row group as of a time, in key order. */
typedef struct Gathered {
    Timestamp ts;
    KeyRange whole;
    uint32_t count;
    const Str *keys;
    const Str *rows; /* ptr NULL: the key was deleted */
    const NewsPlace *places;
    uint32_t patched_count; /* the rows that patches stand for, or more */
    uint32_t columns_count;
    const NewsColumn *columns;
} Gathered;

#define NEWS_NOT_GATHERED UINT32_MAX

typedef struct NewsBlock {
    uint32_t count;
    bool is_last; /* nothing comes after it */
    const Str *keys;
    const Str *rows;         /* ptr NULL: the key was deleted */
    const NewsPlace *places; /* NULL: all are unknown */
    /* Which of the gathered rows they are; NULL: `first_number` and on. */
    const uint32_t *numbers;
    uint32_t first_number;
} NewsBlock;

/* The number of a row that has columns, or NEWS_NOT_GATHERED. */
static inline uint32_t news_number(const NewsBlock *news, uint32_t at)
{
    if (news->numbers)
        return news->numbers[at];
    return news->first_number == NEWS_NOT_GATHERED ? NEWS_NOT_GATHERED : news->first_number + at;
}

/* Finding a key in a file takes as long as merging so many versions. */
#define NEWS_FIND_PRICE 40u

typedef struct NewsReader NewsReader;

/* Its memory belongs to `scope`; it may be opened many times. */
NewsReader *news_reader_new(Scope *scope);
/* Until `scope` ends, or the reader is opened again. The spec is copied, but only the bytes of its
   range are. */
Status news_open(Ctx *ctx, Scope *scope, NewsReader *reader, const Snapshot *snapshot,
                 const NewsSpec *spec);
/* Begins again with a part of the range. What was gathered stays the same, and so do the patches.
 */
Status news_reopen(Ctx *ctx, Scope *scope, NewsReader *reader, const Snapshot *snapshot,
                   KeyRange range);
/* Whether a patch moves rows of the group into the spec's `excluding` zone. */
bool news_patches_zone(const NewsReader *reader);
/* The caller has done as much work for the news as merging so many versions takes. */
void news_note_work(const NewsReader *reader, uint32_t versions);
/* The next ones, of which at most `max` are merged for it; they live until the next call. */
Status news_next(Ctx *ctx, NewsReader *reader, uint32_t max, NewsBlock *out);
/* Of the rows that have numbers: their keys, and the wanted columns in their order. */
typedef struct NewsColumns {
    const Str *keys;
    const NewsColumn **columns;
    bool has_patches; /* one of them has a patch, which applies to the rows of the file */
} NewsColumns;
const NewsColumns *news_columns(const NewsReader *reader);

/* --- table_gather.c ------------------------------------------------------------------------- */

/* NULL if it was not gathered. */
const NewsColumn *gathered_column(const Gathered *gathered, uint32_t column_id);
/* What was gathered for the row group, if a reader at `read_ts` may use it, pinned; else NULL. */
const Chunk *gathered_find(const NewsSpec *spec, Timestamp read_ts);
/* Gathers anew if scans have merged enough; then *chunk, pinned, is another. */
Status gathered_renew(Ctx *ctx, const Snapshot *snapshot, const NewsSpec *spec,
                      const Chunk **chunk);
/* Scans have merged so many versions of the row group. */
void gathered_note_merged(const NewsSpec *spec, uint32_t versions);

/* What the cache holds is a chunk that is no column. */
static inline const Gathered *gathered_of(const Chunk *chunk)
{
    return chunk ? chunk->values : NULL;
}

/* As news_open on these gathered rows, which somebody else has pinned; NULL: none. */
Status news_open_on(Ctx *ctx, Scope *scope, NewsReader *reader, const Snapshot *snapshot,
                    const NewsSpec *spec, const Gathered *gathered);

#endif
