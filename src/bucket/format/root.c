// SPDX-License-Identifier: Apache-2.0
//
// Encoding and decoding of the root. A decoded root has valid names, and groups below next_group.
// See root.h.
#include "bucket/format/root.h"

#include <stdio.h>

#define BRANCH_BYTES_MIN 52u
#define PART_BYTES_MIN   36u
#define HOLD_BYTES       (24u + OBJECT_ID_SIZE)
#define LOAN_BYTES       (OBJECT_ID_SIZE + OBJECT_ID_SIZE)

static void put_parts_and_holds(StrBuf *out, const Root *root)
{
    bytes_put_u32(out, root->parts.count);
    for (uint32_t i = 0; i < root->parts.count; i++) {
        const Part *part = &root->parts.data[i];

        bytes_put_u32(out, part->branch_group);
        bytes_put_u32(out, part->set);
        bytes_put_u32(out, part->incarnation);
        bytes_put_u32(out, part->group);
        bytes_put_u64(out, part->born_ts);
        bytes_put_u64(out, part->ended_ts);
        bytes_put_str(out, part->origin);
    }
    bytes_put_u32(out, root->holds.count);
    for (uint32_t i = 0; i < root->holds.count; i++) {
        const Hold *hold = &root->holds.data[i];

        bytes_put_u32(out, hold->group);
        bytes_put_u32(out, hold->member);
        bytes_put_u64(out, hold->cluster_id);
        object_id_put(out, hold->id);
        bytes_put_u64(out, hold->erased_ts);
    }
}

static void put_loans(StrBuf *out, const Root *root)
{
    bytes_put_u32(out, root->loans.count);
    for (uint32_t i = 0; i < root->loans.count; i++) {
        object_id_put(out, root->loans.data[i].object);
        object_id_put(out, root->loans.data[i].from);
    }
}

void root_encode(StrBuf *out, const Root *root)
{
    size_t start = envelope_begin(out, ENVELOPE_ROOT);

    bytes_put_u64(out, root->id);
    bytes_put_u64(out, root->nonce);
    bytes_put_u32(out, root->next_group);
    strbuf_append(out, root->secret, sizeof root->secret);
    bytes_put_u32(out, root->branches.count);
    for (uint32_t i = 0; i < root->branches.count; i++) {
        const Branch *branch = &root->branches.data[i];

        bytes_put_str(out, str_from(branch->name));
        bytes_put_str(out, str_from(branch->parent));
        bytes_put_u32(out, branch->group);
        bytes_put_u32(out, branch->parent_group);
        bytes_put_u64(out, branch->nonce);
        bytes_put_u64(out, (uint64_t)branch->created_us);
        bytes_put_u64(out, branch->at_ts);
        bytes_put_u64(out, branch->erased_ts);
        bytes_put_str(out, branch->origin);
    }
    put_parts_and_holds(out, root);
    if (root->loans.count) /* only then, for the older nodes of a cluster that is being upgraded */
        put_loans(out, root);
    envelope_end(out, start);
}

static Branch take_branch(Scope *scope, ByteReader *reader, const Root *root)
{
    Branch branch;

    branch.name = envelope_take_text(scope, reader);
    branch.parent = envelope_take_text(scope, reader);
    branch.group = bytes_take_u32(reader);
    branch.parent_group = bytes_take_u32(reader);
    branch.nonce = bytes_take_u64(reader);
    branch.created_us = (int64_t)bytes_take_u64(reader);
    branch.at_ts = bytes_take_u64(reader);
    branch.erased_ts = bytes_take_u64(reader);
    branch.origin = bytes_take_str(reader);
    reader->bad |= !branch_name_is_valid(str_from(branch.name)) ||
                   (*branch.parent && !branch_name_is_valid(str_from(branch.parent))) ||
                   branch.group >= root->next_group || branch.created_us < 0;
    return branch;
}

static void take_parts_and_holds(Scope *scope, ByteReader *reader, Root *root)
{
    for (uint32_t left = bytes_take_count(reader, PART_BYTES_MIN); left > 0; left--) {
        Part part = {.branch_group = bytes_take_u32(reader)};

        part.set = bytes_take_u32(reader);
        part.incarnation = bytes_take_u32(reader);
        part.group = bytes_take_u32(reader);
        part.born_ts = bytes_take_u64(reader);
        part.ended_ts = bytes_take_u64(reader);
        part.origin = bytes_take_str(reader);
        reader->bad |= part.set == 0 || part.group >= root->next_group;
        array_push(scope, &root->parts, part);
    }
    for (uint32_t left = bytes_take_count(reader, HOLD_BYTES); left > 0; left--) {
        Hold hold = {.group = bytes_take_u32(reader)};

        hold.member = bytes_take_u32(reader);
        hold.cluster_id = bytes_take_u64(reader);
        hold.id = object_id_take(reader);
        hold.erased_ts = bytes_take_u64(reader);
        reader->bad |= hold.id.epoch == 0;
        array_push(scope, &root->holds, hold);
    }
}

static void take_loans(Scope *scope, ByteReader *reader, Root *root)
{
    for (uint32_t left = bytes_take_count(reader, LOAN_BYTES); left > 0; left--) {
        Loan loan = {.object = object_id_take(reader)};

        loan.from = object_id_take(reader);
        reader->bad |= loan.object.epoch == 0 || loan.from.epoch == 0;
        array_push(scope, &root->loans, loan);
    }
}

Status root_decode(Ctx *ctx, Scope *scope, Str bytes, Root *out)
{
    Status st = OK;
    ByteReader reader;

    *out = (Root){0};
    TRY(envelope_open(ctx, ENVELOPE_ROOT, ROOT_NAME, &bytes, &reader));
    out->id = bytes_take_u64(&reader);
    out->nonce = bytes_take_u64(&reader);
    out->next_group = bytes_take_u32(&reader);
    Str secret = bytes_take(&reader, sizeof out->secret);
    memcpy(out->secret, secret.ptr, secret.len);
    for (uint32_t left = bytes_take_count(&reader, BRANCH_BYTES_MIN); left > 0; left--)
        array_push(scope, &out->branches, take_branch(scope, &reader, out));
    if (reader.rest.len)
        take_parts_and_holds(scope, &reader, out);
    if (reader.rest.len)
        take_loans(scope, &reader, out);
    TRY(envelope_close(ctx, ROOT_NAME, &reader));
done:
    return st;
}

Branch *root_find(const Root *root, const char *name)
{
    for (uint32_t i = 0; i < root->branches.count; i++) {
        if (strcmp(root->branches.data[i].name, name) == 0)
            return &root->branches.data[i];
    }
    return NULL;
}

Branch *root_find_group(const Root *root, uint32_t group)
{
    for (uint32_t i = 0; i < root->branches.count; i++) {
        if (root->branches.data[i].group == group)
            return &root->branches.data[i];
    }
    return NULL;
}

bool root_has_group(const Root *root, uint32_t group)
{
    for (uint32_t i = 0; i < root->parts.count; i++) {
        if (root->parts.data[i].group == group)
            return true;
    }
    return root_find_group(root, group) != NULL;
}

bool root_has_parts(const Root *root, uint32_t branch_group)
{
    for (uint32_t i = 0; i < root->parts.count; i++) {
        if (root->parts.data[i].branch_group == branch_group && !root->parts.data[i].ended_ts)
            return true;
    }
    return false;
}

bool root_end_loans(Root *root, ObjectId newest)
{
    ObjectId oldest = newest;
    uint32_t count = root->loans.count;

    for (uint32_t i = 0; i < root->holds.count; i++) {
        const Hold *hold = &root->holds.data[i];

        if (hold->group != newest.group)
            continue;
        if (hold->id.group != newest.group) /* the checkpoint that the group began with */
            return false;
        if (object_id_precedes(hold->id, oldest))
            oldest = hold->id;
    }
    root->loans.count = 0;
    for (uint32_t i = 0; i < count; i++) {
        Loan loan = root->loans.data[i];

        if (loan.from.group != newest.group || object_id_precedes(oldest, loan.from))
            root->loans.data[root->loans.count++] = loan;
    }
    return root->loans.count < count;
}

void root_prune(Root *root)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < root->parts.count; i++) {
        if (root_find_group(root, root->parts.data[i].branch_group))
            root->parts.data[kept++] = root->parts.data[i];
    }
    root->parts.count = kept;
    kept = 0;
    for (uint32_t i = 0; i < root->holds.count; i++) {
        if (root_has_group(root, root->holds.data[i].group))
            root->holds.data[kept++] = root->holds.data[i];
    }
    root->holds.count = kept;
    kept = 0;
    for (uint32_t i = 0; i < root->loans.count; i++) {
        if (root_has_group(root, root->loans.data[i].from.group))
            root->loans.data[kept++] = root->loans.data[i];
    }
    root->loans.count = kept;
}

bool branch_name_is_valid(Str name)
{
    for (size_t i = 0; i < name.len; i++) {
        char c = name.ptr[i];

        if (!(c >= 'a' && c <= 'z') && !(c >= '0' && c <= '9') &&
            (i == 0 || (c != '-' && c != '_')))
            return false;
    }
    return name.len > 0 && name.len < BRANCH_NAME_SIZE;
}

const char *branch_replaced_name(Scope *scope, const Branch *branch)
{
    const char *suffix = scope_printf(scope, REPLACED_INFIX "%u", branch->group);

    return scope_printf(scope, "%.*s%s", (int)(BRANCH_NAME_SIZE - 1 - strlen(suffix)), branch->name,
                        suffix);
}

bool branch_is_replaced(const Branch *branch)
{
    char suffix[BRANCH_NAME_SIZE];
    size_t length = (size_t)snprintf(suffix, sizeof suffix, REPLACED_INFIX "%u", branch->group);
    Str name = str_from(branch->name);

    return name.len > length && strcmp(name.ptr + name.len - length, suffix) == 0;
}

const Branch *root_only_branch(const Root *root)
{
    const size_t length = strlen(EXPORT_PREFIX);
    const Branch *only = NULL;

    for (uint32_t i = 0; i < root->branches.count; i++) {
        const Branch *branch = &root->branches.data[i];
        bool is_export = strncmp(branch->name, EXPORT_PREFIX, length) == 0 &&
                         strspn(branch->name + length, "0123456789abcdef") == 2 * sizeof(uint64_t);

        if (is_export || branch_is_replaced(branch))
            continue;
        if (only)
            return NULL;
        only = branch;
    }
    return only;
}

bool branch_name_has_readers_suffix(Str name)
{
    size_t length = strlen(READERS_SUFFIX);

    return name.len > length &&
           str_is(str_make(name.ptr + name.len - length, length), READERS_SUFFIX);
}
