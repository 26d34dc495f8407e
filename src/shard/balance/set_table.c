// SPDX-License-Identifier: Apache-2.0
//
// The set table's encoding, on disk and between nodes.
// See set_table.h.
#include "shard/balance/set_table.h"

/* Format 1 has no `splits`. Before format 3, a set is founding or ready, and has one incarnation.
   Format 4 adds restores. Format 5 adds commit logs, and is written only if there are any. */
#define FORMAT              5u
#define FORMAT_WITHOUT_LOGS 4u

bool node_list_has(const NodeList *list, NodeId id)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->ids[i] == id)
            return true;
    }
    return false;
}

bool node_set_has(const NodeSet *set, NodeId id)
{
    for (uint32_t i = 0; i < set->count; i++) {
        if (set->ids[i] == id)
            return true;
    }
    return false;
}

void node_set_encode(StrBuf *out, const NodeSet *set)
{
    bytes_put_u8(out, (uint8_t)set->count);
    strbuf_append(out, set->ids, set->count * sizeof *set->ids);
}

void node_set_decode(ByteReader *reader, NodeSet *out)
{
    uint32_t count = bytes_take_u8(reader);

    reader->bad |= count > MEMBERS_MAX;
    for (out->count = 0; !reader->bad && out->count < count; out->count++)
        out->ids[out->count] = bytes_take_u32(reader);
}

void set_table_refound(SetTable *table, SetId id, SetOrigin origin, NodeId founder)
{
    SetInfo *set = &table->sets[id];

    set->incarnation++;
    set->origin = origin;
    set->founder = founder;
    set->is_founded = false;
    set->restore_ts = 0;
    set->members = (NodeList){.count = founder != 0, .ids = {founder}};
    table->fence_version = table->version + 1;
}

static void put_nodes(StrBuf *out, const NodeList *list)
{
    bytes_put_u8(out, (uint8_t)list->count);
    strbuf_append(out, list->ids, list->count * sizeof *list->ids);
}

static NodeList take_nodes(ByteReader *reader)
{
    uint32_t count = bytes_take_u8(reader);
    NodeList list = {0};

    reader->bad |= count > NODE_LIST_MAX;
    while (!reader->bad && list.count < count)
        list.ids[list.count++] = bytes_take_u32(reader);
    return list;
}

void set_table_encode(StrBuf *out, const SetTable *table)
{
    bool has_logs = false;

    for (SetId id = 1; id <= table->last; id++)
        has_logs |= table->sets[id].policy.is_log;
    bytes_put_u8(out, has_logs ? FORMAT : FORMAT_WITHOUT_LOGS);
    bytes_put_u64(out, table->version);
    bytes_put_u8(out, table->moves_paused);
    bytes_put_u32(out, table->last);
    for (SetId id = 1; id <= table->last; id++) {
        const SetInfo *set = &table->sets[id];
        shard_policy_encode(out, &set->policy);
        bytes_put_u64(out, set->database_id);
        bytes_put_u32(out, set->founder);
        bytes_put_u64(out, set->founded_ts);
        bytes_put_u8(out, (uint8_t)set->phase);
        bytes_put_u8(out, set->splits);
        put_nodes(out, &set->members);
        bytes_put_u64(out, set->born);
        bytes_put_u32(out, set->incarnation);
        bytes_put_u8(out, (uint8_t)set->origin);
        bytes_put_u8(out, set->is_founded);
        bytes_put_u64(out, set->restore_ts);
        if (has_logs)
            bytes_put_u8(out, (uint8_t)set->policy.is_log);
    }
    bytes_put_u64(out, table->fence_version);
    bytes_put_str(out, str_from(table->backup));
    bytes_put_u32(out, table->restore_nodes);
}

void set_table_decode(ByteReader *reader, SetTable *out)
{
    uint8_t format = bytes_take_u8(reader);

    *out = (SetTable){.version = bytes_take_u64(reader)};
    out->moves_paused = bytes_take_u8(reader);
    out->last = bytes_take_u32(reader);
    reader->bad |= format == 0 || format > FORMAT || out->last >= SETS_MAX;
    for (SetId id = 1; !reader->bad && id <= out->last; id++) {
        SetInfo *set = &out->sets[id];
        shard_policy_decode(reader, &set->policy);
        set->database_id = bytes_take_u64(reader);
        set->founder = bytes_take_u32(reader);
        set->founded_ts = bytes_take_u64(reader);
        set->phase = (SetPhase)bytes_take_u8(reader);
        set->splits = format > 1 ? bytes_take_u8(reader) : 0;
        set->members = take_nodes(reader);
        set->is_founded = set->founded_ts != 0;
        if (format >= 3) {
            set->born = bytes_take_u64(reader);
            set->incarnation = bytes_take_u32(reader);
            set->origin = (SetOrigin)bytes_take_u8(reader);
            set->is_founded = bytes_take_u8(reader);
        }
        set->restore_ts = format >= 4 ? bytes_take_u64(reader) : 0;
        set->policy.is_log = format >= 5 && bytes_take_u8(reader);
        reader->bad |= set->members.count > set->policy.replicas || set->phase > SET_REPAIRING ||
                       set->origin > ORIGIN_STORE;
    }
    if (format >= 3) {
        out->fence_version = bytes_take_u64(reader);
        bytes_take_text(reader, out->backup, sizeof out->backup);
    }
    out->restore_nodes = format >= 4 ? bytes_take_u32(reader) : 0;
}

void set_report_encode(StrBuf *out, const SetReport *report)
{
    bytes_put_u32(out, report->incarnation);
    bytes_put_u64(out, report->durable_ts);
    bytes_put_u64(out, report->database_id);
    bytes_put_u8(out, report->is_settled);
    put_nodes(out, &report->voters);
}

void set_report_decode(ByteReader *reader, SetReport *out)
{
    out->incarnation = bytes_take_u32(reader);
    out->durable_ts = bytes_take_u64(reader);
    out->database_id = bytes_take_u64(reader);
    out->is_settled = bytes_take_u8(reader);
    out->voters = take_nodes(reader);
}
