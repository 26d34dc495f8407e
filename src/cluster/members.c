// SPDX-License-Identifier: Apache-2.0
//
// Look-ups in the member table, and its encoding for the log, the state file and the wire.
// See members.h.
#include "cluster/members.h"

#define TABLE_FORMAT 2u

Member *members_find(const MemberTable *table, NodeId id)
{
    for (uint32_t i = 0; i < table->count; i++) {
        if (table->members[i].id == id)
            return (Member *)&table->members[i];
    }
    return NULL;
}

void members_remove(MemberTable *table, NodeId id)
{
    Member *member = members_find(table, id);

    ASSERT(member != NULL);
    table->count--;
    memmove(member, member + 1, (size_t)(table->members + table->count - member) * sizeof *member);
}

uint32_t members_count_voters(const MemberTable *table)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < table->count; i++)
        count += table->members[i].is_voter;
    return count;
}

static RaftSeat seat_of(const Member *member)
{
    return (RaftSeat){.id = member->id, .is_member = true, .is_voter = member->is_voter};
}

RaftSeats members_seats(const MemberTable *table, RaftSeat seats[MEMBERS_MAX])
{
    for (uint32_t i = 0; i < table->count; i++)
        seats[i] = seat_of(&table->members[i]);
    return (RaftSeats){seats, table->count};
}

RaftSeat members_changed_seat(const MemberTable *table, const MemberTable *next)
{
    RaftSeat seat = {0};
    uint32_t changes = 0;

    for (uint32_t i = 0; i < next->count; i++) {
        const Member *before = members_find(table, next->members[i].id);

        if (!before || before->is_voter != next->members[i].is_voter) {
            seat = seat_of(&next->members[i]);
            changes++;
        }
    }
    for (uint32_t i = 0; i < table->count; i++) {
        if (!members_find(next, table->members[i].id)) {
            seat = (RaftSeat){.id = table->members[i].id};
            changes++;
        }
    }
    ASSERT(changes <= 1); /* CLUSTER-4 */
    return seat;
}

void member_encode(StrBuf *out, const Member *member)
{
    const MemberProfile *profile = &member->profile;

    bytes_put_u32(out, member->id);
    bytes_put_u64(out, member->run);
    bytes_put_str(out, str_from(profile->cluster_address));
    bytes_put_str(out, str_from(profile->address));
    bytes_put_str(out, str_from(profile->region));
    bytes_put_str(out, str_from(profile->zone));
    bytes_put_str(out, str_from(profile->version));
    bytes_put_u8(out, profile->read_only);
    bytes_put_u8(out, member->is_voter);
    bytes_put_u8(out, member->is_draining);
    bytes_put_u8(out, member->is_leaving);
    bytes_put_u8(out, profile->protocols.oldest);
    bytes_put_u8(out, profile->protocols.newest);
}

void member_decode_first_format(ByteReader *reader, Member *out)
{
    MemberProfile *profile = &out->profile;

    out->id = bytes_take_u32(reader);
    out->run = bytes_take_u64(reader);
    bytes_take_text(reader, profile->cluster_address, sizeof profile->cluster_address);
    bytes_take_text(reader, profile->address, sizeof profile->address);
    bytes_take_text(reader, profile->region, sizeof profile->region);
    bytes_take_text(reader, profile->zone, sizeof profile->zone);
    bytes_take_text(reader, profile->version, sizeof profile->version);
    profile->read_only = bytes_take_u8(reader);
    out->is_voter = bytes_take_u8(reader);
    out->is_draining = bytes_take_u8(reader);
    out->is_leaving = bytes_take_u8(reader);
    profile->protocols = (ProtocolRange){0};
}

void member_decode(ByteReader *reader, Member *out)
{
    member_decode_first_format(reader, out);
    out->profile.protocols.oldest = bytes_take_u8(reader);
    out->profile.protocols.newest = bytes_take_u8(reader);
}

void members_encode(StrBuf *out, const MemberTable *table)
{
    bytes_put_u8(out, TABLE_FORMAT);
    bytes_put_u64(out, table->cluster_id);
    bytes_put_u64(out, table->version);
    bytes_put_u32(out, table->last_id);
    bytes_put_u32(out, table->replication_factor);
    bytes_put_u8(out, (uint8_t)table->protocol);
    bytes_put_u32(out, table->count);
    for (uint32_t i = 0; i < table->count; i++)
        member_encode(out, &table->members[i]);
}

void members_decode(ByteReader *reader, MemberTable *out)
{
    uint8_t format = bytes_take_u8(reader);

    out->cluster_id = bytes_take_u64(reader);
    out->version = bytes_take_u64(reader);
    out->last_id = bytes_take_u32(reader);
    out->replication_factor = bytes_take_u32(reader);
    /* Protocols before 18 stored nothing that 18 cannot read. The first format names none. */
    uint8_t protocol = format == 1 ? 0 : bytes_take_u8(reader);
    out->protocol = MAX(protocol, PROTOCOL_RELEASE_0_2);
    uint32_t count = bytes_take_u32(reader);
    reader->bad = reader->bad || format == 0 || format > TABLE_FORMAT || count > MEMBERS_MAX;
    for (out->count = 0; out->count < count && !reader->bad; out->count++) {
        Member *member = &out->members[out->count];

        (format == 1 ? member_decode_first_format : member_decode)(reader, member);
        if (member->id == 0 || member->id > out->last_id || members_find(out, member->id))
            reader->bad = true;
    }
    reader->bad = reader->bad || members_count_voters(out) == 0;
}
