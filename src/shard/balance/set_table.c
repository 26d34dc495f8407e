// SPDX-License-Identifier: Apache-2.0
//
// The set table's encoding, on disk and between nodes.
// See set_table.h.
#include "shard/balance/set_table.h"

/* Format 1 has no `splits`. */
#define FORMAT 2u

bool node_list_has(const NodeList *list, NodeId id)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->ids[i] == id)
            return true;
    }
    return false;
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
    bytes_put_u8(out, FORMAT);
    bytes_put_u64(out, table->version);
    bytes_put_u8(out, table->moves_paused);
    bytes_put_u32(out, table->last);
    for (SetId id = 1; id <= table->last; id++) {
        const SetInfo *set = &table->sets[id];
        shard_policy_encode(out, &set->policy);
        bytes_put_u64(out, set->database_id);
        bytes_put_u32(out, set->founder);
        bytes_put_u64(out, set->founded_ts);
        bytes_put_u8(out, set->is_ready);
        bytes_put_u8(out, set->splits);
        put_nodes(out, &set->members);
    }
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
        set->is_ready = bytes_take_u8(reader);
        set->splits = format > 1 ? bytes_take_u8(reader) : 0;
        set->members = take_nodes(reader);
        reader->bad |= set->members.count > set->policy.replicas;
    }
}

void set_report_encode(StrBuf *out, const SetReport *report)
{
    bytes_put_u64(out, report->durable_ts);
    bytes_put_u64(out, report->database_id);
    bytes_put_u8(out, report->is_settled);
    put_nodes(out, &report->voters);
}

void set_report_decode(ByteReader *reader, SetReport *out)
{
    out->durable_ts = bytes_take_u64(reader);
    out->database_id = bytes_take_u64(reader);
    out->is_settled = bytes_take_u8(reader);
    out->voters = take_nodes(reader);
}
