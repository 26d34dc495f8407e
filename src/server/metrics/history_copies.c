// SPDX-License-Identifier: Apache-2.0
//
// Copies of other nodes' series, which stand in for a node that has died. They stay in the JSON
// that their node wrote, so nodes of different releases can keep each other's. See history_int.h.
#include "os/clock.h"
#include "server/metrics/history_int.h"
#include "types/json.h"

#include <stdlib.h>

/* 0 for any other value. The text around it is not terminated. */
static int64_t integer_of(JsonValue value)
{
    char digits[24] = "";

    if (json_kind(value) == JSON_NUMBER && value.bytes.len < sizeof digits)
        memcpy(digits, value.bytes.ptr, value.bytes.len);
    return strtoll(digits, NULL, 10);
}

/* Calls `visit` for each series of a JSON array that has a node and a point. */
static void each_series(Str array, void (*visit)(void *arg, const HistoryCopy *head, Str json),
                        void *arg)
{
    JsonValue series, node, times, last;
    bool more, has_node, has_times;
    JsonWalk walk;
    Ctx ctx;

    ctx_init(&ctx);
    more = json_check(&ctx, array) == OK && json_kind(json_value(array, false)) == JSON_ARRAY;
    if (more)
        json_walk(&walk, json_value(array, false));
    while (more && json_next(&ctx, &walk, NULL, &series, &more) == OK && more) {
        if (json_member(&ctx, series, STR("node"), &node, &has_node) == OK && has_node &&
            json_member(&ctx, series, STR("time"), &times, &has_times) == OK && has_times &&
            json_element(times, -1, &last))
            visit(arg, &(HistoryCopy){.node = integer_of(node), .last_s = integer_of(last)},
                  series.bytes);
    }
    ctx_free(&ctx);
}

typedef struct Level {
    MetricHistory *history;
    HistoryCopy *copies;
    int64_t present[COPIES_MAX];
    uint32_t present_count;
} Level;

static void keep_series(void *arg, const HistoryCopy *head, Str json)
{
    Level *level = arg;
    HistoryCopy *chosen = level->copies;

    mutex_lock(&level->history->mutex);
    for (HistoryCopy *copy = level->copies;
         copy < level->copies + COPIES_MAX && chosen->node != head->node; copy++) {
        if (copy->node == head->node || copy->last_s < chosen->last_s)
            chosen = copy;
    }
    if (head->node && head->last_s >= chosen->last_s) {
        chosen->node = head->node;
        chosen->last_s = head->last_s;
        strbuf_clear(&chosen->json);
        strbuf_append_str(&chosen->json, json);
    }
    mutex_unlock(&level->history->mutex);
}

void metric_history_keep(MetricHistory *history, int32_t seconds, Str nodes)
{
    Level level = {.history = history, .copies = history->copies[metric_history_level(seconds)]};

    each_series(nodes, keep_series, &level);
}

static void note_present(void *arg, const HistoryCopy *head, Str json UNUSED)
{
    Level *level = arg;

    if (level->present_count < COPIES_MAX)
        level->present[level->present_count++] = head->node;
}

void metric_history_write_absent(MetricHistory *history, int32_t seconds, Str present, StrBuf *out)
{
    Level level = {.copies = history->copies[metric_history_level(seconds)]};
    int64_t oldest_s = clock_wall_us() / 1000000 - seconds;

    each_series(present, note_present, &level);
    mutex_lock(&history->mutex);
    for (const HistoryCopy *copy = level.copies; copy < level.copies + COPIES_MAX; copy++) {
        bool is_wanted = copy->node && copy->last_s > oldest_s;

        for (uint32_t i = 0; i < level.present_count; i++)
            is_wanted &= level.present[i] != copy->node;
        if (is_wanted) {
            strbuf_append_char(out, ',');
            strbuf_append_str(out, strbuf_str(&copy->json));
        }
    }
    mutex_unlock(&history->mutex);
}
