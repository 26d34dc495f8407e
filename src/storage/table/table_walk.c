// SPDX-License-Identifier: Apache-2.0
//
// The walk goes through a relation's segments. In each, the tiers above tier 5 give their rows and
// tombstones newer than the segment's `through` as its news; each of them is looked up in the file,
// and a step is the file's rows up to there, without those that are superseded, and the new ones
// between them. Rows that nothing newer lies among are named as one run. A walk through many rows
// takes them a row group at a time, whose news may have been gathered. A relation that has nothing
// in tier 5 is its news alone. One thread a walk.
#include "storage/table/table_walk.h"

#include "base/scratch.h"
#include "storage/ros/entries.h"
#include "storage/table/stored_keys.h"
#include "types/compare.h"

#define BLOCK_FIRST   64
/* A walk through less than one in so many of a row group's rows does not ask what was gathered. */
#define WIDE_SHARE    8
/* A step ends after so many deletions in a row, so that the next can seek past the rest. */
#define STEP_DEAD_MAX 512

struct TableWalk {
    const Snapshot *snapshot;
    RelationId relation;
    WalkSpec spec;
    const RosTable *table; /* NULL: nothing is in tier 5 */
    Scope *scope;
    Scope *part; /* of the segment, or the row group */
    bool at_end;
    uint32_t segment; /* the one that is read, if `begun` */
    bool begun;
    KeyRange range; /* of the part: of the segment, cut to the walk's, or of a row group in it */
    /* Rows of the file still to come: [low, high); descending, from high on down. */
    RosFile *file;
    uint32_t low, high;
    bool few;
    uint32_t checked_group;    /* against the zones; UINT32_MAX: none yet */
    const ScanZone *excluding; /* none of its rows lies in this one; or NULL */
    bool has_skipped_group;
    /* By row groups: the one that is read, and the ends of the segment's part. */
    bool by_group;
    uint32_t group, rows_end;
    KeyRange all;
    /* A block of what the tiers above have. */
    NewsReader *reader;
    NewsBlock news;
    uint32_t block_max, block_at;
    uint64_t own_rollbacks;
    StrBuf next_key; /* with own writes: of the block's next entry, a copy; empty: none */
    /* The keys of the group that was last looked into, pinned. */
    const Chunk *group_keys;
    uint32_t keys_group;
    uint32_t found_count; /* of its keys, without them */
    /* The step; room for `step_max` rows. */
    uint32_t step_max;
    uint32_t *file_rows, *new_at, *gathered, *gathered_at;
    WalkRun *runs;
    Str *new_keys, *new_rows;
};

/* --- segments ------------------------------------------------------------------------------- */

static void cut_low(KeyRange *range, Str low)
{
    if (str_compare(low, range->low) > 0)
        range->low = low;
}

static void cut_high(KeyRange *range, Str high)
{
    if (!range->has_high || str_compare(high, range->high) < 0)
        range->high = high;
    range->has_high = true;
}

static void unpin_keys(void *arg)
{
    TableWalk *walk = arg;

    if (walk->group_keys)
        column_cache_unpin(walk->group_keys);
    walk->group_keys = NULL;
}

/* All keys of the segment that belong to a row group: those before its first row belong to the one
   before, if there is one. */
static KeyRange group_range(const TableWalk *walk, uint32_t group)
{
    const RosFile *file = walk->file;
    KeyRange range = {.low = walk->table->segments[walk->segment].low};

    range.has_high = ros_table_high(walk->table, walk->segment, &range.high);
    if (group > 0)
        cut_low(&range, file->groups[group].first_key);
    if (group + 1 < file->groups_count)
        cut_high(&range, file->groups[group + 1].first_key);
    return range;
}

/* True if no row that the file has for the group can be in the zone. */
static Status is_excluded(Ctx *ctx, RosFile *file, uint32_t group, const ScanZone *zone,
                          bool *excluded)
{
    Status st = OK;
    uint32_t column = ros_file_column(file, zone->column_id);
    const ParquetStats *stats;

    *excluded = false;
    if (column == UINT32_MAX)
        goto done;
    TRY(ros_file_stats(ctx, file, group, column, &stats));
    if (zone->keeps_null && stats->nulls_count != 0)
        goto done;
    if (!stats->has_bounds)
        *excluded = stats->nulls_count == file->groups[group].rows_count;
    else
        *excluded = (zone->has_low && datum_compare(&stats->max, &zone->low) < 0) ||
                    (zone->has_high && datum_compare(&stats->min, &zone->high) > 0);
    if (!*excluded && zone->has_low && zone->has_high &&
        datum_compare(&zone->low, &zone->high) == 0) {
        TRY(ros_file_may_have(ctx, file, group, column, &zone->low, excluded));
        *excluded = !*excluded;
    }
done:
    return st;
}

/* Sets `excluding` for the group. */
static Status check_group(Ctx *ctx, TableWalk *walk, uint32_t group)
{
    Status st = OK;

    if (walk->checked_group == group)
        goto done;
    walk->excluding = NULL;
    for (uint32_t i = 0; i < walk->spec.zones_count && !walk->excluding; i++) {
        bool excluded;

        TRY(is_excluded(ctx, walk->file, group, &walk->spec.zones[i], &excluded));
        walk->excluding = excluded ? &walk->spec.zones[i] : NULL;
    }
    walk->checked_group = group;
done:
    return st;
}

/* Clears *may_have if tier 3 is known to have no news in the range of a walk through few rows.
   A walk by row groups may gather the news of a whole group, of which the answer says nothing. */
static Status filter_wos(Ctx *ctx, const TableWalk *walk, bool *may_have)
{
    const Snapshot *snapshot = walk->snapshot;

    if (!walk->file || !walk->few || walk->by_group || !walk->range.has_high ||
        snapshot->manifest || snapshot->no_fast_paths)
        return OK;
    StoredKeysQuestion question = {snapshot->view, walk->file, walk->range.low, walk->range.high,
                                   walk->table->segments[walk->segment].through};

    return view_asks_wos(snapshot->view, question.floor) ? stored_keys_ask(ctx, &question, may_have)
                                                         : OK;
}

static void forget_block(TableWalk *walk)
{
    walk->news = (NewsBlock){0};
    walk->block_at = 0;
    if (walk->snapshot->own)
        walk->own_rollbacks = walk->snapshot->own->rollbacks_count;
}

static Status open_news(Ctx *ctx, TableWalk *walk)
{
    NewsSpec spec = {.relation = walk->relation,
                     .range = walk->range,
                     .descending = walk->spec.descending,
                     .table = walk->table,
                     .segment = walk->segment};
    bool asks_wos = true;
    Status st = filter_wos(ctx, walk, &asks_wos);

    if (st != OK)
        return st;
    spec.skips_wos = !asks_wos;
    if (walk->by_group) {
        spec.file = walk->file;
        spec.group = walk->group;
        spec.whole = group_range(walk, walk->group);
        spec.wanted = walk->spec.wanted;
        spec.excluding = walk->excluding;
    }
    forget_block(walk);
    return news_open(ctx, walk->part, walk->reader, walk->snapshot, &spec);
}

/* The walk's range within the segment; false: they do not meet. */
static bool cut_range(TableWalk *walk)
{
    const KeyRange *all = &walk->spec.range;
    KeyRange *range = &walk->range;

    range->low = walk->table->segments[walk->segment].low;
    range->has_high = ros_table_high(walk->table, walk->segment, &range->high);
    cut_low(range, all->low);
    if (all->has_high)
        cut_high(range, all->high);
    return !range->has_high || str_compare(range->low, range->high) < 0;
}

/* The part of the segment that lies in the row group `walk->group`. */
static Status open_group(Ctx *ctx, TableWalk *walk)
{
    Status st = OK;
    const RosGroup *rows = &walk->file->groups[walk->group];
    KeyRange group = group_range(walk, walk->group);

    scope_reset(walk->part);
    walk->range = walk->all;
    cut_low(&walk->range, group.low);
    if (group.has_high)
        cut_high(&walk->range, group.high);
    walk->low = MAX(walk->low, rows->first_row);
    walk->high = MAX(walk->low, MIN(walk->rows_end, rows->first_row + rows->rows_count));
    TRY(check_group(ctx, walk, walk->group));
    TRY(open_news(ctx, walk));
    if (news_patches_zone(walk->reader))
        walk->excluding = NULL;
done:
    return st;
}

/* False: the walk's range ends with the row group that was read. */
static bool has_next_group(const TableWalk *walk)
{
    uint32_t next = walk->group + 1;

    return walk->by_group && next < walk->file->groups_count &&
           (!walk->all.has_high ||
            str_compare(walk->file->groups[next].first_key, walk->all.high) < 0);
}

/* True if many rows will be read, in the order in which news are gathered. A transaction that has
   loaded rows sees files that others do not. */
static bool goes_by_group(const TableWalk *walk)
{
    return walk->file && !walk->spec.descending && !walk->snapshot->manifest &&
           !walk->snapshot->no_fast_paths &&
           walk->high - walk->low > walk->file->groups[0].rows_count / WIDE_SHARE;
}

/* Sets `low` and `high` from the range. */
static Status find_file_rows(Ctx *ctx, TableWalk *walk)
{
    Status st = OK;
    uint32_t rows[2];
    bool exact, is_answered;

    if (schema_is_of_entries(&walk->file->schema) &&
        entries_find_range(walk->file, &walk->range, &walk->low, &walk->high))
        return OK;
    TRY(row_file_find_range(ctx, walk->file, &walk->range, rows, &is_answered));
    if (is_answered) {
        walk->low = rows[0];
        walk->high = rows[1];
        return OK;
    }
    TRY(ros_file_find(ctx, walk->file, walk->range.low, &walk->low, &exact));
    walk->high = walk->file->rows_count;
    if (walk->range.has_high)
        TRY(ros_file_find(ctx, walk->file, walk->range.high, &walk->high, &exact));
done:
    return st;
}

static Status open_segment(Ctx *ctx, TableWalk *walk)
{
    Status st = OK;
    const Segment *segment = &walk->table->segments[walk->segment];

    ASSERT(segment->through <= walk->snapshot->read_ts ||
           segment->since > walk->snapshot->read_ts); /* ROS-2 */
    unpin_keys(walk);
    scope_reset(walk->part);
    walk->file = segment_file(segment, walk->snapshot->read_ts);
    walk->low = walk->high = 0;
    walk->checked_group = walk->keys_group = UINT32_MAX;
    if (walk->file)
        TRY(find_file_rows(ctx, walk));
    walk->few = walk->high - walk->low <= ROW_FILE_ROWS_MAX;
    walk->by_group = goes_by_group(walk);
    if (!walk->by_group)
        return open_news(ctx, walk);
    walk->all = walk->range;
    walk->rows_end = walk->high;
    walk->group = ros_file_group_of_key(walk->file, walk->range.low);
    if (walk->group == UINT32_MAX)
        walk->group = 0;
    TRY(open_group(ctx, walk));
done:
    return st;
}

/* The segment that the walk begins with. */
static uint32_t first_segment(const TableWalk *walk)
{
    const KeyRange *all = &walk->spec.range;

    if (!walk->spec.descending)
        return ros_table_find(walk->table, all->low);
    if (!all->has_high)
        return walk->table->segments_count - 1;
    /* The range's end is not in it. */
    uint32_t segment = ros_table_find(walk->table, all->high);
    return segment - (segment && str_equal(walk->table->segments[segment].low, all->high));
}

/* To the next segment that the range meets, or its next row group; sets at_end behind the last one.
 */
static Status next_part(Ctx *ctx, TableWalk *walk)
{
    Status st = OK;
    uint32_t last = walk->spec.descending ? 0 : walk->table->segments_count - 1;

    if (walk->begun && has_next_group(walk)) {
        walk->group++;
        return open_group(ctx, walk);
    }
    walk->at_end = walk->begun && walk->segment == last;
    if (walk->at_end)
        goto done;
    if (walk->begun)
        walk->segment += walk->spec.descending ? UINT32_MAX : 1;
    else
        walk->segment = first_segment(walk);
    walk->begun = true;
    walk->at_end = !cut_range(walk);
    if (!walk->at_end)
        TRY(open_segment(ctx, walk));
done:
    return st;
}

Status table_walk_open(Ctx *ctx, Scope *scope, const Snapshot *snapshot, RelationId relation,
                       const WalkSpec *spec, TableWalk **out)
{
    Status st = OK;
    TableWalk *walk = scope_new(scope, TableWalk);

    walk->snapshot = snapshot_overlaid(scope, snapshot, relation);
    walk->relation = relation;
    walk->spec = *spec;
    walk->scope = scope;
    walk->table = snapshot_table(snapshot, relation);
    walk->reader = news_reader_new(scope);
    *out = walk;
    if (!walk->table) {
        walk->range = spec->range;
        walk->part = scope;
        return open_news(ctx, walk);
    }
    walk->spec.range.low = str_copy(scope, spec->range.low);
    if (spec->range.has_high)
        walk->spec.range.high = str_copy(scope, spec->range.high);
    walk->part = scope_open(scope, "segment");
    strbuf_init_in(&walk->next_key, scope);
    scope_defer(scope, unpin_keys, walk);
    TRY(next_part(ctx, walk));
done:
    return st;
}

/* --- what is new ---------------------------------------------------------------------------- */

/* Own writes were rolled back since the last call, so the block may hold what is gone: the news
   begin again at the entry that was next. */
static Status reread(Ctx *ctx, TableWalk *walk)
{
    Status st = OK;
    const WriteSet *own = walk->snapshot->own;

    if (!own || own->rollbacks_count == walk->own_rollbacks)
        goto done;
    if (walk->next_key.len == 0) {
        walk->own_rollbacks = own->rollbacks_count; /* what comes looks after itself */
        goto done;
    }
    Str key = strbuf_str(&walk->next_key);
    if (walk->spec.descending) {
        strbuf_append_char(&walk->next_key, 0); /* the range's end is not in it */
        walk->range.high = str_copy(walk->part, strbuf_str(&walk->next_key));
        walk->range.has_high = true;
    } else {
        walk->range.low = str_copy(walk->part, key);
    }
    forget_block(walk);
    TRY(news_reopen(ctx, walk->part, walk->reader, walk->snapshot, walk->range));
done:
    return st;
}

static Status fill_block(Ctx *ctx, TableWalk *walk)
{
    Status st = OK;

    if (walk->news.is_last || walk->block_at < walk->news.count)
        goto done;
    walk->block_max =
        walk->block_max ? MIN(walk->block_max * 8, (uint32_t)BATCH_ROWS_MAX) : BLOCK_FIRST;
    walk->block_at = 0;
    TRY(news_next(ctx, walk->reader, walk->block_max, &walk->news));
done:
    return st;
}

static void keep_next_key(TableWalk *walk)
{
    strbuf_clear(&walk->next_key);
    if (walk->snapshot->own && walk->block_at < walk->news.count)
        strbuf_append_str(&walk->next_key, walk->news.keys[walk->block_at]);
}

/* The next entry takes a place of the step; false: it is a deletion. */
static bool take_new(TableWalk *walk, uint32_t place, WalkRows *out)
{
    uint32_t at = walk->block_at++;
    uint32_t number = news_number(&walk->news, at);

    if (!walk->news.rows[at].ptr)
        return false;
    if (number != NEWS_NOT_GATHERED) {
        walk->gathered[out->gathered_count] = number;
        walk->gathered_at[out->gathered_count++] = place;
        return true;
    }
    walk->new_keys[out->new_count] = walk->news.keys[at];
    walk->new_rows[out->new_count] = walk->news.rows[at];
    walk->new_at[out->new_count++] = place;
    return true;
}

void walk_file_rows(const WalkRows *rows, uint32_t *out)
{
    if (rows->file_rows) {
        memcpy(out, rows->file_rows, rows->count * sizeof *out);
        return;
    }
    for (uint32_t i = 0; i < rows->count; i++)
        out[i] = rows->runs[0].first;
    for (uint32_t i = 0; i < rows->runs_count; i++) {
        const WalkRun *run = &rows->runs[i];

        for (uint32_t row = 0; row < run->count; row++)
            out[run->at + row] = run->first + row;
    }
}

/* --- groups --------------------------------------------------------------------------------- */

/* The group of the next row of the file, and the part of the group that is still to come; groups
   without a row that is wanted are passed over. False: the file has no more rows. */
static Status find_group(Ctx *ctx, TableWalk *walk, uint32_t *group, uint32_t *low, uint32_t *high,
                         bool *found)
{
    Status st = OK;
    bool excluded = true;

    while (walk->low < walk->high && excluded) {
        *group = ros_file_group(walk->file, walk->spec.descending ? walk->high - 1 : walk->low);
        const RosGroup *rows = &walk->file->groups[*group];
        *low = MAX(walk->low, rows->first_row);
        *high = MIN(walk->high, rows->first_row + rows->rows_count);
        TRY(check_group(ctx, walk, *group));
        excluded = walk->excluding != NULL;
        walk->has_skipped_group |= excluded;
        /* Of several walks through parts of a group one counts it. */
        snapshot_count(walk->snapshot, COUNT_SKIPPED_GROUPS, excluded && *low == rows->first_row);
        if (excluded && walk->spec.descending)
            walk->high = *low;
        else if (excluded)
            walk->low = *high;
    }
    *found = walk->low < walk->high;
done:
    return st;
}

static Status pin_keys(Ctx *ctx, TableWalk *walk, uint32_t group)
{
    Status st = OK;

    if (walk->group_keys && walk->keys_group == group)
        goto done;
    unpin_keys(walk);
    walk->found_count = walk->keys_group == group ? walk->found_count + 1 : 0;
    /* A walk that has taken only short steps may end soon, as with LIMIT. */
    if (walk->few || walk->step_max <= ROW_FILE_ROWS_MAX ||
        (row_file_exists(walk->file) && walk->found_count < ROW_FILE_KEYS_MAX))
        TRY(ros_rows_pin_keys(ctx, walk->file, group, 1, &walk->group_keys));
    else
        TRY(ros_file_pin(ctx, walk->file, group, ROS_KEY_COLUMN, &walk->group_keys));
    walk->keys_group = group;
done:
    return st;
}

/* --- steps ---------------------------------------------------------------------------------- */

/* A step among the rows [low, high) of a group; numbers are the group's. */
typedef struct Step {
    uint32_t group;
    uint32_t low, high;
    uint32_t max;
    uint32_t rows;       /* in the step, of both kinds */
    uint32_t kept_count; /* of the file */
} Step;

/* The next `count` rows of the file, in the direction of the walk, take the next places. */
static void place_file_rows(TableWalk *walk, Step *step, uint32_t count, WalkRows *out)
{
    WalkRun *last = out->runs_count ? &walk->runs[out->runs_count - 1] : NULL;

    if (count == 0)
        return;
    if (walk->spec.descending) {
        for (uint32_t i = 0; i < count; i++)
            walk->file_rows[step->rows++] = --step->high;
        return;
    }
    if (last && last->first + last->count == step->low && last->at + last->count == step->rows)
        last->count += count;
    else
        walk->runs[out->runs_count++] = (WalkRun){step->low, count, step->rows};
    step->low += count;
    step->rows += count;
}

static void take_file_rows(TableWalk *walk, Step *step, uint32_t count, WalkRows *out)
{
    place_file_rows(walk, step, count, out);
    step->kept_count += count;
}

/* The next entry, for which the file's next row stands if `exact`. */
static void take_entry(TableWalk *walk, Step *step, bool exact, WalkRows *out)
{
    if (take_new(walk, step->rows, out)) {
        if (exact) {
            place_file_rows(walk, step, 1, out);
        } else {
            walk->file_rows[step->rows] = 0;
            step->rows++;
        }
    } else if (exact && walk->spec.descending) {
        step->high--;
    } else if (exact) {
        step->low++;
    }
}

/* True if the entry's place is behind the group, in the direction of the walk. */
static bool is_beyond(const TableWalk *walk, const Step *step, uint32_t entry)
{
    const RosGroup *groups = walk->file->groups;

    if (walk->spec.descending)
        return str_compare(walk->news.keys[entry], groups[step->group].first_key) < 0;
    return step->group + 1 < walk->file->groups_count &&
           str_compare(walk->news.keys[entry], groups[step->group + 1].first_key) >= 0;
}

/* The end of the block's entries that lie in the group. */
static uint32_t entries_end(const TableWalk *walk, const Step *step)
{
    uint32_t low = walk->block_at, high = walk->news.count;

    if (walk->by_group || low == high || !is_beyond(walk, step, high - 1))
        return high;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (is_beyond(walk, step, middle))
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

/* Where the next entry stands among the rows that are left. */
static Status find_place(Ctx *ctx, TableWalk *walk, const Step *step, uint32_t *at, bool *exact)
{
    Status st = OK;
    NewsPlace place = walk->news.places ? walk->news.places[walk->block_at] : NEWS_PLACE_UNKNOWN;

    if (place == NEWS_PLACE_UNKNOWN) {
        Str key = walk->news.keys[walk->block_at];

        TRY(pin_keys(ctx, walk, step->group));
        if (walk->group_keys && !walk->spec.descending &&
            schema_is_of_postings(&walk->file->schema)) {
            *at = entries_find_next(walk->group_keys, key, step->low, step->high, exact);
        } else if (walk->group_keys) {
            *at = ros_keys_find(walk->group_keys, key, step->low, step->high, exact);
        } else {
            TRY(ros_rows_find(ctx, walk->file, step->group, key, at, exact));
            news_note_work(walk->reader, NEWS_FIND_PRICE);
        }
    } else {
        *at = place / 2;
        *exact = place % 2;
        ASSERT_SLOW(*at >= step->low && *at + *exact <= step->high);
    }
done:
    return st;
}

/* The block's entries that lie in the group, and the file's rows before each. */
static Status take_entries(Ctx *ctx, TableWalk *walk, Step *step, WalkRows *out)
{
    Status st = OK;
    uint32_t end = entries_end(walk, step);
    uint32_t at;
    bool exact;

    for (uint32_t dead = 0; walk->block_at < end && step->rows < step->max;) {
        uint32_t rows = step->rows;
        TRY(find_place(ctx, walk, step, &at, &exact));
        uint32_t before = walk->spec.descending ? step->high - at - exact : at - step->low;
        if (before >= step->max - step->rows) {
            take_file_rows(walk, step, step->max - step->rows, out);
            break;
        }
        take_file_rows(walk, step, before, out);
        take_entry(walk, step, exact, out);
        dead = step->rows == rows ? dead + 1 : 0;
        if (dead == STEP_DEAD_MAX)
            step->max = step->rows;
    }
done:
    return st;
}

static Status step_in_group(Ctx *ctx, TableWalk *walk, uint32_t max, Step *step, WalkRows *out)
{
    Status st = OK;
    uint32_t first_row = walk->file->groups[step->group].first_row;

    step->low -= first_row;
    step->high -= first_row;
    step->max = max;
    out->group_rows = step->high - step->low;
    TRY(take_entries(ctx, walk, step, out));
    /* The rest, unless the next block may begin among it. */
    if (walk->block_at < walk->news.count || walk->news.is_last)
        take_file_rows(walk, step, MIN(step->high - step->low, step->max - step->rows), out);
    out->count = step->rows;
    out->file = step->kept_count ? walk->file : NULL;
    out->group = step->group;
    out->few = walk->few;
    out->file_rows = walk->spec.descending ? walk->file_rows : NULL;
    out->runs = walk->runs;
    if (walk->spec.descending)
        walk->high = first_row + step->high;
    else
        walk->low = first_row + step->low;
done:
    return st;
}

/* A step in the current segment; *done: it has nothing more. */
static Status step_in_segment(Ctx *ctx, TableWalk *walk, uint32_t max, WalkRows *out, bool *done)
{
    Status st = OK;
    Step step = {0};
    bool found;

    *done = false;
    TRY(find_group(ctx, walk, &step.group, &step.low, &step.high, &found));
    if (found) {
        TRY(step_in_group(ctx, walk, max, &step, out));
        goto done;
    }
    while (walk->block_at < walk->news.count && out->count < max)
        out->count += take_new(walk, out->count, out);
    *done = out->count == 0 && walk->news.is_last;
done:
    return st;
}

/* --- runs of deleted rows ------------------------------------------------------------------- */

/* The keys without a live row that one call of table_walk_next has passed. */
typedef struct Crossing {
    Scope *scope; /* NULL: none yet */
    DeadRun run;
    uint64_t passed; /* one by one */
} Crossing;

static bool is_at_deletions(const TableWalk *walk)
{
    if (walk->news.count - walk->block_at < DEAD_ENTRIES)
        return false;
    for (uint32_t i = 0; i < DEAD_ENTRIES; i++) {
        if (walk->news.rows[walk->block_at + i].ptr)
            return false;
    }
    return snapshot_dead_runs(walk->snapshot) && !walk->snapshot->manifest;
}

/* Passes up to `max` deletions of the block that no live row precedes. */
static Status pass_deletions(Ctx *ctx, TableWalk *walk, uint32_t max)
{
    Status st = OK;
    Step step = {0};
    uint32_t at = 0;
    bool in_file, exact = false;

    TRY(find_group(ctx, walk, &step.group, &step.low, &step.high, &in_file));
    uint32_t end = in_file ? entries_end(walk, &step) : walk->news.count;
    uint32_t first_row = in_file ? walk->file->groups[step.group].first_row : 0;
    step.low -= first_row;
    step.high -= first_row;
    for (; max && walk->block_at < end && !walk->news.rows[walk->block_at].ptr; max--) {
        if (in_file)
            TRY(find_place(ctx, walk, &step, &at, &exact));
        if (in_file && at != (walk->spec.descending ? step.high - exact : step.low))
            break;
        walk->block_at++;
        if (exact && walk->spec.descending)
            walk->high = first_row + --step.high;
        else if (exact)
            walk->low = first_row + ++step.low;
    }
done:
    return st;
}

static Status seek(Ctx *ctx, TableWalk *walk, Str key)
{
    if (walk->spec.descending)
        cut_high(&walk->spec.range, key_behind(walk->scope, key));
    else
        cut_low(&walk->spec.range, str_copy(walk->scope, key));
    walk->begun = false;
    walk->block_max = walk->block_at = walk->news.count = 0;
    return next_part(ctx, walk);
}

/* Seeks past a known run, or passes the block's deletions. REQUIRES: is_at_deletions. */
static Status cross_deletions(Ctx *ctx, TableWalk *walk, Crossing *crossing, bool *has_moved)
{
    Status st = OK;
    uint32_t first = walk->block_at;
    DeadRun known, here = {.relation = walk->relation,
                           .descending = walk->spec.descending,
                           .ts = walk->snapshot->read_ts,
                           .from = walk->news.keys[first]};

    TRY(pass_deletions(ctx, walk, 1));
    *has_moved = walk->block_at > first;
    if (!*has_moved)
        goto done;
    if (crossing->scope == NULL) {
        *crossing = (Crossing){.scope = scope_open(walk->scope, "dead run"), .run = here};
        crossing->run.from = str_copy(crossing->scope, here.from);
    }
    if (dead_runs_find(snapshot_dead_runs(walk->snapshot), crossing->scope, &here, &known)) {
        TRY(table_dead_run_end(ctx, crossing->scope, walk->snapshot, &known, here.from,
                               &crossing->run.to));
        /* The transaction may have written this key since the block was read. */
        if (!str_equal(crossing->run.to, here.from))
            return seek(ctx, walk, crossing->run.to);
    }
    TRY(pass_deletions(ctx, walk, UINT32_MAX));
    crossing->passed += walk->block_at - first;
    crossing->run.to = str_copy(crossing->scope, walk->news.keys[walk->block_at - 1]);
done:
    return st;
}

/* Others do not see this transaction's deletions, and may see rows that it skipped or that a later
   commit loaded. */
static void remember_run(const TableWalk *walk, const Crossing *crossing)
{
    const WriteSet *own = walk->snapshot->own;

    if (crossing->passed < DEAD_ENTRIES || walk->has_skipped_group ||
        crossing->run.ts == TIMESTAMP_MAX || (own && writeset_has_relation(own, walk->relation)))
        return;
    for (uint32_t i = 0; i < walk->table->segments_count; i++) {
        if (walk->table->segments[i].since > crossing->run.ts)
            return;
    }
    dead_runs_add(snapshot_dead_runs(walk->snapshot), &crossing->run);
}

/* --- the next rows -------------------------------------------------------------------------- */

static Status next_merged(Ctx *ctx, TableWalk *walk, uint32_t max, WalkRows *out)
{
    Status st = OK;

    TRY(news_next(ctx, walk->reader, max, &walk->news));
    out->count = out->new_count = walk->news.count;
    out->new_keys = walk->news.keys;
    out->new_rows = walk->news.rows;
done:
    return st;
}

Status table_walk_next(Ctx *ctx, TableWalk *walk, uint32_t max, WalkRows *out)
{
    Status st = OK;
    Crossing crossing = {0};
    bool done;

    ASSERT(max <= BATCH_ROWS_MAX);
    *out = (WalkRows){0};
    if (!walk->table)
        return next_merged(ctx, walk, max, out);
    TRY(reread(ctx, walk));
    if (walk->step_max < max) {
        walk->step_max = max;
        walk->new_at = scope_new_array(walk->scope, uint32_t, 4 * (size_t)max);
        walk->file_rows = walk->new_at + max;
        walk->gathered = walk->file_rows + max;
        walk->gathered_at = walk->gathered + max;
        walk->runs = scope_new_scratch(walk->scope, WalkRun, max);
        walk->new_keys = scope_new_scratch(walk->scope, Str, 2 * (size_t)max);
        walk->new_rows = walk->new_keys + max;
    }
    while (out->count == 0 && !walk->at_end) {
        *out = (WalkRows){0};
        bool has_moved = false;
        TRY(ctx_check_cancel(ctx));
        TRY(fill_block(ctx, walk));
        if (is_at_deletions(walk))
            TRY(cross_deletions(ctx, walk, &crossing, &has_moved));
        if (has_moved)
            continue;
        TRY(step_in_segment(ctx, walk, max, out, &done));
        if (done)
            TRY(next_part(ctx, walk));
    }
    out->new_keys = walk->new_keys;
    out->new_rows = walk->new_rows;
    out->new_at = walk->new_at;
    out->gathered = walk->gathered;
    out->gathered_at = walk->gathered_at;
    out->columns = news_columns(walk->reader);
    snapshot_count(walk->snapshot, COUNT_CACHE, out->gathered_count);
    snapshot_count(walk->snapshot, COUNT_FILES, out->count - out->gathered_count - out->new_count);
    keep_next_key(walk);
    remember_run(walk, &crossing);
done:
    scope_close(crossing.scope);
    return st;
}
