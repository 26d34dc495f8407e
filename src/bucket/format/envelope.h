// SPDX-License-Identifier: Apache-2.0
//
// The frame of every record that we write to an object store or keep about one: eight bytes that
// tell its kind, the format's version, the length, the contents, and a CRC-32C. Any thread.
#ifndef DBASPOT_BUCKET_FORMAT_ENVELOPE_H
#define DBASPOT_BUCKET_FORMAT_ENVELOPE_H

#include "base/array.h"
#include "bucket/format/names.h"

/* Format 2 adds what clusters need to the ends of the root, a head and a directory's state. */
#define BUCKET_FORMAT           2u
/* Only a head that additions may follow has this format. Earlier programs would overlook them. */
#define BUCKET_FORMAT_ADDITIONS 3u

typedef enum EnvelopeKind {
    ENVELOPE_ROOT,
    ENVELOPE_HEAD,
    ENVELOPE_IMAGE,
    ENVELOPE_NAMES,
    ENVELOPE_BLOCK,
    ENVELOPE_USAGE,
    ENVELOPE_STATE,
    ENVELOPE_TABLE,
    ENVELOPE_TENANTS,
    ENVELOPE_ADDITION,
    ENVELOPE_KINDS_COUNT
} EnvelopeKind;

/* Returns where it starts, for envelope_end. */
size_t envelope_begin(StrBuf *out, EnvelopeKind kind);
size_t envelope_begin_format(StrBuf *out, EnvelopeKind kind, uint32_t format);
void envelope_end(StrBuf *out, size_t start);
/* Takes one off the front of *rest; *out reads its contents. `name` is for messages.
   E_FEATURE_NOT_SUPPORTED for a later format, otherwise E_DATA_CORRUPTED. */
Status envelope_open(Ctx *ctx, EnvelopeKind kind, const char *name, Str *rest, ByteReader *out);
/* The same without an error. */
bool envelope_try_open(EnvelopeKind kind, Str *rest, ByteReader *out);
/* The format of the one that `bytes` begin with. REQUIRES: it can be opened. */
uint32_t envelope_format(Str bytes);
/* Whether a sound one begins anywhere after the first byte. */
bool envelope_follows(EnvelopeKind kind, Str bytes);
/* Fails unless the contents were well formed, and read to their end. */
Status envelope_close(Ctx *ctx, const char *name, const ByteReader *reader);
Status envelope_fail_damaged(Ctx *ctx, const char *name);

/* A string without zero bytes, terminated in `scope`. */
const char *envelope_take_text(Scope *scope, ByteReader *reader);

typedef ARRAY(ObjectId) ObjectIds;

/* The contents of an object whose name ends with NAMES_SUFFIX. The first `required_count` objects
   must exist. The others are only kept, and may be uploads that never finished. */
void names_encode(StrBuf *out, const ObjectId *ids, uint32_t count, uint32_t required_count);
Status names_decode(Ctx *ctx, Scope *scope, const char *name, Str bytes, ObjectIds *out,
                    uint32_t *required_count);

#endif
