// SPDX-License-Identifier: Apache-2.0
//
// A usage record: what one run of a server has used on one day, in all and for each tenant. It is
// written again as it grows, so a repeated write counts nothing twice. Plain data.
#ifndef DBASPOT_BUCKET_FORMAT_USAGE_H
#define DBASPOT_BUCKET_FORMAT_USAGE_H

#include "bucket/format/envelope.h"

/* The order is part of the format. */
typedef enum UsageField {
    USED_CPU_NS,
    USED_AWAKE_NS,
    USED_SENT_BYTES,
    USED_REQUESTS,
    USED_STORED_BYTES, /* from here on levels, not sums; -1: not known */
    USED_HISTORY_BYTES,
    USED_OWN_BYTES,
    USED_FIELDS_COUNT
} UsageField;

typedef struct UsageRow {
    uint32_t tenant; /* its oid; 0: the whole server */
    int32_t day;     /* since 1970, in UTC */
    int64_t values[USED_FIELDS_COUNT];
    uint32_t origin;     /* not stored; see TenantOrigin */
    int64_t measured_us; /* the same in all rows of a record; 0: not known */
} UsageRow;
typedef ARRAY(UsageRow) UsageRows;

/* What a cluster's node has measured, while it is reopened within its process. */
typedef struct UsageCarry {
    uint32_t run; /* 0: it has not been open before */
    int32_t day;
    int64_t cpu_ns, requests; /* the process's counts when that run or that day began */
    StrBuf record;            /* the last of that day; may be empty */
} UsageCarry;

/* A tenant that a group has inherited, and the group in which it was created. */
typedef struct TenantOrigin {
    uint32_t tenant, origin;
} TenantOrigin;
typedef ARRAY(TenantOrigin) TenantOrigins;

void tenant_origins_encode(StrBuf *out, const TenantOrigins *origins);
Status tenant_origins_decode(Ctx *ctx, Scope *scope, const char *name, Str bytes,
                             TenantOrigins *out);

void usage_encode(StrBuf *out, const UsageRows *rows);
/* Appends its rows. */
Status usage_decode(Ctx *ctx, Scope *scope, const char *name, Str bytes, UsageRows *out);

#endif
