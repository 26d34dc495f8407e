// SPDX-License-Identifier: Apache-2.0
//
// Encoding and decoding of the root. A decoded root has valid names, and groups below next_group.
// See root.h.
#include "bucket/format/root.h"

#define BRANCH_BYTES_MIN 52u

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
